"""Turns parsed JSON into Avro's binary encoding.

In the default form, a decimal is a number, and the value of a union can be bare. In the native form, which
Avro's specification defines, a decimal is its bytes, and the value of a union names its branch. A text
such as "12" is valid in both for different amounts, so the caller chooses the form, and nothing is guessed.

fastavro is not used, because it stores 1.5 and `true` as the long 1, and 1e39 as infinity.
"""

import re
from collections.abc import Callable, KeysView, Sequence
from contextlib import suppress
from datetime import date
from decimal import Decimal
from fractions import Fraction
from functools import lru_cache
from struct import pack
from typing import Any, Literal, NamedTuple, override
from uuid import UUID

import msgspec
from msgspec.structs import replace

from minikafka.core.records.varints import VARINTS
from minikafka.schema_registry.avro.avro_types import AvroType
from minikafka.schema_registry.record_values import (
    EXPONENT_MAX,
    NOT_FINITE,
    NUMBER_AS_SUCH,
    NUMERAL,
    ByteReader,
    OtherForm,
    SchemaMismatch,
    check_nesting,
    convert_to_float,
    decimal_from_bytes,
    encode_signed,
    format_json,
    is_number,
    keeps_digits,
    mismatch_error,
    parse_exact_json,
    split_decimal,
    text_for_decimal_error,
)
from minikafka.schema_registry.schema_limits import count_toward_work_limit

_BITS = {"int": 32, "long": 64}
_NUMERIC_KINDS = (*_BITS, "float", "double")
_PRECISION_MAX = 1_000
_INDEXED_TYPES_MAX = 4_096
_DAY = re.compile(r"\d{4}-\d\d-\d\d")
"""`date.fromisoformat` also accepts a whole week, and ignores the last two of ten digits."""
_ISO_DURATION = re.compile(r"-?P[0-9T][0-9.,YMWDTHS]*[YMWDHS]")

_EPOCH = date(1970, 1, 1)
_CALENDAR_DAYS = range((date.min - _EPOCH).days, (date.max - _EPOCH).days + 1)
_MS_PER_DAY = 86_400_000


class _TimeType(NamedTuple):
    """A logical type that counts units of time.

    Attributes:
        days: the days that its values can fall on.
    """

    meaning: str
    units_per_day: int
    days: range


_TIME_TYPES = {
    ("int", "date"): _TimeType("days since 1970-01-01", 1, _CALENDAR_DAYS),
    ("int", "time-millis"): _TimeType("milliseconds since midnight", _MS_PER_DAY, range(1)),
    ("long", "time-micros"): _TimeType("microseconds since midnight", _MS_PER_DAY * 1_000, range(1)),
    **{
        ("long", f"{name}-{unit}s"): _TimeType(f"{unit}seconds since {origin}", _MS_PER_DAY * factor, _CALENDAR_DAYS)
        for name, origin in (("timestamp", "1970-01-01T00:00Z"), ("local-timestamp", "1970-01-01T00:00"))
        for unit, factor in (("milli", 1), ("micro", 1_000), ("nano", 1_000_000))
    },
}


class _Place(msgspec.Struct, gc=False):
    """Where a value is in its record. Its text names the value in an error.

    All values of one container use the same place in turn, so write an error before `step` moves on.

    Attributes:
        form: a schema's default is in the native form, except that its unions are bare.
        choices: the results for the objects of this record that were tried with several branches.
            Without them, the work would double with each level of a recursive union.
        levels: the number of records, arrays and maps around the value, which is the length of the chain of `outer`.
        step: the name of the value in its record or map, or its index in its array.
    """

    form: Literal["default form", "native form", "schema's default"]
    choices: dict[tuple[AvroType, int], bytes | SchemaMismatch]
    levels: int = 0
    outer: _Place | None = None
    step: str | int = ""

    def enter(self) -> _Place:
        """Return the place for the fields or the items of this value."""
        check_nesting(self.levels + 1)
        return _Place(self.form, self.choices, self.levels + 1, self)

    @property
    def path(self) -> str:
        """The steps from the whole record to the value, as in `$.items[0]`."""
        place, steps = self, []
        while place.outer is not None:
            steps.append(f"[{place.step}]" if isinstance(place.step, int) else f".{place.step}")
            place = place.outer
        return "$" + "".join(reversed(steps))

    @override
    def __str__(self) -> str:
        return f"the default of {self.path}" if self.form == "schema's default" else self.path


def build_avro_writer(root: AvroType, *, is_native: bool) -> Callable[[Any], bytes]:
    """Return a function that encodes the result of `parse_exact_json`, or raises `SchemaMismatch`."""
    # Confluent's serializers write plain bytes without their length.
    encode = _encode_bytes if root.kind == "bytes" else _encode
    return lambda value: encode(root, value, _Place("native form" if is_native else "default form", {}))


def _encode(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    count_toward_work_limit(3)
    return _ENCODERS[avro_type.kind](avro_type, value, place)


def _wrong_type_error(avro_type: AvroType, value: Any, place: _Place) -> SchemaMismatch:
    return mismatch_error(place, f"of type {avro_type.kind}", value, _advise_on_quotes(avro_type.kind, value))


def _prefix_with_length(data: bytes) -> bytes:
    return VARINTS[len(data)] + data


# --- containers --------------------------------------------------------------------------------


@lru_cache(_INDEXED_TYPES_MAX)
def _field_names(record: AvroType) -> KeysView[str]:
    return {field.name: None for field in record.fields}.keys()


def _encode_record(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not isinstance(value, dict):
        raise _wrong_type_error(avro_type, value, place)
    inner = place.enter()
    names = _field_names(avro_type)
    if not value.keys() <= names:
        unknown = next(name for name in value if name not in names)
        raise SchemaMismatch(f"{place} has no field {unknown}; its fields are: {', '.join(names)}")
    parts = []
    for field in avro_type.fields:
        inner.step = field.name
        if field.name in value:
            parts.append(_encode(field.type, value[field.name], inner))
        elif field.default is msgspec.UNSET:
            raise SchemaMismatch(f"{inner.path} is missing, and has no default")
        else:
            parts.append(_encode(field.type, field.default, replace(inner, form="schema's default")))
    return b"".join(parts)


def _encode_array(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not isinstance(value, list):
        raise _wrong_type_error(avro_type, value, place)
    inner = place.enter()
    items = []
    for index, item in enumerate(value):
        inner.step = index
        items.append(_encode(avro_type.parts[0], item, inner))
    return _join_block(items)


def _encode_map(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not isinstance(value, dict):
        raise _wrong_type_error(avro_type, value, place)
    inner = place.enter()
    items = []
    for name, item in value.items():
        inner.step = name
        items.append(_encode_text(name, place, "a key of ") + _encode(avro_type.parts[0], item, inner))
    return _join_block(items)


def _join_block(items: Sequence[bytes]) -> bytes:
    return (VARINTS[len(items)] if items else b"") + b"".join(items) + b"\0"


# --- unions ------------------------------------------------------------------------------------


class _Branches(NamedTuple):
    """The indexes of a union's branches.

    Attributes:
        by_shape: the branches that a bare value may fit, by the result of `_shape_of`.
        field_names: those of the records among the branches.
    """

    by_name: dict[str, int]
    by_shape: dict[str, list[int]]
    field_names: dict[int, KeysView[str]]


_SHAPES = {type(None): "null", bool: "boolean", list: "array", dict: "object", str: "text"}


def _shape_of(value: Any) -> str:
    shape = _SHAPES.get(type(value), "number")
    return "not finite" if shape == "text" and value in NOT_FINITE else shape


def _shapes_of_type(avro_type: AvroType) -> Sequence[str]:
    kind = avro_type.kind
    if kind in ("null", "boolean", "array"):
        return [kind]
    if kind in ("record", "error", "map"):
        return ["object"]
    if kind in ("float", "double"):
        return ["number", "not finite"]
    if kind in _BITS:
        return ["number", "text"] if avro_type.properties.get("logicalType") == "date" else ["number"]
    return ["number"] if _is_decimal(avro_type) else ["text", "not finite"]


@lru_cache(_INDEXED_TYPES_MAX)
def _index_branches(union: AvroType) -> _Branches:
    branches = _Branches({}, {}, {})
    for index, branch in enumerate(union.parts):
        branches.by_name[branch.name_or_kind] = index
        for shape in _shapes_of_type(branch):
            branches.by_shape.setdefault(shape, []).append(index)
        if branch.kind in ("record", "error"):
            branches.field_names[index] = _field_names(branch)
    return branches


def _named_branch(branches: _Branches, value: Any) -> int | None:
    """Return the branch whose name is the only key of an object."""
    return branches.by_name.get(next(iter(value))) if type(value) is dict and len(value) == 1 else None


def _possible_branches(union: AvroType, branches: _Branches, value: Any) -> Sequence[int]:
    """Return the branches that a bare value may fit, beginning with the one that loses least."""
    indexes = branches.by_shape.get(_shape_of(value), ())
    if len(indexes) < 2:
        return indexes
    count_toward_work_limit(len(indexes))
    if isinstance(value, dict):
        return [at for at in indexes if at not in branches.field_names or value.keys() <= branches.field_names[at]]
    return sorted(indexes, key=lambda at: _expected_loss(union.parts[at], value))


def _expected_loss(branch: AvroType, value: Any) -> tuple[bool, bool]:
    """Return the rank of a branch. A text fits bytes and a number fits float, but another branch may lose less."""
    if branch.kind in ("float", "double") and is_number(value):
        is_rounded = not keeps_digits(branch.kind, value)
        return is_rounded, branch.kind == "float"
    return False, branch.kind in ("bytes", "float")


def _encode_union(union: AvroType, value: Any, place: _Place) -> bytes:
    """Encode a value in the branch that it names, or else in the first of its possible branches that it fits.

    Only a bare object must fit exactly one branch, because two records can give it different meanings. So all
    its branches are tried, and the result, bytes or a refusal, is kept in `place.choices`.
    """
    branches = _index_branches(union)
    indexes: Sequence[int]
    if place.form == "schema's default":  # it belongs to the first branch that it fits
        indexes = range(len(union.parts))
    elif (index := _named_branch(branches, value)) is not None:
        [inner] = value.values()
        return VARINTS[index] + _encode(union.parts[index], inner, place)
    elif place.form == "native form" and value is not None:
        expected = f"an object whose only key is the name of a branch ({', '.join(branches.by_name)})"
        raise mismatch_error(place, expected, value, OtherForm("for bare values", is_native=False))
    else:
        indexes = _possible_branches(union, branches, value)
    must_be_unique = len(indexes) > 1 and isinstance(value, dict) and place.form == "default form"
    result = place.choices.get((union, id(value))) if must_be_unique else None
    if result is None:
        fits, errors = {}, []
        for index in indexes:
            try:
                data = VARINTS[index] + _encode(union.parts[index], value, place)
            except SchemaMismatch as error:
                errors.append(error)
                continue
            if not must_be_unique:
                return data
            fits[union.parts[index].name_or_kind] = data
        result = data if len(fits) == 1 else _explain_refusal(union, value, place, list(fits), errors)
        if must_be_unique:
            place.choices[union, id(value)] = result
    if isinstance(result, SchemaMismatch):
        raise result.with_traceback(None)
    return result


def _explain_refusal(
    union: AvroType, value: Any, place: _Place, fitting: Sequence[str], errors: Sequence[SchemaMismatch]
) -> SchemaMismatch:
    """Return why a bare value has no branch, given the names of those that it fits and the errors of others."""
    if fitting:
        return SchemaMismatch(
            f'{place} fits both {fitting[0]} and {fitting[1]}; name its branch, as in {{"{fitting[0]}": ...}}'
        )
    if errors and place.form != "schema's default":
        return errors[0]
    meant = [branch for branch in union.parts if branch.kind != "null"]
    if len(meant) > 1 and isinstance(value, str):
        meant = [branch for branch in meant if _is_decimal(branch)][:1]
    try:
        if len(meant) == 1 and value is not None:
            _encode(meant[0], value, place)
    except SchemaMismatch as error:
        return error
    names = " or ".join(branch.name_or_kind for branch in union.parts)
    return mismatch_error(place, f"of type {names}", value)


def name_branch_if_needed(union: AvroType, index: int, value: Any) -> Any:
    """Return a decoded value bare if it would be encoded in its branch again, or else under the name of the branch."""
    branches = _index_branches(union)
    if _named_branch(branches, value) is None:
        if len(_possible_branches(union, branches, value)) == 1:
            return value
        with suppress(SchemaMismatch):
            # A reader sees only the digits, so it takes the decimal 5 for an integer.
            data = _encode_union(union, parse_exact_json(format_json(value)), _Place("default form", {}))
            if data.startswith(VARINTS[index]):
                return value
    return {union.parts[index].name_or_kind: value}


# --- scalars -----------------------------------------------------------------------------------


def _encode_null(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if value is not None:
        raise _wrong_type_error(avro_type, value, place)
    return b""


def _encode_boolean(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not isinstance(value, bool):
        raise _wrong_type_error(avro_type, value, place)
    return b"\1" if value else b"\0"


def _encode_string(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not isinstance(value, str):
        raise _wrong_type_error(avro_type, value, place)
    if avro_type.properties.get("logicalType") == "uuid":
        _check_uuid(value, place)
    return _encode_text(value, place)


def _encode_float(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if not (is_number(value) or value in NOT_FINITE):
        raise _wrong_type_error(avro_type, value, place)
    number = convert_to_float(avro_type.kind, value, place) if Decimal(value).is_finite() else float(value)
    return pack("<f" if avro_type.kind == "float" else "<d", number)


def _encode_enum(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    if value not in avro_type.symbols:
        raise mismatch_error(place, f"one of {', '.join(avro_type.symbols)}", value)
    return VARINTS[avro_type.symbols.index(value)]


def _advise_on_quotes(kind: str, value: Any) -> str:
    is_quoted = kind in _NUMERIC_KINDS and isinstance(value, str) and NUMERAL.fullmatch(value)
    return "write the number without quotes" if is_quoted else ""


def _encode_integer(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    kind = avro_type.kind
    logical_type = str(avro_type.properties.get("logicalType"))
    time_type = _TIME_TYPES.get((kind, logical_type))
    takes_dates = logical_type == "date" and place.form == "default form"
    if takes_dates and isinstance(value, str) and _DAY.fullmatch(value):
        with suppress(ValueError):
            value = (date.fromisoformat(value) - _EPOCH).days
    limit = 1 << (_BITS[kind] - 1)
    if type(value) is int and -limit <= value < limit:
        if time_type is not None and value // time_type.units_per_day not in time_type.days:
            _refuse_time(logical_type, time_type, value, place)
        return VARINTS[value]
    if takes_dates:
        fix = 'write a date such as "2030-12-31", or the days since 1970-01-01 without quotes'
    elif time_type is not None:
        fix = f"write the {time_type.meaning} as a whole number without quotes"
    elif is_number(value):
        fix = f"write a whole number from {-limit} to {limit - 1}, without a point or an exponent"
    else:
        fix = _advise_on_quotes(kind, value)
    raise mismatch_error(place, f"of type {kind}", value, fix)


def _refuse_time(logical_type: str, time_type: _TimeType, value: int, place: _Place) -> None:
    """Refuse a time outside of its days, unless it is native JSON that Avro's specification allows.

    A year beyond 9999 usually means a wrong unit, and stops Python's deserializers. Java's can read it.
    """
    fix = f"write the {time_type.meaning}"
    if time_type.days is not _CALENDAR_DAYS:
        if place.form != "schema's default":
            raise mismatch_error(place, f"a {logical_type} from 0 to {time_type.units_per_day - 1}", value, fix)
    elif place.form == "default form":
        raise mismatch_error(place, f"a {logical_type} in the years 1 to 9999", value, fix)


def _check_uuid(text: str, place: _Place) -> None:
    try:
        UUID(text)
    except ValueError:
        raise mismatch_error(place, 'a uuid such as "123e4567-e89b-12d3-a456-426614174000"', text) from None


def _encode_text(text: str, place: _Place, role: str = "") -> bytes:
    try:
        return _prefix_with_length(text.encode())
    except UnicodeEncodeError:
        raise mismatch_error(f"{role}{place}", "valid Unicode", text, "complete or remove its surrogate pair") from None


# --- bytes and decimals ------------------------------------------------------------------------


def _decimal_scale(avro_type: AvroType) -> int | None:
    """Return the scale of a decimal; None for other types. Avro ignores an invalid logical type."""
    if avro_type.properties.get("logicalType") != "decimal":
        return None
    scale = avro_type.properties.get("scale", 0)
    precision = avro_type.properties.get("precision")
    if isinstance(scale, int) and isinstance(precision, int):
        return scale if 0 <= scale <= precision <= _PRECISION_MAX else None
    return None


def _is_decimal(avro_type: AvroType) -> bool:
    if avro_type.properties.get("logicalType") == "big-decimal":
        return avro_type.kind == "bytes"
    return avro_type.kind in ("bytes", "fixed") and _decimal_scale(avro_type) is not None


def decode_bytes_or_decimal(avro_type: AvroType, raw: bytes) -> Decimal | str:
    """Return a decimal as a number; other bytes are characters of Latin-1, as in Avro's JSON.

    Raises:
        ValueError: the bytes are not a big-decimal, or the number has too many digits.
    """
    if (scale := _decimal_scale(avro_type)) is not None:
        return decimal_from_bytes(raw, scale)
    if not _is_decimal(avro_type):
        return raw.decode("latin-1")
    data = ByteReader(raw)
    unscaled, scale = data.read_exactly(data.read_varint()), data.read_varint()
    if data.read(1) or scale.bit_length() > 32:
        raise ValueError("it has an invalid big-decimal")
    return decimal_from_bytes(unscaled, scale)


def _encode_bytes(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    """Return the bytes of a text in Latin-1, as in Avro's own JSON, or of a decimal."""
    is_decimal = _is_decimal(avro_type)
    if is_decimal and place.form == "default form":
        if not is_number(value):
            raise text_for_decimal_error(place, value)
        return _encode_decimal(avro_type, Decimal(value), place)
    is_fixed = avro_type.kind == "fixed"
    if not isinstance(value, str) or (is_fixed and len(value) != avro_type.size) or max(value, default="") > "\xff":
        size_text = f"{avro_type.size} " if is_fixed else ""
        fix = NUMBER_AS_SUCH if is_decimal and is_number(value) else ""
        raise mismatch_error(place, f"a text of {size_text}characters up to \\u00ff", value, fix)
    raw = value.encode("latin-1")
    if is_decimal and place.form == "native form" and not _are_bytes_of_decimal(avro_type, raw):
        precision = avro_type.properties.get("precision")
        expected = f"a decimal of at most {precision} digits" if precision else "a big-decimal"
        raise mismatch_error(place, f"the bytes of {expected}", value)
    is_duration = avro_type.properties.get("logicalType") == "duration" and avro_type.size == 12
    if is_duration and place.form == "default form" and _ISO_DURATION.fullmatch(value):
        fix = "write the months, days and milliseconds as four little-endian bytes each, from \\u0000 to \\u00ff"
        raise mismatch_error(place, "the 12 bytes of a duration", value, fix)
    return raw


def _encode_sized_bytes(avro_type: AvroType, value: Any, place: _Place) -> bytes:
    return _prefix_with_length(_encode_bytes(avro_type, value, place))


def _are_bytes_of_decimal(avro_type: AvroType, raw: bytes) -> bool:
    if _decimal_scale(avro_type) is not None:
        return bool(raw and abs(int.from_bytes(raw, signed=True)) < 10 ** avro_type.properties["precision"])
    try:
        decode_bytes_or_decimal(avro_type, raw)
    except ValueError:
        return False
    return True


def _encode_decimal(avro_type: AvroType, number: Decimal, place: _Place) -> bytes:
    scale = _decimal_scale(avro_type)
    if scale is None:  # a big-decimal has its own scale
        unscaled, scale = split_decimal(number, place)
        return _prefix_with_length(unscaled) + VARINTS[scale]
    precision = avro_type.properties["precision"]
    if number.is_finite() and abs(number.adjusted()) <= EXPONENT_MAX:
        units = Fraction(number) * 10**scale
        if units.denominator == 1 and abs(units) < 10**precision:
            try:
                return encode_signed(int(units), avro_type.size if avro_type.kind == "fixed" else None)
            except OverflowError:
                raise mismatch_error(place, f"a number that fits into {avro_type.size} bytes", number) from None
    raise mismatch_error(place, f"a number of at most {precision} digits, {scale} of them after the point", number)


_ENCODERS: dict[str, Callable[[AvroType, Any, _Place], bytes]] = {
    "null": _encode_null,
    "boolean": _encode_boolean,
    "int": _encode_integer,
    "long": _encode_integer,
    "float": _encode_float,
    "double": _encode_float,
    "string": _encode_string,
    "enum": _encode_enum,
    "bytes": _encode_sized_bytes,
    "fixed": _encode_bytes,
    "array": _encode_array,
    "map": _encode_map,
    "record": _encode_record,
    "error": _encode_record,
    "union": _encode_union,
}
