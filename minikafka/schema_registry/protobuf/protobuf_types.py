"""The messages and enums that Protobuf files define, by their names."""

from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from typing import Any

from msgspec import Struct
from proto_schema_parser import ast

from minikafka.schema_registry.protobuf.built_in_files import BUILT_IN_ENUMS, BUILT_IN_FILES, module_of
from minikafka.schema_registry.schema_limits import count_toward_work_limit

SCALARS: Mapping[str, int] = {
    **dict.fromkeys(("int32", "int64", "uint32", "uint64", "bool"), 0),
    **dict.fromkeys(("sint32", "sint64"), 1),
    **dict.fromkeys(("string", "bytes"), 2),
    **dict.fromkeys(("fixed32", "sfixed32"), 3),
    **dict.fromkeys(("fixed64", "sfixed64"), 4),
    "float": 5,
    "double": 6,
}
"""The scalar types; those with the same number have the same encoding."""

_META_OPTIONS = ("file", "message", "field", "enum", "enum_value")


class ProtobufField(Struct, frozen=True, gc=False):
    """A field of a message.

    Attributes:
        type: the name of its type, as the file has it; that of the values of a map.
        label: "required", "optional" or "repeated"; "" if the file has none.
        one_of: the name of the group of which only one field can be set, or "".
        key_type: the type of a map's keys, or "".
    """

    number: int
    name: str
    type: str
    label: str = ""
    one_of: str = ""
    key_type: str = ""


class NamedType(Struct, gc=False):
    """A message or an enum.

    Attributes:
        full_name: the name with the package.
        local_name: the name without the package.
        file: the name of the imported file that defines it; "" for the schema itself.
        fields: the fields by number.
    """

    full_name: str
    local_name: str
    file: str
    is_enum: bool
    fields: dict[int, ProtobufField] = {}


class ProtobufTypes:
    """The types of a schema and of the files that it imports.

    Attributes:
        package: the package of the schema.
        own: the types of the schema, by their names without the package.
    """

    def __init__(self, file: ast.File, imported: Mapping[str, ast.File]) -> None:
        self._all = dict(_built_in_types())
        self._extensions = {f"confluent.{kind}_meta": False for kind in _META_OPTIONS}
        self.package = package_of(file)
        for name, source in (*imported.items(), ("", file)):
            types = list(_types_in_file(source, name))
            self._all |= {named_type.full_name: named_type for named_type in types}
            self._extensions.update(_extension_fields(source.file_elements, package_of(source)))
        self.own = {named_type.local_name: named_type for named_type in types}

    def find_type(self, name: str, namespace: str) -> NamedType | None:
        """Return the type that a name means inside a message; None for a scalar or unknown type."""
        if name in SCALARS:
            return None
        return self._all.get(_resolve_name(name, namespace, self._all))

    def find_extension(self, name: str, namespace: str) -> tuple[str, bool] | None:
        """Return the full name of a custom option and whether it is repeated, or None."""
        full_name = _resolve_name(name, namespace, self._extensions)
        return (full_name, self._extensions[full_name]) if full_name else None


def _resolve_name(name: str, namespace: str, known_names: Mapping[str, object]) -> str:
    """Return the full name in the innermost scope that has the name, or ""."""
    if name.startswith("."):
        name = name[1:]
        namespace = ""
    while True:
        full_name = f"{namespace}.{name}" if namespace else name
        count_toward_work_limit(1 + len(full_name) // 100)
        if full_name in known_names or not namespace:
            return full_name if full_name in known_names else ""
        namespace = namespace.rpartition(".")[0]


@cache
def _built_in_types() -> Mapping[str, NamedType]:
    named_types = [
        NamedType(f"{file.rpartition('/')[0].replace('/', '.')}.{name}", name, file, is_enum=name in BUILT_IN_ENUMS)
        for file, names in BUILT_IN_FILES.items()
        for name in names or ()
    ]
    for module in (module_of(file) for file, names in BUILT_IN_FILES.items() if names is None):
        file = import_module(module).DESCRIPTOR
        types = [*file.message_types_by_name.values(), *file.enum_types_by_name.values()]
        for descriptor in types:
            is_enum = not hasattr(descriptor, "nested_types")
            types += () if is_enum else (*descriptor.nested_types, *descriptor.enum_types)
            local_name = descriptor.full_name.removeprefix("google.protobuf.")
            named_types.append(NamedType(descriptor.full_name, local_name, file.name, is_enum))
    return {named_type.full_name: named_type for named_type in named_types}


def package_of(file: ast.File) -> str:
    """Return the package of a file, or ""."""
    return next((element.name for element in file.file_elements if isinstance(element, ast.Package)), "")


def _extension_fields(elements: list[Any], namespace: str) -> Iterator[tuple[str, bool]]:
    """Yield the full name of each field in an `extend`, and whether it is repeated."""
    prefix = f"{namespace}." if namespace else ""
    for element in elements:
        count_toward_work_limit()
        if isinstance(element, ast.Message):
            yield from _extension_fields(element.elements, prefix + element.name)
        elif isinstance(element, ast.Extension):
            for field in _declared_fields(element.elements, ""):
                count_toward_work_limit(len(prefix) // 10)
                yield prefix + field.name, field.label == "repeated"


def _types_in_file(file: ast.File, file_name: str) -> Iterator[NamedType]:
    package = package_of(file)
    for element in file.file_elements:
        yield from _walk_types(element, package, "", file_name)


def _walk_types(element: Any, package: str, outer: str, file: str) -> Iterator[NamedType]:
    """Yield a type and all types inside it."""
    if isinstance(element, ast.OneOf):
        for member in element.elements:
            yield from _walk_types(member, package, outer, file)
    if not isinstance(element, ast.Message | ast.Enum | ast.Group):
        return
    name = f"{outer}.{element.name}" if outer else element.name
    full_name = f"{package}.{name}" if package else name
    count_toward_work_limit(3 + len(full_name) // 10)
    if isinstance(element, ast.Enum):
        yield NamedType(full_name, name, file, is_enum=True)
        return
    fields = {field.number: field for field in _declared_fields(element.elements, "")}
    yield NamedType(full_name, name, file, is_enum=False, fields=fields)
    for inner in element.elements:
        yield from _walk_types(inner, package, name, file)


def _declared_fields(elements: list[Any], one_of: str) -> Iterator[ProtobufField]:
    for element in elements:
        count_toward_work_limit(2)
        if isinstance(element, ast.OneOf):
            yield from _declared_fields(element.elements, element.name)
        elif isinstance(element, ast.MapField):
            yield ProtobufField(element.number, element.name, element.value_type, "repeated", key_type=element.key_type)
        elif isinstance(element, ast.Field | ast.Group):
            label = element.cardinality.value.lower() if element.cardinality else ""
            kind = element.name if isinstance(element, ast.Group) else element.type
            yield ProtobufField(element.number, element.name, kind, label, one_of)
