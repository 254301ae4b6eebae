"""Writes Protobuf files in the layout of Confluent Schema Registry.

Equal schemas get equal texts, whatever the order of their options, fields and enums. Messages
keep their order, because serialized records name them by their position.
"""

import re
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from proto_schema_parser import ast

from minikafka.schema_registry.schema_limits import count_toward_work_limit

_ESCAPES = dict(zip("\a\b\f\n\r\t\v\\'\"", "abfnrtv\\'\"", strict=True))
# Surrogates stand for bytes that are not UTF-8.
_SPECIAL = re.compile("[\x00-\x1f\\\\'\"\udc80-\udcff]")


def format_proto_file(file: ast.File) -> str:
    """Return the canonical text of a file."""
    elements = file.file_elements
    head = [f"syntax = {_quote(file.syntax)};"] if file.syntax else []
    if file.edition:
        head = [f"edition = {_quote(file.edition)};"]
    head += [f"package {element.name};" for element in elements if isinstance(element, ast.Package)]
    imports = sorted(
        (element for element in elements if isinstance(element, ast.Import)), key=lambda element: element.public
    )
    sections = [
        [f"import {_import_modifier(element)}{_quote(element.name)};" for element in imports],
        _format_options(elements),
        _format_types(elements),
        _format_declarations_of_class(ast.Extension, _format_extension, elements),
        _format_declarations_of_class(ast.Service, _format_service, elements),
    ]
    lines = head
    for section in sections:
        lines += ["", *section] if section else []
    return "\n".join([*lines, ""])


def _import_modifier(statement: ast.Import) -> str:
    return "public " if statement.public else "weak " if statement.weak else ""


def _format_types(elements: Sequence[Any]) -> list[str]:
    return _format_declarations_of_class(ast.Message, _format_message, elements) + _format_declarations_of_class(
        ast.Enum, _format_enum, elements
    )


def _format_declarations_of_class[T](
    declaration_class: type[T], format_one: Callable[[T], list[str]], elements: Sequence[Any]
) -> list[str]:
    """Return the lines of all declarations of one kind."""
    return _flatten_blocks(format_one(element) for element in elements if isinstance(element, declaration_class))


def _flatten_blocks(blocks: Iterable[list[str]]) -> list[str]:
    return [*block for block in blocks]


def _format_block(head: str, *sections: Sequence[str]) -> list[str]:
    """Return the lines of a definition; an empty line separates its sections."""
    inner: list[str] = []
    for section in sections:
        if section:
            inner += [""] if inner else []
            inner += _indent(section)
    return [f"{head} {{", *inner, "}"] if inner else [f"{head} {{}}"]


def _indent(lines: Sequence[str]) -> list[str]:
    count_toward_work_limit(2 + len(lines) // 8)
    return [f"  {line}" for line in lines]


def _format_message(message: ast.Message) -> list[str]:
    # A message can have very many fields, so only one pass goes over them.
    elements = [element for element in message.elements if not isinstance(element, ast.Field)]
    return _format_block(
        f"message {message.name}",
        _format_declarations_of_class(ast.Reserved, _format_reserved, elements),
        _format_options(elements),
        _format_fields(message.elements),
        _format_declarations_of_class(ast.OneOf, _format_one_of, elements),
        _format_groups(elements),
        _format_declarations_of_class(ast.ExtensionRange, _format_extension_range, elements),
        _format_declarations_of_class(ast.Extension, _format_extension, elements),
        _format_types(elements),
    )


def _format_one_of(one_of: ast.OneOf) -> list[str]:
    inner = one_of.elements
    return _format_block(f"oneof {one_of.name}", _format_options(inner), _format_fields(inner), _format_groups(inner))


def _format_extension_range(statement: ast.ExtensionRange) -> list[str]:
    return _format_statement(f"extensions {', '.join(statement.ranges)}", statement.options)


def _format_enum(enum: ast.Enum) -> list[str]:
    reserved = _format_declarations_of_class(ast.EnumReserved, _format_reserved, enum.elements)
    values = _format_declarations_of_class(ast.EnumValue, _format_enum_value, enum.elements)
    return _format_block(f"enum {enum.name}", [*reserved, *_format_options(enum.elements), *values])


def _format_enum_value(value: ast.EnumValue) -> list[str]:
    return _format_statement(f"{value.name} = {value.number}", value.options)


def _format_groups(elements: Sequence[Any]) -> list[str]:
    return _format_declarations_of_class(ast.Group, _format_group, elements)


def _format_group(group: ast.Group) -> list[str]:
    label = f"{group.cardinality.value.lower()} " if group.cardinality else ""
    return _format_block(
        f"{label}group {group.name} = {group.number}", _format_fields(group.elements), _format_groups(group.elements)
    )


def _format_extension(extension: ast.Extension) -> list[str]:
    return _format_block(
        f"extend {extension.typeName}", _format_fields(extension.elements), _format_groups(extension.elements)
    )


def _format_service(service: ast.Service) -> list[str]:
    methods = _format_declarations_of_class(ast.Method, _format_method, service.elements)
    return _format_block(f"service {service.name}", _format_options(service.elements), methods)


def _format_method(method: ast.Method) -> list[str]:
    taken, returned = (
        f"({'stream ' if message_type.stream else ''}{message_type.type})"
        for message_type in (method.input_type, method.output_type)
    )
    head = f"rpc {method.name} {taken} returns {returned}"
    options = _format_options(method.elements)
    return [f"{head} {{", *_indent(options), "};"] if options else [f"{head};"]


def _format_fields(elements: Sequence[Any]) -> list[str]:
    lines = []
    for element in elements:
        if isinstance(element, ast.MapField):
            kind = f"map<{element.key_type}, {element.value_type}>"
        elif isinstance(element, ast.Field):
            label = f"{element.cardinality.value.lower()} " if element.cardinality else ""
            kind = f"{label}{element.type}"
        else:
            continue
        lines += _format_statement(f"{kind} {element.name} = {element.number}", element.options)
    return lines


def _format_reserved(statement: ast.Reserved | ast.EnumReserved) -> list[str]:
    return [f"reserved {', '.join([*statement.ranges, *map(_quote, statement.names)])};"]


def _format_options(elements: Sequence[Any]) -> list[str]:
    return _format_declarations_of_class(
        ast.Option, lambda option: _add_prefix_and_suffix("option ", _format_option(option), ";"), elements
    )


def _format_option(option: ast.Option) -> list[str]:
    value: Any = option.value
    if isinstance(value, list) and len(value) == 1:
        return _add_prefix_and_suffix(f"{option.name} = [", _format_value(value[0]), "]")
    return _add_prefix_and_suffix(f"{option.name} = ", _format_value(value), "")


def _format_statement(head: str, options: Sequence[ast.Option]) -> list[str]:
    """Return the lines of a field, an enum value or a range, with its options in brackets."""
    count_toward_work_limit(2)
    listed = [_format_option(option) for option in options]
    if len(listed) < 2:
        return _add_prefix_and_suffix(f"{head} [", listed[0], "];") if listed else [f"{head};"]
    return [f"{head} [", *_format_comma_separated(listed), "];"]


def _add_prefix_and_suffix(before: str, lines: list[str], after: str) -> list[str]:
    count_toward_work_limit()
    lines[0] = before + lines[0]
    lines[-1] += after
    return lines


def _format_comma_separated(entries: list[list[str]]) -> list[str]:
    """Return the indented lines of entries, with commas between the entries."""
    for entry in entries[:-1]:
        entry[-1] += ","
    return _indent(_flatten_blocks(entries))


def option_value_text(value: Any) -> str:
    """Return the value of an option in Protobuf's text format."""
    return "\n".join(_format_value(value))


def _format_value(value: Any) -> list[str]:
    count_toward_work_limit(2)
    if isinstance(value, ast.Identifier):
        return [value.name]
    if isinstance(value, ast.MessageLiteral):
        fields: list[Any] = value.elements
        entries = [_add_prefix_and_suffix(f"{field.name}: ", _format_value(field.value), "") for field in fields]
        return ["{", *_format_comma_separated(entries), "}"]
    if isinstance(value, list):
        return ["[", *_format_comma_separated([_format_value(item) for item in value]), "]"]
    return [_quote(value)]


def _quote(text: str) -> str:
    return f'"{_SPECIAL.sub(_escape, text)}"'


def _escape(match: re.Match[str]) -> str:
    count_toward_work_limit()
    return "\\" + (_ESCAPES.get(match[0]) or f"{ord(match[0]) & 0xFF:03o}")
