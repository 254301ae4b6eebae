"""Converts users' values to Python's own types.

Libraries such as freezegun, pandas, numpy and tomlkit return subclasses, which msgspec refuses.
"""

from collections.abc import Callable, Mapping
from enum import Enum
from typing import Any

# Types are found by name, because freezegun replaces the classes of `datetime` in every module.
# Each function gets the base class and avoids the value's methods, which may be overridden.
_CONVERTERS: Mapping[str, Callable[[Any, Any], object]] = {
    "builtins.str": lambda base, value: base.__str__(value),
    "builtins.int": lambda base, value: base.__int__(value),
    "builtins.float": lambda base, value: base.__float__(value),
    "decimal.Decimal": lambda base, value: base(value),
    "uuid.UUID": lambda base, value: base(int=value.int),
    "datetime.datetime": lambda base, value: base.combine(base.date(value), base.timetz(value)),
    "datetime.date": lambda base, value: base.fromordinal(base.toordinal(value)),
    "datetime.time": lambda base, value: base.fromisoformat(base.isoformat(value)),
    "datetime.timedelta": lambda base, value: base.__pos__(value),
}
_PLAIN = (str, int, float, bool, bytes, type(None))


def to_plain_scalar(value: Any) -> Any:
    """Return a text, number or time as its standard type, and any other object unchanged.

    Raises:
        TypeError: the standard type cannot hold the value.
    """
    kind = type(value)
    if kind in _PLAIN:
        return value
    bases = {f"{base.__module__}.{base.__name__}": base for base in kind.__mro__}
    if "numpy.generic" in bases and value.dtype.kind in "biuf":  # booleans and numbers
        return value.item()
    if "tomlkit.items.Bool" in bases:  # Python allows no subclass of bool
        return bool(value)
    for name, convert in _CONVERTERS.items():
        if name in bases:
            if getattr(value, "nanosecond", 0) or getattr(value, "nanoseconds", 0):
                raise TypeError(f"this {kind.__name__} is not a whole number of microseconds")
            return value if kind is bases[name] else convert(bases[name], value)
    return value


def to_plain_argument(value: Any) -> Any:
    """Convert a name or a number, or those in a collection; copy only a collection that has any."""
    if isinstance(value, Mapping):
        pairs = list(value.items())
        converted = to_plain_argument(pairs)
        return value if converted is pairs else dict(converted)
    if isinstance(value, list) or type(value) in (tuple, set, frozenset):
        given = list(value)
        items = [to_plain_argument(item) for item in given]
        if all(item is original for item, original in zip(items, given, strict=True)):
            return value
        return items if isinstance(value, list) else type(value)(items)
    if isinstance(value, Enum) and type(value).__module__.startswith("minikafka."):
        return value
    return to_plain_scalar(value)
