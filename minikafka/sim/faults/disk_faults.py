"""Faults that damage a broker's disk while the broker is down after a clean shutdown.

After a clean shutdown a broker expects its logs to be complete, so this damage is harder to
detect than damage after a crash. Only the profiles `disks` and `files` draw these faults.
"""

from __future__ import annotations

import asyncio
from random import Random
from typing import TYPE_CHECKING

from minikafka.base.errors import KafkaError
from minikafka.records.batch import ATTRIBUTES_POSITION, split_batches

if TYPE_CHECKING:
    from minikafka.sim.engine.disk import SimDisk
    from minikafka.sim.simulation import BrokerHost, Simulation

__all__ = [
    "DISK_KINDS",
    "changed_log",
    "checked_position",
    "is_topic_log",
    "missing_segment",
    "short_log",
]


async def changed_log(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and flip one bit of a topic's data on its disk."""
    found = await _stopped_with_log(simulation, draws)
    if found is not None:
        broker, name = found
        position = checked_position(broker.disk, name, draws)
        if position is not None:
            broker.disk.rot(name, position, draws.randrange(8))
            if simulation.hosting.reads_all_records:
                simulation.invariants.model.disk_damaged(broker.id)
            else:
                simulation.invariants.model.unread_damage[broker.id] = None
        await _start_again(simulation, broker, draws)


async def short_log(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and cut the end of a topic's data on its disk."""
    found = await _stopped_with_log(simulation, draws)
    if found is not None:
        broker, name = found
        broker.disk.cut(name, draws.randrange(broker.disk.size(name)))
        simulation.invariants.model.disk_damaged(broker.id)
        await _start_again(simulation, broker, draws)


async def missing_segment(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and delete a file with a topic's data on its disk."""
    found = await _stopped_with_log(simulation, draws)
    if found is not None:
        broker, name = found
        broker.disk.lose(name)
        simulation.invariants.model.disk_damaged(broker.id)
        await _start_again(simulation, broker, draws)


def is_topic_log(name: str) -> bool:
    """Return True for a file with records of a topic."""
    return name.endswith(".log") and not name.startswith("__")


def checked_position(disk: SimDisk, name: str, draws: Random) -> int | None:
    """Return the position of a random byte that a batch's checksum covers, or None.

    No checksum covers the leader epoch of a batch, so neither minikafka nor Apache Kafka can
    detect a wrong epoch.
    """
    data = b"".join(disk.read(name, 0, disk.size(name)))
    try:
        batches = split_batches(memoryview(data))
    except KafkaError:
        return None  # torn, and not yet recovered
    if not batches:
        return None
    index = draws.randrange(len(batches))
    before = sum(batch.size for batch in batches[:index])
    return before + draws.randrange(ATTRIBUTES_POSITION, batches[index].size)


async def _stopped_with_log(
    simulation: Simulation, draws: Random
) -> tuple[BrokerHost, str] | None:
    """Shut a broker down cleanly; return it with the file of a topic's log, or None."""
    if simulation.alone or not all(broker.running for broker in simulation.brokers):
        return None
    simulation.alone["damaged disk"] = None
    broker = simulation.brokers[draws.randrange(len(simulation.brokers))]
    simulation.faults += 1
    await broker.shut_down()
    names = [
        name
        for name in broker.disk.list("")
        if is_topic_log(name) and broker.disk.size(name) > 100
    ]
    if not names:
        await _start_again(simulation, broker, draws)
        return None
    return broker, names[draws.randrange(len(names))]


async def _start_again(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    """Start the broker, and wait until it is in sync again.

    A second damaged disk before that could lose the last good copy.
    """
    try:
        await asyncio.sleep(draws.uniform(0.2, 2))
        if not broker.up:
            broker.restart()
        await simulation.until(lambda: _is_in_sync(simulation, broker), 60)
    except TimeoutError:
        pass  # other faults keep the broker out of sync
    finally:
        simulation.alone.clear()


def _is_in_sync(simulation: Simulation, broker: BrokerHost) -> bool:
    image = simulation.invariants.model.image
    return image is not None and all(
        broker.id in partition.isr
        for topic in image.topics.values()
        for partition in topic.partitions
        if broker.id in partition.replicas
    )


DISK_KINDS = (changed_log, short_log, missing_segment)
"""Every kind of this file, in a fixed order."""
