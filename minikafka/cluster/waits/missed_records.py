"""`missed_records`: the ranges of `group_misses.py` as a test reads them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from minikafka.core.base.errors import ErrorCode, KafkaError

if TYPE_CHECKING:
    from minikafka.cluster.brokers import Brokers
    from minikafka.cluster.missed.missed_range import MissedRange
    from minikafka.cluster.waits.group_misses import GroupMisses
    from minikafka.cluster.waits.waits import Waits


class MissedRecords:
    """The part of `AsyncCluster` that lists the records which groups have missed."""

    def __init__(self, brokers: Brokers, waits: Waits) -> None:
        self._brokers = brokers
        self._waits = waits

    def missed_records(self, group: str) -> list[MissedRange]:
        """Return the ranges of records that a group has passed over or can no longer read, since the cluster started.

        A record is consumed once the brokers have sent it to the group, and a commit has passed it. So a prefetched
        record that is deleted before its commit is missed. Records that the group has yet to read are not, and a
        seek back or a reset to an earlier offset heals a gap. The list is ordered by topic, partition and offset.

        Records that were compacted, deleted with their topic, or deleted before the group first read
        the topic are not listed, and `lost_records` has those that the log has lost.

        Args:
            group: the group id.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND; COORDINATOR_NOT_AVAILABLE or LEADER_NOT_AVAILABLE while the group or one
                of its partitions has no running broker. `wait_until` retries after the last two.
            RuntimeError: another consumer with the group's `client.id` leaves the answer open; the group has left more
                than 1,000 gaps in one partition; or 1,000 other groups have been used since this one, so that the
                cluster has dropped its history.
            ValueError: it is a share group, which commits no offsets.
        """
        misses = find_misses_of_existing_group(self._brokers, self._waits, group)
        if misses.offline:
            partition = misses.offline[0]
            message = f"{partition} has no running leader: call wait_for_leader({partition.topic!r}) first"
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, message)
        if problem := misses.describe_uncertainty():
            raise RuntimeError(problem)
        return misses.certain


def find_misses_of_existing_group(brokers: Brokers, waits: Waits, name: str) -> GroupMisses:
    """Return what a group has missed, including the uncertain ranges.

    Raises:
        KafkaError: GROUP_ID_NOT_FOUND, COORDINATOR_NOT_AVAILABLE.
        ValueError: it is a share group.
    """
    from minikafka.cluster.waits.group_misses import find_misses

    if waits.observed.group(name, offsets=False).kind == "share":
        raise ValueError(f"{name!r} is a share group, which commits no offsets, so its missed records are unknown")
    misses = find_misses(brokers, name)
    if not misses.is_known:
        raise KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, f"there is no group {name!r}")
    return misses
