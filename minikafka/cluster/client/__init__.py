"""This project's own Kafka clients, and the parts that they share.

The names of `single_requests` are imported on first use, so that a connection to another cluster
does not load the broker.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from minikafka.cluster.client.single_requests import (
        Client,
        FetchResult,
        ListOffsetsResult,
        ProduceResult,
        ProducerIdResult,
    )

__all__ = [
    "Client",
    "FetchResult",
    "ListOffsetsResult",
    "ProduceResult",
    "ProducerIdResult",
]


def __getattr__(name: str) -> object:
    """Import a public name on first use (PEP 562)."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.single_requests"), name)
