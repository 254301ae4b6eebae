"""One node of the metadata quorum: votes, follows the leader or leads, and writes its log.

Pure: takes the time as an argument, writes to the given log and state store, and returns
effects for its driver. Counterparts: org.apache.kafka.raft.KafkaRaftClient, QuorumState,
LeaderState, KafkaMetadataLog. KIP-595, KIP-630, KIP-631, KIP-853, KIP-996.

Rules of this file
    durable-votes: A node stores its vote before it sends or counts it, and a new epoch before
        it acts in it.
    rising-epochs: The stored epoch never decreases, and a node never leads one epoch twice.
    harmless-pre-votes: A pre-vote changes no durable state.
    committed-metadata-stays: A committed batch is never truncated.
    flush-before-commit: The leader flushes its batches before they count as replicated.
    removed-leader-resigns: A leader that removes itself from the voters resigns as soon as that
        change is committed.
    voters-follow-log: Every append and truncation of the log updates the voters too.
    snapshot-replaces-records: If records are missing at the start of the log, a snapshot covers
        them.
"""

import uuid
from collections.abc import Callable, Iterable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError, QuorumDataLost
from minikafka.core.base.ids import NO_LEADER, NO_LEADER_EPOCH, NO_OFFSET, NO_TIMESTAMP, BrokerId, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.quorum.batches import build_payload_batch
from minikafka.core.quorum.control import (
    build_control_batch,
    kraft_version_record,
    leader_change_record,
    voter_sets,
    voters_record,
)
from minikafka.core.quorum.effects import (
    Effect,
    HighWatermarkAdvanced,
    LeaderElected,
    LeaderFound,
    LeaderLost,
    SendBeginEpoch,
    SendEndEpoch,
    SendVote,
    SnapshotInstalled,
)
from minikafka.core.quorum.election import Ballot, LogEnd, VoteAnswer, VoteRequest, may_grant_vote
from minikafka.core.quorum.leading import Leadership, ReplicaKey
from minikafka.core.quorum.log_survey import VoterLogEnds
from minikafka.core.quorum.roles import LEADER_UNKNOWN, Cause, Role, next_role
from minikafka.core.quorum.snapshots import (
    SnapshotId,
    SnapshotStore,
    find_log_divergence,
    follower_truncation_offset,
    is_log_behind_snapshot,
    last_epoch,
)
from minikafka.core.quorum.state_store import ElectionState, QuorumStateStore
from minikafka.core.quorum.voter_changes import check_ready_for_voter_change, check_voter_change_allowed
from minikafka.core.quorum.voters import VoterHistory, VoterSet
from minikafka.core.records.batch import Batch


class Timing(Struct, frozen=True):
    """The quorum's timeouts in milliseconds: Kafka's `controller.quorum.*`, with its defaults."""

    election_timeout_ms: int = 1000
    fetch_timeout_ms: int = 2000
    election_backoff_max_ms: int = 1000
    retry_backoff_ms: int = 20


class QuorumMachine:
    """A voter or an observer of the metadata quorum.

    Methods return their effects in order. After a method that returns something else, call
    `take_effects`. Times are monotonic milliseconds; only `now_timestamp_ms`, which goes into
    records, is wall clock.

    Args:
        node_id: the id of this node.
        directory_id: the id of its disk; with another disk, the node is no longer the same voter.
        voters: initial ones; records in the log replace them. A node outside them is an
            observer.
        log: this node's copy of the metadata log.
        snapshots: the snapshots of the metadata log.
        state_store: makes epoch and vote durable.
        draw: returns a random number from 0 up to its argument (exclusive), so that election
            timeouts differ between nodes.
    """

    __slots__ = (
        "_ballot",
        "_deadline_ms",
        "_draw",
        "_effects",
        "_heard_leader",
        "_remembers_leader",
        "_store",
        "_timing",
        "directory_id",
        "history",
        "leadership",
        "log",
        "node_id",
        "role",
        "snapshots",
        "state",
        "survey",
    )

    # Invariant: state equals what the store has durably.
    # Invariant: role is LEADER exactly while leadership is not None.
    # Invariant: role is PROSPECTIVE or CANDIDATE exactly while _ballot is not None.

    def __init__(
        self,
        node_id: BrokerId,
        directory_id: uuid.UUID,
        voters: VoterSet,
        log: PartitionLog,
        snapshots: SnapshotStore,
        state_store: QuorumStateStore,
        *,
        timing: Timing,
        draw: Callable[[int], int],
    ) -> None:
        self.node_id = node_id
        self.directory_id = directory_id
        self.history = VoterHistory(voters)
        self.log = log
        self.snapshots = snapshots
        self.role = Role.UNATTACHED
        self.leadership: Leadership | None = None
        self.state = state_store.read()
        # Set while this node's log may lack records that it has once acknowledged.
        self.survey: VoterLogEnds | None = None
        self._store = state_store
        self._timing = timing
        self._draw = draw
        self._deadline_ms: int | None = None
        self._ballot: Ballot | None = None
        self._heard_leader = False
        # True if `state` names a leader from before the start, and it has not responded since.
        self._remembers_leader = False
        self._effects: list[Effect] = []
        self._recover_log_and_voters()

    # --- state ---

    @property
    def voter_set(self) -> VoterSet:
        """The current voters: the latest in the log, committed or not."""
        return self.history.latest

    @property
    def voters(self) -> tuple[BrokerId, ...]:
        """Ids of the current voters, ascending."""
        return self.history.latest.ids

    @property
    def is_voter(self) -> bool:
        """True if this node, with its disk, has a vote."""
        return self.history.latest.has_voter(self.node_id, self.directory_id)

    @property
    def last_epoch(self) -> int:
        """The epoch of the last record in the log or the latest snapshot; -1 without any."""
        return last_epoch(self.log, self.snapshots)

    @property
    def is_leader(self) -> bool:
        """True while this node leads; its decisions may not count yet, see `LeaderElected`."""
        return self.role is Role.LEADER

    @property
    def epoch(self) -> int:
        """The latest quorum epoch that this node has seen."""
        return self.state.epoch

    @property
    def leader_id(self) -> BrokerId:
        """The leader of `epoch`, or -1 if it is unknown."""
        return NO_LEADER if self.role in LEADER_UNKNOWN else self.state.leader_id

    @property
    def has_fetched_from_leader(self) -> bool:
        """True once the leader that this node follows has answered a fetch."""
        return self._heard_leader

    def read_election_state(self) -> ElectionState:
        """Read the durable state from the disk, for checks."""
        return self._store.read()

    @property
    def high_watermark(self) -> Offset:
        """Exclusive end of the committed records."""
        return self.log.high_watermark

    @property
    def log_end(self) -> LogEnd:
        """The end of this node's log, as sent in vote requests."""
        return LogEnd(self.last_epoch, self.log.log_end_offset)

    @property
    def next_deadline_ms(self) -> int | None:
        """When to call `tick` at the latest; None if nothing is due."""
        deadlines = [self._deadline_ms]
        if self._ballot is not None:
            deadlines += self._ballot.resend_ms.values()
        if self.leadership is not None:
            deadlines.append(self.leadership.check_quorum_deadline_ms())
            deadlines.append(self.leadership.next_begin_quorum_epoch_ms())
        return min((deadline for deadline in deadlines if deadline is not None), default=None)

    def take_effects(self) -> list[Effect]:
        """Return the effects since the last call, and clear them."""
        effects = self._effects
        self._effects = []
        return effects

    def check_invariants(self) -> None:
        """Raise BrokerBug if an invariant does not hold."""
        self.log.check_invariants()
        if self.is_leader != (self.leadership is not None):
            raise BrokerBug(f"role {self.role.value} with {self.leadership}")
        if (self.role in (Role.PROSPECTIVE, Role.CANDIDATE)) != (self._ballot is not None):
            raise BrokerBug(f"role {self.role.value} with {self._ballot}")
        if self._store.read() != self.state:
            raise BrokerBug(f"state {self.state}, on disk {self._store.read()}")
        if self.last_epoch > self.epoch:
            raise BrokerBug(f"log of epoch {self.last_epoch} in quorum epoch {self.epoch}")

    # --- start and timers ---

    def start(self, now_ms: int, now_timestamp_ms: int = NO_TIMESTAMP) -> list[Effect]:
        """Start from the state on the disk; a sole voter leads on return.

        A node that led before it stopped does not continue in the same epoch (KAFKA-10527). In
        a new quorum the voter with the lowest id starts an election at once.
        """
        if self.last_epoch > self.epoch:
            # The state file is missing or outdated; the log has later epochs.
            self._save_election_state(ElectionState(self.last_epoch))
        fresh = self.epoch == 0 and not self.log.log_end_offset
        first = self.node_id == min(self.voters)
        if self.is_voter and (len(self.voters) == 1 or (fresh and first)):
            self._become_prospective(Cause.ELECTION_DUE, now_ms, now_timestamp_ms)
        elif self.state.leader_id == self.node_id:
            self._change_role(Cause.LED_BEFORE)
            self._start_election_timer(now_ms)
        elif self.state.leader_id != NO_LEADER:
            self._remembers_leader = True
            self._become_follower(now_ms)
        else:
            self._start_election_timer(now_ms)
        return self.take_effects()

    def start_election_if_unattached(self, now_ms: int, now_timestamp_ms: int = NO_TIMESTAMP) -> list[Effect]:
        """Start an election now, if this node is a voter without a known leader."""
        if self.is_voter and self.role is Role.UNATTACHED:
            self._become_prospective(Cause.ELECTION_DUE, now_ms, now_timestamp_ms)
        return self.take_effects()

    def tick(self, now_ms: int, now_timestamp_ms: int = NO_TIMESTAMP) -> list[Effect]:
        """Run the due actions: reminders, a resignation, repeated requests, an election."""
        ballot = self._ballot
        leadership = self.leadership
        if ballot is not None:
            self._effects += [SendVote(voter, ballot.request) for voter in ballot.take_due_resends(now_ms)]
        if leadership is not None:
            until_ms = leadership.check_quorum_deadline_ms()
            if until_ms is not None and now_ms >= until_ms:
                self._resign(now_ms)
            else:
                late = leadership.take_voters_due_for_begin_quorum_epoch(now_ms)
                self._effects += [SendBeginEpoch(voter, self.epoch) for voter in late]
        if self._deadline_ms is not None and now_ms >= self._deadline_ms:
            self._on_election_or_fetch_timeout(now_ms, now_timestamp_ms)
        return self.take_effects()

    # --- votes ---

    def on_vote_request(self, request: VoteRequest, now_ms: int) -> VoteAnswer:
        """Answer a vote request; a granted vote is durable on return."""
        if request.epoch > self.epoch:
            self._enter_later_epoch(request.epoch, now_ms)
        if self.survey is not None:
            self.survey.ends[request.candidate_id] = request.log_end
        is_electable = request.epoch == self.epoch and self._has_most_up_to_date_log(request.log_end)
        granted = is_electable and may_grant_vote(
            request, role=self.role, own_log_end=self.log_end, state=self.state, heard_leader=self._heard_leader
        )
        if granted and not request.pre_vote:
            self._save_election_state(
                ElectionState(self.epoch, request.candidate_id, voted_directory_id=request.candidate_directory_id)
            )
            # Give the candidate time to win before this node competes with it.
            if self.role is Role.UNATTACHED:
                self._start_election_timer(now_ms)
        return VoteAnswer(self.epoch, self.leader_id, granted)

    def on_vote_answer(
        self,
        voter: BrokerId,
        request: VoteRequest,
        answer: VoteAnswer,
        now_ms: int,
        now_timestamp_ms: int = NO_TIMESTAMP,
    ) -> list[Effect]:
        """Count the answer to `request`. From an earlier round, only epoch and leader matter."""
        if (answer.epoch, answer.leader_id) != (self.epoch, self.state.leader_id):
            # Only news counts: this node cannot reach the known leader, even if others can.
            self._update_leader_and_epoch(answer.leader_id, answer.epoch, now_ms)
        ballot = self._ballot
        if ballot is not None and ballot.request == request:
            ballot.record_vote(voter, granted=answer.granted)
            if ballot.is_lost and self._deadline_ms is not None:
                # The round cannot be won. A random pause makes another split vote unlikely.
                again_ms = now_ms + self._random_delay_ms(self._timing.election_backoff_max_ms)
                self._deadline_ms = min(self._deadline_ms, again_ms)
            self._advance_role_if_vote_won(now_ms, now_timestamp_ms)
        return self.take_effects()

    def on_vote_unanswered(self, voter: BrokerId, request: VoteRequest, now_ms: int) -> None:
        """Record that a vote request failed; it is repeated after retry_backoff_ms."""
        if self._ballot is not None and self._ballot.request == request:
            self._ballot.schedule_resend(voter, now_ms + self._timing.retry_backoff_ms)

    # --- as follower or observer ---

    def on_leader_announced(self, leader_id: BrokerId, epoch: int, now_ms: int) -> list[Effect]:
        """Record the leader of `epoch`, as announced by that leader or by another node's answer.

        Ignore older epochs and known leaders. A leader of -1 only announces the epoch.

        Raises:
            BrokerBug: two leaders of one epoch.
        """
        self._update_leader_and_epoch(leader_id, epoch, now_ms)
        return self.take_effects()

    def on_end_quorum_epoch(
        self, leader_id: BrokerId, epoch: int, preferred: Sequence[BrokerId], now_ms: int
    ) -> list[Effect]:
        """Handle a leader's resignation; its first preferred successor starts an election."""
        self._update_leader_and_epoch(leader_id, epoch, now_ms)
        if epoch == self.epoch and self.role is Role.FOLLOWER and self.is_voter:
            # From now on, this node grants the successors' pre-votes.
            self._heard_leader = False
            if self.node_id in preferred:
                self._deadline_ms = self._successor_election_deadline_ms(preferred, now_ms)
            else:
                self._start_election_timer(now_ms)
        return self.take_effects()

    def on_leader_unavailable(self, now_ms: int) -> None:
        """Record that the leader could not be reached, or responded that it does not lead.

        DIVERGENCE(remembered-leader): a voter that has this leader only from its stored state
        does not wait for the fetch timeout. A leader that restarts never leads its epoch again.
        """
        if self._remembers_leader and self.role is Role.FOLLOWER and self.is_voter:
            assert self._deadline_ms is not None
            others = [voter for voter in self.voters if voter != self.state.leader_id]
            self._deadline_ms = min(self._deadline_ms, self._successor_election_deadline_ms(others, now_ms))

    def on_fetch_response(
        self,
        *,
        epoch: int,
        high_watermark: Offset,
        batches: Sequence[Batch],
        diverging: tuple[int, Offset] | None,
        now_ms: int,
    ) -> list[Effect]:
        """Apply a fetch response of the leader of `epoch`; ignore it if the epoch has ended.

        Args:
            epoch: quorum epoch in which the fetch was sent.
            high_watermark: the high watermark of the leader, exclusive; may be beyond this log's end. -1 if the
                leader sent a snapshot, or part of one, instead of records.
            batches: continue this log; durable on return.
            diverging: (epoch, end offset) where the logs diverge, instead of batches.

        Raises:
            BrokerBug: the leader lacks committed records.
        """
        if epoch != self.epoch or self.role is not Role.FOLLOWER:
            return self.take_effects()
        log = self.log
        self._heard_leader = True
        self._remembers_leader = False
        self._deadline_ms = now_ms + self._timing.fetch_timeout_ms
        if diverging is not None:
            # Ignore the high watermark: the remaining records may diverge too.
            self._truncate_diverging(*diverging)
            return self.take_effects()
        if batches:
            self._append_as_follower(batches)
        if 0 < high_watermark <= log.log_end_offset:
            # This log has caught up, so the usual voting rule is safe again.
            self.survey = None
        if log.advance_high_watermark(min(high_watermark, log.log_end_offset)):
            self._effects.append(HighWatermarkAdvanced(log.high_watermark))
        return self.take_effects()

    # --- as leader ---

    def append(self, payloads: Sequence[bytes], now_ms: int, now_timestamp_ms: int) -> Offset:
        """Append the payloads as one batch, durably; return the offset of the last one.

        They are committed once the high watermark passes that offset; in a quorum of one voter,
        that is before this returns.

        Raises:
            KafkaError: NOT_CONTROLLER if this node does not lead.
        """
        if self.leadership is None:
            raise KafkaError(ErrorCode.NOT_CONTROLLER, "this node does not lead the quorum")
        batch = build_payload_batch(payloads, now_timestamp_ms)
        last_offset = self._append(batch, now_timestamp_ms)
        self._maybe_advance_high_watermark(now_ms)
        return last_offset

    def on_fetch(
        self,
        replica: ReplicaKey,
        fetch_offset: Offset,
        last_fetched_epoch: int = NO_LEADER_EPOCH,
        *,
        now_ms: int,
        now_timestamp_ms: int = NO_TIMESTAMP,
    ) -> tuple[int, Offset] | SnapshotId | None:
        """Record a replica's progress; return where its log diverges from this one, if it does.

        A voter's fetch offset counts towards the high watermark, because voters flush before
        they fetch. That of an observer or of a diverging replica does not.

        Args:
            replica: node id and directory id of the fetcher, which is in the same epoch.
            fetch_offset: its log end offset, exclusive.
            last_fetched_epoch: epoch of its last batch; -1 if not given.

        Returns:
            None; or (epoch, end offset) to send as the diverging epoch; or a snapshot that the
                replica must fetch first. Send batches only for None.

        Raises:
            KafkaError: NOT_LEADER_OR_FOLLOWER.
        """
        leadership = self._require_leadership()
        diverging = self.find_divergence(fetch_offset, last_fetched_epoch)
        if diverging is None:
            end = self.log.log_end_offset
            leadership.record_fetch(replica, fetch_offset, end, now_ms, now_timestamp_ms)
            self._maybe_advance_high_watermark(now_ms)
        return diverging

    def find_divergence(self, fetch_offset: Offset, last_fetched_epoch: int) -> tuple[int, Offset] | SnapshotId | None:
        """Return a fetcher's diverging epoch, the snapshot that it needs, or None."""
        return find_log_divergence(self.log, self.snapshots, fetch_offset, last_fetched_epoch)

    def on_snapshot_fetch(self, replica: ReplicaKey, now_ms: int, now_timestamp_ms: int) -> None:
        """Record that a replica is alive: it fetches a snapshot instead of records."""
        self._require_leadership().record_snapshot_fetch(replica, now_ms, now_timestamp_ms)

    def check_voters_may_change(self, change: str = "changing") -> None:
        """Raise the KafkaError of `change_voters` if the voters cannot change now.

        Args:
            change: "adding" or "removing", for Kafka's message.
        """
        start = self._require_leadership().epoch_start_offset
        check_ready_for_voter_change(self.history, self.high_watermark, start, change)

    def change_voters(self, voters: VoterSet, now_ms: int, now_timestamp_ms: int) -> Offset:
        """Append a record that changes the voters, and return its offset.

        The new voters count at once, and commit the record. A leader that is not among them
        resigns when it is committed.

        Raises:
            KafkaError: see `voter_changes.check_voter_change_allowed`.
        """
        leadership = self._require_leadership()
        check_voter_change_allowed(self.history, voters, self.high_watermark, leadership.epoch_start_offset)
        batch = build_control_batch([voters_record(voters, now_timestamp_ms)])
        offset = self._append(batch, now_timestamp_ms)
        leadership.change_voters(voters, now_ms)
        self._maybe_advance_high_watermark(now_ms)
        return offset

    def resign(self, now_ms: int) -> list[Effect]:
        """Resign before a shutdown, so that the others need not wait for a timeout."""
        if self.leadership is not None:
            self._resign(now_ms)
        return self.take_effects()

    # --- snapshots ---

    def install_snapshot(self, snapshot: SnapshotId, data: bytes) -> bool:
        """Install a snapshot of the leader in place of missing records; durable on return.

        Returns:
            False if no records are missing any more.

        Raises:
            KafkaError: CORRUPT_MESSAGE.
        """
        log = self.log
        if not is_log_behind_snapshot(log, self.snapshots, snapshot):
            return False
        # Store the snapshot first, so that a crash cannot leave this node without either.
        self.snapshots.write(snapshot, data)
        log.truncate_fully(snapshot.end_offset)
        for older in self.snapshots.ids:
            if older != snapshot:
                self.snapshots.delete(older)
        log.advance_high_watermark(snapshot.end_offset)
        self._load_voters_from_snapshot(snapshot)
        self._effects += [SnapshotInstalled(snapshot), HighWatermarkAdvanced(log.high_watermark)]
        return True

    def apply_retention(self, max_bytes: int, max_age_ms: int, now_timestamp_ms: int) -> None:
        """Delete old snapshots, and the records that the next snapshot covers.

        The latest snapshot and all records after it stay. Counterpart:
        KafkaMetadataLog.maybeClean.

        Args:
            max_bytes: the greatest size of log and snapshots, -1 for no limit (metadata.max.retention.bytes).
            max_age_ms: the greatest age of the last record in the oldest snapshot, -1 for no limit
                (metadata.max.retention.ms).
            now_timestamp_ms: wall clock.
        """
        log = self.log
        snapshots = self.snapshots
        while len(snapshots.ids) > 1:
            first, second = snapshots.ids[:2]
            size = log.size_bytes + sum(map(snapshots.size, snapshots.ids))
            age_ms = now_timestamp_ms - snapshots.last_timestamp_ms(first)
            if not (0 <= max_bytes < size or 0 <= max_age_ms < age_ms):
                return
            log.advance_log_start(second.end_offset)
            snapshots.delete(first)
            self.history.drop_voter_sets_replaced_before(second.end_offset)

    # --- inside: epochs and roles ---

    def _update_leader_and_epoch(self, leader_id: BrokerId, epoch: int, now_ms: int) -> None:
        if epoch < self.epoch or (epoch == self.epoch and leader_id in (NO_LEADER, self.node_id, self.leader_id)):
            return
        if leader_id in (NO_LEADER, self.node_id):
            # This node led that epoch with a disk that it has lost.
            self._enter_later_epoch(epoch, now_ms)
            return
        known_id = self.state.leader_id
        if epoch == self.epoch and known_id not in (NO_LEADER, leader_id):
            raise QuorumDataLost(f"{leader_id} and {known_id} both lead quorum epoch {epoch}")
        if (epoch, leader_id) != (self.epoch, known_id):
            # Within an epoch, the stored vote must survive.
            former = self.state if epoch == self.epoch else ElectionState(epoch)
            self._save_election_state(replace(former, leader_id=leader_id))
        self._become_follower(now_ms)

    def _become_follower(self, now_ms: int) -> None:
        """Follow the leader that the state names."""
        self._change_role(Cause.LEADER_FOUND)
        self._effects.append(LeaderFound(self.epoch, self.state.leader_id))
        self._deadline_ms = now_ms + self._timing.fetch_timeout_ms

    def _enter_later_epoch(self, epoch: int, now_ms: int) -> None:
        self._change_role(Cause.LATER_EPOCH_SEEN)
        self._save_election_state(ElectionState(epoch))
        self._effects.append(LeaderLost(epoch))
        self._start_election_timer(now_ms)

    def _change_role(self, cause: Cause) -> None:
        """Change the role, and drop the state that belongs to the old one."""
        self.role = next_role(self.role, cause)
        self.leadership = self._ballot = None
        self._heard_leader = False

    def _save_election_state(self, state: ElectionState) -> None:
        if state.epoch < self.state.epoch:
            raise BrokerBug(f"quorum epoch {state.epoch} after epoch {self.state.epoch}")
        self._store.write(state)
        self.state = state
        self._remembers_leader = False

    def _start_election_timer(self, now_ms: int) -> None:
        """Start a voter's election timeout, which is random so that candidates rarely tie."""
        timeout_ms = self._timing.election_timeout_ms
        self._deadline_ms = now_ms + timeout_ms + self._random_delay_ms(timeout_ms) if self.is_voter else None

    def _random_delay_ms(self, limit_ms: int) -> int:
        return self._draw(max(1, limit_ms))

    # --- inside: elections ---

    def _has_most_up_to_date_log(self, candidate: LogEnd) -> bool:
        return self.survey is None or self.survey.has_most_up_to_date_log(candidate, self.voters)

    def _on_election_or_fetch_timeout(self, now_ms: int, now_timestamp_ms: int) -> None:
        role = self.role
        self._deadline_ms = None
        if role is Role.FOLLOWER:
            self._effects.append(LeaderLost(self.epoch))
        if role is Role.FOLLOWER and not self.is_voter:
            self._change_role(Cause.LEADER_SILENT)
        elif role in (Role.FOLLOWER, Role.UNATTACHED):
            self._become_prospective(Cause.ELECTION_DUE, now_ms, now_timestamp_ms)
        elif role is Role.CANDIDATE:
            self._become_prospective(Cause.ELECTION_OVER, now_ms, now_timestamp_ms)
        elif role is Role.RESIGNED:
            # No successor has appeared, and this node must not lead its old epoch again.
            self._enter_later_epoch(self.epoch + 1, now_ms)
        elif self.state.leader_id not in (NO_LEADER, self.node_id):
            # The other voters still reach the leader, so try again to follow it.
            self._become_follower(now_ms)
        else:
            self._change_role(Cause.ELECTION_OVER)
            self._deadline_ms = now_ms + self._random_delay_ms(self._timing.election_backoff_max_ms)

    def _successor_election_deadline_ms(self, successors: Sequence[BrokerId], now_ms: int) -> int:
        """Return when this node starts an election, so that the successors do so in turn."""
        step_ms = self._timing.election_backoff_max_ms // len(successors)
        return now_ms + successors.index(self.node_id) * step_ms

    def _become_prospective(self, cause: Cause, now_ms: int, now_timestamp_ms: int) -> None:
        """Become prospective, and ask the other voters for pre-votes."""
        self._change_role(cause)
        self._start_vote_round(now_ms, pre_vote=True)
        self._advance_role_if_vote_won(now_ms, now_timestamp_ms)

    def _start_vote_round(self, now_ms: int, *, pre_vote: bool) -> None:
        request = VoteRequest(self.epoch, self.node_id, self.log_end, pre_vote, self.directory_id)
        self._ballot = Ballot(request, self.voters)
        self._start_election_timer(now_ms)
        self._effects += [SendVote(voter, request) for voter in self._ballot.other_voters]

    def _advance_role_if_vote_won(self, now_ms: int, now_timestamp_ms: int) -> None:
        """Act on a won round: pre-votes lead to an election, votes to leadership."""
        ballot = self._ballot
        if ballot is None or not ballot.is_won or not self._has_most_up_to_date_log(self.log_end):
            return
        self._change_role(Cause.MAJORITY_GRANTED)
        if ballot.request.pre_vote:
            self._save_election_state(ElectionState(self.epoch + 1, self.node_id, voted_directory_id=self.directory_id))
            self._start_vote_round(now_ms, pre_vote=False)
            # A sole voter has already won with its own vote.
            self._advance_role_if_vote_won(now_ms, now_timestamp_ms)
        else:
            self._become_leader(ballot.granted, now_ms, now_timestamp_ms)

    def _become_leader(self, granted: Sequence[BrokerId], now_ms: int, now_timestamp_ms: int) -> None:
        self._deadline_ms = None
        self.survey = None
        self._save_election_state(replace(self.state, leader_id=self.node_id))
        start = self.log.log_end_offset
        self.leadership = Leadership(self.node_id, self.voter_set, start, self._timing.fetch_timeout_ms, now_ms)
        self._effects.append(LeaderElected(self.epoch, start))
        others = [voter for voter in self.voters if voter != self.node_id]
        self._effects += [SendBeginEpoch(voter, self.epoch) for voter in others]
        # Records of earlier epochs are committed only together with one of this epoch.
        change = leader_change_record(self.node_id, self.voters, granted, now_timestamp_ms)
        records = [change]
        if not self.voter_set.is_static and self.history.latest_offset == NO_OFFSET:
            # Write the initial voters to the log (KIP-853).
            records.append(kraft_version_record(1, now_timestamp_ms))
            records.append(voters_record(self.voter_set, now_timestamp_ms))
        self._append(build_control_batch(records), now_timestamp_ms)
        self._maybe_advance_high_watermark(now_ms)

    # --- inside: leading ---

    def _require_leadership(self) -> Leadership:
        if self.leadership is None:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, "not the leader of the quorum")
        return self.leadership

    def _resign(self, now_ms: int) -> None:
        assert self.leadership is not None
        successors = self.leadership.preferred_successors()
        self._change_role(Cause.QUORUM_SILENT)
        self._effects.append(LeaderLost(self.epoch))
        for voter in successors:
            self._effects.append(SendEndEpoch(voter, self.epoch, successors))
        self._start_election_timer(now_ms)

    def _maybe_advance_high_watermark(self, now_ms: int) -> None:
        assert self.leadership is not None
        tracker = self.leadership.tracker
        tracker.record_end_offset(self.node_id, self.log.durable_end_offset)
        watermark = tracker.compute_high_watermark(self.log.high_watermark)
        if self.log.advance_high_watermark(watermark):
            self._effects.append(HighWatermarkAdvanced(watermark))
            # A leader that has removed itself is needed only until that record is committed.
            if not self.is_voter and self.history.latest_offset < watermark:
                self._resign(now_ms)

    # --- inside: the log and its voters ---

    def _recover_log_and_voters(self) -> None:
        """Make log, snapshots and voters consistent after a crash."""
        log = self.log
        snapshots = self.snapshots
        latest = snapshots.latest
        if latest is not None:
            if is_log_behind_snapshot(log, snapshots, latest):
                # A crash can interrupt `install_snapshot` between storing it and emptying the log.
                log.truncate_fully(latest.end_offset)
            for snapshot in snapshots.ids:
                if snapshot.end_offset < log.log_start_offset:
                    snapshots.delete(snapshot)
            log.advance_high_watermark(latest.end_offset)
        first = snapshots.earliest
        if first is not None:
            self._load_voters_from_snapshot(first)
        self._apply_voters_records(log.batches())

    def _append(self, batch: Batch, now_timestamp_ms: int) -> Offset:
        """Append a batch as leader, durably; return its last offset."""
        info = self.log.append_as_leader(batch, self.epoch, now_timestamp_ms=now_timestamp_ms)
        self.log.flush()
        self._apply_voters_records((batch,))
        return info.last_offset

    def _append_as_follower(self, batches: Sequence[Batch]) -> None:
        """Append the leader's batches, durably."""
        self.log.append_as_follower(batches)
        # The leader takes the next fetch offset as proof that these batches are durable.
        self.log.flush()
        self._apply_voters_records(batches)

    def _truncate_diverging(self, epoch: int, end_offset: Offset) -> None:
        """Truncate the records that the leader lacks, including their changes of voters."""
        log = self.log
        log.truncate_to(follower_truncation_offset(log, epoch, end_offset))
        self.history.truncate(log.log_end_offset)

    def _load_voters_from_snapshot(self, snapshot: SnapshotId) -> None:
        for batch in self.snapshots.batches(snapshot):
            for _, voters in voter_sets(batch):
                self.history.reset_to_snapshot(snapshot.end_offset - 1, voters)

    def _apply_voters_records(self, batches: Iterable[Batch]) -> None:
        """Adopt the voters in new batches."""
        for batch in batches:
            if batch.is_control:
                for offset, voters in voter_sets(batch):
                    if offset > self.history.latest_offset:
                        self.history.add(offset, voters)
