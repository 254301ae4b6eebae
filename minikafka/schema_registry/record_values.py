"""The rules for the JSON of a record that hold for all types of schemas: its nesting and its numbers.

A record is refused before it reaches Python's recursion limit, because a garbage collection at that
depth could not call the guard that keeps an application's finalizers out of the brokers' thread.
"""

import json
import math
import re
import sys
from decimal import Decimal
from io import BytesIO
from itertools import accumulate
from struct import pack, unpack
from typing import Any, NamedTuple

import msgspec

from minikafka.schema_registry.schema_limits import LEVELS_MAX

EXPONENT_MAX = 1_000
"""The limit of a number's exponent. Expanding 1e999999999 would take minutes."""

NOT_FINITE = ("NaN", "Infinity", "-Infinity")
NUMERAL = re.compile(r"[+-]?(?:[0-9]++(?:\.[0-9]*+)?|\.[0-9]++)(?:[eE][+-]?[0-9]++)?")

_DIGITS_MAX = sys.int_info.default_max_str_digits
_ALL_BUT_BRACKETS = re.compile(r'"(?>(?:[^"\\]++|\\.)*)"?|[^"\[\]{}]++', re.DOTALL)


class OtherForm(NamedTuple):
    """The fix for a value that may be written in the other form of JSON. Each interface has its own option for that.

    Args:
        condition: the beginning of the advice, such as "for a number".
    """

    condition: str
    is_native: bool


NUMBER_AS_SUCH = OtherForm("for a number", is_native=False)
_BYTES_OF_DECIMALS = OtherForm("if the input has the bytes of its decimals", is_native=True)


class SchemaMismatch(ValueError):
    """A value does not fit its schema."""

    def __init__(self, problem: str, other_form: OtherForm | None = None) -> None:
        super().__init__(problem)
        self.other_form = other_form

    def describe(self, *, to_native: str, from_native: str = "") -> str:
        """Return the problem, with the instruction of the caller's interface if the other form may fit."""
        if (form := self.other_form) is None:
            return str(self)
        return f"{self}; {form.condition}, {to_native if form.is_native else from_native}"


class NestedTooDeeply(ValueError):
    """A value has too many levels. Unlike after a `SchemaMismatch`, no other branch of a union is tried."""


def mismatch_error(path: object, expected: str, value: Any, fix: str | OtherForm = "") -> SchemaMismatch:
    """Return the error for a field whose value is not what its schema expects.

    Args:
        path: its text names the field. An object can put off writing a path until an error needs it.
    """
    shown = str(value) if isinstance(value, Decimal) else json.dumps(value, ensure_ascii=False, default=float)
    shown = shown[:60].encode(errors="backslashreplace").decode()  # it may contain half of a surrogate pair
    problem = f"{path} must be {expected}, not {shown}"
    return (
        SchemaMismatch(problem, fix) if isinstance(fix, OtherForm) else SchemaMismatch(problem + (fix and f"; {fix}"))
    )


def text_for_decimal_error(path: object, value: Any) -> SchemaMismatch:
    """Return the error for a decimal that is not a number, and so may be an amount or the bytes of another one."""
    fix = _BYTES_OF_DECIMALS if isinstance(value, str | dict) else ""
    return mismatch_error(path, "a number without quotes", value, fix)


def check_nesting(levels: int) -> None:
    """Raise `NestedTooDeeply` if a value has more levels of objects and arrays than the limit."""
    if levels > LEVELS_MAX:
        raise NestedTooDeeply(f"it is nested too deeply: the limit is {LEVELS_MAX} levels")


def check_json_nesting(text: str, brackets_per_level: int = 1) -> None:
    """Apply `check_nesting` to a JSON text before it is parsed, because the parser is recursive too."""
    if text.count("[") + text.count("{") > LEVELS_MAX:
        steps = (1 if bracket in "[{" else -1 for bracket in _ALL_BUT_BRACKETS.sub("", text))
        check_nesting(max(accumulate(steps), default=0) // brackets_per_level)


def check_stack(percent_max: int) -> None:
    """Raise `NestedTooDeeply` if a library, whose calls per level are unknown, has used too much of the stack.

    Args:
        percent_max: the share of the recursion limit.
    """
    calls_max = sys.getrecursionlimit() * percent_max // 100
    try:
        sys._getframe(calls_max)  # noqa: SLF001 - no other call measures the stack without walking it in Python
    except ValueError:
        return
    raise NestedTooDeeply(f"it is nested too deeply for its schema: the limit is {calls_max} nested calls of Python")


def decode_json_bytes(text: str | bytes) -> str:
    """Return the characters of a JSON text, as `json.loads` reads them."""
    return text if isinstance(text, str) else text.decode(json.detect_encoding(text), "surrogatepass")


def _parse_decimal(text: str) -> Decimal:
    try:
        return Decimal(text)
    except ArithmeticError:
        raise ValueError(f"the exponent of {text:.60} is too large") from None


parse_exact_json = json.JSONDecoder(parse_float=_parse_decimal).decode
"""Returns the value of a JSON text, with a `Decimal` for each number that has a point or an exponent."""

_JSON = msgspec.json.Encoder(decimal_format="number")


def format_json(value: Any) -> str:
    """Return the JSON text of a value, with all digits of each `Decimal`."""
    return _JSON.encode(value).decode()


def is_number(value: Any) -> bool:
    """Return True for the numbers of JSON, which do not include true and false."""
    return isinstance(value, (int, float, Decimal)) and not isinstance(value, bool)


def nearest_float(kind: str, number: float | Decimal) -> float:
    """Return the nearest value of the `kind` "float" or "double", which is infinite if the number is too large."""
    try:
        return float(unpack("<f", pack("<f", float(number)))[0] if kind == "float" else number)
    except OverflowError:
        return math.inf


def keeps_digits(kind: str, number: float | Decimal) -> bool:
    """Return True if a "float" or "double" stores a number so that all of its digits can be read again.

    >>> keeps_digits("float", Decimal("0.1")), keeps_digits("float", 16_777_217)
    (True, False)
    """
    digits = "".join(map(str, Decimal(number).as_tuple().digits)).rstrip("0")
    return Decimal(f"{nearest_float(kind, number):.{len(digits)}g}") == number


def convert_to_float(kind: str, number: float | Decimal, path: object) -> float:
    """Return the nearest "float" or "double" for a finite number.

    Raises:
        SchemaMismatch: the number would become infinite.
    """
    nearest = nearest_float(kind, number)
    if math.isinf(nearest):
        magnitude = "3.4e38" if kind == "float" else "1.7e308"
        raise mismatch_error(path, f"of type {kind}", number, f"write a number with a magnitude of at most {magnitude}")
    return nearest


def split_decimal(number: Decimal, path: object) -> tuple[bytes, int]:
    """Return the bytes of a number without its point, and its scale, as Java's `BigDecimal` has them.

    >>> split_decimal(Decimal("0.50"), "$")
    (b'2', 2)
    """
    sign, digits, exponent = number.as_tuple()
    if not isinstance(exponent, int) or len(digits) > _DIGITS_MAX or not -(2**31) <= -exponent < 2**31:
        raise mismatch_error(path, f"a number of at most {_DIGITS_MAX} digits, with a scale of 32 bits", number)
    return encode_signed(int(Decimal((sign, digits, 0)))), -exponent


def decimal_from_bytes(unscaled: bytes, scale: int) -> Decimal:
    """Return the number for a result of `split_decimal`; raise ValueError if it has too many digits."""
    return Decimal(f"{int.from_bytes(unscaled, signed=True)}e{-scale}")


def encode_signed(number: int, size: int | None = None) -> bytes:
    """Return the two's complement of a number, by default in as few bytes as possible."""
    return number.to_bytes(max(number, ~number).bit_length() // 8 + 1 if size is None else size, "big", signed=True)


class ByteReader(BytesIO):
    """Encoded data; each method raises ValueError if the data does not fit."""

    def read_exactly(self, size: int) -> bytes:
        """Read some bytes."""
        if not 0 <= size < 2**31 or len(data := self.read(size)) < size:
            raise ValueError("it ends too early for its schema")
        return data

    def read_varint(self) -> int:
        """Read a zigzag varint."""
        (byte,) = self.read(1) or self.read_exactly(1)
        value, shift = byte & 127, 7
        while byte > 127:
            if shift > 64:
                raise ValueError("it has a number of more than 64 bits")
            (byte,) = self.read(1) or self.read_exactly(1)
            value |= (byte & 127) << shift
            shift += 7
        return (value >> 1) ^ -(value & 1)

    def read_index(self, count: int) -> int:
        """Read the index of one of `count` choices."""
        if not 0 <= (index := self.read_varint()) < count:
            raise ValueError(f"it has the index {index}, and its schema has {count} choices")
        return index
