"""Turns keys and values that Confluent's serializers wrote into JSON.

Such data has a zero byte, the id of its schema in four bytes, and the encoded value. Or a header of
the record has the byte 1 and the GUID of the schema.

The JSON is in the default form of `record_encoding`, which encodes it as the same value again.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterable
from contextlib import suppress
from datetime import date, timedelta
from struct import pack, unpack
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias
from uuid import UUID

import msgspec

from minikafka.schema_registry.avro.avro_values import decode_bytes_or_decimal, name_branch_if_needed
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_messages import FileMessages
from minikafka.schema_registry.protobuf.protobuf_values import has_decimals, show_decimals_as_numbers
from minikafka.schema_registry.record_values import (
    ByteReader,
    check_json_nesting,
    check_nesting,
    check_stack,
    decode_json_bytes,
    format_json,
)
from minikafka.schema_registry.schema_limits import LEVELS_MAX, count_toward_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, import_optional

if TYPE_CHECKING:
    from minikafka.schema_registry.avro.avro_types import AvroType

Decoder: TypeAlias = Callable[[bytes], str]
"""Returns the JSON text for the data of a `PayloadWithSchemaId`, or raises ValueError.

Call it inside of `enforce_work_limit`, because a few bytes can stand for billions of nulls.
"""

_Scalars: TypeAlias = "dict[str, Callable[[AvroType, ByteReader], Any]]"
"""The reader for each kind of Avro type that contains no other."""

_ID_END = 5
_GUID_END = 17
SCHEMA_HEADERS = {"key": "__key_schema_id", "value": "__value_schema_id"}


class PayloadWithSchemaId(NamedTuple):
    """Data that names its schema by an id or a GUID."""

    schema: int | str
    data: bytes


def split_schema_id(
    key_or_value: str, data: bytes | None, headers: Iterable[tuple[str, bytes | None]]
) -> PayloadWithSchemaId | None:
    """Return the schema and the data of the `key_or_value` "key" or "value"; None if it names no schema."""
    if data is None:
        return None
    data = (dict(headers).get(SCHEMA_HEADERS[key_or_value]) or b"") + data if headers else data
    if len(data) >= _ID_END and data[0] == 0:
        return PayloadWithSchemaId(int.from_bytes(data[1:_ID_END]), data[_ID_END:])
    if len(data) >= _GUID_END and data[0] == 1:
        return PayloadWithSchemaId(str(UUID(bytes=data[1:_GUID_END])), data[_GUID_END:])
    return None


def drop_schema_header(
    key_or_value: str, headers: Iterable[tuple[str, bytes | None]]
) -> tuple[tuple[str, bytes | None], ...]:
    """Return the headers for a "key" or "value" that has been decoded, or that now begins with a schema's id.

    A deserializer prefers the header, and would read the id as a part of the value.
    """
    return tuple(header for header in headers if header[0] != SCHEMA_HEADERS[key_or_value])


def build_payload_decoder(schema: SchemaWithReferences, *, dates_as_text: bool = False) -> Decoder:
    """Return the decoder of a schema. With `dates_as_text`, an Avro date is "2030-12-31", as input may give it.

    Raises:
        ValueError: the schema is invalid, or a package is missing.
    """
    try:
        read = _build_value_reader(schema, _SCALARS_WITH_DATES if dates_as_text else _AVRO_SCALARS)
    except InvalidSchema as error:
        raise ValueError(f"its schema is invalid: {error}") from None

    def decode(raw: bytes) -> str:
        data = ByteReader(raw)
        try:
            count_toward_work_limit(5 + len(raw) // 100)
            value = read(data)
            if data.read(1):
                raise ValueError("it has bytes after its end")
            return format_json(value)
        except (InvalidSchema, RecursionError):
            problem = "it is nested too deeply, or the records have too many values"
            raise ValueError(problem) from None

    return decode


def _build_value_reader(schema: SchemaWithReferences, scalars: _Scalars) -> Callable[[ByteReader], Any]:
    if schema.schema_type == "JSON":
        return _read_json_value
    if schema.schema_type == "PROTOBUF":
        return _protobuf_reader(schema)
    root = schema.avro_type()
    if root.kind == "bytes":  # Confluent's serializers write such a value without its length
        return lambda data: decode_bytes_or_decimal(root, data.read())

    def read(data: ByteReader) -> Any:
        value = _read_avro_value(root, data, 0, scalars)
        return {"null": None} if value is None and root.kind == "union" else value  # a bare null is a tombstone

    return read


def _read_json_value(data: ByteReader) -> Any:
    text = decode_json_bytes(data.read())
    check_json_nesting(text)
    # JSON has no NaN or Infinity, so they are shown as strings, as for Avro and Protobuf.
    return json.loads(text, parse_float=_number_as_raw_json, parse_constant=str)


def _number_as_raw_json(number: str) -> msgspec.Raw:
    return msgspec.Raw(number.encode())


def _read_avro_value(avro_type: AvroType, data: ByteReader, levels: int, scalars: _Scalars) -> Any:
    """Read a value inside of `levels` others. fastavro could neither count its work nor limit its recursion."""
    count_toward_work_limit(2)
    if avro_type.kind == "union":
        index = data.read_index(len(avro_type.parts))
        value = _read_avro_value(avro_type.parts[index], data, levels, scalars)
        return None if value is None else name_branch_if_needed(avro_type, index, value)
    if avro_type.kind in scalars:
        return scalars[avro_type.kind](avro_type, data)
    check_nesting(levels + 1)
    if avro_type.kind in ("record", "error"):
        return {field.name: _read_avro_value(field.type, data, levels + 1, scalars) for field in avro_type.fields}
    entries = []
    while count := data.read_varint():
        if count < 0:
            data.read_varint()  # the size of the block
        for _ in range(abs(count)):
            key = data.read_exactly(data.read_varint()).decode() if avro_type.kind == "map" else None
            entries.append((key, _read_avro_value(avro_type.parts[0], data, levels + 1, scalars)))
    return dict(entries) if avro_type.kind == "map" else [value for _, value in entries]


def _decode_float(struct_format: str, raw: bytes) -> float | str:
    (value,) = unpack(struct_format, raw)
    if not math.isfinite(value):
        return json.dumps(value)
    if struct_format == "<f" and abs(value) < 1e38:  # 0.1, not 0.10000000149011612
        forms = (float(f"{value:.{digits}g}") for digits in range(6, 10))
        return next(form for form in forms if pack(struct_format, form) == raw)
    return float(value)


def _read_int_or_date(avro_type: AvroType, data: ByteReader) -> int | str:
    number = data.read_varint()
    if avro_type.properties.get("logicalType") == "date":
        with suppress(OverflowError):  # outside of the years 1 to 9999
            return (date(1970, 1, 1) + timedelta(days=number)).isoformat()
    return number


_AVRO_SCALARS: _Scalars = {
    "null": lambda _, __: None,
    "boolean": lambda _, data: data.read_exactly(1) != b"\0",
    "int": lambda _, data: data.read_varint(),
    "long": lambda _, data: data.read_varint(),
    "float": lambda _, data: _decode_float("<f", data.read_exactly(4)),
    "double": lambda _, data: _decode_float("<d", data.read_exactly(8)),
    "bytes": lambda avro_type, data: decode_bytes_or_decimal(avro_type, data.read_exactly(data.read_varint())),
    "string": lambda _, data: data.read_exactly(data.read_varint()).decode(),
    "fixed": lambda avro_type, data: decode_bytes_or_decimal(avro_type, data.read_exactly(avro_type.size)),
    "enum": lambda avro_type, data: avro_type.symbols[data.read_index(len(avro_type.symbols))],
}
_SCALARS_WITH_DATES: _Scalars = {**_AVRO_SCALARS, "int": _read_int_or_date}


class _AnyTypes(NamedTuple):
    """Finds the type in an `Any`. The package limits the nesting of messages, but starts again in each `Any`."""

    pool: Any

    def FindMessageTypeByName(self, name: str) -> Any:  # noqa: N802 - the method of `DescriptorPool`
        """Return the descriptor of a message."""
        check_stack(percent_max=30)
        return self.pool.FindMessageTypeByName(name)


def _protobuf_reader(schema: SchemaWithReferences) -> Callable[[ByteReader], Any]:
    file, pool = schema.protobuf_file()
    messages = FileMessages(file, pool)
    needs_numbers = has_decimals(pool)
    class_of = import_optional("google.protobuf.message_factory").GetMessageClass
    json_format = import_optional("google.protobuf.json_format")
    errors = (import_optional("google.protobuf.message").Error, json_format.Error, TypeError)

    def decode(data: ByteReader) -> Any:
        count_toward_work_limit(30)
        # The data begins with the path of its message in the file; 0 is the first message.
        length = data.read_varint()
        path = tuple(data.read_varint() for _ in range(min(length, LEVELS_MAX))) if length else (0,)
        if (message := messages.by_path.get(path)) is None:
            raise ValueError(f"its schema has no message with the index {list(path)}")
        try:
            parsed = class_of(message.descriptor).FromString(data.read())
            value = json_format.MessageToDict(parsed, preserving_proto_field_name=True, descriptor_pool=_AnyTypes(pool))
        except errors as error:
            raise ValueError(error) from None
        if needs_numbers:
            value = show_decimals_as_numbers(message.descriptor, value)
        return messages.name_if_needed(message, value)

    return decode
