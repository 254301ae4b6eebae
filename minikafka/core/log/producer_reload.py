"""Makes a log forget the producer batches that Kafka forgets when it loads a producer snapshot.

Kafka's snapshot has only the last batch of each producer. A broker writes one when a segment
begins, after a truncation, and at the log end when it starts. It loads the latest snapshot at
every start and after every truncation, and then replays the batches that follow.

So a restarted replica recognizes the retry of only one batch instead of five. It refuses the
earlier retries with OUT_OF_ORDER_SEQUENCE_NUMBER, although it has their records. Loading also
skips the producers that have expired, by the timestamps of their batches. And a transaction that
ended before the snapshot counts as stable, even if its marker is not committed.

The files of this broker have all five batches (`recovery_point.py`), and a log in memory has no
snapshots. So this module tracks the offsets at which Kafka would have one. Counterparts:
UnifiedLog.rebuildProducerState, ProducerStateManager.truncateAndReload.
"""

from collections import deque
from collections.abc import Callable

from minikafka.core.base.ids import Offset
from minikafka.core.log.opening import batches_from
from minikafka.core.log.producer_state import ProducerStates
from minikafka.core.log.segments import Segments

_SNAPSHOTS_MAX = 100


class ProducerReloads:
    """The offsets of Kafka's producer snapshots for one log, apart from those at new segments.

    Args:
        expiry_timestamp_ms: returns the latest timestamp at which a producer counts as expired now.
    """

    __slots__ = ("_expiry_timestamp_ms", "_offsets")

    def __init__(self, expiry_timestamp_ms: Callable[[], int]) -> None:
        self._expiry_timestamp_ms = expiry_timestamp_ms
        self._offsets: deque[Offset] = deque(maxlen=_SNAPSHOTS_MAX)  # rising

    def reload_at_start(self, producers: ProducerStates, log_start_offset: Offset, log_end_offset: Offset) -> None:
        """Reduce the state of a log that has just been opened to that of a snapshot at its end."""
        self._offsets.append(log_end_offset)
        producers.reduce_to_snapshot(log_end_offset, log_start_offset)
        producers.remove_expired_in_snapshot(self._expiry_timestamp_ms())

    def reload_after_truncation(self, producers: ProducerStates, segments: Segments, log_start_offset: Offset) -> None:
        """Give all producers the batches that they have after the last remaining snapshot is loaded."""
        end = segments.active.next_offset
        while self._offsets and self._offsets[-1] > end:
            self._offsets.pop()
        snapshot_offset = max([segments.active.base_offset, *self._offsets])
        reload_producers(producers, segments, snapshot_offset, log_start_offset)
        producers.remove_expired_in_snapshot(self._expiry_timestamp_ms())
        self._offsets.append(end)

    def clear(self) -> None:
        """Forget all snapshots, because the log restarts empty."""
        self._offsets.clear()


def reload_producers(
    producers: ProducerStates, segments: Segments, snapshot_offset: Offset, log_start_offset: Offset
) -> None:
    """Give each producer its last batch before a snapshot, and its batches after the snapshot."""
    if producers.entries:
        # An earlier reload may have used a later snapshot, and dropped batches that count again.
        point = segments.recovery_point_before(snapshot_offset)
        replayed = ProducerStates() if point is None else point.producers
        for batch in batches_from(segments, log_start_offset if point is None else point.offset):
            if batch.producer_id >= 0:
                replayed.apply_batch(batch)
        producers.add_batches_of(replayed)
    producers.reduce_to_snapshot(snapshot_offset, log_start_offset)
