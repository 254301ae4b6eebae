"""Protobuf schemas in the registry, and the data of one that another one reads wrongly.

A schema is the text of a `.proto` file; clients in Python send and want a serialized descriptor in
Base64. Fields are compared by number, because data has no names. Some types have the same encoding,
so one can replace another. Counterpart: io.confluent.kafka.schemaregistry.protobuf.diff.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf_descriptors import file_of_descriptor, serialized_file
from minikafka.schema_registry.protobuf_normal import check_types, normal_file, plain_file
from minikafka.schema_registry.protobuf_parser import parse_proto
from minikafka.schema_registry.protobuf_text import protobuf_text
from minikafka.schema_registry.protobuf_types import (
    SCALARS,
    NamedType,
    ProtobufField,
    ProtobufTypes,
)
from minikafka.schema_registry.schema_limits import (
    PATH_LENGTH_MAX,
    Comparing,
    SchemaChange,
    TypePair,
    compare_deeply,
    spend,
)

if TYPE_CHECKING:
    from minikafka.schema_registry.parsed_schema import ParsedSchema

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


_ENUM = SCALARS["int32"]
_TEXT = SCALARS["string"]


def changed_encodings(old: ProtobufTypes, new: ProtobufTypes) -> list[SchemaChange]:
    """Return why `new` cannot read all data of `old`."""
    return compare_deeply(_Comparison(old, new).compare, TypePair(old, new))


class _Comparison:
    def __init__(self, old: ProtobufTypes, new: ProtobufTypes) -> None:
        self._old = old
        self._new = new

    def compare(self, pair: TypePair) -> Comparing:
        """Yield the changes of two files, or of two messages with their path as the context."""
        if pair.context is None:
            return self._files()
        return self._messages(pair.one, pair.other, pair.context[:PATH_LENGTH_MAX])

    def _files(self) -> Comparing:
        if self._old.package != self._new.package:
            yield SchemaChange("PACKAGE_CHANGED", "#/")
        for name, before in self._old.own.items():
            spend(10)
            after = self._new.own.get(name)
            path = f"#/{name.replace('.', '/')}"
            if before.is_enum:
                continue
            if after is None or after.is_enum:
                yield SchemaChange("MESSAGE_REMOVED", path)
            else:
                yield from self._messages(before, after, path)

    def _messages(self, before: NamedType, after: NamedType, path: str) -> Comparing:
        yield from _joined(before, after, path)
        gone = _one_ofs(before.fields.values()) - _one_ofs(after.fields.values())
        gone -= _one_ofs(
            before.fields[number] for number in after.fields if number in before.fields
        )
        for number in sorted({**before.fields, **after.fields}):
            spend(4)
            former = before.fields.get(number)
            field = after.fields.get(number)
            place = path if field is None or not field.one_of else f"{path}/{field.one_of}"
            if former is None:
                if field is not None and field.label == "required":
                    yield SchemaChange("REQUIRED_FIELD_ADDED", f"{place}/{number}")
            elif field is not None:
                yield from self._fields(former, field, before, after, f"{place}/{number}")
            elif former.label == "required":
                yield SchemaChange("REQUIRED_FIELD_REMOVED", f"{path}/{number}")
            elif former.one_of and former.one_of not in gone:
                yield SchemaChange("ONEOF_FIELD_REMOVED", f"{path}/{former.one_of}/{number}")

    def _fields(
        self,
        former: ProtobufField,
        field: ProtobufField,
        before: NamedType,
        after: NamedType,
        path: str,
    ) -> Comparing:
        pairs = [(former.type, field.type)]
        if former.key_type and field.key_type:
            pairs.insert(0, (former.key_type, field.key_type))
        elif former.key_type or field.key_type:
            yield SchemaChange("FIELD_KIND_CHANGED", path)
            return
        for old_name, new_name in pairs:
            old_type = self._old.find(old_name, before.full_name)
            new_type = self._new.find(new_name, after.full_name)
            old_code = _encoding(old_name, old_type)
            new_code = _encoding(new_name, new_type)
            if (old_code is None) != (new_code is None):
                yield SchemaChange("FIELD_KIND_CHANGED", path)
            elif old_code is None:
                yield from self._types(old_name, old_type, new_name, new_type, path)
            elif old_code != new_code:
                yield SchemaChange("FIELD_SCALAR_KIND_CHANGED", path)
            elif _other_label(former, field) and old_code != _TEXT:
                yield SchemaChange("FIELD_NUMERIC_LABEL_CHANGED", path)

    def _types(
        self,
        old_name: str,
        old_type: NamedType | None,
        new_name: str,
        new_type: NamedType | None,
        path: str,
    ) -> Comparing:
        """Compare the messages of two fields."""
        if old_type is None or new_type is None:
            if old_name != new_name:
                yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif old_type.local_name != new_type.local_name:
            yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif (old_type.file or new_type.file) and (
            found := (yield TypePair(old_type, new_type, path))
        ):
            yield from found
            yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)


def _one_ofs(fields: Iterable[ProtobufField]) -> set[str]:
    """Return the groups that the fields belong to."""
    return {field.one_of for field in fields if field.one_of}


def _other_label(former: ProtobufField, field: ProtobufField) -> bool:
    """Return True if both fields have a label and the labels differ."""
    if former.key_type or not former.label or not field.label:
        return False
    return former.label != field.label


def _encoding(name: str, found: NamedType | None) -> int | None:
    """Return the encoding of a scalar or enum; None for a message."""
    if found is not None:
        return _ENUM if found.is_enum else None
    return SCALARS.get(name)


def _joined(before: NamedType, after: NamedType, path: str) -> Iterator[SchemaChange]:
    """Yield each `oneof` whose fields older data can have at the same time."""
    groups: dict[str, set[object]] = {}
    moved: dict[str, int] = {}
    for number, field in after.fields.items():
        former = before.fields.get(number)
        if field.one_of and former is not None:
            groups.setdefault(field.one_of, set()).add(former.one_of or number)
            moved[field.one_of] = moved.get(field.one_of, 0) + (not former.one_of)
    for name, origins in groups.items():
        if len(origins) > 1:
            several = moved[name] > 1
            kind = (
                "MULTIPLE_FIELDS_MOVED_TO_ONEOF" if several else "FIELD_MOVED_TO_EXISTING_ONEOF"
            )
            yield SchemaChange(kind, f"{path}/{name}")
