"""Tests of minikafka.core.log.txn_index, alone and in a log."""

import pytest

from minikafka.core.log.files.aborted_transactions import AbortedTransaction
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.log.txn_index import NEVER, TransactionIndex
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import append, open_log, producer_batch


def write(log: PartitionLog, producer_id: int, count: int = 1) -> int:
    """Append a transactional batch; return its first offset."""
    known = log.producers.entries.get(producer_id)
    sequence = 0 if known is None else known.last_sequence + 1
    batch = producer_batch(sequence, count, producer_id=producer_id, transactional=True)
    return log.append_as_leader(batch, 0, now_timestamp_ms=0).base_offset


def end(log: PartitionLog, producer_id: int, *, committed: bool = False) -> int:
    """Append a marker; return its offset."""
    marker = build_marker(producer_id, 0, EndTransactionMarker(committed, 0), 5)
    origin = AppendOrigin.COORDINATOR
    return log.append_as_leader(marker, 0, now_timestamp_ms=0, origin=origin).base_offset


def replicate(log: PartitionLog) -> None:
    """Move the high watermark to the end."""
    log.advance_high_watermark(log.log_end_offset)


def test_last_stable_offset_equals_high_watermark_without_transactions() -> None:
    log = open_log()
    append(log, 3)
    log.advance_high_watermark(2)
    assert log.last_stable_offset == 2
    assert log.producers.transactions.first_unstable == NEVER


def test_an_open_transaction_holds_the_last_stable_offset() -> None:
    log = open_log()
    append(log, 2)
    assert write(log, 1) == 2
    log.advance_high_watermark(1)
    assert log.last_stable_offset == 1
    append(log)
    replicate(log)
    assert log.last_stable_offset == 2


@pytest.mark.parametrize("committed", [True, False])
def test_last_stable_offset_advances_only_after_the_marker_is_replicated(*, committed: bool) -> None:
    """Until then, a new leader might not have the marker."""
    log = open_log()
    write(log, 1)
    replicate(log)
    end(log, 1, committed=committed)
    assert log.last_stable_offset == 0
    replicate(log)
    assert log.last_stable_offset == 2


def test_earliest_undecided_transaction_sets_the_last_stable_offset() -> None:
    log = open_log()
    first, second = write(log, 1), write(log, 2)
    replicate(log)
    end(log, 2)
    assert log.last_stable_offset == first
    replicate(log)
    end(log, 1)
    assert log.last_stable_offset == first
    replicate(log)
    assert (second, log.last_stable_offset) == (1, 4)


def test_log_start_inside_an_open_transactions_batch_leaves_the_lso_at_that_batchs_start() -> None:
    """As in Kafka, the last stable offset is then the start of the batch, below the log start."""
    log = open_log()
    write(log, 1, count=2)
    write(log, 1, count=2)
    replicate(log)
    log.advance_log_start(3)
    assert log.last_stable_offset == 2
    log.advance_log_start(4)
    assert log.last_stable_offset == 4


def test_aborted_transactions_overlapping_the_fetch_range_are_returned() -> None:
    log = open_log()
    write(log, 1)  # 0
    write(log, 2)  # 1
    end(log, 1)  # 2
    end(log, 2, committed=True)  # 3
    write(log, 3)  # 4
    end(log, 3)  # 5
    index = log.producers.transactions
    assert index.aborted_transactions_between(0, 6) == [(1, 0), (3, 4)]
    assert index.aborted_transactions_between(0, 4) == [(1, 0)]
    assert index.aborted_transactions_between(2, 3) == [(1, 0)]
    assert index.aborted_transactions_between(3, 6) == [(3, 4)]


def test_aborted_transaction_is_found_if_its_marker_is_beyond_the_fetch_range() -> None:
    log = open_log()
    write(log, 1)  # 0
    write(log, 2)  # 1
    end(log, 2)  # 2: 1 is still open
    end(log, 1)  # 3
    index = log.producers.transactions
    assert index.aborted == [AbortedTransaction(2, 1, 2, 0), AbortedTransaction(1, 0, 3, 4)]
    assert index.aborted_transactions_between(0, 2) == [(2, 1), (1, 0)]
    assert index.aborted_transactions_between(0, 1) == [(1, 0)]


def test_a_marker_without_a_transaction_changes_nothing() -> None:
    """A partition that was added to a transaction, and not written to."""
    log = open_log()
    end(log, 1)
    assert log.producers.transactions.aborted == []
    replicate(log)
    assert log.last_stable_offset == 1


def test_truncating_a_marker_reopens_its_transaction() -> None:
    log = open_log()
    write(log, 1)
    write(log, 2)
    end(log, 2)
    marker = end(log, 1)
    replicate(log)
    log.truncate_to(marker)
    assert log.last_stable_offset == 0
    assert [each.producer_id for each in log.producers.transactions.aborted] == [2]
    log.check_invariants()
    log.truncate_to(2)
    assert log.producers.transactions.aborted == []
    assert log.producers.entries[2].transaction_start == 1
    log.check_invariants()
    log.truncate_to(0)
    append(log)
    replicate(log)
    assert log.last_stable_offset == 1


def test_restart_rebuilds_open_and_aborted_transactions() -> None:
    storage = MemoryStorage()
    log = open_log(storage)
    write(log, 1)
    end(log, 1)
    write(log, 2)
    replicate(log)
    again = open_log(storage)
    replicate(again)
    assert again.last_stable_offset == log.last_stable_offset == 2
    assert again.producers.transactions.aborted == log.producers.transactions.aborted


def test_advancing_the_log_start_drops_deleted_aborted_transactions() -> None:
    log = open_log()
    write(log, 1)
    end(log, 1)
    write(log, 2, 3)
    replicate(log)
    log.advance_log_start(1)
    assert len(log.producers.transactions.aborted) == 1
    log.advance_log_start(3)
    assert log.producers.transactions.aborted == []
    assert log.last_stable_offset == 2
    log.check_invariants()


def test_full_truncation_discards_open_transactions() -> None:
    log = open_log()
    write(log, 1)
    log.truncate_fully(7)
    append(log)
    replicate(log)
    assert log.last_stable_offset == 8


def test_abort_applies_only_to_the_records_of_its_own_transaction() -> None:
    index = TransactionIndex()
    for producer_id, first, marker, committed in ((1, 0, 2, True), (1, 4, 6, False)):
        index.begin_transaction(first)
        index.end_transaction(producer_id, first, marker, committed=committed)
    assert [index.is_aborted(1, offset) for offset in (0, 4, 5, 7)] == [False, True, True, False]
    assert not index.is_aborted(2, 5)
