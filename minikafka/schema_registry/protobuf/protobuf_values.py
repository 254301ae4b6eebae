"""Checks the JSON of a Protobuf message before the package protobuf parses it.

That parser changes some values silently. It reads 64-bit integers through a float, skips characters
that are not Base64, stores a quoted 1e39 as an infinite float, and cuts 1.5 to the enum value 1. All
other mistakes are left to it, because its errors name the field.

The package knows only the native form, so a `confluent.type.Decimal` is converted from and to a number here.
"""

import re
from base64 import b64decode, urlsafe_b64encode
from contextlib import suppress
from decimal import Decimal
from functools import lru_cache
from typing import Any

from minikafka.schema_registry.record_values import (
    EXPONENT_MAX,
    NOT_FINITE,
    NUMBER_AS_SUCH,
    NUMERAL,
    OtherForm,
    SchemaMismatch,
    convert_to_float,
    decimal_from_bytes,
    is_number,
    mismatch_error,
    split_decimal,
    text_for_decimal_error,
)

_INDEXED_MESSAGES_MAX = 256
_ANY = "google.protobuf.Any"
_DECIMAL = "confluent.type.Decimal"
_WRAPPERS = frozenset(
    f"google.protobuf.{kind}Value"
    for kind in ("Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes")
)
_ANY_JSON = ("google.protobuf.Struct", "google.protobuf.ListValue", "google.protobuf.Value")
_TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)", re.ASCII)
_OBJECT_EXAMPLES: dict[str, str | OtherForm] = {
    _DECIMAL: NUMBER_AS_SUCH,
    "google.type.Decimal": 'write 12.50 as {"value": "12.50"}',
    "google.type.Date": 'write a date as {"year": 2030, "month": 12, "day": 31}',
}


def has_own_json(descriptor: Any) -> bool:
    """Return True if Protobuf's JSON for a message is not an object with its fields."""
    name = descriptor.full_name
    return name == _ANY or name in _WRAPPERS or name in _ANY_JSON or name in _TEXT_FORMS


def prepare_message(descriptor: Any, value: Any, path: str, *, is_native: bool) -> Any:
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
    if name == _DECIMAL and not is_native:
        return _prepare_decimal(value, path)
    if not isinstance(value, dict):
        raise mismatch_error(path, f"a JSON object with the fields of {name}", value, _OBJECT_EXAMPLES.get(name, ""))
    if name == _ANY:
        if (descriptor := _type_in_any(descriptor, value)) is None:
            return value
        is_decimal = descriptor.full_name == _DECIMAL and not is_native
        if is_decimal or has_own_json(descriptor):
            inner = prepare_message(descriptor, value.get("value"), f"{path}.value", is_native=is_native)
            if value.keys() != {"@type", "value"}:
                raise mismatch_error(path, 'an object with only "@type" and "value"', value)
            return value | (inner if is_decimal else {"value": inner})
    return _prepare_fields(descriptor, value, path, is_native)


def _type_in_any(descriptor: Any, value: dict[str, Any]) -> Any:
    try:
        return descriptor.file.pool.FindMessageTypeByName(str(value["@type"]).rpartition("/")[2])
    except KeyError:
        return None


def _prepare_decimal(value: Any, path: str) -> dict[str, Any]:
    """Return the fields that Confluent's libraries write for a number."""
    if not is_number(value):
        raise text_for_decimal_error(path, value)
    number = Decimal(value)
    unscaled, scale = split_decimal(number, path)
    return {"value": urlsafe_b64encode(unscaled).decode(), "precision": len(number.as_tuple().digits), "scale": scale}


def _prepare_duration(value: Any, path: str) -> str:
    """Return plain seconds, because the parser applies an exponent only to the fraction."""
    has_unit = isinstance(value, str) and value.endswith("s")
    seconds = _read_finite_number(value.removesuffix("s")) if has_unit else None
    if seconds is None or abs(Decimal(seconds).adjusted()) > EXPONENT_MAX:
        raise mismatch_error(path, 'seconds, such as "1.5s"', value)
    return f"{seconds:f}s"


def _prepare_timestamp(value: Any, path: str) -> str:
    if not isinstance(value, str) or not _TIMESTAMP.fullmatch(value):
        expected = 'a time with its zone, such as "2030-12-31T23:59:00.5Z" or "2030-12-31T23:59:00+01:00"'
        raise mismatch_error(path, expected, value)
    return value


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


@lru_cache(_INDEXED_MESSAGES_MAX)
def _index_fields(descriptor: Any) -> dict[str, Any]:
    """Return the fields of a message by both spellings of their names."""
    return {**descriptor.fields_by_name, **{field.json_name: field for field in descriptor.fields}}


def _prepare_fields(descriptor: Any, value: dict[str, Any], path: str, is_native: bool) -> dict[str, Any]:
    prepared = dict(value)
    fields = _index_fields(descriptor)
    for key, item in value.items():
        field: Any = fields.get(key) or _find_extension(descriptor, key)
        if item is not None and field is not None:
            name = field.name
            if key != name and name in value and fields.get(name) is field:
                raise SchemaMismatch(f"{path} has both {key} and {name}, which are the same field; remove one")
            prepared[key] = _prepare_field(field, item, f"{path}.{key}", is_native)
    return prepared


def _find_extension(descriptor: Any, key: str) -> Any:
    extensions = descriptor.file.pool.FindAllExtensions(descriptor)
    return next((field for field in extensions if key == f"[{field.full_name}]"), None)


def _prepare_field(field: Any, value: Any, path: str, is_native: bool) -> Any:
    if field.message_type and field.message_type.GetOptions().map_entry:
        if not isinstance(value, dict):
            raise mismatch_error(path, "a JSON object", value)
        keys, values = field.message_type.fields
        return {
            str(_prepare_scalar(keys, key, f"a key of {path}")): _prepare_item(values, item, f"{path}.{key}", is_native)
            for key, item in value.items()
        }
    # Release 7 of the package has no `label`, and releases before 6 have no `is_repeated`.
    if not (field.is_repeated if hasattr(field, "is_repeated") else field.label == field.LABEL_REPEATED):
        return _prepare_item(field, value, path, is_native)
    if not isinstance(value, list):
        raise mismatch_error(path, "a JSON array", value)
    return [_prepare_item(field, item, f"{path}[{at}]", is_native) for at, item in enumerate(value)]


def _prepare_item(field: Any, value: Any, path: str, is_native: bool) -> Any:
    if field.message_type:
        return prepare_message(field.message_type, value, path, is_native=is_native)
    return _prepare_scalar(field, value, path)


def _prepare_any_json(value: Any, path: str) -> Any:
    if isinstance(value, dict):
        return {key: _prepare_any_json(item, f"{path}.{key}") for key, item in value.items()}
    if isinstance(value, list):
        return [_prepare_any_json(item, f"{path}[{at}]") for at, item in enumerate(value)]
    return convert_to_float("double", value, path) if type(value) in (int, Decimal) else value


def _prepare_scalar(field: Any, value: Any, path: str) -> Any:
    if field.type == field.TYPE_BYTES:
        return _prepare_bytes(value, path)
    if field.type == field.TYPE_STRING and not isinstance(value, str):
        raise mismatch_error(path, "a text in quotes", value)
    if field.type in (field.TYPE_STRING, field.TYPE_BOOL) or (field.enum_type and isinstance(value, str)):
        return value
    if value is None and field.enum_type and field.enum_type.full_name == "google.protobuf.NullValue":
        return 0
    number = _read_finite_number(value)
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        if number is not None:
            return convert_to_float("float" if field.type == field.TYPE_FLOAT else "double", number, path)
        if value not in NOT_FINITE:
            raise mismatch_error(path, 'a number, "NaN", "Infinity" or "-Infinity"', value)
        return value
    if number is None or Decimal(number).adjusted() > EXPONENT_MAX or number != int(number):
        expected = f"one of {', '.join(field.enum_type.values_by_name)}" if field.enum_type else "a whole number"
        raise mismatch_error(path, expected, value)
    return int(number)


def _prepare_bytes(value: Any, path: str) -> str:
    """Return Base64 in the alphabet of the parser. The mapping allows both alphabets, with or without padding."""
    if isinstance(value, str):
        padded = value.replace("-", "+").replace("_", "/") + "=" * (-len(value) % 4)
        with suppress(ValueError):
            return urlsafe_b64encode(b64decode(padded, validate=True)).decode()
    raise mismatch_error(path, "bytes in Base64", value, 'write "aGk=" for the bytes of "hi"')


def _read_finite_number(value: Any) -> int | Decimal | None:
    """Return the exact number, which Protobuf's JSON may put in quotes; None for all other values."""
    if isinstance(value, str) and NUMERAL.fullmatch(value):
        with suppress(ArithmeticError):
            value = Decimal(value)
    return value if is_number(value) and Decimal(value).is_finite() else None


def has_decimals(pool: Any) -> bool:
    """Return True if the messages of a `DescriptorPool` can contain a `confluent.type.Decimal`."""
    try:
        pool.FindMessageTypeByName(_DECIMAL)
    except KeyError:
        return False
    return True


def show_decimals_as_numbers(descriptor: Any, value: Any) -> Any:
    """Return the native JSON of a message, or of a list of messages, in the default form."""
    if descriptor is None or (descriptor.full_name != _ANY and has_own_json(descriptor)):
        return value
    if isinstance(value, list):
        return [show_decimals_as_numbers(descriptor, item) for item in value]
    if descriptor.full_name == _DECIMAL:
        return decimal_from_bytes(b64decode(value.get("value", "")), value.get("scale", 0))
    if descriptor.GetOptions().map_entry:
        item_type = descriptor.fields_by_name["value"].message_type
        return {key: show_decimals_as_numbers(item_type, item) for key, item in value.items()}
    if descriptor.full_name == _ANY:
        if (descriptor := _type_in_any(descriptor, value)) is None:
            return value
        if descriptor.full_name == _DECIMAL or has_own_json(descriptor):
            inner = value if descriptor.full_name == _DECIMAL else value["value"]
            return {"@type": value["@type"], "value": show_decimals_as_numbers(descriptor, inner)}
    shown = dict(value)
    for key, item in value.items():
        if field := descriptor.fields_by_name.get(key) or _find_extension(descriptor, key):
            shown[key] = show_decimals_as_numbers(field.message_type, item)
    return shown
