"""Where each group began to read, for reports.

A Fetch names no group. A group's start is therefore the next connection that begins to fetch the
partition with the client id of the group's OffsetFetch. It is left open if that is ambiguous, and
the lines about the connections then show where each of them began. These lines claim no missed records;
`missed_report.py` has those.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain

from minikafka.cluster.reports.connection_activity import ConnectionActivity, OffsetLookup, Reading
from minikafka.cluster.reports.summary import Cause
from minikafka.core.base.ids import Offset, TopicPartition
from minikafka.core.base.words import name_some


@dataclass
class _Beginning:
    """Lookups of committed offsets, and the readings that followed before each lookup had one."""

    lookups: list[tuple[str, ConnectionActivity, OffsetLookup]] = field(default_factory=list)
    readings: list[tuple[ConnectionActivity, Reading]] = field(default_factory=list)

    def only_reading(self) -> Reading | None:
        """Return the reading that belongs to the lookup; None if another one may."""
        if len(self.lookups) != 1 or not self.readings:
            return None
        first_connection, first = self.readings[0]
        # A later reading at another broker follows a new leader.
        rivals = (reading for connection, reading in self.readings if _broker(connection) == _broker(first_connection))
        return first if all(reading.first_offset == first.first_offset for reading in rivals) else None


@dataclass(frozen=True)
class GroupStart:
    """How a consumer of a group came to its first position in a partition.

    Attributes:
        reading: None if the partition was not fetched, or if several connections may have done it.
    """

    group: str
    partition: TopicPartition
    connection: ConnectionActivity
    lookup: OffsetLookup
    reading: Reading | None
    was_fetched: bool


def find_group_starts(connections: Sequence[ConnectionActivity]) -> list[GroupStart]:
    """Return the starts of all consumers with a group, oldest first."""
    by_reader: defaultdict[tuple[str | None, TopicPartition], list[ConnectionActivity]] = defaultdict(list)
    for connection in connections:
        partitions = [*connection.readings, *chain.from_iterable(connection.offset_lookups.values())]
        for partition in dict.fromkeys(partitions):
            by_reader[connection.client_id, partition].append(connection)
    # A group with members is read by them. Other clients only inspect its offsets.
    subscribing = {group for connection in connections for group, _ in connection.memberships}
    starts = []
    for (_, partition), readers in by_reader.items():
        # A consumer that has read the partition before goes on with the connection that it has.
        is_still_read = any(reader.is_open and partition in reader.readings for reader in readers)
        for beginning in _beginnings(readers, partition, subscribing):
            was_fetched = bool(beginning.readings)
            if was_fetched or not is_still_read:
                starts += [
                    GroupStart(group, partition, connection, lookup, beginning.only_reading(), was_fetched)
                    for group, connection, lookup in beginning.lookups
                ]
    return sorted(starts, key=lambda start: start.lookup.position)


def _beginnings(
    connections: Sequence[ConnectionActivity], partition: TopicPartition, subscribing: set[str]
) -> list[_Beginning]:
    steps: list[tuple[float, str, ConnectionActivity, OffsetLookup | Reading]] = []
    for connection in connections:
        if partition in connection.readings:
            steps.append((connection.readings[partition].position, "", connection, connection.readings[partition]))
        own = {group for group, _ in connection.memberships}
        for group, lookups in connection.offset_lookups.items():
            lookup = lookups.get(partition)
            if lookup is not None and (group in own or group not in subscribing):
                steps.append((lookup.position, group, connection, lookup))
    beginnings: list[_Beginning] = []
    for _, group, connection, step in sorted(steps, key=lambda step: step[:2]):
        if isinstance(step, OffsetLookup):
            if not beginnings or len(beginnings[-1].readings) >= len(beginnings[-1].lookups):
                beginnings.append(_Beginning())
            beginnings[-1].lookups.append((group, connection, step))
        elif beginnings:
            beginnings[-1].readings.append((connection, step))
    return beginnings


def _broker(connection: ConnectionActivity) -> int | None:
    return None if connection.record is None else connection.record.broker


def describe_group_starts(starts: Sequence[GroupStart]) -> list[str]:
    """Return a line for each way in which a group's latest consumers began; those that name a cause come first."""
    latest = {(start.group, start.partition): start for start in starts}
    places: defaultdict[tuple[str, str, str], list[str]] = defaultdict(list)
    for (group, partition), start in sorted(latest.items()):
        if start.was_fetched:
            offset, origin = _explain_start(start)
            place = str(partition) if offset is None else f"{partition} at offset {offset}"
            verb = "began to read" if start.connection.memberships else "was not joined, but used with assign() to read"
            places[group, verb, origin].append(place)
        else:
            origin = f"{start.connection.client_id} asked for the group's offsets, but has not fetched"
            places[group, "has not read", origin].append(str(partition))
    lines = [f"group {group} {verb} {name_some(names)}: {origin}" for (group, verb, origin), names in places.items()]
    lines = [Cause(line) if line.endswith("has not fetched") else line for line in lines]
    return sorted(lines, key=lambda line: not isinstance(line, Cause))


def _explain_start(start: GroupStart) -> tuple[Offset | None, str]:
    """Return the offset at which a group began, or None if that is unknown, and its origin."""
    committed = start.lookup.committed
    reading = start.reading
    had = "it had no committed offset" if committed is None else f"it had committed offset {committed}"
    if reading is None or reading.first_offset is None:
        return None, had
    offset = reading.first_offset
    if offset == committed:
        return offset, "that was its committed offset"
    if offset == reading.looked_up.get("earliest"):
        return offset, f"{had}, and asked for the earliest one"
    if offset == reading.looked_up.get("latest"):
        return offset, f"{had}, and asked for the latest one (auto.offset.reset, or a seek)"
    return offset, had


def describe_unjoined_groups(
    connections: Sequence[ConnectionActivity], groups_with_members: Iterable[str]
) -> Iterator[str]:
    """Yield a line for each group whose coordinator a client has looked up, and that none has used.

    Args:
        groups_with_members: a join that waits for a rebalance is not among the requests yet.
    """
    used = {
        group
        for connection in connections
        for group in (
            *connection.joined_groups,
            *connection.commits,
            *connection.offset_lookups,
            *(group for group, _ in connection.memberships),
        )
    }.union(groups_with_members)
    for connection in connections:
        for group in connection.looked_up_groups if connection.id else ():
            if group not in used and not connection.readings and connection.transactional_id is None:
                used.add(group)
                yield Cause(
                    f"group {group}: {connection.client_id} found its coordinator, but never joined; "
                    "a consumer joins once it has subscribed to an existing topic, and polls"
                )
