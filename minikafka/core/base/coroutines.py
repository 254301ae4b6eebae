"""Runs a coroutine without an event loop."""

from collections.abc import Coroutine
from typing import Any

from minikafka.core.base.errors import BrokerBug


def run_without_suspending[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Return the result of a coroutine that awaits nothing of an event loop."""
    __tracebackhide__ = True  # pytest shows the caller instead
    try:
        coroutine.send(None)
    except StopIteration as done:
        result: T = done.value
        return result
    coroutine.close()
    raise BrokerBug("a coroutine that must not wait has suspended")
