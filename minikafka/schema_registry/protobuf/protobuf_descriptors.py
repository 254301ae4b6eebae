"""Converts Protobuf files from and to serialized descriptors (`FileDescriptorProto`).

A descriptor has the options that Protobuf and Confluent define. Other options have no place in it.
"""

from base64 import b64decode, b64encode
from collections.abc import Collection, Iterable
from functools import cache
from typing import Any

from google.protobuf import descriptor_pb2 as pb
from google.protobuf import descriptor_pool, message_factory, text_encoding, text_format
from google.protobuf.message import DecodeError
from proto_schema_parser import ast

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.built_in_files import BUILT_IN_FILES
from minikafka.schema_registry.protobuf.protobuf_normal import collapse_map_entries
from minikafka.schema_registry.protobuf.protobuf_parser import build_message_literal, parse_proto, unescape
from minikafka.schema_registry.protobuf.protobuf_text import option_value_text
from minikafka.schema_registry.protobuf.protobuf_types import ProtobufTypes
from minikafka.schema_registry.schema_limits import count_toward_work_limit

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
def _file_descriptor_class() -> Any:
    """Return a `FileDescriptorProto` with Confluent's options, and without those of this process."""
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(pb.DESCRIPTOR.serialized_pb)
    file = parse_proto(_META)
    meta = pb.FileDescriptorProto(name="confluent/meta.proto")
    _DescriptorWriter(file, ProtobufTypes(file, {}), ()).fill_file(meta)
    pool.Add(meta)
    classes = message_factory.GetMessageClassesForFiles([pb.DESCRIPTOR.name, meta.name], pool)
    return classes["google.protobuf.FileDescriptorProto"]


# --- from a descriptor -----------------------------------------------------------------------


def parse_serialized_descriptor(text: str) -> ast.File | None:
    """Return the file that a descriptor in Base64 describes; None if the text is not a descriptor.

    The names in the file are not checked.
    """
    try:
        return _file_descriptor_to_ast(_file_descriptor_class().FromString(b64decode(text, validate=True)))
    except InvalidSchema:
        raise
    except DecodeError, ValueError:
        return None


def _decode_string(value: str | bytes) -> str:
    """Return a string of a descriptor; the library returns bytes if it is not UTF-8."""
    count_toward_work_limit(2)
    return value if isinstance(value, str) else value.decode()


def _file_descriptor_to_ast(descriptor: Any) -> ast.File:
    if descriptor.syntax == "editions":
        raise InvalidSchema("editions are not supported: use proto2 or proto3")
    elements: list[Any] = [ast.Package(_decode_string(descriptor.package))] if descriptor.package else []
    public = set(descriptor.public_dependency)
    weak = set(descriptor.weak_dependency)
    for number, name in enumerate(descriptor.dependency):
        elements.append(ast.Import(_decode_string(name), weak=number in weak, public=number in public))
    elements += _options_to_ast(descriptor)
    is_proto3 = descriptor.syntax == "proto3"
    elements += [_message_descriptor_to_ast(message, is_proto3) for message in descriptor.message_type]
    elements += [
        *map(_enum_descriptor_to_ast, descriptor.enum_type),
        *map(_service_descriptor_to_ast, descriptor.service),
    ]
    elements += _extensions_to_ast(descriptor.extension, is_proto3)
    return ast.File(syntax=_decode_string(descriptor.syntax) or None, file_elements=elements)


def _message_descriptor_to_ast(descriptor: Any, is_proto3: bool) -> ast.Message:
    count_toward_work_limit(15)
    elements: list[Any] = _options_to_ast(descriptor)
    groups = [ast.OneOf(_decode_string(oneof.name), [*_options_to_ast(oneof)]) for oneof in descriptor.oneof_decl]
    used: dict[int, None] = {}
    for field in descriptor.field:
        declaration = _field_descriptor_to_ast(field, is_proto3)
        if not field.HasField("oneof_index") or field.proto3_optional:
            elements.append(declaration)
        elif 0 <= field.oneof_index < len(groups):
            declaration.cardinality = used[field.oneof_index] = None
            groups[field.oneof_index].elements.append(declaration)
        else:
            raise InvalidSchema(f"the field {declaration.name} belongs to a oneof that does not exist")
    elements += [groups[number] for number in sorted(used)]
    elements += [_message_descriptor_to_ast(nested, is_proto3) for nested in descriptor.nested_type]
    elements += [
        *map(_enum_descriptor_to_ast, descriptor.enum_type),
        *_extensions_to_ast(descriptor.extension, is_proto3),
    ]
    elements += _reserved_to_ast(descriptor, ast.Reserved, 1)
    for extension_range in descriptor.extension_range:
        elements.append(ast.ExtensionRange([_range_text(extension_range, 1)], _options_to_ast(extension_range)))
    # A record names its message by position, and the entry of a `map<K, V>` has the last one.
    are_entries = [nested.options.map_entry for nested in descriptor.nested_type]
    if are_entries == sorted(are_entries):
        elements = collapse_map_entries(elements)
    return ast.Message(_decode_string(descriptor.name), elements)


def _reserved_to_ast(descriptor: Any, reserved_class: Any, end_adjustment: int) -> list[Any]:
    ranges = [_range_text(number_range, end_adjustment) for number_range in descriptor.reserved_range]
    both = (reserved_class(ranges, []), reserved_class([], [_decode_string(name) for name in descriptor.reserved_name]))
    return [statement for statement in both if statement.ranges or statement.names]


def _range_text(number_range: Any, end_adjustment: int) -> str:
    count_toward_work_limit(5)
    last = number_range.end - end_adjustment
    if last == number_range.start:
        return str(last)
    return f"{number_range.start} to {'max' if last >= _FIELD_NUMBER_MAX else last}"


def _field_descriptor_to_ast(descriptor: Any, is_proto3: bool) -> ast.Field:
    count_toward_work_limit(5)
    kind = _decode_string(descriptor.type_name) or _NAMES.get(descriptor.type, "")
    options = _options_to_ast(descriptor)
    if descriptor.HasField("default_value"):
        text = _decode_string(descriptor.default_value)
        value = text if kind == "string" else unescape(text) if kind == "bytes" else None
        options.append(ast.Option("default", ast.Identifier(text) if value is None else value))
    if descriptor.HasField("json_name"):
        options.append(ast.Option("json_name", _decode_string(descriptor.json_name)))
    is_stated = descriptor.proto3_optional or not is_proto3 or descriptor.label != _Field.LABEL_OPTIONAL
    label = _CARDINALITIES[descriptor.label] if is_stated else None
    return ast.Field(_decode_string(descriptor.name), descriptor.number, kind, label, options)


def _extensions_to_ast(fields: Iterable[Any], is_proto3: bool) -> list[ast.Extension]:
    by_type: dict[str, list[Any]] = {}
    for field in fields:
        by_type.setdefault(_decode_string(field.extendee), []).append(_field_descriptor_to_ast(field, is_proto3))
    return [ast.Extension(name, members) for name, members in by_type.items()]


def _enum_descriptor_to_ast(descriptor: Any) -> ast.Enum:
    elements: list[Any] = _options_to_ast(descriptor)
    elements += [
        ast.EnumValue(_decode_string(value.name), value.number, _options_to_ast(value)) for value in descriptor.value
    ]
    elements += _reserved_to_ast(descriptor, ast.EnumReserved, 0)
    return ast.Enum(_decode_string(descriptor.name), elements)


def _service_descriptor_to_ast(descriptor: Any) -> ast.Service:
    methods = [
        ast.Method(
            _decode_string(method.name),
            ast.MessageType(_decode_string(method.input_type), method.client_streaming),
            ast.MessageType(_decode_string(method.output_type), method.server_streaming),
            [*_options_to_ast(method)],
        )
        for method in descriptor.method
    ]
    return ast.Service(_decode_string(descriptor.name), [*_options_to_ast(descriptor), *methods])


def _options_to_ast(descriptor: Any) -> list[ast.Option]:
    if not descriptor.HasField("options"):
        return []
    return [
        ast.Option(f"({field.full_name})" if field.is_extension else field.name, item)
        for field, value in descriptor.options.ListFields()
        if field.name != "uninterpreted_option"
        for converted in [_option_value_to_ast(field, value)]
        for item in (converted if isinstance(converted, list) else [converted])
    ]


def _option_value_to_ast(field: Any, value: Any) -> Any:
    count_toward_work_limit(5)
    if hasattr(value, "ListFields"):
        fields = value.ListFields()
        return build_message_literal(
            [(subfield.name, _option_value_to_ast(subfield, inner)) for subfield, inner in fields]
        )
    if isinstance(value, str | bytes):
        return _decode_string(value)
    if hasattr(value, "keys"):
        return [build_message_literal([("key", key), ("value", value[key])]) for key in sorted(value)]
    if not isinstance(value, int | float):
        return [_option_value_to_ast(field, item) for item in value]
    symbol = field.enum_type.values_by_number.get(value) if field.enum_type else None
    return ast.Identifier(symbol.name if symbol else str(value).lower())


# --- to a descriptor -------------------------------------------------------------------------


def encode_base64_descriptor(file: ast.File, types: ProtobufTypes, imported: Collection[str]) -> str:
    """Return the descriptor of a file in Base64.

    Args:
        file: the file.
        types: the types of the file.
        imported: the names of its references. An import without a file is left out.

    Raises:
        InvalidSchema: an option has an invalid value.
    """
    descriptor = _file_descriptor_class()(name="default")
    try:
        _DescriptorWriter(file, types, imported).fill_file(descriptor)
    except (text_format.ParseError, UnicodeError) as error:
        raise InvalidSchema(f"the file has no descriptor: {error!s:.300}") from None
    return b64encode(descriptor.SerializePartialToString(deterministic=True)).decode()


class _DescriptorWriter:
    def __init__(self, file: ast.File, types: ProtobufTypes, imported: Collection[str]) -> None:
        self._file = file
        self._types = types
        self._imported = imported

    def fill_file(self, descriptor: Any) -> None:
        """Fill the descriptor of the file."""
        if self._file.syntax:
            descriptor.syntax = self._file.syntax
        namespace = self._types.package
        for element in self._file.file_elements:
            if isinstance(element, ast.Package):
                descriptor.package = element.name
            elif isinstance(element, ast.Import):
                self._add_import(descriptor, element)
            elif isinstance(element, ast.Service):
                _fill_service(descriptor.service.add(name=element.name), element)
            else:
                self._add_definition(descriptor, descriptor.message_type, element, namespace)

    def _add_import(self, descriptor: Any, declaration: ast.Import) -> None:
        count_toward_work_limit(10)
        if declaration.name in self._imported or declaration.name in BUILT_IN_FILES:
            if declaration.public or declaration.weak:
                numbers = descriptor.public_dependency if declaration.public else descriptor.weak_dependency
                numbers.append(len(descriptor.dependency))
            descriptor.dependency.append(declaration.name)

    def _add_definition(self, descriptor: Any, messages: Any, declaration: Any, namespace: str) -> None:
        """Add a message, an enum, extensions or an option to a file or to a message."""
        count_toward_work_limit(5)
        if isinstance(declaration, ast.Message):
            self._fill_message(messages.add(name=declaration.name), declaration.elements, namespace)
        elif isinstance(declaration, ast.Enum):
            _fill_enum(descriptor.enum_type.add(name=declaration.name), declaration)
        elif isinstance(declaration, ast.Extension):
            for field in declaration.elements:
                self._fill_field(descriptor.extension.add(extendee=declaration.typeName), field, messages, namespace)
        else:
            _set_options(descriptor, [declaration])

    def _fill_message(self, descriptor: Any, elements: list[Any], outer: str) -> None:
        namespace = f"{outer}.{descriptor.name}" if outer else descriptor.name
        # The entries of maps come last, so that other messages have the positions of the text.
        for element in sorted(elements, key=lambda element: not isinstance(element, ast.Message)):
            if isinstance(element, ast.OneOf):
                _set_options(descriptor.oneof_decl.add(name=element.name), element.elements)
                for member in element.elements:
                    if not isinstance(member, ast.Option):
                        field = descriptor.field.add(oneof_index=len(descriptor.oneof_decl) - 1)
                        self._fill_field(field, member, descriptor.nested_type, namespace)
            elif isinstance(element, ast.Field | ast.MapField | ast.Group):
                self._fill_field(descriptor.field.add(), element, descriptor.nested_type, namespace)
            elif isinstance(element, ast.Reserved | ast.ExtensionRange):
                _add_ranges(descriptor, element, _FIELD_NUMBER_MAX, 1)
            else:
                self._add_definition(descriptor, descriptor.nested_type, element, namespace)
        entries = {nested.name for nested in descriptor.nested_type if nested.options.map_entry}
        for field in descriptor.field:
            count_toward_work_limit()
            if not field.HasField("type") and field.type_name.rpartition(".")[2] in entries:
                field.type = _Field.TYPE_MESSAGE  # `ProtobufTypes` has maps, not their entries
            if field.proto3_optional:  # its oneof comes after all others
                field.oneof_index = len(descriptor.oneof_decl)
                descriptor.oneof_decl.add(name=f"_{field.name}")

    def _fill_field(self, descriptor: Any, field: Any, messages: Any, namespace: str) -> None:
        count_toward_work_limit(5)
        descriptor.name = field.name
        descriptor.number = field.number
        if isinstance(field, ast.MapField):
            words = (word[:1].upper() + word[1:] for word in field.name.split("_"))
            entry = messages.add(name=f"{''.join(words)}Entry")
            entry.options.map_entry = True
            for number, name, kind in ((1, "key", field.key_type), (2, "value", field.value_type)):
                self._fill_field(entry.field.add(), ast.Field(name, number, kind), None, namespace)
            descriptor.label = _Field.LABEL_REPEATED
            descriptor.type = _Field.TYPE_MESSAGE
            descriptor.type_name = entry.name
        else:
            descriptor.label = _LABELS[field.cardinality or ast.FieldCardinality.OPTIONAL]
            if self._file.syntax == "proto3" and field.cardinality is ast.FieldCardinality.OPTIONAL:
                descriptor.proto3_optional = True
        if isinstance(field, ast.Group):
            self._fill_message(messages.add(name=field.name), field.elements, namespace)
            descriptor.name, descriptor.type_name = field.name.lower(), field.name
            descriptor.type = _Field.TYPE_GROUP
            return
        if isinstance(field, ast.Field):
            self._set_type(descriptor, field.type, namespace)
        _set_field_options(descriptor, field.options)

    def _set_type(self, descriptor: Any, name: str, namespace: str) -> None:
        if name in _SCALARS:
            descriptor.type = _SCALARS[name]
            return
        descriptor.type_name = name
        if (named_type := self._types.find_type(name, namespace)) is not None:
            descriptor.type = _Field.TYPE_ENUM if named_type.is_enum else _Field.TYPE_MESSAGE


def _set_field_options(descriptor: Any, options: list[ast.Option]) -> None:
    for option in options:
        text = option.value if isinstance(option.value, str) else option_value_text(option.value)
        if option.name == "default" and descriptor.type == _Field.TYPE_BYTES:
            descriptor.default_value = text_encoding.CEscape(text.encode(errors="surrogateescape"), False)
        elif option.name in ("default", "json_name"):
            name = "default_value" if option.name == "default" else "json_name"
            setattr(descriptor, name, text.encode().decode())  # raises for a byte that is not UTF-8
    _set_options(descriptor, options)


def _add_ranges(descriptor: Any, declaration: Any, max_number: int, end_adjustment: int) -> None:
    is_reserved = not isinstance(declaration, ast.ExtensionRange)
    for text in declaration.ranges:
        count_toward_work_limit(5)
        first, _, last = text.partition(" to ")
        end = max_number if last == "max" else min(max_number, int(last or first))
        ranges = descriptor.reserved_range if is_reserved else descriptor.extension_range
        added = ranges.add(start=int(first), end=end + end_adjustment)
        _set_options(added, () if is_reserved else declaration.options)
    if is_reserved:
        descriptor.reserved_name.extend(name.encode().decode() for name in declaration.names)


def _fill_enum(descriptor: Any, enum: ast.Enum) -> None:
    _set_options(descriptor, enum.elements)
    for element in enum.elements:
        count_toward_work_limit(3)
        if isinstance(element, ast.EnumValue):
            _set_options(descriptor.value.add(name=element.name, number=element.number), element.options)
        elif isinstance(element, ast.EnumReserved):
            _add_ranges(descriptor, element, _ENUM_NUMBER_MAX, 0)


def _fill_service(descriptor: Any, service: ast.Service) -> None:
    _set_options(descriptor, service.elements)
    for element in service.elements:
        count_toward_work_limit(5)
        if isinstance(element, ast.Method):
            method = descriptor.method.add(
                name=element.name,
                input_type=element.input_type.type,
                output_type=element.output_type.type,
                client_streaming=element.input_type.stream or None,
                server_streaming=element.output_type.stream or None,
            )
            _set_options(method, element.elements)


def _set_options(descriptor: Any, elements: Iterable[Any]) -> None:
    """Set the options among some declarations; the library reads and checks their values."""
    for option in elements:
        if not isinstance(option, ast.Option):
            continue
        first, *inner = option.name.replace("(.", "(").replace("(confluent.", "(confluent:").split(".")
        if first.startswith("(confluent:") and first.endswith("_meta)"):
            first = f"[{first[1:-1].replace(':', '.')}]"
        elif first not in descriptor.options.DESCRIPTOR.fields_by_name or "(" in option.name:
            continue
        text = " { ".join((first, *inner)) + f": {option_value_text(option.value)}"
        count_toward_work_limit(20 + len(text) // 2)
        text_format.Merge(text + " }" * len(inner), descriptor.options, allow_unknown_extension=True)
