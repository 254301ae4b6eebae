"""The state that consumer groups, share groups and streams groups have in common.

Counterpart: org.apache.kafka.coordinator.group.modern.ModernGroup. KIP-848, KIP-932,
KIP-1071.
"""

from __future__ import annotations

from typing import Generic, TypeVar

from minikafka.core.base.errors import ErrorCode, KafkaError

__all__ = ["ModernGroup"]

M = TypeVar("M")
T = TypeVar("T")


class ModernGroup(Generic[M, T]):
    """A group whose members only send heartbeats, with the epochs of its assignment.

    Attributes:
        epoch: 0 before the first member joins.
        metadata_hash: the hash of the subscribed topics in `epoch`.
        assignment_epoch: the group epoch of `targets`; -1 while the group is being deleted.
        targets: the target assignment by member id.
        fresh_epoch: the group epoch of the last check of the topics, or -1 to check them at the
            next heartbeat. The log does not have it, so a new coordinator checks them again.
    """

    def __init__(self, group_id: str) -> None:
        self.group_id = group_id
        self.epoch = 0
        self.metadata_hash = 0
        self.assignment_epoch = 0
        self.members: dict[str, M] = {}
        self.targets: dict[str, T] = {}
        self.fresh_epoch = -1

    @property
    def has_stale_metadata(self) -> bool:
        """Whether the topics need a check, or the result of the last one was not written."""
        return self.fresh_epoch < 0 or self.epoch < self.fresh_epoch

    def member(self, member_id: str) -> M:
        """Return a member; raises KafkaError UNKNOWN_MEMBER_ID."""
        found = self.members.get(member_id)
        if found is None:
            raise KafkaError(
                ErrorCode.UNKNOWN_MEMBER_ID,
                f"Member {member_id} is not a member of group {self.group_id}.",
            )
        return found
