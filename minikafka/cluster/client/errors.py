"""The errors of this project's own clients, and the waits between their attempts."""

from collections.abc import Awaitable, Callable
lazy import random

from minikafka.core.base.errors import RETRIABLE, ConnectionLost, ErrorCode, KafkaError
from minikafka.unpatched import asyncio

RETRIES = 30
RETRY_S = 0.1
_RETRY_S_MAX = 1.0


class ConnectionClosed(ConnectionLost):
    """The broker closed the connection."""


class NoResponse(ConnectionLost):
    """The broker was silent for the whole time limit."""


class RequestNotSent(ConnectionLost):
    """The connection failed before the request was sent, so the broker has not processed it."""


class TlsRefused(ConnectionError):
    """Client and broker cannot agree on TLS, for example on a certificate. No retry helps."""


def raise_for_error_code(code: int, message: str | None = None) -> None:
    """Raise `KafkaError` if a response has an error code."""
    if code != ErrorCode.NONE:
        raise KafkaError(code, message)


def is_retriable_error(error: Exception) -> bool:
    """Return True if the same request may succeed later.

    Unlike `KafkaError.retriable`, this excludes BROKER_NOT_AVAILABLE, so a call on a stopped cluster fails at once.
    """
    return error.code in RETRIABLE if isinstance(error, KafkaError) else isinstance(error, ConnectionLost)


async def with_retries[T](
    step: Callable[[], Awaitable[T]], *, never_retry_on: ErrorCode | None = None, retries: int = RETRIES
) -> T:
    """Return the result of a step; repeat it after a temporary error, up to `retries` times.

    Args:
        never_retry_on: a retriable error that is raised at once.
    """
    for _ in range(retries):
        try:
            return await step()
        except (KafkaError, ConnectionLost) as error:
            if not is_retriable_error(error) or (isinstance(error, KafkaError) and error.code == never_retry_on):
                raise
        await asyncio.sleep(RETRY_S)
    return await step()


class Backoff:
    """Exponential backoff with jitter. Counterpart: ExponentialBackoff of the Java client."""

    def __init__(self, rng: random.Random) -> None:
        self._draws = rng
        self._failures = 0

    def reset(self) -> None:
        """Reset to the shortest wait."""
        self._failures = 0

    async def wait(self) -> None:
        """Wait, longer each time. Cancellation: safe."""
        wait_s = min(_RETRY_S_MAX, RETRY_S * 2**self._failures)
        self._failures += 1
        await asyncio.sleep(wait_s * self._draws.uniform(0.8, 1.2))
