"""The last records and deletions of a topic, for the message of a wait for records that has timed out."""

from collections.abc import Iterable
from math import ceil

from minikafka.broker.event_text import describe_merged, join_deletions, merge_events
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.cluster.views.partition_state import Record
from minikafka.cluster.waits.log_source import LogSource, ReadableRange
from minikafka.core.base.errors import ConnectionLost, KafkaError
from minikafka.core.base.events import Event, RetentionApplied, TopicAdded
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import escape_control_characters

RECORDS_MAX = 3
_PARTITIONS_MAX = 32
_READS_MAX = 16
"""The reads of one partition, whose last batches may be markers or aborted."""
_READ_BYTES_MAX = 1 << 20
"""No further read begins after this many bytes."""
_VALUE_CHARACTERS_MAX = 2_000
"""An ordinary event appears whole, because any of its fields can be the one that did not match."""
_FIELD_CHARACTERS_MAX = 300
"""The limit for a key, and for the name and the value of a header."""
_HEADERS_MAX = 20
_DELETIONS_MAX = 2


def describe_deletions(events: Iterable[Event], topic: str) -> list[str]:
    """Return the latest deletions by retention in a topic, without those in a former topic of its name."""
    deletions: list[Event] = []
    for event in events:
        if event.topic == topic and isinstance(event, TopicAdded):
            deletions.clear()
        elif event.topic == topic and isinstance(event, RetentionApplied):
            deletions.append(event)
    return [describe_merged(line) for line in merge_events(join_deletions(deletions))[-_DELETIONS_MAX:]]


def describe_last_records(source: LogSource, topic: str) -> list[str]:
    """Return a heading and a line for each of the newest committed records; nothing if none can be read."""
    records: list[Record] = []
    left_bytes = _READ_BYTES_MAX
    searched = 0
    try:
        ranges = enumerate(source.readable_ranges(topic))
        filled = [(number, offsets) for number, offsets in ranges if offsets and offsets.end > offsets.start]
        for number, offsets in filled[:_PARTITIONS_MAX]:
            if left_bytes > 0:
                found, left_bytes = _read_backwards(source, TopicPartition(topic, number), offsets, left_bytes)
                records += found
                searched += 1
    except KafkaError, ConnectionLost:
        return []  # the summary shows what is wrong with the topic
    newest = sorted(records, key=lambda record: record.timestamp_ms)[-RECORDS_MAX:]
    if not newest:
        return []
    part = f", in {searched} of its partitions" if searched < len(filled) else ""
    lines = [f"last records of {topic}{part}:", *(f"  {_describe(record)}" for record in newest)]
    return [escape_control_characters(line) for line in lines]


def _read_backwards(
    source: LogSource, partition: TopicPartition, offsets: ReadableRange, left_bytes: int
) -> tuple[list[Record], int]:
    """Return the last records of a partition, and what is left of the bytes that may be read."""
    found: list[Record] = []
    position = offsets.end - 1
    for _ in range(_READS_MAX):
        if position < offsets.start or len(found) >= RECORDS_MAX or left_bytes <= 0:
            break
        chunk = source.read(partition, position, 1)
        left_bytes -= chunk.size_bytes
        # After compaction, a read may return a later batch.
        batch = next((batch for batch in chunk.batches if batch.base_offset <= position), None)
        if batch is not None:
            found[:0] = consumer_records(partition, batch, offsets.start)
            position = batch.base_offset
        position -= 1
    return found[-RECORDS_MAX:], left_bytes


def _describe(record: Record) -> str:
    place = f"{record.topic}-{record.partition} at offset {record.offset}"
    text = f"{place}: key={_shorten(record.key)} value={_shorten(record.value, _VALUE_CHARACTERS_MAX)}"
    if not record.headers:
        return text
    headers = [f"{name[:_FIELD_CHARACTERS_MAX]!r}: {_shorten(value)}" for name, value in record.headers[:_HEADERS_MAX]]
    if len(record.headers) > _HEADERS_MAX:
        headers.append("…")
    return f"{text} headers={{{', '.join(headers)}}}"


def _shorten(data: bytes | None, characters_max: int = _FIELD_CHARACTERS_MAX) -> str:
    """Return the start of the bytes as a Python literal, in which all but printable ASCII is escaped."""
    if data is None:
        return "None"
    shown = data[:characters_max]
    while (excess := len(repr(shown)) - len("b''") - characters_max) > 0:
        shown = shown[: -ceil(excess / 4)]  # an escaped byte takes up to four characters
    return repr(data) if shown == data else f"{shown!r}… ({len(data):,} bytes)"
