"""Finds the write that has stored a record, among those that the history of clients still has."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

lazy from minikafka.broker.clients.write import Write
lazy from minikafka.broker.clients.writes import Trouble, WriteLedger
lazy from minikafka.core.base.ids import LeaderEpoch, Offset, TopicId
lazy from minikafka.core.log.partition_log import PartitionLog


class StoredWrite(NamedTuple):
    """A batch in a leader's log.

    Args:
        write: the request that has stored it.
        last_attempt: its last idempotent retry, or else `write`.
        rank: its place in the order of the topic's writes; -1 if that is forgotten.
        trouble: None if it was acknowledged in time.
        first_trouble: the trouble of `write` alone, before any idempotent retry made up for it.
    """

    write: Write
    last_attempt: Write
    rank: int
    trouble: Trouble | None
    first_trouble: Trouble | None = None


class WriteIndex:
    """The writes of one topic. It reads the ledger when it is first used.

    Args:
        logs: the leaders' logs, by partition.
    """

    def __init__(self, ledger: WriteLedger, topic: str, logs: Mapping[int, PartitionLog]) -> None:
        ledger.guard.require_intact()
        self._ledger = ledger
        self._topic = topic
        self._logs = logs

    @cached_property
    def _ranks(self) -> Mapping[Write, int]:
        return self._ledger.ranks_in(self._topic)

    @cached_property
    def in_order(self) -> list[StoredWrite]:
        """The batches that the logs still have, in the order of their writes."""
        ledger = self._ledger
        stored: dict[tuple[int, Offset], StoredWrite] = {}
        for write, rank in self._ranks.items():
            if not self._is_in_log(write):
                continue
            key, trouble = (write.partition.partition, write.end), ledger.trouble_of(write)
            if (first := stored.get(key)) is None:
                stored[key] = StoredWrite(write, write, max(rank, -1), trouble, trouble)
            else:
                stored[key] = first._replace(last_attempt=write, trouble=trouble or ledger.delay_of(first.write, write))
        return list(stored.values())

    def _is_in_log(self, write: Write) -> bool:
        log = self._logs.get(write.partition.partition)
        return (
            log is not None
            and log.topic_id == write.topic_id
            and log.log_start_offset < write.end <= log.log_end_offset
            and log.epochs.epoch_of(write.end - 1) == write.epoch
        )

    @cached_property
    def _by_partition(self) -> dict[int, tuple[list[Offset], list[StoredWrite]]]:
        partitions: dict[int, tuple[list[Offset], list[StoredWrite]]] = {number: ([], []) for number in self._logs}
        for each in sorted(self.in_order, key=lambda each: each.write.end):
            ends, writes = partitions[each.write.partition.partition]
            ends.append(each.write.end)
            writes.append(each)
        return partitions

    def find(self, partition: int, offset: Offset) -> StoredWrite | None:
        """Return the write of a record; None if it is forgotten."""
        ends, writes = self._by_partition[partition]
        index = bisect_right(ends, offset)
        return writes[index] if index < len(writes) and writes[index].write.start <= offset else None

    def attempts(self, topic_id: TopicId, partition: int, epoch: LeaderEpoch, offset: Offset) -> list[Write]:
        """Return the write of a record and its idempotent retries, also if the log has lost the record."""
        writes = self._by_epoch.get((topic_id, partition, epoch), [])
        first = bisect_right(writes, offset, key=attrgetter("end"))
        if first == len(writes) or writes[first].start > offset:
            return []
        return writes[first : bisect_right(writes, writes[first].end, key=attrgetter("end"))]

    def rank_of(self, write: Write) -> int:
        """Return the place of a write in the order of the topic's writes; negative if that is forgotten."""
        return self._ranks[write]

    @cached_property
    def _by_epoch(self) -> dict[tuple[TopicId, int, LeaderEpoch], list[Write]]:
        epochs: dict[tuple[TopicId, int, LeaderEpoch], list[Write]] = {}
        for write in sorted(self._ranks, key=attrgetter("end")):
            epochs.setdefault((write.topic_id, write.partition.partition, write.epoch), []).append(write)
        return epochs
