"""Moves of partition leaders and coordinators."""

from collections.abc import Collection
from typing import override

from minikafka.faults.effect import Effect
from minikafka.faults.fault import Fault


class LeaderFault(Fault, frozen=True):
    """A change of a leader that the test chooses."""

    path = "/v1/cluster"


class MoveLeader(LeaderFault, frozen=True):
    """Make a broker the leader of a partition.

    Args:
        topic: name of the topic.
        partition: number of the partition.
        to: id of the broker that takes over.
    """

    name = "move_leader"
    topic: str
    partition: int
    to: int

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        return f"broker {self.to} was chosen to lead {self.topic}-{self.partition}"


class ElectLeader(LeaderFault, frozen=True):
    """Request a preferred or an unclean election for a partition.

    Args:
        topic: name of the topic.
        partition: number of the partition.
        unclean: if the partition has no leader, elect a replica that may lack committed records.
    """

    name = "elect_leader"
    topic: str
    partition: int
    unclean: bool = False

    @override
    def effect(self) -> Effect:
        """Permit a loss of committed records if the election is unclean."""
        return Effect(elects_uncleanly=(self.topic, self.partition) if self.unclean else None)

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        kind = "an unclean" if self.unclean else "a preferred"
        return f"{kind} election was requested for {self.topic}-{self.partition}"


class MoveCoordinator(LeaderFault, frozen=True):
    """Make a broker the coordinator of a group or a transactional id.

    Args:
        to: id of the broker that takes over.
        group: id of the group.
        transactional_id: the transactional id whose coordinator moves, instead of a group's.
    """

    name = "move_coordinator"
    to: int
    group: str | None = None
    transactional_id: str | None = None

    @override
    def describe(self, controllers: Collection[int] = ()) -> str:
        what = f"transaction {self.transactional_id}" if self.group is None else f"group {self.group}"
        return f"broker {self.to} was chosen to coordinate {what}"
