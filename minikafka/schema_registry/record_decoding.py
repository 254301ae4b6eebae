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
from minikafka.schema_registry.schema_limits import count_steps
from minikafka.schema_registry.whole_schema import WholeSchema, decimal_scale, import_optional

if TYPE_CHECKING:
    from minikafka.schema_registry.avro_types import AvroType

Decoder: TypeAlias = Callable[[bytes], str]
"""Returns the JSON text for the data of a `Marked`, or raises ValueError.

Call it inside of `counting_steps`, because a few bytes can stand for billions of nulls.
"""

_JSON = msgspec.json.Encoder(decimal_format="number")
_ID_END = 5
_GUID_END = 17
_HEADERS = {"key": "__key_schema_id", "value": "__value_schema_id"}


class Marked(NamedTuple):
    """Data that names its schema by an id or a GUID."""

    schema: int | str
    data: bytes


def split_schema_id(
    part: str, data: bytes | None, headers: Iterable[tuple[str, bytes | None]]
) -> Marked | None:
    """Return the schema and the data of the `part` "key" or "value"; None if it names no schema."""
    if data is None:
        return None
    data = (dict(headers).get(_HEADERS[part]) or b"") + data if headers else data
    if len(data) >= _ID_END and data[0] == 0:
        return Marked(int.from_bytes(data[1:_ID_END]), data[_ID_END:])
    if len(data) >= _GUID_END and data[0] == 1:
        return Marked(str(UUID(bytes=data[1:_GUID_END])), data[_GUID_END:])
    return None


def decoder_of(schema: WholeSchema) -> Decoder:
    """Return the decoder of a schema.

    Raises:
        ValueError: the schema is invalid, or a package is missing.
    """
    try:
        read = _reader_of(schema)
    except InvalidSchema as error:
        raise ValueError(f"its schema is invalid: {error}") from None

    def decode(raw: bytes) -> str:
        data = _Data(raw)
        try:
            count_steps(5 + len(raw) // 100)
            value = read(data)
            if data.read(1):
                raise ValueError("it has bytes after its end")
            return _JSON.encode(value).decode()
        except (InvalidSchema, RecursionError):
            problem = "it is nested too deeply, or the records have too many values"
            raise ValueError(problem) from None

    return decode


def _reader_of(schema: WholeSchema) -> Callable[[_Data], Any]:
    if schema.schema_type == "JSON":
        return lambda data: json.loads(data.read(), parse_float=_keep_number_text)
    if schema.schema_type == "PROTOBUF":
        return _protobuf_reader(schema)
    root = schema.avro_type()
    if root.kind == "bytes":  # Confluent's serializers write such a value without its length
        return lambda data: _decode_bytes_or_decimal(root, data.read())
    return lambda data: _read_avro_value(root, data)


def _keep_number_text(number: str) -> msgspec.Raw:
    return msgspec.Raw(number.encode())


class _Data(BytesIO):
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

    def read_choice(self, choices: Sequence[Any]) -> Any:
        """Read an index, and return its choice."""
        if not 0 <= (index := self.read_varint()) < len(choices):
            raise ValueError(
                f"it has the index {index}, and its schema has {len(choices)} choices"
            )
        return choices[index]


def _read_avro_value(kind: AvroType, data: _Data) -> Any:
    """Read a value. fastavro could neither count its work nor limit its recursion."""
    count_steps(2)
    if kind.kind in ("record", "error"):
        return {field.name: _read_avro_value(field.type, data) for field in kind.fields}
    if kind.kind == "union":
        return _read_avro_value(data.read_choice(kind.parts), data)
    if kind.kind not in ("array", "map"):
        return _AVRO_SCALARS[kind.kind](kind, data)
    entries = []
    while count := data.read_varint():
        if count < 0:
            data.read_varint()  # the size of the block
        for _ in range(abs(count)):
            key = data.read_exactly(data.read_varint()).decode() if kind.kind == "map" else None
            entries.append((key, _read_avro_value(kind.parts[0], data)))
    return dict(entries) if kind.kind == "map" else [value for _, value in entries]


def _decode_float(code: str, raw: bytes) -> float | str:
    (value,) = unpack(code, raw)
    if not math.isfinite(value):
        return json.dumps(value)
    if code == "<f" and abs(value) < 1e38:  # 0.1, not 0.10000000149011612
        forms = (float(f"{value:.{digits}g}") for digits in range(6, 10))
        return next(form for form in forms if pack(code, form) == raw)
    return float(value)


def _decode_bytes_or_decimal(kind: AvroType, raw: bytes) -> Decimal | str:
    """Return a decimal as a number; other bytes are characters of Latin-1, as in Avro's JSON."""
    scale = decimal_scale(kind)
    if scale is None:
        return raw.decode("latin-1")
    return Decimal(f"{int.from_bytes(raw, signed=True)}e-{scale}")


_AVRO_SCALARS: dict[str, Callable[[AvroType, _Data], Any]] = {
    "null": lambda _, __: None,
    "boolean": lambda _, data: data.read_exactly(1) != b"\0",
    "int": lambda _, data: data.read_varint(),
    "long": lambda _, data: data.read_varint(),
    "float": lambda _, data: _decode_float("<f", data.read_exactly(4)),
    "double": lambda _, data: _decode_float("<d", data.read_exactly(8)),
    "bytes": lambda kind, data: _decode_bytes_or_decimal(
        kind, data.read_exactly(data.read_varint())
    ),
    "string": lambda _, data: data.read_exactly(data.read_varint()).decode(),
    "fixed": lambda kind, data: _decode_bytes_or_decimal(kind, data.read_exactly(kind.size)),
    "enum": lambda kind, data: data.read_choice(kind.symbols),
}


def _protobuf_reader(schema: WholeSchema) -> Callable[[_Data], Any]:
    root, pool = schema.protobuf_file()
    class_of = import_optional("google.protobuf.message_factory").GetMessageClass
    json_format = import_optional("google.protobuf.json_format")
    errors = (import_optional("google.protobuf.message").Error, json_format.Error, TypeError)

    def decode(data: _Data) -> Any:
        count_steps(30)
        # The data begins with the path of its message in the file; 0 is the first message.
        length = data.read_varint()
        descriptor = (
            data.read_choice(root.message_type)
            if length
            else _Data(b"\0").read_choice(root.message_type)
        )
        name = f"{root.package}.{descriptor.name}".lstrip(".")
        for _ in range(length - 1):
            descriptor = data.read_choice(descriptor.nested_type)
            name += f".{descriptor.name}"
        try:
            value = class_of(pool.FindMessageTypeByName(name)).FromString(data.read())
            return json_format.MessageToDict(
                value, preserving_proto_field_name=True, descriptor_pool=pool
            )
        except errors as error:
            raise ValueError(error) from None

    return decode
