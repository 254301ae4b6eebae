"""Requests from one broker to another over TCP; see `channel`."""

from collections.abc import Awaitable, Callable
from struct import Struct
from typing import override

from minikafka.broker.net.channel import Channel, PendingRequest
from minikafka.broker.net.frame_memory import allocate_frame_buffer
from minikafka.broker.net.links import LinkTable
from minikafka.broker.own_tasks import create_own_task
from minikafka.core.base.clock import TimeSource
from minikafka.core.wire.codec import decode_response, encode_request
from minikafka.core.wire.primitives import FrameError
from minikafka.faults import Endpoint
from minikafka.unpatched import asyncio

type Opener = Callable[[str, int], Awaitable[asyncio.StreamWriter]]
"""Returns a connection to a host and a port that is ready for requests, or raises OSError."""

LENGTH = Struct(">i")
RESPONSE_BYTES_MAX = 1 << 30
# Size of the read buffer; most responses fit and arrive in one read.
SCRATCH_BYTES = 8 * 1024

_SLOW_CONNECT_SHARE = 0.25
"""Connecting for less than this share of the timeout makes no difference."""


def _write_if_open(transport: asyncio.WriteTransport, buffers: list[bytes | bytearray | memoryview]) -> None:
    # `writelines` can fail or warn on a closing transport. The request then
    # fails with the others in `connection_lost`.
    if not transport.is_closing():
        transport.writelines(buffers)


class TcpChannel(Channel, asyncio.BufferedProtocol):
    """Sends Kafka's bytes over a socket; connects for the first request after a reset."""

    def __init__(
        self,
        source: Endpoint,
        target: Endpoint,
        links: LinkTable,
        time: TimeSource,
        timeout_ms: int,
        address: Callable[[], tuple[str, int] | None],
        opener: Opener | None = None,
    ) -> None:
        super().__init__(source, target, links, time, timeout_ms)
        self._address = address
        self._opener = opener
        # Kept, because a stream closes its transport when it is freed.
        self._stream: asyncio.StreamWriter | None = None
        self._transport: asyncio.WriteTransport | None = None
        self._connecting: asyncio.Task[None] | None = None
        self._outbox: list[bytes | bytearray | memoryview] = []
        self._correlation_id = 0
        self._by_correlation: dict[int, PendingRequest] = {}
        self._scratch = memoryview(bytearray(SCRATCH_BYTES))
        self._large: memoryview | None = None
        self._filled = 0

    @override
    def reset_connection(self, reason: str) -> None:
        """Close the connection and fail all pending requests."""
        if self._transport is not None:
            if self._is_held_by_link():
                self._close_behind_held_requests(self._transport)
            else:
                self._transport.abort()
            self._transport = None
        if self._connecting is not None:
            self._connecting.cancel()
            self._connecting = None
        self._outbox.clear()
        self._by_correlation.clear()
        self._large = None
        self._filled = 0
        super().reset_connection(reason)

    def _close_behind_held_requests(self, transport: asyncio.WriteTransport) -> None:
        """Give up a socket, and close it when the link has delivered the requests for it."""
        # The key keeps the stream, which would close the transport when it is freed.
        key = (transport, self._stream)
        orphans = self.links.orphans
        orphans[key] = transport.abort
        transport.set_protocol(asyncio.Protocol())

        def close() -> None:
            if orphans.pop(key, None) is not None:
                transport.close()

        self.links.call_on_arrival(self.source, self.target, close)

    @override
    def _transmit(self, pending: PendingRequest, request: object) -> None:
        self._correlation_id = (self._correlation_id + 1) & 0x7FFFFFFF
        correlation_id = self._correlation_id
        self._by_correlation[correlation_id] = pending
        buffers = encode_request(pending.api_key, pending.version, correlation_id, f"broker-{self.source}", request)
        size = sum(map(len, buffers)) if self.links.has_bandwidth else 0
        if self.links.has_links and self._transport is not None and self._is_held_by_link():
            self.links.call_on_arrival(self.source, self.target, _write_if_open, self._transport, buffers, size=size)
        else:
            self.links.call_on_arrival(
                self.source, self.target, self._write, buffers, self._connection_generation, size=size
            )

    def _write(self, buffers: list[bytes | bytearray | memoryview], connection_generation: int) -> None:
        if connection_generation != self._connection_generation:
            return
        if self._transport is not None:
            _write_if_open(self._transport, buffers)
            return
        self._outbox.extend(buffers)
        if self._connecting is None:
            self._connecting = create_own_task(asyncio.get_running_loop(), self._connect(connection_generation))

    async def _connect(self, connection_generation: int) -> None:
        address, began = self._address(), self._time.time()
        try:
            if address is None:
                raise OSError("address unknown")
            transport = await self._open_transport(*address)
        except OSError as error:
            if connection_generation == self._connection_generation:
                self._connecting = None
                self.reset_connection(f"cannot connect: {error}")
            return
        if connection_generation != self._connection_generation:
            transport.abort()
            return
        self._connecting = None
        if transport.is_closing():
            # The connection was lost at once: `connection_lost` has run already.
            self.reset_connection("connection lost")
            return
        self._transport = transport
        # Kafka's timeout begins when a request is written. On a slow link, a new connection would otherwise never get a response.
        if (connecting_s := self._time.time() - began) > self._timeout * _SLOW_CONNECT_SHARE:
            for pending in self._pending:
                pending.deadline += connecting_s
        outbox = self._outbox
        self._outbox = []
        transport.writelines(outbox)

    async def _open_transport(self, host: str, port: int) -> asyncio.WriteTransport:
        if self._opener is None:
            loop = asyncio.get_running_loop()
            return (await loop.create_connection(lambda: self, host, port))[0]
        self._stream = await self._opener(host, port)
        self._stream.transport.set_protocol(self)
        return self._stream.transport

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        if self._transport is not None:
            self._transport = None
            self.on_peer_disconnect()

    @override
    def get_buffer(self, sizehint: int) -> memoryview:
        return (self._scratch if self._large is None else self._large)[self._filled :]

    @override
    def buffer_updated(self, nbytes: int) -> None:
        self._filled += nbytes
        if self._large is None:
            self._split_frames()
        elif self._filled == len(self._large):
            frame = self._large
            self._large = None
            self._filled = 0
            self._deliver_frame(frame)

    def _split_frames(self) -> None:
        """Split the read buffer into frames, and move the rest to its start."""
        scratch = self._scratch
        filled = self._filled
        position = 0
        while filled - position >= LENGTH.size:
            (length,) = LENGTH.unpack_from(scratch, position)
            if not LENGTH.size <= length <= RESPONSE_BYTES_MAX:
                self.reset_connection("malformed response")
                return
            start = position + LENGTH.size
            end = start + length
            if end > filled:
                if LENGTH.size + length > len(scratch):
                    # Receive the rest directly into the frame.
                    self._large = allocate_frame_buffer(length)
                    self._filled = filled - start
                    self._large[: self._filled] = scratch[start:filled]
                    return
                break
            # Copy exactly the frame, because the log may keep its memory.
            self._deliver_frame(memoryview(bytearray(scratch[start:end])))
            position = end
        rest = self._filled = filled - position
        if rest and position:
            scratch[:rest] = bytes(scratch[position:filled])

    def _deliver_frame(self, frame: memoryview) -> None:
        self.links.call_on_arrival(
            self.target, self.source, self._on_frame, frame, self._connection_generation, size=len(frame)
        )

    def _on_frame(self, frame: memoryview, connection_generation: int) -> None:
        if connection_generation != self._connection_generation:
            return
        (correlation_id,) = LENGTH.unpack_from(frame, 0)
        pending = self._by_correlation.pop(correlation_id, None)
        if pending is None:
            self.reset_connection("response without a request")
            return
        try:
            _, response = decode_response(pending.api_key, pending.version, frame)
        except FrameError as error:
            self.reset_connection(f"malformed response: {error}")
            return
        if self._remove_pending(pending):
            pending.set_result(response)
