"""Detecting a quorum that can never elect a leader."""

import uuid
from typing import Any, cast

import pytest

from minikafka.core.quorum.election import LogEnd
from minikafka.core.quorum.voters import Voter, VoterSet
from tests.trials.faults.quorum import no_node_can_lead

OLD, NEW = (2, 3), (2,)


class Node:
    """A stand-in for `QuorumMachine`."""

    def __init__(self, node_id: int, voters: tuple[int, ...], end: int, *, leads: bool = False) -> None:
        self.is_leader = leads
        self.node_id = node_id
        self.directory_id = uuid.UUID(int=node_id)
        self.voter_set = VoterSet([Voter(each, uuid.UUID(int=each)) for each in voters])
        self.is_voter = node_id in voters
        self.log_end = LogEnd(6, end)


@pytest.mark.parametrize(
    ("third", "stands_still"),
    [
        (Node(3, NEW, 45), True),  # led, took its own vote away, and was lost before 2 had that
        (Node(3, NEW, 45, leads=True), False),
        (Node(3, NEW, 43), False),
        (Node(3, OLD, 45), False),
        (Node(3, (2, 3, 1), 45), False),
    ],
)
def test_two_voter_quorum_cannot_elect_if_its_ex_leader_never_replicated_its_own_removal(
    third: Node, stands_still: bool
) -> None:
    """Brokers 2 and 3 were the voters before the change."""
    nodes = [Node(1, third.voter_set.ids, 43), Node(2, OLD, 43), third]
    assert no_node_can_lead(cast("Any", nodes)) is stands_still
