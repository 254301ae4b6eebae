"""Checks the files that the start of a broker has not read: records, indexes and aborts.

Without this, only a reader would find damage, perhaps after the last good copy has gone.
"""

from __future__ import annotations

import logging
from collections.abc import Generator, Iterator

from minikafka.core.base.ids import Offset
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.files.aborted_transactions import AbortedTransaction
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.stored_segment import StoredSegment

__all__ = ["verification"]

logger = logging.getLogger(__name__)


def verification(log: PartitionLog) -> Iterator[int]:
    """Verify and mend a log; yield the size of each batch, so that the caller can pause.

    The log may change in the pauses.
    """
    end = log.unverified_below
    found = _Aborts()
    for segment in tuple(log.segments):
        if not isinstance(segment, StoredSegment) or segment.base_offset >= end:
            continue
        if not (yield from _is_sound(segment, found)):
            found.is_complete = False
            log.mend(segment)
        elif segment in log.segments:
            # The start has built them again if their files were missing or did not fit.
            segment.save_indexes(is_closed=segment is not log.segments[-1])
    if found.is_complete and log.unverified_below == end:
        _correct_aborts(log, found.producers.transactions.aborted, end)
    log.unverified_below = 0


class _Aborts:
    """The transactions in the batches that were read, and whether these were all batches."""

    def __init__(self) -> None:
        self.producers = ProducerStates()
        self.is_complete = True


def _is_sound(segment: StoredSegment, found: _Aborts) -> Generator[int, None, bool]:
    end, latest_ms = segment.next_offset, segment.max_timestamp_ms
    check = segment.index_check()
    try:
        for batch in segment.all_batches():
            if batch.base_offset >= end:
                break
            if not check.accepts(batch):
                return False
            if batch.is_transactional:
                found.producers.take(batch)
                found.producers.transactions.on_high_watermark(batch.next_offset)
            elif is_placeholder(batch):
                found.is_complete = False
            yield batch.size
    except DamagedRecords:
        return False
    # A segment that was truncated or replaced meanwhile has other batches than `check` expects.
    if segment.next_offset < end:
        found.is_complete = False
        return True
    return check.is_finished and check.latest_ms == latest_ms


def _correct_aborts(log: PartitionLog, found: list[AbortedTransaction], end: Offset) -> None:
    """Replace the aborted transactions from `.txnindex` files if they disagree with `found`."""
    # The first batches of a transaction may be gone below this offset.
    start = max(log.log_start_offset, log.gaps_below)
    found = [each for each in found if start <= each.last_offset < end]
    stored = log.producers.transactions.aborted
    by_marker = {(each.producer_id, each.last_offset): each for each in stored}

    def agrees(known: Offset, real: Offset) -> bool:
        return known == real or known < start

    def is_stored(real: AbortedTransaction) -> bool:
        known = by_marker.get((real.producer_id, real.last_offset))
        return (
            known is not None
            and agrees(known.first_offset, real.first_offset)
            and agrees(known.last_stable_offset, real.last_stable_offset)
        )

    if not all(map(is_stored, found)):
        logger.warning("%s: a .txnindex file does not match the log, and is rebuilt", log.name)
        others = [each for each in stored if not start <= each.last_offset < end]
        log.correct_aborts(sorted([*found, *others], key=lambda each: each.last_offset))
