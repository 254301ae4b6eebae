"""Turns the values that a test produces into records, and chooses their partitions.

A key gets the same partition as from the Java clients. Counterparts: StringSerializer,
BuiltInPartitioner, org.apache.kafka.common.utils.Utils.murmur2.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from typing import Any, NamedTuple, TypeAlias, cast

import msgspec

from minikafka.cluster.views.partition_state import Record

Headers: TypeAlias = Mapping[str, object] | Iterable[tuple[str, object]]
"""Names and values; as a list of pairs, a name can repeat."""

_BYTES = (bytes, bytearray, memoryview)
_SEED = 0x9747B28C
_M = 0x5BD1E995
_R = 24
_MASK = 0xFFFFFFFF


class OutgoingRecord(NamedTuple):
    """A record to send.

    Args:
        value: None is a tombstone.
        timestamp_ms: -1 for the time of sending.
        partition: -1 lets the producer choose. A topic with fewer partitions takes the remainder.
    """

    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = ()
    timestamp_ms: int = -1
    partition: int = -1


def to_outgoing_records(
    argument_name: str, values: object, key: object, headers: Headers | None
) -> list[OutgoingRecord]:
    """Return the records for one value or several; see `AsyncCluster.produce`.

    Args:
        argument_name: of the argument that has `values`, for errors.

    Raises:
        TypeError: a value cannot be encoded, or a record has two keys.
        ValueError: there is no value.
    """
    if values is None and key is None:
        raise TypeError(
            f"{argument_name} must be a value or a list, not None; a tombstone needs key="
        )
    for_all = OutgoingRecord(_encode_value("key", key), None, _encode_headers(headers))
    if isinstance(values, tuple) and hasattr(values, "_asdict"):
        named = values._asdict()
        return [
            _to_outgoing_record(
                argument_name, values if [*named] == ["key", "value"] else named, for_all
            )
        ]
    if not _is_collection(values):
        return [_to_outgoing_record(argument_name, values, for_all)]
    items = list(cast("Iterable[object]", values))
    if is_dataclass(values) and items == [getattr(values, f.name) for f in fields(values)]:
        return [
            _to_outgoing_record(argument_name, values, for_all)
        ]  # it iterates over its own fields
    records = [
        _to_outgoing_record(f"{argument_name}[{index}]", item, for_all)
        for index, item in enumerate(items)
    ]
    if not records:
        raise ValueError(f"{argument_name} must hold at least one record")
    return records


def _is_collection(values: object) -> bool:
    # A model of pydantic iterates over its fields.
    is_one = isinstance(values, (*_BYTES, str, Mapping)) or hasattr(values, "model_dump")
    return isinstance(values, Iterable) and not is_one


def _to_outgoing_record(
    argument_name: str, record_or_value: object, shared_fields: OutgoingRecord
) -> OutgoingRecord:
    key = None
    value = record_or_value
    headers = shared_fields.headers
    timestamp_ms = -1
    if isinstance(record_or_value, Record):
        key = record_or_value.key
        value = record_or_value.value
        timestamp_ms = record_or_value.timestamp_ms
        headers = _encode_headers(record_or_value.headers) + headers
    elif (
        isinstance(record_or_value, tuple)
        and hasattr(record_or_value, "_asdict")
        and len(record_or_value) != 2
    ):
        value = record_or_value._asdict()
    elif isinstance(record_or_value, tuple):
        if len(record_or_value) != 2:
            raise TypeError(
                f"{argument_name} must be a value, a (key, value) pair or a Record, "
                f"not {record_or_value!r}"
            )
        key, value = record_or_value
    if key is not None and shared_fields.key is not None:
        raise TypeError(f"{argument_name} has a key of its own; leave out key=")
    encoded_key = (
        shared_fields.key if key is None else _encode_value(f"the key of {argument_name}", key)
    )
    return OutgoingRecord(
        encoded_key, _encode_value(argument_name, value), headers, timestamp_ms
    )


def _encode_headers(headers: Headers | None) -> tuple[tuple[str, bytes | None], ...]:
    pairs = headers.items() if isinstance(headers, Mapping) else headers
    if pairs is None:
        return ()
    encoded = []
    for pair in pairs if _is_collection(pairs) else [None]:
        match pair:
            case (str() as name, value):
                encoded.append((name, _encode_value(f"header {name!r}", value)))
            case _:
                raise TypeError(
                    "headers must be a dict such as {'trace': 'a1'}, or a list of (name, value) "
                    f"pairs, not {headers!r}"
                )
    return tuple(encoded)


def _encode_value(argument_name: str, value: object) -> bytes | None:
    """Return bytes as they are, text as UTF-8, and other objects as JSON.

    An object that is text in JSON, such as a UUID or a date, gets no quotes.
    """
    if value is None:
        return None
    if isinstance(value, _BYTES):
        return bytes(value)
    try:
        # Bytes inside of an object stay bytes, so that `dumps` refuses them.
        plain = msgspec.to_builtins(value, builtin_types=_BYTES, enc_hook=_to_json_type)
        if not isinstance(plain, str):
            plain = json.dumps(
                plain, ensure_ascii=False, allow_nan=False, separators=(",", ":")
            )
        return plain.encode()
    except (TypeError, ValueError, RecursionError) as error:
        message = (
            f"{argument_name} cannot be written as JSON or text ({error}); encode it as bytes"
        )
        raise TypeError(message) from None


def _to_json_type(value: Any) -> object:
    """Return the JSON form of a type that msgspec lacks."""
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json")
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"JSON has no type for {type(value).__name__}")


def murmur2(data: bytes) -> int:
    """Return Kafka's 32-bit murmur2 hash as an unsigned number.

    >>> murmur2(b"foobar") - (1 << 32)  # as Java prints it
    -790332482
    """
    length = len(data)
    whole = length - length % 4
    value = _SEED ^ length
    for start in range(0, whole, 4):
        block = int.from_bytes(data[start : start + 4], "little") * _M & _MASK
        block = (block ^ (block >> _R)) * _M & _MASK
        value = (value * _M & _MASK) ^ block
    if whole < length:
        value = (value ^ int.from_bytes(data[whole:], "little")) * _M & _MASK
    value = (value ^ (value >> 13)) * _M & _MASK
    return value ^ (value >> 15)


def partition_for_key(key: bytes, partitions: int) -> int:
    """Return the partition of a key; `partitions` counts those without a leader, too."""
    return (murmur2(key) & 0x7FFFFFFF) % partitions
