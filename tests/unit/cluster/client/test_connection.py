"""A connection to something that is not a broker, or gone, says so in one line."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.base.errors import ConnectionLost

pytestmark = pytest.mark.realtime


@asynccontextmanager
async def server(answer: bytes | None) -> AsyncIterator[int]:
    """A listener that sends `answer` to whatever arrives and hangs up; None is silence."""
    done = asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(1)
        if answer is None:
            await done.wait()
        else:
            writer.write(answer)
        writer.close()
        await writer.wait_closed()

    listener = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        yield listener.sockets[0].getsockname()[1]
    finally:
        done.set()
        listener.close()
        await listener.wait_closed()


@pytest.mark.parametrize(
    ("answer", "said"),
    [
        (b"", "closed the connection"),
        (b"\x00\x00\x00\x08half", "closed the connection"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "does not speak Kafka"),
        (b"\x00\x00\x00\x04\x00\x00\x00\x63", "does not speak Kafka"),
        (b"\x00\x00\x00\x01\x00", "does not speak Kafka"),
    ],
)
async def test_non_kafka_response_raises_connection_lost(answer: bytes, said: str) -> None:
    async with server(answer) as port:
        with pytest.raises(ConnectionLost, match=said):
            await ClientConnection.open("127.0.0.1", port, "test", timeout_s=5.0)


async def test_silent_broker_times_out() -> None:
    async with server(None) as port:
        with pytest.raises(ConnectionLost, match="did not answer in time"):
            await ClientConnection.open("127.0.0.1", port, "test", timeout_s=2.0)  # also the limit for connecting


async def test_connection_refused_error_names_the_address() -> None:
    async with server(b"") as port:
        pass
    with pytest.raises(ConnectionLost, match=f"127.0.0.1:{port}: Connection refused"):
        await ClientConnection.open("127.0.0.1", port, "test", timeout_s=5.0)
