"""Accounts for the records in a leader's log that a read_committed consumer does not get."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import override

from minikafka.cluster.views.committed_logs import CommittedLogs
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.cluster.waits.log_progress import CHECK_BYTES_MAX
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.base.words import format_list
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch

_READ_BYTES = 1 << 20
_NAMED_MAX = 3
_ABORTED = "aborted"
_OPEN = "in an open transaction"
_HELD = "in a committed transaction whose marker is held up"
_BEHIND = "behind an open transaction"
_BEHIND_HELD = "behind a transaction whose marker is held up"
_UNREPLICATED = "above the high watermark"


@dataclass
class UnreadableRecords:
    """The numbers of such records in one or more partitions.

    Attributes:
        counts: the number of records, by the words that say why they cannot be read.
        transactions: the ids of the open transactions, as far as a coordinator knows them.
        is_exact: False if a log was too large, so that the counts are lower bounds.
        log_start: the records below this offset were deleted.
    """

    counts: Counter[str] = field(default_factory=Counter)
    transactions: set[str] = field(default_factory=set)
    is_exact: bool = True
    log_start: Offset = 0

    @classmethod
    def total(cls, parts: Sequence[UnreadableRecords]) -> UnreadableRecords:
        """Return the sum of several partitions."""
        counts = sum((part.counts for part in parts), Counter[str]())
        transactions = {*part.transactions for part in parts}
        return cls(counts, transactions, all(part.is_exact for part in parts))

    def __bool__(self) -> bool:
        return bool(+self.counts or self.log_start or not self.is_exact)

    @override
    def __str__(self) -> str:
        """Return the text that follows the number of readable records."""
        names = f" ({format_list(sorted(self.transactions)[:_NAMED_MAX])})" if self.transactions else ""
        parts = [
            f"{'' if self.is_exact else 'at least '}{self.counts[why]:,} {why}{names if why == _OPEN else ''}"
            for why in (_ABORTED, _OPEN, _HELD, _BEHIND, _BEHIND_HELD, _UNREPLICATED)
            if self.counts[why]
        ]
        text = f", plus {format_list(parts)}" if parts else ""
        if not parts and not self.is_exact:
            text = ", plus aborted or uncommitted ones that were not counted"
        return f"{text}; offsets below {self.log_start:,} were deleted" if self.log_start else text


class UnreadableCounter:
    """Counts such records for one summary, and reads no more than one check of a wait does."""

    def __init__(self, logs: CommittedLogs) -> None:
        self._logs = logs
        self._of_topics: dict[str, list[CommittedLog | None]] = {}
        self._left_bytes = CHECK_BYTES_MAX

    def __call__(self, topic: str, partition: int) -> UnreadableRecords:
        """Return the numbers for a partition; they are empty if it has no running leader."""
        try:
            if topic not in self._of_topics:
                self._of_topics[topic] = self._logs.of_partitions(topic)
            committed = self._of_topics[topic][partition]
            if committed is None or committed.log is None:
                return UnreadableRecords()
            return self._count(committed, committed.log)
        except KafkaError:
            return UnreadableRecords()  # the summary says that the records are unknown

    def _count(self, committed: CommittedLog, log: PartitionLog) -> UnreadableRecords:
        found = UnreadableRecords(log_start=committed.start)
        for batches in self._read(log, committed.end, log.log_end_offset, found):
            found.counts[_UNREPLICATED] += _count_records(batches)
        open_ids: set[ProducerId] = set()
        for batches in self._read(log, committed.stable_end, committed.end, found):
            live = committed.without_aborted(batches, batches[0].base_offset)
            found.counts[_ABORTED] += _count_records(batches) - _count_records(live)
            for batch in live:
                why = _why_unstable(committed, batch)
                found.counts[why] += _count_records([batch])
                if why == _OPEN:
                    open_ids.add(batch.producer_id)
        found.transactions = self._transactional_ids(open_ids)
        if log.producers.transactions.aborted or committed.outcomes:
            for batches in self._read(log, committed.start, committed.stable_end, found):
                live = committed.without_aborted(batches, batches[0].base_offset)
                found.counts[_ABORTED] += _count_records(batches) - _count_records(live)
        return found

    def _read(
        self, log: PartitionLog, start: Offset, end: Offset, found: UnreadableRecords
    ) -> Iterator[Sequence[Batch]]:
        start = max(start, log.log_start_offset)
        while start < end:
            if self._left_bytes <= 0:
                found.is_exact = False
                return
            batches = log.read(start, _READ_BYTES, end, at_least_one=True).batches
            if not batches:
                return
            self._left_bytes -= sum(batch.size for batch in batches)
            start = batches[-1].next_offset
            yield batches

    def _transactional_ids(self, producer_ids: set[ProducerId]) -> set[str]:
        nodes = self._logs.view.nodes.values() if producer_ids else ()
        return {
            name
            for node in nodes
            for runner in node.broker.transactions.all_runners()
            for name, metadata in runner.coordinator.metadata_by_id.items()
            if metadata.producer_id in producer_ids
        }


def _why_unstable(committed: CommittedLog, batch: Batch) -> str:
    if batch.is_transactional and (outcome := committed.held_outcome(batch.producer_id, batch.base_offset)):
        return _HELD if outcome.committed else _ABORTED
    if committed.is_in_open_transaction(batch):
        return _OPEN
    return _BEHIND_HELD if committed.stable_end in committed.held else _BEHIND


def _count_records(batches: Sequence[Batch]) -> int:
    return sum(batch.record_count for batch in batches if not batch.is_control)
