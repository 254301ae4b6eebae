"""One share group and its members: the replay of its records.

It resembles a consumer group, but several members can read one partition. So no member waits for
others. A partition can be assigned only if it has share state.
Counterpart: org.apache.kafka.coordinator.group.modern.share.ShareGroup, ShareGroupMember. KIP-932.
"""

from collections.abc import Sequence
from typing import override

from msgspec.structs import replace

from minikafka.core.groups.assignable_topics import (
    NO_PARTITIONS,
    Partitions,
    Topics,
    group_partitions_by_topic,
    subscribed_topics_hash,
)
from minikafka.core.groups.records.consumer_group_records import StoredEpoch
from minikafka.core.groups.records.record_parts import StoredTarget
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
    StoredStatePartitions,
)
from minikafka.core.groups.state.modern_group import ModernGroup, ModernMember


class ShareMember(ModernMember, frozen=True):
    """A member.

    Attributes:
        topic_names: ascending.
    """

    topic_names: tuple[str, ...] = ()
    assigned: Partitions = NO_PARTITIONS

    def metadata_record(self, group_id: str) -> ShareMemberMetadata:
        """Return the record of the member's subscription."""
        stored = StoredShareMember(self.rack_id, self.client_id, self.client_host, self.topic_names)
        return ShareMemberMetadata(group_id, self.member_id, stored)

    def assignment_record(self, group_id: str) -> ShareAssignment:
        """Return the record of the member's assignment."""
        stored = StoredShareAssignment(self.epoch, self.previous_epoch, self.assigned)
        return ShareAssignment(group_id, self.member_id, stored)


class ShareGroup(ModernGroup[ShareMember, Partitions]):
    """A share group.

    Attributes:
        state: the partitions that have share state.
    """

    KIND = "share"
    EPOCH_RECORD = ShareEpoch
    MEMBER_RECORDS = (ShareAssignment, ShareTargetAssignment, ShareMemberMetadata)

    def __init__(self, group_id: str) -> None:
        super().__init__(group_id)
        self.state = StoredStatePartitions()

    @property
    def state_name(self) -> str:
        """The name of the state that clients get."""
        return "Stable" if self.members else "Empty"

    def subscribed_topics(
        self, changed_member: ShareMember | None = None, removed_member_ids: Sequence[str] = ()
    ) -> dict[str, None]:
        """Return the names of all topics that members subscribe to.

        Args:
            changed_member: a new member, or one that replaces the member with its id.
            removed_member_ids: the ids of members to leave out.
        """
        members = {
            member_id: member for member_id, member in self.members.items() if member_id not in removed_member_ids
        }
        if changed_member is not None:
            members[changed_member.member_id] = changed_member
        return dict.fromkeys(name for member in members.values() for name in member.topic_names)

    def target_partitions(self) -> Partitions:
        """Return all partitions in the target assignment."""
        return group_partitions_by_topic(item for target in self.targets.values() for item in target.items())

    # --- the log ---------------------------------------------------------------------------

    @override
    def replay(self, record: ShareGroupRecord) -> None:
        """Apply a record."""
        match record:
            case ShareEpoch(_, epoch):
                assert epoch is not None, "a group's tombstone is for the table"
                self.epoch, self.metadata_hash = epoch
            case ShareTargetEpoch(_, target):
                stored = StoredTarget(-1) if target is None else target
                self.assignment_epoch, self.assigned_at_ms = stored
            case ShareTargetAssignment(_, member_id, None):
                self.targets.pop(member_id, None)
            case ShareTargetAssignment(_, member_id, partitions) if partitions is not None:
                self.targets[member_id] = partitions
            case ShareMemberMetadata(_, member_id, None):
                self.members.pop(member_id, None)
            case ShareMemberMetadata(_, member_id, StoredShareMember() as stored):
                self.members[member_id] = replace(
                    self._get_or_create_member(member_id),
                    rack_id=stored.rack_id,
                    client_id=stored.client_id,
                    client_host=stored.client_host,
                    topic_names=tuple(sorted(stored.topic_names)),
                )
            case ShareAssignment(_, member_id, current):
                self._replay_assignment(member_id, current)
            case ShareStatePartitions(_, state):
                self.state = StoredStatePartitions() if state is None else state

    @property
    @override
    def is_ready_for_tombstone(self) -> bool:
        """See `ModernGroup`. Only the members must go first."""
        return not self.members

    def _get_or_create_member(self, member_id: str) -> ShareMember:
        return self.members.get(member_id) or ShareMember(member_id)

    def _replay_assignment(self, member_id: str, current: StoredShareAssignment | None) -> None:
        if current is None:
            if member_id in self.members:
                gone = replace(self.members[member_id], epoch=-1, assigned=NO_PARTITIONS)
                self.members[member_id] = gone
            return
        self.members[member_id] = replace(
            self._get_or_create_member(member_id),
            epoch=current.epoch,
            previous_epoch=current.previous_epoch,
            assigned=current.assigned,
        )

    def fencing_records(self, fenced_member_ids: Sequence[str], topics: Topics) -> tuple[ShareGroupRecord, ...]:
        """Return the records that remove members, and begin the next epoch."""
        stored = StoredEpoch(
            self.epoch + 1, subscribed_topics_hash(topics, self.subscribed_topics(removed_member_ids=fenced_member_ids))
        )
        records = [*self.member_tombstones(member_id) for member_id in fenced_member_ids]
        records.append(ShareEpoch(self.group_id, stored))
        if len(fenced_member_ids) == len(self.members):
            # The next member need not wait for `group.share.assignment.interval.ms`.
            records.append(ShareTargetEpoch(self.group_id, StoredTarget(stored.epoch)))
        return tuple(records)

    def group_tombstones(self) -> tuple[ShareGroupRecord, ...]:
        """Return the records that delete the group, which has no members."""
        group_id = self.group_id
        state: tuple[ShareGroupRecord, ...] = ()
        if self.state != StoredStatePartitions():
            state = (ShareStatePartitions(group_id, None),)
        return (*state, ShareTargetEpoch(group_id, None), ShareEpoch(group_id, None))

    @override
    def check_invariants(self) -> None:
        """Assert the invariants that hold between two commands."""
        super().check_invariants()
        assert self.targets.keys() <= self.members.keys()
