"""Announces that a wait has returned although its promise may not hold."""

from __future__ import annotations

from collections import deque
from contextvars import ContextVar

from minikafka.core.base.logs import BrokerLogger

logger = BrokerLogger(__name__)

_TOLERATED = "--kafka-strict tolerates this doubt."
_DOUBTS_MAX = 100
_doubts: deque[str] = deque(maxlen=_DOUBTS_MAX)
_held: ContextVar[list[str] | None] = ContextVar("held_doubts", default=None)


def mark_tolerated(doubt: str) -> str:
    """Mark a doubt about something that a correct test may do on purpose. Doubts pass between processes as texts."""
    return f"{doubt.removesuffix('.')}. {_TOLERATED}"


def is_tolerated(doubt: str) -> bool:
    """Return True if `--kafka-strict` does not fail a test for a doubt."""
    return doubt.endswith(_TOLERATED)


def announce_doubt(wait: str, doubt: str | None) -> None:
    """Log the doubt of a wait, if it has one, and keep it for pytest, which hides the log of a passing test."""
    if doubt is not None:
        warning = f"{wait} returned, but {doubt}"
        logger.warning("%s", warning)
        _doubts.append(warning)


def announce_doubt_about_view(view: str, doubt: str | None) -> None:
    """Announce that the result of a method is not final, unless `wait_until` is going to call it again."""
    held = _held.get()
    if held is None:
        announce_doubt(view, doubt)
    elif doubt is not None:
        held.append(f"its last call of {view} was not final: {doubt}")


class HeldDoubts(list[str]):
    """A block that collects the doubts of one call of a predicate. They matter only if that call ends the wait.

    `contextmanager` would replace a frozen exception of the predicate, because it assigns its traceback.
    """

    def __enter__(self) -> list[str]:
        self._former = _held.get()
        _held.set(self)
        return self

    def __exit__(self, *exc_info: object) -> None:
        _held.set(self._former)


def take_doubts() -> list[str]:
    """Return the warnings since the previous call, from the waits of all threads."""
    return [_doubts.popleft() for _ in range(len(_doubts))]
