"""The coordinator of the groups in one partition of `__consumer_offsets`.

It has no I/O. Commands, time and random numbers are arguments, and the results are decisions. The
caller appends the records of a decision to the partition and passes them to `replay`, except if the
decision has `on_commit`. After the commit, the caller calls `commit` and `on_commit`. If a response
has to wait for other members, the coordinator sets it through the command's `Deferred` argument.
Counterpart: GroupCoordinatorShard, GroupMetadataManager, OffsetMetadataManager. KIP-62, KIP-211,
KIP-229.

There are two replays of the offsets. Decisions use all written records, and responses use the
committed ones. So no client reads an offset that a failover could remove (G4).
"""

from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from copy import copy

from msgspec.structs import replace

from minikafka.core.base.decisions import NOTHING, Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import BrokerBug, ErrorCode
from minikafka.core.base.events import OffsetsExpired
from minikafka.core.base.ids import ProducerId, TopicId, TopicPartition
from minikafka.core.base.seeds import Seeds
from minikafka.core.groups import committed_offsets
from minikafka.core.groups.assignable_topics import Topics
from minikafka.core.groups.classic import membership, syncing
from minikafka.core.groups.classic.rebalance import prepare_rebalance, schedule_heartbeat_timeout
from minikafka.core.groups.committed_offsets import OffsetTable, committed_at_ms
from minikafka.core.groups.consumer import classic_members
from minikafka.core.groups.consumer.consumer_heartbeat import consumer_heartbeat
from minikafka.core.groups.fencing import schedule_member_timeouts
from minikafka.core.groups.group_commands import (
    UNKNOWN_MEMBER,
    CommitOffsets,
    ConsumerHeartbeat,
    ConsumerHeartbeatAnswer,
    DescribedGroup,
    Heartbeat,
    JoinAnswer,
    JoinGroup,
    LeaveGroup,
    ListedGroup,
    PartitionResult,
    ShareHeartbeat,
    ShareHeartbeatAnswer,
    SyncAnswer,
    SyncGroup,
)
from minikafka.core.groups.records.consumer_group_records import ConsumerRecord
from minikafka.core.groups.records.group_records import CommittedOffset, GroupMetadata, GroupRecord, OffsetRecord
from minikafka.core.groups.records.share_group_records import ShareGroupRecord
from minikafka.core.groups.records.streams_group_records import StreamsRecord
from minikafka.core.groups.share.share_heartbeat import share_heartbeat
from minikafka.core.groups.share.share_state import topic_removal_records
from minikafka.core.groups.state.classic_group import CONSUMER_PROTOCOL_TYPE, ClassicGroup, GroupState
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.groups.state.group_limits import GroupLimits, GroupTimeouts
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.group_timers import TimerKey
from minikafka.core.groups.state.modern_group import replay_record
from minikafka.core.groups.state.share_group import ShareGroup
from minikafka.core.groups.state.streams_group import StreamsGroup
lazy from minikafka.core.groups.streams.streams_commands import MemberCommand, StreamsHeartbeat, StreamsHeartbeatAnswer
lazy from minikafka.core.groups.streams.streams_heartbeat import streams_heartbeat

_CLEANUP = ("cleanup",)
# The first parts of the names of timers.
_REBALANCES = ("join", "sync", "revocation")
_SESSIONS = ("heartbeat", "session")  # of classic members, and of all others


def _is_group_empty(table: GroupTable, group_id: str) -> bool:
    modern = table.modern_group(group_id)
    if modern is not None:
        return not modern.members
    return table.groups[group_id].state is GroupState.EMPTY


def _group_tombstones(table: GroupTable, group_id: str) -> tuple[GroupRecord, ...]:
    modern = table.modern_group(group_id)
    if modern is not None:
        return modern.group_tombstones()
    return (GroupMetadata(group_id, None),)


class GroupCoordinator:
    """The groups of one partition.

    Args:
        limits: the configs of the broker.
        seeds: unique for this partition and coordinator epoch, so that member ids never repeat.

    Attributes:
        on_command: if set, it is called with each accepted command of a member.
    """

    def __init__(self, limits: GroupLimits, seeds: Seeds) -> None:
        self.table = self._table = GroupTable(limits, seeds)
        self._written = OffsetTable()
        self._committed = OffsetTable()
        self.on_command: Callable[[MemberCommand, Moment], None] | None = None
        self._skipped = 0
        self._committed_consumers: dict[str, ConsumerGroup] = {}
        self._committed_shares: dict[str, ShareGroup] = {}
        self._committed_streams: dict[str, StreamsGroup] = {}

    # --- the log ---------------------------------------------------------------------------

    def replay(self, records: Iterable[GroupRecord]) -> None:
        """Apply written records. The later record in the log wins."""
        groups = self._table.groups
        for record in records:
            if isinstance(record, OffsetRecord):
                for group_id in self._written.replay(record):
                    # A commit without a member id creates a group that only has offsets.
                    if not self._table.has_group(group_id):
                        groups[group_id] = ClassicGroup(group_id, committed_at_ms(record))
            elif isinstance(record, ConsumerRecord):
                self._replay_consumer(record)
            elif isinstance(record, ShareGroupRecord):
                replay_record(ShareGroup, self._table.shares, record)
            elif isinstance(record, StreamsRecord):
                self._replay_streams(record)
            else:
                self._replay_group(record)

    def _replay_group(self, record: GroupMetadata) -> None:
        former = self._table.groups.get(record.group_id)
        self._table.remove_classic_group(record.group_id)
        if record.value is not None:
            self._table.consumers.pop(record.group_id, None)
            self._table.groups[record.group_id] = ClassicGroup.from_stored_group(record.group_id, record.value)
        elif former is not None:
            former.transition_to(GroupState.DEAD, former.state_timestamp_ms)

    def _replay_consumer(self, record: ConsumerRecord) -> None:
        classic = self._table.groups.get(record.group_id)
        if classic is not None and record.value is not None:
            # No record deletes a group that only has offsets, so the new type replaces it.
            if classic.members or classic.protocol_type is not None:
                raise BrokerBug(f"{record.group_id} is a group of both protocols")
            self._table.remove_classic_group(record.group_id)
        replay_record(ConsumerGroup, self._table.consumers, record)

    def _replay_streams(self, record: StreamsRecord) -> None:
        if record.value is not None:
            # No record deletes a group that only has offsets, so the new type replaces it.
            self._table.remove_classic_group(record.group_id)
        replay_record(StreamsGroup, self._table.streams, record)

    def commit(self, records: Iterable[GroupRecord]) -> None:
        """Apply committed records, in the order of the log, to the state that clients can read."""
        for record in records:
            if isinstance(record, OffsetRecord):
                self._committed.replay(record)
            elif isinstance(record, ConsumerRecord):
                replay_record(ConsumerGroup, self._committed_consumers, record)
            elif isinstance(record, ShareGroupRecord):
                replay_record(ShareGroup, self._committed_shares, record)
            elif isinstance(record, StreamsRecord):
                replay_record(StreamsGroup, self._committed_streams, record)

    def on_loaded(self, now: Moment) -> None:
        """Start after the replay of the log. Each member gets a new session.

        A group with more than group.max.size members rebalances. Then the last members to join are
        removed.
        """
        self._schedule_cleanup(now)
        for group in tuple(self._table.groups.values()):
            for member in group.members.values():
                schedule_heartbeat_timeout(self._table, group, member, now)
            if len(group.members) > self._table.limits.group_max_size:
                waiting = prepare_rebalance(self._table, group, now, "coordinator")
                assert not waiting.records, "members have to join first"
        for modern in self._table.modern_groups():
            schedule_member_timeouts(self._table, modern, now)

    def set_group_timeouts(self, times: Mapping[str, GroupTimeouts], default: GroupTimeouts | None = None) -> None:
        """Set the intervals of groups that have configs of their own, and those of all others."""
        self._table.times = times
        if default is not None:
            self._table.default_times = default

    def update_topics(self, topics: Topics, changed: Iterable[str]) -> None:
        """Set the current topics. Groups check the changed ones at the next heartbeat."""
        self._table.update_topics(topics, changed)

    def unload(self, error: ErrorCode) -> None:
        """Stop. Waiting requests get `error`, and the clients look for the new coordinator."""
        self._table.timers.clear()
        groups = self._table.groups
        self._table.groups = {}
        self._table.consumers.clear()
        self._table.shares.clear()
        self._table.streams.clear()
        self._committed_consumers.clear()
        self._committed_shares.clear()
        self._committed_streams.clear()
        for group in groups.values():
            for member in group.members.values():
                member.complete_join(JoinAnswer(error, UNKNOWN_MEMBER))
                member.complete_sync(SyncAnswer(error))
            if group.state is not GroupState.DEAD:
                group.transition_to(GroupState.DEAD, group.state_timestamp_ms)

    # --- time ------------------------------------------------------------------------------

    def next_deadline_ms(self) -> int | None:
        """Return the time of the next `tick`, or None if no deadline is set."""
        return self._table.timers.next_deadline_ms()

    def tick(self, now: Moment) -> Decision[None] | None:
        """Run the first action that is due, or return None. Call it again until it returns None."""
        action = self._table.timers.pop_due_action(now.ms)
        return None if action is None else action(now)

    def group_and_member_ids(self) -> Iterator[tuple[str, str]]:
        """Yield the group id and the member id of all members."""
        table = self._table
        for groups in (table.groups, table.consumers, table.shares, table.streams):
            for group_id, group in groups.items():
                for member_id in group.members:
                    yield group_id, member_id

    def member_ids(self, group_id: str) -> list[str]:
        """Return the ids of a group's members, including pending ones."""
        joined = [member_id for name, member_id in self.group_and_member_ids() if name == group_id]
        with_session = [key[2] for key in self._table.timers if key[0] in _SESSIONS and key[1] == group_id]
        return list(dict.fromkeys([*joined, *with_session]))

    def expire_dead_member(self, group_id: str, member_id: str, now: Moment) -> int:
        """Expire a session even if a waiting request has suspended it, and return the milliseconds that it had left."""
        group = self._table.groups.get(group_id)
        member = None if group is None else group.members.get(member_id)
        if group is not None and member is not None and (member.is_new or member.has_satisfied_heartbeat()):
            member.complete_join(JoinAnswer(ErrorCode.UNKNOWN_MEMBER_ID, member_id))
            member.complete_sync(SyncAnswer(ErrorCode.UNKNOWN_MEMBER_ID))
            schedule_heartbeat_timeout(self._table, group, member, now)
        deadlines_ms = [self._table.timers.deadline_ms((kind, group_id, member_id)) for kind in _SESSIONS]
        self.expire_member_sessions(lambda key: key == (group_id, member_id), now)
        return max((due_ms - now.ms for due_ms in deadlines_ms if due_ms is not None), default=0)

    def expire_member_sessions(self, is_member_gone: Callable[[tuple[str, ...]], bool], now: Moment) -> None:
        """Expire the sessions of some members; `tick` removes them.

        Args:
            is_member_gone: gets the group id and member id of each member, and of each pending one.
        """
        self._table.timers.make_due_now(lambda key: key[0] in _SESSIONS and is_member_gone(key[1:]), now.ms)

    def schedule_expiry_check_now(self, now: Moment) -> None:
        """Make the next `tick` delete expired offsets, even if the check is not due yet."""
        self._table.timers.schedule(_CLEANUP, now.ms, self._expire_offsets_and_groups)

    def postpone_timers_for_clock_skip(self, skip_ms: int, connected: Container[TimerKey], *, first: bool) -> None:
        """Prepare for a clock that is about to skip `skip_ms`, in several steps.

        The caller ends with `schedule_expiry_check_now`, so the periodic check needs no steps.
        Connected members keep their sessions, because their clients would have sent heartbeats.
        They had no time to take part in a rebalance that began since the first step, so its
        timeout does not pass either.

        Args:
            skip_ms: the time that is left to skip, in this step and the later ones.
            connected: group id and member id of each member with a connected client.
            first: True for the first step.
        """

        def should_postpone(key: TimerKey) -> bool:
            if key[0] in _SESSIONS:
                return key[1:] in connected
            return key == _CLEANUP or (not first and key[0] in _REBALANCES)

        since = 0 if first else self._skipped
        self._skipped = self._table.timers.postpone_matching(skip_ms, should_postpone, since)

    # --- members ---------------------------------------------------------------------------

    def join_group(self, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment) -> Decision[None]:
        """Handle JoinGroup; see `membership.join_group` and `classic_members`."""
        return self._notify_command_observer(command, now, self._join(command, answer, now))

    def _join(self, command: JoinGroup, answer: Deferred[JoinAnswer], now: Moment) -> Decision[None]:
        group_id = command.group_id
        consumers = self._table.consumers.get(group_id)
        group = consumers or self._table.streams.get(group_id)
        if group is None:
            return membership.join_group(self._table, command, answer, now)
        if consumers is not None and consumers.members:
            return classic_members.join_classic_member(self._table, consumers, command, answer, now)
        if group.members:
            answer.set_result(JoinAnswer(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, command.member_id))
            return NOTHING
        if command.member_id != UNKNOWN_MEMBER:
            answer.set_result(JoinAnswer(ErrorCode.UNKNOWN_MEMBER_ID, command.member_id))
            return NOTHING
        # The first member decides the type of an empty group.
        self._table.consumers.pop(group_id, None)
        self._table.streams.pop(group_id, None)
        decision = membership.join_group(self._table, command, answer, now)
        return replace(decision, records=(*group.group_tombstones(), *decision.records))

    def sync_group(self, command: SyncGroup, answer: Deferred[SyncAnswer], now: Moment) -> Decision[None]:
        """Handle SyncGroup; see `syncing.sync_group` and `classic_members`."""
        group = self._table.consumers.get(command.group_id)
        if group is not None:
            decision = classic_members.sync_classic_member(self._table, group, command, answer, now)
        else:
            decision = syncing.sync_group(self._table, command, answer, now)
        return self._notify_command_observer(command, now, decision)

    def heartbeat(self, command: Heartbeat, now: Moment) -> Decision[ErrorCode]:
        """Handle Heartbeat; see `syncing.handle_heartbeat` and `classic_members`."""
        group = self._table.consumers.get(command.group_id)
        if group is not None:
            decision = classic_members.heartbeat_classic_member(self._table, group, command, now)
        else:
            decision = syncing.handle_heartbeat(self._table, command, now)
        return self._notify_command_observer(command, now, decision)

    def leave_group(self, command: LeaveGroup, now: Moment) -> Decision[tuple[ErrorCode, ...]]:
        """Remove members; see `membership.leave_group` and `classic_members`."""
        group = self._table.consumers.get(command.group_id)
        if group is not None:
            decision = classic_members.leave_consumer_group(self._table, group, command, now)
        else:
            decision = membership.leave_group(self._table, command, now)
        return self._notify_command_observer(command, now, decision)

    def _notify_command_observer[T](self, command: MemberCommand, now: Moment, decision: Decision[T]) -> Decision[T]:
        """Report an accepted command to the observer, and pass its decision through."""
        if self.on_command is not None:
            self.on_command(command, now)
        return decision

    def consumer_heartbeat(self, command: ConsumerHeartbeat, now: Moment) -> Decision[ConsumerHeartbeatAnswer]:
        """Handle ConsumerGroupHeartbeat; see `consumer_heartbeat`."""
        return self._notify_command_observer(command, now, consumer_heartbeat(self._table, command, now))

    def share_heartbeat(self, command: ShareHeartbeat, now: Moment) -> Decision[ShareHeartbeatAnswer]:
        """Handle ShareGroupHeartbeat; see `share_heartbeat`."""
        return share_heartbeat(self._table, command, now)

    def streams_heartbeat(self, command: StreamsHeartbeat, now: Moment) -> Decision[StreamsHeartbeatAnswer]:
        """Handle StreamsGroupHeartbeat; see `streams_heartbeat`."""
        return self._notify_command_observer(command, now, streams_heartbeat(self._table, command, now))

    # --- offsets ---------------------------------------------------------------------------

    def commit_offsets(self, command: CommitOffsets, now: Moment) -> Decision[tuple[PartitionResult, ...]]:
        """Store the offsets of a group; see `committed_offsets.commit_offsets`."""
        return self._notify_command_observer(command, now, committed_offsets.commit_offsets(self._table, command, now))

    def committed_offsets_of(self, group_id: str) -> Mapping[TopicPartition, CommittedOffset]:
        """Return the committed offsets of a group. An unknown group has none."""
        return self._committed.offsets_of_group(group_id)

    def committed_offsets_in(self, partition: TopicPartition) -> Mapping[str, CommittedOffset]:
        """Return the committed offsets in a partition, by group."""
        return self._committed.offsets_in(partition)

    def after_committed_transactions(self, producer_ids: Iterable[ProducerId]) -> GroupCoordinator:
        """Return a copy for reading, in which these producers' commit markers have arrived."""
        other = copy(self)
        other._committed = self._committed.after_committed_transactions(producer_ids)  # noqa: SLF001 - a copy of self
        return other

    def unstable_partitions(self, group_id: str) -> Collection[TopicPartition]:
        """Return the partitions for which an open transaction has an offset (KIP-447)."""
        # Uncommitted records count too: a new owner must wait for any offset that may change.
        return self._written.unstable_partitions(group_id)

    def check_offset_fetch(self, group_id: str, member_id: str | None, member_epoch: int) -> None:
        """Check the epoch of a fetching member; see `ModernGroup.check_offset_fetch`."""
        consumers = self._committed_consumers.get(group_id)
        group = consumers or self._committed_streams.get(group_id)
        if group is not None:
            group.check_offset_fetch(member_id, member_epoch)

    def delete_offsets(
        self, group_id: str, partitions: Sequence[TopicPartition]
    ) -> Decision[tuple[PartitionResult, ...]]:
        """Delete some offsets of a group; see `committed_offsets.delete_offsets`."""
        return committed_offsets.delete_offsets(self._table, self._written, group_id, partitions)

    def on_topics_removed(self, topics: Sequence[str], topic_ids: Sequence[TopicId] = ()) -> Decision[None]:
        """Delete the offsets and the share state of deleted topics."""
        records: tuple[GroupRecord, ...] = self._written.topic_tombstones(topics, topic_ids)
        shares = topic_removal_records(self._table.shares.values(), topic_ids)
        return Decision((*records, *shares), None)

    # --- groups ----------------------------------------------------------------------------

    def delete_groups(self, group_ids: Sequence[str]) -> Decision[tuple[tuple[str, ErrorCode], ...]]:
        """Delete groups without members, and their offsets (KIP-229)."""
        results: list[tuple[str, ErrorCode]] = []
        records: list[GroupRecord] = []
        for group_id in dict.fromkeys(group_ids):
            if not self._table.has_group(group_id):
                error = ErrorCode.GROUP_ID_NOT_FOUND
            elif not _is_group_empty(self._table, group_id):
                error = ErrorCode.NON_EMPTY_GROUP
            else:
                error = ErrorCode.NONE
                records += committed_offsets.offset_tombstones(self._written, group_id)
                records += _group_tombstones(self._table, group_id)
            results.append((group_id, error))
        return Decision(tuple(records), tuple(results))

    def list_groups(self) -> tuple[ListedGroup, ...]:
        """Return every group."""
        return (
            *(group.to_listed_group() for group in self._table.groups.values()),
            *(
                ListedGroup(group_id, CONSUMER_PROTOCOL_TYPE, group.state_name, "consumer")
                for group_id, group in self._committed_consumers.items()
                if group_id not in self._table.groups
            ),
            *(
                ListedGroup(group_id, "share", group.state_name, "share")
                for group_id, group in self._committed_shares.items()
            ),
            *(
                ListedGroup(group_id, "streams", streams.state_name, "streams")
                for group_id, streams in self._committed_streams.items()
            ),
        )

    def describe_group(self, group_id: str) -> DescribedGroup:
        """Return a classic group for DescribeGroups; raises KafkaError GROUP_ID_NOT_FOUND."""
        group = self._table.groups.get(group_id)
        if group is None:
            raise self._table.not_found_error(group_id, "classic")
        return group.describe()

    def describe_consumer_group(self, group_id: str) -> tuple[ConsumerGroup, str]:
        """Return the committed state of a consumer group, and the name of its assignor.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND.
        """
        group = self._committed_consumers.get(group_id)
        if group is None:
            raise self._table.not_found_error(group_id, "consumer")
        return group, group.preferred_assignor() or self._table.limits.consumer.assignors[0]

    def describe_share_group(self, group_id: str) -> tuple[ShareGroup, str]:
        """Return the committed state of a share group, and the name of its assignor.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND.
        """
        group = self._committed_shares.get(group_id)
        if group is None:
            raise self._table.not_found_error(group_id, "share")
        return group, "simple"

    def describe_streams_group(self, group_id: str) -> tuple[StreamsGroup, StreamsGroup]:
        """Return the committed state of a streams group, and the group with its latest state.

        Only the second has the state that is not in the log, such as the configured topology.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND.
        """
        group = self._committed_streams.get(group_id)
        if group is None:
            raise self._table.not_found_error(group_id, "streams")
        return group, self._table.streams.get(group_id, group)

    def classic_groups(self) -> tuple[ClassicGroup, ...]:
        """Return all classic groups. Callers must not change them."""
        return tuple(self._table.groups.values())

    def has_classic_group_in_use(self) -> bool:
        """Return True if a classic group has current or pending members, or is rebalancing."""
        # Each session and each rebalance has a timer, so idle groups need not be read.
        groups = self._table.groups
        return any(key != _CLEANUP and key[1] in groups for key in self._table.timers)

    @property
    def written_offsets(self) -> OffsetTable:
        """The table of all written offsets, which outlasts `unload`. Do not change it."""
        return self._written

    def all_offsets(self) -> dict[tuple[str, TopicPartition], CommittedOffset]:
        """Return all written offsets, committed or not."""
        return self._written.all_offsets()

    def classic_group(self, group_id: str) -> ClassicGroup | None:
        """Return a classic group, or None. Callers must not change it."""
        return self._table.groups.get(group_id)

    def consumer_group(self, group_id: str) -> ConsumerGroup | None:
        """Return a consumer group, or None. Callers must not change it."""
        return self._table.consumers.get(group_id)

    # --- retention -------------------------------------------------------------------------

    def _schedule_cleanup(self, now: Moment) -> None:
        deadline_ms = now.ms + self._table.limits.offsets_retention_check_interval_ms
        self._table.timers.schedule(_CLEANUP, deadline_ms, self._expire_offsets_and_groups)

    def _expire_offsets_and_groups(self, now: Moment) -> Decision[None]:
        """Delete expired offsets, and groups that have neither members nor offsets."""
        self._schedule_cleanup(now)
        table = self._table
        records: list[GroupRecord] = []
        events: list[OffsetsExpired] = []
        groups: tuple[ClassicGroup | ConsumerGroup | StreamsGroup, ...] = (
            *table.groups.values(),
            *table.consumers.values(),
            *table.streams.values(),
        )
        for group in groups:
            gone, empty = committed_offsets.expired_offset_tombstones(table, self._written, group, now)
            records += gone
            if gone:
                partitions = tuple(TopicPartition(offset.topic, offset.partition) for offset in gone)
                events.append(OffsetsExpired(reason="offsets", group=group.group_id, partitions=partitions))
            if empty and _is_group_empty(table, group.group_id):
                records += _group_tombstones(table, group.group_id)
        return Decision(tuple(records), None, events=tuple(events))

    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        for group_id, group in self._table.groups.items():
            if group.group_id != group_id:
                raise BrokerBug(f"group {group.group_id} stands under {group_id}")
            group.check_invariants()
        for modern in self._table.modern_groups():
            if isinstance(modern, ConsumerGroup) and modern.group_id in self._table.groups:
                raise BrokerBug(f"group {modern.group_id} is there twice")
            modern.check_invariants()
