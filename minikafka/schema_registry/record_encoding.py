"""Turns JSON into keys and values as Confluent's serializers write them.

It accepts the JSON of `record_decoding`, and for Avro also the JSON encoding of its specification,
which names the branch of each union. fastavro accepts only one of the two in a value.

A value that would change its meaning is refused, with the path of its field. A text for an Avro decimal
can have two meanings; see `decimal_texts`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import date
from decimal import Decimal
from fractions import Fraction
from functools import partial
from struct import pack
from typing import Any, NamedTuple, TypeAlias

import msgspec

from minikafka.schema_registry.avro.avro_types import AvroType
from minikafka.schema_registry.decimal_texts import NUMERAL, DecimalTexts, Source
from minikafka.schema_registry.json.json_validation import build_json_validator
from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_values import prepare_message
from minikafka.schema_registry.record_values import (
    EXPONENT_MAX,
    NestedTooDeeply,
    SchemaMismatch,
    check_json_nesting,
    check_nesting,
    convert_to_float,
    decode_json_bytes,
    is_number,
    keeps_digits,
    mismatch_error,
)
from minikafka.schema_registry.schema_limits import count_toward_work_limit, enforce_work_limit
from minikafka.schema_registry.whole_schema import SchemaWithReferences, decimal_scale, import_optional

Encoder: TypeAlias = Callable[[str | bytes], bytes]
"""Returns the id of the schema and the data for a JSON text; raises `NoJson` or `SchemaMismatch`."""

_BITS = {"int": 32, "long": 64}
_NUMERIC_KINDS = (*_BITS, "float", "double")
_NOT_FINITE = ("NaN", "Infinity", "-Infinity")
_DAY = re.compile(r"\d{4}(-?)(?:\d\d\1\d\d|W\d\d\1\d)")
"""A day in ISO 8601. `date.fromisoformat` also accepts a whole week, and ignores the last two of ten digits."""
_TIME_UNITS = {"millis": "milliseconds", "micros": "microseconds", "nanos": "nanoseconds"}
_TIME_ORIGINS = {"time": "midnight", "timestamp": "1970-01-01T00:00Z", "local-timestamp": "1970-01-01T00:00"}


class NoJson(ValueError):
    """A text is not JSON."""


def add_schema_id(schema_id: int, data: bytes) -> bytes:
    """Return data in the registry's wire format: a zero byte, the schema's id, and the data."""
    return b"\0" + schema_id.to_bytes(4, "big") + data


def build_payload_encoder(
    schema: SchemaWithReferences,
    protobuf_message: str | None = None,
    *,
    refuse_unbounded_patterns: bool = False,
    decimal_texts: DecimalTexts | None = None,
) -> Encoder:
    """Return the encoder of a schema.

    Args:
        protobuf_message: the name of a Protobuf message; the default is the first one of the file.
        refuse_unbounded_patterns: brokers run in this process; see `build_json_validator`.
        decimal_texts: the caller announces its `guess`. Without it, the encoder makes no guess.

    Raises:
        ValueError: the schema is invalid, has no such message or has a rule that changes records, or a package is missing.
    """
    if protobuf_message is not None and schema.schema_type != "PROTOBUF":
        raise ValueError(f"only Protobuf has messages: leave out {protobuf_message}")
    _refuse_write_rule(schema)
    try:
        if schema.schema_type == "PROTOBUF":
            write = _protobuf_writer(schema, protobuf_message)
        elif schema.schema_type == "JSON":
            write = partial(
                _encode_json, build_json_validator(schema, refuse_unbounded_patterns=refuse_unbounded_patterns)
            )
        else:
            write = _avro_writer(schema, decimal_texts or DecimalTexts(is_strict=True))
    except InvalidSchema as error:
        raise ValueError(f"schema {schema.id} is invalid: {error}") from None

    def encode(text: str | bytes) -> bytes:
        try:
            text = decode_json_bytes(text)
            # In Avro, an object that names the branch of a union can surround each level.
            check_json_nesting(text, 2 if schema.schema_type == "AVRO" else 1)
            value = json.loads(text, parse_float=float if schema.schema_type == "JSON" else _parse_decimal)
        except NestedTooDeeply as error:
            raise SchemaMismatch(str(error)) from None
        except (ValueError, RecursionError) as error:
            raise NoJson(str(error)) from None
        try:
            with enforce_work_limit():  # nested unions have exponentially many choices
                return add_schema_id(schema.id, write(text if schema.schema_type == "JSON" else value))
        except InvalidSchema:
            raise SchemaMismatch("it is nested too deeply, or has too many values") from None
        except Exception as error:  # each library has errors of its own
            why = str(getattr(error, "message", error)).strip().partition("\n")[0]
            raise SchemaMismatch(f"{why:.300}") from error

    return encode


def _parse_decimal(text: str) -> Decimal:
    try:
        return Decimal(text)
    except ArithmeticError:
        raise ValueError(f"the exponent of {text:.60} is too large") from None


def _encode_varint(value: int) -> bytes:
    """Return a zigzag varint."""
    rest = (value << 1) ^ (value >> 63)
    data = bytearray()
    while rest > 127:
        data.append(rest & 127 | 128)
        rest >>= 7
    return bytes(data) + bytes([rest])


def _prefix_with_length(data: bytes) -> bytes:
    return _encode_varint(len(data)) + data


# --- Avro --------------------------------------------------------------------------------------


class _Place(NamedTuple):
    """Where a value is in its record.

    Attributes:
        levels: the number of records, arrays and maps around the value.
    """

    decimal_texts: DecimalTexts
    path: str = "$"
    levels: int = 0
    source: Source = "input"

    def inside(self, step: str) -> _Place:
        """Return the place of a field or an item."""
        source = "input" if self.source == "unnamed branch" else self.source
        return _Place(self.decimal_texts, self.path + step, self.levels + 1, source)

    @property
    def name(self) -> str:
        """The name of the value in an error."""
        return f"the default of {self.path}" if self.source == "default" else self.path


def _avro_writer(schema: SchemaWithReferences, decimal_texts: DecimalTexts) -> Callable[[Any], bytes]:
    root, place = schema.avro_type(), _Place(decimal_texts)
    if root.kind == "bytes":  # Confluent's serializers write such a value without its length
        return lambda value: _encode_avro_bytes(root, value, place)
    return lambda value: _encode_avro(root, value, place)


def _encode_avro(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    count_toward_work_limit(3)
    if avro_type.kind in ("record", "error", "array", "map") and isinstance(value, dict | list):
        check_nesting(place.levels + 1)
    match avro_type.kind, value:
        case "union", _:
            return _encode_avro_union(avro_type, value, place)
        case "record" | "error", dict():
            return _encode_avro_record(avro_type, value, place)
        case "array", list():
            items = [_encode_avro(avro_type.parts[0], item, place.inside(f"[{at}]")) for at, item in enumerate(value)]
        case "map", dict():
            items = [
                _encode_avro_string(name, f"a key of {place.name}")
                + _encode_avro(avro_type.parts[0], item, place.inside(f".{name}"))
                for name, item in value.items()
            ]
        case "bytes" | "fixed", _:
            data = _encode_avro_bytes(avro_type, value, place)
            return data if avro_type.kind == "fixed" else _prefix_with_length(data)
        case _:
            return _encode_avro_scalar(avro_type, value, place)
    return (_encode_varint(len(items)) if items else b"") + b"".join(items) + b"\0"


def _encode_avro_record(avro_type: AvroType, value: dict[str, Any], place: _Place) -> bytes:
    names = dict.fromkeys(field.name for field in avro_type.fields)
    for name in value:
        if name not in names:
            raise SchemaMismatch(f"{place.name} has no field {name}; its fields are: {', '.join(names)}")
    parts = []
    for field in avro_type.fields:
        inner = place.inside(f".{field.name}")
        if field.name in value:
            parts.append(_encode_avro(field.type, value[field.name], inner))
        elif field.default is msgspec.UNSET:
            raise SchemaMismatch(f"{inner.path} is missing, and has no default")
        else:
            parts.append(_encode_avro(field.type, field.default, inner._replace(source="default")))
    return b"".join(parts)


def _encode_avro_union(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    branches = list(enumerate(avro_type.parts))
    if place.source != "default":  # a default belongs to the first branch that it fits
        branches.sort(key=lambda entry: _expected_loss(entry[1], value))
    unnamed = place._replace(source="unnamed branch") if place.source == "input" else place
    tries = [(index, branch, value, unnamed) for index, branch in branches]
    if isinstance(value, dict) and len(value) == 1:
        ((name, inner),) = value.items()
        named = place._replace(source="named branch")
        tries += [(at, branch, inner, named) for at, branch in branches if name == branch.name_or_kind]
    errors = []
    earlier_guess = place.decimal_texts.guess
    for index, branch, given, where in tries:
        try:
            return _encode_varint(index) + _encode_avro(branch, given, where)
        except SchemaMismatch as error:
            place.decimal_texts.guess = earlier_guess  # nothing of this branch is stored
            errors += [] if branch.kind == "null" else [(branch, error)]
    if len(errors) == 1 or len(tries) > len(branches) > 1:
        raise errors[-1][1]
    if is_number(value) or (isinstance(value, str) and NUMERAL.fullmatch(value)):
        for branch, reason in errors:
            if branch.kind in _NUMERIC_KINDS or decimal_scale(branch) is not None:
                raise reason
    names = " or ".join(branch.name_or_kind for branch in avro_type.parts)
    raise mismatch_error(place.name, f"of type {names}", value)


def _expected_loss(branch: AvroType, value: Any) -> tuple[bool, bool]:
    """Return the rank of a branch. A text fits bytes and a number fits float, but another branch may lose less."""
    if branch.kind in ("float", "double") and is_number(value):
        is_rounded = not keeps_digits(branch.kind, value)
        return is_rounded, branch.kind == "float"
    return False, branch.kind in ("bytes", "float")


def _encode_avro_scalar(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    kind = avro_type.kind
    is_date = avro_type.properties.get("logicalType") == "date" and kind in _BITS
    if is_date and isinstance(value, str) and _DAY.fullmatch(value):
        with suppress(ValueError):
            value = (date.fromisoformat(value) - date(1970, 1, 1)).days
    match kind, value:
        case "null", None:
            return b""
        case "boolean", bool():
            return bytes([value])
        case _, bool():
            pass
        case "int" | "long", int() if value >> (_BITS[kind] - 1) in (0, -1):
            return _encode_varint(value)
        case "float" | "double", _ if is_number(value) or value in _NOT_FINITE:
            return _encode_avro_float(kind, value, place)
        case "string", str():
            return _encode_avro_string(value, place.name)
        case "enum", _:
            if value not in avro_type.symbols:
                raise mismatch_error(place.name, f"one of {', '.join(avro_type.symbols)}", value)
            return _encode_varint(avro_type.symbols.index(value))
    raise mismatch_error(place.name, f"of type {kind}", value, _advise_on_number(avro_type, value))


def _encode_avro_float(kind: str, value: Any, place: _Place) -> bytes:
    if Decimal(value).is_finite():
        value = convert_to_float(kind, value, place.name)
    return pack("<f" if kind == "float" else "<d", float(value))


def _advise_on_number(avro_type: AvroType, value: Any) -> str:
    """Return how to write a value that a numeric type has refused; empty if the name of the type says it all."""
    logical_type = str(avro_type.properties.get("logicalType"))
    origin, _, unit = logical_type.rpartition("-")
    if avro_type.kind in _BITS:
        if logical_type == "date":
            return 'write a date such as "2030-12-31", or the days since 1970-01-01 without quotes'
        if origin in _TIME_ORIGINS and unit in _TIME_UNITS:
            return f"write the {_TIME_UNITS[unit]} since {_TIME_ORIGINS[origin]} as a whole number without quotes"
        if is_number(value):
            limit = 2 ** (_BITS[avro_type.kind] - 1)
            return f"write a whole number from {-limit} to {limit - 1}, without a point or an exponent"
    is_quoted = avro_type.kind in _NUMERIC_KINDS and isinstance(value, str) and NUMERAL.fullmatch(value)
    return "write the number without quotes" if is_quoted else ""


def _encode_avro_string(text: str, name: str) -> bytes:
    try:
        return _prefix_with_length(text.encode())
    except UnicodeEncodeError:
        raise mismatch_error(name, "valid Unicode", text, "complete or remove its surrogate pair") from None


def _encode_avro_bytes(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    """Return the bytes of a text in Latin-1, as in Avro's own JSON, or of a decimal."""
    scale = decimal_scale(avro_type)
    is_fixed = avro_type.kind == "fixed"
    logical_type = avro_type.properties.get("logicalType")
    if scale is not None or (logical_type == "big-decimal" and not is_fixed):
        if is_number(value):
            if scale is None:
                return _encode_big_decimal(Decimal(value), place)
            return _encode_decimal(avro_type, scale, Decimal(value), place)
        texts = place.decimal_texts
        if not (isinstance(value, str) and texts.accept_as_bytes(value, avro_type, place.name, place.source)):
            raise mismatch_error(
                place.name, "a number without quotes", value, _advise_on_decimal(avro_type, value, place)
            )
    elif logical_type == "duration" and avro_type.size == 12 and _is_readable_duration(value, place):
        fix = "write the months, days and milliseconds as four little-endian bytes each, from \\u0000 to \\u00ff"
        raise mismatch_error(place.name, "the 12 bytes of a duration", value, fix)
    if isinstance(value, str) and (not is_fixed or len(value) == avro_type.size):
        with suppress(UnicodeEncodeError):
            return value.encode("latin-1")
    size_text = f"{avro_type.size} " if is_fixed else ""
    raise mismatch_error(place.name, f"a text of {size_text}characters up to \\u00ff", value)


def _advise_on_decimal(avro_type: AvroType, value: Any, place: _Place) -> str:
    """Return another way to write a value that a decimal has refused, if there is one."""
    if place.source == "default":
        return "give the field a value"
    if place.source == "unnamed branch" and isinstance(value, str):
        named = DecimalTexts(is_strict=place.decimal_texts.is_strict)
        if named.accept_as_bytes(value, avro_type, place.name, "named branch"):
            return f"if these are its bytes, write {json.dumps({avro_type.name_or_kind: value})}"
    return ""


def _is_readable_duration(value: Any, place: _Place) -> bool:
    """Return True for a text such as "P1Y2M3DT4H5M", whose bytes would be millions of years."""
    may_be_typed = place.source in ("input", "unnamed branch")
    return may_be_typed and isinstance(value, str) and value.isascii() and value.isprintable()


def _encode_decimal(avro_type: AvroType, scale: int, number: Decimal, place: _Place) -> bytes:
    precision = avro_type.properties["precision"]
    if number.is_finite() and abs(number.adjusted()) <= EXPONENT_MAX:
        units = Fraction(number) * 10**scale
        if units.denominator == 1 and abs(units) < 10**precision:
            try:
                return _encode_signed(int(units), avro_type.size if avro_type.kind == "fixed" else None)
            except OverflowError:
                raise mismatch_error(place.name, f"a number that fits into {avro_type.size} bytes", number) from None
    raise mismatch_error(place.name, f"a number of at most {precision} digits, {scale} of them after the point", number)


def _encode_big_decimal(number: Decimal, place: _Place) -> bytes:
    """Return the unscaled number as Avro's bytes, and then its scale as an int."""
    sign, digits, exponent = number.as_tuple()
    if not isinstance(exponent, int) or max(len(digits), abs(exponent)) > EXPONENT_MAX:
        raise mismatch_error(place.name, f"a number whose length and exponent are at most {EXPONENT_MAX}", number)
    return _prefix_with_length(_encode_signed(int(Decimal((sign, digits, 0))))) + _encode_varint(-exponent)


def _encode_signed(number: int, size: int | None = None) -> bytes:
    """Return the two's complement of a number, by default in as few bytes as possible."""
    return number.to_bytes(max(number, ~number).bit_length() // 8 + 1 if size is None else size, "big", signed=True)


# --- Protobuf and JSON Schema ------------------------------------------------------------------


def _refuse_write_rule(schema: SchemaWithReferences) -> None:
    if schema.write_rule is not None:
        raise ValueError(
            f"schema {schema.id} has the rule {schema.write_rule}, which minikafka cannot apply; "
            "write the record with a serializer that executes the rule"
        )


def _protobuf_writer(schema: SchemaWithReferences, message: str | None) -> Callable[[Any], bytes]:
    file, pool = schema.protobuf_file()
    paths = dict(_message_names_and_index_paths(file.message_type, "", ()))
    name = (message or next(iter(paths), "")).removeprefix(f"{file.package}.")
    if name not in paths:
        known = ", ".join(paths) or "none"
        raise ValueError(f"the schema has no message {name}; its messages: {known}")
    described = pool.FindMessageTypeByName(f"{file.package}.{name}".lstrip("."))
    message_class = import_optional("google.protobuf.message_factory").GetMessageClass(described)
    json_format = import_optional("google.protobuf.json_format")
    # The data begins with the path of its message in the file. [0] is written as one zero.
    path = paths[name]
    prefix = b"\0" if path == (0,) else b"".join(map(_encode_varint, (len(path), *path)))

    def write(value: Any) -> bytes:
        if not isinstance(value, dict) and file.package != "google.protobuf":
            raise SchemaMismatch(f"the message {name} must be a JSON object")
        try:
            parsed = json_format.ParseDict(
                prepare_message(described, value, "$"), message_class(), descriptor_pool=pool
            )
        except json_format.ParseError as error:
            if "Message too deep" in str(error):  # these words follow the names of a hundred fields
                raise NestedTooDeeply("it is nested too deeply: the limit is 100 levels of messages") from None
            raise
        return prefix + bytes(parsed.SerializeToString())

    return write


def _message_names_and_index_paths(
    messages: Any, outer: str, path: tuple[int, ...]
) -> Iterator[tuple[str, tuple[int, ...]]]:
    """Yield the name and the path of each message, nested ones too."""
    for index, message in enumerate(messages):
        if not message.options.map_entry:
            yield outer + message.name, (*path, index)
            yield from _message_names_and_index_paths(message.nested_type, f"{outer}{message.name}.", (*path, index))


def _encode_json(validator: Any, text: str) -> bytes:
    """Return a valid text on one line. Its numbers keep their digits."""
    if "NaN" in text or "Infinity" in text:
        _refuse_non_finite_numbers(json.loads(text, parse_float=str), "$")
    for error in validator.iter_errors(json.loads(text)):
        raise SchemaMismatch(f"{error.json_path}: {error.message}")
    return msgspec.json.format(text, indent=0).encode()


def _refuse_non_finite_numbers(value: Any, path: str) -> None:
    """Refuse each `float`. Python reads NaN and Infinity as such, although JSON does not have them."""
    if isinstance(value, float):
        raise mismatch_error(path, "valid JSON", value, "write a finite number, null or a text in quotes")
    if isinstance(value, dict):
        for name, item in value.items():
            _refuse_non_finite_numbers(item, f"{path}.{name}")
    elif isinstance(value, list):
        for at, item in enumerate(value):
            _refuse_non_finite_numbers(item, f"{path}[{at}]")
