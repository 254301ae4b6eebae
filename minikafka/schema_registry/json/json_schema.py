"""JSON schemas in the registry, and their compatibility.

The rules are those of Confluent Schema Registry, which are stricter than the values require. An
open object, one that permits further properties, cannot get a new property, because older data may
have the name with another type. Counterpart: io.confluent.kafka.schemaregistry.json.diff.
"""

import re
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from fractions import Fraction
from hashlib import sha256
from itertools import chain
from typing import Any

import msgspec

from minikafka.core.base.regex.java_pattern import JavaPattern
from minikafka.schema_registry.json.json_types import ANYTHING, COMBINATIONS, JsonDocuments, JsonType
from minikafka.schema_registry.json.schema_pattern import parse_schema_pattern, pattern_errors_as_invalid_schema
from minikafka.schema_registry.parsed_schema import ParsedSchema
from minikafka.schema_registry.schema_limits import (
    PATH_LENGTH_MAX,
    IncompatibilitySearch,
    SchemaChange,
    TypePair,
    collect_nested_incompatibilities,
    count_toward_work_limit,
)


def parse_json_schema(text: str, references: Mapping[str, str], *, is_new: bool = True) -> JsonSchema:
    """Return the parsed schema; see `SchemaParser`."""
    return JsonSchema(JsonDocuments(text, references, strict=is_new))


class JsonSchema:
    """A JSON schema and the schemas that it refers to."""

    def __init__(self, documents: JsonDocuments) -> None:
        self._documents = documents

    @property
    def text(self) -> str:
        """The text without spaces."""
        return msgspec.json.encode(self._documents.root).decode()

    @property
    def normalized_text(self) -> str:
        """The text with sorted names."""
        return msgspec.json.encode(self._documents.root, order="sorted").decode()

    text_with_references_inlined = text
    comparable_text = text

    def text_in_format(self, notation: str) -> str:
        """Return the text; JSON schemas have one notation."""
        return self.text

    def find_read_incompatibilities(
        self, writer_schema: ParsedSchema, reader_and_writer_labels: tuple[str, str]
    ) -> list[str]:
        """Return why this schema cannot read all data of another one; see `ParsedSchema`."""
        assert isinstance(writer_schema, JsonSchema)
        reader, writer = reader_and_writer_labels
        return [
            f'{{errorType:"{kind}", description:"the {reader} schema forbids values of the '
            f"{writer} one at path '{path}'\"}}"
            for kind, path in find_incompatible_changes(writer_schema._documents, self._documents)
        ]


_sorted_json = msgspec.json.Encoder(order="sorted").encode


def find_incompatible_changes(old: JsonDocuments, new: JsonDocuments) -> list[SchemaChange]:
    """Return why `new` cannot read all data of `old`."""
    forward = _CompatibilityCheck(old, new)
    changes = collect_nested_incompatibilities(
        _find_incompatibilities_of_pair, forward.resolve_type_pair(old.root, new.root)
    )
    return [SchemaChange(kind, f"#{path or '/'}") for kind, path in changes]


def _find_incompatibilities_of_pair(pair: TypePair) -> IncompatibilitySearch:
    comparison: _CompatibilityCheck = pair.context
    return comparison.find_incompatibilities(pair.one, pair.other)


class _CompatibilityCheck:
    """Compares schemas of two documents. Paths of changes are relative to the compared pair."""

    def __init__(self, old: JsonDocuments, new: JsonDocuments) -> None:
        self._old = old
        self._new = new
        self._patterns: dict[str, JavaPattern] = {}
        self._digests: dict[int, bytes] = {}

    def resolve_type_pair(self, old: Any, new: Any) -> TypePair:
        """Return the request to compare two schemas."""
        return TypePair(self._old.type_of(old), self._new.type_of(new), self)

    def _compare_subschemas(self, path: str, old: Any, new: Any) -> Generator[Any, Any, bool]:
        """Yield the changes between two inner schemas, and return True if there are some."""
        changes = yield self.resolve_type_pair(old, new)
        for kind, inner in changes:
            yield SchemaChange(kind, f"/{path}{inner}"[:PATH_LENGTH_MAX])
        return bool(changes)

    def find_incompatibilities(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        """Yield the forbidden changes between two types."""
        if old.kind == "never" or new.kind == "any":
            return
        for one, other in _alternative_subschema_pairs(old, new):
            if not (yield self.resolve_type_pair(one, other)):
                return
        yield from self._compare_schema_types(old, new)

    def _compare_schema_types(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        if old.kind in COMBINATIONS and new.kind in COMBINATIONS:
            yield from self._compare_combinations(old, new)
        elif old.kind != new.kind:
            if not (_is_kafka_connect_bytes_type(old) and _is_kafka_connect_bytes_type(new)):
                yield SchemaChange("TYPE_CHANGED", "")
        elif old.kind in _PLAIN:
            yield from _PLAIN[old.kind](old, new)
        elif old.kind == "object":
            yield from self._compare_objects(old, new)
        elif old.kind == "array":
            yield from self._compare_arrays(old, new)
        elif old.kind == "not":
            yield from self._compare_not_schemas(old, new)

    def _compare_not_schemas(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        """Compare the schemas of two `not` keywords, in the opposite direction."""
        if (yield _CompatibilityCheck(self._new, self._old).resolve_type_pair(new.parts[0], old.parts[0])):
            yield SchemaChange("NOT_TYPE_EXTENDED", "/not")

    # --- combinations ----------------------------------------------------------------------

    def _compare_combinations(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        single_old = len(old.parts) == 1
        single_new = len(new.parts) == 1
        is_wider = (
            new.kind == "anyOf"
            or (single_old and (single_new or new.kind == "oneOf"))
            or (single_new and old.kind == "allOf")
        )
        if old.kind != new.kind and not is_wider:
            yield SchemaChange("COMBINED_TYPE_CHANGED", "")
            return
        before = self._distinct_subschemas(old, self._old)
        after = self._distinct_subschemas(new, self._new)
        if len(before) < len(after) and new.kind == "allOf":
            yield SchemaChange("PRODUCT_TYPE_EXTENDED", "")
        if len(before) > len(after) and old.kind != "allOf":
            yield SchemaChange("SUM_TYPE_NARROWED", "")
        if len(before) <= len(after):
            matching = _BipartiteMatching(before, after, self.resolve_type_pair)
        else:
            matching = _BipartiteMatching(after, before, lambda one, other: self.resolve_type_pair(other, one))
        if not (yield from matching.match_all_subschemas()):
            yield SchemaChange("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "")

    def _distinct_subschemas(self, combined: JsonType, documents: JsonDocuments) -> dict[object, Any]:
        """Return the parts without repetitions, by their content."""
        kept: dict[object, Any] = {}
        for part in combined.parts:
            count_toward_work_limit(3)
            if isinstance(part, JsonType):  # it shares its object with the other parts
                kept[part.kind, part.integer, (part.kind, False, False) in kept] = part
                continue
            if id(part) not in self._digests:
                content = _sorted_json(part)
                count_toward_work_limit(len(content) // 100)
                self._digests[id(part)] = sha256(content).digest()
            kept.setdefault(self._digests[id(part)], documents.type_of(part))
        return kept

    # --- objects ---------------------------------------------------------------------------

    def _compare_objects(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        before, after = (side.keywords.get("properties", {}) for side in (old, new))
        formerly, required = (set(side.keywords.get("required", ())) for side in (old, new))
        count_toward_work_limit(10 + (len(before) + len(after) + len(formerly) + len(required)) // 4)
        for name, schema in after.items():
            is_new = name in before and name in required and name not in formerly
            if is_new and not _has_default(schema):
                yield SchemaChange("REQUIRED_ATTRIBUTE_ADDED", f"/required/{name}")
        for name in {**before, **after}:
            count_toward_work_limit()
            if name in before and name in after:
                yield from self._compare_subschemas(f"properties/{name}", before[name], after[name])
            elif name in before:
                rest = self._schema_of_undeclared_property(new, name)
                yield from self._compare_removed_member("PROPERTY", f"properties/{name}", before[name], rest)
            else:
                yield from self._compare_added_property(old, after[name], name, name in required)
        yield from self._compare_dependencies(old, new)
        yield from self._compare_additional_schemas("additionalProperties", "ADDITIONAL_PROPERTIES", old, new)
        yield from self._compare_additional_schemas("unevaluatedProperties", "UNEVALUATED_PROPERTIES", old, new)
        yield from _find_tightened_limits(old.keywords, new.keywords, "maxProperties", "minProperties")

    def _schema_of_undeclared_property(self, schema: JsonType, name: str) -> Any:
        """Return the schema of a property that `properties` lacks; None if it is forbidden."""
        patterns = schema.keywords.get("patternProperties", {})
        for pattern, node in patterns.items():
            if pattern not in self._patterns:
                self._patterns[pattern] = parse_schema_pattern(pattern)
            with pattern_errors_as_invalid_schema():
                if self._patterns[pattern].is_found_in(name):
                    return node
        rest = _schema_of_undeclared_members(schema, "additionalProperties", "unevaluatedProperties")
        # The registry does not count a schema with patterns as open.
        return None if patterns and rest is ANYTHING else rest

    def _compare_removed_member(
        self, member_kind: str, path: str, old_schema: Any, fallback_schema: Any
    ) -> IncompatibilitySearch:
        """Compare a removed PROPERTY or ITEM with `fallback_schema`, the schema that now applies to it."""
        if fallback_schema is None:
            if old_schema is not False:
                yield SchemaChange(f"{member_kind}_REMOVED_FROM_CLOSED_CONTENT_MODEL", f"/{path}")
        elif (yield from self._compare_subschemas(path, old_schema, fallback_schema)):
            kind = f"{member_kind}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"
            yield SchemaChange(kind, f"/{path}")

    def _compare_added_property(
        self, old: JsonType, added_schema: Any, name: str, is_required: bool
    ) -> IncompatibilitySearch:
        path = f"/properties/{name}"
        rest = self._schema_of_undeclared_property(old, name)
        has_default = _has_default(added_schema)
        if rest is ANYTHING:
            if not self._is_empty_schema(added_schema):
                part = "OPTIONAL" if not is_required else "REQUIRED"
                part += "_PROPERTY_WITH_DEFAULT" if is_required and has_default else "_PROPERTY"
                yield SchemaChange(f"{part}_ADDED_TO_OPEN_CONTENT_MODEL", path)
            return
        if rest is not None and (yield from self._compare_subschemas(path[1:], rest, added_schema)):
            yield SchemaChange("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path)
        if is_required and not has_default:
            yield SchemaChange("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", path)

    def _is_empty_schema(self, schema: Any) -> bool:
        """Return True if a new schema permits all values, without a reference."""
        json_type = self._new.type_of(schema)
        return json_type.kind == "any" and json_type.node is schema

    def _compare_dependencies(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        for keyword in ("dependencies", "dependentRequired", "dependentSchemas"):
            for name, needs in new.keywords.get(keyword, {}).items():
                count_toward_work_limit(3)
                path = f"dependencies/{name}"
                former = _find_property_dependency(old, name, needs)
                if not isinstance(needs, list):
                    if former is None:
                        yield SchemaChange("DEPENDENCY_SCHEMA_ADDED", f"/{path}")
                    else:
                        yield from self._compare_subschemas(path, former, needs)
                elif needs and not former:
                    yield SchemaChange("DEPENDENCY_ARRAY_ADDED", f"/{path}")
                elif needs and not set(needs) <= set(former):
                    part = "EXTENDED" if set(former) <= set(needs) else "CHANGED"
                    yield SchemaChange(f"DEPENDENCY_ARRAY_{part}", f"/{path}")

    def _compare_additional_schemas(
        self, keyword: str, member_kind: str, old: JsonType, new: JsonType
    ) -> IncompatibilitySearch:
        """Compare the schemas for properties or items that have no schema of their own."""
        before, after = (_additional_keyword_value(side, keyword) for side in (old, new))
        if after is True or before is False:
            return
        if after is False:
            yield SchemaChange(f"{member_kind}_REMOVED", f"/{keyword}")
        elif before is True:
            yield SchemaChange(f"{member_kind}_NARROWED", f"/{keyword}")
        else:
            yield from self._compare_subschemas(keyword, before, after)

    # --- arrays ----------------------------------------------------------------------------

    def _compare_arrays(self, old: JsonType, new: JsonType) -> IncompatibilitySearch:
        old_items, before = _item_schemas(old)
        new_items, after = _item_schemas(new)
        if new_items is not None and old_items is None:
            yield SchemaChange("SCHEMA_ADDED", "/items")
        elif new_items is not None:
            yield from self._compare_subschemas("items", old_items, new_items)
        for number in range(max(len(before), len(after))):
            count_toward_work_limit()
            path = f"items/{number}"
            if number < len(before) and number < len(after):
                yield from self._compare_subschemas(path, before[number], after[number])
            elif number < len(before):
                rest = _schema_of_undeclared_members(new, "additionalItems", "unevaluatedItems")
                yield from self._compare_removed_member("ITEM", path, before[number], rest)
            else:
                yield from self._compare_added_item(path, old, after[number])
        yield from self._compare_additional_schemas("additionalItems", "ADDITIONAL_ITEMS", old, new)
        yield from self._compare_additional_schemas("unevaluatedItems", "UNEVALUATED_ITEMS", old, new)
        yield from _find_tightened_limits(old.keywords, new.keywords, "maxItems", "minItems")
        yield from _find_tightened_limits(
            _keywords_with_default_min_contains(old),
            _keywords_with_default_min_contains(new),
            "maxContains",
            "minContains",
        )
        if new.keywords.get("uniqueItems") and not old.keywords.get("uniqueItems"):
            yield SchemaChange("UNIQUE_ITEMS_ADDED", "/uniqueItems")

    def _compare_added_item(self, path: str, old: JsonType, added_schema: Any) -> IncompatibilitySearch:
        rest = _schema_of_undeclared_members(old, "additionalItems", "unevaluatedItems")
        if rest is ANYTHING:
            if not self._is_empty_schema(added_schema):
                yield SchemaChange("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", f"/{path}")
        elif rest is not None and (yield from self._compare_subschemas(path, rest, added_schema)):
            yield SchemaChange("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", f"/{path}")


class _BipartiteMatching:
    """Gives each part of one combination a compatible part of its own in another one.

    It tries the equal part first, then the free parts in their order. So the usual changes need
    about one comparison for each part.

    Args:
        fewer: the parts that need a partner, by their content.
        more: the partners, by their content.
        pair: returns the request to compare a part with a partner.
    """

    def __init__(
        self, fewer: Mapping[object, Any], more: Mapping[object, Any], pair: Callable[[Any, Any], TypePair]
    ) -> None:
        self._fewer = fewer
        self._more = more
        self._pair = pair
        self._owners: dict[object, object] = {}
        self._partners: dict[object, object] = {}
        self._free: deque[object] = deque()

    def match_all_subschemas(self) -> Generator[Any, Any, bool]:
        """Return True if each part gets a partner."""
        for key, part in self._fewer.items():
            if key in self._more and not (yield self._pair(part, self._more[key])):
                self._owners[key] = self._partners[key] = key
        self._free.extend(key for key in self._more if key not in self._owners)
        for key in self._fewer:
            if key not in self._partners and not (yield from self._find_augmenting_path(key)):
                return False
        return True

    def _find_augmenting_path(self, first: object) -> Generator[Any, Any, bool]:
        """Find a partner for a part; other parts may have to take other partners for that."""
        wanted_by: dict[object, object] = {}
        waiting = [first]
        for key in waiting:
            for partner in chain(self._free, self._owners):
                count_toward_work_limit()
                if partner in wanted_by:
                    continue
                if (yield self._pair(self._fewer[key], self._more[partner])):
                    continue
                wanted_by[partner] = key
                if partner not in self._owners:
                    self._apply_augmenting_path(partner, wanted_by)
                    return True
                waiting.append(self._owners[partner])
        return False

    def _apply_augmenting_path(self, partner: object, wanted_by: Mapping[object, object]) -> None:
        # The next search begins after this partner, and tries the skipped ones last.
        self._free.rotate(-self._free.index(partner))
        self._free.popleft()
        while partner is not None:
            key = self._owners[partner] = wanted_by[partner]
            partner, self._partners[key] = self._partners.get(key), partner


# --- the parts of a schema -----------------------------------------------------------------


def _alternative_subschema_pairs(old: JsonType, new: JsonType) -> Iterator[tuple[Any, Any]]:
    """Yield pairs to try if only one side is a combination. One compatible pair suffices."""
    combined_old = old.kind in COMBINATIONS
    combined_new = new.kind in COMBINATIONS
    if combined_new and not combined_old and (new.kind != "allOf" or len(new.parts) == 1):
        yield from ((old, part) for part in new.parts)
    if combined_old and not combined_new and (old.kind == "allOf" or len(old.parts) == 1):
        yield from ((part, new) for part in old.parts)


def _has_default(schema: Any) -> bool:
    return isinstance(schema, dict) and "default" in schema


def _additional_keyword_value(schema: JsonType, keyword: str) -> Any:
    """Return the schema that a keyword has for further properties or items; True without one."""
    if keyword == "additionalItems" and schema.is_modern:
        items = schema.keywords.get("items", True)
        return items if items is False or schema.keywords.get("prefixItems") else True
    return schema.keywords.get(keyword, True)


def _schema_of_undeclared_members(schema: JsonType, additional: str, unevaluated: str) -> Any:
    """Return the schema of further properties or items; None if they are forbidden."""
    stated = _additional_keyword_value(schema, additional)
    if stated is True:
        stated = _additional_keyword_value(schema, unevaluated)
    return None if stated is False else ANYTHING if stated is True else stated


def _item_schemas(schema: JsonType) -> tuple[Any, Sequence[Any]]:
    """Return the schema of all items or None, and the schemas of single positions."""
    items = schema.keywords.get("items")
    if positions := schema.keywords.get("prefixItems"):
        return None, positions
    if isinstance(items, list):
        return None, items
    return None if schema.is_modern and isinstance(items, bool) else items, ()


def _keywords_with_default_min_contains(schema: JsonType) -> Mapping[str, Any]:
    """Return the keywords with the default of `minContains`."""
    counts = schema.is_modern and "contains" in schema.keywords
    return {"minContains": 1, **schema.keywords} if counts else {}


def _find_property_dependency(schema: JsonType, name: str, same_form_as: Any) -> Any:
    """Return the names that a property needs if `same_form_as` is a list, else its schema; or None."""
    for keyword in ("dependencies", "dependentRequired", "dependentSchemas"):
        dependency = schema.keywords.get(keyword, {}).get(name)
        if dependency is not None and isinstance(dependency, list) == isinstance(same_form_as, list):
            count_toward_work_limit(len(dependency) + len(same_form_as) if isinstance(dependency, list) else 0)
            return dependency
    return None


def _is_kafka_connect_bytes_type(schema: JsonType) -> bool:
    return isinstance(schema.node, dict) and schema.node.get("connect.type") == "bytes"


# --- plain values ----------------------------------------------------------------------------


def _compare_constants(old: JsonType, new: JsonType) -> Iterator[SchemaChange]:
    if _to_canonical_json_set([old.keywords["const"]]) != _to_canonical_json_set([new.keywords["const"]]):
        yield SchemaChange("ENUM_ARRAY_CHANGED", "/const")


def _compare_enums(old: JsonType, new: JsonType) -> Iterator[SchemaChange]:
    before = _to_canonical_json_set(old.keywords["enum"])
    after = _to_canonical_json_set(new.keywords["enum"])
    if not before <= after:
        yield SchemaChange(f"ENUM_ARRAY_{'NARROWED' if after <= before else 'CHANGED'}", "/enum")


def _to_canonical_json_set(values: list[Any]) -> set[bytes]:
    """Return JSON values in a form in which true is not 1."""
    encoded = set()
    for value in values:
        encoded.add(text := _sorted_json(value))
        count_toward_work_limit(1 + len(text) // 100)
    return encoded


def _compare_strings(old: JsonType, new: JsonType) -> Iterator[SchemaChange]:
    yield from _find_tightened_limits(old.keywords, new.keywords, "maxLength", "minLength")
    before = old.keywords.get("pattern")
    after = new.keywords.get("pattern")
    if after is not None and before != after:
        part = "ADDED" if before is None else "CHANGED"
        yield SchemaChange(f"PATTERN_{part}", "/pattern")


def _compare_numbers(old: JsonType, new: JsonType) -> Iterator[SchemaChange]:
    yield from _find_tightened_limits(old.keywords, new.keywords, "maximum", "minimum")
    yield from _find_tightened_limits(old.keywords, new.keywords, "exclusiveMaximum", "exclusiveMinimum")
    before = old.keywords.get("multipleOf")
    after = new.keywords.get("multipleOf")
    if after is not None:
        if before is None:
            yield SchemaChange("MULTIPLE_OF_ADDED", "/multipleOf")
        elif Fraction(str(before)) % Fraction(str(after)):
            part = "CHANGED" if Fraction(str(after)) % Fraction(str(before)) else "EXPANDED"
            yield SchemaChange(f"MULTIPLE_OF_{part}", "/multipleOf")
    if new.integer and not old.integer:
        yield SchemaChange("TYPE_NARROWED", "")


def _find_tightened_limits(
    old: Mapping[str, Any], new: Mapping[str, Any], highest: str, lowest: str
) -> Iterator[SchemaChange]:
    """Yield limits that are new or tighter."""
    tighter: tuple[tuple[str, str, Callable[[Any, Any], bool]], ...] = (
        (highest, "DECREASED", lambda before, after: after < before),
        (lowest, "INCREASED", lambda before, after: after > before),
    )
    for keyword, change, is_tighter in tighter:
        before, after = (_as_number(keywords.get(keyword)) for keywords in (old, new))
        if after is not None and (before is None or is_tighter(before, after)):
            kind = re.sub("([A-Z])", r"_\1", keyword).upper()
            yield SchemaChange(f"{kind}_{'ADDED' if before is None else change}", f"/{keyword}")


def _as_number(value: Any) -> int | float | None:
    """Return a limit; the exclusive limits of draft 4 are booleans, which do not count."""
    return value if isinstance(value, int | float) and not isinstance(value, bool) else None


_PLAIN: Mapping[str, Callable[[JsonType, JsonType], Iterator[SchemaChange]]] = {
    "const": _compare_constants,
    "enum": _compare_enums,
    "string": _compare_strings,
    "number": _compare_numbers,
}
