"""Checks the JSON of a Protobuf message before the package protobuf parses it.

That parser changes some values silently. It reads 64-bit integers through a float, skips characters
that are not Base64, stores a quoted 1e39 as an infinite float, and cuts 1.5 to the enum value 1. All
other mistakes are left to it, because its errors name the field.
"""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from decimal import Decimal
from typing import Any

from minikafka.schema_registry.protobuf.base64_text import extract_base64
from minikafka.schema_registry.record_values import EXPONENT_MAX, convert_to_float, is_number, mismatch_error

_WRAPPERS = frozenset(
    f"google.protobuf.{kind}Value"
    for kind in ("Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes")
)
_ANY_JSON = ("google.protobuf.Struct", "google.protobuf.ListValue", "google.protobuf.Value")
_TIMESTAMP = re.compile(r"\s*\d+-\d+- ?\d+T[\d:]+(\.\d{0,9})?\s*(Z|[+-] ?([01]?\d|2[0-3]) ?: ?[0-5]?\d)\s*")
_OBJECT_EXAMPLES = {
    "confluent.type.Decimal": 'write 12.50 as {"value": "BOI=", "scale": 2}, with the bytes of 1250 in Base64',
    "google.type.Decimal": 'write 12.50 as {"value": "12.50"}',
    "google.type.Date": 'write a date as {"year": 2030, "month": 12, "day": 31}',
}


def prepare_message(descriptor: Any, value: Any, path: str) -> Any:
    """Return the JSON of a message with its numbers as the `int` or `float` that their fields will store.

    Args:
        value: parsed JSON with a `Decimal` for each number that has a point or an exponent.

    Raises:
        SchemaMismatch: the parser would change a value.
    """
    name = descriptor.full_name
    if name in _WRAPPERS:
        return _prepare_scalar(descriptor.fields_by_name["value"], value, path)
    if name in _ANY_JSON:
        return _prepare_any_json(value, path)
    if name in _TEXT_FORMS:
        return _TEXT_FORMS[name](value, path)
    if value in ([], ""):  # PHP and converters from XML write an empty object like this
        return {}
    if not isinstance(value, dict):
        raise mismatch_error(path, f"a JSON object with the fields of {name}", value, _OBJECT_EXAMPLES.get(name, ""))
    if name == "google.protobuf.Any":
        try:
            descriptor = descriptor.file.pool.FindMessageTypeByName(str(value["@type"]).rpartition("/")[2])
        except KeyError:
            return value
        if descriptor.full_name in (name, *_WRAPPERS, *_ANY_JSON, *_TEXT_FORMS):
            return {**value, "value": prepare_message(descriptor, value.get("value"), f"{path}.value")}
    return _prepare_fields(descriptor, value, path)


def _prepare_duration(value: Any, path: str) -> str:
    """Return plain seconds. The parser applies an exponent only to the fraction, and loses the sign of " -0.5s"."""
    has_unit = isinstance(value, str) and value.rstrip().endswith("s")
    seconds = _read_finite_number(value.rstrip().removesuffix("s")) if has_unit else None
    if seconds is None or abs(Decimal(seconds).adjusted()) > EXPONENT_MAX:
        raise mismatch_error(path, 'seconds, such as "1.5s"', value)
    return f"{seconds:f}s"


def _prepare_timestamp(value: Any, path: str) -> str:
    if not isinstance(value, str) or not _TIMESTAMP.fullmatch(value):
        expected = 'a time with its zone, such as "2030-12-31T23:59:00.5Z" or "2030-12-31T23:59:00+01:00"'
        raise mismatch_error(path, expected, value)
    return "".join(value.split())


def _prepare_field_mask(value: Any, path: str) -> str:
    if not isinstance(value, str):
        raise mismatch_error(path, 'a text such as "user.name,photo"', value)
    return value


_TEXT_FORMS = {
    "google.protobuf.Duration": _prepare_duration,
    "google.protobuf.Timestamp": _prepare_timestamp,
    "google.protobuf.FieldMask": _prepare_field_mask,
}
"""The messages that are written as a text."""


def _prepare_fields(descriptor: Any, value: dict[str, Any], path: str) -> dict[str, Any]:
    prepared = dict(value)
    fields = {**descriptor.fields_by_name, **{field.json_name: field for field in descriptor.fields}}
    for key, item in value.items():
        if item is not None and (field := fields.get(key) or _find_extension(descriptor, key)):
            prepared[key] = _prepare_field(field, item, f"{path}.{key}")
    return prepared


def _find_extension(descriptor: Any, key: str) -> Any:
    extensions = descriptor.file.pool.FindAllExtensions(descriptor)
    return next((field for field in extensions if key == f"[{field.full_name}]"), None)


def _prepare_field(field: Any, value: Any, path: str) -> Any:
    if field.message_type and field.message_type.GetOptions().map_entry:
        if not isinstance(value, dict):
            raise mismatch_error(path, "a JSON object", value)
        keys, values = field.message_type.fields
        return {
            str(_prepare_scalar(keys, key, f"a key of {path}")): _prepare_item(values, item, f"{path}.{key}")
            for key, item in value.items()
        }
    # Release 7 of the package has no `label`, and releases before 6 have no `is_repeated`.
    if not (field.is_repeated if hasattr(field, "is_repeated") else field.label == field.LABEL_REPEATED):
        return _prepare_item(field, value, path)
    if not isinstance(value, list):
        raise mismatch_error(path, "a JSON array", value)
    return [_prepare_item(field, item, f"{path}[{at}]") for at, item in enumerate(value)]


def _prepare_item(field: Any, value: Any, path: str) -> Any:
    if field.message_type:
        return prepare_message(field.message_type, value, path)
    return _prepare_scalar(field, value, path)


def _prepare_any_json(value: Any, path: str) -> Any:
    if isinstance(value, dict):
        return {key: _prepare_any_json(item, f"{path}.{key}") for key, item in value.items()}
    if isinstance(value, list):
        return [_prepare_any_json(item, f"{path}[{at}]") for at, item in enumerate(value)]
    return convert_to_float("double", value, path) if type(value) in (int, Decimal) else value


def _prepare_scalar(field: Any, value: Any, path: str) -> Any:
    if field.type == field.TYPE_BYTES:
        if not isinstance(value, str) or (digits := extract_base64(value)) is None:
            raise mismatch_error(path, "bytes in Base64", value, 'write "aGk=" for the bytes of "hi"')
        return digits
    if field.type == field.TYPE_STRING and not isinstance(value, str):
        raise mismatch_error(path, "a text in quotes", value)
    if field.type in (field.TYPE_STRING, field.TYPE_BOOL) or (field.enum_type and isinstance(value, str)):
        return value
    if isinstance(value, bool):
        return value  # the parser refuses it, or reads 0 or 1
    number = _read_finite_number(value)
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        if number is not None:
            return convert_to_float("float" if field.type == field.TYPE_FLOAT else "double", number, path)
        if not isinstance(value, str | float) or re.search(r"\d", str(value)):  # NaN and the infinities pass
            raise mismatch_error(path, "a number", value)
        return value
    if number is None or Decimal(number).adjusted() > EXPONENT_MAX or number != int(number):
        expected = f"one of {', '.join(field.enum_type.values_by_name)}" if field.enum_type else "a whole number"
        raise mismatch_error(path, expected, value)
    return int(float(number)) if _is_printed_double(value, number) else int(number)


def _is_printed_double(value: Any, number: int | Decimal) -> bool:
    """Return True for a number such as 1.152921504606847e+18, which is how a program prints the double 2**60."""
    if isinstance(value, int) or (isinstance(value, str) and not re.search("[.eE]", value)):
        return False
    is_longer_than_typed = len(str(abs(int(number))).rstrip("0")) > sys.float_info.dig
    return is_longer_than_typed and Decimal(repr(float(number))) == number


def _read_finite_number(value: Any) -> int | Decimal | None:
    """Return the exact number, which Protobuf's JSON may put in quotes; None for all other values."""
    if isinstance(value, str):
        with suppress(ArithmeticError):
            value = Decimal(value)
    return value if is_number(value) and Decimal(value).is_finite() else None
