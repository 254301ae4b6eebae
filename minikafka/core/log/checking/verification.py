"""Checks the files that a broker did not read when it started: records and indexes.

Without this, only a reader would find damage, perhaps after the last good copy has gone.
"""

from collections.abc import Generator, Iterator

from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.stored_segment import StoredSegment


def verify_and_repair(log: PartitionLog) -> Iterator[int]:
    """Verify and repair a log; yield the size of each batch, so that the caller can pause.

    The log may change in the pauses.
    """
    end = log.unverified_below
    for segment in tuple(log.segments):
        if not isinstance(segment, StoredSegment) or segment.base_offset >= end:
            continue
        if not (yield from _verify_segment(segment)):
            log.repair_segment(segment)
        elif segment in log.segments:
            # The start has built them again if their files were missing or did not fit.
            segment.save_indexes(is_closed=segment is not log.segments[-1])
    log.unverified_below = 0


def _verify_segment(segment: StoredSegment) -> Generator[int, None, bool]:
    """Yield the size of each batch; return False if the file or its indexes are damaged."""
    end = segment.next_offset
    latest_ms = segment.max_timestamp_ms
    check = segment.new_index_verifier()
    try:
        for batch in segment.scan_batches():
            if batch.base_offset >= end:
                break
            if not check.verify_next_batch(batch):
                return False
            yield batch.size
    except DamagedRecords:
        return False
    # A segment that was truncated or replaced meanwhile has other batches than `check` expects.
    if segment.next_offset < end:
        return True
    return check.are_all_entries_checked and check.latest_ms == latest_ms
