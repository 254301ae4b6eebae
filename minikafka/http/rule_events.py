"""The `rule` events: the beginning, the hits and the end of each request fault.

They are not in the cluster's history, because tests count its faults, and expect a rule there only once it has hit.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from minikafka.core.base.words import format_count
from minikafka.http.changes import Event
from minikafka.http.rule_words import describe_rule
lazy from minikafka.broker.requests.fault_rules import ActiveFault, RuleChange

HITS_PAUSE_MS = 1_000


@dataclass
class _Watched:
    since_ms: int
    reported_hits: int
    reported_ms: int


class RuleEvents:
    """Follows the active rules. It reads `firings`, because reading `fired` would excuse a rule that never fires."""

    def __init__(self, wall_ms: Callable[[], int]) -> None:
        self._wall_ms = wall_ms
        self._active: dict[ActiveFault, _Watched] = {}

    def translate(self, fault: ActiveFault, change: RuleChange, *, existed: bool = False) -> Event:
        """Return the event for a change.

        Args:
            existed: the rule was added at an unknown time before.
        """
        if change == "added":
            self._active[fault] = _Watched(self._wall_ms(), fault.firings, 0)
            return self._event(fault, change, "was active already" if existed else "was added")
        verb = "was removed" if change == "removed" else "was spent"
        event = self._event(fault, change, f"{verb} after {format_count(fault.firings, 'hit')}")
        del self._active[fault]
        return event

    def find_new_hits(self) -> Iterator[Event]:
        """Yield an event for each rule with new hits, at most once a second."""
        now_ms = self._wall_ms()
        for fault, watched in self._active.items():
            if fault.firings != watched.reported_hits and abs(now_ms - watched.reported_ms) >= HITS_PAUSE_MS:
                watched.reported_hits, watched.reported_ms = fault.firings, now_ms
                yield self._event(fault, "hits", f"has had {format_count(fault.firings, 'hit')}")

    def describe_active(self) -> list[dict[str, Any]]:
        """Return the active rules, for `hello`."""
        return [self._describe(fault) for fault in self._active]

    def _describe(self, fault: ActiveFault) -> dict[str, Any]:
        since_ms = self._active[fault].since_ms
        return {"id": fault.number, "since_ms": since_ms, "fired": fault.firings, "rule": describe_rule(fault.rule)}

    def _event(self, fault: ActiveFault, reason: str, change: str) -> Event:
        data = self._describe(fault)
        text = f"request fault {fault.number} {change} ({data['rule']})"
        return Event("rule", {"time_ms": self._wall_ms(), "reason": reason, "text": text, **data})
