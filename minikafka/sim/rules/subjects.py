"""The subject of a violation: the record, broker, group or transaction that it concerns.

A check returns a text. `violation_subject_of` finds the subject in its event. A check that
has a more precise subject returns a `Problem`.
"""

from dataclasses import dataclass
from typing import Any, NamedTuple, override

from minikafka.core.base.ids import BrokerId, Offset, TopicPartition


class Subject(NamedTuple):
    """The subject of a violation. Unknown fields keep their default.

    Args:
        offset: the offset of a record in `partition`.
        broker: the broker that broke the rule.
    """

    partition: TopicPartition | None = None
    offset: Offset = -1
    broker: BrokerId = -1
    group: str | None = None
    transactional_id: str | None = None


@dataclass(frozen=True, slots=True)
class Problem:
    """What a check has found, and what that is about.

    Args:
        partition: may be a name such as `orders-1`.
    """

    text: str
    partition: TopicPartition | str | None = None
    offset: Offset = -1
    broker: BrokerId = -1
    group: str | None = None

    @property
    def subject(self) -> Subject:
        """The subject whose history explains the problem."""
        partition = self.partition
        if isinstance(partition, str):
            topic, _, index = partition.rpartition("-")
            partition = TopicPartition(topic, int(index))
        return Subject(partition, self.offset, self.broker, self.group)

    @override
    def __str__(self) -> str:
        return self.text


def violation_subject_of(event: Any) -> Subject:
    """Return the subject of an event, as far as the event itself shows it."""
    broker = getattr(event, "broker", -1)
    if not isinstance(broker, int):
        broker = broker.node_id
    log = getattr(event, "log", None)
    if log is None and hasattr(event, "leader"):
        log = event.leader.log
    if log is not None:
        return Subject(log.partition, _first_affected_offset(event), broker)
    if hasattr(event, "record"):
        return Subject(_partition_of_metadata_record(event), broker=broker)
    asker = getattr(event, "command", None) or getattr(event, "request", None)
    if hasattr(event, "offsets"):
        asker = asker or event.offsets.command
    return Subject(
        broker=broker,
        group=getattr(asker, "group_id", None),
        transactional_id=getattr(event, "transactional_id", None) or getattr(asker, "transactional_id", None),
    )


def _first_affected_offset(event: Any) -> Offset:
    """Return the offset of the first record that was added, removed or lost, or -1."""
    entries = getattr(event, "entries", ())
    if entries:
        return int(entries[0].base_offset)
    old = getattr(event, "old", None)
    if old is not None and event.chain.end < old.end:
        return int(event.chain.end)
    return -1


def _partition_of_metadata_record(event: Any) -> TopicPartition | None:
    """Return the partition that a metadata record changes, or None."""
    index = getattr(event.record, "partition", None)
    if not isinstance(index, int):
        return None
    topic = event.after.topic_by_id(event.record.topic_id)
    return None if topic is None else TopicPartition(topic.name, index)
