"""The records of share groups, equal to those of Apache Kafka 4.4 byte by byte.

They resemble the records of consumer groups, but have other numbers. A value of None deletes the
entry of the key.
Counterpart: GroupCoordinatorRecordHelpers and the generated classes ShareGroup*Key and
ShareGroup*Value. KIP-932.
"""

from collections.abc import Mapping
from typing import Any, TypeAlias

from msgspec import Struct

from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import Partitions, group_partitions_by_topic
from minikafka.core.groups.records.consumer_group_records import StoredEpoch
from minikafka.core.groups.records.record_parts import (
    PARTITIONS,
    STRINGS,
    TARGET,
    TARGET_EPOCH,
    RecordLayout,
    RecordOfGroup,
    RecordOfMember,
    StoredTarget,
)
from minikafka.core.wire.field_codecs import (
    BYTE,
    ID,
    INT,
    LONG,
    NULLABLE_STRING,
    STRING,
    array_of,
    converting_codec,
    struct_of,
    tuple_of,
)

_STABLE = 0


class ShareEpoch(RecordOfGroup[StoredEpoch], frozen=True):
    """The epoch of a group (ShareGroupMetadata). A value of None deletes the group."""


class StoredShareMember(Struct, frozen=True):
    """The subscription and the client of a member; see `ShareMember`."""

    rack_id: str | None
    client_id: str
    client_host: str
    topic_names: tuple[str, ...]


class ShareMemberMetadata(RecordOfMember[StoredShareMember], frozen=True):
    """A member and its subscription (ShareGroupMemberMetadata)."""


class ShareTargetEpoch(RecordOfGroup[StoredTarget], frozen=True):
    """The epoch of the target assignment (ShareGroupTargetAssignmentMetadata)."""


class ShareTargetAssignment(RecordOfMember[Partitions], frozen=True):
    """The target assignment of a member (ShareGroupTargetAssignmentMember)."""


class StoredShareAssignment(Struct, frozen=True):
    """The assignment that a member has received, and its epochs."""

    epoch: int
    previous_epoch: int
    assigned: Partitions


class ShareAssignment(RecordOfMember[StoredShareAssignment], frozen=True):
    """The current assignment of a member (ShareGroupCurrentMemberAssignment)."""


class StoredStatePartitions(Struct, frozen=True):
    """The partitions for which share coordinators store the state of the group.

    Attributes:
        initializing: partitions whose state is being created.
        initialized: partitions that have state, and can be assigned.
        deleting: topics whose state is being deleted.
        names: the names of all these topics.
    """

    initializing: Partitions = {}
    initialized: Partitions = {}
    deleting: tuple[TopicId, ...] = ()
    names: Mapping[TopicId, str] = {}


class ShareStatePartitions(RecordOfGroup[StoredStatePartitions], frozen=True):
    """The partitions with share state (ShareGroupStatePartitionMetadata)."""


ShareGroupRecord: TypeAlias = (
    ShareEpoch | ShareMemberMetadata | ShareTargetEpoch | ShareTargetAssignment | ShareAssignment | ShareStatePartitions
)


def _state_to_fields(state: StoredStatePartitions) -> tuple[object, ...]:
    initializing, initialized = (
        [(topic_id, state.names[topic_id], numbers) for topic_id, numbers in topics.items()]
        for topics in (state.initializing, state.initialized)
    )
    deleting = [(topic_id, state.names[topic_id]) for topic_id in state.deleting]
    return initializing, initialized, deleting


def _state_from_fields(fields: tuple[Any, ...]) -> StoredStatePartitions:
    initializing, initialized, deleting = fields
    return StoredStatePartitions(
        group_partitions_by_topic((topic_id, numbers) for topic_id, _, numbers in initializing),
        group_partitions_by_topic((topic_id, numbers) for topic_id, _, numbers in initialized),
        tuple(topic_id for topic_id, _ in deleting),
        {topic_id: name for topics in fields for topic_id, name, *_ in topics},
    )


_MEMBER = struct_of(
    StoredShareMember, rack_id=NULLABLE_STRING, client_id=STRING, client_host=STRING, topic_names=STRINGS
)
_CURRENT = converting_codec(
    tuple_of(INT, INT, BYTE, PARTITIONS),
    lambda value: (value.epoch, value.previous_epoch, _STABLE, value.assigned),
    lambda fields: StoredShareAssignment(fields[0], fields[1], assigned=fields[3]),
)
_NAMED_PARTITIONS = array_of(tuple_of(ID, STRING, array_of(INT)))
_STATE = tuple_of(_NAMED_PARTITIONS, _NAMED_PARTITIONS, array_of(tuple_of(ID, STRING)))

SHARE_FORMATS = (
    RecordLayout(ShareMemberMetadata, 10, _MEMBER),
    RecordLayout(ShareEpoch, 11, struct_of(StoredEpoch, epoch=INT, metadata_hash=LONG)),
    RecordLayout(ShareTargetEpoch, 12, TARGET_EPOCH),
    RecordLayout(ShareTargetAssignment, 13, TARGET),
    RecordLayout(ShareAssignment, 14, _CURRENT),
    RecordLayout(ShareStatePartitions, 15, converting_codec(_STATE, _state_to_fields, _state_from_fields)),
)
