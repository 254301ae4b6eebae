"""Keeps a meter for each client, and removes the meters of idle clients.

Clients choose their ids freely, so that the number of meters has no other bound.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, ItemsView
from typing import Generic, Protocol, TypeVar

__all__ = ["METERS_MIN", "Meter", "Meters"]

METERS_MIN = 1_000
"""The least number of meters at which idle meters are removed."""


class Meter(Protocol):
    """A measurement of one client's usage."""

    def is_idle(self, now_ms: int) -> bool:
        """Return True if the meter is in its initial state."""
        ...


K = TypeVar("K", bound=Hashable)
M = TypeVar("M", bound=Meter)


class Meters(Generic[K, M]):
    """Meters by client.

    Args:
        make: returns a new meter.
    """

    def __init__(self, make: Callable[[], M]) -> None:
        self._make = make
        self._meters: dict[K, M] = {}
        self._count_max = METERS_MIN

    def __len__(self) -> int:
        return len(self._meters)

    def items(self) -> ItemsView[K, M]:
        """Return all clients with their meters."""
        return self._meters.items()

    def get(self, client: K, now_ms: int) -> M:
        """Return the meter of a client; create it if it does not exist."""
        meter = self._meters.get(client)
        if meter is None:
            if len(self._meters) >= self._count_max:
                self._forget_idle(now_ms)
            meter = self._meters[client] = self._make()
        return meter

    def _forget_idle(self, now_ms: int) -> None:
        busy = {key: each for key, each in self._meters.items() if not each.is_idle(now_ms)}
        self._meters = busy
        self._count_max = max(METERS_MIN, 2 * len(busy))
