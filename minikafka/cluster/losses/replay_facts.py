"""Notes what the logs cannot show later: the commits at the moment of a loss, and the writes after it.

Rules of this file
    commit-covers-what-it-saw: A commit counts for a lost record only if it was made before the loss,
        and not for the records that an earlier loss has removed from the same offsets.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from minikafka.broker.ledgers import Restoration
from minikafka.cluster.losses.group_offsets import GroupOffsets
from minikafka.core.base.ids import ZERO_ID, LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.base.mappings import with_keys_from
lazy from minikafka.cluster.losses.later_writes import LaterWrites
lazy from minikafka.cluster.losses.lost_batches import LostBatch
lazy from minikafka.core.groups.committed_offsets import OffsetTable
lazy from minikafka.core.groups.records.group_records import CommittedOffset
lazy from minikafka.core.log.partition_log import PartitionLog


class _DatedCommit(NamedTuple):
    """A commit, and the leader epoch of the first loss after it. It says nothing about later epochs."""

    commit: CommittedOffset
    epoch: LeaderEpoch


class _AfterLoss(NamedTuple):
    """The facts of a partition that has lost records.

    Args:
        commits: those at its last loss, by group.
        writes: None unless the topic was compacted at a loss.
    """

    topic_id: TopicId
    commits: Mapping[str, _DatedCommit]
    writes: LaterWrites | None

    def copy(self) -> _AfterLoss:
        return self._replace(writes=self.writes and self.writes.copy())


type SavedFacts = Mapping["TopicPartition", GroupOffsets | _AfterLoss]


class ReplayFacts:
    """What a replay has to know besides the lost records.

    Attributes:
        changes: counts the losses and the restores, for caches.
    """

    def __init__(self) -> None:
        self.changes = 0
        self._offsets: dict[TopicPartition, GroupOffsets] = {}  # by partition of `__consumer_offsets`
        self._partitions: dict[TopicPartition, _AfterLoss] = {}

    def on_offsets_loaded(self, partition: TopicPartition, table: OffsetTable) -> None:
        """Follow the new coordinator of a partition of `__consumer_offsets`."""
        self._offsets[partition] = self._offsets.get(partition, GroupOffsets()).continued_in(table)

    def on_lost(
        self, batches: Sequence[LostBatch], log: PartitionLog, epoch: LeaderEpoch, committed_end: Offset
    ) -> list[LostBatch]:
        """Return batches that have just been lost, with the commits that cover them.

        Args:
            log, epoch, committed_end: those of the leader that had the batches.
        """
        if not batches or log.partition in self._offsets:
            return list(batches)
        self.changes += 1
        known = self._facts_of(log) or _AfterLoss(log.topic_id, {}, None)
        commits = {}
        for offsets in self._offsets.values():
            for group, commit in offsets.offsets_in(log.partition).items():
                former = known.commits.get(group)
                if former is not None and former.commit == commit:
                    commits[group] = former
                elif _is_position_in(commit, log, epoch):
                    commits[group] = _DatedCommit(commit, epoch)
        writes = known.writes
        if log.config.has_compact_policy:
            writes = writes or LaterWrites()
            writes.follow(lost.batch for lost in batches if lost.batch is not None)
        self._partitions[log.partition] = _AfterLoss(log.topic_id, commits, writes)
        ends = {
            own: {group: min(each.commit.offset, committed_end) for group, each in commits.items() if own <= each.epoch}
            for own in dict.fromkeys(lost.epoch for lost in batches)
        }
        return [lost._replace(commits=ends[lost.epoch]) for lost in batches]

    def on_appended(self, log: PartitionLog) -> None:
        """Follow a write to a partition that has lost records."""
        if (writes := self.later_writes(log)) is not None:
            writes.on_appended(log.last_appended_batch)

    def on_deleted(self, log: PartitionLog) -> None:
        """Forget a partition."""
        if self._facts_of(log) is not None:
            self.changes += 1
            del self._partitions[log.partition]

    def later_writes(self, log: PartitionLog) -> LaterWrites | None:
        """Return the writes to lost keys; None unless the topic was compacted at a loss."""
        facts = self._facts_of(log)
        return None if facts is None else facts.writes

    def _facts_of(self, log: PartitionLog) -> _AfterLoss | None:
        facts = self._partitions.get(log.partition)
        return facts if facts is not None and facts.topic_id == log.topic_id else None

    def save(self) -> SavedFacts:
        """Return a copy for a snapshot."""
        offsets = {partition: each.continued_in(None) for partition, each in self._offsets.items()}
        return {**{partition: facts.copy() for partition, facts in self._partitions.items()}, **offsets}

    def restore(self, saved: SavedFacts, restoration: Restoration) -> None:
        """Go back to a snapshot, because the logs of some or all partitions are being replaced."""
        partitions = restoration.partitions
        self.changes += 1
        for partition in [*self._offsets, *self._partitions, *saved] if partitions is None else partitions:
            self._offsets.pop(partition, None)
            self._partitions.pop(partition, None)
            facts = saved.get(partition)
            if isinstance(facts, GroupOffsets):
                self._offsets[partition] = facts
            elif facts is not None:
                self._partitions[partition] = facts.copy()

    def merge(self, base: SavedFacts, before: SavedFacts, after: SavedFacts, topics: Collection[str]) -> SavedFacts:
        """Return `base` with what `after` has for the changed topics."""
        return with_keys_from(base, after, [partition for partition in {**base, **after} if partition.topic in topics])

    def close(self) -> None:
        """Release the logs of former leaders."""
        self.restore({}, Restoration())


def _is_position_in(commit: CommittedOffset, log: PartitionLog, epoch: LeaderEpoch) -> bool:
    """Return False if a commit is evidently about the records of another topic or leader."""
    is_same_topic = commit.topic_id in (ZERO_ID, log.topic_id)
    return is_same_topic and commit.offset <= log.log_end_offset and commit.leader_epoch <= epoch
