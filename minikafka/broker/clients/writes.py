"""The latest writes of clients, and what became of their responses. Times are steady.

A write is the range of offsets of one batch. Nothing is decoded here; `refused_batches.py` does that after a refusal.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Literal, NamedTuple

from minikafka.broker.clients.guard import Guard, guarded
from minikafka.broker.clients.write import Write
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.records.batch import Batch
lazy from minikafka.broker.clients.refused_batches import Overtaking, Refusals
lazy from minikafka.broker.ledgers import Restoration
lazy from minikafka.core.base.events import BatchOvertaken
lazy from minikafka.core.log.partition_log import PartitionLog

WRITES_MAX = 50_000
TROUBLED_MAX = 10_000
"""The writes that went wrong are what explains a duplicate, so this many of them outlast the others."""
OVERTAKINGS_MAX = 100
SLOW_MS = 1_000
_RESUMING_MS = 100
"""A broker reads the requests that have waited during a pause within this time."""

type Trouble = Literal["unacknowledged", "slow-response"]


class SavedWrites(NamedTuple):
    """The writes in a snapshot."""

    latest: tuple[Write, ...] = ()
    troubled: tuple[Write, ...] = ()
    overtakings: tuple[Overtaking, ...] = ()


class WriteLedger:
    """The writes of a cluster: a `Ledger`.

    Args:
        can_respond: returns False if no response can reach the client of a connection any more.

    Attributes:
        latest: in the order of their appends.
        troubled: the latest that were not acknowledged in time, and the idempotent retries.
        overtakings: the latest refused batches that later ones have overtaken.
    """

    def __init__(self, steady_ms: Callable[[], int], can_respond: Callable[[int], bool], guard: Guard) -> None:
        self.latest: deque[Write] = deque(maxlen=WRITES_MAX)
        self.troubled: deque[Write] = deque(maxlen=TROUBLED_MAX)
        self.overtakings: deque[Overtaking] = deque(maxlen=OVERTAKINGS_MAX)
        self.guard = guard
        self._steady_ms = steady_ms
        self._can_respond = can_respond
        self._waiting: dict[Write, Batch] = {}
        self._refusals: Refusals | None = None
        self._paused_ms: dict[int, int] = {}
        self._resumed_ms: dict[int, int] = {}
        self._ranks: dict[str, dict[Write, int]] | None = None

    def trouble_of(self, write: Write) -> Trouble | None:
        """Return None if a write was acknowledged in time, or its client has asked for no response."""
        if write.error_code:
            return "unacknowledged"
        if write.answered_ms is None:
            is_waiting = write in self._waiting and (not write.connection or self._can_respond(write.connection))
            return "slow-response" if is_waiting else "unacknowledged"
        return "slow-response" if write.was_held or write.answered_ms - write.sent_ms > SLOW_MS else None

    @staticmethod
    def delay_of(first: Write, retry: Write) -> Trouble | None:
        """Return None if an idempotent retry has made up for a failed write in time."""
        return "slow-response" if (retry.answered_ms or 0) - first.sent_ms > SLOW_MS else None

    def was_stored_by(self, partition: TopicPartition, offset: Offset, at_ms: float) -> bool:
        """Return False if a record may have been written after some time."""
        for write in reversed(self.latest):
            if write.partition == partition and write.start <= offset:
                return write.sent_ms <= at_ms and offset < write.end
        return len(self.latest) < WRITES_MAX or self.latest[0].sent_ms <= at_ms

    def ranks_in(self, topic: str) -> Mapping[Write, int]:
        """Return the kept writes of a topic with their places in its order; negative for those that are kept only as suspects."""
        if self._ranks is None:  # queries often ask for each topic, so they share one pass until the next write
            latest = set(self.latest)
            older = sorted({each: None for each in self.suspects() if each not in latest}, key=attrgetter("sent_ms"))
            first_ranks = Counter(write.partition.topic for write in older)
            self._ranks = {}
            for write in (*older, *self.latest):
                ranks = self._ranks.setdefault(write.partition.topic, {})
                ranks[write] = len(ranks) - first_ranks[write.partition.topic]
        return self._ranks.get(topic, {})

    def suspects(self) -> list[Write]:
        """Return the writes that may have a trouble."""
        return [*self.troubled, *self._waiting]

    # --- requests ---

    @guarded
    def on_appended(self, write: Write, batch: Batch, log: PartitionLog, *, is_retry: bool) -> Sequence[BatchOvertaken]:
        """Note a batch that a leader has accepted, and return the events of the refused ones that it overtakes."""
        self.latest.append(write)
        self._ranks = None
        if write.answered_ms is None:
            self._waiting[write] = batch
        if is_retry:
            write.epoch = log.epochs.epoch_of(write.end - 1)
            self.troubled.append(write)
        if self._resumed_ms:
            self._note_end_of_pause(write)
        if self._refusals is None:
            return ()
        overtakings = self._refusals.on_stored(log, batch, write)
        self.overtakings.extend(overtakings)
        if self._refusals.is_over(write.sent_ms):
            self._refusals = None
        return [each.event for each in overtakings]

    @property
    def compares_batches(self) -> bool:
        """True if `on_appended` needs each batch, because one has failed."""
        return self._refusals is not None

    @guarded
    def on_refused(
        self,
        partition: TopicPartition,
        batch: Batch,
        code: ErrorCode,
        client_id: str | None,
        connection: int,
        sent_ms: int,
    ) -> None:
        """Note a batch that was not appended, and that its producer may send again."""
        self._watch_refusals().on_refused(partition, batch, code, client_id, connection, sent_ms)

    def _watch_refusals(self) -> Refusals:
        if self._refusals is None:
            self._refusals = Refusals()
        return self._refusals

    @guarded
    def on_paused(self, broker: int) -> None:
        """Note the start of a pause."""
        self._paused_ms[broker] = self._steady_ms()
        self._resumed_ms.pop(broker, None)

    @guarded
    def on_resumed(self, broker: int) -> None:
        """Note the end of a pause, after which a broker reads the requests that have waited."""
        self._resumed_ms[broker] = self._steady_ms()

    def _note_end_of_pause(self, write: Write) -> None:
        self._resumed_ms = {
            key: at_ms for key, at_ms in self._resumed_ms.items() if write.sent_ms - at_ms < _RESUMING_MS
        }
        write.was_held = write.broker in self._resumed_ms and write.answered_ms is None
        if write.was_held:
            write.queued_ms = self._resumed_ms[write.broker] - self._paused_ms[write.broker]

    # --- responses ---

    @guarded
    def on_answered(self, writes: Iterable[Write]) -> None:
        """Note that the responses to some writes of one connection have reached its client together."""
        now_ms, waiting = self._steady_ms(), self._waiting
        slow_before_ms, is_held_up, waited_ms = now_ms - SLOW_MS, False, 0
        for write in writes:
            write.answered_ms = now_ms
            batch = waiting.pop(write, None)
            if is_held_up or write.was_held or write.error_code or write.sent_ms < slow_before_ms:
                # A broker handles the requests of a connection one by one, so the next ones have waited too.
                write.was_held |= is_held_up
                write.queued_ms = max(write.queued_ms, waited_ms * is_held_up)
                waited_ms = now_ms - write.sent_ms + write.queued_ms
                is_held_up = write.was_held or write.sent_ms < slow_before_ms
                if batch is not None:
                    self._add_troubled(write, batch)

    @guarded
    def on_connection_ended(self, broker: int, connection: int | None = None) -> None:
        """Note that the waiting writes of a connection, or else of a whole broker, get no response."""
        ended = [each for each in self._waiting if each.broker == broker and connection in (None, each.connection)]
        for write in ended:
            self._add_troubled(write, self._waiting.pop(write))

    def _add_troubled(self, write: Write, batch: Batch) -> None:
        self.troubled.append(write)
        if write.connection and (write.error_code or write.answered_ms is None):
            self._watch_refusals().on_unacknowledged(write, batch)

    # --- snapshots ---

    def save(self) -> SavedWrites:
        """Return the writes so far. One that is waiting still learns its outcome."""
        return SavedWrites(tuple(self.latest), tuple(self.suspects()), tuple(self.overtakings))

    def restore(self, saved: SavedWrites, restoration: Restoration | None) -> None:
        """Go back to a saved state."""
        self.latest = deque(saved.latest, WRITES_MAX)
        self.troubled = deque(saved.troubled, TROUBLED_MAX)
        self.overtakings = deque(saved.overtakings, OVERTAKINGS_MAX)
        self._waiting.clear()
        self._resumed_ms.clear()
        self._refusals = self._ranks = None

    def merge(self, base: SavedWrites, before: SavedWrites, after: SavedWrites, topics: Collection[str]) -> SavedWrites:
        """Return `base` with the writes that `after` has for some topics."""
        return SavedWrites(
            _take_topics(base.latest, after.latest, topics),
            _take_topics(base.troubled, after.troubled, topics),
            _take_topics(base.overtakings, after.overtakings, topics),
        )

    def close(self) -> None:
        """Release the writes."""
        self.restore(SavedWrites(), None)


def _take_topics[E: Write | Overtaking](old: Iterable[E], new: Iterable[E], topics: Collection[str]) -> tuple[E, ...]:
    kept = (each for each in old if each.partition.topic not in topics)
    return (*kept, *(each for each in new if each.partition.topic in topics))
