"""Loads a log's segments when a broker starts, and turns their damage into holes.

Three things show that a log had more than its files have now: the record of a clean shutdown, a
recovery point, and valid batches after the damage. Without any of them, an incomplete end is what
a power loss leaves, and it is removed as in Kafka.
"""

from collections.abc import Iterator

from minikafka.core.base.ids import NO_LEADER_EPOCH, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.clean_shutdown import LogExtent
from minikafka.core.log.damage.damage_scan import FileLocation, SegmentFileBounds, batch_header_at, find_damage
from minikafka.core.log.damage.holes import HOLE_OFFSETS_MAX
from minikafka.core.log.damage.mending import back_up_removed_bytes, replace_damage_with_placeholders
from minikafka.core.log.directory import claim_directory_for_topic, owning_topic_id, read_partition_from_label
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.file_batches import read_valid_batches
from minikafka.core.log.log_memory import DamagedRecords, LogMemory
from minikafka.core.log.opening import open_segments
from minikafka.core.log.recovery import DiscardedTail, read_log_start, write_log_start
from minikafka.core.log.recovery_point import delete_recovery_points, offsets_in_file_names, read_latest_recovery_point
from minikafka.core.log.segment import Segment, segment_name
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import Storage

logger = BrokerLogger(__name__)


class StartupRepair:
    """The segments of one log on a disk.

    Args:
        known: the log at the last shutdown, if that was clean.

    Attributes:
        segments: the result.
        is_mended: True if the log has got a hole.

    Raises:
        DamagedFile: the broker must not start.
    """

    def __init__(self, storage: Storage, name: str, memory: LogMemory | None, known: LogExtent | None) -> None:
        self._storage = storage
        self._name = name
        self._bases = list(offsets_in_file_names(storage.list(f"{name}/"), ".log"))
        self._known = known if known is not None and self._are_files_from_last_shutdown(known) else None
        # The offset that each file had reached, by base offset.
        self._ends = {} if self._known is None else {b: e for b, e, _ in self._known.segments}
        self._durable_end = max(offsets_in_file_names(storage.list(f"{name}/"), ".snapshot"), default=0)
        if known is not None and not known.segments and self._total_segment_file_bytes() < known.size:
            self._durable_end = known.log_end_offset  # an earlier release wrote the record
        self._read: dict[Offset, None] = {}
        self.is_mended = False
        self._create_missing_segment_files()
        self.segments = open_segments(storage, name, memory, repair=False)
        while self._repair_first_damaged_segment() or self._drop_wrong_recovery_points():
            self.segments.close()
            self.segments = open_segments(storage, name, memory, repair=False)
        for part in self.segments.lost:
            self._report_discarded_tail(part)
        self.segments.delete_discarded_tails()

    def _total_segment_file_bytes(self) -> int:
        return sum(self._storage.size(segment_name(self._name, base)) for base in self._bases)

    def _are_files_from_last_shutdown(self, extent_at_shutdown: LogExtent) -> bool:
        """Return False if a user has put other files in, such as those of another replica."""
        sizes = {base: size for base, _, size in extent_at_shutdown.segments}
        return bool(sizes) and all(
            self._storage.size(segment_name(self._name, base)) <= sizes.get(base, -1) for base in self._bases
        )

    def _create_missing_segment_files(self) -> None:
        """Create an empty file for each segment that the log is known to have had."""
        storage = self._storage
        name = self._name
        known = self._known
        start = read_log_start(storage, name)
        if known is None and self._bases:
            is_of_old_release = owning_topic_id(storage, name) and not read_partition_from_label(storage, name)
            if start is None and not is_of_old_release:
                # Only a log that starts at 0 has no checkpoint.
                start = max(0, self._bases[0] - HOLE_OFFSETS_MAX)
            if start is not None and start < self._bases[0]:
                self._ends[start] = self._bases[0]
        elif known is None:
            first = min(offsets_in_file_names(storage.list(f"{name}/"), ".index"), default=start or 0)
            if first < self._durable_end:
                self._ends[first] = self._durable_end
        missing = sorted(self._ends.keys() - self._bases)
        topic_id = None if known is None else known.topic_id
        if missing and topic_id is not None and owning_topic_id(storage, name) is None:
            claim_directory_for_topic(storage, name, topic_id)
        if known is not None and known.log_start_offset > (start or 0):
            write_log_start(storage, name, known.log_start_offset)
        for base in missing:
            storage.append(segment_name(name, base), b"")
            storage.fsync(segment_name(name, base))
        self._bases = sorted([*self._bases, *missing])

    def _repair_first_damaged_segment(self) -> bool:
        """Repair the first file that is damaged; return False if there is none."""
        for segment in self._possibly_damaged_segments():
            base = segment.base_offset
            if base in self._read:
                continue
            self._read[base] = None
            expected = self._expected_file_bounds(base)
            if not self._has_only_torn_tail(segment, expected):
                first = expected.start_location(base, self.segments.epoch_before(segment))
                if replace_damage_with_placeholders(self._storage, segment.name, first, expected):
                    self.is_mended = True
                    return True
        return False

    def _possibly_damaged_segments(self) -> Iterator[Segment]:
        segments = self.segments
        known = self._known
        if segments.lost and not segments.lost[0].position:
            # A file cannot follow the one before it if that ends with a wrong epoch or offset.
            yield from [candidate for candidate in segments if candidate.size][-1:]
        for segment in segments:
            if self._ends.get(segment.base_offset, segment.next_offset) != segment.next_offset:
                yield segment
        if known is not None:
            offsets = known.log_start_offset, known.log_end_offset
            yield from _segments_with_wrong_epochs(segments, EpochCache(known.epochs), *offsets)
        if segments and (segments.lost or segments.active.next_offset < self._durable_end):
            yield segments.active

    def _has_only_torn_tail(self, segment: Segment, expected: SegmentFileBounds) -> bool:
        """Return True if nothing valid follows the loaded batches of the last file.

        This saves reading the whole file after a power loss.
        """
        following = next(read_valid_batches(self._storage, segment.name, segment.size), None)
        if expected.limit is not None or following is not None:
            return False
        end = FileLocation(segment.size, segment.next_offset, NO_LEADER_EPOCH)
        return next(find_damage(self._storage, segment.name, end, expected), None) is None

    def _expected_file_bounds(self, base_offset: Offset) -> SegmentFileBounds:
        compaction_gaps_below = self.segments.compaction_gaps_below
        known = self._known
        if known is not None:
            end = self._ends[base_offset]
            return SegmentFileBounds(compaction_gaps_below, end, end, EpochCache(known.epochs), known.log_end_offset)
        limit = next((offset for offset in self._bases if offset > base_offset), None)
        if limit is None:
            end = self._durable_end
        else:
            end = limit if limit > compaction_gaps_below or base_offset in self._ends else 0
        point = read_latest_recovery_point(self._storage, self._name)
        epochs, below = ((), 0) if point is None else (point.epochs, point.offset)
        next_epoch = NO_LEADER_EPOCH
        if limit is not None:
            following = next(read_valid_batches(self._storage, segment_name(self._name, limit)), None)
            next_epoch = NO_LEADER_EPOCH if following is None else following.leader_epoch
        return SegmentFileBounds(compaction_gaps_below, end, limit, EpochCache(epochs), below, next_epoch)

    def _drop_wrong_recovery_points(self) -> bool:
        """Delete the recovery points if their epochs are not those of the batches."""
        point = self.segments.point
        if point is None or not self._bases:
            return False
        epochs = EpochCache(point.epochs)
        start = read_log_start(self._storage, self._name) or self._bases[0]
        wrong = _segments_with_wrong_epochs(self.segments, epochs, start, point.offset)
        if self._known is not None:
            known = [entry for entry in self._known.epochs if entry[1] < point.offset]
            if _epoch_entries_from_offset(epochs, self._known.log_start_offset) == known:
                return False
        if next(wrong, None) is None:
            return False
        logger.warning("%s/leader-epoch-checkpoint does not match the log: this broker reads the whole log", self._name)
        delete_recovery_points(self._storage, self._name, 0)
        return True

    def _report_discarded_tail(self, part: DiscardedTail) -> None:
        """Report bytes that are removed from the log, and save them unless they are a torn batch."""
        header = batch_header_at(self._storage, part.file, part.position)
        detail = f"at byte {part.position}: removed {part.size} bytes"
        if header is None or (header.base_offset == part.next_offset and header.size > part.size):
            problem = f"is incomplete {detail}"
        else:
            end = part.position + part.size
            kept = back_up_removed_bytes(self._storage, part.file, part.position, end, part.next_offset)
            problem = f"is damaged {detail}, which {kept} keeps"
        logger.warning(
            "%s %s. This broker copies the records from offset %d on if the leader has them.",
            part.file,
            problem,
            part.next_offset,
        )


def _epoch_entries_from_offset(epochs: EpochCache, start: Offset) -> list[tuple[int, Offset]]:
    later = epochs.copy()
    later.truncate_from_start(start)
    return later.entries


def _segments_with_wrong_epochs(
    segments: Segments, epochs: EpochCache, start: Offset, end: Offset
) -> Iterator[Segment]:
    """Yield the segments in which a batch at the edge of an epoch or a file has another epoch."""
    # The start may skip the next file, so no later batch would contradict a raised epoch.
    for segment in segments:
        last = segment.last_header
        if last is None or not start <= last.last_offset < end:
            continue
        if epochs.epoch_of(last.last_offset) != last.leader_epoch:
            yield segment
    edges = [offset for _, first in epochs.entries for offset in (first - 1, first)]
    for offset in (start, *edges, end - 1):
        if not segments or not start <= offset < end:
            continue
        segment = segments.items[segments.segment_index_of(offset)]
        try:
            header = segment.batch_header_for_offset(offset)
        except DamagedRecords:
            continue  # the verification finds it
        if header is None or header.base_offset >= end:
            continue
        if epochs.epoch_of(max(offset, header.base_offset)) != header.leader_epoch:
            yield segment
