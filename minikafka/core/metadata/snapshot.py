"""Converts an image to records for a snapshot, and compares two images.

A snapshot is therefore applied like a log, record by record. Counterparts: ImageWriter and the
write methods of org.apache.kafka.image.*, MetadataDelta.finishSnapshot. KIP-630.
"""

from collections.abc import Mapping

from msgspec.structs import asdict, astuple

from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, MetadataDelta, TopicImage
from minikafka.core.metadata.metadata_records import (
    AclCreated,
    BrokerRegistered,
    BrokerShuttingDown,
    ClientQuotaChanged,
    ConfigChanged,
    DelegationTokenSet,
    FeatureChanged,
    MetadataRecord,
    PartitionCreated,
    ProducerIdsAllocated,
    ScramCredentialSet,
    TopicCreated,
    listener_records,
)


def image_records(image: MetadataImage) -> list[MetadataRecord]:
    """Return the records that turn an empty image into `image`, except for its offset."""
    records: list[MetadataRecord] = []
    for broker in image.brokers.values():
        records += _broker_records(broker)
    for topic in image.topics.values():
        records += _topic_records(topic)
    for (resource_type, resource_name), values in image.configs.items():
        records += [ConfigChanged(resource_type, resource_name, name, value) for name, value in values.items()]
    if image.next_producer_id:
        records.append(ProducerIdsAllocated(-1, -1, image.next_producer_id))
    for entity, quotas in image.client_quotas.items():
        records += [ClientQuotaChanged(*entity, name, value) for name, value in quotas.items()]
    records += [
        ScramCredentialSet(user, mechanism, *astuple(credential))
        for (user, mechanism), credential in image.scram_credentials.items()
    ]
    records += [DelegationTokenSet(token_id, *astuple(token)) for token_id, token in image.delegation_tokens.items()]
    records += [FeatureChanged(name, level) for name, level in image.features.items()]
    records += [AclCreated(*acl) for acl in image.acls or ()]
    return records


def _broker_records(broker: BrokerImage) -> list[MetadataRecord]:
    fields = (getattr(broker, name) for name in BrokerRegistered.__struct_fields__)
    records: list[MetadataRecord] = [BrokerRegistered(*fields)]
    records += listener_records(broker.broker_id, broker.broker_epoch, broker.listeners)
    if broker.in_controlled_shutdown:
        records.append(BrokerShuttingDown(broker.broker_id, broker.broker_epoch))
    return records


def _topic_records(topic: TopicImage) -> list[MetadataRecord]:
    partitions = [
        PartitionCreated(topic.topic_id, number, **asdict(partition))
        for number, partition in enumerate(topic.partitions)
    ]
    return [TopicCreated(topic.name, topic.topic_id), *partitions]


def delta_between(old: MetadataImage, new: MetadataImage) -> MetadataDelta:
    """Return the changes from `old` to `new`.

    A topic that was deleted and created again is in both lists, as in any delta.
    """
    removed: list[TopicImage] = []
    created: list[str] = []
    changed: list[TopicPartition] = []
    for name, topic in old.topics.items():
        other = new.topics.get(name)
        if other is None or other.topic_id != topic.topic_id:
            removed.append(topic)
    for name, topic in new.topics.items():
        former = old.topics.get(name)
        if former is topic:
            continue
        if former is None or former.topic_id != topic.topic_id:
            created.append(name)
            former = None
        before = () if former is None else former.partitions
        changed += [
            TopicPartition(name, number)
            for number, partition in enumerate(topic.partitions)
            if number >= len(before) or before[number] != partition
        ]
    return MetadataDelta(
        topics_created=tuple(created),
        topics_removed=tuple((topic.name, topic.topic_id) for topic in removed),
        partitions_changed=tuple(changed),
        brokers_changed=tuple(_changed_keys(old.brokers, new.brokers)),
        configs_changed=tuple(_changed_keys(old.configs, new.configs)),
    )


def _changed_keys[K, V](old: Mapping[K, V], new: Mapping[K, V]) -> list[K]:
    gone = [key for key in old if key not in new]
    return [key for key, value in new.items() if old.get(key) != value] + gone
