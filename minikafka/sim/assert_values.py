"""Keeps the values of a failed `assert` out of its message until the error ends a run.

A program that catches the `AssertionError` therefore sees the message that Python would give it.
"""

from collections.abc import Callable, Hashable
from typing import override

_VALUES = "_minikafka_values"
_failed_places: set[Hashable] = set()


class _LateValues:
    """Describes the operands of an assert only if its error is shown."""

    def __init__(self, describe: Callable[[], str]) -> None:
        self._describe = describe

    @override
    def __str__(self) -> str:
        return f"{self._describe()}\n(This assert failed more than once, so its values were read after the run.)"

    @override
    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        # A program can pickle or copy the error, whatever the operands are.
        return str, (str(self),)


def error_with_values(place: Hashable, describe: Callable[[], str], *message: object) -> AssertionError:
    """Return the error of a rewritten assert.

    The first failure is described at once, because its operands can change. A program that polls
    with an assert can catch it thousands of times, and must not pay for each description.

    Args:
        place: identifies the assert.
        describe: returns the text with the values.
        message: the assert's own message, if it has one.
    """
    error = AssertionError(*message)
    vars(error)[_VALUES] = _LateValues(describe) if place in _failed_places else describe()
    _failed_places.add(place)
    return error


def forget_failed_asserts() -> None:
    """Begin a run, whose report must not depend on earlier runs."""
    _failed_places.clear()


def show_assert_values(error: BaseException | None) -> None:
    """Add the values to the message of an error, and to those of the errors that it wraps."""
    errors = [] if error is None else [error]
    for each in errors:
        if (values := vars(each).pop(_VALUES, None)) is not None:
            each.args = ("\n".join(map(str, (*each.args, values))),)
        grouped = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        wrapped = (*grouped, each.__cause__, each.__context__)
        errors += [inner for inner in wrapped if inner is not None and all(inner is not known for known in errors)]
