"""Tests of minikafka.core.log.compaction, through the log that it compacts."""

from typing import Any

import pytest

from minikafka.core.base.ids import Offset
from minikafka.core.log.compaction import Compaction, compaction_backlog
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.records.batch import ATTRIBUTES_POSITION, Batch, check_crc
from minikafka.core.records.batch_builder import build_batch, rebuild_with_records
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from tests.support.builders import PARTITION, TOPIC_ID, log_config, open_log

DAY_MS = 86_400_000


def compacted_log(storage: MemoryStorage | None = None, **changes: Any) -> PartitionLog:
    """Return an empty log of a compacted topic."""
    return open_log(storage, cleanup_policy=("compact",), **changes)


def put(log: PartitionLog, *pairs: tuple[str, str | None], epoch: int = 0, **how: Any) -> None:
    """Append one batch of these keys and values, in a segment of its own, and commit it."""
    records = [DecodedRecord(0, 1_000, key.encode(), None if value is None else value.encode()) for key, value in pairs]
    log.append_as_leader(build_batch(records, **how), epoch, now_timestamp_ms=0)
    log.roll()
    log.advance_high_watermark(log.log_end_offset)


def compact(log: PartitionLog, now_ms: int = 0, expiry_ms: int = DAY_MS) -> None:
    """Compact all there is."""
    for _ in Compaction(log, compaction_backlog(log, now_ms), now_ms, expiry_ms).run_in_steps():
        log.check_invariants()
    log.check_invariants()


def content(log: PartitionLog) -> list[tuple[Offset, str, str | None]]:
    """Return offset, key and value of each record, as bytes that a client could check."""
    found = []
    for batch in log.batches():
        check_crc(batch)
        for record in decode_records(batch):
            value = None if record.value is None else record.value.decode()
            found.append((record.offset, (record.key or b"").decode(), value))
    return found


@pytest.mark.parametrize("codec", [Codec.NONE, Codec.ZSTD])
def test_compaction_keeps_the_latest_record_of_each_key_at_its_offset(codec: Codec) -> None:
    log = compacted_log()
    put(log, ("a", "1"), ("b", "1"), ("a", "2"), codec=codec)
    put(log, ("c", "1"), codec=codec)
    put(log, ("a", "3"), ("d", "1"), codec=codec)
    compact(log)
    assert content(log) == [(1, "b", "1"), (3, "c", "1"), (4, "a", "3"), (5, "d", "1")]
    first = next(iter(log.batches()))
    assert (first.base_offset, first.last_offset, first.codec) == (0, 2, codec)
    assert (log.log_start_offset, log.log_end_offset) == (0, 6)


def test_fully_retained_batch_is_not_rewritten() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    before = next(iter(log.batches()))
    compact(log)
    assert next(iter(log.batches())) is before


def test_read_at_a_compacted_offset_returns_the_next_batch() -> None:
    log = compacted_log()
    for number in range(5):
        put(log, ("k" if number < 4 else "last", str(number)))
    compact(log)
    assert [batch.base_offset for batch in log.read(0, 10**6, 5, at_least_one=True).batches] == [3, 4]
    assert [batch.base_offset for batch in log.read(2, 10**6, 5, at_least_one=True).batches] == [3, 4]
    assert [batch.base_offset for batch in log.read(4, 10**6, 5, at_least_one=True).batches] == [4]


def test_read_in_a_compacted_segment_tail_continues_in_the_next_segment() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("k", "1"))
    put(log, ("k", "2"))
    put(log, ("b", "1"))
    log.replace_compacted_segments(log.segments[:3], list(log.segments[0].batches))
    for offset in (1, 2):
        found = log.read(offset, 10**6, 4, at_least_one=True)
        assert [batch.base_offset for batch in found.batches] == [3]


def test_restart_restores_the_high_watermark_to_the_end_of_the_compacted_range() -> None:
    """This keeps a truncation from ending inside a gap."""
    storage = MemoryStorage()
    log = compacted_log(storage)
    put(log, ("a", "1"))
    put(log, ("a", "2"))
    put(log, ("b", "1"))
    assert compacted_log(storage).high_watermark == 0
    compact(log)
    assert compacted_log(storage).high_watermark == log.compaction_gaps_below == 3


def test_restarted_follower_sets_its_high_watermark_to_the_end_of_the_compacted_range() -> None:
    """Records that a follower copies after the gaps stay uncommitted after a restart."""
    leader = compacted_log()
    for number in range(3):
        put(leader, ("k", str(number)))
    for number in range(3):
        put(leader, (f"o{number}", "1"))
    compact(leader)
    storage = MemoryStorage()
    follower = compacted_log(storage)
    batches = [_copy(batch) for batch in leader.batches()][:2]
    follower.append_as_follower(batches, leader.high_watermark)
    assert (follower.compaction_gaps_below, follower.log_end_offset) == (3, 4)
    assert compacted_log(storage).high_watermark == 3


def test_compaction_ignores_records_above_the_high_watermark() -> None:
    """A newer record can still be truncated, so it must not replace an older one."""
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("b", "1"))
    log.append_as_leader(build_batch([DecodedRecord(0, 1_000, b"a", b"2")]), 0, now_timestamp_ms=0)
    log.roll()
    compact(log)
    assert content(log) == [(0, "a", "1"), (1, "b", "1"), (2, "a", "2")]
    log.advance_high_watermark(3)
    compact(log)
    assert content(log) == [(1, "b", "1"), (2, "a", "2")]


def test_active_segment_is_not_compacted() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    log.append_as_leader(build_batch([DecodedRecord(0, 1, b"a", b"2")]), 0, now_timestamp_ms=0)
    log.advance_high_watermark(2)
    compact(log)
    assert [value for _, _, value in content(log)] == ["1", "2"]


def test_tombstone_is_removed_after_its_delete_horizon() -> None:
    log = compacted_log(delete_retention_ms=500)
    put(log, ("a", "1"))
    put(log, ("a", None))
    put(log, ("b", "1"))
    compact(log, now_ms=1_000)
    assert content(log) == [(1, "a", None), (2, "b", "1")]
    marked = next(iter(log.batches()))
    assert marked.delete_horizon_ms == 1_500
    assert decode_records(marked)[0].timestamp_ms == 1_000
    put(log, ("c", "1"))
    compact(log, now_ms=1_499)
    assert content(log)[0] == (1, "a", None)
    put(log, ("d", "1"))
    compact(log, now_ms=1_500)
    assert content(log) == [(2, "b", "1"), (3, "c", "1"), (4, "d", "1")]


def test_compaction_removes_records_without_a_key() -> None:
    """They are from before the topic was compacted."""
    log = compacted_log()
    log.append_as_leader(build_batch([DecodedRecord(0, 1, None, b"v")]), 0, now_timestamp_ms=0)
    put(log, ("a", "1"))
    compact(log)
    assert content(log) == [(1, "a", "1")]


def test_epoch_keeps_its_start_offset_after_its_first_batch_is_compacted() -> None:
    log = compacted_log()
    log.append_as_leader(build_batch([DecodedRecord(0, 1, None, b"v")]), 0, now_timestamp_ms=0)
    log.roll()
    log.append_as_leader(build_batch([DecodedRecord(0, 1, b"a", b"1")]), 0, now_timestamp_ms=0)
    log.advance_high_watermark(2)
    compact(log)
    assert content(log) == [(1, "a", "1")]
    assert log.epochs.entries == [(0, 0)]


def test_last_batch_of_a_producer_is_kept_empty_until_the_producer_expires() -> None:
    """Its sequence number outlives its records."""
    log = compacted_log()
    put(log, ("a", "1"), producer_id=7, producer_epoch=1, base_sequence=4)
    put(log, ("a", "2"), producer_id=8, producer_epoch=0, base_sequence=0)
    compact(log, now_ms=2_000)
    first = next(iter(log.batches()))
    assert (first.producer_id, first.producer_epoch, first.base_sequence) == (7, 1, 4)
    assert (first.base_offset, first.last_offset, first.record_count) == (0, 0, 0)
    check_crc(first)
    put(log, ("a", "3"))
    compact(log, now_ms=2_000 + DAY_MS + 1)
    assert [batch.base_offset for batch in log.batches()] == [2]


def test_emptied_batch_is_stored_uncompressed() -> None:
    """Neither clients nor the cleaner can decompress zero bytes."""
    log = compacted_log()
    put(log, ("a", "1"), producer_id=7, producer_epoch=1, base_sequence=4, codec=Codec.SNAPPY)
    put(log, ("a", "2"))
    compact(log)
    first = next(iter(log.batches()))
    assert (first.record_count, first.codec) == (0, Codec.NONE)


def test_compressed_batch_without_records_is_read() -> None:
    """minikafka 0.1.0 wrote such batches."""
    first = build_batch([DecodedRecord(0, 1_000, b"a", b"1")], codec=Codec.SNAPPY)
    left = rebuild_with_records(first, (), now_timestamp_ms=0)
    stored = bytearray(left.view)
    stored[ATTRIBUTES_POSITION + 1] |= Codec.SNAPPY
    assert decode_records(Batch(memoryview(stored))) == []


def test_last_batch_of_the_log_stays_even_without_records() -> None:
    """Otherwise a follower could never reach the log end offset."""
    log = compacted_log(delete_retention_ms=500)
    put(log, ("a", "1"))
    put(log, ("a", None))
    compact(log)
    log.compacted_to = 0
    compact(log, now_ms=500)
    assert content(log) == []
    assert [(batch.last_offset, batch.record_count) for batch in log.batches()] == [(1, 0)]


def test_compaction_merges_small_segments() -> None:
    storage = MemoryStorage()
    log = compacted_log(storage, segment_bytes=200)
    for number in range(8):
        put(log, (f"k{number % 4}", "v" * 10))
    assert len(log.segments) == 9
    compact(log)
    assert len(log.segments) == 3
    assert [name for name in storage.list("orders-0/") if name.endswith(".log")] == [
        segment.name for segment in log.segments
    ]
    assert [offset for offset, _, _ in content(log)] == [4, 5, 6, 7]


def test_min_compaction_lag_protects_recent_records() -> None:
    log = compacted_log(min_compaction_lag_ms=500)
    put(log, ("a", "1"))
    put(log, ("a", "2"))
    assert compaction_backlog(log, 1_499).segments == 0
    assert compaction_backlog(log, 1_500).segments == 2


def test_compaction_is_due_by_dirty_ratio_or_max_compaction_lag() -> None:
    log = compacted_log(max_compaction_lag_ms=10_000)
    assert not compaction_backlog(log, 0).is_compaction_due(0.0)
    put(log, ("a", "1"))
    put(log, ("b", "1"))
    assert compaction_backlog(log, 0).is_compaction_due(0.5)
    compact(log)
    assert not compaction_backlog(log, 10**9).is_compaction_due(0.0)
    put(log, ("c", "1"))
    found = compaction_backlog(log, 0)
    assert 0.3 < found.ratio < 0.4
    assert (found.is_compaction_due(0.5), found.is_compaction_due(0.3)) == (False, True)
    assert compaction_backlog(log, 11_001).is_compaction_due(0.5)


def test_compaction_removes_a_superseded_record_from_an_already_cleaned_segment() -> None:
    log = compacted_log()
    put(log, ("a", "1"))
    put(log, ("b", "1"))
    compact(log)
    put(log, ("a", "2"))
    compact(log)
    assert content(log) == [(1, "b", "1"), (2, "a", "2")]


def test_compacted_log_keeps_its_gaps_and_epochs_after_a_restart() -> None:
    """Divergence checks need an epoch even after all its records are gone."""
    storage = MemoryStorage()
    log = compacted_log(storage)
    put(log, ("a", "1"), epoch=1)
    put(log, ("a", "2"), epoch=2)
    put(log, ("a", "3"), ("b", "3"), epoch=4)
    compact(log)
    storage.lose_unflushed()
    again = compacted_log(storage)
    again.check_invariants()
    assert content(again) == [(2, "a", "3"), (3, "b", "3")]
    assert again.epochs.entries == [(1, 0), (2, 1), (4, 2)]
    assert (again.log_end_offset, again.compaction_gaps_below) == (4, 4)


def test_epoch_start_offset_survives_a_crash_after_compaction_past_the_recovery_point() -> None:
    """With a later start, a follower would keep records of the previous leader."""
    storage = MemoryStorage()

    def opened() -> PartitionLog:
        config, memory = log_config(cleanup_policy=("compact",)), LogMemory(9_000, 200, 9_000)
        return PartitionLog(PARTITION, TOPIC_ID, config, storage, name="t-0", memory=memory)

    log = opened()
    put(log, ("a", "1" * 2_000), epoch=1)
    put(log, ("b", "1"), epoch=2)
    put(log, ("b", "2"), epoch=2)
    compact(log)
    assert [name for name in storage.list("t-0/") if "snapshot" in name] == [f"t-0/{1:020}.snapshot"]
    storage.lose_unflushed()
    assert opened().epochs.entries == [(1, 0), (2, 1)]


def test_leader_epoch_keeps_its_start_offset_after_follower_compaction_and_restart() -> None:
    """The follower has stored the end of the gaps before it copied this epoch."""
    leader, storage = compacted_log(), MemoryStorage()
    for key, epoch in (("a", 1), ("a", 1), ("b", 2), ("b", 2), ("c", 2)):
        put(leader, (key, "v"), epoch=epoch)
    *copied, last = list(leader.batches())[1:]
    log = compacted_log(storage)
    log.append_as_follower([*copied, last], leader_high_watermark=5)
    log.truncate_to(last.base_offset)
    log.roll()
    log.advance_high_watermark(4)
    compact(log)
    storage.lose_unflushed()
    again = compacted_log(storage)
    assert content(again) == [(1, "a", "v"), (3, "b", "v")]
    assert again.epochs.entries == [(1, 1), (2, 2)]


@pytest.mark.parametrize("steps", range(6))
def test_crash_during_compaction_keeps_the_latest_record_of_each_key(steps: int) -> None:
    storage = _Dying(steps)
    log = compacted_log(storage, segment_bytes=200)
    for number in range(6):
        put(log, ("k", "v" * 10), (f"o{number}", "v"))
    log.flush()
    storage.dies = True
    with pytest.raises(_Death):
        compact(log)
    storage.dies = False
    storage.lose_unflushed()
    again = compacted_log(storage)
    again.check_invariants()
    newest = {key: offset for offset, key, _ in content(again)}
    assert newest == {"k": 10, **{f"o{number}": 2 * number + 1 for number in range(6)}}
    assert not [name for name in storage.list("orders-0/") if name.endswith(".cleaned")]


class _Death(Exception):
    pass


class _Dying(MemoryStorage):
    """Dies at the n-th thing done to a whole file."""

    __slots__ = ("dies", "left")

    def __init__(self, left: int) -> None:
        super().__init__()
        self.dies = False
        self.left = left

    def _step(self) -> None:
        if self.dies:
            if not self.left:
                raise _Death
            self.left -= 1

    def rename(self, old: str, new: str) -> None:
        self._step()
        super().rename(old, new)

    def delete(self, name: str) -> None:
        self._step()
        super().delete(name)

    def fsync(self, name: str) -> None:
        self._step()
        super().fsync(name)


def test_compaction_does_not_restore_concurrently_truncated_records() -> None:
    """Compaction goes on over many turns; an unclean election may cut the log in between."""
    log = compacted_log()
    for number in range(4):
        put(log, ("k", str(number)))
    work = Compaction(log, compaction_backlog(log, 0), 0, DAY_MS).run_in_steps()
    for _ in range(5):
        next(work)
    log.truncate_to(2)
    list(work)
    log.check_invariants()
    assert content(log) == [(0, "k", "0"), (1, "k", "1")]
    assert log.compacted_to <= 2


def test_truncating_a_compacted_log_drops_later_offset_gaps_and_leader_epochs() -> None:
    storage = MemoryStorage()
    log = compacted_log(storage)
    put(log, ("a", "1"), epoch=1)
    put(log, ("b", "1"), epoch=2)
    put(log, ("b", "2"), epoch=3)
    compact(log)
    log.truncate_to(1)
    put(log, ("c", "1"), epoch=5)
    again = compacted_log(storage)
    for each in (log, again):
        each.check_invariants()
        assert each.epochs.entries == [(1, 0), (5, 1)]
        assert each.compaction_gaps_below == 1


def test_follower_replicates_a_compacted_log_and_recovers_it() -> None:
    leader = compacted_log()
    for number in range(4):
        put(leader, ("k", str(number)), epoch=number)
    put(leader, ("z", "1"), epoch=9)
    compact(leader)
    storage = MemoryStorage()
    follower = compacted_log(storage)
    batches = [_copy(batch) for batch in leader.batches()]
    follower.append_as_follower(batches, leader.high_watermark)
    for log in (follower, compacted_log(storage)):
        log.check_invariants()
        assert content(log) == content(leader) == [(3, "k", "3"), (4, "z", "1")]
        assert log.epochs.entries == [(3, 3), (9, 4)]


def _copy(batch: Batch) -> Batch:
    return Batch(memoryview(bytearray(batch.view)))
