"""Finds anomalies in a history: lost records, duplicates, wrong orders, in linear time.

The checks are those of Jepsen's Kafka workload that need no transactions. They are stricter,
because the final content of each partition is known.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, pairwise
from typing import NamedTuple, TypeAlias

from minikafka.selftest.histories.history import NO_PARTITION, History, Place, Send

FOUND_MAX = 100
"""The maximum number of anomalies that each check reports."""
_NEAR = 3
_FINAL_READER = "the final reader"

_Sighting: TypeAlias = tuple[str, Place, Sequence[tuple[int, bytes]]]
"""The process that reports records, their partition, and (offset, value) of each."""


class Anomaly(NamedTuple):
    """One anomaly; `text` describes an example from the history.

    Args:
        place: partition of the example; None if it is unknown.
        offset: of the example's record; -1 if it is unknown.
    """

    name: str
    text: str
    place: Place | None = None
    offset: int = -1


@dataclass(frozen=True, slots=True)
class Rules:
    """The anomalies that the settings of a run allow.

    Args:
        duplicates_allowed: producers retry without idempotence.
        reorder_allowed: producers retry without idempotence and with several requests in
            flight.
        idempotent: names of processes that may cause neither, unless a loss is allowed.
        loss_allowed: a record that all in-sync replicas acknowledged may be lost, by an unclean
            election or by a power loss that only KIP-966 prevents.
        acks1_loss_allowed: a record that only the leader acknowledged may be lost, and another
            may get its offset, because leadership can move.
    """

    duplicates_allowed: bool = False
    reorder_allowed: bool = False
    idempotent: frozenset[str] = frozenset()
    loss_allowed: bool = False
    acks1_loss_allowed: bool = True

    def may_repeat(self, process: str) -> bool:
        """Return True if a record that a process sent once may be in the log twice."""
        return self.duplicates_allowed and (self.loss_allowed or process not in self.idempotent)

    def may_reorder(self, process: str) -> bool:
        """Return True if the records of a process may be in the log in another order."""
        return self.reorder_allowed and (self.loss_allowed or process not in self.idempotent)

    def is_promised(self, send: Send) -> bool:
        """Return True if a record must stay at the offset that was acknowledged."""
        if send.outcome != "ok":
            return False
        return send.acks == -1 or (send.acks == 1 and not self.acks1_loss_allowed)


def find_anomalies(history: History, rules: Rules) -> list[Anomaly]:
    """Return the anomalies that the `rules` do not allow, most informative first.

    Each check reports at most `FOUND_MAX`.

    Raises:
        ValueError: two sends to one topic have the same value.
    """
    known = _Known(history)
    passes = [_unknown_values(known)]
    if not rules.loss_allowed:
        # After a loss, offsets are assigned again, and consumers that had read them skip records.
        passes.insert(0, _inconsistent_offsets(known, rules))
        passes += [_lost_writes(known, rules), _skips(known)]
    if rules.idempotent or not rules.duplicates_allowed:
        passes.append(_duplicates(known, rules))
    if rules.idempotent or not rules.reorder_allowed:
        passes.append(_reordered_sends(known, rules))
    passes.append(_nonmonotonic_polls(known))
    return [anomaly for one in passes for anomaly in islice(one, FOUND_MAX)]


class _Known:
    """A history with the indexes that all checks use.

    Attributes:
        sends: by topic and value.
        first: the lowest offset of each value in the final content, by place and value.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        self.sends: dict[tuple[str, bytes], Send] = {}
        for send in history.sends:
            if self.sends.setdefault((send.place[0], send.value), send) is not send:
                raise ValueError(f"{send.value!r} was sent twice to {send.place[0]}")
        self.first: dict[Place, dict[bytes, int]] = {}
        for place, found in history.final.items():
            self.first[place] = {value: offset for offset, value in reversed(found)}

    def reads(self) -> Iterator[_Sighting]:
        """Yield all polls, then the final contents."""
        for poll in self.history.polls:
            if not poll.positioned:
                yield poll.process, poll.place, poll.records
        for place, found in self.history.final.items():
            yield _FINAL_READER, place, found

    def sightings(self, rules: Rules) -> Iterator[_Sighting]:
        """Yield `reads`, then the offsets that were acknowledged to producers."""
        yield from self.reads()
        for send in self.history.sends:
            if send.offset is None or send.place[1] == NO_PARTITION:
                continue
            if rules.is_promised(send):
                yield send.process, send.place, [(send.offset, send.value)]

    def where(self, send: Send) -> tuple[Place, int] | None:
        """Return the final place and offset of a record, or None if it is lost."""
        topic, partition = send.place
        places = [send.place]
        if partition == NO_PARTITION:
            places = [place for place in self.first if place[0] == topic]
        for place in places:
            offset = self.first.get(place, {}).get(send.value)
            if offset is not None:
                return place, offset
        return None

    def was_read(self, send: Send) -> bool:
        """Return True if the final content of the record's partition is known."""
        topic, partition = send.place
        if partition == NO_PARTITION:
            return any(place[0] == topic for place in self.first)
        return send.place in self.first

    def around(self, place: Place, offset: int) -> str:
        """Describe the final content near an offset."""
        found = self.history.final.get(place, [])
        middle = bisect_left(found, (offset,))
        near = " ".join(
            f"{at}:{value.decode(errors='replace')}"
            for at, value in found[max(0, middle - _NEAR) : middle + _NEAR + 1]
        )
        return f"in the end, {_named(place)} has [{near}] there"


def _named(place: Place) -> str:
    topic, partition = place
    return f"{topic}-{'?' if partition == NO_PARTITION else partition}"


def _known_place(send: Send) -> Place | None:
    return None if send.place[1] == NO_PARTITION else send.place


def _inconsistent_offsets(known: _Known, rules: Rules) -> Iterator[Anomaly]:
    """Two values at one offset."""
    seen: dict[Place, dict[int, tuple[bytes, str]]] = {}
    for who, place, records in known.sightings(rules):
        at = seen.setdefault(place, {})
        for offset, value in records:
            first = at.get(offset)
            if first is None:
                at[offset] = (value, who)
            elif first[0] != value:
                yield Anomaly(
                    "inconsistent-offsets",
                    f"offset {offset} of {_named(place)} has {first[0]!r} for {first[1]} and "
                    f"{value!r} for {who}; {known.around(place, offset)}",
                    place,
                    offset,
                )


def _unknown_values(known: _Known) -> Iterator[Anomaly]:
    """A value that was never sent, or whose send certainly failed."""
    looked_at: dict[Place, set[bytes]] = {}
    for who, place, records in known.reads():
        topic, partition = place
        done = looked_at.setdefault(place, set())
        for offset, value in records:
            if value in done:
                continue
            done.add(value)
            send = known.sends.get((topic, value))
            fits = send is not None and send.place[1] in (partition, NO_PARTITION)
            if send is not None and fits and send.outcome != "fail":
                continue
            text = f"{who} read {value!r} at offset {offset} of {_named(place)}"
            if fits:
                yield Anomaly("failed-read", f"{text}, although its send failed", place, offset)
            else:
                yield Anomaly(
                    "unknown-value", f"{text}, but it was never sent there", place, offset
                )


def _lost_writes(known: _Known, rules: Rules) -> Iterator[Anomaly]:
    """A record that was acknowledged or read, and is missing in the end."""
    reported: set[tuple[str, bytes]] = set()
    for send in known.history.sends:
        if rules.is_promised(send) and known.was_read(send) and known.where(send) is None:
            reported.add((send.place[0], send.value))
            text = f"{send.value!r} of {send.process} was acknowledged"
            if send.offset is None:
                text = f"{text} at an unknown offset of {_named(send.place)}"
                yield Anomaly("lost-write", text)
            else:
                around = known.around(send.place, send.offset)
                text = f"{text} at offset {send.offset}; {around}"
                yield Anomaly("lost-write", text, _known_place(send), send.offset)
    # Consumers read only below the high watermark, so even a record with acks=0 must stay.
    for poll in known.history.polls:
        there = known.first.get(poll.place)
        if there is None or poll.positioned:
            continue
        for offset, value in poll.records:
            if value in there:
                continue
            key = (poll.place[0], value)
            if key in known.sends and key not in reported:
                reported.add(key)
                text = f"{value!r} was read by {poll.process} at offset {offset}"
                text = f"{text}; {known.around(poll.place, offset)}"
                yield Anomaly("lost-write", text, poll.place, offset)


def _duplicates(known: _Known, rules: Rules) -> Iterator[Anomaly]:
    """A value at two offsets of a topic."""
    reported: set[tuple[str, bytes]] = set()
    seen: dict[str, dict[bytes, tuple[Place, int]]] = {}
    for who, place, records in known.sightings(rules):
        if rules.loss_allowed and who != _FINAL_READER:
            continue  # a lost record may be sent again, to another offset
        at = seen.setdefault(place[0], {})
        for offset, value in records:
            first = at.get(value)
            if first is None:
                at[value] = (place, offset)
            elif first != (place, offset) and (place[0], value) not in reported:
                send = known.sends.get((place[0], value))
                if rules.may_repeat("" if send is None else send.process):
                    continue
                reported.add((place[0], value))
                text = (
                    f"{value!r} is at offset {first[1]} of {_named(first[0])} and at {offset}"
                )
                around = known.around(place, offset)
                text = f"{text} of {_named(place)} for {who}; {around}"
                yield Anomaly("duplicate", text, place, offset)


def _reordered_sends(known: _Known, rules: Rules) -> Iterator[Anomaly]:
    """An acknowledged send that is stored behind a later one of the same process."""
    stored: dict[tuple[str, Place], list[tuple[int, int, bytes]]] = {}
    for number, send in enumerate(known.history.sends):
        at = known.where(send) if send.outcome == "ok" else None
        if at is not None and not rules.may_reorder(send.process):
            stored.setdefault((send.process, at[0]), []).append((at[1], number, send.value))
    for (_, place), records in stored.items():
        latest = (-1, -1, b"")
        for offset, number, value in sorted(records):
            latest = max(latest, (number, offset, value))
            latest_number, ahead, ahead_value = latest
            if number < latest_number:
                text = f"{ahead_value!r} at {ahead} was sent after {value!r} at {offset}"
                text = f"{text}; {known.around(place, ahead)}"
                yield Anomaly("nonmonotonic-send", text, place, ahead)


def _nonmonotonic_polls(known: _Known) -> Iterator[Anomaly]:
    """A process that receives an offset at or below its last one, or below its position."""
    position: dict[tuple[str, Place], int] = {}
    for poll in known.history.polls:
        key = (poll.process, poll.place)
        if poll.positioned:
            position[key] = poll.records[0][0] - 1 if poll.records else -1
            continue
        last = position.get(key, -1)
        for offset, value in poll.records:
            if offset <= last:
                where = _named(poll.place)
                text = f"{poll.process} received {value!r} at {offset} of {where} after {last}"
                yield Anomaly("nonmonotonic-poll", text, poll.place, offset)
            last = offset
        position[key] = last
    for place, found in known.history.final.items():
        for (last, _), (offset, value) in pairwise(found):
            if offset <= last:
                text = f"{_FINAL_READER} received {value!r} at {offset} of {_named(place)}"
                yield Anomaly("nonmonotonic-poll", f"{text} after {last}", place, offset)


def _skips(known: _Known) -> Iterator[Anomaly]:
    """A process that misses a record between two that it receives."""
    offsets = {
        place: [offset for offset, _ in found] for place, found in known.history.final.items()
    }
    ranks = {
        place: {offset: rank for rank, offset in enumerate(found)}
        for place, found in offsets.items()
    }
    due: dict[tuple[str, Place], int | None] = {}  # rank of the record to come next
    for poll in known.history.polls:
        key = (poll.process, poll.place)
        ranked = ranks.get(poll.place)
        if ranked is None:
            continue
        if poll.positioned:
            # The offset itself may have no record: a gap, or the end of the log.
            wanted = poll.records[0][0] if poll.records else None
            due[key] = None if wanted is None else bisect_left(offsets[poll.place], wanted)
            continue
        for offset, value in poll.records:
            rank = ranked.get(offset)
            next_due = due.get(key)
            if rank is None:
                continue  # lost, and reported as such
            if next_due is not None and rank > next_due:
                missed = offsets[poll.place][next_due]
                text = f"{poll.process} received {value!r} at {offset}, but nothing at {missed}"
                text = f"{text}; {known.around(poll.place, missed)}"
                yield Anomaly("poll-skip", text, poll.place, missed)
            due[key] = rank + 1
