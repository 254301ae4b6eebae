"""Determines which metadata batches are committed.

Pure. Counterpart: org.apache.kafka.raft.LeaderState.maybeUpdateHighWatermark. KIP-595.

Rules of this file
    only-voters-commit: Only voters count; a leader that is not a voter does not.
    only-durable-counts: A replica counts up to its durable end offset, which a power loss
        cannot lower.
    own-epoch-commits-first: Nothing is committed before a record of the leader's own epoch,
        because a later leader could still overwrite older records that a majority has (Raft,
        5.4.2; KAFKA-12619).
"""

from collections.abc import Mapping, Sequence

from minikafka.core.base.ids import BrokerId, Offset


def majority_count(voters: Sequence[BrokerId]) -> int:
    """Return how many voters a majority has.

    >>> [majority_count(range(count)) for count in (1, 2, 3, 4, 5)]
    [1, 2, 2, 3, 3]
    """
    return len(voters) // 2 + 1


def majority_end_offset(durable_end_offsets: Mapping[BrokerId, Offset], voters: Sequence[BrokerId]) -> Offset:
    """Return the largest end offset (exclusive) that a majority of the voters has durably.

    A voter without an entry counts as 0; nodes that are not voters do not count.

    >>> majority_end_offset({1: 9, 2: 7, 3: 4, 8: 9}, (1, 2, 3))
    7
    """
    ends = sorted((durable_end_offsets.get(voter, 0) for voter in voters), reverse=True)
    return ends[majority_count(voters) - 1]


class CommitTracker:
    """The durable end offset of each voter, tracked by the leader of one epoch.

    Args:
        voters: the voters of the quorum.
        epoch_start_offset: the offset of the leader's LeaderChange record.
    """

    __slots__ = ("_durable_end_offsets", "epoch_start_offset", "voters")

    def __init__(self, voters: Sequence[BrokerId], epoch_start_offset: Offset) -> None:
        self.voters = tuple(voters)
        self.epoch_start_offset = epoch_start_offset
        self._durable_end_offsets: dict[BrokerId, Offset] = {}

    @property
    def durable_end_offsets(self) -> Mapping[BrokerId, Offset]:
        """The last known durable end offset (exclusive) of each replica."""
        return self._durable_end_offsets

    def record_end_offset(self, replica_id: BrokerId, durable_end_offset: Offset) -> None:
        """Record the durable end offset of a replica, even if it is not a voter yet.

        The offset of a voter may decrease, after its disk was replaced.
        """
        self._durable_end_offsets[replica_id] = durable_end_offset

    def forget_replica(self, replica_id: BrokerId) -> None:
        """Remove a replica: it lost its vote or its disk."""
        self._durable_end_offsets.pop(replica_id, None)

    def change_voters(self, voters: Sequence[BrokerId]) -> None:
        """Count these voters from now on."""
        self.voters = tuple(voters)

    def compute_high_watermark(self, current: Offset) -> Offset:
        """Return the high watermark that the recorded offsets allow, never below `current`."""
        end = majority_end_offset(self._durable_end_offsets, self.voters)
        # End offsets are exclusive, so `>` means that a majority has the LeaderChange record.
        return max(current, end) if end > self.epoch_start_offset else current
