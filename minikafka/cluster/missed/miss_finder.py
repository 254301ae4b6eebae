"""Turns the gaps of a group's partitions into ranges of records, and decides which of them a wait excuses."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from math import inf

from minikafka.broker.clients.group_ledger import GROUPS_MAX
from minikafka.broker.clients.group_progress import GroupProgress
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.broker.clients.record_sets import RANGES_MAX, Piece, ReadBudget, RecordSet, readable_records
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.missed.partition_gaps import Gap, PartitionGaps
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.base.words import format_list, format_offsets

DELIBERATE_REASONS = ("reset", "seek", "delete-records")
REPORT_BYTES_MAX = 2 << 20
"""A wait and a report read no more of the gaps, unless they have found no record yet."""
_CLIENT_IDS_MAX = 3

type ReadableCache = dict[tuple[TopicId, int, Piece], list[Piece]]
"""The records that ranges of logs have held, so that a wait reads each range once."""


@dataclass
class GroupMisses:
    """What a group has missed. Each list is sorted by topic, partition and offset.

    Attributes:
        is_known: False if there is no such group, or if it is a share group.
        uncertain: with the reason that applies if the group did miss them.
        offline: the partitions without a running leader, of which only deleted records are listed.
        client_ids: those of the connections that leave the answer open.
        forgotten: the uncertain ranges that had too many gaps to keep.
        doubtful: the uncertain ranges that only a commit has passed which may belong to a deleted topic.
        possible_resets: the uncertain ranges that a tool may have skipped while a reader without a group got them.
        crowded_client_id: set if the cluster has given up on the group, so that all its offsets are uncertain.
        is_dropped: True if the cluster has dropped the group's history, so that the lists are incomplete.
        is_exact: False if the ranges may include markers, because the logs were not read to their end.
    """

    name: str
    is_known: bool = True
    certain: list[MissedRange] = field(default_factory=list)
    uncertain: list[MissedRange] = field(default_factory=list)
    offline: list[TopicPartition] = field(default_factory=list)
    client_ids: list[str] = field(default_factory=list)
    forgotten: list[MissedRange] = field(default_factory=list)
    doubtful: list[MissedRange] = field(default_factory=list)
    possible_resets: list[MissedRange] = field(default_factory=list)
    crowded_client_id: str | None = None
    is_dropped: bool = False
    is_exact: bool = True

    def describe_uncertainty(self) -> str | None:
        """Return why the certain ranges may be incomplete, and what to do; None if they are not."""
        if self.is_dropped:
            return (
                f"cannot tell what group {self.name!r} has missed: the cluster keeps the history of {GROUPS_MAX:,} "
                "groups, and has dropped this one's. Ask earlier, or delete the group to begin a new history"
            )
        if self.crowded_client_id is not None:
            return (
                f"cannot tell what group {self.name!r} has missed: too many connections with the client id "
                f"{self.crowded_client_id!r} may be its own. Restart its consumers with a client.id of their own"
            )
        if not self.uncertain:
            return None
        first = next((each for each in self.uncertain if each not in self.forgotten), self.uncertain[0])
        where = f"{first.topic}-{first.partition} ({format_offsets(first.start_offset, first.end_offset)})"
        if first in self.forgotten:
            return (
                f"group {self.name!r} has left more than {RANGES_MAX:,} gaps in one partition, so the cluster has "
                f"forgotten those in {where}. Ask earlier, or use fewer records"
            )
        if first in self.doubtful:
            return (
                f"cannot tell whether group {self.name!r} got {where}: its consumer has outlived a deleted topic of "
                "that name, and its commit may be its position there. Restart the consumer when you re-create a topic"
            )
        ids = format_list(map(repr, self.client_ids[:_CLIENT_IDS_MAX]), "or")
        if first in self.possible_resets:
            return (
                f"cannot tell whether group {self.name!r} got {where}: a client with the id {ids} has committed them "
                "and has left, but the connection that fetched them has stayed. Give each client a client.id of its own"
            )
        return (
            f"cannot tell whether group {self.name!r} got {where}: several connections with the client id {ids} may be "
            "its own, and no commit has shown which. Give the group's consumers a client.id of their own"
        )


class MissFinder:
    """Finds the gaps of one group at one moment.

    Args:
        offsets: the partitions that count, each with its committed offset.
        bytes_max: limits what it reads of the logs.
    """

    def __init__(
        self, brokers: Brokers, name: str, offsets: dict[TopicPartition, Offset | None], bytes_max: float = inf
    ) -> None:
        brokers.clients.guard.require_intact()
        self._brokers = brokers
        self._name = name
        self._offsets = offsets
        self._readable: ReadableCache = {}
        self._budget = ReadBudget(bytes_max)
        self._ledger = brokers.clients.ledger
        self._group = self._ledger.groups.get(name)
        self._image = brokers.view.image()

    def progress_in(self, partition: TopicPartition) -> GroupProgress | None:
        """Return the ledger's entry for a partition of the present topic."""
        topic = self._image.topics.get(partition.topic)
        if topic is None or self._group is None or partition.partition >= len(topic.partitions):
            return None
        return self._group.progress.get((topic.topic_id, partition.partition))

    def misses(self) -> GroupMisses:
        """Return all ranges. One is certain if all possible hypotheses have it."""
        misses = self._without_ranges()
        for partition in sorted(self._offsets):
            progress = self.progress_in(partition)
            if progress is None:
                continue
            (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
            if log is None:
                misses.offline.append(partition)
            if misses.crowded_client_id is not None:
                whole = Gap(0, 0 if log is None else log.stable_end, 0, "seek", False, True, True, False)
                misses.uncertain += self._ranges(partition, [whole])
                continue
            hypotheses = self._ledger.hypotheses_of(progress)
            answers = [[gap for gap in self._gaps(progress, each) if not gap.is_sent_again] for each in hypotheses]
            self._add_ranges(misses, partition, hypotheses, answers)
            if forgotten := next(filter(None, (each.forgotten for each in hypotheses)), None):
                # The reasons are forgotten too, and the next one is the best guess.
                reason = min(answers[0]).reason if answers[0] else "seek"
                misses.forgotten.append(MissedRange(*partition, forgotten.start, forgotten.stop, reason, True))
                misses.uncertain.append(misses.forgotten[-1])
            for offsets in filter(None, progress.offsets_of_possible_resets()):
                misses.possible_resets.append(MissedRange(*partition, offsets.start, offsets.stop, "reset", False))
                misses.uncertain.append(misses.possible_resets[-1])
                misses.client_ids = sorted(
                    {*misses.client_ids, *(each.committer.client_id for each in progress.adoptions)}
                )
        misses.is_exact = self._budget.is_exact
        return misses

    def misses_that_fail_a_wait(self, cache: ReadableCache) -> GroupMisses:
        """Return the unexcused ranges of any possible hypothesis, including those that are sent again but not committed yet.

        Raises:
            RuntimeError: the cluster has dropped the group's history, or has given up on the group.
        """
        misses = self._without_ranges()
        if problem := misses.describe_uncertainty():
            raise RuntimeError(f"{problem}. To wait only for its commits, pass allow_missed=True")
        self._readable = cache
        for partition in sorted(self._offsets):
            if (progress := self.progress_in(partition)) is not None:
                hypotheses = self._ledger.hypotheses_of(progress)
                answers = [
                    [gap for gap in self._gaps(progress, each) if not self._is_excused(gap)] for each in hypotheses
                ]
                self._add_ranges(misses, partition, hypotheses, answers)
        return misses

    def _without_ranges(self) -> GroupMisses:
        crowded = self._group.crowded_client_id if self._group is not None and self._group.is_given_up else None
        return GroupMisses(self._name, is_dropped=self._name in self._ledger.forgotten, crowded_client_id=crowded)

    def _add_ranges(
        self, misses: GroupMisses, partition: TopicPartition, hypotheses: list[Hypothesis], answers: list[list[Gap]]
    ) -> None:
        """Add the gaps of each possible hypothesis in one partition."""
        certain, uncertain = _split_by_agreement(answers)
        misses.certain += self._ranges(partition, (gap for gap in certain if not gap.is_doubtful))
        doubtful = self._ranges(partition, (gap for gap in certain if gap.is_doubtful))
        misses.doubtful += doubtful
        misses.uncertain += doubtful
        if ranges := self._ranges(partition, uncertain):
            misses.uncertain += ranges
            misses.client_ids = sorted(
                {*misses.client_ids, *(each.consumer.client_id for each in hypotheses if each.consumer)}
            )

    def _is_excused(self, gap: Gap) -> bool:
        if gap.is_doubtful:
            return gap.is_sent_again  # as in `misses`, the next commit of the running consumer decides
        return gap.reason in DELIBERATE_REASONS or (gap.is_first_start and self._has_consumed)

    @cached_property
    def _has_consumed(self) -> bool:
        assert self._group is not None
        answers = (self._ledger.hypotheses_of(each) for each in list(self._group.progress.values()))
        return any(all(each.confirmed or each.known_from for each in hypotheses) for hypotheses in answers)

    def _gaps(self, progress: GroupProgress, hypothesis: Hypothesis) -> Iterator[Gap]:
        partition = progress.partition
        (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
        first_lost: Callable[[], float] = cache(partial(self._first_lost_offset, partition))
        committed = self._offsets.get(partition)
        # An offset that the ledger has not seen is older than the ledger.
        known_from = (committed or 0) if progress.committed is None else hypothesis.known_from
        return PartitionGaps(
            hypothesis, log, committed, progress.last_resume_offset, known_from, progress.doubtful_commit, first_lost
        ).gaps()

    def _first_lost_offset(self, partition: TopicPartition) -> float:
        losses = self._brokers.losses.report(partition.topic).losses
        return min((loss.event.start_offset for loss in losses if loss.partition == partition), default=inf)

    def _ranges(self, partition: TopicPartition, gaps: Iterable[Gap]) -> list[MissedRange]:
        """Return the records in some gaps, in as few ranges as their reasons allow."""
        ranges: list[MissedRange] = []
        parts = ((piece, gap) for gap in gaps for piece in self._records_in(partition, gap) if piece[0] < piece[1])
        for (start, end, _), gap in sorted(parts):
            last = ranges[-1] if ranges else None
            if last is not None and (last.end_offset, last.reason, last.was_sent) == (start, gap.reason, gap.was_sent):
                ranges[-1] = replace(last, end_offset=end)
            else:
                ranges.append(MissedRange(*partition, start, end, gap.reason, gap.was_sent))
        return ranges

    def _records_in(self, partition: TopicPartition, gap: Gap) -> Iterator[Piece]:
        piece = gap.start, gap.end, gap.epoch
        if gap.is_deleted:
            yield piece
            return
        key = self._image.topics[partition.topic].topic_id, partition.partition, piece
        if key not in self._readable:
            (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
            assert log is not None and log.log is not None
            self._readable[key] = list(readable_records(log.log, gap.start, gap.end, self._budget))
        yield from self._readable[key]


def _split_by_agreement(answers: list[list[Gap]]) -> tuple[list[Gap], list[Gap]]:
    """Return the gaps that all answers have in the same way, and the other ones, each offset once."""
    if len(answers) == 1:
        return answers[0], []
    certain, uncertain, seen = [], [], RecordSet()
    for gap in (gap for answer in answers for gap in answer):
        common = records = RecordSet([gap[:3]]) - seen
        seen |= records
        for answer in answers:
            common &= RecordSet(
                each[:3] for each in answer if (each.reason, each.was_sent) == (gap.reason, gap.was_sent)
            )
        certain += [gap._replace(start=start, end=end) for start, end, _ in common]
        uncertain += [gap._replace(start=start, end=end) for start, end, _ in records - common]
    return certain, uncertain
