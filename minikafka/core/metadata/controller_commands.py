"""The commands of the controller, and its results, as plain values.

The error of a single topic, partition or resource is in its result, as `error` and `message`.
An error of the whole request is raised as KafkaError. Counterpart: the request and response
classes that QuorumController takes.
"""

import uuid
from collections.abc import Callable
from enum import IntEnum

from msgspec import Struct

from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ZERO_ID, BrokerId, LeaderEpoch, ProducerId, TopicId

# --- brokers -----------------------------------------------------------------------------


class RegisterBroker(Struct, frozen=True):
    """Register a broker. `incarnation_id` is new each time the process starts.

    Clients connect to `host` and `port`, other brokers to `broker_host` and `broker_port` if
    set. `previous_broker_epoch` is the broker epoch of the last clean shutdown, or -1
    (KIP-966). `listeners` is empty if clients have only the listener PLAINTEXT.
    `log_directory` is the directory that the process has locked, or ZERO_ID. `compares_logs` is
    True if the broker compares its logs with other replicas before it leads as the last resort.
    """

    broker_id: BrokerId
    incarnation_id: uuid.UUID
    host: str
    port: int
    rack: str | None = None
    broker_host: str = ""
    broker_port: int = 0
    previous_broker_epoch: int = -1
    listeners: tuple[AdvertisedListener, ...] = ()
    log_directory: uuid.UUID = ZERO_ID
    compares_logs: bool = False


class BrokerRegistration(Struct, frozen=True):
    """The result of a registration; later requests of the broker contain the broker epoch."""

    broker_epoch: int


class BrokerHeartbeat(Struct, frozen=True):
    """A broker's heartbeat; `current_metadata_offset` is the last applied offset (inclusive)."""

    broker_id: BrokerId
    broker_epoch: int
    current_metadata_offset: int
    want_fence: bool = False
    want_shut_down: bool = False


class HeartbeatResult(Struct, frozen=True):
    """The broker's state after a heartbeat."""

    is_caught_up: bool
    is_fenced: bool
    should_shut_down: bool


# --- topics ------------------------------------------------------------------------------


class NewTopic(Struct, frozen=True):
    """A topic to create. -1 means the default; `assignments` are (partition, brokers) pairs."""

    name: str
    num_partitions: int = -1
    replication_factor: int = -1
    assignments: tuple[tuple[int, tuple[BrokerId, ...]], ...] = ()
    configs: tuple[tuple[str, str | None], ...] = ()


class CreateTopics(Struct, frozen=True):
    """Create topics; with `validate_only` only validate them."""

    topics: tuple[NewTopic, ...]
    validate_only: bool = False


class ConfigSynonym(Struct, frozen=True):
    """A config that determines the value of another one; `source` as in `ConfigEntry`."""

    name: str
    value: str | None
    source: int


class ConfigEntry(Struct, frozen=True):
    """One config as in DescribeConfigs responses (KIP-133, KIP-226, KIP-569).

    `config_source`: 1 topic, 2 this broker (dynamic), 3 all brokers (dynamic), 4 static file, 5
    default, 6 logger, 7 client metrics, 8 group. `value` is None if it is null or secret.
    `config_type` is a ConfigType.
    """

    name: str
    value: str | None
    read_only: bool
    config_source: int
    is_sensitive: bool
    synonyms: tuple[ConfigSynonym, ...]
    config_type: int
    documentation: str | None = None


class NewTopicResult(Struct, frozen=True):
    """The result for one topic; configs are sorted by name, and empty after an error."""

    name: str
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None
    topic_id: TopicId = ZERO_ID
    num_partitions: int = -1
    replication_factor: int = -1
    configs: tuple[ConfigEntry, ...] = ()


class TopicRef(Struct, frozen=True):
    """A topic by name or by id; only one of them should be set."""

    name: str | None = None
    topic_id: TopicId = ZERO_ID


class DeleteTopics(Struct, frozen=True):
    """Delete topics."""

    topics: tuple[TopicRef, ...]


class DeletedTopic(Struct, frozen=True):
    """The result for one topic; `name` is None for an unknown id."""

    name: str | None
    topic_id: TopicId = ZERO_ID
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


class NewPartitions(Struct, frozen=True):
    """Increase the number of partitions to `count`; `assignments` are only for the new ones."""

    name: str
    count: int
    assignments: tuple[tuple[BrokerId, ...], ...] | None = None


class CreatePartitions(Struct, frozen=True):
    """Add partitions; with `validate_only` only validate them."""

    topics: tuple[NewPartitions, ...]
    validate_only: bool = False


class NewPartitionsResult(Struct, frozen=True):
    """The result for one topic."""

    name: str
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


# --- configs -----------------------------------------------------------------------------


class OpType(IntEnum):
    """The operations on a config (KIP-339)."""

    SET = 0
    DELETE = 1
    APPEND = 2
    SUBTRACT = 3


class ConfigOp(Struct, frozen=True):
    """One change of one config; `op` is an OpType, or an invalid number from a client."""

    name: str
    op: int
    value: str | None


class ConfigResource(Struct, frozen=True):
    """The changes of one resource, which are made together. `resource_type` is Kafka's number."""

    resource_type: int
    name: str
    ops: tuple[ConfigOp, ...]


class AlterConfigs(Struct, frozen=True):
    """Change configs.

    Attributes:
        validate_only: only validate the changes.
        replaces: remove the configs of a resource that its changes do not name, as the older
            request AlterConfigs does (KIP-133).
    """

    resources: tuple[ConfigResource, ...]
    validate_only: bool = False
    replaces: bool = False


class ResourceResult(Struct, frozen=True):
    """The result for one resource."""

    resource_type: int
    name: str
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


# --- partitions --------------------------------------------------------------------------


class IsrChange(Struct, frozen=True):
    """A leader's request to change the ISR of one partition.

    `new_isr` has each broker id with the broker epoch that the leader has for it, or -1
    (KIP-903). Both epochs are those in the leader's image.
    """

    topic_id: TopicId
    partition: int
    leader_epoch: LeaderEpoch
    partition_epoch: int
    new_isr: tuple[tuple[BrokerId, int], ...]
    recovering: bool = False


class AlterPartition(Struct, frozen=True):
    """The ISR changes of one leader (KIP-497)."""

    broker_id: BrokerId
    broker_epoch: int
    changes: tuple[IsrChange, ...]


class IsrChangeResult(Struct, frozen=True):
    """The partition's state after the change, or an error."""

    topic_id: TopicId
    partition: int
    error: ErrorCode = ErrorCode.NONE
    leader: BrokerId = -1
    leader_epoch: LeaderEpoch = -1
    isr: tuple[BrokerId, ...] = ()
    recovering: bool = False
    partition_epoch: int = -1


class ElectionType(IntEnum):
    """The type of a leader election (KIP-460)."""

    PREFERRED = 0
    UNCLEAN = 1


class ElectLeaders(Struct, frozen=True):
    """Elect leaders for `partitions`, as (topic, number); None for all partitions.

    `election_type` is an ElectionType, or an invalid number from a client.
    """

    election_type: int
    partitions: tuple[tuple[str, int], ...] | None


class ElectionResult(Struct, frozen=True):
    """The result for one partition."""

    topic: str
    partition: int
    error: ErrorCode = ErrorCode.NONE
    message: str | None = None


# --- producer ids ------------------------------------------------------------------------


class AllocateProducerIds(Struct, frozen=True):
    """Assign a block of producer ids to a broker (KIP-730)."""

    broker_id: BrokerId
    broker_epoch: int


class ProducerIdBlock(Struct, frozen=True):
    """The producer ids `first` to `first + count - 1`, which are assigned only once."""

    first: ProducerId
    count: int


type Charge = Callable[[int], None]
"""Counts created or deleted partitions; raises KafkaError above the client's quota (KIP-599)."""


def skip_quota_charge(count: int) -> None:
    """Allow any number: the client has no quota."""
