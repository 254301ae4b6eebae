"""The lines of a summary about keys that are in more than one partition, and so have no order."""

from collections.abc import Iterator, Sequence

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.duplicates.duplicate_records import index_writes
from minikafka.cluster.duplicates.log_sample import RECORDS_MAX, LogSample
from minikafka.cluster.duplicates.split_keys import Placement, SplitKeys, explain_split_keys
from minikafka.cluster.reports.summary import Cause, truncate_lines
from minikafka.cluster.views.replica_reading import CommittedLog
from minikafka.core.base.events import PartitionsAdded
from minikafka.core.base.ids import Offset
from minikafka.core.base.words import format_client, format_count, format_list, name_some
from minikafka.core.metadata.names import is_internal_topic

type _KeysOfBatch = tuple[int, Offset, list[bytes]]
"""The partition, the last offset and the keys of a batch."""

_LINES_MAX = 3
_KEY_BYTES_MAX = 40
_HASHES = {"java": "murmur2 (Java's default)", "librdkafka": "CRC32 (librdkafka's)", "sarama": "FNV-1a (Sarama's)"}
_SETTINGS = {
    "librdkafka": "partitioner=murmur2_random in librdkafka",
    "sarama": "a murmur2 partitioner in Go",
}


def describe_split_keys(brokers: Brokers) -> list[str]:
    """Return the keys in two partitions, from the first and the last records of each partition."""
    names = [name for name in sorted(brokers.view.image().topics) if not is_internal_topic(name)]
    logs = {name: brokers.logs.of_partitions(name) for name in names if len(brokers.view.partitions(name)) > 1}
    filled = {
        name: {number: log for number, log in enumerate(own) if log and log.start < log.end}
        for name, own in logs.items()
    }
    filled = {name: own for name, own in filled.items() if len(own) > 1}
    growth = [event for event in tuple(brokers.events.events) if isinstance(event, PartitionsAdded)]
    budget, left = RECORDS_MAX, sum(map(len, filled.values()))
    lines: list[str] = []
    partial: list[str] = []
    for topic, own in sorted(filled.items(), key=lambda item: sum(log.end - log.start for log in item[1].values())):
        batches: list[_KeysOfBatch] = []
        is_complete = True
        for number, log in own.items():
            sample = LogSample(share := budget // left)
            batches += [(number, offset, keys) for offset, keys in _read_both_ends(log, sample)]
            budget, left, is_complete = budget - share + sample.left, left - 1, is_complete and sample.is_complete
        former = [event.previous for event in growth if event.topic == topic]
        found = explain_split_keys(_place_if_any_is_split(brokers, topic, batches), len(logs[topic]), former)
        lines += [_describe(topic, len(logs[topic]), each, is_complete=is_complete) for each in found]
        partial += [topic] * (not is_complete)
    lines = truncate_lines(sorted(lines, key=lambda line: not isinstance(line, Cause)), _LINES_MAX)
    if partial:
        lines.append(
            f"only the first and the last records of {name_some(partial)} were compared for keys in two partitions"
        )
    return lines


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


def _describe(topic: str, count: int, split: SplitKeys, *, is_complete: bool) -> str:
    key, places = next(iter(split.keys.items()))
    shown = repr(key[:_KEY_BYTES_MAX])[1:] + ("…" if len(key) > _KEY_BYTES_MAX else "")
    numbers = name_some([str(number) for number in sorted({each.partition for each in places})])
    keys = f"{'' if is_complete else 'at least '}{format_count(len(split.keys), 'key')}"
    fact = f"{topic} has {keys} in more than one partition, such as {shown} in {numbers}"
    if split.reason == "none":
        return f"{fact}; they follow no known hash, as with round robin or chosen partitions"
    if split.reason == "partitions":
        cause = f"the topic grew from {format_list(split.counts, 'and then')} to {count} partitions"
        cure = "Create the topic with all its partitions, or let the consumers catch up before you add some"
    else:
        cause = format_list([_describe_hash(name, clients) for name, clients in split.hashes.items()])
        settings = [_SETTINGS[name] for name in split.hashes if name in _SETTINGS]
        cure = "Give all producers the same partitioner" + (f": use {format_list(settings)}" if settings else "")
    return Cause(f"{fact}, so their records have no order: {cause}. {cure}")


def _describe_hash(name: str | None, clients: Sequence[str | None]) -> str:
    names = ["an unknown client" if each is None else format_client(each) for each in clients]
    verb = "follows" if len(names) == 1 else "follow"
    return f"{name_some(names)} {verb} " + ("no known hash" if name is None else f"the hash {_HASHES[name]}")
