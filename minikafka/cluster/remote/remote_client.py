"""The single requests of `Client`, sent to any Kafka cluster over TCP."""

from __future__ import annotations

from typing import Any

from minikafka.cluster.client.single_requests import Client
from minikafka.cluster.fetched_records import Isolation, whole_batches
from minikafka.cluster.observe import ClusterView
from minikafka.cluster.partition_state import Record
from minikafka.cluster.remote.remote_cluster import RemoteCluster
from minikafka.core.base.clock import Clock
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.message_fields import changed
from minikafka.core.wire.versions import ApiKey

__all__ = ["RemoteClient"]

_EARLIEST, _LATEST = -2, -1


class RemoteClient(Client):
    """A `Client` of a cluster outside of this process."""

    def __init__(self, cluster: RemoteCluster, clock: Clock) -> None:
        super().__init__(ClusterView({}), clock)
        self._cluster = cluster

    async def _send(self, broker_id: int, key: ApiKey, version: int, request: Any) -> Any:
        """Send a request over TCP.

        Raises:
            KafkaError: LEADER_NOT_AVAILABLE if there is no such broker.
            ConnectionLost: the broker does not answer.
        """
        connection = await self._cluster.connection(broker_id)
        if key is ApiKey.PRODUCE and request.acks == 0:
            await connection.send_only(key, version, request)
            return None
        answer = await connection.request(key, version, request)
        return _with_batches(answer) if key is ApiKey.FETCH else answer

    async def read(self, topic: str, partition: int, isolation: Isolation) -> list[Record]:
        """Return all committed records of a partition."""
        first = await self.list_offsets(topic, partition, _EARLIEST)
        end = await self.list_offsets(topic, partition, _LATEST, isolation=isolation)
        found: list[Record] = []
        position = first.offset
        while position < end.offset:
            fetched = await self.fetch(topic, partition, position, isolation=isolation)
            found += [record for record in fetched.records if record.offset < end.offset]
            position = fetched.next_offset
        return found

    def _any_broker(self) -> int:
        return min(self._cluster.brokers, default=-1)

    async def _partition_count(self, topic: str) -> int:
        return len((await self._cluster.topic(topic)).partitions)

    async def _leader(self, topic: str, partition: int) -> int:
        partitions = (await self._cluster.topic(topic)).partitions
        if partition not in range(len(partitions)):
            raise KafkaError(
                ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
                f"there is no partition {topic}-{partition}",
            )
        return partitions[partition].leader


def _with_batches(answer: FetchResponse) -> FetchResponse:
    """Return a response with the batches parsed, as a response in this process has them."""
    return changed(
        answer,
        topics=[
            changed(
                topic,
                partitions=[
                    changed(each, batches=whole_batches(each.records))
                    for each in topic.partitions
                ],
            )
            for topic in answer.topics
        ],
    )
