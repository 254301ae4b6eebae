"""Faults of a broker's process or machine."""

from collections.abc import Collection
from typing import Any, Literal, TypeAlias, override

from msgspec import structs

from minikafka.faults.effect import Effect, Endpoint
from minikafka.faults.fault import Fault, require_number_in_range, validate_and_lowercase_choice
from minikafka.faults.wording import format_seconds, listed, named

CrashMode: TypeAlias = Literal["kill", "power"]
"""`kill`: the process ends, its kernel closes the connections, and written data stays. `power`:
peers receive nothing more, and the disk loses data that was not flushed."""


class BrokerFault(Fault, frozen=True):
    """A fault of one broker. In a simulation, `broker` may also be the name of another host."""

    path = "/v1/brokers/{broker}"
    broker: Endpoint

    @override
    def apply(self, target: Any) -> Any:
        """Call the method of `target.broker(id)`."""
        return getattr(self._affected_host_or_disk(target), self.name)(*structs.astuple(self)[1:])

    def _affected_host_or_disk(self, target: Any) -> Any:
        return (target.host if isinstance(self.broker, str) else target.broker)(self.broker)

    def _name(self, controllers: Collection[int]) -> str:
        return named(self.endpoints, controllers)


class Stop(BrokerFault, frozen=True):
    """Shut a broker down cleanly."""

    name = "stop"
    repair = "restart"

    @override
    def effect(self) -> Effect:
        """Stop the process after it has handed its roles over."""
        return Effect(stops=self.endpoints, is_orderly=True)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} began to shut down"


class Crash(BrokerFault, frozen=True):
    """Kill a broker as SIGKILL does, or cut its power.

    Args:
        mode: "kill" keeps the broker's stored data; "power" loses its unflushed data.
    """

    name = "crash"
    repair = "restart"
    mode: CrashMode = "kill"

    def __post_init__(self) -> None:
        validate_and_lowercase_choice(self, "mode", CrashMode)

    @override
    def effect(self) -> Effect:
        """Stop the process. Without power, no kernel closes its connections."""
        is_power = self.mode == "power"
        return Effect(stops=self.endpoints, is_silent=is_power, loses_unflushed_data=is_power)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} {'lost power' if self.mode == 'power' else 'was killed'}"


class Restart(BrokerFault, frozen=True):
    """Start a broker that is down, with its stored data.

    Args:
        port: listen for clients on this port; 0 picks a free port.
        version: emulate this release of Apache Kafka, for example 4.0.
        config: broker configs to change.
    """

    name = "restart"
    port: int | None = None
    version: str | float | None = None
    config: dict[str, Any] | None = None

    @override
    def apply(self, target: Any) -> Any:
        """Call `restart` with the changes; the host of a client takes none."""
        changes = list(structs.asdict(self).items())[1:]
        return self._affected_host_or_disk(target).restart(
            **{name: value for name, value in changes if value is not None}
        )

    @override
    def effect(self) -> Effect:
        """Start the process."""
        return Effect(starts=self.endpoints)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        words = [f"{self._name(controllers)} was started again"]
        if self.port is not None:
            words.append(f"on port {self.port}" if self.port else "on another port")
        if self.version is not None:
            words.append(f"as Kafka {self.version}")
        if self.config:
            # The values may be passwords.
            words.append(f"with another {listed(list(self.config))}")
        return " ".join(words)


class Pause(BrokerFault, frozen=True):
    """Freeze a broker as SIGSTOP does.

    Args:
        seconds: length of the pause; the default is until `resume`.
    """

    name = "pause"
    repair = "resume"
    seconds: float | None = None

    def __post_init__(self) -> None:
        require_number_in_range("seconds", self.seconds)

    @override
    def effect(self) -> Effect:
        """Stop the process, and leave its connections open."""
        return Effect(stops=self.endpoints, is_frozen=True, is_silent=True)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        length = "" if self.seconds is None else f" for {format_seconds(self.seconds)}"
        return f"{self._name(controllers)} was paused{length}"


class Resume(BrokerFault, frozen=True):
    """Resume a paused broker."""

    name = "resume"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} continued"


class Isolate(BrokerFault, frozen=True):
    """Cut a broker off from all other brokers; clients stay connected."""

    name = "isolate"
    repair = "heal"

    @override
    def effect(self) -> Effect:
        """Cut the links to all other nodes."""
        return Effect(isolates=self.endpoints)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} was cut off from all other {'nodes' if self.broker in controllers else 'brokers'}"


class ReplaceDisk(BrokerFault, frozen=True):
    """Replace a stopped broker's disk with an empty one."""

    name = "replace_disk"

    @override
    def effect(self) -> Effect:
        """Lose the broker's data."""
        return Effect(wipes=self.endpoints)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} got an empty disk"


class FreezeMetadata(BrokerFault, frozen=True):
    """Make a broker serve stale metadata to clients."""

    name = "freeze_metadata"
    repair = "thaw_metadata"

    @override
    def effect(self) -> Effect:
        """Keep the broker's metadata as it is."""
        return Effect(freezes_metadata=self.endpoints)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} began to send stale metadata"


class ThawMetadata(BrokerFault, frozen=True):
    """Make a broker serve current metadata again."""

    name = "thaw_metadata"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} sent current metadata again"


class RotateCertificate(BrokerFault, frozen=True):
    """Replace a broker's TLS certificate for new connections.

    Args:
        expired: issue an expired certificate.
        trusted: sign the certificate with the cluster's CA, instead of an unknown CA.
    """

    name = "rotate_certificate"
    needs_sockets = True
    expired: bool = False
    trusted: bool = True

    @override
    def apply(self, target: Any) -> Any:
        """Call the method of `target.broker(id)`."""
        return self._affected_host_or_disk(target).rotate_certificate(expired=self.expired, trusted=self.trusted)

    @override
    def effect(self) -> Effect:
        """Refuse new connections until the broker has a valid certificate."""
        return Effect(accepts=self.endpoints) if self.trusted and not self.expired else Effect(refuses=self.endpoints)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        issuer = "" if self.trusted else " from an unknown authority"
        return f"{self._name(controllers)} got {'an expired' if self.expired else 'a new'} certificate{issuer}"


class ClockSkew(BrokerFault, frozen=True):
    """Set the wall clock of a machine ahead, or back."""

    name = "clock_skew"
    needs_simulation = True
    seconds: float

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        how = f"{format_seconds(abs(self.seconds))} {'ahead' if self.seconds > 0 else 'back'}"
        return f"the clock of {self._name(controllers)} was set {how if self.seconds else 'right'}"


class Busy(BrokerFault, frozen=True):
    """Slow down a fraction of a process's callbacks."""

    name = "busy"
    needs_simulation = True
    seconds: float
    part: float = 0.05

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"steps of {self._name(controllers)} took up to {format_seconds(self.seconds)}"


class Signal(BrokerFault, frozen=True):
    """Run a process's signal handler."""

    name = "signal"
    needs_simulation = True
    number: int

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} got signal {self.number}"


class BrokerEvent(BrokerFault, frozen=True):
    """An event that a fault causes in a simulated broker. It cannot be applied."""

    needs_simulation = True
    reason: str = ""

    @override
    def apply(self, target: Any) -> Any:
        """Raise TypeError."""
        raise TypeError(f"{self!r} is the outcome of a fault: apply that fault instead")


class Exit(BrokerEvent, frozen=True):
    """A broker's process exited: after a shutdown, or because of a failed disk."""

    name = "exit"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        how = f"halted, because its disk failed: {self.reason}" if self.reason else "shut down"
        return f"{self._name(controllers)} {how}"


class FailedStart(BrokerEvent, frozen=True):
    """A broker could not start."""

    name = "failed_start"

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"{self._name(controllers)} could not start: {self.reason}"
