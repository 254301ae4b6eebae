"""Converts Protobuf files from and to serialized descriptors (`FileDescriptorProto`).

A descriptor has the options that Protobuf and Confluent define. Other options have no place in it.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Collection, Iterable
from functools import cache
from typing import Any

from google.protobuf import descriptor_pb2 as pb
from google.protobuf import descriptor_pool, message_factory, text_encoding, text_format
from google.protobuf.message import DecodeError
from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf_normal import with_maps
from minikafka.schema_registry.protobuf_parser import literal_of, parse_proto, unescaped
from minikafka.schema_registry.protobuf_text import option_value_text
from minikafka.schema_registry.protobuf_types import ProtobufTypes, is_shipped
from minikafka.schema_registry.schema_limits import spend

_Field = pb.FieldDescriptorProto
_SCALARS = {
    name.removeprefix("TYPE_").lower(): number
    for name, number in _Field.Type.items()
    if name not in ("TYPE_GROUP", "TYPE_MESSAGE", "TYPE_ENUM")
}
_NAMES = {number: name for name, number in _SCALARS.items()}
_LABELS = {
    ast.FieldCardinality.OPTIONAL: _Field.LABEL_OPTIONAL,
    ast.FieldCardinality.REQUIRED: _Field.LABEL_REQUIRED,
    ast.FieldCardinality.REPEATED: _Field.LABEL_REPEATED,
}
_CARDINALITIES = {label: cardinality for cardinality, label in _LABELS.items()}
_FIELD_NUMBER_MAX = 2**29 - 1
_ENUM_NUMBER_MAX = 2**31 - 1

# The options in which Confluent's serializers keep tags, and the scale of decimals.
_META = """
syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3;
               repeated Rule rules = 4; }
message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
""" + "".join(
    f"extend google.protobuf.{kind.title().replace('_', '')}Options {{ Meta {kind}_meta = 1088; }}"
    for kind in ("file", "message", "field", "enum", "enum_value")
)


@cache
def _file_class() -> Any:
    """Return a `FileDescriptorProto` with Confluent's options, and without those of this process."""
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(pb.DESCRIPTOR.serialized_pb)
    file = parse_proto(_META)
    meta = pb.FileDescriptorProto(name="confluent/meta.proto")
    _Writer(file, ProtobufTypes(file, {}), ()).fill_file(meta)
    pool.Add(meta)
    classes = message_factory.GetMessageClassesForFiles([pb.DESCRIPTOR.name, meta.name], pool)
    return classes["google.protobuf.FileDescriptorProto"]


# --- from a descriptor -----------------------------------------------------------------------


def file_of_descriptor(text: str) -> ast.File | None:
    """Return the file that a descriptor in Base64 describes; None if the text is no descriptor.

    The names in the file are not checked.
    """
    try:
        return _file(_file_class().FromString(b64decode(text, validate=True)))
    except InvalidSchema:
        raise
    except (DecodeError, ValueError):
        return None


def _text(value: str | bytes) -> str:
    """Return a string of a descriptor; the library returns bytes if it is not UTF-8."""
    spend(2)
    return value if isinstance(value, str) else value.decode()


def _file(found: Any) -> ast.File:
    if found.syntax == "editions":
        raise InvalidSchema("editions are not supported: use proto2 or proto3")
    elements: list[Any] = [ast.Package(_text(found.package))] if found.package else []
    public = set(found.public_dependency)
    weak = set(found.weak_dependency)
    for number, name in enumerate(found.dependency):
        elements.append(ast.Import(_text(name), weak=number in weak, public=number in public))
    elements += _options(found)
    is_proto3 = found.syntax == "proto3"
    elements += [_message(each, is_proto3) for each in found.message_type]
    elements += [*map(_enum, found.enum_type), *map(_service, found.service)]
    elements += _extensions(found.extension, is_proto3)
    return ast.File(syntax=_text(found.syntax) or None, file_elements=elements)


def _message(found: Any, is_proto3: bool) -> ast.Message:
    spend(15)
    elements: list[Any] = _options(found)
    groups = [ast.OneOf(_text(each.name), [*_options(each)]) for each in found.oneof_decl]
    used: dict[int, None] = {}
    for field in found.field:
        made = _field(field, is_proto3)
        if not field.HasField("oneof_index") or field.proto3_optional:
            elements.append(made)
        elif 0 <= field.oneof_index < len(groups):
            made.cardinality = used[field.oneof_index] = None
            groups[field.oneof_index].elements.append(made)
        else:
            raise InvalidSchema(f"the field {made.name} belongs to a oneof that does not exist")
    elements += [groups[number] for number in sorted(used)]
    elements += [_message(each, is_proto3) for each in found.nested_type]
    elements += [*map(_enum, found.enum_type), *_extensions(found.extension, is_proto3)]
    elements += _reserved(found, ast.Reserved, 1)
    for each in found.extension_range:
        elements.append(ast.ExtensionRange([_range_text(each, 1)], _options(each)))
    # A record names its message by position, and the entry of a `map<K, V>` has the last one.
    are_entries = [each.options.map_entry for each in found.nested_type]
    if are_entries == sorted(are_entries):
        elements = with_maps(elements)
    return ast.Message(_text(found.name), elements)


def _reserved(found: Any, kind: Any, excluded: int) -> list[Any]:
    ranges = [_range_text(each, excluded) for each in found.reserved_range]
    both = (kind(ranges, []), kind([], [_text(each) for each in found.reserved_name]))
    return [each for each in both if each.ranges or each.names]


def _range_text(found: Any, excluded: int) -> str:
    spend(5)
    last = found.end - excluded
    if last == found.start:
        return str(last)
    return f"{found.start} to {'max' if last >= _FIELD_NUMBER_MAX else last}"


def _field(found: Any, is_proto3: bool) -> ast.Field:
    spend(5)
    kind = _text(found.type_name) or _NAMES.get(found.type, "")
    options = _options(found)
    if found.HasField("default_value"):
        text = _text(found.default_value)
        value = text if kind == "string" else unescaped(text) if kind == "bytes" else None
        options.append(ast.Option("default", ast.Identifier(text) if value is None else value))
    if found.HasField("json_name"):
        options.append(ast.Option("json_name", _text(found.json_name)))
    is_stated = found.proto3_optional or not is_proto3 or found.label != _Field.LABEL_OPTIONAL
    label = _CARDINALITIES[found.label] if is_stated else None
    return ast.Field(_text(found.name), found.number, kind, label, options)


def _extensions(fields: Iterable[Any], is_proto3: bool) -> list[ast.Extension]:
    by_type: dict[str, list[Any]] = {}
    for each in fields:
        by_type.setdefault(_text(each.extendee), []).append(_field(each, is_proto3))
    return [ast.Extension(name, each) for name, each in by_type.items()]


def _enum(found: Any) -> ast.Enum:
    elements: list[Any] = _options(found)
    elements += [
        ast.EnumValue(_text(each.name), each.number, _options(each)) for each in found.value
    ]
    elements += _reserved(found, ast.EnumReserved, 0)
    return ast.Enum(_text(found.name), elements)


def _service(found: Any) -> ast.Service:
    methods = [
        ast.Method(
            _text(each.name),
            ast.MessageType(_text(each.input_type), each.client_streaming),
            ast.MessageType(_text(each.output_type), each.server_streaming),
            [*_options(each)],
        )
        for each in found.method
    ]
    return ast.Service(_text(found.name), [*_options(found), *methods])


def _options(found: Any) -> list[ast.Option]:
    if not found.HasField("options"):
        return []
    return [
        ast.Option(f"({field.full_name})" if field.is_extension else field.name, each)
        for field, value in found.options.ListFields()
        if field.name != "uninterpreted_option"
        for made in [_option_value(field, value)]
        for each in (made if isinstance(made, list) else [made])
    ]


def _option_value(field: Any, value: Any) -> Any:
    spend(5)
    if hasattr(value, "ListFields"):
        fields = value.ListFields()
        return literal_of([(each.name, _option_value(each, inner)) for each, inner in fields])
    if isinstance(value, str | bytes):
        return _text(value)
    if hasattr(value, "keys"):
        return [literal_of([("key", key), ("value", value[key])]) for key in sorted(value)]
    if not isinstance(value, int | float):
        return [_option_value(field, each) for each in value]
    symbol = field.enum_type.values_by_number.get(value) if field.enum_type else None
    return ast.Identifier(symbol.name if symbol else str(value).lower())


# --- to a descriptor -------------------------------------------------------------------------


def serialized_file(file: ast.File, types: ProtobufTypes, imported: Collection[str]) -> str:
    """Return the descriptor of a file in Base64.

    Args:
        file: the file.
        types: of the file.
        imported: the names of its references. An import without a file is left out.

    Raises:
        InvalidSchema: an option has an invalid value.
    """
    made = _file_class()(name="default")
    try:
        _Writer(file, types, imported).fill_file(made)
    except (text_format.ParseError, UnicodeError) as error:
        raise InvalidSchema(f"the file has no descriptor: {error!s:.300}") from None
    return b64encode(made.SerializePartialToString(deterministic=True)).decode()


class _Writer:
    def __init__(self, file: ast.File, types: ProtobufTypes, imported: Collection[str]) -> None:
        self._file = file
        self._types = types
        self._imported = imported

    def fill_file(self, made: Any) -> None:
        """Fill the descriptor of the file."""
        if self._file.syntax:
            made.syntax = self._file.syntax
        scope = self._types.package
        for each in self._file.file_elements:
            if isinstance(each, ast.Package):
                made.package = each.name
            elif isinstance(each, ast.Import):
                self._add_import(made, each)
            elif isinstance(each, ast.Service):
                _fill_service(made.service.add(name=each.name), each)
            else:
                self._add_definition(made, made.message_type, each, scope)

    def _add_import(self, made: Any, found: ast.Import) -> None:
        spend(10)
        if found.name in self._imported or is_shipped(found.name):
            if found.public or found.weak:
                numbers = made.public_dependency if found.public else made.weak_dependency
                numbers.append(len(made.dependency))
            made.dependency.append(found.name)

    def _add_definition(self, made: Any, messages: Any, found: Any, scope: str) -> None:
        """Add a message, an enum, extensions or an option to a file or to a message."""
        spend(5)
        if isinstance(found, ast.Message):
            self._fill_message(messages.add(name=found.name), found.elements, scope)
        elif isinstance(found, ast.Enum):
            _fill_enum(made.enum_type.add(name=found.name), found)
        elif isinstance(found, ast.Extension):
            for each in found.elements:
                self._fill_field(
                    made.extension.add(extendee=found.typeName), each, messages, scope
                )
        else:
            _set_options(made, [found])

    def _fill_message(self, made: Any, elements: list[Any], outer: str) -> None:
        scope = f"{outer}.{made.name}" if outer else made.name
        # The entries of maps come last, so that other messages have the positions of the text.
        for each in sorted(elements, key=lambda each: not isinstance(each, ast.Message)):
            if isinstance(each, ast.OneOf):
                _set_options(made.oneof_decl.add(name=each.name), each.elements)
                for member in each.elements:
                    if not isinstance(member, ast.Option):
                        field = made.field.add(oneof_index=len(made.oneof_decl) - 1)
                        self._fill_field(field, member, made.nested_type, scope)
            elif isinstance(each, ast.Field | ast.MapField | ast.Group):
                self._fill_field(made.field.add(), each, made.nested_type, scope)
            elif isinstance(each, ast.Reserved | ast.ExtensionRange):
                _add_ranges(made, each, _FIELD_NUMBER_MAX, 1)
            else:
                self._add_definition(made, made.nested_type, each, scope)
        entries = {each.name for each in made.nested_type if each.options.map_entry}
        for field in made.field:
            spend()
            if not field.HasField("type") and field.type_name.rpartition(".")[2] in entries:
                field.type = _Field.TYPE_MESSAGE  # `ProtobufTypes` has maps, not their entries
            if field.proto3_optional:  # its oneof comes after all others
                field.oneof_index = len(made.oneof_decl)
                made.oneof_decl.add(name=f"_{field.name}")

    def _fill_field(self, made: Any, found: Any, messages: Any, scope: str) -> None:
        spend(5)
        made.name = found.name
        made.number = found.number
        if isinstance(found, ast.MapField):
            words = (word[:1].upper() + word[1:] for word in found.name.split("_"))
            entry = messages.add(name=f"{''.join(words)}Entry")
            entry.options.map_entry = True
            for number, name, kind in (
                (1, "key", found.key_type),
                (2, "value", found.value_type),
            ):
                self._fill_field(entry.field.add(), ast.Field(name, number, kind), None, scope)
            made.label = _Field.LABEL_REPEATED
            made.type = _Field.TYPE_MESSAGE
            made.type_name = entry.name
        else:
            made.label = _LABELS[found.cardinality or ast.FieldCardinality.OPTIONAL]
            if (
                self._file.syntax == "proto3"
                and found.cardinality is ast.FieldCardinality.OPTIONAL
            ):
                made.proto3_optional = True
        if isinstance(found, ast.Group):
            self._fill_message(messages.add(name=found.name), found.elements, scope)
            made.name, made.type_name = found.name.lower(), found.name
            made.type = _Field.TYPE_GROUP
            return
        if isinstance(found, ast.Field):
            self._set_type(made, found.type, scope)
        _set_field_options(made, found.options)

    def _set_type(self, made: Any, name: str, scope: str) -> None:
        if name in _SCALARS:
            made.type = _SCALARS[name]
            return
        made.type_name = name
        if (found := self._types.find(name, scope)) is not None:
            made.type = _Field.TYPE_ENUM if found.is_enum else _Field.TYPE_MESSAGE


def _set_field_options(made: Any, options: list[ast.Option]) -> None:
    for option in options:
        text = (
            option.value if isinstance(option.value, str) else option_value_text(option.value)
        )
        if option.name == "default" and made.type == _Field.TYPE_BYTES:
            made.default_value = text_encoding.CEscape(
                text.encode(errors="surrogateescape"), False
            )
        elif option.name in ("default", "json_name"):
            name = "default_value" if option.name == "default" else "json_name"
            setattr(made, name, text.encode().decode())  # raises for a byte that is not UTF-8
    _set_options(made, options)


def _add_ranges(made: Any, found: Any, highest: int, excluded: int) -> None:
    is_reserved = not isinstance(found, ast.ExtensionRange)
    for text in found.ranges:
        spend(5)
        first, _, last = text.partition(" to ")
        end = highest if last == "max" else min(highest, int(last or first))
        ranges = made.reserved_range if is_reserved else made.extension_range
        added = ranges.add(start=int(first), end=end + excluded)
        _set_options(added, () if is_reserved else found.options)
    if is_reserved:
        made.reserved_name.extend(name.encode().decode() for name in found.names)


def _fill_enum(made: Any, found: ast.Enum) -> None:
    _set_options(made, found.elements)
    for each in found.elements:
        spend(3)
        if isinstance(each, ast.EnumValue):
            _set_options(made.value.add(name=each.name, number=each.number), each.options)
        elif isinstance(each, ast.EnumReserved):
            _add_ranges(made, each, _ENUM_NUMBER_MAX, 0)


def _fill_service(made: Any, found: ast.Service) -> None:
    _set_options(made, found.elements)
    for each in found.elements:
        spend(5)
        if isinstance(each, ast.Method):
            method = made.method.add(
                name=each.name,
                input_type=each.input_type.type,
                output_type=each.output_type.type,
                client_streaming=each.input_type.stream or None,
                server_streaming=each.output_type.stream or None,
            )
            _set_options(method, each.elements)


def _set_options(made: Any, elements: Iterable[Any]) -> None:
    """Set the options among some declarations; the library reads and checks their values."""
    for option in elements:
        if not isinstance(option, ast.Option):
            continue
        first, *inner = (
            option.name.replace("(.", "(").replace("(confluent.", "(confluent:").split(".")
        )
        if first.startswith("(confluent:") and first.endswith("_meta)"):
            first = f"[{first[1:-1].replace(':', '.')}]"
        elif first not in made.options.DESCRIPTOR.fields_by_name or "(" in option.name:
            continue
        text = " { ".join((first, *inner)) + f": {option_value_text(option.value)}"
        spend(20 + len(text) // 2)
        text_format.Merge(text + " }" * len(inner), made.options, allow_unknown_extension=True)
