"""The TCP relay of `{via:HOST:PORT}`, which makes any server a sink.

The relay knows no protocol. Each piece of data that the program sends counts as a write.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from functools import partial

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.process.program_engines import end_tasks, gather_all
from minikafka.check.process.sinks import GatedSink

CHUNK_BYTES = 1 << 16


def relay_name(host: str, port: int) -> str:
    """Return the name of the sink for a server."""
    return f"the server at {host}:{port}"


class Relay(GatedSink):
    """Passes connections from 127.0.0.1 on to one server.

    Attributes:
        port: for the program.
        command_port: for the user's commands, which no fault may disturb.
        names_record: returns True if data contains the id of an input record.
        is_used: True if the program has sent data through the relay.
        error: why the last attempt to connect to the server failed, or None.
    """

    def __init__(self, host: str, port: int) -> None:
        super().__init__(relay_name(host, port))
        self._target = host.strip("[]"), port
        self._servers: list[asyncio.Server] = []
        self._connections: dict[asyncio.Task[None], None] = {}
        self._has_seen_ids = False
        self._armed_rule: object = None
        self.port = self.command_port = 0
        self.names_record: Callable[[bytes], object] = lambda _: False
        self.is_used = False
        self.error: str | None = None

    async def start(self) -> None:
        """Listen at two free ports."""
        self._servers = [
            await asyncio.start_server(partial(self._accept, is_program), "127.0.0.1", 0)
            for is_program in (True, False)
        ]
        self.port, self.command_port = (s.sockets[0].getsockname()[1] for s in self._servers)

    async def stop(self) -> None:
        """Close the ports and all connections."""
        for server in self._servers:
            server.close()
        await end_tasks(self._connections)

    def _accept(
        self, is_program: bool, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        task = asyncio.create_task(self._serve(reader, writer, is_program=is_program))
        self._connections[task] = None
        task.add_done_callback(self._connections.pop)
        task.add_done_callback(lambda _: writer.close())

    async def _serve(
        self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter, *, is_program: bool
    ) -> None:
        if is_program and self.is_down:
            return
        try:
            server, to_server = await asyncio.open_connection(*self._target)
        except OSError as error:
            self.error = f"{{via}} cannot connect to {self.name}: {error}"
            return
        self.error = None
        may_send = self._may_send if is_program else None
        may_respond = (lambda _: self.may_respond()) if is_program else None
        # A fault or one side cuts the connection. The run itself reports errors of --results.
        with closing(to_server), suppress(OSError, CheckImpossible):
            await gather_all(
                [_copy(client, to_server, may_send), _copy(server, to_client, may_respond)]
            )

    async def _may_send(self, data: bytes) -> bool:
        self.is_used = True
        # If ids can be seen in the data, a fault begins at a record, and not at a health check.
        if self.names_record(data):
            self._has_seen_ids, self._armed_rule = True, self._rule
        is_armed = not self._has_seen_ids or self._armed_rule is self._rule
        return not is_armed or await self.admit() == "pass"


async def _copy(
    source: asyncio.StreamReader,
    target: asyncio.StreamWriter,
    may_pass: Callable[[bytes], Awaitable[bool]] | None,
) -> None:
    """Copy one direction of a connection until its end.

    Raises:
        OSError: the connection is broken, or a fault cuts it.
    """
    while data := await source.read(CHUNK_BYTES):
        if may_pass is not None and not await may_pass(data):
            raise ConnectionAbortedError
        target.write(data)
        await target.drain()
    target.write_eof()
