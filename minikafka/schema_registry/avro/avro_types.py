"""Avro schemas as a graph of types, parsed from JSON. Specification: Apache Avro 1.12.

Named types can refer to themselves, so a type can contain itself.
"""

import math
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypeAlias

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.schema_limits import check_depth, count_toward_work_limit, parse_json

PRIMITIVES = frozenset(("null", "boolean", "int", "long", "float", "double", "bytes", "string"))
_NAMED = frozenset(("record", "error", "enum", "fixed"))
_NAME = re.compile(r"[^\W\d]\w*\Z", re.ASCII)
_UNRESOLVED = "name"  # the kind of a name before its definition; `aliases` has its meanings
_SIZE_MAX = 2**31 - 9  # the longest array of Java
_TEXT_OR_COMMENT = re.compile(r'("(?>(?:[^"\\]++|\\.)*)"?)|//[^\n]*+|/\*(?:.*?\*/|(.*))', re.DOTALL)
_DECIMAL = re.compile(r"[+-]?(?:NaN|Infinity|(?:\d++\.?\d*+|\.\d++)(?:[eE][+-]?\d++)?)", re.ASCII)

# Attributes of the notation; all others are properties, which a schema keeps.
_TYPE_ATTRIBUTES = frozenset(
    ("type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values")
)
_ENUM_ATTRIBUTES = _TYPE_ATTRIBUTES | {"default"}
_FIELD_ATTRIBUTES = frozenset(("name", "type", "doc", "default", "order", "aliases"))

# The Python types of a default value, by Avro type; other Avro types have a string.
_PYTHON_TYPES: Mapping[str, tuple[type, ...]] = {
    "null": (type(None),),
    "boolean": (bool,),
    "float": (int, float),
    "double": (int, float),
}

AvroTypes: TypeAlias = dict[str, "AvroType"]
"""Named types by their full names."""

type FindDefinition = Callable[[Sequence[str]], Sequence[str]]
"""Gets the full names that an undefined name can mean, and returns the schemas that define one of them."""


class AvroField(msgspec.Struct, eq=False):
    """A field of a record.

    Attributes:
        default: the default value in JSON; UNSET if there is none.
    """

    name: str
    type: AvroType
    doc: str | None
    default: Any
    order: str
    aliases: tuple[str, ...]
    properties: Mapping[str, Any]


class AvroType(msgspec.Struct, eq=False):
    """A type.

    Attributes:
        kind: "record", "union", "int" and so on.
        name: the full name of a record, enum or fixed; "" for others.
        parts: the items of an array, the values of a map, or the branches of a union.
        default: the symbol that a reader takes for unknown ones.
    """

    kind: str
    name: str = ""
    doc: str | None = None
    aliases: tuple[str, ...] = ()
    fields: tuple[AvroField, ...] = ()
    symbols: tuple[str, ...] = ()
    size: int = 0
    default: str | None = None
    parts: tuple[AvroType, ...] = ()
    properties: Mapping[str, Any] = {}

    @property
    def namespace(self) -> str:
        """The part of the full name before the last dot."""
        return self.name.rpartition(".")[0]

    @property
    def short_name(self) -> str:
        """The part of the full name after the last dot."""
        return self.name.rpartition(".")[2]

    @property
    def name_or_kind(self) -> str:
        """The name or the kind, which distinguishes the branches of a union."""
        return self.name or self.kind


def parse_avro(
    text: str, known_types: AvroTypes, *, is_new: bool, find_definition: FindDefinition | None = None
) -> AvroType:
    """Return the type that a text defines, and add its named types to `known_types`.

    Raises:
        InvalidSchema: the text is not a valid schema.
    """
    parser = _Parser(known_types, is_new=is_new, find_definition=find_definition)
    return parser.parse_root(parse_json(strip_comments(text)))


def list_definitions(text: str) -> dict[str, bool]:
    """Return the names that a text defines, with True for those at its top. It may use undefined names.

    Raises:
        InvalidSchema: the text is not a valid schema.
    """
    known_types: AvroTypes = {}
    root = _Parser(known_types, is_new=False).parse_unresolved(parse_json(strip_comments(text)))
    top = {avro_type.name for avro_type in (root, *root.parts)}
    return {name: name in top for name in known_types}


def strip_comments(text: str) -> str:
    """Return a schema without the comments that Java's parser allows. Lines keep their numbers.

    Raises:
        InvalidSchema: a comment has no end.
    """
    return _TEXT_OR_COMMENT.sub(_strip_comment, text) if "/" in text else text


def _strip_comment(match: re.Match[str]) -> str:
    count_toward_work_limit()
    if match[2] is not None:
        raise InvalidSchema("this is not JSON: a comment has no end")
    return match[1] or "\n" * match[0].count("\n") or " "


class _Parser:
    """Reads one text. A name can be used before its definition, so names are resolved last."""

    def __init__(self, known: AvroTypes, *, is_new: bool, find_definition: FindDefinition | None = None) -> None:
        self._find_definition = find_definition
        self._known = known
        self._is_new = is_new
        self._parsed_types: list[AvroType] = []
        self._redefinitions: list[AvroType] = []
        self._primitives = {name: AvroType(name) for name in sorted(PRIMITIVES)}

    def parse_unresolved(self, node: Any) -> AvroType:
        """Return the type of a text's JSON value, with placeholders for the names that are not defined yet."""
        return self._parse_type(node, "", 0)

    def parse_root(self, node: Any) -> AvroType:
        """Return the type of the text's JSON value."""
        root = self._resolve_forward_reference(self.parse_unresolved(node))
        for kind in self._parsed_types:
            kind.parts = tuple(map(self._resolve_forward_reference, kind.parts))
            for field in kind.fields:
                field.type = self._resolve_forward_reference(field.type)
            if (repeated := _first_duplicate(branch.name_or_kind for branch in kind.parts)) is not None:
                raise InvalidSchema(f"Duplicate in union: {repeated}")
        for kind in self._redefinitions:
            if not _is_equal(kind, self._known[kind.name]):
                raise InvalidSchema(f"Can't redefine: {kind.name}")
        if self._is_new:
            for kind in self._parsed_types:
                _check_defaults(kind)
        return root

    def _resolve_forward_reference(self, avro_type: AvroType) -> AvroType:
        count_toward_work_limit()
        if avro_type.kind != _UNRESOLVED:
            return self._known.get(avro_type.name, avro_type)
        if self._find_definition is not None and self._known.keys().isdisjoint(avro_type.aliases):
            # This extends `_parsed_types`, so `parse_root` also resolves the names in those texts.
            for text in self._find_definition(avro_type.aliases):
                self.parse_unresolved(parse_json(strip_comments(text)))
        for name in avro_type.aliases:
            if name in self._known:
                return self._known[name]
        raise InvalidSchema(f"Undefined schema: {avro_type.aliases[0]}")

    def _parse_type(self, node: Any, namespace: str, depth: int) -> AvroType:
        check_depth(depth)
        count_toward_work_limit(5 + len(namespace) // 20)
        if isinstance(node, str):
            return self._look_up_name(node, namespace)
        if isinstance(node, list):
            if any(isinstance(branch, list) for branch in node):
                raise InvalidSchema(f"Nested union: {_json_excerpt(node)}")
            parts = [self._parse_type(branch, namespace, depth + 1) for branch in node]
            return self._add_to_parsed_types(AvroType("union", parts=tuple(parts)))
        if not isinstance(node, dict):
            raise InvalidSchema(f"Schema not yet supported: {_json_excerpt(node)}")
        kind = _required_attribute(node, "type", str, "No type")
        if kind in PRIMITIVES:
            return AvroType(kind, properties=_custom_properties(node, _TYPE_ATTRIBUTES))
        if kind in _NAMED:
            return self._parse_definition(kind, node, namespace, depth)
        if kind not in ("array", "map"):
            return self._look_up_name(kind, namespace)
        part = "items" if kind == "array" else "values"
        if part not in node:
            raise InvalidSchema(f"{kind.capitalize()} has no {part} type: {_json_excerpt(node)}")
        inner = self._parse_type(node[part], namespace, depth + 1)
        return self._add_to_parsed_types(
            AvroType(kind, parts=(inner,), properties=_custom_properties(node, _TYPE_ATTRIBUTES))
        )

    def _add_to_parsed_types(self, avro_type: AvroType) -> AvroType:
        self._parsed_types.append(avro_type)
        return avro_type

    def _look_up_name(self, name: str, namespace: str) -> AvroType:
        if name in PRIMITIVES:
            return self._primitives[name]
        names = (_full_name(name, namespace), name)
        known = self._known.get(names[0]) or self._known.get(name)
        return known or AvroType(_UNRESOLVED, aliases=names)

    def _parse_definition(self, type_name: str, node: dict[str, Any], outer_namespace: str, depth: int) -> AvroType:
        name = _required_attribute(node, "name", str, "No name in schema")
        stated = _string_attribute(node, "namespace")
        name = _full_name(name, outer_namespace if stated is None else stated)
        named_type = AvroType(type_name, name, _string_attribute(node, "doc"))
        aliases = (_full_name(alias, named_type.namespace) for alias in self._parse_aliases(node))
        named_type.aliases = tuple(dict.fromkeys(aliases))
        named_type.properties = _custom_properties(node, _ENUM_ATTRIBUTES if type_name == "enum" else _TYPE_ATTRIBUTES)
        for full_name in (name, *named_type.aliases):
            for part in full_name.split("."):
                self._check_name(part)
        if not named_type.short_name:
            raise InvalidSchema(f"Empty name: {_json_excerpt(node)}")
        if self._is_new and name in PRIMITIVES:
            raise InvalidSchema(f"Schemas may not be named after primitives: {name}")
        if self._known.setdefault(name, named_type) is not named_type:
            self._redefinitions.append(named_type)
        if type_name == "enum":
            self._fill_enum(named_type, node)
        elif type_name == "fixed":
            named_type.size = _required_attribute(node, "size", int, "Invalid or no size")
            if self._is_new and not 0 <= named_type.size <= _SIZE_MAX:
                raise InvalidSchema(f"Invalid fixed size of {name}: it is 0 to {_SIZE_MAX}")
        else:
            fields = _required_attribute(node, "fields", list, "Record has no fields")
            named_type.fields = tuple([self._parse_field(field, named_type, depth) for field in fields])
            if (repeated := _first_duplicate(field.name for field in named_type.fields)) is not None:
                raise InvalidSchema(f"Duplicate field {repeated} in record {named_type.name}")
        return self._add_to_parsed_types(named_type)

    def _fill_enum(self, enum: AvroType, node: dict[str, Any]) -> None:
        enum.symbols = tuple(_required_attribute(node, "symbols", list, "Enum has no symbols"))
        enum.default = _string_attribute(node, "default")
        for symbol in enum.symbols:
            self._check_name(symbol)
        if (repeated := _first_duplicate(enum.symbols)) is not None:
            raise InvalidSchema(f"Duplicate enum symbol: {repeated}")
        if enum.default is not None and enum.default not in enum.symbols:
            raise InvalidSchema(
                f"The Enum Default: {enum.default} is not in the enum symbol set: {_json_excerpt(enum.symbols)}"
            )

    def _parse_field(self, node: Any, record: AvroType, depth: int) -> AvroField:
        count_toward_work_limit(5)
        name = _required_attribute(node, "name", str, "No field name")
        self._check_name(name)
        if "type" not in node:
            raise InvalidSchema(f"No field type: {_json_excerpt(node)}")
        kind = self._parse_type(node["type"], record.namespace, depth + 1)
        default = node.get("default", msgspec.UNSET)
        if kind.kind in ("float", "double") and isinstance(default, str):
            default = _parse_number(default)
        order = str(node.get("order", "ascending")).lower()
        if order not in ("ascending", "descending", "ignore"):
            raise InvalidSchema(f"field {name} has the unknown order {order:.200}")
        properties = _custom_properties(node, _FIELD_ATTRIBUTES)
        aliases = self._parse_aliases(node)
        return AvroField(name, kind, _string_attribute(node, "doc"), default, order, aliases, properties)

    def _parse_aliases(self, node: dict[str, Any]) -> tuple[str, ...]:
        if "aliases" not in node:
            return ()
        stated = _required_attribute(node, "aliases", list, "aliases not an array")
        names = [alias for alias in stated if isinstance(alias, str)]
        if self._is_new and len(names) < len(stated):
            raise InvalidSchema(f"alias not a string: {_json_excerpt(stated)}")
        count_toward_work_limit(len(names))
        return tuple(dict.fromkeys(names))

    def _check_name(self, name: object) -> None:
        count_toward_work_limit()
        if not isinstance(name, str) or (self._is_new and not _NAME.match(name)):
            raise InvalidSchema(
                f"Illegal name {_json_excerpt(name)}: a name has letters, digits and underscores, and "
                "does not begin with a digit"
            )


def _parse_number(text: str) -> float | str:
    """Return the number in a text, as Java reads it. NaN and the infinities stay texts."""
    if not _DECIMAL.fullmatch(text.strip()):
        return text
    value = float(text)
    if math.isfinite(value):
        return value
    return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"


def _check_defaults(record: AvroType) -> None:
    for field in record.fields:
        value = field.default
        if field.type.kind in ("float", "double") and value in ("NaN", "Infinity", "-Infinity"):
            continue
        if value is not msgspec.UNSET and not _is_valid_default(value, field.type, 0):
            raise InvalidSchema(
                f"Invalid default for field {field.name}: {_json_excerpt(value)} not a "
                f"{field.type.name_or_kind} ({record.name})"
            )


def _is_equal(one: AvroType, other: AvroType) -> bool:
    """Return whether two definitions are equal for Avro, which ignores `doc` and aliases."""
    count_toward_work_limit(3 + len(one.symbols))
    if one is other:
        return True
    facts = [
        (
            definition.kind,
            definition.name,
            definition.size,
            definition.symbols,
            definition.properties,
            len(definition.parts),
        )
        for definition in (one, other)
    ]
    fields = [
        [(field.name, field.default, field.order, field.properties) for field in definition.fields]
        for definition in (one, other)
    ]
    inner = [(*definition.parts, *(field.type for field in definition.fields)) for definition in (one, other)]
    return (
        facts[0] == facts[1]
        and fields[0] == fields[1]
        and all(a is b or (not a.name and _is_equal(a, b)) for a, b in zip(*inner, strict=True))
    )


def _first_duplicate(names: Iterable[str]) -> str | None:
    """Return the first name that occurs twice, or None."""
    seen: set[str] = set()
    for name in names:
        if name in seen:
            return name
        seen.add(name)
    return None


def _full_name(name: str, namespace: str) -> str:
    """Return the full name. A name with a dot has its own namespace, which can be empty."""
    count_toward_work_limit(len(namespace) // 20)
    if "." in name or not namespace:
        return name[1:] if name.rfind(".") == 0 else name
    return f"{namespace}.{name}"


def _string_attribute(node: dict[str, Any], name: str) -> str | None:
    """Return an attribute if it is a text; Avro ignores other values."""
    value = node.get(name)
    return value if isinstance(value, str) else None


def _required_attribute(node: Any, name: str, expected_type: type, message: str) -> Any:
    value = node.get(name) if isinstance(node, dict) else None
    if not isinstance(value, expected_type) or isinstance(value, bool):
        raise InvalidSchema(f"{message}: {_json_excerpt(node)}")
    return value


def _custom_properties(node: dict[str, Any], reserved: frozenset[str]) -> dict[str, Any]:
    return {name: value for name, value in node.items() if name not in reserved}


def _json_excerpt(node: object) -> str:
    text = msgspec.json.encode(node).decode()
    return text if len(text) <= 200 else f"{text[:200]}…"


def _is_valid_default(value: Any, avro_type: AvroType, depth: int) -> bool:
    """Return whether a default value in JSON has the type."""
    check_depth(depth)  # the defaults of fields can lead to each other
    count_toward_work_limit(2)
    match avro_type.kind:
        case "int" | "long":
            limit = 2**31 if avro_type.kind == "int" else 2**63
            return type(value) is int and -limit <= value < limit
        case "union":
            return any(_is_valid_default(value, branch, depth + 1) for branch in avro_type.parts)
        case "array" | "map":
            fits = isinstance(value, list if avro_type.kind == "array" else dict)
            parts = value.values() if isinstance(value, dict) else value
            return fits and all(_is_valid_default(item, avro_type.parts[0], depth + 1) for item in parts)
        case "record" | "error":
            return isinstance(value, dict) and all(
                _is_valid_default(value.get(field.name, field.default), field.type, depth + 1)
                for field in avro_type.fields
            )
    return type(value) in _PYTHON_TYPES.get(avro_type.kind, (str,))
