"""Clients that send requests at awkward moments, for planted bugs that other clients miss.

No profile draws them: this would change the runs of existing seeds.
"""

import asyncio
from contextlib import suppress
from random import Random

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.keys import ConfigInput
from minikafka.core.transactions.metadata import V2
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.simulation import Simulation
from tests.trials.fault_state import fault_state
from tests.trials.faults.steps import run_as_exclusive_fault
from tests.trials.workloads.trial_producer import TrialProducer

__all__ = ["RARE_CLIENT_KINDS", "awkward_producer", "offset_reader"]

_TOPIC = "awkward"
_CONFIG: dict[str, ConfigInput] = {"max.message.bytes": 500}
_ROUNDS = 6
_NAMED = 9
"""The last version of OffsetFetch with topic names."""


async def awkward_producer(simulation: Simulation, draws: Random) -> None:
    """End a transaction while one of its batches is in transit, or was refused as too large."""
    if fault_state(simulation).alone:
        return
    image = simulation.invariants.model.image
    interference = suppress(KafkaError, ConnectionLost, TimeoutError)  # by another fault
    with run_as_exclusive_fault(simulation, "awkward_producer"), interference:
        if image is not None and _TOPIC not in image.topics:
            await simulation.cluster.create_topic(_TOPIC, partitions=2, config=_CONFIG)
        # Run the producer on a host that stays up. The task of a fault has no host.
        host = simulation.host(_TOPIC)
        await host.spawn(_write_racing_transactions(simulation, draws, draws.choice((0, V2))), name=_TOPIC)


async def _write_racing_transactions(simulation: Simulation, draws: Random, version: int) -> None:
    producer = TrialProducer(
        simulation.bootstrap_servers, f"{_TOPIC}-{version}", [_TOPIC], draws, version, simulation.loop.wall_ms
    )
    first = TopicPartition(_TOPIC, 0)
    second = TopicPartition(_TOPIC, 1)
    try:
        await producer.init_producer_id(10_000)
        for _ in range(_ROUNDS):
            await producer.send_with_retries(producer.build_next_batch(first, [b"x"]))
            if version >= V2:
                await _send_oversized_batch(producer, second)
                await producer.end_transaction(committed=True)
                continue
            await producer.add_partition_to_transaction(second)
            late = producer.build_next_batch(second, [b"late"])
            links = _coordinator_and_leader_hosts(simulation, f"{_TOPIC}-{version}", second)
            if links is not None:
                simulation.network.set_link(*links, latency=(0.8, 0.9), oneway=True)
            sending = asyncio.get_running_loop().create_task(producer.send_once(late))
            await asyncio.sleep(draws.uniform(0.1, 0.3))
            if links is not None:
                default = simulation.network.default.latency
                simulation.network.set_link(*links, latency=default, oneway=True)
            await producer.end_transaction(committed=False)
            try:
                await sending
                producer.advance_sequence(late)
            except KafkaError, ConnectionLost:
                producer.rewind_sequence_to(late)
    finally:
        await producer.close()


def _coordinator_and_leader_hosts(
    simulation: Simulation, transactional_id: str, partition: TopicPartition
) -> tuple[str, str] | None:
    """Return the hosts of the transaction coordinator and of a partition's leader.

    The coordinator confirms transactions to the leader on this link. Return None if one is
    missing, or if both are the same broker.
    """
    node = next(iter(simulation.invariants.model.brokers.values()))
    coordinator = node.transactions.coordinator_of(transactional_id)
    leader = simulation.cluster.leader(*partition)
    if coordinator is None or leader is None or coordinator == leader:
        return None
    return f"b{coordinator}", f"b{leader}"


async def _send_oversized_batch(producer: TrialProducer, partition: TopicPartition) -> None:
    """Add a partition to the transaction with a batch that the leader refuses as too large."""
    sent = producer.build_next_batch(partition, [b"x" * 1_000])
    try:
        await producer.send_once(sent)
    except KafkaError:
        producer.rewind_sequence_to(sent)


async def offset_reader(simulation: Simulation, draws: Random) -> None:
    """Read the committed offsets of all groups again and again, while members commit."""
    simulation.faults += 1
    until_s = simulation.now + draws.uniform(3, 8)
    key = ApiKey.OFFSET_FETCH
    while simulation.now < until_s:
        await asyncio.sleep(draws.uniform(0.0, 0.1))
        for broker, node in simulation.invariants.model.brokers.items():
            for groups in node.groups.all_runners():
                index = groups.partition.topic_partition.partition
                known = () if groups.closed else groups.coordinator.classic_groups()
                names = [group.group_id for group in known]
                if not names or simulation.cluster.leader(OFFSETS_TOPIC, index) != broker:
                    continue
                asked = [{"group_id": name, "topics": None} for name in names]
                shape = {"groups": asked, "require_stable": True}
                request = build_request(key, _NAMED, shape)
                try:
                    async with asyncio.timeout(1.0):
                        await simulation.cluster.client().call(broker, key, _NAMED, request)
                except KafkaError, TimeoutError:
                    continue


RARE_CLIENT_KINDS = (awkward_producer, offset_reader)
"""Every kind of this file, in a fixed order."""
