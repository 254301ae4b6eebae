"""Applies a member's ConsumerGroupHeartbeat or JoinGroup to its consumer group.

Counterpart: the numbered steps of GroupMetadataManager.consumerGroupHeartbeat,
TargetAssignmentBuilder, CurrentAssignmentBuilder. KIP-848, KIP-1251, KIP-1263.

Rules of this file
    1. The member is created or updated. The group epoch grows if subscriptions, topics or the
       preferred assignor changed.
    2. A new group epoch leads to a new target assignment, at most once per
       `group.consumer.assignment.interval.ms`. Until then, the last one is valid.
    3. The member takes one step towards its target. It first gives up what it has to, and keeps its
       epoch until it confirms that; then it gets what no other member owns any more.
    All records of a change are one batch, and nothing changes except by these records.
"""

from collections.abc import Callable, Collection, Mapping

from msgspec.structs import replace

from minikafka.core.base.decisions import Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import (
    NO_PARTITIONS,
    Partitions,
    Topics,
    flatten_partitions,
    subscribed_topics_hash,
)
from minikafka.core.groups.assignors import Assignor, GroupSpec, MemberSpec, assign_ranges, assign_uniformly
from minikafka.core.groups.consumer.regex_subscriptions import ExpressionChange, update_regex_subscriptions
from minikafka.core.groups.fencing import update_rebalance_timeout
from minikafka.core.groups.records.consumer_group_records import (
    ConsumerRecord,
    GroupEpoch,
    PartitionMetadata,
    StoredEpoch,
    TargetAssignment,
    TargetEpoch,
)
from minikafka.core.groups.records.group_records import GroupRecord
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.state.consumer_group import ConsumerGroup, ConsumerMember, MemberState
from minikafka.core.groups.state.group_table import GroupTable
from minikafka.core.groups.state.modern_group import describe_epoch_bump


def reconcile_member(
    member: ConsumerMember,
    target_epoch: int,
    target: Partitions,
    is_owned: Callable[[TopicId, int], bool],
    owned: Partitions | None,
    changed_topics: Collection[TopicId] | None = None,
) -> ConsumerMember:
    """Return the member after the next step to its target, or the same member if it has to wait.

    Args:
        target_epoch: the group epoch of `target`, which has only topics that the member
            subscribes to.
        is_owned: returns whether a partition has an owner now.
        owned: the partitions that the member reports as its own, or None if it reports nothing.
        changed_topics: all topics of the member's subscription if it has changed. The member gives
            up the partitions of other topics before there is a new target.

    Raises:
        KafkaError: FENCED_MEMBER_EPOCH if a newer release wrote the state of the member. It has to
            join again.
    """
    step = _ReconciliationStep(member, target_epoch, target, is_owned, owned)
    if member.state is MemberState.STABLE and member.epoch == target_epoch:
        return member if changed_topics is None else step.revoke_unsubscribed_topics(changed_topics)
    if member.state is MemberState.UNREVOKED_PARTITIONS:
        if step.still_owns_any(member.pending_revocation):
            return member if changed_topics is None else step.revoke_unsubscribed_topics(changed_topics)
    elif member.state is MemberState.UNKNOWN:
        if owned is None or owned:
            raise KafkaError(
                ErrorCode.FENCED_MEMBER_EPOCH,
                "The consumer group member is in a unknown state. "
                "The member must abandon all its partitions and rejoin.",
            )
        return step.compute_next_assignment(target_epoch)
    return step.compute_next_assignment(member.epoch)


class _ReconciliationStep:
    """Computes the next state of one member on the way to its target assignment."""

    def __init__(
        self,
        member: ConsumerMember,
        target_epoch: int,
        target: Partitions,
        is_owned: Callable[[TopicId, int], bool],
        owned: Partitions | None,
    ) -> None:
        self._member = member
        self._target_epoch = target_epoch
        self._target = target
        self._is_owned = is_owned
        self._owned = owned

    def still_owns_any(self, partitions: Partitions) -> bool:
        """Return True if the member reports any of these partitions, or sends no report."""
        if self._owned is None:
            return True
        return any(
            number in partitions.get(topic_id, ()) for topic_id, numbers in self._owned.items() for number in numbers
        )

    def compute_next_assignment(self, epoch: int) -> ConsumerMember:
        """Return the member after it revoked partitions or got free ones.

        Args:
            epoch: its epoch if it still has partitions to revoke.
        """
        member = self._member
        kept: dict[TopicId, tuple[int, ...]] = {}
        revoked: dict[TopicId, tuple[int, ...]] = {}
        free: dict[TopicId, tuple[int, ...]] = {}
        waits = False
        for topic_id in sorted({**self._target, **member.assigned}):
            wanted = self._target.get(topic_id, ())
            current = member.assigned.get(topic_id, ())
            _put_if_not_empty(kept, topic_id, [number for number in current if number in wanted])
            _put_if_not_empty(revoked, topic_id, [number for number in current if number not in wanted])
            missing = [number for number in wanted if number not in current]
            released = [number for number in missing if self._is_partition_unowned(topic_id, number)]
            waits = waits or len(released) < len(missing)
            _put_if_not_empty(free, topic_id, released)
        # Revocation comes first, so reaching an epoch proves that the member has given up
        # everything outside that epoch's target.
        if revoked and self.still_owns_any(revoked):
            return self._start_revocation(epoch, kept, revoked)
        return replace(
            member,
            state=MemberState.UNRELEASED_PARTITIONS if waits else MemberState.STABLE,
            epoch=self._target_epoch,
            previous_epoch=member.epoch,
            assigned=_merge_partitions(kept, free),
            pending_revocation=NO_PARTITIONS,
            assignment_epochs={
                **self._assignment_epochs(kept),
                **dict.fromkeys(flatten_partitions(free), self._target_epoch),
            },
        )

    def revoke_unsubscribed_topics(self, topics: Collection[TopicId]) -> ConsumerMember:
        """Return the member without the partitions of topics that are not among these."""
        member = self._member
        kept = {topic: numbers for topic, numbers in member.assigned.items() if topic in topics}
        if len(kept) == len(member.assigned):
            return member
        gone = {topic: numbers for topic, numbers in member.assigned.items() if topic not in topics}
        revoked = _merge_partitions(member.pending_revocation, gone)
        if self.still_owns_any(revoked):
            return self._start_revocation(member.epoch, kept, revoked)
        return replace(
            member, previous_epoch=member.epoch, assigned=kept, assignment_epochs=self._assignment_epochs(kept)
        )

    def _start_revocation(self, epoch: int, kept: Partitions, revoked: Partitions) -> ConsumerMember:
        return replace(
            self._member,
            state=MemberState.UNREVOKED_PARTITIONS,
            epoch=epoch,
            previous_epoch=self._member.epoch,
            assigned=kept,
            pending_revocation=revoked,
            assignment_epochs={**self._assignment_epochs(kept), **self._assignment_epochs(revoked)},
        )

    def _is_partition_unowned(self, topic_id: TopicId, partition_index: int) -> bool:
        """Return whether a partition has no owner, or is one that this member has just revoked."""
        revoked = self._member.pending_revocation.get(topic_id, ())
        return partition_index in revoked or not self._is_owned(topic_id, partition_index)

    def _assignment_epochs(self, partitions: Partitions) -> dict[tuple[TopicId, int], int]:
        known = self._member.assignment_epochs
        return {pair: known.get(pair, 0) for pair in flatten_partitions(partitions)}


def _put_if_not_empty(into: dict[TopicId, tuple[int, ...]], topic_id: TopicId, partition_indexes: list[int]) -> None:
    if partition_indexes:
        into[topic_id] = tuple(partition_indexes)


def _merge_partitions(first: Partitions, second: Partitions) -> Partitions:
    return {
        topic_id: tuple(sorted((*first.get(topic_id, ()), *second.get(topic_id, ()))))
        for topic_id in sorted({**first, **second})
    }


ASSIGNORS: Mapping[str, Assignor] = frozendict({"uniform": assign_uniformly, "range": assign_ranges})
"""The server-side assignors by their names in requests and configs."""


def compute_target_assignment(
    group: ConsumerGroup, epoch: int, changed_member: ConsumerMember, topics: Topics, assignor: str, timestamp_ms: int
) -> tuple[list[ConsumerRecord], Partitions]:
    """Return the records of a new target assignment, and the target of `changed_member`.

    Args:
        epoch: the group epoch of the assignment.
        changed_member: the new or changed member, which can replace a static one.
    """
    replaced = group.static_member(changed_member.instance_id)
    members: dict[str, ConsumerMember] = {}
    for member_id, member in group.members.items():
        if replaced is not None and member_id == replaced.member_id:
            members[changed_member.member_id] = changed_member
        elif member_id != changed_member.member_id:
            members[member_id] = member
        else:
            members[member_id] = changed_member
    members[changed_member.member_id] = changed_member
    former = {member_id: group.targets.get(member_id, NO_PARTITIONS) for member_id in members}
    if replaced is not None:
        former[changed_member.member_id] = group.targets.get(replaced.member_id, NO_PARTITIONS)
    targets = ASSIGNORS[assignor](_build_group_spec(group, members, former, topics))
    records: list[ConsumerRecord] = []
    for member_id in members:
        target = targets.get(member_id, NO_PARTITIONS)
        if target != group.targets.get(member_id):
            records.append(TargetAssignment(group.group_id, member_id, target))
    records.append(TargetEpoch(group.group_id, StoredTarget(epoch, timestamp_ms)))
    return records, targets.get(changed_member.member_id, NO_PARTITIONS)


def _build_group_spec(
    group: ConsumerGroup, members: Mapping[str, ConsumerMember], former: Mapping[str, Partitions], topics: Topics
) -> GroupSpec:
    specs = {
        member_id: MemberSpec(
            topics.ids_of_existing(group.subscribed_topics_of(member)), former[member_id], member.instance_id
        )
        for member_id, member in members.items()
    }
    counts: dict[TopicId, int] = {}
    for spec in specs.values():
        for topic_id in spec.topic_ids:
            counts[topic_id] = topics.by_id[topic_id].partition_count
    subscriptions = {(member.topic_names, member.regex or "") for member in members.values()}
    return GroupSpec(specs, counts, len(subscriptions) <= 1)


def join_static_member(
    group: ConsumerGroup,
    member_id: str,
    instance_id: str,
    records: list[GroupRecord],
    *,
    uses_classic_protocol: bool = False,
) -> ConsumerMember:
    """Return a static member that joins, possibly in place of its old member id (KIP-345).

    Raises:
        KafkaError: UNRELEASED_INSTANCE_ID if the previous member has not left. A classic member,
            and the replacement of one, need not wait for that.
    """
    holder = group.static_member(instance_id)
    if holder is None:
        return group.members.get(member_id, ConsumerMember(member_id))
    if not uses_classic_protocol and holder.classic is None:
        holder.check_instance_id_released(member_id)
    group_id = group.group_id
    member = replace(holder, member_id=member_id, epoch=0, previous_epoch=0)
    records += group.member_tombstones(holder.member_id)
    records.append(member.metadata_record(group_id))
    target = group.targets.get(holder.member_id, NO_PARTITIONS)
    records.append(TargetAssignment(group_id, member_id, target))
    records.append(member.assignment_record(group_id))
    return member


class MemberUpdate:
    """Applies one member's request to its group, and adds the resulting records to `records`.

    Attributes:
        events: has the rebalance, if the request has started one.
    """

    def __init__(
        self,
        table: GroupTable,
        group: ConsumerGroup,
        member: ConsumerMember,
        updated: ConsumerMember,
        records: list[GroupRecord],
        now: Moment,
        may_describe: Callable[[str], bool] | None = None,
    ) -> None:
        self._table = table
        self._group = group
        self._member = member
        self._updated = updated
        self._records = records
        self._now = now
        self._may_describe = may_describe
        self._resubscribes = False
        self.events: tuple[RebalanceStarted, ...] = ()

    def update_target_and_reconcile(self, owned: Partitions | None) -> ConsumerMember:
        """Update the group epoch and the target assignment, and return the reconciled member.

        Args:
            owned: the partitions that the member reports as its own, or None for no report.
        """
        group = self._group
        updated = self._updated
        table = self._table
        epoch = self.maybe_bump_group_epoch()
        interval_ms = table.timeouts_of(group.group_id).assignment_interval_ms
        timestamp_ms = self._now.timestamp_ms
        if epoch <= group.assignment_epoch or not group.has_assignment_interval_passed(interval_ms, timestamp_ms):
            return self.reconcile_to_current_target(owned)
        assignor = self._select_assignor(self._member, updated)
        target_records, target = compute_target_assignment(group, epoch, updated, table.topics, assignor, timestamp_ms)
        self._records += target_records
        return self._reconcile_member(epoch, target, owned)

    def reconcile_to_current_target(self, owned: Partitions | None) -> ConsumerMember:
        """Return the member after a step to its current target."""
        group = self._group
        updated = self._updated
        target = group.target_assignment_of(updated.member_id, updated.instance_id)
        return self._reconcile_member(group.assignment_epoch, target, owned)

    def _select_assignor(
        self, old_member: ConsumerMember | None = None, new_member: ConsumerMember | None = None
    ) -> str:
        preferred = self._group.preferred_assignor(old_member, new_member)
        return preferred or self._table.limits.consumer.assignors[0]

    def maybe_bump_group_epoch(self) -> int:
        """Add the member's record if it changed, and return the resulting group epoch."""
        group = self._group
        member = self._member
        updated = self._updated
        topics_changed = False
        if updated != member:
            self._records.append(updated.metadata_record(group.group_id))
            topics_changed = updated.topic_names != member.topic_names
        expression = update_regex_subscriptions(
            self._table, group, member, updated, self._records, self._now, self._may_describe
        )
        self._resubscribes = topics_changed or expression is not ExpressionChange.NONE
        bump = topics_changed or expression is ExpressionChange.RESOLVED
        if updated.server_assignor != member.server_assignor:
            bump = bump or self._select_assignor() != self._select_assignor(member, updated)
        if not bump and not group.has_stale_metadata:
            return group.epoch
        # The hash reveals changed topics, such as added partitions, without storing the topics.
        metadata_hash = subscribed_topics_hash(self._table.topics, group.subscribed_topics((member,), (updated,)))
        epoch = group.epoch
        if bump or metadata_hash != group.metadata_hash:
            epoch += 1
            self._records.append(GroupEpoch(group.group_id, StoredEpoch(epoch, metadata_hash)))
            is_new = member.member_id not in group.members
            self.events = (
                describe_epoch_bump(
                    group.group_id, updated.client_id, updated.member_id, has_joined=is_new, has_changed=bump
                ),
            )
        self._table.mark_topics_checked(group, epoch)
        if group.has_partition_metadata:
            self._records.append(PartitionMetadata(group.group_id, None))
        return epoch

    def _reconcile_member(self, target_epoch: int, target: Partitions, owned: Partitions | None) -> ConsumerMember:
        group = self._group
        updated = self._updated
        if not self._resubscribes and updated.is_reconciled_to(target_epoch):
            return updated
        owners = group.owners
        topics = self._table.topics.ids_of_existing(group.subscribed_topics_of(updated))
        reconciled = reconcile_member(
            updated,
            target_epoch,
            {topic_id: numbers for topic_id, numbers in target.items() if topic_id in topics},
            lambda topic_id, number: (topic_id, number) in owners,
            owned,
            topics if self._resubscribes else None,
        )
        if reconciled == updated:
            return updated
        self._records.append(reconciled.assignment_record(group.group_id))
        if reconciled.classic is None:
            update_rebalance_timeout(self._table, group.group_id, reconciled, self._now)
        return reconciled
