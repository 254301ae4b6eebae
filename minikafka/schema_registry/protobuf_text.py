"""Writes Protobuf files in the layout of Confluent Schema Registry.

Equal schemas get equal texts, whatever the order of their options, fields and enums. Messages
keep their order, because serialized records name them by their position.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from json import dumps
from typing import Any

from proto_schema_parser import ast

__all__ = ["protobuf_text"]


def protobuf_text(file: ast.File) -> str:
    """Return the canonical text of a file."""
    elements = file.file_elements
    head = [f'syntax = "{file.syntax}";'] if file.syntax else []
    if file.edition:
        head = [f'edition = "{file.edition}";']
    head += [f"package {each.name};" for each in elements if isinstance(each, ast.Package)]
    imports = sorted(
        (each for each in elements if isinstance(each, ast.Import)),
        key=lambda each: each.public,
    )
    sections = [
        [f"import {_modifier(each)}{dumps(each.name)};" for each in imports],
        _options(elements),
        _types(elements),
        _lines(_extension(each) for each in elements if isinstance(each, ast.Extension)),
        _lines(_service(each) for each in elements if isinstance(each, ast.Service)),
    ]
    lines = head
    for section in sections:
        lines += ["", *section] if section else []
    return "\n".join([*lines, ""])


def _modifier(found: ast.Import) -> str:
    return "public " if found.public else "weak " if found.weak else ""


def _types(elements: Sequence[Any]) -> list[str]:
    messages = (_message(each) for each in elements if isinstance(each, ast.Message))
    enums = (_enum(each) for each in elements if isinstance(each, ast.Enum))
    return [*_lines(messages), *_lines(enums)]


def _lines(blocks: Iterable[list[str]]) -> list[str]:
    return [line for block in blocks for line in block]


def _block(head: str, *sections: Sequence[str]) -> list[str]:
    """Return the lines of a definition; an empty line separates its sections."""
    inner: list[str] = []
    for section in sections:
        if section:
            inner += [""] if inner else []
            inner += [f"  {line}" if line else "" for line in section]
    return [f"{head} {{", *inner, "}"] if inner else [f"{head} {{}}"]


def _message(found: ast.Message) -> list[str]:
    elements = found.elements
    one_ofs = (
        _block(f"oneof {each.name}", _options(each.elements), _fields(each.elements))
        for each in elements
        if isinstance(each, ast.OneOf)
    )
    ranges = (each for each in elements if isinstance(each, ast.ExtensionRange))
    return _block(
        f"message {found.name}",
        [_reserved(each) for each in elements if isinstance(each, ast.Reserved)],
        _options(elements),
        _fields(elements),
        _lines(one_ofs),
        _lines(_group(each) for each in elements if isinstance(each, ast.Group)),
        [f"extensions {', '.join(each.ranges)};" for each in ranges],
        _lines(_extension(each) for each in elements if isinstance(each, ast.Extension)),
        _types(elements),
    )


def _enum(found: ast.Enum) -> list[str]:
    reserved = [
        _reserved(each) for each in found.elements if isinstance(each, ast.EnumReserved)
    ]
    values = [
        f"{each.name} = {each.number}{_compact(each.options)};"
        for each in found.elements
        if isinstance(each, ast.EnumValue)
    ]
    return _block(f"enum {found.name}", [*reserved, *_options(found.elements), *values])


def _group(found: ast.Group) -> list[str]:
    label = f"{found.cardinality.value.lower()} " if found.cardinality else ""
    return _block(f"{label}group {found.name} = {found.number}", _fields(found.elements))


def _extension(found: ast.Extension) -> list[str]:
    return _block(f"extend {found.typeName}", _fields(found.elements))


def _service(found: ast.Service) -> list[str]:
    methods = (_method(each) for each in found.elements if isinstance(each, ast.Method))
    return _block(f"service {found.name}", _options(found.elements), _lines(methods))


def _method(found: ast.Method) -> list[str]:
    taken, returned = (
        f"({'stream ' if each.stream else ''}{each.type})"
        for each in (found.input_type, found.output_type)
    )
    head = f"rpc {found.name} {taken} returns {returned}"
    options = _options(found.elements)
    return [f"{head} {{", *(f"  {line}" for line in options), "};"] if options else [f"{head};"]


def _fields(elements: Sequence[Any]) -> list[str]:
    lines = []
    for each in elements:
        if isinstance(each, ast.MapField):
            kind = f"map<{each.key_type}, {each.value_type}>"
        elif isinstance(each, ast.Field):
            label = f"{each.cardinality.value.lower()} " if each.cardinality else ""
            kind = f"{label}{each.type}"
        else:
            continue
        lines += f"{kind} {each.name} = {each.number}{_compact(each.options)};".split("\n")
    return lines


def _reserved(found: ast.Reserved | ast.EnumReserved) -> str:
    return f"reserved {', '.join([*found.ranges, *map(dumps, found.names)])};"


def _options(elements: Sequence[Any]) -> list[str]:
    found = (each for each in elements if isinstance(each, ast.Option))
    return [f"option {each.name} = {_value(each.value)};" for each in found]


def _compact(options: Sequence[ast.Option]) -> str:
    """Return the options of a field or an enum value."""
    listed = [f"{each.name} = {_value(each.value)}" for each in options]
    if len(listed) < 2:
        return f" [{listed[0]}]" if listed else ""
    return " [\n  " + ",\n  ".join(listed) + "\n]"


def _value(value: Any) -> str:
    if isinstance(value, ast.Identifier):
        return str(value.name)
    if isinstance(value, ast.MessageLiteral):
        fields = (each for each in value.elements if isinstance(each, ast.MessageLiteralField))
        return "{ " + ", ".join(f"{each.name}: {_value(each.value)}" for each in fields) + " }"
    if isinstance(value, list):
        return f"[{', '.join(map(_value, value))}]"
    return dumps(value, ensure_ascii=False)
