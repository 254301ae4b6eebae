"""The segments of one log, and their files.

Finds the segment of an offset, adds segments and removes them at either end. Independent of
epochs and watermarks. `stored_segments` extends this for logs that do not fit into memory.
Counterpart: org.apache.kafka.storage.internals.log.LogSegments, LocalLog.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator
from copy import copy

from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset
from minikafka.core.log.damage.holes import read_holes
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.recovery import (
    load_batches,
    load_segments,
    read_compaction_checkpoint,
    remove_discarded_tails,
    write_compaction_checkpoint,
)
from minikafka.core.log.segment import REPLACEMENT_SUFFIX, Segment, Slice
from minikafka.core.log.set_aside import set_aside_file_tails
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.recovery_point import RecoveryPoint
lazy from minikafka.core.log.stored_watermarks import StoredWatermark

_NEVER = 2**63


class Segments:
    """Segments in the order of their offsets; appends go to the last one, `active`.

    Args:
        storage: the storage of the broker; existing files of this log are loaded.
        log_name: directory of the files.
        repair: remove the `lost` parts at once; otherwise the method `delete_discarded_tails` does
            that.

    Attributes:
        compaction_gaps_below: compaction may have left gaps below this offset.
        stored_epochs: the epochs that started below it when it was stored.
        committed_below: the high watermark at the last clean shutdown, or 0.
        stored_watermark: the last one that the running broker stored, or None.
        is_flushed: the files were loaded as a clean shutdown has left them.
        holes: the offsets whose records a disk has damaged.
        lost: the parts of the files that do not belong to the log, as recovery found them.
        point: the state up to the offset from which a start has read the files; None if it has
            read them whole, as for a log in memory.
    """

    __slots__ = (
        "_base_offsets",
        "_log_name",
        "_storage",
        "active",
        "committed_below",
        "compaction_gaps_below",
        "holes",
        "is_flushed",
        "items",
        "lost",
        "point",
        "stored_epochs",
        "stored_watermark",
    )

    # Invariant: _base_offsets are those of items; active is the last of items.
    active: Segment

    def __init__(self, storage: Storage, log_name: str, *, repair: bool = True) -> None:
        self._storage = storage
        self._log_name = log_name
        self.committed_below: Offset = 0
        self.is_flushed = False
        self.stored_watermark: StoredWatermark | None = None
        self.compaction_gaps_below, self.stored_epochs = read_compaction_checkpoint(storage, log_name)
        self.point: RecoveryPoint | None = None
        self.holes = read_holes(storage, log_name)
        self._load_from_storage()
        if repair:
            self.delete_discarded_tails()

    def _load_from_storage(self) -> None:
        self.items, self.lost = load_segments(
            self._storage, self._log_name, self.compaction_gaps_below, self._reopen_segment
        )
        self._base_offsets = [segment.base_offset for segment in self.items]
        if self.items:
            self.active = self.items[-1]

    def delete_discarded_tails(self) -> None:
        """Remove the parts of the files that `lost` names."""
        remove_discarded_tails(self._storage, self._log_name, self.items, self.lost)

    def copy(self, storage: Storage) -> Segments:
        """Return segments with the same batches, for a copy of the files in `storage`."""
        other = copy(self)
        other._storage = storage
        other.items = [segment.copy() for segment in self.items]
        other._base_offsets = self._base_offsets.copy()
        other.active = other.items[-1]
        return other

    def __iter__(self) -> Iterator[Segment]:
        return iter(self.items)

    def __len__(self) -> int:
        return len(self.items)

    @property
    def size_bytes(self) -> int:
        """Bytes of all batches."""
        return sum(segment.size for segment in self.items)

    @property
    def last_header(self) -> Batch | None:
        """The newest batch, perhaps without its records; None if there are no batches."""
        for segment in reversed(self.items):
            if segment.size:
                return segment.last_header
        return None

    def _reopen_segment(self, base_offset: Offset) -> Segment:
        """Return a segment with the batches below the recovery point."""
        return self._new_segment(base_offset)

    def _new_segment(self, base_offset: Offset) -> Segment:
        return Segment(self._log_name, base_offset)

    def segment_index_of(self, offset: Offset) -> int:
        """Return the index of the segment that contains `offset`; 0 if it is before all."""
        return max(0, bisect_right(self._base_offsets, offset) - 1)

    def epoch_before(self, segment: Segment) -> LeaderEpoch:
        """Return the leader epoch of the last batch before a segment, or -1."""
        for earlier in reversed(self.items[: self.segment_index_of(segment.base_offset)]):
            if earlier.last_header is not None:
                return earlier.last_header.leader_epoch
        return NO_LEADER_EPOCH

    def reload_segment(self, index: int, base_offset: Offset) -> Segment:
        """Replace a segment by one that is read from the whole file with this base offset."""
        segment = self._new_segment(base_offset)
        segment.written_ms = self.items[index].largest_timestamp_ms
        self.items[index].close()
        self.items[index] = segment
        self._base_offsets[index] = base_offset
        self.active = self.items[-1]
        load_batches(self._storage, segment, NO_LEADER_EPOCH, self.compaction_gaps_below)
        segment.save_indexes(is_closed=segment is not self.active)
        return segment

    def add_active_segment(self, base_offset: Offset) -> None:
        """Start a new segment and make it the active one."""
        self.active = segment = self._new_segment(base_offset)
        self.items.append(segment)
        self._base_offsets.append(base_offset)
        self._storage.append(segment.name, b"")
        if base_offset:  # a log without any file begins at 0 anyway
            self._storage.fsync(segment.name)

    def read(self, offset: Offset, max_bytes: int, end_offset: Offset, at_least_one: bool) -> Slice:
        """Return whole batches, across segments; see `ReadableLog.read`."""
        batches: list[Batch] = []
        size = 0
        for segment in self.items[self.segment_index_of(offset) :]:
            more = segment.read(offset, max_bytes - size, end_offset, at_least_one and not size)
            batches += more.batches
            size += more.size
            if not segment.size or segment.next_offset <= offset:
                continue  # compaction removed its last offsets: go on with the next segment
            if not more.batches or more.batches[-1].next_offset != segment.next_offset:
                break
        return Slice(batches, size)

    def segment_end_offset(self, offset: Offset) -> Offset:
        """Return the end offset of the segment with the first batch that ends after `offset`."""
        for segment in self.items[self.segment_index_of(offset) :]:
            if segment.next_offset > offset:
                return segment.next_offset
        return self.active.next_offset

    def bytes_between_offsets(self, offset: Offset, end_offset: Offset) -> int | None:
        """Return the bytes between two offsets; None if they are in different segments."""
        index = self.segment_index_of(offset)
        if self.segment_index_of(end_offset) != index:
            return None
        segment = self.items[index]
        return segment.file_position_of(end_offset) - segment.file_position_of(offset)

    def recovery_point_before(self, offset: Offset) -> RecoveryPoint | None:
        """Return the last recovery point up to `offset`, or None."""
        return None

    def set_aside_batches_from(self, offset: Offset, now_ms: int) -> str:
        """Keep the batches from `offset` on; return the result of `set_aside_file_tails`.

        Later files are moved, so the caller must remove these batches from the log next.
        """
        # This comes first, because a point beyond a log's end is a sign of damage.
        self._delete_recovery_points_beyond_end(offset)
        first, *later = self.items[self.segment_index_of(offset) :]
        position = first.file_position_of(max(offset, first.base_offset))
        parts = [*((segment.name, None) for segment in reversed(later)), (first.name, position)]
        return set_aside_file_tails(self._storage, self._log_name, parts, now_ms)

    def truncate_to(self, offset: Offset) -> Offset:
        """Remove the batches that reach `offset` or follow it; return the new end offset.

        The first segment stays, even if it becomes empty.
        """
        index = self.segment_index_of(offset)
        self._delete_recovery_points_beyond_end(offset)
        # Delete from the end, so that a crash in between leaves a log without a gap.
        while len(self.items) > index + 1:
            self._delete_segment(self.items.pop())
            self._base_offsets.pop()
        self.active = active = self.items[-1]
        active.truncate_to(offset)
        self._delete_recovery_points_beyond_end(active.next_offset)
        self._storage.truncate(active.name, active.size)
        return active.next_offset

    def _delete_recovery_points_beyond_end(self, end_offset: Offset) -> None:
        """Delete the recovery points that are beyond the end of the log."""

    def delete_oldest_segments(self, count: int) -> None:
        """Delete the `count` oldest segments."""
        for segment in self.items[:count]:
            self._delete_segment(segment)
        del self.items[:count], self._base_offsets[:count]

    def allow_compaction_gaps(self, compaction_gaps_below: Offset, epochs: EpochCache) -> None:
        """Store durably the offset below which gaps are legitimate, and the epochs up to there."""
        entries = [entry for entry in epochs.entries if entry[1] < compaction_gaps_below]
        # A follower stores the offset first, and copies the epochs below it afterwards.
        if compaction_gaps_below == self.compaction_gaps_below and entries == list(self.stored_epochs):
            return
        self.compaction_gaps_below = compaction_gaps_below
        self.stored_epochs = entries
        write_compaction_checkpoint(self._storage, self._log_name, compaction_gaps_below, self.stored_epochs)

    def replace_with_compacted_segment(self, first: int, count: int, batches: Iterable[Batch]) -> None:
        """Replace `count` closed segments, from index `first` on, by one that has `batches`.

        The rename of its file is the decisive step: `load_segments` then ignores the old files.
        """
        old = self.items[first : first + count]
        segment = self._new_segment(old[0].base_offset)
        segment.written_ms = max(source.largest_timestamp_ms for source in old)
        replacement = segment.name + REPLACEMENT_SUFFIX
        self._storage.delete(replacement)  # left by an interrupted run
        self._storage.append(replacement, b"")
        for batch in batches:
            self._storage.append(replacement, batch.view)
            segment.append(batch)
        self._storage.fsync(replacement)
        for name in segment.file_names[:-1]:
            self._storage.delete(name)  # they belong to the old segment
        self._storage.rename(replacement, segment.name)
        self.items[first : first + count] = [segment]
        self._base_offsets[first : first + count] = [segment.base_offset]
        old[0].close()
        for source in old[1:]:
            self._delete_segment(source)

    def restart_empty_at(self, base_offset: Offset) -> None:
        """Delete all segments and start one at `base_offset`."""
        self.delete_oldest_segments(len(self.items))
        self.add_active_segment(base_offset)

    def close(self) -> None:
        """Release the memory of all segments."""
        for segment in self.items:
            segment.close()

    def free_batches_in_memory(self) -> None:
        """Drop all batches of a log that is not used any more."""
        for segment in self.items:
            segment.close()
            segment.truncate_from_batch_index(0)

    def flush(self, from_offset: Offset) -> None:
        """Make durable the segment that contains `from_offset`, and all later ones."""
        for segment in self.items[self.segment_index_of(from_offset) :]:
            self._storage.fsync(segment.name)

    @property
    def is_recovery_point_due(self) -> bool:
        """True if a new recovery point would save enough reading; False for a log in memory."""
        return False

    @property
    def bytes_to_next_recovery_point(self) -> int:
        """The number of bytes to append until the log needs another recovery point."""
        return _NEVER

    def save_recovery_point(self, epochs: EpochCache, producers: ProducerStates) -> None:
        """Write a recovery point at the log end offset; the caller has flushed the log."""

    def save_indexes(self, index: int, producers: ProducerStates) -> None:
        """Write the indexes of one segment durably; no effect for a log in memory."""

    def _delete_segment(self, segment: Segment) -> None:
        """Delete the files of a segment that leaves the log."""
        segment.close()
        for name in segment.file_names:
            self._storage.delete(name)
