"""Decodes message bodies with readers that are built once per struct from its schema.

kio's own reader allocates as many elements as an array claims to have, so that ten bytes could
exhaust the memory. Here, as in Kafka, an array cannot claim more elements than there are bytes
left. `primitives` lists the exceptions for malformed bytes. Counterpart: the generated read()
methods. KIP-482, KIP-893.
"""

from collections.abc import Callable
from functools import lru_cache
from struct import Struct, unpack_from
from typing import Any, TypeAlias

from minikafka.core.wire.primitives import (
    INT32,
    FrameError,
    read_compact_string,
    read_legacy_string,
    read_nullable_compact_string,
    read_nullable_legacy_string,
    read_uuid,
    read_uvarint,
)
from minikafka.core.wire.schemas import (
    NUMBER_FORMATS,
    EntityClass,
    SchemaField,
    datetime_from_epoch_ms,
    error_codes_by_number,
    schema_fields,
    timedelta_from_ms,
)

Reader: TypeAlias = Callable[[memoryview, int], tuple[Any, int]]
type _ElementsReader = Callable[[memoryview, int, int], tuple[Any, int]]
"""Also gets the number of elements."""


@lru_cache(maxsize=2048)
def struct_reader(struct: EntityClass) -> Reader:
    """Return the reader of a struct: (frame, position) -> (entity, next position)."""
    flexible: bool = struct.__flexible__
    described = schema_fields(struct)
    plain = [(item.name, _field_reader(item, flexible)) for item in described if item.tag is None]
    tagged = {item.tag: (item.name, _field_reader(item, flexible)) for item in described if item.tag is not None}
    absent = {item.name: item.default for item in described if item.tag is not None}

    def read(frame: memoryview, position: int) -> tuple[Any, int]:
        values = absent.copy()
        for name, reader in plain:
            values[name], position = reader(frame, position)
        if flexible:
            if frame[position]:
                position = _read_tags(frame, position, tagged, values)
            else:
                position += 1
        return struct(**values), position

    return read


def _read_tags(frame: memoryview, position: int, tagged: dict[int, tuple[str, Reader]], values: dict[str, Any]) -> int:
    count, position = read_uvarint(frame, position)
    for _ in range(count):
        tag, position = read_uvarint(frame, position)
        size, position = read_uvarint(frame, position)
        known = tagged.get(tag)
        if known is not None:
            name, reader = known
            values[name], _ = reader(frame, position)
        position += size
    return position


def _field_reader(item: SchemaField, flexible: bool) -> Reader:
    if item.is_array:
        return _array_reader(_elements_reader(item, flexible), flexible, item.nullable)
    reader = _element_reader(item, flexible, item.nullable)
    if item.struct is not None and item.nullable:
        return _nullable_struct_reader(reader)
    return reader


def _elements_reader(item: SchemaField, flexible: bool) -> _ElementsReader:
    number_format = NUMBER_FORMATS.get(item.kafka_type or "")
    if number_format is not None:
        size = Struct(">" + number_format).size
        return lambda frame, position, count: (
            unpack_from(f">{count}{number_format}", frame, position),
            position + count * size,
        )
    element = _element_reader(item, flexible, nullable=False)

    def read(frame: memoryview, position: int, count: int) -> tuple[Any, int]:
        elements = []
        for _ in range(count):
            value, position = element(frame, position)
            elements.append(value)
        return tuple(elements), position

    return read


def _element_reader(item: SchemaField, flexible: bool, nullable: bool) -> Reader:
    kind = item.kafka_type
    if item.struct is not None:
        return struct_reader(item.struct)
    assert kind is not None
    if kind in NUMBER_FORMATS:
        return _number_reader(NUMBER_FORMATS[kind])
    if kind == "string":
        if flexible:
            return read_nullable_compact_string if nullable else read_compact_string
        return read_nullable_legacy_string if nullable else read_legacy_string
    if kind in ("bytes", "records"):
        return _bytes_reader(flexible, nullable)
    return _CONVERTING[kind]


def _number_reader(struct_format: str) -> Reader:
    number = Struct(">" + struct_format)
    unpack = number.unpack_from
    size = number.size

    def read(frame: memoryview, position: int) -> tuple[Any, int]:
        return unpack(frame, position)[0], position + size

    return read


def _converting_number_reader(struct_format: str, convert: Callable[[int], Any]) -> Reader:
    number = Struct(">" + struct_format)
    unpack = number.unpack_from
    size = number.size
    return lambda frame, position: (convert(unpack(frame, position)[0]), position + size)


def _array_reader(elements: _ElementsReader, flexible: bool, nullable: bool) -> Reader:
    def read(frame: memoryview, position: int) -> tuple[Any, int]:
        if flexible:
            count, position = read_uvarint(frame, position)
            count -= 1
        else:
            (count,) = INT32.unpack_from(frame, position)
            position += 4
        if count < 0:
            if nullable:
                return None, position
            raise FrameError("an array must not be null")
        if count > len(frame) - position:
            raise FrameError(f"array of {count} elements in {len(frame) - position} bytes")
        return elements(frame, position, count) if count else ((), position)

    return read


def _bytes_reader(flexible: bool, nullable: bool) -> Reader:
    def read(frame: memoryview, position: int) -> tuple[Any, int]:
        if flexible:
            size, position = read_uvarint(frame, position)
            size -= 1
        else:
            (size,) = INT32.unpack_from(frame, position)
            position += 4
        if size < 0:
            if nullable:
                return None, position
            raise FrameError("bytes must not be null")
        end = position + size
        return bytes(frame[position:end]), end

    return read


def _nullable_struct_reader(reader: Reader) -> Reader:
    def read(frame: memoryview, position: int) -> tuple[Any, int]:
        # KIP-893: one signed byte before the struct, negative for null.
        if frame[position] >= 0x80:
            return None, position + 1
        return reader(frame, position + 1)

    return read


def _to_error_code(code: int) -> Any:
    known = error_codes_by_number().get(code)
    if known is None:
        raise FrameError(f"error code {code} is unknown")
    return known


def _read_uuid_field(frame: memoryview, position: int) -> tuple[Any, int]:
    value, position = read_uuid(frame, position)
    return (value if value.int else None), position


_CONVERTING: dict[str, Reader] = {
    "error_code": _converting_number_reader("h", _to_error_code),
    "uuid": _read_uuid_field,
    "timedelta_i32": _converting_number_reader("i", timedelta_from_ms),
    "timedelta_i64": _converting_number_reader("q", timedelta_from_ms),
    "datetime_i64": _converting_number_reader("q", datetime_from_epoch_ms),
}
