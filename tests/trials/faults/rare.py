"""Faults that expose some planted bugs, which other kinds expose very rarely.

No profile draws them, because this would change the runs of existing seeds. The exception is
`busy_broker` in the profile `upkeep`.
"""

import asyncio
import contextlib
from collections.abc import Iterator
from functools import partial
from random import Random

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.invariants import ResponseEvent
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.fault_state import fault_state
from tests.trials.faults.replication import find_controller_host, is_fenced, leads_any_partition
from tests.trials.faults.steps import are_all_brokers_running, wait_at_most

__all__ = [
    "AIMED_KINDS",
    "busy_broker",
    "fenced_follower",
    "late_answer",
    "late_leader",
    "late_marker",
    "late_wish",
    "returned_replica",
    "unclean_topic",
]

UNCLEAN = "unclean"
_WITHIN_S = 20.0


async def fenced_follower(simulation: Simulation, draws: Random) -> None:
    """Cut a follower off from the controller only, until its leader has applied the fencing."""
    target = _choose_target_and_block_other_faults(simulation, draws, "fenced_follower")
    if target is None:
        return
    follower = target[2]
    controller = target[3]
    simulation.faults += 1
    network = simulation.network
    pair = (follower.host.name, controller.host.name)
    try:
        network.partition(*pair)
        await wait_at_most(simulation, _WITHIN_S, lambda: is_fenced(simulation, follower))
        await asyncio.sleep(draws.uniform(1.0, 3.0))
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(*pair)


async def late_leader(simulation: Simulation, draws: Random) -> None:
    """Delay the metadata of a leader while one of its followers is fenced and fetches again."""
    target = _choose_target_and_block_other_faults(simulation, draws, "late_leader")
    if target is None:
        return
    _, leader, follower, controller = target
    simulation.faults += 1
    network = simulation.network
    pair = (controller.host.name, leader.host.name)
    quorum = simulation.invariants.model.brokers[controller.id].quorum

    def is_follower_fenced() -> bool:
        """Return True if the controller has fenced the follower, even if not yet committed."""
        active = quorum.controller
        return active is None or not active.image.is_broker_active(follower.id)

    try:
        network.set_link(*pair, latency=(1.8, 2.0), oneway=True)
        network.partition(follower.host, [leader.host.name, controller.host.name])
        await wait_at_most(simulation, _WITHIN_S, is_follower_fenced)
        network.reconnect(follower.host, leader.host.name)
        # Without a reset, the follower's fetch would wait for the next retransmission.
        network.reset(follower.host, leader.host.name)
        await asyncio.sleep(draws.uniform(2.0, 4.0))
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(follower.host, [leader.host.name, controller.host.name])
        network.set_link(*pair, latency=network.default.latency, oneway=True)


async def late_wish(simulation: Simulation, draws: Random) -> None:
    """Delay a leader's request to add a follower to the ISR until that broker has restarted."""
    target = _choose_target_and_block_other_faults(simulation, draws, "late_wish")
    if target is None:
        return
    name, leader, follower, controller = target
    simulation.faults += 1
    network = simulation.network
    model = simulation.invariants.model
    pair = leader.host.name, controller.host.name

    def is_follower_in_maximal_isr() -> bool:
        partition = model.brokers[leader.id].replicas.partition(name)
        role = None if partition is None else partition.leader
        return role is not None and follower.id in role.maximal_isr

    try:
        network.partition(follower.host, leader.host)
        await simulation.wait_until(lambda: not is_follower_in_maximal_isr(), _WITHIN_S)
        network.set_link(*pair, latency=(4.0, 5.0), oneway=True)
        network.reconnect(follower.host, leader.host)
        network.reset(follower.host, leader.host.name)
        await simulation.wait_until(is_follower_in_maximal_isr, _WITHIN_S)
        if follower.running:
            await follower.stop()
            follower.restart()
        await asyncio.sleep(5.0)
    except TimeoutError:
        return  # another fault interferes
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(follower.host, leader.host)
        network.set_link(*pair, latency=network.default.latency, oneway=True)


async def returned_replica(simulation: Simulation, draws: Random) -> None:
    """Reassign a replica away from a follower and back, while the follower cannot fetch."""
    target = _choose_target_and_block_other_faults(simulation, draws, "returned_replica")
    if target is None:
        return
    name, leader, follower, _ = target
    network = simulation.network
    pair = (leader.host.name, follower.host.name)
    image = simulation.invariants.model.image
    state = None if image is None else image.partition(name)
    try:
        if state is None:
            return
        others = [broker.id for broker in simulation.brokers if broker is not follower]
        rest = [replica for replica in state.replicas if replica != follower.id]
        # Keep two replicas: with only one, the loss of its disk would be a permitted loss.
        rest += [replica for replica in others if replica not in rest][: max(0, 2 - len(rest))]
        simulation.faults += 1
        await simulation.cluster.reassign(*name, rest, timeout=_WITHIN_S)
        network.partition(*pair)
        with contextlib.suppress(TimeoutError):
            await simulation.cluster.reassign(*name, list(state.replicas), timeout=draws.uniform(2.0, 4.0))
    except KafkaError, TimeoutError:
        return  # another fault interferes
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(*pair)


async def late_answer(simulation: Simulation, draws: Random) -> None:
    """Delay a leader's responses until another broker has led and the first one leads again.

    The leader truncates the batches that only it had, but the delayed responses still have
    them.
    """
    target = _choose_target_and_block_other_faults(simulation, draws, "late_answer")
    if target is None:
        return
    _, leader, follower, _ = target
    simulation.faults += 1
    network = simulation.network
    pair = (leader.host.name, follower.host.name)
    others = [broker.host.name for broker in simulation.brokers if broker not in (leader, follower)]
    try:
        slowest = draws.uniform(4.0, 6.0)
        network.set_link(*pair, latency=(slowest * 0.9, slowest), oneway=True)
        network.partition(leader.host, others)
        await wait_at_most(simulation, _WITHIN_S, lambda: is_fenced(simulation, leader))
        network.reconnect(leader.host, others)
        await wait_at_most(simulation, _WITHIN_S, lambda: leads_any_partition(simulation, leader))
        await asyncio.sleep(slowest / 2)
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(leader.host, others)
        network.set_link(*pair, latency=network.default.latency, oneway=True)


async def unclean_topic(simulation: Simulation, draws: Random) -> None:
    """Create a topic that permits unclean elections, and make it lose committed records."""
    if fault_state(simulation).alone or not are_all_brokers_running(simulation):
        return
    fault_state(simulation).alone["unclean_topic"] = None
    cluster = simulation.cluster
    name = f"{UNCLEAN}-{simulation.faults}"
    config = {"unclean.leader.election.enable": True, "min.insync.replicas": 1}
    simulation.faults += 1
    leader: BrokerHost | None = None
    try:
        await cluster.create_topic(name, replication_factor=2, config=config)
        state = cluster.describe(name, 0)
        assert state.leader is not None
        leader = simulation.broker(state.leader)
        [other] = [simulation.broker(replica) for replica in state.replicas if replica != leader.id]
        simulation.network.partition(leader.host, other.host)
        await simulation.wait_until(lambda: cluster.describe(name, 0).isr == {leader.id}, _WITHIN_S)
        await cluster.client().produce(name, 0, [b"x"] * draws.randint(1, 5))
        leader.crash("kill")
        simulation.network.reconnect(leader.host, other.host)
        await simulation.wait_until(lambda: cluster.leader(name, 0) == other.id, _WITHIN_S)
    except KafkaError, TimeoutError:
        return  # another fault interferes
    finally:
        fault_state(simulation).alone.clear()
        if leader is not None and not leader.up:
            leader.restart()


async def busy_broker(simulation: Simulation, draws: Random) -> None:
    """Slow one broker or all: 5% of their steps take up to 40 ms, or half take up to 20 ms."""
    up = [broker for broker in simulation.brokers if broker.up]
    if up:
        simulation.faults += 1
        chosen = up if draws.random() < 0.5 else [up[draws.randrange(len(up))]]
        longest_s, part = draws.choice(((0.04, 0.05), (0.02, 0.5)))
        for broker in chosen:
            broker.host.busy(draws.uniform(0.001, longest_s), part)
        await asyncio.sleep(draws.uniform(3, 15))
        for broker in chosen:
            broker.host.busy(0.0)


async def late_marker(simulation: Simulation, draws: Random) -> None:
    """Deliver a transaction's marker again while the producer's next transaction is open.

    This happens if a coordinator has repeated its request on another connection. A leader can
    recognize such a marker only if each transaction has its own epoch (KIP-890).
    """
    captured: list[ResponseEvent] = []

    def capture_marker_request(answer: ResponseEvent) -> None:
        if answer.api_key != ApiKey.WRITE_TXN_MARKERS or captured:
            return
        if all(marker.transaction_version >= V2 for marker in answer.request.markers):
            captured.append(answer)

    simulation.invariants.on_answer.append(capture_marker_request)
    try:
        await simulation.wait_until(lambda: bool(captured), _WITHIN_S)
        [marker] = captured[0].request.markers
        topic_partition = TopicPartition(marker.topics[0].name, marker.topics[0].partition_indexes[0])
        leader = captured[0].broker.node_id

        def is_next_transaction_open() -> bool:
            partition = simulation.invariants.model.brokers[leader].replicas.partition(topic_partition)
            entries = {} if partition is None else partition.log.producers.entries
            entry = entries.get(marker.producer_id)
            return entry is not None and entry.transaction_start is not None

        await simulation.wait_until(is_next_transaction_open, _WITHIN_S)
    except TimeoutError:
        return  # no such transaction
    finally:
        simulation.invariants.on_answer.remove(capture_marker_request)
    others = [broker for broker in simulation.brokers if broker.running and broker.id != leader]
    if others:
        simulation.faults += 1
        sender = others[draws.randrange(len(others))]
        simulation.note(f"{sender.host.name} repeats a marker of {topic_partition}")
        channels = simulation.invariants.model.brokers[sender.id].services.channels
        ask = partial(channels.to_broker(leader, "markers").request, ApiKey.WRITE_TXN_MARKERS, 2)
        simulation.loop.call_soon(ask, captured[0].request, context=sender.host.context())


FaultTarget = tuple[TopicPartition, "BrokerHost", "BrokerHost", "BrokerHost"]
"""A partition, its leader, one of its followers, and the controller on a third broker."""


def _choose_target_and_block_other_faults(simulation: Simulation, draws: Random, name: str) -> FaultTarget | None:
    """Choose the target of a fault, and block other exclusive faults.

    Return None if a broker is not running, another exclusive fault is active, or no target
    fits.
    """
    if fault_state(simulation).alone or not are_all_brokers_running(simulation):
        return None
    targets = list(_candidate_targets(simulation))
    if not targets:
        return None
    fault_state(simulation).alone[name] = None
    return targets[draws.randrange(len(targets))]


def _candidate_targets(simulation: Simulation) -> Iterator[FaultTarget]:
    controller = find_controller_host(simulation)
    image = simulation.invariants.model.image
    if controller is None or image is None:
        return
    hosts = {broker.id: broker for broker in simulation.brokers if broker is not controller}
    for topic in image.topics.values():
        for index, partition in enumerate(topic.partitions):
            leader = hosts.get(partition.leader)
            for follower in map(hosts.get, partition.isr):
                if leader is not None and follower is not None and follower is not leader:
                    yield TopicPartition(topic.name, index), leader, follower, controller


AIMED_KINDS = (
    fenced_follower,
    late_leader,
    returned_replica,
    late_answer,
    unclean_topic,
    busy_broker,
    late_marker,
    late_wish,
)
"""Every kind of this file, in a fixed order."""
