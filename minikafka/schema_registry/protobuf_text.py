"""Writes Protobuf files in the layout of Confluent Schema Registry.

Equal schemas get equal texts, whatever the order of their options, fields and enums. Messages
keep their order, because serialized records name them by their position.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar

from proto_schema_parser import ast

from minikafka.schema_registry.schema_limits import spend

T = TypeVar("T")
_ESCAPES = dict(zip("\a\b\f\n\r\t\v\\'\"", "abfnrtv\\'\"", strict=True))
# Surrogates stand for bytes that are not UTF-8.
_SPECIAL = re.compile("[\x00-\x1f\\\\'\"\udc80-\udcff]")


def protobuf_text(file: ast.File) -> str:
    """Return the canonical text of a file."""
    elements = file.file_elements
    head = [f"syntax = {_quoted(file.syntax)};"] if file.syntax else []
    if file.edition:
        head = [f"edition = {_quoted(file.edition)};"]
    head += [f"package {each.name};" for each in elements if isinstance(each, ast.Package)]
    imports = sorted(
        (each for each in elements if isinstance(each, ast.Import)),
        key=lambda each: each.public,
    )
    sections = [
        [f"import {_modifier(each)}{_quoted(each.name)};" for each in imports],
        _options(elements),
        _types(elements),
        _all(ast.Extension, _extension, elements),
        _all(ast.Service, _service, elements),
    ]
    lines = head
    for section in sections:
        lines += ["", *section] if section else []
    return "\n".join([*lines, ""])


def _modifier(found: ast.Import) -> str:
    return "public " if found.public else "weak " if found.weak else ""


def _types(elements: Sequence[Any]) -> list[str]:
    return _all(ast.Message, _message, elements) + _all(ast.Enum, _enum, elements)


def _all(kind: type[T], write: Callable[[T], list[str]], elements: Sequence[Any]) -> list[str]:
    """Return the lines of all declarations of one kind."""
    return _lines(write(each) for each in elements if isinstance(each, kind))


def _lines(blocks: Iterable[list[str]]) -> list[str]:
    return [line for block in blocks for line in block]


def _block(head: str, *sections: Sequence[str]) -> list[str]:
    """Return the lines of a definition; an empty line separates its sections."""
    inner: list[str] = []
    for section in sections:
        if section:
            inner += [""] if inner else []
            inner += _indented(section)
    return [f"{head} {{", *inner, "}"] if inner else [f"{head} {{}}"]


def _indented(lines: Sequence[str]) -> list[str]:
    spend(2 + len(lines) // 8)
    return [f"  {line}" for line in lines]


def _message(found: ast.Message) -> list[str]:
    # A message can have very many fields, so only one pass goes over them.
    elements = [each for each in found.elements if not isinstance(each, ast.Field)]
    return _block(
        f"message {found.name}",
        _all(ast.Reserved, _reserved, elements),
        _options(elements),
        _fields(found.elements),
        _all(ast.OneOf, _one_of, elements),
        _groups(elements),
        _all(ast.ExtensionRange, _extension_range, elements),
        _all(ast.Extension, _extension, elements),
        _types(elements),
    )


def _one_of(found: ast.OneOf) -> list[str]:
    inner = found.elements
    return _block(f"oneof {found.name}", _options(inner), _fields(inner), _groups(inner))


def _extension_range(found: ast.ExtensionRange) -> list[str]:
    return _statement(f"extensions {', '.join(found.ranges)}", found.options)


def _enum(found: ast.Enum) -> list[str]:
    reserved = _all(ast.EnumReserved, _reserved, found.elements)
    values = _all(ast.EnumValue, _enum_value, found.elements)
    return _block(f"enum {found.name}", [*reserved, *_options(found.elements), *values])


def _enum_value(found: ast.EnumValue) -> list[str]:
    return _statement(f"{found.name} = {found.number}", found.options)


def _groups(elements: Sequence[Any]) -> list[str]:
    return _all(ast.Group, _group, elements)


def _group(found: ast.Group) -> list[str]:
    label = f"{found.cardinality.value.lower()} " if found.cardinality else ""
    return _block(
        f"{label}group {found.name} = {found.number}",
        _fields(found.elements),
        _groups(found.elements),
    )


def _extension(found: ast.Extension) -> list[str]:
    return _block(f"extend {found.typeName}", _fields(found.elements), _groups(found.elements))


def _service(found: ast.Service) -> list[str]:
    methods = _all(ast.Method, _method, found.elements)
    return _block(f"service {found.name}", _options(found.elements), methods)


def _method(found: ast.Method) -> list[str]:
    taken, returned = (
        f"({'stream ' if each.stream else ''}{each.type})"
        for each in (found.input_type, found.output_type)
    )
    head = f"rpc {found.name} {taken} returns {returned}"
    options = _options(found.elements)
    return [f"{head} {{", *_indented(options), "};"] if options else [f"{head};"]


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
        lines += _statement(f"{kind} {each.name} = {each.number}", each.options)
    return lines


def _reserved(found: ast.Reserved | ast.EnumReserved) -> list[str]:
    return [f"reserved {', '.join([*found.ranges, *map(_quoted, found.names)])};"]


def _options(elements: Sequence[Any]) -> list[str]:
    return _all(ast.Option, lambda each: _framed("option ", _option(each), ";"), elements)


def _option(found: ast.Option) -> list[str]:
    value: Any = found.value
    if isinstance(value, list) and len(value) == 1:
        return _framed(f"{found.name} = [", _value(value[0]), "]")
    return _framed(f"{found.name} = ", _value(value), "")


def _statement(head: str, options: Sequence[ast.Option]) -> list[str]:
    """Return the lines of a field, an enum value or a range, with its options in brackets."""
    spend(2)
    listed = [_option(each) for each in options]
    if len(listed) < 2:
        return _framed(f"{head} [", listed[0], "];") if listed else [f"{head};"]
    return [f"{head} [", *_listed(listed), "];"]


def _framed(before: str, lines: list[str], after: str) -> list[str]:
    spend()
    lines[0] = before + lines[0]
    lines[-1] += after
    return lines


def _listed(entries: list[list[str]]) -> list[str]:
    """Return the indented lines of entries, with commas between the entries."""
    for entry in entries[:-1]:
        entry[-1] += ","
    return _indented(_lines(entries))


def option_value_text(value: Any) -> str:
    """Return the value of an option in Protobuf's text format."""
    return "\n".join(_value(value))


def _value(value: Any) -> list[str]:
    spend(2)
    if isinstance(value, ast.Identifier):
        return [value.name]
    if isinstance(value, ast.MessageLiteral):
        fields: list[Any] = value.elements
        entries = [_framed(f"{each.name}: ", _value(each.value), "") for each in fields]
        return ["{", *_listed(entries), "}"]
    if isinstance(value, list):
        return ["[", *_listed([_value(each) for each in value]), "]"]
    return [_quoted(value)]


def _quoted(text: str) -> str:
    return f'"{_SPECIAL.sub(_escape, text)}"'


def _escape(found: re.Match[str]) -> str:
    spend()
    return "\\" + (_ESCAPES.get(found[0]) or f"{ord(found[0]) & 0xFF:03o}")
