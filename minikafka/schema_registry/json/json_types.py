"""JSON schemas as the types that they permit. Specifications: JSON Schema draft 4 to 2020-12.

A JSON schema is a set of keywords, and each of them only restricts some kinds of values. To compare
two schemas, each is read as one type, or as a combination of several.
"""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple
from urllib.parse import unquote, urljoin

import msgspec

from minikafka.schema_registry.json.json_keywords import (
    MODERN,
    detect_draft_version,
    effective_keywords,
    iter_subschemas,
)
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import count_toward_work_limit, parse_json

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
DATA_KEYWORDS = ("enum", "const", "default", "examples")
BY_NAME_KEYWORDS = ("properties", "patternProperties", "definitions", "$defs")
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


class _ReferenceBase(NamedTuple):
    """The surroundings of a schema: the URI that its `$ref` is relative to, and the draft."""

    base: str
    draft: int


class JsonDocuments:
    """A schema with the schemas that it refers to.

    Args:
        text: the schema's text.
        references: the texts of others, by the names that `$ref` has.
        strict: refuse invalid keywords. Otherwise they have no effect.

    Raises:
        InvalidSchema: a text is not a JSON schema, or a `$ref` cannot be resolved.
    """

    def __init__(self, text: str, references: Mapping[str, str], *, strict: bool = True) -> None:
        self.root = _parse_document(text)
        self._strict = strict
        self._scopes: dict[int, _ReferenceBase] = {}
        self._by_uri: dict[str, Any] = {}
        self._by_name = {name: _parse_document(source) for name, source in references.items()}
        draft = detect_draft_version(self.root)
        base = self._index_document(self.root, _ReferenceBase(_NO_BASE, draft))
        for name, node in self._by_name.items():
            own = detect_draft_version(node) if isinstance(node, dict) and "$schema" in node else draft
            self._index_document(node, _ReferenceBase(join_uri(base, name), own))
        self._types: dict[int, JsonType] = {id(True): ANYTHING, id(False): _NOTHING}
        self._targets: dict[int, Any] = {}
        self._parse_reachable_schemas()

    def type_of(self, schema: Any) -> JsonType:
        """Return the type of an object or a boolean in the documents; a type is its own type."""
        if isinstance(schema, JsonType):
            return schema
        passed: dict[int, None] = {}
        while (json_type := self._types.get(id(schema))) is None and id(schema) not in passed:
            count_toward_work_limit()
            passed[id(schema)] = None
            schema = self._targets[id(schema)]
        # References that only lead to each other restrict nothing.
        self._types |= dict.fromkeys(passed, json_type or ANYTHING)
        return json_type or ANYTHING

    def _index_document(self, root: Any, reference_base: _ReferenceBase) -> str:
        """Record the scope and the URIs of each object in a document; return its base URI."""
        self._by_uri.setdefault(reference_base.base, root)
        waiting = [(root, reference_base, False)]
        while waiting:
            count_toward_work_limit(3)
            node, reference_base, has_names = waiting.pop()
            if isinstance(node, list):
                waiting += [(child, reference_base, False) for child in node if isinstance(child, dict | list)]
            elif isinstance(node, dict):
                reference_base = self._scopes[id(node)] = self._register_ids_and_anchors(node, reference_base)
                waiting += [
                    (child, reference_base, not has_names and name in BY_NAME_KEYWORDS)
                    for name, child in reversed(node.items())
                    if isinstance(child, dict | list) and (has_names or name not in DATA_KEYWORDS)
                ]
        return self._scopes.get(id(root), reference_base).base

    def _register_ids_and_anchors(self, node: dict[str, Any], reference_base: _ReferenceBase) -> _ReferenceBase:
        """Record the URIs that a schema gives itself, and return the scope inside it."""
        stated = node.get("$id", node.get("id"))
        if isinstance(stated, str):
            name, _, anchor = stated.partition("#")
            uri = join_uri(reference_base.base, name)
            self._by_uri.setdefault(f"{uri}#{anchor}" if anchor else uri, node)
            if ("id" if reference_base.draft == 4 else "$id") in node and not anchor.startswith("/"):
                reference_base = _ReferenceBase(uri, reference_base.draft)
        for keyword in ("$anchor", "$dynamicAnchor"):
            if isinstance(node.get(keyword), str):
                self._by_uri.setdefault(f"{reference_base.base}#{node[keyword]}", node)
        return reference_base

    def _parse_reachable_schemas(self) -> None:
        """Read each schema that the root leads to, so that an invalid one is reported now."""
        waiting = [self.root]
        while waiting:
            count_toward_work_limit(8)
            node = waiting.pop()
            if id(node) in self._types or id(node) in self._targets:
                continue
            if id(node) not in self._scopes:  # a reference into an example or a default
                self._index_document(node, self._scopes[id(self.root)])
            reference_base = self._scopes[id(node)]
            keywords = effective_keywords(node, reference_base.draft, strict=self._strict)
            waiting += iter_subschemas(keywords, reference_base.draft)
            parts: list[Any] = list(_types_required_by_schema(node, keywords, reference_base.draft))
            if "$ref" in keywords:
                target = self._resolve_reference(keywords["$ref"], reference_base)
                waiting.append(target)
                if not parts:
                    self._targets[id(node)] = target
                    continue
                parts.append(target)
            whole = JsonType("allOf" if parts else "any", keywords, node, tuple(parts))
            self._types[id(node)] = parts[0] if len(parts) == 1 else whole

    def _resolve_reference(self, reference: str, reference_base: _ReferenceBase) -> Any:
        """Return the schema that `$ref` names."""
        name, _, fragment = reference.partition("#")
        uri = join_uri(reference_base.base, name)
        node = self._by_uri.get(uri, self._by_name.get(name))
        if node is None:
            problem = f"has no schema: add it to the references, with the name {name!r:.200}"
        elif fragment and not fragment.startswith("/"):
            base = self._scopes.get(id(node), reference_base).base
            node = self._by_uri.get(f"{base}#{fragment}")
            problem = "names an anchor that does not exist"
        else:
            node = _resolve_json_pointer(node, fragment)
            problem = "leads nowhere"
        if isinstance(node, dict | bool):
            return node
        if self._strict:
            raise InvalidSchema(f"$ref {reference!r:.200} {problem}")
        return True


def join_uri(base: str, name: str) -> str:
    """Return the URI that a name without a fragment means."""
    if not name:
        return base
    count_toward_work_limit(20 + (len(base) + len(name)) // 10)
    try:
        return urljoin(base, name).removesuffix("#")
    except ValueError as error:
        raise InvalidSchema(f"{name!r:.200} is not a URI: {error}") from None


def _resolve_json_pointer(node: Any, pointer: str) -> Any:
    """Return the value at a JSON pointer, or None."""
    for part in pointer.split("/")[1:]:
        count_toward_work_limit()
        step = unquote(part).replace("~1", "/").replace("~0", "~")
        try:
            node = node[int(step)] if isinstance(node, list) else node[step]
        except KeyError, ValueError, IndexError, TypeError:
            return None
    return node


def _types_required_by_schema(node: Any, keywords: Mapping[str, Any], draft: int) -> Iterator[JsonType]:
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
    yield from _declared_or_implied_types(node, keywords, is_modern_draft=draft == MODERN)


def _declared_or_implied_types(node: Any, keywords: Mapping[str, Any], *, is_modern_draft: bool) -> Iterator[JsonType]:
    """Yield the part that `type` describes, or without it the kinds that keywords restrict."""
    stated = keywords.get("type")
    if stated is None:
        names = set(keywords)
        if is_modern_draft:  # json-sKema drops these keywords
            names -= {"format", *(keyword for keyword in BY_NAME_KEYWORDS if keywords.get(keyword) == {})}
        for kind, restricting in _KEYWORDS.items():
            if not names.isdisjoint(restricting):
                yield JsonType(kind, keywords, node, is_modern=is_modern_draft)
        return
    kinds = tuple(
        JsonType(type_name.replace("integer", "number"), keywords, node, (), type_name == "integer", is_modern_draft)
        for type_name in dict.fromkeys([stated] if isinstance(stated, str) else stated)
    )
    yield kinds[0] if len(kinds) == 1 else JsonType("anyOf", keywords, node, kinds)


def _parse_document(text: str) -> Any:
    node = parse_json(text)
    if not isinstance(node, dict | bool):
        raise InvalidSchema("a JSON schema is an object or a boolean")
    return node
