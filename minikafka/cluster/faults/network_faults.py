"""`cluster.network`: the faults of links, on sockets and in a simulation."""

from collections.abc import Collection, Iterable

from minikafka.cluster.brokers import Brokers, UnknownEndpoint
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.faults import Disconnect, DropConnects, DropIdle, Ending, Endpoint, Heal, NetworkPartition, SetLink
lazy from minikafka.broker.requests.protocol_names import did_you_mean

type Endpoints = Endpoint | Iterable[Endpoint]


@with_argument_type_checks
class ClusterNetwork:
    """The links between brokers, and between brokers and clients.

    An endpoint is a broker id or the `client.id` of a client that has sent a request. "clients" is
    every client, including future ones. In a simulation, use host names instead.
    """

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers

    def partition(self, a: Endpoints, b: Endpoints, *, oneway: bool = False) -> None:
        """Cut the links between `a` and `b`. Data that is sent meanwhile arrives after `heal`.

        Args:
            a: a broker id, the client id of a client that has sent a request, or a list of them.
            b: the other side, in the same form.
            oneway: block only the traffic from side `a` to side `b`, not the reverse.

        Raises:
            ValueError: an endpoint does not exist, or a link has a client at both ends.
        """
        self._brokers.logs.keep_decided_transactions_visible()
        self._brokers.hosting.apply_link_fault(NetworkPartition(*self._parse_link_ends(a, b), oneway))

    def set_link(
        self,
        a: Endpoints,
        b: Endpoints,
        *,
        latency: float | tuple[float, float] | None = None,
        jitter: float | None = None,
        loss: float | None = None,
        bandwidth: float | None = None,
        oneway: bool = False,
    ) -> None:
        """Slow down everything that `a` and `b` send each other, until `heal`.

        Data keeps its order. None leaves a property of the links unchanged.

        Args:
            a: a broker id, the client id of a client that has sent a request, or a list of them.
            b: the other side, in the same form.
            latency: delay in seconds, or a (min, max) range for random delays.
            jitter: vary each delay by up to this many seconds.
            loss: the probability that a segment has to be sent again; only in a simulation.
            bandwidth: bytes per second in each direction, shared by all connections of a link.
            oneway: slow only the traffic from side `a` to side `b`, not the reverse.

        Raises:
            ValueError: an endpoint does not exist, both are clients, or a value is out of range.
        """
        fault = SetLink(*self._parse_link_ends(a, b), latency, loss, bandwidth, oneway, jitter)
        self._brokers.hosting.apply_link_fault(fault)

    def disconnect(self, client: str, broker: int | None = None, how: Ending = "close") -> None:
        """Close a client's connections, as a load balancer does. The client can reconnect.

        Args:
            client: the client id of a client that has sent a request.
            broker: id of a broker; the default is all brokers.
            how: with "close" the client reads the end of the stream; with "reset", an error. With
                "silent" the connection stays open and carries nothing, so only a timeout ends it.

        Raises:
            ValueError: the client or the broker does not exist.
        """
        fault = Disconnect(client, broker, how)
        self._require_known_endpoints(fault.endpoints)
        self._brokers.hosting.apply_link_fault(fault)

    def drop_idle(self, after: float) -> None:
        """Silently drop idle client connections, as a load balancer or NAT does.

        Neither side notices: such a connection stays open and carries nothing more. `heal` removes
        the rule, but does not revive dropped connections.

        Args:
            after: seconds without data in either direction.

        Raises:
            ValueError: `after` is not positive.
        """
        self._brokers.hosting.apply_link_fault(DropIdle(after))

    def drop_connects(self, broker: int) -> None:
        """Make a broker ignore new client connections, as if its backlog were full.

        Connections that are already open keep working, and other brokers can still connect. The fault lasts
        until you call `heal` or the broker stops.

        Args:
            broker: id of a running broker.

        Raises:
            RuntimeError: the broker is not running.
            ValueError: the broker does not exist.
        """
        self._require_known_endpoints([broker])
        self._brokers.running_node(broker)
        self._brokers.hosting.apply_link_fault(DropConnects(broker))

    def heal(self) -> None:
        """Remove all network faults."""
        self._brokers.hosting.apply_link_fault(Heal())

    def _parse_link_ends(self, a: Endpoints, b: Endpoints) -> tuple[tuple[Endpoint, ...], tuple[Endpoint, ...]]:
        ones = _as_endpoint_tuple("a", a)
        others = _as_endpoint_tuple("b", b)
        self._require_known_endpoints((*ones, *others))
        if any(isinstance(a, str) and isinstance(b, str) for a in ones for b in others):
            raise ValueError("clients have no links to each other: name a broker at one end")
        return ones, others

    def _require_known_endpoints(self, endpoints: Iterable[Endpoint]) -> None:
        brokers = self._brokers.node_ids
        clients = self._brokers.hosting.client_names
        for endpoint in endpoints:
            if isinstance(endpoint, str):
                if endpoint not in clients:
                    raise UnknownEndpoint(_unknown_client_message(endpoint, brokers, clients))
            elif endpoint not in brokers:
                ids = ", ".join(map(str, brokers))
                raise UnknownEndpoint(f"there is no broker {endpoint!r}: the brokers are {ids}")


def _as_endpoint_tuple(argument_name: str, endpoints: Endpoints) -> tuple[Endpoint, ...]:
    # A string is one client id, not a sequence of characters.
    if isinstance(endpoints, str | int):
        return (endpoints,)
    if not isinstance(endpoints, Iterable):
        raise TypeError(f"{argument_name} must be a list of broker ids, not {endpoints!r}")
    return tuple(endpoints)


def _unknown_client_message(name: str, brokers: Collection[int], clients: Collection[str]) -> str:
    if name.isdecimal() and int(name) in brokers:
        return f"no client has the id {name!r}; for the broker, write {name} without quotes"
    hint = did_you_mean(name, clients)
    return f"no client with the id {name!r} has sent a request yet{hint}"
