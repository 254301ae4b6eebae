"""Encodes input records with Avro, Protobuf or JSON Schema, as Confluent's serializers do."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions
from minikafka.check.input_records import CheckInput, InputRecord, InputSchema, with_topic
from minikafka.check.registry_client import RegistryClient, schema_id
from minikafka.check.user_files import read_text
from minikafka.cluster.cluster import AsyncCluster
from minikafka.schema_registry.record_encoding import (
    Encoder,
    Misfit,
    NoJson,
    add_schema_id,
    encoder_of,
)
from minikafka.schema_registry.whole_schema import WELL_KNOWN

_IMPORT = re.compile(r'^\s*import\s+(?:public\s+)?"([^"]+)"', re.MULTILINE)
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
        schemas = SchemaFiles(RegistryClient(cluster.schema_registry_url))
        encoders = {}
        for topic in plain.topics:
            name = given.get(topic, given.get(None))
            if name is not None:
                found = _MESSAGE.fullmatch(name.strip())
                path = options.path(found[1] if found else name)
                message = found[2] if found else None
                encoders[topic] = await schemas.encoder(f"{topic}-value", path, message)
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
        return replace(record, value=add_schema_id(number, record.value[5:]))
    text = record.value.decode(errors="replace")
    shown = text if len(text) <= _SHOWN_MAX else text[:_SHOWN_MAX] + "…"
    try:
        return replace(record, value=encode(text))
    except NoJson as error:
        raise CheckImpossible(
            f"--schema needs JSON as --input, and {shown} is no JSON ({error}); "
            'write for example --input \'{"id": "{id}", "cents": {n}}\''
        ) from error
    except Misfit as error:
        raise CheckImpossible(
            f"the input {shown} does not fit the schema of {record.topic} ({error}): "
            "give --input a template with the fields of the schema"
        ) from error


class SchemaFiles:
    """Registers schema files, so that the registry finds their mistakes before the first run."""

    def __init__(self, registry: RegistryClient, option: str = "--schema") -> None:
        self._registry = registry
        self._option = option
        self._versions: dict[str, int] = {}
        self.registered: list[InputSchema] = []

    async def encoder(
        self, subject: str, path: Path, message: str | None
    ) -> tuple[int, Encoder]:
        """Register the schema of a subject; return its id and its encoder."""
        number = await self._add(subject, path)
        schema = await self._registry.whole_schema(number)
        assert schema is not None, "it is registered"
        try:
            return number, encoder_of(schema, message)
        except ValueError as error:
            raise CheckImpossible(f"{self._option}: {path}: {error}") from error

    async def _add(self, subject: str, path: Path) -> int:
        if path.suffix.lower() == ".proto":
            return await self._add_protobuf(subject, path, path.parent)
        text = read_text(path, self._option)
        try:
            schema = json.loads(text)
        except (ValueError, RecursionError) as error:
            raise CheckImpossible(
                f"{self._option}: {path} is no JSON ({error}): name an .avsc, .proto or JSON Schema file"
            ) from error
        is_record = isinstance(schema, dict) and schema.get("type") == "record"
        is_avro = is_record or path.suffix.lower() == ".avsc"
        body = {"schema": text, "schemaType": "AVRO" if is_avro else "JSON"}
        return await self._register(subject, body)

    async def _register(self, subject: str, body: dict[str, Any]) -> int:
        number = await self._registry.register(subject, body, self._option)
        self.registered.append(InputSchema(number, subject, body))
        return number

    async def _add_protobuf(self, subject: str, path: Path, root: Path) -> int:
        """Register a file after the files that it imports, which are in its folder or above."""
        text = read_text(path, self._option)
        names = [name for name in _IMPORT.findall(text) if not name.startswith(WELL_KNOWN)]
        for name in names:
            if name not in self._versions:
                self._versions[name] = 1  # the registry refuses a cycle
                places = [folder / name for folder in (root, *root.parents)]
                file = next((each for each in places if each.is_file()), places[0])
                await self._add_protobuf(name, file, root)
                body = self.registered[-1].body
                self._versions[name] = await self._registry.version_of(name, body)
        references = [
            {"name": name, "subject": name, "version": self._versions[name]} for name in names
        ]
        body = {"schema": text, "schemaType": "PROTOBUF", "references": references}
        return await self._register(subject, body)
