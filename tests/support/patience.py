"""Waiting for threads and processes that a test does not control."""

import time
from collections.abc import Callable

__all__ = ["PATIENCE_S", "until"]

PATIENCE_S = 300.0
"""Ends a wait for an event that never comes. No load of the machine makes an event so late."""


def until(predicate: Callable[[], bool], what: str) -> None:
    """Return when the predicate is true; `what` describes the state until then."""
    deadline = time.monotonic() + PATIENCE_S
    while not predicate():
        assert time.monotonic() < deadline, what
        time.sleep(0.01)
