"""The coordinators of one broker, one for each partition of an internal topic that it leads.

The names of this folder: a machine decides and does no I/O (`GroupCoordinator`,
`TransactionCoordinator`, `ShareCoordinator`); a runner drives one machine on one
partition; a registry holds all runners of one topic. Counterpart: CoordinatorRuntime, and the
services above it. KIP-848, KIP-932.
"""

from collections.abc import Callable, Sequence

from minikafka.broker.partition import Partition
from minikafka.broker.services import BrokerServices
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, BrokerId, Offset, TopicPartition, java_hash
from minikafka.core.metadata.image import MetadataImage
lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorMachine, CoordinatorRunner


class CoordinatorRegistry[C: CoordinatorMachine]:
    """All coordinators of one internal topic on this broker, by partition.

    A coordinator is loaded when this broker becomes the leader of its partition, and unloaded
    when the broker stops leading. A subclass creates the coordinators.

    Args:
        topic: the internal topic.
        new_partition_count: how many partitions the topic will get, if it does not exist yet.
    """

    def __init__(self, services: BrokerServices, topic: str, new_partition_count: int) -> None:
        self.topic = topic
        self._services = services
        self._new_partition_count = new_partition_count
        self._partitions: dict[int, CoordinatorRunner[C]] = {}

    def _create_runner(self, partition: Partition, leader_epoch: int) -> CoordinatorRunner[C]:
        """Return a new runner for a partition that this broker leads."""
        raise NotImplementedError

    # --- lookup -----------------------------------------------------------------------------

    def partition_for(self, key: str, image: MetadataImage | None = None) -> int:
        """Return the partition of a key, whichever broker leads it."""
        topic = (image or self._services.metadata.image).topics.get(self.topic)
        count = self._new_partition_count if topic is None else len(topic.partitions)
        code = java_hash(key)
        # Java cannot negate its smallest int; Kafka uses 0 for it.
        return 0 if code == -(1 << 31) else abs(code) % count

    def coordinator_of(self, key: str, image: MetadataImage | None = None) -> BrokerId | None:
        """Return the broker that coordinates a key, or None if its partition has no leader."""
        image = image or self._services.metadata.image
        state = image.partition(TopicPartition(self.topic, self.partition_for(key, image)))
        if state is None or state.leader == NO_LEADER:
            return None
        return state.leader

    def runner_for(self, key: str) -> CoordinatorRunner[C]:
        """Return the runner of a key; raise KafkaError NOT_COORDINATOR if it is not here."""
        runner = self._partitions.get(self.partition_for(key))
        if runner is None:
            raise KafkaError(ErrorCode.NOT_COORDINATOR)
        return runner

    def runner_for_partition(self, index: int) -> CoordinatorRunner[C]:
        """Return the loaded runner of a partition.

        Raises:
            KafkaError: NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS.
        """
        runner = self._partitions.get(index)
        if runner is None:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        if runner.loading:
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        return runner

    def runner_loaded_up_to(self, index: int, end_offset: Offset) -> CoordinatorRunner[C] | None:
        """Return the runner of a partition if it treats all records below an offset as committed."""
        runner = self._partitions.get(index)
        if runner is None or runner.loading or runner.closed or runner.partition.log.high_watermark < end_offset:
            return None
        return runner

    def all_runners(self) -> Sequence[CoordinatorRunner[C]]:
        """Return all runners, ordered by partition."""
        return [runner for _, runner in sorted(self._partitions.items())]

    def run_write_operation[T](self, key: str, decide: Callable[[C, Moment], Decision[T]]) -> Deferred[T]:
        """Let the coordinator of a key decide; see `CoordinatorRunner.run_write_operation`."""
        return self.runner_for(key).run_write_operation(decide)

    # --- changes of role ---------------------------------------------------------------------

    def on_partition_role_change(self, partition: Partition) -> None:
        """Load or unload the coordinator of a partition whose role has changed."""
        topic, index = partition.topic_partition
        if topic != self.topic:
            return
        leader = partition.leader
        runner = self._partitions.get(index)
        if runner is not None and runner.closed and not partition.log.holes:
            del self._partitions[index]  # it could not read the log
            runner = None
        if runner is not None and (leader is None or leader.tenure is not runner.tenure):
            del self._partitions[index]
            runner.close()
            runner = None
        if leader is not None and runner is None:
            self._partitions[index] = self._create_runner(partition, leader.leader_epoch)
