"""Planted bugs of compaction."""

from typing import Any

from minikafka.core.log import compaction
from minikafka.core.log.compaction import Backlog
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.record_parser import decode_record_keys
from tests.trials.mutations.mutation import Mutation, Patch, patch_by_wrapping, with_groups


@patch_by_wrapping(compaction.Compaction, "_newest_records_of")
def _newest_records_that_are_the_superseded_ones(original: Any, self: Any, batch: Any) -> Any:
    newest = original(self, batch)
    return [record for record in decode_record_keys(batch) if record not in newest]


def replace_segments_unchecked(self: Any, sources: Any, batches: Any) -> bool:
    """Replace the segments at the position of the sources, even if they have changed."""
    segments = self._segments
    first = segments.segment_index_of(sources[0].base_offset)
    count = min(len(sources), len(segments.items) - 1 - first)
    if count <= 0:
        return False
    compaction_gaps_below = max(self.compaction_gaps_below, segments.items[first + count].base_offset)
    segments.allow_compaction_gaps(compaction_gaps_below, self.epochs)
    segments.replace_with_compacted_segment(first, count, batches)
    if self._observer is not None:
        self._observer.on_segments_compacted(self, sources, batches)
    return True


def _bug_that_compacts_beyond_the_watermark() -> list[Patch]:
    real_backlog = compaction.compaction_backlog

    def compaction_backlog_of_all_closed_segments(log: Any, now_timestamp_ms: int) -> Backlog:
        count = len(log.segments) - 1
        has_new_records = log.compacted_to < log.segments[count].base_offset
        result = real_backlog(log, now_timestamp_ms)
        return result._replace(segments=count, ratio=1.0 if has_new_records else 0.0)

    def replace_segments_ignoring_watermark(self: Any, sources: Any, batches: Any) -> bool:
        items = self._segments.items
        first = self._segments.segment_index_of(sources[0].base_offset)
        count = len(sources)
        if items[first : first + count] != list(sources) or first + count == len(items):
            return False
        return replace_segments_unchecked(self, sources, batches)

    return [
        (compaction, "compaction_backlog", compaction_backlog_of_all_closed_segments),
        (PartitionLog, "replace_compacted_segments", replace_segments_ignoring_watermark),
    ]


COMPACTION_MUTATIONS: dict[str, Mutation] = {
    "compaction-takes-the-newest": with_groups(
        "compaction keeps the oldest record of each key",
        ("S4",),
        _newest_records_that_are_the_superseded_ones,
        ("clock_skew",),
        ancestor="definition of cleanup.policy=compact",
        compacted=True,
    ),
    "compaction-past-watermark": with_groups(
        "compaction includes records that are not committed",
        ("S4", "R3", "R21", "G4"),
        _bug_that_compacts_beyond_the_watermark,
        ("slow_link", "isolate", "kill"),
        ancestor="LogCleanerManager, firstUncleanableDirtyOffset",
        compacted=True,
    ),
}
