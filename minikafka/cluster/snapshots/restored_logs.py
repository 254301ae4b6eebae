"""Continues the logs of a restored cluster for the clients that are still running.

A client remembers its offsets, its generation and its producer epoch, and no client handles all
of them going back. So a log that such a client uses does not end where it did in the snapshot.
Empty batches, as compaction leaves them, take the offsets of the undone records. Only the records
of the client's own group and transactional id stay.
"""

from collections.abc import Callable, Collection

from msgspec.structs import replace

from minikafka.broker.clients.connections import ClientConnection
from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.cluster.nodes.local_hosting import Disks
from minikafka.cluster.views.observe import ClusterView
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.records.group_records import OffsetCommitted, decode_record
from minikafka.core.log.damage.holes import placeholder_batches
from minikafka.core.log.directory import claim_directory_for_topic
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.saved_log import SavedStorage
from minikafka.core.log.storage import Storage
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage, PartitionImage
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.transactions.transaction_records import decode_transaction


class LogsAfterSnapshot:
    """The logs that one restore continues, for these groups and connected clients.

    Attributes:
        image: the metadata of the snapshot; `find_newest_replicas` adds the internal topics that the clients need.
        removed_commits: the commits of `groups_without_commits` that `extend_restored_logs` has left out.
    """

    def __init__(
        self,
        image: MetadataImage,
        groups: Collection[str],
        clients: Collection[ClientConnection],
        groups_without_commits: Collection[str] = (),
    ) -> None:
        self.image = image
        self.removed_commits: list[OffsetCommitted] = []
        self._groups_without_commits = groups_without_commits
        self._fetched = {fetch.partition for client in clients for fetch in client.last_fetches(image.topic_names)}
        ids = {client.transactional_id for client in clients if client.transactional_id is not None}
        owners = {OFFSETS_TOPIC: groups, TRANSACTIONS_TOPIC: ids}
        self._owners = {topic: names for topic, names in owners.items() if names}
        self._later: list[PartitionLog] = []

    def find_newest_replicas(
        self,
        view: ClusterView,
        stopped_brokers: Collection[Storage],
        disks: Disks,
        brokers: Collection[int],
        only_partitions: Collection[TopicPartition] | None = None,
    ) -> None:
        """Find the newest replica of each log, in the running brokers and in those that are down.

        Args:
            disks, brokers: those of the snapshot.
            only_partitions: the partitions that are restored; None for all.
        """
        for name in self._owners if view.image_if_known() is not None else ():
            self.image = _image_with_topic_created_after_snapshot(self.image, view.image(), name, brokers)
        topics = self.image.topics
        if only_partitions is None:
            only_partitions = [
                TopicPartition(name, number)
                for name, topic in topics.items()
                for number in range(len(topic.partitions))
            ]
        for partition in sorted(partition for partition in only_partitions if partition.topic in topics):
            may_have_ended = TRANSACTIONS_TOPIC in self._owners and _has_open_transaction(disks, partition)
            if partition in self._fetched or partition.topic in self._owners or may_have_ended:
                logs = [*view.logs_by_broker(*partition).values()]
                logs += [_open_stored_log(storage, self.image, partition) for storage in stopped_brokers]
                logs = [log for log in logs if log.topic_id == topics[partition.topic].topic_id]
                logs.sort(key=lambda log: (log.epochs.latest_epoch, log.log_end_offset))
                self._later += logs[-1:]

    def extend_restored_logs(self, storage_of: Callable[[int], Storage], image: MetadataImage) -> None:
        """Continue the logs on the disks that were put back, for the ISRs of this image."""
        for later in self._later:
            topic, number = partition = later.partition
            storages = map(storage_of, image.topics[topic].partitions[number].isr)
            replicas = [(storage, _open_stored_log(storage, image, partition)) for storage in storages]
            end = max((log.log_end_offset for _, log in replicas), default=0)
            for storage, log in replicas:
                if log.log_end_offset == end < later.log_end_offset:  # the others catch up
                    _extend_log_to_pre_restore_end_offset(log, later, self._keeps_batch)
                assert isinstance(storage, SavedStorage)
                storage.logs[log.name] = log.snapshot_state()

    def _keeps_batch(self, batch: Batch, log: PartitionLog) -> bool:
        topic = log.partition.topic
        if not _batch_survives_restore(batch, log, self._owners.get(topic, ())):
            return False
        if topic != OFFSETS_TOPIC or batch.is_control or not self._groups_without_commits:
            return True
        records = [decode_record(record.key, record.value) for record in decode_records(batch)]
        commits = [
            each
            for each in records
            if isinstance(each, OffsetCommitted) and each.group_id in self._groups_without_commits
        ]
        if len(commits) < len(records):
            return True
        if not batch.is_transactional or _is_committed(batch, self._later, log.partition):
            self.removed_commits += commits
        return False


def _is_committed(batch: Batch, logs: Collection[PartitionLog], partition: TopicPartition) -> bool:
    """Return True if the next marker of a transactional batch's producer is a commit."""
    markers = (
        decode_marker(each)
        for log in logs
        if log.partition == partition
        for each in log.batches()
        if each.is_control and each.producer_id == batch.producer_id and each.base_offset > batch.base_offset
    )
    marker = next(markers, None)
    return marker is not None and marker.committed


def append_later_batches(
    target: SavedStorage,
    source: SavedStorage,
    image: MetadataImage,
    partition: TopicPartition,
    start: int,
    groups: Collection[str],
) -> None:
    """Continue a stored log with the batches from `start` on in another. Of earlier ones, those of `groups` stay."""
    log = _open_stored_log(target, image, partition)
    owners = groups if partition.topic == OFFSETS_TOPIC else ()
    _extend_log_to_pre_restore_end_offset(
        log,
        _open_stored_log(source, image, partition),
        lambda batch, log: batch.base_offset >= start or _batch_survives_restore(batch, log, owners),
    )
    target.logs[log.name] = log.snapshot_state()


def _image_with_topic_created_after_snapshot(
    image: MetadataImage, later_image: MetadataImage, name: str, brokers: Collection[int]
) -> MetadataImage:
    """Return the image with a topic that was created later, if `brokers` has its replicas."""
    topic = later_image.topics.get(name)
    key = (TOPIC_RESOURCE, name)
    if topic is None or name in image.topics:
        return image
    placed = [partition.replicas for partition in topic.partitions]
    if any(broker not in brokers for replicas in placed for broker in replicas):
        return image
    partitions = tuple(PartitionImage(replicas[0], 0, 0, replicas, replicas) for replicas in placed)
    return replace(
        image,
        topics={**image.topics, name: replace(topic, partitions=partitions)},
        topic_names={**image.topic_names, topic.topic_id: name},
        configs={**image.configs, key: later_image.configs.get(key, {})},
    )


def _has_open_transaction(disks: Disks, partition: TopicPartition) -> bool:
    """Return True if the partition has an open transaction on these disks."""
    saved = (storage.logs.get(str(partition)) for storage in disks.storages.values())
    entries = (entry for log in saved if log for entry in log.opened.producers.entries.values())
    return any(entry.transaction_start is not None for entry in entries)


def _open_stored_log(storage: Storage, image: MetadataImage, partition: TopicPartition) -> PartitionLog:
    """Open a log of a broker that is down; it is empty if the broker has no such replica."""
    topic_id = image.topics[partition.topic].topic_id
    name = str(partition)
    claim_directory_for_topic(storage, name, topic_id)
    return PartitionLog(partition, topic_id, image.topic_config(partition.topic), storage, name=name)


def _extend_log_to_pre_restore_end_offset(
    log: PartitionLog, pre_restore_log: PartitionLog, keeps: Callable[[Batch, PartitionLog], bool]
) -> None:
    def append_placeholders_until(end: int) -> None:
        epoch = max(0, log.epochs.latest_epoch)
        log.append_as_follower([*placeholder_batches(log.log_end_offset, end, pre_restore_log.epochs, epoch)])

    for batch in pre_restore_log.batches():
        if batch.base_offset >= log.log_end_offset and keeps(batch, log):
            append_placeholders_until(batch.base_offset)
            log.append_as_follower([batch])
    append_placeholders_until(pre_restore_log.log_end_offset)
    log.flush()
    log.advance_high_watermark(log.log_end_offset)


def _batch_survives_restore(batch: Batch, log: PartitionLog, kept_owner_ids: Collection[str]) -> bool:
    if batch.is_control:
        # Its coordinator would not end the transaction a second time.
        producer = log.producers.entries.get(batch.producer_id)
        return producer is not None and producer.transaction_start is not None
    if not kept_owner_ids or not batch.record_count:
        return False
    is_group = log.partition.topic == OFFSETS_TOPIC
    decode = decode_record if is_group else decode_transaction
    field = "group_id" if is_group else "transactional_id"
    records = (decode(record.key, record.value) for record in decode_records(batch))
    return all(getattr(record, field, None) in kept_owner_ids for record in records)
