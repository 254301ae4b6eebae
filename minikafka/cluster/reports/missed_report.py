"""The sentences with which every view names the records that a group has missed."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.missed.miss_finder import REPORT_BYTES_MAX
from minikafka.cluster.missed.missed_range import MissedRange
from minikafka.cluster.polling import Unknown
from minikafka.cluster.reports.summary import Cause, truncate_lines
from minikafka.cluster.waits.group_misses import find_misses
from minikafka.core.base.words import escape_control_characters, format_count, format_offsets, name_some

_LINES_MAX = 4
_ON_PURPOSE = ("reset", "seek")


class MissedTotal(NamedTuple):
    """The records of one topic that a group has missed for one reason."""

    topic: str
    reason: str
    records: int
    text: str


def total_misses(group: str, ranges: Iterable[MissedRange], verb: str = "has missed") -> list[MissedTotal]:
    """Return a sentence for each topic and reason."""
    alike: defaultdict[tuple[str, str], list[MissedRange]] = defaultdict(list)
    for each in ranges:
        alike[each.topic, each.reason].append(each)
    return [_total(escape_control_characters(f"group {group} {verb}"), parts) for parts in alike.values()]


def _total(subject: str, ranges: Sequence[MissedRange]) -> MissedTotal:
    count = sum(each.end_offset - each.start_offset for each in ranges)
    places = name_some(
        [f"{each.topic}-{each.partition} ({format_offsets(each.start_offset, each.end_offset)})" for each in ranges]
    )
    first = ranges[0]
    text = f"{subject} {format_count(count, 'record')} in {places}: {first.cause}"
    return MissedTotal(first.topic, first.reason, count, text)


def describe_missed_records(brokers: Brokers, groups: Iterable[str]) -> list[str]:
    """Return the lines of a summary. Records that a reset or a seek has passed over are no likely cause."""
    certain: list[str] = []
    uncertain: list[str] = []
    dropped: list[str] = []
    for name in groups:
        misses = find_misses(brokers, name, REPORT_BYTES_MAX)
        dropped += [name] * misses.is_dropped
        totals = total_misses(name, misses.certain, "has missed" if misses.is_exact else "has missed up to")
        certain += [total.text if total.reason in _ON_PURPOSE else Cause(total.text, name) for total in totals]
        for total in total_misses(name, misses.uncertain, "may have missed")[:1]:
            text = f"{total.text}. To be certain, give each consumer its own client.id"
            uncertain.append(text if total.reason in _ON_PURPOSE else Cause(text, name))
    if dropped:
        reason = "the cluster has had too many groups"
        uncertain.append(Unknown(f"the missed records of {name_some(dropped)} are unknown, because {reason}"))
    return truncate_lines(sorted([*certain, *uncertain], key=lambda line: not isinstance(line, Cause)), _LINES_MAX)
