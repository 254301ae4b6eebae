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
        starts: where the group began to read a partition, if that is known. It never gets an earlier record.
        held_back: the partitions in which it is going to get a record that a `RecordFinder` does not see.
    """

    group: Group
    starts: Mapping[TopicPartition, Offset] = {}
    held_back: Container[TopicPartition] = ()


class Consumption:
    """The `Condition` that a group has committed every record that it is going to read.

    Args:
        read_work: gets the name of the group, and `topics`.
        topics: None for all topics of the group.

    Attributes:
        doubt: a warning for the caller, once the condition holds; otherwise None.

    Raises:
        ValueError: `topics` is empty.
    """

    def __init__(
        self,
        read_work: Callable[[str, Sequence[str] | None], GroupWork],
        finder: RecordFinder,
        name: str,
        topics: Sequence[str] | None,
    ) -> None:
        if topics is not None and not (topics and all(isinstance(topic, str) for topic in topics)):
            raise ValueError(f"topics must name at least one topic, or be None for all of the group, not {topics!r}")
        self.doubt: str | None = None
        self._read_work = read_work
        self._finder = finder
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
        skipped = [str(partition) for partition, start in work.starts.items() if start]
        if skipped and not group.committed:
            self.doubt = (
                f"the group {name!r} has consumed nothing, because it skipped the records in "
                f"{format_truncated_list(skipped)}. Call wait_for_group before you write, or set "
                "auto.offset.reset=earliest."
            )
        return None

    def _describe_unconsumed_partitions(self, work: GroupWork) -> str | None:
        self._finder.reset_ranges_and_read_budget()
        behind = []
        for partition, offset in work.group.offsets.items():
            if offset.lag is None:
                behind.append(f"{partition} has no running leader")
                continue
            # Offsets of transaction markers have no record: a lag alone proves nothing.
            first = max(offset.committed or 0, work.starts.get(partition, 0))
            has_record = bool(offset.lag) and self._finder.has_unconsumed_record(partition, first)
            if has_record:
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
