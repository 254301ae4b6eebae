"""Markers, which the transaction coordinator writes to each partition at the end of a transaction.

A marker is a control batch with one record. Its key is commit or abort, its value has the
coordinator's epoch. Counterpart: org.apache.kafka.common.record.EndTransactionMarker,
ControlRecordType. KIP-98.
"""

import struct

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ProducerId
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records

_ABORT = 0
_COMMIT = 1
_KEY = struct.Struct(">hh")  # version, type
_VALUE = struct.Struct(">hi")  # version, coordinator epoch
_VERSION = 0


class EndTransactionMarker(Struct, frozen=True):
    """The content of a marker."""

    committed: bool  # else aborted
    coordinator_epoch: int  # leader epoch of the coordinator's partition


def decode_marker(batch: Batch) -> EndTransactionMarker | None:
    """Return the marker in a control batch.

    Returns None for other control batches, and if compaction has removed the record; the
    records of that transaction are gone as well then.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the record is incomplete.
    """
    records = decode_records(batch) if batch.record_count else ()
    if not records:
        return None
    key = records[0].key or b""
    value = records[0].value or b""
    if len(key) < _KEY.size:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"control record of {batch!r} has no type")
    _, kind = _KEY.unpack_from(key)
    if kind not in (_ABORT, _COMMIT):
        return None
    if len(value) < _VALUE.size:
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, f"marker of {batch!r} is incomplete")
    _, coordinator_epoch = _VALUE.unpack_from(value)
    return EndTransactionMarker(kind == _COMMIT, coordinator_epoch)


def build_marker(
    producer_id: ProducerId, producer_epoch: int, marker: EndTransactionMarker, timestamp_ms: int
) -> Batch:
    """Return the marker of a transaction, in a new buffer that the caller may change."""
    key = _KEY.pack(_VERSION, _COMMIT if marker.committed else _ABORT)
    value = _VALUE.pack(_VERSION, marker.coordinator_epoch)
    return build_batch(
        [DecodedRecord(0, timestamp_ms, key, value)],
        producer_id=producer_id,
        producer_epoch=producer_epoch,
        control=True,
        transactional=True,
    )
