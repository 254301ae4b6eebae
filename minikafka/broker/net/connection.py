"""The server side of a client connection: reads frames and writes responses in request order.

The dispatcher mutes a client's connection while a request waits. Requests of brokers can overlap,
but the responses always leave in the order of the requests (W1). All responses that are ready leave
in one write. Counterpart: SocketServer.

The end of a connection never overtakes its data. So a connection outlives its socket until the
requests of a client that has left are handled, and a socket outlives its connection until the
broker's end has crossed a cut or slow link.
"""

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from struct import Struct
from typing import Any, Protocol, cast, override

from minikafka.broker.net.client_link import HELD_BYTES_MAX, ClientLink
from minikafka.broker.net.descriptors import ensure_spare_descriptors
from minikafka.broker.net.frame_memory import allocate_frame_buffer
from minikafka.broker.net.idle_watch import IdleWatch
from minikafka.broker.net.socket_writer import SocketWriter
from minikafka.broker.net.turns import CallbackQueue
from minikafka.core.security.session import OPEN_SESSION, Session
from minikafka.system import RESET_ON_CLOSE
from minikafka.unpatched import asyncio
from minikafka.unpatched.sockets import socket

type Buffer = bytes | bytearray | memoryview
type OnRefused = Callable[[str | None, str, memoryview | None], None]
"""Gets the client id, the reason and the frame of a connection that the broker closes."""

LENGTH = Struct(">i")
# Size of the read buffer: small at first, because most connections are idle, and larger after a
# read has filled it.
SCRATCH_BYTES_MIN = 8 * 1024
SCRATCH_BYTES = 128 * 1024
# A shared round of replication takes only the requests in the buffer, and has a fixed cost for each
# partition. So the buffer grows to the first size if a round with at least that many requests has
# filled it. A round blocks the event loop, so a larger one would delay other clients for longer.
ROUND_BYTES = 384 * 1024
ROUND_REQUESTS_MIN = 16
# The number of pending requests at which a connection stops reading.
PENDING_MAX = 1_000
# Approximate limit of one write; the next one waits if the client does not read.
WRITE_BYTES = 256 * 1024
CLOSED_BY_CLIENT = "the client closed it"
RESET_BY_CLIENT = "the client reset it"
_HTTP_METHODS = (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE", b"OPTI", b"PATC", b"CONN", b"PRI ")


def end_cycle_of_transport(transport: object) -> None:
    """Let a transport that has lost its connection be freed without a garbage collection.

    asyncio's transport keeps one of its own methods. While the application's threads are blocked,
    such garbage would stay.
    """
    if hasattr(transport, "_read_ready_cb"):
        transport._read_ready_cb = None  # noqa: SLF001 - as its method `close` does


def _describe_bad_frame(data: bytes, frame_bytes_max: int) -> str:
    """Describe what a client sent instead of a frame with a valid length."""
    if data.startswith(_HTTP_METHODS):
        return "it sent an HTTP request; the HTTP API has a port of its own"
    if data[:2] == b"\x16\x03":
        return "it began TLS, and this listener is plaintext: use security.protocol=PLAINTEXT"
    (length,) = LENGTH.unpack_from(data)
    return f"it sent a request of {length} bytes; the limit is socket.request.max.bytes={frame_bytes_max}"


def _describe_disconnect(error: Exception | None) -> str:
    """Describe the end of a connection that the broker did not close."""
    if error is None:
        return CLOSED_BY_CLIENT
    return RESET_BY_CLIENT if isinstance(error, ConnectionError) else f"it failed: {error}"


@dataclass(slots=True)
class _Departure:
    """How far the broker has noticed that a client has closed or reset its socket."""

    reason: str = ""
    has_arrived: bool = False  # the end has crossed the link
    has_refused_response: bool = False  # the client's kernel has answered a response with a reset


class ResponseSlot:
    """The place of one response in the order of its connection.

    Attributes:
        receipts: what `Connection.on_delivered` gets once the client has the response.
        request_count: how many requests the history of clients counts for this one. The last of a shared round can stand for all.
        linked_ms: the monotonic time at which a faulty link took the request; 0 if none did.
        time_ms: the wall-clock time at which the broker took up the request.
        appends: the batches that a Produce request has stored, even if it expects no response.
    """

    __slots__ = (
        "api_key",
        "appends",
        "buffers",
        "connection",
        "done",
        "linked_ms",
        "receipts",
        "request_count",
        "time_ms",
    )

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.api_key: int | None = None
        self.buffers: Sequence[Buffer] = ()
        self.done = False
        self.receipts: list[Any] | None = None
        self.request_count = 1
        self.linked_ms = self.time_ms = 0
        self.appends: list[Any] | None = None

    def set_response(self, buffers: Sequence[Buffer]) -> None:
        """Set the response, length included; empty if the request has none (acks=0)."""
        self.buffers = buffers
        self.done = True
        self.connection.schedule_flush()

    def close(self, reason: str = "") -> None:
        """Close the connection instead of responding."""
        self.connection.close(reason)

    def close_for_client_error(self, reason: str, frame: memoryview | None = None) -> None:
        """Close the connection because of what the client sent; see `Connection.close_for_client_error`."""
        self.connection.close_for_client_error(reason, frame)

    def close_instead_of_responding(self, reason: str = "") -> None:
        """Close the connection instead of responding, after the responses to earlier requests."""
        self.connection.close_after_earlier_responses(self, reason)


class Transit(Protocol):
    """What a simulated network knows about one end of a connection, as `get_extra_info("transit")`."""

    @property
    def has_peer_left(self) -> bool:
        """True if the other end is closed, even if this one cannot have noticed."""

    def waited_ms(self) -> int:
        """Return how long ago the other end wrote the bytes that were read last."""

    def call_when_read(self, step: Callable[[], None]) -> None:
        """Call `step` if the other end reads all that was written so far."""


class FrameHandler(Protocol):
    """Receives the frames of a connection."""

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        """Handle one frame, without its length. The handler may keep the memory."""
        ...


class Connection(asyncio.BufferedProtocol):
    """The server side of one client connection.

    Args:
        handler: receives each frame.
        number: identifies this connection in logs and contexts; counts from 1 per broker.
        frame_bytes_max: a longer frame closes the connection (socket.request.max.bytes).
        on_lost: called once when the connection has closed.

    Attributes:
        record_id: the id in the cluster's `ConnectionLog`; 0 for connections of brokers.
        peer_host: address of the client.
        peer_port: port of the client.
        client_id: the client id from the first request; None before.
        refusal: why the broker closed the connection, if the client made a mistake.
        idle: ends the connection if it is idle; None for connections of brokers.
        link: delays the data if the client's link has a fault; None for connections of brokers.
        client_has_left: True if the client has closed or reset the socket.
        has_received_end: True once the client has closed the socket, which is one turn of the loop earlier.
        on_made: called once when the connection is open; may be None.
        on_refused: called by `close_for_client_error`; may be None.
        on_delivered: gets the receipts of the responses that reach the client; may be None.
        transit: None on a real socket.
        session: the authenticated state of the client.
    """

    record_id = 0
    has_received_end = False
    on_delivered: Callable[[list[Any]], None] | None = None
    transit: Transit | None = None
    has_shared_round = False
    _delays_responses = False

    def __init__(
        self,
        handler: FrameHandler,
        connection_id: int,
        frame_bytes_max: int,
        turns: CallbackQueue,
        on_lost: Callable[[Connection], None],
    ) -> None:
        self.number = connection_id
        self.peer_host = ""
        self.peer_port = 0
        self.client_id: str | None = None
        self.refusal = ""
        self.session: Session = OPEN_SESSION
        self.closed = False
        self.idle: IdleWatch | None = None
        self.link: ClientLink | None = None
        self.client_has_left = False
        self.on_made: Callable[[Connection], None] | None = None
        self.on_refused: OnRefused | None = None
        self._handler = handler
        self._frame_bytes_max = frame_bytes_max
        self._turns = turns
        self._on_lost: Callable[[Connection], None] | None = on_lost
        self._transport: asyncio.Transport | None = None
        self._writer: SocketWriter | None = None
        # Invariant: _consumed <= _filled <= len(_scratch). The frames before _consumed have been
        # handled, and the next read goes to _filled. Both are 0 while _large receives a frame.
        # A slice of _scratch is a copy, and a frame must be one, because the log keeps its memory.
        self._scratch = bytearray(SCRATCH_BYTES_MIN)
        self._consumed = self._filled = 0
        self._large: memoryview | None = None
        self._large_filled = 0
        self._slots: deque[ResponseSlot] = deque()
        self._corked = False
        self._flush_scheduled = False
        self._reading_paused = False
        self._writing_paused = False
        self._held = False
        self._is_silent = False
        self._mutes = 0
        self._last: ResponseSlot | None = None
        self._reason = self._reason_of_last = ""
        self._postponed: deque[Callable[[], None]] = deque()
        self._departure = _Departure()

    @property
    def was_established(self) -> bool:
        """True after the event loop has given the connection its transport."""
        return self._transport is not None

    @property
    def close_reason(self) -> str:
        """Why the connection is closed or silent: the first cause. Empty if it works."""
        if self._reason or self._transport is None:
            return self._reason
        # The simulated network names its faults.
        return str(self._transport.get_extra_info("fault") or "")

    @property
    def departure_reason(self) -> str:
        """How the client has ended the connection, once that has crossed the link; empty before."""
        return self._departure.reason if self._departure.has_arrived else ""

    @property
    def has_buffered_bytes(self) -> bool:
        """True if more than the frame that is being handled has arrived."""
        return self._consumed < self._filled

    @property
    def is_open_and_idle(self) -> bool:
        """True if the connection works, and each of its requests has a response."""
        return not (self.close_reason or self._mutes) and all(slot.done for slot in self._slots)

    @property
    def awaited_api_key(self) -> int | None:
        """The API key of the latest request, if that has no response yet."""
        return self._slots[-1].api_key if self._slots and not self._slots[-1].done else None

    @property
    def is_held_up(self) -> bool:
        """True if the network drops its data, or holds data or an end that the other side has yet to get."""
        link = self.link
        is_delayed = link is not None and bool(link.request_bytes or (self._slots and link.holds_responses))
        return is_delayed or self._is_silent or self.client_has_left

    @property
    def can_respond(self) -> bool:
        """False if no response can reach the client any more."""
        has_left = self.client_has_left or (self.transit is not None and self.transit.has_peer_left)
        return not (has_left or self.closed or self.close_reason)

    # called by asyncio

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # The transports of uvloop have the methods of this class, and do not inherit from it.
        self._transport = transport = cast("asyncio.Transport", transport)
        self._writer = SocketWriter.create_if_plain_socket(transport)
        self.transit = transport.get_extra_info("transit")
        peer = transport.get_extra_info("peername")
        if peer:
            self.peer_host = str(peer[0])
            self.peer_port = int(peer[1])
        sock = transport.get_extra_info("socket")
        if self.closed:
            # The listener stopped after it accepted this connection.
            transport.close()
        elif sock is not None and not ensure_spare_descriptors(sock.fileno()):
            self.close_for_client_error("the process has no file descriptors left; raise the limit with ulimit -n")
        elif self._held:
            self._pause_or_resume_reading()
        if self.on_made is not None and not self.closed:
            self.on_made(self)

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self.blackhole_if_idle_too_long()
        self.client_has_left = True
        self._departure.reason = _describe_disconnect(exc)
        end_cycle_of_transport(self._transport)
        self._writer = None
        self._writing_paused = False
        link = self.link
        if self.closed or self._is_silent or (link is not None and link.is_connecting):
            self._end()
            return
        if link is not None and link.is_cut_to_broker and exc is not None:
            # A kernel that resets a connection discards the data that it could not send.
            link.drop_requests()
        else:
            self._postpone_buffered_frames()
        self._discard_read_buffer()
        if link is not None and (link.holds_requests or link.request_bytes):
            link.send_to_broker(self._on_end_arrival)
        else:
            self._on_end_arrival()

    @override
    def get_buffer(self, sizehint: int) -> memoryview:
        if self._large is not None:
            return self._large[self._large_filled :]
        return memoryview(self._scratch)[self._filled :]

    @override
    def buffer_updated(self, nbytes: int) -> None:
        if self.idle is not None:
            self.idle.note_activity()
        if not self._is_silent:
            self._turns.run_and_drain(self._on_bytes_received, nbytes)
        elif self.link is not None and self.link.has_orphan:
            self._drop_unsent_responses()

    def _on_bytes_received(self, nbytes: int) -> None:
        self._corked = True
        try:
            if self._large is not None:
                self._large_filled += nbytes
                if self._large_filled == len(self._large):
                    frame = self._large
                    self._large = None
                    self._dispatch_frame(frame)
            else:
                self._filled += nbytes
                was_full = self._filled == len(self._scratch)
                if self._filled > SCRATCH_BYTES and not self._mutes:
                    # Otherwise other clients would wait for the large rounds of all connections.
                    self.mute()
                    self._turns.call_in_own_turn(self.unmute)
                self._split_frames()
                if was_full:
                    self._grow_read_buffer()
                if self._filled or self._reading_paused:
                    self._pause_or_resume_reading()
        finally:
            self._corked = False
            if self._slots and self._slots[0].done:
                self._write_ready_responses()

    @override
    def pause_writing(self) -> None:
        self._writing_paused = True
        self._pause_or_resume_reading()

    @override
    def resume_writing(self) -> None:
        self._writing_paused = False
        self._resume_large_write()
        self._pause_or_resume_reading()
        self.schedule_flush()

    @override
    def eof_received(self) -> bool:
        self.has_received_end = True
        return False

    # called by the broker

    def close(self, reason: str = "") -> None:
        """Close the connection after the pending writes; drop later responses."""
        if self._flush_scheduled:
            self._run_scheduled_flush()
        if not self.closed:
            self._reason = self.close_reason or reason or "the broker closed it"
            self._send_end(self._close_socket)

    def close_for_client_error(self, reason: str, frame: memoryview | None = None) -> None:
        """Close the connection because of what the client sent.

        Args:
            frame: the request that is the cause, if there is one.
        """
        self.refusal = reason
        if self.on_refused is not None and not self.closed:
            self.on_refused(self.client_id, reason, frame)
        self.close(reason)

    def try_close_as_idle(self, reason: str) -> bool:
        """Close an idle connection without a warning; return False if the broker is paused."""
        if not self._held:
            if self.on_refused is not None and not self.closed:
                self.on_refused(self.client_id, reason, None)
            self.close(reason)
        return not self._held

    def blackhole(self, reason: str) -> None:
        """Drop all data from now on and stay open, as if a firewall had forgotten the connection."""
        self._reason = self.close_reason or reason
        self._is_silent = True
        self._slots.clear()
        self._postponed.clear()
        self._discard_read_buffer()
        if self.idle is not None:
            self.idle.cancel()
        if self._departure.has_arrived:
            self._turns.call_soon(self._end)

    def blackhole_if_idle_too_long(self) -> None:
        """Silence the connection if it was idle for longer than the network allows."""
        if self.idle is not None and not self.closed:
            self.idle.blackhole_if_idle_too_long()

    def close_after_earlier_responses(self, slot: ResponseSlot, reason: str = "") -> None:
        """Close the connection when all responses before this slot have been written."""
        self._last = slot
        self._reason_of_last = reason
        if self._slots and self._slots[0] is slot:
            self.close(reason)

    def close_after_pending_responses(self, reason: str = "") -> None:
        """Close the connection after the responses to all requests that have arrived."""
        slot = ResponseSlot(self)
        self._slots.append(slot)
        self.close_after_earlier_responses(slot, reason)

    def mute(self, *, delays_responses: bool = False) -> None:
        """Handle no further request until `unmute`, as Kafka does while a request is under way.

        Each call needs an `unmute` of its own. Reading goes on until the buffer is full, so that a
        closed connection is noticed.

        Args:
            delays_responses: also keep the responses that are ready from being written.
        """
        self._mutes += 1
        self._delays_responses |= delays_responses

    def peek_frame(self) -> memoryview | None:
        """Return a copy of the next frame, if it is valid and has arrived completely."""
        start = self._consumed + 4
        if start >= self._filled or len(self._slots) >= PENDING_MAX:
            return None
        (length,) = LENGTH.unpack_from(self._scratch, self._consumed)
        if not 0 < length <= self._frame_bytes_max or start + length > self._filled:
            return None
        return memoryview(self._scratch[start : start + length])

    def take_frame(self, frame: memoryview) -> ResponseSlot:
        """Consume the frame of `peek_frame`, and return the slot for its response."""
        self._consumed += 4 + len(frame)
        slot = ResponseSlot(self)
        self._slots.append(slot)
        return slot

    def receive_over_link(self, handle: Callable[[], None], size: int) -> None:
        """Call `handle` when a request of `size` bytes has crossed the link, and its turn has come."""
        link = self.link
        assert link is not None

        def on_arrival() -> None:
            if not link.is_cut_to_client:
                link.is_connecting = False
            if not self.closed:
                self.call_when_unmuted(handle)
                self._pause_or_resume_reading()
                self._end_if_drained()

        if link.is_connecting and link.is_cut_to_client and not link.request_bytes:
            # TCP's handshake needs both directions.
            self.mute()
            link.send_to_client(self._finish_connecting)
        link.send_to_broker(on_arrival, size)
        self._pause_or_resume_reading()

    def _finish_connecting(self) -> None:
        assert self.link is not None
        self.link.is_connecting = False
        self.unmute()

    def note_response_to_closed_socket(self) -> None:
        """End the connection of a client that has left, if the write of a response would fail.

        The first response makes the client's kernel reset the connection. As in Kafka, the next write
        then fails, and the remaining requests are dropped.
        """
        if self._departure.has_refused_response:
            self._end()
        elif self.link is None:
            self._note_reset()
        else:
            self.link.call_after_round_trip(self._note_reset)

    def _note_reset(self) -> None:
        self._departure.has_refused_response = True

    def call_when_unmuted(self, step: Callable[[], None]) -> None:
        """Call `step` now, or after `unmute`: for a request that a slow link has delayed."""
        if self._mutes or self._postponed:
            self._postponed.append(step)
        else:
            step()

    def unmute(self) -> None:
        """Handle the requests that arrived meanwhile, and continue to read.

        This begins after the current step, because the handler of an earlier request may be in the
        middle of its responses.
        """
        if self._delays_responses:
            self._delays_responses = False
            self.schedule_flush()
        if self._mutes:
            self._mutes -= 1
            if not self._mutes and (self._filled or self._postponed or self._reading_paused):
                self._turns.call_soon(self._resume_requests)

    def _resume_requests(self) -> None:
        while self._postponed and not (self._mutes or self._held or self.closed):
            self._postponed.popleft()()
        if self.client_has_left:
            self._end_if_drained()
        elif not self.closed and not self._mutes and not self._held:
            self._split_frames()
            self._pause_or_resume_reading()

    def abort(self, reason: str = "") -> None:
        """Reset the connection, as the kernel does if a process dies."""
        self._reason = self.close_reason or reason or "the broker reset it"
        self._send_end(self._reset_socket)

    def reset_both_ends(self, reason: str = "") -> None:
        """Reset the connection at once, and discard all data that a link still holds."""
        self._reason = self.close_reason or reason
        self.closed = True
        self._slots.clear()
        if self.client_has_left:
            self._turns.call_soon(self._end)
        else:
            self._reset_socket()

    def _send_end(self, end_socket: Callable[[], None]) -> None:
        """End the connection at the broker, and call `end_socket` when the client can notice that."""
        self.closed = True
        link = self.link
        if self.client_has_left:
            self._turns.call_soon(self._end)
        elif link is None or not (link.holds_responses or self._is_silent):
            self._slots.clear()
            end_socket()
        elif not link.has_orphan:
            self._keep_socket_as_orphan(link, end_socket)

    def _keep_socket_as_orphan(self, link: ClientLink, end_socket: Callable[[], None]) -> None:
        """Let the broker forget the connection, while its responses and its end cross the link."""
        if self._held:
            self._slots.clear()  # a frozen process has sent nothing
        elif link.request_bytes or self._postponed or self.has_buffered_bytes:
            self._drop_unsent_responses()
        if not self._is_silent:
            link.send_to_client(partial(self._deliver_last_responses, end_socket))
        link.keep_socket(self.reset_both_ends)
        self._is_silent = True
        self._discard_read_buffer()
        if self._reading_paused and self._transport is not None:
            self._transport.resume_reading()  # to notice if the client gives up
        self._turns.call_soon(self._leave_broker)

    def _drop_unsent_responses(self) -> None:
        """Imitate a kernel that finds a request for a closed socket, and so resets the connection."""
        if self.link is not None and self.link.is_cut_to_client:
            self._slots.clear()

    def _deliver_last_responses(self, end_socket: Callable[[], None]) -> None:
        if self._writer is not None:
            self._writer.flush_to_transport()
        while self._slots and self._slots[0].done and self._transport is not None:
            slot = self._slots.popleft()
            self._transport.write(b"".join(slot.buffers))
            if slot.receipts and not self.client_has_left:
                self._report_delivery(slot.receipts)
        end_socket()

    def _close_socket(self) -> None:
        if self._transport is not None and not self.client_has_left:
            if self._writer is not None:
                self._writer.flush_to_transport()
            self._transport.close()

    def _reset_socket(self) -> None:
        if self._transport is not None and not self.client_has_left:
            sock = self._transport.get_extra_info("socket")
            if sock is not None:
                # macOS refuses the option after the peer has reset the connection.
                with suppress(OSError):
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_ON_CLOSE)
            self._transport.abort()

    def _postpone_buffered_frames(self) -> None:
        """Queue the complete requests of a muted connection, whose client has left."""
        while (frame := self.peek_frame()) is not None:
            self._postponed.append(partial(self._handler.on_frame, frame, self, self.take_frame(frame)))

    def _discard_read_buffer(self) -> None:
        self._consumed = self._filled = 0
        self._large = None

    def _on_end_arrival(self) -> None:
        self._departure.has_arrived = True
        self._resume_requests()

    def _end_if_drained(self) -> None:
        """End the connection if its client has left, and all its requests have been handled."""
        if self._departure.has_arrived and not self._postponed and not (self.link and self.link.request_bytes):
            self._end()

    def _end(self) -> None:
        """Release everything, now that the socket is gone and no request remains to be handled."""
        self._reason = self.close_reason or self._departure.reason
        self.closed = True
        self._slots.clear()
        self._large = None
        if self.link is not None:
            self.link.drop_responses()
            self.link.release_socket()
        self._leave_broker()

    def _leave_broker(self) -> None:
        self._postponed.clear()
        if self.link is not None:
            self.link.drop_requests()
        if self.idle is not None:
            self.idle.cancel()
            self.idle = None  # ends a cycle, which would keep the buffer until a collection
        on_lost = self._on_lost
        self._on_lost = None
        if on_lost is not None:
            on_lost(self)

    def pause_io(self) -> None:
        """Stop reading and writing until `resume_io`."""
        self._held = True
        self._pause_or_resume_reading()

    def resume_io(self) -> None:
        """Continue after `pause_io`."""
        self._held = False
        if self._filled or self._postponed:
            self._turns.call_soon(self._resume_requests)
        self._resume_large_write()
        self._pause_or_resume_reading()
        self.schedule_flush()

    def _resume_large_write(self) -> None:
        """Send the rest of a large response, if the socket takes it."""
        if self._writer is not None and not self._held and not self._writing_paused:
            self._writer.send_pending()

    def schedule_flush(self) -> None:
        """Schedule a write, because a slot has its response."""
        if self._corked or self._flush_scheduled or self.closed:
            return
        if not self._slots or not self._slots[0].done:
            return
        self._flush_scheduled = True
        if self._filled:
            # Further requests have arrived, and their responses can share the system call.
            self._turns.call_when_drained(self._run_scheduled_flush)
        else:
            self._turns.call_soon(self._run_scheduled_flush)

    def _run_scheduled_flush(self) -> None:
        self._flush_scheduled = False
        if self.idle is not None:
            self.idle.note_activity()
        if not self.closed:
            self._write_ready_responses()

    def _write_ready_responses(self) -> None:
        """Write the responses that are due, unless the client reads too slowly.

        Unwritten responses need little memory: they refer to batches of the log.
        """
        slots = self._slots
        while (
            slots
            and slots[0].done
            and not (self._writing_paused or self.closed or self._held or self._delays_responses)
        ):
            slot = slots.popleft()
            buffers, receipts = list(slot.buffers), list(slot.receipts or ())
            size = 0
            while slots and slots[0].done and size < WRITE_BYTES:
                slot = slots.popleft()
                size += sum(map(len, slot.buffers))
                buffers += slot.buffers
                receipts += slot.receipts or ()
            if buffers and self._transport is not None and not self.client_has_left:
                if len(buffers) == 1:
                    self._transport.write(buffers[0])
                elif self._writer is not None:
                    self._writer.write(buffers)
                elif not self._transport.is_closing():
                    self._transport.writelines(buffers)
                if receipts:
                    self._report_delivery(receipts)
        if self._last is not None and slots and slots[0] is self._last:
            self.close(self._reason_of_last)
        elif self._reading_paused:
            self._pause_or_resume_reading()

    def _report_delivery(self, receipts: list[Any]) -> None:
        if self.on_delivered is None:
            return
        if self.transit is None:
            self.on_delivered(receipts)
        else:
            self.transit.call_when_read(partial(self.on_delivered, receipts))

    def _split_frames(self) -> None:
        """Split the read buffer into frames, and move an incomplete one to its start."""
        scratch = self._scratch
        filled = self._filled
        position = self._consumed
        while filled - position >= 4 and not self.closed and not self._mutes:
            (length,) = LENGTH.unpack_from(scratch, position)
            if not 0 < length <= self._frame_bytes_max:
                self.close_for_client_error(_describe_bad_frame(bytes(scratch[position:filled]), self._frame_bytes_max))
                return
            start = position + 4
            end = position + 4 + length
            if end > filled:
                if length + 4 > min(len(scratch), SCRATCH_BYTES) // 4:
                    self._begin_large_frame(length, start, filled)
                    return
                break
            self._consumed = end
            self._dispatch_frame(memoryview(scratch[start:end]))
            # The handler may have taken further frames.
            filled = self._filled
            position = self._consumed
        if self._mutes and position < filled:
            self._consumed = position
        elif position:
            self._consumed = 0
            rest = filled - position
            if rest:
                scratch[:rest] = scratch[position:filled]
            self._filled = rest

    def _grow_read_buffer(self) -> None:
        """Enlarge the read buffer after a read has filled it."""
        is_round = self._mutes and len(self._slots) >= ROUND_REQUESTS_MIN
        size = ROUND_BYTES if is_round else SCRATCH_BYTES
        if size <= len(self._scratch):
            return
        self._scratch = self._scratch.ljust(size, b"\0")

    def _begin_large_frame(self, length: int, start: int, filled: int) -> None:
        """Receive a large frame directly into its own memory."""
        self._large = allocate_frame_buffer(length)
        self._large_filled = filled - start
        self._large[: self._large_filled] = memoryview(self._scratch)[start:filled]
        if len(self._scratch) > SCRATCH_BYTES:  # otherwise most of each large frame would be copied
            self._scratch = bytearray(SCRATCH_BYTES)
        self._consumed = self._filled = 0

    def _dispatch_frame(self, frame: memoryview) -> None:
        slot = ResponseSlot(self)
        slot.api_key = frame[1] if len(frame) > 1 else None  # no key needs the first of its two bytes
        self._slots.append(slot)
        if len(self._slots) >= PENDING_MAX:
            self._pause_or_resume_reading()
        self._handler.on_frame(frame, self, slot)

    def _pause_or_resume_reading(self) -> None:
        """Pause reading if the client reads too slowly or has too many pending requests."""
        full = self._filled == len(self._scratch) or (
            self.link is not None and self.link.request_bytes >= HELD_BYTES_MAX
        )
        busy = self._writing_paused or self._held or full or len(self._slots) >= PENDING_MAX
        if busy == self._reading_paused or self._transport is None or self.closed or self.client_has_left:
            return
        self._reading_paused = busy
        if busy:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()
