"""The damaged offsets of one partition, and the lost records among them that may still get a copy.

Rules of this file
    hole-waits-for-copy: A damaged record is lost only when no other replica has a copy.
"""

from minikafka.cluster.losses.leadership import NO_OFFSETS, Leadership, below
from minikafka.cluster.losses.ledger import merge_by_epoch
from minikafka.cluster.losses.lost_batches import RangesByEpoch
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.log.partition_log import PartitionLog


def holes_of(log: PartitionLog) -> NumberRanges:
    """Return the offsets whose records a log has lost to damage, and has not given up."""
    return NumberRanges(range(hole.start, hole.end) for hole in log.holes) if log.holes else NO_OFFSETS


class Damage:
    """What damaged files have done to a partition. A leader's holes are among its blanks, and those among `offsets`.

    Attributes:
        offsets: those at which any replica has had a hole. This set only grows.
        awaited: the part of `offsets` that is in the ledger, but may still get a copy. Users do not see it yet.
            No epoch has an empty set.
    """

    __slots__ = ("_is_verifying", "awaited", "offsets")

    def __init__(self, offsets: NumberRanges = NO_OFFSETS, awaited: RangesByEpoch | None = None) -> None:
        self.offsets = offsets
        self.awaited: RangesByEpoch = awaited or {}
        self._is_verifying = False

    def note_holes(self, log: PartitionLog) -> None:
        """Add the holes of any replica."""
        if log.holes:
            self.offsets |= holes_of(log)

    def find_blanks(self, latest: Leadership) -> None:
        """Find the leader's holes, and the placeholders and gaps that have stayed after a user gave up a hole."""
        if not self.offsets:
            return
        pieces = [*latest.batches.current_pieces(part.start, part.stop) for part in self.offsets]
        if latest.log.config.has_compact_policy:
            blanks = NumberRanges(range(piece.start, piece.end) for piece in pieces if piece.is_placeholder)
        else:
            stored = NumberRanges(range(*piece.batch_offsets) for piece in pieces if not piece.is_placeholder)
            blanks = NumberRanges(range(piece.start, piece.end) for piece in pieces) - stored
        latest.blanks = ((blanks & self.offsets) - below(latest.log.log_start_offset)) | holes_of(latest.log)

    def await_copy(self, offsets: RangesByEpoch) -> None:
        """Hold back lost records in the leader's holes."""
        self.awaited = merge_by_epoch(self.awaited, offsets)

    def stop_awaiting(self, offsets: NumberRanges) -> RangesByEpoch:
        """Stop waiting for a copy of these offsets; return those that were awaited."""
        stopped = {epoch: part for epoch, each in self.awaited.items() if (part := each & offsets)}
        self.forget_awaited(stopped)
        return stopped

    def forget_awaited(self, offsets: RangesByEpoch) -> None:
        """Stop waiting for the records that some epochs had at these offsets."""
        rests = {epoch: each - offsets.get(epoch, NO_OFFSETS) for epoch, each in self.awaited.items()}
        self.awaited = {epoch: rest for epoch, rest in rests.items() if rest}

    def back_up_unverified_files(self, former: Leadership, latest: Leadership) -> None:
        """Keep the former leader's batches, because the new one may yet find damage in its files."""
        log = latest.log
        self._is_verifying = bool(log.unverified_below)
        if self._is_verifying:
            latest.batches.back_up_from(former.batches, min(log.unverified_below, former.shared_end(log)))

    def drop_backup_if_verified(self, latest: Leadership) -> None:
        """Free the batches of `back_up_unverified_files`."""
        if self._is_verifying and not latest.log.unverified_below:
            self._is_verifying = False
            latest.batches.drop_backup()

    def check_invariants(self, latest: Leadership) -> None:
        """Crash if the sets are not nested as described. Call `note_holes` and `find_blanks` first."""
        if self.offsets or self.awaited:
            assert not holes_of(latest.log) - latest.blanks
            assert not latest.blanks - self.offsets
            assert all(each and not each - self.offsets for each in self.awaited.values())
