"""One guess about a group's consumer: the connections that it has used for a partition, one after the other."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from heapq import heappop, heappush

from minikafka.broker.reads.readings import Reading
from minikafka.broker.reads.record_sets import Piece, RecordSet
from minikafka.core.base.ids import Offset


@dataclass(slots=True, eq=False)
class Trail:
    """What the group has got if this connection is its consumer's.

    Attributes:
        start: where the consumer last began or went to.
        end: the offset up to which the reading's current run has been taken into `pending`.
        lowest, highest: the consumer can commit the offsets between these, including both.
        arrivals: `GroupClients.arrivals` when it began.
        pending: a heap of the records that it was sent, and that no commit has passed.
        replaced_ms: the steady time since which another consumer seems to have the partition.
        is_unlikely: it seems to be a namesake's. It then still counts in the group's favour.
    """

    reading: Reading
    start: Offset
    end: Offset
    lowest: Offset
    highest: Offset
    arrivals: int
    pending: list[Piece] = field(default_factory=list)
    replaced_ms: int | None = None
    is_unlikely: bool = False

    @property
    def client_id(self) -> str:
        """The client id of the connection."""
        return self.reading.reader.client_id

    @property
    def is_current(self) -> bool:
        """False if it was replaced, and has not fetched since."""
        return self.replaced_ms is None or self.reading.last_fetch_ms > self.replaced_ms

    def copy(self) -> Trail:
        """Return a copy that follows the same connection."""
        return replace(self, pending=list(self.pending))

    def take_sent(self) -> Piece | None:
        """Add what the connection was sent since the last call to `pending`, and return it."""
        reading = self.reading
        if reading.end <= self.end:
            return None
        piece = self.end, reading.end, reading.epoch
        heappush(self.pending, piece)
        self.end, self.highest = reading.end, max(self.highest, reading.end)
        return piece

    def go_to(self, offset: Offset) -> None:
        """Continue at another offset."""
        self.start = self.end = offset
        self.lowest, self.highest = min(self.lowest, offset), max(self.highest, offset)

    def take_pending_below(self, offset: Offset) -> list[Piece]:
        """Remove and return the pending records that a commit passes."""
        pending, taken = self.pending, []
        while pending and pending[0][0] < offset:
            start, end, epoch = heappop(pending)
            taken.append((start, min(end, offset), epoch))
            if offset < end:
                heappush(pending, (offset, end, epoch))
        return taken

    def set_pending(self, records: RecordSet) -> None:
        """Replace the pending records."""
        self.pending = sorted(records)
