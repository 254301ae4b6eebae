"""Gives each record exactly one state for its producer, and one for each group. Pure.

For a producer:

- `kept`: acknowledged, and in the log, or read from it before retention deleted it
- `lost`: acknowledged, and missing from the settled log
- `failed`: sent without an acknowledgement, and not in the log
- `failed_but_stored`: sent without an acknowledgement, but in the log
- `unsent`: never given to the client, which was down or had no room
- `unknown`: missing, but the log did not settle, or retention deleted a part of it unread

For a group:

- `processed`: at least once
- `skipped`: stored, never processed, and behind the offset at which a new member would begin
- `pending`: stored, never processed, and at or after that offset
- `absent`: neither stored nor processed
- `unknown`: not processed, and unknown for its producer, or the group's offset is unknown
"""

from collections.abc import Iterator

from minikafka.bench.clients.events import OTHERS
from minikafka.bench.clients.schedule import SendSchedule
from minikafka.bench.experiment import ConsumerPlan, Experiment
from minikafka.bench.run.ledger import Ledger, StreamKey
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges

type RecordNumbersByState = dict[str, NumberRanges]
"""The numbers of one stream's records, by their state."""


class RecordStates:
    """The states of all records of a run that has ended.

    Attributes:
        writes: the producer states for the streams of the file's own producers.
        reads: for each group, the consumer states for the streams of its topics.
    """

    def __init__(self, experiment: Experiment, ledger: Ledger, end_s: float) -> None:
        self._experiment = experiment
        self._ledger = ledger
        schedules = [SendSchedule(plan) for plan in experiment.producers]
        self.writes = {key: self._classify_writes(key, schedules[key[0]], end_s) for key in ledger.streams}
        self.reads: dict[str, dict[StreamKey, RecordNumbersByState]] = {name: {} for name in ledger.groups}
        for plan in experiment.consumers:
            if not plan.command:
                self.reads[plan.group] |= dict(self._classify_reads(plan))

    def _classify_writes(self, key: StreamKey, schedule: SendSchedule, end_s: float) -> RecordNumbersByState:
        producer, topic_partition = key
        stream = self._ledger.streams[key]
        log = self._ledger.stored[topic_partition]
        acked = stream.acked
        stored = log.numbers[producer]
        sent = acked | stored
        for part in self._ledger.sent[producer]:
            first, end = (
                schedule.count_earlier_records_in_partition(topic_partition.partition, at)
                for at in (part.start, part.stop)
            )
            sent |= NumberRanges([range(first, end)])
        planned = max(
            sent.end,
            schedule.count_earlier_records_in_partition(topic_partition.partition, schedule.count_records_due(end_s)),
        )
        unsent = NumberRanges([range(planned)]) - sent
        logs = [log]
        if stream.siblings and stream is not stream.siblings[0]:
            sent, unsent = acked | stored, NumberRanges()
        elif stream.siblings:  # the first partition stands in for the records whose partition is unknown
            others = [other for other in self._ledger.streams if other[0] == producer and other != key]
            logs += [self._ledger.stored[other[1]] for other in others]
            for other in others:
                elsewhere = self._ledger.streams[other].acked | self._ledger.stored[other[1]].numbers[producer]
                sent, unsent = (sent - elsewhere) | acked | stored, unsent - elsewhere
        unknown = sent - stored if any(each.doubt or each.unread for each in logs) else NumberRanges()
        if log.doubt is None and unknown:  # a record is lost if its own offset was read
            unknown -= NumberRanges(
                range(run.first, run.first + run.count)
                for run in stream.samples
                if run.offset >= 0 and not any(log.unread.ranges_within(run.offset, run.offset + run.count))
            )
        return {
            "kept": acked & stored,
            "lost": acked - stored - unknown,
            "failed": sent - acked - stored - unknown,
            "failed_but_stored": stored - acked,
            "unsent": unsent,
            "unknown": unknown,
        }

    def _classify_reads(self, plan: ConsumerPlan) -> Iterator[tuple[StreamKey, RecordNumbersByState]]:
        account = self._ledger.groups[plan.group]
        topic = self._experiment.topics[plan.topic]
        for partition in range(topic.partitions):
            topic_partition = TopicPartition(plan.topic, partition)
            log = self._ledger.stored[topic_partition]
            ahead = account.ahead.get(topic_partition)
            for producer in range(OTHERS, len(self._experiment.producers)):
                key = (producer, topic_partition)
                processed = account.numbers[key]
                stored = log.numbers[producer]
                if key in self.writes:
                    everything = NumberRanges(p for numbers in self.writes[key].values() for p in numbers)
                    unknown = self.writes[key]["unknown"] - processed
                elif producer == OTHERS:  # the first offsets are those of the topic's `records`
                    filled = range(len(range(partition, topic.records, topic.partitions)))
                    everything = NumberRanges([filled])
                    unknown = everything - stored - processed
                    unknown = unknown if log.doubt or log.unread else NumberRanges()
                else:
                    everything = unknown = NumberRanges()
                rest = stored - processed
                if ahead is None:
                    unknown = unknown | rest
                    rest = NumberRanges()
                pending = rest & (ahead or {}).get(producer, NumberRanges())
                states = {
                    "processed": processed,
                    "skipped": rest - pending,
                    "pending": pending,
                    "absent": everything - processed - stored - unknown,
                    "unknown": unknown,
                }
                if any(states.values()):
                    yield key, states

    def count_dirty_reads(self, group: str) -> int:
        """Return how many processed records are known to be missing from the log."""
        count = 0
        for key, states in self.reads[group].items():
            log = self._ledger.stored[key[1]]
            if key in self.writes:
                missing = self.writes[key]["lost"] | self.writes[key]["failed"]
                count += len(states["processed"] & missing)
            elif not (log.doubt or log.unread):
                count += len(states["processed"] - log.numbers[key[0]])
        return count

    def count_missing_duplicate_unknown_outputs(self, plan: ConsumerPlan) -> tuple[int, int, int]:
        """Return how many results of `writes_to` are missing, duplicated and unknown."""
        missing = duplicated = unknown = 0
        for (producer, topic_partition), states in self.reads[plan.group].items():
            if topic_partition.topic == plan.topic:
                log = self._ledger.stored[TopicPartition(str(plan.writes_to), topic_partition.partition)]
                ahead = self._ledger.groups[plan.group].ahead.get(topic_partition)
                stored = self._ledger.stored[topic_partition].numbers[producer]
                done = (states["processed"] | states["skipped"]) & stored
                done -= (ahead or {}).get(producer, NumberRanges())
                count = len(done - log.numbers[producer])
                is_sure = ahead is not None and not (log.doubt or log.unread)
                if is_sure:
                    missing += count
                else:
                    unknown += count
                duplicated += log.duplicated[producer]
        return missing, duplicated, unknown
