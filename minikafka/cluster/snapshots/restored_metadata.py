"""The metadata with which the brokers of a restored cluster start.

It equals the metadata of the cluster snapshot, but no epoch or id that clients remember
decreases. Each offset of the metadata log gives out at most one leader epoch for a partition,
one broker epoch and one block of producer ids. The metadata starts at an offset that the log
has not reached yet, so numbers that are derived from this offset are greater than all earlier
ones.

Kafka's clients ignore metadata with an older leader epoch (KIP-320), and a producer id must never
belong to two producers.
"""

import uuid
from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from minikafka.core.base.ids import METADATA_PARTITION, BrokerId, Offset
from minikafka.core.log.clean_shutdown import read_clean_shutdown, write_clean_shutdown
from minikafka.core.log.storage import Storage
from minikafka.core.metadata.controller import PRODUCER_ID_BLOCK_COUNT
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import PartitionImage, TopicImage
from minikafka.core.metadata.leadership import partition_changes_on_fence
from minikafka.core.metadata.metadata_records import BrokerFenced, encode_record
from minikafka.core.metadata.snapshot import image_records
from minikafka.core.quorum.control import kraft_version_record, voters_record
from minikafka.core.quorum.snapshots import SnapshotId, SnapshotStore, encode_snapshot
from minikafka.core.quorum.state_store import ElectionState, QuorumStateStore
from minikafka.core.quorum.voters import VoterSet
from minikafka.core.records.record_parser import DecodedRecord

_DIRECTORY = str(METADATA_PARTITION)


def fence_all_except(image: MetadataImage, running: Iterable[BrokerId]) -> MetadataImage:
    """Return the image after the controller has fenced all brokers but the running ones.

    Other replicas lead their partitions then, as after the end of the brokers' sessions.
    """
    alive = set(running)
    for broker_id, broker in sorted(image.brokers.items()):
        if broker_id not in alive and not broker.fenced:
            fenced = BrokerFenced(broker_id, broker.broker_epoch)
            image, _ = image.apply([*partition_changes_on_fence(image, broker_id), fenced], image.offset)
    return image


def bump_epochs(image: MetadataImage, offset: Offset, incarnations: Mapping[BrokerId, uuid.UUID]) -> MetadataImage:
    """Return the image at a later offset, with higher epochs and producer ids.

    Args:
        offset: beyond the end of every metadata log of the cluster, by more than the number of
            brokers.
        incarnations: the ids of the processes that continue the registrations of the running
            brokers. They keep their places in the ISRs.
    """
    brokers = dict(image.brokers)
    for number, (broker_id, incarnation_id) in enumerate(sorted(incarnations.items()), 1):
        brokers[broker_id] = replace(
            brokers[broker_id],
            broker_epoch=offset - number,
            incarnation_id=incarnation_id,
            in_controlled_shutdown=False,
        )
    topics = {
        name: TopicImage(
            name, topic.topic_id, tuple(_with_epochs_set_to_offset(partition, offset) for partition in topic.partitions)
        )
        for name, topic in image.topics.items()
    }
    return replace(
        image, offset=offset, brokers=brokers, topics=topics, next_producer_id=PRODUCER_ID_BLOCK_COUNT * offset
    )


def _with_epochs_set_to_offset(partition: PartitionImage, offset: Offset) -> PartitionImage:
    return replace(partition, leader_epoch=offset, partition_epoch=offset)


def encode_metadata_snapshot(image: MetadataImage, epoch: int, voters: VoterSet, timestamp_ms: int) -> bytes:
    """Return the image as a snapshot of the metadata log (KIP-630)."""
    control: list[DecodedRecord] = []
    if not voters.is_static:
        control = [kraft_version_record(1, timestamp_ms), voters_record(voters, timestamp_ms)]
    payloads = [encode_record(record) for record in image_records(image)]
    return encode_snapshot(payloads, SnapshotId(image.offset, epoch), timestamp_ms, control)


def store_metadata(storage: Storage, end_offset: Offset, epoch: int, checkpoint: bytes) -> None:
    """Replace the metadata log of a broker that is down by a checkpoint."""
    for name in storage.list(f"{_DIRECTORY}/"):
        storage.delete(name)
    SnapshotStore(storage, _DIRECTORY).write(SnapshotId(end_offset, epoch), checkpoint)
    QuorumStateStore(storage, _DIRECTORY).write(ElectionState(epoch))
    # A broker refuses to start if its metadata log differs from the record of its clean shutdown.
    if (shutdown := read_clean_shutdown(storage)) is not None:
        logs = {name: extent for name, extent in shutdown.logs.items() if name != _DIRECTORY}
        write_clean_shutdown(storage, shutdown.broker_epoch, logs)
