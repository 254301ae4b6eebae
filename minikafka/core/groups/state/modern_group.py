"""The state and the checks that consumer groups, share groups and streams groups have in common.

Counterpart: org.apache.kafka.coordinator.group.modern.ModernGroup, ModernGroupMember, and the
throwIf methods of GroupCoordinatorService and GroupMetadataManager. KIP-345, KIP-848, KIP-932,
KIP-1071.
"""

from abc import ABC, abstractmethod
from typing import Any, ClassVar

from msgspec import Struct

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError, invalid_request_error
from minikafka.core.base.event_reasons import RebalanceReason
from minikafka.core.base.events import RebalanceStarted
from minikafka.core.groups.group_commands import JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH
from minikafka.core.groups.records.record_parts import RecordOfGroup, RecordOfMember, StoredTarget


class ModernMember(Struct, frozen=True):
    """A member.

    Attributes:
        epoch: the group epoch that the member has reached, or -2 for a static member that is away.
        previous_epoch: the epoch before, valid because the response with `epoch` can be lost.
        instance_id: group.instance.id of a static member. Share groups have none.
    """

    member_id: str
    epoch: int = 0
    previous_epoch: int = -1
    instance_id: str | None = None
    rack_id: str | None = None
    rebalance_timeout_ms: int = -1
    client_id: str = ""
    client_host: str = ""

    @property
    def is_revoking(self) -> bool:
        """Whether a heartbeat must confirm a revocation within the rebalance timeout."""
        return False

    @property
    def stale_epoch_code_and_label(self) -> tuple[ErrorCode, str]:
        """The error for a wrong epoch, and the name of the epoch in this member's protocol."""
        return ErrorCode.STALE_MEMBER_EPOCH, "member epoch"

    def check_instance_id_released(self, successor_id: str) -> None:
        """Raise KafkaError UNRELEASED_INSTANCE_ID unless this static member has left."""
        if self.epoch != LEAVE_STATIC_EPOCH:
            raise KafkaError(
                ErrorCode.UNRELEASED_INSTANCE_ID,
                f"Static member {successor_id} with instance id {self.instance_id} cannot join "
                f"the group because the instance id is owned by {self.member_id} member.",
            )


class ModernGroup[M: ModernMember, T](ABC):
    """A group whose members only send heartbeats, with the epochs of its assignment.

    Attributes:
        epoch: 1 before the first member joins.
        metadata_hash: the hash of the subscribed topics in `epoch`.
        assignment_epoch: the group epoch of `targets`; -1 while the group is being deleted.
        assigned_at_ms: the wall-clock time at which `targets` was computed; 0 if the next
            assignment need not wait for the assignment interval.
        targets: the target assignment by member id.
        static_members: member ids by group.instance.id.
        fresh_epoch: the group epoch of the last check of the topics, or -1 to check them at the
            next heartbeat. The log does not have it, so a new coordinator checks them again.
    """

    KIND: ClassVar[str]
    """The type of the group, as in Kafka's messages."""
    EPOCH_RECORD: ClassVar[type[RecordOfGroup[Any]]]
    """The record whose tombstone deletes the group."""
    MEMBER_RECORDS: ClassVar[tuple[type[RecordOfMember[Any]], ...]]
    """The records of a member, in the order in which the replay needs their tombstones."""

    def __init__(self, group_id: str) -> None:
        self.group_id = group_id
        self.epoch = self.assignment_epoch = 1
        self.metadata_hash = 0
        self.assigned_at_ms = 0
        self.members: dict[str, M] = {}
        self.targets: dict[str, T] = {}
        self.static_members: dict[str, str] = {}
        self.fresh_epoch = -1

    @property
    def has_stale_metadata(self) -> bool:
        """Whether the topics need a check, or the result of the last one was not written."""
        return self.fresh_epoch < 0 or self.epoch < self.fresh_epoch

    def has_assignment_interval_passed(self, interval_ms: int, timestamp_ms: int) -> bool:
        """Return whether the interval has passed since the last target assignment (KIP-1263)."""
        last_ms = self.assigned_at_ms
        return not last_ms or not interval_ms or timestamp_ms >= last_ms + interval_ms

    # --- members ---------------------------------------------------------------------------

    def require_member(self, member_id: str, instance_id: str | None = None) -> M:
        """Return a member, which must hold the group.instance.id if one is given.

        Raises:
            KafkaError: UNKNOWN_MEMBER_ID; FENCED_INSTANCE_ID if another member replaced this one.
        """
        if instance_id is not None:
            holder_id = self.require_static_member(instance_id).member_id
            if holder_id != member_id:
                raise KafkaError(
                    ErrorCode.FENCED_INSTANCE_ID,
                    f"Static member {member_id} with instance id {instance_id} was fenced by member {holder_id}.",
                )
        member = self.members.get(member_id)
        if member is None:
            raise KafkaError(
                ErrorCode.UNKNOWN_MEMBER_ID, f"Member {member_id} is not a member of group {self.group_id}."
            )
        return member

    def static_member(self, instance_id: str | None) -> M | None:
        """Return the member with this group.instance.id, or None."""
        member_id = None if instance_id is None else self.static_members.get(instance_id)
        return None if member_id is None else self.members[member_id]

    def require_static_member(self, instance_id: str) -> M:
        """Return the member with this group.instance.id; raises KafkaError UNKNOWN_MEMBER_ID."""
        member = self.static_member(instance_id)
        if member is None:
            raise KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, f"Instance id {instance_id} is unknown.")
        return member

    # --- checks of requests ----------------------------------------------------------------

    def check_max_size(self, member_id: str, instance_id: str | None, size_max: int) -> None:
        """Raise KafkaError GROUP_MAX_SIZE_REACHED if a new member exceeds the limit.

        A static member can replace the member with the same group.instance.id.
        """
        is_new = member_id not in self.members and instance_id not in self.static_members
        if is_new and len(self.members) >= size_max:
            raise KafkaError(
                ErrorCode.GROUP_MAX_SIZE_REACHED,
                f"The {self.KIND} group has reached its maximum capacity of {size_max} members.",
            )

    def check_member_epoch(self, member: M, epoch: int, *, owns_only_assigned: bool) -> None:
        """Raise KafkaError FENCED_MEMBER_EPOCH unless the member joins or sends its current epoch.

        Args:
            owns_only_assigned: the member reports nothing outside its assignment. Then its previous epoch
                is valid, because it did not receive the response with the new one.
        """
        behind = epoch < member.epoch
        if epoch in (JOIN_EPOCH, member.epoch) or (behind and epoch == member.previous_epoch and owns_only_assigned):
            return
        raise KafkaError(
            ErrorCode.FENCED_MEMBER_EPOCH,
            f"The {self.KIND} group member has a {'smaller' if behind else 'greater'} member epoch "
            f"({epoch}) than the one known by the group coordinator ({member.epoch}). "
            "The member must abandon all its partitions and rejoin.",
        )

    def check_offset_fetch(self, member_id: str | None, member_epoch: int) -> None:
        """Permit OffsetFetch of members in their epoch, and of clients that are not members.

        Raises:
            KafkaError: UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH; ILLEGAL_GENERATION for a classic
                member.
        """
        if member_id is None and member_epoch < 0:
            return
        member = self.require_member(member_id or "")
        if member_epoch != member.epoch:
            code, name = member.stale_epoch_code_and_label
            raise KafkaError(
                code, f"The received {name} {member_epoch} does not match the expected member epoch {member.epoch}."
            )

    def _check_commit_epoch(self, member: M, received_epoch: int, *, supports_member_epochs: bool) -> None:
        """Reject an OffsetCommit in a version without member epochs, or from a future epoch."""
        if not supports_member_epochs:
            raise KafkaError(
                ErrorCode.UNSUPPORTED_VERSION,
                f"OffsetCommit version 9 or above must be used by members using the {self.KIND} group protocol",
            )
        if received_epoch > member.epoch:
            code, name = member.stale_epoch_code_and_label
            raise KafkaError(
                code, f"Received {name} {received_epoch} is newer than current member epoch {member.epoch}."
            )

    # --- the log ---------------------------------------------------------------------------

    @abstractmethod
    def replay(self, record: Any) -> None:
        """Apply a record of this type of group."""

    @property
    def is_ready_for_tombstone(self) -> bool:
        """True if the members and the target assignment are deleted, so the group can be too."""
        return not self.members and not self.targets and self.assignment_epoch == -1

    def member_tombstones(self, member_id: str) -> tuple[Any, ...]:
        """Return the records that delete a member."""
        return tuple(kind(self.group_id, member_id, None) for kind in self.MEMBER_RECORDS)

    def _replay_target_epoch(self, target: StoredTarget | None) -> None:
        if target is None and self.targets:
            raise BrokerBug(f"group {self.group_id} has targets, but no epoch of them")
        self.assignment_epoch, self.assigned_at_ms = target or (-1, 0)

    def _put_member(self, member: M) -> None:
        former = self.members.get(member.member_id)
        if former is not None and former.instance_id != member.instance_id:
            self._remove_instance_id(former)
        self.members[member.member_id] = member
        if member.instance_id is not None:
            self.static_members[member.instance_id] = member.member_id

    def _remove_member(self, member_id: str) -> M | None:
        """Remove a member whose assignments are deleted, and return it; None if it is unknown."""
        member = self.members.get(member_id)
        if member is None:
            return None
        if member.epoch != LEAVE_EPOCH or member_id in self.targets:
            raise BrokerBug(f"member {member_id} of {self.group_id} goes, its assignment stays")
        del self.members[member_id]
        self._remove_instance_id(member)
        return member

    def _remove_instance_id(self, member: M) -> None:
        instance_id = member.instance_id
        # Another member may have replaced this one.
        if instance_id is not None and self.static_members.get(instance_id) == member.member_id:
            del self.static_members[instance_id]

    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        assert self.assignment_epoch <= self.epoch
        for member_id, member in self.members.items():
            assert member.member_id == member_id
            assert member.epoch <= self.epoch
        for instance_id, member_id in self.static_members.items():
            assert self.members[member_id].instance_id == instance_id


def replay_record[G: ModernGroup[Any, Any]](group_class: type[G], groups: dict[str, G], record: Any) -> None:
    """Apply a record to `groups`. The first record creates the group, and its tombstone deletes it.

    Tombstones of missing groups and members are ignored.
    """
    group = groups.get(record.group_id)
    if group is None:
        if record.value is None:
            return
        group = groups[record.group_id] = group_class(record.group_id)
    if not isinstance(record, group_class.EPOCH_RECORD) or record.value is not None:
        group.replay(record)
    elif group.is_ready_for_tombstone:
        del groups[group.group_id]
    else:
        raise BrokerBug(f"group {group.group_id} is deleted, but not empty")


def check_ids_not_empty(member_id: str | None, group_id: str, instance_id: str | None, rack_id: str | None) -> None:
    """Raise KafkaError INVALID_REQUEST if an id of a heartbeat is empty. None is not checked."""
    names = ("MemberId", "GroupId", "InstanceId", "RackId")
    for name, text in zip(names, (member_id, group_id, instance_id, rack_id), strict=True):
        if text is not None and not text.strip():
            raise invalid_request_error(f"{name} can't be empty.")


def describe_epoch_bump(
    group_id: str, client_id: str, member_id: str, *, has_joined: bool, has_changed: bool
) -> RebalanceStarted:
    """Return the event for a heartbeat that increases the group epoch.

    Args:
        has_changed: the member's subscription or settings need another assignment.
    """
    if has_joined or has_changed:
        reason: RebalanceReason = "join" if has_joined else "subscription"
        return RebalanceStarted(reason=reason, group=group_id, client_id=client_id, member_id=member_id)
    return RebalanceStarted(reason="topics", group=group_id)
