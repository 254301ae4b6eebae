"""Faults of the links between brokers and clients."""

from collections.abc import Collection
from math import inf
from typing import Any, ClassVar, Literal, TypeAlias, override

from msgspec import structs

from minikafka.faults.effect import CLIENTS, Effect, Endpoint, Links
from minikafka.faults.fault import Fault, require_number_in_range, validate_and_lowercase_choice
from minikafka.faults.wording import format_seconds, listed, named

Ending: TypeAlias = Literal["close", "reset", "silent"]
"""How a connection ends. A silent one stays open and carries nothing more."""

_ENDED = {"close": "closed", "reset": "reset", "silent": "dropped silently"}


class LinkFault(Fault, frozen=True):
    """A fault of the network."""

    path = "/v1/network"

    @override
    def apply(self, target: Any) -> Any:
        """Call the method of `target.network`."""
        return getattr(target.network, self.name)(**structs.asdict(self))


class BetweenSides(LinkFault, frozen=True):
    """A fault of the links between two groups of endpoints."""

    a: tuple[Endpoint, ...]
    b: tuple[Endpoint, ...]

    def _describe_endpoints(self, controllers: Collection[int], *, oneway: bool = False) -> str:
        form = "from {} to {}" if oneway else "between {} and {}"
        return form.format(named(self.a, controllers), named(self.b, controllers))


class NetworkPartition(BetweenSides, frozen=True):
    """Cut the links between brokers, or between brokers and clients.

    Args:
        a: broker ids or client ids at one end of the affected links.
        b: broker ids or client ids at the other end of the affected links.
        oneway: block only the traffic from side `a` to side `b`, not the reverse.
    """

    name = "partition"
    repair = "heal"
    oneway: bool = False

    @override
    def effect(self) -> Effect:
        """Cut the links between the sides."""
        return Effect(cuts=Links(self.a, self.b))

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        if self.oneway:
            return f"the link {self._describe_endpoints(controllers, oneway=True)} was cut in that direction"
        few, many = sorted((self.a, self.b), key=len)
        return f"{named(few, controllers)} {'were' if len(few) > 1 or CLIENTS in few else 'was'} cut off from {named(many, controllers)}"


class SetLink(BetweenSides, frozen=True):
    """Slow down the network between brokers, or between brokers and clients.

    A simulation also takes `loss`; see `SimNetwork.set_link`.

    Args:
        a: broker ids or client ids at one end of the affected links.
        b: broker ids or client ids at the other end of the affected links.
        latency: delay the traffic on the links by this many seconds.
        jitter: vary each delay by up to this many seconds.
        bandwidth: bytes per second in each direction.
        oneway: slow only the traffic from side `a` to side `b`, not the reverse.
    """

    name = "set_link"
    repair = "heal"
    latency: float | tuple[float, float] | None = None
    loss: float | None = None
    bandwidth: float | None = None
    oneway: bool = False
    jitter: float | None = None

    def __post_init__(self) -> None:
        if self.latency is self.jitter is self.loss is self.bandwidth is None:
            raise ValueError("set_link changes nothing: give a latency, jitter or bandwidth")
        if isinstance(self.latency, tuple) and (len(self.latency) != 2 or None in self.latency):
            raise ValueError(f"latency must be a number or (least, greatest): {self.latency}")
        for bound in self.latency if isinstance(self.latency, tuple) else [self.latency]:
            require_number_in_range("latency", bound, upper_limit=inf)
        require_number_in_range("jitter", self.jitter, upper_limit=inf)
        require_number_in_range("loss", self.loss, upper_limit=1)
        require_number_in_range("bandwidth", self.bandwidth)
        if self.bandwidth == 0:
            raise ValueError("bandwidth must be above 0, not 0: use partition")

    @override
    def effect(self) -> Effect:
        """Slow the links between the sides."""
        latency = self.latency[1] if isinstance(self.latency, tuple) else self.latency
        delay_s = (latency or 0.0) + (self.jitter or 0.0)
        return Effect(slows=Links(self.a, self.b), delay_s=delay_s, bandwidth=self.bandwidth, loss=self.loss)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        changes = []
        if self.latency is not None:
            bounds = self.latency if isinstance(self.latency, tuple) else (self.latency,)
            changes.append(f"a delay of {' to '.join(map(format_seconds, bounds))}")
        if self.jitter is not None:
            changes.append(f"a jitter of {format_seconds(self.jitter)}")
        if self.loss is not None:
            changes.append(f"a loss of {self.loss * 100:g} %")
        if self.bandwidth is not None:
            changes.append(f"{self.bandwidth:.0f} bytes a second")
        change = f"got {listed(changes)}" if changes else "was changed"
        return f"the link {self._describe_endpoints(controllers, oneway=self.oneway)} {change}"


class Disconnect(LinkFault, frozen=True):
    """Close a client's connections; it can reconnect.

    Args:
        client: the client's id, or "clients" for all.
        broker: id of a broker; the default is all brokers.
        how: "close" ends connections cleanly, "reset" with an error; "silent" drops their data.
    """

    name = "disconnect"
    client: str
    broker: int | None = None
    how: Ending = "close"

    def __post_init__(self) -> None:
        if not isinstance(self.client, str):
            raise TypeError(f"client must be a string, not {self.client!r}")
        validate_and_lowercase_choice(self, "how", Ending)

    @property
    def reason(self) -> str:
        """The reason that `cluster.connections` shows."""
        return f"it was {_ENDED[self.how]} by network.disconnect"

    @override
    def effect(self) -> Effect:
        """End the client's connections."""
        return Effect(disconnects=self.client, disconnects_from=self.broker, is_silent=self.how == "silent")

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        to = "" if self.broker is None else f" to broker {self.broker}"
        return f"the connections of {self.client}{to} were {_ENDED[self.how]}"


class DropIdle(LinkFault, frozen=True):
    """Silently drop idle client connections, as a load balancer or NAT does.

    Args:
        after: idle time in seconds after which a connection is dropped.
    """

    name = "drop_idle"
    repair = "heal"
    reason: ClassVar[str] = "it was idle, and dropped silently by network.drop_idle"
    after: float

    def __post_init__(self) -> None:
        require_number_in_range("after", self.after)
        if not self.after:
            raise ValueError(f"after must be above 0 seconds, not {self.after}")

    @override
    def effect(self) -> Effect:
        """Drop the connections that stay idle."""
        return Effect(drops_idle_after_s=self.after)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the network began to drop connections that are idle for {format_seconds(self.after)}"


class DropConnects(LinkFault, frozen=True):
    """Make a broker ignore new client connections.

    Args:
        broker: id of a running broker.
    """

    name = "drop_connects"
    repair = "heal"
    broker: int

    @override
    def effect(self) -> Effect:
        """Leave new connections unanswered."""
        return Effect(refuses=self.endpoints, is_silent=True)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"connects of clients to broker {self.broker} began to get no answer"


class Heal(LinkFault, frozen=True):
    """Remove all network faults."""

    name = "heal"

    @override
    def effect(self) -> Effect:
        """End the faults of all links."""
        return Effect(heals_links=True)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return "all links were repaired"


class Reconnect(BetweenSides, frozen=True):
    """Restore the cut links between hosts, but keep their delays."""

    name = "reconnect"
    needs_simulation = True

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the cut {self._describe_endpoints(controllers)} ended"


class Reset(BetweenSides, frozen=True):
    """Reset the connections between some hosts."""

    name = "reset"
    needs_simulation = True

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"the connections {self._describe_endpoints(controllers)} were reset"


class Refuse(LinkFault, frozen=True):
    """Refuse new connections to a host, or accept them again."""

    name = "refuse"
    needs_simulation = True
    host: Endpoint
    refuse: bool = True

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        what = "refused new connections" if self.refuse else "accepted new connections again"
        return f"{named(self.endpoints, controllers)} {what}"
