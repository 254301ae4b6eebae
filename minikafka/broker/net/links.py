"""The links between hosts, which tests can cut and delay.

All traffic between brokers passes here, whether over objects or over TCP. A cut link behaves as
a broken network does for TCP: data is kept and arrives in order after `clear_link_faults`, even if the
sender has timed out meanwhile.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from itertools import product
from math import inf
from typing import Any

from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.base.clock import TimeSource
from minikafka.faults import CLIENTS, Endpoint, SetLink

CLIENTS_MAX = 10_000
"""The number of client ids that a cluster keeps."""

_SOCKET_LATENCY_S = 0.001


class _Link:
    """One direction between two hosts."""

    __slots__ = (
        "bandwidth",
        "cut",
        "cut_at",
        "free_at",
        "in_flight",
        "is_like_socket",
        "jitter",
        "latency",
        "round",
        "waiting",
    )

    def __init__(self) -> None:
        self.waiting: deque[tuple[Callable[..., None], tuple[object, ...], int]] = deque()
        self.in_flight = 0
        self.cut_at = 0  # the table's `fault_count` when the current cut began
        self.round = 0  # counts how often the data in flight was sent again
        self.free_at = -inf  # when the link has sent all data at its bandwidth
        self.is_like_socket = False
        self.clear_faults()

    def clear_faults(self) -> None:
        self.cut = False
        self.latency = (0.0, 0.0)
        self.jitter = 0.0
        self.bandwidth = inf

    def begin_cut(self, fault_count: int) -> None:
        if not self.cut:
            self.cut = True
            self.cut_at = fault_count

    @property
    def is_slow(self) -> bool:
        return bool(any(self.latency) or self.jitter or self.bandwidth < inf or self.is_like_socket)

    def requeue_in_flight(self) -> None:
        """Let data that is queued for the former bandwidth wait for a new departure."""
        if self.bandwidth < inf:
            self.restart_deliveries()

    def restart_deliveries(self) -> None:
        """Cancel the deliveries that are scheduled, so that all data waits for a new departure."""
        self.round = self.round + 1
        self.in_flight = 0
        self.free_at = -inf


class LinkTable:
    """All links, one per direction. Deliveries over one link always keep their order.

    Args:
        time: needed for a bandwidth.

    Attributes:
        chance: draws a number from 0 to 1 for each delay that varies.
        fault_count: rises whenever a link or a broker may have stopped delivering at once.
        has_links: False until a link gets its first fault.
        has_bandwidth: True if senders must give the size of their data.
        clients: ids of the clients that have sent a request, newest last.
        drop_idle_s: a client's connection that was idle for longer carries nothing more.
        has_client_links: True if the data of clients must pass here. It stays True after `clear_link_faults`,
            so that new data does not overtake data that is being delivered.
        orphans: resets each socket that a broker has closed, while its peer cannot know that yet.
    """

    __slots__ = (
        "_frozen",
        "_links",
        "_time",
        "_turns",
        "chance",
        "clients",
        "drop_idle_s",
        "fault_count",
        "has_bandwidth",
        "has_client_links",
        "has_links",
        "orphans",
    )

    def __init__(self, turns: CallbackQueue, time: TimeSource | None = None) -> None:
        self.chance: Callable[[], float] = lambda: 0.5
        self.has_bandwidth = False
        self.has_links = False
        self.fault_count = 0
        self._time = time
        self.clients: dict[str, None] = {}
        self.has_client_links = False
        self.drop_idle_s = inf
        self.orphans: dict[object, Callable[[], None]] = {}
        self._links: dict[tuple[Endpoint, Endpoint], _Link] = {}
        self._frozen: dict[Endpoint, None] = {}
        self._turns = turns

    def call_on_arrival(
        self, source: Endpoint, target: Endpoint, callback: Callable[..., None], *args: object, size: int = 0
    ) -> None:
        """Run `callback(*args)` when `size` bytes that `source` sends now reach `target`."""
        # In most clusters no link is ever cut or delayed.
        link = self._links.get((source, target)) if self._links else None
        if self._frozen and self._is_either_end_paused(source, target):
            self._get_or_create_link(source, target).waiting.append((callback, args, size))
        elif link is None:
            self._turns.call_soon(callback, *args)
        elif link.cut or link.in_flight or link.is_slow:
            link.waiting.append((callback, args, size))
            if not link.cut:
                self._schedule_delivery(source, target, link)
        else:
            self._turns.call_soon(callback, *args)

    def remove_waiting(self, source: Endpoint, target: Endpoint, callback: object) -> list[tuple[Any, ...]]:
        """Remove the data for `callback` that cannot arrive before a repair, and return its arguments."""
        link = self._links.get((source, target))
        if link is None or not link.cut:
            return []
        removed = [args for own, args, _ in link.waiting if own == callback]
        link.waiting = deque(entry for entry in link.waiting if entry[0] != callback)
        link.restart_deliveries()
        return removed

    def cut_links(self, a: Iterable[Endpoint], b: Iterable[Endpoint], *, oneway: bool = False) -> None:
        """Cut every link from `a` to `b`, and also the way back unless `oneway`."""
        self.fault_count += 1
        for source, target in sorted(self._pairs(a, b), key=lambda pair: [*map(str, pair)]):
            self._get_or_create_link(source, target).begin_cut(self.fault_count)
            if not oneway:
                self._get_or_create_link(target, source).begin_cut(self.fault_count)

    def apply_link_fault(self, fault: SetLink) -> None:
        """Slow down data from `a` to `b`, and back unless `oneway`; see `ClusterNetwork.set_link`."""
        self.fault_count += 1
        latency = fault.latency
        jitter = fault.jitter
        bandwidth = fault.bandwidth
        pairs = self._pairs(fault.a, fault.b)
        for pair in pairs if fault.oneway else (*pairs, *((to, of) for of, to in pairs)):
            link = self._get_or_create_link(*pair)
            if latency is not None:
                link.latency = latency if isinstance(latency, tuple) else (latency, latency)
            if jitter is not None:
                link.jitter = jitter
            if bandwidth is not None:
                link.requeue_in_flight()
                link.bandwidth = bandwidth
                self.has_bandwidth = True
        self._release_waiting_data()

    @contextmanager
    def delay_like_sockets(self, sources: Iterable[int], target: int) -> Iterator[None]:
        """Let data from other brokers to `target` take as long as on a socket.

        DIVERGENCE(instant-replication): in memory, replication ends before the next socket is read.
        So a fault would never find a record that is under way, and would neither lose nor repeat one.
        """
        self.fault_count += 1
        links = [self._get_or_create_link(*pair) for pair in self._pairs(sources, [target])]
        for link in links:
            link.is_like_socket = True
        try:
            yield
        finally:
            for link in links:
                link.is_like_socket = False

    def list_cut_links(self) -> list[tuple[Endpoint, Endpoint]]:
        """Return sender and receiver of each link that is cut."""
        return [pair for pair, link in self._links.items() if link.cut]

    def clear_link_faults(self) -> None:
        """Remove all cuts and delays, and deliver the data that was kept."""
        for link in self._links.values():
            link.requeue_in_flight()
            link.clear_faults()
        self.has_bandwidth = False
        self.drop_idle_s = inf
        self._release_waiting_data()

    def pause_traffic(self, host: Endpoint) -> None:
        """Keep all data from and to a host, as if its process were suspended.

        `clear_link_faults` does not end this, `resume_traffic` does.
        """
        self.fault_count += 1
        self._frozen[host] = None

    def resume_traffic(self, host: Endpoint) -> None:
        """Deliver the data that was kept for a frozen host, in order."""
        self._frozen.pop(host, None)
        self._release_waiting_data()

    def is_traffic_paused(self, host: Endpoint) -> bool:
        """Return True between `pause_traffic` and `resume_traffic`."""
        return host in self._frozen

    def is_cut(self, source: Endpoint, target: Endpoint) -> bool:
        """Return True if the link from `source` to `target` is cut."""
        link = self._links.get((source, target))
        return link is not None and link.cut

    def was_cut_at(self, fault_count: int, a: Endpoint, b: Endpoint) -> bool:
        """Return True if a direction between `a` and `b` is cut, and was so already at a former `fault_count`."""
        links = (self._links.get((a, b)), self._links.get((b, a)))
        return any(link is not None and link.cut and link.cut_at <= fault_count for link in links)

    def is_instant(self, source: Endpoint, target: Endpoint) -> bool:
        """Return True if the link from `source` to `target` has no fault, and no data waits for it."""
        link = self._links.get((source, target))
        return link is None or not (link.cut or link.is_slow or link.waiting)

    def delays_any_broker(self) -> bool:
        """Return True if a broker is paused, or if a link between two brokers is cut or slow."""
        return any(isinstance(host, int) for host in self._frozen) or any(
            link.cut or link.is_slow for pair, link in self._links.items() if all(isinstance(end, int) for end in pair)
        )

    def reset_orphans(self) -> None:
        """Reset the sockets that have outlived their connections."""
        while self.orphans:
            self.orphans.popitem()[1]()

    def are_connected(self, a: Endpoint, b: Endpoint) -> bool:
        """Return True if neither end is frozen, and neither direction is cut."""
        return not (self._is_either_end_paused(a, b) or self.is_cut(a, b) or self.is_cut(b, a))

    def register_client(self, client_id: str) -> None:
        """Note a client that has sent a request. A new one gets the faults of `CLIENTS`."""
        if self.has_client_links and client_id not in self.clients:
            for pair, model in [entry for entry in self._links.items() if CLIENTS in entry[0]]:
                link = self._get_or_create_link(*(client_id if end == CLIENTS else end for end in pair))
                link.cut = model.cut
                link.cut_at = model.cut_at
                link.latency = model.latency
                link.jitter = model.jitter
                link.bandwidth = model.bandwidth
        self.clients[client_id] = None
        if len(self.clients) > CLIENTS_MAX:
            del self.clients[next(iter(self.clients))]

    def _pairs(self, a: Iterable[Endpoint], b: Iterable[Endpoint]) -> list[tuple[Endpoint, Endpoint]]:
        """Return the links from `a` to `b`. A broker does not reach itself over the network."""
        ends = product(self._expand_client_endpoints(a), self._expand_client_endpoints(b))
        return [(source, target) for source, target in ends if source != target]

    def _expand_client_endpoints(self, ends: Iterable[Endpoint]) -> list[Endpoint]:
        given = list(ends)
        return [*given, *self.clients] if CLIENTS in given else given

    def _get_or_create_link(self, source: Endpoint, target: Endpoint) -> _Link:
        if isinstance(source, str) or isinstance(target, str):
            self.has_client_links = True
        self.has_links = True
        return self._links.setdefault((source, target), _Link())

    def _is_either_end_paused(self, source: Endpoint, target: Endpoint) -> bool:
        return source in self._frozen or target in self._frozen

    def _release_waiting_data(self) -> None:
        """Deliver the waiting data of links that are neither cut nor frozen any more."""
        for (source, target), link in self._links.items():
            if not link.cut and not self._is_either_end_paused(source, target):
                while link.in_flight < len(link.waiting):
                    self._schedule_delivery(source, target, link)

    def _schedule_delivery(self, source: Endpoint, target: Endpoint, link: _Link) -> None:
        delay = self._next_delay_s(link)
        link.in_flight += 1
        if delay:
            self._turns.later(delay, self._deliver_oldest_data, source, target, link, link.round)
        else:
            self._turns.call_soon(self._deliver_oldest_data, source, target, link, link.round)

    def _next_delay_s(self, link: _Link) -> float:
        """Return the seconds until the next data that departs has arrived."""
        delay, greatest = link.latency
        if greatest != delay:
            delay += (greatest - delay) * self.chance()
        if link.jitter:
            delay = max(0.0, delay + link.jitter * (2 * self.chance() - 1))
        if link.bandwidth < inf:
            assert self._time is not None
            now = self._time.time()
            size = link.waiting[link.in_flight][2]
            link.free_at = max(now, link.free_at) + size / link.bandwidth
            delay += link.free_at - now
        return max(delay, _SOCKET_LATENCY_S) if link.is_like_socket else delay

    def _deliver_oldest_data(self, source: Endpoint, target: Endpoint, link: _Link, sent_in_round: int) -> None:
        """Deliver the oldest data, whichever delay has ended: so jitter keeps the order."""
        if sent_in_round != link.round:
            return
        link.in_flight -= 1
        # A cut also stops data that is already under way; `clear_link_faults` sends it again.
        if link.cut or not link.waiting or self._is_either_end_paused(source, target):
            return
        callback, args, _ = link.waiting.popleft()
        callback(*args)
