"""Carries the traffic of the nodes of Apache Kafka, so that a history can cut or slow it."""

import asyncio
import re
import struct
from collections import defaultdict
from contextlib import suppress

HOST = "127.0.0.1"
_REQUEST_HEADER = struct.Struct(">ihhih")
"""The size, API key, version and correlation id, and the length of the client id."""


class Link:
    """One direction between two hosts. A cut link keeps its data, as TCP does."""

    def __init__(self) -> None:
        self.is_open = asyncio.Event()
        self.repair()

    def repair(self) -> None:
        """Remove the cut and the delay."""
        self.latency_s = 0.0
        self.is_open.set()


class Relay:
    """The ports that the nodes advertise to each other, and to clients.

    Attributes:
        links: by sender and receiver, each of which is the id of a node or a client id.
        first_heard: the time of each node's first connection since its entry was removed.
    """

    def __init__(self) -> None:
        self.links: dict[tuple[int | str, int | str], Link] = defaultdict(Link)
        self.first_heard: dict[int, float] = {}
        self._servers: list[asyncio.Server] = []

    async def listen(self, node: int, port: int, *, for_clients: bool = False) -> int:
        """Open a port that leads to a port of a node, and return it."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError, EOFError, asyncio.CancelledError):
                await self._connect(reader, writer, node, port, for_clients)
            writer.close()

        server = await asyncio.start_server(serve, HOST, 0)
        self._servers.append(server)
        return server.sockets[0].getsockname()[1]

    def close(self) -> None:
        """Close the ports."""
        for server in self._servers:
            server.close()

    async def _connect(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, node: int, port: int, is_client: bool
    ) -> None:
        header = await reader.readexactly(_REQUEST_HEADER.size)
        client_id = await reader.readexactly(_REQUEST_HEADER.unpack(header)[-1])
        if is_client:
            source = client_id.decode()
        else:
            # All nodes connect from one address, but each names itself, as in "broker-2-fetcher-0".
            source = int(re.search(rb"\d+", client_id)[0])
            self.first_heard.setdefault(source, asyncio.get_running_loop().time())
        there = self.links[source, node]
        back = self.links[node, source]
        # TCP's handshake needs both directions.
        await there.is_open.wait()
        await back.is_open.wait()
        node_reader, node_writer = await asyncio.open_connection(HOST, port)
        # A separate controller opens no connection of its own.
        self.first_heard.setdefault(node, asyncio.get_running_loop().time())
        node_writer.write(header + client_id)
        await asyncio.gather(_copy(reader, node_writer, there), _copy(node_reader, writer, back))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, link: Link) -> None:
    now = asyncio.get_running_loop().time
    in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

    async def receive() -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                in_flight.put_nowait((now() + link.latency_s, data))
        in_flight.put_nowait((now() + link.latency_s, b""))

    async def deliver() -> None:
        while True:
            due, data = await in_flight.get()
            if due > now():
                await asyncio.sleep(due - now())
            await link.is_open.wait()
            if not data or writer.is_closing():
                writer.close()
                return
            writer.write(data)

    await asyncio.gather(receive(), deliver())
