"""Turns keys and values that Confluent's serializers wrote into JSON.

Such data has a zero byte, the id of its schema in four bytes, and the encoded value. Or a header of
the record has the byte 1 and the GUID of the schema.

The JSON is in the default form of `record_encoding`, which encodes it as the same value again.
"""

import json
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any, NamedTuple, TypeAlias
from uuid import UUID

import msgspec

from minikafka.schema_registry.avro.avro_reading import AvroReader
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_messages import FileMessages
from minikafka.schema_registry.protobuf.protobuf_values import has_decimals, show_decimals_as_numbers
from minikafka.schema_registry.record_values import (
    ByteReader,
    check_json_nesting,
    check_stack,
    decode_json_bytes,
    format_json,
)
from minikafka.schema_registry.schema_limits import LEVELS_MAX, count_toward_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, import_optional

Decoder: TypeAlias = Callable[[bytes], str]
"""Returns the JSON text for the data of a `PayloadWithSchemaId`, or raises ValueError.

Call it inside of `enforce_work_limit`, because a few bytes can stand for billions of nulls.
"""

_ID_END = 5
_GUID_END = 17
SCHEMA_HEADERS = {"key": "__key_schema_id", "value": "__value_schema_id"}


class PayloadWithSchemaId(msgspec.Struct, frozen=True, gc=False):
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
        read = _build_value_reader(schema, dates_as_text=dates_as_text)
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
        except InvalidSchema, RecursionError:
            problem = "it is nested too deeply, or the records have too many values"
            raise ValueError(problem) from None

    return decode


def _build_value_reader(schema: SchemaWithReferences, *, dates_as_text: bool) -> Callable[[ByteReader], Any]:
    if schema.schema_type == "JSON":
        return _read_json_value
    if schema.schema_type == "PROTOBUF":
        return _protobuf_reader(schema)
    return AvroReader(schema.avro_type(), dates_as_text=dates_as_text).read


def _read_json_value(data: ByteReader) -> Any:
    text = decode_json_bytes(data.read())
    check_json_nesting(text)
    return _parse_json_keeping_digits(text)


# JSON has no NaN or Infinity, so they are shown as strings, as for Avro and Protobuf.
_parse_json_keeping_digits = json.JSONDecoder(
    parse_float=lambda number: msgspec.Raw(number.encode()), parse_constant=str
).decode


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
    class_of = cache(import_optional("google.protobuf.message_factory").GetMessageClass)
    any_types = _AnyTypes(pool)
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
            value = json_format.MessageToDict(parsed, preserving_proto_field_name=True, descriptor_pool=any_types)
        except errors as error:
            raise ValueError(error) from None
        if needs_numbers:
            value = show_decimals_as_numbers(message.descriptor, value)
        return messages.name_if_needed(message, value)

    return decode
