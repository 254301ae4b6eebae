"""Measures how long a client waits for its commits or for room in its queue."""

from collections.abc import Coroutine
from typing import Any

from minikafka.bench.clients.events import BusyClient, ClientControl

BUSY_S = 0.1
"""A shorter step is not reported by itself, because it explains no pause."""
_WINDOW_S = 0.5
_SHARE_MIN = 0.25


class WatchedCall:
    """An awaitable that notes whether its coroutine had to wait.

    It schedules no callback of its own, because each callback changes the timing of a virtual run.
    """

    def __init__(self, coroutine: Coroutine[Any, Any, Any]) -> None:
        self._coroutine = coroutine
        self.has_waited = False

    def __await__(self) -> Any:
        return self

    def __next__(self) -> Any:
        future = self._coroutine.send(None)  # raises StopIteration with the result
        self.has_waited = True
        return future

    def throw(self, *error: Any) -> Any:
        """Pass a cancellation, or the error of an awaited future, to the coroutine."""
        return self._coroutine.throw(*error)

    def close(self) -> None:
        """Close the coroutine."""
        self._coroutine.close()


class WaitMeter:
    """Reports each long wait, and short ones together if they fill a large part of the time.

    Thousands of commits of a millisecond limit a client as much as one of several seconds.
    """

    def __init__(self, control: ClientControl) -> None:
        self._control = control
        self._window: BusyClient | None = None
        self._waited_s = 0.0

    def add(self, wait: BusyClient) -> None:
        """Count a wait that has just ended."""
        length_s = wait.to_s - wait.from_s
        window = self._window
        if window is not None:
            is_alike = (window.activity, window.limit) == (wait.activity, wait.limit)
            if length_s >= BUSY_S or not is_alike or wait.to_s - window.from_s > _WINDOW_S:
                self.flush()
        if length_s >= BUSY_S:
            self._control.report([wait])
        else:
            self._window = self._window or wait
            self._window.to_s = wait.to_s
            self._waited_s += length_s

    def flush(self) -> None:
        """Report the short waits so far."""
        window = self._window
        if window is not None and (length_s := window.to_s - window.from_s) >= BUSY_S:
            window.share = min(1.0, self._waited_s / length_s)
            if window.share >= _SHARE_MIN:
                self._control.report([window])
        self._window = None
        self._waited_s = 0.0
