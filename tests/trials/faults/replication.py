"""Faults that aim at one decision of replication.

They select their target: the leader of a partition, the link that carries its next metadata, or
the file of one replica.
"""

import asyncio
from random import Random

from minikafka.core.base.errors import KafkaError
from minikafka.sim.chaos import restart_after
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.fault_state import fault_state
from tests.trials.faults.disk import is_topic_log_file, random_checksummed_position
from tests.trials.faults.steps import are_all_brokers_running, partitions_in_latest_metadata, wait_at_most

__all__ = [
    "DIRECTED_KINDS",
    "bit_rot",
    "brief_topic",
    "clean_restart",
    "find_controller_host",
    "flap",
    "is_fenced",
    "late_controller",
    "late_fetch",
    "late_follower",
    "leads_any_partition",
    "lost_wish",
    "narrow_link",
    "remade_topic",
]

REMADE = "remade"
BRIEF = "brief"
_FENCED_WITHIN_S = 20.0
_LEFT_WITHIN_S = 5.0


def _random_leader(simulation: Simulation, draws: Random) -> BrokerHost | None:
    """Return a random partition leader other than the controller, which has to stay healthy."""
    leaders = [partition.leader for partition in partitions_in_latest_metadata(simulation)]
    candidates = [
        broker
        for broker in simulation.brokers
        if broker.id in leaders and broker.up and not _is_controller(simulation, broker)
    ]
    return candidates[draws.randrange(len(candidates))] if candidates else None


def _is_controller(simulation: Simulation, broker: BrokerHost) -> bool:
    node = simulation.invariants.model.brokers.get(broker.id)
    return node is not None and node.is_controller


def find_controller_host(simulation: Simulation) -> BrokerHost | None:
    """Return the broker that is the active controller, or None."""
    controllers = [broker for broker in simulation.brokers if _is_controller(simulation, broker)]
    return controllers[0] if controllers else None


async def _isolate_until_fenced(simulation: Simulation, leader: BrokerHost) -> None:
    """Cut a broker off from the controller until it is fenced, then heal the link."""
    controller = find_controller_host(simulation)
    if controller is None:
        return
    simulation.network.partition(leader.host.name, controller.host.name)
    await wait_at_most(simulation, _FENCED_WITHIN_S, lambda: is_fenced(simulation, leader))
    simulation.network.reconnect(leader.host.name, controller.host.name)


def is_fenced(simulation: Simulation, broker: BrokerHost) -> bool:
    """Return True if a broker is fenced or shutting down in the newest metadata."""
    image = simulation.invariants.model.image
    return image is not None and not image.is_broker_active(broker.id)


async def flap(simulation: Simulation, draws: Random) -> None:
    """Move leaderships away and back again soon after."""
    for _ in range(2):
        leader = _random_leader(simulation, draws)
        if leader is None:
            return
        simulation.faults += 1
        await _isolate_until_fenced(simulation, leader)
        await asyncio.sleep(draws.uniform(0.0, 1.5))


async def late_fetch(simulation: Simulation, draws: Random) -> None:
    """Slow the link between two brokers, and change leaders while fetches are in transit."""
    leader = _random_leader(simulation, draws)
    others = [
        broker for broker in simulation.brokers if broker is not leader and not _is_controller(simulation, broker)
    ]
    if leader is None or not others:
        return
    simulation.faults += 1
    other = others[draws.randrange(len(others))]
    slowest = draws.uniform(0.5, 4.0)
    simulation.network.set_link(leader.host.name, other.host.name, latency=(0.1, slowest))
    await _isolate_until_fenced(simulation, leader)
    await asyncio.sleep(draws.uniform(0.5, 4.0))
    default = simulation.network.default
    simulation.network.set_link(leader.host.name, other.host.name, latency=default.latency)


async def _restart_broker(simulation: Simulation, broker: BrokerHost) -> None:
    """Begin a controlled shutdown of a broker, then kill its process and start it again."""
    node = simulation.invariants.model.brokers[broker.id]
    incarnation = broker.host.incarnation
    leaving = broker.host.spawn(node.request_controlled_shutdown(), name="leave")
    try:
        await asyncio.wait([leaving], timeout=_LEFT_WITHIN_S)  # noqa: TID251 - a single task
    finally:
        # A broker that has requested its shutdown must stop, even if the chaos ends meanwhile.
        if leaving.done() and not leaving.cancelled():
            leaving.exception()  # other faults may have made the shutdown fail
        if broker.up and broker.host.incarnation is incarnation:
            broker.crash("kill")
    await restart_after(broker, 0.2)


async def clean_restart(simulation: Simulation, draws: Random) -> None:
    """Shut a leader down cleanly, which moves its leaderships at once, and start it again."""
    leader = _random_leader(simulation, draws)
    if leader is not None and are_all_brokers_running(simulation):
        simulation.faults += 1
        await _restart_broker(simulation, leader)


async def late_follower(simulation: Simulation, draws: Random) -> None:
    """Cut a follower off from the controller while the leader changes and changes back."""
    leader = _random_leader(simulation, draws)
    controller = find_controller_host(simulation)
    others = [broker for broker in simulation.brokers if broker not in (leader, controller)]
    if leader is None or controller is None or not others or fault_state(simulation).alone:
        return
    simulation.faults += 1
    fault_state(simulation).alone["late_follower"] = None
    pair = controller.host.name, others[draws.randrange(len(others))].host.name
    try:
        simulation.network.partition(*pair, oneway=True)
        if draws.random() < 0.5 and leader.running:
            await _restart_broker(simulation, leader)
        else:
            await _isolate_until_fenced(simulation, leader)
        await wait_at_most(simulation, _FENCED_WITHIN_S, lambda: leads_any_partition(simulation, leader))
        await asyncio.sleep(draws.uniform(1.0, 3.0))
    finally:
        fault_state(simulation).alone.clear()
        simulation.network.reconnect(*pair)


def leads_any_partition(simulation: Simulation, broker: BrokerHost) -> bool:
    """Return True if a broker leads a partition in the newest metadata."""
    return any(partition.leader == broker.id for partition in partitions_in_latest_metadata(simulation))


async def late_controller(simulation: Simulation, draws: Random) -> None:
    """Delay the controller's metadata to a leader, so that it applies old decisions late."""
    leader = _random_leader(simulation, draws)
    controller = find_controller_host(simulation)
    if leader is None or controller is None:
        return
    simulation.faults += 1
    pair = leader.host.name, controller.host.name
    latency = draws.uniform(0.3, 1.2)
    simulation.network.set_link(*pair, latency=(latency, latency * 1.2))
    await asyncio.sleep(draws.uniform(4, 12))
    if draws.random() < 0.5:
        simulation.network.reset(*pair)
    simulation.network.set_link(*pair, latency=simulation.network.default.latency)


async def lost_wish(simulation: Simulation, draws: Random) -> None:
    """Let a leader request a follower's return to the ISR, and lose the request or response."""
    leader = _random_leader(simulation, draws)
    controller = find_controller_host(simulation)
    others = [broker for broker in simulation.brokers if broker not in (leader, controller)]
    if leader is None or controller is None or not others or fault_state(simulation).alone:
        return
    simulation.faults += 1
    fault_state(simulation).alone["lost_wish"] = None
    network = simulation.network
    other = others[draws.randrange(len(others))]
    pair = leader.host.name, controller.host.name
    try:
        network.partition(leader.host.name, other.host.name)
        await wait_at_most(simulation, _FENCED_WITHIN_S, lambda: _has_left_isr(simulation, leader, other))
        network.set_link(*pair, latency=(0.6, 0.7))
        network.reconnect(leader.host.name, other.host.name)
        await asyncio.sleep(draws.uniform(0.3, 2.0))
        network.reset(*pair)
    finally:
        fault_state(simulation).alone.clear()
        network.reconnect(leader.host.name, other.host.name)
        network.set_link(*pair, latency=network.default.latency)


def _has_left_isr(simulation: Simulation, leader: BrokerHost, other: BrokerHost) -> bool:
    """Return True if `other` has left the ISR of a partition that `leader` leads."""
    led = [state for state in partitions_in_latest_metadata(simulation) if state.leader == leader.id]
    return any(other.id in state.replicas and other.id not in state.isr for state in led)


async def narrow_link(simulation: Simulation, draws: Random) -> None:
    """Limit the bandwidth between a leader and another broker."""
    leader = _random_leader(simulation, draws)
    others = [broker for broker in simulation.brokers if broker is not leader]
    if leader is None:
        return
    simulation.faults += 1
    other = others[draws.randrange(len(others))]
    bandwidth = draws.uniform(200, 1_500)
    simulation.network.set_link(leader.host.name, other.host.name, bandwidth=bandwidth)
    await asyncio.sleep(draws.uniform(8, 20))
    simulation.network.set_link(leader.host.name, other.host.name, bandwidth=1e9)


async def bit_rot(simulation: Simulation, draws: Random) -> None:
    """Kill a broker's process and flip one bit of a topic's data on its disk.

    The batch's checksum covers the bit.
    """
    if not are_all_brokers_running(simulation):
        return
    broker = draws.choice(simulation.brokers)
    names = [name for name in broker.disk.list("") if is_topic_log_file(name)]
    if not names or _is_controller(simulation, broker):
        return
    name = names[draws.randrange(len(names))]
    position = random_checksummed_position(broker.disk, name, draws)
    if position is None:
        return
    simulation.faults += 1
    broker.crash("kill")
    broker.disk.rot(name, position, draws.randrange(8))
    simulation.invariants.model.on_disk_damaged(broker.id)
    await restart_after(broker, draws.uniform(0.2, 2))


async def remade_topic(simulation: Simulation, draws: Random) -> None:
    """Delete a topic while one of its replicas is down, and create a topic of the same name."""
    broker = _random_leader(simulation, draws)
    if broker is None or not are_all_brokers_running(simulation):
        return
    simulation.faults += 1
    cluster = simulation.cluster
    try:
        await cluster.create_topic(REMADE)
        await cluster.client().produce(REMADE, 0, [b"old"] * draws.randint(1, 5))
        await asyncio.sleep(1)
        broker.crash("kill")
        await cluster.delete_topic(REMADE)
        await cluster.create_topic(REMADE)
        if not broker.up:
            broker.restart()
        await cluster.client().produce(REMADE, 0, [b"new"] * draws.randint(1, 5), acks=1)
        await asyncio.sleep(draws.uniform(5, 10))
        await cluster.delete_topic(REMADE)
    except KafkaError, TimeoutError:
        pass  # another fault interferes
    finally:
        if not broker.up:
            broker.restart()


async def brief_topic(simulation: Simulation, draws: Random) -> None:
    """Write to a topic with a short retention while one of its followers is cut off."""
    cluster = simulation.cluster
    image = simulation.invariants.model.image
    config = {"retention.ms": 500, "segment.ms": 200, "min.insync.replicas": 1}
    simulation.faults += 1
    try:
        if image is not None and BRIEF not in image.topics:
            await cluster.create_topic(BRIEF, config=config)
        leader = cluster.leader(BRIEF, 0)
        others = [broker for broker in simulation.brokers if broker.id != leader]
        other = others[draws.randrange(len(others))]
        if leader is None:
            return
        simulation.network.partition(f"b{leader}", other.host.name)
        for _ in range(draws.randint(3, 8)):
            await cluster.client().produce(BRIEF, 0, [b"x"] * 3, acks=1)
            await asyncio.sleep(draws.uniform(0.2, 1.0))
        simulation.network.reconnect(f"b{leader}", other.host.name)
    except KafkaError, TimeoutError:
        return


DIRECTED_KINDS = (
    clean_restart,
    flap,
    late_fetch,
    late_follower,
    late_controller,
    lost_wish,
    narrow_link,
    bit_rot,
    remade_topic,
    brief_topic,
)
"""Every kind of this file, in a fixed order."""
