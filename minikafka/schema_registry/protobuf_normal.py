"""Rewrites a Protobuf file so that files that differ only in order or notation are equal.

Names of types become full names. Imports, options, fields and ranges are sorted. Messages keep their
order. Counterpart: ProtobufSchemaUtils.toNormalizedString of Confluent Schema Registry.
"""

from __future__ import annotations

import math
import re
from dataclasses import replace
from typing import Any

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf_parser import BLOCK_LEVELS_MAX, literal_of
from minikafka.schema_registry.protobuf_types import SCALARS, ProtobufTypes
from minikafka.schema_registry.schema_limits import spend

_TRUE = ast.Identifier("true")
_CUSTOM = re.compile(r"\(([\w.]+)\)((?:\.\w+){0,%d})" % (BLOCK_LEVELS_MAX // 4))  # noqa: UP031
_NUMBER = re.compile(r"-?(?:0[xX][0-9a-fA-F]{1,16}|[1-9][0-9]{0,19})")


def plain_file(file: ast.File) -> ast.File:
    """Return a file without the differences that a conversion to a descriptor causes.

    A map is `map<K, V>` and not a message of its own, and each `reserved` has one value.
    """
    elements = [_plain(each) for each in file.file_elements]
    return ast.File(None if file.syntax == "proto2" else file.syntax, file.edition, elements)


def _plain(found: Any) -> Any:
    spend()
    if not isinstance(found, ast.Message | ast.Enum):
        return found
    elements: list[Any] = []
    reserved: list[Any] = []
    for each in with_maps(found.elements):
        if isinstance(each, ast.Reserved | ast.EnumReserved):
            spend(3 * len(each.ranges + each.names))
            elements += [type(each)([text], []) for text in each.ranges]
            reserved += [type(each)([], [name]) for name in each.names]
        else:
            elements.append(_plain(each))
    return type(found)(found.name, elements + reserved)


def with_maps(elements: list[Any]) -> list[Any]:
    """Return the declarations of a message with `map<K, V>` instead of messages for entries."""
    entries = {each.name: types for each in elements if (types := _entry_types(each))}
    found: list[Any] = []
    used = set()
    for each in elements:
        spend()
        if isinstance(each, ast.Field) and (name := each.type.rpartition(".")[2]) in entries:
            used.add(name)
            each = ast.MapField(each.name, each.number, *entries[name], each.options)
        found.append(each)
    return [each for each in found if not (isinstance(each, ast.Message) and each.name in used)]


def _entry_types(found: Any) -> tuple[str, str] | None:
    """Return the types of key and value, if a message is the entry of a map."""
    if not isinstance(found, ast.Message) or len(found.elements) != 3:
        return None
    types = {each.name: each.type for each in found.elements if isinstance(each, ast.Field)}
    if ast.Option("map_entry", _TRUE) in found.elements and types.keys() == {"key", "value"}:
        return types["key"], types["value"]
    return None


def normal_file(file: ast.File, types: ProtobufTypes) -> ast.File:
    """Return the normal form of a file from `plain_file`. Unknown types keep their names."""
    elements = _Rewriter(types, strict=False).elements(file.file_elements, types.package)
    return ast.File(file.syntax, file.edition, elements)


def check_types(file: ast.File, types: ProtobufTypes) -> None:
    """Raise InvalidSchema if a file from `plain_file` uses a type that no file defines."""
    for each in file.file_elements:
        _Rewriter(types, strict=True).elements([each], types.package)


class _Rewriter:
    def __init__(self, types: ProtobufTypes, *, strict: bool) -> None:
        self._types = types
        self._strict = strict

    def elements(self, elements: list[Any], scope: str) -> list[Any]:
        """Return the normal declarations of a block. The text orders them by their kinds."""
        found: list[Any] = []
        imports: dict[str, ast.Import] = {}
        extended: dict[str, list[Any]] = {}
        for each in elements:
            spend(3)
            if isinstance(each, ast.Import):
                imports.setdefault(each.name, each)
            elif isinstance(each, ast.Extension):
                extended.setdefault(self._type(each.typeName, scope), []).extend(each.elements)
            elif isinstance(each, ast.Reserved | ast.EnumReserved | ast.ExtensionRange):
                found += self._single_ranges(each, scope)
            elif not isinstance(each, ast.Option):
                found.append(self._element(each, scope))
        return [
            *(imports[name] for name in sorted(imports)),
            *self._options([each for each in elements if isinstance(each, ast.Option)], scope),
            *sorted((each for each in found if _rank(each) is not None), key=_rank),  # type: ignore[arg-type]
            *(
                ast.Extension(name, self.elements(each, scope))
                for name, each in extended.items()
            ),
        ]

    def _element(self, found: Any, scope: str) -> Any:
        if isinstance(found, ast.Field):
            kind = self._type(found.type, scope)
            options = self._options(found.options, scope)
            return ast.Field(found.name, found.number, kind, found.cardinality, options)
        if isinstance(found, ast.MapField):
            found = replace(found, value_type=self._type(found.value_type, scope))
        if isinstance(found, ast.MapField | ast.EnumValue):
            return replace(found, options=self._options(found.options, scope))
        if isinstance(found, ast.Method):
            taken, returned = (
                replace(each, type=self._type(each.type, scope))
                for each in (found.input_type, found.output_type)
            )
            found = replace(found, input_type=taken, output_type=returned)
        if isinstance(found, ast.Package):
            return found
        if isinstance(found, ast.Message | ast.Group):
            scope = f"{scope}.{found.name}" if scope else found.name
        return replace(found, elements=self.elements(found.elements, scope))

    def _type(self, name: str, scope: str) -> str:
        found = self._types.find(name, scope)
        if found is not None:
            spend(len(found.full_name) // 10)
            return f".{found.full_name}"
        if self._strict and name not in SCALARS:
            raise InvalidSchema(f"Could not resolve type: {name}")
        return name

    def _single_ranges(self, found: Any, scope: str) -> list[Any]:
        ranges = []
        for text in found.ranges:
            spend(5)
            first, _, last = text.partition(" to ")
            ranges.append(first if first == last else text)
        if not isinstance(found, ast.ExtensionRange):
            return [type(found)(ranges, found.names)]
        return [
            ast.ExtensionRange([each], self._options(found.options, scope)) for each in ranges
        ]

    def _options(self, options: list[ast.Option], scope: str) -> list[ast.Option]:
        """Return options by name. The parts of a custom option become one value."""
        if not options:
            return options
        by_name: dict[str, list[Any]] = {}
        merged: set[str] = set()
        for option in options:
            spend(5)
            name = option.name
            value = option.value
            custom = _CUSTOM.fullmatch(name)
            if custom and (known := self._types.find_extension(custom[1], scope)):
                name = f"({known[0]})"
                merged.update(() if known[1] else (name,))
                for part in reversed(custom[2].split(".")[1:]):
                    value = literal_of([(part, value)])
            by_name.setdefault(name, []).append(value)
        return [
            ast.Option(name, self._value(value, scope))
            for name in sorted(
                by_name, key=lambda each: each.removeprefix("(").replace(")", "")
            )
            for value in (_merged(by_name[name]) if name in merged else by_name[name])
        ]

    def _value(self, value: Any, scope: str) -> Any:
        spend(2)
        if isinstance(value, ast.Identifier):
            return ast.Identifier(_plain_number(value.name))
        if isinstance(value, list):
            values = [self._value(each, scope) for each in value]
            return values[0] if len(values) == 1 else values
        if not isinstance(value, ast.MessageLiteral):
            return value
        entries = []
        for name, inner in _entries(value):
            known = self._types.find_extension(name[1:-1], scope) if name[0] == "[" else None
            if (inner := self._value(inner, scope)) != []:
                entries.append((f"[{known[0]}]" if known else name, inner))
        return literal_of(sorted(entries, key=lambda each: each[0]))


def _rank(found: Any) -> tuple[int, str] | None:
    """Return the place of a declaration among those of its kind; None for an empty `oneof`."""
    spend()
    if isinstance(found, ast.OneOf):
        return next(
            ((each.number, "") for each in found.elements if hasattr(each, "number")), None
        )
    if hasattr(found, "number"):
        return found.number, found.name
    if hasattr(found, "ranges"):
        return (
            (int(found.ranges[0].split()[0]), "") if found.ranges else (2**31, found.names[0])
        )
    return 0, ""


def _entries(value: Any) -> list[tuple[str, Any]]:
    return [(each.name, each.value) for each in value.elements]


def _merged(values: list[Any]) -> list[Any]:
    if not all(isinstance(each, ast.MessageLiteral) for each in values):
        return values[-1:]
    return [literal_of([entry for each in values for entry in _entries(each)])]


def _plain_number(text: str) -> str:
    """Return a number in decimal notation without needless digits, and other words unchanged."""
    if _NUMBER.fullmatch(text):
        return str(int(text, 0))
    try:
        value = float(text) if "." in text or "e" in text.lower() else math.nan
    except ValueError:
        return text
    return (
        repr(value + 0.0).removesuffix(".0").replace("e+", "e")
        if math.isfinite(value)
        else text
    )
