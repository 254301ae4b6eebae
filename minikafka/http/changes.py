"""Compares two overviews of a cluster and returns the differences as events. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from minikafka.cluster.overview import Overview, TopicState
from minikafka.cluster.views.partition_state import PartitionState
from minikafka.core.base.steps import Steps

_PARTITIONS_AT_ONCE = 200
"""The number of partitions that one step compares, which takes about a millisecond."""

_NO_PARTITION = PartitionState("", -1, None, -1, -1, (), frozenset(), (), {})


@dataclass(frozen=True)
class Event:
    """One change.

    Args:
        kind: e.g. `leader`.
        data: JSON values by name.
    """

    kind: str
    data: dict[str, Any]


def change_steps(before: Overview, after: Overview) -> Steps[list[Event]]:
    """Return the changes of brokers, controller, topics, partitions and their watermarks.

    If a value changed and changed back between the two overviews, only the epochs show it.
    """
    found = list(_brokers(before, after))
    if before.controller != after.controller:
        found.append(
            Event("controller", {"broker": after.controller, "previous": before.controller})
        )
    # If no broker is up, the overview has no topics; that does not mean they were deleted.
    if before.metadata_offset >= 0 and after.metadata_offset >= 0:
        for name in sorted({**before.topics, **after.topics}):
            found += yield from _topic(before.topics.get(name), after.topics.get(name))
    return found


def offsets_event(before: Overview | None, after: Overview) -> Event | None:
    """Return one event with the offsets of all replicas that changed, or None if none did."""
    topics = {}
    for topic in after.topics.values():
        was = None if before is None else before.topics.get(topic.name)
        same = was is not None and was.topic_id == topic.topic_id
        known = was.partitions if was is not None and same else ()
        lines = [
            _offsets(now)
            for number, now in enumerate(topic.partitions)
            if number >= len(known)
            or known[number].replica_states != now.replica_states
            or known[number].leader != now.leader
        ]
        if lines:
            topics[topic.name] = lines
    return Event("offsets", {"topics": topics}) if topics else None


def _offsets(state: PartitionState) -> dict[str, Any]:
    leader = None if state.leader is None else state.replica_states.get(state.leader)
    return {
        "partition": state.partition,
        "high_watermark": high_watermark_of(state),
        "log_start_offset": None if leader is None else leader.log_start_offset,
        "log_end_offsets": {
            str(broker): replica.log_end_offset
            for broker, replica in state.replica_states.items()
        },
    }


def _brokers(before: Overview, after: Overview) -> Iterator[Event]:
    then = {each.id: each for each in before.brokers}
    for each in after.brokers:
        was = then.get(each.id)
        if was is None or (was.condition, was.fenced) != (each.condition, each.fenced):
            yield Event(
                "broker", {"id": each.id, "state": each.condition, "fenced": each.fenced}
            )


def _topic(before: TopicState | None, after: TopicState | None) -> Steps[list[Event]]:
    found = []
    if before is not None and (after is None or after.topic_id != before.topic_id):
        deleted = {"topic": before.name, "topic_id": before.topic_id}
        found.append(Event("topic_deleted", deleted))
        before = None
    if after is None:
        return found
    known = () if before is None else before.partitions
    if before is None:
        created = {
            "topic": after.name,
            "topic_id": after.topic_id,
            "partitions": len(after.partitions),
        }
        found.append(Event("topic_created", created))
    for number, now in enumerate(after.partitions):
        found += _partition(known[number] if number < len(known) else None, now)
        if number % _PARTITIONS_AT_ONCE == _PARTITIONS_AT_ONCE - 1:
            yield
    return found


def _partition(before: PartitionState | None, after: PartitionState) -> Iterator[Event]:
    place = {"topic": after.topic, "partition": after.partition}
    was = before or _NO_PARTITION
    if (was.leader, was.leader_epoch) != (after.leader, after.leader_epoch):
        leader = {"leader": after.leader, "leader_epoch": after.leader_epoch}
        yield Event("leader", {**place, **leader, "previous": was.leader})
    if was.replicas != after.replicas:
        replicas = {"replicas": list(after.replicas), "previous": list(was.replicas)}
        yield Event("replicas", {**place, **replicas})
    if was.isr != after.isr:
        isr = {"isr": sorted(after.isr), "previous": sorted(was.isr)}
        yield Event("isr", {**place, **isr, "partition_epoch": after.partition_epoch})
    watermark = high_watermark_of(after)
    if watermark is not None and high_watermark_of(was) != watermark:
        yield Event("watermark", {**place, "high_watermark": watermark})


def high_watermark_of(state: PartitionState) -> int | None:
    """Return the leader's high watermark, or None if no leader is up."""
    replica = None if state.leader is None else state.replica_states.get(state.leader)
    return None if replica is None else replica.high_watermark
