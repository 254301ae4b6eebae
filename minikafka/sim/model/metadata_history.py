"""The committed metadata records of a run, with the state before and after each record.

Brokers apply many records at once, but rules about single changes need single steps. The first
broker that applies a record provides it from its metadata log. The model applies it to an image
of its own.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from minikafka.core.base.ids import NO_LEADER, BrokerId, Offset, TopicId
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.metadata_records import BrokerRegistered, MetadataRecord, PartitionChanged, decode_record
from minikafka.core.quorum.batches import committed_batches
from minikafka.sim.model.partition_model import ClusterModel


@dataclass(frozen=True)
class MetadataRecordEvent:
    """One committed metadata record.

    Attributes:
        before: the state before it.
        after: the state after it.
        after_batch: the state after the last record of its batch, which is one decision of the
            controller.
    """

    model: ClusterModel
    broker: BrokerId
    offset: Offset
    record: MetadataRecord
    before: MetadataImage
    after: MetadataImage
    after_batch: MetadataImage

    def partition_before_and_after(self) -> tuple[str, PartitionImage, PartitionImage] | None:
        """Return the name, old state and new state of the changed partition, or None."""
        if not isinstance(self.record, PartitionChanged):
            return None
        topic = self.before.topic_by_id(self.record.topic_id)
        changed = self.after.topic_by_id(self.record.topic_id)
        if topic is None or changed is None:
            return None
        number = self.record.partition
        name = f"{topic.name}-{number}"
        return name, topic.partitions[number], changed.partitions[number]


class MetadataHistory:
    """The committed metadata up to now.

    Attributes:
        image: the state after the last record; None before the first.
        after_batch: the state after each batch, by the batch's end offset.
        accepted: by topic id, partition and partition epoch: the partition's state and the
            cluster's state before the change to that epoch.
        registrations: by broker epoch: the epoch of the previous registration or None, and the
            state after the new registration.
    """

    def __init__(self) -> None:
        self.image: MetadataImage | None = None
        self.after_batch: dict[Offset, MetadataImage] = {}
        self.accepted: dict[tuple[TopicId, int, int], tuple[PartitionImage, MetadataImage]] = {}
        self.registrations: dict[int, tuple[int | None, MetadataImage]] = {}

    def replay_new_records(
        self, model: ClusterModel, broker: BrokerId, log: PartitionLog, image: MetadataImage
    ) -> Iterator[MetadataRecordEvent]:
        """Yield the records that `broker` is the first to apply, up to its new `image`."""
        if self.image is None:
            self.image = MetadataImage.empty(image.static_config)
        for batch in committed_batches(log, self.image.offset, image.offset):
            records = [decode_record(payload) for payload in batch.payloads]
            steps = [self.image]
            for offset, record in enumerate(records, batch.base_offset):
                after, _ = steps[-1].apply((record,), offset + 1)
                steps.append(after)
            self.image, _ = steps[-1].apply((), batch.next_offset, batch.epoch)
            self.after_batch[batch.next_offset] = self.image
            for index, record in enumerate(records):
                recorded = MetadataRecordEvent(
                    model, broker, batch.base_offset + index, record, steps[index], steps[index + 1], self.image
                )
                self._index_registration_or_partition_change(recorded)
                yield recorded

    def _index_registration_or_partition_change(self, metadata_event: MetadataRecordEvent) -> None:
        record = metadata_event.record
        if isinstance(record, BrokerRegistered) and record.broker_epoch not in self.registrations:
            former = metadata_event.before.brokers.get(record.broker_id)
            epoch = None if former is None else former.broker_epoch
            self.registrations[record.broker_epoch] = (epoch, metadata_event.after)
        change = metadata_event.partition_before_and_after()
        if change is not None and isinstance(metadata_event.record, PartitionChanged):
            key = (
                metadata_event.record.topic_id,
                metadata_event.record.partition,
                metadata_event.record.partition_epoch,
            )
            self.accepted[key] = (change[1], metadata_event.before)


def record_unclean_election(metadata_event: MetadataRecordEvent) -> None:
    """Store an unclean election, after which another history of the partition is valid.

    The model uses the record itself, because the next election may come before any broker has
    applied this one. The function also stores a smaller number of replicas: fewer failures can
    then lose a record.

    Kafka keeps a removed replica in the ELR, although that replica deletes its log. If another
    reassignment adds it again, its election counts as unclean.
    """
    record = metadata_event.record
    change = metadata_event.partition_before_and_after()
    if change is None or not isinstance(record, PartitionChanged):
        return
    expected = metadata_event.model.find_partition(record.topic_id, record.partition)
    topic = metadata_event.before.topic_by_id(record.topic_id)
    if expected is None or topic is None:
        return
    _, old, new = change
    if len(new.replicas) < len(old.replicas):
        expected.cap_min_isr(len(new.replicas))
    chosen = (*old.isr, *old.elr, NO_LEADER)
    allowed = metadata_event.after.topic_config(topic.name).unclean_leader_election_enable
    is_emptied = new.leader in expected.emptied_elr and new.isr == (new.leader,)
    expected.emptied_elr = tuple(
        broker for broker in new.elr if broker in expected.emptied_elr or broker not in new.replicas
    )
    if is_emptied or (allowed and new.leader not in chosen and new.recovering):
        expected.unclean_count += 1
        expected.unclean_epoch = expected.generation = new.leader_epoch
