"""The partitions that members of the consumer protocol claim to own, and their commits.

Two members may claim the same partition only if one of them was removed from the group and has
not yet received the response with that error (KIP-848).
"""

from collections.abc import Iterable

from minikafka.core.base.ids import NO_OFFSET, TopicPartition
from minikafka.sim.rules.subjects import Subject
lazy from minikafka.sim.model.group_model import OffsetsModel
lazy from minikafka.sim.simulation import Simulation


class MemberViews:
    """The claims of one group's members, by host.

    Attributes:
        moves: how often a member has taken a partition.
    """

    def __init__(self, simulation: Simulation, group_id: str) -> None:
        self.moves = 0
        self._simulation = simulation
        self._group_id = group_id
        self._owned: dict[TopicPartition, dict[str, str]] = {}
        self._acknowledged: dict[TopicPartition, int] = {}
        self._unanswered: dict[TopicPartition, list[int]] = {}

    # --- ownership -------------------------------------------------------------------------

    def claim_partitions(self, host: str, member_id: str, partitions: Iterable[TopicPartition]) -> None:
        """Store that a member starts to read partitions. No other member may read them (G5).

        A member that was removed while paused may still start to read its old assignment.
        """
        is_member = self._is_current_group_member(host, member_id)
        for partition in partitions:
            self.moves += 1
            holders = self._owned.setdefault(partition, {})
            for other, other_id in holders.items():
                if other != host and is_member and self._is_current_group_member(other, other_id):
                    self._simulation.violated(
                        "G5",
                        (
                            f"group {self._group_id}: {host} ({member_id}) reads {partition}, but {other} "
                            f"({other_id}) still has it"
                        ),
                        Subject(partition, group=self._group_id),
                    )
            holders[host] = member_id

    def release_partitions(self, host: str, partitions: Iterable[TopicPartition]) -> None:
        """Store that a member has stopped reading partitions."""
        for partition in partitions:
            self._owned.get(partition, {}).pop(host, None)

    def release_all(self, host: str) -> None:
        """Store that a member has stopped reading all partitions."""
        self.release_partitions(host, tuple(self._owned))

    def _is_current_group_member(self, host: str, member_id: str) -> bool:
        """Return True if the member's host is up and the group's committed state lists it."""
        if not self._simulation.host(host).up:
            return False
        offsets = self._offsets_model()
        group = None if offsets is None else offsets.consumers.truth.get(self._group_id)
        return group is not None and member_id in group.members

    def _offsets_model(self) -> OffsetsModel | None:
        """Return the model of the group's offsets partition; None after a permitted loss."""
        model = self._simulation.invariants.model
        broker = next(iter(model.brokers.values()))
        offsets = model.groups.offsets_partition_model(broker.groups.partition_for(self._group_id))
        return None if offsets.may_have_lost else offsets

    # --- committed offsets -----------------------------------------------------------------

    def record_commit(self, partition: TopicPartition, offset: int) -> None:
        """Store an offset whose commit was confirmed to a member."""
        self._acknowledged[partition] = offset

    def record_unconfirmed_commit(self, partition: TopicPartition, offset: int) -> None:
        """Store an unconfirmed commit. It may take effect even after later commits."""
        self._unanswered.setdefault(partition, []).append(offset)

    def record_offset_reset(self, partition: TopicPartition) -> None:
        """Store that a member restarts a partition because its position is out of range."""
        self._acknowledged.pop(partition, None)

    def check_fetched_offset(self, partition: TopicPartition, offset: int) -> None:
        """Compare the committed offset that a new owner receives with earlier commits (G4)."""
        known = self._acknowledged.get(partition, NO_OFFSET)
        least = min((known, *self._unanswered.pop(partition, ())))
        self._acknowledged[partition] = offset
        if offset < least and self._offsets_model() is not None and not self._may_have_lost_records(partition):
            self._simulation.violated(
                "G4",
                (
                    f"group {self._group_id}, {partition}: offset {known} was committed, but the "
                    f"committed offset is now {offset}"
                ),
                Subject(partition, group=self._group_id),
            )

    def _may_have_lost_records(self, partition: TopicPartition) -> bool:
        model = self._simulation.invariants.model
        return any(state.may_have_lost for state in model.partitions.values() if state.name == str(partition))
