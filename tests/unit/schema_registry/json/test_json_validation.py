"""Values are validated in bounded time, with the registry's dialect of JSON Schema."""

import json
from typing import Any

import pytest

from minikafka.schema_registry.record_encoding import build_payload_encoder
from minikafka.schema_registry.record_values import SchemaMismatch
from minikafka.schema_registry.whole_schema import SchemaWithReferences

DRAFT_7 = "http://json-schema.org/draft-07/schema#"
MODERN = "https://json-schema.org/draft/2020-12/schema"
WORDS = "^([A-Za-z]+ ?)+$"
NO_WORDS = json.dumps("International Business Machines Corporation Inc.")
"""A search with backtracking takes days."""
NAMES = {"patternProperties": {WORDS: {"type": "integer"}}, "additionalProperties": False}


def written(schema: Any, text: str, *, is_bounded: bool = True) -> str:
    """Return the text in the record."""
    words = json.dumps({"$schema": DRAFT_7, "pattern": WORDS})
    references = (("words.json", words),) if "$ref" in schema else ()
    whole = SchemaWithReferences(1, "JSON", json.dumps(schema), references)
    return build_payload_encoder(whole, refuse_unbounded_patterns=is_bounded)(text)[5:].decode()


@pytest.mark.parametrize(
    ("schema", "fits", "misfits"),
    [
        ({"items": [{"type": "number"}, {"type": "string"}]}, '[1, "a"]', "[1, 2]"),
        ({"$schema": MODERN, "prefixItems": [{"type": "number"}]}, "[1]", '["a"]'),
        ({"$schema": "http://json-schema.org/schema#", "maximum": 1, "exclusiveMaximum": True}, "0", "1"),
        ({"prefixItems": [{"type": "number"}], "items": False}, "[1]", "[1, 2]"),
        ({"items": {"prefixItems": [{}], "items": {"type": "null"}}}, "[[1, null]]", "[[1, 2]]"),
        ({"contains": {"const": 1}, "minContains": 0, "maxContains": 1}, "[2]", "[1, 1]"),
        ({"properties": {"prefixItems": {}}, "dependencies": {"a": ["b"]}}, "{}", '{"a": 1}'),
        ({"pattern": r"^\p{L}+$"}, '"Åsa"', '"A1"'),
        ({"multipleOf": 0.01}, "19.90", "19.999"),
        ({"type": "number"}, "12345678901234567.89", "NaN"),
        ({"pattern": WORDS}, '"Ann Lee"', NO_WORDS),
        ({"$ref": "words.json"}, '"Ann Lee"', NO_WORDS),
        ({"$schema": DRAFT_7, "pattern": WORDS, "items": {"$ref": "#"}}, '["Ann"]', f"[{NO_WORDS}]"),
        (NAMES, '{"Ann": 1}', f"{{{NO_WORDS}: 1}}"),
        (NAMES, "{}", '{"Ann": "a"}'),
        ({"uniqueItems": True}, "[{}, []]", json.dumps([{"n": n} for n in range(3000)])),
    ],
    ids=lambda each: str(each)[:30],
)  # fmt: skip
def test_json_values_are_validated_against_keywords_of_both_old_and_new_schema_drafts(
    schema: Any, fits: str, misfits: str
) -> None:
    assert written(schema, fits) == fits
    with pytest.raises(SchemaMismatch):
        written(schema, misfits)


@pytest.mark.parametrize(
    ("schema", "text"),
    [
        ({"pattern": r"(a)\1"}, '"aa"'),
        ({"$schema": MODERN, "$ref": "words.json"}, '"a"'),
        ({"$schema": MODERN, "patternProperties": {"a": True}, "unevaluatedProperties": False}, "{}"),
    ],
)  # fmt: skip
def test_schema_with_a_backtracking_regex_is_refused_if_validation_time_is_bounded(schema: Any, text: str) -> None:
    """In the broker process, the error suggests `minikafka produce --schema` instead."""
    assert written(schema, text, is_bounded=False) == text
    with pytest.raises(ValueError, match="use minikafka produce --schema"):
        written(schema, text)
