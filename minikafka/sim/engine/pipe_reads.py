"""Follows the bytes of one direction of a connection from one application to the other.

On a real socket, the cluster's own links hold the data, so it knows whether a client got a response. This gives a
simulated cluster the same knowledge. It schedules nothing, so it changes no run.
"""

from collections import deque
from collections.abc import Callable


class PipeReads:
    """The writes that the receiving application has not read completely.

    Attributes:
        written_ns: when the bytes that it has read last were written.
    """

    __slots__ = ("_read", "_steps", "_writes", "_written", "written_ns")

    def __init__(self) -> None:
        self.written_ns = self._written = self._read = 0
        self._writes: deque[tuple[int, int]] = deque()
        self._steps: deque[tuple[int, Callable[[], None]]] = deque()

    def on_written(self, count: int, now_ns: int) -> None:
        """Note a write of the sender."""
        self._written += count
        self._writes.append((self._written, now_ns))

    def on_read(self, count: int) -> None:
        """Note a read of the receiver."""
        self._read += count
        while self._writes and self._writes[0][0] <= self._read:
            self.written_ns = self._writes.popleft()[1]
        while self._steps and self._steps[0][0] <= self._read:
            self._steps.popleft()[1]()

    def call_when_read(self, step: Callable[[], None]) -> None:
        """Call `step` once the receiver has read all that was written so far."""
        self._steps.append((self._written, step))
