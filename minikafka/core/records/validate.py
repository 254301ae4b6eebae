"""Validates the records of a produce request before the leader appends them.

Reads only the batch header, unless the topic is compacted, or limits old timestamps or the
decompressed size of records, or the header's timestamps are doubtful. The log checks sequence
numbers and transactions. Counterparts:
ProduceRequest.validateRecords, UnifiedLog.analyzeAndValidateRecords and LogValidator, in that
order; the first error is returned. KIP-98, KIP-110, KIP-467, KIP-937.
"""

from collections.abc import Sequence
from operator import itemgetter

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP, TopicPartition
from minikafka.core.config.values import LogConfig
from minikafka.core.records.batch import (
    ATTRIBUTES_POSITION,
    CODEC_MASK,
    CONTROL_BIT,
    HEADER_BYTES,
    LOG_APPEND_TIME_BIT,
    Batch,
    complete_batch_size_at,
    crc32c,
    set_max_timestamp_and_type,
)
from minikafka.core.records.compressors import Codec
from minikafka.core.records.record_parser import (
    DecodedRecord,
    decode_record_fields,
    decode_records,
    largest_record_size,
)


class RecordError(Struct, frozen=True):
    """The error of one record, which rejects the whole batch (KIP-467)."""

    batch_index: int  # position of the record in the batch, from 0
    message: str


class RecordsRefused(KafkaError):
    """The content of a batch is invalid, although its size and CRC are valid.

    As in Kafka, the response then has the log start offset, which is -1 for other errors. It
    has a message only if single records are invalid. Counterpart: RecordValidationException.

    Args:
        code: error code of the whole batch.
        message: one line on the whole batch.
        record_errors: one entry for each invalid record; empty if the header is invalid.
    """

    def __init__(self, code: ErrorCode, message: str, record_errors: Sequence[RecordError] = ()) -> None:
        super().__init__(code, message)
        self.record_errors = tuple(record_errors)


_TIMESTAMP, _KEY = itemgetter(1), itemgetter(2)
_LAST_CODEC = int(Codec.ZSTD)
# Length, attributes, timestamp, offset, key, value and headers need at least one byte each.
_RECORD_BYTES_MIN = 7
# The defaults of message.timestamp.before.max.ms and max.decompressed.message.bytes: no limit.
_LONG_MAX = 2**63 - 1
_ARRAY_BYTES_MAX = 2**31 - 9
_ZSTD_API_VERSION_MIN = 7
# Kafka's own texts, here and for single records.
_REJECTED = "One or more records have been rejected"
_KEY_MISSING = "Compacted topic cannot accept message without key"


def validate_produced_batch(
    records: memoryview | None, api_version: int, partition: TopicPartition, config: LogConfig, now_timestamp_ms: int
) -> Batch:
    """Return the batch that a producer sent to one partition, after validation.

    Args:
        records: the bytes as in the request; None counts as empty. An incomplete second batch is ignored.
        api_version: the version of the Produce request.
        partition: the partition that messages to clients name.
        config: the topic's config, with the limits for sizes and timestamps.
        now_timestamp_ms: wall-clock time.

    Raises:
        KafkaError: INVALID_RECORD; MESSAGE_TOO_LARGE; CORRUPT_MESSAGE, as in Kafka with a message
            only if the framing is invalid; INVALID_TIMESTAMP; UNSUPPORTED_COMPRESSION_TYPE for
            zstd before Produce 7, UNKNOWN_SERVER_ERROR for an unknown codec. `RecordsRefused` if
            Kafka would find the error while it appends.
    """
    batch = parse_single_batch(records, api_version)
    max_message_bytes = config.max_message_bytes
    if batch.base_offset or batch.size > max_message_bytes or crc32c(batch.view[ATTRIBUTES_POSITION:]) != batch.crc:
        raise _unacceptable_batch_error(batch, max_message_bytes)
    attributes = batch.attributes
    count = batch.record_count
    codec = attributes & CODEC_MASK
    if (
        count <= 0
        or count != batch.last_offset + 1
        or attributes & CONTROL_BIT
        or (batch.base_sequence < 0 <= batch.producer_id)
        or codec > _LAST_CODEC
        or (not codec and batch.size < HEADER_BYTES + _RECORD_BYTES_MIN * count)
    ):
        raise _invalid_header_error(batch)
    if codec and config.max_decompressed_message_bytes < _ARRAY_BYTES_MAX:
        _check_record_sizes(batch, config.max_decompressed_message_bytes)
    latest_ms = now_timestamp_ms + config.message_timestamp_after_max_ms
    # librdkafka writes 0 for records without a timestamp, and other producers leave -1.
    is_doubtful = not 0 < batch.max_timestamp_ms <= latest_ms or (
        batch.max_timestamp_ms != batch.base_timestamp_ms and _is_max_timestamp_impossible(batch)
    )
    before_max_ms = config.message_timestamp_before_max_ms
    compacted = "compact" in config.cleanup_policy
    if compacted or attributes & LOG_APPEND_TIME_BIT or is_doubtful or before_max_ms != _LONG_MAX:
        # A topic with LogAppendTime sets the timestamps, so the producer's are not checked.
        bounds = None if config.uses_log_append_time else (now_timestamp_ms - before_max_ms, latest_ms)
        _check_each_record(batch, bounds, compacted, partition)
    return batch


def parse_single_batch(records: memoryview | None, api_version: int) -> Batch:
    """Return the only batch of a partition in a produce request.

    Raises:
        KafkaError: from the checks that Kafka makes before it verifies the transaction; see
            `validate_produced_batch`.
    """
    size = complete_batch_size_at(records, 0) if records else None
    if not records or size is None:
        # DIVERGENCE(null-records): Kafka never responds to a request with null records.
        raise KafkaError(ErrorCode.INVALID_RECORD, "no complete record batch")
    more = size < len(records)
    batch = Batch(records[:size] if more else records)
    if api_version < _ZSTD_API_VERSION_MIN and batch.codec >= Codec.ZSTD:
        if batch.codec > Codec.ZSTD:
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, _unknown_codec_message(batch))
        message = f"zstd needs Produce {_ZSTD_API_VERSION_MIN} or later, not {api_version}"
        raise KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message)
    if more and complete_batch_size_at(records, size) is not None:
        raise KafkaError(ErrorCode.INVALID_RECORD, "more than one record batch")
    return batch


def _unacceptable_batch_error(batch: Batch, max_message_bytes: int) -> KafkaError:
    if batch.base_offset:
        return RecordsRefused(ErrorCode.INVALID_RECORD, f"base offset is {batch.base_offset}, not 0")
    if batch.size > max_message_bytes:
        message = f"batch of {batch.size} bytes exceeds max.message.bytes, {max_message_bytes}"
        return KafkaError(ErrorCode.MESSAGE_TOO_LARGE, message)
    return KafkaError(ErrorCode.CORRUPT_MESSAGE)


def _invalid_header_error(batch: Batch) -> KafkaError:
    if batch.codec > Codec.ZSTD:
        return RecordsRefused(ErrorCode.UNKNOWN_SERVER_ERROR, _unknown_codec_message(batch))
    if batch.record_count <= 0 or batch.record_count != batch.last_offset + 1:
        message = f"{batch.record_count} records in offsets 0 to {batch.last_offset}"
    elif batch.is_control:
        message = "clients must not write control records"
    elif batch.base_sequence < 0 <= batch.producer_id:
        message = f"producer id {batch.producer_id} with invalid sequence {batch.base_sequence}"
    else:
        message = f"{batch.record_count} records do not fit into {batch.size} bytes"
    return RecordsRefused(ErrorCode.INVALID_RECORD, message)


def _unknown_codec_message(batch: Batch) -> str:
    return f"unknown compression codec {batch.codec}"


def _check_record_sizes(batch: Batch, size_max: int) -> None:
    try:
        size = largest_record_size(batch)
    except KafkaError as error:
        raise RecordsRefused(ErrorCode.INVALID_RECORD, str(error)) from error
    if size > size_max:
        message = f"record of {size} bytes exceeds max.decompressed.message.bytes, {size_max}"
        raise RecordsRefused(ErrorCode.INVALID_RECORD, message)


def _is_max_timestamp_impossible(batch: Batch) -> bool:
    """Return True if a maximum timestamp that differs from the first timestamp must be wrong."""
    return batch.record_count == 1 or batch.max_timestamp_ms < batch.base_timestamp_ms


def _survey_records(batch: Batch) -> tuple[int, int, bool]:
    """Return the earliest and the latest timestamp of the records, and True if one of them has no key."""
    timestamps_ms: set[int] = set()
    lacks_key = False
    try:
        for records in decode_record_fields(batch):
            timestamps_ms.update(map(_TIMESTAMP, records))
            lacks_key = lacks_key or None in map(_KEY, records)
    except KafkaError as error:
        raise RecordsRefused(ErrorCode.INVALID_RECORD, str(error)) from error
    return min(timestamps_ms), max(timestamps_ms), lacks_key


def _correct_header_timestamps(batch: Batch, latest_ms: int) -> None:
    """Set the largest timestamp of the records, and the timestamp type CreateTime."""
    has_append_time = batch.uses_log_append_time
    if has_append_time:
        batch.attributes &= ~LOG_APPEND_TIME_BIT
        _, latest_ms, _ = _survey_records(batch)
    latest_ms = max(NO_TIMESTAMP, latest_ms)
    if has_append_time or latest_ms != batch.max_timestamp_ms:
        set_max_timestamp_and_type(batch, latest_ms, log_append_time=False)


def _check_each_record(
    batch: Batch, timestamp_bounds: tuple[int, int] | None, compacted: bool, partition: TopicPartition
) -> None:
    """Check each record, and correct the header.

    Args:
        timestamp_bounds: the earliest and the latest valid timestamp; None for any.
    """
    # DIVERGENCE(producer-headers-trusted): Kafka reads the records of every batch, rejects
    # malformed ones and computes the maximum timestamp; here a plausible header is trusted.
    errors: list[RecordError] = []
    code = ErrorCode.INVALID_RECORD
    earliest_ms, latest_ms, lacks_key = _survey_records(batch)
    is_valid = (
        not batch.uses_log_append_time
        and (timestamp_bounds is None or timestamp_bounds[0] <= earliest_ms <= latest_ms <= timestamp_bounds[1])
        and not (compacted and lacks_key)
    )
    for index, record in enumerate(() if is_valid else decode_records(batch)):
        if compacted and record.key is None:
            errors.append(RecordError(index, f"{_KEY_MISSING} in topic partition {partition}"))
            continue
        message = _invalid_timestamp_message(record, timestamp_bounds, batch.uses_log_append_time)
        if message is not None:
            errors.append(RecordError(index, message))
            code = ErrorCode.INVALID_TIMESTAMP
    if not errors:
        _correct_header_timestamps(batch, latest_ms)
        return
    if code is ErrorCode.INVALID_TIMESTAMP:
        raise RecordsRefused(code, f"{_REJECTED} due to invalid timestamp", errors)
    shown = ", ".join(f"RecordError(batchIndex={item.batch_index}, message='{item.message}')" for item in errors[:3])
    total = f"{len(errors)} record errors in total, and only showing the first three errors"
    raise RecordsRefused(code, f"{_REJECTED} due to {total} at most: [{shown}]", errors)


def _invalid_timestamp_message(
    record: DecodedRecord, bounds: tuple[int, int] | None, append_time_bit: bool
) -> str | None:
    timestamp_ms = record.timestamp_ms
    if bounds is None or timestamp_ms == NO_TIMESTAMP:
        # For a topic with CreateTime, `_correct_header_timestamps` clears the bit afterwards.
        return "Producer should not set timestamp type to LogAppendTime" if append_time_bit else None
    if bounds[0] <= timestamp_ms <= bounds[1]:
        return None
    return (
        f"Timestamp {timestamp_ms} of message with offset {record.offset} is out of range. "
        f"The timestamp should be within [{bounds[0]}, {bounds[1]}]"
    )
