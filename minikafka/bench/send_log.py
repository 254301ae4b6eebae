"""`SendLog` records the sends of a client and their times. Any thread may write to it."""

from __future__ import annotations

import threading
import time
from dataclasses import dataclass, field

from minikafka.core.histories.history import History, Send

__all__ = ["SendLog", "TimedSend"]

PRODUCER = "producer"


@dataclass(slots=True)
class TimedSend:
    """One send with its times, in seconds since the start."""

    send: Send
    began_s: float
    acked_s: float | None = None


@dataclass(slots=True)
class SendLog:
    """All sends of one run to one partition.

    Attributes:
        acknowledged: acknowledged sends, in the order of their acknowledgements.
    """

    topic: str
    partition: int
    acks: int
    history: History = field(default_factory=History)
    sends: list[TimedSend] = field(default_factory=list)
    acknowledged: list[TimedSend] = field(default_factory=list)
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _zero_s: float = field(default_factory=time.monotonic)

    def now_s(self) -> float:
        """Return seconds since this object was created."""
        return time.monotonic() - self._zero_s

    def resumed_s(self, since_s: float) -> float | None:
        """Return the time of the first acknowledgement of a record sent after `since_s`."""
        later = (each.acked_s for each in self.acknowledged if each.began_s > since_s)
        return next(later, None)

    def begin(self) -> TimedSend:
        """Record a new send, whose value is unique, and return it."""
        with self._lock:
            began_s = self.now_s()
            value = b"%d" % len(self.sends)
            send = self.history.invoke_send(
                PRODUCER, self.topic, self.partition, value, self.acks, int(began_s * 1000)
            )
            timed = TimedSend(send, began_s)
            self.sends.append(timed)
            return timed

    def acked(self, timed: TimedSend, offset: int | None) -> None:
        """Record an acknowledgement; with acks=0 it has no offset."""
        with self._lock:
            timed.acked_s = self.now_s()
            known = offset if offset is not None and offset >= 0 else None
            self.history.ok(timed.send, known, int(timed.acked_s * 1000))
            self.acknowledged.append(timed)

    def unknown(self, timed: TimedSend) -> None:
        """Record that the client does not know whether the record was written."""
        with self._lock:
            self.history.info(timed.send, int(self.now_s() * 1000))
