"""The model of groups of the consumer protocol (KIP-848), and of streams groups (KIP-1071).

It holds their committed records, the responses that members got, and the state of each group
after the coordinator's last step. The rules in `consumer_group_rules` compare coordinators with
this model.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import TypeAlias

from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import Partitions
from minikafka.core.groups.group_commands import ConsumerHeartbeat, Heartbeat, JoinGroup, SyncGroup
from minikafka.core.groups.records.consumer_group_records import (
    ConsumerRecord,
    CurrentAssignment,
    GroupEpoch,
    MemberMetadata,
    StoredAssignment,
)
from minikafka.core.groups.records.streams_group_records import (
    AssignedTasks,
    StoredStreamsAssignment,
    StreamsAssignment,
    StreamsGroupEpoch,
    StreamsMemberMetadata,
    StreamsRecord,
    TargetTasks,
)
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember, MemberState
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.streams_group import StreamsGroup, StreamsMember, StreamsMemberState
from minikafka.core.groups.streams.streams_commands import StreamsHeartbeat

type PartitionOrTask = tuple[TopicId | str, int]
"""A partition of a topic, or an active task: a partition number of a subtopology."""
Group: TypeAlias = ConsumerGroup | StreamsGroup
_Member: TypeAlias = ConsumerMember | StreamsMember


@dataclass
class CommittedGroup:
    """A group according to the committed log.

    Attributes:
        members: the current state of each member.
        stood: the partitions or the tasks of each member in each of its epochs.
        sent_epochs: the highest epoch in a response to each member.
    """

    epoch: int = 0
    members: dict[str, StoredAssignment | StoredStreamsAssignment] = field(default_factory=dict)
    stood: dict[tuple[str, int], list[Partitions | TargetTasks]] = field(default_factory=dict)
    sent_epochs: dict[str, int] = field(default_factory=dict)


@dataclass
class SeenConsumer:
    """A member after the coordinator's last step.

    Attributes:
        heard_ms: time of its last heartbeat, from which its session timeout counts.
        revoking_ms: when it began to revoke partitions or tasks; None if it is not revoking.
        refused_ms: time of its first heartbeat in this epoch for which the log accepted no records.
        joined_ms: time of the last JoinGroup of a classic member, or when the model first saw it.
    """

    member: _Member
    heard_ms: int
    revoking_ms: int | None
    joined_ms: int = 0
    refused_ms: int | None = None


@dataclass
class ConsumerGroupSnapshot:
    """A group after the coordinator's last step."""

    epoch: int
    members: dict[str, SeenConsumer]
    owners: dict[PartitionOrTask, tuple[str, ...]]


class ConsumerGroupModel:
    """The groups of one partition of `__consumer_offsets`.

    Attributes:
        truth: groups according to the committed log, by group id.
        seen: the groups of the latest coordinator.
    """

    def __init__(self) -> None:
        self.truth: dict[str, CommittedGroup] = {}
        self.seen: dict[str, ConsumerGroupSnapshot] = {}
        self._joined: tuple[str, int] | None = None

    def apply_record(self, record: ConsumerRecord | StreamsRecord) -> None:
        """Apply a committed record."""
        if isinstance(record, (GroupEpoch, StreamsGroupEpoch)) and record.value is None:
            self.truth.pop(record.group_id, None)
            return
        if record.value is None and record.group_id not in self.truth:
            return
        group = self.truth.setdefault(record.group_id, CommittedGroup())
        if isinstance(record, (GroupEpoch, StreamsGroupEpoch)) and record.value is not None:
            group.epoch = record.value.epoch
        elif isinstance(record, (MemberMetadata, StreamsMemberMetadata)):
            if record.value is None:
                group.members.pop(record.member_id, None)
        elif isinstance(record, (CurrentAssignment, StreamsAssignment)):
            if record.value is None:
                group.members.pop(record.member_id, None)
                return
            group.members[record.member_id] = record.value
            label = (record.member_id, record.value.epoch)
            assigned = record.value.assigned
            stood = tasks_without_epochs(assigned) if isinstance(assigned, AssignedTasks) else assigned
            group.stood.setdefault(label, []).append(stood)

    def record_heartbeat(self, command: ConsumerHeartbeat | StreamsHeartbeat, now_ms: int) -> None:
        """Store the time of a heartbeat.

        The absence of a static member counts from its last heartbeat.
        """
        seen = self.seen.get(command.group_id)
        known = None if seen is None else seen.members.get(command.member_id)
        if known is None:
            self._joined = (command.member_id, now_ms)
        elif command.member_epoch >= 0:
            known.heard_ms = now_ms

    def record_refused_writes(self, now_ms: int) -> None:
        """Store that the log accepts no records for the heartbeats that arrive now."""
        for seen in self.seen.values():
            for known in seen.members.values():
                if known.heard_ms == now_ms and known.refused_ms is None:
                    known.refused_ms = now_ms

    def record_classic_request(self, command: object, now_ms: int) -> None:
        """Store the time of a request of a classic member, if it is in one of these groups."""
        if not isinstance(command, JoinGroup | SyncGroup | Heartbeat):
            return
        seen = self.seen.get(command.group_id)
        known = None if seen is None else seen.members.get(command.member_id)
        if known is not None:
            known.heard_ms = now_ms
            known.joined_ms = now_ms if isinstance(command, JoinGroup) else known.joined_ms

    def snapshot_groups(self, groups: Iterable[Group], now_ms: int) -> None:
        """Store the current state of the latest coordinator's groups."""
        self.seen = {
            group.group_id: _snapshot_group(self.seen.get(group.group_id), group, now_ms, self._joined)
            for group in groups
        }
        self._joined = None


def find_consumer_or_streams_group(table: GroupTable, group_id: str) -> Group | None:
    """Return a group of a coordinator if this model describes it."""
    return table.consumers.get(group_id) or table.streams.get(group_id)


def consumer_and_streams_groups(table: GroupTable) -> tuple[Group, ...]:
    """Return the groups of a coordinator that this model describes."""
    return (*table.consumers.values(), *table.streams.values())


def tasks_without_epochs(assignment: AssignedTasks) -> TargetTasks:
    """Return the tasks of an assignment, without their epochs."""
    return TargetTasks(frozenset(assignment.active), assignment.standby, assignment.warmup)


def _snapshot_group(
    before: ConsumerGroupSnapshot | None, group: Group, now_ms: int, joined: tuple[str, int] | None
) -> ConsumerGroupSnapshot:
    former = {} if before is None else before.members
    members: dict[str, SeenConsumer] = {}
    for member_id, member in group.members.items():
        known = former.get(member_id)
        revoking_ms = None
        if _is_revoking(member):
            same = known is not None and known.member == member
            revoking_ms = known.revoking_ms if known is not None and same else now_ms
        if known is not None:
            heard_ms = known.heard_ms
        elif joined is not None and joined[0] == member_id:
            heard_ms = joined[1]  # the write of the join may have taken time
        else:
            heard_ms = now_ms
        joined_ms = heard_ms if known is None else known.joined_ms
        refused_ms = known.refused_ms if known is not None and known.member.epoch == member.epoch else None
        members[member_id] = SeenConsumer(member, heard_ms, revoking_ms, joined_ms, refused_ms)
    return ConsumerGroupSnapshot(group.epoch, members, partition_owners(group.members.values()))


def _is_revoking(member: _Member) -> bool:
    if isinstance(member, StreamsMember):
        return member.state is StreamsMemberState.UNREVOKED_TASKS
    return member.state is MemberState.UNREVOKED_PARTITIONS


def partition_owners(members: Iterable[_Member]) -> dict[PartitionOrTask, tuple[str, ...]]:
    """Return the members that own each partition or active task, or are still revoking it."""
    owners_by_partition: dict[PartitionOrTask, tuple[str, ...]] = {}
    for member in members:
        for partition in owned_partitions(member):
            owners_by_partition[partition] = (*owners_by_partition.get(partition, ()), member.member_id)
    return owners_by_partition


def owned_partitions(member: _Member) -> Iterator[PartitionOrTask]:
    """Yield the partitions or active tasks that a member owns or is still revoking."""
    for assigned in (member.assigned, member.pending_revocation):
        if isinstance(assigned, AssignedTasks):
            yield from assigned.active
            continue
        for topic_id, numbers in assigned.items():
            for number in numbers:
                yield topic_id, number
