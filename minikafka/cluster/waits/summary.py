"""The topics and groups of a test as a few lines of text, for messages about failures.

Internal topics appear only if one of their partitions has no leader or too few replicas in sync.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Protocol

from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
from minikafka.cluster.faults.request_faults import RequestFaults
from minikafka.cluster.overview import Overview, TopicState
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group
from minikafka.cluster.waits.log_progress import RecordCount
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.words import printable

LINES_MAX = 36
"""Lines of a summary. A message has a few more, and stays below 40."""

_PARTITIONS_MAX = 8
_MEMBERS_MAX = 6

CountRecords = Callable[[str, int], RecordCount | None]
_LINES_MAX = 38
_FAULTS_MAX = 6
_REQUESTS_MAX = 6
_EXAMINED_MAX = 1_000
# Every consumer of the classic protocol gets this error once, and continues.
_USUAL = frozenset({ErrorCode.MEMBER_ID_REQUIRED})


def summary(
    state: Overview,
    groups: Iterable[Group],
    count: CountRecords,
    groups_error: Exception | None = None,
) -> str:
    """Return brokers, topics and groups, in at most `LINES_MAX` lines.

    Args:
        count: returns the number of records of a partition, or None without a leader.
        groups_error: the reason why `groups` may be incomplete.
    """
    lines = _brokers(state)
    if state.metadata_offset < 0:
        return "\n".join(lines)
    own = [topic for topic in state.topics.values() if not topic.internal]
    for topic in own:
        lines += _topic(topic, count)
    if not own:
        lines.append("no topics")
    if groups_error is not None:
        lines.append(f"groups may be missing: {groups_error}")
    for group in groups:
        lines += _group(group)
    lines += [
        line for topic in state.topics.values() if topic.internal for line in _internal(topic)
    ]
    return "\n".join(map(printable, shortened(lines, LINES_MAX)))


def shortened(lines: Sequence[str], lines_max: int) -> list[str]:
    """Return the lines, with the number of those that are left out if there are too many."""
    if len(lines) <= lines_max:
        return list(lines)
    kept = lines_max - 1
    return [*lines[:kept], f"… {len(lines) - kept} more lines"]


def _brokers(state: Overview) -> list[str]:
    up = [str(each.id) for each in state.brokers if each.condition == "up" and not each.fenced]
    controller = "none" if state.controller is None else state.controller
    line = f"brokers up: {', '.join(up) or 'none'}; controller: {controller}"
    for each in state.brokers:
        if each.condition != "up":
            line += f"; broker {each.id} is {each.condition}"
        elif each.fenced:
            line += f"; broker {each.id} is fenced"
    return [line]


def _topic(topic: TopicState, count: CountRecords) -> list[str]:
    records = {each.partition: count(topic.name, each.partition) for each in topic.partitions}

    def dull(each: PartitionState) -> tuple[bool, bool, int]:
        in_sync = each.leader is not None and len(each.isr) == len(each.replicas)
        return in_sync, records[each.partition] == RecordCount(0), each.partition

    is_long = len(records) > _PARTITIONS_MAX
    ranked = sorted(topic.partitions, key=dull)[_PARTITIONS_MAX - 1 :] if is_long else []
    hidden = {each.partition for each in ranked}
    shown = (each for each in topic.partitions if each.partition not in hidden)
    lines = [_partition(each, records[each.partition]) for each in shown]
    if hidden:
        others = _total([records[number] for number in sorted(hidden)])
        lines.append(f"{topic.name}: {len(hidden)} more partitions with {others}")
    return lines


def _total(counts: Sequence[RecordCount | None]) -> str:
    known = [count for count in counts if count is not None]
    if len(known) < len(counts):
        return "an unknown number of records"
    is_exact = all(count.is_exact for count in known)
    return str(RecordCount(sum(count.number for count in known), is_exact))


def _partition(state: PartitionState, records: RecordCount | None) -> str:
    leader = "none" if state.leader is None else state.leader
    isr = ",".join(map(str, sorted(state.isr)))
    missing = [str(each) for each in state.replicas if each not in state.isr]
    line = f"{state.topic}-{state.partition}: leader={leader} isr={isr}"
    if missing:
        line += f" (not in sync: {','.join(missing)})"
    return f"{line}, {'records unknown' if records is None else records}"


def _group(group: Group) -> list[str]:
    lines = [str(group)]
    for member in group.members[:_MEMBERS_MAX]:
        read = ", ".join(map(str, member.partitions[:_PARTITIONS_MAX])) or "nothing"
        left = len(member.partitions) - _PARTITIONS_MAX
        more = f" and {left} more" if left > 0 else ""
        lines.append(f"  {member.client_id or member.member_id} reads {read}{more}")
    if len(group.members) > _MEMBERS_MAX:
        lines.append(f"  {len(group.members) - _MEMBERS_MAX} more members")
    return lines


def _internal(topic: TopicState) -> list[str]:
    """Return one line for an internal topic whose requests may fail."""
    headless = sum(each.leader is None for each in topic.partitions)
    needed = int(topic.config.get("min.insync.replicas", 1))
    short = sum(len(each.isr) < needed for each in topic.partitions if each.leader is not None)
    problems = []
    if headless:
        problems.append(f"{headless} without a leader")
    if short:
        problems.append(f"{short} with fewer than {needed} replicas in sync")
    if not problems:
        return []
    return [f"{topic.name}: {len(topic.partitions)} partitions, {', '.join(problems)}"]


class SummarySource(Protocol):
    """A cluster, as the report reads it."""

    @property
    def faults(self) -> RequestFaults:
        """The active fault rules."""
        ...

    @property
    def requests(self) -> RequestLog:
        """The requests of clients."""
        ...

    def summary(self) -> str:
        """Return topics and groups as text."""
        ...


def failure_report(cluster: SummarySource) -> str:
    """Return the state of a cluster after a test has failed, in at most 40 lines."""
    faults = shortened([f"fault rule: {each}" for each in _faults(cluster)], _FAULTS_MAX)
    failed = [f"  {each!r}" for each in _last_failed(cluster.requests)]
    if failed:
        failed.insert(0, "last requests that failed:")
    try:
        state = cluster.summary().split("\n")
    except KafkaError as error:
        state = [f"topics and groups are unknown: {error}"]
    room = _LINES_MAX - len(faults) - len(failed)
    return "\n".join(map(printable, [*faults, *shortened(state, room), *failed]))


def _faults(cluster: SummarySource) -> Iterator[str]:
    for each in cluster.faults:
        fired = "once" if each.fired == 1 else f"{each.fired} times"
        yield f"{each.rule!r}, applied {fired}"


def _last_failed(requests: RequestLog) -> Iterable[RecordedRequest]:
    """Return the newest requests with an error, oldest first.

    A refused client connects again and again, so each reason for a close appears once.
    """
    found: dict[object, RecordedRequest] = {}
    for each in filter(_failed, reversed(requests[-_EXAMINED_MAX:])):
        found.setdefault(each if each.closed is None else (each.client_id, each.closed), each)
        if len(found) == _REQUESTS_MAX:
            break
    return reversed(found.values())


def _failed(request: RecordedRequest) -> bool:
    return bool(request.faults or request.closed) or not _USUAL.issuperset(request.errors)
