"""The history of clients: sends with their outcomes, and polls with their records.

Values must be unique, so that a wrong or repeated record is recognized. The outcome of a send
is `ok`; `fail` if the record was certainly not written; or `info` if that is unknown, for
example after a timeout. Modelled on Jepsen's histories.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

Outcome: TypeAlias = Literal["open", "ok", "fail", "info"]
type TopicAndPartition = tuple[str, int]
"""Topic and partition."""
NO_PARTITION = -1
"""The partition of a send while the client has not reported its choice."""


@dataclass(slots=True)
class Send:
    """One record that a process sent.

    Args:
        topic_partition: its partition is `NO_PARTITION` while unknown.
        acks: -1 for all, 0 or 1.
        offset: the offset as acknowledged; None if unknown.
        completed_ms: virtual or real milliseconds; -1 while the send is open.
    """

    process: str
    topic_partition: TopicAndPartition
    value: bytes
    acks: int
    invoked_ms: int
    outcome: Outcome = "open"
    offset: int | None = None
    completed_ms: int = -1


@dataclass(frozen=True, slots=True)
class Poll:
    """The records of one partition that one poll returned.

    Args:
        records: offset and value, in the order of delivery.
        positioned: this entry is not a poll: the process set its position to the only offset in
            `records`, or to an unknown one if there is none.
    """

    process: str
    topic_partition: TopicAndPartition
    records: tuple[tuple[int, bytes], ...]
    at_ms: int
    positioned: bool = False


@dataclass(slots=True)
class History:
    """All sends and polls of one run.

    Attributes:
        final: the content of each partition after all faults have ended, read from the
            beginning. A partition that was not read is missing, and is not searched for lost
            records.
    """

    sends: list[Send] = field(default_factory=list)
    polls: list[Poll] = field(default_factory=list)
    final: dict[TopicAndPartition, list[tuple[int, bytes]]] = field(default_factory=dict)

    def record_send_start(
        self, process: str, topic: str, partition: int | None, value: bytes, acks: int, now_ms: int
    ) -> Send:
        """Add a send; pass the result to the method that records its outcome."""
        topic_partition = (topic, NO_PARTITION if partition is None else partition)
        send = Send(process, topic_partition, value, acks, now_ms)
        self.sends.append(send)
        return send

    def record_send_success(self, send: Send, offset: int | None, now_ms: int, *, partition: int | None = None) -> None:
        """Record that a send was acknowledged, at `offset` if that is known."""
        if partition is not None:
            send.topic_partition = (send.topic_partition[0], partition)
        send.offset = offset
        self._set_send_outcome(send, "ok", now_ms)

    def record_send_failure(self, send: Send, now_ms: int) -> None:
        """Record that a send certainly did not take effect."""
        self._set_send_outcome(send, "fail", now_ms)

    def record_unknown_send_outcome(self, send: Send, now_ms: int) -> None:
        """Record that it is unknown whether a send took effect."""
        self._set_send_outcome(send, "info", now_ms)

    def _set_send_outcome(self, send: Send, outcome: Outcome, now_ms: int) -> None:
        send.outcome = outcome
        send.completed_ms = now_ms

    def record_poll(
        self, process: str, topic: str, partition: int, records: Sequence[tuple[int, bytes]], now_ms: int
    ) -> None:
        """Add the records that a poll returned."""
        topic_partition = (topic, partition)
        self.polls.append(Poll(process, topic_partition, tuple(records), now_ms))

    def record_seek(self, process: str, topic: str, partition: int, offset: int | None, now_ms: int) -> None:
        """Record that a process continues at `offset`, after a seek or an assignment.

        Args:
            offset: None if unknown.
        """
        at = () if offset is None else ((offset, b""),)
        self.polls.append(Poll(process, (topic, partition), at, now_ms, positioned=True))
