"""Applies metadata records to an image.

Each mapping of the old image is copied at most once per call, and only if a record changes it.
The cost is therefore that of one copy, however many records there are. Counterpart: the replay
methods of org.apache.kafka.image.*Delta.
"""

from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import Any

from msgspec import Struct
from msgspec.structs import asdict, astuple, replace

from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import BrokerId, TopicId, TopicPartition
from minikafka.core.base.principal import ScramCredential
from minikafka.core.metadata.image_parts import (
    TOPIC_RESOURCE,
    BrokerImage,
    DelegationToken,
    MetadataContent,
    MetadataDelta,
    PartitionImage,
    QuotaEntity,
    ResourceKey,
    TopicImage,
)
from minikafka.core.metadata.metadata_records import (
    AclCreated,
    AclRemoved,
    BrokerFenced,
    BrokerRegistered,
    BrokerShuttingDown,
    BrokerUnfenced,
    BrokerUnregistered,
    ClientQuotaChanged,
    ConfigChanged,
    DelegationTokenRemoved,
    DelegationTokenSet,
    FeatureChanged,
    ListenerRegistered,
    MetadataRecord,
    PartitionChanged,
    PartitionCreated,
    ProducerIdsAllocated,
    ScramCredentialRemoved,
    ScramCredentialSet,
    TopicCreated,
    TopicRemoved,
)
lazy from minikafka.core.security.acl import Acl, AclIndex

# The fields of a partition, which both of its records have under the same names.
_partition_fields = attrgetter(*PartitionImage.__struct_fields__)


class _Topic(Struct):
    """A topic that is being changed."""

    name: str
    topic_id: TopicId
    partitions: list[PartitionImage]


class ImageBuilder:
    """Applies the records of one `MetadataImage.apply`; then has the mappings of the new image.

    The given mappings are never modified. A mapping that is still the same object after
    `finish_and_build_delta` has not changed.
    """

    def __init__(self, old: MetadataContent) -> None:
        self.brokers = old.brokers
        self.topics = old.topics
        self.topic_names = old.topic_names
        self.configs = old.configs
        self.next_producer_id = old.next_producer_id
        self.client_quotas = old.client_quotas
        self.scram_credentials = old.scram_credentials
        self.features = old.features
        self.delegation_tokens = old.delegation_tokens
        self.acls = old.acls
        self._new_brokers: dict[BrokerId, BrokerImage] | None = None
        self._new_topics: dict[str, TopicImage] | None = None
        self._new_names: dict[TopicId, str] | None = None
        self._new_configs: dict[ResourceKey, Mapping[str, str]] | None = None
        self._touched: dict[TopicId, _Topic] = {}
        # Used as ordered sets.
        self._created: dict[str, None] = {}
        self._removed: dict[tuple[str, TopicId], None] = {}
        self._partitions_changed: dict[TopicPartition, None] = {}
        self._brokers_changed: dict[BrokerId, None] = {}
        self._configs_changed: dict[ResourceKey, None] = {}
        # False if the ACL was removed.
        self._acls_changed: dict[Acl, bool] = {}

    def apply(self, record: MetadataRecord) -> None:
        """Apply one record; raises BrokerBug if it does not fit the state."""
        _APPLY[type(record)](self, record)

    def finish_and_build_delta(self) -> MetadataDelta:
        """Complete the changed topics, and return the changes."""
        if self._touched:
            topics = self._mutable_topics()
            for topic in self._touched.values():
                topics[topic.name] = TopicImage(topic.name, topic.topic_id, tuple(topic.partitions))
        if self._acls_changed:
            self.acls = (self.acls or AclIndex()).with_changes(self._acls_changed) or None
        return MetadataDelta(
            topics_created=tuple(self._created),
            topics_removed=tuple(self._removed),
            partitions_changed=tuple(self._partitions_changed),
            brokers_changed=tuple(self._brokers_changed),
            configs_changed=tuple(self._configs_changed),
        )

    # brokers

    def _mutable_brokers(self) -> dict[BrokerId, BrokerImage]:
        if self._new_brokers is None:
            self._new_brokers = self.brokers = dict(self.brokers)
        return self._new_brokers

    def _on_broker_registered(self, record: BrokerRegistered) -> None:
        self._mutable_brokers()[record.broker_id] = BrokerImage(**asdict(record))
        self._brokers_changed[record.broker_id] = None

    def _on_listener_registered(self, record: ListenerRegistered) -> None:
        broker = self._broker_for_update(record.broker_id, record.broker_epoch)
        listener = AdvertisedListener(record.name, record.host, record.port)
        listeners = (*broker.listeners, listener)
        self._mutable_brokers()[record.broker_id] = replace(broker, listeners=listeners)

    def _broker_for_update(self, broker_id: BrokerId, broker_epoch: int) -> BrokerImage:
        broker = self._mutable_brokers().get(broker_id)
        if broker is None or broker.broker_epoch != broker_epoch:
            raise BrokerBug(f"no broker {broker_id} with epoch {broker_epoch}")
        self._brokers_changed[broker_id] = None
        return broker

    def _on_broker_fenced(self, record: BrokerFenced) -> None:
        broker = self._broker_for_update(record.broker_id, record.broker_epoch)
        self._mutable_brokers()[record.broker_id] = replace(broker, fenced=True)

    def _on_broker_unfenced(self, record: BrokerUnfenced) -> None:
        broker = self._broker_for_update(record.broker_id, record.broker_epoch)
        self._mutable_brokers()[record.broker_id] = replace(broker, fenced=False, in_controlled_shutdown=False)

    def _on_broker_shutting_down(self, record: BrokerShuttingDown) -> None:
        broker = self._broker_for_update(record.broker_id, record.broker_epoch)
        self._mutable_brokers()[record.broker_id] = replace(broker, in_controlled_shutdown=True)

    def _on_broker_unregistered(self, record: BrokerUnregistered) -> None:
        self._broker_for_update(record.broker_id, record.broker_epoch)
        del self._mutable_brokers()[record.broker_id]

    # topics and partitions

    def _mutable_topics(self) -> dict[str, TopicImage]:
        if self._new_topics is None:
            self._new_topics = self.topics = _copy(self.topics)
        return self._new_topics

    def _mutable_topic_names(self) -> dict[TopicId, str]:
        if self._new_names is None:
            self._new_names = self.topic_names = _copy(self.topic_names)
        return self._new_names

    def _topic_for_update(self, topic_id: TopicId) -> _Topic:
        topic = self._touched.get(topic_id)
        if topic is None:
            name = self.topic_names.get(topic_id)
            if name is None:
                raise BrokerBug(f"no topic with id {topic_id}")
            topic = _Topic(name, topic_id, list(self._mutable_topics()[name].partitions))
            self._touched[topic_id] = topic
        return topic

    def _on_topic_created(self, record: TopicCreated) -> None:
        topics = self._mutable_topics()
        names = self._mutable_topic_names()
        if record.topic in topics or record.topic_id in names:
            raise BrokerBug(f"topic {record.topic} ({record.topic_id}) already exists")
        # Reserves the name; `finish_and_build_delta` adds the partitions.
        topics[record.topic] = TopicImage(record.topic, record.topic_id, ())
        names[record.topic_id] = record.topic
        self._touched[record.topic_id] = _Topic(record.topic, record.topic_id, [])
        self._created[record.topic] = None

    def _on_topic_removed(self, record: TopicRemoved) -> None:
        topic = self._topic_for_update(record.topic_id)
        del self._touched[record.topic_id]
        del self._mutable_topics()[topic.name]
        del self._mutable_topic_names()[record.topic_id]
        if (TOPIC_RESOURCE, topic.name) in self.configs:
            del self._mutable_configs()[TOPIC_RESOURCE, topic.name]
        for number in range(len(topic.partitions)):
            self._partitions_changed.pop(TopicPartition(topic.name, number), None)
        if topic.name in self._created:
            del self._created[topic.name]
        else:
            self._removed[topic.name, topic.topic_id] = None

    def _on_partition_created(self, record: PartitionCreated) -> None:
        topic = self._topic_for_update(record.topic_id)
        if record.partition != len(topic.partitions):
            raise BrokerBug(f"{topic.name}-{record.partition} is not the next partition")
        topic.partitions.append(PartitionImage(*_partition_fields(record)))
        self._partitions_changed[TopicPartition(topic.name, record.partition)] = None

    def _on_partition_changed(self, record: PartitionChanged) -> None:
        topic = self._topic_for_update(record.topic_id)
        if not 0 <= record.partition < len(topic.partitions):
            raise BrokerBug(f"no partition {topic.name}-{record.partition}")
        old = topic.partitions[record.partition]
        begins_epoch = record.leader != old.leader or (
            record.replicas != () and any(replica not in record.replicas for replica in old.replicas)
        )
        if not begins_epoch and record.leader_epoch != old.leader_epoch:
            # A controller of a release before 3.6 begins an epoch when the ISR shrinks.
            begins_epoch = any(replica not in record.isr for replica in old.isr)
        if record.partition_epoch != old.partition_epoch + 1 or (
            record.leader_epoch != old.leader_epoch + begins_epoch
        ):
            raise BrokerBug(f"{topic.name}-{record.partition}: {record} does not follow {old}")
        new = PartitionImage(*_partition_fields(record))
        topic.partitions[record.partition] = replace(new, replicas=new.replicas or old.replicas)
        self._partitions_changed[TopicPartition(topic.name, record.partition)] = None

    # configs, producer ids and features

    def _mutable_configs(self) -> dict[ResourceKey, Mapping[str, str]]:
        if self._new_configs is None:
            self._new_configs = self.configs = _copy(self.configs)
        return self._new_configs

    def _on_config_changed(self, record: ConfigChanged) -> None:
        key = (record.resource_type, record.resource_name)
        _set_config_or_quota(self._mutable_configs(), key, record.name, record.value)
        self._configs_changed[key] = None

    def _on_producer_ids_allocated(self, record: ProducerIdsAllocated) -> None:
        if record.next_producer_id <= self.next_producer_id:
            raise BrokerBug(f"producer ids below {self.next_producer_id} were assigned twice")
        self.next_producer_id = record.next_producer_id

    # users; these records are so rare that each copies the mapping

    def _on_quota_changed(self, record: ClientQuotaChanged) -> None:
        entity = QuotaEntity(record.user, record.client_id, record.ip)
        quotas = dict(self.client_quotas)
        _set_config_or_quota(quotas, entity, record.name, record.value)
        self.client_quotas = quotas

    def _on_credential_set(self, record: ScramCredentialSet) -> None:
        credential = ScramCredential(record.iterations, record.salt, record.stored_key, record.server_key)
        key = (record.user, record.mechanism)
        self.scram_credentials = {**self.scram_credentials, key: credential}

    def _on_credential_removed(self, record: ScramCredentialRemoved) -> None:
        credentials = {**self.scram_credentials}
        if credentials.pop((record.user, record.mechanism), None) is None:
            raise BrokerBug(f"no SCRAM credential {record.mechanism} of user {record.user}")
        self.scram_credentials = credentials

    def _on_token_set(self, record: DelegationTokenSet) -> None:
        token_id, *values = astuple(record)
        self.delegation_tokens = {**self.delegation_tokens, token_id: DelegationToken(*values)}

    def _on_token_removed(self, record: DelegationTokenRemoved) -> None:
        tokens = {**self.delegation_tokens}
        if tokens.pop(record.token_id, None) is None:
            raise BrokerBug(f"no delegation token {record.token_id}")
        self.delegation_tokens = tokens

    def _on_acl_changed(self, record: AclCreated | AclRemoved) -> None:
        acl = Acl(*astuple(record))
        present = type(record) is AclCreated
        before = self.acls is not None and acl in self.acls
        if self._acls_changed.get(acl, before) == present:
            raise BrokerBug(f"{acl} {'already exists' if present else 'does not exist'}")
        if before == present:
            del self._acls_changed[acl]
        else:
            self._acls_changed[acl] = present

    def _on_feature_changed(self, record: FeatureChanged) -> None:
        self.features = {**self.features, record.name: record.level}


def _copy[K, V](mapping: Mapping[K, V]) -> dict[K, V]:
    # After a deletion, `dict()` inserts each key again, whereas `copy` still copies one block.
    return mapping.copy() if isinstance(mapping, dict) else dict(mapping)


def _set_config_or_quota[K, V](owners: dict[K, Mapping[str, V]], owner: K, name: str, value: V | None) -> None:
    """Set a config or a quota, or remove it if `value` is None; drop an owner without values."""
    values = dict(owners.get(owner, {}))
    if value is None:
        values.pop(name, None)
    else:
        values[name] = value
    if values:
        owners[owner] = values
    else:
        owners.pop(owner, None)


_APPLY: dict[type, Callable[[ImageBuilder, Any], None]] = {
    BrokerRegistered: ImageBuilder._on_broker_registered,
    BrokerFenced: ImageBuilder._on_broker_fenced,
    BrokerUnfenced: ImageBuilder._on_broker_unfenced,
    BrokerShuttingDown: ImageBuilder._on_broker_shutting_down,
    ListenerRegistered: ImageBuilder._on_listener_registered,
    BrokerUnregistered: ImageBuilder._on_broker_unregistered,
    TopicCreated: ImageBuilder._on_topic_created,
    TopicRemoved: ImageBuilder._on_topic_removed,
    PartitionCreated: ImageBuilder._on_partition_created,
    PartitionChanged: ImageBuilder._on_partition_changed,
    ConfigChanged: ImageBuilder._on_config_changed,
    ProducerIdsAllocated: ImageBuilder._on_producer_ids_allocated,
    ClientQuotaChanged: ImageBuilder._on_quota_changed,
    ScramCredentialSet: ImageBuilder._on_credential_set,
    ScramCredentialRemoved: ImageBuilder._on_credential_removed,
    FeatureChanged: ImageBuilder._on_feature_changed,
    DelegationTokenSet: ImageBuilder._on_token_set,
    DelegationTokenRemoved: ImageBuilder._on_token_removed,
    AclCreated: ImageBuilder._on_acl_changed,
    AclRemoved: ImageBuilder._on_acl_changed,
}
