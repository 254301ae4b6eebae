"""Keeps an error in the history of clients away from the clients.

The history only watches, so a broker must respond as usual whatever happens in it. Each function through which a broker
enters the history is `guarded`, and each query of the history begins with `require_intact`.
"""

from collections.abc import Callable
from functools import wraps
from typing import Concatenate, Protocol

from minikafka.core.base.logs import BrokerLogger

logger = BrokerLogger(__name__)


class Guard:
    """Holds the first error of one history. Later ones may only follow from it."""

    def __init__(self) -> None:
        self.error: Exception | None = None

    def on_error(self, error: Exception) -> None:
        """Log an error if it is the first."""
        if self.error is None:
            self.error = error
            logger.error("the history of clients has failed, so the queries that need it will fail", exc_info=error)

    def require_intact(self) -> None:
        """Raise `RuntimeError` if the history may lack a fact."""
        if self.error is not None:
            raise RuntimeError(
                f"the history of clients has failed with {self.error!r}, so the cluster cannot say what clients have "
                "done. This is a bug in minikafka: please report it with its traceback, and start a new cluster"
            ) from self.error


class _HasGuard(Protocol):
    @property
    def guard(self) -> Guard: ...


def guarded[H: _HasGuard, **P, T](function: Callable[Concatenate[H, P], T]) -> Callable[Concatenate[H, P], T | None]:
    """Make a function return None after an error, which it hands to the guard of its first argument."""

    @wraps(function)
    def call(history: H, /, *args: P.args, **kwargs: P.kwargs) -> T | None:
        try:
            return function(history, *args, **kwargs)
        except Exception as error:  # noqa: BLE001 - the queries raise it
            history.guard.on_error(error)
            return None

    return call
