"""The connections in the history of clients as a report reads them, and which of them are one client.

Many clients share a `client.id`, so it proves nothing. Two connections belong to one client only if they have used the
same member id or the same producer id and epoch, or if the history knows that one fetches for the consumer on the other.
"""

from collections.abc import Hashable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any
from uuid import UUID

from minikafka.broker.clients.connections import ClientConnection
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.net.connection_log import ConnectionRecord
from minikafka.broker.requests.request_log import Exchange, RecordedRequest
from minikafka.cluster.views.fetched_records import parse_complete_batches
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition

_TRANSACTION_APIS = ("AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn")


class ConnectionActivity:
    """What one connection has done, or one client id from within this process.

    Attributes:
        id: the id in `cluster.connections`; 0 within this process.
        client_id: None if no request could be read.
        record: None within this process.
        facts: its entry in the history.
        last_requests: the last request of each API that has got its response.
        fetched, awaited: the partitions that it has fetched, and those of a fetch that is waiting for records.
    """

    def __init__(
        self, facts: ClientConnection, record: ConnectionRecord | None, topic_names: Mapping[UUID, str]
    ) -> None:
        self.id = facts.id
        self.client_id = facts.client_id if record is None else record.client_id
        self.record = record
        self.facts = facts
        self.memberships = facts.memberships
        self.fetchers = facts.partitions
        exchanges = map(Exchange._make, facts.last_exchanges.values())
        requests = [(RecordedRequest(each, topic_names.get), (each.time_ms, each.number)) for each in exchanges]
        self.last_requests = {request.api: request for request, _ in requests}
        self._orders = {request.api: order for request, order in requests}
        self.written_topics = [topic_names.get(each, str(each)) for each in facts.written_topics]
        fetches = list(facts.last_fetches(topic_names))
        self.fetched = [fetch.partition for fetch in fetches]
        self.awaited = [fetch.partition for fetch in fetches if fetch.is_waiting]

    def order_of(self, api: str) -> tuple[int, int]:
        """Return a value by which the last request of an API sorts among those of all connections."""
        return self._orders[api]

    @property
    def software_name(self) -> str | None:
        """The name of the client's library, if it has sent one (KIP-511)."""
        request = self.last_requests.get("ApiVersions")
        return None if request is None else getattr(request.request, "client_software_name", None) or None

    @property
    def is_open(self) -> bool:
        """True if the broker still has the connection."""
        return self.record is not None and self.record.state != "closed"

    @property
    def commits(self) -> dict[str, dict[TopicPartition, Offset]]:
        """The offsets that it has committed outside transactions, by group."""
        consumers = self.facts.consumers.values()
        return {each.group: each.commits for each in consumers if each.commits and each.connection is self.facts}

    @cached_property
    def transactional_id(self) -> str | None:
        """The one that it has used last."""
        requests = (
            self.last_requests[api].request for api in ("Produce", *_TRANSACTION_APIS) if api in self.last_requests
        )
        return self.facts.transactional_id or next(filter(None, (each.transactional_id for each in requests)), None)

    @cached_property
    def producers(self) -> list[tuple[ProducerId, int]]:
        """The producer ids and epochs in its last requests."""
        return [(each.producer_id, each.producer_epoch) for each in self._with_producer() if each.producer_id >= 0]

    def _with_producer(self) -> Iterator[Any]:
        last = self.last_requests
        yield from (last[api].request for api in _TRANSACTION_APIS if api in last)
        if "InitProducerId" in last and not last["InitProducerId"].errors:
            yield last["InitProducerId"].response
        for topic in last["Produce"].request.topics if "Produce" in last else ():
            for partition in topic.partitions:
                with suppress(KafkaError):  # the broker has refused these bytes, too
                    yield from parse_complete_batches(partition.records)[:1]

    @property
    def looked_up_groups(self) -> list[str]:
        """The groups whose coordinators it has found last."""
        found = self.last_requests.get("FindCoordinator")
        if found is None or found.errors or getattr(found.request, "key_type", False):
            return []
        return list(getattr(found.request, "coordinator_keys", None) or [found.request.key])


def read_clients(
    history: ClientHistory, records: Mapping[int, ConnectionRecord], topic_names: Mapping[UUID, str]
) -> list[list[ConnectionActivity]]:
    """Return the connections of each client, ordered by their ids."""
    known = (*history.in_process.values(), *history.connections.values())
    unvisited = dict(enumerate(ConnectionActivity(each, records.get(each.id), topic_names) for each in known))
    users: dict[Hashable, list[int]] = {}
    for index, connection in unvisited.items():
        for identity in _identities(connection):
            users.setdefault(identity, []).append(index)
    clients = []
    while unvisited:
        client = [unvisited.pop(next(iter(unvisited)))]
        for connection in client:  # the list grows meanwhile
            for identity in _identities(connection):
                client += [unvisited.pop(index) for index in users.pop(identity, ()) if index in unvisited]
        clients.append(sorted(client, key=lambda connection: connection.id))
    return clients


def _identities(connection: ConnectionActivity) -> list[Hashable]:
    facts = connection.facts
    consumers = (*facts.consumers.values(), *filter(None, [facts.consumer]))
    return [
        (connection.client_id, identity) for identity in (*connection.memberships, *connection.producers, *consumers)
    ]
