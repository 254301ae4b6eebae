"""Reads the metadata and the replicas of a running cluster without a request.

`ClusterView` reads the memory of the brokers in this process in one turn of the event loop, and
changes nothing. Kafka counterpart: none; its tests read the brokers' ReplicaManager.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from minikafka.broker.partition import Partition
from minikafka.cluster.nodes.node import Node
from minikafka.cluster.views.known_commits import KnownCommits, LogOutline
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.image import MetadataImage, PartitionImage
from minikafka.core.quorum.voters import Voter, VoterSet
lazy from minikafka.cluster.views.partition_state import MaybeNone


def unknown_topic_error(topic: str, image: MetadataImage) -> KafkaError:
    """Return the error for a topic that does not exist."""
    text = f"there is no topic {topic!r}{_topic_name_hint(topic, image)}"
    return KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)


def _unknown_partition_error(topic: str, partition: int, image: MetadataImage) -> KafkaError:
    topic_image = image.topics.get(topic)
    if topic_image is None:
        hint = _topic_name_hint(topic, image)
    else:
        hint = f": the last partition is {topic}-{len(topic_image.partitions) - 1}"
    text = f"there is no partition {topic}-{partition}{hint}"
    return KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)


def _topic_name_hint(topic: str, image: MetadataImage) -> str:
    """Name the topic that differs only in letter case or spaces.

    Waits call this again and again, so it does not look for the most similar name.
    """
    meant = topic.strip().lower()
    near = next((name for name in image.topics if name.lower() == meant), None)
    return "" if near is None else f"; did you mean the topic {near!r}?"


class ClusterView:
    """Read-only view of the brokers in this process.

    Args:
        nodes: the running brokers by id. This is the cluster's own table, so it is current.
        are_connected: returns False for two brokers if a cut or a pause separates them.
        has_lost_disk: returns True for a voter whose disk was replaced.
    """

    def __init__(
        self,
        nodes: Mapping[int, Node],
        are_connected: Callable[[int, int], bool] = lambda a, b: True,
        has_lost_disk: Callable[[Voter], bool] = lambda voter: False,
    ) -> None:
        self.nodes = nodes
        self.has_lost_disk = has_lost_disk
        self.commits = KnownCommits(nodes)
        self._are_connected = are_connected

    def node(self, broker: int) -> Node:
        """Return the node of a running broker, or raise BROKER_NOT_AVAILABLE."""
        if broker not in self.nodes:
            raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, f"broker {broker} is not running")
        return self.nodes[broker]

    def running_brokers(self) -> list[int]:
        """Return the ids of the running nodes, without the dedicated controllers."""
        nodes = sorted(self.nodes.items())
        return [broker for broker, node in nodes if node.config.broker_registration_enable]

    def is_paused(self, broker: int) -> bool:
        """Return True if a running broker is frozen, or in a simulation its host."""
        return self.nodes[broker].paused or not self._are_connected(broker, broker)

    def any_broker(self) -> int:
        """Return a running broker, if possible one that is neither paused nor cut off.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if no broker is running.
        """
        brokers = self.running_brokers()
        if not brokers:
            raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, "no broker is running")
        return max(brokers, key=lambda broker: len(self.brokers_reachable_from(broker)))

    def image(self) -> MetadataImage:
        """Return the newest metadata that a broker has applied, even if that broker has failed since.

        Every query about topics, records, groups or ACLs begins here, so none of them can take the empty
        metadata of a restarted broker for a cluster without topics.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if the metadata is unknown.
        """
        image = self.image_if_known()
        if image is None:
            raise KafkaError(ErrorCode.BROKER_NOT_AVAILABLE, self.why_metadata_is_unknown())
        return image

    def image_if_known(self) -> MetadataImage | None:
        """Return `image`, or None in place of its error. The caller must not show None as an empty cluster."""
        if not self.nodes:
            return None
        images = [self.nodes[broker].broker.image for broker in sorted(self.nodes)]
        newest = max(images, key=lambda image: image.offset)
        known = self.commits.newest_image()
        if known is None or known.offset <= newest.offset:
            return newest if newest.offset >= 0 or self._has_confirmed_metadata() else None
        # Until a controller confirms it, the metadata may be lost with the disks.
        return known if self._has_confirmed_metadata() else None

    def _has_confirmed_metadata(self) -> bool:
        """Return False if all running brokers wait for a controller, without which they apply no metadata."""
        return any(node.broker.is_controller or node.broker.lifecycle.is_unfenced for node in self.nodes.values())

    def why_metadata_is_unknown(self) -> str:
        """Return the reason for which `image_if_known` has returned None."""
        if not self.nodes:
            return "no broker is running"
        return (
            "no running broker has loaded the current metadata yet; "
            "make sure that a majority of the voters is running, and try again"
        )

    def is_current(self, topic: str, partition: int, state: PartitionImage) -> bool:
        """Return True if the newest metadata has this state of a partition."""
        image = self.image_if_known()
        return image is not None and image.partition(TopicPartition(topic, partition)) == state

    def partition_image(self, topic: str, partition: int) -> PartitionImage:
        """Return a partition's entry in the newest metadata.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        image = self.image()
        state = image.partition(TopicPartition(topic, partition))
        if state is None:
            raise _unknown_partition_error(topic, partition, image)
        return state

    def partitions(self, topic: str) -> list[int]:
        """Return the partition numbers of a topic in ascending order.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        image = self.image()
        topic_image = image.topics.get(topic)
        if topic_image is None:
            raise unknown_topic_error(topic, image)
        return list(range(len(topic_image.partitions)))

    def leader(self, topic: str, partition: int) -> int | MaybeNone:
        """Return the id of the partition's leader, or None if it has no leader.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        leader = self.partition_image(topic, partition).leader
        return None if leader == NO_LEADER else leader

    def isr(self, topic: str, partition: int) -> frozenset[int]:
        """Return the ids of the in-sync replicas, as the controller recorded them.

        A crashed broker stays among them until the controller removes it.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; BROKER_NOT_AVAILABLE if no broker is running.
        """
        return frozenset(self.partition_image(topic, partition).isr)

    def logs_by_broker(self, topic: str, partition: int) -> dict[int, PartitionLog]:
        """Return the logs of a partition by id of the broker, for running brokers."""
        logs = {}
        for broker in sorted(self.nodes):
            log = self._replica_log(broker, topic, partition)
            if log is not None:
                logs[broker] = log
        return logs

    def isr_caught_up_predicate(self, topic: str) -> Callable[[], bool]:
        """Return a predicate: True when the ISRs have reached the current high watermarks."""
        watermarks = {
            partition: max(self._isr_watermarks(topic, partition), default=0) for partition in self.partitions(topic)
        }

        def isr_has_caught_up() -> bool:
            return all(
                reached >= watermark
                for partition, watermark in watermarks.items()
                for reached in self._isr_watermarks(topic, partition)
            )

        return isr_has_caught_up

    def _isr_watermarks(self, topic: str, partition: int) -> list[Offset]:
        """Return the high watermarks of the running in-sync replicas."""
        isr = self.isr(topic, partition)
        return [log.high_watermark for broker, log in self.logs_by_broker(topic, partition).items() if broker in isr]

    def replicas_of_compacted_topic(self, topic: str) -> Iterator[tuple[Node, Partition]]:
        """Yield the running replicas of a topic; raise KafkaError if it is not compacted."""
        partitions = self.partitions(topic)
        if not self.image().topic_config(topic).has_compact_policy:
            message = f"topic {topic!r} is not compacted: set cleanup.policy=compact"
            raise KafkaError(ErrorCode.INVALID_CONFIG, message)
        for _, node in sorted(self.nodes.items()):
            for partition in partitions:
                name = TopicPartition(topic, partition)
                replica = node.broker.replicas.partition(name)
                if replica is not None:
                    yield node, replica

    def log_bytes(self, broker_id: int, topic: str, partition: int) -> bytes:
        """Return all bytes of one replica's log, for example to compare replicas.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if the broker is not running; REPLICA_NOT_AVAILABLE if
                it has no replica of the partition.
        """
        self.node(broker_id)
        log = self._replica_log(broker_id, topic, partition)
        if log is None:
            raise KafkaError(
                ErrorCode.REPLICA_NOT_AVAILABLE, f"broker {broker_id} has no replica of {topic}-{partition}"
            )
        return log.concatenated_batch_bytes()

    def controller(self) -> int | MaybeNone:
        """Return the id of the controller, or None if there is none.

        A controller that is cut off may not know yet that it has been replaced. The method then returns its successor.
        """
        quorums = {broker: node.broker.quorum for broker, node in sorted(self.nodes.items())}
        active = [broker for broker, quorum in quorums.items() if quorum.controller is not None]
        return max(active, key=lambda broker: quorums[broker].machine.epoch, default=None)

    def brokers_reachable_from(self, broker: int) -> list[int]:
        """Return the running brokers that can exchange data with `broker`, itself included."""
        return [other for other in sorted(self.nodes) if self._are_connected(broker, other)]

    def metadata_of_reachable_brokers(self) -> list[MetadataImage]:
        """Return the metadata of each broker that the controller reaches.

        If there is no controller, or it is paused, all running brokers count.
        """
        controller = self.controller()
        brokers = [] if controller is None else self.brokers_reachable_from(controller)
        return [self.nodes[broker].broker.image for broker in brokers or sorted(self.nodes)]

    def voter_set(self) -> VoterSet | None:
        """Return the voters of the metadata quorum, or None if no broker is running.

        The broker with the newest metadata counts.
        """
        machines = [self.nodes[broker].broker.quorum.machine for broker in sorted(self.nodes)]
        newest = max(machines, key=lambda machine: machine.high_watermark, default=None)
        return None if newest is None else newest.voter_set

    def _replica_log(self, broker_id: int, topic: str, partition: int) -> PartitionLog | None:
        replica = self.nodes[broker_id].broker.replicas.partition((topic, partition))
        return None if replica is None else replica.log

    def leader_log(self, topic: str, partition: int) -> PartitionLog | None:
        """Return the log of the partition's leader, or None if no running leader has opened it.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
        """
        image = self.image()
        state = image.partition(TopicPartition(topic, partition)) or self.partition_image(topic, partition)
        node = self.nodes.get(state.leader)
        replica = None if node is None else node.broker.replicas.partition((topic, partition))
        # A leader that is behind may still have a deleted topic of this name.
        if replica is None or replica.is_doubtful or replica.topic_id != image.topics[topic].topic_id:
            return None
        return replica.log

    def leader_awaits_replica(self, topic: str, partition: int) -> bool:
        """Return True if a running leader has not applied the creation of its replica yet."""
        node = self.nodes.get(self.partition_image(topic, partition).leader)
        if node is None or not node.broker.lifecycle.is_unfenced:
            return False
        applied = node.broker.image.topic_by_id(self.image().topics[topic].topic_id)
        if applied is None or partition >= len(applied.partitions):
            return True
        return node.node_id not in applied.partitions[partition].replicas

    def leader_awaits_election(self, topic: str, partition: int) -> bool:
        """Return True if a leader that the controller reaches has not applied its own election yet."""
        state = self.partition_image(topic, partition)
        node = self.nodes.get(state.leader)
        applied = None if node is None else node.broker.image.partition(TopicPartition(topic, partition))
        if applied is None or applied.leader_epoch >= state.leader_epoch or self.is_paused(state.leader):
            return False
        controller = self.controller()
        return controller is not None and state.leader in self.brokers_reachable_from(controller)

    def committed_end(self, log: LogOutline) -> Offset:
        """Return the end of the committed records in a replica's log.

        The high watermark of a new leader can be below that of the previous one (KIP-207).
        """
        return log.log_end_offset if log.high_watermark == log.log_end_offset else self.commits.committed_end(log)

    def is_replication_stalled(self, topic: str, partition: int) -> bool:
        """Return True if a fault keeps the partition's leader from committing more records."""
        state = self.partition_image(topic, partition)
        if state.leader not in self.nodes or not {*self.brokers_reachable_from(state.leader)} >= {*state.isr}:
            return True
        min_isr = self.image().topic_config(topic).min_insync_replicas
        return len(state.isr) < min(min_isr, len(state.replicas))
