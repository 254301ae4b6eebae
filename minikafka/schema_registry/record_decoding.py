"""Turns keys and values that Confluent's serializers wrote into JSON.

Such data has a zero byte, the id of its schema in four bytes, and the encoded value.
"""

from __future__ import annotations

import json
import math
from base64 import b64decode
from collections.abc import Callable, Sequence
from contextlib import closing
from importlib import import_module
from io import BytesIO
from struct import unpack
from typing import TYPE_CHECKING, Any

from minikafka.schema_registry.avro_schema import AvroSchema
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.registry_server import PausingThread
from minikafka.schema_registry.schema_limits import counting_steps, spend
from minikafka.schema_registry.schema_reading import SchemaReader
from minikafka.schema_registry.schema_topic import SchemaCluster, SchemaTopic
from minikafka.schema_registry.subject_names import DEFAULT_CONTEXT

if TYPE_CHECKING:
    from minikafka.schema_registry.avro_types import AvroType
    from minikafka.schema_registry.records import StoredSchema

__all__ = ["RecordDecoder"]


class RecordDecoder:
    """Decodes data with the schemas in the topic `_schemas`. The registry itself need not run."""

    def __init__(self, cluster: SchemaCluster) -> None:
        self._topic = SchemaTopic(cluster)
        self._reader = SchemaReader(self._topic.state)

    async def decoded(self, parts: Sequence[bytes | None]) -> list[dict[str, Any] | None]:
        """Return `schema_id` with `json` or `error` for each part; None if it has no known id.

        Raises:
            RegistryError: the topic is not available.
        """
        async with self._topic.newest_state() as state:
            if self._reader.state is not state:
                self._reader = SchemaReader(state)
            with closing(PausingThread()) as thread:
                return await thread.run(lambda: _decoded(self._reader, parts))


def _decoded(reader: SchemaReader, parts: Sequence[bytes | None]) -> list[Any]:
    decoders: dict[int, Callable[[_Data], Any]] = {}

    def decoded(part: bytes | None) -> dict[str, Any] | None:
        if part is None or len(part) < 5 or part[0] != 0:
            return None
        number = int.from_bytes(part[1:5])
        schemas = reader.state.with_id(DEFAULT_CONTEXT, number)
        if not schemas:
            return None
        try:
            spend(20)
            if number not in decoders:
                decoders[number] = _decoder_of(reader, schemas[0])
            data = _Data(part[5:])
            value = decoders[number](data)
            if data.read(1):
                raise ValueError("it has bytes after its end")
            return {"schema_id": number, "json": json.dumps(value, separators=(",", ":"))}
        except (InvalidSchema, RecursionError):
            problem = (
                "it is nested too deeply, or the records have too many values; fetch fewer"
            )
        except (ValueError, RegistryError) as error:
            problem = str(error)
        return {"schema_id": number, "error": f"cannot decode the data: {problem:.300}"}

    with counting_steps():  # a few bytes can stand for billions of nulls
        return [decoded(each) for each in parts]


def _decoder_of(reader: SchemaReader, schema: StoredSchema) -> Callable[[_Data], Any]:
    parsed = reader.parse(schema)
    if isinstance(parsed, AvroSchema):
        return lambda data: _avro_value(parsed.root, data)
    if schema.schema_type == "JSON":
        return lambda data: json.loads(data.read())
    return _protobuf_decoder(schema.schema, reader.referenced_texts(schema))


class _Data(BytesIO):
    """Encoded data; each method raises ValueError if the data does not fit."""

    def take(self, size: int) -> bytes:
        """Read some bytes."""
        if not 0 <= size < 2**31 or len(found := self.read(size)) < size:
            raise ValueError("it ends too early for its schema")
        return found

    def number(self) -> int:
        """Read a zigzag varint."""
        value = 0
        for shift in range(0, 70, 7):
            (byte,) = self.take(1)
            value |= (byte & 127) << shift
            if byte < 128:
                return (value >> 1) ^ -(value & 1)
        raise ValueError("it has a number of more than 64 bits")

    def one_of(self, choices: Sequence[Any]) -> Any:
        """Read an index, and return its choice."""
        if not 0 <= (index := self.number()) < len(choices):
            raise ValueError(
                f"it has the index {index}, and its schema has {len(choices)} choices"
            )
        return choices[index]


def _avro_value(kind: AvroType, data: _Data) -> Any:
    """Read a value. fastavro could neither count its work nor limit its recursion."""
    spend(2)
    if kind.kind in ("record", "error"):
        return {field.name: _avro_value(field.type, data) for field in kind.fields}
    if kind.kind == "union":
        return _avro_value(data.one_of(kind.parts), data)
    if kind.kind not in ("array", "map"):
        return _AVRO_SCALARS[kind.kind](kind, data)
    entries = []
    while count := data.number():
        if count < 0:
            data.number()  # the size of the block
        for _ in range(abs(count)):
            key = data.take(data.number()).decode() if kind.kind == "map" else None
            entries.append((key, _avro_value(kind.parts[0], data)))
    return dict(entries) if kind.kind == "map" else [value for _, value in entries]


def _float(code: str, raw: bytes) -> float | str:
    (value,) = unpack(code, raw)
    return float(value) if math.isfinite(value) else json.dumps(value)


# Bytes are characters of Latin-1, as in Avro's own JSON.
_AVRO_SCALARS: dict[str, Callable[[AvroType, _Data], Any]] = {
    "null": lambda _, __: None,
    "boolean": lambda _, data: data.take(1) != b"\0",
    "int": lambda _, data: data.number(),
    "long": lambda _, data: data.number(),
    "float": lambda _, data: _float("<f", data.take(4)),
    "double": lambda _, data: _float("<d", data.take(8)),
    "bytes": lambda _, data: data.take(data.number()).decode("latin-1"),
    "string": lambda _, data: data.take(data.number()).decode(),
    "fixed": lambda kind, data: data.take(kind.size).decode("latin-1"),
    "enum": lambda kind, data: data.one_of(kind.symbols),
}


def _protobuf_decoder(text: str, references: dict[str, str]) -> Callable[[_Data], Any]:
    from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message
    from google.protobuf.message_factory import GetMessageClass

    from minikafka.schema_registry.protobuf_schema import parse_protobuf_schema

    pool, added = descriptor_pool.DescriptorPool(), {}

    def add(name: str, source: str | None) -> Any:
        """Add a file after its imports; one without a source is a file of Google or Confluent."""
        if source is None:
            raw = _shipped_descriptor(name)
        else:
            parsed = parse_protobuf_schema(source, references, is_new=False)
            raw = b64decode(parsed.text_in("serialized"))
        file = added[name] = descriptor_pb2.FileDescriptorProto.FromString(raw)
        file.name = name
        for other in file.dependency:
            if other not in added:
                add(other, references.get(other))
        try:
            pool.Add(file)
        except TypeError as error:
            raise ValueError(f"the package protobuf refuses its schema: {error}") from None
        return file

    root = add("the schema", text)

    def decode(data: _Data) -> Any:
        # The data begins with the path of its message in the file; 0 is the first message.
        length = data.number()
        found = (
            data.one_of(root.message_type) if length else _Data(b"\0").one_of(root.message_type)
        )
        name = f"{root.package}.{found.name}".lstrip(".")
        for _ in range(length - 1):
            found = data.one_of(found.nested_type)
            name += f".{found.name}"
        try:
            value = GetMessageClass(pool.FindMessageTypeByName(name)).FromString(data.read())
            return json_format.MessageToDict(
                value, preserving_proto_field_name=True, descriptor_pool=pool
            )
        except (message.Error, json_format.Error, TypeError) as error:
            raise ValueError(error) from None

    return decode


def _shipped_descriptor(name: str) -> bytes:
    """Return the descriptor of an installed file, or an empty one, which suffices for options."""
    module = name.removesuffix(".proto").replace("/", ".") + "_pb2"
    try:
        found: bytes = import_module(module).DESCRIPTOR.serialized_pb
    except ImportError:
        return b""
    return found
