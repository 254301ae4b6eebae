"""The results of transactions according to their producers, and whether the logs agree.

The logs have all records of a transaction or none. They have the records if the producer got a
successful response to the commit, and do not have them if no commit was requested. Otherwise
both outcomes are correct. docs/maintainers/invariants.md has the rules.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.sim.rules.subjects import Problem


@dataclass
class Attempt:
    """One transaction.

    Attributes:
        name: name of the application and number of the transaction; unique.
        sent: values with the partitions that they were sent to; each value is unique.
        asked: a commit was requested.
        confirmed: the producer got a successful response to the commit.
    """

    name: str
    sent: dict[bytes, TopicPartition] = field(default_factory=dict)
    asked: bool = False
    confirmed: bool = False


class TransactionLedger:
    """All transactions of a run.

    Attributes:
        attempts: the transaction of each record, by the record's value.
    """

    def __init__(self) -> None:
        self.attempts: dict[bytes, Attempt] = {}
        self._seen: dict[tuple[TopicPartition, Offset], bytes] = {}

    def record_send(self, attempt: Attempt, value: bytes, partition: TopicPartition) -> None:
        """Store a record before it is sent."""
        attempt.sent[value] = partition
        self.attempts[value] = attempt

    def record_read_and_find_violation(
        self, partition: TopicPartition, records: Iterable[tuple[Offset, bytes]]
    ) -> Problem | None:
        """Store records that a read_committed consumer got; return a problem, or None."""
        for offset, value in records:
            attempt = self.attempts.get(value)
            if attempt is None:
                return Problem(f"{partition}, {offset}: {value!r} was never sent", partition, offset)
            if not attempt.asked:
                text = f"{value!r} was read, but {attempt.name} did not commit"
                return Problem(f"{partition}, {offset}: {text}", partition, offset)
            known = self._seen.setdefault((partition, offset), value)
            if known != value:
                text = f"{value!r} was read after {known!r} at the same offset"
                return Problem(f"{partition}, {offset}: {text}", partition, offset)
        return None

    def find_violation_in_final_logs(self, logs: Iterable[PartitionLog]) -> str | Problem | None:
        """Check the records committed at the end, in all logs; return a problem, or None."""
        committed: dict[bytes, list[tuple[TopicPartition, Offset]]] = {}
        for log in logs:
            for offset, value in committed_values(log):
                committed.setdefault(value, []).append((log.partition, offset))
        for value, positions in committed.items():
            attempt = self.attempts.get(value)
            if attempt is None or len(positions) > 1 or positions[0][0] != attempt.sent[value]:
                text = f"{value!r} is committed at several places: {positions}"
                return Problem(text, *positions[-1])
            if not attempt.asked:
                text = f"{value!r} is committed, but {attempt.name} was not"
                return Problem(text, *positions[0])
        for attempt in {attempt.name: attempt for attempt in self.attempts.values()}.values():
            present = [value for value in attempt.sent if value in committed]
            missing = [value for value in attempt.sent if value not in committed]
            if missing and (present or attempt.confirmed):
                state = "is committed" if attempt.confirmed else "is incomplete"
                return f"{attempt.name} {state}, but {present} are there and {missing} are missing"
        for (partition, offset), value in self._seen.items():
            if (partition, offset) not in committed.get(value, ()):
                text = f"{partition}, {offset}: {value!r} was read and is no longer there"
                return Problem(text, partition, offset)
        return None


def committed_values(log: PartitionLog) -> Iterator[tuple[Offset, bytes]]:
    """Yield offsets and values of a log that belong to no transaction or to a committed one."""
    pending: dict[int, list[Batch]] = {}
    for batch in log.batches():
        if batch.next_offset > log.high_watermark:
            return
        if batch.is_control:
            marker = decode_marker(batch)
            ended = pending.pop(batch.producer_id, [])
            if marker is not None and marker.committed:
                for data_batch in ended:
                    yield from _offsets_and_values(data_batch)
        elif batch.is_transactional:
            pending.setdefault(batch.producer_id, []).append(batch)
        else:
            yield from _offsets_and_values(batch)


def _offsets_and_values(batch: Batch) -> Iterator[tuple[Offset, bytes]]:
    for record in decode_records(batch):
        yield record.offset, bytes(record.value or b"")
