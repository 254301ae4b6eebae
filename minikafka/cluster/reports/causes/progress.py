"""Rules about groups that do not read their records, or do not get past one."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import ceil
from string.templatelib import Template

from minikafka.advice import cures
from minikafka.cluster.findings.finding import Advice, Finding, rule
from minikafka.cluster.findings.sentences import Member
from minikafka.cluster.reports.departure_words import state_departure
from minikafka.cluster.reports.facts import Facts
from minikafka.cluster.reports.group_starts import has_not_fetched
from minikafka.cluster.reports.repeated_delivery import STUCK_DELIVERIES, reason_of_departure
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.cluster.waits.known_clients import Presence
from minikafka.core.base.events import PartitionAdded, RebalanceStarted
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.state.classic_group import GroupState

_SETTLING_MS = 5_000
"""A leader that has assigned the partitions without their metadata starts another rebalance within this time."""
_STALLS_MAX = 3
"""The partitions of one stuck group that get a line each."""
_ABSENCES = frozendict({Presence.GONE: "is disconnected", Presence.UNKNOWN: "may have lost its coordinator"})


def _lag_in(group: Group, partitions: Iterable[TopicPartition]) -> int:
    return sum(max(group.offsets[each].lag or 0, 0) for each in partitions if each in group.offsets)


# --- a record that a group does not get past ---


@rule(
    "stuck",
    f"A group was sent its next record at least {STUCK_DELIVERIES} times, and its consumers have made no progress in "
    "between. The handler may fail on that record or on a later one before the commit, the consumer may stop for another "
    "reason, or it may not commit the record's offset plus 1. The cure applies only if the handler fails on that record.",
    cures.skip_record("billing", "orders", 2, 7),
)
def _stuck(facts: Facts) -> Iterator[Finding]:
    for name, stalls in facts.deliveries.stalls.items():
        partitions = sorted(stalls, key=lambda each: (-stalls[each].times, each))
        for number, partition in enumerate(partitions[:_STALLS_MAX], 1):
            offset, times = stalls[partition]
            others = partitions[_STALLS_MAX:] if number == _STALLS_MAX else []
            likewise = t", and likewise in {others}" if others else t""
            cure = cures.skip_record(name, partition.topic, partition.partition, offset)
            yield Finding(
                t"group {name} is stuck at {partition} offset {offset}: it was sent that record {times:time}, and has "
                t"not committed it{likewise}. Either your handler fails on it or on a later record before the commit, "
                t"or the consumer stops or pauses for another reason first, or your program does not commit the "
                t"record's offset plus 1; your log tells which",
                (Advice(cure, condition="Only if the handler fails on this record"),),
                (name,),
            )


# --- members that hold their group up ---


@rule("awaited-member", "A rebalance waits for a member. The line says for how long.", cures.LOWER_SESSION_TIMEOUT)
def _awaited_member(facts: Facts) -> Iterator[Finding]:
    for group in facts.groups.values():
        awaited = _awaited_members(facts, group)
        for member in (each for each in group.members if each.member_id in awaited):
            state = _ABSENCES.get(facts.known.presence(group, member), "is connected, but has not done its part")
            held = t" and holds {list(member.partitions)}" if member.partitions else t""
            yield Finding(
                t"group {group.name}: the rebalance waits for {Member(member.client_id, member.member_id)}, "
                t"which {state}{held}{_state_deadline(facts, group, member, is_awaited=True)}",
                _advise_shorter_session(facts, group, member),
                (group.name,),
            )


@rule(
    "absent-member",
    "A member is disconnected, and keeps its partitions until its session expires. If it may be connecting again, that "
    "counts only while records wait for it.",
    cures.LOWER_SESSION_TIMEOUT,
)
def _absent_member(facts: Facts) -> Iterator[Finding]:
    for group in facts.groups.values():
        awaited = _awaited_members(facts, group)
        for member in (each for each in group.members if each.partitions and each.member_id not in awaited):
            presence = facts.known.presence(group, member)
            if presence is Presence.UNKNOWN and not _lag_in(group, member.partitions):
                continue
            if absence := _ABSENCES.get(presence):
                yield Finding(
                    t"group {group.name}: {Member(member.client_id, member.member_id)} {absence}, and holds "
                    t"{list(member.partitions)}{_state_deadline(facts, group, member, is_awaited=False)}",
                    _advise_shorter_session(facts, group, member),
                    (group.name,),
                )


def _awaited_members(facts: Facts, group: Group) -> set[str]:
    """Return the ids of the members without which a rebalance cannot end."""
    if (runner := facts.known.runner_of(group.name)) is None:
        return set()
    if (modern := runner.coordinator.consumer_group(group.name)) is not None:
        # The others have reached the group's epoch, and at most wait for partitions.
        return {key for key, member in modern.members.items() if member.epoch != modern.epoch or member.is_revoking}
    classic = runner.coordinator.classic_group(group.name)
    if classic is not None and classic.state is GroupState.PREPARING_REBALANCE:
        return {key for key, member in classic.members.items() if member.awaiting_join is None}
    if classic is not None and classic.state is GroupState.COMPLETING_REBALANCE and classic.leader is not None:
        return {classic.leader}
    return set()


def _state_deadline(facts: Facts, group: Group, member: GroupMember, *, is_awaited: bool) -> Template:
    """Say when the coordinator removes a member, unless the member acts first."""
    if (runner := facts.known.runner_of(group.name)) is None:
        return t""
    presence = facts.known.presence(group, member)
    is_absent = presence is not Presence.CONNECTED
    keys: list[tuple[str, ...]] = []
    if is_absent:  # the heartbeats of a connected member extend its session
        keys += [("heartbeat", group.name, member.member_id), ("session", group.name, member.member_id)]
    if is_awaited:
        keys += [("revocation", group.name, member.member_id), ("sync", group.name)]
        if member.instance_id is None:  # a static member outlasts the join phase (KIP-345)
            keys.append(("join", group.name))
    timers = runner.coordinator.table.timers
    deadlines = [deadline for key in keys if (deadline := timers.deadline_ms(key)) is not None]
    if not deadlines:
        return t""
    now_ms = facts.brokers.nodes[group.coordinator].broker.clock.monotonic_ms()
    seconds = ceil(max(0, min(deadlines) - now_ms) / 1000)
    if not is_absent:
        return t"; it has {seconds} s left"
    if presence is Presence.UNKNOWN:
        return t"; unless it reaches the coordinator, it is removed in {seconds} s"
    if facts.brokers.data is not None:  # its clock cannot be advanced
        return t"; it is removed in {seconds} s"
    return t"; it is removed in {seconds} s, which clock.advance(seconds={seconds}) skips"


def _advise_shorter_session(facts: Facts, group: Group, member: GroupMember) -> tuple[Advice, ...]:
    # A static member keeps its partitions on purpose, and other kinds of groups have other settings.
    is_consumer = group.kind in ("classic", "consumer") and member.instance_id is None
    if not is_consumer or facts.known.presence(group, member) is not Presence.GONE:
        return ()
    return (Advice(cures.LOWER_SESSION_TIMEOUT, facts.program_of_member(group.name, member.member_id)),)


# --- partitions that no member reads ---


@rule(
    "unheld-partition",
    f"A group has been Stable for {_SETTLING_MS // 1000} seconds, and records wait in a partition that none of the "
    "topic's subscribers holds.",
    cures.GROUP_PER_SUBSCRIPTION,
    cures.TOPIC_FIRST,
)
def _unheld_partition(facts: Facts) -> Iterator[Finding]:
    for group in facts.groups.values():
        if not group.is_stable or group.kind not in ("classic", "consumer"):
            continue
        subscriptions = facts.known.subscriptions(group)
        unheld = _find_unheld_partitions(group, subscriptions)
        if not (lag := _lag_in(group, unheld)) or facts.wall_ms - _changed_ms(facts, group, unheld) < _SETTLING_MS:
            continue
        reasons, cure = t"its members have not noticed these partitions yet", cures.TOPIC_FIRST
        if group.kind == "classic" and len({frozenset(topics) for topics in subscriptions.values()}) > 1:
            own_topics = (
                t"its members subscribe to different topics and its leader assigns only its own, as kafkajs does"
            )
            reasons, cure = t"{own_topics}, or {reasons}", cures.GROUP_PER_SUBSCRIPTION
        yield Finding(
            t"group {group.name} is Stable, but no subscriber holds {unheld}, with a lag of {lag}. "
            t"Either {reasons}, or the assignor leaves them out",
            (Advice(cure, facts.program_of_member(group.name, group.members[0].member_id), "In the first case"),),
            (group.name,),
        )


def _find_unheld_partitions(group: Group, subscriptions: Mapping[str, Sequence[str]]) -> list[TopicPartition]:
    subscribed = {*topics for topics in subscriptions.values()}
    held = {
        partition
        for member in group.members
        for partition in member.partitions
        if partition.topic in subscriptions.get(member.member_id, ())
    }
    return [partition for partition in group.offsets if partition.topic in subscribed and partition not in held]


def _changed_ms(facts: Facts, group: Group, partitions: Sequence[TopicPartition]) -> int:
    """Return the wall time at which a group last became Stable, or one of these partitions was created."""
    runner = facts.known.runner_of(group.name)
    classic = None if runner is None else runner.coordinator.classic_group(group.name)
    places = set(partitions)
    return max(
        [
            0 if classic is None else classic.state_timestamp_ms,
            *(event.time_ms for event in facts.events(RebalanceStarted) if event.group == group.name),
            *(event.time_ms for event in facts.events(PartitionAdded) if (event.topic, event.partition) in places),
        ]
    )


@rule("abandoned-group", "Records wait for a group whose last member has dropped out, and no other has joined.")
def _abandoned_group(facts: Facts) -> Iterator[Finding]:
    for group in facts.groups.values():
        former = facts.brokers.clients.members_of(group.name).values()
        if group.members or not former or not group.protocol_type or not (lag := _lag_in(group, group.offsets)):
            continue
        consumer = max(former, key=lambda member: member.last_request).consumer
        lifetime = None if consumer is None else consumer.lifetime
        if lifetime is not None and (reason := reason_of_departure(lifetime, facts.steady_ms)):
            yield Finding(
                t"group {group.name} has no members, and a lag of {lag}: its last member "
                t"{Member(lifetime.client_id, lifetime.member_id)} {state_departure(reason, lifetime)}",
                groups=(group.name,),
            )


@rule("no-fetch", "A member has asked for its group's offset in a partition with records, but has not fetched them.")
def _no_fetch(facts: Facts) -> Iterator[Finding]:
    places: defaultdict[tuple[str, Member], list[TopicPartition]] = defaultdict(list)
    for expected in facts.starts:
        group, consumer = facts.groups.get(expected.group), expected.consumer
        if group is None or not consumer.member_id or not has_not_fetched(expected):
            continue
        # A member that has ended before its first fetch does no harm if another has read the partition.
        is_read = any(
            each.progress.partition == expected.partition and any(hypothesis.sent for hypothesis in each.hypotheses)
            for each in facts.deliveries.partitions.get(expected.group, ())
        )
        is_holder = consumer.is_member and expected.partition in group.assignment.get(consumer.member_id, ())
        if (is_holder or not is_read) and _lag_in(group, [expected.partition]):
            places[expected.group, Member(consumer.client_id, consumer.member_id)].append(expected.partition)
    for (name, member), partitions in places.items():
        yield Finding(
            t"group {name}: member {member} has asked for the group's offsets in {partitions}, but has not fetched. "
            t"Either it has paused or stopped, or it has not found the leader or its first offset yet",
            groups=(name,),
        )
