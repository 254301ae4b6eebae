"""Follows committed records that a leader has without their commit marker.

Their transaction is open again, so `read_committed` consumers stop before it. The producer's next marker
decides it a second time: a commit shows the records again, and an abort hides them permanently.

A hole that has swallowed an abort marker also hides records: consumers extend that abort to the producer's next marker.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

from minikafka.cluster.losses.causes import Cause, Succession
from minikafka.cluster.losses.damage import holes_of
from minikafka.cluster.losses.leadership import Leadership
from minikafka.cluster.losses.lost_batches import LostBatch, count_records, keep_batch
from minikafka.core.base.ids import LeaderEpoch, Offset, ProducerId
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
lazy from minikafka.cluster.losses.surroundings import Surroundings


class UnmarkedBatch(NamedTuple):
    """A batch of a committed transaction whose marker is lost. Its bytes are kept, because compaction may remove it.

    Args:
        lost: `is_hidden` is True while it counts as lost.
        awaits_marker: the marker was not replicated, so the coordinator is expected to write it again.
    """

    producer: ProducerId
    lost: LostBatch
    awaits_marker: bool


class LostMarkers:
    """The batches of one partition that lack their commit marker, until a leader has them as committed.

    Attributes:
        batches: by epoch and offset of the whole batch. Do not change the mapping.
    """

    __slots__ = ("_cluster", "_open_producers", "_overrun", "batches")

    def __init__(self, cluster: Surroundings, batches: Iterable[UnmarkedBatch] = ()) -> None:
        self.batches = {(each.lost.epoch, each.lost.end): each for each in batches}
        self._open_producers: Sequence[ProducerId] = ()
        self._overrun: dict[tuple[LeaderEpoch, Offset], None] = {}
        self._cluster = cluster

    def hidden(self) -> list[LostBatch]:
        """Return the batches that count as lost."""
        return [each.lost for each in self.batches.values() if each.lost.is_hidden]

    def can_be_decided_by(self, producer: ProducerId) -> bool:
        """Return True if the producer's next marker decides some of the batches."""
        return producer in self._open_producers

    def compare(self, former: Leadership, latest: Leadership, succession: Succession, *, is_damaged: bool) -> None:
        """Add the batches that are committed in a former leader's log, and open or aborted in the latest one."""
        log = latest.log
        for producer, start, end in _suspect_transactions(former.log, log, is_damaged=is_damaged):
            shared_end = former.shared_end(log)
            marker = former.log.producers.transactions.unreplicated.get(start)
            awaits_marker = marker is not None and marker >= former.committed_end
            is_in_hole = bool(latest.blanks & NumberRanges.between(start, shared_end))
            cause = succession.cause_of_damage(start) if is_in_hole else succession.cause_of_committed(shared_end)
            first = max(start, log.log_start_offset, former.log.log_start_offset)
            for piece in latest.batches.current_pieces(first, min(end, shared_end)):
                batch = piece.batch
                assert batch is not None
                if batch.producer_id != producer or batch.is_control or not batch.is_transactional:
                    continue
                key = batch.leader_epoch, batch.next_offset
                offset = max(first, batch.base_offset)
                is_new = key not in self.batches and batch.next_offset <= shared_end
                if is_new and _outcome(former, producer, batch.leader_epoch, offset) == "committed":
                    lost = self._lost_batch(batch, offset, cause)
                    if not awaits_marker:  # otherwise no group can have read it
                        (lost,) = self._cluster.replay.on_lost([lost], former.log, former.epoch, former.committed_end)
                    self.batches[key] = UnmarkedBatch(producer, lost, awaits_marker)

    def find_overrun_batches(self, latest: Leadership, damaged: NumberRanges, succession: Succession) -> None:
        """Add the committed batches between an abort marker that a hole has taken and the producer's next marker."""
        self._overrun = {}
        for marker, batch in _batches_after_missing_aborts(latest, damaged):
            producer, key = batch.producer_id, (batch.leader_epoch, batch.next_offset)
            if _outcome(latest, producer, batch.leader_epoch, batch.base_offset) == "committed":
                self._overrun[key] = None
                if key not in self.batches:
                    lost = self._lost_batch(batch, batch.base_offset, succession.cause_of_damage(marker))
                    self.batches[key] = UnmarkedBatch(producer, lost, awaits_marker=False)

    def _lost_batch(self, batch: Batch, start: Offset, cause: Cause) -> LostBatch:
        count = count_records(batch, start, batch.next_offset)
        kept = keep_batch(batch, self._cluster.reserve_kept_bytes)
        return LostBatch(batch.leader_epoch, start, batch.next_offset, count, cause, kept, None)

    def review(self, latest: Leadership) -> tuple[list[LostBatch], list[LostBatch]]:
        """Return the batches that the latest leader has begun to hide, and those that it shows again."""
        hidden, returned = [], []
        open_producers: dict[ProducerId, None] = {}
        for key, each in list(self.batches.items()):
            lost = each.lost
            outcome = "aborted" if key in self._overrun else _outcome(latest, each.producer, lost.epoch, lost.end - 1)
            if outcome == "open":
                open_producers[each.producer] = None
            if outcome == "committed" or (lost.end <= latest.log.log_start_offset and not lost.is_hidden):
                del self.batches[key]
                self._cluster.count_kept_bytes(-lost.kept_bytes)
                returned += [lost] if lost.is_hidden else []
            elif not lost.is_hidden and (outcome == "aborted" or (outcome == "open" and not each.awaits_marker)):
                self.batches[key] = each._replace(lost=lost._replace(is_hidden=True))
                hidden.append(self.batches[key].lost)
        self._open_producers = tuple(open_producers)
        return hidden, returned


def _suspect_transactions(
    former: PartitionLog, later: PartitionLog, *, is_damaged: bool
) -> Iterator[tuple[ProducerId, Offset, Offset]]:
    """Yield the producer and the offsets of each transaction of a later log that may have lost a commit marker."""
    for producer, entry in later.producers.entries.items():
        start, own = entry.transaction_start, former.producers.entries.get(producer)
        if start is not None and own is not None and own.transaction_start != start:
            yield producer, start, later.log_end_offset
    if is_damaged:  # an abort after the hole has taken the place of a marker in it
        known = {(each.producer_id, each.first_offset) for each in former.producers.transactions.aborted}
        for each in later.producers.transactions.aborted:
            if (each.producer_id, each.first_offset) not in known:
                yield each.producer_id, each.first_offset, each.last_offset


def _batches_after_missing_aborts(latest: Leadership, damaged: NumberRanges) -> Iterator[tuple[Offset, Batch]]:
    """Yield the offset of each damaged abort marker with the producer's batches up to its next marker."""
    log = latest.log
    holes = holes_of(log)  # consumers stop there
    for aborted in log.producers.transactions.aborted:
        marker, entry = aborted.last_offset, log.producers.entries.get(aborted.producer_id)
        if entry is None or marker not in damaged or marker in holes:
            continue
        for piece in latest.batches.current_pieces(marker, entry.last_offset + 1):
            if piece.batch is not None and piece.batch.producer_id == aborted.producer_id:
                if piece.batch.is_control:
                    break
                if piece.batch.is_transactional and piece.batch.record_count:
                    yield marker, piece.batch


def _outcome(
    leadership: Leadership, producer: ProducerId, epoch: LeaderEpoch, offset: Offset
) -> Literal["open", "aborted", "committed"] | None:
    """Return what a leader's log says about a transactional record; None if it lacks the record."""
    log = leadership.log
    is_inside = log.log_start_offset <= offset < log.log_end_offset and offset not in leadership.blanks
    if not is_inside or log.epochs.epoch_of(offset) != epoch:
        return None
    if log.producers.transactions.is_aborted(producer, offset):
        return "aborted"
    entry = log.producers.entries.get(producer)
    if entry is not None and entry.transaction_start is not None and entry.transaction_start <= offset:
        return "open"
    if offset < leadership.batches.compacted_end:  # compaction forgets an abort with its records
        batch = next(leadership.batches.read(offset, offset + 1)).batch
        if batch is None or batch.base_offset > offset or not batch.record_count:
            return None
    return "committed"
