"""The condition of `wait_consumed`, for a cluster of this process and for any Kafka cluster over TCP."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from minikafka.cluster.polling import Unfinished
from minikafka.cluster.waits.conditions import format_truncated_list
from minikafka.core.base.ids import Offset, TopicPartition

if TYPE_CHECKING:
    from minikafka.cluster.waits.group_view import Group, GroupOffset
    from minikafka.cluster.waits.log_progress import RecordFinder


class GroupWork(NamedTuple):
    """What a group has to consume. Over TCP, only `group` is known.

    Args:
        group: has the offsets of all partitions that count.
        starts: where the group began to read a partition, if that was inferred and no commit has followed.
        held_back: the partitions in which it is going to get a record that a `RecordFinder` does not see.
        unproven: those in a topic that only a consumer reads which has never committed. They count only
            while that consumer is connected, which the value says.
        excused: the offset below which the group may leave records unread, for the partitions in `starts`.
        describe_wrong_commits: returns None unless a commit covers records that the group should have consumed.
    """

    group: Group
    starts: Mapping[TopicPartition, Offset] = {}
    held_back: Container[TopicPartition] = ()
    unproven: Mapping[TopicPartition, bool] = {}
    excused: Mapping[TopicPartition, Offset] = {}
    describe_wrong_commits: Callable[[], str | None] = lambda: None


class Consumption:
    """The `Condition` that a group has committed every record that it is going to read.

    Args:
        read_work: gets the name of the group, and `topics`.
        new_finder: creates a `RecordFinder` for the logs of the cluster.
        topics: None for all topics of the group.

    Raises:
        ValueError: `topics` is empty.
    """

    def __init__(
        self,
        read_work: Callable[[str, Sequence[str] | None], GroupWork],
        new_finder: Callable[[], RecordFinder],
        name: str,
        topics: Sequence[str] | None,
    ) -> None:
        if topics is not None and not (topics and all(isinstance(topic, str) for topic in topics)):
            raise ValueError(f"topics must name at least one topic, or be None for all of the group, not {topics!r}")
        self._read_work = read_work
        # A finder continues one search in each partition.
        self._finder = new_finder()
        self._skipped_finder = new_finder()
        self._name = name
        self._topics = topics

    def __call__(self) -> str | None:
        """Return None if the wait is over, or else what is missing."""
        work = self._read_work(self._name, self._topics)
        group, name = work.group, self._name
        if group.kind == "share":
            raise ValueError(f"{name!r} is a share group, which commits no offsets")
        if group.state == "Dead" and not group.committed:
            return f"there is no group {name!r}"
        found = {partition.topic for partition in group.offsets}
        if missing := [repr(topic) for topic in self._topics or () if topic not in found]:
            return f"there is no topic {format_truncated_list(missing)}"
        if (reason := self._describe_unconsumed_partitions(work)) is not None:
            return reason
        # A group that has never read has consumed nothing, even if its topics are empty.
        if not (group.committed or work.starts or any(member.partitions for member in group.members) or self._topics):
            return f"group {name!r} has no partitions and has committed nothing ({group.state})"
        return self._describe_skipped_records(work) or work.describe_wrong_commits()

    def _describe_skipped_records(self, work: GroupWork) -> str | None:
        """Return None unless the group began to read after records that are neither committed nor excused."""
        self._skipped_finder.reset_ranges_and_read_budget()
        skipped = []
        for partition, start in work.starts.items():
            if partition in work.unproven:
                continue
            first = max(
                work.group.offsets[partition].committed or 0,
                work.excused.get(partition, 0),
                self._skipped_finder.readable_range(partition).start,
            )
            has_record = first < start and self._skipped_finder.has_unconsumed_record(partition, first)
            if has_record is None:
                return Unfinished(f"the skipped part of {partition} is still being read")
            if has_record:
                skipped.append(format_range(partition, first, start))
        return describe_skip(self._name, skipped) if skipped else None

    def _describe_unconsumed_partitions(self, work: GroupWork) -> str | None:
        self._finder.reset_ranges_and_read_budget()
        behind, never_committed = [], []
        for partition, offset in work.group.offsets.items():
            if offset.lag is None:
                behind.append(f"{partition} has no running leader")
                continue
            # Offsets of transaction markers have no record: a lag alone proves nothing.
            first = max(offset.committed or 0, work.starts.get(partition, 0))
            has_record = bool(offset.lag) and self._finder.has_unconsumed_record(partition, first)
            if not work.unproven.get(partition, True):
                continue
            if partition in work.unproven and (has_record or partition in work.held_back):
                # A consumer that is still connected may be a worker before its first commit.
                never_committed.append(str(partition))
            elif has_record:
                behind.append(_describe_lag(partition, offset))
            elif partition in work.held_back:
                behind.append(f"{partition} has a record that is aborted or above the high watermark")
            elif has_record is None and not behind:
                return Unfinished(f"the rest of {partition} is still being read")
        if behind:
            return f"group {self._name!r} has not committed everything: {format_truncated_list(behind)}"
        if never_committed:
            return (
                f"a consumer of the group {self._name!r} reads {format_truncated_list(never_committed)} without ever "
                "committing. Pass the service's topics in `topics`, or give your test's consumer another group.id"
            )
        return None


def format_range(partition: TopicPartition, start: Offset, end: Offset) -> str:
    """Return a partition with some of its offsets, excluding `end`."""
    return f"{partition} (offset {start})" if start == end - 1 else f"{partition} (offsets {start} to {end - 1})"


def describe_skip(name: str, ranges: list[str]) -> str:
    """Return the message for a group that began to read after these ranges."""
    return (
        f"group {name!r} has skipped the records in {format_truncated_list(ranges)}, because it began to read after "
        "them. Set auto.offset.reset=earliest, or write them after wait_for_group. If it skips them on purpose, "
        "write a later record to each of these partitions after wait_for_group, or use only wait_for_group"
    )


def _describe_lag(partition: TopicPartition, offset: GroupOffset) -> str:
    if offset.committed is None:
        return f"{partition} ends at offset {offset.high_watermark} and has no committed offset"
    return f"{partition} at {offset.committed} of {offset.high_watermark}"
