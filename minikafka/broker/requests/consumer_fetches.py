"""When the connections of consumers last fetched each partition."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from minikafka.core.base.ids import Offset, TopicId, TopicPartition

if TYPE_CHECKING:
    from minikafka.broker.reads.readings import Reading

RECENT_READERS_MAX = 100
"""The connections whose fetches a cluster keeps, even if they or their brokers have ended."""
NO_POSITION = -1
"""Takes the place of a fetch's time if the broker has refused its offset or its topic."""


class Delivery(NamedTuple):
    """The records of a partition that a connection has got in one of its last two fetches of it.

    Args:
        at_ms: the steady time of the response.
        first_offset, end_offset: the range of their batches.
        has_fetched_again: True if another fetch has followed. The Java client sends that one before it
            hands the records to the application.
    """

    at_ms: int
    first_offset: Offset
    end_offset: Offset
    has_fetched_again: bool = False


class PartitionFetch(NamedTuple):
    """The last fetch of a partition on one connection. Times are steady.

    Args:
        connection: the id in `cluster.connections`.
        at_ms: the time of the fetch, or `NO_POSITION`.
        reading_since_ms: the time of the connection's first fetch of any partition.
        is_waiting: True if the broker has not responded yet.
    """

    connection: int
    client_id: str
    partition: TopicPartition
    at_ms: int
    reading_since_ms: int
    is_waiting: bool
    delivery: Delivery | None


@dataclass(slots=True)
class Reader:
    """A connection that has fetched.

    Attributes:
        since_ms, last_ms: the steady times of its first and its last fetch.
        fetch_times, readings, deliveries: the keys are (topic name or id, index).
    """

    connection: int
    client_id: str
    since_ms: int
    last_ms: int = 0
    is_read_committed: bool = True
    fetch_times: dict[Any, int] = field(default_factory=dict)
    readings: dict[Any, Reading] = field(default_factory=dict)
    deliveries: dict[Any, Delivery] = field(default_factory=dict)

    def last_fetches(self, topic_names: Mapping[TopicId, str], *, is_waiting: bool = False) -> Iterator[PartitionFetch]:
        """Yield the last fetch of each partition, except for topic ids that have no name.

        Args:
            is_waiting: True if the connection's last fetch has no response yet.
        """
        for (topic, number), at_ms in self.fetch_times.items():
            name = topic if isinstance(topic, str) else topic_names.get(topic)
            if name is not None:
                partition = TopicPartition(name, number)
                is_part = is_waiting and at_ms == self.last_ms
                delivery = self.deliveries.get((topic, number))
                yield PartitionFetch(
                    self.connection, self.client_id, partition, at_ms, self.since_ms, is_part, delivery
                )


class FetchHistory:
    """What consumers have fetched from any broker of a cluster. It outlasts their connections.

    Attributes:
        recent_readers: the connections that began to fetch last.
    """

    def __init__(self) -> None:
        self.recent_readers: deque[Reader] = deque(maxlen=RECENT_READERS_MAX)
