"""Sends large responses to a socket from the memory of the log.

asyncio keeps a buffer of its own for what the socket does not take at once. For a response of 20 MiB
that costs more than the sending. `SocketWriter` passes the buffers to the kernel. If the socket is full, asyncio gets the
next small piece, and calls `resume_writing` after it has sent the piece.
"""

import asyncio.selector_events as selector_events
from collections import deque
from collections.abc import Sequence

from minikafka.system import write_buffers
from minikafka.unpatched import asyncio

type _Buffer = bytes | bytearray | memoryview

# The kernel takes at most 1,024 buffers at once (IOV_MAX).
_BUFFERS_MAX = 1_000
# The number of unsent bytes above which asyncio calls `pause_writing`.
_QUEUED_MAX = 64 * 1024
_PIECE_BYTES = 2 * _QUEUED_MAX


class SocketWriter:
    """Sends buffers over the socket of a transport, in order with what the transport sends.

    Use `create_if_plain_socket` to create one.
    """

    __slots__ = ("_fd", "_pending", "_transport")

    def __init__(self, transport: asyncio.Transport, fd: int) -> None:
        self._transport = transport
        self._fd = fd
        self._pending: deque[_Buffer] = deque()

    @classmethod
    def create_if_plain_socket(cls, transport: asyncio.Transport) -> SocketWriter | None:
        """Return a writer, or None if the transport is not a plain socket of asyncio's own loop."""
        plain = getattr(selector_events, "_SelectorSocketTransport", None)
        if plain is None or type(transport) is not plain or write_buffers is None:
            return None
        transport.set_write_buffer_limits(_QUEUED_MAX)
        return cls(transport, transport.get_extra_info("socket").fileno())

    def write(self, buffers: Sequence[_Buffer]) -> None:
        """Send as much as the socket takes; the rest waits for `send_pending`."""
        if not self._pending and sum(map(len, buffers)) <= _QUEUED_MAX:
            # To copy a small response takes less time than to pass its buffers one by one.
            self._transport.write(b"".join(buffers))
            return
        self._pending.extend(buffers)
        self.send_pending()

    def send_pending(self) -> None:
        """Send the waiting buffers until the socket is full; asyncio then pauses writing."""
        transport = self._transport
        while self._pending and not transport.is_closing():
            queued = transport.get_write_buffer_size()
            if queued > _QUEUED_MAX:
                return
            if queued or not self._try_write_to_socket():
                transport.write(self._pop_bytes(_PIECE_BYTES))

    def flush_to_transport(self) -> None:
        """Pass all waiting buffers to the transport, which sends them before it closes."""
        while self._pending:
            self._transport.write(self._pending.popleft())

    def _try_write_to_socket(self) -> bool:
        """Pass buffers to the kernel; return False if it did not take all of them."""
        left = self._pending
        count = min(len(left), _BUFFERS_MAX)
        buffers = [left.popleft() for _ in range(count)]
        try:
            sent = write_buffers(self._fd, buffers)
        except OSError:
            # The socket is full or broken; the transport's own attempt handles both.
            sent = 0
        for position, buffer in enumerate(buffers):
            if sent < len(buffer):
                left.extendleft(reversed(buffers[position + 1 :]))
                left.appendleft(memoryview(buffer)[sent:])
                return False
            sent -= len(buffer)
        return True

    def _pop_bytes(self, size: int) -> _Buffer:
        """Remove and return up to `size` bytes from the first buffer."""
        first = memoryview(self._pending.popleft())
        if len(first) > size:
            self._pending.appendleft(first[size:])
        return first[:size]
