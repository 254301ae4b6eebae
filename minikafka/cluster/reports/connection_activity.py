"""What each connection did, according to the recorded requests, and which connections are one client.

Many clients share a `client.id`, so it proves nothing. Two connections belong to one client only if
they have used the same member id, or the same producer id and epoch. A Fetch names neither, so a
consumer's connections to the leaders usually stay apart from the one to its coordinator.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf
from typing import Any
from uuid import UUID

from minikafka.broker.net.connection_log import ConnectionRecord
from minikafka.broker.requests.member_history import MemberKey
from minikafka.broker.requests.request_log import RecordedRequest
from minikafka.cluster.views.fetched_records import parse_complete_batches
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition
from minikafka.core.groups.group_commands import REASON_CHARACTERS_MAX

_HEARTBEATS = ("ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat")
_RESETS = {-1: "latest", -2: "earliest"}
"""The special timestamps of ListOffsets."""


@dataclass
class Reading:
    """The fetches of one partition on one connection.

    Attributes:
        position: where the first of them is among all requests; infinite until it has a response.
        first_offset, last_offset: None if they are unknown.
        looked_up: the offsets that the connection asked for before, as "earliest" or "latest".
        refused_offset: the last offset that was out of range.
        deliveries: the offsets of the records in each response, with an exclusive end.
    """

    position: float = inf
    first_offset: Offset | None = None
    last_offset: Offset | None = None
    looked_up: dict[str, Offset] = field(default_factory=dict)
    refused_offset: Offset | None = None
    has_data: bool = False
    deliveries: list[tuple[Offset, Offset]] = field(default_factory=list)


@dataclass(frozen=True)
class OffsetLookup:
    """The first time that a connection asked for a group's offset in a partition.

    Attributes:
        position: where that request is among all requests.
        committed: None if the group had no committed offset.
    """

    position: int
    committed: Offset | None


@dataclass
class Membership:
    """What a connection did under one member id.

    Attributes:
        was_accepted: False if the coordinator is not known to have admitted the member.
        leave_reason: None if it has not left; empty if it gave no reason (KIP-800).
        has_returned: True if the connection has joined the group again after the member had left.
    """

    was_accepted: bool = False
    leave_reason: str | None = None
    has_returned: bool = False


@dataclass(eq=False)
class ConnectionActivity:
    """The requests of one connection, or those of one client id from within this process.

    Attributes:
        id: the id in `cluster.connections`; 0 within this process.
        client_id: None if no request could be read.
        record: None within this process, and for a connection that was closed long ago.
        is_complete: False if earlier requests may have been cleared or dropped.
        last_requests: the last request of each API.
    """

    id: int
    client_id: str | None
    record: ConnectionRecord | None
    is_complete: bool
    memberships: dict[MemberKey, Membership] = field(default_factory=dict)
    producers: dict[tuple[ProducerId, int], None] = field(default_factory=dict)
    transactional_id: str | None = None
    produce_count: int = 0
    written_topics: dict[str, None] = field(default_factory=dict)
    described_topics: dict[str, None] = field(default_factory=dict)
    readings: dict[TopicPartition, Reading] = field(default_factory=dict)
    looked_up_offsets: dict[TopicPartition, dict[str, Offset]] = field(default_factory=dict)
    is_read_committed: bool = False
    is_share_consumer: bool = False
    looked_up_groups: dict[str, None] = field(default_factory=dict)
    joined_groups: dict[str, None] = field(default_factory=dict)
    offset_lookups: dict[str, dict[TopicPartition, OffsetLookup]] = field(default_factory=dict)
    commits: dict[str, dict[TopicPartition, Offset]] = field(default_factory=dict)
    last_requests: dict[str, RecordedRequest] = field(default_factory=dict)

    @property
    def is_open(self) -> bool:
        """True if the broker still has the connection."""
        return self.record is not None and self.record.state != "closed"

    def reading_of(self, partition: TopicPartition) -> Reading:
        """Return the fetches of a partition, which the connection has begun to read."""
        if partition not in self.readings:
            self.readings[partition] = Reading(looked_up=self.looked_up_offsets.pop(partition, {}))
        return self.readings[partition]

    def add_waiting_fetch(self, partition: TopicPartition) -> None:
        """Add a fetch that may have no response yet, and so may not be among the requests."""
        reading = self.reading_of(partition)
        if reading.position == inf and self.is_complete and list(reading.looked_up) == ["latest"]:
            # Only a fetch at the end of the log has to wait.
            reading.first_offset = reading.looked_up["latest"]
        elif reading.position == inf and self.is_complete and len(set(reading.looked_up.values())) == 1:
            reading.first_offset = reading.looked_up["earliest"]


def connections_by_client(connections: Iterable[ConnectionActivity]) -> list[list[ConnectionActivity]]:
    """Return the connections of each client, ordered by their ids."""
    unvisited = dict(enumerate(sorted(connections, key=lambda connection: connection.id)))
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
    return [(connection.client_id, identity) for identity in (*connection.memberships, *connection.producers)]


class ActivityReader:
    """Reads the requests of a cluster once, oldest first.

    Args:
        is_complete: False if earlier requests were cleared or dropped.
    """

    def __init__(
        self, records: Iterable[ConnectionRecord], topic_names: Mapping[UUID, str], *, is_complete: bool
    ) -> None:
        self._topic_names = topic_names
        self._is_complete = is_complete
        self._position = 0
        self._connections: dict[int | str, ConnectionActivity] = {
            record.id: ConnectionActivity(record.id, record.client_id, record, is_complete) for record in records
        }
        self._readers = {
            "ApiVersions": self._on_api_versions,
            "Metadata": self._on_metadata,
            "Produce": self._on_produce,
            "InitProducerId": self._on_init_producer_id,
            "Fetch": self._on_fetch,
            "ShareFetch": self._on_share_fetch,
            "ListOffsets": self._on_list_offsets,
            "FindCoordinator": self._on_find_coordinator,
            "JoinGroup": self._on_join_group,
            "Heartbeat": self._on_heartbeat,
            "LeaveGroup": self._on_leave_group,
            "OffsetFetch": self._on_offset_fetch,
            "OffsetCommit": self._on_offset_commit,
            **dict.fromkeys(_HEARTBEATS, self._on_group_heartbeat),
            # TxnOffsetCommit also has a member id, but that belongs to the producer's consumer.
            **dict.fromkeys(("AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"), self._on_transaction_request),
        }

    def connections(self) -> list[ConnectionActivity]:
        """Return all connections."""
        return list(self._connections.values())

    def connection(self, connection_id: int, client_id: str) -> ConnectionActivity:
        """Return a connection by its id in `cluster.connections`; 0 means this process."""
        key = connection_id or client_id
        if key not in self._connections:
            self._connections[key] = ConnectionActivity(connection_id, client_id, None, self._is_complete)
        return self._connections[key]

    def read(self, request: RecordedRequest) -> None:
        """Add the next request."""
        self._position += 1
        if request.request is not None:
            connection = self.connection(request.connection or 0, request.client_id)
            if request.api in self._readers:
                self._readers[request.api](request, connection)
            connection.last_requests[request.api] = request

    def _on_api_versions(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        # Clients open each connection with this request.
        connection.is_complete |= bool(connection.id) and not connection.last_requests

    def _on_metadata(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        names = (_field(topic, "name") for topic in _field(request.request, "topics") or ())
        connection.described_topics.update(dict.fromkeys(filter(None, names)))

    def _on_produce(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        connection.produce_count += 1
        connection.written_topics.update(dict.fromkeys(request.topics))
        connection.transactional_id = request.request.transactional_id or connection.transactional_id
        for _, part in self._partitions_in(request.request):
            with suppress(KafkaError):  # the broker has refused these bytes, too
                for batch in parse_complete_batches(part.records)[:1]:
                    _add_producer(connection, batch)

    def _on_init_producer_id(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        self._on_transaction_request(request, connection)
        if _has_succeeded(request):
            _add_producer(connection, request.response)

    def _on_transaction_request(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        connection.transactional_id = request.request.transactional_id or connection.transactional_id
        _add_producer(connection, request.request)

    def _on_share_fetch(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        connection.is_share_consumer = True
        _membership(connection, request.request.group_id, request.request.member_id)

    def _on_fetch(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        connection.is_read_committed |= request.request.isolation_level == 1
        for partition, wanted in self._partitions_in(request.request):
            reading = connection.reading_of(partition)
            reading.last_offset = wanted.fetch_offset
            if reading.position == inf:
                reading.position = self._position
                reading.first_offset = wanted.fetch_offset if connection.is_complete else None
            elif reading.refused_offset is not None and reading.first_offset is None and connection.is_complete:
                reading.first_offset = wanted.fetch_offset
                reading.looked_up = connection.looked_up_offsets.pop(partition, {})
        for partition, result in self._partitions_in(request.response):
            reading = connection.reading_of(partition)
            reading.has_data |= bool(result.size or result.records)
            if reading.last_offset is not None and (end := _end_of_records(result, reading.last_offset)) is not None:
                reading.deliveries.append((reading.last_offset, end))
            if result.error_code == ErrorCode.OFFSET_OUT_OF_RANGE and not reading.has_data:
                # The consumer begins where its reset takes it.
                reading.refused_offset = reading.last_offset
                reading.first_offset = reading.last_offset = None

    def _on_list_offsets(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        wanted = {partition: _field(part, "timestamp") for partition, part in self._partitions_in(request.request)}
        for partition, result in self._partitions_in(request.response):
            offset = _field(result, "offset", -1)
            if wanted.get(partition) in _RESETS and offset >= 0:
                connection.looked_up_offsets.setdefault(partition, {})[_RESETS[wanted[partition]]] = offset

    def _on_find_coordinator(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        wanted = request.request
        if not _field(wanted, "key_type") and _has_succeeded(request):
            groups = _field(wanted, "coordinator_keys") or [_field(wanted, "key")]
            connection.looked_up_groups.update(dict.fromkeys(groups))

    def _on_join_group(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        group = request.request.group_id
        _add_join(connection, group)
        if _has_succeeded(request):
            membership = _membership(connection, group, _field(request.response, "member_id"))
            membership.was_accepted = True

    def _on_heartbeat(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        membership = _membership(connection, request.request.group_id, request.request.member_id)
        membership.was_accepted = membership.was_accepted or _has_succeeded(request)

    def _on_group_heartbeat(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        wanted = request.request
        if wanted.member_epoch == 0:
            _add_join(connection, wanted.group_id)
        membership = _membership(connection, wanted.group_id, wanted.member_id or _field(request.response, "member_id"))
        # Most heartbeats change nothing, and their responses need not be decoded.
        if (wanted.member_epoch <= 0 or not membership.was_accepted) and _has_succeeded(request):
            membership.was_accepted = True
            membership.leave_reason = "" if wanted.member_epoch < 0 else None

    def _on_leave_group(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        wanted = request.request
        for member in _field(wanted, "members") or [wanted]:
            key = (wanted.group_id, _field(member, "member_id"))
            # An administrator can remove a member too, so the request does not identify its sender.
            if key in connection.memberships and _has_succeeded(request):
                connection.memberships[key].leave_reason = (_field(member, "reason") or "")[:REASON_CHARACTERS_MAX]

    def _on_offset_fetch(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        wanted = request.request
        # A tool asks for all offsets of a group, and a consumer for those of its partitions.
        names_topics = any(_field(part, "topics") for part in _field(wanted, "groups") or [wanted])
        if not (names_topics and connection.is_complete and _has_succeeded(request)):
            return
        for result in _field(request.response, "groups") or [request.response]:
            group = _field(result, "group_id") or _field(wanted, "group_id")
            for partition, part in self._partitions_in(result):
                committed = _field(part, "committed_offset", -1)
                lookup = OffsetLookup(self._position, None if committed < 0 else committed)
                connection.offset_lookups.setdefault(group, {}).setdefault(partition, lookup)

    def _on_offset_commit(self, request: RecordedRequest, connection: ConnectionActivity) -> None:
        group = request.request.group_id
        _membership(connection, group, _field(request.request, "member_id"))
        stored = {
            partition for partition, part in self._partitions_in(request.response) if not _field(part, "error_code")
        }
        for partition, part in self._partitions_in(request.request):
            if partition in stored:
                connection.commits.setdefault(group, {})[partition] = part.committed_offset

    def _partitions_in(self, message: Any) -> Iterator[tuple[TopicPartition, Any]]:
        for topic in _field(message, "topics") or ():
            name = _field(topic, "name") or self._topic_names.get(_field(topic, "topic_id"))
            if not name:
                continue  # the topic was deleted
            for part in _field(topic, "partitions") or ():
                yield TopicPartition(name, _field(part, "partition_index", _field(part, "index"))), part


def _end_of_records(result: Any, fetch_offset: Offset) -> Offset | None:
    """Return the end of the records in a partition of a Fetch response; None if it has only markers, or nothing."""
    if result.size and not result.records:
        return fetch_offset + 1  # the journal has not kept the batches
    with suppress(KafkaError):  # a fault has damaged them
        ends = [batch.next_offset for batch in parse_complete_batches(result.records) if not batch.is_control]
        return ends[-1] if ends and ends[-1] > fetch_offset else None
    return None


def _membership(connection: ConnectionActivity, group: str, member_id: str | None) -> Membership:
    """Return what the connection did under a member id; a request without one leaves no trace."""
    return connection.memberships.setdefault((group, member_id), Membership()) if member_id else Membership()


def _add_join(connection: ConnectionActivity, group: str) -> None:
    connection.joined_groups[group] = None
    for (name, _), membership in connection.memberships.items():
        membership.has_returned |= name == group and membership.leave_reason is not None


def _add_producer(connection: ConnectionActivity, source: Any) -> None:
    producer_id = _field(source, "producer_id", -1)
    if producer_id >= 0:
        connection.producers[producer_id, _field(source, "producer_epoch")] = None


def _has_succeeded(request: RecordedRequest) -> bool:
    return request.response is not None and not request.errors


def _field(message: Any, name: str, default: Any = None) -> Any:
    """Return a field; a response that was never encoded is a dict."""
    return message.get(name, default) if isinstance(message, dict) else getattr(message, name, default)
