"""JSON schemas as the types that they permit. Specifications: JSON Schema draft 4 to 2020-12.

A JSON schema is a set of keywords, and each of them only restricts some kinds of values. To compare
two schemas, each is read as one type, or as a combination of several.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple
from urllib.parse import unquote

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema

__all__ = ["ANYTHING", "COMBINATIONS", "JsonDocuments", "JsonType", "SubSchema"]

COMBINATIONS = ("allOf", "anyOf", "oneOf")
_KINDS = ("string", "number", "integer", "boolean", "null", "object", "array")

# The kind of values that each keyword restricts, if there is no `type`.
_KEYWORDS = {
    "string": ("maxLength", "minLength", "pattern"),
    "number": ("maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "multipleOf"),
    "object": (
        "properties",
        "patternProperties",
        "additionalProperties",
        "unevaluatedProperties",
        "required",
        "minProperties",
        "maxProperties",
        "dependencies",
        "dependentRequired",
        "dependentSchemas",
        "propertyNames",
    ),
    "array": (
        "items",
        "prefixItems",
        "additionalItems",
        "unevaluatedItems",
        "minItems",
        "maxItems",
        "uniqueItems",
        "contains",
    ),
}
_VALUES: Mapping[str, tuple[type, ...]] = {
    **dict.fromkeys(("enum", *COMBINATIONS), (list,)),
    **dict.fromkeys(("properties", "patternProperties"), (dict,)),
    "type": (str, list),
    "required": (list, bool),  # a boolean in draft 3
}
_KIND_NAMES = {list: "a list", dict: "an object", str: "a text", bool: "a boolean"}
_DEEPEST = 200


class SubSchema(NamedTuple):
    """A schema in a document: an object of keywords, or a boolean."""

    node: Any
    document: str

    @property
    def key(self) -> int:
        """A key that identifies this place in the document."""
        return id(self.node)


class JsonType(NamedTuple):
    """A type.

    Attributes:
        kind: "any", "never", "enum", "const", "not", one of `COMBINATIONS`, or a type of JSON.
        keywords: of the schema.
        parts: the schemas that it combines.
        document: the document of the keywords.
        integer: a number without a fraction.
    """

    kind: str
    keywords: Mapping[str, Any]
    document: str
    parts: tuple[SubSchema | JsonType, ...] = ()
    integer: bool = False

    @property
    def key(self) -> tuple[int, str]:
        """A key that identifies this type of this schema."""
        return id(self.keywords), self.kind


ANYTHING = JsonType("any", {}, "")


class JsonDocuments:
    """A schema with the schemas that it refers to.

    Args:
        text: of the schema.
        references: the texts of others, by the names that `$ref` has.

    Raises:
        InvalidSchema: a text is no JSON schema, or a `$ref` leads nowhere.
    """

    def __init__(self, text: str, references: Mapping[str, str]) -> None:
        self._documents = {name: _parsed(each) for name, each in references.items()}
        self.root = SubSchema(_parsed(text), "")
        self._documents[""] = self.root.node
        self._anchors: dict[str, SubSchema] = {}
        for name, node in self._documents.items():
            for found in _sub_schemas(node, 0):
                for keyword in ("$id", "id", "$anchor"):
                    if isinstance(anchor := found.get(keyword), str):
                        prefix = "#" if keyword == "$anchor" else ""
                        self._anchors.setdefault(prefix + anchor, SubSchema(found, name))
        self._types: dict[int, JsonType] = {}
        for name, node in self._documents.items():
            for found in _sub_schemas(node, 0):
                if isinstance(found.get("$ref"), str):
                    self._referred(SubSchema(found, name))
        self._check(self.root, set())

    def _check(self, schema: SubSchema, checked: set[int]) -> None:
        """Read all types below a schema once, so that a wrong one is reported now."""
        if schema.key in checked:
            return
        checked.add(schema.key)
        found = self.type_of(schema)
        for part in (*found.parts, *_inner(found)):
            if isinstance(part, SubSchema):
                self._check(part, checked)

    def type_of(self, schema: SubSchema | JsonType) -> JsonType:
        """Return the type of a schema."""
        if isinstance(schema, JsonType):
            return schema
        found = self._types.get(schema.key)
        if found is None:
            found = self._types[schema.key] = self._read(schema)
        return found

    def _read(self, schema: SubSchema) -> JsonType:
        for _ in range(_DEEPEST):
            if not isinstance(schema.node, dict) or "$ref" not in schema.node:
                break
            schema = self._referred(schema)
        node, document = schema
        if not isinstance(node, dict):
            return JsonType("never" if node is False else "any", {}, document)
        _check_keywords(node)
        parts = [JsonType(kind, node, document) for kind in ("enum", "const") if kind in node]
        if "not" in node:
            parts.append(JsonType("not", node, document, (SubSchema(node["not"], document),)))
        for kind in COMBINATIONS:
            if kind in node:
                inner = tuple(SubSchema(each, document) for each in node[kind])
                parts.append(JsonType(kind, node, document, inner))
        parts += _typed(node, document)
        if not parts:
            return JsonType("any", node, document)
        return parts[0] if len(parts) == 1 else JsonType("allOf", node, document, tuple(parts))

    def _referred(self, schema: SubSchema) -> SubSchema:
        """Return the schema that `$ref` names."""
        reference = schema.node["$ref"]
        name, _, fragment = str(reference).partition("#")
        document = name or schema.document
        if document not in self._documents:
            found = self._anchors.get(name)
            if found is None:
                raise InvalidSchema(
                    f"$ref {reference!r} has no schema: add it to the references, with the name "
                    f"{name!r}"
                )
            document, node = found.document, found.node
        else:
            node = self._documents[document]
        if fragment and not fragment.startswith("/"):
            anchored = self._anchors.get(f"#{fragment}")
            if anchored is None:
                raise InvalidSchema(f"$ref {reference!r} names an anchor that does not exist")
            return anchored
        for part in fragment.split("/")[1:]:
            step = unquote(part).replace("~1", "/").replace("~0", "~")
            try:
                node = node[int(step)] if isinstance(node, list) else node[step]
            except (KeyError, ValueError, IndexError, TypeError):
                raise InvalidSchema(f"$ref {reference!r} leads nowhere") from None
        return SubSchema(node, document)


def _inner(found: JsonType) -> Iterator[SubSchema]:
    """Yield the schemas of properties and items."""
    nodes: list[Any] = []
    for keyword in ("properties", "patternProperties"):
        nodes += found.keywords.get(keyword, {}).values()
    for keyword in ("items", "additionalProperties"):
        node = found.keywords.get(keyword, True)
        nodes += node if isinstance(node, list) else [node]
    for node in nodes:
        if not isinstance(node, dict | bool):
            raise InvalidSchema(f"a schema must be an object or a boolean, not {node!r}")
        yield SubSchema(node, found.document)


def _check_keywords(node: Mapping[str, Any]) -> None:
    """Raise an error if a keyword has a value of the wrong kind."""
    for keyword, kinds in _VALUES.items():
        if keyword in node and not isinstance(node[keyword], kinds):
            names = " or ".join(_KIND_NAMES[kind] for kind in kinds)
            raise InvalidSchema(f"{keyword} must be {names}, not {node[keyword]!r}")


def _typed(node: dict[str, Any], document: str) -> Iterator[JsonType]:
    """Yield the part that `type` describes, or without it the kinds that keywords restrict."""
    kind = node.get("type")
    if isinstance(kind, list) and len(kind) == 1:
        kind = kind[0]
    if isinstance(kind, str):
        yield _of_kind(kind, node, document)
    elif isinstance(kind, list):
        inner = tuple(_of_kind(each, node, document) for each in kind)
        yield JsonType("anyOf", node, document, inner)
    else:
        for each, keywords in _KEYWORDS.items():
            if any(keyword in node for keyword in keywords):
                yield JsonType(each, node, document)


def _of_kind(kind: str, node: dict[str, Any], document: str) -> JsonType:
    if kind not in _KINDS:
        raise InvalidSchema(f"unknown type {kind!r}: a type is one of {', '.join(_KINDS)}")
    integer = kind == "integer"
    return JsonType("number" if integer else kind, node, document, integer=integer)


def _parsed(text: str) -> Any:
    try:
        node = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise InvalidSchema(f"this is not JSON: {error}") from None
    if not isinstance(node, dict | bool):
        raise InvalidSchema("a JSON schema is an object or a boolean")
    return node


def _sub_schemas(node: Any, depth: int) -> Iterator[dict[str, Any]]:
    """Yield all objects of a document."""
    if depth > _DEEPEST:
        raise InvalidSchema(f"the schema is nested more than {_DEEPEST} levels deep")
    if isinstance(node, dict):
        yield node
        for name, each in node.items():
            if name not in ("enum", "const", "default", "examples"):
                yield from _sub_schemas(each, depth + 1)
    elif isinstance(node, list):
        for each in node:
            yield from _sub_schemas(each, depth + 1)
