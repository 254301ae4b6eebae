"""Votes: their requests and answers, whether a voter grants one, and their count.

Pure. Counterparts: EpochState.canGrantVote and its implementations, CandidateState,
ProspectiveState. KIP-595; KIP-996 for pre-votes.

Rules of this file
    one-vote-per-epoch: A voter grants one vote per epoch, and none once it knows the leader.
    vote-for-complete-log: A voter rejects a candidate whose log is behind its own (Raft,
        5.4.1).
    no-pre-vote-beside-leader: A follower grants no pre-vote while it reaches its leader
        (KAFKA-17641).
"""

import uuid
from collections.abc import Sequence
from typing import NamedTuple

from msgspec import Struct

from minikafka.core.base.ids import NO_LEADER, ZERO_ID, BrokerId, Offset
from minikafka.core.quorum.commit import majority_count
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.state_store import ElectionState


class LogEnd(NamedTuple):
    """The end of a log. If `a >= b`, the log of `a` is at least as complete as that of `b`."""

    epoch: int  # of its last batch, -1 of an empty log
    offset: Offset


class VoteRequest(Struct, frozen=True):
    """A request for a vote; with `pre_vote`, only asks whether the vote would be granted.

    Args:
        epoch: the epoch of the election; for a pre-vote, the candidate's current epoch.
        log_end: the log end of the candidate.
    """

    epoch: int
    candidate_id: BrokerId
    log_end: LogEnd
    pre_vote: bool = False
    candidate_directory_id: uuid.UUID = ZERO_ID


class VoteAnswer(Struct, frozen=True):
    """The answer to a vote request, with the voter's epoch and known leader."""

    epoch: int
    leader_id: BrokerId
    granted: bool


def is_candidate_log_up_to_date(candidate: LogEnd, own_log_end: LogEnd) -> bool:
    """Return True if a candidate's log is at least as complete as the voter's own.

    >>> is_candidate_log_up_to_date(LogEnd(3, 5), LogEnd(2, 9))
    True
    >>> is_candidate_log_up_to_date(LogEnd(3, 5), LogEnd(3, 6))
    False
    """
    return candidate >= own_log_end


def may_grant_vote(
    request: VoteRequest, *, role: Role, own_log_end: LogEnd, state: ElectionState, heard_leader: bool
) -> bool:
    """Return True if this node grants the vote; `request` is for its current epoch.

    Args:
        role: the role of this node.
        own_log_end: the end of this node's log.
        state: this node's vote in this epoch, and its last known leader.
        heard_leader: True if the leader that it follows has answered a fetch.
    """
    if not is_candidate_log_up_to_date(request.log_end, own_log_end):
        return False
    if request.pre_vote:
        # A pre-vote promises nothing, so an earlier vote in this epoch does not matter.
        if role in (Role.LEADER, Role.RESIGNED):
            return False
        return not (role is Role.FOLLOWER and heard_leader)
    if state.voted_id == NO_LEADER:
        return state.leader_id == NO_LEADER
    # Repeat an earlier vote, because its response may have been lost.
    # The same node with another disk is another candidate (KIP-853).
    same = (request.candidate_id, request.candidate_directory_id)
    return state.leader_id == NO_LEADER and same == (state.voted_id, state.voted_directory_id)


class Ballot:
    """The votes of one round.

    Args:
        request: sent to every other voter.
        voters: the voters of the quorum; the candidate votes for itself if it is one of them.
    """

    __slots__ = ("_refused", "granted", "request", "resend_ms", "voters")

    def __init__(self, request: VoteRequest, voters: Sequence[BrokerId]) -> None:
        own = request.candidate_id
        self.request = request
        self.voters = tuple(voters)
        self.granted: list[BrokerId] = [own] if own in voters else []
        self._refused: list[BrokerId] = []
        # When to repeat requests that failed, in monotonic milliseconds.
        self.resend_ms: dict[BrokerId, int] = {}

    @property
    def other_voters(self) -> list[BrokerId]:
        """The voters to ask."""
        return [voter for voter in self.voters if voter != self.request.candidate_id]

    @property
    def is_won(self) -> bool:
        """True once a majority has granted its vote."""
        return len(self.granted) >= majority_count(self.voters)

    @property
    def is_lost(self) -> bool:
        """True once a majority has become impossible."""
        return len(self._refused) > len(self.voters) - majority_count(self.voters)

    def record_vote(self, voter: BrokerId, *, granted: bool) -> None:
        """Count a voter's first answer; ignore others, and nodes without a vote."""
        if voter in self.voters and voter not in self.granted and voter not in self._refused:
            (self.granted if granted else self._refused).append(voter)
        self.resend_ms.pop(voter, None)

    def schedule_resend(self, voter: BrokerId, resend_ms: int) -> None:
        """Record that a request failed; repeat it at `resend_ms`."""
        if voter in self.voters and voter not in self.granted and voter not in self._refused:
            self.resend_ms[voter] = resend_ms

    def take_due_resends(self, now_ms: int) -> list[BrokerId]:
        """Return the voters to ask again now, and mark them as asked."""
        late = [voter for voter, at_ms in self.resend_ms.items() if at_ms <= now_ms]
        for voter in late:
            del self.resend_ms[voter]
        return [] if self.is_lost else late
