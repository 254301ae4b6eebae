"""One share group and its members: the replay of its records.

It resembles a consumer group, but several members can read one partition. So no member waits for
others. A partition can be assigned only if it has share state.
Counterpart: org.apache.kafka.coordinator.group.modern.share.ShareGroup, ShareGroupMember. KIP-932.
"""

from __future__ import annotations

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.errors import BrokerBug
from minikafka.core.groups.assignable_topics import NO_PARTITIONS, Partitions, partitions_of
from minikafka.core.groups.records.share_group_records import (
    ShareAssignment,
    ShareEpoch,
    ShareGroupRecord,
    ShareMemberMetadata,
    ShareStatePartitions,
    ShareTargetAssignment,
    ShareTargetEpoch,
    StoredShareAssignment,
    StoredShareMember,
    StoredShareTarget,
    StoredStatePartitions,
)
from minikafka.core.groups.state.modern_group import ModernGroup

__all__ = ["ShareGroup", "ShareMember", "replay_share_record"]


class ShareMember(Struct, frozen=True):
    """A member.

    Attributes:
        epoch: the group epoch that the member has reached.
        previous_epoch: the epoch before, valid because the response with `epoch` can be lost.
        topic_names: ascending.
    """

    member_id: str
    epoch: int = 0
    previous_epoch: int = -1
    rack_id: str | None = None
    client_id: str = ""
    client_host: str = ""
    topic_names: tuple[str, ...] = ()
    assigned: Partitions = {}

    def metadata_record(self, group_id: str) -> ShareMemberMetadata:
        """Return the record of the member's subscription."""
        stored = StoredShareMember(
            self.rack_id, self.client_id, self.client_host, self.topic_names
        )
        return ShareMemberMetadata(group_id, self.member_id, stored)

    def assignment_record(self, group_id: str) -> ShareAssignment:
        """Return the record of the member's assignment."""
        stored = StoredShareAssignment(self.epoch, self.previous_epoch, self.assigned)
        return ShareAssignment(group_id, self.member_id, stored)


class ShareGroup(ModernGroup[ShareMember, Partitions]):
    """A share group.

    Attributes:
        assigned_at_ms: the time at which `targets` was computed, wall-clock.
        state: the partitions that have share state.
    """

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.epoch = self.assignment_epoch = 1
        self.assigned_at_ms = 0
        self.state = StoredStatePartitions()

    @property
    def state_name(self) -> str:
        """The name of the state that clients get."""
        return "Stable" if self.members else "Empty"

    def subscribed(
        self, changed: ShareMember | None = None, gone: str | None = None
    ) -> dict[str, None]:
        """Return the names of all topics that members subscribe to.

        Args:
            changed: a new member, or one that replaces the member with its id.
            gone: the id of a member to leave out.
        """
        members = dict(self.members)
        if gone is not None:
            members.pop(gone, None)
        if changed is not None:
            members[changed.member_id] = changed
        return dict.fromkeys(name for each in members.values() for name in each.topic_names)

    def assigned(self) -> Partitions:
        """Return all partitions in the target assignment."""
        return partitions_of(
            each for target in self.targets.values() for each in target.items()
        )

    # --- the log ---------------------------------------------------------------------------

    def replay(self, record: ShareGroupRecord) -> None:
        """Apply a record."""
        match record:
            case ShareEpoch(_, epoch):
                assert epoch is not None, "a group's tombstone is for the table"
                self.epoch, self.metadata_hash = epoch
            case ShareTargetEpoch(_, target):
                stored = StoredShareTarget(-1) if target is None else target
                self.assignment_epoch, self.assigned_at_ms = stored
            case ShareTargetAssignment(_, member_id, None):
                self.targets.pop(member_id, None)
            case ShareTargetAssignment(_, member_id, partitions) if partitions is not None:
                self.targets[member_id] = partitions
            case ShareMemberMetadata(_, member_id, None):
                self.members.pop(member_id, None)
            case ShareMemberMetadata(_, member_id, StoredShareMember() as stored):
                self.members[member_id] = replace(
                    self._known(member_id),
                    rack_id=stored.rack_id,
                    client_id=stored.client_id,
                    client_host=stored.client_host,
                    topic_names=tuple(sorted(stored.topic_names)),
                )
            case ShareAssignment(_, member_id, current):
                self._replay_assignment(member_id, current)
            case ShareStatePartitions(_, state):
                self.state = StoredStatePartitions() if state is None else state

    def _known(self, member_id: str) -> ShareMember:
        return self.members.get(member_id) or ShareMember(member_id)

    def _replay_assignment(self, member_id: str, current: StoredShareAssignment | None) -> None:
        if current is None:
            if member_id in self.members:
                gone = replace(self.members[member_id], epoch=-1, assigned=NO_PARTITIONS)
                self.members[member_id] = gone
            return
        self.members[member_id] = replace(
            self._known(member_id),
            epoch=current.epoch,
            previous_epoch=current.previous_epoch,
            assigned=current.assigned,
        )

    def removal(self, member_id: str) -> tuple[ShareGroupRecord, ...]:
        """Return the records that delete a member."""
        group_id = self.group_id
        return (
            ShareAssignment(group_id, member_id, None),
            ShareTargetAssignment(group_id, member_id, None),
            ShareMemberMetadata(group_id, member_id, None),
        )

    def tombstones(self) -> tuple[ShareGroupRecord, ...]:
        """Return the records that delete the group, which has no members."""
        group_id = self.group_id
        state: tuple[ShareGroupRecord, ...] = ()
        if self.state != StoredStatePartitions():
            state = (ShareStatePartitions(group_id, None),)
        return (*state, ShareTargetEpoch(group_id, None), ShareEpoch(group_id, None))

    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        assert self.assignment_epoch <= self.epoch
        assert self.targets.keys() <= self.members.keys()
        for member_id, member in self.members.items():
            assert member.member_id == member_id
            assert member.epoch <= self.epoch


def replay_share_record(groups: dict[str, ShareGroup], record: ShareGroupRecord) -> None:
    """Apply a record to `groups`. The first record creates the group, and its tombstone deletes it.

    Tombstones of missing groups and members are ignored.
    """
    group = groups.get(record.group_id)
    if isinstance(record, ShareEpoch) and record.value is None:
        if group is not None and group.members:
            raise BrokerBug(f"group {record.group_id} is deleted, but not empty")
        groups.pop(record.group_id, None)
        return
    if group is None:
        if record.value is None:
            return
        group = groups[record.group_id] = ShareGroup(record.group_id)
    group.replay(record)
