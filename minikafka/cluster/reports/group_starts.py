"""The lines of a summary about where each group began to read."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Literal, NamedTuple

from minikafka.broker.clients.connections import LogEdge
from minikafka.broker.clients.expected_fetch import ExpectedFetch
from minikafka.core.base.ids import Offset
from minikafka.core.base.words import name_some

_ORIGINS = frozendict[LogEdge | None, str](
    {
        None: "",
        "earliest": ", and asked for the earliest one",
        "latest": ", and asked for the latest one (auto.offset.reset, or a seek)",
    }
)


class _Start(NamedTuple):
    """How a consumer began. The partitions in which it began alike share a line.

    Args:
        committed: its group's offset, unless it began there.
    """

    group: str
    is_member: bool
    origin: LogEdge | Literal["committed"] | None
    committed: Offset | None


def has_not_fetched(expected: ExpectedFetch) -> bool:
    """Return True if a consumer has asked for its group's offset, and no connection may have fetched for it since."""
    return not (
        expected.possible_fetchers() or any(each.connection.is_open for each in expected.former) or expected.is_served()
    )


def describe_group_starts(starts: Sequence[ExpectedFetch]) -> list[str]:
    """Return a line for each way in which a group's latest consumers began."""
    places: defaultdict[_Start, list[str]] = defaultdict(list)
    queries: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    for expected in starts:
        if expected.possible_fetchers():
            offset, start = _find_start(expected)
            places[start].append(
                str(expected.partition) if offset is None else f"{expected.partition} at offset {offset}"
            )
        elif has_not_fetched(expected) and not expected.consumer.member_id:
            # Tests and monitors only look at the offsets, and no broker can tell them from a consumer with assign().
            queries[expected.group, expected.consumer.client_id].append(str(expected.partition))
    lines = [_describe_start(start, names) for start, names in places.items()]
    for (group, client_id), names in queries.items():
        fact = f"{client_id} asked for the group's offsets, but has not fetched"
        lines.append(f"group {group} was queried for {name_some(names)}: {fact}")
    return lines


def _find_start(expected: ExpectedFetch) -> tuple[Offset | None, _Start]:
    """Return the offset at which a group began, or None if namesakes leave that open, and how it got there."""
    assert expected.offset_request is not None
    start = _Start(expected.group, bool(expected.consumer.member_id), None, expected.offset_request.offset)
    started_fetchers = [
        (expected.started_fetchers[each].offset, expected.started_fetchers[each].origin)
        for each in expected.possible_fetchers()
    ]
    if not expected.is_met() or any(each != started_fetchers[0] for each in started_fetchers):
        return None, start
    offset, origin = started_fetchers[0]
    if offset == start.committed:
        return offset, start._replace(origin="committed", committed=None)
    return offset, start._replace(origin=origin)


def _describe_start(start: _Start, places: Sequence[str]) -> str:
    verb = "began to read" if start.is_member else "was not joined, but used with assign() to read"
    if start.origin == "committed":
        origin = "that was its committed offset"
    else:
        had = "it had no committed offset" if start.committed is None else f"it had committed offset {start.committed}"
        origin = f"{had}{_ORIGINS[start.origin]}"
    return f"group {start.group} {verb} {name_some(places)}: {origin}"
