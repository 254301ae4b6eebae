"""Decodes the records in a batch; `batch_builder` encodes them.

Counterpart: org.apache.kafka.common.record.DefaultRecord.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from math import inf
from typing import NamedTuple

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.records.batch import HEADER_BYTES, Batch
from minikafka.core.records.compressors import Codec, decompress

# A varint has seven bits per byte; all bytes but the last have the bit `_MORE`.
_VARINT_BYTES_MAX = 10
_MORE = 0x80
_CHUNK_RECORDS = 256
"""So few tuples are freed again before they can trigger a garbage collection."""
_NULL = 1  # a length of -1
_ONE_BYTE = tuple((byte >> 1) ^ -(byte & 1) for byte in range(_MORE))
_LOW_BITS = tuple(byte % _MORE >> 1 for byte in range(2 * _MORE))
"""What the first byte adds to a positive number of two bytes."""


class Header(NamedTuple):
    """One header of a record (KIP-82)."""

    key: str
    value: bytes | None


class DecodedRecord(NamedTuple):
    """One record.

    `offset` is absolute. `timestamp_ms` is wall-clock, -1 if the producer set none; in a batch
    with LogAppendTime it is the batch's. A key or value of None differs from an empty one.
    """

    offset: Offset
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: Sequence[tuple[str, bytes | None]] = ()


type RecordFields = tuple[Offset, int, bytes | None, bytes | None, tuple[tuple[str, bytes | None], ...]]
"""The fields of a `DecodedRecord` as a plain tuple, which is cheaper to make."""
# A named tuple's constructor is a Python function, which would add a call for each record.
_named = partial(tuple.__new__, DecodedRecord)

type RecordKey = tuple[bytes | None, Offset, bool, int]
"""A record's key and offset, True for a tombstone, and its position in the decompressed body."""


def decompressed_body(batch: Batch) -> memoryview:
    """Return the decompressed bytes of the batch's records.

    Raises:
        KafkaError: CORRUPT_MESSAGE; UNSUPPORTED_COMPRESSION_TYPE for an unknown codec.
    """
    if not batch.codec or batch.size == HEADER_BYTES:  # compaction may leave no records
        return memoryview(batch.view)[HEADER_BYTES:]
    try:
        codec = Codec(batch.codec)
    except ValueError:
        message = f"unknown compression codec {batch.codec}"
        raise KafkaError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message) from None
    return decompress(codec, memoryview(batch.view)[HEADER_BYTES:])


def largest_record_size(batch: Batch) -> int:
    """Return the decompressed size of the largest record, without its length field.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the lengths do not fit the data.
    """
    data = bytes(decompressed_body(batch))
    largest = position = 0
    try:
        while position < len(data):
            size, position = _read_varint(data, position)
            if size <= 0 or position + size > len(data):
                raise IndexError(size)
            largest = max(largest, size)
            position += size
    except IndexError as error:
        raise _malformed_error(batch) from error
    return largest


def decode_records(batch: Batch) -> list[DecodedRecord]:
    """Return all records of the batch, with absolute offsets and timestamps.

    Raises:
        KafkaError: CORRUPT_MESSAGE if the bytes are not exactly `record_count` records;
            UNSUPPORTED_COMPRESSION_TYPE for an unknown codec.
    """
    records: list[DecodedRecord] = []
    for chunk in decode_record_fields(batch):
        records += map(_named, chunk)
    return records


def decode_record_fields(batch: Batch, records_per_chunk: int = _CHUNK_RECORDS) -> Iterator[list[RecordFields]]:
    """Yield the fields of all records of the batch, in lists of `records_per_chunk`.

    Raises:
        KafkaError: as `decode_records`.
    """
    # Indexing and slicing is much faster with bytes than with a view.
    data = bytes(decompressed_body(batch))
    position = 0
    # The count is limited by the size, so that a forged count cannot cause a long loop.
    if not 0 <= batch.record_count <= len(data):
        raise _malformed_error(batch)
    for done in range(0, batch.record_count, records_per_chunk):
        records, position = _decode_run(batch, data, position, min(records_per_chunk, batch.record_count - done))
        yield records
    if position != len(data):
        message = f"{len(data) - position} bytes after the last record of {batch!r}"
        raise KafkaError(ErrorCode.CORRUPT_MESSAGE, message)


def decode_records_in_chunks(batch: Batch, records_per_chunk: int) -> Iterator[list[DecodedRecord]]:
    """Yield the records of a stored batch in lists of `records_per_chunk`, so that a reader can pause between.

    Raises:
        KafkaError: as `decode_records`.
    """
    return (list(map(_named, chunk)) for chunk in decode_record_fields(batch, records_per_chunk))


def decode_record_keys(batch: Batch) -> list[RecordKey]:
    """Return the key of each record, without decoding timestamps, values or headers.

    Raises:
        KafkaError: as `decode_records`.
    """
    data = bytes(decompressed_body(batch))
    base_offset = batch.base_offset
    keys: list[RecordKey] = []
    end = 0
    try:
        for _ in range(_validate_count_fits_data(batch.record_count, data)):
            start = end
            length, position = _read_varint(data, start)
            end = position + length
            position += 1  # attributes
            while data[position] >= _MORE:  # timestamp delta
                position += 1
            offset_delta, position = _read_varint(data, position + 1)
            key, position = _read_nullable_bytes(data, position)
            if position >= end:
                raise IndexError(position)
            keys.append((key, base_offset + offset_delta, data[position] == _NULL, start))
        if end != len(data):
            raise IndexError(end)
    except IndexError as error:
        raise _malformed_error(batch) from error
    return keys


def decode_records_since(batch: Batch, timestamp_ms: int) -> Iterator[DecodedRecord]:
    """Yield the records that are not earlier than `timestamp_ms`, and skip the others without decoding them.

    Raises:
        KafkaError: as `decode_records`, up to the last record that the caller takes.
    """
    data = bytes(decompressed_body(batch))
    delta_min = -inf if batch.uses_log_append_time else timestamp_ms - batch.base_timestamp_ms
    end = 0
    try:
        for _ in range(_validate_count_fits_data(batch.record_count, data)):
            start = end
            length, position = _read_varint(data, start)
            end = position + length
            if length <= 0:
                raise IndexError(length)
            if _read_varint(data, position + 1)[0] >= delta_min:
                record = _named(_decode_run(batch, data, start, 1)[0][0])
                if record.timestamp_ms >= timestamp_ms:
                    yield record
    except IndexError as error:
        raise _malformed_error(batch) from error


def decode_records_at(batch: Batch, byte_positions: Iterable[int]) -> list[DecodedRecord]:
    """Return the records at these positions, which `decode_record_keys` has returned.

    Raises:
        KafkaError: as `decode_records`.
    """
    data = bytes(decompressed_body(batch))
    return [_named(_decode_run(batch, data, position, 1)[0][0]) for position in byte_positions]


def _malformed_error(batch: Batch) -> KafkaError:
    return KafkaError(ErrorCode.CORRUPT_MESSAGE, f"records of {batch!r} are malformed")


def _decode_run(batch: Batch, data: bytes, position: int, count: int) -> tuple[list[RecordFields], int]:
    """Return `count` consecutive records from `position` of the batch's body, and the position after them."""
    try:
        records, position = _read_records(batch, data, position, count)
    except (IndexError, UnicodeDecodeError) as error:
        raise _malformed_error(batch) from error
    if position > len(data):  # the end of the data has shortened the value of the last header
        raise _malformed_error(batch)
    if batch.uses_log_append_time:
        records = [(offset, batch.max_timestamp_ms, key, value, headers) for offset, _, key, value, headers in records]
    return records, position


def _read_records(batch: Batch, data: bytes, position: int, count: int) -> tuple[list[RecordFields], int]:  # noqa: C901, PLR0912, PLR0915 - see the docstring
    """Read records; raise IndexError if the length of one is wrong, or the data is too short.

    A record has its length, an unused byte of attributes, the deltas of its timestamp and offset, its
    key, its value and its headers. A call for each number would double the time, so the loop itself
    reads the numbers of the usual size, and leaves the others to `_read_varint`.
    """
    base_offset, base_timestamp_ms = batch.base_offset, batch.base_timestamp_ms
    records: list[RecordFields] = []
    key: bytes | None
    value: bytes | None
    for _ in range(count):
        if (byte := data[position]) < _MORE:
            length, position = _ONE_BYTE[byte], position + 1
        elif not byte % 2 and (second := data[position + 1]) < _MORE:  # 64 to 8,191
            length, position = _LOW_BITS[byte] + second * 64, position + 2
        else:
            length, position = _read_varint(data, position)
        end = position + length
        if (byte := data[position + 1]) < _MORE:
            timestamp_delta, position = _ONE_BYTE[byte], position + 2
        else:
            timestamp_delta, position = _read_varint(data, position + 1)
        if (byte := data[position]) < _MORE:
            offset_delta, position = _ONE_BYTE[byte], position + 1
        elif not byte % 2 and (second := data[position + 1]) < _MORE:
            offset_delta, position = _LOW_BITS[byte] + second * 64, position + 2
        else:
            offset_delta, position = _read_varint(data, position)
        if (byte := data[position]) == _NULL:
            key, position = None, position + 1
        elif byte < _MORE and (length := _ONE_BYTE[byte]) >= 0:
            key = data[position + 1 : (position := position + 1 + length)]
        else:
            key, position = _read_nullable_bytes(data, position)
        if (byte := data[position]) < _MORE and (length := _ONE_BYTE[byte]) >= 0:
            value = data[position + 1 : (position := position + 1 + length)]
        elif not byte % 2 and (second := data[position + 1]) < _MORE:
            value = data[position + 2 : (position := position + 2 + _LOW_BITS[byte] + second * 64)]
        else:
            value, position = _read_nullable_bytes(data, position)
        if data[position]:
            headers, position = _decode_headers(data, position)
        else:
            headers, position = (), position + 1
        if position != end:
            raise IndexError(end)
        records.append((base_offset + offset_delta, base_timestamp_ms + timestamp_delta, key, value, headers))
    return records, position


def _decode_headers(data: bytes, position: int) -> tuple[tuple[Header, ...], int]:
    count, position = _read_varint(data, position)
    headers = []
    for _ in range(_validate_count_fits_data(count, data)):
        key, position = _read_nullable_bytes(data, position)
        if key is None:
            raise IndexError(position)
        value, position = _read_nullable_bytes(data, position)
        headers.append(Header(key.decode(), value))
    return tuple(headers), position


def _validate_count_fits_data(count: int, data: bytes) -> int:
    if not 0 <= count <= len(data):
        raise IndexError(count)
    return count


def _read_nullable_bytes(data: bytes, position: int) -> tuple[bytes | None, int]:
    """Return bytes after their length, None for length -1, and the next position."""
    if (byte := data[position]) < _MORE:
        length = _ONE_BYTE[byte]
        position += 1
    else:
        length, position = _read_varint(data, position)
    if length < 0:
        if length == -1:
            return None, position
        raise IndexError(length)
    end = position + length
    return data[position:end], end


def _read_varint(data: bytes, position: int) -> tuple[int, int]:
    """Return a zig-zag encoded number of up to 64 bits, and the next position."""
    if (byte := data[position]) < _MORE:
        return _ONE_BYTE[byte], position + 1
    if not byte % 2 and (second := data[position + 1]) < _MORE:  # 64 to 8,191
        return _LOW_BITS[byte] + second * 64, position + 2
    value = shift = 0
    while (byte := data[position]) >= _MORE:
        value |= (byte & 0x7F) << shift
        shift += 7
        position += 1
        if shift >= _VARINT_BYTES_MAX * 7:
            raise IndexError(position)
    value |= byte << shift
    return (value >> 1) ^ -(value & 1), position + 1
