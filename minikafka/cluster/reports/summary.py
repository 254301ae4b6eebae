"""The topics and groups of a test as a few lines of text, for messages about failures.

Internal topics appear only if one of their partitions has no leader.
"""

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from itertools import takewhile
from typing import Protocol, Self

from minikafka.broker.requests.request_log import RecordedRequest, RequestLog
from minikafka.cluster.faults.request_faults import RequestFaults
from minikafka.cluster.overview import Overview, TopicState
from minikafka.cluster.polling import lines_or_error
from minikafka.cluster.reports.unreadable_records import UnreadableRecords
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.cluster.waits.log_progress import RecordCount
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.number_ranges import NumberRanges
from minikafka.core.base.words import escape_control_characters, format_member, format_offsets, name_some

LINES_MAX = 36
"""Lines about brokers, topics and groups. `explanation` adds those about clients and events."""
EVENTS_HEADING = "latest events"

_BROKERS_UP = "brokers up:"
_PARTITIONS_MAX = 8
_MEMBERS_MAX = 6

CountRecords = Callable[[str, int], RecordCount | None]
CountUnreadable = Callable[[str, int], UnreadableRecords]
_EXPLANATION_STARTS = ("client ", "clients ", "no client ", EVENTS_HEADING)
_LINES_MAX = 38
_FAULTS_MAX = 6
_REQUESTS_MAX = 6
_EXAMINED_MAX = 1_000
# Every consumer of the classic protocol gets this error once, and continues.
_USUAL = frozenset({ErrorCode.MEMBER_ID_REQUIRED})


class Cause(str):
    """A line that names a likely cause of a failure. Such lines begin the summary.

    Attributes:
        groups: the groups whose members, offsets or deliveries the line is about.
    """

    __slots__ = ("groups",)
    groups: frozenset[str]

    def __new__(cls, text: object, *groups: str | None) -> Self:
        """Mark a text as a cause. None among the groups is ignored, because many events have no group."""
        line = super().__new__(cls, text)
        line.groups = frozenset(group for group in groups if group is not None)
        return line


class Omitted(str):
    """A line that stands for others, which do not fit. It keeps them, so that no cause of a group gets lost.

    If its text is empty, the summary has no line for it.
    """

    __slots__ = ("lines",)
    lines: Sequence[str]

    def __new__(cls, text: str, lines: Sequence[str]) -> Self:
        """Let a text stand for some lines."""
        line = super().__new__(cls, text)
        line.lines = lines
        return line


def format_cluster_summary(
    state: Overview,
    groups: Iterable[Group],
    count_records: CountRecords,
    groups_error: Exception | None = None,
    count_unreadable: CountUnreadable = lambda topic, partition: UnreadableRecords(),
    describe_members: Callable[[Group], Sequence[str]] | None = None,
) -> str:
    """Return brokers, topics and groups, in at most `LINES_MAX` lines.

    Args:
        count_records: returns the number of records of a partition, or None without a leader.
        groups_error: the reason why `groups` may be incomplete.
        count_unreadable: returns the records of a partition that `count_records` leaves out.
        describe_members: returns a line for each member of a group. The default shows its assignment.
    """
    lines = _format_brokers(state)
    if state.topics_problem is not None:
        return "\n".join([*lines, f"topics and groups are unknown: {state.topics_problem}"])
    own = [topic for topic in state.topics.values() if not topic.internal]
    for topic in own:
        lines += _format_topic(topic, count_records, count_unreadable)
    if not own:
        lines.append("no topics")
    if groups_error is not None:
        lines.append(f"groups may be missing: {groups_error}")
    for group in groups:
        lines += _format_group(group, (describe_members or _describe_assignments)(group))
    lines += [*_format_internal_topic(topic) for topic in state.topics.values() if topic.internal]
    return "\n".join(map(escape_control_characters, truncate_lines(lines, LINES_MAX)))


def truncate_lines(lines: Sequence[str], lines_max: int) -> list[str]:
    """Return the lines, with the number of those that are left out if there are too many."""
    if len(lines) <= lines_max:
        return list(lines)
    kept = lines_max - 1
    return [*lines[:kept], Omitted(f"… {len(lines) - kept} more lines", lines[kept:])]


def name_ranges(ranges: Iterable[tuple[TopicPartition, range]]) -> str:
    """Return the first few of some ranges of offsets, after merging them.

    >>> name_ranges((TopicPartition("orders", 0), each) for each in (range(3, 5), range(5, 6), range(9, 10)))
    'orders-0 (offsets 3 to 5) and orders-0 (offset 9)'
    """
    merged: defaultdict[TopicPartition, NumberRanges] = defaultdict(NumberRanges)
    for partition, offsets in ranges:
        merged[partition].add(offsets.start, len(offsets))
    return name_some(
        [f"{key} ({format_offsets(each.start, each.stop)})" for key in sorted(merged) for each in merged[key]]
    )


def _format_brokers(state: Overview) -> list[str]:
    up = [str(broker.id) for broker in state.brokers if broker.condition == "up" and not broker.fenced]
    controller = "none" if state.controller is None else state.controller
    line = f"{_BROKERS_UP} {', '.join(up) or 'none'}; controller: {controller}"
    for broker in state.brokers:
        if broker.condition != "up":
            line += f"; broker {broker.id} is {broker.condition}"
        elif broker.fenced:
            line += f"; broker {broker.id} is fenced"
    for node in state.controllers:
        if node.condition != "up":
            line += f"; controller {node.id} is {node.condition}"
    halted = [node for node in (*state.brokers, *state.controllers) if node.halt_reason]
    halts = [
        f"{'controller' if node in state.controllers else 'broker'} {node.id} has halted: {node.halt_reason}"
        for node in halted
    ]
    return [line, *halts, *filter(None, [state.quorum_problem])]


def _format_topic(topic: TopicState, count_records: CountRecords, count_unreadable: CountUnreadable) -> list[str]:
    records = {state.partition: count_records(topic.name, state.partition) for state in topic.partitions}
    unreadable = {number: count_unreadable(topic.name, number) for number in records}

    def display_priority(state: PartitionState) -> tuple[bool, bool, bool, int]:
        in_sync = state.leader is not None and len(state.isr) == len(state.replicas)
        return in_sync, not unreadable[state.partition], records[state.partition] == RecordCount(0), state.partition

    is_long = len(records) > _PARTITIONS_MAX
    ranked = sorted(topic.partitions, key=display_priority)[_PARTITIONS_MAX - 1 :] if is_long else []
    hidden = {state.partition for state in ranked}
    shown = (state for state in topic.partitions if state.partition not in hidden)
    lines = [f"{_format_partition(state, records[state.partition])}{unreadable[state.partition]}" for state in shown]
    if hidden:
        others = _format_total_record_count([records[number] for number in sorted(hidden)])
        total = UnreadableRecords.total([unreadable[number] for number in hidden])
        lines.append(f"{topic.name}: {len(hidden)} more partitions with {others}{total}")
    return lines


def _format_total_record_count(counts: Sequence[RecordCount | None]) -> str:
    known = [count for count in counts if count is not None]
    if len(known) < len(counts):
        return "an unknown number of records"
    is_exact = all(count.is_exact for count in known)
    return str(RecordCount(sum(count.number for count in known), is_exact))


def _format_partition(state: PartitionState, records: RecordCount | None) -> str:
    leader = "none" if state.leader is None else state.leader
    isr = ",".join(map(str, sorted(state.isr)))
    missing = [str(replica) for replica in state.replicas if replica not in state.isr]
    line = f"{state.topic}-{state.partition}: leader={leader} isr={isr}"
    if missing:
        line += f" (not in sync: {','.join(missing)})"
    return f"{line}, {'records unknown' if records is None else records}"


def _format_group(group: Group, members: Sequence[str]) -> list[str]:
    lines = [str(group), *(f"  {member}" for member in members[:_MEMBERS_MAX])]
    if len(members) > _MEMBERS_MAX:
        lines.append(f"  {len(members) - _MEMBERS_MAX} more members")
    return lines


def _describe_assignments(group: Group) -> list[str]:
    return [
        f"{format_member(member.client_id, member.member_id)} reads {describe_assignment(member)}"
        for member in group.members
    ]


def describe_assignment(member: GroupMember) -> str:
    """Return the first few partitions of a member."""
    shown = ", ".join(map(str, member.partitions[:_PARTITIONS_MAX])) or "nothing"
    left = len(member.partitions) - _PARTITIONS_MAX
    return f"{shown} and {left} more" if left > 0 else shown


def _format_internal_topic(topic: TopicState) -> list[str]:
    """Return one line for an internal topic with partitions that have no leader."""
    leaderless = sum(state.leader is None for state in topic.partitions)
    return [f"{topic.name}: {len(topic.partitions)} partitions, {leaderless} without a leader"] if leaderless else []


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


def failure_report(cluster: SummarySource, notes: Sequence[str] = ()) -> str:
    """Return the summary of a cluster with its fault rules and failed requests, in at most 59 lines.

    Args:
        notes: one more line, or none. It comes before the events, which end the report.
    """
    faults = truncate_lines(lines_or_error("fault rules", lambda: _format_fault_rules(cluster)), _FAULTS_MAX)
    failed = lines_or_error("failed requests", lambda: _format_failed_requests(cluster.requests))
    lines = lines_or_error("topics and groups", lambda: cluster.summary().split("\n"))
    first = next((index for index, line in enumerate(lines) if line.startswith(_BROKERS_UP)), 0)
    causes, lines = [_without_repeated_reason(line, failed) for line in lines[:first]], lines[first:]
    # No topic has a space in its name, so no line of the state begins like this.
    state = list(takewhile(lambda line: not line.startswith(_EXPLANATION_STARTS), lines))
    activity = list(takewhile(lambda line: not line.startswith(EVENTS_HEADING), lines[len(state) :]))
    events = lines[len(state) + len(activity) :]
    activity = [_without_repeated_reason(line, failed) for line in activity]
    room = _LINES_MAX - len(faults) - len(failed)
    report = [*causes, *faults, *truncate_lines(state, room), *failed, *activity, *notes, *events]
    return "\n".join(map(escape_control_characters, report))


def without_shown_lines(report: str, shown: Container[str]) -> str:
    """Return the lines of a report that are new, with the line under which each is indented.

    Args:
        shown: the lines that the reader has seen, without their indentation.
    """
    kept: list[str] = []
    heading = None
    for line in report.split("\n"):
        is_indented = line.startswith(" ")
        if line.strip() in shown:
            heading = heading if is_indented else line
            continue
        kept += [heading, line] if is_indented and heading is not None else [line]
        heading = None
    return "\n".join(kept)


def _without_repeated_reason(line: str, failed_requests: Sequence[str]) -> str:
    """Shorten a client's line if a failed request already says why the broker closed its connection."""
    for request in failed_requests:
        reason = request.partition(": closed the connection: ")[2].removesuffix(">")
        if reason:
            line = line.replace(f"(disconnected: {escape_control_characters(reason)})", "(disconnected, see above)")
    return line


def _format_fault_rules(cluster: SummarySource) -> Iterator[str]:
    for fault in cluster.faults:
        fired = "once" if fault.firings == 1 else f"{fault.firings} times"
        yield f"fault rule: {fault.rule!r}, applied {fired}"


def _format_failed_requests(requests: RequestLog) -> list[str]:
    failed = [f"  {request!r}" for request in _last_failed_requests(requests)]
    return ["last requests that failed:", *failed] if failed else []


def _last_failed_requests(requests: RequestLog) -> Iterable[RecordedRequest]:
    """Return the newest requests with an error, oldest first.

    A refused client connects again and again, so each reason for a close appears once.
    """
    failures: dict[object, RecordedRequest] = {}
    for request in filter(_has_failed, reversed(requests[-_EXAMINED_MAX:])):
        failures.setdefault(request if request.closed is None else (request.client_id, request.closed), request)
        if len(failures) == _REQUESTS_MAX:
            break
    return reversed(failures.values())


def _has_failed(request: RecordedRequest) -> bool:
    """Return False for a request that a fault rule has only delayed or throttled."""
    was_refused = any(rule.drop or rule.error for rule in request.faults)
    return was_refused or bool(request.closed) or not _USUAL.issuperset(request.errors)
