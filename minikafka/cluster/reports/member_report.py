"""The lines of a report about the members of a group, and about what its rebalance waits for."""

from collections.abc import Container, Iterator
from math import ceil

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.reports.summary import Cause, describe_assignment
from minikafka.cluster.waits.group_view import Group, GroupMember
from minikafka.cluster.waits.known_clients import KnownClients, Presence
from minikafka.core.base.words import format_member, name_some
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.state.classic_group import GroupState

_ABSENCES = {Presence.GONE: "is disconnected", Presence.UNKNOWN: "has no connection to its coordinator"}


class MemberReport:
    """Describes the members of one group."""

    def __init__(self, brokers: Brokers, clients: KnownClients, group: Group) -> None:
        self._brokers = brokers
        self._clients = clients
        self._group = group
        runner = clients.runner_of(group.name)
        self._coordinator = None if runner is None else runner.coordinator
        self._awaited = (
            {} if self._coordinator is None else dict.fromkeys(awaited_members(self._coordinator, group.name))
        )
        self._subscriptions = clients.subscriptions(group)

    def lines(self) -> list[str]:
        """Return a line for each member; those that hold the group up come first."""
        members = sorted(
            self._group.members,
            key=lambda member: (
                member.member_id not in self._awaited,
                self._clients.presence(self._group, member) is Presence.CONNECTED,
            ),
        )
        return [self._describe(member) for member in members]

    def _describe(self, member: GroupMember) -> str:
        name = format_member(member.client_id, member.member_id)
        absence = _ABSENCES.get(self._clients.presence(self._group, member))
        holds = f"holds {describe_assignment(member)}"
        if member.member_id in self._awaited:
            state = absence or "is connected, but has not done its part"
            owned = f" and {holds}" if member.partitions else ""
            deadline = self._describe_deadline(member, absence)
            return Cause(f"the rebalance waits for {name}, which {state}{owned}{deadline}")
        if absence is not None:
            return Cause(f"{name} {absence}, and {holds}{self._describe_deadline(member, absence)}")
        if member.partitions:
            return f"{name} reads {describe_assignment(member)}"
        doing = "reads nothing" if self._group.is_stable else "waits for its assignment"
        topics = self._subscriptions.get(member.member_id)
        if not topics:
            return f"{name} {doing}"
        return f"{name} {doing}; it subscribes to {_name_topics(topics, self._brokers.view.image().topics)}"

    def _describe_deadline(self, member: GroupMember, absence: str | None) -> str:
        """Say when the coordinator removes a member, unless the member acts first."""
        if self._coordinator is None:
            return ""
        group = self._group.name
        timers = self._coordinator.table.timers
        keys: list[tuple[str, ...]] = []
        if absence is not None:  # the heartbeats of a connected member extend its session
            keys += [("heartbeat", group, member.member_id), ("session", group, member.member_id)]
        if member.member_id in self._awaited:
            keys += [("revocation", group, member.member_id), ("sync", group)]
            if member.instance_id is None:  # a static member outlasts the join phase (KIP-345)
                keys.append(("join", group))
        deadlines = [deadline for key in keys if (deadline := timers.deadline_ms(key)) is not None]
        if not deadlines:
            return ""
        now_ms = self._brokers.nodes[self._group.coordinator].broker.clock.monotonic_ms()
        seconds = ceil(max(0, min(deadlines) - now_ms) / 1000)
        if absence is None:
            return f"; it has {seconds} s left"
        if self._brokers.data is not None:  # its clock cannot be advanced
            return f"; it is removed in {seconds} s"
        return f"; it is removed in {seconds} s, which clock.advance(seconds={seconds}) skips"


def awaited_members(coordinator: GroupCoordinator, name: str) -> Iterator[str]:
    """Yield the ids of the members without which a rebalance cannot end."""
    modern = coordinator.consumer_group(name)
    classic = coordinator.classic_group(name)
    if modern is not None:
        for member_id, member in modern.members.items():
            # The others have reached the group's epoch, and at most wait for partitions.
            if member.epoch != modern.epoch or member.is_revoking:
                yield member_id
    elif classic is not None and classic.state is GroupState.PREPARING_REBALANCE:
        yield from (member_id for member_id, member in classic.members.items() if member.awaiting_join is None)
    elif classic is not None and classic.state is GroupState.COMPLETING_REBALANCE and classic.leader is not None:
        yield classic.leader


def _name_topics(topics: tuple[str, ...], existing: Container[str]) -> str:
    return name_some([topic if topic in existing else f"{topic} (no such topic)" for topic in topics])
