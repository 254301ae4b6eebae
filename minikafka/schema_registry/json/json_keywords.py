"""The keywords of each draft of JSON Schema, and the values that they can have.

The table has the verdicts of the two parsers in Confluent Schema Registry, everit and json-sKema.
They differ from the meta-schemas: both accept `"required": ["a", "a"]` and a negative `minLength`.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, NamedTuple

from minikafka.schema_registry.json.schema_pattern import parse_schema_pattern
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import count_toward_work_limit

MODERN = 2019
"""The drafts 2019-09 and 2020-12, which the registry reads in the same way."""
_DRAFTS = {"": 4, "draft-04/": 4, "draft-06/": 6, "draft/2019-09/": MODERN, "draft/2020-12/": MODERN}
_DRAFTS_BY_URL = {
    f"{scheme}://json-schema.org/{path}schema": draft for path, draft in _DRAFTS.items() for scheme in ("http", "https")
}
_TYPES = ("string", "number", "integer", "boolean", "null", "object", "array")


class _KeywordRule(NamedTuple):
    name: str
    fits: Callable[[Any], bool]


def _is_schema(value: Any) -> bool:
    return isinstance(value, dict | bool)


def _is_number(value: Any) -> bool:
    return type(value) in (int, float)


def _list_validator(is_valid_item: Callable[[Any], bool]) -> Callable[[Any], bool]:
    return lambda value: isinstance(value, list) and all(map(is_valid_item, value))


def _object_validator(is_valid_item: Callable[[Any], bool]) -> Callable[[Any], bool]:
    return lambda value: isinstance(value, dict) and all(map(is_valid_item, value.values()))


_TEXT = _KeywordRule("a text", lambda value: isinstance(value, str))
_BOOLEAN = _KeywordRule("a boolean", lambda value: isinstance(value, bool))
_NUMBER = _KeywordRule("a number", _is_number)
_INTEGER = _KeywordRule("an integer of 32 bits", lambda v: type(v) is int and -(2**31) <= v < 2**31)
_NAMES = _KeywordRule("a list of texts", _list_validator(_TEXT.fits))
_SCHEMA = _KeywordRule("a schema: an object or a boolean", _is_schema)
_SCHEMAS = _KeywordRule("a list of schemas", _list_validator(_is_schema))
_NAMED_SCHEMAS = _KeywordRule("an object with schemas", _object_validator(_is_schema))
_ITEMS = _KeywordRule("a schema or a list of schemas", lambda v: _is_schema(v) or _SCHEMAS.fits(v))
_DEPENDENCIES = _KeywordRule(
    "an object with schemas or lists of texts", _object_validator(lambda value: _is_schema(value) or _NAMES.fits(value))
)
_COUNTS = ("maxLength", "minLength", "maxItems", "minItems", "maxProperties", "minProperties")

_COMMON: Mapping[str, _KeywordRule] = {
    **dict.fromkeys(("$ref", "title", "description", "pattern", "format"), _TEXT),
    **dict.fromkeys(("maximum", "minimum"), _NUMBER),
    **dict.fromkeys(("allOf", "anyOf", "oneOf"), _SCHEMAS),
    **dict.fromkeys(("properties", "patternProperties"), _NAMED_SCHEMAS),
    **dict.fromkeys(("additionalProperties", "not"), _SCHEMA),
    "multipleOf": _KeywordRule("a number other than 0", lambda value: _is_number(value) and value),
    "type": _KeywordRule("a text or a list of texts", lambda v: _TEXT.fits(v) or _NAMES.fits(v)),
    "enum": _KeywordRule("a list", lambda value: isinstance(value, list)),
    "const": _KeywordRule("any value", lambda _: True),
    "required": _NAMES,
    "uniqueItems": _BOOLEAN,
}
_UNTIL_7: Mapping[str, _KeywordRule] = {
    **dict.fromkeys(_COUNTS, _INTEGER),
    "items": _ITEMS,
    "additionalItems": _SCHEMA,
    "dependencies": _DEPENDENCIES,
}
_FROM_6: Mapping[str, _KeywordRule] = {
    **dict.fromkeys(("exclusiveMaximum", "exclusiveMinimum"), _NUMBER),
    **dict.fromkeys(("propertyNames", "contains"), _SCHEMA),
}
_FROM_7: Mapping[str, _KeywordRule] = {
    **dict.fromkeys(("if", "then", "else"), _SCHEMA),
    **dict.fromkeys(("readOnly", "writeOnly"), _BOOLEAN),
}
_KEYWORDS: Mapping[int, Mapping[str, _KeywordRule]] = {
    4: {**_COMMON, **_UNTIL_7, **dict.fromkeys(("exclusiveMaximum", "exclusiveMinimum"), _BOOLEAN), "id": _TEXT},
    6: {**_COMMON, **_UNTIL_7, **_FROM_6, "$id": _TEXT},
    7: {**_COMMON, **_UNTIL_7, **_FROM_6, **_FROM_7, "$id": _TEXT},
    MODERN: {
        **_COMMON,
        **_FROM_6,
        **_FROM_7,
        **dict.fromkeys((*_COUNTS, "maxContains", "minContains"), _NUMBER),
        **dict.fromkeys(("items", "unevaluatedItems", "unevaluatedProperties"), _SCHEMA),
        **dict.fromkeys(("$defs", "dependentSchemas"), _NAMED_SCHEMAS),
        "prefixItems": _SCHEMAS,
        "dependentRequired": _KeywordRule("an object with lists of texts", _object_validator(_NAMES.fits)),
        "deprecated": _BOOLEAN,
        **dict.fromkeys(("$schema", "$dynamicRef", "$dynamicAnchor"), _TEXT),
    },
}
# Keywords of the modern drafts that have no effect without another one.
_NEEDS = {"then": "if", "else": "if", "maxContains": "contains", "minContains": "contains"}


def detect_draft_version(root: Any) -> int:
    """Return the draft that `$schema` names: 4, 6, 7 or `MODERN`. The default is 7."""
    url = root.get("$schema") if isinstance(root, dict) else None
    return _DRAFTS_BY_URL.get(url.removesuffix("#"), 7) if isinstance(url, str) else 7


def effective_keywords(node: Mapping[str, Any], draft: int, *, strict: bool) -> Mapping[str, Any]:
    """Return the keywords of a schema that have an effect in its draft.

    Args:
        node: the schema.
        draft: see `detect_draft_version`.
        strict: raise InvalidSchema for an invalid keyword, instead of leaving it out.
    """
    if draft != MODERN and "$ref" in node:
        node = {"$ref": node["$ref"]}
    shapes = _KEYWORDS[draft]
    valid = {}
    for keyword, value in node.items():
        count_toward_work_limit(2)
        if keyword in shapes and (draft != MODERN or _NEEDS.get(keyword, keyword) in node):
            try:
                _check_keyword_value(keyword, value, shapes[keyword])
            except InvalidSchema:
                if strict:
                    raise
            else:
                valid[keyword] = value
    if strict:
        _check_items_and_patterns(valid, draft)
    return node if len(valid) == len(node) else valid


def _check_items_and_patterns(keywords: Mapping[str, Any], draft: int) -> None:
    """Check the rules that a comparison does not depend on."""
    if draft == 4 and isinstance(keywords.get("items"), bool):
        raise InvalidSchema("items must be an object or a list in draft 4, not a boolean")
    for pattern in (*keywords.get("patternProperties", ()), keywords.get("pattern")):
        if pattern is not None:
            parse_schema_pattern(pattern)


def _check_keyword_value(keyword: str, value: Any, rule: _KeywordRule) -> None:
    if not rule.fits(value):
        raise InvalidSchema(f"{keyword} must be {rule.name}, not {value!r:.200}")
    if keyword == "type":
        for name in [value] if isinstance(value, str) else value:
            if name not in _TYPES:
                raise InvalidSchema(f"unknown type {name!r:.200}: a type is one of {', '.join(_TYPES)}")


def iter_subschemas(keywords: Mapping[str, Any], draft: int) -> Iterator[Any]:
    """Yield the schemas in the values of valid keywords."""
    for keyword, value in keywords.items():
        shape = _KEYWORDS[draft][keyword]
        if shape is _NAMED_SCHEMAS or shape is _DEPENDENCIES:
            yield from filter(_is_schema, value.values())
        elif shape is _SCHEMA or shape is _SCHEMAS or shape is _ITEMS:
            yield from value if isinstance(value, list) else (value,)
