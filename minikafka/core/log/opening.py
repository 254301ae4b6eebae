"""The state of a log, loaded from its files.

The records below the stored high watermark still count as committed, and so do compacted records.
A broker stores its high watermarks periodically, and at a clean shutdown. Counterpart: LogLoader.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from minikafka.core.base.ids import Offset
from minikafka.core.log.damage.holes import Hole
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.recovery import read_log_start, recover_epochs
from minikafka.core.log.segments import Segments
from minikafka.core.log.storage import Storage
from minikafka.core.records.batch import Batch
lazy from minikafka.core.log.stored_segments import StoredSegments


class OpenedLog(NamedTuple):
    """The state that the files of a log describe."""

    log_start_offset: Offset
    log_end_offset: Offset
    high_watermark: Offset
    epochs: EpochCache
    producers: ProducerStates


def open_segments(storage: Storage, name: str, memory: LogMemory | None, *, repair: bool = True) -> Segments:
    """Load the segments of a log; without `memory`, all records stay in memory."""
    if memory is None:
        return Segments(storage, name, repair=repair)
    return StoredSegments(storage, name, memory, repair=repair)


def load_log_state_or_restart_offset(storage: Storage, name: str, segments: Segments) -> OpenedLog | Offset:
    """Return the state of the loaded segments, or the offset at which the log must restart.

    It restarts if there are no segments, or if its readable part is lost: used offsets are not
    used again.
    """
    stored_start = read_log_start(storage, name) or 0
    end = segments.active.next_offset if segments else 0
    if not segments or stored_start > end:
        return stored_start
    start = max(segments.items[0].base_offset, stored_start)
    point = segments.point
    if point is None:
        read_from = start
        known_epochs = segments.stored_epochs
        producers = ProducerStates()
    else:
        read_from, known_epochs, producers = point
        # Compaction may have removed the first batches of epochs after the recovery point.
        later = [entry for entry in segments.stored_epochs if entry[1] >= read_from]
        known_epochs = [*known_epochs, *later]
    # DIVERGENCE(producer-state): Kafka's snapshots also have producers whose batches are gone.
    batches = _apply_to_producers(batches_from(segments, read_from), producers, segments.holes)
    epochs = recover_epochs(batches, start, end, known_epochs)
    segments.allow_compaction_gaps(min(segments.compaction_gaps_below, end), epochs)
    # Compacted records were committed, so they are readable at once.
    watermark = max(start, segments.compaction_gaps_below, min(segments.committed_below, end))
    if segments.stored_watermark is not None:
        watermark = max(watermark, segments.stored_watermark.high_watermark_for_log(epochs, end))
    producers.transactions.on_log_start_advanced(start)
    producers.transactions.on_high_watermark_advanced(watermark)
    return OpenedLog(start, end, watermark, epochs, producers)


def batches_from(segments: Segments, offset: Offset) -> Iterator[Batch]:
    """Yield the batches from the one that contains `offset` on."""
    for segment in segments.items[segments.segment_index_of(offset) :]:
        for batch in segment.batches_from(offset):
            if batch.last_offset >= offset:
                yield batch


def _apply_to_producers(batches: Iterable[Batch], producers: ProducerStates, holes: Sequence[Hole]) -> Iterator[Batch]:
    """Yield the batches, after updating the producers with each."""
    for batch in batches:
        if batch.producer_id >= 0:
            producers.apply_batch(batch)
        elif holes and any(hole.start <= batch.base_offset < hole.end for hole in holes):
            producers.transactions.keep_open_transactions_unstable()
        yield batch
