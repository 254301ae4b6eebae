"""The voters of the metadata quorum, and their history in the log.

Pure. Counterparts: org.apache.kafka.raft.VoterSet, ReplicaKey, internals.VoterSetHistory.
KIP-853.

Rules of this file
    voter-is-node-and-disk: A voter is a node with a certain disk; with another disk the node
        has no vote, because it has lost its record of past votes.
    latest-voters-count: The latest voters in the log count, committed or not; if they are
        truncated, the ones before them do.
"""

import uuid
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple, override

from minikafka.core.base.errors import BrokerBug
from minikafka.core.base.ids import NO_OFFSET, ZERO_ID, BrokerId, Offset


class Endpoint(NamedTuple):
    """A listener of a voter."""

    name: str
    host: str
    port: int


class Voter(NamedTuple):
    """A node with a vote.

    Args:
        directory_id: the id of its disk; ZERO_ID for any disk, if the voters are fixed by config
            (kraft.version 0).
    """

    voter_id: BrokerId
    directory_id: uuid.UUID = ZERO_ID
    endpoints: tuple[Endpoint, ...] = ()

    def has_identity(self, node_id: BrokerId, directory_id: uuid.UUID) -> bool:
        """Return True if a node with this disk is this voter."""
        return self.voter_id == node_id and (
            self.directory_id is directory_id  # UUIDs compare in Python, which is slow
            or self.directory_id == directory_id
            or ZERO_ID in (self.directory_id, directory_id)
        )


class VoterSet:
    """The voters of a quorum, by ascending id.

    >>> VoterSet([Voter(2), Voter(1)]).ids
    (1, 2)
    """

    __slots__ = ("_by_id", "ids")

    def __init__(self, voters: Iterable[Voter]) -> None:
        self._by_id = {voter.voter_id: voter for voter in sorted(voters)}
        self.ids = tuple(self._by_id)

    def __iter__(self) -> Iterator[Voter]:
        return iter(self._by_id.values())

    def __len__(self) -> int:
        return len(self._by_id)

    @override
    def __eq__(self, other: object) -> bool:
        return isinstance(other, VoterSet) and self._by_id == other._by_id

    @override
    def __hash__(self) -> int:
        return hash(tuple(self._by_id.values()))

    @override
    def __repr__(self) -> str:
        return f"VoterSet{self.ids}"

    @property
    def is_static(self) -> bool:
        """True if the voters are fixed by config (kraft.version 0)."""
        return any(voter.directory_id == ZERO_ID for voter in self)

    def get(self, voter_id: BrokerId) -> Voter | None:
        """Return the voter with this id, or None."""
        return self._by_id.get(voter_id)

    def has_voter(self, node_id: BrokerId, directory_id: uuid.UUID) -> bool:
        """Return True if a node with this disk has a vote."""
        voter = self._by_id.get(node_id)
        return voter is not None and voter.has_identity(node_id, directory_id)

    def with_voter(self, voter: Voter) -> VoterSet:
        """Return the voters with `voter`, which replaces one with the same id."""
        return VoterSet([*(other for other in self if other.voter_id != voter.voter_id), voter])

    def without_voter(self, voter_id: BrokerId) -> VoterSet:
        """Return the voters without `voter_id`."""
        return VoterSet([other for other in self if other.voter_id != voter_id])

    def count_differing_voters(self, other: VoterSet) -> int:
        """Return how many voters are in only one of the two sets.

        >>> VoterSet([Voter(1), Voter(2)]).count_differing_voters(VoterSet([Voter(2), Voter(3)]))
        2
        """
        own_keys = self._voter_keys()
        other_keys = other._voter_keys()
        return sum(key not in other_keys for key in own_keys) + sum(key not in own_keys for key in other_keys)

    def _voter_keys(self) -> list[tuple[BrokerId, uuid.UUID]]:
        return [(voter.voter_id, voter.directory_id) for voter in self]


def static_voters(ids: Sequence[BrokerId]) -> VoterSet:
    """Return voters that are identified by id alone."""
    return VoterSet([Voter(voter_id) for voter_id in ids])


class VoterHistory:
    """The voter sets in one node's log, each with the offset of its record.

    Args:
        first: the initial voters, which have no record in the log.
    """

    __slots__ = ("_sets",)

    def __init__(self, first: VoterSet) -> None:
        self._sets: list[tuple[Offset, VoterSet]] = [(NO_OFFSET, first)]

    @property
    def latest(self) -> VoterSet:
        """The current voters."""
        return self._sets[-1][1]

    @property
    def latest_offset(self) -> Offset:
        """Offset of the current voters' record; -1 for the initial voters."""
        return self._sets[-1][0]

    def voters_before(self, end_offset: Offset) -> VoterSet:
        """Return the voters as of an offset (exclusive)."""
        return [voters for offset, voters in self._sets if offset < end_offset][-1]

    def add(self, offset: Offset, voters: VoterSet) -> None:
        """Add the voters of a new record; raise BrokerBug if it does not follow all others."""
        if offset <= self.latest_offset:
            raise BrokerBug(f"voters record at {offset} after one at {self.latest_offset}")
        self._sets.append((offset, voters))

    def truncate(self, end_offset: Offset) -> None:
        """Remove the records from `end_offset` on."""
        while self._sets[-1][0] >= end_offset:
            self._sets.pop()

    def reset_to_snapshot(self, offset: Offset, voters: VoterSet) -> None:
        """Start from the voters of a snapshot, whose last covered offset is `offset`."""
        self._sets = [(NO_OFFSET, self._sets[0][1]), (offset, voters)]

    def drop_voter_sets_replaced_before(self, offset: Offset) -> None:
        """Remove the voter sets that had been replaced before `offset`."""
        while len(self._sets) > 2 and self._sets[2][0] < offset:
            del self._sets[1]
