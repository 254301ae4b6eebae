"""Counts the partitions that a request creates or deletes, for the quota of its client (KIP-599)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

__all__ = ["Charge", "no_charge"]

Charge: TypeAlias = Callable[[int], None]
"""Takes a number of partitions; raises KafkaError if the client has exceeded its quota."""


def no_charge(count: int) -> None:
    """Allow any number: the client has no quota."""
