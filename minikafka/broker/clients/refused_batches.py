"""Compares a producer's next batches with one that was refused, to notice if they overtake it.

Sequence numbers decide that if both batches have them. Otherwise the content does, because librdkafka regroups the
records of a retry, and other clients give them new timestamps. Many producers share a client id, so another connection
counts as the same producer only once the refused records arrive on it.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.events import BatchOvertaken
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.log.producer_state import BATCHES_KEPT
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records
lazy from minikafka.broker.clients.write import Write
lazy from minikafka.core.log.partition_log import PartitionLog

ATTEMPTS_MAX = 100
"""The failed batches that are kept of one client id and topic. The earliest stay, because the others cannot overtake unseen."""
KEPT_BYTES_MAX = 8 << 20
COMPARED_RECORDS_MAX = 50_000
"""A producer that has given up must not cost more for ever, so its comparison ends after this many records."""
_WATCHED_MS = 300_000
"""The longest default time for which a client retries."""
_ENTRY_BYTES = 1_000
_NEW = ATTEMPTS_MAX
"""The rank of a record that is in no failed batch."""


def content_of(record: DecodedRecord) -> int:
    """Return a hash of what every client keeps in a retry."""
    return hash((record.key, record.value, tuple(record.headers)))


class Overtaking(NamedTuple):
    """A refused batch, and the write that has overtaken it.

    Args:
        content: `content_of` its first record.
        has_left_gap: True if the leader has accepted a higher sequence number.
    """

    event: BatchOvertaken
    write: Write
    content: int
    has_left_gap: bool

    @property
    def partition(self) -> TopicPartition:
        """The partition of both batches."""
        return self.write.partition


@dataclass(eq=False)
class _Attempt:
    """A batch that its producer may send again.

    Attributes:
        write: None if it was not appended.
        is_open: True until it has arrived, or was overtaken.
        passed_by: the first later record on each other connection.
    """

    partition: TopicPartition
    batch: Batch
    error: ErrorCode
    connection: int
    sent_ms: int
    write: Write | None
    is_open: bool
    passed_by: dict[int, tuple[Write, Offset]] = field(default_factory=dict)

    @cached_property
    def records(self) -> list[DecodedRecord]:
        with suppress(KafkaError):
            return decode_records(self.batch)
        return []

    @property
    def may_change_partition(self) -> bool:
        """kafkajs chooses the partition of a record without a key again in each retry, even with idempotence."""
        return any(each.key is None for each in self.records[:1])

    def is_over(self, log: PartitionLog, later: Batch) -> bool:
        """Return True if the leader's log has it, or a new epoch has aborted its transaction."""
        if self.write is not None and log.epochs.epoch_of(self.write.start) == self.write.epoch:
            return True
        return (
            self.batch.is_transactional
            and self.batch.producer_id == later.producer_id
            and not self.has_sequence_of(later)
        )

    def may_have_lost_sequence_to(self, batch: Batch) -> bool:
        """kafkajs takes a sequence number back after an error, and gives it to whichever batch it sends next."""
        return batch.base_sequence == self.batch.base_sequence and batch.crc != self.batch.crc

    def has_sequence_of(self, batch: Batch) -> bool:
        own = self.batch
        return own.producer_id >= 0 and (own.producer_id, own.producer_epoch) == (
            batch.producer_id,
            batch.producer_epoch,
        )


@dataclass
class _Producer:
    """The failed batches of one client id and topic, in the order in which they were sent.

    Attributes:
        ranks: for the content of each of their records, the index of the first attempt that has it.
    """

    attempts: list[_Attempt] = field(default_factory=list)
    ranks: dict[int, int] | None = None
    records_left: int = COMPARED_RECORDS_MAX
    failed_ms: int = 0
    size: int = 0

    def rank_records(self) -> dict[int, int]:
        if self.ranks is None:
            self.ranks = {}
            for rank, attempt in enumerate(self.attempts):
                # A regrouped retry that fails again stands only for the records that are new in it.
                attempt.records = [
                    each for each in attempt.records if self.ranks.setdefault(content_of(each), rank) == rank
                ]
                attempt.is_open &= bool(attempt.records)
        return self.ranks


class Refusals:
    """The failed batches of the last minutes."""

    def __init__(self) -> None:
        self._producers: dict[tuple[str, str | None], _Producer] = {}
        self._size = 0
        self._failed_ms = 0

    def is_over(self, now_ms: int) -> bool:
        """Return True if nothing is left to compare."""
        return not self._producers or now_ms - self._failed_ms > _WATCHED_MS

    def on_refused(
        self,
        partition: TopicPartition,
        batch: Batch,
        code: ErrorCode,
        client_id: str | None,
        connection: int,
        sent_ms: int,
    ) -> None:
        """Keep a batch that was not appended."""
        self._add(client_id, _Attempt(partition, batch, code, connection, sent_ms, None, is_open=True))

    def on_unacknowledged(self, write: Write, batch: Batch) -> None:
        """Keep a batch that was appended. Its retry overtakes nothing, and it counts as refused if the log loses it."""
        code = ErrorCode(write.error_code)
        attempt = _Attempt(write.partition, batch, code, write.connection, write.sent_ms, write, code in RETRIABLE)
        self._add(write.client_id, attempt)

    def _add(self, client_id: str | None, attempt: _Attempt) -> None:
        key = attempt.partition.topic, client_id
        if key in self._producers and attempt.sent_ms - self._producers[key].failed_ms > _WATCHED_MS:
            self._drop(key)
        producer = self._producers.setdefault(key, _Producer())
        self._failed_ms = producer.failed_ms = max(self._failed_ms, attempt.sent_ms)
        size = attempt.batch.size + _ENTRY_BYTES
        is_known = any(
            (each.partition, each.batch.crc) == (attempt.partition, attempt.batch.crc) for each in producer.attempts
        )
        if is_known or len(producer.attempts) >= ATTEMPTS_MAX or producer.size + size > KEPT_BYTES_MAX // 2:
            return
        attempt.batch = Batch(bytes(attempt.batch.view))  # a view would keep its whole request
        producer.attempts = sorted([*producer.attempts, attempt], key=lambda each: each.sent_ms)
        producer.ranks, producer.records_left = None, COMPARED_RECORDS_MAX
        producer.size += size
        self._size += size
        while self._size > KEPT_BYTES_MAX:
            self._drop(next(iter(self._producers)))

    def _drop(self, key: tuple[str, str | None]) -> None:
        self._size -= self._producers.pop(key).size

    def on_stored(self, log: PartitionLog, batch: Batch, write: Write) -> list[Overtaking]:
        """Return the refused batches that a stored one shows to be overtaken."""
        key = write.partition.topic, write.client_id
        producer = self._producers.get(key)
        if producer is None:
            return []
        found: list[Overtaking] = []
        by_content: list[int] = []
        for rank, attempt in enumerate(producer.attempts):
            if attempt.partition != write.partition:
                if attempt.is_open and attempt.may_change_partition:
                    by_content.append(rank)
            elif not attempt.is_open or attempt.is_over(log, batch):
                attempt.is_open = False
            elif attempt.has_sequence_of(batch) and not attempt.may_have_lost_sequence_to(batch):
                found += _compare_sequences(attempt, log, batch, write)
            elif not attempt.batch.is_transactional or attempt.has_sequence_of(batch):
                by_content.append(rank)
        if by_content:
            found += _compare_content(producer, by_content, batch, write)
        producer.records_left -= batch.record_count + len(producer.attempts) if by_content else len(producer.attempts)
        if producer.records_left < 0 or not any(each.is_open or each.write for each in producer.attempts):
            self._drop(key)
        return found


def _compare_sequences(attempt: _Attempt, log: PartitionLog, batch: Batch, write: Write) -> list[Overtaking]:
    refused = attempt.batch.base_sequence
    if batch.base_sequence < refused:
        return []
    attempt.is_open = False
    # A leader leaves a gap only before the first batch that it gets from a producer.
    stored = log.producers.entries[batch.producer_id].batches
    # The leader keeps only the latest batches, and a former leader can refuse a request long after its retry was stored.
    has_left_gap = len(stored) < BATCHES_KEPT and refused < stored[0][0]
    return [_overtaking(attempt, write, write.start, has_left_gap=True)] if has_left_gap and attempt.records else []


def _compare_content(producer: _Producer, open_ranks: list[int], batch: Batch, write: Write) -> list[Overtaking]:
    ranks = producer.rank_records()
    try:
        records = decode_records(batch)
    except KafkaError:
        return []
    stored = [(ranks.get(content_of(each), _NEW), each) for each in records]
    found = []
    for rank in open_ranks:
        attempt = producer.attempts[rank]
        if not attempt.is_open:
            continue
        is_same_producer = write.connection == attempt.connection or 0 <= batch.producer_id == attempt.batch.producer_id
        # An earlier batch that no broker has seen may come first, too. Its records are older.
        later_ms = attempt.records[0].timestamp_ms + (not is_same_producer)
        has_arrived = False
        for other, record in stored:
            if has_arrived := other == rank:
                break
            if (
                other > rank
                and (other < _NEW or record.timestamp_ms >= later_ms)
                and attempt.partition == write.partition
            ):
                attempt.passed_by.setdefault(write.connection, (write, record.offset))
        passed = attempt.passed_by.get(write.connection)
        if passed is not None and (has_arrived or is_same_producer):
            found.append(_overtaking(attempt, *passed))
        attempt.is_open = not has_arrived and (passed is None or not is_same_producer)
    return found


def _overtaking(attempt: _Attempt, write: Write, offset: Offset, *, has_left_gap: bool = False) -> Overtaking:
    event = BatchOvertaken(
        reason="overtaken",
        broker=write.broker,
        topic=write.partition.topic,
        partition=write.partition.partition,
        client_id=write.client_id,
        count=len(attempt.records),
        error=attempt.error.name,
        offset=offset,
    )
    return Overtaking(event, write, content_of(attempt.records[0]), has_left_gap)
