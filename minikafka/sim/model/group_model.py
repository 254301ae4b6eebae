"""The model of consumer groups.

For each partition of `__consumer_offsets` it holds the committed records, the responses that
members got, and the state of each group after the coordinator's last step. The rules in
`group_rules` and `offset_rules` compare coordinators with this model.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field

from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId, TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, ConsumerHeartbeat, Heartbeat, JoinGroup, SyncGroup
from minikafka.core.groups.records.consumer_group_records import ConsumerRecord
from minikafka.core.groups.records.group_records import CommittedOffset, GroupMetadata, OffsetCommitted, decode_record
from minikafka.core.groups.records.streams_group_records import StreamsRecord
from minikafka.core.groups.state.classic_group import ClassicGroup, GroupState
from minikafka.core.groups.streams.streams_commands import MemberCommand, StreamsHeartbeat
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.sim.model.consumer_group_model import ConsumerGroupModel
lazy from minikafka.core.log.partition_log import PartitionLog

type GroupAndPartition = tuple[str, TopicPartition]
"""A group and a partition that it reads."""


@dataclass
class GroupHistory:
    """The responses to the members of a group, from all its coordinators.

    A static member is identified by its instance id, which does not change (KIP-345).

    Attributes:
        synced: the latest generation whose assignment a member has received; -1 for none.
        given: assignment by generation and member.
        owners: the member that received a partition, by generation.
        leaders: the leader of a generation, by the coordinator's epoch.
        joined: the members that received a generation, by the coordinator's epoch.
        listed: the members in the response to the leader.
        subscribed: the metadata of each member of a generation, by the coordinator's epoch.
    """

    synced: int = -1
    given: dict[tuple[int, str], bytes] = field(default_factory=dict)
    owners: dict[tuple[int, str, int], str] = field(default_factory=dict)
    leaders: dict[tuple[LeaderEpoch, int], str] = field(default_factory=dict)
    joined: dict[tuple[LeaderEpoch, int], dict[str, None]] = field(default_factory=dict)
    listed: dict[tuple[LeaderEpoch, int], tuple[str, ...]] = field(default_factory=dict)
    subscribed: dict[tuple[LeaderEpoch, int, str], bytes] = field(default_factory=dict)


@dataclass
class SeenMember:
    """A member after the coordinator's last step.

    Attributes:
        heard_ms: time of its last request or response, from which its session timeout counts.
        joining, syncing: it waits for the response to its JoinGroup or SyncGroup.
        asked: the latest generation for which it has sent SyncGroup.
    """

    instance_id: str | None
    session_ms: int
    heard_ms: int
    joining: bool
    syncing: bool
    asked: int = -1


@dataclass
class SeenGroup:
    """A group after the coordinator's last step.

    Attributes:
        since_ms: when it entered its current state.
        began_ms: when its generation began.
        join_ms, sync_ms: how long members had to send JoinGroup and SyncGroup: the longest
            rebalance timeout among the members at that time.
        sent: the assignments that the group's leader has sent, by generation and member id.
        fenced: ids of static members that other members have replaced.
    """

    state: GroupState
    generation: int
    since_ms: int
    began_ms: int
    join_ms: int
    sync_ms: int
    members: dict[str, SeenMember] = field(default_factory=dict)
    sent: dict[tuple[int, str], bytes] = field(default_factory=dict)
    fenced: dict[str, None] = field(default_factory=dict)


class OffsetsModel:
    """One partition of `__consumer_offsets`.

    Attributes:
        epoch: the highest leader epoch in which a leader has coordinated.
        tenure: identifies the coordinator that `seen` describes.
        seen: the groups of the latest coordinator.
        command: the last command, until the coordinator has processed it.
        commits: the committed records of each offset in log order; None for a deletion.
        shown: up to which entry of `commits` a client has read or received a response.
        histories: responses to members, by group.
        emptied_ms: when the last member has left, by group without members; wall-clock time.
        consumers: the groups of the consumer protocol and the streams groups.
        refused_ms: when the ISR was last smaller than acks=all needs, so that nothing could be
            written.
        may_have_lost: records were lost, as the settings permit; the rules no longer apply.
    """

    def __init__(self) -> None:
        self.epoch: LeaderEpoch = -1
        self.tenure: object = None
        self.seen: dict[str, SeenGroup] = {}
        self.command: MemberCommand | None = None
        self.commits: dict[GroupAndPartition, list[CommittedOffset | None]] = {}
        self.shown: dict[GroupAndPartition, int] = {}
        self.histories: dict[str, GroupHistory] = {}
        self.emptied_ms: dict[str, int] = {}
        self.may_have_lost = False
        self.consumers = ConsumerGroupModel()
        self.refused_ms = -(2**62)
        self._folded: Offset = 0
        # The offsets in open transactions, which wait for their markers.
        self._pending: dict[ProducerId, list[tuple[GroupAndPartition, Offset, CommittedOffset | None]]] = {}
        self._record_offsets: dict[GroupAndPartition, Offset] = {}

    def group_history(self, group_id: str) -> GroupHistory:
        """Return the responses to the members of a group."""
        return self.histories.setdefault(group_id, GroupHistory())

    def replay_log(self, log: PartitionLog, end: Offset) -> None:
        """Apply the committed records up to `end`, read from a log that has them."""
        start = self._folded
        self._folded = end
        while start < end:
            batch = log.read(start, 1, end, at_least_one=True).batches[0]
            start = batch.next_offset
            if batch.is_control:
                marker = decode_marker(batch)
                ended = self._pending.pop(batch.producer_id, [])
                for commit in ended if marker is not None and marker.committed else ():
                    self._apply_commit(*commit)
            for record in () if batch.is_control else decode_records(batch):
                decoded = decode_record(record.key, record.value)
                if isinstance(decoded, OffsetCommitted):
                    label = (decoded.group_id, TopicPartition(decoded.topic, decoded.partition))
                    if batch.is_transactional:
                        pending = self._pending.setdefault(batch.producer_id, [])
                        pending.append((label, record.offset, decoded.value))
                    else:
                        self._apply_commit(label, record.offset, decoded.value)
                elif isinstance(decoded, ConsumerRecord | StreamsRecord):
                    self.consumers.apply_record(decoded)
                elif isinstance(decoded, GroupMetadata):
                    self._apply_group_metadata(decoded)

    def _apply_group_metadata(self, record: GroupMetadata) -> None:
        """Store when a group became empty, by the clock of its coordinator."""
        self.emptied_ms.pop(record.group_id, None)
        if record.value is None:
            # The group is deleted. A new group with this id starts without a history.
            self.histories.pop(record.group_id, None)
        elif not record.value.members:
            self.emptied_ms[record.group_id] = record.value.state_timestamp_ms

    def _apply_commit(self, label: GroupAndPartition, record_offset: Offset, value: CommittedOffset | None) -> None:
        """Apply a committed offset, unless a later record has set the offset (KAFKA-5247)."""
        if record_offset > self._record_offsets.get(label, -1):
            self._record_offsets[label] = record_offset
            self.commits.setdefault(label, []).append(value)

    def last_committed_offsets(self) -> dict[GroupAndPartition, CommittedOffset]:
        """Return the last committed offset of each group and partition."""
        return {label: commits[-1] for label, commits in self.commits.items() if commits[-1] is not None}

    def register_coordinator_if_latest(self, coordinator: object, epoch: LeaderEpoch) -> bool:
        """Return True if a coordinator is the latest one.

        A new coordinator clears the stored state of its predecessor.
        """
        if epoch < self.epoch:
            return False
        self.epoch = epoch
        if coordinator is not self.tenure:
            self.tenure = coordinator
            self.seen = {}
            self.consumers.seen = {}
        return True

    def record_command(self, command: MemberCommand, groups: Iterable[ClassicGroup], now_ms: int) -> None:
        """Store a command to the coordinator, and its effects on the member that sent it."""
        self.command = command
        if isinstance(command, (ConsumerHeartbeat, StreamsHeartbeat)):
            self.consumers.record_heartbeat(command, now_ms)
            return
        self.consumers.record_classic_request(command, now_ms)
        seen = self.seen.get(command.group_id)
        group = next((candidate for candidate in groups if candidate.group_id == command.group_id), None)
        if seen is None or group is None:
            return
        if isinstance(command, SyncGroup):
            self._record_sync_group(seen, group, command)
        elif isinstance(command, CommitOffsets) and command.producer is not None:
            return  # TxnOffsetCommit does not renew the session
        elif isinstance(command, (Heartbeat, CommitOffsets)):
            member = seen.members.get(command.member_id)
            if member is not None:
                member.heard_ms = now_ms
        elif isinstance(command, JoinGroup) and command.group_instance_id is not None:
            for member_id, member in seen.members.items():
                if member.instance_id == command.group_instance_id and member_id not in group.members:
                    seen.fenced[member_id] = None

    def _record_sync_group(self, seen: SeenGroup, group: ClassicGroup, command: SyncGroup) -> None:
        """Store that a member has sent SyncGroup, and the assignments if it is the leader."""
        if command.generation_id != group.generation_id:
            return
        member = seen.members.get(command.member_id)
        if member is not None:
            member.asked = command.generation_id
        leads = command.member_id == group.leader
        if leads and group.state is GroupState.COMPLETING_REBALANCE:
            for member_id, assignment in command.assignments:
                seen.sent.setdefault((command.generation_id, member_id), assignment)

    def snapshot_groups(self, groups: Iterable[ClassicGroup], now_ms: int) -> None:
        """Store the current state of the latest coordinator's groups."""
        self.seen = {
            group.group_id: self._snapshot_group(self.seen.get(group.group_id), group, now_ms) for group in groups
        }

    def _snapshot_group(self, before: SeenGroup | None, group: ClassicGroup, now_ms: int) -> SeenGroup:
        longest_ms = max((member.rebalance_timeout_ms for member in group.members.values()), default=0)
        seen = before or SeenGroup(group.state, group.generation_id, now_ms, now_ms, longest_ms, longest_ms)
        if group.state is not seen.state or group.generation_id != seen.generation:
            seen.since_ms = now_ms
            seen.join_ms = longest_ms
        is_new_generation = group.generation_id != seen.generation
        if is_new_generation:
            seen.began_ms = now_ms
            seen.sync_ms = longest_ms
            seen.sent.clear()
        seen.state = group.state
        seen.generation = group.generation_id
        former = seen.members
        seen.members = {}
        for member_id, member in group.members.items():
            known = former.get(member_id)
            joining = member.awaiting_join is not None
            syncing = member.awaiting_sync is not None
            # A JoinGroup response renews the session only if it starts a generation. A static
            # member that returns to a stable group starts no generation (KIP-345).
            if (
                known is None
                or (known.joining and not joining and is_new_generation)
                or (known.syncing and not syncing)
            ):
                heard_ms = now_ms
            else:
                heard_ms = known.heard_ms
            seen.members[member_id] = SeenMember(
                member.group_instance_id,
                member.session_timeout_ms,
                heard_ms,
                joining,
                syncing,
                -1 if known is None else known.asked,
            )
        return seen


class GroupModel:
    """All partitions of `__consumer_offsets`, by index.

    Attributes:
        busy: members commit continuously, so the replicas are rarely equal.
    """

    def __init__(self) -> None:
        self.partitions: dict[int, OffsetsModel] = {}
        self.busy = False

    def offsets_partition_model(self, index: int) -> OffsetsModel:
        """Return one partition."""
        return self.partitions.setdefault(index, OffsetsModel())

    def apply_committed_records(self, log: PartitionLog, end: Offset, *, may_have_lost: bool) -> None:
        """Apply the committed records of `log` up to `end`."""
        offsets = self.offsets_partition_model(log.partition.partition)
        offsets.may_have_lost = offsets.may_have_lost or may_have_lost
        if not offsets.may_have_lost:
            offsets.replay_log(log, end)
