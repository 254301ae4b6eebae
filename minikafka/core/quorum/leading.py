"""Tracks the other nodes of the quorum while this one leads: their progress and last fetch.

Pure. Counterpart: org.apache.kafka.raft.LeaderState. KIP-595, KIP-853; KAFKA-15489
(check-quorum).
"""

import uuid
from collections import deque

from msgspec import Struct

from minikafka.core.base.ids import NO_OFFSET, NO_TIMESTAMP, BrokerId, Offset
from minikafka.core.quorum.commit import CommitTracker, majority_count
from minikafka.core.quorum.voters import VoterSet

type ReplicaKey = tuple[BrokerId, uuid.UUID]
"""Node id and directory id."""

OBSERVER_SESSION_MS = 300_000
"""An observer that has not fetched for this long is no longer listed, as in Kafka."""

_RECENT_FETCHES_MAX = 300
"""At most one fetch is kept for each millisecond, so these cover half of a short broker session."""


class FetcherState(Struct):
    """The progress of one voter or observer; times are -1 for never.

    `caught_up_timestamp_ms` is the last time when it was known to have the whole log. All times
    but `fetch_ms` are wall clock.
    """

    log_end_offset: Offset = NO_OFFSET
    fetch_ms: int = -1
    fetch_timestamp_ms: int = NO_TIMESTAMP
    caught_up_timestamp_ms: int = NO_TIMESTAMP
    _leader_end: Offset = NO_OFFSET
    _asked_timestamp_ms: int = NO_TIMESTAMP

    def record_fetch(self, offset: Offset, leader_end: Offset, now_ms: int, timestamp_ms: int) -> None:
        """Record a fetch at `offset`.

        A replica that now fetches from the leader's end at its previous fetch was caught up at
        that time.
        """
        if offset >= leader_end:
            self.caught_up_timestamp_ms = timestamp_ms
        elif NO_OFFSET < self._leader_end <= offset:
            self.caught_up_timestamp_ms = self._asked_timestamp_ms
        self.log_end_offset = offset
        self.fetch_ms = now_ms
        self.fetch_timestamp_ms = timestamp_ms
        self._leader_end = leader_end
        self._asked_timestamp_ms = timestamp_ms


class Leadership:
    """One node's leadership of one epoch.

    Args:
        node_id: the id of the leader, which is not a voter while it removes itself.
        fetch_timeout_ms: the leader announces itself again to a voter that has not fetched for
            half of this time, and resigns if no majority has fetched for one and a half times.

    Attributes:
        fetchers: the other voters.
    """

    __slots__ = (
        "_contacts_before_fetches",
        "_fetch_timeout_ms",
        "_observers",
        "_reminded_ms",
        "_voters",
        "fetchers",
        "node_id",
        "tracker",
    )

    def __init__(
        self, node_id: BrokerId, voters: VoterSet, epoch_start_offset: Offset, fetch_timeout_ms: int, now_ms: int
    ) -> None:
        self.node_id = node_id
        self.tracker = CommitTracker(voters.ids, epoch_start_offset)
        self._voters = voters
        self._fetch_timeout_ms = fetch_timeout_ms
        self.fetchers = {voter: FetcherState(fetch_ms=now_ms) for voter in self._other_voters()}
        self._observers: dict[ReplicaKey, FetcherState] = {}
        self._reminded_ms = dict.fromkeys(self.fetchers, now_ms)
        # The time of each recent fetch, and the last contact with a majority before it.
        self._contacts_before_fetches: deque[tuple[int, int | None]] = deque(maxlen=_RECENT_FETCHES_MAX)

    @property
    def epoch_start_offset(self) -> Offset:
        """Offset of the first record of this leadership."""
        return self.tracker.epoch_start_offset

    def record_fetch(
        self, replica: ReplicaKey, offset: Offset, leader_end: Offset, now_ms: int, timestamp_ms: int
    ) -> None:
        """Record that a replica has everything below `offset`; a voter has it durably."""
        contacts = self._contacts_before_fetches
        if not contacts or contacts[-1][0] != now_ms:
            contacts.append((now_ms, self._quorum_contact_ms()))
        state = self._fetcher_state(replica)
        state.record_fetch(offset, leader_end, now_ms, timestamp_ms)
        if self._voters.has_voter(*replica):
            self.tracker.record_end_offset(replica[0], offset)

    def record_snapshot_fetch(self, replica: ReplicaKey, now_ms: int, timestamp_ms: int) -> None:
        """Record that a replica is alive while it fetches a snapshot."""
        state = self._fetcher_state(replica)
        state.fetch_ms = now_ms
        state.fetch_timestamp_ms = timestamp_ms

    def has_caught_up(self, replica: ReplicaKey) -> bool:
        """Return True if an observer has had the whole log at any time in this epoch."""
        state = self._observers.get(replica)
        return state is not None and state.caught_up_timestamp_ms >= 0

    def _fetcher_state(self, replica: ReplicaKey) -> FetcherState:
        """Return the state of a replica; a voter's id with another disk is an observer."""
        if self._voters.has_voter(*replica):
            return self.fetchers.setdefault(replica[0], FetcherState())
        return self._observers.setdefault(replica, FetcherState())

    def check_quorum_deadline_ms(self) -> int | None:
        """Return when this leader must resign unless more voters fetch; None for a sole voter.

        A majority, including the leader, must have fetched within one and a half fetch
        timeouts.
        """
        contact_ms = self._quorum_contact_ms()
        return None if contact_ms is None else contact_ms + self._fetch_timeout_ms * 3 // 2

    def settled_quorum_contact_ms(self, now_ms: int, settling_ms: int) -> int | None:
        """Return the last contact with a majority, without fetches that have just ended a silence.

        Heartbeats that were held back together with those fetches may still be on their way. So
        after a silence of more than `settling_ms`, fetches count only when that time has passed again.
        """
        for fetch_ms, contact_ms in self._contacts_before_fetches:
            if contact_ms is not None and now_ms - fetch_ms < settling_ms < fetch_ms - contact_ms:
                return contact_ms
        return self._quorum_contact_ms()

    def _quorum_contact_ms(self) -> int | None:
        """Return the latest time since which a majority has fetched; None for a sole voter."""
        voters = self.tracker.voters
        # The leader counts towards the majority, unless it is removing itself from the voters.
        needed = majority_count(voters) - (self.node_id in voters)
        if not needed:
            return None
        times = sorted((self.fetchers[voter].fetch_ms for voter in self._other_voters()), reverse=True)
        return times[needed - 1]

    def next_begin_quorum_epoch_ms(self) -> int | None:
        """Return when the next voter is due for BeginQuorumEpoch; None without other voters."""
        return min((self._next_begin_epoch_ms(voter) for voter in self._other_voters()), default=None)

    def take_voters_due_for_begin_quorum_epoch(self, now_ms: int) -> list[BrokerId]:
        """Return the voters that need another `SendBeginEpoch`; mark them as reminded."""
        late = [voter for voter in self._other_voters() if self._next_begin_epoch_ms(voter) <= now_ms]
        for voter in late:
            self._reminded_ms[voter] = now_ms
        return late

    def preferred_successors(self) -> tuple[BrokerId, ...]:
        """Return the other voters, the most complete log first."""
        ends = self.tracker.durable_end_offsets
        return tuple(sorted(self._other_voters(), key=lambda voter: (-ends.get(voter, 0), voter)))

    def observers(self, now_ms: int) -> list[tuple[ReplicaKey, FetcherState]]:
        """Return the observers that have fetched within the last five minutes."""
        return [
            (replica, state)
            for replica, state in sorted(self._observers.items(), key=lambda item: item[0])
            if now_ms - state.fetch_ms <= OBSERVER_SESSION_MS
        ]

    def change_voters(self, voters: VoterSet, now_ms: int) -> None:
        """Replace the voters, and give each of them a full timeout to fetch.

        A new voter keeps the progress that it had as an observer. A removed voter starts
        without any. DIVERGENCE(removed-voter-forgotten): in Kafka, it keeps its progress too.
        """
        former = self._voters
        self._voters = voters
        for voter in former:
            if not voters.has_voter(voter.voter_id, voter.directory_id):
                self.fetchers.pop(voter.voter_id, None)
                self._reminded_ms.pop(voter.voter_id, None)
                self.tracker.forget_replica(voter.voter_id)
        self.tracker.change_voters(voters.ids)
        for voter in voters:
            if voter.voter_id == self.node_id:
                continue
            if voter.voter_id in self.fetchers:
                self.fetchers[voter.voter_id].fetch_ms = now_ms
                continue
            key = (voter.voter_id, voter.directory_id)
            state = self._observers.pop(key, None) or FetcherState()
            state.fetch_ms = now_ms
            self.fetchers[voter.voter_id] = state
            self._reminded_ms[voter.voter_id] = now_ms
            self.tracker.record_end_offset(voter.voter_id, max(0, state.log_end_offset))

    def _other_voters(self) -> list[BrokerId]:
        return [voter for voter in self.tracker.voters if voter != self.node_id]

    def _next_begin_epoch_ms(self, voter: BrokerId) -> int:
        heard_ms = max(self.fetchers[voter].fetch_ms, self._reminded_ms[voter])
        return heard_ms + max(1, self._fetch_timeout_ms // 2)
