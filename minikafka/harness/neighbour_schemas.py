"""Completes an Avro or JSON Schema file with the types that it takes from other files.

The result is one schema, as Avro's code generators build it, so every client can read it.
"""

import posixpath
from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from minikafka.harness.user_files import InvalidInput, read_text
from minikafka.schema_registry.avro.avro_schema import format_avro_schema
from minikafka.schema_registry.avro.avro_types import list_definitions, parse_avro, strip_comments
from minikafka.schema_registry.json.json_bundle import FileReference, SchemaFile, bundle_json_schema
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.record_values import format_json, parse_exact_json

_NEIGHBOUR_BYTES_MAX = 1 << 20
"""The registry refuses a larger schema, so such a file is data."""


def parse_schema_file(text: str, path: Path, option: str) -> Any:
    """Return the JSON of a file, or raise `InvalidInput`."""
    try:
        return parse_exact_json(strip_comments(text))
    except (ValueError, RecursionError) as error:
        message = f"{option}: {path} is not valid JSON ({error}): name an .avsc, .proto or JSON Schema file"
        raise InvalidInput(message) from error


class NeighbourSchemas:
    """The files that a schema file can use. Its methods raise `InvalidInput`.

    Attributes:
        missing: the names in `$ref` for which there is no file.
    """

    def __init__(self, path: Path, option: str) -> None:
        self._path = path
        self._option = option
        self._unreadable: list[str] = []
        self._files: dict[Path, SchemaFile] = {}
        self._paths: dict[str, Path] = {}
        self.missing: list[str] = []

    def complete_avro(self, text: str) -> str:
        """Return the text of a schema with the definitions of all its types."""
        used: list[str] = []

        def find_definition(names: Sequence[str]) -> list[str]:
            files = self._find_avro_files(names)
            used.extend(path.name for path, _ in files)
            return [text for _, text in files]

        try:
            root = parse_avro(text, {}, is_new=True, find_definition=find_definition)
            return format_avro_schema(root) if used else text
        except InvalidSchema as error:
            if not used:
                return text  # the registry judges a schema that is complete
            raise InvalidInput(
                f"{self._option}: {self._path}, with the types of {', '.join(used):.300}: {error}"
            ) from None

    def complete_json_schema(self, text: str) -> str:
        """Return the text of a schema with the files that its `$ref` name."""
        try:
            bundle = bundle_json_schema(self._load(self._path, text), self._find_json_file)
        except InvalidInput:
            raise  # its message names the file
        except ValueError as error:
            raise InvalidInput(f"{self._option}: {self._path}: {error}") from None
        return text if bundle is None else format_json(bundle)

    def _read_neighbours(self, *suffixes: str) -> dict[Path, str]:
        texts = {}
        for path in sorted(self._path.parent.glob("*")):
            if path.suffix.lower() in suffixes and path != self._path:
                with suppress(InvalidInput, OSError):  # a file that the schema does not need may be anything
                    if path.is_file() and path.stat().st_size <= _NEIGHBOUR_BYTES_MAX:
                        texts[path] = read_text(path, self._option)
        return texts

    @cached_property
    def _avro_files(self) -> dict[tuple[str, bool], list[tuple[Path, str]]]:
        """The files that define each name, either as their main type or inside of it."""
        files: dict[tuple[str, bool], list[tuple[Path, str]]] = {}
        for path, text in self._read_neighbours(".avsc", self._path.suffix.lower()).items():
            try:
                for name_and_level in list_definitions(text).items():
                    files.setdefault(name_and_level, []).append((path, text))
            except InvalidSchema as error:
                self._unreadable.append(f"{path.name} is invalid: {error}")
        return files

    def _find_avro_files(self, names: Sequence[str]) -> list[tuple[Path, str]]:
        keys = [(name, is_main) for name in names for is_main in (True, False)]
        if (key := next((key for key in keys if key in self._avro_files), None)) is None:
            note = f" ({self._unreadable[0]})" if self._unreadable else ""
            raise InvalidInput(
                f"{self._option}: {self._path} needs the type {names[0]}, which no file in its folder defines{note}; "
                "put the type into the file, or its .avsc file into that folder"
            )
        return self._avro_files[key]

    def _load(self, path: Path, text: str | None = None) -> SchemaFile:
        real = path.resolve()
        if real not in self._files:
            root = parse_schema_file(text or read_text(path, self._option), path, self._option)
            self._files[real] = SchemaFile(real.as_uri(), root)
            self._paths[real.as_uri()] = real
        return self._files[real]

    @cached_property
    def _json_files_by_id(self) -> dict[str, list[Path]]:
        paths: dict[str, list[Path]] = {}
        main_text = read_text(self._path, self._option)
        for path, text in {self._path: main_text, **self._read_neighbours(".json")}.items():
            with suppress(InvalidInput):
                if isinstance(root := parse_schema_file(text, path, self._option), dict):
                    paths.setdefault(str(root.get("$id", root.get("id"))).removesuffix("#"), []).append(path)
        return paths

    def _find_json_file(self, reference: FileReference) -> SchemaFile | None:
        """Return the file at the path that a reference implies, or else the neighbour with that `$id`."""
        target, base = urlsplit(reference.uri), urlsplit(reference.base)
        relative = None
        if reference.name.startswith("file:") and not reference.name.startswith("file:///"):
            relative = reference.name.removeprefix("file:").removeprefix("//")  # not a valid URI, but in use
        elif not (urlsplit(reference.name).scheme or reference.name.startswith("/")):
            relative = reference.name
        elif target[:2] == base[:2] and target.path.startswith("/"):  # the folders mirror the URLs
            relative = posixpath.relpath(target.path, posixpath.dirname(base.path) or "/")
        if relative and (path := self._paths[reference.file_uri].parent / unquote(relative)).is_file():
            return self._load(path)
        by_id = self._json_files_by_id
        paths = by_id.get(reference.uri) or by_id.get(reference.name, [])
        if len(paths) > 1:
            raise InvalidInput(f"{self._option}: {paths[0]} and {paths[1]} have the same $id; change one of them")
        if not paths:
            self.missing.append(reference.name)
        return self._load(paths[0]) if paths else None
