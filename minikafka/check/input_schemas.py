"""Encodes input records with Avro, Protobuf or JSON Schema, as Confluent's serializers do."""

from __future__ import annotations

import base64
import io
import json
import re
from collections.abc import Callable, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, TypeAlias

from msgspec.structs import replace

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.input_records import CheckInput, InputRecord, InputSchema, with_topic
from minikafka.check.registry_client import RegistryClient, framed, schema_id
from minikafka.check.user_files import read_text
from minikafka.cluster.cluster import AsyncCluster

__all__ = ["encoded_input"]

Encoder: TypeAlias = Callable[[Any], bytes]
"""Returns the bytes for the JSON value of a record."""

_IMPORT = re.compile(r'^\s*import\s+(?:public\s+)?"([^"]+)"', re.MULTILINE)
_WELL_KNOWN = ("google/protobuf/", "google/type/", "confluent/")
"""The registry has these files."""
_MESSAGE = re.compile(r"(.+\.proto):([\w.]+)", re.IGNORECASE)
_SHOWN_MAX = 80


async def encoded_input(options: CheckOptions, plain: CheckInput) -> CheckInput:
    """Return the input with the schemas of `--schema`, and with values that they encode.

    Raises:
        CheckImpossible: a schema is invalid, or a value does not fit it.
    """
    if not options.schema:
        return plain
    given = dict(with_topic(text, plain.topics, "--schema") for text in options.schema)
    async with AsyncCluster(1, schema_registry=True) as cluster:
        schemas = _Schemas(RegistryClient(cluster.schema_registry_url))
        encoders = {}
        for topic in plain.topics:
            name = given.get(topic, given.get(None))
            if name is not None:
                found = _MESSAGE.fullmatch(name.strip())
                path = options.path(found[1] if found else name)
                encoders[topic] = await schemas.add(topic, path, found[2] if found else None)
    return CheckInput(
        plain.topics,
        [_encoded(each, encoders) for each in plain.records],
        [_encoded(each, encoders) for each in plain.spare],
        schemas.registered,
    )


def _encoded(record: InputRecord, encoders: Mapping[str, tuple[int, Encoder]]) -> InputRecord:
    if record.topic not in encoders or record.value is None:
        return record
    number, encode = encoders[record.topic]
    if schema_id(record.value) is not None:  # consumed from a real topic
        return replace(record, value=framed(number, record.value[5:]))
    text = record.value.decode(errors="replace")
    shown = text if len(text) <= _SHOWN_MAX else text[:_SHOWN_MAX] + "…"
    try:
        value = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise CheckImpossible(
            f"--schema needs JSON as --input, and {shown} is no JSON ({error}); "
            'write for example --input \'{"id": "{id}", "cents": {n}}\''
        ) from error
    try:
        return replace(record, value=framed(number, encode(value)))
    except Exception as error:  # each library has errors of its own
        why = str(getattr(error, "message", error)).strip().partition("\n")[0]
        raise CheckImpossible(
            f"the input {shown} does not fit the schema of {record.topic} ({why}): "
            "give --input a template with the fields of the schema"
        ) from error


def _library(name: str) -> Any:
    try:
        return import_module(name)
    except ImportError as error:
        message = f"--schema needs {name}; run: pip install 'minikafka[schemas]'"
        raise CheckImpossible(message) from error


class _Schemas:
    """Registers schema files, so that the registry finds their mistakes before the first run."""

    def __init__(self, registry: RegistryClient) -> None:
        self._registry = registry
        self._imported: dict[str, int | None] = {}
        self.registered: list[InputSchema] = []

    async def add(self, topic: str, path: Path, message: str | None) -> tuple[int, Encoder]:
        """Register the schema of a topic's values; return its id and its encoder."""
        subject, text = f"{topic}-value", read_text(path, "--schema")
        if path.suffix.lower() == ".proto":
            _library("google.protobuf")
            number = await self._add_protobuf(subject, path, path.parent)
            return number, await self._protobuf_encoder(number, path, message)
        try:
            schema = json.loads(text)
        except (ValueError, RecursionError) as error:
            raise CheckImpossible(
                f"--schema: {path} is no JSON ({error}): name an .avsc, .proto or JSON Schema file"
            ) from error
        is_record = isinstance(schema, dict) and schema.get("type") == "record"
        is_avro = is_record or path.suffix.lower() == ".avsc"
        body = {"schema": text, "schemaType": "AVRO" if is_avro else "JSON"}
        number = await self._register(subject, body)
        return number, _avro_encoder(schema) if is_avro else _json_encoder(schema)

    async def _register(self, subject: str, body: dict[str, Any]) -> int:
        number = await self._registry.register(subject, body)
        self.registered.append(InputSchema(number, subject, body))
        return number

    async def _add_protobuf(self, subject: str, path: Path, root: Path) -> int:
        """Register a file after the files that it imports, which are in its folder or above."""
        text = read_text(path, "--schema")
        names = [name for name in _IMPORT.findall(text) if not name.startswith(_WELL_KNOWN)]
        for name in names:
            if name not in self._imported:
                self._imported[name] = None  # the registry refuses a cycle
                places = [folder / name for folder in (root, *root.parents)]
                file = next((each for each in places if each.is_file()), places[0])
                self._imported[name] = await self._add_protobuf(name, file, root)
        references = [{"name": name, "subject": name, "version": 1} for name in names]
        body = {"schema": text, "schemaType": "PROTOBUF", "references": references}
        return await self._register(subject, body)

    async def _protobuf_encoder(self, number: int, path: Path, message: str | None) -> Encoder:
        pool = _library("google.protobuf.descriptor_pool").DescriptorPool()
        file = await self._add_descriptor(pool, number, f"{number}/{path.name}")
        names = [each.name for each in file.message_type]
        name = (message or next(iter(names), "")).rpartition(".")[2]
        if name not in names:
            known = ", ".join(names) or "none"
            raise CheckImpossible(
                f"--schema: {path} has no message {name}; its messages: {known}"
            )
        described = pool.FindMessageTypeByName(f"{file.package}.{name}".lstrip("."))
        made = _library("google.protobuf.message_factory").GetMessageClass(described)
        parse = _library("google.protobuf.json_format").ParseDict
        # The path of the message in its file, in zigzag varints. [0] is written as one zero.
        index = names.index(name) * 2
        varint = bytes([index] if index < 128 else [index & 127 | 128, index >> 7])
        prefix = b"\2" + varint if index else b"\0"
        return lambda value: prefix + bytes(parse(value, made()).SerializeToString())

    async def _add_descriptor(self, pool: Any, number: int | None, name: str) -> Any:
        """Add a registered or well-known file to the pool, after those that it imports."""
        if number is None:
            module = name.removesuffix(".proto").replace("/", ".") + "_pb2"
            home = "confluent_kafka.schema_registry." if name.startswith("confluent/") else ""
            try:
                data = import_module(home + module).DESCRIPTOR.serialized_pb
            except ImportError:
                data = b""  # most files need it only for options
        else:
            found = await self._registry.schema(number, serialized=True)
            assert found is not None, "it is registered"
            data = base64.b64decode(found["schema"])
        file = _library("google.protobuf.descriptor_pb2").FileDescriptorProto.FromString(data)
        file.name = name
        for other in file.dependency:
            try:
                pool.FindFileByName(other)
            except KeyError:
                await self._add_descriptor(pool, self._imported.get(other), other)
        try:
            pool.Add(file)
        except TypeError as error:
            raise CheckImpossible(
                f"--schema cannot encode with {name} ({error}): write the input with --feed"
            ) from error
        return file


def _avro_encoder(schema: Any) -> Encoder:
    fastavro = _library("fastavro")
    parsed = fastavro.parse_schema(schema)

    def encode(value: Any) -> bytes:
        if not fastavro.validate(value, parsed, raise_errors=False):
            # Avro's own JSON encoding names the branch of each union, and has bytes as text.
            try:
                value = next(iter(fastavro.json_reader(io.StringIO(json.dumps(value)), parsed)))
            except Exception:  # noqa: BLE001 - the next line has the clearer error
                fastavro.validate(value, parsed)
        data = io.BytesIO()
        fastavro.schemaless_writer(data, parsed, value, strict_allow_default=True)
        return data.getvalue()

    return encode


def _json_encoder(schema: Any) -> Encoder:
    validators = _library("jsonschema.validators")
    # With an empty registry, the validator downloads no reference.
    validator = validators.validator_for(schema)(
        schema, registry=_library("referencing").Registry()
    )

    def encode(value: Any) -> bytes:
        validator.validate(value)
        return json.dumps(value, ensure_ascii=False).encode()

    return encode
