"""One node's copy of the metadata log, with its snapshots and voters.

Pure. Counterparts: org.apache.kafka.raft.ReplicatedLog, KafkaMetadataLog,
internals.KRaftControlRecordStateMachine. KIP-595, KIP-630, KIP-853.

Rules of this file
    voters-follow-log: Every append and truncation of the log updates the voters too.
    snapshot-replaces-records: If records are missing at the start of the log, a snapshot covers
        them.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from minikafka.core.base.ids import Offset
from minikafka.core.quorum.control import voter_sets
from minikafka.core.quorum.effects import HighWatermarkAdvanced, SnapshotInstalled
from minikafka.core.quorum.epochs import QuorumEpochState
from minikafka.core.quorum.snapshots import SnapshotId, follower_truncation_offset, is_log_behind_snapshot
from minikafka.core.records.batch import Batch


class QuorumLogWriter(QuorumEpochState):
    """The part of a quorum machine that writes to its log."""

    __slots__ = ()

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
