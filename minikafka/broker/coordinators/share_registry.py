"""The share coordinators of a broker, one for each partition of `__share_group_state`.

Counterpart: ShareCoordinatorService. KIP-932.
"""

from typing import override

from minikafka.broker.coordinators.coordinator_registry import CoordinatorRegistry
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.ids import TopicId, TopicPartition
from minikafka.core.metadata.image import MetadataDelta, MetadataImage
lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner, RecordFormat
lazy from minikafka.core.shares.share_coordinator import ShareCoordinator
lazy from minikafka.core.shares.share_state_records import decode_share_record, encode_share_record

SHARE_STATE_TOPIC = "__share_group_state"


class ShareCoordinatorRegistry(CoordinatorRegistry["ShareCoordinator"]):
    """All share coordinators of one broker, by partition; a key is the text of a `ShareKey`."""

    def __init__(self, services: BrokerServices, replicas: ReplicaManager) -> None:
        count = services.config.get_int("share.coordinator.state.topic.num.partitions")
        super().__init__(services, SHARE_STATE_TOPIC, count)
        self._replicas = replicas
        self._updates = services.config.get_int("share.coordinator.snapshot.update.records.per.snapshot")

    @override
    def _create_runner(self, partition: Partition, leader_epoch: int) -> CoordinatorRunner[ShareCoordinator]:
        services = self._services
        return CoordinatorRunner(
            partition,
            ShareCoordinator(self._updates, self._partition_exists),
            RecordFormat(encode_share_record, decode_share_record),
            self._replicas,
            commit_timeout_ms=services.config.get_int("share.coordinator.write.timeout.ms"),
        )

    def _partition_exists(self, topic_id: TopicId, partition: int) -> bool:
        image = self._services.metadata.image
        name = image.topic_names.get(topic_id)
        return name is not None and image.partition(TopicPartition(name, partition)) is not None

    def on_metadata_update(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Delete the share state of topics that were deleted."""
        removed = [topic_id for _, topic_id in delta.topics_removed]
        for runner in self.all_runners():
            if removed and not runner.loading:
                runner.run_write_operation(lambda coordinator, now: coordinator.on_topics_removed(removed))
