"""Finds the first matching records in the leaders' logs and among the lost ones, and counts the others.

The brokers run between the steps, so each step looks up its log again. The search ends where each log ended when it began.
"""

from __future__ import annotations

from bisect import insort
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.losses.lost_records import describe_unknown
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.event_reasons import describe_retention_cause
from minikafka.core.base.events import RetentionApplied
from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId, TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.base.steps import Steps
from minikafka.core.base.words import format_count, format_offsets
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.records.batch import Batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records_in_chunks, decompressed_body
lazy from minikafka.cluster.brokers import Brokers
lazy from minikafka.cluster.duplicates.write_index import WriteIndex
lazy from minikafka.cluster.losses.lost_batches import Loss, LostBatch
lazy from minikafka.cluster.tracing.schemas import Schemas
lazy from minikafka.cluster.tracing.wanted import Wanted

MATCHES_MAX = 20
_READ_BYTES = 64 << 10
_RECORDS_AT_ONCE = 200
"""A step reads so many bytes or decodes so many records, which takes a few milliseconds at most."""

_NO_RECORD = DecodedRecord(0, 0, None, None)


class Match(NamedTuple):
    """A matching record.

    Args:
        order: its time and its rank among the writes of its topic.
        producer_id: None outside a transaction.
        decoded: the JSON of its key and its value; empty without a schema.
        loss: the loss and the batch in it, if the record is lost.
        is_partial: True if the text is only a part of a word. Such a match gives way to the others.
    """

    order: tuple[int, int]
    partition: TopicPartition
    topic_id: TopicId
    epoch: LeaderEpoch
    record: DecodedRecord
    producer_id: int | None
    decoded: tuple[str, str] = ("", "")
    loss: tuple[Loss, LostBatch] | None = None
    is_partial: bool = False

    @property
    def place(self) -> tuple[TopicPartition, LeaderEpoch, Offset]:
        """Identifies the record."""
        return self.partition, self.epoch, self.record.offset


@dataclass
class Progress:
    """The offsets that a search has read, and all that it is going to read."""

    searched: int = 0
    total: int = 0


@dataclass
class Search:
    """One search.

    Attributes:
        matches: the first ones, in the order of time.
        count: the number of all matches.
        records: the number of records that it has searched.
        gaps: what it could not search, in words.
        writes: by topic, the history of its writes when the search reached it.
    """

    brokers: Brokers
    wanted: Wanted
    schemas: Schemas | None
    progress: Progress
    matches: list[Match] = field(default_factory=list)
    count: int = 0
    records: int = 0
    gaps: list[str] = field(default_factory=list)
    writes: dict[str, WriteIndex] = field(default_factory=dict)
    _deletions: list[str] = field(default_factory=list)
    _hidden: set[tuple[TopicPartition, LeaderEpoch, Offset]] = field(default_factory=set)

    def run(self, topics: Sequence[str]) -> Steps[None]:
        """Search some topics."""
        view = self.brokers.view
        image = view.image()
        spans: dict[str, dict[int, range]] = {topic: {} for topic in topics}
        for topic in topics:
            for number in view.partitions(topic):
                if (log := view.leader_log(topic, number)) is not None:
                    spans[topic][number] = range(log.log_start_offset, log.log_end_offset)
                    self.progress.total += log.log_end_offset - log.log_start_offset
                elif not view.leader_awaits_replica(topic, number):
                    self.gaps.append(f"{topic}-{number}, which has no running leader")
        for topic, own in spans.items():
            topic_id = image.topics[topic].topic_id
            try:
                yield from self._search_lost(topic, topic_id)
                for number, offsets in own.items():
                    yield from self._search_log(TopicPartition(topic, number), topic_id, offsets)
            except KafkaError as error:
                self.gaps.append(f"the rest of {topic}: {error.message}")
        self.gaps += self._deletions
        self.matches.sort(key=attrgetter("order", "place"))

    def _search_lost(self, topic: str, topic_id: TopicId) -> Steps[None]:
        report = self.brokers.losses.report(topic)
        if report.unknown:
            self.gaps.append(f"the lost records of {topic}, because {describe_unknown(report.unknown)}")
        for loss in report.losses:
            if loss.not_kept:
                count = format_count(loss.not_kept, "lost record")
                self.gaps.append(f"{count} of {loss.partition}, whose content the cluster has not kept")
            for lost in list(loss.batches):
                if lost.batch is not None:
                    if lost.is_hidden:  # the log has it, too
                        self._hidden.add((loss.partition, lost.epoch, lost.batch.base_offset))
                    like = Match((0, -1), loss.partition, topic_id, lost.epoch, _NO_RECORD, None, loss=(loss, lost))
                    yield from self._search_batch(lost.batch, range(lost.start, lost.end), like)
                    yield

    def _search_log(self, partition: TopicPartition, topic_id: TopicId, offsets: range) -> Steps[None]:
        if (log := self._log_of(partition, topic_id)) is not None:
            self._note_deletions(log)
        holes = NumberRanges(range(each.start, each.end) for each in (() if log is None else log.holes))
        self.gaps += [f"{partition} ({format_offsets(each.start, each.stop)}), which is damaged" for each in holes]
        like = Match((0, -1), partition, topic_id, 0, _NO_RECORD, None)
        done = self.progress.searched
        for part in holes.gaps_within(offsets.start, offsets.stop):
            offset = part.start
            while offset < part.stop:
                if (log := self._log_of(partition, topic_id)) is None:
                    self.gaps.append(f"{partition} from offset {offset}, which has lost its leader during the search")
                    return
                if offset < log.log_start_offset:
                    where = format_offsets(offset, log.log_start_offset)
                    self.gaps.append(f"{partition} ({where}), which was deleted during the search")
                    offset = log.log_start_offset
                end = min(part.stop, log.log_end_offset)
                batches = log.read(offset, _READ_BYTES, end, at_least_one=True).batches if offset < end else []
                for batch in batches:
                    if not batch.is_control and (partition, batch.leader_epoch, batch.base_offset) not in self._hidden:
                        like = (yield from self._search_batch(batch, range(offset, end), like)) or like
                offset = batches[-1].next_offset if batches else part.stop
                self.progress.searched = done + offset - offsets.start
                yield

    def _log_of(self, partition: TopicPartition, topic_id: TopicId) -> PartitionLog | None:
        log = self.brokers.view.leader_log(*partition)
        return log if log is not None and log.topic_id == topic_id else None

    def _note_deletions(self, log: PartitionLog) -> None:
        partition, start = log.partition, log.log_start_offset
        if start:
            self._deletions.append(f"{partition} ({format_offsets(0, start)}), {self._why_deleted(partition, start)}")
        note = f"the records that compaction may have removed from {partition.topic}"
        if "compact" in log.config.cleanup_policy and log.log_end_offset and note not in self._deletions[-2:]:
            self._deletions.append(note)

    def _why_deleted(self, partition: TopicPartition, start: Offset) -> str:
        event = self._retentions.get(partition)
        if event is not None and event.end_offset == start:
            cause = describe_retention_cause(event.reason, event.limit)
            return f"which is deleted; retention deleted {format_offsets(event.start_offset, start)}, because {cause}"
        return "which is no longer in the log"

    @cached_property
    def _retentions(self) -> dict[tuple[str | None, int | None], RetentionApplied]:
        events = self.brokers.events.events
        return {(each.topic, each.partition): each for each in events if isinstance(each, RetentionApplied)}

    def _search_batch(self, batch: Batch, offsets: range, former: Match) -> Steps[Match | None]:
        """Return the last match. `former` is the one before in the same log, and has the fields that they share."""
        self.records += min(batch.record_count, offsets.stop - offsets.start)
        if self.schemas is None and not self.wanted.may_be_in(bytes(decompressed_body(batch))):
            return None
        last, matches = None, self.wanted.matches
        for step, records in enumerate(decode_records_in_chunks(batch, _RECORDS_AT_ONCE)):
            if step:
                yield
            texts = [("", "")] * len(records) if self.schemas is None else self.schemas.decode(records)
            for record, decoded in zip(records, texts, strict=True):
                if matches(record, decoded[0] + decoded[1]) and record.offset in offsets:
                    self.count += 1
                    last = self._offer(batch, record, decoded, last or former)
        return last

    def _offer(self, batch: Batch, record: DecodedRecord, decoded: tuple[str, str], former: Match) -> Match:
        """Keep a match if it is among the first. Return it, or else `former`, which is no later."""
        worst = self.matches[-1] if len(self.matches) == MATCHES_MAX else None
        if worst is not None and not worst.is_partial and worst.order <= former.order:
            return former
        is_partial = self.wanted.is_only_in_longer_word(record, decoded[0] + decoded[1])
        if worst is not None and (worst.is_partial, worst.order) <= (is_partial, former.order):
            return former
        match = self._describe(batch, record, former._replace(decoded=decoded, is_partial=is_partial))
        insort(self.matches, match, key=attrgetter("is_partial", "order"))
        del self.matches[MATCHES_MAX:]
        return match

    def match_of(self, log: PartitionLog, batch: Batch, record: DecodedRecord) -> Match:
        """Return a record of a log as the search would find it."""
        return self._describe(batch, record, Match((0, -1), log.partition, log.topic_id, 0, record, None))

    def _describe(self, batch: Batch, record: DecodedRecord, former: Match) -> Match:
        topic, number = former.partition
        if topic not in self.writes:
            self.writes[topic] = index_writes(self.brokers, topic)
        writes = self.writes[topic]
        epoch = batch.leader_epoch if former.loss is None else former.epoch
        attempts = writes.attempts(former.topic_id, number, epoch, record.offset)
        order = (attempts[0].stored_ms, writes.rank_of(attempts[0])) if attempts else (record.timestamp_ms, -1)
        return former._replace(
            order=max(order, former.order),  # within a log, the offsets decide
            epoch=epoch,
            record=record,
            producer_id=batch.producer_id if batch.is_transactional else None,
        )
