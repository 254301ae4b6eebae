"""The methods of a cluster that read its state without a request."""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.cluster.brokers import Brokers
from minikafka.core.base.arguments import checks_arguments

if TYPE_CHECKING:
    from minikafka.cluster.fetched_records import Isolation
    from minikafka.cluster.overview import Overview
    from minikafka.cluster.partition_state import MaybeNone, PartitionState, Record
    from minikafka.core.base.steps import Steps

__all__ = ["ClusterReader"]


@checks_arguments
class ClusterReader:
    """The part of `AsyncCluster` that reads its state."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._view = brokers.view

    def leader(self, topic: str, partition: int) -> int | MaybeNone:
        """Return the id of the partition's leader, or None if it has no leader.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        return self._view.leader(topic, partition)

    def controller(self) -> int | MaybeNone:
        """Return the id of the controller, or None if there is none."""
        return self._view.controller()

    def isr(self, topic: str, partition: int) -> frozenset[int]:
        """Return the ids of the in-sync replicas, as the controller recorded them.

        A crashed broker stays among them until the controller removes it.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        return self._view.isr(topic, partition)

    def describe(self, topic: str, partition: int) -> PartitionState:
        """Return leader, epochs, replicas and ISR of a partition, and each replica's offsets.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        return self._view.describe(topic, partition)

    def records(
        self,
        topic: str,
        partition: int | None = None,
        *,
        isolation: Isolation = "read_committed",
    ) -> list[Record]:
        """Return the committed records of a topic, ordered by partition and offset.

        These are the records that a consumer gets from the beginning of the log.

        Args:
            topic: name of the topic.
            partition: number of the only partition to read; the default is all partitions.
            isolation: "read_committed" leaves out aborted and open transactions;
                "read_uncommitted" includes them.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE if a partition has no
                running leader.
        """
        return self._view.records(topic, partition, isolation=isolation)

    def log_bytes(self, broker_id: int, topic: str, partition: int) -> bytes:
        """Return all bytes of one replica's log, for example to compare replicas.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if the broker is not running; REPLICA_NOT_AVAILABLE if
                it has no replica of the partition.
        """
        return self._view.log_bytes(broker_id, topic, partition)

    def overview(self) -> Overview:
        """Return the current state of all brokers, topics, partitions and replicas."""
        from minikafka.cluster.overview import overview

        return overview(self._view, self._brokers.cluster_id, self._brokers.ids, self._now_ms)

    def overview_steps(self) -> Steps[Overview]:
        """Return `overview` as short steps."""
        from minikafka.cluster.overview import overview_steps

        return overview_steps(
            self._view, self._brokers.cluster_id, self._brokers.ids, self._now_ms
        )

    def overview_without_topics(self) -> Overview:
        """Return `overview` with the brokers only."""
        from minikafka.cluster.overview import overview

        return overview(
            self._view,
            self._brokers.cluster_id,
            self._brokers.ids,
            self._now_ms,
            with_topics=False,
        )

    @property
    def _now_ms(self) -> int:
        return self._brokers.hosting.clock.wall_ms() if self._brokers.is_started else 0

    def status(self) -> str:
        """Return the cluster's state as text, a line for each broker and partition."""
        return self._view.status()
