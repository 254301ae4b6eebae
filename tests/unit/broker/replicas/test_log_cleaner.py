"""What a broker does to its logs by itself: retention and compaction."""

from collections.abc import Coroutine
from types import SimpleNamespace
from typing import Any, cast

import pytest

from minikafka.broker.replicas import log_cleaner
from minikafka.broker.replicas.log_cleaner import LogCleaner
from minikafka.broker.services import BrokerServices
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_records import ConfigChanged
from tests.support.builders import producer_batch
from tests.support.replica_cell import Cell

TOPIC, BROKER = 2, 4  # config resource types


def _cleaner(cell: Cell, started: list[Coroutine[Any, Any, None]] | None = None, pause: Any = None) -> LogCleaner:
    found = [] if started is None else started
    services = SimpleNamespace(
        clock=cell.loop.clock,
        metadata=cell[1],
        work=SimpleNamespace(run_until_stopped=lambda _, each: found.append(each), sleep=pause),
    )
    return LogCleaner(cast("BrokerServices", services), cell[1].replicas)


def test_retention_advances_the_log_start_offset_of_idle_followers() -> None:
    cell = Cell()
    cell.create()
    cell.write(ConfigChanged(TOPIC, "t", "retention.ms", "1000"))
    cell[1].produce(b"old")
    cell.loop.advance(2_000)
    _cleaner(cell).run_retention()
    cell.loop.run()
    starts = [member.partition().log.log_start_offset for member in cell.members.values()]
    assert starts == [1, 1, 1]
    cell.close()


async def test_retention_of_a_compact_and_delete_topic_is_applied_by_the_log_cleaner() -> None:
    """The check of retention leaves a topic with compact,delete to the log cleaner."""
    cell = Cell()
    cell.create()
    cell.write(ConfigChanged(TOPIC, "t", "retention.ms", "1000"))
    cell[1].produce(b"old")
    cell.write(ConfigChanged(TOPIC, "t", "cleanup.policy", "compact,delete"))
    cell.loop.advance(2_000)
    started: list[Coroutine[Any, Any, None]] = []
    cleaner = _cleaner(cell, started)
    changed = MetadataDelta(partitions_changed={cell[1].partition().topic_partition: None})
    cleaner.start_compaction_if_needed(changed)
    started[0].close()
    log = cell[1].partition().log
    cleaner.run_retention()
    assert log.log_start_offset == 0
    await cleaner.compact_due_logs()
    assert log.log_start_offset == 1
    cell.close()


@pytest.mark.parametrize(
    ("rate", "least_s", "most_s"),
    # A pass reads the record of 64 KiB twice.
    [(None, 0, 0), ("100", 1_310, 1_320), ("0", 1e6, 1e9)],
)
async def test_compaction_reads_no_faster_than_configured(rate: str | None, least_s: float, most_s: float) -> None:
    """With log.cleaner.io.max.bytes.per.second; by default it only lets requests run."""
    pauses: list[float] = []

    async def pause(seconds: float) -> None:
        pauses.append(seconds)

    cell = Cell()
    cell.create()
    cell[1].produce(bytes(log_cleaner.TURN_BYTES))
    cell.write(ConfigChanged(TOPIC, "t", "cleanup.policy", "compact"))
    if rate is not None:
        cell.write(ConfigChanged(BROKER, "", "log.cleaner.io.max.bytes.per.second", rate))
    cell.loop.run()
    await _cleaner(cell, pause=pause).compact(cell[1].partition())
    assert least_s <= sum(pauses) <= most_s
    cell.close()


async def test_compaction_does_not_restore_a_deleted_log() -> None:
    """The topic is deleted between two steps."""
    cell = Cell()
    cell.create()
    cell[1].produce(bytes(log_cleaner.TURN_BYTES))
    cell.write(ConfigChanged(TOPIC, "t", "cleanup.policy", "compact"))
    cell.write(ConfigChanged(BROKER, "", "log.cleaner.io.max.bytes.per.second", "100"))
    cell.loop.run()
    partition = cell[1].partition()
    storage, prefix = partition.log.storage, f"{partition.log.name}/"
    assert list(storage.list(prefix))

    async def pause(seconds: float) -> None:
        if not partition.deleted:
            cell.delete()

    await _cleaner(cell, pause=pause).compact(partition)
    assert partition.deleted
    assert list(storage.list(prefix)) == []
    cell.close()


def test_idle_producers_expire_after_producer_id_expiration_ms() -> None:
    cell = Cell()
    cell.create()
    log = cell[1].partition().log
    now_ms = cell.loop.clock.wall_ms()
    day_ms = BrokerConfig.parse(1).producer_id_expiration_ms
    for producer_id, timestamp_ms in ((1, now_ms - day_ms), (2, now_ms - day_ms + 1)):
        batch = producer_batch(0, producer_id=producer_id, timestamp_ms=timestamp_ms)
        log.append_as_leader(batch, 9, now_timestamp_ms=0)
    _cleaner(cell).expire_producers()
    assert list(log.producers.entries) == [2]
    cell.close()


def test_changed_producer_id_expiration_ms_takes_effect_without_a_restart() -> None:
    """producer.id.expiration.ms is one of those that change without a restart (KIP-226)."""
    cell = Cell()
    cell.create()
    log = cell[1].partition().log
    batch = producer_batch(0, timestamp_ms=cell.loop.clock.wall_ms() - 1_000)
    log.append_as_leader(batch, 9, now_timestamp_ms=0)
    cleaner = _cleaner(cell)
    cleaner.expire_producers()
    assert log.producers.entries
    cell.write(ConfigChanged(BROKER, "", "producer.id.expiration.ms", "1000"))
    cleaner.expire_producers()
    assert not log.producers.entries
    cell.close()


def test_log_cleaner_starts_only_once_a_topic_has_the_compact_policy() -> None:
    cell = Cell()
    cell.create()
    started: list[Coroutine[Any, Any, None]] = []
    cleaner = _cleaner(cell, started)
    changed = MetadataDelta(partitions_changed={cell[1].partition().topic_partition: None})
    cleaner.start_compaction_if_needed(changed)
    assert not started
    cell.write(ConfigChanged(TOPIC, "t", "cleanup.policy", "compact"))
    cleaner.start_compaction_if_needed(changed)
    cleaner.start_compaction_if_needed(changed)
    assert len(started) == 1
    started[0].close()
    cell.close()
