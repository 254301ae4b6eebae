"""The records of consumer groups, equal to those of Apache Kafka 4.4 byte by byte.

A group has several records, so that a heartbeat writes only what it changes. A value of None
deletes the entry of the key. Values have version 0 and tagged fields.
Counterpart: GroupCoordinatorRecordHelpers and the generated classes ConsumerGroup*Key and
ConsumerGroup*Value. KIP-848, KIP-1101, KIP-1251, KIP-1263.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple, TypeAlias

from msgspec import Struct

from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import Partitions, group_partitions_by_topic
from minikafka.core.groups.records.record_parts import (
    STRINGS,
    TARGET,
    TARGET_EPOCH,
    PartitionsWithEpochs,
    RecordLayout,
    RecordOfGroup,
    RecordOfMember,
    StoredTarget,
    partitions_with_epochs_codec,
)
from minikafka.core.wire.field_codecs import (
    BYTE,
    DATA,
    ID,
    INT,
    LONG,
    NULLABLE_STRING,
    STRING,
    FieldCodec,
    TaggedField,
    array_of,
    converting_codec,
    nullable,
    struct_of,
    tuple_of,
)
from minikafka.core.wire.record_reader import RecordReader


class StoredEpoch(NamedTuple):
    """The epoch of a group, and the hash of its subscribed topics."""

    epoch: int
    metadata_hash: int = 0


class GroupEpoch(RecordOfGroup[StoredEpoch], frozen=True):
    """The epoch of a group (ConsumerGroupMetadata). A value of None deletes the group."""


class PartitionMetadata(RecordOfGroup[bytes], frozen=True):
    """The topics of a group (ConsumerGroupPartitionMetadata).

    Kafka wrote this record until version 4.0. The coordinator only deletes it, as later
    versions do.
    """


class ClassicMemberMetadata(Struct, frozen=True):
    """The JoinGroup fields of a member that uses the classic protocol.

    `protocols` has pairs of a name and a subscription, in the member's order of preference.
    """

    session_timeout_ms: int
    protocols: tuple[tuple[str, bytes], ...]


class StoredConsumer(Struct, frozen=True):
    """The subscription and the settings of a member; see `ConsumerMember`."""

    instance_id: str | None
    rack_id: str | None
    client_id: str
    client_host: str
    topic_names: tuple[str, ...]
    regex: str | None
    rebalance_timeout_ms: int
    server_assignor: str | None
    classic: ClassicMemberMetadata | None = None


class MemberMetadata(RecordOfMember[StoredConsumer], frozen=True):
    """A member and its subscription (ConsumerGroupMemberMetadata)."""


class TargetEpoch(RecordOfGroup[StoredTarget], frozen=True):
    """The epoch of the target assignment (ConsumerGroupTargetAssignmentMetadata)."""


class TargetAssignment(RecordOfMember[Partitions], frozen=True):
    """The target assignment of a member (ConsumerGroupTargetAssignmentMember)."""


class StoredAssignment(Struct, frozen=True):
    """The current assignment of a member, and its epochs; see `ConsumerMember`.

    `assignment_epochs` can lack partitions. They count as assigned in `epoch`.
    """

    epoch: int
    previous_epoch: int
    state: int
    assigned: Partitions
    pending_revocation: Partitions
    assignment_epochs: Mapping[tuple[TopicId, int], int] = {}


class CurrentAssignment(RecordOfMember[StoredAssignment], frozen=True):
    """The current assignment of a member (ConsumerGroupCurrentMemberAssignment)."""


class StoredExpression(Struct, frozen=True):
    """The topics that match a regular expression, ascending.

    `version` is the last metadata offset that the match includes.
    """

    topics: tuple[str, ...]
    version: int
    timestamp_ms: int


class RegularExpression(Struct, frozen=True):
    """A resolved regular expression (ConsumerGroupRegularExpression)."""

    group_id: str
    regex: str
    value: StoredExpression | None


ConsumerRecord: TypeAlias = (
    GroupEpoch
    | PartitionMetadata
    | MemberMetadata
    | TargetEpoch
    | TargetAssignment
    | CurrentAssignment
    | RegularExpression
)


def _assignment_to_fields(value: StoredAssignment) -> tuple[object, ...]:
    known = value.assignment_epochs
    default = max(value.epoch, 0)
    assigned, revoked = (
        [
            PartitionsWithEpochs(topic_id, numbers, [known.get((topic_id, n), default) for n in numbers])
            for topic_id, numbers in partitions.items()
        ]
        for partitions in (value.assigned, value.pending_revocation)
    )
    return value.epoch, value.previous_epoch, value.state, assigned, revoked


def _assignment_from_fields(fields: tuple[Any, ...]) -> StoredAssignment:
    epoch, previous_epoch, state, assigned, revoked = fields
    return StoredAssignment(
        epoch,
        previous_epoch,
        state,
        group_partitions_by_topic((topic.key, topic.numbers) for topic in assigned),
        group_partitions_by_topic((topic.key, topic.numbers) for topic in revoked),
        {
            (topic.key, number): since
            for topic in (*assigned, *revoked)
            for number, since in topic.epochs_by_partition().items()
        },
    )


_EPOCH = struct_of(StoredEpoch, epoch=INT, metadata_hash=TaggedField(0, LONG, omitted=0))
# The record keeps its whole value, including the two bytes of the version.
_UNREAD = FieldCodec(lambda value: value[2:], RecordReader.whole_buffer)
_CLASSIC = struct_of(ClassicMemberMetadata, session_timeout_ms=INT, protocols=array_of(tuple_of(STRING, DATA)))
_MEMBER = struct_of(
    StoredConsumer,
    instance_id=NULLABLE_STRING,
    rack_id=NULLABLE_STRING,
    client_id=STRING,
    client_host=STRING,
    topic_names=STRINGS,
    regex=NULLABLE_STRING,
    rebalance_timeout_ms=INT,
    server_assignor=NULLABLE_STRING,
    classic=TaggedField(0, nullable(_CLASSIC)),
)
_CURRENT = tuple_of(INT, INT, BYTE, partitions_with_epochs_codec(ID), partitions_with_epochs_codec(ID))
_EXPRESSION = struct_of(StoredExpression, topics=STRINGS, version=LONG, timestamp_ms=LONG)

CONSUMER_FORMATS = (
    RecordLayout(GroupEpoch, 3, _EPOCH),
    RecordLayout(PartitionMetadata, 4, _UNREAD),
    RecordLayout(MemberMetadata, 5, _MEMBER),
    RecordLayout(TargetEpoch, 6, TARGET_EPOCH),
    RecordLayout(TargetAssignment, 7, TARGET),
    RecordLayout(CurrentAssignment, 8, converting_codec(_CURRENT, _assignment_to_fields, _assignment_from_fields)),
    RecordLayout(RegularExpression, 16, _EXPRESSION),
)
