"""Makes classes of messages and their structs, equal in form to those of kio.

A field is written as its type: `"int32"`, a struct, `[type]` for an array, `(type, default)` if it has
another default than zero, or a field of another class.
Counterpart: org.apache.kafka.message.MessageGenerator.
"""

from dataclasses import MISSING, Field, field, make_dataclass
from types import GenericAlias
from typing import Any, NamedTuple, TypeAlias

lazy from kio.schema.request_header import v1 as request_v1
lazy from kio.schema.request_header import v2 as request_v2
lazy from kio.schema.response_header import v0 as response_v0
lazy from kio.schema.response_header import v1 as response_v1
lazy from kio.static import constants

# kio's classes have no common base.
EntityClass: TypeAlias = Any
type FieldType = Any

_PYTHON_TYPES: dict[str, Any] = {"string": str, "bool": bool}


class MessageVersion(NamedTuple):
    """One version of a message, with compact types and tagged fields if `flexible` (KIP-482)."""

    api_key: int
    version: int
    is_request: bool
    flexible: bool = True

    def define_body_class(self, name: str, /, **fields: FieldType) -> EntityClass:
        """Return the class of the whole body; the fields are in wire order."""
        return self._build_class(name, fields, is_body=True)

    def define_struct_class(self, name: str, /, **fields: FieldType) -> EntityClass:
        """Return the class of a struct within the message; the fields are in wire order."""
        return self._build_class(name, fields, is_body=False)

    def _build_class(self, name: str, fields: dict[str, FieldType], is_body: bool) -> EntityClass:
        header: Any = request_v2.RequestHeader if self.flexible else request_v1.RequestHeader
        if not self.is_request:
            first = self.api_key == 18 or not self.flexible
            header = response_v0.ResponseHeader if first else response_v1.ResponseHeader
        body = constants.EntityType.request if self.is_request else constants.EntityType.response
        return make_dataclass(
            name,
            [(key, *_annotation_and_dataclass_field(type_)) for key, type_ in fields.items()],
            namespace={
                "__type__": body if is_body else constants.EntityType.nested,
                "__version__": self.version,
                "__flexible__": self.flexible,
                "__api_key__": self.api_key,
                "__header_schema__": header,
            },
            frozen=True,
            slots=True,
            kw_only=True,
        )


def _annotation_and_dataclass_field(type_: FieldType) -> tuple[Any, Any]:
    """Return the annotation and the dataclass field for one field of a message."""
    options: dict[str, Any] = {}
    if isinstance(type_, Field):
        if type_.default is not MISSING:
            options["default"] = type_.default
        return type_.type, field(metadata=type_.metadata, **options)
    if isinstance(type_, tuple):
        type_, options["default"] = type_
    is_array = isinstance(type_, list)
    if is_array:
        (type_,) = type_
    annotation: Any = type_
    if isinstance(type_, str):
        options["metadata"] = {"kafka_type": type_}
        annotation = _PYTHON_TYPES.get(type_, int)
    if is_array:
        annotation = GenericAlias(tuple, (annotation, ...))
    return annotation, field(**options)
