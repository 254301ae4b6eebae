"""Finds the keys that are in more than one partition, among the first and the last records of each partition."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.duplicates.log_sample import RECORDS_MAX, LogSample
from minikafka.cluster.duplicates.split_keys import Placement, SplitKeys, explain_split_keys
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.events import PartitionsAdded
from minikafka.core.base.ids import Offset
from minikafka.core.metadata.names import is_internal_topic

type _KeysOfBatch = tuple[int, Offset, list[bytes]]
"""The partition, the last offset and the keys of a batch."""


class KeySample(NamedTuple):
    """The split keys of one topic.

    Args:
        is_complete: False if only a part of the topic was read.
    """

    topic: str
    partition_count: int
    splits: Sequence[SplitKeys]
    is_complete: bool


def sample_keys(brokers: Brokers) -> Iterator[KeySample]:
    """Yield a sample of each topic that has records in more than one partition."""
    names = [name for name in sorted(brokers.view.image().topics) if not is_internal_topic(name)]
    logs = {name: brokers.logs.of_partitions(name) for name in names if len(brokers.view.partitions(name)) > 1}
    filled = {
        name: {number: log for number, log in enumerate(own) if log and log.start < log.end}
        for name, own in logs.items()
    }
    filled = {name: own for name, own in filled.items() if len(own) > 1}
    growth = [event for event in tuple(brokers.events.events) if isinstance(event, PartitionsAdded)]
    budget, left = RECORDS_MAX, sum(map(len, filled.values()))
    for topic, own in sorted(filled.items(), key=lambda item: sum(log.end - log.start for log in item[1].values())):
        batches: list[_KeysOfBatch] = []
        is_complete = True
        for number, log in own.items():
            sample = LogSample(share := budget // left)
            batches += [(number, offset, keys) for offset, keys in _read_both_ends(log, sample)]
            budget, left, is_complete = budget - share + sample.left, left - 1, is_complete and sample.is_complete
        former = [event.previous for event in growth if event.topic == topic]
        found = explain_split_keys(_place_if_any_is_split(brokers, topic, batches), len(logs[topic]), former)
        yield KeySample(topic, len(logs[topic]), found, is_complete)


def _place_if_any_is_split(brokers: Brokers, topic: str, batches: Sequence[_KeysOfBatch]) -> Iterator[Placement]:
    """Yield the keys with their clients. Looking those up costs more than finding that no key is split."""
    firsts: dict[bytes, int] = {}
    if any(firsts.setdefault(key, number) != number for number, _, keys in batches for key in keys):
        writes = index_writes(brokers, topic)
        for number, offset, keys in batches:
            stored = writes.find(number, offset)
            yield from (Placement(key, number, stored and (stored.write.client_id or "")) for key in keys)


def _read_both_ends(log: CommittedLog, sample: LogSample) -> Iterator[tuple[Offset, list[bytes]]]:
    """Yield the last offset and the keys of each batch. librdkafka spreads empty keys at random."""
    head = LogSample(sample.left // 2)
    sample.left -= head.left
    offset, count = log.start, 0
    for part in (head, sample):
        for batch in part.batches(log, offset, log.end):
            records = part.decode(log, batch)
            offset, count = batch.next_offset, count + len(records)
            yield batch.last_offset, [each.key for each in records if each.key]
        if part is head:
            sample.left += head.left
            # The rest of the budget covers about as many records as its first half has.
            is_skipping = not head.is_complete and offset < log.end - count
            sample.is_complete = not is_skipping and (head.is_complete or count == offset - log.start)
            offset = log.end if head.is_complete else max(offset, log.end - count)
