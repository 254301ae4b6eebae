"""Tests of minikafka.core.quorum.roles."""

import pytest

from minikafka.core.base.errors import BrokerBug
from minikafka.core.quorum.roles import TRANSITIONS, Cause, Role, next_role


def _ways_to(wanted: Role) -> list[tuple[Role, Cause]]:
    return [
        (role, cause) for role, row in TRANSITIONS.items() for cause, following in row.items() if following is wanted
    ]


def test_leader_cannot_become_a_candidate_in_its_own_epoch() -> None:
    """It resigns, or a later epoch ends its leadership (KAFKA-10527)."""
    assert set(TRANSITIONS[Role.LEADER].values()) == {Role.RESIGNED, Role.FOLLOWER, Role.UNATTACHED}
    for role in (Role.LEADER, Role.RESIGNED):
        with pytest.raises(BrokerBug):
            next_role(role, Cause.ELECTION_DUE)


def test_voter_must_win_a_pre_vote_and_then_a_vote_to_become_leader() -> None:
    """A node must win a pre-vote before it bumps the epoch (KIP-996)."""
    assert _ways_to(Role.LEADER) == [(Role.CANDIDATE, Cause.MAJORITY_GRANTED)]
    assert _ways_to(Role.CANDIDATE) == [(Role.PROSPECTIVE, Cause.MAJORITY_GRANTED)]


def test_every_role_becomes_unattached_on_seeing_a_later_epoch() -> None:
    for row in TRANSITIONS.values():
        assert row[Cause.LATER_EPOCH_SEEN] is Role.UNATTACHED


def test_every_role_becomes_follower_when_it_finds_a_leader() -> None:
    for row in TRANSITIONS.values():
        assert row[Cause.LEADER_FOUND] is Role.FOLLOWER
