"""Invariants of a partition's log, for tests and the simulator.

Recomputes from the batches the state that the log maintains incrementally.
"""

from collections.abc import Iterable, Sequence

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset
from minikafka.core.log.epoch_cache import EpochCache
from minikafka.core.log.producer_state import ProducerEntry, ProducerStates
from minikafka.core.log.segment import Segment
from minikafka.core.records.batch import Batch


def check_log_invariants(
    segments: Sequence[Segment],
    epochs: EpochCache,
    log_start_offset: Offset,
    high_watermark: Offset,
    log_end_offset: Offset,
    compacted_end_offset: Offset = 0,
) -> None:
    """Raise BrokerBug if an invariant of a log does not hold."""
    start = log_start_offset
    end = log_end_offset
    _require(start <= high_watermark <= end, f"log start {start}, high watermark {high_watermark}, log end {end}")
    first = segments[0].base_offset
    _require(start >= first, f"log start {start} before its first segment {first}")
    check_segments_are_contiguous(segments, end, compacted_end_offset)
    check_epochs_match_batches(epochs, segments, start, end, compacted_end_offset)


def check_segments_are_contiguous(
    segments: Sequence[Segment], log_end_offset: Offset, compacted_end_offset: Offset = 0
) -> None:
    """Raise BrokerBug unless the segments have all offsets from `compacted_end_offset` to the log end."""
    expected = segments[0].base_offset
    epoch = NO_LEADER_EPOCH
    for segment in segments:
        if expected < segment.base_offset <= compacted_end_offset:
            expected = segment.base_offset
        _require(segment.base_offset == expected, f"segment {segment.name} at {expected}")
        size = 0
        for batch in segment.all_batches():
            size += batch.size
            if expected < batch.base_offset <= compacted_end_offset:
                expected = batch.base_offset
            # Build messages only on failure: one for each batch would take most of the time.
            if batch.base_offset != expected:
                raise BrokerBug(f"{batch!r} at offset {expected}")
            if batch.leader_epoch < epoch:
                raise BrokerBug(f"{batch!r} behind epoch {epoch}")
            epoch = batch.leader_epoch
            expected = batch.next_offset
        _require(segment.size == size, f"segment {segment.name} of {size} bytes")
    _require(expected == log_end_offset, f"batches end at {expected}, log at {log_end_offset}")


def check_epochs_match_batches(
    epochs: EpochCache,
    segments: Sequence[Segment],
    log_start_offset: Offset,
    log_end_offset: Offset,
    compacted_end_offset: Offset = 0,
) -> None:
    """Raise BrokerBug unless the epoch cache agrees with the batches.

    The last epoch may start at the log end offset, if its leader has not written yet. Below
    `compacted_end_offset`, compaction may have removed the first batches of an epoch, or all of them.
    """
    expected: list[tuple[LeaderEpoch, Offset]] = []
    began_below = [entry[0] for entry in epochs.entries if entry[1] < compacted_end_offset]
    epoch = max(began_below, default=NO_LEADER_EPOCH)
    for segment in segments:
        for batch in segment.all_batches():
            if batch.last_offset < log_start_offset:
                continue
            start = max(batch.base_offset, log_start_offset)
            if start < compacted_end_offset:
                known = epochs.epoch_of(start)
                if known != batch.leader_epoch:
                    raise BrokerBug(f"{batch!r} in epoch {known}")
                continue
            if batch.leader_epoch != epoch:
                expected.append((batch.leader_epoch, start))
            epoch = batch.leader_epoch
    entries = [entry for entry in epochs.entries if entry[1] != log_end_offset and entry[1] >= compacted_end_offset]
    _require(entries == expected, f"epochs {epochs.entries}, batches say {expected}")


def check_producers_match_batches(
    producers: ProducerStates, batches: Iterable[Batch], log_start_offset: Offset, compacted_end_offset: Offset = 0
) -> None:
    """Raise BrokerBug unless the producer state agrees with the batches.

    It may contain more, from batches that were deleted or compacted. No producer may have
    expired.

    Args:
        batches: the batches of the log, from the log start offset on.
    """
    start = max(log_start_offset, compacted_end_offset)
    replayed = ProducerStates(batches)
    replayed.reduce_to_snapshot(producers.snapshot_offset, 0)
    replayed_entries = replayed.entries
    known = producers.entries
    for producer_id, entry in known.items():
        gone = producer_id not in replayed_entries and entry.last_offset >= start
        _require(not gone, f"producer {producer_id} is known, and not in the log")
    for producer_id, entry in replayed_entries.items():
        if entry.last_offset >= start:
            have = known.get(producer_id)
            _require(have is not None, f"producer {producer_id} is not known")
            assert have is not None
            wrong = f"producer {producer_id} is known as {have}, batches say {entry}"
            _require(
                _comparable_producer_state(have, entry, start) == _comparable_producer_state(entry, entry, start), wrong
            )
    aborted = producers.transactions.aborted
    expected_aborted = replayed.transactions.aborted
    _require(
        [transaction[:3] for transaction in aborted if transaction.first_offset >= start]
        == [transaction[:3] for transaction in expected_aborted if transaction.first_offset >= start],
        f"aborted are {aborted}, batches say {expected_aborted}",
    )


def _comparable_producer_state(
    entry: ProducerEntry, replayed_entries: ProducerEntry, start: Offset
) -> tuple[object, ...]:
    """Return the producer state to compare, from `start` on; earlier batches may be lost."""
    batches = [kept for kept in entry.batches if kept[2] >= start]
    opened = entry.transaction_start
    return (
        entry.producer_epoch,
        entry.last_offset,
        entry.coordinator_epoch if replayed_entries.coordinator_epoch >= 0 else None,
        None if opened is None else max(opened, start),
        batches,
    )


def _require(condition: bool, message: str) -> None:
    if not condition:
        raise BrokerBug(message)
