"""Joins a JSON Schema and the files that it refers to into one schema.

The registry's references cannot form a cycle, and a name such as `common.json` can mean only one file
among them. So each file becomes a definition, and each `$ref` a pointer within the result.
"""

from collections.abc import Callable
from typing import Any, NamedTuple
from urllib.parse import quote, urldefrag

from minikafka.schema_registry.json.json_keywords import detect_draft_version
from minikafka.schema_registry.json.json_types import BY_NAME_KEYWORDS, DATA_KEYWORDS, join_uri
from minikafka.schema_registry.parsed_schema import InvalidSchema


class SchemaFile(NamedTuple):
    """A parsed file, with the `file:` URI of its path."""

    uri: str
    root: Any


class FileReference(NamedTuple):
    """A `$ref` to another document.

    Attributes:
        name: as it is written, without its fragment.
        uri: what the name means after each `$id` around it.
        base: the URI that the name is relative to.
        file_uri: the file that contains it.
    """

    name: str
    uri: str
    base: str
    file_uri: str


type FindFile = Callable[[FileReference], SchemaFile | None]


def bundle_json_schema(main: SchemaFile, find_file: FindFile) -> Any:
    """Return the schema with all files that it needs, or None if it needs none. The parsed files are changed.

    A reference that leads nowhere stays, because it is a mistake only if the schema reaches it.

    Raises:
        InvalidSchema: the files cannot be joined.
    """
    return _Bundle(main, find_file).build() if isinstance(main.root, dict) else None


class _Bundle:
    def __init__(self, main: SchemaFile, find_file: FindFile) -> None:
        self._main = main
        self._find_file = find_file
        self._draft = detect_draft_version(main.root)
        self._definitions: dict[str, Any] = {}
        self._taken = main.root.get("definitions", {})
        # Two files can claim the same `$id`, so a URI is looked up in the file that uses it.
        self._pointers: dict[tuple[str, str], str] = {}
        self._bases: dict[str, str] = {}
        self._references: list[tuple[dict[str, Any], str, str]] = []
        self._has_found_file = False
        self._dynamic_file: str | None = None

    def build(self) -> Any:
        """Return the result of `bundle_json_schema`."""
        if not isinstance(self._taken, dict):
            return None  # the registry reports it
        self._index(self._main, "")
        for node, base, file_uri in self._references:  # each new file adds its own
            if (pointer := self._resolve(node["$ref"], base, file_uri)) is not None:
                node["$ref"] = f"#{pointer}"
        if not self._has_found_file:
            return None
        if self._dynamic_file is not None:
            raise InvalidSchema(
                f"{self._dynamic_file} has a dynamic reference, which would change its meaning in one file; "
                "register the files with references, and name the subject"
            )
        return self._main.root | {"definitions": self._taken | self._definitions}

    def _resolve(self, reference: str, base: str, file_uri: str) -> str | None:
        name, _, fragment = reference.partition("#")
        uri = join_uri(base, name)
        if (file_uri, uri) not in self._pointers:
            if (file := self._find_file(FileReference(name, uri, base, file_uri))) is None:
                return None
            self._has_found_file = True
            if file.uri not in self._bases:
                self._add(file)
            file_uri, uri = file.uri, self._bases[file.uri]
        if fragment and not fragment.startswith("/"):
            return self._pointers.get((file_uri, f"{uri}#{fragment}"))
        return self._pointers[file_uri, uri] + fragment

    def _add(self, file: SchemaFile) -> None:
        name = file.uri.rpartition("/")[2]
        while name in self._definitions or name in self._taken:
            name += "_"
        self._definitions[name] = file.root
        self._index(file, f"/definitions/{_escape(name)}")
        if isinstance(file.root, dict) and detect_draft_version(file.root) == self._draft:
            file.root.pop("$schema", None)

    def _index(self, file: SchemaFile, root_pointer: str) -> None:
        """Note the pointer of each URI in a file and its references, and remove the ids that would redirect those."""
        has_draft = isinstance(file.root, dict) and "$schema" in file.root
        id_keyword = "id" if (detect_draft_version(file.root) if has_draft else self._draft) == 4 else "$id"
        self._bases[file.uri] = file.uri
        self._pointers[file.uri, file.uri] = root_pointer
        waiting = [(file.root, root_pointer, file.uri, False)]
        while waiting:
            node, pointer, base, has_names = waiting.pop()
            if isinstance(node, list):
                waiting += [(child, f"{pointer}/{at}", base, False) for at, child in enumerate(node)]
            elif isinstance(node, dict):
                if not has_names:
                    base = self._index_keywords(node, pointer, base, file, id_keyword)
                waiting += [
                    (child, f"{pointer}/{_escape(key)}", base, not has_names and key in BY_NAME_KEYWORDS)
                    for key, child in reversed(node.items())
                    if isinstance(child, dict | list) and (has_names or key not in DATA_KEYWORDS)
                ]

    def _index_keywords(self, node: dict[str, Any], pointer: str, base: str, file: SchemaFile, id_keyword: str) -> str:
        """Return the base URI inside a schema."""
        anchors = [node.get("$anchor"), node.get("$dynamicAnchor")]
        if isinstance(node.get(id_keyword), str):
            name, anchor = urldefrag(node[id_keyword] if node is self._main.root else node.pop(id_keyword))
            anchors.append(anchor)
            base = join_uri(base, name)
            self._pointers.setdefault((file.uri, base), pointer)
            if node is file.root:
                self._bases[file.uri] = base
        for anchor in anchors:
            if anchor and isinstance(anchor, str):
                self._pointers.setdefault((file.uri, f"{base}#{anchor}"), pointer)
        if isinstance(node.get("$ref"), str):
            self._references.append((node, base, file.uri))
        if "$dynamicRef" in node or "$recursiveRef" in node:
            self._dynamic_file = file.uri.rpartition("/")[2]
        return base


def _escape(key: str) -> str:
    return quote(key.replace("~", "~0").replace("/", "~1"), safe="$")
