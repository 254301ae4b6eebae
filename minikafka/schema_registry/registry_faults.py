"""The errors and delays that `fail_schema_registry` injects into requests."""

import math
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus

from minikafka.faults import FailSchemaRegistry
from minikafka.schema_registry.errors import RegistryError
from minikafka.unpatched import asyncio

_PHRASES = {status.value: status.phrase for status in HTTPStatus if status >= 400}
_UNFIRED_MAX = 100


@dataclass(eq=False, slots=True)
class ActiveRegistryFault:
    """One call of `fail_schema_registry`.

    Attributes:
        must_fire: True if the call has `times`, until a request has met the fault or the test has waived it.
    """

    cause: FailSchemaRegistry
    must_fire: bool

    def explain_unfired(self) -> str:
        """Return the message for a test that has ended while `must_fire` is true."""
        given = {"status": self.cause.status, "delay": self.cause.delay, "times": self.cause.times}
        arguments = ", ".join(f"{name}={value}" for name, value in given.items() if value is not None)
        return (
            f"fail_schema_registry({arguments}) never fired, so the test has not met this fault. Let a client send a "
            "request after the call; it sends none for a schema in its cache. If the fault need not fire, call "
            "heal_schema_registry()."
        )


@dataclass(frozen=True, slots=True)
class RemainingFault:
    """A fault, and the number of requests that it has yet to affect, which is at least 1."""

    fault: ActiveRegistryFault
    requests: float


class RegistryFaults:
    """The fault of one registry. A registry has at most one at a time.

    Attributes:
        remaining: the fault for the next requests. Assign an earlier value to put that fault back.
    """

    def __init__(self) -> None:
        self.remaining: RemainingFault | None = None
        self._with_times: list[ActiveRegistryFault] = []
        self._healed = asyncio.Event()

    def fail_or_delay_requests(
        self, status: int | None = None, *, delay: float | None = None, times: int | None = None
    ) -> None:
        """Answer the next requests after `delay` seconds, and with `status` if it is given.

        Raises:
            ValueError: there is neither a status nor a delay, or a number is out of range.
        """
        if status is None and delay is None:
            raise ValueError("the fault changes nothing: give a status such as 503, or a delay")
        if status is not None and status not in _PHRASES:
            raise ValueError(f"status must be an HTTP error, such as 429 or 503, not {status}")
        if delay is not None and not 0 < delay < math.inf:
            raise ValueError(f"delay must be above 0 seconds and finite, not {delay}")
        if times is not None and times < 1:
            raise ValueError(f"times must be at least 1, not {times}")
        fault = ActiveRegistryFault(FailSchemaRegistry(status, delay, times), must_fire=times is not None)
        self._with_times = [*self.unfired, fault][-_UNFIRED_MAX:]
        self.remaining = RemainingFault(fault, math.inf if times is None else times)

    @property
    def unfired(self) -> list[ActiveRegistryFault]:
        """The faults whose `must_fire` is true, including the latest ones that were ended or replaced."""
        return [fault for fault in self._with_times if fault.must_fire]

    def clear_fault(self) -> None:
        """End the fault. Requests that wait continue without an error."""
        self.remaining = None
        self._healed.set()
        self._healed = asyncio.Event()

    async def delay_or_fail_current_request(self) -> None:
        """Apply the fault to one request.

        Raises:
            RegistryError: the request fails.
        """
        remaining = self.remaining
        healed = self._healed
        if remaining is None:
            return
        self.remaining = RemainingFault(remaining.fault, remaining.requests - 1) if remaining.requests > 1 else None
        remaining.fault.must_fire = False
        failure = remaining.fault.cause
        if failure.delay is not None:
            with suppress(TimeoutError):
                async with asyncio.timeout(failure.delay):
                    await healed.wait()
        if failure.status is not None and not healed.is_set():
            raise RegistryError(failure.status, _PHRASES[failure.status])
