"""The lines of a summary about consumers that were sent the same records again, and why.

A consumer discards what it has prefetched in an ordinary rebalance, pause or restart, and fetches it again.
So one repeat is a likely cause only if a member has dropped out of its group.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence

from minikafka.broker.requests.member_history import MemberKey
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.group_starts import GroupStart
from minikafka.cluster.reports.summary import Cause
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import name_some

_LINES_MAX = 2
_STUCK_FETCHES = 3
"""A consumer that gets records from the same offset this often is making no progress."""
_SLOW = "takes longer than max.poll.interval.ms for the records of one poll; raise it, or lower max.poll.records"
_REMOVALS = {
    "rebalance_timeout": f"a member was removed for missing a rebalance, as happens if it {_SLOW}",
    "session_timeout": "a member was removed from the group because its heartbeats had stopped",
}


def describe_repeated_deliveries(
    connections: Sequence[ConnectionActivity], starts: Sequence[GroupStart], removals: Mapping[MemberKey, str]
) -> list[str]:
    """Return a line for each of the first groups or connections that got records more than once.

    Args:
        removals: for former members, the reason of the rebalance that they have caused last.
    """
    dropouts = dict(_find_dropouts(connections, removals))
    lines: list[str] = []
    for (name, group), partitions in _deliveries_by_reader(connections, starts).items():
        cause = dropouts.get(group)
        repeats = []
        for partition, deliveries in sorted(partitions.items()):
            times, offset = _most_repeated(deliveries)
            is_stuck = max(Counter(start for start, _ in deliveries).values()) >= _STUCK_FETCHES
            if is_stuck or (times > 1 and cause is not None):
                repeats.append(f"{partition} at offset {offset} ({times:,} times)")
        if repeats:
            cause = cause or "it seeks back, or begins again without having committed them"
            lines.append(Cause(f"{name} was sent the same records again, in {name_some(repeats)}: {cause}"))
    return lines[:_LINES_MAX]


def _deliveries_by_reader(
    connections: Sequence[ConnectionActivity], starts: Sequence[GroupStart]
) -> dict[tuple[str, str | None], dict[TopicPartition, list[tuple[Offset, Offset]]]]:
    """Return the deliveries by the name of their reader, and its likely group.

    Namesakes read the same records by right, so connections are added up only if a group's start was on each.
    """
    owners = {(start.partition, start.reading.position): start.group for start in starts if start.reading is not None}
    groups: defaultdict[str | None, dict[str, None]] = defaultdict(dict)
    for connection in connections:
        groups[connection.client_id].update(dict.fromkeys(group for group, _ in connection.memberships))
    readers: dict[tuple[str, str | None], dict[TopicPartition, list[tuple[Offset, Offset]]]] = {}
    for connection in connections:
        for partition, reading in connection.readings.items():
            if not (connection.id and reading.deliveries):
                continue
            group = owners.get((partition, reading.position))
            name = f"group {group}"
            if group is None:
                name = f"client {connection.client_id or 'without an id'} (connection {connection.id})"
                candidates = list(groups[connection.client_id])
                group = candidates[0] if len(candidates) == 1 else None
            readers.setdefault((name, group), {}).setdefault(partition, []).extend(reading.deliveries)
    return readers


def _most_repeated(deliveries: Sequence[tuple[Offset, Offset]]) -> tuple[int, Offset]:
    """Return how often the most repeated offset was sent, and the first such offset.

    >>> _most_repeated([(0, 10), (3, 10), (10, 12), (4, 12)])
    (3, 4)
    """
    starts, ends = (sorted(bounds) for bounds in zip(*deliveries, strict=True))
    counts = ((bisect_right(starts, offset) - bisect_right(ends, offset), offset) for offset in starts)
    return max(counts, key=lambda count: count[0])


def _find_dropouts(
    connections: Sequence[ConnectionActivity], removals: Mapping[MemberKey, str]
) -> Iterator[tuple[str | None, str]]:
    """Yield the group of each member that has lost its place without being closed, with the reason."""
    for connection in connections:
        for key, membership in connection.memberships.items():
            if removals.get(key) in _REMOVALS:
                yield key[0], _REMOVALS[removals[key]]
            elif membership.has_returned and "poll" in (membership.leave_reason or "poll"):
                # Only some clients give their reason for leaving (KIP-800).
                yield key[0], f"a member left the group and joined again, as a consumer does if it {_SLOW}"
