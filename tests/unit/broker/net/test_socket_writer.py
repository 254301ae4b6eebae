"""Large responses arrive whole and in order, and are not copied into asyncio's buffer."""

import asyncio

import pytest

from minikafka.broker.net.connection import Connection, ResponseSlot
from minikafka.broker.net.socket_server import Server
from minikafka.broker.net.turns import CallbackQueue

pytestmark = pytest.mark.realtime

HOST = "127.0.0.1"
BATCH = bytes(range(256)) * 4_096
BATCHES = 24


class Batches:
    """Answers the first request with many large buffers, and later ones with one byte."""

    def __init__(self) -> None:
        self.connections: list[Connection] = []

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        if self.connections:
            slot.set_response([b"!"])
            return
        self.connections.append(connection)
        slot.set_response([b"head", *[memoryview(BATCH)] * BATCHES, b"", b"tail"])


async def test_large_response_to_a_slow_client_is_not_copied_into_the_write_buffer() -> None:
    batches = Batches()
    server = Server(batches, 100, CallbackQueue(asyncio.get_running_loop()))
    await server.start(HOST, 0)
    reader, writer = await asyncio.open_connection(HOST, server.port, limit=1024)
    writer.write(b"\0\0\0\x01a" * 2)
    want = b"head" + BATCH * BATCHES + b"tail" + b"!"
    got, queued = bytearray(), 0
    while len(got) < len(want):
        got += await reader.read(300_000)
        for connection in batches.connections:
            assert connection._transport is not None
            queued = max(queued, connection._transport.get_write_buffer_size())
    assert got == want
    assert 0 < queued <= 256 * 1024
    writer.close()
    await server.stop()


@pytest.mark.long
async def test_closing_a_connection_finishes_the_current_response() -> None:
    """A broker that stops does not cut a response that the client is reading."""
    batches = Batches()
    server = Server(batches, 100, CallbackQueue(asyncio.get_running_loop()))
    await server.start(HOST, 0)
    reader, writer = await asyncio.open_connection(HOST, server.port, limit=1024)
    writer.write(b"\0\0\0\x01a")
    first = await reader.readexactly(4)
    batches.connections[0].close()
    rest = await reader.read()
    assert first + rest == b"head" + BATCH * BATCHES + b"tail"
    writer.close()
    await server.stop()
