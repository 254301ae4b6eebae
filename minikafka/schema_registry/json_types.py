"""JSON schemas as the types that they permit. Specifications: JSON Schema draft 4 to 2020-12.

A JSON schema is a set of keywords, and each of them only restricts some kinds of values. To compare
two schemas, each is read as one type, or as a combination of several.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple
from urllib.parse import unquote, urljoin

import msgspec

from minikafka.schema_registry.json_keywords import (
    MODERN,
    draft_of,
    inner_schemas,
    valid_keywords,
)
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import parse_json, spend

COMBINATIONS = ("allOf", "anyOf", "oneOf")

# The kind of values that each keyword restricts, if there is no `type`.
_KEYWORDS = {
    "string": ("maxLength", "minLength", "pattern", "format"),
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
_DATA = ("enum", "const", "default", "examples")
_BY_NAME = ("properties", "patternProperties", "definitions", "$defs")
_NO_BASE = "file:///"


class JsonType(msgspec.Struct, eq=False, gc=False):
    """A type.

    Attributes:
        kind: "any", "never", "enum", "const", "not", "if", one of `COMBINATIONS`, or a type of JSON.
        keywords: the valid keywords of the schema.
        node: the schema: an object or a boolean.
        parts: the schemas or types that it combines.
        integer: a number without a fraction.
        is_modern: the schema is of draft 2019-09 or later, in which `items` has another meaning.
    """

    kind: str
    keywords: Mapping[str, Any]
    node: Any
    parts: tuple[Any, ...] = ()
    integer: bool = False
    is_modern: bool = False


ANYTHING = JsonType("any", {}, True)
_NOTHING = JsonType("never", {}, False)


class _Place(NamedTuple):
    """The surroundings of a schema: the URI that its `$ref` is relative to, and the draft."""

    base: str
    draft: int


class JsonDocuments:
    """A schema with the schemas that it refers to.

    Args:
        text: of the schema.
        references: the texts of others, by the names that `$ref` has.
        strict: refuse invalid keywords. Otherwise they have no effect.

    Raises:
        InvalidSchema: a text is no JSON schema, or a `$ref` leads nowhere.
    """

    def __init__(
        self, text: str, references: Mapping[str, str], *, strict: bool = True
    ) -> None:
        self.root = _parsed(text)
        self._strict = strict
        self._places: dict[int, _Place] = {}
        self._by_uri: dict[str, Any] = {}
        self._by_name = {name: _parsed(each) for name, each in references.items()}
        draft = draft_of(self.root)
        base = self._index(self.root, _Place(_NO_BASE, draft))
        for name, node in self._by_name.items():
            own = draft_of(node) if isinstance(node, dict) and "$schema" in node else draft
            self._index(node, _Place(_joined(base, name), own))
        self._types: dict[int, JsonType] = {id(True): ANYTHING, id(False): _NOTHING}
        self._targets: dict[int, Any] = {}
        self._read_all()

    def type_of(self, schema: Any) -> JsonType:
        """Return the type of an object or a boolean in the documents; a type is its own type."""
        if isinstance(schema, JsonType):
            return schema
        passed: dict[int, None] = {}
        while (found := self._types.get(id(schema))) is None and id(schema) not in passed:
            spend()
            passed[id(schema)] = None
            schema = self._targets[id(schema)]
        # References that only lead to each other restrict nothing.
        self._types |= dict.fromkeys(passed, found or ANYTHING)
        return found or ANYTHING

    def _index(self, root: Any, place: _Place) -> str:
        """Record the place and the URIs of each object in a document; return its base URI."""
        self._by_uri.setdefault(place.base, root)
        waiting = [(root, place, False)]
        while waiting:
            spend(3)
            node, place, has_names = waiting.pop()
            if isinstance(node, list):
                waiting += [
                    (each, place, False) for each in node if isinstance(each, dict | list)
                ]
            elif isinstance(node, dict):
                place = self._places[id(node)] = self._identified(node, place)
                waiting += [
                    (each, place, not has_names and name in _BY_NAME)
                    for name, each in reversed(node.items())
                    if isinstance(each, dict | list) and (has_names or name not in _DATA)
                ]
        return self._places.get(id(root), place).base

    def _identified(self, node: dict[str, Any], place: _Place) -> _Place:
        """Record the URIs that a schema gives itself, and return the place inside it."""
        stated = node.get("$id", node.get("id"))
        if isinstance(stated, str):
            name, _, anchor = stated.partition("#")
            uri = _joined(place.base, name)
            self._by_uri.setdefault(f"{uri}#{anchor}" if anchor else uri, node)
            if ("id" if place.draft == 4 else "$id") in node and not anchor.startswith("/"):
                place = _Place(uri, place.draft)
        for keyword in ("$anchor", "$dynamicAnchor"):
            if isinstance(node.get(keyword), str):
                self._by_uri.setdefault(f"{place.base}#{node[keyword]}", node)
        return place

    def _read_all(self) -> None:
        """Read each schema that the root leads to, so that an invalid one is reported now."""
        waiting = [self.root]
        while waiting:
            spend(8)
            node = waiting.pop()
            if id(node) in self._types or id(node) in self._targets:
                continue
            if id(node) not in self._places:  # a reference into an example or a default
                self._index(node, self._places[id(self.root)])
            place = self._places[id(node)]
            keywords = valid_keywords(node, place.draft, strict=self._strict)
            waiting += inner_schemas(keywords, place.draft)
            parts: list[Any] = list(_parts(node, keywords, place.draft))
            if "$ref" in keywords:
                target = self._referred(keywords["$ref"], place)
                waiting.append(target)
                if not parts:
                    self._targets[id(node)] = target
                    continue
                parts.append(target)
            whole = JsonType("allOf" if parts else "any", keywords, node, tuple(parts))
            self._types[id(node)] = parts[0] if len(parts) == 1 else whole

    def _referred(self, reference: str, place: _Place) -> Any:
        """Return the schema that `$ref` names."""
        name, _, fragment = reference.partition("#")
        uri = _joined(place.base, name)
        node = self._by_uri.get(uri, self._by_name.get(name))
        if node is None:
            problem = f"has no schema: add it to the references, with the name {name!r:.200}"
        elif fragment and not fragment.startswith("/"):
            base = self._places.get(id(node), place).base
            node = self._by_uri.get(f"{base}#{fragment}")
            problem = "names an anchor that does not exist"
        else:
            node = _pointed_at(node, fragment)
            problem = "leads nowhere"
        if isinstance(node, dict | bool):
            return node
        if self._strict:
            raise InvalidSchema(f"$ref {reference!r:.200} {problem}")
        return True


def _joined(base: str, name: str) -> str:
    """Return the URI that a name without a fragment means."""
    if not name:
        return base
    spend(20 + (len(base) + len(name)) // 10)
    try:
        return urljoin(base, name).removesuffix("#")
    except ValueError as error:
        raise InvalidSchema(f"{name!r:.200} is not a URI: {error}") from None


def _pointed_at(node: Any, pointer: str) -> Any:
    """Return the value at a JSON pointer, or None."""
    for part in pointer.split("/")[1:]:
        spend()
        step = unquote(part).replace("~1", "/").replace("~0", "~")
        try:
            node = node[int(step)] if isinstance(node, list) else node[step]
        except (KeyError, ValueError, IndexError, TypeError):
            return None
    return node


def _parts(node: Any, keywords: Mapping[str, Any], draft: int) -> Iterator[JsonType]:
    """Yield the types that a value of a schema must all have."""
    for kind in ("enum", "const"):
        if kind in keywords:
            yield JsonType(kind, keywords, node)
    if "not" in keywords:
        yield JsonType("not", keywords, node, (keywords["not"],))
    if "if" in keywords or (draft != MODERN and ("then" in keywords or "else" in keywords)):
        yield JsonType("if", keywords, node)
    for kind in COMBINATIONS:
        if kind in keywords:
            yield JsonType(kind, keywords, node, tuple(keywords[kind]))
    yield from _typed(node, keywords, modern=draft == MODERN)


def _typed(node: Any, keywords: Mapping[str, Any], *, modern: bool) -> Iterator[JsonType]:
    """Yield the part that `type` describes, or without it the kinds that keywords restrict."""
    stated = keywords.get("type")
    if stated is None:
        names = set(keywords)
        if modern:  # json-sKema drops these keywords
            names -= {"format", *(each for each in _BY_NAME if keywords.get(each) == {})}
        for kind, restricting in _KEYWORDS.items():
            if not names.isdisjoint(restricting):
                yield JsonType(kind, keywords, node, is_modern=modern)
        return
    kinds = tuple(
        JsonType(
            each.replace("integer", "number"), keywords, node, (), each == "integer", modern
        )
        for each in dict.fromkeys([stated] if isinstance(stated, str) else stated)
    )
    yield kinds[0] if len(kinds) == 1 else JsonType("anyOf", keywords, node, kinds)


def _parsed(text: str) -> Any:
    node = parse_json(text)
    if not isinstance(node, dict | bool):
        raise InvalidSchema("a JSON schema is an object or a boolean")
    return node
