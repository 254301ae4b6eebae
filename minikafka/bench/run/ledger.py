"""Keeps the account of a run: what was acknowledged, stored and processed. Pure.

It stores ranges of record numbers, so its memory does not grow with the number of records.
"""

import heapq
import math
import re
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from minikafka.bench.clients.events import AckedRun, FailedWork, ProcessedRun
from minikafka.bench.clients.schedule import SendSchedule
from minikafka.bench.experiment import ConsumerPlan, Experiment
from minikafka.bench.results import Stall
from minikafka.bench.run.partition_owners import PartitionOwners, Rewind
from minikafka.bench.run.time_series import LatencyHistogram, TimeSeries, latencies_ms_with_counts
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges

type StreamKey = tuple[int, TopicPartition]
"""The index of a producer, and a partition."""

STALLS_MAX = 20
STALL_S = 0.2
"""The shortest stall that is listed."""
SAMPLES_MAX = 20_000
"""Acknowledgements that all streams together keep for a story."""
_RECENT_MAX = 10_000
_JUMPS_MAX = 10_000
_EXPIRED = re.compile(r"Message timed out|Expiring \d+ record")
"""The errors of librdkafka and kafka-python for a record that was not delivered in time."""


class StallList:
    """The longest stalls after the warm-up.

    Attributes:
        by_partition: the length of the longest one of each partition.
    """

    def __init__(self, group: str | None, warm_up_s: float) -> None:
        self.longest_s = 0.0
        self.by_partition: dict[TopicPartition, float] = {}
        self._group = group
        self._warm_up_s = warm_up_s
        self._heap: list[tuple[float, float, TopicPartition, str, float]] = []

    def add(
        self, partition: TopicPartition, from_s: float, to_s: float, producer: str = "", *, written_s: float = 0.0
    ) -> None:
        """Store a time in which a record was due. A group's partition has had a record for it since `written_s`."""
        from_s = max(from_s, self._warm_up_s)
        length_s = to_s - from_s
        self.longest_s = max(self.longest_s, length_s)
        if length_s >= STALL_S:
            self.by_partition[partition] = max(length_s, self.by_partition.get(partition, 0.0))
            heapq.heappush(self._heap, (length_s, from_s, partition, producer, written_s))
            if len(self._heap) > STALLS_MAX:
                heapq.heappop(self._heap)

    def stalls(self) -> list[Stall]:
        """Return the longest stalls, in no particular order."""
        return [
            Stall(str(partition), round(from_s, 3), round(from_s + length_s, 3), self._group, producer=producer or None)
            for length_s, from_s, partition, producer, _ in self._heap
        ]

    def written_s(self, stall: Stall) -> float:
        """Return the time since when the partition of one of a group's stalls had a record for the group."""
        times = (
            written_s
            for _, from_s, partition, _, written_s in self._heap
            if (str(partition), round(from_s, 3)) == (stall.partition, stall.from_s)
        )
        return next(times)


@dataclass(slots=True)
class LastPauses:
    """How the load ended for one client in one partition. A pause is given by its start and its end.

    Attributes:
        in_load: the last two pauses of at least `STALL_S` that ended during the load.
        progress_s: the last time during the load at which a record was done.
        after_load: the longest pause that ended after the load.
        longest_s: the length of the longest pause that ended during the load.
        unfinished_since_s: the start of a pause that had begun well before the end of the load, and never ended.
    """

    in_load: deque[tuple[float, float]] = field(default_factory=lambda: deque(maxlen=2))
    progress_s: float = -math.inf
    after_load: tuple[float, float] | None = None
    longest_s: float = 0.0
    unfinished_since_s: float | None = None

    def add(self, from_s: float, to_s: float, load_end_s: float) -> None:
        """Note that a record was done, after a wait of any length."""
        if to_s <= load_end_s:
            self.progress_s = to_s
            self.longest_s = max(self.longest_s, to_s - from_s)
            if to_s - from_s >= STALL_S:
                self.in_load.append((from_s, to_s))
        elif self.after_load is None or to_s - from_s > self.after_load[1] - self.after_load[0]:
            self.after_load = from_s, to_s


@dataclass(slots=True)
class RecordStream:
    """The records of one producer in one partition.

    Attributes:
        acked_in_load: the records that were acknowledged before the load ended.
        samples: all acknowledgements, or in a long run an even selection of them.
        siblings: all streams of a producer whose client chooses the partitions. They share its numbers.
        failed_s: the planned time of the first record that has failed since the last acknowledgement.
    """

    planned_s: Callable[[int], float]
    interval_s: float
    producer: str = ""
    acked: NumberRanges = field(default_factory=NumberRanges)
    acked_in_load: int = 0
    acked_s: float = 0.0
    longest_pause_s: float = 0.0
    last_pauses: LastPauses = field(default_factory=LastPauses)
    latency_min_s: float = math.inf
    samples: list[AckedRun] = field(default_factory=list)
    runs: int = 0
    stride: int = 1
    failed_s: float = math.inf
    siblings: list[RecordStream] = field(default_factory=list, repr=False, compare=False)

    @property
    def spacing_s(self) -> float:
        """The mean time between two records with successive numbers."""
        return self.interval_s / max(1, len(self.siblings))

    @property
    def next_number(self) -> int:
        """The number of the first record after those that were acknowledged."""
        return max(stream.acked.end for stream in self.siblings) if self.siblings else self.acked.end


class Duplicate(NamedTuple):
    """A record that is stored twice; `first_offset` is None if it is long before."""

    producer: int
    number: int
    first_offset: int | None
    offset: int


class SkippedRange(NamedTuple):
    """Offsets at which a group has processed no record."""

    first: int
    kills: int = 0
    end: float = math.inf


class StoredRecords:
    """The committed records of one partition's log, which are read in order.

    Attributes:
        numbers: the stored record numbers of each producer.
        copies: for each producer, the numbers that are stored more than once.
        unread: the offsets that retention deleted before they were read.
        epochs: the first offset of each leader epoch, and that epoch.
        start: the log start offset at the end of the run.
        position: the next offset to read.
        epoch_starts: the offset of the first batch of each producer id and producer epoch.
        resent_in_new_epoch: for each producer, the copies whose original has an earlier producer epoch.
        doubt: why a missing record may not be lost, if the log could not be read to a settled end.
    """

    def __init__(self, position: int = 0) -> None:
        self.numbers: dict[int, NumberRanges] = defaultdict(NumberRanges)
        self.copies: dict[int, NumberRanges] = defaultdict(NumberRanges)
        self.duplicated: Counter[int] = Counter()
        self.reordered: Counter[int] = Counter()
        self.unread = NumberRanges()
        self.epochs: list[tuple[int, int]] = []
        self.epoch_starts: dict[tuple[int, int], int] = {}
        self.resent_in_new_epoch: Counter[int] = Counter()
        self._end_of_earlier_epochs: Counter[int] = Counter()
        self.count = self.start = 0
        self.position = position
        self.doubt: str | None = None
        self.second_copy: Duplicate | None = None
        self._recent: deque[tuple[int, int, int, int]] = deque(maxlen=_RECENT_MAX)

    def skip_to_offset(self, position: int) -> None:
        """Go on at the start of the log, because retention has deleted the next records."""
        self.unread.add(self.position, position - self.position)
        self.position = position

    def add(self, records: Iterable[tuple[int, int, int]]) -> None:
        """Count records, given as offset, producer and number."""
        producer = first = count = offset = 0
        starts = set(self.epoch_starts.values())
        for at, of, number in records:
            self.count += 1
            if of == producer and number == first + count and at == offset + count and at not in starts:
                count += 1
                continue
            self._add_consecutive_records(producer, first, count, offset)
            if at in starts:
                self._end_of_earlier_epochs[of] = self.numbers[of].end
            producer = of
            first = number
            count = 1
            offset = at
        self._add_consecutive_records(producer, first, count, offset)

    def offsets_of_records(self, producer: int, numbers: NumberRanges) -> Iterator[range]:
        """Yield the offsets of some records' first copies, unless they were read too long ago."""
        found = NumberRanges()
        for of, first, count, offset in self._recent:
            for part in numbers.ranges_within(first, first + count) if of == producer else ():
                for new in NumberRanges([part]) - found:
                    yield range(offset + new.start - first, offset + new.stop - first)
                found.add(part.start, len(part))

    def _add_consecutive_records(self, producer: int, first: int, count: int, offset: int) -> None:
        if not count:
            return
        numbers = self.numbers[producer]
        behind = max(0, min(count, numbers.end - first))
        for copies in numbers.ranges_within(first, first + count):
            self.copies[producer].add(number := copies.start, len(copies))
            self.resent_in_new_epoch[producer] += len(
                range(number, min(copies.stop, self._end_of_earlier_epochs[producer]))
            )
            if self.second_copy is None:
                earlier = (
                    at + number - start
                    for of, start, length, at in self._recent
                    if of == producer and start <= number < start + length
                )
                at = offset + number - first
                self.second_copy = Duplicate(producer, number, next(earlier, None), at)
        repeated = numbers.add(first, count)
        self.duplicated[producer] += repeated
        self.reordered[producer] += behind - repeated
        self._recent.append((producer, first, count, offset))


class GroupAccount:
    """What the members of one group have processed.

    Attributes:
        again: the records that were processed more than once.
        processed_in_load: the part of `processed` that was done before the load ended.
        first_due_s: the time since when the first processed record had been available.
        first_planned_s: the earliest planned time of a processed record; 0 for an initial record.
        slowest: the longest latency to within `STALL_S`, and the time at which that record was processed.
        was_stopped_at_end: a partition had no working member at the end of the load.
        last_in_load_s: the time of the last record of that part.
        ahead: the records that a member would read if it started at the end of the run. A
            partition is missing if the run could not find out.
        behind_s: the time since when each partition has had a record for the group, without progress.
        repeats: records processed again: before the first end of a member, and after each one.
        repeat_reasons: the number of repeats by partition, reason and whole second. The reason is
            "copy" for a second copy in the log, or else that of the handover that moved the
            position back, or "unknown".
        jumps: the offsets that the group passed over, each with the number of `kills` before the
            last record in front of them. The last entry of a partition has no end.
        first_repeat: stream, number, time and member of the first record that was repeated.
        generations: for each generation of the group, True if it began during the load.
    """

    def __init__(self, name: str, warm_up_s: float) -> None:
        self.numbers: dict[StreamKey, NumberRanges] = defaultdict(NumberRanges)
        self.again: dict[StreamKey, NumberRanges] = defaultdict(NumberRanges)
        self.ahead: dict[TopicPartition, dict[int, NumberRanges]] = {}
        self.positions: dict[TopicPartition, int] = {}
        self.processed_s: dict[TopicPartition, float] = {}
        self.behind_s: dict[TopicPartition, float] = {}
        self.stalls = StallList(name, warm_up_s)
        self.latencies = LatencyHistogram()
        self.owners = PartitionOwners()
        self.processed = self.lag_max = self.lag_at_end = self.kills = 0
        self.processed_in_load = 0
        self.stopped_s = self.last_in_load_s = self.first_due_s = 0.0
        self.first_s: float | None = None
        self.first_planned_s = self.latency_min_s = math.inf
        self.last_pauses: dict[TopicPartition, LastPauses] = defaultdict(LastPauses)
        self.slowest = (0.0, 0.0)
        self.was_stopped_at_end = False
        self.repeats = [0]
        self.repeat_reasons: Counter[tuple[TopicPartition, Rewind, int]] = Counter()
        self.jumps: dict[TopicPartition, list[SkippedRange]] = defaultdict(lambda: [SkippedRange(0)])
        self.first_repeat: tuple[StreamKey, int, float, str] | None = None
        self.revoked: Counter[TopicPartition] = Counter()
        self.generations: dict[int | None, bool] = {}
        self.joined_s: float | None = None

    def has_records_left(self, partition: TopicPartition, end: int) -> bool:
        """Return True, after the run, if the group is behind by more than markers and records that expired."""
        return self.positions.get(partition, 0) < end and any(self.ahead.get(partition, {0: end}).values())


class Ledger:
    """The account of all clients.

    Attributes:
        load_end_s: the end of the load; infinite until it is known.
        grown_in_load: the offsets that commands have added to the logs until then.
        last_write_in_load_s: the time of the last of these in each topic.
        ends: the offset behind the last record of each partition that is known to be committed.
        stable_ends: the last stable offsets of partitions whose acknowledgements may be delayed.
        expired_s: for each producer, the planned time of its first record for which `delivery.timeout.ms` expired.
        sent: for each producer, the indexes in its schedule of the records that it sent.
        latencies: the latencies of writes, by their producer and the phase that `phase_of` returns for their
            planned time.
        on_acked: functions that get partition, planned time and time of each acknowledgement.
    """

    def __init__(self, experiment: Experiment) -> None:
        self._experiment = experiment
        self.load_end_s = experiment.seconds or math.inf
        self.grown_in_load = 0
        self.last_write_in_load_s: dict[str, float] = {}
        self.series = TimeSeries()
        self.expired_s: dict[int, float] = {}
        self.sent: dict[int, NumberRanges] = defaultdict(NumberRanges)
        self.latencies: dict[tuple[int, str], LatencyHistogram] = defaultdict(LatencyHistogram)
        self.phase_of: Callable[[float], str] = lambda planned_s: "before"
        self.stalls = StallList(None, experiment.warm_up)
        self.groups = {plan.group: GroupAccount(plan.group, experiment.warm_up) for plan in experiment.consumers}
        self.ends = {
            TopicPartition(name, number): 0
            for name, topic in experiment.topics.items()
            for number in range(topic.partitions)
        }
        self.stable_ends: dict[TopicPartition, int] = {}
        self.stored = {partition: StoredRecords() for partition in self.ends}
        self.on_acked: list[Callable[[TopicPartition, float, float], None]] = []
        self.streams: dict[StreamKey, RecordStream] = {}
        self._grown_s: dict[TopicPartition, float] = {}
        for index, plan in enumerate(experiment.producers):
            schedule = SendSchedule(plan)
            siblings: list[RecordStream] = []
            for number in () if plan.command else schedule.partitions:
                self.streams[index, TopicPartition(plan.topic, number)] = RecordStream(
                    partial(schedule.planned_send_time_in_partition_s, number),
                    schedule.mean_send_interval_s(number),
                    plan.name,
                    siblings=siblings,
                )
                if plan.partitioner is not None:
                    siblings.append(self.streams[index, TopicPartition(plan.topic, number)])

    def streams_of(self, producer: int) -> list[RecordStream]:
        """Return the streams of the producer with an index; none for a command."""
        return [stream for (index, _), stream in self.streams.items() if index == producer]

    def record_initial_records(self, partition: TopicPartition, count: int) -> None:
        """Count the records that a partition has before the load. They are due at its start."""
        self._advance_end_offset(partition, count, 0.0)

    def record_acks(self, producer: int, run: AckedRun) -> None:
        """Count acknowledgements."""
        partition = TopicPartition(self._experiment.producers[producer].topic, run.partition)
        stream = self.streams[producer, partition]
        numbers = range(run.first, run.first + run.count)
        planned_s = stream.planned_s(run.first)
        next_number = stream.next_number
        oldest_s = stream.planned_s(next_number) if next_number < run.first else planned_s
        due_s = max(stream.acked_s, min(stream.failed_s, oldest_s))
        stream.failed_s = math.inf
        self._record_write_stall(stream, partition, due_s, run.at_s)
        stream.last_pauses.add(due_s, run.at_s, self.load_end_s)
        stream.acked.add(run.first, run.count)
        if run.at_s <= self.load_end_s:
            stream.acked_in_load += run.count
        stream.acked_s = run.at_s
        latencies = latencies_ms_with_counts(run.at_s, stream.planned_s, numbers, stream.spacing_s)
        stream.latency_min_s = min(stream.latency_min_s, latencies[-1][0] / 1000)
        self.series.record_written(run.at_s, run.count, latencies)
        if planned_s >= self._experiment.warm_up:
            self.latencies[producer, self.phase_of(planned_s)].add(latencies)
        offset = self.ends[partition] if run.offset < 0 else run.offset
        self._advance_end_offset(partition, offset + run.count, run.at_s)
        if stream.runs % stream.stride == 0:
            stream.samples.append(run)
        stream.runs += 1
        if len(stream.samples) > max(100, SAMPLES_MAX // len(self.streams)):
            stream.samples = stream.samples[::2]
            stream.stride = 2 * stream.stride
        for listener in self.on_acked:
            listener(partition, stream.planned_s(numbers[-1]), run.at_s)

    def record_failure(self, producer: int, failure: FailedWork) -> None:
        """Let a pause begin with a failed record. If the client chooses the partitions, nothing else shows that it was due."""
        if _EXPIRED.search(failure.error):
            self.expired_s.setdefault(producer, failure.from_s)
        if failure.partition is not None:
            stream = self.streams[
                producer, TopicPartition(self._experiment.producers[producer].topic, failure.partition)
            ]
            if stream.siblings and failure.from_s >= stream.planned_s(stream.acked.end):
                stream.failed_s = min(stream.failed_s, failure.from_s)

    def record_processed(self, plan: ConsumerPlan, member: str, run: ProcessedRun) -> None:
        """Count processed records."""
        account = self.groups[plan.group]
        partition = TopicPartition(plan.topic, run.partition)
        key = (run.producer, partition)
        numbers = account.numbers[key]
        jumps = account.jumps[partition]
        reason = account.owners.update_position_and_get_rewind_reason(member, partition, run)
        for again in numbers.ranges_within(run.first, run.first + run.count):
            account.again[key].add(again.start, len(again))
            account.first_repeat = account.first_repeat or (key, again.start, run.at_s, member)
            is_copy = run.offset + again.start - run.first >= jumps[-1].first
            kind = Rewind("copy") if is_copy else reason
            account.repeat_reasons[partition, kind, math.ceil(run.at_s)] += len(again)
        if run.position > jumps[-1].first:
            if run.offset > (last := jumps.pop()).first:
                jumps.append(last._replace(end=run.offset))
            if len(jumps) > _JUMPS_MAX:  # each marker of a transaction makes one
                jumps[:] = [jumps[0]._replace(end=run.offset)]
            jumps.append(SkippedRange(run.position, account.kills))
        due_s = max(self._record_wait(account, key, run), plan.start)
        account.repeats[-1] += numbers.add(run.first, run.count)
        self._advance_group_position(plan.group, partition, run.position, run.count, (due_s, run.at_s))

    def _record_wait(self, account: GroupAccount, key: StreamKey, run: ProcessedRun) -> float:
        """Count the latency of records that are new to the group; return since when their partition has had one due."""
        _, partition = key
        stream = self.streams.get(key)
        if stream is None:
            account.first_planned_s = 0.0
            # A repeated initial record can end a wait for newer ones, which were due before they were written.
            due_s = max(account.processed_s.get(partition, 0.0), self._oldest_unprocessed_s(account, partition))
            return min(due_s, account.behind_s.get(partition, run.at_s))
        planned_s = stream.planned_s(run.first)
        account.first_planned_s = min(account.first_planned_s, planned_s)
        account.latency_min_s = min(account.latency_min_s, run.at_s - planned_s)
        for span in account.numbers[key].gaps_within(run.first, run.first + run.count):
            if stream.planned_s(span.start) >= self._experiment.warm_up:
                account.latencies.add(latencies_ms_with_counts(run.at_s, stream.planned_s, span, stream.spacing_s))
                if (latency_s := run.at_s - stream.planned_s(span.start)) > account.slowest[0] + STALL_S:
                    account.slowest = latency_s, run.at_s
        next_number = account.numbers[key].end
        oldest_s = planned_s if stream.siblings or next_number >= run.first else stream.planned_s(next_number)
        return max(account.processed_s.get(partition, 0.0), oldest_s)

    def _oldest_unprocessed_s(self, account: GroupAccount, partition: TopicPartition) -> float:
        """Return the planned time of the first acknowledged record that a group has not reached."""
        oldest_s = math.inf
        for index in range(len(self._experiment.producers)):
            stream, processed = self.streams.get((index, partition)), account.numbers.get((index, partition))
            next_number = 0 if processed is None else processed.end
            if stream is not None and not stream.siblings and next_number < stream.acked.end:
                oldest_s = min(oldest_s, stream.planned_s(next_number))
        return oldest_s

    def record_commit(self, group: str, partition: TopicPartition, offset: int, at_s: float) -> None:
        """Count the records that a command has committed."""
        account = self.groups[group]
        if (count := offset - account.positions.get(partition, 0)) > 0:
            start_s = min(plan.start for plan in self._experiment.consumers if plan.group == group)
            due_s = max(account.behind_s.get(partition, at_s), start_s)
            self._advance_group_position(group, partition, offset, count, (due_s, at_s))

    def record_end_offset(self, partition: TopicPartition, offset: int, at_s: float | None) -> None:
        """Store the end of a partition; with a time, count its new records as a command's."""
        count = offset - self.ends[partition]
        if at_s is not None and count > 0:
            self.stalls.add(partition, self._grown_s.get(partition, self._first_write_due_s(partition, at_s)), at_s)
            self.series.record_written(at_s, count, ())
            self._grown_s[partition] = at_s
            if at_s <= self.load_end_s:
                self.grown_in_load += count
                self.last_write_in_load_s[partition.topic] = at_s
            self._advance_end_offset(partition, offset, at_s)
        self.ends[partition] = offset

    def _first_write_due_s(self, partition: TopicPartition, at_s: float) -> float:
        """Return the start of a command for its first write to a topic. It need not write to all partitions."""
        if any(other.topic == partition.topic for other in self._grown_s):
            return at_s
        return min((plan.start for plan in self._experiment.producers if plan.topic == partition.topic), default=at_s)

    def lag(self, group: str) -> int:
        """Return the records that a group has not processed yet."""
        topics = [plan.topic for plan in self._experiment.consumers if plan.group == group]
        positions = self.groups[group].positions
        return sum(
            max(0, max(end, self.stable_ends.get(partition, 0)) - positions.get(partition, 0))
            for partition, end in self.ends.items()
            if partition.topic in topics
        )

    def is_drained(self, group: str) -> bool:
        """Return True, after the run, if a group has no record left to process."""
        topics = [plan.topic for plan in self._experiment.consumers if plan.group == group]
        ends = ((partition, end) for partition, end in self.ends.items() if partition.topic in topics)
        return not any(self.groups[group].has_records_left(partition, end) for partition, end in ends)

    def sample_lags(self, at_s: float) -> None:
        """Put the lag of each group into the series."""
        for name, account in self.groups.items():
            lag = self.lag(name)
            account.lag_max = max(account.lag_max, lag)
            self.series.record_lag(at_s, name, lag)

    def record_unfinished_stalls(self, end_s: float) -> None:
        """Count the stalls that lasted until the end of the load."""
        for (producer, partition), stream in self.streams.items():
            stop_s = self._experiment.producers[producer].stop or end_s
            due_s = min(stream.failed_s, stream.planned_s(stream.next_number))
            if due_s < stop_s:
                self._record_write_stall(stream, partition, max(due_s, stream.acked_s), end_s)
                if due_s <= end_s - STALL_S:
                    stream.last_pauses.unfinished_since_s = due_s
        for plan in self._experiment.consumers:
            account = self.groups[plan.group]
            for partition, end in self.ends.items():
                if partition.topic == plan.topic and account.has_records_left(partition, end):
                    from_s = max(account.behind_s.get(partition, 0.0), plan.start)
                    account.stalls.add(partition, from_s, min(plan.stop or end_s, end_s))
                    if (plan.stop or end_s) >= end_s >= from_s + STALL_S:
                        account.last_pauses[partition].unfinished_since_s = from_s

    def _advance_end_offset(self, partition: TopicPartition, end: int, at_s: float) -> None:
        self.ends[partition] = end
        for account in self.groups.values():
            if account.positions.get(partition, 0) < end:
                account.behind_s.setdefault(partition, at_s)

    def _advance_group_position(
        self, group: str, partition: TopicPartition, new_offset: int, count: int, wait: tuple[float, float]
    ) -> None:
        account = self.groups[group]
        at_s = wait[1]
        account.stalls.add(partition, *wait, written_s=account.behind_s.get(partition, at_s))
        account.last_pauses[partition].add(*wait, self.load_end_s)
        account.positions[partition] = new_offset
        account.processed_s[partition] = at_s
        if account.first_s is None:
            account.first_s = at_s
            account.first_due_s = min(account.behind_s.values(), default=at_s)
        account.behind_s.pop(partition, None)
        if new_offset < self.ends[partition]:
            account.behind_s[partition] = at_s
        account.processed += count
        if at_s <= self.load_end_s:
            account.processed_in_load += count
            account.last_in_load_s = max(account.last_in_load_s, at_s)
        self.series.record_processed(at_s, group, count)

    def _record_write_stall(self, stream: RecordStream, partition: TopicPartition, from_s: float, to_s: float) -> None:
        self.stalls.add(partition, from_s, to_s, stream.producer)
        length_s = to_s - max(from_s, self._experiment.warm_up)
        stream.longest_pause_s = max(stream.longest_pause_s, length_s)
