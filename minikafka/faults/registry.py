"""Faults of the schema registry."""

from collections.abc import Collection
from typing import override

from minikafka.faults.fault import Fault
from minikafka.faults.wording import format_seconds


class RegistryFault(Fault, frozen=True):
    """A fault of the schema registry."""

    path = "/v1/cluster"


class StopSchemaRegistry(RegistryFault, frozen=True):
    """Stop the schema registry, so that clients cannot reach it."""

    name = "stop_schema_registry"
    repair = "start_schema_registry"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return "the schema registry was stopped"


class StartSchemaRegistry(RegistryFault, frozen=True):
    """Start the schema registry again, at the same address."""

    name = "start_schema_registry"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return "the schema registry was started again"


class FailSchemaRegistry(RegistryFault, frozen=True):
    """Make schema registry requests fail or stall.

    Args:
        status: respond with this HTTP status, for example 401, 429 or 503.
        delay: delay each request by this many seconds.
        times: number of requests to affect; the default is no limit.
    """

    name = "fail_schema_registry"
    repair = "heal_schema_registry"
    status: int | None = None
    delay: float | None = None
    times: int | None = None

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        which = ""
        if self.times is not None:
            which = f" {self.times} request{'s' if self.times > 1 else ''}"
        status = "" if self.status is None else f" with status {self.status}"
        delay = "" if self.delay is None else f" after {format_seconds(self.delay)}"
        return f"the schema registry began to answer{which}{status}{delay}"


class HealSchemaRegistry(RegistryFault, frozen=True):
    """Remove the schema registry's errors and delays."""

    name = "heal_schema_registry"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return "the schema registry was repaired"
