"""Validates values with the library jsonschema, in the dialect in which the registry reads schemas.

The default draft is 7, patterns are Java's, and `multipleOf` is exact. Each keyword counts its
steps, and patterns are searched without backtracking, so no value holds up the brokers.
"""

import json
import math
from collections.abc import Callable, Iterable, Iterator
from fractions import Fraction
from functools import cache
from itertools import product
from typing import Any

from minikafka.core.base.regex.java_pattern import UnsupportedPattern
from minikafka.schema_registry.json.json_keywords import MODERN, detect_draft_version
from minikafka.schema_registry.json.schema_pattern import parse_schema_pattern, pattern_errors_as_invalid_schema
from minikafka.schema_registry.record_values import check_stack
from minikafka.schema_registry.schema_limits import count_toward_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, import_optional

_Keyword = Callable[[Any, Any, Any, Any], Iterable[Any] | None]
"""Gets the validator, the keyword's value, the instance and the schema; returns the errors."""


def build_json_validator(schema: SchemaWithReferences, *, refuse_unbounded_patterns: bool) -> Any:
    """Return a validator of the library.

    Args:
        refuse_unbounded_patterns: refuse the rare schemas for which only Python's patterns can validate a value.

    Raises:
        ValueError: the schema is refused, or the library is missing.
    """
    root = json.loads(schema.text)
    draft = MODERN if _implies_modern_draft(schema.text) else detect_draft_version(root)
    name = "202012" if draft == MODERN else str(draft)
    name = "201909" if draft == MODERN and "2019" in root.get("$schema", "") else name
    seen: set[str] = set()

    def strip_schema_keyword(node: dict[str, Any]) -> dict[str, Any]:
        # At a `$schema`, the library would change to a validator without the keywords below.
        if isinstance(node.get("$schema"), str) and detect_draft_version(node) == draft:
            del node["$schema"]
        seen.update(key for key in node if key != "$schema" or isinstance(node[key], str))
        return node

    referencing = import_optional("referencing")
    drafts = import_optional("referencing.jsonschema")
    resources = [(uri, json.loads(text, object_hook=strip_schema_keyword)) for uri, text in schema.references]
    root = json.loads(schema.text, object_hook=strip_schema_keyword)
    if refuse_unbounded_patterns and ("$schema" in seen or {"patternProperties", "unevaluatedProperties"} <= seen):
        raise ValueError(
            "its schema mixes drafts, or has patternProperties and unevaluatedProperties: "
            "use minikafka produce --schema"
        )
    # With a registry of its own, the validator downloads no reference.
    registry = referencing.Registry().with_resources(
        (uri, referencing.Resource.from_contents(node, getattr(drafts, f"DRAFT{name}"))) for uri, node in resources
    )
    validators = import_optional("jsonschema.validators")
    base = getattr(validators, f"Draft{name}Validator")
    keywords = {**base.VALIDATORS, **_KeywordValidators(base.VALIDATORS, is_bounded=refuse_unbounded_patterns).by_name}
    counted = {keyword: _with_work_step_counting(validate) for keyword, validate in keywords.items()}
    return validators.extend(base, counted)(root, registry=registry)


def _implies_modern_draft(text: str) -> bool:
    """Return True if a schema names no draft, and draft 7 would refuse values that it allows.

    These two keywords relax `items` and `contains`, and draft 7 ignores them.
    """
    nodes: list[dict[str, Any]] = []

    def collect_object(node: dict[str, Any]) -> dict[str, Any]:
        nodes.append(node)
        return node

    root = json.loads(text, object_hook=collect_object)
    return (
        any(isinstance(node.get("prefixItems"), list) or node.get("minContains") == 0 for node in nodes)
        and "$schema" not in root
        and not any(isinstance(node.get("items"), list) for node in nodes)  # only up to draft 7
    )


def _with_work_step_counting(keyword: _Keyword) -> _Keyword:
    def count_and_validate(validator: Any, keyword_value: Any, value: Any, schema: Any) -> Iterable[Any] | None:
        count_toward_work_limit(10)
        check_stack(percent_max=60)
        return keyword(validator, keyword_value, value, schema)

    return count_and_validate


class _KeywordValidators:
    """The keywords that replace the `usual` ones of the library; each is a `_Keyword`."""

    def __init__(self, usual: dict[str, _Keyword], *, is_bounded: bool) -> None:
        self._usual = usual
        self._is_bounded = is_bounded
        self._error = import_optional("jsonschema").ValidationError
        self._parsed = cache(parse_schema_pattern)
        self.by_name: dict[str, _Keyword] = {
            "pattern": self._validate_pattern,
            "patternProperties": self._validate_pattern_properties,
            "additionalProperties": self._validate_additional_properties,
            "multipleOf": self._validate_multiple_of,
            "uniqueItems": self._validate_unique_items,
        }

    def _matches_pattern(self, pattern: str, text: str) -> bool:
        try:
            return self._parsed(pattern).is_found_in(text)
        except UnsupportedPattern as problem:
            if self._is_bounded:
                raise ValueError(f"{problem}; use minikafka produce --schema") from None
            with pattern_errors_as_invalid_schema():
                return self._parsed(pattern).with_backtracking.search(text) is not None

    def _validate_pattern(self, _: Any, keyword_value: str, value: Any, __: Any) -> Iterator[Any]:
        if isinstance(value, str) and not self._matches_pattern(keyword_value, value):
            yield self._error(f"{value!r:.100} does not match {keyword_value!r}")

    def _validate_pattern_properties(self, validator: Any, keyword_value: Any, value: Any, _: Any) -> Any:
        for name, pattern in product(value if isinstance(value, dict) else (), keyword_value):
            if self._matches_pattern(pattern, name):
                yield from validator.descend(value[name], keyword_value[pattern], path=name)

    def _validate_additional_properties(self, validator: Any, keyword_value: Any, value: Any, schema: Any) -> Any:
        pairs = product(value if isinstance(value, dict) else (), schema.get("patternProperties", ()))
        matched = (name for name, pattern in pairs if self._matches_pattern(pattern, name))
        known = {"properties": {*schema.get("properties", ()), *matched}}
        return self._usual["additionalProperties"](validator, keyword_value, value, known)

    def _validate_multiple_of(self, _: Any, keyword_value: float, value: Any, __: Any) -> Iterator[Any]:
        if isinstance(value, float) and math.isinf(value):
            yield self._error("the number is too large to check multipleOf; write it without a point or an exponent")
        elif type(value) in (int, float) and Fraction(repr(value)) % Fraction(repr(keyword_value)):
            yield self._error(f"{value!r} is not a multiple of {keyword_value}")

    def _validate_unique_items(self, validator: Any, keyword_value: bool, value: Any, schema: Any) -> Any:
        # The library compares each item with each other one, unless it can sort them.
        if keyword_value and isinstance(value, list) and {*map(type, value)} not in ({str}, {int}):
            count_toward_work_limit(len(value) ** 2 // 2)
        return self._usual["uniqueItems"](validator, keyword_value, value, schema)
