"""Finds the records that groups were sent again, and the aborted ones that they were sent.

A consumer drops what it has prefetched in an orderly rebalance, a pause or a seek, and fetches it again. So a repeat
counts only with one of the facts in `broker/clients/handovers.py`, or if the group's offset does not move.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import takewhile
from math import inf
from typing import Literal, NamedTuple

from minikafka.advice.reasons import DepartureReason
from minikafka.broker.clients.delivery_periods import DeliveryPeriod
from minikafka.broker.clients.group_history import GroupHistory
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.handovers import Handover, MemberLifetime
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.broker.clients.record_sets import Piece, ReadBudget, RecordSet, offsets_in_log, readable_records
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.log_sample import LogSample
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.cluster.waits.group_view import Group
from minikafka.core.base.ids import Offset, TopicPartition

type RepeatReason = DepartureReason | Literal["last-record", "commit", "reset", "lost"]

STUCK_DELIVERIES = 3
"""A group is stuck if it was sent its next record this many times, without progress in between."""
_READ_BYTES_MAX = 4 << 20
_TIMEOUTS = ("slow", "late", "silent", "unreachable")


class GroupPartition(NamedTuple):
    """A group's progress in a partition that exists."""

    progress: GroupProgress
    hypotheses: Sequence[Hypothesis]
    log: CommittedLog | None


class Repeat(NamedTuple):
    """A handover, and the records in it that have come again."""

    partition: TopicPartition
    handover: Handover
    records: range


class Stall(NamedTuple):
    """The next record of a group, and how often the group was sent it."""

    offset: Offset
    times: int


class AbortedReads(NamedTuple):
    """The aborted records that a group was sent. `is_complete` is False if there may be more."""

    records: list[tuple[TopicPartition, range]]
    is_complete: bool


def reason_of_departure(lifetime: MemberLifetime, now_ms: int) -> DepartureReason | None:
    """Return why a member has dropped out; None if it is still a member, or has left in good order."""
    if lifetime.departure == "left":
        return "slow" if lifetime.has_exceeded_poll_interval(now_ms) else None
    return lifetime.departure


def find_repeat_reasons(brokers: Brokers, partition: TopicPartition) -> list[RepeatReason]:
    """Return why groups were sent records of a partition again, the most frequent reason first."""
    counts = Counter(
        why
        for by_reason in RepeatedDeliveries(brokers, {}).repeats.values()
        for why, repeats in by_reason.items()
        for each in repeats
        if each.partition == partition
    )
    return [why for why, _ in counts.most_common()]


class RepeatedDeliveries:
    """What the groups of a cluster were sent more than once. The group that was used last comes first.

    Args:
        groups: the groups of the running coordinators.
    """

    def __init__(self, brokers: Brokers, groups: Mapping[str, Group]) -> None:
        self._brokers = brokers
        self._groups = groups
        self._now_ms = brokers.hosting.clock.unadvanced_monotonic_ms()
        self._budget = ReadBudget(_READ_BYTES_MAX)
        self._sample = LogSample()

    @cached_property
    def partitions(self) -> Mapping[str, Sequence[GroupPartition]]:
        """The partitions that each group has read."""
        groups = reversed(self._brokers.clients.ledger.groups.values())
        return {group.name: list(self._partitions_of(group)) for group in groups}

    def _partitions_of(self, group: GroupHistory) -> Iterator[GroupPartition]:
        image = self._brokers.view.image()
        for (topic_id, number), progress in list(group.progress.items()):
            if topic_id in image.topic_names and image.partition(progress.partition) is not None:
                (log,) = self._brokers.logs.of_partitions(progress.partition.topic, [number])
                yield GroupPartition(progress, self._brokers.clients.ledger.hypotheses_of(progress), log)

    # --- handovers ---

    @cached_property
    def repeats(self) -> Mapping[str, Mapping[RepeatReason, Sequence[Repeat]]]:
        """The handovers of each group in which records have come again, by their reason."""
        return {name: self._repeats_by_reason(partitions) for name, partitions in self.partitions.items()}

    def _repeats_by_reason(self, partitions: Sequence[GroupPartition]) -> dict[RepeatReason, list[Repeat]]:
        repeats: defaultdict[RepeatReason, list[Repeat]] = defaultdict(list)
        for progress, hypotheses, log in partitions:
            # While it is open which connection is the group's, only what holds in each case counts.
            for handover in hypotheses[0].handovers:
                if handover.resent and all(handover in each.handovers for each in hypotheses[1:]):
                    records = self._without_markers(handover.resent, log)
                    if records and (why := self._find_reason(handover, records, progress)):
                        repeats[why].append(Repeat(progress.partition, handover, records))
        # One prefetched record looks the same, so it takes a second case, and no commit that has passed all records.
        cases = len(repeats.get("last-record", ())) + sum(map(_has_left_out_last_record, partitions))
        if cases < 2 or any(each.progress.has_committed_end for each in partitions):
            repeats.pop("last-record", None)
        return dict(repeats)

    def _without_markers(self, offsets: range, log: CommittedLog | None) -> range:
        if log is None or log.log is None or offsets.start < log.start or self._budget.left_bytes <= 0:
            return offsets
        pieces = [
            each for each in readable_records(log.log, offsets.start, offsets.stop, self._budget) if each[0] < each[1]
        ]
        return range(pieces[0][0], pieces[-1][1]) if pieces else range(0)

    def _find_reason(self, handover: Handover, records: range, progress: GroupProgress) -> RepeatReason | None:
        former = handover.former
        if handover.rewind is not None:
            return handover.rewind.kind
        why = None if handover.departure is None else reason_of_departure(former, self._now_ms)
        if progress.is_committed_in_transaction:  # the results of the first time were aborted
            return why if former.has_exceeded_poll_interval(self._now_ms) else None
        if why is not None:
            return why
        if not former.has_committed:
            return None if handover.departure is None else "uncommitted"
        is_single = len(records) == 1 and handover.end - handover.start <= 2
        return "last-record" if is_single and handover.successor is not former else None

    # --- groups that make no progress ---

    @cached_property
    def stalls(self) -> Mapping[str, Mapping[TopicPartition, Stall]]:
        """The partitions in which each group is stuck, unless a timeout of its members explains that."""
        return {name: dict(self._stalls_of(self._groups[name])) for name in self.partitions if name in self._groups}

    def _stalls_of(self, group: Group) -> Iterator[tuple[TopicPartition, Stall]]:
        timed_out = [*repeats for why, repeats in self.repeats[group.name].items() if why in _TIMEOUTS]
        committed = group.committed
        for progress, hypotheses, log in self.partitions[group.name]:
            partition = progress.partition
            record = _find_next_record(committed.get(partition), hypotheses[0], log)
            if record is None or any(each.partition == partition and record[0] in each.records for each in timed_out):
                continue
            times = min(_count_deliveries(hypothesis, record) for hypothesis in hypotheses)
            if times >= STUCK_DELIVERIES:
                yield partition, Stall(record[0], times)

    # --- aborted records ---

    def aborted_reads(self, group: str) -> AbortedReads:
        """Return the aborted records that a group was sent while it read with read_uncommitted."""
        aborted: list[tuple[TopicPartition, range]] = []
        for progress, hypotheses, log in self.partitions[group]:
            if log is None or log.log is None or not log.log.producers.transactions.aborted:
                continue
            transactions = log.log.producers.transactions.aborted
            start = max(
                min(each.first_offset for each in transactions), *(each.uncommitted_from for each in hypotheses)
            )
            sent = RecordSet() if start == inf else offsets_in_log(log.log, int(start), transactions[-1].last_offset)
            for hypothesis in hypotheses:
                sent &= hypothesis.sent
            aborted += [
                (progress.partition, range(max(first, batch.base_offset), min(end, batch.next_offset)))
                for first, end, _ in sent
                for batch in self._sample.batches(log, first, end, aborted=True)
            ]
        return AbortedReads(aborted, self._sample.is_complete)


def _has_left_out_last_record(partition: GroupPartition) -> bool:
    """Return True if the latest member has committed or departed, and only its last record is not committed."""
    progress, (hypothesis, *_), _ = partition
    if hypothesis.fetcher is None or hypothesis.lifetime is None:
        return False
    # Sarama sends no commit that would change nothing.
    has_finished = progress.committer.lifetime is hypothesis.lifetime or hypothesis.lifetime.departure is not None
    return has_finished and progress.committed == hypothesis.fetcher.records_end - 1


def _find_next_record(committed: Offset | None, hypothesis: Hypothesis, log: CommittedLog | None) -> Piece | None:
    """Return the first record that a group's latest consumer was sent, and that its offset has not passed.

    Return None if there is no such record, or if the group cannot be stuck at it.
    """
    latest = next((each for each in reversed(hypothesis.delivery_periods) if each.sent), None)
    if log is None or log.log is None or latest is None:
        return None
    if len(hypothesis.delivery_periods) == 1 and not any(each.runs for each in latest.fetchers):
        return None  # it was sent nothing twice, so a large group does not cost a read in each partition
    sent = sorted(latest.sent.between(max(committed or 0, log.start), log.end))
    if not sent:
        return None
    # A budget of one byte ends the search after the first batch with a record.
    pieces = readable_records(log.log, sent[0][0], sent[-1][1], ReadBudget(1))
    return next(((start, start + 1, epoch) for start, end, epoch in pieces if start < end), None)


def _count_deliveries(hypothesis: Hypothesis, record: Piece) -> int:
    """Return how often a group was sent a record since its offset last went back.

    A member that gets its own partition back in a rebalance counts once. So do all deliveries together after which the
    consumer has made progress, because a consumer with a backlog prefetches records that it does not reach.
    """
    last = hypothesis.delivery_periods[-1] if hypothesis.delivery_periods else None
    if last is None or (last.rewind is None and not hypothesis.confirmed.gaps_within(*record)):
        return 0  # the group has committed it, and its offset has expired since
    delivery_periods = takewhile(lambda each: each.rewind is last.rewind, reversed(hypothesis.delivery_periods))
    sent = [each for each in delivery_periods if not each.sent.gaps_within(*record)]
    rebalances = sum(each.follows_rebalance for each in sent)
    idle = [each for each in sent if not _has_made_progress(each, record[0])]
    deliveries = sum(not each.follows_rebalance for each in idle) + (len(idle) < len(sent))
    runs = [
        sum(run.times for run in each.all_runs() if run.start == record[0]) - rebalances
        for each in last.fetchers
        if last.lifetime is None or not last.lifetime.has_advanced_after(each.previous_move_ms)
    ]
    return max([deliveries, *runs])


def _has_made_progress(period: DeliveryPeriod, next_offset: Offset) -> bool:
    """Return True if the group has since passed some records of a delivery period, or its member any others."""
    if period.sent.between(0, next_offset):
        return True
    return period.lifetime is not None and period.lifetime.has_advanced_after(period.began_ms)
