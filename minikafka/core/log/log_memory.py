"""Bounds the memory that the records of one broker take.

The files have all records. The newest ones also stay in memory, because followers and most
consumers read them. Records leave memory in the order in which they were appended, so a consumer
that reads old records does not displace the new ones. Kafka leaves this to the page cache.
"""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import Batch

BATCH_BYTES = 400
"""The memory that a batch takes in addition to its bytes."""


UNREAD_BYTES_MAX = 32 << 20
"""After so many bytes, a log gets another recovery point. That costs some flushes."""


class DamagedRecords(KafkaError):
    """A batch in a file is not what was written.

    Args:
        name: the name of the file.
        position: where the batch begins.
        problem: replaces the position in the message.
    """

    def __init__(self, name: str, position: int, problem: str = "") -> None:
        problem = problem or f"is damaged at byte {position}"
        super().__init__(ErrorCode.CORRUPT_MESSAGE, f"{name} {problem}")
        self.name = name
        self.position = position


class CachingSegment(Protocol):
    """A segment with batches in memory."""

    @property
    def batches(self) -> Sequence[Batch]:
        """The batches in memory, oldest first."""
        ...

    def evict_oldest_batches(self, count: int) -> None:
        """Drop the `count` oldest batches from memory."""
        ...


class LogMemory:
    """Counts the records in memory, and drops the oldest ones when there are too many.

    Args:
        max_bytes: limit for all logs of the broker together. A single batch may exceed it.
        index_interval_bytes: distance of the entries in the indexes of a segment.
        unread_bytes_max: how much of a log a start may have to read after a crash.

    Attributes:
        used_bytes: the memory that the records take now.
        on_damage: called before a reader gets the error; it must not change the log.
    """

    __slots__ = ("_appended", "index_interval_bytes", "max_bytes", "on_damage", "unread_bytes_max", "used_bytes")

    def __init__(
        self, max_bytes: int, index_interval_bytes: int = 4096, unread_bytes_max: int = UNREAD_BYTES_MAX
    ) -> None:
        self.max_bytes = max_bytes
        self.unread_bytes_max = unread_bytes_max
        self.index_interval_bytes = index_interval_bytes
        self.used_bytes = 0
        self.on_damage: Callable[[DamagedRecords], None] = lambda damage: None
        # The segment of each batch in memory, in the order of the appends. After a truncation, it
        # has more entries than batches; another batch of the segment is then dropped early.
        self._appended: deque[CachingSegment] = deque()

    def reserve_for_batch(self, segment: CachingSegment, size: int) -> None:
        """Count a batch that is appended to `segment`; drop older ones first if there is no room."""
        if self.used_bytes > self.max_bytes:
            self._evict_oldest_batches()
        self.used_bytes += size + BATCH_BYTES
        self._appended.append(segment)

    def subtract_freed_batches(self, count: int, size: int) -> None:
        """Subtract `count` batches of `size` bytes together, which have left memory."""
        self.used_bytes -= size + count * BATCH_BYTES

    def _evict_oldest_batches(self) -> None:
        """Drop batches until an eighth of the memory is free."""
        left = self.used_bytes - self.max_bytes * 7 // 8
        dropped: dict[CachingSegment, int] = {}
        while left > 0 and self._appended:
            segment = self._appended.popleft()
            count = dropped.get(segment, 0)
            if count < len(segment.batches):
                dropped[segment] = count + 1
                left -= segment.batches[count].size + BATCH_BYTES
        for segment, count in dropped.items():
            segment.evict_oldest_batches(count)
