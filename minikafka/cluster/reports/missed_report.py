"""The records that a group has missed, in the totals that every view shows."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from string.templatelib import Template
from typing import NamedTuple

from minikafka.cluster.missed.missed_range import MissedRange, MissReason
from minikafka.core.base.words import format_offsets


class MissedTotal(NamedTuple):
    """The records of one topic that a group has missed for one reason."""

    topic: str
    reason: MissReason
    ranges: Sequence[MissedRange]

    @property
    def records(self) -> int:
        """Their number."""
        return sum(each.end_offset - each.start_offset for each in self.ranges)

    def state(self, group: str, verb: str) -> Template:
        """Return the evidence, with a verb such as "has missed"."""
        places = [
            t"{each.topic}-{each.partition} ({format_offsets(each.start_offset, each.end_offset)})"
            for each in self.ranges
        ]
        return t"group {group} {verb} {self.records:record} in {places}: {self.ranges[0].cause}"


def total_misses(ranges: Iterable[MissedRange]) -> list[MissedTotal]:
    """Return a total for each topic and reason."""
    alike: defaultdict[tuple[str, MissReason], list[MissedRange]] = defaultdict(list)
    for each in ranges:
        alike[each.topic, each.reason].append(each)
    return [MissedTotal(topic, reason, own) for (topic, reason), own in alike.items()]
