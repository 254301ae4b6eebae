"""Converts metadata records to batches of the metadata log, and back.

`metadata` interprets the payloads; `control` has the quorum's own records. Counterpart:
org.apache.kafka.raft.internals.RecordsIterator.
"""

from collections.abc import Iterator, Sequence

from msgspec import Struct

from minikafka.core.base.ids import Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records

_READ_BYTES = 1 << 20


class PayloadBatch(Struct, frozen=True):
    """One committed batch; a control batch has offsets but no payloads."""

    base_offset: Offset
    next_offset: Offset
    epoch: int
    timestamp_ms: int
    payloads: list[bytes]


def build_payload_batch(payloads: Sequence[bytes], timestamp_ms: int) -> Batch:
    """Return a batch with one record per payload, at least one; not yet in any log."""
    return build_batch([DecodedRecord(-1, timestamp_ms, None, payload) for payload in payloads])


def committed_batches(log: PartitionLog, start: Offset, end: Offset) -> Iterator[PayloadBatch]:
    """Yield the batches from offset `start` to `end` (exclusive), including control batches.

    Args:
        log: the metadata log.
        start: first offset to apply; if it is inside a batch, skip the payloads before it.
        end: usually the high watermark; batches that reach beyond it are skipped.
    """
    while start < end:
        batches = log.read(start, _READ_BYTES, end, at_least_one=True).batches
        if not batches:
            return
        for batch in batches:
            payloads: list[bytes] = []
            if not batch.is_control:
                records = decode_records(batch)
                payloads = [record.value or b"" for record in records if record.offset >= start]
            base_offset = max(start, batch.base_offset)
            start = batch.next_offset
            yield PayloadBatch(base_offset, start, batch.leader_epoch, batch.max_timestamp_ms, payloads)


def committed_payloads(log: PartitionLog, start: Offset, end: Offset) -> Iterator[tuple[Offset, bytes]]:
    """Yield (offset, payload) of the records from `start` to `end` (exclusive)."""
    for batch in committed_batches(log, start, end):
        yield from enumerate(batch.payloads, batch.base_offset)
