"""Checks the arguments of public methods, so that a mistake is an error that names the argument.

Requests inside of this process are objects. Without the check, `partitions="3"` would reach a
broker, which expects the types that a decoder returns.
"""

from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import wraps
from types import FunctionType
from typing import Any

from minikafka.core.base.plain_values import to_plain_argument
from minikafka.core.base.words import format_list

# The value from `inspect`, whose import would delay the start of each cluster.
_CO_COROUTINE = 0x80


def require_one_of[S: str](name: str, value: object, options: Sequence[S]) -> S:
    """Return the option that is given, in any letter case and with `_` for `-`.

    Raises:
        ValueError: there is no such option.

    >>> require_one_of("client", "Kafka_Python", ["java", "kafka-python"])
    'kafka-python'
    """
    for option in options:
        if isinstance(value, str) and _normalize_option(value) == _normalize_option(option):
            return option
    raise ValueError(f"{name} must be {format_list(map(repr, options), 'or')}, not {value!r}")


def is_async(function: Callable[..., Any]) -> bool:
    """Return True for an `async def` function."""
    return bool(function.__code__.co_flags & _CO_COROUTINE)


def _normalize_option(text: str) -> str:
    return text.strip().lower().replace("_", "-")


def with_argument_type_checks[C: Callable[..., Any]](target: C) -> C:
    """Make a function, or all public methods of a class, raise TypeError for wrong types.

    The annotations define the types. Those that `_TYPES` does not list are not checked.
    Names, numbers and configs reach the function as Python's own types, not as subclasses.
    """
    if isinstance(target, FunctionType):
        return _wrap_with_type_checks(target, _argument_types(target))  # type: ignore[return-value]  # wraps it
    cls: Any = target
    members: dict[str, object] = {}
    for base in reversed(cls.__mro__[:-1]):
        members.update(vars(base))
    for name, method in members.items():
        if isinstance(method, FunctionType) and (name == "__init__" or name[0] != "_"):
            # A wrapper leaves the checks to the method that it calls.
            if hasattr(method, "__wrapped__"):
                continue
            types = _argument_types(method)
            if _type_checks(types) or _arguments_to_convert(types):
                setattr(cls, name, _wrap_with_type_checks(method, types))
    return target


def _is_integer(value: object) -> bool:
    # Numbers of numpy have __index__, too.
    return hasattr(value, "__index__") and not isinstance(value, bool)


def _is_number(value: object) -> bool:
    # A wait of nan seconds would never end.
    return _is_integer(value) or (hasattr(value, "__float__") and not isinstance(value, bool) and value == value)


def _is_integer_iterable(value: object) -> bool:
    return isinstance(value, Iterable) and (
        # Reading an iterator would empty it.
        iter(value) is value or all(_is_integer(item) for item in value)
    )


def _is_mapping(value: object, is_valid_item: Callable[[object], bool]) -> bool:
    return isinstance(value, Mapping) and all(
        isinstance(key, str) and is_valid_item(item) for key, item in value.items()
    )


def _is_text(value: object) -> bool:
    return isinstance(value, str)


_Check = tuple[Callable[[object], bool], str]
_CONFIGS: _Check = (lambda value: _is_mapping(value, lambda _: True), "a dict such as {'retention.ms': 1000}")
_TYPES: Mapping[str, _Check] = {
    "int": (_is_integer, "a whole number"),
    "float": (_is_number, "a number"),
    "str": (_is_text, "a string"),
    "str | int": (lambda value: _is_text(value) or _is_integer(value), "a name or a number"),
    "bool | int": (lambda value: isinstance(value, bool) or _is_integer(value), "True, False or a port"),
    "Sequence[int]": (_is_integer_iterable, "a list of whole numbers"),
    "Sequence[str]": (
        lambda value: isinstance(value, Sequence) and not isinstance(value, str | bytes),
        "a list of strings",
    ),
    "Mapping[str, ConfigInput]": _CONFIGS,
    "Mapping[str, ConfigInput | None]": _CONFIGS,
    "Mapping[str, int]": (lambda value: _is_mapping(value, _is_integer), "a dict such as {'orders': 3}"),
    "Mapping[str, str]": (lambda value: _is_mapping(value, _is_text), "a dict of strings"),
    "Callable[[], object]": (callable, "a function, for example a lambda"),
    "Callable[[Record], object]": (callable, "a function, for example a lambda"),
    "Callable[[], bool]": (callable, "a function, for example a lambda"),
}


def _argument_types(method: FunctionType) -> dict[str, str]:
    """Return the annotation of each argument as text."""
    return {name: text for name, text in get_annotations(method, format=Format.STRING).items() if name != "return"}


def _type_checks(types: Mapping[str, str]) -> dict[str, _Check]:
    """Return a check for each argument whose annotation is in `_TYPES`, perhaps with None."""
    return {name: check for name, text in types.items() if (check := _TYPES.get(text.removesuffix(" | None")))}


def _arguments_to_convert(types: Mapping[str, str]) -> frozenset[str]:
    return frozenset(name for name, text in types.items() if "str" in text or "int" in text or "float" in text)


def _wrap_with_type_checks(method: FunctionType, types: Mapping[str, str]) -> Callable[..., Any]:
    names = method.__code__.co_varnames[: method.__code__.co_argcount]
    checks = _type_checks(types)
    nullable = [name for name in checks if types[name].endswith(" | None")]
    converted = _arguments_to_convert(types)

    def call_with_plain_arguments(args: tuple[object, ...], kwargs: dict[str, object]) -> Any:
        __tracebackhide__ = True  # pytest shows the line of the test instead
        for name, value in (*zip(names, args, strict=False), *kwargs.items()):
            if name in checks and not (value is None and name in nullable):
                fits, wanted = checks[name]
                if not fits(value):
                    raise TypeError(f"{name} must be {wanted}, not {value!r}")
        positional = [
            to_plain_argument(value) if index >= len(names) or names[index] in converted else value
            for index, value in enumerate(args)
        ]
        named = {name: to_plain_argument(value) if name in converted else value for name, value in kwargs.items()}
        return method(*positional, **named)

    if is_async(method):

        @wraps(method)
        async def async_wrapper(*given: Any, **named: Any) -> Any:
            __tracebackhide__ = True
            return await call_with_plain_arguments(given, named)

        return async_wrapper

    @wraps(method)
    def sync_wrapper(*given: Any, **named: Any) -> Any:
        __tracebackhide__ = True  # pytest shows the line of the test instead
        return call_with_plain_arguments(given, named)

    return sync_wrapper
