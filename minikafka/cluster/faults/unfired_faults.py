"""The one list of the faults that a test has asked for and has not met, for pytest and for simulations."""

from __future__ import annotations

from typing import Protocol

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, schema_registry_of


class DueFault(Protocol):
    """A fault that fails its test if `must_fire` is still true at the end."""

    must_fire: bool

    def explain_unfired(self) -> str:
        """Return the message for that test."""


def unfired_faults(cluster: AsyncCluster) -> list[DueFault]:
    """Return the faults that have neither fired nor been waived, including those that are no longer in effect."""
    rules, registry = brokers_of(cluster).traffic.rules, schema_registry_of(cluster)
    return [*(() if rules is None else rules.unfired), *(registry.server.faults.unfired if registry.is_open else ())]
