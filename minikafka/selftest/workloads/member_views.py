"""The partitions that members of the consumer protocol claim to own, and their commits.

Two members may claim the same partition only if one of them was removed from the group and has
not yet received the response with that error (KIP-848).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from minikafka.core.base.ids import NO_OFFSET, TopicPartition
from minikafka.sim.rules.subjects import Subject

if TYPE_CHECKING:
    from minikafka.sim.model.group_model import OffsetsModel
    from minikafka.sim.simulation import Simulation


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

    def take(self, host: str, member_id: str, places: Iterable[TopicPartition]) -> None:
        """Store that a member starts to read partitions. No other member may read them (G5).

        A member that was removed while paused may still start to read its old assignment.
        """
        judged = self._is_member(host, member_id)
        for place in places:
            self.moves += 1
            holders = self._owned.setdefault(place, {})
            for other, other_id in holders.items():
                if other != host and judged and self._is_member(other, other_id):
                    self._simulation.violated(
                        "G5",
                        (
                            f"group {self._group_id}: {host} ({member_id}) reads {place}, but {other} "
                            f"({other_id}) still has it"
                        ),
                        Subject(place, group=self._group_id),
                    )
            holders[host] = member_id

    def drop(self, host: str, places: Iterable[TopicPartition]) -> None:
        """Store that a member has stopped reading partitions."""
        for place in places:
            self._owned.get(place, {}).pop(host, None)

    def clear(self, host: str) -> None:
        """Store that a member has stopped reading all partitions."""
        self.drop(host, tuple(self._owned))

    def _is_member(self, host: str, member_id: str) -> bool:
        """Return True if the member's host is up and the group's committed state lists it."""
        if not self._simulation.host(host).up:
            return False
        offsets = self._offsets()
        return offsets is not None and offsets.consumers.has_member(self._group_id, member_id)

    def _offsets(self) -> OffsetsModel | None:
        """Return the model of the group's offsets partition; None after a permitted loss."""
        model = self._simulation.invariants.model
        broker = next(iter(model.brokers.values()))
        offsets = model.groups.for_partition(broker.groups.partition_for(self._group_id))
        return None if offsets.may_have_lost else offsets

    # --- committed offsets -----------------------------------------------------------------

    def acknowledged(self, place: TopicPartition, offset: int) -> None:
        """Store an offset whose commit was confirmed to a member."""
        self._acknowledged[place] = offset

    def unanswered(self, place: TopicPartition, offset: int) -> None:
        """Store an unconfirmed commit. It may take effect even after later commits."""
        self._unanswered.setdefault(place, []).append(offset)

    def reset(self, place: TopicPartition) -> None:
        """Store that a member restarts a partition because its position is out of range."""
        self._acknowledged.pop(place, None)

    def fetched(self, place: TopicPartition, offset: int) -> None:
        """Compare the committed offset that a new owner receives with earlier commits (G4)."""
        known = self._acknowledged.get(place, NO_OFFSET)
        least = min((known, *self._unanswered.pop(place, ())))
        self._acknowledged[place] = offset
        if offset < least and self._offsets() is not None and not self._has_lost(place):
            self._simulation.violated(
                "G4",
                (
                    f"group {self._group_id}, {place}: offset {known} was committed, but the "
                    f"committed offset is now {offset}"
                ),
                Subject(place, group=self._group_id),
            )

    def _has_lost(self, place: TopicPartition) -> bool:
        model = self._simulation.invariants.model
        return any(
            each.may_have_lost for each in model.partitions.values() if each.name == str(place)
        )
