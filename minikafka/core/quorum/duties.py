"""The leader's part of a quorum node: appends, serves fetches, commits, resigns.

Pure. Counterparts: KafkaRaftClient, LeaderState. KIP-595, KIP-630, KIP-853.

Rules of this file
    flush-before-commit: The leader flushes its batches before they count as replicated.
    removed-leader-resigns: A leader that removes itself from the voters resigns as soon as that
        change is committed.
"""

from __future__ import annotations

from collections.abc import Sequence

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER_EPOCH, NO_TIMESTAMP, Offset
from minikafka.core.quorum.batches import build_payload_batch
from minikafka.core.quorum.control import build_control_batch, voters_record
from minikafka.core.quorum.effects import Effect, HighWatermarkAdvanced, LeaderLost, SendEndEpoch
from minikafka.core.quorum.leading import Leadership, ReplicaKey
from minikafka.core.quorum.log_writer import QuorumLogWriter
from minikafka.core.quorum.roles import Cause
from minikafka.core.quorum.snapshots import SnapshotId, find_log_divergence
from minikafka.core.quorum.voter_changes import check_ready_for_voter_change, check_voter_change_allowed
from minikafka.core.quorum.voters import VoterSet


class QuorumLeader(QuorumLogWriter):
    """The part of a quorum machine that leads."""

    __slots__ = ()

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

    def _require_leadership(self) -> Leadership:
        if self.leadership is None:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, "not the leader of the quorum")
        return self.leadership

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

    # --- inside ---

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
