"""Log compaction: keeps the newest record of each key.

Pure: reads closed segments below the high watermark, in steps, and passes the compacted batches
to `PartitionLog.replace_compacted_segments`. Offsets do not change, so a compacted log has gaps.
Counterparts: LogCleanerManager, Cleaner. KIP-354.

Rules of this file
    newest-record-per-key: Compaction keeps the newest committed record of each key, except a
        tombstone past its delete horizon.
    compact-committed-only: Compaction ignores records that are not committed: it neither
        removes them nor lets them supersede others.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from operator import itemgetter
from typing import NamedTuple

from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import rebuild_with_records
from minikafka.core.records.record_parser import RecordKey, decode_record_keys, decode_records, decode_records_at
from minikafka.core.records.transaction_markers import decode_marker

_NO_PRODUCER: ProducerId = -1
_OFFSET = itemgetter(1)
"""Returns the offset of a `RecordKey`."""


class Backlog(NamedTuple):
    """The part of a log that can be compacted.

    Attributes:
        segments: how many of the oldest segments a pass would read.
        dirty_from: first offset that no pass has read yet.
        ratio: bytes not read yet, divided by all bytes that a pass would read; 0 if there are
            none.
        overdue: True if a record has waited for longer than max.compaction.lag.ms.
    """

    segments: int
    dirty_from: Offset
    ratio: float
    overdue: bool

    def is_compaction_due(self, min_cleanable_dirty_ratio: float) -> bool:
        """Return True if the log should be compacted now."""
        return self.ratio > 0 and (self.overdue or self.ratio > min_cleanable_dirty_ratio)


def compaction_backlog(log: PartitionLog, now_timestamp_ms: int) -> Backlog:
    """Return what could be compacted: closed segments that are committed and old enough.

    They contain no open transaction, and all markers that end their transactions are committed.
    """
    segments = log.segments
    config = log.config
    count = 0
    for segment in segments[:-1]:
        young = (
            config.min_compaction_lag_ms > 0
            and segment.largest_timestamp_ms > now_timestamp_ms - config.min_compaction_lag_ms
        )
        if young or segment.next_offset > log.last_stable_offset:
            break
        count += 1
    dirty_from = max(log.compacted_to, segments[0].base_offset)
    dirty = [segment for segment in segments[:count] if segment.base_offset >= dirty_from]
    dirty_bytes = sum(segment.size for segment in dirty)
    total = sum(segment.size for segment in segments[:count])
    oldest_ms = now_timestamp_ms - config.max_compaction_lag_ms
    overdue = any(0 <= segment.first_timestamp_ms < oldest_ms for segment in dirty)
    return Backlog(count, dirty_from, dirty_bytes / total if dirty_bytes else 0.0, overdue)


class Compaction:
    """One pass over one log.

    Args:
        pending: the current result of `compaction_backlog`.
        now_timestamp_ms: wall-clock time, for delete horizons.
        producer_expiry_ms: a producer's last batch may be removed after this idle time.

    Attributes:
        end: exclusive end of what this pass reads.
    """

    def __init__(self, log: PartitionLog, pending: Backlog, now_timestamp_ms: int, producer_expiry_ms: int) -> None:
        self._log = log
        self._segments = log.segments[: pending.segments]
        self.end = log.segments[pending.segments].base_offset  # only closed segments are read
        self._dirty_from = pending.dirty_from
        self._now_ms = now_timestamp_ms
        self._active_since_ms = now_timestamp_ms - producer_expiry_ms
        self._newest: dict[bytes | None, RecordKey] = {}
        self._newest_in_order: list[RecordKey] = []
        self._mapped_crcs: dict[Offset, int] = {}
        self._last_of: dict[ProducerId, Offset] = {}
        # The producers with records of a transaction left in the log.
        self._unended: dict[ProducerId, None] = {}

    def run_in_steps(self) -> Iterator[int]:
        """Run the pass; yield the bytes read since the last step, so that the caller can pause.

        Stop early if a truncation or retention changed the log in between; the next pass does
        the rest.
        """
        # First find the newest offset of each key. Earlier passes left one record per key below
        # `_dirty_from`, so only later records can supersede others.
        for segment in self._segments:
            if segment.base_offset >= self._dirty_from:
                for batch in segment.all_batches():
                    self._add_keys_to_offset_map(batch)
                    yield batch.size
        self._newest.pop(None, None)  # written before the topic was compacted
        self._newest_in_order = sorted(self._newest.values(), key=_OFFSET)
        yield from self._find_last_producer_batches()
        # Then rewrite the segments. Merging them up to segment.bytes avoids many tiny files.
        sources: list[Segment] = []
        kept: list[Batch] = []
        for segment in self._segments:
            left: list[Batch] = []
            for batch in segment.all_batches():
                yield batch.size
                compacted = self._compact_batch(batch)
                if compacted is not None:
                    left.append(compacted)
            if sources and _total_bytes(kept) + _total_bytes(left) > self._log.config.segment_bytes:
                if not self._log.replace_compacted_segments(sources, kept):
                    return
                sources = []
                kept = []
            sources.append(segment)
            kept += left
        if sources and self._log.replace_compacted_segments(sources, kept):
            self._log.compacted_to = self.end

    def _add_keys_to_offset_map(self, batch: Batch) -> None:
        # An aborted record must not supersede the committed value of its key.
        if batch.is_control or self._is_aborted(batch):
            return
        self._newest.update({record[0]: record for record in decode_record_keys(batch)})
        self._mapped_crcs[batch.base_offset] = batch.crc

    def _newest_records_of(self, batch: Batch) -> list[RecordKey]:
        """Return the records of a batch that have a key, and that no later record supersedes."""
        # The CRC differs if the log was truncated and has grown again since the first step.
        if self._mapped_crcs.get(batch.base_offset) == batch.crc:
            records = self._newest_in_order
            start, end = (bisect_left(records, each, key=_OFFSET) for each in (batch.base_offset, batch.next_offset))
            return records[start:end]
        return [
            record
            for record in decode_record_keys(batch)
            if record[0] is not None and _OFFSET(record) >= _OFFSET(self._newest.get(record[0], record))
        ]

    def _find_last_producer_batches(self) -> Iterator[int]:
        """Find the last batch of each producer: its sequence number must stay known."""
        for segment in tuple(self._log.segments):
            for batch in segment.all_batches():
                is_readable = batch.last_offset >= self._log.log_start_offset
                if batch.producer_id != _NO_PRODUCER and not batch.is_control and is_readable:
                    self._last_of[batch.producer_id] = batch.base_offset
                if not segment.is_in_memory:
                    yield batch.size

    def _is_aborted(self, batch: Batch) -> bool:
        transactions = self._log.producers.transactions
        return batch.is_transactional and transactions.is_aborted(batch.producer_id, batch.base_offset)

    def _compact_batch(self, batch: Batch) -> Batch | None:
        if batch.is_control:
            return self._compact_marker(batch)
        if batch.is_transactional:
            self._unended[batch.producer_id] = None
        retention_ms = self._log.config.delete_retention_ms
        compacted = None
        if not self._is_aborted(batch):
            compacted = compact_batch(batch, self._newest_records_of(batch), self._now_ms, retention_ms)
        if compacted is not None and compacted.record_count:
            return compacted
        is_last = self._last_of.get(batch.producer_id) == batch.base_offset
        expired = not is_last or batch.max_timestamp_ms < self._active_since_ms
        if expired and batch.next_offset < self._log.log_end_offset:
            return None
        # A follower must be able to reach the log end offset, so the last batch stays.
        return compacted or rebuild_with_records(batch, (), now_timestamp_ms=self._now_ms)

    def _compact_marker(self, batch: Batch) -> Batch | None:
        """Return the compacted control batch; a marker is removed later than its transaction.

        A consumer or follower that has read part of the transaction has delete.retention.ms to
        reach the marker (KAFKA-8522). A producer's last marker stays until the producer
        expires: DIVERGENCE(last-marker-stays), because a restarted broker reads the producer
        epoch from it.
        """
        if batch.record_count and decode_marker(batch) is None:
            return batch  # not a transaction marker
        if batch.producer_id in self._unended:
            # This pass has read records of the transaction; it may have removed them.
            del self._unended[batch.producer_id]
            return batch
        self._log.producers.transactions.remove_aborted(batch.last_offset)
        entry = self._log.producers.entries.get(batch.producer_id)
        is_last = entry is not None and entry.last_offset == batch.last_offset
        if is_last and batch.max_timestamp_ms >= self._active_since_ms:
            return batch
        horizon_ms = batch.delete_horizon_ms
        if horizon_ms is None:
            return rebuild_with_records(
                batch,
                decode_records(batch),
                now_timestamp_ms=self._now_ms,
                delete_horizon_ms=self._now_ms + self._log.config.delete_retention_ms,
            )
        if self._now_ms < horizon_ms:
            return batch
        if batch.next_offset < self._log.log_end_offset:
            return None
        return rebuild_with_records(batch, (), now_timestamp_ms=self._now_ms)


def compact_batch(
    batch: Batch, newest: Sequence[RecordKey], now_timestamp_ms: int, delete_retention_ms: int
) -> Batch | None:
    """Return the compacted batch: the batch itself if all records stay, None if none stays.

    A tombstone stays for delete.retention.ms after the first pass that reads it, so that a
    consumer that reads the whole log within that time sees the deletion (KAFKA-8522).

    Args:
        newest: the records of the batch that are the newest of their keys.
    """
    if not batch.record_count:
        return batch
    horizon_ms = batch.delete_horizon_ms
    expired = horizon_ms is not None and now_timestamp_ms >= horizon_ms
    kept = [record for record in newest if not record[2]] if expired else newest
    if not kept:
        return None
    marked = horizon_ms is None and any(is_tombstone for _, _, is_tombstone, _ in kept)
    if len(kept) == batch.record_count and not marked:
        return batch
    return rebuild_with_records(
        batch,
        decode_records_at(batch, (position for _, _, _, position in kept)),
        now_timestamp_ms=now_timestamp_ms,
        delete_horizon_ms=now_timestamp_ms + delete_retention_ms if marked else None,
    )


def _total_bytes(batches: Sequence[Batch]) -> int:
    return sum(batch.size for batch in batches)
