"""What the waits for a group can learn about its members over TCP.

No request shows a consumer's position or its connections, and a coordinator forgets the subscription
of a member that has left. So these waits rest on members, subscriptions, assignments and committed
offsets, and on the time for which they have not changed.
"""

from collections.abc import Callable, Collection, Sequence

from minikafka.cluster.remote.remote_reader import RemoteReader
from minikafka.cluster.waits.conditions import (
    advise_waiting_for_stable_group,
    describe_unassigned_partitions,
    describe_unstable_group,
)
from minikafka.cluster.waits.consumption import GroupWork
from minikafka.cluster.waits.group_view import Group, read_subscriptions, with_offsets

SETTLE_S = 2.0
"""The time that members get for their positions. Client libraries need a few requests and a backoff."""
_SETTLE_CHECKS = 10
"""A check takes several requests too, so a slow cluster or a stalled process extends that time."""


class SeenSubscriptions:
    """Remembers the topics of the members that were seen, so that they still count when a member has left."""

    def __init__(self, reader: RemoteReader) -> None:
        self._reader = reader
        self._topics: dict[str, dict[str, frozenset[str]]] = {}

    def observe(self, group: Group) -> set[str]:
        """Note the topics of the current members of a group, and return them.

        A new member replaces each former one with which it shares a topic.
        """
        if group.state == "Dead":
            self._topics.pop(group.name, None)
        if not group.members:
            return set()
        subscribed = read_subscriptions(self._reader, group)
        seen = self._topics.setdefault(group.name, {})
        present = {member.member_id for member in group.members}
        for member in group.members:
            assigned = (partition.topic for partition in member.partitions)
            topics = frozenset((*subscribed.get(member.member_id, ()), *assigned))
            if not topics:
                continue  # a classic group shows no topics during a rebalance
            if member.member_id not in seen:
                for former in [each for each in seen if each not in present and seen[each] & topics]:
                    del seen[former]
            seen[member.member_id] = topics
        return {*topics for member_id, topics in seen.items() if member_id in present}

    def group_work(self, name: str, topics: Sequence[str] | None) -> GroupWork:
        """Return a group with its offsets in `topics`, or in all topics that it is known to have subscribed to."""
        group = self._reader.group(name, offsets=False)
        self.observe(group)
        if group.state == "Dead":
            return GroupWork(group)
        seen = {*subscribed for subscribed in self._topics.get(name, {}).values()}
        return GroupWork(with_offsets(self._reader, group, seen, only=topics))

    def forget_all_but(self, groups: Collection[str]) -> None:
        """Forget the groups that were deleted, because a later test may use their names."""
        self._topics = {name: seen for name, seen in self._topics.items() if name in groups}


class SettlingGroup:
    """The `Condition` of `wait_for_group` over TCP.

    Args:
        now: the time in seconds.

    Attributes:
        is_settling: True if only the time for the members' positions was missing in the last check.
    """

    def __init__(
        self, reader: RemoteReader, subscriptions: SeenSubscriptions, now: Callable[[], float], name: str, members: int
    ) -> None:
        self.is_settling = False
        self._reader = reader
        self._subscriptions = subscriptions
        self._now = now
        self._name = name
        self._members = members
        self._group: Group | None = None
        self._topics: set[str] = set()
        self._unchanged_since = 0.0
        self._unchanged_checks = 0

    def __call__(self) -> str | None:
        """Return None if the group is stable with the expected members, and they have had time for their positions."""
        self.is_settling = False
        previous, self._group = self._group, None  # an error interrupts the observation
        group = self._reader.group(self._name, offsets=False)
        self._topics = self._subscriptions.observe(group)
        if previous is None or _membership(previous) != _membership(group):
            self._unchanged_since = self._now()
            self._unchanged_checks = 0
        self._unchanged_checks += 1
        self._group = group
        return describe_unstable_group(group, self._members) or self._reason_without_positions(group)

    def _reason_without_positions(self, group: Group) -> str | None:
        if group.kind == "streams":
            return None  # a task pauses its partitions while it restores its state
        if (reason := describe_unassigned_partitions(group, self._reader.partition_counts(self._topics))) is not None:
            return reason
        if not self._topics and group.protocol_type == "consumer":  # a pattern is unresolved
            advice = advise_waiting_for_stable_group(group.name)
            return f"the group {group.name!r} has no topics yet, so it can miss the next record. {advice}"
        if self._now() >= self._unchanged_since + SETTLE_S and self._unchanged_checks >= _SETTLE_CHECKS:
            return None
        self.is_settling = True
        return (
            f"the members of the group {group.name!r} may not have their positions yet. Give the wait a longer timeout"
        )


def _membership(group: Group) -> object:
    """Return what a rebalance or a new coordinator changes, whatever the order of members and partitions."""
    return group.state, group.coordinator, {member: set(partitions) for member, partitions in group.assignment.items()}
