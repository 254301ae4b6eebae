"""The conditions of the predefined waits, with the messages for unmet conditions.

Each function returns a `Condition` for `polling.py`. It works for a cluster of this process and for any
Kafka cluster over TCP.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from inspect import isawaitable
from typing import NamedTuple, Protocol

from minikafka.cluster.polling import AsyncCondition, Condition, is_true
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count
lazy from minikafka.cluster.waits.group_view import Group

_SHOWN_MAX = 5


class ReplicaSet(NamedTuple):
    """The replicas of one partition."""

    topic: str
    partition: int
    has_leader: bool
    replicas: Collection[int]
    isr: Collection[int]


class LeaderState(NamedTuple):
    """The leader of one partition.

    Args:
        problem: why the leader cannot take records, for example "is paused"; None if it can.
    """

    partition: int
    leader: int | None
    problem: str | None = None


class ConditionSource(Protocol):
    """The view of a cluster that the conditions read. Each method may raise `KafkaError`."""

    def leader_states(self, topic: str, partition: int | None) -> Iterable[LeaderState]:
        """Return the leader of a partition, or of each partition of the topic."""
        ...

    def replica_sets(self, topic: str | None) -> Iterable[ReplicaSet]:
        """Return the replicas of each partition of a topic, or of all topics."""
        ...


def predicate_condition(predicate: Callable[[], object]) -> Condition:
    """Return a `Condition` that checks a predicate of the caller.

    Raises:
        TypeError: from the `Condition`, if the predicate is a coroutine function.
    """
    return lambda: _reason_false(predicate())


def async_predicate_condition(predicate: Callable[[], object]) -> AsyncCondition:
    """Return a condition that checks a plain or an async predicate of the caller."""

    async def await_reason(result: Awaitable[object]) -> str | None:
        return _reason_false(await result)

    def reason_unmet() -> str | Awaitable[str | None] | None:
        result = predicate()
        return await_reason(result) if isawaitable(result) else _reason_false(result)

    return reason_unmet


def _reason_false(result: object) -> str | None:
    return None if is_true(result) else "the condition is still false"


class LeadersCondition:
    """The `Condition` that a partition, or each partition of a topic, has a working leader.

    Attributes:
        leader: the leader of `partition` when the condition held; None for a whole topic.
    """

    def __init__(self, cluster: ConditionSource, topic: str, partition: int | None) -> None:
        self.leader: int | None = None
        self._cluster = cluster
        self._topic = topic
        self._partition = partition

    def __call__(self) -> str | None:
        """Return None if the leaders work, or else what is wrong with each of the others."""
        problems = []
        for state in self._cluster.leader_states(self._topic, self._partition):
            name = TopicPartition(self._topic, state.partition)
            if state.leader is None:
                problems.append(f"{name} has no leader")
            elif state.problem is not None:
                problems.append(f"the leader of {name}, broker {state.leader}, {state.problem}")
            elif state.partition == self._partition:
                self.leader = state.leader
        return format_truncated_list(problems) if problems else None


def describe_unstable_group(group: Group, members: int) -> str | None:
    """Return None if a group has this many members and a stable assignment, or else its state."""
    if group.is_stable and len(group.members) == members:
        return None
    if group.state == "Dead":
        return f"there is no group {group.name!r}"
    return (
        f"group {group.name!r} has {format_count(len(group.members), 'member')} and is {group.state}, "
        f"expected {format_count(members, 'member')} and Stable"
    )


def describe_unassigned_partitions(group: Group, partition_counts: Mapping[str, int]) -> str | None:
    """Return None if a stable group has given each partition of its topics to a member, or else the others.

    A classic leader that joins before it has its metadata assigns nothing, and rebalances again.
    """
    assigned = {*member.partitions for member in group.members}
    partitions = (
        TopicPartition(topic, number) for topic in sorted(partition_counts) for number in range(partition_counts[topic])
    )
    unassigned = [str(partition) for partition in partitions if partition not in assigned]
    if not unassigned:
        return None
    return (
        f"the group {group.name!r} has assigned {format_truncated_list(unassigned)} to no member yet, "
        f"so it can miss the next record there. {advise_waiting_for_stable_group(group.name)}"
    )


def advise_waiting_for_stable_group(name: str) -> str:
    """Return the advice for a group that does not read all its partitions on purpose."""
    return f"If that is intended, use wait_until(lambda: kafka.group({name!r}).is_stable) instead"


def replicas_in_sync_condition(cluster: ConditionSource, topic: str | None) -> Condition:
    """Return a `Condition` for partitions that all have a leader and all replicas in sync."""

    def reason_unmet() -> str | None:
        behind = []
        for state in cluster.replica_sets(topic):
            missing = [str(replica) for replica in state.replicas if replica not in state.isr]
            name = f"{state.topic}-{state.partition}"
            if not state.has_leader:
                behind.append(f"{name} has no leader")
            elif missing:
                behind.append(f"{name} lacks {' and '.join(missing)}")
        return f"not all replicas are in sync: {format_truncated_list(behind)}" if behind else None

    return reason_unmet


def format_truncated_list(items: list[str]) -> str:
    """Return the first few items, and the number of the others."""
    left = len(items) - _SHOWN_MAX
    return ", ".join(items[:_SHOWN_MAX]) + (f" and {left} more" if left > 0 else "")
