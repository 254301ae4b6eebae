"""Tests of minikafka.core.log.compaction where a topic is written to in transactions."""

import pytest

from minikafka.core.log.compaction import Compaction, compaction_backlog
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import open_log

DAY_MS = 86_400_000


def put(log: PartitionLog, key: bytes, value: bytes, producer_id: int = -1) -> None:
    """Append one record in a segment of its own, of a transaction if there is a producer."""
    known = log.producers.entries.get(producer_id)
    who = {
        "producer_id": producer_id,
        "producer_epoch": 0,
        "base_sequence": 0 if known is None else known.last_sequence + 1,
        "transactional": True,
    }
    batch = build_batch([DecodedRecord(0, 0, key, value)], **(who if producer_id >= 0 else {}))  # type: ignore[arg-type]
    log.append_as_leader(batch, 0, now_timestamp_ms=0)
    log.roll()


def end(log: PartitionLog, producer_id: int, *, committed: bool) -> None:
    """Append a marker in a segment of its own."""
    marker = build_marker(producer_id, 0, EndTransactionMarker(committed, 0), 0)
    log.append_as_leader(marker, 0, now_timestamp_ms=0)
    log.roll()


def compacted(log: PartitionLog, now_ms: int = 0, expiry_ms: int = DAY_MS) -> list[tuple[bytes | None, bytes | None]]:
    """Compact what can be; return the data left."""
    log.advance_high_watermark(log.log_end_offset)
    for _ in Compaction(log, compaction_backlog(log, now_ms), now_ms, expiry_ms).run_in_steps():
        log.check_invariants()
    log.check_invariants()
    return [
        (record.key, record.value)
        for batch in log.batches()
        if batch.record_count and not batch.is_control
        for record in decode_records(batch)
    ]


def test_compaction_drops_an_aborted_record_and_keeps_the_earlier_value_of_its_key() -> None:
    log = open_log(cleanup_policy=("compact",))
    put(log, b"a", b"old")
    put(log, b"a", b"aborted", 1)
    put(log, b"b", b"aborted", 1)
    end(log, 1, committed=False)
    assert compacted(log) == [(b"a", b"old")]
    assert [batch.base_offset for batch in log.batches() if batch.is_control] == [3]


def test_committed_transactional_record_replaces_an_older_record() -> None:
    log = open_log(cleanup_policy=("compact",))
    put(log, b"a", b"old")
    put(log, b"a", b"new", 1)
    end(log, 1, committed=True)
    assert compacted(log) == [(b"a", b"new")]


def test_compaction_stops_at_the_last_stable_offset() -> None:
    log = open_log(cleanup_policy=("compact",))
    put(log, b"a", b"1")
    put(log, b"a", b"2")
    put(log, b"a", b"open", 1)
    put(log, b"a", b"3")
    assert compacted(log) == [(b"a", b"2"), (b"a", b"open"), (b"a", b"3")]


def test_producer_sequence_survives_compaction_and_restart() -> None:
    storage = MemoryStorage()
    log = open_log(storage, cleanup_policy=("compact",))
    put(log, b"a", b"1", 1)
    end(log, 1, committed=True)
    put(log, b"a", b"2")
    assert compacted(log) == [(b"a", b"2")]
    again = open_log(storage, cleanup_policy=("compact",))
    assert again.producers.entries[1].last_sequence == 0


def markers(log: PartitionLog) -> list[int]:
    """Return the offsets of the control batches that still have their marker."""
    return [each.base_offset for each in log.batches() if each.is_control and each.record_count]


def superseded(*, committed: bool = True) -> PartitionLog:
    """Return a log with a transaction of which nothing stays, at 0 and 1, and later ones."""
    log = open_log(cleanup_policy=("compact",), delete_retention_ms=100)
    put(log, b"a", b"1", 1)
    end(log, 1, committed=committed)
    put(log, b"a", b"2", 1)
    end(log, 1, committed=True)
    put(log, b"b", b"plain")
    return log


@pytest.mark.parametrize("committed", [True, False])
def test_marker_is_removed_delete_retention_ms_after_its_records(committed: bool) -> None:
    """The pass that takes the last record leaves it; the next one gives it a horizon (KIP-534)."""
    log = superseded(committed=committed)
    for now_ms in (0, 10, 109):
        assert compacted(log, now_ms) == [(b"a", b"2"), (b"b", b"plain")]
        assert markers(log) == [1, 3]
        horizon_ms = next(each for each in log.batches() if each.is_control).delete_horizon_ms
        assert horizon_ms == (None if now_ms == 0 else 110)
    compacted(log, 110)
    assert markers(log) == [3]


def test_marker_is_kept_while_its_transaction_has_records() -> None:
    log = open_log(cleanup_policy=("compact",), delete_retention_ms=0)
    put(log, b"a", b"1", 1)
    put(log, b"b", b"1", 1)
    end(log, 1, committed=True)
    put(log, b"a", b"2", 2)
    end(log, 2, committed=True)
    put(log, b"c", b"1", 1)
    end(log, 1, committed=True)
    for now_ms in range(4):
        compacted(log, now_ms)
    assert markers(log) == [2, 4, 6]


def test_the_last_marker_of_a_producer_stays_until_it_expires() -> None:
    """After a restart, the marker is the only source of the producer's epoch."""
    log = open_log(cleanup_policy=("compact",), delete_retention_ms=0)
    end(log, 1, committed=False)
    put(log, b"a", b"1")
    for now_ms in (0, DAY_MS):
        compacted(log, now_ms)
    assert markers(log) == [0]
    for now_ms in (DAY_MS + 1, DAY_MS + 2):
        compacted(log, now_ms)
    assert markers(log) == []


def test_aborted_transaction_leaves_the_index_once_compaction_has_removed_its_records() -> None:
    """Once the marker is gone, a consumer would treat the producer's later records as aborted."""
    log = superseded(committed=False)
    transactions = log.producers.transactions
    compacted(log)
    assert transactions.aborted_transactions_between(0, log.log_end_offset) == [(1, 0)]
    compacted(log)
    assert transactions.aborted_transactions_between(0, log.log_end_offset) == []


def test_producer_state_is_recovered_after_markers_are_compacted() -> None:
    storage = MemoryStorage()
    log = open_log(storage, cleanup_policy=("compact",), delete_retention_ms=0)
    for value in (b"1", b"2", b"3"):
        put(log, b"a", value, 1)
        end(log, 1, committed=value != b"2")
    put(log, b"b", b"plain")
    for now_ms in range(4):
        compacted(log, now_ms)
    assert markers(log) == [5]
    again = open_log(storage, cleanup_policy=("compact",))
    again.check_invariants()
    assert again.producers.entries[1].last_sequence == 2
    assert again.producers.entries[1].transaction_start is None
