"""Notes which hosts have tried to write or to read records."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from minikafka.broker.requests.request_journal import RequestJournal
from minikafka.cluster.internals import brokers_of
from minikafka.core.wire.codec import RequestHeader
from minikafka.core.wire.primitives import Buffer
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.simulation import Simulation

if TYPE_CHECKING:
    from minikafka.broker.requests.fault_rules import ActiveFault

_RECORD_APIS = frozenset({ApiKey.PRODUCE, ApiKey.FETCH, ApiKey.SHARE_FETCH, ApiKey.LIST_OFFSETS, ApiKey.OFFSET_FETCH})
"""Their responses do not matter, because a test may be about a refused write or an idle consumer.
An empty fetch is answered late, so the requests for a position count too."""


class RecordTraffic(RequestJournal):
    """A journal that remembers these hosts, even after it has dropped their requests.

    Attributes:
        hosts: their names.
    """

    __slots__ = ("_connections", "_direct_callers", "_network", "_noted_connections", "hosts")

    def __init__(self, simulation: Simulation) -> None:
        super().__init__()
        self._network = simulation.network
        self._direct_callers = simulation.hosting.direct_callers
        self._connections = brokers_of(simulation.cluster).connections
        self._noted_connections: set[int] = set()
        self.hosts: set[str] = set()

    def add_socket_request(
        self,
        broker: int,
        header: RequestHeader,
        frame: memoryview,
        request: Any,
        buffers: Sequence[Buffer] | None,
        response: Any,
        faults: Sequence[ActiveFault] = (),
        connection: int = 0,
    ) -> None:
        """Record a request, and note the host of its connection."""
        super().add_socket_request(broker, header, frame, request, buffers, response, faults, connection)
        if connection not in self._noted_connections and header.api_key in _RECORD_APIS:
            self._noted_connections.add(connection)
            for each in self._connections.open_connections():
                if each.record_id == connection:
                    self.hosts.add(self._network.name_of(each.peer_host))

    def add_in_process_request(
        self, broker: int, header: RequestHeader, request: Any, response: Any, faults: Sequence[ActiveFault] = ()
    ) -> None:
        """Record a request of the cluster's own client. It has no address, so it counts for all its users."""
        super().add_in_process_request(broker, header, request, response, faults)
        if header.api_key in _RECORD_APIS:
            self.hosts |= self._direct_callers
