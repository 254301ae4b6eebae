"""A client connection: framing, response order, write batching and backpressure."""

import asyncio
from collections.abc import Iterable
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from minikafka.broker.net.connection import (
    PENDING_MAX,
    ROUND_BYTES,
    SCRATCH_BYTES,
    WRITE_BYTES,
    Connection,
    ResponseSlot,
)
from tests.support.manual_loop import ManualLoop

FRAME_BYTES_MAX = 1 << 20


class RecordedTransport(asyncio.Transport):
    """Keeps what is written, call by call, and what was asked of it."""

    def __init__(self) -> None:
        super().__init__()
        self.writes: list[bytes] = []
        self.calls: list[str] = []
        self.closing = False

    def is_closing(self) -> bool:
        return self.closing

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self.writes.append(bytes(data))

    def writelines(self, list_of_data: Iterable[bytes | bytearray | memoryview]) -> None:
        # A real transport can fail or warn here.
        assert not self.closing
        self.writes.append(b"".join(list_of_data))

    def close(self) -> None:
        self.calls.append("close")

    def pause_reading(self) -> None:
        self.calls.append("pause")

    def resume_reading(self) -> None:
        self.calls.append("resume")


class Peer:
    """The far end of a connection, and the handler at the near one."""

    def __init__(self, *, answer_at_once: bool = False) -> None:
        self.loop = ManualLoop()
        self.frames: list[memoryview] = []
        self.slots: list[ResponseSlot] = []
        self.lost: list[Connection] = []
        self.answer_at_once = answer_at_once
        self.transport = RecordedTransport()
        self.connection = Connection(self, 1, FRAME_BYTES_MAX, self.loop.turns, self.lost.append)
        self.connection.connection_made(self.transport)

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        """Keep a frame and its slot."""
        assert connection is self.connection
        self.frames.append(frame)
        self.slots.append(slot)
        if self.answer_at_once:
            slot.set_response([bytes(frame)])

    def send(self, data: bytes) -> None:
        """Let bytes arrive, as one read for each buffer they fill."""
        while data and not self.connection.closed:
            buffer = self.connection.get_buffer(-1)
            assert len(buffer) > 0, "asyncio closes a protocol that gives it no room"
            count = min(len(buffer), len(data))
            buffer[:count] = data[:count]
            self.connection.buffer_updated(count)
            data = data[count:]

    def got(self) -> list[bytes]:
        """Return the frames so far."""
        return [bytes(frame) for frame in self.frames]


def framed(*bodies: bytes) -> bytes:
    """Return frames with their lengths."""
    return b"".join(len(body).to_bytes(4) + body for body in bodies)


# --- frames in ---


@given(
    bodies=st.lists(st.binary(min_size=1, max_size=60), min_size=1, max_size=8),
    cuts=st.lists(st.integers(0, 500), max_size=12),
)
def test_frames_are_reassembled_however_reads_split_them(bodies: list[bytes], cuts: list[int]) -> None:
    data = framed(*bodies)
    ends = sorted({min(cut, len(data)) for cut in cuts} | {0, len(data)})
    peer = Peer()
    for start, end in pairwise(ends):
        peer.send(data[start:end])
    assert peer.got() == bodies


@pytest.mark.parametrize("size", [SCRATCH_BYTES // 4 - 5, SCRATCH_BYTES // 4, SCRATCH_BYTES, FRAME_BYTES_MAX])
@pytest.mark.parametrize("chunk", [1_000, 4_099, 200_000])
def test_large_frame_between_small_ones_arrives_intact(size: int, chunk: int) -> None:
    large = bytes(range(256)) * (size // 256) + b"x" * (size % 256)
    data = framed(b"before", large, b"behind")
    peer = Peer()
    for start in range(0, len(data), chunk):
        peer.send(data[start : start + chunk])
    assert peer.got() == [b"before", large, b"behind"]


def test_large_frame_is_received_without_copying() -> None:
    peer = Peer()
    peer.send(framed(b"x" * 500_000)[:1_000])
    place = peer.connection.get_buffer(-1)
    assert len(place) == 500_004 - 1_000
    peer.send(b"x" * (500_004 - 1_000))
    assert peer.frames[0].obj is place.obj


def test_each_received_frame_has_its_own_buffer_that_later_reads_do_not_overwrite() -> None:
    """A frame belongs to its receiver: later reads must not write to it."""
    peer = Peer()
    peer.send(framed(b"first", b"second"))
    assert peer.frames[0].obj is not peer.frames[1].obj
    peer.frames[0][:] = b"FIRST"
    peer.send(framed(b"third"))
    assert peer.got() == [b"FIRST", b"second", b"third"]


@pytest.mark.parametrize("length", [0, -1, -(2**31), FRAME_BYTES_MAX + 1, 2**31 - 1])
def test_invalid_frame_length_closes_the_connection(length: int) -> None:
    peer = Peer()
    peer.send(framed(b"good") + length.to_bytes(4, signed=True) + framed(b"bad"))
    assert peer.got() == [b"good"]
    assert peer.transport.calls == ["close"]


def test_frames_after_a_handler_closes_the_connection_are_ignored() -> None:
    peer = Peer()

    def refuse(frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        peer.frames.append(frame)
        slot.close()

    peer.on_frame = refuse  # type: ignore[method-assign]
    peer.send(framed(b"a", b"b"))
    assert peer.got() == [b"a"]
    assert peer.transport.calls == ["close"]


# --- answers out ---


@given(st.permutations(range(6)))
def test_responses_are_sent_in_request_order(order: list[int]) -> None:
    peer = Peer()
    peer.send(framed(*(b"%d" % n for n in range(6))))
    for number in order:
        peer.slots[number].set_response([b"answer", b"%d;" % number])
        peer.loop.run()
    assert b"".join(peer.transport.writes) == b"".join(b"answer%d;" % n for n in range(6))


def test_requests_received_in_one_socket_read_are_answered_in_one_socket_write() -> None:
    peer = Peer(answer_at_once=True)
    peer.send(framed(*(b"%d" % n for n in range(10))))
    assert peer.transport.writes == [b"0123456789"]


def test_responses_completed_in_one_loop_turn_share_one_write() -> None:
    peer = Peer()
    peer.send(framed(b"a", b"b", b"c"))
    for slot in reversed(peer.slots):
        slot.set_response([b"x"])
    assert peer.transport.writes == []
    peer.loop.run()
    assert peer.transport.writes == [b"xxx"]


def test_later_response_waits_for_the_earlier_one() -> None:
    peer = Peer()
    peer.send(framed(b"a", b"b"))
    peer.slots[1].set_response([b"second"])
    peer.loop.run()
    assert peer.transport.writes == []
    peer.slots[0].set_response([b"first"])
    peer.loop.run()
    assert peer.transport.writes == [b"firstsecond"]


def test_request_without_a_response_does_not_block_later_responses() -> None:
    """A Produce with acks=0 has no response."""
    peer = Peer()
    peer.send(framed(b"silent", b"loud"))
    peer.slots[1].set_response([b"answer"])
    peer.slots[0].set_response(())
    peer.loop.run()
    assert peer.transport.writes == [b"answer"]
    peer.send(framed(b"silent"))
    peer.slots[2].set_response(())
    peer.loop.run()
    assert len(peer.transport.writes) == 1


def test_response_on_a_closed_connection_is_dropped() -> None:
    peer = Peer()
    peer.send(framed(b"a", b"b"))
    peer.slots[0].set_response([b"x"])
    peer.connection.connection_lost(None)
    peer.slots[1].set_response([b"y"])
    peer.loop.run()
    assert peer.transport.writes == []
    assert peer.lost == [peer.connection]


# --- who does not read, or asks too much ---


def test_reading_pauses_while_the_peer_does_not_read() -> None:
    """A full write buffer stops reading; an emptied one resumes it, each once."""
    peer = Peer()
    peer.connection.pause_writing()
    assert peer.transport.calls == ["pause"]
    peer.connection.resume_writing()
    assert peer.transport.calls == ["pause", "resume"]


def test_reading_pauses_while_too_many_responses_are_pending() -> None:
    """PENDING_MAX unanswered requests stop reading; the first answer resumes it."""
    peer = Peer()
    peer.send(framed(b"x") * (PENDING_MAX - 1))
    assert peer.transport.calls == []
    peer.send(framed(b"x") * 5)
    assert peer.transport.calls == ["pause"]
    for slot in peer.slots[:5]:
        slot.set_response([b"y"])
    peer.loop.run()
    assert peer.transport.calls == ["pause", "resume"]


def test_reading_resumes_only_after_pending_responses_and_write_buffer_drain() -> None:
    peer = Peer()
    peer.connection.pause_writing()
    peer.send(framed(b"x") * PENDING_MAX)
    for slot in peer.slots:
        slot.set_response([b"y"])
    peer.loop.run()
    assert peer.transport.calls == ["pause"]
    peer.connection.resume_writing()
    peer.loop.run()
    assert peer.transport.calls == ["pause", "resume"]


def test_responses_are_held_back_while_the_peer_does_not_read() -> None:
    peer = Peer()
    peer.send(framed(b"x") * 8)
    transport = peer.transport
    full = len(answer := bytes(WRITE_BYTES))

    def write(buffers: Iterable[bytes | bytearray | memoryview]) -> None:
        transport.writes.append(b"".join(buffers))
        peer.connection.pause_writing()

    transport.writelines = write  # type: ignore[method-assign]
    for slot in peer.slots:
        slot.set_response([answer[:4], answer[4:]])
    peer.loop.run()
    assert [len(each) for each in transport.writes] == [2 * full]
    peer.connection.resume_writing()
    peer.loop.run()
    assert [len(each) for each in transport.writes] == [2 * full, 2 * full]
    for _ in range(2):
        peer.connection.resume_writing()
        peer.loop.run()
    assert sum(len(each) for each in transport.writes) == 8 * full


def test_responses_on_a_closing_connection_are_dropped() -> None:
    """asyncio calls `connection_lost` only in a later turn of the loop."""
    peer = Peer()
    peer.send(framed(b"a", b"b"))
    peer.transport.closing = True
    for slot in peer.slots:
        slot.set_response([b"head", b"body"])
    peer.loop.run()
    assert peer.transport.writes == []
    peer.connection.connection_lost(None)
    assert peer.lost == [peer.connection]


# --- requests that wait or lose their response ---


def test_muted_connection_buffers_requests_until_it_is_unmuted() -> None:
    """They stay in the read buffer, and the transport continues to read: it may see an end."""
    peer = Peer()
    peer.connection.mute()
    peer.send(framed(b"a", b"b")[:7])
    assert (peer.got(), peer.transport.calls) == ([], [])
    peer.connection.unmute()
    assert peer.got() == [], "a handler may be in the middle of its responses"
    peer.loop.run()
    assert peer.got() == [b"a"]
    peer.send(framed(b"a", b"b")[7:])
    assert peer.got() == [b"a", b"b"]


def test_muted_connection_stops_reading_when_its_buffer_is_full() -> None:
    """Each request is handled after `unmute`."""
    peer = Peer()
    peer.connection.mute()
    requests = [b"r" * 1020] * (SCRATCH_BYTES // 1024)
    peer.send(framed(*requests))
    assert (peer.got(), peer.transport.calls) == ([], ["pause"])
    peer.connection.unmute()
    peer.loop.run()
    assert peer.got() == requests
    assert peer.transport.calls == ["pause", "resume"]


class RoundPeer(Peer):
    """Takes all buffered requests at once, as a shared round of replication does."""

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        super().on_frame(frame, connection, slot)
        while (following := connection.peek_frame()) is not None:
            super().on_frame(following, connection, connection.take_frame(following))
        connection.mute()

    def fill_buffer(self, body_bytes: int) -> None:
        """Send a buffer full of requests, and respond to them."""
        count = len(self.connection.get_buffer(-1)) // (body_bytes + 4)
        self.send(framed(*[bytes(body_bytes)] * count))
        for slot in self.slots[-count:]:
            slot.set_response([b""])
        self.connection.unmute()
        self.loop.run()


def test_read_buffer_grows_for_rounds_of_small_requests_and_shrinks_for_a_large_frame() -> None:
    peer = RoundPeer()
    peer.fill_buffer(252)
    assert len(peer.connection.get_buffer(-1)) == ROUND_BYTES
    large = framed(b"x" * SCRATCH_BYTES)
    peer.send(large[:100])
    peer.send(large[100:])
    assert peer.got()[-1] == b"x" * SCRATCH_BYTES
    assert len(peer.connection.get_buffer(-1)) == SCRATCH_BYTES


def test_large_round_waits_for_a_turn_of_its_own() -> None:
    peer = RoundPeer()
    peer.fill_buffer(252)
    before = len(peer.got())
    data = framed(*[bytes(252)] * 600)
    peer.connection.get_buffer(-1)[: len(data)] = data
    peer.connection.buffer_updated(len(data))
    assert len(peer.got()) == before
    peer.loop.run()
    assert len(peer.got()) == before + 600


def test_read_buffer_stays_small_for_rounds_of_few_requests() -> None:
    peer = RoundPeer()
    peer.fill_buffer(2044)
    peer.fill_buffer(16_380)
    assert len(peer.connection.get_buffer(-1)) == SCRATCH_BYTES


def test_call_when_unmuted_defers_callbacks_while_muted_and_keeps_their_order() -> None:
    """A slow link may deliver it while another request is under way."""
    peer = Peer()
    order: list[str] = []
    peer.connection.call_when_unmuted(lambda: order.append("first"))
    peer.connection.mute()
    peer.connection.call_when_unmuted(lambda: order.append("second"))
    assert order == ["first"]
    peer.connection.unmute()
    peer.connection.call_when_unmuted(lambda: order.append("third"))
    peer.loop.run()
    assert order == ["first", "second", "third"]


def test_closing_instead_of_responding_first_sends_the_responses_to_earlier_requests() -> None:
    peer = Peer()
    peer.send(framed(b"a", b"b", b"c"))
    first, lost, last = peer.slots
    last.set_response([b"3"])
    lost.close_instead_of_responding()
    assert not peer.connection.closed
    first.set_response([b"1"])
    peer.loop.run()
    assert (peer.transport.writes, peer.transport.calls) == ([b"1"], ["close"])


class SerialPeer(Peer):
    """Mutes the connection for each request, and responds in the next step."""

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        assert all(earlier.done for earlier in self.slots[-1:])
        super().on_frame(frame, connection, slot)
        connection.mute()
        self.loop.turns.call_soon(slot.set_response, [bytes(frame)])
        self.loop.turns.call_soon(connection.unmute)


def test_responses_to_pipelined_requests_share_socket_writes() -> None:
    """The backlog is larger than the buffer, and has a large frame in its middle."""
    bodies = [b"%0100d" % number for number in range(3_000)]
    bodies[1_500] = bytes(SCRATCH_BYTES)
    data = framed(*bodies)
    peer = SerialPeer()
    while data:
        if peer.transport.calls[-1:] == ["pause"]:
            peer.loop.run()
            assert peer.transport.calls[-1] == "resume"
        room = len(peer.connection.get_buffer(-1))
        assert room
        peer.send(data[:room])
        data = data[room:]
    peer.loop.run()
    assert b"".join(peer.transport.writes) == b"".join(bodies)
    assert len(peer.transport.writes) < 100


def test_buffered_response_is_sent_before_an_invalid_frame_length_closes_the_connection() -> None:
    """Its write was still waiting for further responses."""
    peer = SerialPeer()
    peer.send(framed(b"valid") + b"\xff" * 4)
    assert (peer.transport.writes, peer.connection.closed) == ([b"valid"], True)


def test_pipelined_requests_wait_while_the_broker_is_paused() -> None:
    """The end of a mute does not let a paused broker work."""
    peer = Peer()
    peer.connection.mute()
    peer.send(framed(b"next"))
    peer.connection.pause_io()
    peer.connection.unmute()
    peer.loop.run()
    assert peer.got() == []
    peer.connection.resume_io()
    peer.loop.run()
    assert peer.got() == [b"next"]
