"""The records of the metadata log, and their encoding.

Each record is one change of the cluster's metadata. It is encoded as a msgpack array `[type,
version, field, ...]`, so that a reader can reject unknown types and versions. Counterpart: the
generated classes of org.apache.kafka.common.metadata; KIP-500, KIP-631.

DIVERGENCE(metadata-record-bytes): Kafka uses generated messages; only minikafka's brokers read
this metadata log.
"""

import uuid
from collections.abc import Callable, Iterable
from functools import lru_cache
from operator import attrgetter
from typing import Any, TypeAlias, get_args, override

from msgspec import DecodeError, Struct, msgpack

from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import ZERO_ID, BrokerId, LeaderEpoch, ProducerId, TopicId, uuid_from_bytes

VERSION = 0
_DECODED_COUNT = 1024


class _OfBroker(Struct, frozen=True):
    broker_id: BrokerId
    broker_epoch: int


class BrokerRegistered(_OfBroker, frozen=True):
    """A broker was registered; this replaces any earlier registration with the same id.

    `broker_epoch` is the offset of this record, so it only increases. Other brokers connect to
    `broker_host` and `broker_port`; empty and 0 if they are not set. `log_directory` is the
    directory that the broker has locked (KIP-858), or ZERO_ID.
    """

    incarnation_id: uuid.UUID
    host: str
    port: int
    rack: str | None
    fenced: bool
    broker_host: str = ""
    broker_port: int = 0
    log_directory: uuid.UUID = ZERO_ID


class BrokerFenced(_OfBroker, frozen=True):
    """The broker was fenced: it leads no partition, and clients do not see it."""


class BrokerUnfenced(_OfBroker, frozen=True):
    """The broker was unfenced: it may lead partitions, join ISRs and get new partitions."""


class BrokerShuttingDown(_OfBroker, frozen=True):
    """The broker started a controlled shutdown, and loses its leaderships (KIP-841)."""


class BrokerUnregistered(_OfBroker, frozen=True):
    """The registration of the broker was deleted."""


class TopicCreated(Struct, frozen=True):
    """A topic was created; its partitions follow."""

    topic: str
    topic_id: TopicId


class TopicRemoved(Struct, frozen=True):
    """A topic was deleted, with its partitions and configs."""

    topic_id: TopicId


class PartitionCreated(Struct, frozen=True):
    """A partition was created; partitions of a topic are created in order, from 0 without gaps.

    The fields with defaults are set only in snapshots, for partitions that have changed.
    """

    topic_id: TopicId
    partition: int
    replicas: tuple[BrokerId, ...]
    isr: tuple[BrokerId, ...]
    leader: BrokerId
    leader_epoch: LeaderEpoch
    partition_epoch: int
    elr: tuple[BrokerId, ...] = ()
    recovering: bool = False
    last_known_elr: tuple[BrokerId, ...] = ()
    adding: tuple[BrokerId, ...] = ()
    removing: tuple[BrokerId, ...] = ()
    awaits_comparison: bool = False
    last_shared_isr: tuple[BrokerId, ...] = ()
    superseded: tuple[BrokerId, ...] = ()


class PartitionChanged(Struct, frozen=True):
    """The new state of a partition; the partition epoch increases by one.

    `leader` is NO_LEADER if no replica can lead. `recovering` marks a leader from an unclean
    election until it reports its recovery (KIP-704). Empty `replicas` means unchanged. `elr`
    and `last_known_elr`: see KIP-966; `adding` and `removing`: the rest of a reassignment
    (KIP-455). `PartitionImage` describes the last three fields.
    """

    topic_id: TopicId
    partition: int
    isr: tuple[BrokerId, ...]
    leader: BrokerId
    leader_epoch: LeaderEpoch
    partition_epoch: int
    recovering: bool = False
    replicas: tuple[BrokerId, ...] = ()
    elr: tuple[BrokerId, ...] = ()
    last_known_elr: tuple[BrokerId, ...] = ()
    adding: tuple[BrokerId, ...] = ()
    removing: tuple[BrokerId, ...] = ()
    awaits_comparison: bool = False
    last_shared_isr: tuple[BrokerId, ...] = ()
    superseded: tuple[BrokerId, ...] = ()


class ConfigChanged(Struct, frozen=True):
    """A config of a resource was set, or removed if `value` is None.

    `resource_type` is Kafka's number: 2 topic, 4 broker, 32 group. The broker name "" is the
    default of all brokers.
    """

    resource_type: int
    resource_name: str
    name: str
    value: str | None


class FeatureChanged(Struct, frozen=True):
    """The level of a feature was changed (KIP-584).

    A feature without such a record has the level of a new cluster.
    """

    name: str
    level: int


class ListenerRegistered(_OfBroker, frozen=True):
    """A listener for clients of the broker that the last `BrokerRegistered` has registered.

    A broker whose only listener is PLAINTEXT has no such record.
    """

    name: str
    host: str
    port: int


class ProducerIdsAllocated(_OfBroker, frozen=True):
    """All producer ids below `next_producer_id` are assigned (KIP-730)."""

    next_producer_id: ProducerId


class ClientQuotaChanged(Struct, frozen=True):
    """A quota of an entity was set, or removed if `value` is None.

    Users, client ids and addresses that are not part of the entity are None; the name "" means
    the default entity.
    """

    user: str | None
    client_id: str | None
    ip: str | None
    name: str
    value: float | None


class ScramCredentialSet(Struct, frozen=True):
    """A SCRAM credential of a user was set or replaced; `mechanism` is Kafka's number."""

    user: str
    mechanism: int
    iterations: int
    salt: bytes
    stored_key: bytes
    server_key: bytes

    @override
    def __repr__(self) -> str:
        return f"ScramCredentialSet({self.user!r}, {self.mechanism})"


class ScramCredentialRemoved(Struct, frozen=True):
    """A SCRAM credential of a user was deleted."""

    user: str
    mechanism: int


class DelegationTokenSet(Struct, frozen=True):
    """A delegation token was created or renewed; the fields are those of `DelegationToken`."""

    token_id: str
    owner: str
    requester: str
    renewers: tuple[str, ...]
    issued_ms: int
    expires_ms: int
    expires_ms_max: int


class DelegationTokenRemoved(Struct, frozen=True):
    """A delegation token has expired, or was deleted."""

    token_id: str


class _OfAcl(Struct, frozen=True):
    resource_type: int
    resource_name: str
    pattern_type: int
    principal: str
    host: str
    operation: int
    permission: int


class AclCreated(_OfAcl, frozen=True):
    """An ACL was created; the numbers are Kafka's."""


class AclRemoved(_OfAcl, frozen=True):
    """An ACL was deleted; it has no id, because no two ACLs are equal."""


# The position in this union is the type number in the log, so only append to it.
MetadataRecord: TypeAlias = (
    BrokerRegistered
    | BrokerFenced
    | BrokerUnfenced
    | BrokerShuttingDown
    | BrokerUnregistered
    | TopicCreated
    | TopicRemoved
    | PartitionCreated
    | PartitionChanged
    | ConfigChanged
    | ProducerIdsAllocated
    | ListenerRegistered
    | ClientQuotaChanged
    | ScramCredentialSet
    | ScramCredentialRemoved
    | FeatureChanged
    | DelegationTokenSet
    | DelegationTokenRemoved
    | AclCreated
    | AclRemoved
)
_TYPES: tuple[type[MetadataRecord], ...] = get_args(MetadataRecord)


def _field_values_getter(record_type: type[MetadataRecord]) -> Callable[[Any], Any]:
    names = record_type.__struct_fields__
    get = attrgetter(*names)
    return get if len(names) > 1 else lambda record: (get(record),)


_ENCODERS = {record_type: (number, _field_values_getter(record_type)) for number, record_type in enumerate(_TYPES)}
_UUID_FIELDS = {
    record_type: tuple(
        index
        for index, name in enumerate(record_type.__struct_fields__)
        if name in ("topic_id", "incarnation_id", "log_directory")
    )
    for record_type in _TYPES
}


def listener_records(
    broker_id: BrokerId, broker_epoch: int, listeners: Iterable[AdvertisedListener]
) -> list[ListenerRegistered]:
    """Return the records that follow a `BrokerRegistered`."""
    return [
        ListenerRegistered(broker_id, broker_epoch, listener.name, listener.host, listener.port)
        for listener in listeners
    ]


def encode_record(record: MetadataRecord) -> bytes:
    """Return the bytes of a record; equal records have equal bytes."""
    number, get = _ENCODERS[type(record)]
    values = [item.bytes if type(item) is uuid.UUID else item for item in get(record)]
    return msgpack.encode([number, VERSION, *values])


@lru_cache(maxsize=_DECODED_COUNT)
def decode_record(data: bytes) -> MetadataRecord:
    """Decode a record. The brokers of one process share the result, since all read the same log.

    Raises:
        BrokerBug: the bytes are malformed, or their type or version is unknown.
    """
    try:
        number, version, *values = msgpack.decode(data)
        if version != VERSION:
            raise BrokerBug(f"metadata record has unknown version {version}")
        record_type = _TYPES[number]
        for index in _UUID_FIELDS[record_type]:
            if index < len(values):  # earlier releases have stored fewer fields
                values[index] = uuid_from_bytes(values[index])
        values = [tuple(item) if type(item) is list else item for item in values]
        record: MetadataRecord = record_type(*values)
        return record
    except (ValueError, TypeError, IndexError, DecodeError) as error:
        raise BrokerBug(f"malformed metadata record: {data[:40]!r}") from error
