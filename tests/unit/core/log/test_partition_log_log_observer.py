"""An observer is notified after each change of a log."""

from collections.abc import Sequence

from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.storage import MemoryStorage, Storage
from minikafka.core.records.batch import Batch
from tests.support.builders import PARTITION, TOPIC_ID, append, batch_of, follower_batch, log_config

Heard = list[tuple[str, int, int, int]]


class Listener:
    """Records each event with the log end offset and high watermark at that time."""

    def __init__(self) -> None:
        self.heard: Heard = []

    def _note(self, what: str, number: int, log: PartitionLog) -> None:
        self.heard.append((what, number, log.log_end_offset, log.high_watermark))

    def on_log_opened(self, log: PartitionLog) -> None:
        self._note("opened", log.config.segment_bytes, log)

    def on_batches_appended(self, log: PartitionLog, batches: Sequence[Batch]) -> None:
        self._note("appended", len(batches), log)

    def on_log_truncated(self, log: PartitionLog, old_end: int) -> None:
        self._note("truncated", old_end, log)

    def on_high_watermark_advanced(self, log: PartitionLog, old: int) -> None:
        self._note("watermark", old, log)

    def on_stray_logs_deleted(self, names: Sequence[str]) -> None:
        self.heard.append(("stray_logs_deleted", len(names), 0, 0))

    def on_log_deleted(self, log: PartitionLog) -> None:
        self._note("deleted", 0, log)

    def take(self) -> Heard:
        """Return the events since the last call."""
        heard, self.heard = self.heard, []
        return heard


def opened(storage: Storage) -> tuple[PartitionLog, Listener]:
    """Return a log and its observer."""
    listener = Listener()
    log = PartitionLog(
        PARTITION, TOPIC_ID, log_config(segment_bytes=1_000), storage, name="orders-0", observer=listener
    )
    return log, listener


def test_observer_is_notified_after_the_log_is_opened() -> None:
    storage = MemoryStorage()
    log, listener = opened(storage)
    assert listener.take() == [("opened", 1_000, 0, 0)]
    append(log, 3)
    _, listener = opened(storage)
    assert listener.take() == [("opened", 1_000, 3, 0)]


def test_observer_is_notified_of_leader_and_follower_appends() -> None:
    log, listener = opened(MemoryStorage())
    listener.take()
    log.append_as_leader(batch_of(1, 2), 0, now_timestamp_ms=0)
    log.append_as_follower([follower_batch(2, 1), follower_batch(3, 1)])
    log.append_as_follower([])
    assert listener.take() == [("appended", 1, 2, 0), ("appended", 2, 4, 0)]


def test_observer_is_notified_only_when_the_high_watermark_advances() -> None:
    log, listener = opened(MemoryStorage())
    append(log, 3)
    listener.take()
    log.advance_high_watermark(2)
    log.advance_high_watermark(1)
    log.advance_high_watermark(3)
    assert listener.take() == [("watermark", 0, 3, 2), ("watermark", 2, 3, 3)]


def test_observer_is_notified_of_every_truncation() -> None:
    log, listener = opened(MemoryStorage())
    for _ in range(3):
        append(log, 2)
    listener.take()
    log.truncate_to(6)
    log.truncate_to(3)
    log.truncate_fully(10)
    log.truncate_to(5)
    assert listener.take() == [
        ("truncated", 6, 6, 0),
        ("truncated", 6, 2, 0),
        ("truncated", 2, 10, 10),
        ("truncated", 10, 5, 5),
    ]
