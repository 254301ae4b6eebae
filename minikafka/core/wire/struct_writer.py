"""Encodes message bodies with writers that are built once per struct from its schema.

Adjacent numbers are packed in one `struct` call, which makes this many times faster than kio's
own writer. A property test compares the bytes of both. Counterpart: the generated write()
methods. KIP-482, KIP-893.
"""

from collections.abc import Callable
from datetime import datetime, timedelta
from functools import lru_cache
from operator import attrgetter
from struct import Struct
from typing import Any, TypeAlias
from uuid import UUID

from minikafka.core.base.ids import ZERO_ID
from minikafka.core.wire.primitives import INT32, NULL_INT32, encode_compact_bytes, encode_legacy_string, encode_uvarint
from minikafka.core.wire.schemas import EPOCH, NUMBER_FORMATS, EntityClass, SchemaField, schema_fields

Writer: TypeAlias = Callable[[bytearray, Any], None]

_NUMBERS = {**NUMBER_FORMATS, "error_code": "h"}
_INT64 = Struct(">q")
_MILLISECOND = timedelta(milliseconds=1)


@lru_cache(maxsize=2048)
def struct_writer(struct: EntityClass) -> Writer:
    """Return the writer of a struct: (out, entity) appends the entity's bytes to `out`."""
    flexible: bool = struct.__flexible__
    described = schema_fields(struct)
    steps = _build_field_writers([item for item in described if item.tag is None], flexible)
    tagged = sorted(
        (item.tag, item.name, item.default, _field_writer(item, flexible)) for item in described if item.tag is not None
    )

    def write(out: bytearray, entity: Any) -> None:
        if type(entity) is not struct and hasattr(entity, "encoded_body"):  # see `with_cached_encoding`
            out += entity.encoded_body
            return
        for step in steps:
            step(out, entity)
        if not flexible:
            return
        if tagged:
            _write_tags(out, entity, tagged)
        else:
            out.append(0)

    return write


def _write_tags(out: bytearray, entity: Any, tagged: list[tuple[int, str, Any, Writer]]) -> None:
    sent = bytearray()
    count = 0
    for tag, name, default, writer in tagged:
        value = getattr(entity, name)
        # Like Kafka, omit fields that have their default value (KIP-482).
        if value == default:
            continue
        encoded = bytearray()
        writer(encoded, value)
        sent += encode_uvarint(tag)
        sent += encode_uvarint(len(encoded))
        sent += encoded
        count += 1
    out += encode_uvarint(count)
    out += sent


def _build_field_writers(fields: list[SchemaField], flexible: bool) -> list[Writer]:
    """Return one writer per field, or per run of adjacent numbers."""
    steps: list[Writer] = []
    run: list[SchemaField] = []
    for item in fields:
        if item.kafka_type in _NUMBERS and not item.is_array:
            run.append(item)
            continue
        if run:
            steps.append(_adjacent_numbers_writer(run))
            run = []
        steps.append(_attribute_writer(item.name, _field_writer(item, flexible)))
    if run:
        steps.append(_adjacent_numbers_writer(run))
    return steps


def _attribute_writer(name: str, writer: Writer) -> Writer:
    get = attrgetter(name)

    def write(out: bytearray, entity: Any) -> None:
        writer(out, get(entity))

    return write


def _adjacent_numbers_writer(number_fields: list[SchemaField]) -> Writer:
    codes = "".join(_NUMBERS[item.kafka_type or ""] for item in number_fields)
    pack = Struct(">" + codes).pack
    get = attrgetter(*(item.name for item in number_fields))

    def write_one_number(out: bytearray, entity: Any) -> None:
        out += pack(get(entity))

    def write_all_numbers(out: bytearray, entity: Any) -> None:
        out += pack(*get(entity))

    return write_one_number if len(number_fields) == 1 else write_all_numbers


def _field_writer(item: SchemaField, flexible: bool) -> Writer:
    if item.is_array:
        if item.kafka_type in _NUMBERS:
            return _number_array_writer(_NUMBERS[item.kafka_type or ""], flexible, item.nullable)
        element = _element_writer(item, flexible, nullable=False)
        return _array_writer(element, flexible, item.nullable)
    writer = _element_writer(item, flexible, item.nullable)
    if item.struct is not None and item.nullable:
        return _nullable_struct_writer(writer)
    return writer


def _element_writer(item: SchemaField, flexible: bool, nullable: bool) -> Writer:
    kind = item.kafka_type
    if item.struct is not None:
        return struct_writer(item.struct)
    assert kind is not None
    if kind in _NUMBERS:
        return _number_writer(_NUMBERS[kind])
    if kind in ("string", "bytes", "records"):
        return _string_or_bytes_writer(item.name, kind, flexible, nullable)
    return _CONVERTING[kind]


def _number_writer(struct_format: str) -> Writer:
    pack = Struct(">" + struct_format).pack

    def write(out: bytearray, value: Any) -> None:
        out += pack(value)

    return write


def _string_or_bytes_writer(name: str, field_type: str, flexible: bool, nullable: bool) -> Writer:
    encode: Callable[[Any], bytes] = encode_compact_bytes
    if not flexible:
        encode = encode_legacy_string if field_type == "string" else _encode_legacy_bytes

    def write(out: bytearray, value: Any) -> None:
        if value is None and not nullable:
            raise TypeError(f"{name} must not be null")
        out += encode(value)

    return write


def _encode_legacy_bytes(value: bytes | None) -> bytes:
    return NULL_INT32 if value is None else INT32.pack(len(value)) + value


def _write_array_length(out: bytearray, values: Any, flexible: bool, nullable: bool) -> bool:
    """Append the length of an array; return False if the array is null."""
    if values is None:
        if not nullable:
            raise TypeError("an array must not be null")
        out += b"\0" if flexible else NULL_INT32
        return False
    out += encode_uvarint(len(values) + 1) if flexible else INT32.pack(len(values))
    return True


def _array_writer(element: Writer, flexible: bool, nullable: bool) -> Writer:
    def write(out: bytearray, values: Any) -> None:
        if _write_array_length(out, values, flexible, nullable):
            for value in values:
                element(out, value)

    return write


def _number_array_writer(struct_format: str, flexible: bool, nullable: bool) -> Writer:
    def write(out: bytearray, values: Any) -> None:
        if _write_array_length(out, values, flexible, nullable):
            out += Struct(f">{len(values)}{struct_format}").pack(*values)

    return write


def _nullable_struct_writer(writer: Writer) -> Writer:
    def write(out: bytearray, value: Any) -> None:
        # KIP-893: one signed byte before the struct, negative for null.
        if value is None:
            out.append(0xFF)
        else:
            out.append(1)
            writer(out, value)

    return write


def _write_uuid(out: bytearray, value: UUID | None) -> None:
    out += (value or ZERO_ID).bytes


def _write_duration(out: bytearray, value: timedelta) -> None:
    out += INT32.pack(value // _MILLISECOND)


def _write_long_duration(out: bytearray, value: timedelta | int) -> None:
    out += _INT64.pack(value if isinstance(value, int) else value // _MILLISECOND)


def _write_time(out: bytearray, value: datetime | int | None) -> None:
    if value is None:
        value = -1
    _write_long_duration(out, value if isinstance(value, int) else value - EPOCH)


_CONVERTING: dict[str, Writer] = {
    "uuid": _write_uuid,
    "timedelta_i32": _write_duration,
    "timedelta_i64": _write_long_duration,
    "datetime_i64": _write_time,
}
