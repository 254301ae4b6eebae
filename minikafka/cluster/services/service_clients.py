"""Finds the group members and transactional producers that belong to a service."""

from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress

from minikafka.broker.clients.connections import MemberKey
from minikafka.broker.net.connection_log import was_closed_by_client
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.waits.known_clients import KnownClients
from minikafka.cluster.waits.local_groups import LocalGroups
from minikafka.system import has_tcp_port


class ServiceClients:
    """The clients of one service, over all its starts: a `CoordinatorWatcher`.

    The system can name the process behind a connection only while it is open, so it is asked at the
    connection's first request to a coordinator. Except for `watching`, use this in the brokers' thread.
    """

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._running_pid: Callable[[], int | None] = lambda: None
        self._examined: set[int] = set()
        self._own: dict[int, int | None] = {}  # by connection, the first process of its start, if known
        self._unnamed_joins: dict[int, str] = {}
        self._producers: dict[str, int] = {}

    @contextmanager
    def watching(self, running_pid: Callable[[], int | None]) -> Iterator[None]:
        """Follow the requests for the time of a block; `running_pid` returns the service's first process."""
        self._running_pid = running_pid
        watchers = self._brokers.clients.watchers
        watchers.append(self)
        try:
            yield
        finally:
            watchers.remove(self)

    def on_member_request(self, connection: int, group_id: str, member_id: str) -> None:
        """Note a request of a member, whose id is empty in its first join."""
        self._examine(connection)
        if member_id:
            self._unnamed_joins.pop(connection, None)
        else:
            self._unnamed_joins[connection] = group_id

    def on_producer_init(self, connection: int, transactional_id: str) -> None:
        """Note that a producer takes over a transactional id."""
        self._examine(connection)
        self._producers[transactional_id] = connection

    def _examine(self, connection: int) -> None:
        if connection in self._examined or (pid := self._running_pid()) is None:
            return
        ports = {each.record_id: each.peer_port for each in self._brokers.connections.open_connections()}
        self._examined = self._examined.intersection(ports) | {connection}
        # A test that replaces `open` breaks psutil in any way, which must not fail the client's request.
        with suppress(Exception):
            if connection in ports and has_tcp_port(pid, ports[connection]):
                self._own[connection] = pid

    def open_connections(self) -> list[int]:
        """Return the ids of the open connections of all clients."""
        records = self._brokers.connections.records(ending_as_closed=True)
        return [record.id for record in records if record.state != "closed"]

    def add_closed_connections(self, open_before_kill: Container[int]) -> None:
        """Add the connections that a kill has closed. Behind a proxy, this is the only sign of their owner."""
        for record in self._brokers.connections.records(ending_as_closed=True):
            if record.id in open_before_kill and was_closed_by_client(record):
                self._own.setdefault(record.id, None)

    def members(self) -> list[MemberKey]:
        """Return the service's current and former members."""
        return [key for key, known in self._brokers.clients.members() if known.connection in self._own]

    def take_unnamed_joins(self) -> list[str]:
        """Return the groups that the service has asked to join, without getting its member id."""
        return [self._unnamed_joins.pop(connection) for connection in self._own if connection in self._unnamed_joins]

    def transactional_ids(self) -> list[str]:
        """Return the transactional ids whose latest producer is the service's."""
        return [name for name, connection in self._producers.items() if connection in self._own]

    def seconds_without_members(self) -> float | None:
        """Return the time since the running start closed its last consumer; None if it has one, or never had."""
        pid = self._running_pid()
        if pid is None:
            return None
        clients = KnownClients(self._brokers)
        groups = LocalGroups(self._brokers.logs)
        clock = self._brokers.hosting.clock
        records = {record.id: record for record in self._brokers.connections.records(ending_as_closed=True)}
        ages_ms = []
        for (group_id, member_id), known in clients.history.members():
            record = records.get(known.connection)
            if record is None or self._own.get(record.id) != pid:
                continue
            runner = clients.runner_of(group_id)
            if runner is None:
                return None
            closed_ms = record.closed_ms if was_closed_by_client(record) else None
            # A static member does not leave, but disconnects. So does any member from a former coordinator.
            has_disconnected = closed_ms is not None and record.broker == groups.group_coordinator(group_id)
            if not has_disconnected and member_id in runner.coordinator.member_ids(group_id):
                return None
            silent_ms = clock.unadvanced_monotonic_ms() - known.last_seen_ms
            ages_ms.append(silent_ms if closed_ms is None else clock.wall_ms() - closed_ms)
        return min(ages_ms) / 1000 if ages_ms else None
