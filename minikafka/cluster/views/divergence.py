"""Compares the logs of a partition's replicas: where they diverge, and what they have lost or would lose.

Rules of this file
    forecast-equals-loss: The offsets that an unclean election is predicted to lose are the
        committed offsets in the truncations that follow it, without those of an earlier election.
"""

from collections.abc import Collection, Reversible

from msgspec.structs import replace

from minikafka.cluster.views.known_commits import CommitPoint, KnownCommits, LogOutline
from minikafka.core.base.events import Event, LogTruncated, PartitionAdded
from minikafka.core.base.ids import NO_LEADER, BrokerId, Offset, TopicPartition
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.leadership import change_partition_in_image

_NO_END = 2**63


def first_diverging_offset(log: LogOutline, leader: LogOutline) -> Offset | None:
    """Return the first offset of a log that the leader's log lacks or has in another epoch, if any."""
    shared_end = CommitPoint(log.log_end_offset, tuple(log.epochs.entries)).end_in(leader)
    first = max(shared_end, log.log_start_offset, leader.log_start_offset)
    return first if first < log.log_end_offset else None


def unclean_election_winner(image: MetadataImage, partition: TopicPartition) -> BrokerId | None:
    """Return the replica that an unclean election would choose now; None if it would change nothing."""
    topic = image.topics[partition.topic]
    if topic.partitions[partition.partition].has_leader:
        return None
    change = change_partition_in_image(image, topic, partition.partition, unclean=True, ends_comparison=True)
    return None if change is None or change.leader == NO_LEADER else change.leader


def committed_offsets_missing_from(
    winner: LogOutline, logs: Collection[LogOutline], commits: KnownCommits
) -> list[tuple[Offset, Offset]]:
    """Return the ranges in which `logs` have committed records that `winner` lacks; ends are exclusive.

    A replica that has been down since an earlier unclean election still holds the records which that
    election has lost. So only the records that the last leader had, too, count.
    """
    epoch_lists = [*(tuple(log.epochs.entries) for log in logs), *commits.known_epoch_starts(winner)]
    last_leader = CommitPoint(_NO_END, max(epoch_lists, key=lambda starts: starts[-1:]))
    starts = ((first_diverging_offset(log, winner), log) for log in logs)
    ranges = sorted(
        (start, min(commits.committed_end(log), last_leader.end_in(log))) for start, log in starts if start is not None
    )
    merged: list[tuple[Offset, Offset]] = []
    for start, end in ranges:
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], end)
        elif start < end:
            merged.append((start, end))
    return merged


def latest_truncations(history: Reversible[Event], partition: TopicPartition) -> dict[BrokerId, LogTruncated]:
    """Return the latest loss of each replica.

    A follower can need several rounds to find where its log diverges (KIP-279). Each has an event of
    its own, and the result joins them.
    """
    latest: dict[BrokerId, LogTruncated] = {}
    complete: set[BrokerId] = set()
    topic, number = partition
    for event in reversed(history):
        if event.partition != number or event.topic != topic:
            continue
        if isinstance(event, PartitionAdded):
            break  # earlier events belong to a former topic of this name
        if not isinstance(event, LogTruncated) or event.broker is None or event.broker in complete:
            continue
        later = latest.get(event.broker)
        if later is None:
            latest[event.broker] = event
        elif (event.reason, event.start_offset) == (later.reason, later.end_offset):
            committed_count = later.committed_count
            if event.committed_count:
                committed_count = event.start_offset + event.committed_count - later.start_offset
            latest[event.broker] = replace(later, end_offset=event.end_offset, committed_count=committed_count)
        else:
            complete.add(event.broker)
    return latest
