"""The condition of `wait_consumed`, for a cluster of this process and for any Kafka cluster over TCP."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from typing import NamedTuple

from minikafka.cluster.polling import Unfinished
from minikafka.cluster.waits.conditions import format_truncated_list
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import format_offsets
lazy from minikafka.cluster.missed.miss_finder import GroupMisses, ReadableCache
lazy from minikafka.cluster.waits.group_view import Group, GroupOffset
lazy from minikafka.cluster.waits.log_progress import RecordFinder

_ADVICE = {
    "latest": "Set auto.offset.reset=earliest, or write them after wait_for_group",
    "new-partition": "Set auto.offset.reset=earliest",
    "expired": "Set auto.offset.reset=earliest, or raise offsets.retention.minutes",
    "out-of-range": "Set auto.offset.reset=earliest",
    "retention": "Let the group commit them sooner, or raise retention.ms or retention.bytes",
    "truncation": "Reset the group to the first of them, or prevent the loss",
    "recreated": "Stop the consumers before you delete a topic, or reset the group to the first of them",
    "beyond-end": "Commit the offset of the last record plus one. A position is already that offset",
}
"""For each reason that fails the wait."""


class GroupWork(NamedTuple):
    """What a group has to consume. Over TCP, only `group` is known.

    Args:
        group: has the offsets of all partitions that count.
        starts: the offset from which its consumer still has to commit a partition, if that consumer is known.
        shared_client_ids: the partitions in which it might have less to commit if its connections were known.
        held_back: the partitions in which it is going to get a record that a `RecordFinder` does not see.
        unproven: those in a topic that only a consumer reads which has never committed. They count only
            while that consumer is connected, which the value says.
        find_missed: returns the missed records that the test has not caused on purpose.
    """

    group: Group
    starts: Mapping[TopicPartition, Offset] = {}
    shared_client_ids: Mapping[TopicPartition, str] = {}
    held_back: Container[TopicPartition] = ()
    unproven: Mapping[TopicPartition, bool] = {}
    find_missed: Callable[[ReadableCache], GroupMisses | None] = lambda cache: None


class Consumption:
    """The `Condition` that a group has committed every record that it is going to read.

    Args:
        read_work: gets the name of the group, and `topics`.
        new_finder: creates a `RecordFinder` for the logs of the cluster.
        topics: None for all topics of the group.
        allow_missed: missed records do not hold up the wait.

    Raises:
        ValueError: `topics` is empty.
    """

    def __init__(
        self,
        read_work: Callable[[str, Sequence[str] | None], GroupWork],
        new_finder: Callable[[], RecordFinder],
        name: str,
        topics: Sequence[str] | None,
        *,
        allow_missed: bool = False,
    ) -> None:
        if topics is not None and not (topics and all(isinstance(topic, str) for topic in topics)):
            raise ValueError(f"topics must name at least one topic, or be None for all of the group, not {topics!r}")
        self._read_work = read_work
        # A finder continues one search in each partition.
        self._finder = new_finder()
        self._allow_missed = allow_missed
        self._readable: ReadableCache = {}
        self._name = name
        self._topics = topics

    def __call__(self) -> str | Unfinished | None:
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
        reason = self._describe_unconsumed_partitions(work)
        misses = None if self._allow_missed else work.find_missed(self._readable)
        if misses is not None and (misses.certain or misses.uncertain):
            return _describe_missed(misses, reason)
        if reason is not None:
            return reason
        # A group that has never read has consumed nothing, even if its topics are empty.
        if not (group.committed or work.starts or any(member.partitions for member in group.members) or self._topics):
            return f"group {name!r} has no partitions and has committed nothing ({group.state})"
        return None

    def _describe_unconsumed_partitions(self, work: GroupWork) -> str | Unfinished | None:
        self._finder.reset_ranges_and_read_budget()
        behind, never_committed = {}, []
        for partition, offset in work.group.offsets.items():
            if offset.lag is None:
                behind[partition] = f"{partition} has no running leader"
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
                behind[partition] = _describe_lag(partition, offset)
            elif partition in work.held_back:
                behind[partition] = f"{partition} has a record that is aborted or above the high watermark"
            elif has_record is None and not behind:
                return Unfinished(f"the rest of {partition} is still being read")
        if behind:
            places = format_truncated_list(list(behind.values()))
            return f"group {self._name!r} has not committed everything: {places}{_describe_namesakes(work, behind)}"
        if never_committed:
            return (
                f"a consumer of the group {self._name!r} reads {format_truncated_list(never_committed)} without ever "
                "committing. Pass the service's topics in `topics`, or give your test's consumer another group.id"
            )
        return None


def _describe_namesakes(work: GroupWork, behind: Iterable[TopicPartition]) -> str:
    """Return a sentence for a wait that might have ended if the group's connections were known."""
    partition = next((each for each in behind if each in work.shared_client_ids), None)
    if partition is None:
        return ""
    return (
        f". The cluster cannot tell which records of {partition} the group reads, because several connections with the "
        f"client id {work.shared_client_ids[partition]!r} may be its own. Give its consumers a client.id of their own"
    )


def _describe_missed(misses: GroupMisses, unconsumed: str | Unfinished | None) -> str:
    """Return the message for the first cause of missed records, with its advice."""
    name, missed = misses.name, misses.certain
    rest = f". Besides, {unconsumed}" if isinstance(unconsumed, str) else ""
    if not missed:
        return f"{misses.describe_uncertainty()}{rest}"
    first = missed[0]
    alike = [each for each in missed if each.reason == first.reason]
    places = [f"{each.topic}-{each.partition} ({format_offsets(each.start_offset, each.end_offset)})" for each in alike]
    others = "" if len(alike) == len(missed) else f" For its other gaps, call missed_records({name!r})."
    return (
        f"group {name!r} has missed the records in {format_truncated_list(places)}: {first.cause}.{others} "
        f"{_ADVICE[first.reason]}. If your test expects this gap, pass allow_missed=True{rest}"
    )


def _describe_lag(partition: TopicPartition, offset: GroupOffset) -> str:
    if offset.committed is None:
        return f"{partition} ends at offset {offset.high_watermark} and has no committed offset"
    return f"{partition} at {offset.committed} of {offset.high_watermark}"
