"""The messages and enums that Protobuf files define, by their names."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from typing import Any

from msgspec import Struct
from proto_schema_parser import ast

from minikafka.schema_registry.schema_limits import spend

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

# The files that need no reference, with their messages and enums.
_OF_PROTOBUF = (
    "any api descriptor duration empty field_mask source_context struct timestamp type wrappers"
)
_OF_OTHERS: Mapping[str, tuple[str, ...]] = {
    "confluent/meta.proto": ("Meta", "Rule"),
    "confluent/type/decimal.proto": ("Decimal",),
    "confluent/type/variant.proto": ("Variant",),
    "google/type/calendar_period.proto": ("CalendarPeriod",),
    "google/type/color.proto": ("Color",),
    "google/type/date.proto": ("Date",),
    "google/type/datetime.proto": ("DateTime", "TimeZone"),
    "google/type/dayofweek.proto": ("DayOfWeek",),
    "google/type/decimal.proto": ("Decimal",),
    "google/type/expr.proto": ("Expr",),
    "google/type/fraction.proto": ("Fraction",),
    "google/type/interval.proto": ("Interval",),
    "google/type/latlng.proto": ("LatLng",),
    "google/type/money.proto": ("Money",),
    "google/type/month.proto": ("Month",),
    "google/type/phone_number.proto": ("PhoneNumber", "PhoneNumber.ShortCode"),
    "google/type/postal_address.proto": ("PostalAddress",),
    "google/type/quaternion.proto": ("Quaternion",),
    "google/type/timeofday.proto": ("TimeOfDay",),
}
_ENUMS_OF_OTHERS = ("CalendarPeriod", "DayOfWeek", "Month")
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
        full_name: with the package.
        local_name: without the package.
        file: the name of the imported file that defines it; "" for the schema itself.
        fields: by number.
    """

    full_name: str
    local_name: str
    file: str
    is_enum: bool
    fields: dict[int, ProtobufField] = {}


class ProtobufTypes:
    """The types of a schema and of the files that it imports.

    Attributes:
        package: of the schema.
        own: the types of the schema, by their names without the package.
    """

    def __init__(self, file: ast.File, imported: Mapping[str, ast.File]) -> None:
        self._all = dict(_shipped())
        self._extensions = {f"confluent.{each}_meta": False for each in _META_OPTIONS}
        self.package = package_of(file)
        for name, each in (*imported.items(), ("", file)):
            types = list(_types(each, name))
            self._all |= {found.full_name: found for found in types}
            self._extensions.update(_extensions(each.file_elements, package_of(each)))
        self.own = {found.local_name: found for found in types}

    def find(self, name: str, scope: str) -> NamedType | None:
        """Return the type that a name means inside a message; None for a scalar or unknown type."""
        if name in SCALARS:
            return None
        return self._all.get(_resolved(name, scope, self._all))

    def find_extension(self, name: str, scope: str) -> tuple[str, bool] | None:
        """Return the full name of a custom option and whether it is repeated, or None."""
        found = _resolved(name, scope, self._extensions)
        return (found, self._extensions[found]) if found else None


def _resolved(name: str, scope: str, known: Mapping[str, object]) -> str:
    """Return the full name in the innermost scope that has the name, or ""."""
    if name.startswith("."):
        name = name[1:]
        scope = ""
    while True:
        full_name = f"{scope}.{name}" if scope else name
        spend(1 + len(full_name) // 100)
        if full_name in known or not scope:
            return full_name if full_name in known else ""
        scope = scope.rpartition(".")[0]


def is_shipped(file_name: str) -> bool:
    """Return True if every registry has the file, so that an import needs no reference."""
    return any(each.file == file_name for each in _shipped().values())


@cache
def _shipped() -> Mapping[str, NamedType]:
    found = [
        NamedType(
            f"{file.rpartition('/')[0].replace('/', '.')}.{name}",
            name,
            file,
            is_enum=name in _ENUMS_OF_OTHERS,
        )
        for file, names in _OF_OTHERS.items()
        for name in names
    ]
    for module in _OF_PROTOBUF.split():
        file = import_module(f"google.protobuf.{module}_pb2").DESCRIPTOR
        types = [*file.message_types_by_name.values(), *file.enum_types_by_name.values()]
        for each in types:
            is_enum = not hasattr(each, "nested_types")
            types += () if is_enum else (*each.nested_types, *each.enum_types)
            local_name = each.full_name.removeprefix("google.protobuf.")
            found.append(NamedType(each.full_name, local_name, file.name, is_enum))
    return {each.full_name: each for each in found}


def package_of(file: ast.File) -> str:
    """Return the package of a file, or ""."""
    return next((each.name for each in file.file_elements if isinstance(each, ast.Package)), "")


def _extensions(elements: list[Any], scope: str) -> Iterator[tuple[str, bool]]:
    """Yield the full name of each field in an `extend`, and whether it is repeated."""
    prefix = f"{scope}." if scope else ""
    for each in elements:
        spend()
        if isinstance(each, ast.Message):
            yield from _extensions(each.elements, prefix + each.name)
        elif isinstance(each, ast.Extension):
            for field in _fields(each.elements, ""):
                spend(len(prefix) // 10)
                yield prefix + field.name, field.label == "repeated"


def _types(file: ast.File, file_name: str) -> Iterator[NamedType]:
    package = package_of(file)
    for element in file.file_elements:
        yield from _nested(element, package, "", file_name)


def _nested(element: Any, package: str, outer: str, file: str) -> Iterator[NamedType]:
    """Yield a type and all types inside it."""
    if isinstance(element, ast.OneOf):
        for member in element.elements:
            yield from _nested(member, package, outer, file)
    if not isinstance(element, ast.Message | ast.Enum | ast.Group):
        return
    name = f"{outer}.{element.name}" if outer else element.name
    full_name = f"{package}.{name}" if package else name
    spend(3 + len(full_name) // 10)
    if isinstance(element, ast.Enum):
        yield NamedType(full_name, name, file, is_enum=True)
        return
    fields = {field.number: field for field in _fields(element.elements, "")}
    yield NamedType(full_name, name, file, is_enum=False, fields=fields)
    for inner in element.elements:
        yield from _nested(inner, package, name, file)


def _fields(elements: list[Any], one_of: str) -> Iterator[ProtobufField]:
    for each in elements:
        spend(2)
        if isinstance(each, ast.OneOf):
            yield from _fields(each.elements, each.name)
        elif isinstance(each, ast.MapField):
            yield ProtobufField(
                each.number, each.name, each.value_type, "repeated", key_type=each.key_type
            )
        elif isinstance(each, ast.Field | ast.Group):
            label = each.cardinality.value.lower() if each.cardinality else ""
            kind = each.name if isinstance(each, ast.Group) else each.type
            yield ProtobufField(each.number, each.name, kind, label, one_of)
