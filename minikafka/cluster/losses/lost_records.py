"""`lost_records` and `committed_by`: the losses of a cluster as a test reads them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from minikafka.cluster.losses.cluster_losses import KEPT_BYTES_MAX, ClusterLosses
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count, name_some
lazy from minikafka.cluster.losses.lost_batches import Loss, LostBatch
lazy from minikafka.cluster.views.partition_state import Record


class _CommitIndex(NamedTuple):
    """The batches of a topic's lost records, so that a loop over these records reads the losses once."""

    changes: int
    batches: Mapping[Record, list[LostBatch]]


class LostRecords:
    """The part of `AsyncCluster` that lists lost records."""

    def __init__(self, losses: ClusterLosses) -> None:
        self._losses = losses
        self._index: _CommitIndex | None = None

    def lost_records(self, topic: str) -> list[Record]:
        """Return the records that a topic has lost since the cluster started, each with its former offset.

        A record is lost if a new leader does not have it, although an earlier leader had accepted it with
        `acks=1` or had committed it. `events.filter(kind="loss")` gives the causes.

        The list is ordered by partition, and then in the order of the writes. A new leader reuses the offsets
        of lost records, so an offset can occur twice.

        After a fault, call `wait_for_leader` first, because the list is not final until each partition has a leader.

        Args:
            topic: name of the topic.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; LEADER_NOT_AVAILABLE while a partition has no leader.
                You also get that error while a broker with a damaged log file is fetching the missing records from
                another replica. `wait_until` retries after LEADER_NOT_AVAILABLE.
            RuntimeError: the list would be incomplete, and the message says why. For example, the lost records
                exceed the 64 MiB that the cluster keeps, or a partition can never get a leader again.
        """
        report = self._losses.report(topic)
        if report.unknown:
            raise RuntimeError(f"cannot list the lost records: {describe_unknown(report.unknown)}")
        if problem := _describe_records_not_kept(topic, report.losses):
            raise RuntimeError(f'{problem}. For their offsets, call events.filter(kind="loss")')
        if report.unsettled:
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, _describe_unsettled(topic, report.unsettled))
        return [*loss.records() for loss in report.losses]

    def committed_by(self, record: Record) -> list[str]:
        """Return the sorted names of the groups that had committed past a record when it was lost.

        These groups may process the record twice if you write it again. A commit after the loss
        does not count, because it may concern a new record at the same offset.

        Args:
            record: one of the records that `lost_records` returns.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION.
            ValueError: the record is not lost.
        """
        index = self._index
        if index is None or index.changes != self._losses.replay.changes or record not in index.batches:
            batches: dict[Record, list[LostBatch]] = {}
            for loss in self._losses.report(record.topic).losses:
                for lost in loss.batches:
                    for each in lost.records(loss.partition):
                        batches.setdefault(each, []).append(lost)
            index = self._index = _CommitIndex(self._losses.replay.changes, batches)
        if record not in index.batches:
            raise ValueError(
                f"this record at offset {record.offset} of {record.topic}-{record.partition} is not lost; "
                f"pass one of lost_records({record.topic!r})"
            )
        return sorted(
            {name for lost in index.batches[record] for name, end in lost.commits.items() if record.offset < end}
        )


def describe_unknown(reasons: Mapping[TopicPartition, str]) -> str:
    """Name the partitions whose losses cannot be listed, with the reason of the first."""
    (partition, reason), *others = reasons.items()
    likewise = f"; likewise {name_some([str(other) for other, _ in others])}" if others else ""
    return f"{partition} {reason}{likewise}"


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
        f"{KEPT_BYTES_MAX >> 20} MiB of lost records, and cannot read those that were only in a damaged or "
        "deleted file"
    )
