"""Holds the operands of a rewritten `assert` while it runs, and describes them if it fails.

The code that `assert_syntax.py` generates calls these functions. The operands are kept outside the
caller's frame, so that `locals()` and the body of an `Enum` get no new names.
"""

import sys
from collections.abc import Iterator, Mapping
from functools import partial
from inspect import isclass, ismodule, isroutine
from types import FrameType

from minikafka.sim.assert_values import error_with_values
from minikafka.sim.runner.value_difference import describe_difference

type Operand = tuple[int, str]
"""The number of an operand within its assert, and its source code."""
type Line = tuple[str | Operand, ...]

_REPR_CHARACTERS_MAX = 100
_operands: dict[FrameType, dict[int, object]] = {}


def keep[T](number: int, value: T) -> T:
    """Remember an operand of the caller's assert, and return it."""
    _operands.setdefault(sys._getframe(1), {})[number] = value  # noqa: SLF001
    return value


def forget() -> None:
    """Release the operands of the caller's assert."""
    _operands.pop(sys._getframe(1), None)  # noqa: SLF001


def create_error(lines: tuple[Line, ...], equations: tuple[tuple[int, int], ...], *message: object) -> AssertionError:
    """Return the error of the caller's assert.

    Args:
        lines: the condition, and then the origin of each operand that is a call or an attribute.
        equations: the numbers of the operands on both sides of each `==`.
    """
    frame = sys._getframe(1)  # noqa: SLF001
    describe = partial(_describe, lines, equations, _operands.get(frame, {}))
    return error_with_values((frame.f_code.co_filename, frame.f_lineno), describe, *message)


def _describe(lines: tuple[Line, ...], equations: tuple[tuple[int, int], ...], values: Mapping[int, object]) -> str:
    condition, *origins = ([_format_part(part, values) for part in line] for line in lines)
    text = [f"assert {''.join(condition)}"]
    for line, (value, *origin) in zip(lines[1:], origins, strict=True):
        if value != line[0][1]:  # otherwise it was not evaluated, or its name says enough
            text.append(f" +  where {value} = {''.join(origin)}")
    for left, right in equations:
        if left in values and right in values:
            text += (f"  {line}" for line in _difference_if_abbreviated(values[left], values[right]))
    return "\n".join(text).strip()


def _format_part(part: str | Operand, values: Mapping[int, object]) -> str:
    if isinstance(part, str):
        return part
    number, source = part
    try:
        value = values[number]
        if ismodule(value) or isclass(value) or isroutine(value):
            return source
        text = repr(value).replace("\n", "\\n")
    except Exception:  # noqa: BLE001 - not evaluated, or a broken `__repr__`, which must not replace the AssertionError
        return source
    half = _REPR_CHARACTERS_MAX // 2
    return text if len(text) <= _REPR_CHARACTERS_MAX else f"{text[:half]}...{text[-half:]}"


def _difference_if_abbreviated(left: object, right: object) -> Iterator[str]:
    try:
        if max(len(repr(left)), len(repr(right))) > _REPR_CHARACTERS_MAX:
            yield from describe_difference(left, right)
    except Exception:  # noqa: BLE001 - a broken `__repr__`
        return
