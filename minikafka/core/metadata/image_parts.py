"""The immutable parts of a metadata image: brokers, topics, partitions, and changes.

Counterpart: org.apache.kafka.metadata.BrokerRegistration, PartitionRegistration; KIP-631.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import astuple

from minikafka.core.base.addresses import DEFAULT_LISTENER, AdvertisedListener
from minikafka.core.base.ids import NO_LEADER, ZERO_ID, BrokerId, LeaderEpoch, ProducerId, TopicId, TopicPartition
from minikafka.core.base.principal import ScramCredential
lazy from minikafka.core.security.acl import AclIndex

# Loaded with the first ACL.

# Kafka's numbers of config resource types.
TOPIC_RESOURCE = 2
BROKER_RESOURCE = 4
BROKER_LOGGER_RESOURCE = 8
CLIENT_METRICS_RESOURCE = 16
GROUP_RESOURCE = 32

ResourceKey = tuple[int, str]
"""Type and name of a config resource; the broker name "" is the default of all brokers."""


class BrokerImage(Struct, frozen=True):
    """One registered broker, with its addresses for clients and for other brokers.

    `host` and `port` are those of its first listener for clients. `listeners` has all of them,
    and is empty if the only one is PLAINTEXT.
    """

    broker_id: BrokerId
    broker_epoch: int
    incarnation_id: uuid.UUID
    host: str
    port: int
    rack: str | None
    fenced: bool
    in_controlled_shutdown: bool = False
    broker_host: str = ""
    broker_port: int = 0
    listeners: tuple[AdvertisedListener, ...] = ()
    log_directory: uuid.UUID = ZERO_ID

    def address(self, listener: str) -> tuple[str, int] | None:
        """Return host and port for clients of a listener; None if the broker does not have it.

        An empty name means the first listener.
        """
        if not listener or (listener == DEFAULT_LISTENER and not self.listeners):
            return self.host, self.port
        return next(((endpoint.host, endpoint.port) for endpoint in self.listeners if endpoint.name == listener), None)

    @property
    def is_active(self) -> bool:
        """True if the broker may lead partitions and join ISRs."""
        return not self.fenced and not self.in_controlled_shutdown


class PartitionImage(Struct, frozen=True):
    """The state of one partition.

    A replica in `elr` can become leader if the ISR is empty. `last_known_elr` has the last
    leader while there is none (KIP-966). `adding` and `removing` are parts of `replicas` during
    a reassignment.

    Invariant: leader is NO_LEADER or in isr; isr is part of replicas, and disjoint from elr.

    Kafka lacks the following attributes, which `broker/replicas/best_copy.py` needs.

    Attributes:
        awaits_comparison: the last leader has returned with files that may be outdated, so the
            controller does not elect it until it asks for that.
        last_shared_isr: the last ISR with several members; empty while the ISR has several.
        superseded: the replicas that have not been in sync since an unclean election that the
            user chose. Their logs may have records that this election has dropped.
    """

    leader: BrokerId
    leader_epoch: LeaderEpoch
    partition_epoch: int
    replicas: tuple[BrokerId, ...]
    isr: tuple[BrokerId, ...]
    elr: tuple[BrokerId, ...] = ()
    recovering: bool = False
    last_known_elr: tuple[BrokerId, ...] = ()
    adding: tuple[BrokerId, ...] = ()
    removing: tuple[BrokerId, ...] = ()
    awaits_comparison: bool = False
    last_shared_isr: tuple[BrokerId, ...] = ()
    superseded: tuple[BrokerId, ...] = ()

    @property
    def preferred_leader(self) -> BrokerId:
        """The first replica."""
        return self.replicas[0]

    @property
    def has_leader(self) -> bool:
        """False if no in-sync or eligible replica is alive."""
        return self.leader != NO_LEADER

    @property
    def comparing_replica(self) -> BrokerId:
        """The replica that leads once it has compared its log with the others, or NO_LEADER."""
        if not self.awaits_comparison or self.elr:
            return NO_LEADER
        # In a cluster without ELR, the last leader stays in the ISR.
        return next(iter(self.isr or self.last_known_elr), NO_LEADER)


class TopicImage(Struct, frozen=True):
    """One topic; `partitions[n]` is partition n."""

    name: str
    topic_id: TopicId
    partitions: tuple[PartitionImage, ...]


class QuotaEntity(NamedTuple):
    """The clients that share quotas: a user, a client id, both, or an address (KIP-546).

    A part that does not matter is None; the name "" is the default for all that have no quotas
    of their own.
    """

    user: str | None = None
    client_id: str | None = None
    ip: str | None = None


class DelegationToken(Struct, frozen=True):
    """A token with which clients log in as its owner (KIP-48).

    Principals are texts like `User:alice`. The times are those of the wall clock.
    """

    owner: str
    requester: str
    renewers: tuple[str, ...]
    issued_ms: int
    expires_ms: int
    expires_ms_max: int


class MetadataContent(Struct, frozen=True, kw_only=True):
    """The part of an image that records change. Do not modify the mappings.

    `configs` has only dynamic configs. `features` has the levels that were changed; see
    `MetadataImage.feature_level`. `acls` is None if there is no ACL.
    """

    brokers: Mapping[BrokerId, BrokerImage] = {}
    topics: Mapping[str, TopicImage] = {}
    topic_names: Mapping[TopicId, str] = {}
    configs: Mapping[ResourceKey, Mapping[str, str]] = {}
    next_producer_id: ProducerId = 0
    client_quotas: Mapping[QuotaEntity, Mapping[str, float]] = {}
    scram_credentials: Mapping[tuple[str, int], ScramCredential] = {}
    features: Mapping[str, int] = {}
    delegation_tokens: Mapping[str, DelegationToken] = {}
    acls: AclIndex | None = None


class MetadataDelta(Struct, frozen=True):
    """The changes of one `apply`: each item once, in the order of its first record.

    `partitions_changed` includes new partitions, but none of a removed topic. A topic that was
    removed and created again with the same name is in both lists.
    """

    topics_created: tuple[str, ...] = ()
    topics_removed: tuple[tuple[str, TopicId], ...] = ()
    partitions_changed: tuple[TopicPartition, ...] = ()
    brokers_changed: tuple[BrokerId, ...] = ()
    configs_changed: tuple[ResourceKey, ...] = ()

    @property
    def changed_topic_names(self) -> tuple[str, ...]:
        """The topics that were created or removed, or that have a changed partition."""
        changed = (partition.topic for partition in self.partitions_changed)
        removed = (name for name, _ in self.topics_removed)
        return tuple(dict.fromkeys((*changed, *self.topics_created, *removed)))

    @property
    def is_empty(self) -> bool:
        """True if nothing changed that affects a broker."""
        return not any(astuple(self))
