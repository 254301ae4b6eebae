"""Sends the requests of `group_view.py` to any Kafka cluster, from a thread other than that of its connections."""

from collections.abc import Coroutine, Sequence
from typing import Any, Protocol

from minikafka.cluster.client.admin_client import EARLIEST, LATEST
from minikafka.cluster.client.cluster_connections import RemoteCluster, RemoteTopic
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey

OFFSETS_TOPIC = "__consumer_offsets"


class Run(Protocol):
    """Runs a coroutine on the loop of the connections."""

    def __call__[T](self, request: Coroutine[Any, Any, T], /) -> T:
        """Return its result."""
        ...


class RemoteGroupSource:
    """A `GroupSource`.

    Args:
        skips_unavailable: leave out the offsets of a leader that does not respond, instead of raising its error.
    """

    def __init__(self, cluster: RemoteCluster, run: Run, *, skips_unavailable: bool) -> None:
        self._cluster = cluster
        self._run = run
        self._skips_unavailable = skips_unavailable

    def send_request(self, broker_id: int, key: ApiKey, shape: Shape, max_version: int | None = None) -> Any:
        """Return a broker's response, in the newest version up to `max_version` that both sides support."""
        return self._run(self._cluster.send_admin_request(broker_id, key, shape, max_version))

    def group_coordinator(self, group_id: str) -> int | None:
        """Return the broker that coordinates a group; None if the cluster has no groups yet.

        Raises:
            KafkaError: COORDINATOR_NOT_AVAILABLE.
        """
        is_unused = self._offsets_topic().error == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        try:
            return self.coordinator(group_id, is_transactional=False)
        except KafkaError as error:
            # Apache Kafka responds with this error while it creates the topic.
            if is_unused and error.code == ErrorCode.COORDINATOR_NOT_AVAILABLE:
                return None
            raise

    def _offsets_topic(self) -> RemoteTopic:
        return self._run(self._cluster.describe_topics([OFFSETS_TOPIC]))[OFFSETS_TOPIC]

    def coordinator(self, key: str, *, is_transactional: bool) -> int:
        """Return the coordinator of a group or a transactional id."""
        self._run(self._cluster.describe_topics([]))  # brokers may have stopped or started
        return self._run(self._cluster.admin.coordinator(key, is_transactional=is_transactional))

    def offset_ranges(self, topic: str) -> Sequence[tuple[int, int] | None]:
        """Return log start and high watermark of each partition; None without a leader."""
        try:
            known = self.topic(topic)
        except KafkaError as error:
            if error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                return ()
            raise
        starts = self._list_offsets(known, EARLIEST)
        ends = self._list_offsets(known, LATEST)
        return [
            (starts[number], ends[number]) if number in starts and number in ends else None
            for number in range(len(known.partitions))
        ]

    def _list_offsets(self, topic: RemoteTopic, timestamp: int, isolation: int | None = 0) -> dict[int, int]:
        """Return offsets by partition, without those of leaders that are unavailable."""
        offsets: dict[int, int] = {}
        for leader in sorted({partition.leader for partition in topic.partitions} - {NO_LEADER}):
            numbers = [partition.number for partition in topic.partitions if partition.leader == leader]
            try:
                offsets |= self._run(
                    self._cluster.admin.list_offsets_at(leader, topic.name, numbers, timestamp, isolation)
                )
            except (KafkaError, ConnectionLost) as error:
                if not (error.retriable and self._skips_unavailable):
                    raise
        return offsets

    def topic(self, name: str) -> RemoteTopic:
        """Return a topic; raise KafkaError if it does not exist."""
        return self._run(self._cluster.describe_topic(name))
