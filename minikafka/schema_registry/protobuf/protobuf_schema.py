"""Protobuf schemas in the registry, and their compatibility.

A schema is the text of a `.proto` file; clients in Python send and want a serialized descriptor in
Base64. Fields are compared by number, because data has no names. Some types have the same encoding,
so one can replace another. Counterpart: io.confluent.kafka.schemaregistry.protobuf.diff.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema, ParsedSchema
from minikafka.schema_registry.protobuf.protobuf_descriptors import (
    encode_base64_descriptor,
    parse_serialized_descriptor,
)
from minikafka.schema_registry.protobuf.protobuf_normal import (
    canonicalize_maps_and_reserved,
    check_types_are_defined,
    normalize_file,
)
from minikafka.schema_registry.protobuf.protobuf_parser import parse_proto
from minikafka.schema_registry.protobuf.protobuf_text import format_proto_file
from minikafka.schema_registry.protobuf.protobuf_types import SCALARS, NamedType, ProtobufField, ProtobufTypes
from minikafka.schema_registry.schema_limits import (
    PATH_LENGTH_MAX,
    IncompatibilitySearch,
    SchemaChange,
    TypePair,
    collect_nested_incompatibilities,
    count_toward_work_limit,
)

_KEY_TYPES = SCALARS.keys() - {"float", "double", "bytes"}
_FIELD_NUMBER_MAX = 2**29 - 1


def parse_protobuf_schema(text: str, references: Mapping[str, str], *, is_new: bool = True) -> ProtobufSchema:
    """Return the parsed schema; see `SchemaParser`."""
    file = _parse_text_or_descriptor(text)
    imported = {
        name: canonicalize_maps_and_reserved(_parse_text_or_descriptor(source)) for name, source in references.items()
    }
    plain = canonicalize_maps_and_reserved(file)
    types = ProtobufTypes(plain, imported)
    if is_new:
        _check_file(file)
        check_types_are_defined(plain, types)
    return ProtobufSchema(format_proto_file(file), types, tuple(imported))


def _parse_text_or_descriptor(text: str) -> ast.File:
    """Return the file of a text or of a serialized descriptor."""
    described = None if text.startswith("//") else parse_serialized_descriptor(text)
    # A descriptor can have any names, so its text has to pass the parser.
    if described is not None:
        text = format_proto_file(described)
    return parse_proto(text)


class ProtobufSchema:
    """A Protobuf schema and the types that it imports.

    It does not keep its tree, whose many objects would lengthen each pause of Python's collector.

    Attributes:
        text: the text of the file, without comments.
    """

    def __init__(self, text: str, types: ProtobufTypes, imported: tuple[str, ...]) -> None:
        self.text = self.text_with_references_inlined = text
        self._types = types
        self._imported = imported

    @cached_property
    def normalized_text(self) -> str:
        """The text with full names, and with sorted imports, options and fields."""
        file = canonicalize_maps_and_reserved(parse_proto(self.text))
        return format_proto_file(normalize_file(file, self._types))

    @cached_property
    def comparable_text(self) -> str:
        """The text without the differences that a conversion to a descriptor causes."""
        return format_proto_file(canonicalize_maps_and_reserved(parse_proto(self.text)))

    def text_in_format(self, notation: str) -> str:
        """Return the text in the notation "serialized" or "ignore_extensions", or unchanged."""
        if notation == "serialized":
            return encode_base64_descriptor(parse_proto(self.text), self._types, self._imported)
        if notation == "ignore_extensions":
            file = parse_proto(self.text)
            return format_proto_file(replace(file, file_elements=_strip_extensions(file.file_elements)))
        return self.text

    def find_read_incompatibilities(
        self, writer_schema: ParsedSchema, reader_and_writer_labels: tuple[str, str]
    ) -> list[str]:
        """Return why this schema cannot read all data of another one; see `ParsedSchema`."""
        assert isinstance(writer_schema, ProtobufSchema)
        reader, writer = reader_and_writer_labels
        return [
            f'{{errorType:"{kind}", description:"the {reader} schema reads data of the {writer} '
            f"one wrongly at path '{path}'\"}}"
            for kind, path in find_incompatible_changes(writer_schema._types, self._types)
        ]


def _strip_extensions(elements: list[Any]) -> list[Any]:
    """Return declarations without extensions, and without custom options but Confluent's."""
    kept = []
    for element in elements:
        count_toward_work_limit(3)
        is_custom = isinstance(element, ast.Option) and element.name.startswith("(")
        if is_custom and not element.name.startswith("(confluent."):
            continue
        if not isinstance(element, ast.Extension | ast.ExtensionRange):
            inner = [name for name in ("elements", "options") if hasattr(element, name)]
            kept.append(replace(element, **{name: _strip_extensions(getattr(element, name)) for name in inner}))
    return kept


# --- the rules for a new file ------------------------------------------------------------------


def _check_file(file: ast.File) -> None:
    if file.edition is not None:
        raise InvalidSchema("editions are not supported: use proto2 or proto3")
    if file.syntax not in (None, "proto2", "proto3"):
        raise InvalidSchema(f"the syntax must be proto2 or proto3, not {file.syntax!r:.100}")
    if sum(isinstance(element, ast.Package) for element in file.file_elements) > 1:
        raise InvalidSchema("the file has more than one package")
    _check_block(file.file_elements, "the file", is_proto3=file.syntax == "proto3")


def _check_block(elements: list[Any], block_name: str, *, is_proto3: bool) -> None:
    members = list(elements)
    for element in elements:
        count_toward_work_limit(2)
        if isinstance(element, ast.OneOf):
            members += element.elements
        elif isinstance(element, ast.Field | ast.Group):
            _check_label(element, is_proto3=is_proto3)
        elif isinstance(element, ast.MapField) and element.key_type not in _KEY_TYPES:
            raise InvalidSchema(f"the key of map {element.name} must be an integer, bool or string")
    unnamed = ast.Option | ast.Import | ast.Package
    names = (element.name for element in members if hasattr(element, "name") and not isinstance(element, unnamed))
    _check_unique(names, "name", block_name)
    numbers = [element.number for element in members if isinstance(element, ast.Field | ast.MapField | ast.Group)]
    _check_unique(numbers, "field number", block_name)
    if numbers and not 0 < min(numbers) <= max(numbers) <= _FIELD_NUMBER_MAX:
        raise InvalidSchema(f"the field numbers of {block_name} must be 1 to {_FIELD_NUMBER_MAX}")
    for element in members:
        count_toward_work_limit()
        if isinstance(element, ast.Extension):
            _check_block(element.elements, f"extend {element.typeName}", is_proto3=is_proto3)
        elif isinstance(element, ast.Message | ast.Group | ast.Enum | ast.Service):
            _check_block(element.elements, element.name, is_proto3=is_proto3)


def _check_label(field: ast.Field | ast.Group, *, is_proto3: bool) -> None:
    if is_proto3 and field.cardinality is ast.FieldCardinality.REQUIRED:
        raise InvalidSchema(f"the field {field.name} is required, which proto3 forbids")
    if not is_proto3 and field.cardinality is None:
        raise InvalidSchema(
            f"the field {field.name} needs a label in proto2: add optional, required or "
            'repeated, or begin the file with syntax = "proto3";'
        )


def _check_unique(values: Iterable[Hashable], value_label: str, block_name: str) -> None:
    seen: set[Hashable] = set()
    for value in values:
        count_toward_work_limit()
        if value in seen:
            raise InvalidSchema(f"{block_name} has the {value_label} {value} twice")
        seen.add(value)


_ENUM = SCALARS["int32"]
_TEXT = SCALARS["string"]


def find_incompatible_changes(old: ProtobufTypes, new: ProtobufTypes) -> list[SchemaChange]:
    """Return why `new` cannot read all data of `old`."""
    return collect_nested_incompatibilities(_CompatibilityCheck(old, new).find_incompatibilities, TypePair(old, new))


class _CompatibilityCheck:
    def __init__(self, old: ProtobufTypes, new: ProtobufTypes) -> None:
        self._old = old
        self._new = new

    def find_incompatibilities(self, pair: TypePair) -> IncompatibilitySearch:
        """Yield the changes of two files, or of two messages with their path as the context."""
        if pair.context is None:
            return self._compare_files()
        return self._compare_messages(pair.one, pair.other, pair.context[:PATH_LENGTH_MAX])

    def _compare_files(self) -> IncompatibilitySearch:
        if self._old.package != self._new.package:
            yield SchemaChange("PACKAGE_CHANGED", "#/")
        for name, before in self._old.own.items():
            count_toward_work_limit(10)
            after = self._new.own.get(name)
            path = f"#/{name.replace('.', '/')}"
            if before.is_enum:
                continue
            if after is None or after.is_enum:
                yield SchemaChange("MESSAGE_REMOVED", path)
            else:
                yield from self._compare_messages(before, after, path)

    def _compare_messages(self, before: NamedType, after: NamedType, path: str) -> IncompatibilitySearch:
        yield from _find_moves_into_oneof(before, after, path)
        gone = _oneof_names(before.fields.values()) - _oneof_names(after.fields.values())
        gone -= _oneof_names(before.fields[number] for number in after.fields if number in before.fields)
        for number in sorted({**before.fields, **after.fields}):
            count_toward_work_limit(4)
            old_field = before.fields.get(number)
            field = after.fields.get(number)
            parent_path = path if field is None or not field.one_of else f"{path}/{field.one_of}"
            if old_field is None:
                if field is not None and field.label == "required":
                    yield SchemaChange("REQUIRED_FIELD_ADDED", f"{parent_path}/{number}")
            elif field is not None:
                yield from self._compare_fields(old_field, field, before, after, f"{parent_path}/{number}")
            elif old_field.label == "required":
                yield SchemaChange("REQUIRED_FIELD_REMOVED", f"{path}/{number}")
            elif old_field.one_of and old_field.one_of not in gone:
                yield SchemaChange("ONEOF_FIELD_REMOVED", f"{path}/{old_field.one_of}/{number}")

    def _compare_fields(
        self, old_field: ProtobufField, field: ProtobufField, before: NamedType, after: NamedType, path: str
    ) -> IncompatibilitySearch:
        pairs = [(old_field.type, field.type)]
        if old_field.key_type and field.key_type:
            pairs.insert(0, (old_field.key_type, field.key_type))
        elif old_field.key_type or field.key_type:
            yield SchemaChange("FIELD_KIND_CHANGED", path)
            return
        for old_name, new_name in pairs:
            old_type = self._old.find_type(old_name, before.full_name)
            new_type = self._new.find_type(new_name, after.full_name)
            old_code = _wire_encoding(old_name, old_type)
            new_code = _wire_encoding(new_name, new_type)
            if (old_code is None) != (new_code is None):
                yield SchemaChange("FIELD_KIND_CHANGED", path)
            elif old_code is None:
                yield from self._compare_message_types(old_name, old_type, new_name, new_type, path)
            elif old_code != new_code:
                yield SchemaChange("FIELD_SCALAR_KIND_CHANGED", path)
            elif _labels_differ(old_field, field) and old_code != _TEXT:
                yield SchemaChange("FIELD_NUMERIC_LABEL_CHANGED", path)

    def _compare_message_types(
        self, old_name: str, old_type: NamedType | None, new_name: str, new_type: NamedType | None, path: str
    ) -> IncompatibilitySearch:
        """Compare the messages of two fields."""
        if old_type is None or new_type is None:
            if old_name != new_name:
                yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif old_type.local_name != new_type.local_name:
            yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)
        elif (old_type.file or new_type.file) and (changes := (yield TypePair(old_type, new_type, path))):
            yield from changes
            yield SchemaChange("FIELD_NAMED_TYPE_CHANGED", path)


def _oneof_names(fields: Iterable[ProtobufField]) -> set[str]:
    """Return the groups that the fields belong to."""
    return {field.one_of for field in fields if field.one_of}


def _labels_differ(old_field: ProtobufField, field: ProtobufField) -> bool:
    """Return True if both fields have a label and the labels differ."""
    if old_field.key_type or not old_field.label or not field.label:
        return False
    return old_field.label != field.label


def _wire_encoding(name: str, named_type: NamedType | None) -> int | None:
    """Return the encoding of a scalar or enum; None for a message."""
    if named_type is not None:
        return _ENUM if named_type.is_enum else None
    return SCALARS.get(name)


def _find_moves_into_oneof(before: NamedType, after: NamedType, path: str) -> Iterator[SchemaChange]:
    """Yield each `oneof` whose fields older data can have at the same time."""
    groups: dict[str, set[object]] = {}
    moved: dict[str, int] = {}
    for number, field in after.fields.items():
        old_field = before.fields.get(number)
        if field.one_of and old_field is not None:
            groups.setdefault(field.one_of, set()).add(old_field.one_of or number)
            moved[field.one_of] = moved.get(field.one_of, 0) + (not old_field.one_of)
    for name, origins in groups.items():
        if len(origins) > 1:
            several = moved[name] > 1
            kind = "MULTIPLE_FIELDS_MOVED_TO_ONEOF" if several else "FIELD_MOVED_TO_EXISTING_ONEOF"
            yield SchemaChange(kind, f"{path}/{name}")
