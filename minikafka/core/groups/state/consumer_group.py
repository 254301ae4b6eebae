"""One consumer group and its members: the replay of its records.

The state changes only by records that are in the log. The modules of `consumer/` create them.
Counterpart: ConsumerGroup, ConsumerGroupMember, MemberState. KIP-848, KIP-1251.

Rules of this file
    A partition has one owner: the member that has it assigned or has not revoked it yet.
    The group epoch increases when members or topics change. The target assignment belongs to one
    group epoch, and each member has the epoch that it has reached.
    Members keep the order in which they joined.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import Enum, IntEnum
from typing import override

from msgspec.structs import asdict, replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import (
    NO_PARTITIONS,
    Partitions,
    Topics,
    flatten_partitions,
    subscribed_topics_hash,
)
from minikafka.core.groups.group_commands import LEAVE_EPOCH, LEAVE_STATIC_EPOCH, OffsetToCommit
from minikafka.core.groups.records.consumer_group_records import (
    ClassicMemberMetadata,
    ConsumerRecord,
    CurrentAssignment,
    GroupEpoch,
    MemberMetadata,
    PartitionMetadata,
    RegularExpression,
    StoredAssignment,
    StoredConsumer,
    StoredEpoch,
    StoredExpression,
    TargetAssignment,
    TargetEpoch,
)
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.state.modern_group import ModernGroup, ModernMember


class MemberState(IntEnum):
    """The progress of a member towards its target assignment, by Kafka's numbers."""

    STABLE = 0
    """It has its whole target assignment of `epoch`."""
    UNREVOKED_PARTITIONS = 1
    """It has to revoke partitions, and has not confirmed that yet."""
    UNRELEASED_PARTITIONS = 2
    """It waits for other members to revoke partitions."""
    UNKNOWN = 127
    """A newer release wrote another state."""


class ConsumerMember(ModernMember, frozen=True):
    """A member.

    Attributes:
        topic_names: ascending.
        regex: a subscription in addition to `topic_names`; "" or None if there is none.
        assigned: the partitions that the member can read.
        pending_revocation: partitions that the member must revoke, and has not confirmed yet.
        assignment_epochs: for each of these partitions, the epoch in which the member got it.
        classic: set if the member uses the classic protocol.
    """

    state: MemberState = MemberState.STABLE
    topic_names: tuple[str, ...] = ()
    regex: str | None = ""
    server_assignor: str | None = None
    assigned: Partitions = NO_PARTITIONS
    pending_revocation: Partitions = NO_PARTITIONS
    assignment_epochs: Mapping[tuple[TopicId, int], int] = {}
    classic: ClassicMemberMetadata | None = None

    @property
    @override
    def is_revoking(self) -> bool:
        """See `ModernMember`. A classic member confirms by joining again."""
        return self.state is MemberState.UNREVOKED_PARTITIONS and self.classic is None

    @property
    @override
    def stale_epoch_code_and_label(self) -> tuple[ErrorCode, str]:
        """See `ModernMember`."""
        if self.classic is None:
            return super().stale_epoch_code_and_label
        return ErrorCode.ILLEGAL_GENERATION, "generation id"

    def as_departed_static_member(self) -> ConsumerMember:
        """Return a static member after it has left temporarily. It has revoked its partitions."""
        return replace(
            self,
            epoch=LEAVE_STATIC_EPOCH,
            pending_revocation=NO_PARTITIONS,
            assignment_epochs=dict.fromkeys(flatten_partitions(self.assigned), 0),
        )

    def is_reconciled_to(self, assignment_epoch: int) -> bool:
        """Return whether the member has its whole target assignment of that epoch."""
        return self.state is MemberState.STABLE and self.epoch == assignment_epoch

    # --- the log ---------------------------------------------------------------------------

    def metadata_record(self, group_id: str) -> MemberMetadata:
        """Return the record of the member's subscription and settings."""
        value = StoredConsumer(
            instance_id=self.instance_id,
            rack_id=self.rack_id,
            client_id=self.client_id,
            client_host=self.client_host,
            topic_names=self.topic_names,
            regex=self.regex,
            rebalance_timeout_ms=self.rebalance_timeout_ms,
            server_assignor=self.server_assignor,
            classic=self.classic,
        )
        return MemberMetadata(group_id, self.member_id, value)

    def assignment_record(self, group_id: str) -> CurrentAssignment:
        """Return the record of the member's assignment."""
        value = StoredAssignment(
            self.epoch,
            self.previous_epoch,
            int(self.state),
            self.assigned,
            self.pending_revocation,
            self.assignment_epochs,
        )
        return CurrentAssignment(group_id, self.member_id, value)

    def with_metadata(self, value: StoredConsumer) -> ConsumerMember:
        """Return the member with the subscription and the settings of a record."""
        fields = asdict(value) | {"topic_names": tuple(sorted(value.topic_names))}
        return replace(self, **fields)

    def with_assignment(self, value: StoredAssignment | None) -> ConsumerMember:
        """Return the member with the assignment of a record. The member is deleted after None."""
        if value is None:
            return replace(
                self,
                epoch=LEAVE_EPOCH,
                previous_epoch=LEAVE_EPOCH,
                assigned=NO_PARTITIONS,
                pending_revocation=NO_PARTITIONS,
                assignment_epochs={},
            )
        known = value.state in tuple(MemberState)
        return replace(
            self,
            epoch=value.epoch,
            previous_epoch=value.previous_epoch,
            state=MemberState(value.state) if known else MemberState.UNKNOWN,
            assigned=value.assigned,
            pending_revocation=value.pending_revocation,
            assignment_epochs=_assignment_epochs(value),
        )


def _assignment_epochs(value: StoredAssignment) -> Mapping[tuple[TopicId, int], int]:
    """Return the epoch of each partition. Records before Kafka 4.3 do not have it."""
    default = max(value.epoch, 0)
    pairs = flatten_partitions(value.assigned, value.pending_revocation)
    return {pair: value.assignment_epochs.get(pair, default) for pair in pairs}


class ConsumerState(Enum):
    """The state of a group. The values are the names that clients get."""

    EMPTY = "Empty"
    ASSIGNING = "Assigning"
    """It needs a new target assignment."""
    RECONCILING = "Reconciling"
    """Not all members have reached their target assignment."""
    STABLE = "Stable"
    DEAD = "Dead"


class ConsumerGroup(ModernGroup[ConsumerMember, Partitions]):
    """A consumer group.

    Attributes:
        owners: the owner of each partition, by member id.
        expressions: the resolved regular expressions.
        has_partition_metadata: an older release wrote a record that has to be deleted.
        reported: the partitions that each member last reported as its own. Only the safeguards
            for short heartbeat intervals fill this mapping, and the log does not have it.
    """

    KIND = "consumer"
    EPOCH_RECORD = GroupEpoch
    MEMBER_RECORDS = (CurrentAssignment, TargetAssignment, MemberMetadata)

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.owners: dict[tuple[TopicId, int], str] = {}
        self.expressions: dict[str, StoredExpression] = {}
        self.has_partition_metadata = False
        self.reported: dict[str, Partitions] = {}
        # The numbers of members that name each topic, expression, and assignor.
        self._topics: dict[str, int] = {}
        self._regexes: dict[str, int] = {}
        self._assignors: dict[str, int] = {}

    # --- inspection ------------------------------------------------------------------------

    @property
    def state(self) -> ConsumerState:
        """The current state."""
        if not self.members:
            return ConsumerState.EMPTY
        if self.epoch > self.assignment_epoch:
            return ConsumerState.ASSIGNING
        if all(member.is_reconciled_to(self.assignment_epoch) for member in self.members.values()):
            return ConsumerState.STABLE
        return ConsumerState.RECONCILING

    @property
    def state_name(self) -> str:
        """The name of the state that clients get."""
        return self.state.value

    def target_assignment_of(self, member_id: str, instance_id: str | None) -> Partitions:
        """Return the target of a member. A static member gets that of the member it replaces."""
        if instance_id is not None:
            member_id = self.static_members.get(instance_id, member_id)
        return self.targets.get(member_id, NO_PARTITIONS)

    def subscribed_topics_of(self, member: ConsumerMember) -> tuple[str, ...]:
        """Return all topics of a member's subscription, including those of its expression."""
        expression = self.expressions.get(member.regex) if member.regex else None
        if expression is None:
            return member.topic_names
        return tuple(dict.fromkeys((*member.topic_names, *expression.topics)))

    def subscribed_topics(
        self,
        old_member: Sequence[ConsumerMember] = (),
        new_member: Sequence[ConsumerMember] = (),
        expressions: Mapping[str, StoredExpression] | None = None,
    ) -> dict[str, None]:
        """Return the names of all topics that members subscribe to.

        Args:
            old_member: members that change or leave.
            new_member: the new state of the changed members, and new members.
            expressions: resolved expressions to use instead of the group's.
        """
        known = self.expressions if expressions is None else expressions
        counts = _counts_after_change(
            self._topics,
            (name for member in old_member for name in member.topic_names),
            (name for member in new_member for name in member.topic_names),
        )
        names = dict.fromkeys(counts)
        for regex in self.member_counts_by_regex(old_member, new_member):
            expression = known.get(regex)
            if expression is not None:
                names.update(dict.fromkeys(expression.topics))
        return names

    def member_counts_by_regex(
        self, old_member: Sequence[ConsumerMember] = (), new_member: Sequence[ConsumerMember] = ()
    ) -> Mapping[str, int]:
        """Return the regular expressions, and the number of members that use each.

        The arguments are as for `subscribed_topics`.
        """
        if not old_member and not new_member:
            return self._regexes
        return _counts_after_change(
            self._regexes,
            (member.regex for member in old_member if member.regex),
            (member.regex for member in new_member if member.regex),
        )

    def preferred_assignor(
        self, old_member: ConsumerMember | None = None, new_member: ConsumerMember | None = None
    ) -> str | None:
        """Return the assignor that most members name, or None. In a tie, the first one wins.

        Args:
            old_member: a member that changes to `new_member`.
        """
        votes = _counts_after_change(
            self._assignors,
            (member.server_assignor for member in (old_member,) if member and member.server_assignor),
            (member.server_assignor for member in (new_member,) if member and member.server_assignor),
        )
        return max(votes, key=lambda name: votes[name]) if votes else None

    def check_offset_commit(
        self, member_id: str, member_epoch: int, offsets: Sequence[OffsetToCommit], *, supports_member_epochs: bool
    ) -> None:
        """Permit commits of members, and any commit while there are no members (G3).

        A member can send an older epoch, because it may not have received the current one. Then it
        must have had the partitions in that epoch already (KIP-1251).

        Raises:
            KafkaError: UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH; ILLEGAL_GENERATION for a classic
                member; UNSUPPORTED_VERSION if the API version has no member epochs.
        """
        if member_epoch < 0 and not self.members:
            return
        member = self.require_member(member_id)
        supports_member_epochs = supports_member_epochs or member.classic is not None
        self._check_commit_epoch(member, member_epoch, supports_member_epochs=supports_member_epochs)
        if member_epoch < member.epoch:
            _check_assignment_epochs(member, member_epoch, offsets)

    def is_subscribed_to(self, topic: str) -> bool:
        """Return whether a member subscribes to the topic."""
        return topic in self._topics or any(
            topic in expression.topics for regex, expression in self.expressions.items() if regex in self._regexes
        )

    @property
    def classic_member_count(self) -> int:
        """The number of classic members."""
        return sum(member.classic is not None for member in self.members.values())

    def awaits_unreleased_partitions(self, member: ConsumerMember) -> bool:
        """Return whether another member still owns a partition of this member's target."""
        return any(
            number not in member.assigned.get(topic_id, ()) and (topic_id, number) in self.owners
            for topic_id, numbers in self.targets.get(member.member_id, NO_PARTITIONS).items()
            for number in numbers
        )

    # --- the log ---------------------------------------------------------------------------

    @override
    def replay(self, record: ConsumerRecord) -> None:
        """Apply a record."""
        match record:
            case GroupEpoch(_, epoch):
                assert epoch is not None, "a group's tombstone is for the table"
                self.epoch, self.metadata_hash = epoch
            case PartitionMetadata(_, raw):
                self.has_partition_metadata = raw is not None
            case TargetEpoch(_, target):
                self._replay_target_epoch(target)
            case TargetAssignment(_, member_id, partitions):
                _put_or_remove(self.targets, member_id, partitions)
            case RegularExpression(_, regex, expression):
                _put_or_remove(self.expressions, regex, expression)
            case MemberMetadata(_, member_id, stored):
                if stored is None:
                    self._update_subscription_counts(self._remove_member(member_id), -1)
                    self.reported.pop(member_id, None)
                else:
                    self._update_member(self._get_or_create_member(member_id).with_metadata(stored))
            case CurrentAssignment(_, member_id, current):
                if current is not None or member_id in self.members:
                    self._release_partitions(self.members.get(member_id))
                    self._update_member(self._get_or_create_member(member_id).with_assignment(current))
                    self._claim_partitions(self.members[member_id])

    def _get_or_create_member(self, member_id: str) -> ConsumerMember:
        return self.members.get(member_id) or ConsumerMember(member_id)

    def _update_member(self, member: ConsumerMember) -> None:
        self._update_subscription_counts(self.members.get(member.member_id), -1)
        self._update_subscription_counts(member, 1)
        self._put_member(member)

    def _update_subscription_counts(self, member: ConsumerMember | None, change: int) -> None:
        if member is not None:
            _add_to_counts(self._topics, member.topic_names, change)
            _add_to_counts(self._regexes, (member.regex,) if member.regex else (), change)
            _add_to_counts(self._assignors, (member.server_assignor,) if member.server_assignor else (), change)

    def _claim_partitions(self, member: ConsumerMember) -> None:
        """Make a member the owner of its assigned partitions. The later record in the log wins.

        A partition has another owner only if the record of its revocation is missing. That record
        can be lost in an unclean election. Or compaction removed it, while this replica was down
        and kept the older record (KAFKA-19862).
        """
        for pair in flatten_partitions(member.assigned, member.pending_revocation):
            self.owners[pair] = member.member_id

    def _release_partitions(self, member: ConsumerMember | None) -> None:
        if member is None:
            return
        for pair in flatten_partitions(member.assigned, member.pending_revocation):
            if self.owners.get(pair) == member.member_id:
                del self.owners[pair]

    def fencing_records(self, fenced_member_ids: Sequence[str], topics: Topics) -> tuple[ConsumerRecord, ...]:
        """Return the records that remove members, and begin the next epoch."""
        group_id = self.group_id
        members = [self.members[member_id] for member_id in fenced_member_ids]
        records = [*self.member_tombstones(member_id) for member_id in fenced_member_ids]
        left = self.member_counts_by_regex(members)
        records += [
            RegularExpression(group_id, regex, None) for regex in self.member_counts_by_regex() if regex not in left
        ]
        stored = StoredEpoch(self.epoch + 1, subscribed_topics_hash(topics, self.subscribed_topics(members)))
        records.append(GroupEpoch(group_id, stored))
        if len(fenced_member_ids) == len(self.members):
            # The next member need not wait for `group.consumer.assignment.interval.ms`.
            records.append(TargetEpoch(group_id, StoredTarget(stored.epoch)))
        return tuple(records)

    def group_tombstones(self, old_and_new_member_id: tuple[str, str] | None = None) -> tuple[ConsumerRecord, ...]:
        """Return the records that delete the group, in the order that the replay needs.

        Args:
            old_and_new_member_id: the old and the new id of a static member that the same batch
                replaced.
        """
        old, new = old_and_new_member_id or ("", "")
        ids = [new if member_id == old else member_id for member_id in self.members]
        group_id = self.group_id
        records: list[ConsumerRecord] = [CurrentAssignment(group_id, member_id, None) for member_id in ids]
        records += [TargetAssignment(group_id, member_id, None) for member_id in ids]
        records.append(TargetEpoch(group_id, None))
        records += [MemberMetadata(group_id, member_id, None) for member_id in ids]
        records += [RegularExpression(group_id, regex, None) for regex in self.expressions]
        records.append(PartitionMetadata(group_id, None))
        records.append(GroupEpoch(group_id, None))
        return tuple(records)

    @override
    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        super().check_invariants()
        owned: dict[tuple[TopicId, int], str] = {}
        for member_id, member in self.members.items():
            for pair in flatten_partitions(member.assigned, member.pending_revocation):
                assert pair not in owned, "two owners"
                owned[pair] = member_id
        assert owned == self.owners
        names = {*member.topic_names for member in self.members.values()}
        assert names == self._topics.keys()
        targeted = list(flatten_partitions(*self.targets.values()))
        assert len(targeted) == len(set(targeted)), "two targets"


def _put_or_remove[T](into: dict[str, T], key: str, value: T | None) -> None:
    if value is None:
        into.pop(key, None)
    else:
        into[key] = value


def _add_to_counts(counts: dict[str, int], keys: Iterable[str], change: int) -> None:
    for key in keys:
        count = counts.get(key, 0) + change
        if count:
            counts[key] = count
        else:
            del counts[key]


def _counts_after_change(
    counts: dict[str, int], removed_keys: Iterable[str], added_keys: Iterable[str]
) -> dict[str, int]:
    """Return counts without the former keys, and with the updated ones."""
    changed = dict(counts)
    _add_to_counts(changed, added_keys, 1)
    _add_to_counts(changed, removed_keys, -1)
    return changed


def _check_assignment_epochs(member: ConsumerMember, received_epoch: int, offsets: Sequence[OffsetToCommit]) -> None:
    code, name = member.stale_epoch_code_and_label
    for offset in offsets:
        since = member.assignment_epochs.get((offset.topic_id, offset.partition))
        partition = f"{offset.topic}-{offset.partition}"
        if since is None:
            raise KafkaError(code, f"Partition {partition} is not assigned or pending revocation for member.")
        # Another member may have owned the partition in between, and committed a later offset.
        if received_epoch < since:
            raise KafkaError(
                code,
                f"Received {name} {received_epoch} is older than assignment epoch {since} for partition {partition}.",
            )
