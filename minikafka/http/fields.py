"""Types of values in requests and responses. Pure.

One object validates a value (`read`) and gives its JSON schema (`describe`), so the two cannot
differ. Bytes are bytes in MessagePack; in JSON they are a string or `{"base64": ...}`.
"""

from __future__ import annotations

import base64
import binascii
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from reprlib import Repr
from typing import Any, Protocol

from minikafka.broker.net.http.errors import HttpError, bad_request

__all__ = [
    "Blob",
    "Choice",
    "Field",
    "Flag",
    "ListOf",
    "MapOf",
    "Number",
    "OneOf",
    "OrNull",
    "Property",
    "Struct",
    "Text",
    "Whole",
]

_DIGITS = re.compile(r"-?[0-9]{1,19}")
_SHOWN_CHARACTERS = 60


# Lists and objects are cut, because they can be nested deeper than Python recurses.
_short = Repr()
_short.maxstring = _short.maxother = _short.maxlong = 10 * _SHOWN_CHARACTERS


def _shown(value: object) -> str:
    text = _short.repr(value).encode("ascii", "backslashreplace").decode("ascii")
    if len(text) > _SHOWN_CHARACTERS:
        text = text[: _SHOWN_CHARACTERS - 3] + "..."
    return text


def _wrong(where: str, wanted: str, value: object) -> HttpError:
    return bad_request(f"{where} must be {wanted}, not {_shown(value)}")


class Field(Protocol):
    """One type of value."""

    def read(self, value: object, where: str) -> Any:
        """Return the valid value, in the form that handlers use; raises `HttpError`."""
        ...

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        ...


@dataclass(frozen=True, slots=True)
class Whole:
    """An integer between two inclusive bounds."""

    minimum: int
    maximum: int

    def read(self, value: object, where: str) -> int:
        """Return the number."""
        if (
            isinstance(value, int)
            and not isinstance(value, bool)
            and self.minimum <= value <= self.maximum
        ):
            return value
        wanted = f"a whole number from {self.minimum} to {self.maximum}"
        raise _wrong(where, wanted, value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"type": "integer", "minimum": self.minimum, "maximum": self.maximum}


@dataclass(frozen=True, slots=True)
class Number:
    """A number between two inclusive bounds, with or without a fraction."""

    minimum: int
    maximum: int

    def read(self, value: object, where: str) -> float:
        """Return the number."""
        if (
            isinstance(value, int | float)
            and not isinstance(value, bool)
            and self.minimum <= value <= self.maximum
        ):
            return value
        raise _wrong(where, f"a number from {self.minimum} to {self.maximum}", value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"type": "number", "minimum": self.minimum, "maximum": self.maximum}


@dataclass(frozen=True, slots=True)
class Text:
    """Text without lone surrogates, which cannot be encoded."""

    most: int = 1_000
    least: int = 0

    def read(self, value: object, where: str) -> str:
        """Return the text."""
        if (
            isinstance(value, str)
            and self.least <= len(value) <= self.most
            and _is_sound(value)
        ):
            return value
        raise _wrong(where, f"a string of {self.least} to {self.most} characters", value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"type": "string", "minLength": self.least, "maxLength": self.most}


@dataclass(frozen=True, slots=True)
class Choice:
    """One of a few strings or integers; text is accepted in any letter case.

    Args:
        other_names: names of integers, for example `all` for -1.
    """

    values: tuple[str, ...] | tuple[int, ...]
    other_names: tuple[tuple[str, int], ...] = ()

    def read(self, value: object, where: str) -> Any:
        """Return the value."""
        for each in self.values:
            if type(value) is type(each) and value == each:
                return each
        if isinstance(value, str):
            text = value.strip().lower()
            named = dict((*((str(each), each) for each in self.values), *self.other_names))
            if text in named:
                return named[text]
        choices = (*self.values, *dict(self.other_names))
        raise _wrong(where, "one of " + ", ".join(str(each) for each in choices), value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        if self.other_names:
            return {"enum": [*self.values, *dict(self.other_names)]}
        kind = "integer" if isinstance(self.values[0], int) else "string"
        return {"type": kind, "enum": list(self.values)}


@dataclass(frozen=True, slots=True)
class Flag:
    """True or false."""

    def read(self, value: object, where: str) -> bool:
        """Return the flag."""
        if isinstance(value, bool):
            return value
        raise _wrong(where, "true or false", value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"type": "boolean"}


@dataclass(frozen=True, slots=True)
class Blob:
    """Bytes or null; in JSON they are UTF-8 text, or base64 in an object."""

    def read(self, value: object, where: str) -> bytes | None:
        """Return the bytes, None for null."""
        if value is None or isinstance(value, bytes):
            return value
        if isinstance(value, str) and _is_sound(value):
            return value.encode("utf-8")
        if isinstance(value, dict) and list(value) == ["base64"]:
            text = value["base64"]
            if isinstance(text, str) and text.isascii():
                try:
                    return base64.b64decode(text, validate=True)
                except binascii.Error:
                    pass
        raise _wrong(where, 'a string, null, or {"base64": "..."}', value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"$ref": "#/components/schemas/Bytes"}


@dataclass(frozen=True, slots=True)
class OrNull:
    """A value of another type, or null."""

    field: Field

    def read(self, value: object, where: str) -> Any:
        """Return the value, None for null."""
        return None if value is None else self.field.read(value, where)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"anyOf": [self.field.describe(), {"type": "null"}]}


@dataclass(frozen=True, slots=True)
class OneOf:
    """A value of one of several types."""

    fields: tuple[Field, ...]
    wanted: str

    def read(self, value: object, where: str) -> Any:
        """Return the value as read by the first type that accepts it."""
        for field in self.fields:
            try:
                return field.read(value, where)
            except HttpError:
                continue
        raise _wrong(where, self.wanted, value)

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {"anyOf": [field.describe() for field in self.fields]}


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list whose items have one type."""

    field: Field
    most: int | None = None
    least: int = 0

    def read(self, value: object, where: str) -> list[Any]:
        """Return the list."""
        if not isinstance(value, list):
            raise _wrong(where, "a list", value)
        if len(value) < self.least or (self.most is not None and len(value) > self.most):
            message = f"{where} must have {self.least} to {self.most} items, not {len(value)}"
            raise bad_request(message)
        return [self.field.read(each, f"{where}[{n}]") for n, each in enumerate(value)]

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        schema: dict[str, Any] = {"type": "array", "items": self.field.describe()}
        if self.least:
            schema["minItems"] = self.least
        if self.most is not None:
            schema["maxItems"] = self.most
        return schema


@dataclass(frozen=True, slots=True)
class MapOf:
    """An object with any names, whose values have one type."""

    field: Field
    most: int = 1_000

    def read(self, value: object, where: str) -> dict[str, Any]:
        """Return the mapping."""
        if not isinstance(value, dict) or len(value) > self.most:
            raise _wrong(where, f"an object with at most {self.most} members", value)
        names = Text()
        return {
            names.read(name, f"each name in {where}"): self.field.read(each, f"{where}.{name}")
            for name, each in value.items()
        }

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        return {
            "type": "object",
            "additionalProperties": self.field.describe(),
            "maxProperties": self.most,
        }


@dataclass(frozen=True, slots=True)
class Property:
    """A member of a struct, or a parameter of a URL.

    Args:
        about: one line for the OpenAPI document.
        default: the value if the member is missing and not required.
    """

    field: Field
    about: str = ""
    required: bool = False
    default: object = None

    def describe(self) -> dict[str, Any]:
        """Return its JSON schema."""
        schema = dict(self.field.describe())
        if self.about:
            schema["description"] = self.about
        if not self.required and self.default is not None:
            schema["default"] = self.default
        return schema

    def read_text(self, text: str, where: str) -> Any:
        """Return the value of a parameter in a URL."""
        value: object = text
        field = self.field
        if isinstance(field, Whole) and _DIGITS.fullmatch(text):
            value = int(text)
        elif isinstance(field, Flag) and text.strip().lower() in ("true", "false"):
            value = text.strip().lower() == "true"
        return field.read(value, where)


@dataclass(frozen=True, slots=True)
class Struct:
    """An object with known members; `read` rejects other members, which are probably typos.

    Args:
        name: name of the schema in the OpenAPI document.
    """

    name: str
    members: Mapping[str, Property]

    def read(self, value: object, where: str) -> dict[str, Any]:
        """Return all members by name; missing ones have their defaults."""
        if not isinstance(value, dict):
            raise _wrong(where, "an object", value)
        for name in value:
            if name not in self.members:
                names = ", ".join(self.members) or "none"
                message = f"{where} has an unknown member {_shown(name)}; known are: {names}"
                raise bad_request(message)
        found = {}
        for name, member in self.members.items():
            if name in value:
                found[name] = member.field.read(value[name], f"{where}.{name}")
            elif member.required:
                raise bad_request(f"{where}.{name} is missing")
            else:
                found[name] = member.default
        return found

    def describe(self) -> dict[str, Any]:
        """Return a reference to the schema in the OpenAPI document."""
        return {"$ref": f"#/components/schemas/{self.name}"}

    def schema(self) -> dict[str, Any]:
        """Return the JSON schema itself."""
        schema: dict[str, Any] = {
            "type": "object",
            "properties": {name: each.describe() for name, each in self.members.items()},
            "additionalProperties": False,
        }
        required = [name for name, each in self.members.items() if each.required]
        if required:
            schema["required"] = required
        return schema

    def nested(self) -> Sequence[Struct]:
        """Return this struct and all structs in its members."""
        found: list[Struct] = [self]
        waiting: list[Field] = [each.field for each in self.members.values()]
        while waiting:
            field = waiting.pop(0)
            if isinstance(field, Struct):
                found += field.nested()
            elif isinstance(field, OrNull | ListOf | MapOf):
                waiting.append(field.field)
            elif isinstance(field, OneOf):
                waiting += field.fields
        return found


def _is_sound(text: str) -> bool:
    return not any("\ud800" <= character <= "\udfff" for character in text)
