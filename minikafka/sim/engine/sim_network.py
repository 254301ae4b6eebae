"""The network between hosts: names, links with faults, and new connections."""

import contextvars
import errno
import socket
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from itertools import product
from math import inf
from typing import Any

from minikafka.faults import (
    Disconnect,
    DropConnects,
    DropIdle,
    Ending,
    Endpoint,
    Fault,
    Heal,
    NetworkPartition,
    Reconnect,
    Refuse,
    Reset,
    SetLink,
)
from minikafka.faults.links import LinkFault
from minikafka.sim.engine.chance import SeededRandom
from minikafka.sim.engine.hosts import FOREVER_NS, HOST, NS, Host, Incarnation
from minikafka.sim.engine.servers import Address, SimServer
from minikafka.sim.engine.sim_errors import SimError
from minikafka.sim.engine.transports import RTO_MAX_S, RTO_S, Pipe, SimTransport
lazy from minikafka.sim.engine.loop import SimLoop

type Names = Endpoint | Host | Iterable[Endpoint | Host]

SYN_RETRIES = 6  # tcp_syn_retries: connect fails after 127 s
_OWN = ("", "localhost", "127.0.0.1", "0.0.0.0", "::1", "::")


@dataclass(frozen=True)
class Link:
    """One direction between two hosts.

    Args:
        latency: shortest and longest delay of a segment in seconds. Segments keep their order.
        loss: probability that a segment is lost and sent again.
        bandwidth: bytes per second, shared by all connections; None for no limit.
        jitter: each delay is shorter or longer by up to this many seconds.
    """

    latency: tuple[float, float] = (0.0002, 0.002)
    loss: float = 0.0
    bandwidth: float | None = None
    jitter: float = 0.0


_WITHIN_HOST = Link(latency=(0.00002, 0.00005))


class SimNetwork:
    """All hosts and the links between them.

    Attributes:
        hosts: the hosts by name, in the order of their creation.
        cuts: pairs (source, target) whose link is cut.
        default: the link between two hosts for which `set_link` was not called.
        retransmission_max_s: the longest pause between two attempts to send over a cut link.
        forwarded: maps an address to the address to which its connections are redirected.
        balanced: by address, a function that picks each connection's target, or None to refuse it.
        default_route: gets a host and a port without a server; returns another target, or None.
        unreached: the addresses that code has tried although the simulation has no such server.
        missing_hosts: the hosts that faults have named and that do not exist yet, each with its first fault.
        noted: addresses that unconnected sockets will connect to.
        on_fault: functions that get each fault. They must not change the run.
        random: draws the delays, losses and splits of segments.
        taps: called with (connection, side, bytes) for each write; side 0 opened the connection.
        connection_taps: called with (connection, port) for each new connection.
    """

    def __init__(self, loop: SimLoop) -> None:
        self.loop = loop
        self.hosts: dict[str, Host] = {}
        self.default = Link()
        self.retransmission_max_s = RTO_MAX_S
        self.drop_idle_ns = 0
        self.forwarded: dict[tuple[str, int], tuple[str, int]] = {}
        self.balanced: dict[Address, Callable[[], Address | None]] = {}
        self.default_route: Callable[[Host, int], Address | None] = lambda host, port: None
        self.unreached: dict[str, None] = {}
        self.missing_hosts: dict[str, Fault] = {}
        self._served: set[Address] = set()
        self.noted: dict[socket.socket, Any] = {}
        self.on_fault: list[Callable[[Fault], None]] = []
        self.taps: list[Callable[[int, int, bytes], None]] = []
        self.connection_taps: list[Callable[[int, int], None]] = []
        self.random = SeededRandom(loop.seed, "network").random
        self._by_ip: dict[str, Host] = {}
        self._links: dict[tuple[str, str], Link] = {}
        self._free_at_ns: dict[tuple[str, str], int] = {}
        self.cuts: dict[tuple[str, str], None] = {}
        self._refusing: dict[str, None] = {}
        self._connections = 0
        self._ends: dict[int, tuple[SimTransport, SimTransport]] = {}
        self._buried: list[Incarnation] = []

    def record(self, kind: str, text: str, data: bytes = b"") -> None:
        """Add an event to the trace of the run."""
        self.loop.trace.record(self.loop.now_ns, kind, text, data)

    def publish(self, fault: Fault, short: str = "") -> None:
        """Add a fault that happens now to the trace, and pass it to `on_fault`.

        Args:
            short: a form such as `crash b1 kill`, for which users' tests search the timeline.
        """
        self.record("fault", str(fault))
        if isinstance(fault, LinkFault):
            self._note_missing_hosts(fault)
        if short:
            self.loop.trace.annotate_last_event(short)
        for function in self.on_fault:
            function(fault)

    def _note_missing_hosts(self, fault: Fault) -> None:
        for name in map(host_name, fault.endpoints):
            if name not in self.hosts:
                self.missing_hosts.setdefault(name, fault)

    def endpoints(self, names: Iterable[str]) -> tuple[Endpoint, ...]:
        """Return the ids of the brokers on these hosts, and the names of the other hosts."""
        return tuple(self.hosts[name].endpoint if name in self.hosts else name for name in names)

    def delays_any_broker(self) -> bool:
        """Return True if a broker is paused, or if a link between two brokers is cut or has been changed."""
        brokers = {name: host for name, host in self.hosts.items() if isinstance(host.endpoint, int)}
        return any(host.paused for host in brokers.values()) or any(
            source in brokers and target in brokers for source, target in (*self.cuts, *self._links)
        )

    def _host_names(self, endpoints: Names) -> list[str]:
        """Return the names of hosts, sorted. A scenario may create the hosts of clients later.

        Raises:
            ValueError: there is no broker with a given id.
        """
        several = endpoints if isinstance(endpoints, Iterable) and not isinstance(endpoints, str) else [endpoints]
        names = {host_name(endpoint): endpoint for endpoint in several}
        for name, endpoint in names.items():
            if isinstance(endpoint, int) and name not in self.hosts:
                raise ValueError(f"there is no broker {endpoint}")
        return sorted(names)

    def _require_host(self, endpoint: Endpoint) -> Host:
        """Return an existing host, or raise ValueError if it has not been created yet."""
        (name,) = self._host_names(endpoint)
        if name not in self.hosts:
            raise ValueError(f"there is no host {name!r}: the hosts are {', '.join(self.hosts)}")
        return self.hosts[name]

    # --- hosts -------------------------------------------------------------------------------

    def host(self, name: str) -> Host:
        """Return the host of that name; the first call creates it."""
        self.missing_hosts.pop(name, None)
        host = self.hosts.get(name)
        if host is None:
            number = len(self.hosts) + 1
            host = Host(self, name, f"10.0.{number // 250}.{number % 250 + 1}")
            self.hosts[name] = self._by_ip[host.ip] = host
        return host

    def name_of(self, ip: str) -> str:
        """Return the name of the host with that address, or the address if there is none."""
        host = self._by_ip.get(ip)
        return ip if host is None else host.name

    def getaddrinfo(self, host: Any, port: Any) -> list[Any]:
        """Resolve a name as `socket.getaddrinfo` does.

        Raises:
            socket.gaierror: there is no such host.
        """
        name = host.decode() if isinstance(host, bytes) else host
        if name is None or name in _OWN:
            ip = self.loop.running_incarnation.host.ip
        elif name in self.hosts:
            ip = self.hosts[name].ip
            self.unreached.pop(f"{name}:{port}", None)  # the host may be younger than its client
        elif name in self._by_ip:
            ip = name
        else:
            self.unreached[f"{name}:{port}" if port else name] = None
            raise socket.gaierror(socket.EAI_NONAME, f"simulated DNS: unknown host {name!r}")
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (ip, int(port or 0)))]

    def bury(self, incarnation: Incarnation) -> None:
        """Keep a reference to an ended incarnation: freeing its tasks would run their code."""
        self._buried.append(incarnation)

    def forget(self) -> None:
        """Drop all connections as closed, without calling their protocols."""
        for ends in self._ends.values():
            for end in ends:
                end.gone = end._closing = True
                end.incarnation.transports.clear()
        self._ends.clear()

    def incarnations(self) -> list[Incarnation]:
        """Return all incarnations of the run, ended ones first."""
        return [*self._buried, *(host.incarnation for host in self.hosts.values())]

    # --- faults ------------------------------------------------------------------------------

    def partition(self, a: Names, b: Names, *, oneway: bool = False) -> None:
        """Cut the links between the hosts in `a` and those in `b`, until `heal`.

        Args:
            a: a broker id, a host, the name of a host, or several of them.
            b: the other side, in the same forms as `a`.
            oneway: cut only the direction from `a` to `b`.
        """
        ones = self._host_names(a)
        others = self._host_names(b)
        fault = NetworkPartition(self.endpoints(ones), self.endpoints(others), oneway)
        self.publish(fault, f"partition {ones} {others} {oneway}")
        for source, target in _directed_links(ones, others, oneway=oneway):
            if source != target:
                self.cuts[source, target] = None

    def heal(self) -> None:
        """Remove all cuts and delays."""
        self.publish(Heal(), "heal None None")
        self.cuts.clear()
        self._set_idle_timeout(0)
        self._links.clear()
        for host in self.hosts.values():
            host.incarnation.drops_connects = False

    def reconnect(self, a: Names, b: Names) -> None:
        """Restore the cut links between the hosts in `a` and those in `b`, but keep any delays."""
        ones = self._host_names(a)
        others = self._host_names(b)
        fault = Reconnect(self.endpoints(ones), self.endpoints(others))
        self.publish(fault, f"heal {ones} {others}")
        for pair in _directed_links(ones, others):
            self.cuts.pop(pair, None)

    def set_link(
        self,
        a: Names,
        b: Names,
        *,
        latency: float | tuple[float, float] | None = None,
        jitter: float | None = None,
        loss: float | None = None,
        bandwidth: float | None = None,
        oneway: bool = False,
    ) -> None:
        """Change the links between `a` and `b`. None leaves a property unchanged.

        Args:
            a: a broker id, a host, the name of a host, or several of them.
            b: the other side, in the same forms as `a`.
            latency: seconds, or (least, greatest) to draw from.
            jitter: each delay is shorter or longer by up to this many seconds, and at least 0.
            loss: probability that a segment is lost and has to be sent again; less than 1.
            bandwidth: bytes per second, shared by all connections of the link; 0 for no limit.
            oneway: change only the direction from `a` to `b`.

        Raises:
            ValueError: no value is given, or a value is out of range.
        """
        ones = self._host_names(a)
        others = self._host_names(b)
        pairs = _directed_links(ones, others, oneway=oneway)
        links = {pair: self._links.get(pair, self.default) for pair in pairs}
        if bandwidth == 0:
            bandwidth = inf
        ends = self.endpoints(ones), self.endpoints(others)
        fault = SetLink(*ends, latency, loss, bandwidth, oneway, jitter)
        bounds = latency if isinstance(latency, tuple | None) else (latency, latency)
        given = {"bandwidth": bandwidth, "jitter": jitter, "latency": bounds, "loss": loss}
        changes: dict[str, Any] = {key: new for key, new in given.items() if new is not None}
        self.publish(fault, f"link {ones} {others} {list(changes.items())}")
        self._links |= {pair: replace(link, **changes) for pair, link in links.items()}

    def clear_links(self) -> None:
        """Undo all changes that `set_link` made."""
        default = self.default
        for one, other in tuple(self._links):
            ends = self.endpoints([one]), self.endpoints([other])
            fault = SetLink(*ends, default.latency, default.loss, oneway=True)
            self.publish(fault, "clear links")
        self._links.clear()

    def reset(self, a: Names, b: Names | None = None) -> int:
        """Reset the connections between `a` and `b`, or all of `a`; return their number."""
        ones = self._host_names(a)
        others = list(self.hosts) if b is None else self._host_names(b)
        count = 0
        for number, pair in list(self._ends.items()):
            if pair[0].gone and pair[1].gone:
                del self._ends[number]
                continue
            one, other = (end.incarnation.host.name for end in pair)
            if (one in ones and other in others) or (other in ones and one in others):
                count += 1
                for end in pair:
                    end.reset_by_network()
        fault = Reset(self.endpoints(ones), self.endpoints(others))
        self.publish(fault, f"reset {ones} {others} {count}")
        return count

    def disconnect(self, client: str, broker: int | None = None, how: Ending = "close") -> None:
        """End the connections that the host named `client` has opened to one broker, or to all.

        A host or broker that does not exist yet has no connections, so the call has no effect.
        """
        fault = Disconnect(client, broker, how)
        if not isinstance(broker, int | None):
            raise TypeError(f"broker must be a broker id, not {broker!r}")
        try:
            self._require_host(client)
            only = None if broker is None else self._require_host(broker)
        except ValueError:
            self._note_missing_hosts(fault)
            return
        self.publish(fault)
        for near, far in list(self._ends.values()):
            target = far.incarnation.host
            is_meant = isinstance(target.endpoint, int) and only in (None, target)
            if near.incarnation.host.name != client or not is_meant or far.gone:
                continue
            far.set_fault_reason(fault.reason)
            if fault.how == "close":
                far.close()
            elif fault.how == "silent":
                near.pipe.drop_all_segments()
            else:
                near.reset_by_network()
                far.reset_by_network()

    def drop_idle(self, after: float) -> None:
        """Silently drop each connection from a client to a broker that is idle for `after` seconds."""
        self.publish(DropIdle(1 / NS if after == 0 else after))
        self._set_idle_timeout(max(1, int(min(after * NS, FOREVER_NS))))

    def _set_idle_timeout(self, after_ns: int) -> None:
        """Change the idle limit. Connections that exceeded the previous limit stay dropped."""
        for near, far in self._ends.values() if self.drop_idle_ns else ():
            if not (near.gone or far.gone):
                near.pipe.drop_if_idle()
        self.drop_idle_ns = after_ns

    def drop_connects(self, broker: int) -> None:
        """Drop clients' connection attempts to a broker, until `heal` or until the broker exits.

        Raises:
            SimError: the broker is not running.
        """
        host = self._require_host(broker)
        if not host.up:
            raise SimError(f"broker {broker} is not running")
        self.publish(DropConnects(broker))
        host.incarnation.drops_connects = True

    def refuse(self, host: Endpoint | Host, *, refuse: bool = True) -> None:
        """Refuse new connections to a host; with `refuse=False`, accept them again."""
        (host,) = self._host_names(host)
        if refuse or host in self._refusing:
            self.publish(Refuse(self.endpoints([host])[0], refuse), f"refuse {host} {refuse}")
        if refuse:
            self._refusing[host] = None
        else:
            self._refusing.pop(host, None)

    # --- methods for connections -------------------------------------------------------------

    def is_cut(self, source: str | Host, target: str | Host) -> bool:
        """Return True if the link from `source` to `target` is cut."""
        return (*self._host_names(source), *self._host_names(target)) in self.cuts

    def arrival_ns(self, pair: tuple[str, str], size: int, start_ns: int) -> int:
        """Draw the arrival time of `size` bytes that leave the first host at `start_ns`."""
        link = _WITHIN_HOST if pair[0] == pair[1] else self._links.get(pair, self.default)
        low, high = link.latency
        draw = self.random
        delay = low + (high - low) * draw()
        if link.jitter:
            delay = max(0.0, delay + link.jitter * (2 * draw() - 1))
        if link.loss:
            while draw() < link.loss:
                delay += RTO_S * (1 + 5 * draw())
        if link.bandwidth:
            start_ns = max(start_ns, self._free_at_ns.get(pair, 0))
            start_ns += int(size / link.bandwidth * NS)
            self._free_at_ns[pair] = start_ns
        return start_ns + int(delay * NS)

    def after_delay(self, source: str, target: str, action: Callable[..., Any], *args: Any) -> None:
        """Run `action` after the delay of a small segment from `source` to `target`."""
        at_ns = self.arrival_ns((source, target), 0, self.loop.monotonic_ns())
        self.loop.schedule_at_ns(at_ns, action, *args)

    def split(self, count: int) -> int:
        """Draw the size of the first piece of `count` bytes, less than `count`."""
        return int(self.random() * count)

    # --- connecting --------------------------------------------------------------------------

    async def connect(self, ip: str, port: int) -> SimTransport:
        """Return the running host's end of a new connection.

        Raises:
            OSError: refused, timed out, or no such host.
        """
        ip, port = self.forwarded.get((ip, port)) or self._route_without_server(ip, port) or (ip, port)
        if (ip, port) in self.balanced:
            ip, port = self.balanced[ip, port]() or (ip, port)
        source = self.loop.running_incarnation
        target = self._by_ip.get(ip)
        if target is None:
            self.unreached[f"{ip}:{port}"] = None
            raise OSError(errno.EHOSTUNREACH, f"no simulated host {ip}")
        self._connections += 1
        attempt = _ConnectAttempt(self, self._connections, source, target, port)
        self.record("syn", f"{attempt.number} {source.host.name} {target.name} {port}")
        attempt.send_syn()
        transport: SimTransport = await attempt.future
        return transport

    def _route_without_server(self, ip: str, port: int) -> Address | None:
        """Return the default route of an address at which no connection has ever found a server."""
        host = self._by_ip.get(ip)
        if host is None or (ip, port) in self.balanced or (ip, port) in self._served or host.name in self._refusing:
            return None
        if port in host.incarnation.listeners:
            self._served.add((ip, port))
            self.unreached.pop(f"localhost:{port}", None)
            return None
        route = self.default_route(host, port)
        if route is None and host.incarnation is self.loop.running_incarnation and isinstance(host.endpoint, str):
            self.unreached[f"localhost:{port}"] = None
        return route

    def listener(self, host: Host, port: int) -> SimServer | None:
        """Return the server on that port, or None if the kernel would refuse the connection."""
        refused = not host.up or host.name in self._refusing
        server = None if refused else host.incarnation.listeners.get(port)
        return server if server is not None and server.is_serving() else None

    def join(self, number: int, port: int, ends: tuple[SimTransport, SimTransport]) -> None:
        """Add a connection."""
        for tap in self.connection_taps:
            tap(number, port)
        one, other = ends
        one.pipe, other.pipe = Pipe(self, one, other), Pipe(self, other, one)
        self._ends[number] = ends


class _ConnectAttempt:
    """A connection attempt: SYN, then SYN-ACK or RST, with retries after 1, 2, 4 ... s."""

    def __init__(self, network: SimNetwork, number: int, source: Incarnation, target: Host, port: int) -> None:
        self.network = network
        self.number = number
        self.future = network.loop.create_future()
        self._source = source
        self._target = target
        self._port = port
        self._context = contextvars.copy_context()
        self._context.run(HOST.set, source)
        self._tries = 0

    def send_syn(self) -> None:
        """Send a SYN, or fail with ETIMEDOUT after the last retry."""
        if self.future.done() or not self._source.alive:
            return
        if self._tries > SYN_RETRIES:
            error = TimeoutError(errno.ETIMEDOUT, "Connection timed out")
            self._schedule_on_source(self._fail, error)
            return
        here = self._source.host.name
        there = self._target.name
        if self._is_link_cut(here, there) or self._is_link_cut(there, here) or not self._target.powered:
            self._retry_later()
        else:
            self.network.after_delay(here, there, self._on_syn_arrival)

    def _retry_later(self) -> None:
        loop = self.network.loop
        pause_s = min(2**self._tries, self.network.retransmission_max_s)
        loop.schedule_at_ns(loop.now_ns + int(pause_s * NS), self.send_syn)
        self._tries += 1

    def _is_link_cut(self, source: str, target: str) -> bool:
        return (source, target) in self.network.cuts

    def _on_syn_arrival(self) -> None:
        network = self.network
        here = self._source.host
        there = self._target
        is_dropped = there.incarnation.drops_connects and isinstance(here.endpoint, str)
        if is_dropped or self._is_link_cut(here.name, there.name) or not there.powered:
            self._retry_later()
            return
        server = network.listener(there, self._port)
        if server is None:
            network.record("refused", str(self.number))
            text = f"Connect call failed {(there.ip, self._port)}"
            error = ConnectionRefusedError(errno.ECONNREFUSED, text)
            network.after_delay(there.name, here.name, self._schedule_on_source, self._fail, error)
            return
        local = (here.ip, self._source.allocate_port())
        remote = (there.ip, self._port)
        near = SimTransport(network, self._source, self.number, 0, self._context, local, remote)
        context = server.context.copy()
        far = SimTransport(network, there.incarnation, self.number, 1, context, remote, local)
        network.join(self.number, self._port, (near, far))
        network.record("accept", str(self.number))
        network.loop.call_soon(server.accept, far, context=context)
        network.after_delay(there.name, here.name, self._schedule_on_source, self._on_connected, near)

    def _schedule_on_source(self, action: Callable[..., None], *args: Any) -> None:
        """Schedule `action` on the connecting host, to deliver the outcome."""
        self.network.loop.call_soon(action, *args, context=self._context)

    def _fail(self, error: OSError) -> None:
        if not self.future.done():
            self.future.set_exception(error)

    def _on_connected(self, client_transport: SimTransport) -> None:
        if self.future.done():
            client_transport.abort()  # the caller was cancelled
        else:
            self.future.set_result(client_transport)


def _directed_links(a: list[str], b: list[str], *, oneway: bool = False) -> list[tuple[str, str]]:
    """Return source and target of each link from `a` to `b`, and back unless `oneway`."""
    both = (((one, other), (other, one)) for one, other in product(a, b))
    return [pair for pairs in both for pair in (pairs[:1] if oneway else pairs)]


def host_name(endpoint: Endpoint | Host) -> str:
    """Return the name of a host; broker 1 runs on `b1`.

    Raises:
        TypeError: the argument is neither a host, a name nor the id of a broker.
    """
    if isinstance(endpoint, Host):
        return endpoint.name
    if isinstance(endpoint, bool) or not isinstance(endpoint, int | str):
        raise TypeError(f"a host must be a broker id or a name such as 'shop', not {endpoint!r}")
    return f"b{endpoint}" if isinstance(endpoint, int) else endpoint
