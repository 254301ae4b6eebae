"""The lines of a summary about brokers, topics and groups.

Internal topics appear only if one of their partitions has no leader.
"""

from collections.abc import Callable, Container, Iterable, Mapping, Sequence

from minikafka.cluster.overview import Overview, TopicState
from minikafka.cluster.reports.unreadable_records import UnreadableRecords
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.cluster.waits.log_progress import RecordCount
from minikafka.core.base.words import escape_control_characters, format_member, name_some, truncate_lines

LINES_MAX = 36

_PARTITIONS_MAX = 8
_MEMBERS_MAX = 6

type CountRecords = Callable[[str, int], RecordCount | None]
type CountUnreadable = Callable[[str, int], UnreadableRecords]


def format_cluster_summary(
    state: Overview,
    groups: Iterable[Group],
    count_records: CountRecords,
    groups_error: Exception | None = None,
    count_unreadable: CountUnreadable = lambda topic, partition: UnreadableRecords(),
    find_subscriptions: Callable[[Group], Mapping[str, Sequence[str]]] = lambda group: {},
) -> list[str]:
    """Return at most `LINES_MAX` lines about brokers, topics and groups.

    Args:
        count_records: returns the number of records of a partition, or None without a leader.
        groups_error: the reason why `groups` may be incomplete.
        count_unreadable: returns the records of a partition that `count_records` leaves out.
        find_subscriptions: returns the topics of a group's members by their ids, as far as they are known.
    """
    lines = _format_brokers(state)
    if state.topics_problem is not None:
        return list(map(escape_control_characters, [*lines, f"topics and groups are unknown: {state.topics_problem}"]))
    own = [topic for topic in state.topics.values() if not topic.internal]
    for topic in own:
        lines += _format_topic(topic, count_records, count_unreadable)
    if not own:
        lines.append("no topics")
    if groups_error is not None:
        lines.append(f"groups may be missing: {groups_error}")
    for group in groups:
        lines += _format_group(group, find_subscriptions(group), state.topics)
    lines += [*_format_internal_topic(topic) for topic in state.topics.values() if topic.internal]
    return list(map(escape_control_characters, truncate_lines(lines, LINES_MAX)))


def _format_brokers(state: Overview) -> list[str]:
    up = [str(broker.id) for broker in state.brokers if broker.condition == "up" and not broker.fenced]
    controller = "none" if state.controller is None else state.controller
    line = f"brokers up: {', '.join(up) or 'none'}; controller: {controller}"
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


def _format_group(group: Group, subscriptions: Mapping[str, Sequence[str]], topics: Container[str]) -> list[str]:
    lines = [str(group)]
    for member in group.members[:_MEMBERS_MAX]:
        line = f"  {format_member(member.client_id, member.member_id)} {_format_assignment(group, member)}"
        subscribed = subscriptions.get(member.member_id, ())
        if subscribed and not any(partition.topic in subscribed for partition in member.partitions):
            names = [topic if topic in topics else f"{topic} (no such topic)" for topic in subscribed]
            line += f"; it subscribes to {name_some(names)}"
        lines.append(line)
    if len(group.members) > _MEMBERS_MAX:
        lines.append(f"  {len(group.members) - _MEMBERS_MAX} more members")
    return lines


def _format_assignment(group: Group, member: GroupMember) -> str:
    """Return the first few partitions of a member. It need not read all that it holds."""
    if not member.partitions:
        return "holds nothing" if group.is_stable else "waits for its assignment"
    shown = f"holds {', '.join(map(str, member.partitions[:_PARTITIONS_MAX]))}"
    left = len(member.partitions) - _PARTITIONS_MAX
    return f"{shown} and {left} more" if left > 0 else shown


def _format_internal_topic(topic: TopicState) -> list[str]:
    """Return one line for an internal topic with partitions that have no leader."""
    leaderless = sum(state.leader is None for state in topic.partitions)
    return [f"{topic.name}: {len(topic.partitions)} partitions, {leaderless} without a leader"] if leaderless else []
