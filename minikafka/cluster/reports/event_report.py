"""The end of a summary: the latest events."""

from itertools import dropwhile

from minikafka.broker.event_history import EventHistory
from minikafka.broker.event_text import format_timeline, join_deletions, merge_events
from minikafka.core.base.events import Event, LeaderChanged, PartitionAdded, RaceLost, RecordsLost
from minikafka.core.base.words import format_count
from minikafka.core.metadata.names import is_internal_topic

EVENTS_HEADING = "latest events"
_START_REASONS = ("start", "registered", "unfenced")


def describe_latest_events(history: EventHistory, lines_max: int) -> list[str]:
    """Return a heading and the latest events that may explain a failure."""
    since_start = dropwhile(lambda event: event.reason in _START_REASONS, tuple(history.events))
    merged = merge_events(join_deletions(filter(_may_explain_failure, since_start)))
    shown = merged[1 - lines_max :]
    if all(event.kind == "topic_created" for events in merged for event in events):
        return []  # the summary lists the topics already
    hidden = history.dropped + sum(map(len, merged[: len(merged) - len(shown)]))
    heading = f"{EVENTS_HEADING}, after {format_count(hidden, 'earlier one')}:" if hidden else f"{EVENTS_HEADING}:"
    return [heading, *(f"  {line}" for line in format_timeline(shown, history.start_ms or 0))]


def _may_explain_failure(event: Event) -> bool:
    if event.topic is not None and is_internal_topic(event.topic):
        is_offline = isinstance(event, LeaderChanged) and None in (event.leader, event.previous)
        return is_offline or event.kind in ("truncation", "loss")
    # Races and the current losses have lines of their own.
    return event.reason == "returned" or not isinstance(event, PartitionAdded | RaceLost | RecordsLost)
