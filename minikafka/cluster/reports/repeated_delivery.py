"""The lines of a summary about consumers that were sent the same records again, and why.

A consumer discards what it has prefetched in an ordinary rebalance, pause or restart, and fetches it again.
So one repeat is a likely cause only if a member has dropped out of its group.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate

from minikafka.broker.clients.connections import MemberKey, Run
from minikafka.cluster.reports.connection_activity import ConnectionActivity
from minikafka.cluster.reports.summary import Cause
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import name_some

_LINES_MAX = 2
_STUCK_FETCHES = 3
"""A consumer that gets a record this often, and goes back to it more than once, is making no progress."""
_SLOW = "takes longer than max.poll.interval.ms for the records of one poll; raise it, or lower max.poll.records"
_REMOVALS = {
    "rebalance_timeout": f"a member was removed for missing a rebalance, as happens if it {_SLOW}",
    "session_timeout": "a member was removed from the group because its heartbeats had stopped",
}


def describe_repeated_deliveries(
    connections: Sequence[ConnectionActivity], removals: Mapping[MemberKey, str]
) -> list[str]:
    """Return a line for each of the first groups or connections that got records more than once.

    Args:
        removals: for former members, the reason of the rebalance that they have caused last.
    """
    dropouts = dict(_find_dropouts(connections, removals))
    lines: list[str] = []
    for (name, group), partitions in _runs_by_reader(connections).items():
        cause = dropouts.get(group)
        repeats = []
        for partition, runs in sorted(partitions.items()):
            times, offset = _most_repeated(runs)
            is_stuck = times >= _STUCK_FETCHES and sum(run.times for run in runs if run.start == offset) > 1
            if is_stuck or (times > 1 and cause is not None):
                repeats.append(f"{partition} at offset {offset} ({times:,} times)")
        if repeats:
            cause = cause or "it seeks back, or begins again without having committed them"
            lines.append(Cause(f"{name} was sent the same records again, in {name_some(repeats)}: {cause}"))
    return lines[:_LINES_MAX]


def _runs_by_reader(
    connections: Sequence[ConnectionActivity],
) -> dict[tuple[str, str | None], dict[TopicPartition, list[Run]]]:
    """Return the runs of fetches by the name of their reader, and its group if that is known."""
    readers: dict[tuple[str, str | None], dict[TopicPartition, list[Run]]] = {}
    for connection in connections:
        consumer = connection.facts.consumer
        name = f"client {connection.client_id or 'without an id'} (connection {connection.id})"
        key = (name, None) if consumer is None else (f"group {consumer.group}", consumer.group)
        for partition, reading in connection.readings.items():
            if runs := list(reading.all_runs()):
                readers.setdefault(key, {}).setdefault(partition, []).extend(runs)
    return readers


def _most_repeated(runs: Sequence[Run]) -> tuple[int, Offset]:
    """Return how often the most repeated offset was sent, and the first such offset.

    >>> _most_repeated([Run(0, 10, 1), Run(3, 10, 1), Run(10, 12, 1), Run(4, 12, 2)])
    (4, 4)
    """
    changes = sorted(change for run in runs for change in ((run.start, run.times), (run.end, -run.times)))
    counts = zip(accumulate(step for _, step in changes), (offset for offset, _ in changes), strict=True)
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
