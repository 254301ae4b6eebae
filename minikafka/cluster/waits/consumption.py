"""The condition of `wait_consumed`, for a cluster of this process and for any Kafka cluster over TCP."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from minikafka.cluster.polling import Unfinished
from minikafka.cluster.waits.conditions import format_truncated_list
from minikafka.cluster.waits.doubts import mark_tolerated
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import format_count

if TYPE_CHECKING:
    from minikafka.cluster.waits.group_view import Group, GroupOffset
    from minikafka.cluster.waits.log_progress import RecordFinder


class GroupWork(NamedTuple):
    """What a group has to consume. Over TCP, only `group` is known.

    Args:
        group: has the offsets of all partitions that count.
        starts: where the group began to read a partition, if that was inferred and no commit has followed.
        held_back: the partitions in which it is going to get a record that a `RecordFinder` does not see.
        unproven: those that do not count, because only a consumer that has never committed reads their topic.
            The value is True if that consumer is still connected.
    """

    group: Group
    starts: Mapping[TopicPartition, Offset] = {}
    held_back: Container[TopicPartition] = ()
    unproven: Mapping[TopicPartition, bool] = {}


class Consumption:
    """The `Condition` that a group has committed every record that it is going to read.

    Args:
        read_work: gets the name of the group, and `topics`.
        new_finder: creates a `RecordFinder` for the logs of the cluster.
        topics: None for all topics of the group.

    Attributes:
        doubt: a warning for the caller, once the condition holds; otherwise None.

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
        self.doubt: str | None = None
        self._left_out: dict[TopicPartition, bool] = {}
        self._offsets: Mapping[TopicPartition, GroupOffset] = {}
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
        self._offsets = group.offsets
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
        return self._look_for_skipped_records(work)

    def doubt_about_other_readers(self, *, only_connected: bool = False) -> str | None:
        """Return a warning if the last check has left out records of a consumer that has never committed."""
        names = [
            str(partition) for partition, is_connected in self._left_out.items() if is_connected or not only_connected
        ]
        if not names:
            return None
        return (
            f"it left out {format_truncated_list(names)}, which a consumer of the group {self._name!r} has read "
            "without ever committing. Pass the service's topics, or give your test's consumer another group.id."
        )

    def doubt_about_commits(self) -> str | None:
        """Return a warning if the last check has found a committed offset beyond the end of its log."""
        beyond = [
            f"offset {offset.committed} in {partition}, which ends at offset {offset.high_watermark}"
            for partition, offset in self._offsets.items()
            if offset.high_watermark is not None and (offset.committed or 0) > offset.high_watermark
        ]
        if not beyond:
            return None
        others = f" (and likewise in {format_count(len(beyond) - 1, 'more partition')})" if len(beyond) > 1 else ""
        return mark_tolerated(
            f"the group {self._name!r} has committed {beyond[0]}{others}, so it may not have read the last records "
            "there. If the log has lost its end, new records have reused offsets that the group had committed."
        )

    def _look_for_skipped_records(self, work: GroupWork) -> Unfinished | None:
        """Set the doubt if records are left that only a start excuses."""
        self._skipped_finder.reset_ranges_and_read_budget()
        skipped = []
        for partition, start in work.starts.items():
            offset = work.group.offsets[partition]
            first = max(offset.committed or 0, self._skipped_finder.readable_range(partition).start)
            has_record = first < start and self._skipped_finder.has_unconsumed_record(partition, first)
            if has_record is None:
                return Unfinished(f"the skipped part of {partition} is still being read")
            if has_record:
                offsets = f"offset {first}" if first == start - 1 else f"offsets {first} to {start - 1}"
                skipped.append(f"{partition} ({offsets})")
        self.doubt = None
        if skipped:
            self.doubt = (
                f"the group {self._name!r} seems to have skipped the records in {format_truncated_list(skipped)}. "
                "If it has to read them, set auto.offset.reset=earliest, or write them after wait_for_group."
            )
        return None

    def _describe_unconsumed_partitions(self, work: GroupWork) -> str | None:
        self._finder.reset_ranges_and_read_budget()
        self._left_out = {}
        behind = []
        for partition, offset in work.group.offsets.items():
            if offset.lag is None:
                behind.append(f"{partition} has no running leader")
                continue
            # Offsets of transaction markers have no record: a lag alone proves nothing.
            first = max(offset.committed or 0, work.starts.get(partition, 0))
            has_record = bool(offset.lag) and self._finder.has_unconsumed_record(partition, first)
            if partition in work.unproven:
                if has_record is not False or partition in work.held_back:
                    self._left_out[partition] = work.unproven[partition]
            elif has_record:
                behind.append(_describe_lag(partition, offset))
            elif partition in work.held_back:
                behind.append(f"{partition} has a record that is aborted or above the high watermark")
            elif has_record is None and not behind:
                return Unfinished(f"the rest of {partition} is still being read")
        if not behind:
            return None
        return f"group {self._name!r} has not committed everything: {format_truncated_list(behind)}"


def _describe_lag(partition: TopicPartition, offset: GroupOffset) -> str:
    if offset.committed is None:
        return f"{partition} ends at offset {offset.high_watermark} and has no committed offset"
    return f"{partition} at {offset.committed} of {offset.high_watermark}"
