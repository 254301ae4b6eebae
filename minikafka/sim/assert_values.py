"""Keeps the values of a failed `assert` out of its message until the error ends a run.

A program that catches the `AssertionError` therefore sees the message that Python would give it.
"""

from __future__ import annotations

_VALUES = "_minikafka_values"


def error_with_values(*parts: object) -> AssertionError:
    """Return the error of a rewritten assert.

    Args:
        parts: the assert's own message, if it has one, and then the text with the values.
    """
    *message, values = parts
    error = AssertionError(*message)
    vars(error)[_VALUES] = str(values).strip()
    return error


def show_assert_values(error: BaseException | None) -> None:
    """Add the values to the message of an error, and to those of the errors that it wraps."""
    errors = [] if error is None else [error]
    for each in errors:
        if (values := vars(each).pop(_VALUES, None)) is not None:
            each.args = ("\n".join([*map(str, each.args), values]),)
        grouped = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
        wrapped = (*grouped, each.__cause__, each.__context__)
        errors += [inner for inner in wrapped if inner is not None and all(inner is not known for known in errors)]
