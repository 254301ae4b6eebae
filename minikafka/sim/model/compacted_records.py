"""The records of a log that must survive compaction.

The newest record of each key survives. A tombstone survives until `delete.retention.ms` is
over. A replica that copies the log later misses the tombstone and keeps the records that the
tombstone deleted. Apache Kafka behaves the same, for example if a clock jumps by more than
`delete.retention.ms`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from minikafka.core.base.ids import Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
from minikafka.core.records.transaction_markers import decode_marker


def newest_records_lost_in_compaction(
    log: PartitionLog, sources: Iterable[Segment]
) -> Iterator[tuple[Batch, DecodedRecord]]:
    """Yield each record that a compaction removed although it was the newest of its key.

    Only committed records count. Each record comes with its batch.

    Args:
        sources: the segments before the compaction.
    """
    before = [*segment.all_batches() for segment in sources]
    end = before[-1].next_offset if before else 0
    behind = [batch for batch in log.batches() if batch.base_offset >= end]
    aborted = _aborted_base_offsets([*before, *behind])
    newest = _newest_records_by_key(before, log.high_watermark, aborted)
    left = _newest_records_by_key(log.batches(), log.high_watermark, aborted)
    for key, (batch, record) in newest.items():
        if record.offset < log.log_start_offset:
            continue  # deleted by DeleteRecords, which leaves segments whole
        if key not in left or left[key][1].offset < record.offset:
            yield batch, record


def lacks_any_offset(required_offsets: Iterable[Offset], batches: Sequence[Batch], start: Offset, end: Offset) -> bool:
    """Return True if `batches` lack a record at one of the `required_offsets` offsets.

    The batches are a copy of the offsets from `start` to `end`, exclusive.
    """
    passed = [offset for offset in required_offsets if start <= offset < end]
    if not passed:
        return False
    held = {record.offset for batch in batches for record in decode_records(batch)}
    return any(offset not in held for offset in passed)


def newest_values_by_key(log: PartitionLog) -> dict[bytes, tuple[Offset, bytes]]:
    """Return the newest committed value of each key that is not deleted, with its offset."""
    return {
        key: (record.offset, record.value)
        for key, (_, record) in _newest_records_by_key(
            log.batches(), log.high_watermark, _aborted_base_offsets(log.batches())
        ).items()
        if record.value is not None
    }


def _aborted_base_offsets(batches: Iterable[Batch]) -> dict[Offset, None]:
    """Return the base offsets of the batches whose transactions were aborted."""
    base_offsets: dict[Offset, None] = {}
    pending: dict[int, list[Offset]] = {}
    for batch in batches:
        if batch.is_control:
            marker = decode_marker(batch)
            ended = pending.pop(batch.producer_id, [])
            if marker is not None and not marker.committed:
                base_offsets.update(dict.fromkeys(ended))
        elif batch.is_transactional:
            pending.setdefault(batch.producer_id, []).append(batch.base_offset)
    return base_offsets


def _newest_records_by_key(
    batches: Iterable[Batch], end_offset: Offset, aborted: Mapping[Offset, None]
) -> dict[bytes, tuple[Batch, DecodedRecord]]:
    """Return the last data record of each key below `end_offset`, with its batch.

    Records of aborted transactions do not count.
    """
    return {
        record.key: (batch, record)
        for batch in batches
        if batch.next_offset <= end_offset and not batch.is_control and batch.base_offset not in aborted
        for record in decode_records(batch)
        if record.key is not None
    }
