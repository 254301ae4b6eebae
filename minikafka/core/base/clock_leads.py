"""Remembers how far the brokers' clock was advanced when each record was written.

`cluster.clock.advance` does not move the clocks of producers. Without this lead, their new records would
look as old as all advances together, and retention would delete them at once. The leads belong to the
clock and not to a broker, because they must outlast a restart and hold for every later leader.
"""

from msgspec import Struct

from minikafka.core.base.ids import Offset, TopicId


class ClockLeads(Struct):
    """The leads of all partitions.

    Attributes:
        initial_ms: the lead of the records before a partition's first change.
        changes: by topic id and partition, the first offset and the lead of each run of records.
    """

    initial_ms: int = 0
    changes: dict[tuple[TopicId, int], tuple[tuple[Offset, int], ...]] = {}

    def on_append(self, topic_id: TopicId, partition: int, offset: Offset, lead_ms: int) -> None:
        """Note a producer's batch. After a truncation, it replaces the runs from its offset on."""
        runs = self.changes.get((topic_id, partition), ())
        if not runs or runs[-1][1] != lead_ms or offset < runs[-1][0]:
            self.changes[topic_id, partition] = (*(run for run in runs if run[0] < offset), (offset, lead_ms))

    def at(self, topic_id: TopicId, partition: int, offset: Offset) -> int:
        """Return the lead of the record at an offset."""
        runs = reversed(self.changes.get((topic_id, partition), ()))
        return next((lead_ms for start, lead_ms in runs if start <= offset), self.initial_ms)

    def copy(self) -> ClockLeads:
        """Return a copy that later appends do not change."""
        return ClockLeads(self.initial_ms, dict(self.changes))
