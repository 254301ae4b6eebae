"""Finds anomalies in a history: lost records, duplicates, wrong orders, in linear time.

The checks are those of Jepsen's Kafka workload that need no transactions. They are stricter,
because the final content of each partition is known.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, pairwise
from typing import NamedTuple

from tests.trials.histories.history import NO_PARTITION, History, Send, TopicAndPartition

FOUND_MAX = 100
"""The maximum number of anomalies that each check reports."""
_NEAR = 3
_FINAL_READER = "the final reader"

type _ObservedRecord = tuple[str, TopicAndPartition, Sequence[tuple[int, bytes]]]
"""The process that reports records, their partition, and (offset, value) of each."""


class Anomaly(NamedTuple):
    """One anomaly; `text` describes an example from the history.

    Args:
        topic_partition: the partition of the example; None if it is unknown.
        offset: the offset of the example's record; -1 if it is unknown.
    """

    name: str
    text: str
    topic_partition: TopicAndPartition | None = None
    offset: int = -1


@dataclass(frozen=True, slots=True)
class AllowedAnomalies:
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

    def allows_duplicates_from(self, process: str) -> bool:
        """Return True if a record that a process sent once may be in the log twice."""
        return self.duplicates_allowed and (self.loss_allowed or process not in self.idempotent)

    def allows_reordering_from(self, process: str) -> bool:
        """Return True if the records of a process may be in the log in another order."""
        return self.reorder_allowed and (self.loss_allowed or process not in self.idempotent)

    def must_be_durable(self, send: Send) -> bool:
        """Return True if a record must stay at the offset that was acknowledged."""
        if send.outcome != "ok":
            return False
        return send.acks == -1 or (send.acks == 1 and not self.acks1_loss_allowed)


def find_anomalies(history: History, rules: AllowedAnomalies) -> list[Anomaly]:
    """Return the anomalies that the `rules` do not allow, most informative first.

    Each check reports at most `FOUND_MAX`.

    Raises:
        ValueError: two sends to one topic have the same value.
    """
    index = _HistoryIndex(history)
    passes = [_find_values_never_sent(index)]
    if not rules.loss_allowed:
        # After a loss, offsets are assigned again, and consumers that had read them skip records.
        passes.insert(0, _find_inconsistent_offsets(index, rules))
        passes += [_find_lost_writes(index, rules), _find_skipped_records(index)]
    if rules.idempotent or not rules.duplicates_allowed:
        passes.append(_find_duplicates(index, rules))
    if rules.idempotent or not rules.reorder_allowed:
        passes.append(_find_reordered_sends(index, rules))
    passes.append(_find_nonmonotonic_polls(index))
    return [*islice(one, FOUND_MAX) for one in passes]


class _HistoryIndex:
    """A history with the indexes that all checks use.

    Attributes:
        sends: the sends, by topic and value.
        first: the lowest offset of each value in the final content, by partition and value.
    """

    def __init__(self, history: History) -> None:
        self.history = history
        self.sends: dict[tuple[str, bytes], Send] = {}
        for send in history.sends:
            if self.sends.setdefault((send.topic_partition[0], send.value), send) is not send:
                raise ValueError(f"{send.value!r} was sent twice to {send.topic_partition[0]}")
        self.first: dict[TopicAndPartition, dict[bytes, int]] = {}
        for topic_partition, records in history.final.items():
            self.first[topic_partition] = {value: offset for offset, value in reversed(records)}

    def polled_and_final_records(self) -> Iterator[_ObservedRecord]:
        """Yield all polls, then the final contents."""
        for poll in self.history.polls:
            if not poll.positioned:
                yield poll.process, poll.topic_partition, poll.records
        for topic_partition, records in self.history.final.items():
            yield _FINAL_READER, topic_partition, records

    def read_and_acknowledged_records(self, rules: AllowedAnomalies) -> Iterator[_ObservedRecord]:
        """Yield `polled_and_final_records`, then the offsets that were acknowledged to producers."""
        yield from self.polled_and_final_records()
        for send in self.history.sends:
            if send.offset is None or send.topic_partition[1] == NO_PARTITION:
                continue
            if rules.must_be_durable(send):
                yield send.process, send.topic_partition, [(send.offset, send.value)]

    def position_in_final_log(self, send: Send) -> tuple[TopicAndPartition, int] | None:
        """Return the final partition and offset of a record, or None if it is lost."""
        topic, partition = send.topic_partition
        candidates = [send.topic_partition]
        if partition == NO_PARTITION:
            candidates = [topic_partition for topic_partition in self.first if topic_partition[0] == topic]
        for topic_partition in candidates:
            offset = self.first.get(topic_partition, {}).get(send.value)
            if offset is not None:
                return topic_partition, offset
        return None

    def is_final_log_known(self, send: Send) -> bool:
        """Return True if the final content of the record's partition is known."""
        topic, partition = send.topic_partition
        if partition == NO_PARTITION:
            return any(topic_partition[0] == topic for topic_partition in self.first)
        return send.topic_partition in self.first

    def describe_log_near(self, topic_partition: TopicAndPartition, offset: int) -> str:
        """Describe the final content near an offset."""
        records = self.history.final.get(topic_partition, [])
        middle = bisect_left(records, (offset,))
        near = " ".join(
            f"{at}:{value.decode(errors='replace')}"
            for at, value in records[max(0, middle - _NEAR) : middle + _NEAR + 1]
        )
        return f"in the end, {_format_partition(topic_partition)} has [{near}] there"


def _format_partition(topic_partition: TopicAndPartition) -> str:
    topic, partition = topic_partition
    return f"{topic}-{'?' if partition == NO_PARTITION else partition}"


def _partition_if_known(send: Send) -> TopicAndPartition | None:
    return None if send.topic_partition[1] == NO_PARTITION else send.topic_partition


def _find_inconsistent_offsets(index: _HistoryIndex, rules: AllowedAnomalies) -> Iterator[Anomaly]:
    """Find offsets at which two different values were seen."""
    seen: dict[TopicAndPartition, dict[int, tuple[bytes, str]]] = {}
    for process, topic_partition, records in index.read_and_acknowledged_records(rules):
        at = seen.setdefault(topic_partition, {})
        for offset, value in records:
            first = at.get(offset)
            if first is None:
                at[offset] = (value, process)
            elif first[0] != value:
                yield Anomaly(
                    "inconsistent-offsets",
                    f"offset {offset} of {_format_partition(topic_partition)} has {first[0]!r} for {first[1]} and "
                    f"{value!r} for {process}; {index.describe_log_near(topic_partition, offset)}",
                    topic_partition,
                    offset,
                )


def _find_values_never_sent(index: _HistoryIndex) -> Iterator[Anomaly]:
    """Find values that were read, although they were never sent or their send failed."""
    looked_at: dict[TopicAndPartition, set[bytes]] = {}
    for process, topic_partition, records in index.polled_and_final_records():
        topic, partition = topic_partition
        done = looked_at.setdefault(topic_partition, set())
        for offset, value in records:
            if value in done:
                continue
            done.add(value)
            send = index.sends.get((topic, value))
            fits = send is not None and send.topic_partition[1] in (partition, NO_PARTITION)
            if send is not None and fits and send.outcome != "fail":
                continue
            text = f"{process} read {value!r} at offset {offset} of {_format_partition(topic_partition)}"
            if fits:
                yield Anomaly("failed-read", f"{text}, although its send failed", topic_partition, offset)
            else:
                yield Anomaly("unknown-value", f"{text}, but it was never sent there", topic_partition, offset)


def _find_lost_writes(index: _HistoryIndex, rules: AllowedAnomalies) -> Iterator[Anomaly]:
    """Find records that were acknowledged or read, but are missing at the end."""
    reported: set[tuple[str, bytes]] = set()
    for send in index.history.sends:
        if rules.must_be_durable(send) and index.is_final_log_known(send) and index.position_in_final_log(send) is None:
            reported.add((send.topic_partition[0], send.value))
            text = f"{send.value!r} of {send.process} was acknowledged"
            if send.offset is None:
                text = f"{text} at an unknown offset of {_format_partition(send.topic_partition)}"
                yield Anomaly("lost-write", text)
            else:
                around = index.describe_log_near(send.topic_partition, send.offset)
                text = f"{text} at offset {send.offset}; {around}"
                yield Anomaly("lost-write", text, _partition_if_known(send), send.offset)
    # Consumers read only below the high watermark, so even a record with acks=0 must stay.
    for poll in index.history.polls:
        there = index.first.get(poll.topic_partition)
        if there is None or poll.positioned:
            continue
        for offset, value in poll.records:
            if value in there:
                continue
            key = (poll.topic_partition[0], value)
            if key in index.sends and key not in reported:
                reported.add(key)
                text = f"{value!r} was read by {poll.process} at offset {offset}"
                text = f"{text}; {index.describe_log_near(poll.topic_partition, offset)}"
                yield Anomaly("lost-write", text, poll.topic_partition, offset)


def _find_duplicates(index: _HistoryIndex, rules: AllowedAnomalies) -> Iterator[Anomaly]:
    """Find values that appear at two offsets of a topic."""
    reported: set[tuple[str, bytes]] = set()
    seen: dict[str, dict[bytes, tuple[TopicAndPartition, int]]] = {}
    for process, topic_partition, records in index.read_and_acknowledged_records(rules):
        if rules.loss_allowed and process != _FINAL_READER:
            continue  # a lost record may be sent again, to another offset
        at = seen.setdefault(topic_partition[0], {})
        for offset, value in records:
            first = at.get(value)
            if first is None:
                at[value] = (topic_partition, offset)
            elif first != (topic_partition, offset) and (topic_partition[0], value) not in reported:
                send = index.sends.get((topic_partition[0], value))
                if rules.allows_duplicates_from("" if send is None else send.process):
                    continue
                reported.add((topic_partition[0], value))
                text = f"{value!r} is at offset {first[1]} of {_format_partition(first[0])} and at {offset}"
                around = index.describe_log_near(topic_partition, offset)
                text = f"{text} of {_format_partition(topic_partition)} for {process}; {around}"
                yield Anomaly("duplicate", text, topic_partition, offset)


def _find_reordered_sends(index: _HistoryIndex, rules: AllowedAnomalies) -> Iterator[Anomaly]:
    """Find acknowledged records that are stored after a later send of the same process."""
    stored: dict[tuple[str, TopicAndPartition], list[tuple[int, int, bytes]]] = {}
    for number, send in enumerate(index.history.sends):
        at = index.position_in_final_log(send) if send.outcome == "ok" else None
        if at is not None and not rules.allows_reordering_from(send.process):
            stored.setdefault((send.process, at[0]), []).append((at[1], number, send.value))
    for (_, topic_partition), records in stored.items():
        latest = (-1, -1, b"")
        for offset, number, value in sorted(records):
            latest = max(latest, (number, offset, value))
            latest_number, ahead, ahead_value = latest
            if number < latest_number:
                text = f"{ahead_value!r} at {ahead} was sent after {value!r} at {offset}"
                text = f"{text}; {index.describe_log_near(topic_partition, ahead)}"
                yield Anomaly("nonmonotonic-send", text, topic_partition, ahead)


def _find_nonmonotonic_polls(index: _HistoryIndex) -> Iterator[Anomaly]:
    """Find polls that return an offset below the consumer's position."""
    position: dict[tuple[str, TopicAndPartition], int] = {}
    for poll in index.history.polls:
        key = (poll.process, poll.topic_partition)
        if poll.positioned:
            position[key] = poll.records[0][0] - 1 if poll.records else -1
            continue
        last = position.get(key, -1)
        for offset, value in poll.records:
            if offset <= last:
                where = _format_partition(poll.topic_partition)
                text = f"{poll.process} received {value!r} at {offset} of {where} after {last}"
                yield Anomaly("nonmonotonic-poll", text, poll.topic_partition, offset)
            last = offset
        position[key] = last
    for topic_partition, records in index.history.final.items():
        for (last, _), (offset, value) in pairwise(records):
            if offset <= last:
                text = f"{_FINAL_READER} received {value!r} at {offset} of {_format_partition(topic_partition)}"
                yield Anomaly("nonmonotonic-poll", f"{text} after {last}", topic_partition, offset)


def _find_skipped_records(index: _HistoryIndex) -> Iterator[Anomaly]:
    """Find records that a consumer missed between two records that it received."""
    offsets = {
        topic_partition: [offset for offset, _ in records] for topic_partition, records in index.history.final.items()
    }
    ranks = {
        topic_partition: {offset: rank for rank, offset in enumerate(log_offsets)}
        for topic_partition, log_offsets in offsets.items()
    }
    due: dict[tuple[str, TopicAndPartition], int | None] = {}  # rank of the record to come next
    for poll in index.history.polls:
        key = (poll.process, poll.topic_partition)
        ranked = ranks.get(poll.topic_partition)
        if ranked is None:
            continue
        if poll.positioned:
            # The offset itself may have no record: a gap, or the end of the log.
            wanted = poll.records[0][0] if poll.records else None
            due[key] = None if wanted is None else bisect_left(offsets[poll.topic_partition], wanted)
            continue
        for offset, value in poll.records:
            rank = ranked.get(offset)
            next_due = due.get(key)
            if rank is None:
                continue  # lost, and reported as such
            if next_due is not None and rank > next_due:
                missed = offsets[poll.topic_partition][next_due]
                text = f"{poll.process} received {value!r} at {offset}, but nothing at {missed}"
                text = f"{text}; {index.describe_log_near(poll.topic_partition, missed)}"
                yield Anomaly("poll-skip", text, poll.topic_partition, missed)
            due[key] = rank + 1
