"""`missed_records`: the ranges of `miss_finder.py` as a test reads them."""

from __future__ import annotations

from collections.abc import Callable

from minikafka.core.base.errors import ErrorCode, KafkaError
lazy from minikafka.cluster.missed.miss_finder import GroupMisses
lazy from minikafka.cluster.missed.missed_range import MissedRange


class MissedRecords:
    """The part of `AsyncCluster` that lists the records which groups have missed."""

    def __init__(self, find_misses: Callable[[str], GroupMisses]) -> None:
        self._find_misses = find_misses

    def missed_records(self, group: str) -> list[MissedRange]:
        """Return the ranges of records that a group has missed since the cluster started.

        A group has missed a record in two cases:

        - The group has skipped the record. Its position or its committed offset is beyond the record,
          although the brokers never sent it that record. For example, a new group with
          `auto.offset.reset=latest` skips all existing records.
        - The record was deleted before the group committed it, for example by retention. This also applies
          if the brokers had sent the record, because the client may only have prefetched it.

        A record that the group has yet to read is not missed. So if the group seeks back, or you reset it to
        an earlier offset, the skipped records leave the list.

        The method does not list records that compaction has removed, that were deleted with their topic, or
        that were deleted before the group first read the topic. For records that the brokers have lost, call
        `lost_records`.

        Each `MissedRange` has its offsets and a `reason`. The list is ordered by topic, partition and offset.

        Args:
            group: the group id.

        Raises:
            KafkaError: GROUP_ID_NOT_FOUND if there is no such group. COORDINATOR_NOT_AVAILABLE,
                LEADER_NOT_AVAILABLE or BROKER_NOT_AVAILABLE while the group's coordinator or the leader of one of
                its partitions is down. `wait_until` retries after these three.
            RuntimeError: the cluster cannot know the answer, and the message says why. For example, it cannot tell the
                group's consumer from another one with the same `client.id`, the group has more than 1,000 gaps in
                one partition, or 1,000 other groups have been used since this one. It can also happen if you delete
                a topic and create it again while a consumer is running, because that consumer's next commit may be
                its position in the old topic.
            ValueError: the group is a share group, which commits no offsets.
        """
        misses = self._find_misses(group)
        if misses.offline:
            partition = misses.offline[0]
            message = f"{partition} has no running leader: call wait_for_leader({partition.topic!r}) first"
            raise KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, message)
        if problem := misses.describe_uncertainty():
            raise RuntimeError(problem)
        return misses.certain
