"""`cluster.events`: the history as tests read it."""

from collections.abc import Callable, Iterator, Sequence
from typing import overload, override

from minikafka.broker.event_history import EventHistory
from minikafka.broker.event_text import format_timeline, merge_events
from minikafka.core.base.arguments import require_one_of, with_argument_type_checks
from minikafka.core.base.event_reasons import REASONS
from minikafka.core.base.events import Event
from minikafka.core.base.words import format_count
from minikafka.faults import Fault


@with_argument_type_checks
class EventLog(Sequence[Event]):
    """The latest 50,000 events of a cluster, oldest first. `print` shows them as a timeline."""

    def __init__(self, history: EventHistory, require_known_node: Callable[[int], None]) -> None:
        self._history = history
        self._require_known_node = require_known_node

    @property
    def dropped(self) -> int:
        """The number of older events that did not fit into the history."""
        return self._history.dropped

    @override
    def __len__(self) -> int:
        return len(self._history.events)

    @overload
    def __getitem__(self, index: int) -> Event: ...

    @overload
    def __getitem__(self, index: slice) -> list[Event]: ...

    @override
    def __getitem__(self, index: int | slice) -> Event | list[Event]:
        return list(self)[index] if isinstance(index, slice) else self._history.events[index]

    @override
    def __iter__(self) -> Iterator[Event]:
        # The brokers of a `Cluster` add events in another thread.
        return iter(tuple(self._history.events))

    @override
    def __reversed__(self) -> Iterator[Event]:
        return reversed(tuple(self._history.events))

    def filter(
        self,
        *,
        kind: str | None = None,
        reason: str | None = None,
        topic: str | None = None,
        partition: int | None = None,
        broker: int | None = None,
        group: str | None = None,
    ) -> list[Event]:
        """Return the events that match all arguments, oldest first.

        Args:
            kind: the kind of event, for example "leader" or "isr".
            reason: the reason for the event, for example "unclean" or "lag".
            topic: name of a topic.
            partition: number of a partition.
            broker: id of any broker that the event is about.
            group: id of a group.

        Raises:
            ValueError: there is no such kind or broker, or the kind has no such reason.
        """
        kind, reason = _parse_kind_and_reason(kind, reason)
        found = [
            event
            for event in self
            if kind in (None, event.kind)
            and reason in (None, event.reason)
            and topic in (None, event.topic)
            and partition in (None, event.partition)
            and group in (None, event.group)
            and (broker is None or broker in event.brokers)
        ]
        if not found and broker is not None:
            self._require_known_node(broker)
        return found

    def clear(self) -> None:
        """Remove all events that were recorded so far."""
        self._history.clear()

    @override
    def __str__(self) -> str:
        lines = format_timeline(merge_events(self), self._history.start_ms or 0)
        if self.dropped:
            lines.insert(0, f"({format_count(self.dropped, 'older event')} dropped)")
        return "\n".join(lines) or "no events"

    @override
    def __repr__(self) -> str:
        return f"<{format_count(len(self), 'event')}: print them to see a timeline>"


def _parse_kind_and_reason(kind: str | None, reason: str | None) -> tuple[str | None, str | None]:
    """Reject a misspelled word, with which a test that expects no event would always pass."""
    fault_reasons = [name for name in _fault_names(Fault) if name not in ("partition", "heal")]
    reasons = {**REASONS, "fault": ("rule", *fault_reasons), "partition": ("partition",), "heal": ("heal",)}
    if kind is not None:
        kind = require_one_of("kind", kind, tuple(reasons))
    if reason is not None:
        known = [*words for name, words in reasons.items() if kind in (None, name)]
        reason = require_one_of("reason", reason, tuple(dict.fromkeys(known)))
    return kind, reason


def _fault_names(base: type[Fault]) -> Iterator[str]:
    for subclass in base.__subclasses__():
        if hasattr(subclass, "name"):
            yield subclass.name
        yield from _fault_names(subclass)
