"""What the brokers have sent to each connection that fetches a partition."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Any

from minikafka.broker.reads.record_sets import RANGES_MAX, RecordSet
from minikafka.core.base.ids import NO_LEADER_EPOCH, LeaderEpoch, Offset, TopicId, TopicPartition

if TYPE_CHECKING:
    from minikafka.broker.reads.group_progress import GroupProgress
    from minikafka.broker.requests.consumer_fetches import Reader

READINGS_MAX = 100
"""The connections that the ledger keeps for a partition, in case a commit ties one of them to a group later."""
LOOKUPS_MAX = 100


@dataclass(slots=True, eq=False)
class Reading:
    """The fetches of one partition on one connection. A run is a series of them, each at the end of the last response.

    Attributes:
        key: the partition, as in `Reader.fetch_times`.
        began_ms: the steady time of the first fetch.
        start, end, epoch: the records of the current run. `end` is also the offset of the next fetch.
        earlier: the records of former runs, from `known_from` on.
    """

    reader: Reader
    key: Any
    broker: int
    topic_id: TopicId
    began_ms: int
    start: Offset
    end: Offset
    epoch: LeaderEpoch = NO_LEADER_EPOCH
    earlier: RecordSet = field(default_factory=RecordSet)
    known_from: Offset = 0
    run_count: int = 0

    @property
    def last_fetch_ms(self) -> int:
        """The steady time of the last fetch; negative if the broker has refused it."""
        return self.reader.fetch_times.get(self.key, -1)

    def sent(self) -> RecordSet:
        """Return the records of all runs."""
        return RecordSet((*self.earlier, (self.start, self.end, self.epoch)))

    def begin_run(self, offset: Offset) -> None:
        """Fold the current run into the earlier ones."""
        self.earlier.add(self.start, self.end, self.epoch)
        self.start = self.end = offset
        self.run_count += 1
        if self.run_count % (RANGES_MAX // 4) == 0 and (first := self.earlier.offset_to_forget_below()):
            self.earlier, self.known_from = self.earlier.between(first, inf), max(first, self.known_from)


@dataclass(slots=True, eq=False)
class PartitionReads:
    """The connections and the groups that read one partition. Times are steady.

    Attributes:
        readings: in the order in which they began.
        found_ends: when ListOffsets last gave a client id this offset as the end of the log.
        out_of_range: the client ids whose offset was out of range, and that have not fetched since.
    """

    partition: TopicPartition
    readings: list[Reading] = field(default_factory=list)
    groups: dict[str, GroupProgress] = field(default_factory=dict)
    found_ends: dict[tuple[str, Offset], int] = field(default_factory=dict)
    out_of_range: dict[str, None] = field(default_factory=dict)

    def add_reading(self, reading: Reading) -> None:
        """Add a connection. A namesake inherits the records of the one that makes room for it."""
        self.readings.append(reading)
        if len(self.readings) > READINGS_MAX:
            oldest = min(self.readings[:-1], key=lambda each: each.reader.last_ms)
            self.readings.remove(oldest)
            heir = next((each for each in self.readings if each.reader.client_id == oldest.reader.client_id), None)
            if heir is not None:
                sent = heir.earlier | oldest.sent()
                heir.known_from = max(heir.known_from, oldest.known_from, sent.offset_to_forget_below())
                heir.earlier = sent.between(heir.known_from, inf)


def put_newest(table: dict[Any, Any], key: object, value: object, size_max: int) -> None:
    """Store an entry as the newest of a table, and remove the oldest if the table is full."""
    table.pop(key, None)
    table[key] = value
    if len(table) > size_max:
        del table[next(iter(table))]
