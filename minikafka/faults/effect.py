"""What a fault does to processes and links, in terms that do not depend on its name.

Each `Fault` declares an `Effect`. Experiments derive their explanations from that alone, so they
can explain a fault that was added after them.
"""

from typing import NamedTuple, TypeAlias

from msgspec import Struct

Endpoint: TypeAlias = int | str
"""A broker id, or a client: its `client.id`, and in a simulation the name of its host."""
CLIENTS = "clients"
"""The endpoint that stands for every client of a cluster on sockets, also for later ones."""


class Links(NamedTuple):
    """The links from each endpoint of one side to each of the other. A side may contain `CLIENTS`.

    A request needs both directions, so a fault of one direction affects the whole link.

    >>> links = Links((1,), (2, CLIENTS))
    >>> links.joins(2, 1), links.joins("shop", 1), links.joins("shop", 2)
    (True, True, False)
    """

    a: tuple[Endpoint, ...] = ()
    b: tuple[Endpoint, ...] = ()

    @property
    def endpoints(self) -> tuple[Endpoint, ...]:
        """The endpoints of both sides."""
        return (*self.a, *self.b)

    def joins(self, one: Endpoint, other: Endpoint) -> bool:
        """Return True if the link between two processes is one of these."""
        pairs = ((one, other), (other, one))
        return one != other and any(_includes(self.a, first) and _includes(self.b, second) for first, second in pairs)

    def touches(self, endpoint: Endpoint) -> bool:
        """Return True if one of the links ends at a process."""
        return _includes(self.endpoints, endpoint)


class Move(NamedTuple):
    """The new replicas of a partition; None cancels its move."""

    topic: str
    partition: int
    replicas: tuple[int, ...] | None


class Quota(NamedTuple):
    """The limits of a client; of every client if `client_id` is None or empty."""

    client_id: str | None
    producer_byte_rate: float | None
    consumer_byte_rate: float | None
    request_percentage: float | None


class Effect(Struct, frozen=True, kw_only=True):
    """The effect of one fault, until its repair. The defaults describe a fault without any.

    Attributes:
        stops: the processes that do no work.
        is_orderly: they hand their roles over and leave the cluster first.
        is_frozen: they keep their memory, and continue where they were.
        is_silent: peers get neither a response nor an error, and have to wait for a timeout. This
            applies to `stops`, `refuses` and `disconnects`; a cut is always silent.
        starts: the processes that are started again.
        adds_broker: a new broker joins the cluster.
        loses_unflushed_data: the processes in `stops` lose the data that they have not flushed.
        wipes: the brokers that lose all their data, and with it their votes in the quorum.
        resets_votes: the nodes that join or leave the voters, so that a lost vote no longer counts.
        isolates: the nodes that are cut off from all other nodes, but not from clients.
        cuts: the links that carry nothing.
        slows: the links that get `delay_s`, `bandwidth` and `loss`.
        delay_s: the greatest delay of a packet in one direction.
        bandwidth: bytes per second; None for no limit.
        loss: the share of the packets that is lost; None if the fault does not set it.
        heals_links: all faults of the network end.
        refuses: the running brokers to which clients cannot open a connection.
        accepts: the brokers for which a refusal ends that has no repair of its own.
        disconnects: the client whose connections end once. It can reconnect.
        disconnects_from: the broker at the other end of these connections; None for all brokers.
        drops_idle_after_s: the idle time after which a client's connection is dropped silently.
        freezes_metadata: the brokers that serve stale metadata.
        quota: the limits that the brokers enforce by delaying a client.
        reassigns: the partition that gets other replicas.
        elects_uncleanly: the topic and number of a partition that may get a leader without all records.
    """

    stops: tuple[Endpoint, ...] = ()
    is_orderly: bool = False
    is_frozen: bool = False
    is_silent: bool = False
    starts: tuple[Endpoint, ...] = ()
    adds_broker: bool = False
    loses_unflushed_data: bool = False
    wipes: tuple[Endpoint, ...] = ()
    resets_votes: tuple[Endpoint, ...] = ()
    isolates: tuple[Endpoint, ...] = ()
    cuts: Links = Links()
    slows: Links = Links()
    delay_s: float = 0.0
    bandwidth: float | None = None
    loss: float | None = None
    heals_links: bool = False
    refuses: tuple[Endpoint, ...] = ()
    accepts: tuple[Endpoint, ...] = ()
    disconnects: str | None = None
    disconnects_from: int | None = None
    drops_idle_after_s: float | None = None
    freezes_metadata: tuple[Endpoint, ...] = ()
    quota: Quota | None = None
    reassigns: Move | None = None
    elects_uncleanly: tuple[str, int] | None = None

    @property
    def exits(self) -> tuple[Endpoint, ...]:
        """The stopped processes that have to be started again."""
        return () if self.is_frozen else self.stops

    @property
    def kills(self) -> tuple[Endpoint, ...]:
        """The processes that exit without warning."""
        return () if self.is_orderly else self.exits

    @property
    def drops_packets(self) -> bool:
        """True if TCP backs off during the fault, so that a connection can outlast the repair in silence."""
        return bool(self.isolates or self.cuts.endpoints or (self.refuses and self.is_silent))

    def ends_connection(self, client: str, broker: int) -> bool:
        """Return True if the fault ends the connection between a client and a broker."""
        return self.disconnects in (client, CLIENTS) and self.disconnects_from in (None, broker)


def _includes(side: tuple[Endpoint, ...], endpoint: Endpoint) -> bool:
    return endpoint in side or (isinstance(endpoint, str) and CLIENTS in side)
