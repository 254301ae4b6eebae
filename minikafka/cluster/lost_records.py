"""`lost_records`: the losses of `cluster/losses/` as a test reads them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from minikafka.cluster.losses.cluster_losses import KEPT_BYTES_MAX, ClusterLosses
from minikafka.cluster.waits.doubts import announce_doubt_about_view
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

        While a partition has no leader, its next leader may add to the list. The call then returns with
        a doubt: a warning in the log and in pytest's closing summary. Call `wait_for_leader` first.

        Args:
            topic: name of the topic.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
            RuntimeError: the cluster has not kept all lost records, for example because they exceed
                64 MiB. The message has their number.
        """
        report = self._losses.report(topic)
        if problem := _describe_records_not_kept(topic, report.losses):
            raise RuntimeError(f'{problem}. For their offsets, call events.filter(kind="loss")')
        announce_doubt_about_view("lost_records", _describe_doubts(report.doubts))
        return [record for loss in report.losses for record in loss.records()]


def _describe_doubts(doubts: Mapping[TopicPartition, str]) -> str | None:
    """Return a sentence about the partitions whose losses are not final; None if there are none."""
    if not doubts:
        return None
    partition, reason = next(iter(doubts.items()))
    others = f" The losses of {format_count(len(doubts) - 1, 'more partition')} are not final either."
    return f"{partition} {reason}.{others if len(doubts) > 1 else ''}"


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
