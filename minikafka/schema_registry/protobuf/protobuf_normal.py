"""Rewrites a Protobuf file so that files that differ only in order or notation are equal.

Names of types become full names. Imports, options, fields and ranges are sorted. Messages keep their
order. Counterpart: ProtobufSchemaUtils.toNormalizedString of Confluent Schema Registry.
"""

import math
import re
from dataclasses import replace
from typing import Any

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_parser import BLOCK_LEVELS_MAX, build_message_literal
from minikafka.schema_registry.protobuf.protobuf_types import SCALARS, ProtobufTypes
from minikafka.schema_registry.schema_limits import count_toward_work_limit

_TRUE = ast.Identifier("true")
_CUSTOM = re.compile(r"\(([\w.]+)\)((?:\.\w+){0,%d})" % (BLOCK_LEVELS_MAX // 4))  # noqa: UP031
_NUMBER = re.compile(r"-?(?:0[xX][0-9a-fA-F]{1,16}|[1-9][0-9]{0,19})")


def canonicalize_maps_and_reserved(file: ast.File) -> ast.File:
    """Return a file without the differences that a conversion to a descriptor causes.

    A map is `map<K, V>` and not a message of its own, and each `reserved` has one value.
    """
    elements = [_canonicalize_declaration(element) for element in file.file_elements]
    return ast.File(None if file.syntax == "proto2" else file.syntax, file.edition, elements)


def _canonicalize_declaration(declaration: Any) -> Any:
    count_toward_work_limit()
    if not isinstance(declaration, ast.Message | ast.Enum):
        return declaration
    elements: list[Any] = []
    reserved: list[Any] = []
    for element in collapse_map_entries(declaration.elements):
        if isinstance(element, ast.Reserved | ast.EnumReserved):
            count_toward_work_limit(3 * len(element.ranges + element.names))
            elements += [type(element)([text], []) for text in element.ranges]
            reserved += [type(element)([], [name]) for name in element.names]
        else:
            elements.append(_canonicalize_declaration(element))
    return type(declaration)(declaration.name, elements + reserved)


def collapse_map_entries(elements: list[Any]) -> list[Any]:
    """Return the declarations of a message with `map<K, V>` instead of messages for entries."""
    entries = {element.name: types for element in elements if (types := _map_entry_types(element))}
    rewritten: list[Any] = []
    used = set()
    for element in elements:
        count_toward_work_limit()
        if isinstance(element, ast.Field) and (name := element.type.rpartition(".")[2]) in entries:
            used.add(name)
            element = ast.MapField(element.name, element.number, *entries[name], element.options)
        rewritten.append(element)
    return [element for element in rewritten if not (isinstance(element, ast.Message) and element.name in used)]


def _map_entry_types(declaration: Any) -> tuple[str, str] | None:
    """Return the types of key and value, if a message is the entry of a map."""
    if not isinstance(declaration, ast.Message) or len(declaration.elements) != 3:
        return None
    types = {field.name: field.type for field in declaration.elements if isinstance(field, ast.Field)}
    if ast.Option("map_entry", _TRUE) in declaration.elements and types.keys() == {"key", "value"}:
        return types["key"], types["value"]
    return None


def normalize_file(file: ast.File, types: ProtobufTypes) -> ast.File:
    """Return the normal form of a file from `canonicalize_maps_and_reserved`. Unknown types keep their names."""
    elements = _Normalizer(types, strict=False).normalize_elements(file.file_elements, types.package)
    return ast.File(file.syntax, file.edition, elements)


def check_types_are_defined(file: ast.File, types: ProtobufTypes) -> None:
    """Raise InvalidSchema if a file from `canonicalize_maps_and_reserved` uses a type that no file defines."""
    for element in file.file_elements:
        _Normalizer(types, strict=True).normalize_elements([element], types.package)


class _Normalizer:
    def __init__(self, types: ProtobufTypes, *, strict: bool) -> None:
        self._types = types
        self._strict = strict

    def normalize_elements(self, elements: list[Any], namespace: str) -> list[Any]:
        """Return the normal declarations of a block. The text orders them by their kinds."""
        rewritten: list[Any] = []
        imports: dict[str, ast.Import] = {}
        extended: dict[str, list[Any]] = {}
        for element in elements:
            count_toward_work_limit(3)
            if isinstance(element, ast.Import):
                imports.setdefault(element.name, element)
            elif isinstance(element, ast.Extension):
                extended.setdefault(self._qualify_type_name(element.typeName, namespace), []).extend(element.elements)
            elif isinstance(element, ast.Reserved | ast.EnumReserved | ast.ExtensionRange):
                rewritten += self._normalize_ranges(element, namespace)
            elif not isinstance(element, ast.Option):
                rewritten.append(self._normalize_element(element, namespace))
        return [
            *(imports[name] for name in sorted(imports)),
            *self._normalize_options([element for element in elements if isinstance(element, ast.Option)], namespace),
            *sorted(
                (element for element in rewritten if _sort_key(element) is not None),
                key=_sort_key,  # type: ignore[arg-type]
            ),
            *(ast.Extension(name, self.normalize_elements(fields, namespace)) for name, fields in extended.items()),
        ]

    def _normalize_element(self, declaration: Any, namespace: str) -> Any:
        if isinstance(declaration, ast.Field):
            kind = self._qualify_type_name(declaration.type, namespace)
            options = self._normalize_options(declaration.options, namespace)
            return ast.Field(declaration.name, declaration.number, kind, declaration.cardinality, options)
        if isinstance(declaration, ast.MapField):
            declaration = replace(declaration, value_type=self._qualify_type_name(declaration.value_type, namespace))
        if isinstance(declaration, ast.MapField | ast.EnumValue):
            return replace(declaration, options=self._normalize_options(declaration.options, namespace))
        if isinstance(declaration, ast.Method):
            taken, returned = (
                replace(message_type, type=self._qualify_type_name(message_type.type, namespace))
                for message_type in (declaration.input_type, declaration.output_type)
            )
            declaration = replace(declaration, input_type=taken, output_type=returned)
        if isinstance(declaration, ast.Package):
            return declaration
        if isinstance(declaration, ast.Message | ast.Group):
            namespace = f"{namespace}.{declaration.name}" if namespace else declaration.name
        return replace(declaration, elements=self.normalize_elements(declaration.elements, namespace))

    def _qualify_type_name(self, name: str, namespace: str) -> str:
        named_type = self._types.find_type(name, namespace)
        if named_type is not None:
            count_toward_work_limit(len(named_type.full_name) // 10)
            return f".{named_type.full_name}"
        if self._strict and name not in SCALARS:
            raise InvalidSchema(f"Could not resolve type: {name}")
        return name

    def _normalize_ranges(self, declaration: Any, namespace: str) -> list[Any]:
        ranges = []
        for text in declaration.ranges:
            count_toward_work_limit(5)
            first, _, last = text.partition(" to ")
            ranges.append(first if first == last else text)
        if not isinstance(declaration, ast.ExtensionRange):
            return [type(declaration)(ranges, declaration.names)]
        return [ast.ExtensionRange([text], self._normalize_options(declaration.options, namespace)) for text in ranges]

    def _normalize_options(self, options: list[ast.Option], namespace: str) -> list[ast.Option]:
        """Return options by name. The parts of a custom option become one value."""
        if not options:
            return options
        by_name: dict[str, list[Any]] = {}
        merged: set[str] = set()
        for option in options:
            count_toward_work_limit(5)
            name = option.name
            value = option.value
            custom = _CUSTOM.fullmatch(name)
            if custom and (known := self._types.find_extension(custom[1], namespace)):
                name = f"({known[0]})"
                merged.update(() if known[1] else (name,))
                for part in reversed(custom[2].split(".")[1:]):
                    value = build_message_literal([(part, value)])
            by_name.setdefault(name, []).append(value)
        return [
            ast.Option(name, self._normalize_value(value, namespace))
            for name in sorted(by_name, key=lambda name: name.removeprefix("(").replace(")", ""))
            for value in (_merge_option_values(by_name[name]) if name in merged else by_name[name])
        ]

    def _normalize_value(self, value: Any, namespace: str) -> Any:
        count_toward_work_limit(2)
        if isinstance(value, ast.Identifier):
            return ast.Identifier(_normalize_number(value.name))
        if isinstance(value, list):
            values = [self._normalize_value(item, namespace) for item in value]
            return values[0] if len(values) == 1 else values
        if not isinstance(value, ast.MessageLiteral):
            return value
        entries = []
        for name, inner in _message_literal_entries(value):
            known = self._types.find_extension(name[1:-1], namespace) if name[0] == "[" else None
            if (inner := self._normalize_value(inner, namespace)) != []:
                entries.append((f"[{known[0]}]" if known else name, inner))
        return build_message_literal(sorted(entries, key=lambda entry: entry[0]))


def _sort_key(declaration: Any) -> tuple[int, str] | None:
    """Return the position of a declaration among those of its kind; None for an empty `oneof`."""
    count_toward_work_limit()
    if isinstance(declaration, ast.OneOf):
        return next(((element.number, "") for element in declaration.elements if hasattr(element, "number")), None)
    if hasattr(declaration, "number"):
        return declaration.number, declaration.name
    if hasattr(declaration, "ranges"):
        return (int(declaration.ranges[0].split()[0]), "") if declaration.ranges else (2**31, declaration.names[0])
    return 0, ""


def _message_literal_entries(value: Any) -> list[tuple[str, Any]]:
    return [(field.name, field.value) for field in value.elements]


def _merge_option_values(values: list[Any]) -> list[Any]:
    if not all(isinstance(value, ast.MessageLiteral) for value in values):
        return values[-1:]
    return [build_message_literal([*_message_literal_entries(value) for value in values])]


def _normalize_number(text: str) -> str:
    """Return a number in decimal notation without needless digits, and other words unchanged."""
    if _NUMBER.fullmatch(text):
        return str(int(text, 0))
    try:
        value = float(text) if "." in text or "e" in text.lower() else math.nan
    except ValueError:
        return text
    return repr(value + 0.0).removesuffix(".0").replace("e+", "e") if math.isfinite(value) else text
