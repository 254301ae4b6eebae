"""The segments of a log whose older records are only in its files.

They have indexes, and recovery points from which a start reads the log. Counterparts: LocalLog,
LogSegments, ProducerStateManager.takeSnapshot.
"""

from typing import override

from minikafka.core.base.ids import Offset
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.recovery_point import (
    RecoveryPoint,
    delete_orphan_indexes,
    delete_recovery_points,
    read_latest_recovery_point,
    write_recovery_point,
)
from minikafka.core.log.segment import Segment
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_aborts import write_aborted_transactions
from minikafka.core.log.stored_segment import StoredSegment

# A recovery point is worth its flushes if it saves reading 1/32 of `unread_bytes_max`.
_LITTLE_PART = 32


class StoredSegments(Segments):
    """Segments that keep only their newest batches in memory.

    Args:
        memory: bounds the batches in memory.
    """

    __slots__ = ("_memory", "_point_epochs", "_unread")

    # _unread: offset of the newest recovery point, and the size of its segment there.

    def __init__(self, storage: Storage, log_name: str, memory: LogMemory, *, repair: bool = True) -> None:
        self._memory = memory
        self._unread = (0, 0)
        super().__init__(storage, log_name, repair=repair)

    @override
    def _load_from_storage(self) -> None:
        self.point = read_latest_recovery_point(self._storage, self._log_name)
        self._point_epochs = EpochCache(() if self.point is None else self.point.epochs)
        super()._load_from_storage()
        end = self.items[-1].next_offset if self.items else 0
        # A point beyond the valid end describes batches that the log no longer has.
        if self.point is not None and self.point.offset > end:
            self.point = read_latest_recovery_point(self._storage, self._log_name, end)
        if self.point is not None:
            offset = self.point.offset
            self._unread = (offset, self.items[self.segment_index_of(offset)].file_position_of(offset))

    @override
    def delete_discarded_tails(self) -> None:
        """Remove the parts of the files that `lost` names, and indexes and points without records."""
        super().delete_discarded_tails()
        end = self.items[-1].next_offset if self.items else 0
        delete_recovery_points(self._storage, self._log_name, end + 1)
        delete_orphan_indexes(self._storage, self._log_name, self._base_offsets)

    @override
    def _reopen_segment(self, base_offset: Offset) -> Segment:
        segment = self._new_segment(base_offset)
        if self.point is not None:
            segment.has_gaps = base_offset < self.compaction_gaps_below
            if base_offset < self.point.offset:
                segment.load_from_stored_indexes(self.point.offset, self._point_epochs)
        return segment

    @override
    def _new_segment(self, base_offset: Offset) -> StoredSegment:
        return StoredSegment(self._log_name, base_offset, self._storage, self._memory)

    @override
    def recovery_point_before(self, offset: Offset) -> RecoveryPoint | None:
        """Return the last recovery point up to `offset`, or None."""
        return read_latest_recovery_point(self._storage, self._log_name, offset)

    @override
    def _delete_recovery_points_beyond_end(self, end_offset: Offset) -> None:
        delete_recovery_points(self._storage, self._log_name, end_offset + 1)
        self._unread = min(self._unread, (end_offset, 0))

    @override
    def delete_oldest_segments(self, count: int) -> None:
        """Delete the `count` oldest segments, and the recovery points in them."""
        super().delete_oldest_segments(count)
        if count and self.items:
            delete_recovery_points(self._storage, self._log_name, 0, self.items[0].base_offset - 1)

    @override
    def restart_empty_at(self, base_offset: Offset) -> None:
        """Delete all segments and start one at `base_offset`."""
        delete_recovery_points(self._storage, self._log_name, 0)
        self._unread = (base_offset, 0)
        super().restart_empty_at(base_offset)

    @property
    @override
    def is_recovery_point_due(self) -> bool:
        """True if a new recovery point would save the next start enough reading."""
        return self._bytes_since_recovery_point > self._memory.unread_bytes_max // _LITTLE_PART

    @property
    @override
    def bytes_to_next_recovery_point(self) -> int:
        """The number of bytes to append until the log needs another recovery point."""
        return max(0, self._memory.unread_bytes_max - self._bytes_since_recovery_point)

    @property
    def _bytes_since_recovery_point(self) -> int:
        """How many bytes of the log a start would have to read."""
        offset, size = self._unread
        index = self.segment_index_of(offset)
        if self._base_offsets[index] == offset:
            size = 0  # the segment is new
        return sum(segment.size for segment in self.items[index:]) - size

    @override
    def save_recovery_point(self, epochs: EpochCache, producers: ProducerStates) -> None:
        """Write a recovery point at the log end offset; the caller has flushed the log."""
        offset = self.active.next_offset
        last = self._unread[0]
        for index in range(self.segment_index_of(last), len(self.items)):
            self.save_indexes(index, producers)
        write_recovery_point(self._storage, self._log_name, offset, epochs.entries, producers)
        # Points at segment boundaries stay, so that a truncation need not replay the whole log.
        if last not in self._base_offsets and last < offset:
            delete_recovery_points(self._storage, self._log_name, last, last)
        self._unread = offset, self.active.size

    @override
    def save_indexes(self, index: int, producers: ProducerStates) -> None:
        """Write the indexes of one segment durably."""
        segment = self.items[index]
        segment.save_indexes(is_closed=segment is not self.active)
        start = segment.base_offset
        end = segment.next_offset
        aborted = producers.transactions.aborted
        in_segment = [transaction for transaction in aborted if start <= transaction.last_offset < end]
        write_aborted_transactions(self._storage, self._log_name, self._base_offsets, start, in_segment)
