"""What a broker has seen of the clients on its open connections, for waits and snapshots."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from minikafka.broker.requests.consumer_fetches import (
    NO_POSITION,
    Delivery,
    FetchHistory,
    PartitionFetch,
    Reader,
)
from minikafka.broker.requests.coordinator_watcher import CoordinatorWatcher
from minikafka.core.base.clock import Clock
from minikafka.core.base.deferred import Deferred
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.records.batch import Batch

PARTITIONS_MAX = 100_000
"""A connection can outlive its topics, so its fetches are forgotten at this number."""


class ConnectedClients:
    """The clients of one broker, by the number of their connection.

    Attributes:
        software: the name and version of the client's library (KIP-511).
        transactional_ids: the id that the connection has used last.
        history: the fetches at any broker of the cluster.
        watchers: one for each service of the cluster. Other threads change the list, so iterate over a copy.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.software: dict[int, tuple[str, str]] = {}
        self.transactional_ids: dict[int, str] = {}
        self.history = FetchHistory()
        self.watchers: list[CoordinatorWatcher] = []
        self._readers: dict[int, Reader] = {}
        self._waiting_fetches: dict[int, Deferred[Any]] = {}

    def record_fetch_time(
        self, connection_id: int, record_id: int, client_id: str | None, partitions: Mapping[Any, object]
    ) -> Reader:
        """Store the time of a consumer's fetch; the keys are (topic name or id, index)."""
        now_ms = self._clock.unadvanced_monotonic_ms()
        reader = self._readers.get(connection_id)
        if reader is None or len(reader.fetch_times) > PARTITIONS_MAX:
            reader = self._readers[connection_id] = Reader(record_id, client_id or "", now_ms)
            self.history.recent_readers.append(reader)
        reader.last_ms = now_ms
        reader.fetch_times.update(dict.fromkeys(partitions, now_ms))
        for key in [key for key in reader.deliveries if key in partitions]:
            delivery = reader.deliveries.pop(key)
            if not delivery.has_fetched_again:
                reader.deliveries[key] = delivery._replace(has_fetched_again=True)
        return reader

    def record_delivery(self, connection_id: int, key: tuple[Any, int], batches: Sequence[Batch]) -> Reader | None:
        """Note that the response to a consumer's fetch has these batches of a partition, and return the consumer."""
        reader = self._readers.get(connection_id)
        if reader is None:
            return None
        for last in reversed(batches):
            if not last.is_control:
                now_ms = self._clock.unadvanced_monotonic_ms()
                reader.deliveries[key] = Delivery(now_ms, batches[0].base_offset, last.next_offset)
                break
        return reader

    def record_waiting_fetch(self, connection_id: int, answer: Deferred[Any]) -> None:
        """Note that the connection's last fetch waits until it has this answer."""
        if connection_id in self._readers:  # a follower is not a reader
            self._waiting_fetches[connection_id] = answer

    def record_refused_position(self, connection_id: int, keys: Iterable[tuple[Any, int]]) -> None:
        """Note that the last fetch of a partition, which may have any of these keys, proves no position."""
        reader = self._readers.get(connection_id)
        for key in keys:
            if reader is not None and key in reader.fetch_times:
                reader.fetch_times[key] = NO_POSITION

    def last_fetches(self, image: MetadataImage) -> Iterator[PartitionFetch]:
        """Yield each connection's last fetch of each partition, except for topic ids that `image` lacks."""
        for connection_id, reader in self._readers.items():
            answer = self._waiting_fetches.get(connection_id)
            yield from reader.last_fetches(image.topic_names, is_waiting=answer is not None and not answer.done)

    def readers_of_deleted_topics(self, image: MetadataImage) -> Iterator[int]:
        """Yield the id, as in `cluster.connections`, of each open connection that has fetched a topic that is gone."""
        for reader in self._readers.values():
            if any(image.topic_names.get(label, label) not in image.topics for label, _ in reader.fetch_times):
                yield reader.connection

    def on_disconnect(self, connection_id: int) -> None:
        """Forget the client of a closed connection."""
        for table in (self.software, self.transactional_ids, self._readers, self._waiting_fetches):
            table.pop(connection_id, None)
