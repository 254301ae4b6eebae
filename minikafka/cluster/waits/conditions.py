"""The conditions of the predefined waits, with the messages for unmet conditions.

Each function returns a `Condition` for `waiting.py`. It works for a cluster of this process and for any
Kafka cluster over TCP.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Protocol

from minikafka.cluster.waiting import Condition
from minikafka.core.base.words import counted

if TYPE_CHECKING:
    from minikafka.cluster.partition_state import PartitionState
    from minikafka.cluster.waits.group_view import Group

_SHOWN_MAX = 5


class ConditionSource(Protocol):
    """The view of a cluster that the conditions read. Each method may raise `KafkaError`."""

    def group(self, name: str) -> Group:
        """Return a group."""
        ...

    def record_count(self, topic: str) -> int:
        """Return the number of committed records of a topic."""
        ...

    def has_record_from(self, topic: str, partition: int, offset: int) -> bool:
        """Return True if a consumer at `offset` would get a record."""
        ...

    def partition_states(self, topic: str | None) -> Iterable[PartitionState]:
        """Return the partitions of a topic, or of all topics."""
        ...


def holds(predicate: Callable[[], object]) -> Condition:
    """Return a `Condition` that checks a predicate of the caller.

    Raises:
        TypeError: from the `Condition`, if the predicate is a coroutine function.
    """

    def condition() -> str | None:
        value = predicate()
        if inspect.isawaitable(value):
            if inspect.iscoroutine(value):
                value.close()
            # A coroutine object is truthy, so the wait would always end at once.
            raise TypeError("the condition must be a plain function, not `async def`")
        return None if value else "the condition is still false"

    return condition


def group_has_members(cluster: ConditionSource, name: str, members: int) -> Condition:
    """Return a `Condition` for a group with this many members and a stable assignment."""

    def condition() -> str | None:
        group = cluster.group(name)
        if group.is_stable and len(group.members) == members:
            return None
        if group.state == "Dead":
            return f"there is no group {name!r}"
        wanted = counted(members, "member")
        return (
            f"group {name!r} has {counted(len(group.members), 'member')} and is {group.state}, "
            f"expected {wanted} and Stable"
        )

    return condition


def group_has_consumed(cluster: ConditionSource, name: str) -> Condition:
    """Return a `Condition` for a group that has committed every record of its topics."""

    def condition() -> str | None:
        group = cluster.group(name)
        if group.kind == "share":
            raise ValueError(f"{name!r} is a share group, which commits no offsets")
        if group.state == "Dead" and not group.offsets:
            return f"there is no group {name!r}"
        if not group.offsets:
            return f"group {name!r} has no partitions and has committed nothing ({group.state})"
        behind = [
            f"{partition} at {offset.committed} of {offset.high_watermark}"
            for partition, offset in group.offsets.items()
            # Offsets of transaction markers have no record: a lag alone proves nothing.
            if offset.lag != 0
            and cluster.has_record_from(*partition, offset=offset.committed or 0)
        ]
        if not behind:
            return None
        return f"group {name!r} has not committed everything: {_listed(behind)}"

    return condition


def topic_has_records(cluster: ConditionSource, topic: str, count: int) -> Condition:
    """Return a `Condition` for a topic with at least `count` records."""

    def condition() -> str | None:
        found = cluster.record_count(topic)
        if found >= count:
            return None
        return f"topic {topic!r} has {counted(found, 'record')}, expected {count:,}"

    return condition


def all_in_sync(cluster: ConditionSource, topic: str | None) -> Condition:
    """Return a `Condition` for partitions that all have a leader and all replicas in sync."""

    def condition() -> str | None:
        behind = []
        for state in cluster.partition_states(topic):
            missing = [str(each) for each in state.replicas if each not in state.isr]
            name = f"{state.topic}-{state.partition}"
            if state.leader is None:
                behind.append(f"{name} has no leader")
            elif missing:
                behind.append(f"{name} lacks {' and '.join(missing)}")
        return f"not all replicas are in sync: {_listed(behind)}" if behind else None

    return condition


def _listed(items: list[str]) -> str:
    left = len(items) - _SHOWN_MAX
    return ", ".join(items[:_SHOWN_MAX]) + (f" and {left} more" if left > 0 else "")
