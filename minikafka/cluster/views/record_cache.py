"""Lets a predicate call `records` again and again, while each batch is decoded only once."""

from collections.abc import Iterable

lazy from minikafka.cluster.views.fetched_records import consumer_records
lazy from minikafka.cluster.views.partition_state import Record
lazy from minikafka.core.base.ids import TopicPartition
lazy from minikafka.core.records.batch import Batch


class RecordCache:
    """The decoded batches of each partition. It holds nothing unless a wait is in progress."""

    def __init__(self) -> None:
        self._waits = 0
        self._decoded: dict[TopicPartition, dict[object, list[Record]]] = {}

    def begin_caching(self) -> None:
        """Keep decoded batches until the matching call of `end_caching`."""
        self._waits += 1

    def end_caching(self) -> None:
        """Release the records if this was the last wait."""
        self._waits -= 1
        if not self._waits:
            self._decoded.clear()

    def decode(self, partition: TopicPartition, batches: Iterable[Batch], from_offset: int) -> list[Record]:
        """Return the records of all readable batches of a partition."""
        previous = self._decoded.get(partition, {})
        current: dict[object, list[Record]] = {}
        records: list[Record] = []
        for batch in batches:
            # The checksum changes if truncation or compaction puts other records at the offset.
            key = batch.base_offset, max(from_offset, batch.base_offset), batch.crc
            current[key] = previous.get(key) or consumer_records(partition, batch, from_offset)
            records += current[key]
        if self._waits:
            self._decoded[partition] = current
        return records
