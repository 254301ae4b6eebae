"""How waits and reports read logs, in a cluster of this process and in any Kafka cluster."""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import Batch


class ReadableRange(NamedTuple):
    """The offsets of a partition that a read_committed consumer can read.

    Args:
        history: a value that changes whenever existing records may have changed.
    """

    start: int
    end: int
    history: object


class LogChunk(NamedTuple):
    """The result of one read. `batches` excludes markers and aborted transactions."""

    batches: Sequence[Batch]
    next_offset: int
    size_bytes: int


class LogSource(Protocol):
    """The logs of a cluster. Each method may raise `KafkaError`."""

    def readable_ranges(self, topic: str) -> Sequence[ReadableRange | None]:
        """Return the range of each partition, or None for one without a running leader."""
        ...

    def describe_deletions(self, topic: str) -> list[str]:
        """Return a few lines about the records of a topic that retention is known to have deleted."""
        ...

    def read(self, partition: TopicPartition, offset: int, max_bytes: int) -> LogChunk:
        """Read at least one batch, from an offset in the range that `readable_ranges` has returned."""
        ...
