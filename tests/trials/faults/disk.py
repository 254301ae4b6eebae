"""Damage, and an operator's mistakes, on the disk of a broker that has shut down cleanly.

After a clean shutdown a broker expects its logs to be complete, so this damage is harder to
detect than damage after a crash. Only the profiles `disks` and `files` draw these faults.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from random import Random

from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import METADATA_PARTITION
from minikafka.core.log.clean_shutdown import read_clean_shutdown, write_clean_shutdown
from minikafka.core.log.damage.own_files import is_partition_log_file, log_names
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import ATTRIBUTES_POSITION, split_batches
from minikafka.sim.chaos import restart_after
from minikafka.sim.engine.disk import SimDisk
from minikafka.sim.simulation import BrokerHost, Simulation
from tests.trials.fault_state import fault_state
from tests.trials.rules.final_checks import check_disks_repaired

__all__ = [
    "DISK_KINDS",
    "changed_index",
    "changed_log",
    "copied_log",
    "damage_after_all_stop",
    "deleted_files",
    "is_topic_log_file",
    "killed_repair",
    "missing_segment",
    "old_backup",
    "random_checksummed_position",
    "short_log",
    "swapped_logs",
]


_METADATA = f"{METADATA_PARTITION}/"
_DERIVED = ("index", ".snapshot", "/leader-epoch-checkpoint", "/aborts-checkpoint")


async def changed_log(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and flip one bit of a topic's data on its disk."""
    await _change_disk_while_stopped(simulation, draws, _flip_log_bit)


async def short_log(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and cut the end of a topic's data on its disk."""
    await _change_disk_while_stopped(simulation, draws, _truncate_log_file)


async def missing_segment(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and delete a file with a topic's data on its disk."""
    await _change_disk_while_stopped(simulation, draws, _delete_log_file)


async def damage_after_all_stop(simulation: Simulation, draws: Random) -> None:
    """Shut all brokers down in turn, damage a log of the last one, and start them in any order."""
    await _change_disk_while_stopped(
        simulation, draws, draws.choice((_flip_log_bit, _truncate_log_file, _delete_log_file)), stops_all=True
    )


async def changed_index(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and flip one bit of a file that it can build again."""
    await _change_disk_while_stopped(simulation, draws, _flip_bit_in_rebuildable_file)


async def copied_log(simulation: Simulation, draws: Random) -> None:
    """Shut a broker down cleanly, and copy files of a log on its disk, as a user would."""
    await _change_disk_while_stopped(simulation, draws, _copy_log_files)


async def deleted_files(simulation: Simulation, draws: Random) -> None:
    """Shut brokers down cleanly, and delete any files of one log on the last one."""
    await _change_disk_while_stopped(simulation, draws, _delete_random_files, stops_all=draws.random() < 0.5)


async def swapped_logs(simulation: Simulation, draws: Random) -> None:
    """Shut brokers down cleanly, and swap the directories of two logs on the last one."""
    await _change_disk_while_stopped(simulation, draws, _swap_log_directories, stops_all=draws.random() < 0.5)


async def old_backup(simulation: Simulation, draws: Random) -> None:
    """Back up the logs of a stopped broker, let it run, and restore all of them or one."""
    last = draws.choice(simulation.brokers)
    backup = dict[str, bytes]()

    def back_up_logs(_: Simulation, broker: BrokerHost, __: Random) -> None:
        backup.update((name, broker.disk.content(name)) for name in broker.disk.list(""))

    await _change_disk_while_stopped(simulation, draws, back_up_logs, last=last)
    if backup:
        restore = partial(draws.choice((_restore_all_logs, _restore_all_logs, _restore_one_log)), backup)
        await _change_disk_while_stopped(simulation, draws, restore, stops_all=draws.random() < 0.6, last=last)


async def killed_repair(simulation: Simulation, draws: Random) -> None:
    """Damage a log, kill its broker during the repair, and damage the same file again."""
    last = draws.choice(simulation.brokers)
    name = _random_log_file(last, draws) or ""

    def flip_bit(_: Simulation, broker: BrokerHost, draws: Random) -> None:
        if (position := random_checksummed_position(broker.disk, name, draws)) is not None:
            broker.disk.rot(name, position, draws.randrange(8))
            simulation.invariants.model.on_disk_damaged(broker.id)

    async def kill_during_repair() -> None:
        await simulation.wait_until(lambda: last.running, 60)
        await simulation.sleep(draws.uniform(0, 1.5))  # the verification begins after a second
        if last.running:
            last.crash()
            flip_bit(simulation, last, draws)
            await restart_after(last, draws.uniform(0.2, 2))

    await _change_disk_while_stopped(simulation, draws, flip_bit, last=last, after_start=kill_during_repair)


def _flip_log_bit(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    name = _random_log_file(broker, draws)
    if name is not None:
        # Half of the flips hit the first header, whose offset and epoch have no checksum.
        size = draws.choice((ATTRIBUTES_POSITION, broker.disk.size(name)))
        broker.disk.rot(name, draws.randrange(size), draws.randrange(8))
        simulation.invariants.model.on_disk_damaged(broker.id)


def _truncate_log_file(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    name = _random_log_file(broker, draws)
    if name is not None:
        broker.disk.cut(name, draws.randrange(broker.disk.size(name)))
        simulation.invariants.model.on_disk_damaged(broker.id)


def _delete_log_file(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    name = _random_log_file(broker, draws)
    if name is not None:
        broker.disk.lose(name)
        simulation.invariants.model.on_disk_damaged(broker.id)


def _delete_random_files(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    for log in _random_log_directories(broker, draws, 1):
        names = list(filter(is_partition_log_file, broker.disk.list(log)))
        for name in draws.sample(names, draws.randint(1, len(names))):
            broker.disk.lose(name)
        simulation.invariants.model.on_disk_damaged(broker.id)


def _swap_log_directories(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    logs = _random_log_directories(broker, draws, 2)
    disk = broker.disk
    swapped = {
        other + name.removeprefix(log): disk.content(name)
        for log, other in zip(logs, reversed(logs), strict=True)
        for name in disk.list(log)
    }
    _replace_logs(broker, logs, swapped)
    simulation.invariants.model.on_disk_damaged(broker.id)


def _restore_all_logs(backup: dict[str, bytes], simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    """Restore all but the metadata log, because a voter must not forget its votes."""
    disk = broker.disk
    old_disk = MemoryStorage()
    for name, content in backup.items():
        old_disk.append(name, content)
    old = read_clean_shutdown(old_disk)
    new = read_clean_shutdown(disk)
    if old is not None and new is not None:
        _replace_logs(broker, _log_directories(broker), backup)
        metadata = {name: log for name, log in new.logs.items() if f"{name}/" == _METADATA}
        write_clean_shutdown(disk, old.broker_epoch, {**old.logs, **metadata})
        simulation.invariants.model.on_disk_restored(broker.id)


def _restore_one_log(backup: dict[str, bytes], simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    """Restore a log of which other replicas have every committed record."""
    model = simulation.invariants.model
    logs = _random_log_directories(broker, draws, 1)
    for key, partition in model.partitions.items():
        if [f"{partition.name}/"] == logs and set(model.isr(*key)) - {broker.id}:
            _replace_logs(broker, logs, backup)
            partition.closed_at.pop(broker.id, None)
            model.has_had_damage = True


def _replace_logs(broker: BrokerHost, logs: list[str], files: dict[str, bytes]) -> None:
    for name in filter(is_partition_log_file, broker.disk.list("")):
        if name.startswith(tuple(logs)):
            broker.disk.lose(name)
    for name in filter(is_partition_log_file, files):
        if name.startswith(tuple(logs)):
            broker.disk.put(name, files[name])


def _log_directories(broker: BrokerHost) -> list[str]:
    """Return the directories of a broker's partitions, each with its slash."""
    return [log for name in log_names(broker.disk) if (log := f"{name}/") != _METADATA]


def _random_log_directories(broker: BrokerHost, draws: Random, count: int) -> list[str]:
    logs = _log_directories(broker)
    return draws.sample(logs, count) if len(logs) >= count else []


def _flip_bit_in_rebuildable_file(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    disk = broker.disk
    names = [
        name for name in filter(is_partition_log_file, disk.list("")) if name.endswith(_DERIVED) and disk.size(name)
    ]
    if names:
        name = draws.choice(names)
        disk.rot(name, draws.randrange(disk.size(name)), draws.randrange(8))


def _copy_log_files(simulation: Simulation, broker: BrokerHost, draws: Random) -> None:
    disk = broker.disk
    logs = [name.rpartition("/")[0] for name in disk.list("") if is_topic_log_file(name)]
    if not logs:
        return
    log = draws.choice(logs)
    pattern = draws.choice(("{log}.bak/{file}", "backup/{log}/{file}", "{log}/{file}.bak"))
    files = simulation.invariants.model.user_files.setdefault(broker.id, {})
    for name in filter(is_partition_log_file, disk.list(f"{log}/")):
        copy = pattern.format(log=log, file=name.rpartition("/")[2])
        if copy not in files:
            disk.put(copy, disk.content(name))
            files[copy] = disk.size(copy), partial(disk.size, copy)


def _random_log_file(broker: BrokerHost, draws: Random) -> str | None:
    """Return a file with records of any partition, which no other replica may have, or None."""
    disk = broker.disk
    names = [
        name
        for name in filter(is_partition_log_file, disk.list(""))
        if name.endswith(".log") and disk.size(name) > 100 and not name.startswith(_METADATA)
    ]
    return draws.choice(names) if names else None


def is_topic_log_file(name: str) -> bool:
    """Return True for a file with records of a topic."""
    return name.endswith(".log") and not name.startswith("__") and is_partition_log_file(name)


def random_checksummed_position(disk: SimDisk, name: str, draws: Random) -> int | None:
    """Return the position of a random byte that a batch's checksum covers, or None.

    After a crash, a broker cannot always detect a wrong leader epoch, which no checksum covers.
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


async def _change_disk_while_stopped(
    simulation: Simulation,
    draws: Random,
    change: Callable[[Simulation, BrokerHost, Random], None],
    *,
    stops_all: bool = False,
    last: BrokerHost | None = None,
    after_start: Callable[[], Awaitable[None]] | None = None,
) -> None:
    """Change the disk of a stopped broker, start it, and wait until it has repaired its logs.

    A second damaged disk before that could lose the last good copy.
    """
    if fault_state(simulation).alone or not all(broker.running for broker in simulation.brokers):
        return
    if check_disks_repaired(simulation) is not None:
        return
    fault_state(simulation).alone["damaged disk"] = None
    simulation.faults += 1
    stopped = draws.sample(simulation.brokers, len(simulation.brokers))
    stopped = sorted(stopped, key=lambda broker: broker is last)[0 if stops_all else -1 :]
    try:
        for broker in stopped:
            if broker.running:
                await broker.stop()
        if not broker.up and simulation.invariants.model.is_stopped_cleanly(broker.id):
            change(simulation, broker, draws)
        for broker in draws.sample(stopped, len(stopped)):
            await restart_after(broker, draws.uniform(0.2, 2))
        if after_start is not None:
            await after_start()
        await simulation.wait_until(lambda: _is_in_sync(simulation, stopped[-1]), 60)
    except TimeoutError:
        pass  # other faults keep the broker out of sync
    finally:
        fault_state(simulation).alone.clear()


def _is_in_sync(simulation: Simulation, broker: BrokerHost) -> bool:
    image = simulation.invariants.model.image
    return image is not None and all(
        broker.id in partition.isr
        for topic in image.topics.values()
        for partition in topic.partitions
        if broker.id in partition.replicas
    )


DISK_KINDS = (
    changed_log,
    short_log,
    missing_segment,
    damage_after_all_stop,
    changed_index,
    copied_log,
    deleted_files,
    swapped_logs,
    old_backup,
    killed_repair,
)
"""Every kind of this file, in a fixed order."""
