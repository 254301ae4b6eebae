"""Creates, moves, compacts and deletes topics."""

from collections.abc import Callable, Mapping, Sequence
from uuid import UUID

from minikafka.cluster.admin.configs import suggest_topic_configs
from minikafka.cluster.admin.controller import (
    TIMEOUT_S,
    explain_errors_from_lost_majority,
    in_process_admin_client,
    wait_for_metadata_change,
)
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.client.admin_client import default_replication_factor
from minikafka.cluster.views.observe import ClusterView, unknown_topic_error
from minikafka.cluster.waits.waits import Waits
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.keys import ConfigInput
from minikafka.faults import CreateTopic, DeleteTopic, Reassign, TopicChange

MOVE_TIMEOUT_S = 60.0


@with_argument_type_checks
class TopicAdmin:
    """The part of `AsyncCluster` that creates, moves, compacts and deletes topics.

    Args:
        has_default_factor: the user has set `default.replication.factor`.
    """

    def __init__(self, brokers: Brokers, waits: Waits, has_default_factor: bool) -> None:
        self._brokers = brokers
        self._view = brokers.view
        self._admin = in_process_admin_client(brokers.view)
        self._waits = waits
        self._has_default_factor = has_default_factor

    async def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Create a topic and wait until every partition has a leader.

        Args:
            name: name of the topic.
            partitions: number of partitions.
            replication_factor: replicas of each partition. The default is the cluster's
                `default.replication.factor` if it was given, else 3, or the number of brokers if
                that is less. (Kafka's own default is 1.) -1 takes the broker's default.
            config: topic configs by Kafka's names, for example {"cleanup.policy": "compact"}.

        Raises:
            KafkaError: TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS,
                INVALID_REPLICATION_FACTOR, INVALID_CONFIG; NOT_CONTROLLER or REQUEST_TIMED_OUT if
                most voters are down.
            TimeoutError: the topic was created, but a partition has no leader after 30 seconds.
        """
        self._notify_fault_callbacks(CreateTopic(name, partitions, replication_factor, dict(config or {}) or None))
        if replication_factor is None:
            replication_factor = -1 if self._has_default_factor else default_replication_factor(self._brokers.ids)
        with suggest_topic_configs(config or ()), explain_errors_from_lost_majority(self._view):
            topic_id = await self._admin.create_topic(name, partitions, replication_factor, config)
        assert topic_id is not None, "the newest version of the response has the id"
        is_ready = topic_ready_predicate(self._view, name, topic_id)
        await self._waits.wait_for_step(
            is_ready, f"the topic {name!r} lacks a leader, or has not reached all brokers", TIMEOUT_S
        )

    async def delete_topic(self, name: str) -> None:
        """Delete a topic and wait until all reachable brokers have applied the deletion.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_DELETION_DISABLED; NOT_CONTROLLER or
                REQUEST_TIMED_OUT if most voters are down.
            TimeoutError: a reachable broker did not apply the deletion within 30 seconds.
        """
        self._notify_fault_callbacks(DeleteTopic(name))
        view = self._view
        try:
            with explain_errors_from_lost_majority(view):
                await self._admin.delete_topic(name)
        except KafkaError as error:
            if error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise unknown_topic_error(name, view.image()) from None
            raise
        await wait_for_metadata_change(view, self._waits, lambda image: name not in image.topics)

    async def reassign(
        self, topic: str, partition: int, replicas: Sequence[int] | None, *, timeout: float = MOVE_TIMEOUT_S
    ) -> None:
        """Move a partition to other brokers and wait until the move is complete.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            replicas: ids of the brokers, the preferred leader first, for example [2, 3]. None
                cancels a move that is under way.
            timeout: seconds to wait.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT,
                NO_REASSIGNMENT_IN_PROGRESS.
            TimeoutError: the move did not finish in time. It continues in the background.
        """
        target = None if replicas is None else tuple(replicas)
        self._notify_fault_callbacks(Reassign(topic, partition, target))
        await self.reassign_without_notifying(topic, partition, target, timeout)

    async def reassign_without_notifying(
        self, topic: str, partition: int, replicas: tuple[int, ...] | None, timeout: float
    ) -> None:
        """Do the work of `reassign`, without publishing it."""
        with explain_errors_from_lost_majority(self._view):
            await in_process_admin_client(self._view).reassign(TopicPartition(topic, partition), replicas)
        await self._waits.wait_for_step(
            _reassignment_complete_predicate(self._view, topic, partition),
            f"the reassignment of {topic}-{partition} is not complete",
            timeout,
        )

    async def compact(self, topic: str) -> None:
        """Compact the logs of a topic now, on all brokers that are neither down nor paused.

        This ignores `min.cleanable.dirty.ratio` and includes the newest segment. Tombstones stay
        for `delete.retention.ms`. Records that are not committed yet stay unchanged.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; INVALID_CONFIG if the topic's
                `cleanup.policy` does not include `compact`.
            TimeoutError: an in-sync replica did not receive the current high watermark within 30
                seconds.
        """
        committed = self._view.isr_caught_up_predicate(topic)
        await self._waits.wait_for_step(
            committed, f"an in-sync replica of {topic!r} has not caught up", timeout=TIMEOUT_S
        )
        for node, partition in self._view.replicas_of_compacted_topic(topic):
            if node.node_id in self._view.nodes and not self._view.is_paused(node.node_id):
                await node.run_in_broker_context(node.broker.cleaner.compact(partition))

    def _notify_fault_callbacks(self, change: TopicChange) -> None:
        if self._brokers.is_started:
            self._brokers.hosting.notify_fault_callbacks(change)


def _reassignment_complete_predicate(view: ClusterView, topic: str, partition: int) -> Callable[[], bool]:
    """Return a predicate: True when the move is complete and the leader has applied it."""

    def is_complete() -> bool:
        newest = view.partition_image(topic, partition)
        leader = view.nodes.get(newest.leader)
        if newest.adding or newest.removing or leader is None:
            return False
        return leader.broker.image.partition(TopicPartition(topic, partition)) == newest

    return is_complete


def topic_ready_predicate(view: ClusterView, name: str, topic_id: UUID) -> Callable[[], bool]:
    """Return a predicate: True when connected brokers have the topic and its leaders lead."""

    def is_ready() -> bool:
        for image in view.metadata_of_reachable_brokers():
            topic = image.topics.get(name)
            if topic is None or topic.topic_id != topic_id:
                return False
        return all(_has_active_leader(view, name, number) for number in view.partitions(name))

    return is_ready


def _has_active_leader(view: ClusterView, topic: str, partition_index: int) -> bool:
    leader = view.leader(topic, partition_index)
    if leader is None or leader not in view.nodes:
        return False
    replica = view.nodes[leader].broker.replicas.partition(TopicPartition(topic, partition_index))
    return replica is not None and replica.leader is not None
