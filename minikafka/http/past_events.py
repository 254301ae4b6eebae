"""The earlier events for a new listener, and what is known of those that no longer fit.

Each sort of event has a limit of its own, so that the elections of a thousand partitions do not push out the crash
that caused them. A `dropped` event stands for the older events of a sort. It has the state that they have left.
"""

from collections import deque
from collections.abc import Iterator
from heapq import merge
from typing import Any

from minikafka.broker.event_history import FLOODING_KINDS
from minikafka.core.base.words import format_count
from minikafka.http.changes import Event

EVENTS_MAX = 5_000
FAULTS_MAX = 1_000
FLOOD_MAX = 100

_FAULT_KINDS = ("broker", "controller", "quorum", "partition", "heal", "fault", "injection", "rule")
_PARTITION_FIELDS = {"leader": ("leader", "leader_epoch"), "isr": ("isr",)}


class _Sort:
    """The newest events of some kinds."""

    def __init__(self, reason: str, subject: str, events_max: int) -> None:
        self.events: deque[Event] = deque()
        self.events_max = events_max
        self._reason = reason
        self._subject = subject
        self._dropped = 0
        self._dropped_ms = 0
        self._topics: dict[str, dict[int, dict[str, Any]]] = {}
        self._brokers: dict[int, str] = {}

    def drop(self, event: Event) -> None:
        """Count an event, and keep only its effect."""
        kind, data = event.kind, event.data
        self._dropped += 1
        self._dropped_ms = data["time_ms"]
        if kind in _PARTITION_FIELDS:
            state = self._topics.setdefault(data["topic"], {}).setdefault(data["partition"], {})
            for name in _PARTITION_FIELDS[kind]:
                state[name] = data[name]
        elif kind == "topic_deleted":
            self._topics.pop(data["topic"], None)
        elif kind == "broker":
            self._brokers[data["id"]] = data["state"]

    def __iter__(self) -> Iterator[Event]:
        if self._dropped:
            yield Event("dropped", self._describe_dropped())
        yield from self.events

    def _describe_dropped(self) -> dict[str, Any]:
        dropped = f"{format_count(self._dropped, 'earlier event')} of {self._subject}"
        return {
            "time_ms": self._dropped_ms,
            "reason": self._reason,
            "text": f"the server has dropped {dropped}, because it keeps only the last {self.events_max:,}",
            "count": self._dropped,
            "brokers": [{"id": broker, "state": state} for broker, state in self._brokers.items()],
            "partitions": [
                {"topic": topic, "partition": number, **state}
                for topic, partitions in self._topics.items()
                for number, state in partitions.items()
            ],
        }


class PastEvents:
    """The newest events of each sort."""

    def __init__(self) -> None:
        self._others = _Sort("partitions", "partitions, topics and clients", EVENTS_MAX)
        self._faults = _Sort("faults", "faults and brokers", FAULTS_MAX)
        self._floods = {kind: _Sort(kind, f"the kind {kind}", FLOOD_MAX) for kind in FLOODING_KINDS}

    def _sort_of(self, event: Event) -> _Sort:
        return self._faults if event.kind in _FAULT_KINDS else self._floods.get(event.kind, self._others)

    def add(self, event: Event) -> None:
        """Keep an event, in place of the oldest of its sort if necessary."""
        sort = self._sort_of(event)
        sort.events.append(event)
        if len(sort.events) > sort.events_max:
            sort.drop(sort.events.popleft())

    def skip(self, event: Event) -> None:
        """Drop an event at once, and the older ones of its sort. It needs no text."""
        sort = self._sort_of(event)
        while sort.events:
            sort.drop(sort.events.popleft())
        sort.drop(event)

    def __iter__(self) -> Iterator[Event]:
        """Return the events, oldest first. A fault precedes its effects of the same millisecond."""
        return merge(self._faults, self._others, *self._floods.values(), key=lambda event: event.data["time_ms"])
