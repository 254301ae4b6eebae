"""The lines of a summary about writes that were stored twice, or that later ones have overtaken."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile
from operator import attrgetter

from minikafka.broker.clients.refusals import Overtaking, content_of
from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.duplicate import Duplicate
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.duplicates.finder import pair_duplicates
from minikafka.cluster.duplicates.log_sample import RECORDS_MAX, LogSample
from minikafka.cluster.duplicates.write_index import StoredWrite, WriteIndex
from minikafka.cluster.polling import Unknown
from minikafka.cluster.reports.client_spelling import add_spelling
from minikafka.cluster.reports.summary import Cause, name_ranges, truncate_lines
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_client, format_count, name_some

_LINES_MAX = 3
_NEAR_WRITES = 20
"""Writes within this distance of a troubled one are equally likely to repeat it."""


def describe_duplicates(brokers: Brokers) -> list[str]:
    """Return the duplicates of writes that were not acknowledged in time. Other equal records are no likely cause."""
    ledger, topics = brokers.clients.writes, brokers.view.image().topics
    troubled = {each.partition.topic: None for each in ledger.suspects() if each.partition.topic in topics}
    causes: list[str] = []
    partial: list[str] = []
    for topic in troubled:
        writes, sample = index_writes(brokers, topic), LogSample(RECORDS_MAX // len(troubled))
        records = _read_near_troubles(brokers, topic, writes, sample)
        alike: defaultdict[str, list[Duplicate]] = defaultdict(list)
        for duplicate, earlier, own in pair_duplicates(records, None, writes):
            # One batch does not repeat itself.
            if earlier is not None and earlier.trouble and (earlier is not own or _is_of_other_write(duplicate, own)):
                alike[duplicate.cause].append(duplicate)
        causes += [_describe_alike(topic, each, is_complete=sample.is_complete) for each in alike.values()]
        partial += [topic] * (not sample.is_complete)
    lines = truncate_lines(causes, _LINES_MAX)
    if partial:
        fact = f"only a part of {name_some(partial)} was compared with the writes that were not acknowledged in time"
        lines.append(Unknown(f"{fact}; duplicate_records compares all records"))
    return lines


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


def _describe_alike(topic: str, duplicates: Sequence[Duplicate], *, is_complete: bool) -> str:
    count = format_count(len(duplicates), "duplicate")
    records = (each.record for each in duplicates)
    places = name_ranges(
        (TopicPartition(topic, each.partition), range(each.offset, each.offset + 1)) for each in records
    )
    clients = name_some([format_client(each) for each in dict.fromkeys(each.client_id for each in duplicates)])
    cause = add_spelling(duplicates[0].cause, duplicates[0].client_id)
    return Cause(f"{clients} wrote {'' if is_complete else 'at least '}{count} to {places}: {cause}")


def describe_overtakings(brokers: Brokers) -> list[str]:
    """Return the refused batches that later ones have overtaken, and whether their records have arrived since."""
    topics = brokers.view.image().topics
    by_topic: defaultdict[str, list[Overtaking]] = defaultdict(list)
    for each in brokers.clients.writes.overtakings:
        if each.partition.topic in topics and topics[each.partition.topic].topic_id == each.write.topic_id:
            by_topic[each.partition.topic].append(each)
    alike: defaultdict[tuple[bool | None, str | None, bool], list[Overtaking]] = defaultdict(list)
    for topic, own in by_topic.items():
        for each, has_arrived in _find_arrivals(brokers, topic, own, LogSample(RECORDS_MAX // len(by_topic))):
            alike[has_arrived, each.event.client_id, each.has_left_gap].append(each)
    keys = sorted(alike, key=lambda key: key[0] is not False)
    return truncate_lines([_describe_overtaken(alike[key], has_arrived=key[0]) for key in keys], _LINES_MAX)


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


def _describe_overtaken(overtakings: Iterable[Overtaking], *, has_arrived: bool | None) -> str:
    first, *_ = overtakings = list(overtakings)
    events = [each.event for each in overtakings]
    offsets = {each.partition: each.event.offset for each in reversed(overtakings)}
    places = name_some([f"{partition} (from offset {offset} on)" for partition, offset in sorted(offsets.items())])
    count = sum(event.count for event in events)
    refusal = (
        f"{format_count(count, 'record')} of {format_client(first.event.client_id)} {'was' if count == 1 else 'were'} "
        f"refused with {name_some(list(dict.fromkeys(event.error for event in events)))}, "
        f"and later ones overtook {'it' if count == 1 else 'them'} in {places}"
    )
    outcome = {
        True: "The refused records arrived afterwards, so the order is broken",
        False: "The refused records have not arrived since, so they are not stored",
        None: "The summary cannot tell whether the refused records have arrived since",
    }[has_arrived]
    if first.has_left_gap:
        cure = (
            "As in Kafka, a leader accepts any sequence number in a producer's first batch for a partition, and the "
            "client may still report success: wait for the first write to each partition before you send more"
        )
    elif has_arrived is False:
        cure = "Let the producer retry, and check the result of each write"
    elif first.write.is_idempotent:
        cure = "Wait for the result of each send before the next"
    else:
        cure = (
            "Wait for the result of each send before the next; in Java or librdkafka, enable.idempotence=true is enough"
        )
    return Cause(f"{refusal}. {outcome}. {cure}")
