"""Turns the gaps of a group's partitions into ranges of records, and decides which of them a wait excuses."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from math import inf
from typing import TypeAlias

from minikafka.broker.reads.group_progress import GroupProgress
from minikafka.broker.reads.record_sets import RANGES_MAX, Piece, readable_records
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.missed.partition_gaps import Gap, PartitionGaps
from minikafka.core.base.ids import Offset, TopicId, TopicPartition
from minikafka.core.base.words import format_list, format_offsets

DELIBERATE_REASONS = ("reset", "seek", "delete-records")
_CLIENT_IDS_MAX = 3

ReadableCache: TypeAlias = dict[tuple[TopicId, int, Piece], list[Piece]]
"""The records that ranges of logs have held, so that a wait reads each range once."""


@dataclass
class GroupMisses:
    """What a group has missed. Each list is sorted by topic, partition and offset.

    Attributes:
        is_known: False if there is no such group, or if it is a share group.
        uncertain: with the reason that applies if the group did miss them.
        unexcused: the certain ranges for which `wait_consumed` fails.
        offline: the partitions without a running leader, of which only deleted records are listed.
        client_ids: those of the connections that leave the answer open.
        forgotten: the uncertain ranges that had too many gaps to keep.
    """

    name: str
    is_known: bool = True
    certain: list[MissedRange] = field(default_factory=list)
    uncertain: list[MissedRange] = field(default_factory=list)
    unexcused: list[MissedRange] = field(default_factory=list)
    offline: list[TopicPartition] = field(default_factory=list)
    client_ids: list[str] = field(default_factory=list)
    forgotten: list[MissedRange] = field(default_factory=list)

    def describe_uncertainty(self) -> str | None:
        """Return why some ranges are uncertain, and what to do; None if none is."""
        if not self.uncertain:
            return None
        first = next((each for each in self.uncertain if each not in self.forgotten), self.uncertain[0])
        where = f"{first.topic}-{first.partition} ({format_offsets(first.start_offset, first.end_offset)})"
        if first in self.forgotten:
            return (
                f"group {self.name!r} has left more than {RANGES_MAX:,} gaps in one partition, so the cluster has "
                f"forgotten those in {where}. Ask earlier, or use fewer records"
            )
        ids = format_list(map(repr, self.client_ids[:_CLIENT_IDS_MAX]), "or")
        return (
            f"cannot tell whether group {self.name!r} got {where}: of the connections with the client id {ids}, one "
            "has skipped these records and another has not. Give the group's consumers a client.id of their own"
        )


class MissFinder:
    """Finds the gaps of one group at one moment.

    Args:
        offsets: the partitions that count, each with its committed offset.
    """

    def __init__(
        self,
        brokers: Brokers,
        name: str,
        offsets: dict[TopicPartition, Offset | None],
    ) -> None:
        self._brokers = brokers
        self._name = name
        self._offsets = offsets
        self._readable: ReadableCache = {}
        self._group = brokers.traffic.reads.groups.get(name)
        self._image = brokers.view.image()

    def progress_in(self, partition: TopicPartition) -> GroupProgress | None:
        """Return the ledger's entry for a partition of the present topic."""
        topic = self._image.topics.get(partition.topic)
        if topic is None or self._group is None or partition.partition >= len(topic.partitions):
            return None
        return self._group.progress.get((topic.topic_id, partition.partition))

    def misses(self) -> GroupMisses:
        """Return all ranges."""
        misses = GroupMisses(self._name)
        for partition in sorted(self._offsets):
            progress = self.progress_in(partition)
            if progress is None:
                continue
            if self._brokers.logs.of_partitions(partition.topic, [partition.partition]) == [None]:
                misses.offline.append(partition)
            gaps = self._gaps(progress)
            misses.certain += self._ranges(partition, (gap for gap in gaps if gap.certainty == "certain"))
            misses.unexcused += self._ranges(
                partition, (gap for gap in gaps if gap.certainty == "certain" and not self._is_excused(gap))
            )
            if forgotten := progress.forgotten:
                lowest = min(gaps, default=None)  # the reasons are forgotten too, and the next one is the best guess
                reason = "seek" if lowest is None else lowest.reason
                misses.forgotten.append(MissedRange(*partition, forgotten.start, forgotten.stop, reason, True))
                misses.uncertain.append(misses.forgotten[-1])
            if uncertain := self._ranges(partition, (gap for gap in gaps if gap.certainty == "uncertain")):
                misses.uncertain += uncertain
                ids = (trail.client_id for trail in progress.trails.values())
                misses.client_ids = sorted({*misses.client_ids, *ids})
        return misses

    def ranges_that_fail_a_wait(self, cache: ReadableCache) -> list[MissedRange]:
        """Return the unexcused ranges, including those that are sent again but not committed yet."""
        self._readable, found = cache, []
        for partition in sorted(self._offsets):
            if (progress := self.progress_in(partition)) is not None:
                gaps = (gap for gap in self._gaps(progress) if gap.certainty != "uncertain")
                found += self._ranges(partition, (gap for gap in gaps if not self._is_excused(gap)))
        return found

    def _is_excused(self, gap: Gap) -> bool:
        return gap.reason in DELIBERATE_REASONS or (gap.is_first_start and self._has_consumed)

    @cached_property
    def _has_consumed(self) -> bool:
        assert self._group is not None
        for each in self._group.progress.values():
            each.catch_up()
        return any(each.confirmed or each.doubtful or each.known_from for each in self._group.progress.values())

    def _gaps(self, progress: GroupProgress) -> list[Gap]:
        partition = progress.reads.partition
        (log,) = self._brokers.logs.of_partitions(partition.topic, [partition.partition])
        first_lost: Callable[[], float] = cache(partial(self._first_lost_offset, partition))
        is_open = self._brokers.traffic.reads.is_open
        return list(PartitionGaps(progress, log, self._offsets[partition], first_lost, is_open).gaps())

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
            self._readable[key] = list(readable_records(log.log, gap.start, gap.end))
        yield from self._readable[key]
