"""An immutable image of the cluster's metadata after all records up to an offset.

`apply` returns a new image and the changes. Unchanged parts are shared between images. Brokers
read only images, never records. Counterpart: org.apache.kafka.image.MetadataImage,
MetadataDelta; KIP-500, KIP-631.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import override

from msgspec import Struct, field
from msgspec.structs import replace

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import BrokerId, Offset, TopicId, TopicPartition
from minikafka.core.config.values import BROKER_KEYS, BrokerConfig, LogConfig
from minikafka.core.metadata.image_builder import ImageBuilder
from minikafka.core.metadata.image_parts import (
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    BrokerImage,
    MetadataContent,
    MetadataDelta,
    PartitionImage,
    ResourceKey,
    TopicImage,
)
from minikafka.core.metadata.metadata_records import MetadataRecord
from minikafka.core.wire.releases import get_release
lazy from minikafka.core.metadata.controller_commands import ConfigEntry

__all__ = [
    "BROKER_RESOURCE",
    "GROUP_RESOURCE",
    "TOPIC_RESOURCE",
    "BrokerImage",
    "MetadataDelta",
    "MetadataImage",
    "PartitionImage",
    "ResourceKey",
    "TopicImage",
]


class _Cache(Struct, eq=False):
    """Parsed configs; shared by images that have the same `configs`."""

    broker: BrokerConfig | None = None
    topic_config_default: LogConfig | None = None
    topics: dict[str, LogConfig] = {}
    client_metrics: Mapping[str, Mapping[str, str]] | None = None
    described_defaults: dict[str, ConfigEntry] = {}

    @override
    def __eq__(self, other: object) -> bool:
        # All caches are equal: their content follows from the other fields of the image.
        return isinstance(other, _Cache)

    @override
    def __hash__(self) -> int:
        return hash(_Cache)


class MetadataImage(MetadataContent, frozen=True):
    """The cluster's metadata below `offset`, with the static config of one broker.

    `offset` is exclusive. `epoch` is the quorum epoch of the last record. `static_config` is
    that of the broker that has this image.
    """

    static_config: BrokerConfig
    offset: Offset = 0
    epoch: int = 0
    _cache: _Cache = field(default_factory=_Cache)

    @classmethod
    def empty(cls, static_config: BrokerConfig) -> MetadataImage:
        """Return the image before the first record."""
        return cls(static_config)

    def apply(
        self, records: Iterable[MetadataRecord], end_offset: Offset, epoch: int | None = None
    ) -> tuple[MetadataImage, MetadataDelta]:
        """Return the image after `records`, and the changes.

        Args:
            records: all records from `self.offset` to `end_offset` in log order, except control
                records of the quorum.
            end_offset: exclusive, at least `self.offset`.
            epoch: quorum epoch of the last batch; None keeps the current one.

        Raises:
            BrokerBug: a record does not fit the state, for example because its topic id is
                unknown or its partition epoch is not the next one.
        """
        if end_offset < self.offset:
            raise BrokerBug(f"metadata offset must not decrease from {self.offset} to {end_offset}")
        builder = ImageBuilder(self)
        for record in records:
            builder.apply(record)
        delta = builder.finish_and_build_delta()
        image = replace(
            self,
            offset=end_offset,
            epoch=self.epoch if epoch is None else epoch,
            _cache=self._cache if builder.configs is self.configs else _Cache(),
            **{name: getattr(builder, name) for name in MetadataContent.__struct_fields__},
        )
        return image, delta

    def delta_from_empty(self) -> MetadataDelta:
        """Return the changes from an empty image to this one."""
        return MetadataDelta(
            topics_created=tuple(self.topics),
            partitions_changed=tuple(
                TopicPartition(name, number)
                for name, topic in self.topics.items()
                for number in range(len(topic.partitions))
            ),
            brokers_changed=tuple(self.brokers),
            configs_changed=tuple(self.configs),
        )

    def partition(self, partition: TopicPartition) -> PartitionImage | None:
        """Return the partition, or None if it does not exist."""
        topic = self.topics.get(partition.topic)
        if topic is None or not 0 <= partition.partition < len(topic.partitions):
            return None
        return topic.partitions[partition.partition]

    def topic_by_id(self, topic_id: TopicId) -> TopicImage | None:
        """Return the topic with this id, or None."""
        name = self.topic_names.get(topic_id)
        return None if name is None else self.topics[name]

    def alive_brokers(self) -> list[BrokerImage]:
        """Return the unfenced brokers, which clients see, by ascending id."""
        return [broker for _, broker in sorted(self.brokers.items()) if not broker.fenced]

    def broker_addresses(self, listener: str) -> dict[BrokerId, tuple[str, int]]:
        """Return host and port of each registered broker that has a listener of this name."""
        by_broker = {broker_id: broker.address(listener) for broker_id, broker in self.brokers.items()}
        return {broker_id: address for broker_id, address in by_broker.items() if address}

    def is_broker_active(self, broker_id: BrokerId) -> bool:
        """Return True if the broker is registered, unfenced and not shutting down."""
        broker = self.brokers.get(broker_id)
        return broker is not None and broker.is_active

    def topic_overrides(self, name: str) -> Mapping[str, str]:
        """Return the configs that are set for the topic, as text."""
        return self.configs.get((TOPIC_RESOURCE, name), {})

    def broker_overrides(self, broker_id: BrokerId) -> Mapping[str, str]:
        """Return the broker's dynamic configs, including the defaults of all brokers (KIP-226)."""
        default = self.configs.get((BROKER_RESOURCE, ""), {})
        own = self.configs.get((BROKER_RESOURCE, str(broker_id)), {})
        return {**default, **own}

    def feature_level(self, name: str) -> int:
        """Return the finalized level of a feature, for example transaction.version; 0 is off."""
        changed = self.features.get(name)
        if changed is not None:
            return changed
        config = self.static_config
        feature = get_release(config.first_release or config.release).features.get(name)
        return 0 if feature is None else feature.initial

    @property
    def is_elr_enabled(self) -> bool:
        """True if the cluster has eligible leader replicas (KIP-966)."""
        return self.feature_level("eligible.leader.replicas.version") > 0

    def allows_unclean_election(self, topic: str) -> bool:
        """Return True if the controller may elect an unclean leader without a request."""
        return self.topic_config(topic).unclean_leader_election_enable and self.static_config.rules.obeys_unclean_config

    def broker_config(self) -> BrokerConfig:
        """Return the static config with this broker's dynamic configs applied."""
        if self._cache.broker is None:
            # Like Kafka, keep unknown dynamic configs, which have no effect.
            known = {
                name: value
                for name, value in self.broker_overrides(self.static_config.node_id).items()
                if name in BROKER_KEYS
            }
            self._cache.broker = self.static_config.with_overrides(known)
        return self._cache.broker

    @property
    def described_defaults(self) -> dict[str, ConfigEntry]:
        """The place in which `describe.py` keeps the entries of the topic configs that a topic does not set."""
        return self._cache.described_defaults

    @property
    def client_metrics_configs(self) -> Mapping[str, Mapping[str, str]]:
        """The configs of each client metrics subscription, by its name."""
        if self._cache.client_metrics is None:
            self._cache.client_metrics = {
                name: values for (kind, name), values in self.configs.items() if kind == CLIENT_METRICS_RESOURCE
            }
        return self._cache.client_metrics

    def topic_config(self, name: str) -> LogConfig:
        """Return the topic's effective config; the defaults for an unknown topic."""
        overrides = self.configs.get((TOPIC_RESOURCE, name))
        if overrides is None:
            if self._cache.topic_config_default is None:
                self._cache.topic_config_default = LogConfig.resolve(self.broker_config())
            return self._cache.topic_config_default
        config = self._cache.topics.get(name)
        if config is None:
            config = LogConfig.resolve(self.broker_config(), overrides)
            self._cache.topics[name] = config
        return config
