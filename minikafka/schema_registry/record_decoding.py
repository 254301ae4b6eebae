"""Turns keys and values that Confluent's serializers wrote into JSON.

Such data has a zero byte, the id of its schema in four bytes, and the encoded value. Or a header of
the record has the byte 1 and the GUID of the schema.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterable, Sequence
from decimal import Decimal
from io import BytesIO
from struct import pack, unpack
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias
from uuid import UUID

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.record_values import check_json_nesting, check_nesting, check_stack, decode_json_bytes
from minikafka.schema_registry.schema_limits import count_toward_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, decimal_scale, import_optional

if TYPE_CHECKING:
    from minikafka.schema_registry.avro.avro_types import AvroType

Decoder: TypeAlias = Callable[[bytes], str]
"""Returns the JSON text for the data of a `PayloadWithSchemaId`, or raises ValueError.

Call it inside of `enforce_work_limit`, because a few bytes can stand for billions of nulls.
"""

_JSON = msgspec.json.Encoder(decimal_format="number")
_ID_END = 5
_GUID_END = 17
_HEADERS = {"key": "__key_schema_id", "value": "__value_schema_id"}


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
    data = (dict(headers).get(_HEADERS[key_or_value]) or b"") + data if headers else data
    if len(data) >= _ID_END and data[0] == 0:
        return PayloadWithSchemaId(int.from_bytes(data[1:_ID_END]), data[_ID_END:])
    if len(data) >= _GUID_END and data[0] == 1:
        return PayloadWithSchemaId(str(UUID(bytes=data[1:_GUID_END])), data[_GUID_END:])
    return None


def build_payload_decoder(schema: SchemaWithReferences) -> Decoder:
    """Return the decoder of a schema.

    Raises:
        ValueError: the schema is invalid, or a package is missing.
    """
    try:
        read = _build_value_reader(schema)
    except InvalidSchema as error:
        raise ValueError(f"its schema is invalid: {error}") from None

    def decode(raw: bytes) -> str:
        data = _ByteReader(raw)
        try:
            count_toward_work_limit(5 + len(raw) // 100)
            value = read(data)
            if data.read(1):
                raise ValueError("it has bytes after its end")
            return _JSON.encode(value).decode()
        except (InvalidSchema, RecursionError):
            problem = "it is nested too deeply, or the records have too many values"
            raise ValueError(problem) from None

    return decode


def _build_value_reader(schema: SchemaWithReferences) -> Callable[[_ByteReader], Any]:
    if schema.schema_type == "JSON":
        return _read_json_value
    if schema.schema_type == "PROTOBUF":
        return _protobuf_reader(schema)
    root = schema.avro_type()
    if root.kind == "bytes":  # Confluent's serializers write such a value without its length
        return lambda data: _decode_bytes_or_decimal(root, data.read())
    return lambda data: _read_avro_value(root, data, 0)


def _read_json_value(data: _ByteReader) -> Any:
    text = decode_json_bytes(data.read())
    check_json_nesting(text)
    # JSON has no NaN or Infinity, so they are shown as strings, as for Avro and Protobuf.
    return json.loads(text, parse_float=_number_as_raw_json, parse_constant=str)


def _number_as_raw_json(number: str) -> msgspec.Raw:
    return msgspec.Raw(number.encode())


class _ByteReader(BytesIO):
    """Encoded data; each method raises ValueError if the data does not fit."""

    def read_exactly(self, size: int) -> bytes:
        """Read some bytes."""
        if not 0 <= size < 2**31 or len(data := self.read(size)) < size:
            raise ValueError("it ends too early for its schema")
        return data

    def read_varint(self) -> int:
        """Read a zigzag varint."""
        value = 0
        for shift in range(0, 70, 7):
            (byte,) = self.read_exactly(1)
            value |= (byte & 127) << shift
            if byte < 128:
                return (value >> 1) ^ -(value & 1)
        raise ValueError("it has a number of more than 64 bits")

    def read_index_and_select(self, choices: Sequence[Any]) -> Any:
        """Read an index, and return its choice."""
        if not 0 <= (index := self.read_varint()) < len(choices):
            raise ValueError(f"it has the index {index}, and its schema has {len(choices)} choices")
        return choices[index]


def _read_avro_value(avro_type: AvroType, data: _ByteReader, levels: int) -> Any:
    """Read a value inside of `levels` others. fastavro could neither count its work nor limit its recursion."""
    count_toward_work_limit(2)
    if avro_type.kind == "union":
        return _read_avro_value(data.read_index_and_select(avro_type.parts), data, levels)
    if avro_type.kind in _AVRO_SCALARS:
        return _AVRO_SCALARS[avro_type.kind](avro_type, data)
    check_nesting(levels + 1)
    if avro_type.kind in ("record", "error"):
        return {field.name: _read_avro_value(field.type, data, levels + 1) for field in avro_type.fields}
    entries = []
    while count := data.read_varint():
        if count < 0:
            data.read_varint()  # the size of the block
        for _ in range(abs(count)):
            key = data.read_exactly(data.read_varint()).decode() if avro_type.kind == "map" else None
            entries.append((key, _read_avro_value(avro_type.parts[0], data, levels + 1)))
    return dict(entries) if avro_type.kind == "map" else [value for _, value in entries]


def _decode_float(struct_format: str, raw: bytes) -> float | str:
    (value,) = unpack(struct_format, raw)
    if not math.isfinite(value):
        return json.dumps(value)
    if struct_format == "<f" and abs(value) < 1e38:  # 0.1, not 0.10000000149011612
        forms = (float(f"{value:.{digits}g}") for digits in range(6, 10))
        return next(form for form in forms if pack(struct_format, form) == raw)
    return float(value)


def _decode_bytes_or_decimal(avro_type: AvroType, raw: bytes) -> Decimal | str:
    """Return a decimal as a number; other bytes are characters of Latin-1, as in Avro's JSON."""
    scale = decimal_scale(avro_type)
    if scale is None:
        return raw.decode("latin-1")
    return Decimal(f"{int.from_bytes(raw, signed=True)}e-{scale}")


_AVRO_SCALARS: dict[str, Callable[[AvroType, _ByteReader], Any]] = {
    "null": lambda _, __: None,
    "boolean": lambda _, data: data.read_exactly(1) != b"\0",
    "int": lambda _, data: data.read_varint(),
    "long": lambda _, data: data.read_varint(),
    "float": lambda _, data: _decode_float("<f", data.read_exactly(4)),
    "double": lambda _, data: _decode_float("<d", data.read_exactly(8)),
    "bytes": lambda avro_type, data: _decode_bytes_or_decimal(avro_type, data.read_exactly(data.read_varint())),
    "string": lambda _, data: data.read_exactly(data.read_varint()).decode(),
    "fixed": lambda avro_type, data: _decode_bytes_or_decimal(avro_type, data.read_exactly(avro_type.size)),
    "enum": lambda avro_type, data: data.read_index_and_select(avro_type.symbols),
}


class _AnyTypes(NamedTuple):
    """Finds the type in an `Any`. The package limits the nesting of messages, but starts again in each `Any`."""

    pool: Any

    def FindMessageTypeByName(self, name: str) -> Any:  # noqa: N802 - the method of `DescriptorPool`
        """Return the descriptor of a message."""
        check_stack(percent_max=30)
        return self.pool.FindMessageTypeByName(name)


def _protobuf_reader(schema: SchemaWithReferences) -> Callable[[_ByteReader], Any]:
    root, pool = schema.protobuf_file()
    class_of = import_optional("google.protobuf.message_factory").GetMessageClass
    json_format = import_optional("google.protobuf.json_format")
    errors = (import_optional("google.protobuf.message").Error, json_format.Error, TypeError)

    def decode(data: _ByteReader) -> Any:
        count_toward_work_limit(30)
        # The data begins with the path of its message in the file; 0 is the first message.
        length = data.read_varint()
        descriptor = (
            data.read_index_and_select(root.message_type)
            if length
            else _ByteReader(b"\0").read_index_and_select(root.message_type)
        )
        name = f"{root.package}.{descriptor.name}".lstrip(".")
        for _ in range(length - 1):
            descriptor = data.read_index_and_select(descriptor.nested_type)
            name += f".{descriptor.name}"
        try:
            value = class_of(pool.FindMessageTypeByName(name)).FromString(data.read())
            return json_format.MessageToDict(value, preserving_proto_field_name=True, descriptor_pool=_AnyTypes(pool))
        except errors as error:
            raise ValueError(error) from None

    return decode
