"""The lines of a summary about groups that were sent records again, or were sent aborted ones.

A consumer drops what it has prefetched in an orderly rebalance, a pause or a seek, and fetches it again. So a repeat is a
likely cause only with one of the facts in `broker/clients/handovers.py`.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from typing import NamedTuple

from minikafka.broker.clients.group_history import GroupHistory
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.handovers import Handover, Tenure
from minikafka.broker.clients.record_sets import ReadBudget, RecordSet, offsets_in_log, readable_records
from minikafka.broker.clients.trail import Trail
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.log_sample import LogSample
from minikafka.cluster.reports.client_spelling import add_spelling
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.departure_words import DEPARTURES, explain_rewind
from minikafka.cluster.reports.summary import Cause, name_ranges, truncate_lines
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import format_client, format_count, format_member, name_some

_LINES_MAX = 4
_READ_BYTES_MAX = 4 << 20
_STUCK_FETCHES = 3


class _Partition(NamedTuple):
    """A group's progress in a partition that exists."""

    progress: GroupProgress
    trails: Sequence[Trail]
    log: CommittedLog | None


class _Repeat(NamedTuple):
    """A handover, and the records in it that have come again."""

    partition: TopicPartition
    handover: Handover
    records: range


class RepeatReport:
    """Describes what the groups of a cluster were sent again."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._now_ms = brokers.hosting.clock.unadvanced_monotonic_ms()
        self._budget = ReadBudget(_READ_BYTES_MAX)
        self._sample = LogSample()

    def lines(self) -> list[str]:
        """Return the likely causes; those of the group that was used last come first."""
        lines: list[str] = []
        for group in reversed(self._brokers.clients.ledger.groups.values()):
            partitions = list(self._partitions_of(group))
            repeats = self._repeats_by_reason(partitions)
            lines += [_describe_repeats(group.name, why, own) for why, own in repeats.items()]
            explained = {each.handover.rewind for own in repeats.values() for each in own}
            lines += _describe_rewinds(
                group.name, [each.progress for each in partitions if each.progress.rewind not in explained]
            )
            lines += self._describe_aborted(group.name, partitions)
        return truncate_lines(lines, _LINES_MAX)

    def reasons(self, partition: TopicPartition) -> list[str]:
        """Return why groups were sent records of a partition again, the most frequent reason first."""
        counts = Counter(
            why
            for group in self._brokers.clients.ledger.groups.values()
            for why, repeats in self._repeats_by_reason(list(self._partitions_of(group))).items()
            for each in repeats
            if each.partition == partition
        )
        return [why for why, _ in counts.most_common()]

    def _partitions_of(self, group: GroupHistory) -> Iterator[_Partition]:
        image = self._brokers.view.image()
        for (topic_id, number), progress in list(group.progress.items()):
            if topic_id in image.topic_names and image.partition(progress.partition) is not None:
                (log,) = self._brokers.logs.of_partitions(progress.partition.topic, [number])
                yield _Partition(progress, self._brokers.clients.ledger.trails_of(progress), log)

    def _repeats_by_reason(self, partitions: Sequence[_Partition]) -> dict[str, list[_Repeat]]:
        repeats: defaultdict[str, list[_Repeat]] = defaultdict(list)
        for progress, trails, log in partitions:
            # While it is open which connection is the group's, only what holds in each case counts.
            for handover in trails[0].handovers:
                if handover.resent and all(handover in each.handovers for each in trails[1:]):
                    records = self._without_markers(handover.resent, log)
                    if records and (why := self._find_reason(handover, records, progress)):
                        repeats[why].append(_Repeat(progress.partition, handover, records))
        low = repeats.get("low", [])
        # One prefetched record looks the same, so it takes a second case, and no commit that was right.
        cases = len(low) + sum(_lags_by_one(each, low) for each in partitions)
        if cases < 2 or any(each.progress.has_committed_end for each in partitions):
            repeats.pop("low", None)
        return repeats

    def _without_markers(self, offsets: range, log: CommittedLog | None) -> range:
        if log is None or log.log is None or offsets.start < log.start or self._budget.left_bytes <= 0:
            return offsets
        pieces = [
            each for each in readable_records(log.log, offsets.start, offsets.stop, self._budget) if each[0] < each[1]
        ]
        return range(pieces[0][0], pieces[-1][1]) if pieces else range(0)

    def _find_reason(self, handover: Handover, records: range, progress: GroupProgress) -> str | None:
        former = handover.former
        if handover.rewind is not None:
            return handover.rewind.kind
        if handover.departure is not None and former.has_exceeded_poll_interval(self._now_ms):
            return "slow"
        if progress.is_committed_in_transaction:
            return None  # the results of the first time were aborted
        if handover.departure not in (None, "left"):
            return handover.departure
        if not former.has_committed:
            return handover.departure and "uncommitted"
        return "low" if len(records) == 1 and handover.end - handover.start <= 2 else None

    def _describe_aborted(self, group: str, partitions: Sequence[_Partition]) -> list[str]:
        aborted: list[tuple[TopicPartition, range]] = []
        for progress, trails, log in partitions:
            if log is None or log.log is None or not log.log.producers.transactions.aborted:
                continue
            transactions = log.log.producers.transactions.aborted
            start = max(min(each.first_offset for each in transactions), *(each.uncommitted_from for each in trails))
            sent = RecordSet() if start == inf else offsets_in_log(log.log, int(start), transactions[-1].last_offset)
            for trail in trails:
                sent &= trail.sent
            aborted += [
                (progress.partition, range(max(first, batch.base_offset), min(end, batch.next_offset)))
                for first, end, _ in sent
                for batch in self._sample.batches(log, first, end, aborted=True)
            ]
        if not aborted:
            return []
        count = format_count(sum(len(offsets) for _, offsets in aborted), "aborted record")
        tenures = (trail.tenure for each in partitions for trail in each.trails)
        cure = add_spelling("Set isolation.level=read_committed", next((t.client_id for t in tenures if t), None))
        return [
            Cause(
                f"group {group} reads with read_uncommitted, and was sent {'' if self._sample.is_complete else 'at least '}{count} in "
                f"{name_ranges(aborted)}. A transaction that is repeated writes them again, so they may have been "
                f"processed twice. {cure}",
                group,
            )
        ]


def _lags_by_one(partition: _Partition, low: Sequence[_Repeat]) -> bool:
    """Return True if a later member than those of `low` has left out its last record, too."""
    progress, (trail, *_), _ = partition
    if not low or trail.reading is None or trail.tenure is None or progress.committer.tenure is not trail.tenure:
        return False
    return progress.committed == trail.reading.records_end - 1


def _name_members(tenures: Sequence[Tenure]) -> str:
    names = list(dict.fromkeys(format_member(each.client_id, each.member_id) for each in tenures))
    return f"member{'s' if len(names) > 1 else ''} {name_some(names)}"


def _describe_repeats(group: str, why: str, repeats: Sequence[_Repeat]) -> str:
    handovers = [each.handover for each in repeats]
    places = name_ranges((each.partition, each.records) for each in repeats)
    times = 1 + max(Counter((each.partition, each.records.start) for each in repeats).values())
    fact = f"group {group} was sent the same records again, {'at least ' * (why == 'low')}in {places}" + (
        f", up to {times} times" if times > 2 else ""
    )
    formers, successors = [each.former for each in handovers], _name_members([each.successor for each in handovers])
    if (rewind := handovers[-1].rewind) is not None:
        cause, cure = explain_rewind(rewind)
        cause = f"after {_name_members(formers)} had got them, {cause}"
    else:
        cause, cure = DEPARTURES[why]
        cure = add_spelling(cure, formers[-1].client_id)
        cause = f"{'each of ' * (len({each.member_id for each in formers}) > 1)}{_name_members(formers)} {cause}"
    return Cause(
        f"{fact}, so they may have been processed twice: {cause}, and {successors} got them again. {cure}", group
    )


def _describe_rewinds(group: str, partitions: Sequence[GroupProgress]) -> list[str]:
    """Describe a commit that has gone backwards, unless a seek explains it or a later commit has made up for it."""
    rewinds = {
        each.partition: each.rewind
        for each in partitions
        if each.rewind is not None and each.rewind.kind == "commit" and not each.rewind.is_deliberate
        if (each.committed or 0) < each.rewind.previous
    }
    if not rewinds:
        return []
    (partition, rewind), *others = sorted(rewinds.items(), key=lambda item: item[0])
    cause, cure = explain_rewind(rewind)
    likewise = f", and likewise in {name_some([str(each) for each, _ in others])}" if others else ""
    effect = "The next member gets those records again, so they may be processed twice"
    return [Cause(f"group {group}: in {partition}, {cause}{likewise}. {effect}. {cure}", group)]


def describe_stuck_readers(connections: Sequence[ConnectionActivity]) -> list[str]:
    """Name the readers that go back to one offset again and again. They may do it on purpose, so it is no likely cause."""
    starts: Counter[tuple[str, TopicPartition, Offset]] = Counter()
    for connection in connections:
        consumer = connection.facts.consumer
        name = f"{format_client(connection.client_id)} (connection {connection.id})"
        for partition, reading in connection.readings.items():
            for run in reading.all_runs():
                starts[name if consumer is None else f"group {consumer.group}", partition, run.start] += run.times
    return [
        f"{name} has fetched {partition} from offset {offset} {times:,} times: it seeks back, pauses or starts again"
        for (name, partition, offset), times in starts.most_common(1)
        if times >= _STUCK_FETCHES
    ]
