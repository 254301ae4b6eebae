"""Tracks which transactions of one log are open or aborted, and the last stable offset.

`producer_state.py` updates it. Recovery points (`recovery_point.py`) store the aborted
transactions; a restart finds the others in batches and markers.
Counterparts: TransactionIndex, and the transactions of ProducerStateManager. KIP-98.

Invariant: below `first_unstable` every transaction has ended, and its marker is committed or precedes
a producer snapshot that the log has loaded.
"""

from bisect import bisect_left
from collections.abc import Iterable
from typing import override

from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.log.files.aborted_transactions import AbortedTransaction

NEVER: Offset = 2**63 - 1
"""A value above every offset."""


class TransactionIndex:
    """The transactions of one log.

    Attributes:
        aborted: the aborted transactions, in the order of their markers. Do not change it.
        first_unstable: first offset of the earliest transaction that is open, or whose marker
            is not committed yet; `NEVER` without one.
        unreplicated: first offset and marker offset of ended transactions whose marker is not
            committed yet.
    """

    __slots__ = ("_held", "_last_offsets", "_open", "aborted", "first_unstable", "unreplicated")

    def __init__(self) -> None:
        self._open: list[Offset] = []  # rising
        self._held = NEVER
        self._last_offsets: list[Offset] = []  # of `aborted`
        self.aborted: list[AbortedTransaction] = []
        self.unreplicated: dict[Offset, Offset] = {}
        self.first_unstable = NEVER

    def copy(self) -> TransactionIndex:
        """Return an independent copy of the index."""
        other = TransactionIndex()
        other._open = self._open.copy()
        other._last_offsets = self._last_offsets.copy()
        other.aborted = self.aborted.copy()
        other.unreplicated = self.unreplicated.copy()
        other.first_unstable = self.first_unstable
        other._held = self._held
        return other

    def restore_aborted_transactions(self, aborted: Iterable[AbortedTransaction]) -> None:
        """Set the aborted transactions, in the order of their markers."""
        self.aborted = list(aborted)
        self._last_offsets = [transaction.last_offset for transaction in self.aborted]

    def keep_open_transactions_unstable(self) -> None:
        """Keep the open transactions unstable, because their markers may be in a hole."""
        self._held = min([self._held, *self._open[:1]])

    def begin_transaction(self, first_offset: Offset) -> None:
        """Add an open transaction; `first_offset` is in the last batch of the log."""
        self._open.append(first_offset)
        self.first_unstable = min(self.first_unstable, first_offset)

    def end_transaction(
        self, producer_id: ProducerId, first_offset: Offset, marker_offset: Offset, *, committed: bool
    ) -> None:
        """End a transaction with its marker; it stays unstable until the marker is committed."""
        self._open.remove(first_offset)
        if not committed:
            # Any later abort begins at or after this offset, so searches can stop here.
            stable = self._open[0] if self._open else marker_offset + 1
            self.aborted.append(AbortedTransaction(producer_id, first_offset, marker_offset, stable))
            self._last_offsets.append(marker_offset)
        # A failover can still truncate the marker, which would reopen the transaction.
        self.unreplicated[first_offset] = marker_offset

    def on_high_watermark_advanced(self, high_watermark: Offset) -> None:
        """Mark transactions as stable whose markers are below the high watermark."""
        self._retain_unreplicated_transactions_between(high_watermark, NEVER)

    def on_snapshot_loaded(self, snapshot_offset: Offset) -> None:
        """Mark transactions as stable that ended before a producer snapshot, which has only open ones."""
        self._retain_unreplicated_transactions_between(snapshot_offset, NEVER)

    def on_log_start_advanced(self, log_start_offset: Offset) -> None:
        """Remove transactions that ended before the log start offset."""
        count = bisect_left(self._last_offsets, log_start_offset)
        del self.aborted[:count], self._last_offsets[:count]
        self._retain_unreplicated_transactions_between(log_start_offset, NEVER)

    def remove_aborted(self, marker_offset: Offset) -> None:
        """Remove an aborted transaction of which compaction left nothing but the marker.

        Otherwise a consumer would wait for a marker that may be gone, and drop later records of
        the same producer as aborted.
        """
        at = bisect_left(self._last_offsets, marker_offset)
        if self._last_offsets[at : at + 1] == [marker_offset]:
            del self.aborted[at], self._last_offsets[at]

    def truncate(self, end_offset: Offset, still_open: Iterable[Offset]) -> None:
        """Remove truncated markers.

        Args:
            end_offset: the new log end offset.
            still_open: first offsets of the transactions that are open now.
        """
        count = bisect_left(self._last_offsets, end_offset)
        del self.aborted[count:], self._last_offsets[count:]
        self._open = sorted(still_open)
        self._retain_unreplicated_transactions_between(0, end_offset)

    def aborted_transactions_between(self, offset: Offset, end_offset: Offset) -> list[tuple[ProducerId, Offset]]:
        """Return producer id and first offset of the aborted transactions in a range of offsets.

        Args:
            offset: first offset that the consumer receives.
            end_offset: exclusive.
        """
        overlapping: list[tuple[ProducerId, Offset]] = []
        for transaction in self.aborted[bisect_left(self._last_offsets, offset) :]:
            if transaction.first_offset < end_offset:
                overlapping.append((transaction.producer_id, transaction.first_offset))
            if transaction.last_stable_offset >= end_offset:
                break  # transactions aborted later start after the range
        return overlapping

    def is_aborted(self, producer_id: ProducerId, offset: Offset) -> bool:
        """Return True if a producer's transactional record at `offset` was aborted."""
        for transaction in self.aborted[bisect_left(self._last_offsets, offset) :]:
            if transaction.producer_id == producer_id:
                # Its next abort is of this transaction or of a later one.
                return transaction.first_offset <= offset
        return False

    def _retain_unreplicated_transactions_between(self, from_marker: Offset, to_marker: Offset) -> None:
        self.unreplicated = {
            first: marker for first, marker in self.unreplicated.items() if from_marker <= marker < to_marker
        }
        self.first_unstable = min([*self.unreplicated, *self._open[:1], self._held])

    @override
    def __repr__(self) -> str:
        return f"TransactionIndex(open={self._open} aborted={self.aborted})"
