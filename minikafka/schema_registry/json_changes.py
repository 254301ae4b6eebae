"""Finds values that one JSON schema permits and another one does not.

The rules are those of Confluent Schema Registry, which are stricter than the values require. An
open object, one that permits further properties, cannot get a new property, because older data may
have the name with another type. Counterpart: io.confluent.kafka.schemaregistry.json.diff.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, NamedTuple

from minikafka.schema_registry.json_types import (
    ANYTHING,
    COMBINATIONS,
    JsonDocuments,
    JsonType,
    SubSchema,
)

__all__ = ["JsonChange", "forbidden_changes"]

_Schema = SubSchema | JsonType


class JsonChange(NamedTuple):
    """A change that makes data of the old schema invalid.

    Attributes:
        kind: its name in Confluent Schema Registry.
        path: the place in the schema.
    """

    kind: str
    path: str


def forbidden_changes(old: JsonDocuments, new: JsonDocuments) -> list[JsonChange]:
    """Return why `new` cannot read all data of `old`."""
    comparison = _Comparison(old, new)
    return [
        JsonChange(kind, f"#{path or '/'}")
        for kind, path in comparison.changes(old.root, new.root)
    ]


class _Comparison:
    def __init__(self, old: JsonDocuments, new: JsonDocuments) -> None:
        self._old, self._new = old, new
        # By pair of types; an entry is empty while the pair is being compared.
        self._found: dict[tuple[object, object], list[JsonChange]] = {}

    def changes(self, old: _Schema | None, new: _Schema | None) -> list[JsonChange]:
        """Return the forbidden changes between two schemas, with paths below them."""
        if new is None:
            return []
        if old is None:
            return [JsonChange("SCHEMA_ADDED", "")]
        before, after = self._old.type_of(old), self._new.type_of(new)
        pair = (before.key, after.key)
        if pair not in self._found:
            self._found[pair] = []  # a recursion back to this pair adds nothing
            self._found[pair] = list(self._compare(before, after))
        return self._found[pair]

    def _below(
        self, path: str, old: _Schema | None, new: _Schema | None
    ) -> Iterator[JsonChange]:
        for kind, inner in self.changes(old, new):
            yield JsonChange(kind, f"/{path}{inner}")

    def _compare(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        if self._is_covered_by_a_part(old, new) or old.kind == "never" or new.kind == "any":
            return
        if old.kind != new.kind and not (old.kind in COMBINATIONS and new.kind in COMBINATIONS):
            if not (_is_connect_bytes(old) and _is_connect_bytes(new)):
                yield JsonChange("TYPE_CHANGED", "")
            return
        compare = {
            "not": self._compare_opposites,
            "const": _compare_constants,
            "enum": _compare_enums,
            "string": _compare_strings,
            "number": _compare_numbers,
            "object": self._compare_objects,
            "array": self._compare_arrays,
            **dict.fromkeys(COMBINATIONS, self._compare_combinations),
        }.get(old.kind)
        if compare is not None:
            yield from compare(old, new)

    def _compare_opposites(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        """Compare the schemas of two `not` keywords, in the opposite direction."""
        if _Comparison(self._new, self._old).changes(new.parts[0], old.parts[0]):
            yield JsonChange("NOT_TYPE_EXTENDED", "/not")

    def _is_covered_by_a_part(self, old: JsonType, new: JsonType) -> bool:
        """Return whether one side is a combination, and one of its parts suffices."""
        combined_old, combined_new = old.kind in COMBINATIONS, new.kind in COMBINATIONS
        if combined_new and not combined_old and (new.kind != "allOf" or len(new.parts) == 1):
            return any(not self.changes(old, part) for part in new.parts)
        if combined_old and not combined_new and (old.kind == "allOf" or len(old.parts) == 1):
            return any(not self.changes(part, new) for part in old.parts)
        return False

    # --- combinations ----------------------------------------------------------------------

    def _compare_combinations(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        single_old, single_new = len(old.parts) == 1, len(new.parts) == 1
        is_wider = (
            new.kind == "anyOf"
            or (single_old and (single_new or new.kind == "oneOf"))
            or (single_new and old.kind == "allOf")
        )
        if old.kind != new.kind and not is_wider:
            yield JsonChange("COMBINED_TYPE_CHANGED", "")
            return
        before, after = self._distinct(old, self._old), self._distinct(new, self._new)
        if len(before) < len(after) and new.kind == "allOf":
            yield JsonChange("PRODUCT_TYPE_EXTENDED", "")
        if len(before) > len(after) and old.kind != "allOf":
            yield JsonChange("SUM_TYPE_NARROWED", "")
        fitting = [
            [number for number, part in enumerate(after) if not self.changes(each, part)]
            for each in before
        ]
        if _most_pairs(fitting) < min(len(before), len(after)):
            yield JsonChange("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "")

    def _distinct(self, combined: JsonType, documents: JsonDocuments) -> list[_Schema]:
        """Return the parts without repetitions."""
        kept: list[_Schema] = []
        seen: list[object] = []
        for part in combined.parts:
            found = documents.type_of(part)
            content = (found.kind, found.integer, found.keywords)
            if content not in seen:
                seen.append(content)
                kept.append(part)
        return kept

    # --- objects ---------------------------------------------------------------------------

    def _compare_objects(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        before, after = _properties(old), _properties(new)
        required = set(new.keywords.get("required") or ())
        formerly = set(old.keywords.get("required") or ())
        for name in before:
            if name in after and name in required - formerly and not _has_default(after[name]):
                yield JsonChange("REQUIRED_ATTRIBUTE_ADDED", f"/required/{name}")
        for name in dict.fromkeys((*before, *after)):
            path = f"properties/{name}"
            if name in before and name in after:
                yield from self._below(path, before[name], after[name])
            elif name in before:
                yield from self._property_removed(before[name], new, name)
            else:
                yield from self._property_added(old, after[name], name, name in required)
        yield from self._compare_dependencies(old, new)
        yield from self._compare_rest("additionalProperties", "ADDITIONAL_PROPERTIES", old, new)
        yield from self._compare_rest(
            "unevaluatedProperties", "UNEVALUATED_PROPERTIES", old, new
        )
        yield from _limits(old.keywords, new.keywords, "maxProperties", "minProperties")

    def _property_removed(
        self, before: SubSchema, new: JsonType, name: str
    ) -> Iterator[JsonChange]:
        rest = _rest_of_object(new, name)
        if rest is None:
            if before.node is not False:
                yield JsonChange(
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", f"/properties/{name}"
                )
        elif found := list(self._below(f"properties/{name}", before, rest)):
            yield from found
            yield JsonChange(
                "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                f"/properties/{name}",
            )

    def _property_added(
        self, old: JsonType, after: SubSchema, name: str, is_required: bool
    ) -> Iterator[JsonChange]:
        path = f"/properties/{name}"
        rest = _rest_of_object(old, name)
        has_default = _has_default(after)
        if rest is ANYTHING:
            if self._new.type_of(after).kind != "any":
                part = "OPTIONAL" if not is_required else "REQUIRED"
                part += "_PROPERTY_WITH_DEFAULT" if is_required and has_default else "_PROPERTY"
                yield JsonChange(f"{part}_ADDED_TO_OPEN_CONTENT_MODEL", path)
            return
        if rest is not None and (found := list(self._below(path[1:], rest, after))):
            yield from found
            yield JsonChange("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path)
        if is_required and not has_default:
            yield JsonChange("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", path)

    def _compare_dependencies(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        before, after = _dependencies(old), _dependencies(new)
        for name, needs in after.items():
            path, former = f"dependencies/{name}", before.get(name)
            if isinstance(needs, SubSchema):
                if isinstance(former, SubSchema):
                    yield from self._below(path, former, needs)
                else:
                    yield JsonChange("DEPENDENCY_SCHEMA_ADDED", f"/{path}")
            elif not isinstance(former, frozenset):
                yield JsonChange("DEPENDENCY_ARRAY_ADDED", f"/{path}")
            elif not needs <= former:
                part = "EXTENDED" if former <= needs else "CHANGED"
                yield JsonChange(f"DEPENDENCY_ARRAY_{part}", f"/{path}")

    def _compare_rest(
        self, keyword: str, kind: str, old: JsonType, new: JsonType
    ) -> Iterator[JsonChange]:
        """Compare the schemas for properties or items that have no schema of their own."""
        before = SubSchema(old.keywords.get(keyword, True), old.document)
        after = SubSchema(new.keywords.get(keyword, True), new.document)
        if after.node is True or before.node is False:
            return
        if after.node is False:
            yield JsonChange(f"{kind}_REMOVED", f"/{keyword}")
        elif before.node is True:
            yield JsonChange(f"{kind}_NARROWED", f"/{keyword}")
        else:
            yield from self._below(keyword, before, after)

    # --- arrays ----------------------------------------------------------------------------

    def _compare_arrays(self, old: JsonType, new: JsonType) -> Iterator[JsonChange]:
        (each_old, before), (each_new, after) = _items(old), _items(new)
        yield from self._below("items", each_old, each_new)
        for number in range(max(len(before), len(after))):
            path = f"items/{number}"
            if number < len(before) and number < len(after):
                yield from self._below(path, before[number], after[number])
            elif number < len(before):
                yield from self._item_removed(path, before[number], new)
            else:
                yield from self._item_added(path, old, after[number])
        yield from self._compare_rest(_further_items(old, new), "ADDITIONAL_ITEMS", old, new)
        yield from self._compare_rest("unevaluatedItems", "UNEVALUATED_ITEMS", old, new)
        yield from _limits(old.keywords, new.keywords, "maxItems", "minItems")
        yield from _limits(old.keywords, new.keywords, "maxContains", "minContains")
        if new.keywords.get("uniqueItems") and not old.keywords.get("uniqueItems"):
            yield JsonChange("UNIQUE_ITEMS_ADDED", "/uniqueItems")

    def _item_removed(
        self, path: str, before: SubSchema, new: JsonType
    ) -> Iterator[JsonChange]:
        rest = _rest_of_array(new)
        if rest is None:
            if before.node is not False:
                yield JsonChange("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL", f"/{path}")
        elif found := list(self._below(path, before, rest)):
            yield from found
            yield JsonChange(
                "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", f"/{path}"
            )

    def _item_added(self, path: str, old: JsonType, after: SubSchema) -> Iterator[JsonChange]:
        rest = _rest_of_array(old)
        if rest is ANYTHING:
            if self._new.type_of(after).kind != "any":
                yield JsonChange("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", f"/{path}")
        elif rest is not None and (found := list(self._below(path, rest, after))):
            yield from found
            yield JsonChange(
                "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", f"/{path}"
            )


# --- the parts of a schema -----------------------------------------------------------------


def _properties(schema: JsonType) -> dict[str, SubSchema]:
    found = schema.keywords.get("properties") or {}
    return {name: SubSchema(node, schema.document) for name, node in found.items()}


def _has_default(schema: SubSchema) -> bool:
    return isinstance(schema.node, dict) and "default" in schema.node


def _rest_of_object(schema: JsonType, name: str) -> _Schema | None:
    """Return the schema of a property that `properties` does not have; None if it is forbidden."""
    for pattern, node in (schema.keywords.get("patternProperties") or {}).items():
        if re.search(pattern, name):
            return SubSchema(node, schema.document)
    if schema.keywords.get("patternProperties") and _rest(schema, "Properties") is ANYTHING:
        return None  # the registry does not count such a schema as open
    return _rest(schema, "Properties")


def _rest_of_array(schema: JsonType) -> _Schema | None:
    """Return the schema of further items; None if they are forbidden."""
    items = schema.keywords.get("items", True)
    if items is False or ("prefixItems" in schema.keywords and items is not True):
        return _schema_or_none(items, schema.document)
    return _rest(schema, "Items")


def _further_items(*schemas: JsonType) -> str:
    """Return the keyword for items after those with a position, which draft 2020-12 has changed."""
    modern = any("prefixItems" in each.keywords for each in schemas)
    closed = any(each.keywords.get("items") is False for each in schemas)
    return "items" if modern or closed else "additionalItems"


def _rest(schema: JsonType, part: str) -> _Schema | None:
    stated = schema.keywords.get(f"additional{part}", True)
    if stated is True:
        stated = schema.keywords.get(f"unevaluated{part}", True)
    return _schema_or_none(stated, schema.document)


def _schema_or_none(node: Any, document: str) -> _Schema | None:
    if node is False:
        return None
    return ANYTHING if node is True or node == {} else SubSchema(node, document)


def _items(schema: JsonType) -> tuple[SubSchema | None, list[SubSchema]]:
    """Return the schema of all items, and those of single positions."""
    stated = schema.keywords.get("prefixItems")
    items = schema.keywords.get("items")
    if stated is None and isinstance(items, list):
        stated = items
    if stated is not None:
        return None, [SubSchema(node, schema.document) for node in stated]
    return (None if items in (None, False) else SubSchema(items, schema.document)), []


def _dependencies(schema: JsonType) -> dict[str, frozenset[str] | SubSchema]:
    found: dict[str, frozenset[str] | SubSchema] = {}
    for keyword in ("dependencies", "dependentRequired", "dependentSchemas"):
        for name, needs in (schema.keywords.get(keyword) or {}).items():
            is_array = isinstance(needs, list)
            found[name] = frozenset(needs) if is_array else SubSchema(needs, schema.document)
    return found


def _is_connect_bytes(schema: JsonType) -> bool:
    return schema.keywords.get("connect.type") == "bytes"


# --- plain values ----------------------------------------------------------------------------


def _compare_constants(old: JsonType, new: JsonType) -> Iterator[JsonChange]:
    if not _equal(old.keywords["const"], new.keywords["const"]):
        yield JsonChange("ENUM_ARRAY_CHANGED", "/const")


def _compare_enums(old: JsonType, new: JsonType) -> Iterator[JsonChange]:
    before, after = old.keywords["enum"], new.keywords["enum"]
    missing = [value for value in before if not any(_equal(value, other) for other in after)]
    if missing:
        added = [value for value in after if not any(_equal(value, other) for other in before)]
        yield JsonChange(f"ENUM_ARRAY_{'CHANGED' if added else 'NARROWED'}", "/enum")


def _equal(one: Any, other: Any) -> bool:
    """Compare JSON values; true is not 1."""
    return type(one) is type(other) and bool(one == other)


def _compare_strings(old: JsonType, new: JsonType) -> Iterator[JsonChange]:
    yield from _limits(old.keywords, new.keywords, "maxLength", "minLength")
    before, after = old.keywords.get("pattern"), new.keywords.get("pattern")
    if after is not None and before != after:
        part = "ADDED" if before is None else "CHANGED"
        yield JsonChange(f"PATTERN_{part}", "/pattern")


def _compare_numbers(old: JsonType, new: JsonType) -> Iterator[JsonChange]:
    yield from _limits(old.keywords, new.keywords, "maximum", "minimum")
    yield from _limits(old.keywords, new.keywords, "exclusiveMaximum", "exclusiveMinimum")
    before, after = old.keywords.get("multipleOf"), new.keywords.get("multipleOf")
    if after is not None:
        if before is None:
            yield JsonChange("MULTIPLE_OF_ADDED", "/multipleOf")
        elif Decimal(str(before)) % Decimal(str(after)):
            part = "CHANGED" if Decimal(str(after)) % Decimal(str(before)) else "EXPANDED"
            yield JsonChange(f"MULTIPLE_OF_{part}", "/multipleOf")
    if new.integer and not old.integer:
        yield JsonChange("TYPE_NARROWED", "")


def _limits(
    old: Mapping[str, Any], new: Mapping[str, Any], highest: str, lowest: str
) -> Iterator[JsonChange]:
    """Yield limits that are new or tighter."""
    tighter: tuple[tuple[str, str, Callable[[Any, Any], bool]], ...] = (
        (highest, "DECREASED", lambda before, after: after < before),
        (lowest, "INCREASED", lambda before, after: after > before),
    )
    for keyword, change, is_tighter in tighter:
        before, after = (_number(keywords.get(keyword)) for keywords in (old, new))
        kind = re.sub("([A-Z])", r"_\1", keyword).upper()
        if after is not None and before is None:
            yield JsonChange(f"{kind}_ADDED", f"/{keyword}")
        elif after is not None and is_tighter(before, after):
            yield JsonChange(f"{kind}_{change}", f"/{keyword}")


def _number(value: Any) -> int | float | None:
    """Return a limit; the exclusive limits of draft 4 are booleans, which do not count."""
    return value if isinstance(value, int | float) and not isinstance(value, bool) else None


def _most_pairs(fitting: Sequence[Sequence[int]]) -> int:
    """Return the size of a maximum matching between entries and their fitting numbers."""
    owner: dict[int, int] = {}

    def place(entry: int, tried: set[int]) -> bool:
        for number in fitting[entry]:
            if number not in tried:
                tried.add(number)
                if number not in owner or place(owner[number], tried):
                    owner[number] = entry
                    return True
        return False

    return sum(place(entry, set()) for entry in range(len(fitting)))
