"""Tests of minikafka.core.log.partition_log."""

import pytest

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.log.partition_log import EARLY_ROLL_BYTES_MIN, PartitionLog
from minikafka.core.log.recovery import write_log_start
from minikafka.core.log.segment import AppendInfo
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import Batch, check_crc
from minikafka.core.records.record_parser import decode_records
from tests.support.builders import (
    NOW_TIMESTAMP_MS,
    PARTITION,
    TOPIC_ID,
    append,
    batch_of,
    follower_batch,
    log_config,
    open_log,
    producer_batch,
)

ALL = 1_000_000


def test_new_log_is_empty_at_offset_0() -> None:
    """Start, high watermark and end are all 0, and there is one empty file."""
    storage = MemoryStorage()
    log = open_log(storage)
    assert (log.log_start_offset, log.high_watermark, log.log_end_offset) == (0, 0, 0)
    assert (log.last_epoch, log.size_bytes) == (-1, 0)
    assert storage.list("") == ["orders-0/00000000000000000000.log"]


def test_leader_assigns_consecutive_offsets_and_its_epoch() -> None:
    log = open_log()
    for count, base_offset in [(2, 0), (1, 2), (5, 3)]:
        batch = batch_of(*[1_000] * count)
        info = log.append_as_leader(batch, 4, now_timestamp_ms=NOW_TIMESTAMP_MS)
        last_offset = base_offset + count - 1
        assert info == AppendInfo(base_offset, last_offset, -1, 0, duplicate=False)
        again = Batch(batch.view)
        check_crc(again)
        assert (again.base_offset, again.leader_epoch) == (base_offset, 4)
    assert log.log_end_offset == 8
    log.check_invariants()


def test_log_stores_and_returns_an_appended_batch_without_copying_it() -> None:
    """Storage, log and reader hold the same buffer."""
    storage = MemoryStorage()
    log = open_log(storage)
    batch = batch_of()
    log.append_as_leader(batch, 0, now_timestamp_ms=0)
    assert storage.read("orders-0/00000000000000000000.log", 0, ALL)[0].obj is batch.view
    assert log.read(0, ALL, 1, at_least_one=True).batches[0] is batch


def test_log_append_time_overwrites_record_timestamps() -> None:
    log = open_log(message_timestamp_type="LogAppendTime")
    batch = batch_of(5, 7)
    info = log.append_as_leader(batch, 0, now_timestamp_ms=99)
    assert info.log_append_time_ms == 99
    assert [record.timestamp_ms for record in decode_records(batch)] == [99, 99]


def test_config_change_applies_to_the_next_append() -> None:
    log = open_log()
    append(log)
    log.update_config(log_config(message_timestamp_type="LogAppendTime", segment_bytes=80))
    info = log.append_as_leader(batch_of(), 0, now_timestamp_ms=99)
    assert info.log_append_time_ms == 99
    assert len(log.segments) == 2


def test_batch_larger_than_a_segment_is_refused() -> None:
    log = open_log(segment_bytes=100)
    with pytest.raises(KafkaError) as refused:
        log.append_as_leader(batch_of(value=b"v" * 100), 0, now_timestamp_ms=0)
    assert refused.value.code is ErrorCode.RECORD_LIST_TOO_LARGE
    assert log.log_end_offset == 0
    log.check_invariants()


def test_leader_of_an_older_epoch_cannot_append() -> None:
    log = open_log()
    append(log, epoch=3)
    with pytest.raises(BrokerBug):
        append(log, epoch=2)


def test_segment_rolls_before_it_exceeds_its_size() -> None:
    """A segment may be filled exactly."""
    size = batch_of().size
    log = open_log(segment_bytes=2 * size)
    for _ in range(5):
        append(log)
    assert [segment.base_offset for segment in log.segments] == [0, 2, 4]
    log.check_invariants()


def test_segment_rolls_after_segment_ms() -> None:
    """segment.ms is measured from the first batch by the records' times."""
    log = open_log(segment_ms=100)
    for time in (1_000, 1_100, 900, 1_101, 1_150):
        append(log, timestamp_ms=time)
    assert [segment.base_offset for segment in log.segments] == [0, 3]


def test_reads_cross_segments() -> None:
    """One read may return batches of several segments, up to its limits."""
    log = open_log(segment_bytes=100)
    for _ in range(5):
        append(log)
    size = batch_of().size
    read = log.read(1, ALL, 5, at_least_one=True)
    assert [batch.base_offset for batch in read.batches] == [1, 2, 3, 4]
    assert read.size == 4 * size
    read = log.read(1, 2 * size, 5, at_least_one=False)
    assert [batch.base_offset for batch in read.batches] == [1, 2]
    read = log.read(0, 1, 5, at_least_one=True)
    assert [batch.base_offset for batch in read.batches] == [0]
    read = log.read(0, ALL, 2, at_least_one=True)
    assert [batch.base_offset for batch in read.batches] == [0, 1]


def test_end_offset_of_a_segment_is_the_base_offset_of_the_next_segment() -> None:
    log = open_log(segment_bytes=2 * batch_of().size)
    for _ in range(5):
        append(log)
    assert [log.segment_end_offset(offset) for offset in range(6)] == [2, 2, 4, 4, 5, 5]


def test_follower_keeps_the_leaders_offsets_and_epochs() -> None:
    leader, follower = open_log(), open_log()
    for epoch in (0, 0, 2):
        append(leader, 3, epoch)
    follower.append_as_follower(leader.read(0, ALL, 9, at_least_one=True).batches)
    follower.check_invariants()
    assert follower.concatenated_batch_bytes() == leader.concatenated_batch_bytes()
    assert follower.epochs.entries == [(0, 0), (2, 6)]


@pytest.mark.parametrize("base_offset", [0, 1, 3])
def test_follower_append_raises_if_the_batch_does_not_start_at_the_log_end_offset(base_offset: int) -> None:
    log = open_log()
    log.append_as_follower([follower_batch(0, 2)])
    with pytest.raises(BrokerBug):
        log.append_as_follower([follower_batch(base_offset, 1)])


def test_empty_follower_accepts_a_batch_that_starts_before_its_log_start_offset() -> None:
    """The leader's log may start inside a batch, which it sends as a whole."""
    log = open_log()
    log.truncate_fully(5)
    log.append_as_follower([follower_batch(0, 10, epoch=3), follower_batch(10, epoch=3)])
    log.check_invariants()
    assert (log.log_start_offset, log.log_end_offset) == (5, 11)
    assert log.epochs.entries == [(3, 5)]
    assert log.read(5, ALL, 11, at_least_one=True).batches[0].base_offset == 0


def test_high_watermark_never_goes_back_and_never_passes_the_end() -> None:
    log = open_log()
    append(log, 5)
    assert log.advance_high_watermark(3)
    assert not log.advance_high_watermark(3)
    assert not log.advance_high_watermark(2)
    assert log.high_watermark == 3
    with pytest.raises(BrokerBug):
        log.advance_high_watermark(6)


def test_advancing_the_log_start_deletes_only_whole_segments() -> None:
    """Inside a batch the log start moves, and the batch stays readable (KIP-107)."""
    storage = MemoryStorage()
    log = open_log(storage, segment_bytes=100)
    for epoch in (0, 1, 2):
        append(log, 4, epoch)
    log.advance_high_watermark(12)
    log.advance_log_start(6)
    log.check_invariants()
    assert log.log_start_offset == 6
    assert [segment.base_offset for segment in log.segments] == [4, 8]
    assert log.epochs.entries == [(1, 6), (2, 8)]
    assert log.read(6, ALL, 12, at_least_one=True).batches[0].base_offset == 4
    log.advance_log_start(5)
    assert log.log_start_offset == 6


def test_deleting_all_records_frees_the_active_segment() -> None:
    storage = MemoryStorage()
    log = open_log(storage)
    append(log, 4)
    log.advance_high_watermark(4)
    log.advance_log_start(4)
    log.check_invariants()
    assert [(name, storage.size(name)) for name in storage.list("") if name.endswith(".log")] == [
        ("orders-0/00000000000000000004.log", 0)
    ]


def test_truncation_to_the_log_start_frees_the_deleted_records() -> None:
    log = open_log()
    append(log, 4)
    append(log, 1)
    log.advance_high_watermark(4)
    log.advance_log_start(4)
    assert len(log.segments) == 1
    log.truncate_to(4)
    assert (log.size_bytes, log.log_start_offset, log.log_end_offset) == (0, 4, 4)


def test_log_that_was_stored_with_only_deleted_records_frees_them_when_it_opens() -> None:
    storage = MemoryStorage()
    append(open_log(storage), 4)
    write_log_start(storage, "orders-0", 4)
    log = open_log(storage)
    assert (log.size_bytes, log.log_start_offset, log.log_end_offset) == (0, 4, 4)
    assert "orders-0/00000000000000000000.log" not in storage.list("")


def test_log_stays_small_if_every_deletion_leaves_its_newest_records() -> None:
    log = open_log()
    sizes = []
    for _ in range(500):
        append(log, 200)
        log.advance_high_watermark(log.log_end_offset)
        log.advance_log_start(log.log_end_offset - 1)
        sizes.append(log.size_bytes)
    assert log.segments[0].base_offset > 0
    assert max(sizes) < 1.1 * EARLY_ROLL_BYTES_MIN


def test_deletion_does_not_expose_the_newest_records_to_compaction() -> None:
    log = open_log(cleanup_policy=("compact", "delete"))
    while log.size_bytes < EARLY_ROLL_BYTES_MIN:
        append(log, 200)
    log.advance_high_watermark(log.log_end_offset)
    log.advance_log_start(log.log_end_offset - 2)
    assert len(log.segments) == 1


def test_records_above_the_high_watermark_cannot_be_deleted() -> None:
    log = open_log()
    append(log, 4)
    log.advance_high_watermark(2)
    with pytest.raises(KafkaError) as refused:
        log.advance_log_start(3)
    assert refused.value.code is ErrorCode.OFFSET_OUT_OF_RANGE


def test_truncation_lowers_the_high_watermark_and_drops_later_epochs() -> None:
    log = open_log(segment_bytes=100)
    for epoch in (0, 0, 1, 2):
        append(log, 2, epoch)
    log.advance_high_watermark(8)
    log.truncate_to(4)
    log.check_invariants()
    assert (log.high_watermark, log.log_end_offset) == (4, 4)
    assert log.epochs.entries == [(0, 0)]
    assert append(log, 1, epoch=5) == 5
    log.check_invariants()


def test_truncation_inside_a_batch_removes_the_whole_batch() -> None:
    log = open_log()
    append(log, 2)
    append(log, 5)
    log.truncate_to(4)
    log.check_invariants()
    assert log.log_end_offset == 2


def test_truncation_at_the_log_end_drops_a_leader_epoch_without_records() -> None:
    """A leader that wrote nothing noted its epoch at the end (KAFKA-10706)."""
    log = open_log()
    append(log, 2, epoch=1)
    log.epochs.assign_epoch_start(3, 2)
    log.check_invariants()
    log.truncate_to(2)
    assert log.epochs.entries == [(1, 0)]


def test_truncation_below_the_first_segment_restarts_the_log_at_that_offset() -> None:
    log = open_log()
    log.truncate_fully(10)
    append(log, 2)
    log.truncate_to(4)
    log.check_invariants()
    assert (log.log_start_offset, log.log_end_offset) == (4, 4)


def test_records_appended_after_truncation_are_not_durable_until_flushed() -> None:
    storage = MemoryStorage()
    log = open_log(storage)
    append(log, 2)
    append(log, 2)
    log.flush()
    log.truncate_to(2)
    append(log, 2, epoch=1)
    assert log.durable_end_offset == 2
    storage.lose_unflushed()
    assert open_log(storage).log_end_offset == 2


@pytest.mark.parametrize("follows", [False, True])
def test_log_is_flushed_every_flush_messages_records(follows: bool) -> None:
    """`flush.messages` counts records, not batches, on the leader and on followers."""
    storage = MemoryStorage()
    log = open_log(storage, flush_messages=3)
    for end, durable in ((2, 0), (4, 4), (6, 4)):
        if follows:
            log.append_as_follower([follower_batch(end - 2, 2)])
        else:
            append(log, 2)
        assert (log.log_end_offset, log.durable_end_offset) == (end, durable)
    storage.lose_unflushed()
    assert open_log(storage).log_end_offset == 4


def test_deleted_log_leaves_no_file() -> None:
    """Files of other partitions stay."""
    storage = MemoryStorage()
    storage.append("orders-01/x", b"1")
    log = open_log(storage)
    append(log)
    log.delete()
    assert storage.list("") == ["orders-01/x"]


def test_duplicate_batch_returns_its_original_offsets_without_an_append() -> None:
    log = open_log()
    append(log, 3)
    log.append_as_leader(producer_batch(0, 2, timestamp_ms=7), 0, now_timestamp_ms=0)
    append(log)
    log.advance_high_watermark(6)
    log.advance_log_start(2)
    info = log.append_as_leader(producer_batch(0, 2), 0, now_timestamp_ms=0)
    assert info == AppendInfo(3, 4, 7, 2, duplicate=True)
    assert log.log_end_offset == 6


def test_rejected_batch_changes_neither_log_nor_producer_state() -> None:
    log = open_log()
    log.append_as_leader(producer_batch(0), 0, now_timestamp_ms=0)
    for batch in (producer_batch(2), producer_batch(0, epoch=-1)):
        with pytest.raises(KafkaError):
            log.append_as_leader(batch, 1, now_timestamp_ms=0)
    assert (log.log_end_offset, log.last_epoch) == (1, 0)
    log.check_invariants()


def test_failed_write_does_not_update_producer_state() -> None:
    """Otherwise the retry would look like a duplicate (KAFKA-6683)."""
    broken = False

    class FullDisk(MemoryStorage):
        def append(self, name: str, data: memoryview | bytes) -> None:
            if broken:
                raise KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
            super().append(name, data)

    storage = FullDisk()
    log = PartitionLog(PARTITION, TOPIC_ID, log_config(), storage, name=str(PARTITION))
    append(log)
    broken = True
    with pytest.raises(KafkaError):
        log.append_as_leader(producer_batch(0), 0, now_timestamp_ms=0)
    assert log.producers.entries == {}


def test_promoted_follower_detects_duplicate_batches() -> None:
    leader, follower = open_log(), open_log()
    for sequence in range(3):
        leader.append_as_leader(producer_batch(sequence), 0, now_timestamp_ms=0)
    follower.append_as_follower(leader.read(0, ALL, 3, at_least_one=True).batches)
    again = follower.append_as_leader(producer_batch(1), 1, now_timestamp_ms=0)
    assert (again.base_offset, again.duplicate) == (1, True)


def test_restart_rebuilds_producer_state_from_the_remaining_batches() -> None:
    storage = MemoryStorage()
    log = open_log(storage)
    log.append_as_leader(producer_batch(0, producer_id=2), 0, now_timestamp_ms=0)
    for sequence in range(2):
        log.append_as_leader(producer_batch(sequence), 0, now_timestamp_ms=0)
    log.advance_high_watermark(3)
    log.advance_log_start(1)
    assert list(log.producers.entries) == [2, 1]
    again = open_log(storage)
    assert repr(again.producers.entries[1]) == repr(log.producers.entries[1])
    assert list(again.producers.entries) == [1]


def test_truncation_rolls_back_producer_state() -> None:
    log = open_log()
    for sequence in range(3):
        log.append_as_leader(producer_batch(sequence), 0, now_timestamp_ms=0)
    log.truncate_to(2)
    assert log.producers.entries[1].last_sequence == 1
    assert not log.append_as_leader(producer_batch(2), 1, now_timestamp_ms=0).duplicate
    log.truncate_fully(9)
    assert log.producers.entries == {}
