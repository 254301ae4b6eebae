"""Turns events into lines of text, and merges the events of one cause across partitions."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from minikafka.core.base.events import Event, PartitionEvent, RetentionApplied
from minikafka.core.base.words import format_count, format_list
from minikafka.core.metadata.names import INTERNAL_TOPICS

_MERGED_MS = 1000
"""Events that are further apart than this get lines of their own."""
_NAMED_MAX = 3


def merge_events(events: Iterable[Event]) -> list[list[Event]]:
    """Return the events of each line. The events of a partition stay in their order."""
    lines: list[list[Event]] = []
    open_lines: dict[tuple[str, bool], int] = {}  # by summary, and whether the topic is internal
    latest_lines: dict[tuple[str | None, int | None], int] = {}  # by partition
    for event in events:
        if not isinstance(event, PartitionEvent):
            open_lines.clear()
            lines.append([event])
            continue
        cause = (event.summary(), event.topic in INTERNAL_TOPICS)
        partition = (event.topic, event.partition)
        number = open_lines.get(cause, -1)
        if number <= latest_lines.get(partition, -1) or event.time_ms - lines[number][0].time_ms > _MERGED_MS:
            number = open_lines[cause] = len(lines)
            lines.append([])
        lines[number].append(event)
        latest_lines[partition] = number
    return lines


def join_deletions(events: Iterable[Event]) -> list[Event]:
    """Return the events, with one in place of the adjoining deletions of a partition that have the same cause."""
    joined: dict[int, Event] = {}
    latest: dict[tuple[str | None, int | None], tuple[int, RetentionApplied]] = {}
    for index, event in enumerate(events):
        joined[index] = event
        if isinstance(event, RetentionApplied):
            place, earlier = latest.get((event.topic, event.partition), (index, None))
            whole = event
            if earlier is not None and (earlier.end_offset, earlier.summary()) == (event.start_offset, event.summary()):
                del joined[place]
                whole = joined[index] = replace(event, start_offset=earlier.start_offset)
            latest[event.topic, event.partition] = index, whole
    return list(joined.values())


def describe_merged(events: Sequence[Event]) -> str:
    """Return the sentence for one line of `merge_events`."""
    merged = [event for event in events if isinstance(event, PartitionEvent)]
    if len(merged) < 2:
        return str(events[0])
    detail = merged[0].detail()
    is_uniform = all(event.detail() == detail for event in merged)
    return f"{_name_partitions(merged)}: {detail if is_uniform else merged[0].summary()}"


def format_timeline(lines: Iterable[Sequence[Event]], start_ms: int) -> list[str]:
    """Return each line of `merge_events` with its seconds since `start_ms`."""
    rows = [(f"{(events[0].time_ms - start_ms) / 1000:.2f}", describe_merged(events)) for events in lines]
    width = max((len(seconds) for seconds, _ in rows), default=0)
    return [f"{seconds:>{width}} s  {text}" for seconds, text in rows]


def _name_partitions(events: Sequence[Event]) -> str:
    names = [f"{event.topic}-{event.partition}" for event in events[:_NAMED_MAX]]
    topics = dict.fromkeys(event.topic for event in events)
    if len(topics) == 1 and (len(events) > _NAMED_MAX or events[0].topic in INTERNAL_TOPICS):
        return f"{len(events):,} partitions of {events[0].topic}"
    if len(events) > _NAMED_MAX:
        names[-1] = format_count(len(events) - _NAMED_MAX + 1, "more partition")
    return format_list(names)
