"""Protobuf schemas in the registry: the text of a `.proto` file.

Clients in Python send and want a serialized descriptor instead, in Base64.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf_changes import changed_encodings
from minikafka.schema_registry.protobuf_descriptors import file_of_descriptor, serialized_file
from minikafka.schema_registry.protobuf_normal import check_types, normal_file, plain_file
from minikafka.schema_registry.protobuf_parser import parse_proto
from minikafka.schema_registry.protobuf_text import protobuf_text
from minikafka.schema_registry.protobuf_types import SCALARS, ProtobufTypes
from minikafka.schema_registry.schema_limits import spend

if TYPE_CHECKING:
    from minikafka.schema_registry.parsed_schema import ParsedSchema

__all__ = ["ProtobufSchema", "parse_protobuf_schema"]

_KEY_TYPES = SCALARS.keys() - {"float", "double", "bytes"}
_FIELD_NUMBER_MAX = 2**29 - 1


def parse_protobuf_schema(
    text: str, references: Mapping[str, str], *, is_new: bool = True
) -> ProtobufSchema:
    """Return the parsed schema; see `SchemaParser`."""
    file = _parsed(text)
    imported = {name: plain_file(_parsed(each)) for name, each in references.items()}
    plain = plain_file(file)
    types = ProtobufTypes(plain, imported)
    if is_new:
        _check_file(file)
        check_types(plain, types)
    return ProtobufSchema(protobuf_text(file), types, tuple(imported))


def _parsed(text: str) -> ast.File:
    """Return the file of a text or of a serialized descriptor."""
    described = None if text.startswith("//") else file_of_descriptor(text)
    # A descriptor can have any names, so its text has to pass the parser.
    if described is not None:
        text = protobuf_text(described)
    return parse_proto(text)


class ProtobufSchema:
    """A Protobuf schema and the types that it imports.

    It does not keep its tree, whose many objects would lengthen each pause of Python's collector.

    Attributes:
        text: of the file, without comments.
    """

    def __init__(self, text: str, types: ProtobufTypes, imported: tuple[str, ...]) -> None:
        self.text = self.whole_text = text
        self._types = types
        self._imported = imported

    @cached_property
    def normal_text(self) -> str:
        """The text with full names, and with sorted imports, options and fields."""
        file = plain_file(parse_proto(self.text))
        return protobuf_text(normal_file(file, self._types))

    @cached_property
    def comparable_text(self) -> str:
        """The text without the differences that a conversion to a descriptor causes."""
        return protobuf_text(plain_file(parse_proto(self.text)))

    def text_in(self, notation: str) -> str:
        """Return the text in the notation "serialized" or "ignore_extensions", or unchanged."""
        if notation == "serialized":
            return serialized_file(parse_proto(self.text), self._types, self._imported)
        if notation == "ignore_extensions":
            file = parse_proto(self.text)
            return protobuf_text(replace(file, file_elements=_unextended(file.file_elements)))
        return self.text

    def problems_with(self, written: ParsedSchema, names: tuple[str, str]) -> list[str]:
        """Return why this schema cannot read all data of another one; see `ParsedSchema`."""
        assert isinstance(written, ProtobufSchema)
        reader, writer = names
        return [
            f'{{errorType:"{kind}", description:"the {reader} schema reads data of the {writer} '
            f"one wrongly at path '{path}'\"}}"
            for kind, path in changed_encodings(written._types, self._types)
        ]


def _unextended(elements: list[Any]) -> list[Any]:
    """Return declarations without extensions, and without custom options but Confluent's."""
    kept = []
    for each in elements:
        spend(3)
        is_custom = isinstance(each, ast.Option) and each.name.startswith("(")
        if is_custom and not each.name.startswith("(confluent."):
            continue
        if not isinstance(each, ast.Extension | ast.ExtensionRange):
            inner = [name for name in ("elements", "options") if hasattr(each, name)]
            kept.append(
                replace(each, **{name: _unextended(getattr(each, name)) for name in inner})
            )
    return kept


# --- the rules for a new file ------------------------------------------------------------------


def _check_file(file: ast.File) -> None:
    if file.edition is not None:
        raise InvalidSchema("editions are not supported: use proto2 or proto3")
    if file.syntax not in (None, "proto2", "proto3"):
        raise InvalidSchema(f"the syntax must be proto2 or proto3, not {file.syntax!r:.100}")
    if sum(isinstance(each, ast.Package) for each in file.file_elements) > 1:
        raise InvalidSchema("the file has more than one package")
    _check_block(file.file_elements, "the file", is_proto3=file.syntax == "proto3")


def _check_block(elements: list[Any], place: str, *, is_proto3: bool) -> None:
    members = list(elements)
    for each in elements:
        spend(2)
        if isinstance(each, ast.OneOf):
            members += each.elements
        elif isinstance(each, ast.Field | ast.Group):
            _check_label(each, is_proto3=is_proto3)
        elif isinstance(each, ast.MapField) and each.key_type not in _KEY_TYPES:
            raise InvalidSchema(
                f"the key of map {each.name} must be an integer, bool or string"
            )
    unnamed = ast.Option | ast.Import | ast.Package
    names = (
        each.name for each in members if hasattr(each, "name") and not isinstance(each, unnamed)
    )
    _check_unique(names, "name", place)
    numbers = [
        each.number
        for each in members
        if isinstance(each, ast.Field | ast.MapField | ast.Group)
    ]
    _check_unique(numbers, "field number", place)
    if numbers and not 0 < min(numbers) <= max(numbers) <= _FIELD_NUMBER_MAX:
        raise InvalidSchema(f"the field numbers of {place} must be 1 to {_FIELD_NUMBER_MAX}")
    for each in members:
        spend()
        if isinstance(each, ast.Extension):
            _check_block(each.elements, f"extend {each.typeName}", is_proto3=is_proto3)
        elif isinstance(each, ast.Message | ast.Group | ast.Enum | ast.Service):
            _check_block(each.elements, each.name, is_proto3=is_proto3)


def _check_label(field: ast.Field | ast.Group, *, is_proto3: bool) -> None:
    if is_proto3 and field.cardinality is ast.FieldCardinality.REQUIRED:
        raise InvalidSchema(f"the field {field.name} is required, which proto3 forbids")
    if not is_proto3 and field.cardinality is None:
        raise InvalidSchema(
            f"the field {field.name} needs a label in proto2: add optional, required or "
            'repeated, or begin the file with syntax = "proto3";'
        )


def _check_unique(values: Iterable[Hashable], kind: str, place: str) -> None:
    seen: set[Hashable] = set()
    for value in values:
        spend()
        if value in seen:
            raise InvalidSchema(f"{place} has the {kind} {value} twice")
        seen.add(value)
