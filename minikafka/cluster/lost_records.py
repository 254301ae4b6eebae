"""`lost_records`: the losses of `cluster/losses/` as a test reads them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from minikafka.cluster.losses.cluster_losses import KEPT_BYTES_MAX, ClusterLosses
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.words import format_count

if TYPE_CHECKING:
    from minikafka.cluster.losses.lost_batches import Loss
    from minikafka.cluster.views.partition_state import Record
    from minikafka.core.base.ids import TopicPartition


class LostRecords:
    """The part of `AsyncCluster` that lists lost records."""

    def __init__(self, losses: ClusterLosses) -> None:
        self._losses = losses

    def lost_records(self, topic: str) -> list[Record]:
        """Return the records that a topic has lost since the cluster started, each with its former offset.

        A record is lost if a leader accepted it with acks=1, or it was committed, and a later leader
        started without it. The list is ordered by partition, and then in the order of the writes, so an
        offset can occur twice. `events.filter(kind="loss")` gives the causes.

        Call `wait_for_leader` first, because the next leader of a partition may add to the list.

        Args:
            topic: name of the topic.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE while a partition has no leader, or
                waits for a copy of damaged records. `wait_until` retries after this error.
            RuntimeError: the cluster has not kept all lost records, for example because they exceed
                64 MiB. The message has their number.
        """
        report = self._losses.report(topic)
        if problem := _describe_records_not_kept(topic, report.losses):
            raise RuntimeError(f'{problem}. For their offsets, call events.filter(kind="loss")')
        if report.unsettled:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, _describe_unsettled(topic, report.unsettled))
        return [record for loss in report.losses for record in loss.records()]


def _describe_unsettled(topic: str, reasons: Mapping[TopicPartition, str]) -> str:
    partition, reason = next(iter(reasons.items()))
    others = f" (and {format_count(len(reasons) - 1, 'more partition')} likewise)" if len(reasons) > 1 else ""
    return (
        f"lost_records is not final yet: {partition} {reason}{others}. Restart any replica that it needs, and call "
        f'wait_for_leader({topic!r}) first. For the losses so far, call events.filter(kind="loss")'
    )


def _describe_records_not_kept(topic: str, losses: Collection[Loss]) -> str | None:
    """Return why some lost records of a topic cannot be shown; None if all can."""
    missing = sum(loss.not_kept for loss in losses)
    if not missing:
        return None
    total = format_count(sum(loss.event.count for loss in losses), "record")
    return (
        f"{topic} has lost {total}, and the content of {missing:,} of them is unknown: the cluster keeps "
        f"{KEPT_BYTES_MAX >> 20} MiB of lost records, and cannot read those that were only in a damaged file"
    )
