"""Registers the Avro, Protobuf and JSON Schema files that options name."""

from pathlib import Path
from typing import Any

lazy from proto_schema_parser import ast

from minikafka.harness.neighbour_schemas import NeighbourSchemas, parse_schema_file
from minikafka.harness.registry_client import InputSchema, RegistryClient
from minikafka.harness.user_files import InvalidInput, read_text
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.built_in_files import BUILT_IN_FILES
from minikafka.schema_registry.record_encoding import Encoder, build_payload_encoder
from minikafka.schema_registry.whole_schema import SchemaWithReferences
lazy from minikafka.schema_registry.protobuf.protobuf_parser import parse_proto

_COMMON_PROTOS = ("google/api/", "google/rpc/")
"""Projects often import these files without keeping them, but a registry needs them as references."""


class SchemaFiles:
    """Registers schema files, so that the registry finds their mistakes before the first run."""

    def __init__(self, registry: RegistryClient, option: str = "--schema") -> None:
        self._registry = registry
        self._option = option
        self._versions: dict[str, int] = {}
        self.registered: list[InputSchema] = []

    async def register_and_build_encoder(
        self, subject: str, path: Path, message: str | None, *, native_json: bool = False
    ) -> tuple[SchemaWithReferences, Encoder]:
        """Register the schema of a subject; return it and its encoder."""
        number = await self._register_file(subject, path)
        schema = await self._registry.fetch_schema_with_references(number)
        assert schema is not None, "it is registered"
        try:
            return schema, build_payload_encoder(schema, message, native_json=native_json)
        except ValueError as error:
            raise InvalidInput(f"{self._option}: {path}: {error}") from error

    async def _register_file(self, subject: str, path: Path) -> int:
        if path.suffix.lower() == ".proto":
            return await self._register_protobuf(subject, path, path.parent)
        text = read_text(path, self._option)
        schema = parse_schema_file(text, path, self._option)
        is_record = isinstance(schema, dict) and schema.get("type") == "record"
        neighbours = NeighbourSchemas(path, self._option)
        if is_record or path.suffix.lower() == ".avsc":
            body = {"schema": neighbours.complete_avro(text), "schemaType": "AVRO"}
        else:
            body = {"schema": neighbours.complete_json_schema(text), "schemaType": "JSON"}
        try:
            return await self._register_schema(subject, body)
        except InvalidInput as error:
            if name := next((name for name in neighbours.missing if name in str(error)), None):
                fix = "put that file at this relative path, or give it this $id and put it into the same folder"
                raise InvalidInput(f"{self._option}: {path} needs {name}, which was not found; {fix}") from error
            raise

    async def _register_schema(self, subject: str, body: dict[str, Any]) -> int:
        number = await self._registry.register_schema(subject, body, self._option)
        self.registered.append(InputSchema(number, subject, body))
        return number

    async def _register_protobuf(self, subject: str, path: Path, root: Path) -> int:
        """Register a file after the files that it imports, which are in its folder or above."""
        text = read_text(path, self._option)
        names = [name for name in _imported_files(text) if name not in BUILT_IN_FILES]
        for name in names:
            if name not in self._versions:
                self._versions[name] = 1  # the registry refuses a cycle
                await self._register_protobuf(name, self._find_import(name, path, root), root)
                body = self.registered[-1].body
                self._versions[name] = await self._registry.fetch_schema_version(name, body)
        references = [{"name": name, "subject": name, "version": self._versions[name]} for name in names]
        body = {"schema": text, "schemaType": "PROTOBUF", "references": references}
        return await self._register_schema(subject, body)

    def _find_import(self, name: str, importer: Path, root: Path) -> Path:
        for folder in (root, *root.absolute().parents):
            if (folder / name).is_file():
                return folder / name
        source = " from the package googleapis-common-protos" if name.startswith(_COMMON_PROTOS) else ""
        raise InvalidInput(
            f"{self._option}: {importer} imports {name}, which was not found; "
            f"copy that file{source} to this path in {root.absolute()} or in a folder above it"
        )


def _imported_files(text: str) -> list[str]:
    """Return the imports of a .proto file; none if it cannot be parsed, which the registry then reports."""
    try:
        return [element.name for element in parse_proto(text).file_elements if isinstance(element, ast.Import)]
    except ImportError, InvalidSchema:
        return []
