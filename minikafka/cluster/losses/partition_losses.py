"""Compares each new leader of one partition with the leaders before it.

Rules of this file
    leader-decides-loss: A record is lost when a leader starts without it, and not before.
"""

from collections.abc import Mapping
from typing import NamedTuple

from minikafka.cluster.losses.causes import Standing
from minikafka.cluster.losses.damage import Damage, holes_of
from minikafka.cluster.losses.leaders import Leaders
from minikafka.cluster.losses.leadership import NO_OFFSETS, Leadership, below
from minikafka.cluster.losses.ledger import Ledger, kept_bytes, merge_by_epoch, offsets_by_epoch
from minikafka.cluster.losses.loss_events import LossEvents
from minikafka.cluster.losses.lost_batches import Loss, LostBatch, LostBatchReader, RangesByEpoch, group_by_cause
from minikafka.cluster.losses.lost_markers import LostMarkers, UnmarkedBatch
from minikafka.core.base.ids import BrokerId, Offset, TopicId, TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
lazy from minikafka.cluster.losses.surroundings import Surroundings
lazy from minikafka.core.replication.leader import PartitionLeader


class SavedPartition(NamedTuple):
    """What a snapshot or a folder has to remember besides the logs.

    Args:
        latest: None if the restored logs show all that the latest leader has promised.
    """

    partition: TopicPartition
    topic_id: TopicId
    lost: tuple[LostBatch, ...]
    unmarked: tuple[UnmarkedBatch, ...]
    latest: Leadership | None
    standings: Mapping[BrokerId, Standing]
    damaged: NumberRanges
    awaited: RangesByEpoch


class PartitionLosses:
    """The records that the leaders of one partition have lost.

    `Leaders` knows who has followed whom, `Damage` the holes, and `LossEvents` when to report. This class
    moves the promises between them. After each comparison, every promised record that is neither deleted
    nor aborted is in exactly one of two places: among the promises of the latest leader, or in the ledger.
    `LostMarkers` follows those of the first kind that consumers cannot read.
    """

    __slots__ = ("_cluster", "_damage", "_events", "_leaders", "_ledger", "_markers", "partition", "topic_id")

    def __init__(self, partition: TopicPartition, topic_id: TopicId, cluster: Surroundings) -> None:
        self.partition = partition
        self.topic_id = topic_id
        self._cluster = cluster
        self._leaders = Leaders(cluster)
        self._damage = Damage()
        self._ledger = Ledger(cluster.count_kept_bytes)
        self._markers = LostMarkers(cluster)
        self._events = LossEvents(partition, cluster)

    @property
    def latest(self) -> Leadership | None:
        """The leader of the highest epoch; None before the first one has started."""
        return self._leaders.latest

    # --- what the leaders do ---

    def on_led(self, leadership: Leadership, leader: PartitionLeader) -> None:
        """Compare a leader that has just started with its predecessors."""
        leaders, damage, former = self._leaders, self._damage, self.latest
        damage.note_holes(leadership.log)
        if leaders.is_outdated(leadership):
            leaders.add(leadership, len(leader.replicas))
            return
        # 1. The former leader collects all promises, so that its log decides which of them are new losses.
        self._compare_replaced_leaders()
        # 2. The new leader takes its place. Each later step needs to know which records it really has.
        leaders.add(leadership, len(leader.replicas))
        damage.find_blanks(leadership)
        # 3. Old losses leave the ledger before new ones enter it, because they can have the same offsets.
        self._take_back_returned_records(leadership, 0 if former is None else former.shared_end(leadership.log))
        if former is not None:
            self._compare_replaced_leaders()
            damage.back_up_unverified_files(former, leadership)
            leadership.disown(leadership.blanks)
        # 4. Only now is its committed end known, which includes the inherited promises.
        leaders.on_isr_changed(leadership, leader.isr, len(leader.replicas))
        self._review_holes(leadership)
        leaders.check_invariants()
        damage.check_invariants(leadership)

    def on_isr_changed(self, leadership: Leadership, isr: tuple[BrokerId, ...], replica_count: int) -> None:
        """Note which replicas have the records that are committed from now on."""
        self._leaders.on_isr_changed(leadership, isr, replica_count)

    def on_appended(self, leadership: Leadership, batch: Batch) -> None:
        """Follow a write, if the partition has losses or two leaders."""
        is_latest = leadership is self.latest
        if batch.is_control or not (is_latest or self._events.has_named(leadership)):
            self._compare_replaced_leaders()
        if batch.producer_id >= 0 and (is_latest or batch.is_control):
            self._ledger.on_appended(batch)
        if is_latest and batch.is_control and self._markers.can_be_decided_by(batch.producer_id):
            self._review_markers(leadership)

    @property
    def follows_writes(self) -> bool:
        """True if `on_appended` has anything to do."""
        return bool(self._ledger.batches or self._leaders.replaced or self._markers.batches)

    def on_ended(self, leadership: Leadership) -> None:
        """Count the last promises of a leader that has resigned, or whose process has ended."""
        leadership.has_ended = True
        if leadership in self._leaders.replaced:
            self._compare_replaced_leaders()

    def on_repair(self, log: PartitionLog) -> None:
        """Follow a replica that has found damage, has looked for a copy, or has verified its files."""
        self._damage.note_holes(log)
        latest = self.latest
        if latest is not None and latest.log is log and not latest.has_ended:
            self._damage.find_blanks(latest)
            self._take_back_returned_records(latest, log.log_end_offset)
            self._review_holes(latest)
            self._damage.check_invariants(latest)

    def on_hole_skipped(self, log: PartitionLog, end: Offset) -> None:
        """Give up the damaged records below `end`, because the leader is about to start its log there."""
        self.on_repair(log)
        if self.latest is not None and self.latest.log is log:
            self._give_up(below(end))

    # --- what users ask ---

    def losses(self) -> list[Loss]:
        """Return the records that are lost now."""
        self._compare_replaced_leaders()
        if self._damage.offsets and self.latest is not None and not self.latest.has_ended:
            self._review_markers(self.latest)  # a new transaction can follow a missing abort marker
        if not self.follows_writes:
            return []
        missing = [*lost.parts_outside(self._damage.awaited) for lost in self._ledger.batches]
        hidden = [*lost.parts_outside(self._ledger.offsets) for lost in self._markers.hidden()]
        return group_by_cause(self.partition, missing + hidden)

    @property
    def awaits_copy(self) -> bool:
        """True if the leader has damaged records, and another replica may have them."""
        return bool(self._damage.awaited)

    def state(self) -> SavedPartition:
        """Return all that is known now. `latest` is not a copy."""
        self._compare_replaced_leaders()
        return SavedPartition(
            partition=self.partition,
            topic_id=self.topic_id,
            lost=tuple(self._ledger.batches),
            unmarked=tuple(self._markers.batches.values()),
            latest=self.latest,
            standings=self._leaders.standings,
            damaged=self._damage.offsets,
            awaited=self._damage.awaited,
        )

    def save(self) -> SavedPartition | None:
        """Return what a snapshot needs besides the logs; None if that is nothing."""
        state = self.state()
        latest = state.latest
        if latest is not None and (latest.has_ended or latest.uncommitted_promises()):
            return state._replace(latest=latest.ended_copy())
        return state._replace(latest=None) if state.lost or state.unmarked else None

    def load(self, saved: SavedPartition) -> None:
        """Begin with the state of a snapshot or of a folder."""
        self._leaders.latest = None if saved.latest is None else saved.latest.ended_copy()
        self._leaders.standings = saved.standings
        self._damage = Damage(saved.damaged, saved.awaited)
        self._markers = LostMarkers(self._cluster, saved.unmarked)
        self._ledger.add(list(saved.lost))
        self._cluster.count_kept_bytes(kept_bytes(saved.lost) + kept_bytes(each.lost for each in saved.unmarked))

    def close(self) -> None:
        """Free the lost batches, because the partition is deleted or restored."""
        self._ledger.remove(self._ledger.offsets)
        self._cluster.count_kept_bytes(-kept_bytes(each.lost for each in self._markers.batches.values()))
        self._markers = LostMarkers(self._cluster)
        self._leaders = Leaders(self._cluster)

    # --- the comparison ---

    def _compare_replaced_leaders(self) -> None:
        leaders, latest = self._leaders, self.latest
        if latest is None or not leaders.replaced:
            return
        found = []
        for former in reversed(leaders.replaced):
            lost = self._count_as_lost(former, latest, former.pass_promises_to(latest))
            found.append((former, self._without_copies(lost, former, latest)))
            self._markers.compare(former, latest, leaders.succession_of(former), is_damaged=bool(self._damage.offsets))
        leaders.drop_ended()
        self._events.on_compared(found)
        self._review_markers(latest)

    def _without_copies(self, found: list[LostBatch], former: Leadership, latest: Leadership) -> list[LostBatch]:
        """Remove the new losses that an idempotent producer has sent to the latest leader, too."""
        if not any(lost.batch and lost.batch.producer_id >= 0 for lost in found):
            return found
        for piece in latest.batches.current_pieces(former.shared_end(latest.log), latest.log.log_end_offset):
            if piece.batch is not None and not piece.batch.is_control:
                self._ledger.on_appended(piece.batch)
        return [*lost.parts_in(self._ledger.offsets) for lost in found]

    def _count_as_lost(self, former: Leadership, latest: Leadership, missing: NumberRanges) -> list[LostBatch]:
        """Add the records at these offsets of a leader's log; return those that no copy can bring back."""
        if not missing:
            return []
        cluster = self._cluster
        reader = LostBatchReader(
            former.batches, self._damage.offsets, self._markers.batches, cluster.reserve_kept_bytes
        )
        holes = holes_of(latest.log)
        final: list[LostBatch] = []
        awaited: list[LostBatch] = []
        for epoch, offsets in former.offsets_by_epoch().items():
            # Two leaders can have promised one record.
            new = (offsets & missing) - self._ledger.offsets.get(epoch, NO_OFFSETS)
            for part in new & holes:
                awaited += reader.read(epoch, part, self._leaders.succession_of(former).cause_of_damage(part.start))
            for part, cause in self._leaders.split_by_cause(former, new - holes) if new else ():
                final += reader.read(epoch, part, cause)
        self._ledger.add(cluster.replay.on_lost(final + awaited, former.log, former.epoch, former.committed_end))
        self._damage.note_holes(latest.log)
        self._damage.await_copy(offsets_by_epoch(awaited))
        return final

    def _take_back_returned_records(self, latest: Leadership, shared_end: Offset) -> None:
        """Remove the lost records that the latest leader has after all, and make them its promises.

        Args:
            shared_end: up to this offset, the leader continues the log that had the awaited holes.
        """
        ledger, awaited = self._ledger, self._damage.awaited
        if not ledger.batches and not awaited:
            return
        # The epoch of a hole can be a guess, which its copy corrects.
        filled = NumberRanges.between(latest.log.log_start_offset, shared_end) - latest.blanks
        held = merge_by_epoch(
            {epoch: latest.held_offsets(epoch, offsets) for epoch, offsets in ledger.offsets.items()},
            {epoch: offsets & filled for epoch, offsets in awaited.items()},
        )
        if not any(held.values()):
            return
        returned = ledger.remove(held)
        latest.inherit(
            max((lost.end for lost in returned if lost.cause.reason != "failover"), default=0),
            NumberRanges(range(lost.start, lost.end) for lost in returned if lost.cause.reason == "failover"),
        )
        self._events.report_returned([*lost.parts_outside(awaited) for lost in returned], latest)
        self._damage.forget_awaited(held)

    def _review_holes(self, latest: Leadership) -> None:
        """Add the leader's new holes, and report the damaged records for which no copy can come."""
        log, damage = latest.log, self._damage
        holes = holes_of(log)
        if damage.offsets:
            self._count_as_lost(latest, latest, latest.take_promises_in(holes))
        if damage.awaited:
            self._ledger.remove(damage.stop_awaiting(below(log.log_start_offset)))  # deleted, not lost
            self._give_up(damage.offsets - holes if log.awaits_copy else damage.offsets)
        damage.drop_backup_if_verified(latest)
        self._review_markers(latest)

    def _give_up(self, offsets: NumberRanges) -> None:
        if given_up := self._damage.stop_awaiting(offsets):
            self._events.report_lost(part for lost in self._ledger.batches for part in lost.parts_in(given_up))

    def _review_markers(self, latest: Leadership) -> None:
        if latest.log.awaits_copy:
            return  # the copy may have the marker
        if self._damage.offsets and not latest.has_ended:
            self._markers.find_overrun_batches(latest, self._damage.offsets, self._leaders.succession_of(latest))
        if self._markers.batches:
            hidden, returned = self._markers.review(latest)
            self._events.report_lost(hidden)
            if returned:
                self._events.report_returned(returned, latest)
