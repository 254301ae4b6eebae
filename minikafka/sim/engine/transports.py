"""asyncio transports over simulated connections.

`SimTransport` follows asyncio's contracts for the order of calls, flow control and half-close.
The same tests run over it and over asyncio's selector transport.

`Pipe` is one direction of a TCP connection: segments arrive in order and unchanged, possibly
late. A segment that cannot pass is sent again after 0.2 s, 0.4 s, 0.8 s and so on. After
`USER_TIMEOUT_S` the sender fails with ETIMEDOUT. So the effect of a partition lasts a while
after it heals, and one end may keep a connection that the other end has dropped.
"""

import asyncio
import contextvars
import errno
from asyncio import sslproto, transports
from bisect import insort
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, override

from minikafka.faults import DropIdle
from minikafka.sim.engine.hosts import NS, Incarnation, SimHandle
from minikafka.sim.engine.pipe_reads import PipeReads
from minikafka.sim.engine.servers import Address, FakeSocket
lazy from minikafka.sim.engine.sim_network import SimNetwork

DATA = "DATA"

FIN = "FIN"

RST = "RST"

RTO_S = 0.2

RTO_MAX_S = 120.0

USER_TIMEOUT_S = 924.6
"""The timeout that results from tcp_retries2=15 on Linux."""

SPLIT_CHANCE = 0.05
"""The probability that a write arrives in two pieces, which tests frame parsers."""

WINDOW_BYTES = 256 * 1024
"""The most bytes that can be sent and not yet read by the application at the other end."""


def build_connection_reset_error() -> ConnectionResetError:
    """Return the error that an application gets for an RST."""
    return ConnectionResetError(errno.ECONNRESET, "Connection reset by peer")


class Pipe:
    """One direction of a connection, from `source` to `target`.

    Attributes:
        room: how many bytes the kernels accept now.
        reads: how far the application at `target` has read.
    """

    __slots__ = (
        "_attempt",
        "_back",
        "_credit",
        "_cuts",
        "_due",
        "_early",
        "_held",
        "_last_ns",
        "_network",
        "_power_losses",
        "_retrying_since",
        "_sent",
        "_target_host",
        "_there",
        "reads",
        "room",
        "source",
        "target",
    )

    def __init__(self, network: SimNetwork, source: SimTransport, target: SimTransport) -> None:
        self.source = source
        self.target = target
        self._network = network
        self._power_losses = source.incarnation.host.power_losses
        self._target_host = target.incarnation.host
        self._there = source.incarnation.host.name, self._target_host.name
        self._back = self._there[::-1]
        self._cuts = network.cuts
        self._held: list[tuple[int, str, bytes]] = []
        self._sent = 0
        self._due = 1
        self._early: dict[int, tuple[str, bytes]] = {}
        self._last_ns = network.loop.now_ns
        self.room = WINDOW_BYTES
        self.reads = PipeReads()
        self._credit = 0
        self._retrying_since: int | None = None
        self._attempt = 0

    def send(self, segment_kind: str, data: bytes = b"") -> None:
        """Send a segment."""
        if self._network.drop_idle_ns:
            self.drop_if_idle()
        self.room -= len(data)
        self._sent = sequence_number = self._sent + 1
        if self._held or self._there in self._cuts or not self._target_host.powered:
            self._hold_for_retransmission(sequence_number, segment_kind, data)
        else:
            self._transmit(sequence_number, segment_kind, data)

    def send_reset(self) -> None:
        """Send RST, and discard the data that waits for a retransmission, as a kernel does."""
        self._held = [(sequence_number, RST, b"") for sequence_number, _, _ in self._held]
        self.send(RST)

    def drop_all_segments(self) -> None:
        """Lose all segments of this connection from now on, in both directions."""
        self._cuts = self.target.pipe._cuts = {self._there: None, self._back: None}

    def drop_if_idle(self) -> None:
        """Silently drop the connection if it was idle for longer than the network allows."""
        if self.exceeds_idle_limit():
            self.target.set_fault_reason(DropIdle.reason)
            self.source.set_fault_reason(DropIdle.reason)
            self.drop_all_segments()

    def exceeds_idle_limit(self) -> bool:
        """Return True for a connection of a client and a broker that was idle for too long."""
        network = self._network
        if not network.drop_idle_ns:
            return False
        idle_ns = network.loop.now_ns - max(self._last_ns, self.target.pipe._last_ns)
        brokers = [isinstance(endpoint, int) for endpoint in network.endpoints(self._there)]
        return idle_ns > network.drop_idle_ns and sum(brokers) == 1

    def _transmit(self, sequence_number: int, segment_kind: str, data: bytes) -> None:
        network = self._network
        loop = network.loop
        start_ns = loop.now_ns + loop.lag_ns
        at_ns = network.arrival_ns(self._there, len(data), start_ns)
        if at_ns < self._last_ns:
            at_ns = self._last_ns
        self._last_ns = at_ns
        loop.schedule_at_ns(at_ns, self._on_segment_arrival, sequence_number, segment_kind, data)

    def _on_segment_arrival(self, sequence_number: int, segment_kind: str, data: bytes) -> None:
        cuts = self._cuts
        target = self.target
        if self._there in cuts or not self._target_host.powered:
            self._hold_for_retransmission(sequence_number, segment_kind, data)  # lost in transit
            return
        if sequence_number != self._due:
            # An earlier segment was lost. The target keeps this segment until the
            # retransmission arrives.
            self._early[sequence_number] = (segment_kind, data)
            return
        self._due = sequence_number + 1
        if target.gone:
            if segment_kind == DATA and not self.source.gone:
                # The target's kernel has dropped the connection.
                if self._back in cuts:
                    target.pipe.send_reset()
                else:
                    self._network.after_delay(*self._back, self.source.receive_segment, RST, b"")
            return
        if self._back in cuts:
            self._start_retransmission_timer()  # the acknowledgement is lost
        target.receive_segment(segment_kind, data)
        if self._early:
            following = self._early.pop(self._due, None)
            if following is not None:
                self._on_segment_arrival(self._due, *following)

    def on_bytes_read(self, count: int) -> None:
        """Free the buffer space of `count` bytes that the receiving application has read."""
        self.reads.on_read(count)
        if self._back in self._cuts:
            self._credit += count
            self._start_retransmission_timer()
        elif self.source.unsent:
            self._network.after_delay(*self._back, self._grow_send_window, count)
        else:
            self.room += count

    def _grow_send_window(self, count: int) -> None:
        self.room += count
        # As kernels do, wait for more than a few bytes of room (silly window syndrome).
        if self.room >= WINDOW_BYTES // 4:
            self.source.on_window_opened()

    # --- retransmission ----------------------------------------------------------------------

    def _is_target_unreachable(self) -> bool:
        return self._there in self._cuts or not self._target_host.powered

    def _hold_for_retransmission(self, sequence_number: int, segment_kind: str, data: bytes) -> None:
        # Sort by number: a segment that was in transit during the cut is held after later
        # segments that were never sent.
        insort(self._held, (sequence_number, segment_kind, data))
        self._start_retransmission_timer()

    def _start_retransmission_timer(self) -> None:
        if self._retrying_since is None:
            self._retrying_since = self._network.loop.now_ns
            self._attempt = 0
            self._schedule_retransmission()

    def _schedule_retransmission(self) -> None:
        delay_ns = int(min(self._network.retransmission_max_s, RTO_S * 2**self._attempt) * NS)
        loop = self._network.loop
        loop.schedule_at_ns(loop.now_ns + delay_ns, self._retransmit)

    def _retransmit(self) -> None:
        if self.source.incarnation.host.power_losses != self._power_losses:
            return  # the kernel has lost its buffers, even if the machine runs again
        loop = self._network.loop
        since = self._retrying_since
        assert since is not None
        if self._is_target_unreachable() or self._back in self._cuts:
            self._attempt += 1
            if loop.now_ns - since < USER_TIMEOUT_S * NS:
                self._schedule_retransmission()
                if not self._is_target_unreachable():
                    self._transmit_held_segments()
            else:
                self.source.fail_connection(TimeoutError(errno.ETIMEDOUT, "Connection timed out"))
            return
        self._retrying_since = None
        self._transmit_held_segments()
        if self._credit:
            credit = self._credit
            self._credit = 0
            self._grow_send_window(credit)

    def _transmit_held_segments(self) -> None:
        held = self._held
        self._held = []
        for segment in held:
            self._transmit(*segment)


class SimTransport(transports._FlowControlMixin):  # type: ignore[name-defined,misc]
    """One end of a connection.

    Attributes:
        gone: the kernel at this end has dropped the connection.
        unsent: data that the application has written and the kernel has not accepted.
        on_end: called after the protocol's `connection_lost`.
    """

    _start_tls_compatible = True

    def __init__(
        self,
        network: SimNetwork,
        incarnation: Incarnation,
        number: int,
        side: int,
        context: contextvars.Context,
        local: Address,
        remote: Address,
    ) -> None:
        extra = {"sockname": local, "peername": remote, "socket": FakeSocket(local, remote)}
        super().__init__(extra, network.loop)
        self.incarnation = incarnation
        self.context = context
        self.label = f"{number}.{side}"
        self.key = (number, side)
        self.gone = False
        self.on_end: Callable[[], None] | None = None
        self.pipe: Pipe  # outbound; set when both ends exist
        self._network = network
        self._protocol: Any = None
        self._buffered = self._tls = False
        self._delivery = SimHandle(self._deliver_received_data, (), self._loop, context, incarnation)
        self._opened = self._closing = self._lost = False
        self.unsent = bytearray()
        self._eof = self._fin_sent = self._eof_seen = False
        self._peer_reset = self._unsendable = False
        self._received: deque[tuple[str, bytes]] = deque()
        self._reading = True
        incarnation.transports[self.key] = self

    # --- protocol ----------------------------------------------------------------------------

    def attach_protocol(self, protocol: Any, waiter: Any) -> None:
        """Call the protocol's `connection_made` in a separate callback."""
        self.set_protocol(protocol)
        self._call_soon(self._call_connection_made, waiter)

    def _call_connection_made(self, waiter: Any) -> None:
        # If `connection_made` raises, the loop reports the error and the connection stays open.
        self._opened = True
        if waiter is not None:
            self._call_soon(self._wake_waiter, waiter)
        if self._received:
            self._call_soon(self._deliver_received_data)
        self._protocol.connection_made(self)

    @staticmethod
    def _wake_waiter(waiter: Any) -> None:
        if not waiter.done():
            waiter.set_result(None)

    @override
    def set_protocol(self, protocol: Any) -> None:
        """Pass further data to another protocol."""
        self._protocol = protocol
        self._buffered = isinstance(protocol, asyncio.BufferedProtocol)
        # OpenSSL has its own random source, so only the sizes of TLS writes are reproducible.
        self._tls = isinstance(protocol, sslproto.SSLProtocol)

    @override
    def get_protocol(self) -> Any:
        """Return the protocol."""
        return self._protocol

    @override
    def is_closing(self) -> bool:
        """Return True if the transport is closed or the connection lost."""
        return self._closing

    def _call_soon(self, callback: Callable[..., Any], *args: Any) -> None:
        self._loop.call_soon(callback, *args, context=self.context)

    # --- out ---------------------------------------------------------------------------------

    @override
    def get_write_buffer_size(self) -> int:
        """Return how many bytes the kernel has not accepted."""
        return len(self.unsent)

    @override
    def write(self, data: Any) -> None:
        """Send `data`. A closing or lost transport ignores it, as in asyncio."""
        if type(data) is not bytes and not isinstance(data, (bytes, bytearray, memoryview)):
            kind = type(data).__name__
            raise TypeError(f"data argument must be a bytes-like object, not {kind}")
        if self._eof:
            raise RuntimeError("Cannot call write() after write_eof()")
        if not data or self._closing or not self.incarnation.alive:
            return
        if self._peer_reset:
            self._close_with_error(BrokenPipeError(errno.EPIPE, "Broken pipe"))
            return
        if type(data) is not bytes:
            data = bytes(data)
        network = self._network
        loop = self._loop
        self.pipe.reads.on_written(len(data), loop.now_ns)
        if self._tls:
            network.record("tx", f"{self.label} tls {len(data)}")
        else:
            loop.trace.record(loop.now_ns, "tx", self.label, data)
            number, side = self.key
            for tap in network.taps:
                tap(number, side, data)
        if not self.unsent and len(data) <= self.pipe.room:
            if network.random() < SPLIT_CHANCE and (head := network.split(len(data))):
                self.pipe.send(DATA, data[:head])
                data = data[head:]
            self.pipe.send(DATA, data)
        else:
            self.unsent += data
            self._flush_write_buffer()
            self._maybe_pause_protocol()

    @override
    def writelines(self, list_of_data: Iterable[bytes | bytearray | memoryview]) -> None:
        """Send the pieces as one write."""
        self.write(b"".join(list_of_data))

    @override
    def can_write_eof(self) -> bool:
        """Return True."""
        return True

    @override
    def write_eof(self) -> None:
        """Send the buffered data, then end this direction."""
        if not self._eof and not self._closing:
            self._eof = True
            self._flush_write_buffer()

    def _flush_write_buffer(self) -> None:
        buffer = self.unsent
        while buffer and (count := min(len(buffer), self.pipe.room)) > 0:
            with memoryview(buffer) as view:
                piece = bytes(view[:count])
            del buffer[:count]
            self.pipe.send(DATA, piece)
        if not buffer:
            if self._eof and not self._fin_sent:
                self._fin_sent = True
                self.pipe.send(FIN)
            if self._closing and not self._lost:
                self._call_soon(self._finish_close, None)

    def on_window_opened(self) -> None:
        """Write buffered data, because the kernels accept more."""
        if not self.gone and self.incarnation.alive:
            self._call_soon(self._resume_sending)

    def _resume_sending(self) -> None:
        if self.unsent and not self.gone:
            self._flush_write_buffer()
            self._maybe_resume_protocol()

    # --- in ----------------------------------------------------------------------------------

    @override
    def is_reading(self) -> bool:
        """Return False if reading is paused or the transport is closing."""
        return self._reading and not self._closing

    @override
    def pause_reading(self) -> None:
        """Leave incoming data in the kernel."""
        self._reading = False

    @override
    def resume_reading(self) -> None:
        """Continue reading, in a separate callback."""
        if not self._reading and not self._closing:
            self._reading = True
            self._call_soon(self._deliver_received_data)

    def receive_segment(self, kind: str, data: bytes) -> None:
        """Accept a segment that has arrived at this end's kernel."""
        if kind != DATA:
            self._network.record("rx", f"{self.label} {kind}")
            if kind == RST:
                self._peer_reset = True
                self._unsendable = bool(self.unsent)
        self._received.append((kind, data))
        if self.incarnation.alive:
            self._loop.enqueue_callback(self._delivery)

    def _deliver_received_data(self) -> None:
        received = self._received
        try:
            while received and self._opened and not self.gone and not self._lost:
                if self._peer_reset and (self._closing or self._unsendable):
                    # A pending write detects the reset, even if the application does not read.
                    self._close_with_error(build_connection_reset_error())
                    return
                if not self._reading or self._closing:
                    return
                kind, data = received.popleft()
                if kind == DATA:
                    self._feed_protocol(data)
                elif kind == FIN:
                    self._eof_seen = True
                    if not self._protocol.eof_received():
                        self.close()
                else:
                    if not self._eof_seen:
                        self._close_with_error(build_connection_reset_error())
                    return
        except SystemExit, KeyboardInterrupt:
            raise
        except BaseException as error:  # noqa: BLE001 - as asyncio's own transports do
            self._loop.call_exception_handler(
                {
                    "message": "Fatal error: a protocol failed while receiving.",
                    "exception": error,
                    "transport": self,
                    "protocol": self._protocol,
                }
            )
            self._force_close(error)

    def _feed_protocol(self, data: bytes) -> None:
        """Pass data to the protocol. If it pauses reading, put the rest back in the queue."""
        inbound = self.pipe.target.pipe
        rest: bytes | memoryview = data
        while rest and self._reading and not self._closing:
            protocol: Any = self._protocol
            if not self._buffered:
                inbound.on_bytes_read(len(rest))
                protocol.data_received(bytes(rest))
                return
            room: Any = protocol.get_buffer(-1)
            count = len(room)
            size = len(rest)
            if not count:
                raise RuntimeError("get_buffer() returned an empty buffer")
            if count >= size:
                room[:size] = rest
                count = size
                rest = b""
            else:
                room[:] = rest[:count]
                rest = memoryview(rest)[count:]
            inbound.on_bytes_read(count)
            protocol.buffer_updated(count)
        if rest:
            self._received.appendleft((DATA, bytes(rest)))

    # --- the end -----------------------------------------------------------------------------

    @override
    def close(self) -> None:
        """Send the buffered data, then close."""
        if not self._closing:
            self._closing = True
            if not self.unsent:
                self._call_soon(self._finish_close, None)

    @override
    def abort(self) -> None:
        """Close now and drop data that the kernel has not accepted."""
        self._force_close(None)

    def _force_close(self, error: BaseException | None) -> None:
        # asyncio.sslproto calls this by its private name, too.
        if self._lost:
            return
        self._lost = self._closing = True
        self.unsent.clear()
        self._call_soon(self._call_connection_lost, error)

    def fail_connection(self, error: Exception) -> None:
        """End the transport, because the connection was reset or has timed out."""
        if not self.gone:
            self._close_with_error(error)

    def _close_with_error(self, error: Exception) -> None:
        self.gone = True
        self._received.clear()
        if self.incarnation.alive:
            if self._opened:
                self._force_close(error)
            else:
                self.incarnation.transports.pop(self.key, None)

    def _finish_close(self, error: BaseException | None) -> None:
        if not self._lost:
            self._lost = True
            self._call_connection_lost(error)

    def _call_connection_lost(self, error: BaseException | None) -> None:
        """Call the protocol's `connection_lost`, then close the socket."""
        self._network.record("lost", f"{self.label} {type(error).__name__}")
        try:
            if self._opened:
                self._protocol.connection_lost(error)
        finally:
            self.incarnation.transports.pop(self.key, None)
            self._close_socket()
            if self.on_end is not None:
                self.on_end()

    def _close_socket(self) -> None:
        """Send FIN as a kernel does, or RST if the application has left data unread."""
        if self.gone:
            return
        self.gone = True
        unread = any(kind == DATA for kind, _ in self._received)
        self._received.clear()
        if unread:
            self.pipe.send_reset()
        elif not self._fin_sent:
            self._fin_sent = True
            self.pipe.send(FIN)

    def on_process_died(self, *, silent: bool) -> None:
        """Stop without calling the protocol, because the process or machine has ended."""
        self.unsent.clear()
        if silent:
            self.gone = True
        else:
            self._close_socket()

    @override
    def get_extra_info(self, name: str, default: Any = None) -> Any:
        """Return an address or the socket; for "fault", the one that has ended the connection."""
        if name == "fault" and self.pipe.exceeds_idle_limit():
            default = DropIdle.reason
        elif name == "transit":
            default = self
        return self._extra.get(name, default)

    @property
    def has_peer_left(self) -> bool:
        """True if the other end is closed, even if this one cannot have noticed."""
        return self.pipe.target.gone or self.pipe.target.is_closing()

    def waited_ms(self) -> int:
        """Return how long ago the other end wrote the bytes that were read last."""
        return int(self._loop.now_ns - self.pipe.target.pipe.reads.written_ns) * 1000 // NS

    def call_when_read(self, step: Callable[[], None]) -> None:
        """Call `step` if the other end reads all that was written so far."""
        if not self._closing and self.incarnation.alive:
            self.pipe.reads.call_when_read(step)

    def set_fault_reason(self, fault: str) -> None:
        """Name the first fault that ends the connection, for `get_extra_info("fault")`."""
        self._extra.setdefault("fault", fault)

    def reset_by_network(self) -> None:
        """Reset the connection at this end, as a middlebox does."""
        if not self.gone:
            self._network.record("reset", self.label)
            self.set_fault_reason("it was reset by the network")
            if self._opened:
                self._close_with_error(build_connection_reset_error())
            else:
                self.gone = True
