"""The metadata and the disks with which the brokers of a cluster with imported topics start.

The metadata is a snapshot in which the brokers are registered and lead the partitions. Each broker
finds the logs of its replicas on its disk, as after a restart.
"""

import random
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import cast
from uuid import UUID

from msgspec.structs import replace

from minikafka.broker.apis.auto_topics import build_creatable_topic
from minikafka.cluster.importing.partition_directories import PartitionDirectory
from minikafka.cluster.importing.stored_topics import StoredTopic, stored_topics
from minikafka.core.base.ids import BrokerId, LeaderEpoch, ProducerId, TopicId, TopicPartition
from minikafka.core.config.values import TOPIC_KEYS, BrokerConfig
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.saved_log import SavedStorage
from minikafka.core.log.storage import MemoryStorage
from minikafka.core.metadata.controller import PRODUCER_ID_BLOCK_COUNT
from minikafka.core.metadata.image import TOPIC_RESOURCE, MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, PartitionImage, TopicImage
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.metadata.placement import place_replicas

_INTERNAL_COUNT = 50
"""Kafka's number of partitions of its internal topics. It determines the coordinator of a group."""

_NO_RETENTION = {"retention.ms": "-1", "retention.bytes": "-1"}
_LEFT_OUT = ("local.retention.", "remote.", "leader.replication.", "follower.replication.")
"""Configs of tiered storage, and of replicas that the new cluster does not have."""
_MIN_ISR = "min.insync.replicas"


def describe_imported_topics(
    directories: Collection[PartitionDirectory],
    config: BrokerConfig,
    replication_factor: int,
    new_id: Callable[[], UUID],
) -> dict[str, StoredTopic]:
    """Return the topics that the partitions belong to, by name."""
    described: dict[str, StoredTopic] = {}
    for log_directory in dict.fromkeys(directory.path.absolute().parent for directory in directories):
        described |= stored_topics(log_directory) or {}
    topics: dict[str, StoredTopic] = {}
    for name in sorted({directory.partition.topic for directory in directories}):
        partitions = [directory for directory in directories if directory.partition.topic == name]
        topic_id = next((directory.topic_id for directory in partitions if directory.topic_id), None)
        known = described.get(name)
        if known is None or topic_id not in (None, known.topic_id):
            known = _infer_topic(name, topic_id or new_id(), partitions, config)
        known.configs = _importable_configs(known.configs, replication_factor)
        topics[name] = known
    return topics


def _infer_topic(
    name: str, topic_id: TopicId, partitions: Iterable[PartitionDirectory], config: BrokerConfig
) -> StoredTopic:
    numbers = {directory.partition.partition for directory in partitions}
    count = max(numbers) + 1
    if not is_internal_topic(name):
        return StoredTopic(topic_id, count)
    if len(numbers) < count:
        count = max(count, _INTERNAL_COUNT)
    configs = cast("list[dict[str, str]]", build_creatable_topic(name, config, 1)["configs"])
    return StoredTopic(topic_id, count, {entry["name"]: entry["value"] for entry in configs})


def _importable_configs(configs: dict[str, str], replication_factor: int) -> dict[str, str]:
    kept = {name: value for name, value in configs.items() if name in TOPIC_KEYS and not name.startswith(_LEFT_OUT)}
    kept |= _NO_RETENTION
    if int(kept.get(_MIN_ISR, "0")) > replication_factor:
        kept[_MIN_ISR] = str(replication_factor)
    return kept


_UNSEEN_PRODUCER_IDS = 1_000_000
"""Ids beyond those in the logs that Kafka may have given to producers whose records are gone."""


def build_imported_metadata_image(
    config: BrokerConfig,
    brokers: Mapping[BrokerId, BrokerImage],
    topics: Mapping[str, StoredTopic],
    logs: Mapping[TopicPartition, PartitionLog],
    replication_factor: int,
    generator: random.Random,
) -> MetadataImage:
    """Return the metadata of the imported topics. A partition without a log is empty."""
    images: dict[str, TopicImage] = {}
    for name, topic in topics.items():
        placed = place_replicas(brokers.values(), topic.partition_count, replication_factor, generator)
        partitions = [
            _partition_image_with_full_isr(replicas, logs.get(TopicPartition(name, number)))
            for number, replicas in enumerate(placed)
        ]
        images[name] = TopicImage(name, topic.topic_id, tuple(partitions))
    return replace(
        MetadataImage.empty(config),
        brokers=brokers,
        topics=images,
        topic_names={topic.topic_id: name for name, topic in topics.items()},
        configs={(TOPIC_RESOURCE, name): topic.configs for name, topic in topics.items() if topic.configs},
        next_producer_id=_next_producer_id(logs.values()),
    )


def _partition_image_with_full_isr(replicas: tuple[BrokerId, ...], log: PartitionLog | None) -> PartitionImage:
    """Return a partition whose replicas are in sync, in an epoch that no batch has."""
    epoch: LeaderEpoch = 0 if log is None else log.epochs.latest_epoch + 1
    return PartitionImage(replicas[0], epoch, 0, replicas, replicas)


def _next_producer_id(logs: Iterable[PartitionLog]) -> ProducerId:
    last = max((max(log.producers.entries, default=-1) for log in logs), default=-1)
    if last < 0:
        return 0
    blocks = (last + _UNSEEN_PRODUCER_IDS) // PRODUCER_ID_BLOCK_COUNT + 1
    return blocks * PRODUCER_ID_BLOCK_COUNT


def build_broker_storages(
    image: MetadataImage, logs: Mapping[TopicPartition, PartitionLog], files: Mapping[TopicPartition, MemoryStorage]
) -> dict[BrokerId, SavedStorage]:
    """Return the disk of each broker, with the logs of its replicas. They share the batches."""
    saved = {partition: log.snapshot_state() for partition, log in logs.items()}
    storages = {}
    for broker in image.brokers:
        storage = MemoryStorage()
        own = []
        for partition in logs:
            state = image.partition(partition)
            if state is not None and broker in state.replicas:
                storage.copy_files(files[partition])
                own.append(partition)
        storages[broker] = SavedStorage(storage, {str(partition): saved[partition] for partition in own})
    return storages
