"""The socket server: accepting connections, and closing all of them on stop."""

import asyncio
import errno
import re
import socket
import sys
from unittest.mock import Mock

import pytest

from minikafka.broker.net import descriptors
from minikafka.broker.net.connection import Connection, ResponseSlot
from minikafka.broker.net.descriptors import report_lack_of_descriptors
from minikafka.broker.net.socket_server import _ACCEPT_TURNS, Server
from minikafka.broker.net.turns import CallbackQueue
from minikafka.unpatched import sockets
from tests.support.logs import own_messages

pytestmark = pytest.mark.realtime

HOST = "127.0.0.1"


class Echo:
    """Answers a frame with itself; `numbers` are those of the connections."""

    def __init__(self) -> None:
        self.numbers: list[int] = []

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        self.numbers.append(connection.number)
        slot.set_response([len(frame).to_bytes(4), frame])


async def listening(echo: Echo, frame_bytes_max: int = 100) -> Server:
    """Return a started server."""
    server = Server(echo, frame_bytes_max, CallbackQueue(asyncio.get_running_loop()))
    await server.start(HOST, 0)
    return server


async def test_server_answers_requests_over_tcp_and_numbers_its_connections_from_1() -> None:
    """Each connection has a number of its own, from 1."""
    echo = Echo()
    server = await listening(echo)
    for _ in range(2):
        reader, writer = await asyncio.open_connection(HOST, server.port)
        writer.write(b"\0\0\0\x03abc")
        assert await reader.readexactly(7) == b"\0\0\0\x03abc"
        writer.close()
        await writer.wait_closed()
    assert echo.numbers == [1, 2]
    await server.stop()


async def test_bound_listener_accepts_connections_only_after_it_is_opened() -> None:
    turns = CallbackQueue(asyncio.get_running_loop())
    first, second = Server(Echo(), 100, turns), Server(Echo(), 100, turns)
    await first.start(HOST, 0, accept_now=False)
    await second.start(HOST, first.port, accept_now=False)
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(HOST, first.port)
    await first.start_accepting()
    await first.start_accepting()
    for _ in range(2):
        with pytest.raises(OSError, match="in use"):
            await second.start_accepting()
    _, writer = await asyncio.open_connection(HOST, first.port)
    writer.close()
    await writer.wait_closed()
    await first.stop()
    await second.stop()


class Coming(asyncio.Transport):
    """A socket that was accepted; `closed` says whether somebody has closed it."""

    closed = False

    def close(self) -> None:
        self.closed = True


async def test_stop_closes_connections_that_are_still_being_accepted() -> None:
    server = await listening(Echo())
    listener = server._server
    assert listener is not None
    accept = listener._protocol_factory  # type: ignore[attr-defined]
    before = accept()
    stopping = asyncio.create_task(server.stop())
    for _ in range(1 + _ACCEPT_TURNS):
        await asyncio.sleep(0)
    assert not listener.is_serving()
    for connection in (before, accept()):
        transport = Coming()
        connection.connection_made(transport)
        assert transport.closed
        assert not stopping.done()
        connection.connection_lost(None)
    await stopping
    assert len(server.connections) == 0


async def test_stop_closes_every_connection_and_the_port() -> None:
    """When it returns none is open, and nobody can connect."""
    server = await listening(Echo())
    reader, writer = await asyncio.open_connection(HOST, server.port)
    writer.write(b"\0\0\0\x01a")
    await reader.readexactly(5)
    assert len(server.connections) == 1
    await server.stop()
    assert len(server.connections) == 0
    assert await reader.read() == b""
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(HOST, server.port)
    await server.stop()
    writer.close()


async def test_server_stops_tracking_connections_that_their_clients_have_closed() -> None:
    """The server keeps no record of a connection that its client has closed."""
    server = await listening(Echo())
    for _ in range(3):
        reader, writer = await asyncio.open_connection(HOST, server.port)
        writer.write(b"\0\0\0\x01a")
        await reader.readexactly(5)
        writer.close()
        await writer.wait_closed()
    for _ in range(1_000):
        if not server.connections:
            break
        await asyncio.sleep(0.001)
    assert len(server.connections) == 0
    await server.stop()


async def test_oversized_frame_closes_its_connection_only() -> None:
    server = await listening(Echo(), frame_bytes_max=3)
    good_reader, good = await asyncio.open_connection(HOST, server.port)
    bad_reader, bad = await asyncio.open_connection(HOST, server.port)
    bad.write(b"\0\0\0\x04abcd")
    assert await bad_reader.read() == b""
    good.write(b"\0\0\0\x03abc")
    assert await good_reader.readexactly(7) == b"\0\0\0\x03abc"
    good.close()
    bad.close()
    await server.stop()


async def test_stop_is_safe_after_binding_to_a_taken_port_fails() -> None:
    """A server that never started has nothing to stop."""
    server = await listening(Echo())
    second = Server(Echo(), 100, CallbackQueue(asyncio.get_running_loop()))
    with pytest.raises(OSError, match="in use"):
        await second.start(HOST, server.port)
    await second.stop()
    await server.stop()


async def test_paused_server_accepts_connections_but_responds_only_after_resuming() -> None:
    server = await listening(Echo())
    reader, writer = await asyncio.open_connection(HOST, server.port)
    writer.write(b"\0\0\0\x01a")
    assert await reader.readexactly(5) == b"\0\0\0\x01a"
    server.pause_io()
    other, another = await asyncio.open_connection(HOST, server.port)
    for each in (writer, another):
        each.write(b"\0\0\0\x01b\0\0\0\x01c")
        await each.drain()
    answers = [asyncio.create_task(each.readexactly(10)) for each in (reader, other)]
    for _ in range(20):
        await asyncio.sleep(0)
    assert [each.done() for each in answers] == [False, False]
    server.resume_io()
    assert await asyncio.gather(*answers) == [b"\0\0\0\x01b\0\0\0\x01c"] * 2
    for each in (writer, another):
        each.close()
    await server.stop()


@pytest.mark.parametrize("held", [False, True])
async def test_stop_with_reset_gives_clients_a_connection_reset(held: bool) -> None:
    """This imitates a process that was killed."""
    server = await listening(Echo())
    reader, writer = await asyncio.open_connection(HOST, server.port)
    writer.write(b"\0\0\0\x01a")
    await reader.readexactly(5)
    if held:
        server.pause_io()
    await server.stop(reset=True)
    with pytest.raises(ConnectionResetError):
        await reader.read(1)
    assert len(server.connections) == 0
    writer.close()
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(HOST, server.port)


@pytest.mark.parametrize("reset", [True, False])
async def test_connection_racing_with_server_stop_is_closed(reset: bool) -> None:
    for turns in range(6):
        server = await listening(Echo())
        client = asyncio.create_task(asyncio.open_connection(HOST, server.port))
        for _ in range(turns):
            await asyncio.sleep(0)
        await server.stop(reset=reset)
        try:
            reader, writer = await client
            try:
                assert await reader.read(1) == b""
            finally:
                writer.close()
        except ConnectionError:
            continue


@pytest.mark.parametrize(
    ("sent", "reason"),
    [
        (b"GET /metrics HTTP/1.1\r\n\r\n", "it sent an HTTP request"),
        (b"\x16\x03\x01\x02\x00\x01\x00", "it began TLS"),
        (b"\x00\x00\x00\x65", r"it sent a request of 101 bytes; the limit is .*=100"),
    ],
)
async def test_repeated_client_protocol_error_is_logged_once(
    sent: bytes, reason: str, caplog: pytest.LogCaptureFixture
) -> None:
    """A monitor that asks every second must not fill the log."""
    server = await listening(Echo())
    for _ in range(3):
        reader, writer = await asyncio.open_connection(HOST, server.port)
        writer.write(sent)
        assert await reader.read() == b""
        writer.close()
    await server.stop()
    (line,) = own_messages(caplog)
    assert re.search(f"closed the connection of {HOST}: {reason}", line)


@pytest.mark.long
async def test_stop_does_not_wait_for_a_client_that_does_not_read() -> None:
    """Its responses are dropped."""
    slots: list[ResponseSlot] = []

    class Large:
        def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
            slots.append(slot)
            slot.set_response([bytes(50_000_000)])

    server = Server(Large(), 100, CallbackQueue(asyncio.get_running_loop()))
    await server.start(HOST, 0)
    reader, writer = await asyncio.open_connection(HOST, server.port, limit=1000)
    writer.write(b"\0\0\0\x01a")
    await reader.readexactly(1)
    await server.stop()
    assert slots[0].connection.closed
    writer.transport.abort()


async def test_file_descriptor_exhaustion_is_logged_once(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    """asyncio tries again every second; other errors keep their traceback."""
    loop = asyncio.get_running_loop()
    monkeypatch.setattr(descriptors, "raise_descriptor_limit", Mock())  # at the hard limit
    report_lack_of_descriptors(loop)
    for _ in range(3):
        error = OSError(errno.EMFILE, "Too many open files")
        loop.call_exception_handler({"message": "accept failed", "exception": error})
    loop.call_exception_handler({"message": "something else"})
    assert [line.split(",")[0] for line in caplog.messages] == ["no file descriptors are left", "something else"]


async def test_server_stop_closes_connections_even_if_remove_reader_and_setsockopt_raise(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The loop of Windows has no readers, and macOS refuses SO_LINGER after a reset."""
    server = await listening(Echo())
    reader, writer = await asyncio.open_connection(HOST, server.port)
    writer.write(b"\0\0\0\x01a")
    await reader.readexactly(5)
    with monkeypatch.context() as patch:
        loop = asyncio.get_running_loop()
        patch.setattr(loop, "remove_reader", Mock(side_effect=NotImplementedError))
        patch.setattr(sockets.socket.socket, "setsockopt", Mock(side_effect=OSError(errno.EINVAL, "")))
        await server.stop(reset=True)
    assert len(server.connections) == 0
    writer.close()


@pytest.mark.long
async def test_stop_does_not_hang_on_a_half_initialized_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    """The loop reports no end of a connection for which it has made no transport."""
    transports = []
    monkeypatch.setattr(Connection, "connection_made", lambda _, made: transports.append(made))
    server = await listening(Echo())
    with socket.create_connection((HOST, server.port)):
        while not transports:  # noqa: ASYNC110 - no event reports it
            await asyncio.sleep(0)
        await server.stop()
    assert len(server.connections) == 0
    transports[0].abort()


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can shut a listener down")
async def test_stopped_server_refuses_connections_even_if_a_duplicate_of_its_socket_is_still_open() -> None:
    """A child has the socket for a moment after the fork; here a copy stands for it."""
    server = await listening(Echo())
    assert server._server is not None
    with server._server.sockets[0].dup():
        await server.stop()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(HOST, server.port)


async def test_accept_retry_on_a_closed_listener_logs_no_error(caplog: pytest.LogCaptureFixture) -> None:
    """After a lack of descriptors, asyncio listens again, although the broker may have crashed."""
    loop = asyncio.get_running_loop()
    if not isinstance(loop, asyncio.SelectorEventLoop):
        pytest.skip("only this loop retries")
    report_lack_of_descriptors(loop)
    with socket.socket() as closed:
        pass
    loop.call_soon(loop._start_serving, asyncio.Protocol, closed)
    await asyncio.sleep(0)
    assert caplog.records == []
