"""Finds the duplicates of writes that were not acknowledged in time, and what became of overtaken batches."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import takewhile
from operator import attrgetter
from typing import NamedTuple

from minikafka.broker.clients.refused_batches import Overtaking, content_of
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.duplicate import Duplicate
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.duplicates.finder import pair_duplicates
from minikafka.cluster.duplicates.log_sample import RECORDS_MAX, LogSample
from minikafka.cluster.duplicates.repetition import Repetition
from minikafka.cluster.duplicates.write_index import StoredWrite, WriteIndex
from minikafka.cluster.views.partition_state import Record

_NEAR_WRITES = 20
"""Writes within this distance of a troubled one are equally likely to repeat it."""


class RepeatedWrite(NamedTuple):
    """A duplicate, and the write that gives its reason."""

    duplicate: Duplicate
    earlier: StoredWrite


class RepeatedWrites(NamedTuple):
    """The duplicates that follow a write with a trouble. Other equal records are often intended.

    Args:
        alike: by their topic and what the brokers have seen.
        partial: the topics of which only a part was compared.
    """

    alike: Mapping[tuple[str, Repetition], Sequence[RepeatedWrite]]
    partial: list[str]


def find_repeated_writes(brokers: Brokers) -> RepeatedWrites:
    """Compare the records of the troubled writes with those near them."""
    ledger, topics = brokers.clients.writes, brokers.view.image().topics
    troubled = {each.partition.topic: None for each in ledger.suspects() if each.partition.topic in topics}
    alike: defaultdict[tuple[str, Repetition], list[RepeatedWrite]] = defaultdict(list)
    partial: list[str] = []
    for topic in troubled:
        writes, sample = index_writes(brokers, topic), LogSample(RECORDS_MAX // len(troubled))
        records = _read_near_troubles(brokers, topic, writes, sample)
        for duplicate, earlier, own in pair_duplicates(records, None, writes):
            # One batch does not repeat itself.
            if earlier is not None and earlier.trouble and (earlier is not own or _is_of_other_write(duplicate, own)):
                alike[topic, Repetition.between(earlier, own)].append(RepeatedWrite(duplicate, earlier))
        partial += [topic] * (not sample.is_complete)
    return RepeatedWrites(alike, partial)


def _is_of_other_write(duplicate: Duplicate, own: StoredWrite) -> bool:
    first, write = duplicate.first, own.write
    return first.partition != write.partition.partition or not write.start <= first.offset < write.end


def _read_near_troubles(brokers: Brokers, topic: str, writes: WriteIndex, sample: LogSample) -> list[Record]:
    """Return the records of the troubled writes, and then of those that are nearest to one."""
    in_order = writes.in_order
    troubles = [index for index, each in enumerate(in_order) if each.trouble]
    if not troubles:
        return []
    distances = [10 * (troubles[0] - index) for index in range(troubles[0])]  # a repetition seldom comes first
    for start, end in zip(troubles, [*troubles[1:], len(in_order)], strict=True):
        distances += range(end - start)
    logs = brokers.logs.of_partitions(topic)
    records: list[Record] = []
    for index in sorted(range(len(in_order)), key=lambda index: (distances[index] // _NEAR_WRITES, -index)):
        write = in_order[index].write
        if (log := logs[write.partition.partition]) is not None:
            for batch in sample.batches(log, write.start, write.end):
                records += [Record(topic, write.partition.partition, *each[:4]) for each in sample.decode(log, batch)]
        if not sample.is_complete:
            break
    return sorted(records, key=attrgetter("partition", "offset"))


def follow_overtakings(brokers: Brokers) -> Iterator[tuple[Overtaking, bool | None]]:
    """Yield each overtaken batch, with True if its records have arrived since; None if that is unknown."""
    topics = brokers.view.image().topics
    by_topic: defaultdict[str, list[Overtaking]] = defaultdict(list)
    for each in brokers.clients.writes.overtakings:
        if each.partition.topic in topics and topics[each.partition.topic].topic_id == each.write.topic_id:
            by_topic[each.partition.topic].append(each)
    for topic, own in by_topic.items():
        yield from _find_arrivals(brokers, topic, own, LogSample(RECORDS_MAX // len(by_topic)))


def _find_arrivals(
    brokers: Brokers, topic: str, overtakings: Sequence[Overtaking], sample: LogSample
) -> Iterator[tuple[Overtaking, bool | None]]:
    """Look for the refused records among the later writes of any client. None means that it is unknown."""
    in_order, logs = index_writes(brokers, topic).in_order, brokers.logs.of_partitions(topic)
    indexes = {each.write: index for index, each in enumerate(in_order) if each.rank >= 0}
    is_compacted = "compact" in brokers.view.image().topic_config(topic).cleanup_policy
    contents: dict[int, tuple[set[int], bool]] = {}

    def read(index: int) -> tuple[set[int], bool]:
        write = in_order[index].write
        log = logs[write.partition.partition]
        if index not in contents:
            records = (
                []
                if log is None
                else [*sample.decode(log, batch) for batch in sample.batches(log, write.start, write.end)]
            )
            is_cleaned = is_compacted and len(records) < write.end - write.start
            is_readable = log is not None and write.end <= log.stable_end and sample.is_complete and not is_cleaned
            contents[index] = set(map(content_of, records)), is_readable
        return contents[index]

    for each in overtakings:
        later = range(indexes.get(each.write, len(in_order)), len(in_order))
        is_known = bool(later) and None not in logs
        for index in takewhile(lambda index: sample.is_complete or index in contents, later):
            found, is_whole = read(index)
            is_known &= is_whole
            if each.content in found:
                yield each, True
                break
        else:
            yield each, False if is_known and later[-1] in contents else None
