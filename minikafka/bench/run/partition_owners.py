"""Follows which member of a group works on each partition. Pure."""

import math
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

from minikafka.bench.clients.events import ProcessedRun
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges

_IDLE_SPANS_MAX = 20_000
_STRAYS_MAX = 10


class Tenure(NamedTuple):
    """The time from the assignment of a partition to a member until its next assignment."""

    member: str
    from_s: float
    to_s: float


class Rewind(NamedTuple):
    """Why records were processed again.

    Attributes:
        reason: the reason for a handover, or "former-owner" for the work of a member that has been replaced.
        member: the one that gave the partition up, or lost it.
        at_s: when it did so.
    """

    reason: str
    member: str = ""
    at_s: float = 0.0


_UNKNOWN = Rewind("unknown")


class PartitionOwners:
    """Which member of a group works on each partition, and why none did at times.

    A reason is "killed", "uncommitted", "silent", "rewind", "slow", "expired" or "rebalance". It is "evicted" if
    another member got a partition before its owner had noticed the rebalance.

    Attributes:
        idle_spans: partition, start, end and reason of the latest times without a working member.
        stopped_s: the length of all such times.
        overdue: the members whose batch has outlasted `max.poll.interval.ms`.
    """

    def __init__(self) -> None:
        self.idle_spans: deque[tuple[TopicPartition, float, float, str]] = deque(maxlen=_IDLE_SPANS_MAX)
        self.stopped_s = 0.0
        self.overdue: set[str] = set()
        self._handovers: dict[TopicPartition, Rewind] = {}
        self._positions: dict[TopicPartition, int] = {}
        self._rewinds: dict[TopicPartition, Rewind] = {}
        self._last_handovers: dict[TopicPartition, tuple[Rewind, int]] = {}  # with the position at that time
        self._strays: dict[TopicPartition, dict[Rewind, NumberRanges]] = defaultdict(dict)  # offsets of former owners
        self._losses: dict[tuple[TopicPartition, str], float] = {}
        self._owners: dict[TopicPartition, str] = {}
        self._assignments: dict[TopicPartition, list[tuple[str, float]]] = defaultdict(list)
        self._idle: dict[TopicPartition, tuple[float, str]] = {}

    def assign(self, member: str, partitions: Iterable[TopicPartition], at_s: float) -> None:
        """Let a member work on partitions."""
        for partition in partitions:
            former = self._owners.get(partition, "")
            self.release_partitions(former, "rebalance" if former == member else "evicted", at_s, [partition])
            if former != member:
                self._losses[partition, former] = at_s
                self._assignments[partition].append((member, at_s))
            self._owners[partition] = member
            self._end_partition_idle_period(partition, at_s)
        self.overdue.discard(member)

    def release_partitions(
        self, member: str, reason: str, at_s: float, partitions: Iterable[TopicPartition] | None = None
    ) -> None:
        """Store that a member has stopped work on some of its partitions, or on all."""
        reason = "slow" if reason in ("rebalance", "evicted") and member in self.overdue else reason
        for partition in self._owners if partitions is None else partitions:
            if self._owners.get(partition) == member:
                since_s, first_reason = self._idle.setdefault(partition, (at_s, reason))
                self._handovers.setdefault(partition, Rewind(first_reason, member, since_s))

    def tenures_of(self, partition: TopicPartition) -> Iterator[Tenure]:
        """Yield the owners of a partition, in the order of time."""
        for (member, from_s), (_, to_s) in pairwise([*self._assignments[partition], ("", math.inf)]):
            yield Tenure(member, from_s, to_s)

    def owners_at(self, at_s: float) -> set[str]:
        """Return the members that were the latest to get a partition at a time."""
        tenures = (tenure for partition in list(self._assignments) for tenure in self.tenures_of(partition))
        return {tenure.member for tenure in tenures if tenure.from_s <= at_s < tenure.to_s}

    @property
    def has_idle_partition(self) -> bool:
        """True if a partition has no working member now."""
        return bool(self._idle)

    def note_expired_offset(self, partition: TopicPartition) -> None:
        """Store that the next owner of a partition will find no committed offset."""
        self._handovers[partition] = Rewind("expired")

    def update_position_and_get_rewind_reason(
        self, member: str, partition: TopicPartition, run: ProcessedRun
    ) -> Rewind:
        """Follow a partition's position, and return the reason why it last moved back.

        That is the first handover after the work on the records, because later ones find them
        uncommitted already. A former owner that finishes its batch does not move the position.
        """
        strays = self._strays[partition]
        if self._owners.get(partition, member) != member:
            stray = Rewind("former-owner", member, self._losses.get((partition, member), run.at_s))
            offsets = strays.setdefault(stray, NumberRanges())
            offsets.add(run.offset, run.position - run.offset)
            if len(strays) > _STRAYS_MAX:
                del strays[next(iter(strays))]
            return stray
        reason = self._follow_owner(partition, run)
        return next(
            (stray for stray, offsets in strays.items() if any(offsets.ranges_within(run.offset, run.position))), reason
        )

    def _follow_owner(self, partition: TopicPartition, run: ProcessedRun) -> Rewind:
        position = self._positions.get(partition, 0)
        if partition not in self._owners or partition in self._idle:
            self._positions[partition] = max(position, run.position)
            return self._rewinds.get(partition, self._handovers.get(partition, _UNKNOWN))
        if (handover := self._handovers.pop(partition, None)) is not None:
            self._last_handovers[partition] = (handover, position)
        elif run.offset < position:
            # A member that keeps a partition finishes its batch before it returns to the committed offset.
            last, position_then = self._last_handovers.pop(partition, (_UNKNOWN, 0))
            handover = last if run.offset <= position_then and last.reason == "rebalance" else _UNKNOWN
        if handover is not None and (run.offset < position or handover.reason in ("silent", "slow", "evicted")):
            self._rewinds[partition] = handover
        self._positions[partition] = run.position
        return self._rewinds.get(partition, _UNKNOWN)

    def resume_member(self, member: str, at_s: float) -> None:
        """Let a paused member go on with the partitions that no other member has taken."""
        for partition, (_, reason) in list(self._idle.items()):
            if (self._owners[partition], reason) == (member, "silent"):
                self._end_partition_idle_period(partition, at_s)

    def end_idle_periods(self, end_s: float) -> None:
        """Count the times that lasted until the end of the load."""
        for partition in list(self._idle):
            self._end_partition_idle_period(partition, end_s)

    def _end_partition_idle_period(self, partition: TopicPartition, at_s: float) -> None:
        from_s, reason = self._idle.pop(partition, (at_s, ""))
        if at_s > from_s:
            self.idle_spans.append((partition, from_s, at_s, reason))
            self.stopped_s += at_s - from_s
