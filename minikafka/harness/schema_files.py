"""Registers the Avro, Protobuf and JSON Schema files that options name."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from minikafka.harness.registry_client import InputSchema, RegistryClient
from minikafka.harness.user_files import InvalidInput, read_text
from minikafka.schema_registry.avro.avro_types import strip_comments
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.record_encoding import Encoder, build_payload_encoder
from minikafka.schema_registry.whole_schema import WELL_KNOWN


class SchemaFiles:
    """Registers schema files, so that the registry finds their mistakes before the first run."""

    def __init__(self, registry: RegistryClient, option: str = "--schema") -> None:
        self._registry = registry
        self._option = option
        self._versions: dict[str, int] = {}
        self.registered: list[InputSchema] = []

    async def register_and_build_encoder(
        self, subject: str, path: Path, message: str | None, *, native_json: bool = False
    ) -> tuple[int, Encoder]:
        """Register the schema of a subject; return its id and its encoder."""
        number = await self._register_file(subject, path)
        schema = await self._registry.fetch_schema_with_references(number)
        assert schema is not None, "it is registered"
        try:
            return number, build_payload_encoder(schema, message, native_json=native_json)
        except ValueError as error:
            raise InvalidInput(f"{self._option}: {path}: {error}") from error

    async def _register_file(self, subject: str, path: Path) -> int:
        if path.suffix.lower() == ".proto":
            return await self._register_protobuf(subject, path, path.parent)
        text = read_text(path, self._option)
        try:
            schema = json.loads(strip_comments(text))
        except (InvalidSchema, ValueError, RecursionError) as error:
            raise InvalidInput(
                f"{self._option}: {path} is not valid JSON ({error}): name an .avsc, .proto or JSON Schema file"
            ) from error
        is_record = isinstance(schema, dict) and schema.get("type") == "record"
        is_avro = is_record or path.suffix.lower() == ".avsc"
        body = {"schema": text, "schemaType": "AVRO" if is_avro else "JSON"}
        return await self._register_schema(subject, body)

    async def _register_schema(self, subject: str, body: dict[str, Any]) -> int:
        number = await self._registry.register_schema(subject, body, self._option)
        self.registered.append(InputSchema(number, subject, body))
        return number

    async def _register_protobuf(self, subject: str, path: Path, root: Path) -> int:
        """Register a file after the files that it imports, which are in its folder or above."""
        text = read_text(path, self._option)
        names = [name for name in _imported_files(text) if not name.startswith(WELL_KNOWN)]
        for name in names:
            if name not in self._versions:
                self._versions[name] = 1  # the registry refuses a cycle
                candidates = [folder / name for folder in (root, *root.parents)]
                file = next((candidate for candidate in candidates if candidate.is_file()), candidates[0])
                await self._register_protobuf(name, file, root)
                body = self.registered[-1].body
                self._versions[name] = await self._registry.fetch_schema_version(name, body)
        references = [{"name": name, "subject": name, "version": self._versions[name]} for name in names]
        body = {"schema": text, "schemaType": "PROTOBUF", "references": references}
        return await self._register_schema(subject, body)


def _imported_files(text: str) -> list[str]:
    """Return the imports of a .proto file; none if it cannot be parsed, which the registry then reports."""
    try:
        from proto_schema_parser.ast import Import

        from minikafka.schema_registry.protobuf.protobuf_parser import parse_proto

        return [element.name for element in parse_proto(text).file_elements if isinstance(element, Import)]
    except (ImportError, InvalidSchema):
        return []
