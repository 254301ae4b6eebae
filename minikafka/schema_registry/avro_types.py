"""Avro schemas as a graph of types, parsed from JSON. Specification: Apache Avro 1.12.

Named types can refer to themselves, so a type can contain itself.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, TypeAlias

import msgspec

from minikafka.schema_registry.parsed_schema import InvalidSchema

__all__ = ["PRIMITIVES", "AvroField", "AvroType", "AvroTypes", "parse_avro"]

PRIMITIVES = frozenset(("null", "boolean", "int", "long", "float", "double", "bytes", "string"))
_NAMED = frozenset(("record", "error", "enum", "fixed"))
_NAME = re.compile(r"[^\W\d]\w*\Z", re.ASCII)
_DEEPEST = 200

# Attributes of the notation; all others are properties, which a schema keeps.
_RESERVED = {
    "record": {"type", "name", "namespace", "doc", "fields", "aliases"},
    "enum": {"type", "name", "namespace", "doc", "symbols", "default", "aliases"},
    "fixed": {"type", "name", "namespace", "doc", "size", "aliases"},
    "array": {"type", "items"},
    "map": {"type", "values"},
    "field": {"name", "type", "doc", "default", "order", "aliases"},
}

# The Python types of a default value, by Avro type; other Avro types have a string.
_PYTHON_TYPES: Mapping[str, tuple[type, ...]] = {
    "null": (type(None),),
    "boolean": (bool,),
    "float": (int, float),
    "double": (int, float),
}

AvroTypes: TypeAlias = dict[str, "AvroType"]
"""Named types by their full names."""


class AvroField(msgspec.Struct, eq=False):
    """A field of a record.

    Attributes:
        default: in JSON; UNSET if there is none.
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
    def label(self) -> str:
        """The name or the kind, which distinguishes the branches of a union."""
        return self.name or self.kind


def parse_avro(text: str, known: AvroTypes, *, is_new: bool) -> AvroType:
    """Return the type that a text defines, and add its named types to `known`.

    Raises:
        InvalidSchema: the text is no schema.
    """
    try:
        node = msgspec.json.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise InvalidSchema(f"this is not JSON: {error}") from None
    return _Parser(known, is_new=is_new).type_of(node, "", 0)


class _Parser:
    def __init__(self, known: AvroTypes, *, is_new: bool) -> None:
        self._known = known
        self._is_new = is_new

    def type_of(self, node: Any, namespace: str, depth: int) -> AvroType:
        """Return the type of a JSON node."""
        if depth > _DEEPEST:
            raise InvalidSchema(f"the schema is nested more than {_DEEPEST} levels deep")
        if isinstance(node, str):
            return self._named(node, namespace)
        if isinstance(node, list):
            return self._union(node, namespace, depth)
        if not isinstance(node, dict):
            raise InvalidSchema(f"Schema not yet supported: {_shown(node)}")
        return self._described(node, namespace, depth)

    def _described(self, node: dict[str, Any], namespace: str, depth: int) -> AvroType:
        """Return the type of a JSON object."""
        kind = node.get("type")
        if isinstance(kind, dict | list):
            return self.type_of(kind, namespace, depth + 1)
        if not isinstance(kind, str):
            raise InvalidSchema(f"No type: {_shown(node)}")
        if kind in PRIMITIVES:
            return AvroType(kind, properties=_properties(node, {"type"}))
        if kind in _NAMED:
            return self._definition(kind, node, namespace, depth)
        if kind in ("array", "map"):
            part = "items" if kind == "array" else "values"
            if part not in node:
                raise InvalidSchema(f"{kind.capitalize()} has no {part} type: {_shown(node)}")
            inner = self.type_of(node[part], namespace, depth + 1)
            return AvroType(kind, parts=(inner,), properties=_properties(node, _RESERVED[kind]))
        return self._named(kind, namespace)

    def _named(self, name: str, namespace: str) -> AvroType:
        if name in PRIMITIVES:
            return AvroType(name)
        if "." not in name and namespace and f"{namespace}.{name}" in self._known:
            name = f"{namespace}.{name}"
        found = self._known.get(name)
        if found is None:
            raise InvalidSchema(f"Undefined schema: {name}")
        return found

    def _union(self, node: list[Any], namespace: str, depth: int) -> AvroType:
        branches = tuple(self.type_of(each, namespace, depth + 1) for each in node)
        labels = [each.label for each in branches]
        if "union" in labels:
            raise InvalidSchema(f"Nested union: {_shown(node)}")
        if (repeated := _repeated(labels)) is not None:
            raise InvalidSchema(f"Duplicate in union: {repeated}")
        return AvroType("union", parts=branches)

    def _definition(
        self, kind: str, node: dict[str, Any], outer_namespace: str, depth: int
    ) -> AvroType:
        name = _required(node, "name", str, "No name in schema")
        stated = node.get("namespace")
        if "." not in name:
            namespace = outer_namespace if stated is None else stated
            name = f"{namespace}.{name}" if namespace else name
        for part in name.split("."):
            self._check_name(part)
        if name in self._known:
            raise InvalidSchema(f"Can't redefine: {name}")
        reserved = _RESERVED["record" if kind == "error" else kind]
        found = AvroType(
            kind,
            name,
            node.get("doc"),
            tuple(_full(alias, name) for alias in node.get("aliases") or ()),
            properties=_properties(node, reserved),
        )
        self._known[name] = found
        if kind == "enum":
            self._fill_enum(found, node)
        elif kind == "fixed":
            found.size = _required(node, "size", int, "Invalid or no size")
        else:
            fields = _required(node, "fields", list, "Record has no fields")
            found.fields = tuple(self._field(each, found, depth) for each in fields)
            if (repeated := _repeated(each.name for each in found.fields)) is not None:
                raise InvalidSchema(f"Duplicate field {repeated} in record {found.name}")
        return found

    def _fill_enum(self, found: AvroType, node: dict[str, Any]) -> None:
        found.symbols = tuple(_required(node, "symbols", list, "Enum has no symbols"))
        found.default = node.get("default")
        for symbol in found.symbols:
            self._check_name(symbol)
        if (repeated := _repeated(found.symbols)) is not None:
            raise InvalidSchema(f"Duplicate enum symbol: {repeated}")
        if found.default is not None and found.default not in found.symbols:
            raise InvalidSchema(
                f"The Enum Default: {found.default} is not in the enum symbol set: "
                f"{list(found.symbols)}"
            )

    def _field(self, node: Any, record: AvroType, depth: int) -> AvroField:
        name = _required(node, "name", str, "No field name")
        self._check_name(name)
        if "type" not in node:
            raise InvalidSchema(f"No field type: {_shown(node)}")
        field_type = self.type_of(node["type"], record.namespace, depth + 1)
        default = node.get("default", msgspec.UNSET)
        if self._is_new and default is not msgspec.UNSET and not _fits(default, field_type):
            raise InvalidSchema(
                f"Invalid default for field {name}: {_shown(default)} not a "
                f"{field_type.label} ({record.name})"
            )
        order = str(node.get("order", "ascending")).lower()
        if order not in ("ascending", "descending", "ignore"):
            raise InvalidSchema(f"field {name} has the unknown order {order}")
        return AvroField(
            name,
            field_type,
            node.get("doc"),
            default,
            order,
            tuple(node.get("aliases") or ()),
            _properties(node, _RESERVED["field"]),
        )

    def _check_name(self, name: object) -> None:
        if not isinstance(name, str) or (self._is_new and not _NAME.match(name)):
            raise InvalidSchema(
                f"Illegal name {_shown(name)}: a name has letters, digits and underscores, and "
                "does not begin with a digit"
            )


def _repeated(names: Iterable[str]) -> str | None:
    """Return the first name that occurs twice, or None."""
    seen: set[str] = set()
    for name in names:
        if name in seen:
            return name
        seen.add(name)
    return None


def _full(alias: str, name: str) -> str:
    """Return the full name of an alias, which is in the namespace of its type by default."""
    namespace = name.rpartition(".")[0]
    return alias if "." in alias or not namespace else f"{namespace}.{alias}"


def _required(node: Any, name: str, kind: type, message: str) -> Any:
    value = node.get(name) if isinstance(node, dict) else None
    if not isinstance(value, kind) or isinstance(value, bool):
        raise InvalidSchema(f"{message}: {_shown(node)}")
    return value


def _properties(node: dict[str, Any], reserved: set[str]) -> dict[str, Any]:
    return {name: value for name, value in node.items() if name not in reserved}


def _shown(node: object) -> str:
    text = msgspec.json.encode(node).decode()
    return text if len(text) <= 200 else f"{text[:200]}…"


def _fits(value: Any, kind: AvroType) -> bool:
    """Return whether a default value in JSON has the type."""
    match kind.kind:
        case "int" | "long":
            limit = 2**31 if kind.kind == "int" else 2**63
            return type(value) is int and -limit <= value < limit
        case "union":
            return any(_fits(value, branch) for branch in kind.parts)
        case "array" | "map":
            fits = isinstance(value, list if kind.kind == "array" else dict)
            parts = value.values() if isinstance(value, dict) else value
            return fits and all(_fits(each, kind.parts[0]) for each in parts)
        case "record" | "error":
            return isinstance(value, dict) and all(
                _fits(value.get(each.name, each.default), each.type) for each in kind.fields
            )
    return type(value) in _PYTHON_TYPES.get(kind.kind, (str,))
