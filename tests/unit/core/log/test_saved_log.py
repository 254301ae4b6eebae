"""A log continues from saved state; the stateful test of PartitionLog has random changes."""

import uuid

import pytest

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.saved_log import SavedStorage
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.validate import RecordsRefused
from tests.support.builders import PARTITION, log_config, open_log, producer_batch


def append(log: PartitionLog, sequence: int, *, transactional: bool = False) -> bool:
    """Append a batch of producer 1 as leader; return whether it was a duplicate."""
    batch = producer_batch(sequence, transactional=transactional)
    return log.append_as_leader(batch, 0, now_timestamp_ms=0).duplicate


def test_restoring_a_log_snapshot_rolls_back_producer_and_transaction_state() -> None:
    """Batches after the snapshot are unknown again, and open transactions are open again."""
    storage = MemoryStorage()
    log = open_log(storage)
    append(log, 0)
    append(log, 1, transactional=True)
    log.advance_high_watermark(2)
    saved = SavedStorage(storage, {log.name: log.snapshot_state()})
    append(log, 2, transactional=True)
    for _ in range(2):
        again = open_log(SavedStorage(saved, saved.logs))
        assert (again.high_watermark, again.last_stable_offset) == (2, 1)
        assert append(again, 1, transactional=True)
        assert not append(again, 2, transactional=True)
        assert append(again, 2, transactional=True)
        again.check_invariants()


def test_sequence_gap_is_accepted_only_in_the_first_new_batch_after_a_snapshot_restore() -> None:
    """Its next batch may leave a gap, because the restore has undone some; later ones may not."""
    storage = MemoryStorage()
    log = open_log(storage)
    append(log, 0)
    saved = SavedStorage(storage, {log.name: log.snapshot_state()})
    for sequence in range(1, 9):
        append(log, sequence)
    again = open_log(SavedStorage(saved, saved.logs))
    assert append(again, 0)
    assert not append(again, 9)
    with pytest.raises(RecordsRefused, match="expected 10"):
        append(again, 11)
    with pytest.raises(RecordsRefused, match="expected 10"):
        append(again, 5)


def test_saved_high_watermark_is_restored_only_on_first_open_and_for_the_same_topic_id() -> None:
    storage = MemoryStorage()
    log = open_log(storage)
    append(log, 0)
    log.advance_high_watermark(1)
    saved = SavedStorage(storage, {log.name: log.snapshot_state()})
    files = SavedStorage(saved, saved.logs)
    assert [open_log(files).high_watermark, open_log(files).high_watermark] == [1, 0]
    files = SavedStorage(saved, saved.logs)
    other = PartitionLog(PARTITION, uuid.uuid4(), log_config(), files, name=log.name)
    assert other.high_watermark == 0
