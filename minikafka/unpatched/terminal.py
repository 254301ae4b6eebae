"""The real standard error of the process, also while a test runner captures it."""

from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack, suppress

from minikafka.unpatched.files import os

_STANDARD_ERROR = 2

capture_suspenders: list[Callable[[], AbstractContextManager[object]]] = []
"""The pytest plugin adds a function whose context manager suspends pytest's capturing."""


def write_to_terminal(text: str) -> None:
    """Write a text that cannot wait for the end of a test."""
    with ExitStack() as stack, suppress(OSError):
        for suspend_capturing in capture_suspenders[-1:]:
            stack.enter_context(suspend_capturing())
        os.write(_STANDARD_ERROR, f"\n{text}".encode(errors="backslashreplace"))
