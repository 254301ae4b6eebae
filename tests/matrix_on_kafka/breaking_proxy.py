"""Stands between the clients and one broker, and breaks their connections after a write."""

import asyncio
from contextlib import suppress

from tests.histories.relay import HOST

_PRODUCE = b"\x00\x00"
_APPEND_S = 0.05
"""The time that the broker gets to store the request."""


class BreakingProxy:
    """Forwards all data unchanged, except after `break_after_next_write`."""

    def __init__(self) -> None:
        self.broker_port = 0
        self._breaks = 0

    def break_after_next_write(self) -> None:
        """Let each connection deliver one more Produce request, but not its response."""
        self._breaks += 1

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one client."""
        with suppress(OSError, EOFError, asyncio.CancelledError):
            await self._forward(reader, writer)
        writer.close()

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        breaks = self._breaks
        from_broker, to_broker = await asyncio.open_connection(HOST, self.broker_port)
        responses = asyncio.create_task(_copy(from_broker, writer))
        try:
            while True:
                size = await reader.readexactly(4)
                request = await reader.readexactly(int.from_bytes(size))
                to_broker.write(size + request)
                if request.startswith(_PRODUCE) and breaks != self._breaks:
                    responses.cancel()
                    await asyncio.sleep(_APPEND_S)
                    return
        finally:
            responses.cancel()
            to_broker.close()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
    writer.close()
