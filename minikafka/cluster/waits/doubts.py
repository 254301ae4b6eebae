"""Announces that a wait has returned although its promise may not hold."""

from __future__ import annotations

from collections import deque

from minikafka.core.base.logs import BrokerLogger

logger = BrokerLogger("minikafka.cluster.waits.waits")  # users filter by this released name

_DOUBTS_MAX = 100
_doubts: deque[str] = deque(maxlen=_DOUBTS_MAX)


def announce_doubt(wait: str, doubt: str | None) -> None:
    """Log the doubt of a wait, if it has one, and keep it for pytest, which hides the log of a passing test."""
    if doubt is not None:
        warning = f"{wait} returned, but {doubt}"
        logger.warning("%s", warning)
        _doubts.append(warning)


def take_doubts() -> list[str]:
    """Return the warnings since the previous call, from the waits of all threads."""
    return [_doubts.popleft() for _ in range(len(_doubts))]
