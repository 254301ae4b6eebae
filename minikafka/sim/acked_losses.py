"""Finds the lost records that a producer of a simulation had got an acknowledgement for."""

from collections.abc import Callable
from typing import NamedTuple

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.events import RecordsLost
from minikafka.core.base.ids import TopicPartition
lazy from minikafka.cluster.losses.lost_batches import Loss


class AckedLoss(NamedTuple):
    """An acknowledged record that is lost.

    Args:
        acks: "all" or "1", as its producer has requested.
        event: all records that were lost with it, and the cause.
    """

    record: Record
    acks: str
    event: RecordsLost

    @property
    def partition(self) -> TopicPartition:
        """The partition of the record."""
        return TopicPartition(self.record.topic, self.record.partition)


def first_acked_loss(cluster: AsyncCluster, acked: Callable[..., list[Record]]) -> AckedLoss | None:
    """Return an acknowledged record of the first loss that has one.

    The cluster also lists committed records that were sent with acks=0, or whose request has failed.

    Args:
        acked: returns the acknowledged records of a topic, as `Simulation.acked` does.
    """
    by_topic: dict[str, dict[tuple[int, int], list[Record]]] = {}
    for loss in brokers_of(cluster).losses.report().losses:
        topic = loss.partition.topic
        if topic not in by_topic:
            by_topic[topic] = {}
            for record in acked(topic, acks=1):
                by_topic[topic].setdefault((record.partition, record.offset), []).append(record)
        if (found := _first_acked_record(loss, by_topic[topic])) is not None:
            return AckedLoss(found, "all" if found in acked(topic, acks=-1) else "1", loss.event)
    return None


def _first_acked_record(loss: Loss, acked: dict[tuple[int, int], list[Record]]) -> Record | None:
    for batch in loss.batches:
        kept = {record.offset: record for record in batch.records(loss.partition)}
        for offset in kept or range(batch.start, batch.end):
            # Several leaders can have acknowledged a record at this offset.
            for record in acked.get((loss.partition.partition, offset), ()):
                if not kept or (record.key, record.value) == (kept[offset].key, kept[offset].value):
                    return record
    return None
