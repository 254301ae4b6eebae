"""Tests of minikafka.core.log.recovery_point: a start reads little, and finds the same log."""

from random import Random

import pytest

from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import PARTITION, TOPIC_ID, batch_of, log_config, producer_batch


class Disk(MemoryStorage):
    """Counts the bytes of records that are read."""

    def __init__(self) -> None:
        super().__init__()
        self.read_bytes = 0

    def read(self, name: str, position: int, size: int) -> list[memoryview]:
        """Count what is read of `.log` files."""
        found = super().read(name, position, size)
        if name.endswith(".log"):
            self.read_bytes += sum(map(len, found))
        return found


def _open(storage: MemoryStorage, segment_bytes: int = 3_000) -> PartitionLog:
    memory = LogMemory(1_000, 200, segment_bytes * 2 // 3)
    config = log_config(segment_bytes=segment_bytes)
    return PartitionLog(PARTITION, TOPIC_ID, config, storage, name="orders-0", memory=memory)


def _state(log: PartitionLog) -> object:
    """Return the state that recovery must restore."""
    start = log.log_start_offset
    producers = {
        key: (
            entry.producer_epoch,
            [kept for kept in entry.batches if kept[2] >= start],
            entry.transaction_start,
            entry.last_timestamp_ms,
            entry.last_offset,
        )
        for key, entry in log.producers.entries.items()
        if entry.last_offset >= start
    }
    aborted = log.producers.transactions.aborted
    return (
        (start, log.log_end_offset, log.size_bytes),
        [entry for entry in log.epochs.entries if entry[1] < log.log_end_offset],
        producers,
        aborted,
        [bytes(batch.view) for batch in log.batches()],
        [(each.name, each.size, each.max_timestamp_ms) for each in log.segments],
    )


class Writer:
    """Appends batches of producers, some of them in transactions."""

    def __init__(self, log: PartitionLog, draws: Random, producers: int = 4) -> None:
        self.log, self.draws, self.producers = log, draws, producers
        last = log.segments[-1].last_header
        self.epoch = max(0, log.last_epoch, -1 if last is None else last.leader_epoch)

    def step(self) -> None:
        """Append one batch, or end a transaction."""
        draws, log = self.draws, self.log
        self.epoch += draws.random() < 0.05
        producer_id = draws.randrange(self.producers)
        if producer_id == 0:
            times = [draws.randrange(9_999) for _ in range(draws.choice((1, 9)))]
            self._append(batch_of(*times))
            return
        known = log.producers.entries.get(producer_id)
        if known is not None and known.transaction_start is not None and draws.random() < 0.5:
            told = EndTransactionMarker(committed=draws.random() < 0.5, coordinator_epoch=0)
            marker = build_marker(producer_id, 0, told, timestamp_ms=7)
            self._append(marker)
            return
        sequence = 0 if known is None else known.last_sequence + 1
        self._append(
            producer_batch(
                sequence,
                draws.choice((1, 5)),
                producer_id=producer_id,
                timestamp_ms=draws.randrange(9_999),
                transactional=producer_id > 1,
            )
        )

    def _append(self, batch: Batch) -> None:
        origin = AppendOrigin.COORDINATOR if batch.is_control else AppendOrigin.CLIENT
        self.log.append_as_leader(batch, self.epoch, now_timestamp_ms=0, origin=origin)


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(10))
def test_recovery_restores_the_log_state_after_random_appends_and_truncations(seed: int) -> None:
    """Recovery restores the log after truncations and deletions, from any recovery point."""
    draws, storage = Random(seed), Disk()
    # The batches alone do not tell where a transaction began whose first records are deleted.
    has_transactions = seed % 2 == 0
    log = _open(storage)
    for _ in range(15):
        writer = Writer(log, draws, 4 if has_transactions else 2)
        for _ in range(draws.randrange(60)):
            writer.step()
            if draws.random() < 0.5:
                log.advance_high_watermark(draws.randint(log.high_watermark, log.log_end_offset))
        if draws.random() < 0.4:
            log.truncate_to(draws.randint(log.log_start_offset, log.log_end_offset))
        if draws.random() < 0.3 and not has_transactions:
            log.advance_log_start(draws.randint(log.log_start_offset, log.high_watermark))
        if draws.random() < 0.3:
            log.save_recovery_point()
        before = _state(log)
        log = _open(storage)
        assert _state(log) == before
        if not log.log_start_offset:
            log.check_invariants()


def test_startup_scans_only_from_the_recovery_point() -> None:
    storage = Disk()
    log = _open(storage, 300_000)
    for _ in range(600):
        log.append_as_leader(batch_of(value=bytes(3_000)), 0, now_timestamp_ms=0)
    storage.read_bytes = 0
    log = _open(storage, 300_000)
    assert storage.read_bytes < 600_000
    log.save_recovery_point()
    storage.read_bytes = 0
    _open(storage, 300_000)
    assert storage.read_bytes < 100_000


def test_damaged_snapshots_and_indexes_are_rebuilt() -> None:
    storage = Disk()
    log = _open(storage)
    writer = Writer(log, Random(1))
    for _ in range(200):
        writer.step()
    log.advance_high_watermark(log.log_end_offset)
    log.save_recovery_point()
    before = _state(log)
    for suffix in (".snapshot", ".index", ".timeindex"):
        for name in storage.list("orders-0/"):
            if name.endswith(suffix) and storage.size(name):
                data = bytearray(b"".join(storage.read(name, 0, storage.size(name))))
                data[len(data) // 2] ^= 255
                storage.truncate(name, 0)
                storage.append(name, data)
        log = _open(storage)
        assert _state(log) == before
        log.save_recovery_point()


def test_leader_epoch_checkpoint_in_the_format_of_release_0_1_0_is_discarded_on_open() -> None:
    """That release used Kafka's file name with its own format."""
    storage = Disk()
    storage.append("orders-0/leader-epoch-checkpoint", b"5\n0 0\n3 4")
    log = _open(storage)
    assert (log.compaction_gaps_below, log.log_end_offset) == (0, 0)
    assert storage.size("orders-0/leader-epoch-checkpoint") == 0
