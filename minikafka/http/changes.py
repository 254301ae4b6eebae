"""Reads the offsets of all partitions, and returns those that have moved as events."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.views.partition_state import ReplicaState
from minikafka.core.base.steps import Steps
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.metadata.image_parts import PartitionImage

_PARTITIONS_AT_ONCE = 200
"""The number of partitions that one step reads, which takes about a millisecond."""


@dataclass(frozen=True)
class Event:
    """One change.

    Args:
        kind: e.g. `leader`.
        data: JSON values by name.
    """

    kind: str
    data: dict[str, Any]


class TopicOffsets(NamedTuple):
    """The offsets of a topic. Each partition has the form of its line in an `offsets` event."""

    topic_id: str
    partitions: list[dict[str, Any]]


type Offsets = Mapping[str, TopicOffsets]


def read_offsets(brokers: Brokers) -> Steps[Offsets]:
    """Return the offsets of all topics. An overview has them too, but takes several times as long."""
    image = brokers.view.image_if_known()
    offsets = {}
    done = 0
    for name, topic in () if image is None else sorted(image.topics.items()):
        lines = []
        for number, partition in enumerate(topic.partitions):
            lines.append(_read_partition(brokers, name, number, partition))
            done += 1
            if done % _PARTITIONS_AT_ONCE == 0:
                yield
        offsets[name] = TopicOffsets(str(topic.topic_id), lines)
    return offsets


def _read_partition(brokers: Brokers, topic: str, number: int, image: PartitionImage) -> dict[str, Any]:
    logs = brokers.view.logs_by_broker(topic, number)
    replicas: Mapping[int, PartitionLog | ReplicaState] = logs
    leader = replicas.get(image.leader)
    if leader is None or leader.high_watermark < leader.log_end_offset:
        # A former leader may have committed more than this one knows.
        replicas = brokers.logs.partition_state(topic, number, image, logs).replica_states
        leader = replicas.get(image.leader)
    return {
        "partition": number,
        "high_watermark": None if leader is None else leader.high_watermark,
        "log_start_offset": None if leader is None else leader.log_start_offset,
        "log_end_offsets": {
            str(broker): replica.log_end_offset for broker, replica in replicas.items() if broker in image.replicas
        },
    }


def find_moved_watermarks(before: Offsets, after: Offsets) -> Iterator[Event]:
    """Yield an event for each partition whose high watermark is new or has changed."""
    for topic, was, now in _changed_partitions(before, after):
        watermark = now["high_watermark"]
        if watermark is not None and (was is None or was["high_watermark"] != watermark):
            yield Event("watermark", {"topic": topic, "partition": now["partition"], "high_watermark": watermark})


def build_changed_offsets_event(before: Offsets, after: Offsets) -> Event | None:
    """Return one event with the offsets of all partitions that changed, or None if none did."""
    topics: dict[str, list[dict[str, Any]]] = {}
    for topic, _, now in _changed_partitions(before, after):
        topics.setdefault(topic, []).append(now)
    return Event("offsets", {"topics": topics}) if topics else None


def _changed_partitions(before: Offsets, after: Offsets) -> Iterator[tuple[str, dict[str, Any] | None, dict[str, Any]]]:
    """Yield the topic, the earlier line and the current one. Another topic with the same name does not count."""
    for name, topic in after.items():
        known = before[name].partitions if name in before and before[name].topic_id == topic.topic_id else []
        for number, now in enumerate(topic.partitions):
            was = known[number] if number < len(known) else None
            if was != now:
                yield name, was, now
