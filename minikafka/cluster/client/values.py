"""Turns the values that a test produces into records, and chooses their partitions.

By default, a key gets the same partition as from the Java clients. Counterparts: StringSerializer,
BuiltInPartitioner, org.apache.kafka.common.utils.Utils.murmur2.
"""

import copy
import inspect
import json
import struct
from annotationlib import Format
from collections import UserString
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import wraps
from typing import Any, NamedTuple, cast

import msgspec

from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.plain_values import to_plain_scalar

type Headers = Mapping[str, object] | Iterable[tuple[str, object]]
"""Names and values; as a list of pairs, a name can repeat."""

_BYTES = (bytes, bytearray, memoryview)
_SEED = 0x9747B28C
_M = 0x5BD1E995
_R = 24
_FNV_OFFSET = 0x811C9DC5
_FNV_PRIME = 0x01000193

_MASK = 0xFFFFFFFF
_to_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


class OutgoingRecord(msgspec.Struct, gc=False):
    """A record to send. The steps before sending change it in place, for example to choose its partition.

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


class _EncodedRecords(list[OutgoingRecord]):
    """Records that the caller's thread has encoded already."""


def encoding_in_caller[F: Callable[..., Any]](produce: F, argument_name: str) -> F:
    """Return a blocking `produce` method that encodes its values before it passes them to the brokers' thread.

    Generators, query sets and the serializers of models are code of the application.
    """
    signature = inspect.signature(produce, annotation_format=Format.STRING)

    @wraps(produce)
    def encode_and_produce(*args: Any, **kwargs: Any) -> Any:
        try:
            call = signature.bind(*args, **kwargs)
        except TypeError:
            return produce(*args, **kwargs)  # raises the usual error
        given = call.arguments
        records = to_outgoing_records(argument_name, given[argument_name], given.get("key"), given.get("headers"))
        given[argument_name] = _EncodedRecords(records)
        return produce(*call.args, **call.kwargs)

    return cast("F", encode_and_produce)


def to_outgoing_records(
    argument_name: str, values: object, key: object, headers: Headers | None
) -> list[OutgoingRecord]:
    """Return the records for one value or several; see `AsyncCluster.produce`.

    Args:
        argument_name: the name of the argument that has `values`, for errors.

    Raises:
        TypeError: a value cannot be encoded, or a record has two keys.
        ValueError: there is no value.
    """
    if isinstance(values, _EncodedRecords):
        return values
    if values is None and key is None:
        raise TypeError(f"{argument_name} must be a value or a list, not None; a tombstone needs key=")
    for_all = OutgoingRecord(_encode_value("key", key), None, _encode_headers(headers))
    if not _is_collection(values):
        return [_to_outgoing_record(argument_name, values, for_all)]
    items = list(cast("Iterable[object]", values))
    own = _declared_fields(values)
    if own is not None and items in (list(own.values()), list(own.items()), list(own)):
        # It is one model that iterates over its own fields.
        return [_to_outgoing_record(argument_name, values, for_all)]
    records = [
        OutgoingRecord(for_all.key, item, for_all.headers)
        if type(item) is bytes
        else _to_outgoing_record(f"{argument_name}[{index}]", item, for_all)
        for index, item in enumerate(items)
    ]
    if not records:
        raise ValueError(f"{argument_name} must hold at least one record")
    return records


def _is_collection(values: object) -> bool:
    if not isinstance(values, Iterable) or isinstance(values, (*_BYTES, str, UserString, Mapping, Enum)):
        return False
    if _is_named_tuple(values):
        return False
    # A model of pydantic iterates over its fields, and a data frame over its columns.
    is_data_frame = hasattr(values, "columns") and hasattr(values, "dtypes")
    return not (hasattr(values, "model_dump") or _is_pydantic_1_model(values) or is_data_frame)


def _is_named_tuple(value: object) -> bool:
    return isinstance(value, tuple) and hasattr(value, "_asdict")


def _is_pydantic_1_model(value: object) -> bool:
    return hasattr(value, "__fields_set__") and hasattr(type(value), "json")


def _declared_fields(value: Any) -> dict[str, Any] | None:
    """Return the fields that are set in a dataclass, attrs class or Struct; else None."""
    if isinstance(value, msgspec.Struct):
        names = list(value.__struct_fields__)
    elif is_dataclass(type(value)):
        names = [field.name for field in fields(value)]
    elif hasattr(type(value), "__attrs_attrs__"):
        names = [field.name for field in value.__attrs_attrs__]
    else:
        return None
    values = {name: getattr(value, name, msgspec.UNSET) for name in names}
    return {name: item for name, item in values.items() if item is not msgspec.UNSET}


def _to_outgoing_record(argument_name: str, record_or_value: object, shared_fields: OutgoingRecord) -> OutgoingRecord:
    key = None
    value = record_or_value
    headers = shared_fields.headers
    timestamp_ms = -1
    if isinstance(record_or_value, Record):
        key = record_or_value.key
        value = record_or_value.value
        timestamp_ms = record_or_value.timestamp_ms
        headers = _encode_headers(record_or_value.headers) + headers
    elif _is_named_tuple(record_or_value):
        value = named = cast("NamedTuple", record_or_value)._asdict()
        if named.keys() == {"key", "value"}:
            key, value = named["key"], named["value"]
    elif isinstance(record_or_value, tuple):
        if len(record_or_value) != 2:
            raise TypeError(
                f"{argument_name} must be a value, a (key, value) pair or a Record, not {record_or_value!r}"
            )
        key, value = record_or_value
    if key is not None and shared_fields.key is not None:
        raise TypeError(f"{argument_name} has a key of its own; leave out key=")
    encoded_key = shared_fields.key if key is None else _encode_value(f"the key of {argument_name}", key)
    return OutgoingRecord(encoded_key, _encode_value(argument_name, value), headers, timestamp_ms)


def _encode_headers(headers: Headers | None) -> tuple[tuple[str, bytes | None], ...]:
    pairs = headers.items() if isinstance(headers, Mapping) else headers
    if pairs is None:
        return ()
    encoded = []
    for pair in pairs if _is_collection(pairs) else [None]:
        match pair:
            case (str() as name, value):
                encoded.append((to_plain_scalar(name), _encode_value(f"header {name!r}", value)))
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
        plain = value if type(value) is str else _to_json_types(_expand_models(value))
        return (plain if isinstance(plain, str) else _to_json(plain)).encode()
    except (TypeError, ValueError, RecursionError) as error:
        message = f"{argument_name} cannot be written as JSON or text ({error}); encode it as bytes"
        raise TypeError(message) from None


def _to_json_types(expanded: object) -> object:
    # Bytes inside of an object stay bytes, so that `_to_json` refuses them.
    return msgspec.to_builtins(expanded, builtin_types=_BYTES, enc_hook=_to_json_type)


def _expand_models(value: Any, owners: tuple[object, ...] = ()) -> Any:
    """Replace models with dicts, because msgspec would drop an attrs field such as `_id`.

    Args:
        owners: the models that contain `value`.
    """
    if isinstance(value, (str, int, float, Enum)):
        return value
    if isinstance(value, dict):
        return {
            key if isinstance(key, Enum) else to_plain_scalar(key): _expand_models(item, owners)
            for key, item in dict.items(value)
        }
    if isinstance(value, (list, tuple, set, frozenset)):
        return [_expand_models(item, owners) for item in value]
    own = _declared_fields(value)
    if own is None:
        return value
    if any(value is owner for owner in owners):
        raise ValueError(f"a {type(value).__name__} contains itself")
    owners = (*owners, value)
    if hasattr(type(value), "__attrs_attrs__"):
        return _expand_attrs_fields(own, owners)
    if not isinstance(value, msgspec.Struct):
        return _expand_models(own, owners)
    # A Struct keeps its class, which can rename fields and omit those that have their default.
    expanded = copy.copy(value)
    for name, item in own.items():
        is_default = any(item is default for default in expanded.__struct_defaults__)
        if not is_default and not (isinstance(item, set) and not item):
            msgspec.structs.force_setattr(expanded, name, _expand_models(item, owners))
    return expanded


def _expand_attrs_fields(own: Mapping[str, object], owners: tuple[object, ...]) -> dict[str, object]:
    """Leave out each private field that JSON cannot hold, such as a lock or a link to a parent."""
    expanded = {}
    for name, item in own.items():
        if not name.startswith("_"):
            expanded[name] = _expand_models(item, owners)
            continue
        with suppress(TypeError, ValueError, RecursionError):
            plain = _to_json_types(_expand_models(item, owners))
            _to_json(plain).encode()
            expanded[name] = plain
    return expanded


def _to_json_type(value: Any) -> object:
    """Return the JSON form of a type that msgspec lacks."""
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json")
    if _is_pydantic_1_model(value):
        return json.loads(value.json())
    if isinstance(value, Mapping):
        return _expand_models(dict(value))
    if type(plain := to_plain_scalar(value)) is not type(value):
        return plain
    raise TypeError(f"JSON has no type for {type(value).__name__}")


def murmur2(data: bytes) -> int:
    """Return Kafka's 32-bit murmur2 hash as an unsigned number.

    >>> murmur2(b"foobar") - (1 << 32)  # as Java prints it
    -790332482
    """
    length = len(data)
    whole = length - length % 4
    value = _SEED ^ length
    for word in struct.unpack_from(f"<{length // 4}I", data):
        block = word * _M & _MASK
        value = (value * _M ^ (block ^ block >> _R) * _M) & _MASK
    if whole < length:
        value = (value ^ int.from_bytes(data[whole:], "little")) * _M & _MASK
    value = (value ^ (value >> 13)) * _M & _MASK
    return value ^ (value >> 15)


def partition_for_key(key: bytes, partitions: int) -> int:
    """Return the partition of a key; `partitions` counts those without a leader, too."""
    return (murmur2(key) & 0x7FFFFFFF) % partitions


def partition_in_sarama(key: bytes, partitions: int) -> int:
    """Return the partition that Sarama and kafka-go's `Hash` choose, from the key's FNV-1a hash as a signed number."""
    value = _FNV_OFFSET
    for byte in key:
        value = (value ^ byte) * _FNV_PRIME & _MASK
    return min(value, _MASK + 1 - value) % partitions
