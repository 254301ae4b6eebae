"""The roles of a node in the metadata quorum, and the transitions between them.

The table is data; the machine looks up every transition in it. Counterparts:
org.apache.kafka.raft.QuorumState, EpochState and its implementations. KIP-595, KIP-996 (the
prospective role).
"""

from collections.abc import Mapping
from enum import Enum

from minikafka.core.base.errors import BrokerBug


class Role(Enum):
    """The role of a node in its quorum epoch."""

    UNATTACHED = "unattached"  # has an epoch but no known leader; may have voted in it
    PROSPECTIVE = "prospective"  # asks for pre-votes, which change no durable state (KIP-996)
    CANDIDATE = "candidate"  # voted for itself in a new epoch; asks for votes
    LEADER = "leader"  # has a majority; the only one to append
    RESIGNED = "resigned"  # led this epoch and cannot lead it again
    FOLLOWER = "follower"  # fetches from the leader, as a voter or an observer


class Cause(Enum):
    """The events that change a role."""

    ELECTION_DUE = "election due"  # no leader for too long
    MAJORITY_GRANTED = "majority granted"  # in the current round
    ELECTION_OVER = "election over"  # without a majority in time
    LEADER_FOUND = "leader found"  # of this epoch, or of a later one
    LATER_EPOCH_SEEN = "later epoch seen"  # without its leader
    LEADER_SILENT = "leader silent"  # no answer from it for the fetch timeout
    LED_BEFORE = "led before"  # this node led the epoch when its process ended
    QUORUM_SILENT = "quorum silent"  # no majority has fetched for too long, or this node shuts down


_OF_EVERY_ROLE = {Cause.LEADER_FOUND: Role.FOLLOWER, Cause.LATER_EPOCH_SEEN: Role.UNATTACHED}
_OF_ONE_ROLE: Mapping[Role, dict[Cause, Role]] = {
    Role.UNATTACHED: {Cause.ELECTION_DUE: Role.PROSPECTIVE, Cause.LED_BEFORE: Role.RESIGNED},
    # Without a majority it follows the known leader again, which others may still reach.
    Role.PROSPECTIVE: {Cause.MAJORITY_GRANTED: Role.CANDIDATE, Cause.ELECTION_OVER: Role.UNATTACHED},
    Role.CANDIDATE: {Cause.MAJORITY_GRANTED: Role.LEADER, Cause.ELECTION_OVER: Role.PROSPECTIVE},
    # A leader never becomes a candidate, nor leader again in the same epoch: it would
    # write other records at offsets it has used before (KAFKA-10527).
    Role.LEADER: {Cause.QUORUM_SILENT: Role.RESIGNED},
    Role.RESIGNED: {},
    Role.FOLLOWER: {Cause.ELECTION_DUE: Role.PROSPECTIVE, Cause.LEADER_SILENT: Role.UNATTACHED},
}
TRANSITIONS: Mapping[Role, Mapping[Cause, Role]] = frozendict(
    {role: frozendict(row | _OF_EVERY_ROLE) for role, row in _OF_ONE_ROLE.items()}
)

LEADER_UNKNOWN = (Role.UNATTACHED, Role.PROSPECTIVE, Role.CANDIDATE, Role.RESIGNED)
"""Roles in which a node has no leader to contact, even if its stored state names one."""


def next_role(role: Role, cause: Cause) -> Role:
    """Return the next role; raise BrokerBug if the table has no such transition."""
    following = TRANSITIONS[role].get(cause)
    if following is None:
        raise BrokerBug(f"a {role.value} has no transition for: {cause.value}")
    return following
