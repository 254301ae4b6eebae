"""Compares each new leader of one partition with the leaders before it.

Rules of this file
    leader-decides-loss: A record is lost when a leader starts without it, and not before.
    hole-waits-for-copy: A damaged record is lost only when no other replica has a copy.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple, Protocol

from minikafka.cluster.losses.causes import Cause, Harms, Standing, Succession, standings_with_isr
from minikafka.cluster.losses.offset_ranges import Range, Ranges, difference, intersection, union
from minikafka.cluster.views.known_commits import epoch_ends

if TYPE_CHECKING:
    from minikafka.cluster.losses.ledger import Ledger
    from minikafka.cluster.losses.lost_batches import Loss, LostBatch
    from minikafka.cluster.losses.replay_facts import ReplayFacts
    from minikafka.cluster.losses.term import Term, UnmarkedCommit
    from minikafka.core.base.events import Event
    from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset, TopicId, TopicPartition
    from minikafka.core.log.partition_log import PartitionLog
    from minikafka.core.records.batch import Batch
    from minikafka.core.replication.leader import PartitionLeader


class Surroundings(Protocol):
    """What the partitions of a cluster share."""

    harms: Harms
    fault_count: int
    replay: ReplayFacts

    def has_elr(self) -> bool:
        """Return True if the cluster has eligible leader replicas."""

    def reserve_kept_bytes(self, size: int) -> bool:
        """Count the bytes of a lost batch against the limit; return False if they do not fit."""

    def count_kept_bytes(self, size: int) -> None:
        """Count bytes against the limit even if they exceed it; a negative size frees them."""

    def record(self, *events: Event) -> None:
        """Add events to the history."""


class SavedPartition(NamedTuple):
    """What a snapshot has to remember besides the logs.

    Args:
        latest: None if the restored logs show all that the latest leader has promised.
    """

    topic_id: TopicId
    lost: tuple[LostBatch, ...]
    latest: Term | None
    standings: Mapping[BrokerId, Standing]


class PartitionLosses:
    """The leaders of one partition, and the records that they have lost.

    Attributes:
        latest: the leader of the highest epoch; None before the first one has started.
    """

    __slots__ = (
        "_awaited",
        "_cluster",
        "_damaged",
        "_is_verifying",
        "_ledger",
        "_replaced",
        "_replica_count",
        "_standings",
        "_unmarked_commits",
        "_unreported",
        "latest",
        "partition",
        "topic_id",
    )

    def __init__(self, partition: TopicPartition, topic_id: TopicId, cluster: Surroundings) -> None:
        self.partition = partition
        self.topic_id = topic_id
        self.latest: Term | None = None
        self._cluster = cluster
        self._replaced: tuple[Term, ...] = ()  # the former leaders that have not noticed their successor
        self._ledger: Ledger | None = None  # most partitions never lose a record
        self._unreported: list[LostBatch] = []  # those of replaced leaders that no event has named yet
        self._standings: Mapping[BrokerId, Standing] = {}
        self._replica_count = 0
        self._unmarked_commits: tuple[UnmarkedCommit, ...] = ()
        self._damaged: Ranges = ()  # the offsets at which any replica has had a hole
        self._awaited: Mapping[LeaderEpoch, Ranges] = {}  # the part of the ledger that may still get a copy
        self._is_verifying = False

    # --- what the leaders do ---

    def on_led(self, term: Term, leader: PartitionLeader) -> None:
        """Compare a leader that has just started with its predecessors."""
        former = self.latest
        self._note_holes(term.log)
        self._replica_count = len(leader.replicas)
        if former is not None and term.epoch < former.epoch:
            # The broker has learned of its own election only after the start of its successor.
            term.compared = term.promises()
            self._replace(term, former)
            return
        self._compare_replaced_leaders()
        self.latest = term
        self._find_blanks()
        if self._ledger is not None:
            self._take_back_returned_records(0 if former is None else former.shared_end(term.log))
        if former is not None:
            self._replace(former, term)
            self._compare_replaced_leaders()
            self._unmarked_commits += tuple(former.commits_unknown_to(term.log))
            self._back_up_unverified_files(former, term)
            term.compared = term.blanks
        # The comparison has covered all earlier faults of this broker's disk.
        self._standings = {broker: standing for broker, standing in self._standings.items() if broker != term.broker}
        self.on_isr_changed(term, leader.isr, len(leader.replicas))
        self._review_holes()

    def on_isr_changed(self, term: Term, isr: tuple[BrokerId, ...], replica_count: int) -> None:
        """Note which replicas have the records that are committed from now on."""
        if term is self.latest:
            self._replica_count = replica_count
            self._standings = standings_with_isr(self._standings, isr, term.committed_end, self._cluster.fault_count)

    def on_appended(self, term: Term, batch: Batch) -> None:
        """Follow a write, if the partition has losses or two leaders."""
        if self._replaced and (batch.is_control or (term is not self.latest and not term.has_reported)):
            self._compare_replaced_leaders()
        if self._ledger is not None and batch.producer_id >= 0 and (term is self.latest or batch.is_control):
            self._ledger.on_appended(batch)

    @property
    def follows_writes(self) -> bool:
        """True if `on_appended` has anything to do."""
        return self._ledger is not None or bool(self._replaced)

    def on_ended(self, term: Term) -> None:
        """Count the last promises of a leader that has resigned, or whose process has ended."""
        term.has_ended = True
        if term in self._replaced:
            self._compare_replaced_leaders()

    def on_repair(self, log: PartitionLog) -> None:
        """Follow a replica that has found damage, has looked for a copy, or has verified its files."""
        self._note_holes(log)
        latest = self.latest
        if latest is not None and latest.log is log and not latest.has_ended:
            self._find_blanks()
            self._take_back_returned_records(log.log_end_offset)
            self._review_holes()

    def on_hole_skipped(self, log: PartitionLog, end: Offset) -> None:
        """Give up the damaged records below `end`, because the leader is about to start its log there."""
        self.on_repair(log)
        if self.latest is not None and self.latest.log is log:
            self._stop_awaiting([(0, end)])

    # --- what users ask ---

    def losses(self) -> list[Loss]:
        """Return the records that are lost now."""
        self._compare_replaced_leaders()
        if self._ledger is None:
            return []
        from minikafka.cluster.losses.lost_batches import group_by_cause

        awaited = self._awaited
        batches = self._ledger.batches
        if awaited:
            batches = [
                part
                for lost in batches
                for part in lost.parts_in(difference([(lost.start, lost.end)], awaited.get(lost.epoch, ())))
            ]
        return group_by_cause(self.partition, batches)

    @property
    def awaits_copy(self) -> bool:
        """True if the leader has damaged records, and another replica may have them."""
        return bool(self._awaited)

    def save(self) -> SavedPartition | None:
        """Return what a snapshot needs besides the logs; None if that is nothing."""
        self._compare_replaced_leaders()
        latest = self.latest
        is_pending = latest is not None and (latest.has_ended or bool(latest.uncommitted_promises()))
        if not is_pending and self._ledger is None:
            return None
        lost = () if self._ledger is None else tuple(self._ledger.batches)
        term = latest.ended_copy() if latest is not None and is_pending else None
        return SavedPartition(self.topic_id, lost, term, self._standings)

    def load(self, saved: SavedPartition) -> None:
        """Begin with the state of a snapshot."""
        from minikafka.cluster.losses.ledger import kept_bytes

        self.latest = None if saved.latest is None else saved.latest.ended_copy()
        self._standings = saved.standings
        self._cluster.count_kept_bytes(kept_bytes(saved.lost))
        self._add(list(saved.lost))

    def close(self) -> None:
        """Free the lost batches, because the partition is deleted or restored."""
        if self._ledger is not None:
            self._ledger.remove(self._ledger.offsets)
        self.latest = self._ledger = None
        self._replaced = ()

    # --- the comparison ---

    def _replace(self, former: Term, successor: Term) -> None:
        former.be_replaced(self._succession(former, successor))
        self._replaced += (former,)

    def _succession(self, former: Term, successor: Term) -> Succession:
        return Succession(
            previous=former.broker,
            successor=successor.broker,
            successor_epoch=successor.epoch,
            replica_count=self._replica_count,
            config=successor.log.config,
            standings=self._standings,
            harms=self._cluster.harms,
            has_elr=self._cluster.has_elr(),
        )

    def _compare_replaced_leaders(self) -> None:
        """Add their new losses. A leader gets one event for its first losses, and one when it resigns."""
        latest = self.latest
        if latest is None or not self._replaced:
            return
        is_due = False
        for term in reversed(self._replaced):
            found = self._count_as_lost(term, term.pass_promises_to(latest))
            found = self._without_copies(found, term)
            self._unreported += found
            is_due = is_due or term.has_ended or (bool(found) and not term.has_reported)
            term.has_reported = term.has_reported or bool(found)
        self._replaced = tuple(term for term in self._replaced if not term.has_ended)
        if is_due:
            self._report_unreported()

    def _without_copies(self, found: list[LostBatch], term: Term) -> list[LostBatch]:
        """Remove the new losses that an idempotent producer has sent to the latest leader, too."""
        latest, ledger = self.latest, self._ledger
        if latest is None or ledger is None or not any(lost.batch and lost.batch.producer_id >= 0 for lost in found):
            return found
        for piece in latest.batches.current_pieces(term.shared_end(latest.log), latest.log.log_end_offset):
            if piece.batch is not None and not piece.batch.is_control:
                ledger.on_appended(piece.batch)
        return [part for lost in found for part in lost.parts_in(ledger.offsets.get(lost.epoch, ()))]

    def _count_as_lost(self, term: Term, missing: Ranges) -> list[LostBatch]:
        """Add the records at these offsets of a leader's log; return those that no copy can bring back."""
        if not missing:
            return []
        from minikafka.cluster.losses.ledger import offsets_by_epoch
        from minikafka.cluster.losses.lost_batches import LostBatchReader

        assert self.latest is not None
        reader = LostBatchReader(term.batches, self._damaged, self._unmarked_commits, self._cluster.reserve_kept_bytes)
        holes = _holes_of(self.latest.log)
        final: list[LostBatch] = []
        awaited: list[LostBatch] = []
        for epoch, offsets in self._new_offsets_by_epoch(term, missing):
            for part in intersection([offsets], holes):
                awaited += reader.read(epoch, part, self._cause_of_damage(term, part[0]))
            for part, cause in self._split_by_cause(term, difference([offsets], holes)):
                final += reader.read(epoch, part, cause)
        self._add(self._cluster.replay.on_lost(final + awaited, term.log, term.epoch, term.committed_end))
        self._awaited = _merge(self._awaited, offsets_by_epoch(awaited))
        return final

    def _new_offsets_by_epoch(self, term: Term, missing: Ranges) -> Iterator[tuple[LeaderEpoch, Range]]:
        """Leave out what the ledger has already, because two leaders can have promised one record."""
        starts = term.log.epochs.entries
        ends = epoch_ends(starts, term.log.log_end_offset)
        for epoch, start in starts:
            known = () if self._ledger is None else self._ledger.offsets.get(epoch, ())
            for offsets in difference(intersection([(start, ends[epoch])], missing), known):
                yield epoch, offsets

    def _split_by_cause(self, term: Term, ranges: Ranges) -> Iterator[tuple[Range, Cause]]:
        assert self.latest is not None
        succession = term.succession or self._succession(term, term)
        for part in intersection(ranges, self.latest.blanks):
            yield part, succession.cause_of_damage(part[0])
        ranges = difference(ranges, self.latest.blanks)
        committed_end = term.committed_end
        had_end = min(succession.successor_end, committed_end)
        for part in (*intersection(ranges, [(0, had_end)]), *intersection(ranges, [(had_end, committed_end)])):
            yield part, succession.cause_of_committed(part[0])
        for part in difference(ranges, [(0, committed_end)]):
            yield part, succession.cause_of_uncommitted(committed_end)

    def _cause_of_damage(self, term: Term, offset: Offset) -> Cause:
        return (term.succession or self._succession(term, term)).cause_of_damage(offset)

    def _add(self, batches: list[LostBatch]) -> None:
        from minikafka.cluster.losses.ledger import Ledger

        if batches:
            self._ledger = self._ledger or Ledger(self._cluster.count_kept_bytes)
            self._ledger.add(batches)

    def _take_back_returned_records(self, shared_end: Offset) -> None:
        """Remove the lost records that the latest leader has after all, and make them its promises.

        Args:
            shared_end: up to this offset, the leader continues the log that had the awaited holes.
        """
        latest, ledger = self.latest, self._ledger
        if latest is None or ledger is None:
            return
        held: Mapping[LeaderEpoch, Ranges] = {
            epoch: _held_offsets(latest, epoch, ranges) for epoch, ranges in ledger.offsets.items()
        }
        # The epoch of a hole can be a guess, which its copy corrects.
        filled = difference([(latest.log.log_start_offset, shared_end)], latest.blanks)
        held = _merge(held, {epoch: intersection(ranges, filled) for epoch, ranges in self._awaited.items()})
        if not any(held.values()):
            return
        self._report_unreported()
        returned = ledger.remove(held)
        latest.inherit(
            max((lost.end for lost in returned if lost.cause.reason != "failover"), default=0),
            union((lost.start, lost.end) for lost in returned if lost.cause.reason == "failover"),
        )
        cause = Cause("returned", latest.broker, latest.epoch, latest.broker, None)
        self._report(
            [
                part._replace(cause=cause)
                for lost in returned
                for part in lost.parts_in(difference([(lost.start, lost.end)], self._awaited.get(lost.epoch, ())))
            ]
        )
        self._awaited = _without(self._awaited, held)

    # --- damaged files ---

    def _note_holes(self, log: PartitionLog) -> None:
        if log.holes:
            self._damaged = union(self._damaged, _holes_of(log))

    def _find_blanks(self) -> None:
        """Find the leader's holes, and the placeholders and gaps that have stayed after a user gave up a hole."""
        latest = self.latest
        if latest is None or not self._damaged:
            return
        pieces = [piece for offsets in self._damaged for piece in latest.batches.current_pieces(*offsets)]
        if latest.log.config.has_compact_policy:
            blanks = union((piece.start, piece.end) for piece in pieces if piece.is_placeholder)
        else:
            stored = union(piece.batch_offsets for piece in pieces if not piece.is_placeholder)
            blanks = difference(union((piece.start, piece.end) for piece in pieces), stored)
        blanks = difference(intersection(blanks, self._damaged), [(0, latest.log.log_start_offset)])
        latest.blanks = union(blanks, _holes_of(latest.log))

    def _review_holes(self) -> None:
        """Add the leader's new holes, and report the damaged records for which no copy can come."""
        latest = self.latest
        assert latest is not None
        log = latest.log
        holes = _holes_of(log)
        if self._damaged:
            new = difference(intersection(holes, latest.promises()), latest.compared)
            latest.compared = union(intersection(latest.compared, latest.blanks), new)
            self._count_as_lost(latest, new)
        if self._awaited and self._ledger is not None:
            deleted = {epoch: intersection(each, [(0, log.log_start_offset)]) for epoch, each in self._awaited.items()}
            self._ledger.remove(deleted)
            self._awaited = _without(self._awaited, deleted)
            self._stop_awaiting(difference(self._damaged, holes if log.awaits_copy else ()))
        if self._is_verifying and not log.unverified_below:
            self._is_verifying = False
            latest.batches.drop_backup()

    def _stop_awaiting(self, offsets: Ranges) -> None:
        given_up = {epoch: intersection(ranges, offsets) for epoch, ranges in self._awaited.items()}
        if self._ledger is not None and any(given_up.values()):
            self._awaited = _without(self._awaited, given_up)
            batches = self._ledger.batches
            self._report([part for lost in batches for part in lost.parts_in(given_up.get(lost.epoch, ()))])

    def _back_up_unverified_files(self, former: Term, term: Term) -> None:
        """Keep the former leader's batches, because the new one may yet find damage in its files."""
        self._is_verifying = bool(term.log.unverified_below)
        if self._is_verifying:
            term.batches.back_up_from(former.batches, min(term.log.unverified_below, former.shared_end(term.log)))

    # --- events ---

    def _report_unreported(self) -> None:
        batches, self._unreported = self._unreported, []
        self._report(batches)

    def _report(self, batches: list[LostBatch]) -> None:
        if batches:
            from minikafka.cluster.losses.lost_batches import group_by_cause

            self._cluster.record(*(loss.event for loss in group_by_cause(self.partition, batches)))


def _holes_of(log: PartitionLog) -> list[Range]:
    return union((hole.start, hole.end) for hole in log.holes)


def _held_offsets(term: Term, epoch: LeaderEpoch, ranges: Ranges) -> list[Range]:
    """Return the offsets at which a leader has records of an epoch."""
    log = term.log
    starts = log.epochs.entries
    if epoch not in dict(starts):
        return []
    span = dict(starts)[epoch], epoch_ends(starts, log.log_end_offset)[epoch]
    held = difference(intersection(ranges, [span]), term.blanks)
    # In a compacted log, an epoch seems to last until the next batch that compaction has left.
    compacted = intersection(held, [(0, log.compaction_gaps_below)])
    pieces = (piece for offsets in compacted for piece in term.batches.current_pieces(*offsets))
    stored = union(piece.batch_offsets for piece in pieces if piece.batch and piece.batch.leader_epoch == epoch)
    return difference(held, difference(compacted, stored))


def _merge(one: Mapping[LeaderEpoch, Ranges], other: Mapping[LeaderEpoch, Ranges]) -> dict[LeaderEpoch, Ranges]:
    return {epoch: union(one.get(epoch, ()), other.get(epoch, ())) for epoch in {**one, **other}}


def _without(one: Mapping[LeaderEpoch, Ranges], other: Mapping[LeaderEpoch, Ranges]) -> dict[LeaderEpoch, Ranges]:
    left = {epoch: difference(ranges, other.get(epoch, ())) for epoch, ranges in one.items()}
    return {epoch: ranges for epoch, ranges in left.items() if ranges}
