"""The TCP relay of `{via:HOST:PORT}`, which makes any server a sink.

Holding and cutting need no protocol: each piece of data that the program sends counts as a write.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.process.error_replies import ProtocolErrorInjector, detect_protocol
from minikafka.check.process.program_engines import cancel_and_wait, gather_or_cancel_on_error
from minikafka.check.process.sinks import Action, GatedSink

CHUNK_BYTES = 1 << 16
GREETINGS_MAX = 3
"""A client of PostgreSQL may ask for GSSAPI and for TLS before it sends its startup message."""


def sink_name_for_server(host: str, port: int) -> str:
    """Return the name of the sink for a server."""
    return f"the server at {host}:{port}"


class Relay(GatedSink):
    """Passes connections from 127.0.0.1 on to one server.

    Attributes:
        port: the port to which the program connects.
        command_port: the port for the user's commands, which no fault may disturb.
        names_record: returns True if data contains the id of an input record.
        is_used: True if the program has sent data through the relay.
        knows_protocol: True if the relay can answer the program's writes with an error.
        error: why the last attempt to connect to the server failed, or None.
    """

    def __init__(self, host: str, port: int) -> None:
        super().__init__(sink_name_for_server(host, port))
        self._target = host.strip("[]"), port
        self._servers: list[asyncio.Server] = []
        self._connections: dict[asyncio.Task[None], None] = {}
        self._has_seen_ids = False
        self._armed_gate: object = None
        self.knows_protocol = False
        self.port = self.command_port = 0
        self.names_record: Callable[[bytes], object] = lambda _: False
        self.is_used = False
        self.error: str | None = None

    async def start(self) -> None:
        """Listen at two free ports."""
        self._servers = [
            await asyncio.start_server(
                partial(self._on_client_connected, is_program), "127.0.0.1", 0
            )
            for is_program in (True, False)
        ]
        self.port, self.command_port = (s.sockets[0].getsockname()[1] for s in self._servers)

    async def stop(self) -> None:
        """Close the ports and all connections."""
        for server in self._servers:
            server.close()
        await cancel_and_wait(self._connections)

    def _on_client_connected(
        self, is_program: bool, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        task = asyncio.create_task(
            self._proxy_connection(reader, writer, is_program=is_program)
        )
        self._connections[task] = None
        task.add_done_callback(self._connections.pop)
        task.add_done_callback(lambda _: writer.close())

    async def _proxy_connection(
        self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter, *, is_program: bool
    ) -> None:
        gate = self._gate
        if (
            is_program
            and gate
            and gate.has_fired()
            and gate.upcoming == "down"
            and not gate.is_open
        ):
            return
        try:
            server, to_server = await asyncio.open_connection(*self._target)
        except OSError as error:
            self.error = f"{{via}} cannot connect to {self.name}: {error}"
            return
        self.error = None
        if is_program:
            connection = _ProgramConnection(self, client, to_client, to_server)
            copies = [connection.copy_requests(), connection.copy_responses(server)]
        else:
            copies = [
                _copy_stream_until_eof(client, to_server),
                _copy_stream_until_eof(server, to_client),
            ]
        # A fault or one side cuts the connection. The run itself reports errors of --results.
        with closing(to_server), suppress(OSError, CheckImpossible):
            await gather_or_cancel_on_error(copies)

    async def await_fault_action_for_request(
        self,
        data: bytes,
        protocol: ProtocolErrorInjector | None,
        has_client_disconnected: Callable[[], bool],
    ) -> Action:
        """Return what happens to data from the program, after any time for which it is held."""
        gate = self._gate
        self.is_used = True
        self.knows_protocol |= protocol is not None
        # If ids can be seen in the data, a fault begins at a record, and not at a health check.
        has_record = bool(self.names_record(data))
        if has_record:
            self.writes += 1
            self._has_seen_ids = True
            self._armed_gate = gate
        if gate is None:
            return "pass"
        is_lasting = gate.has_fired() and gate.upcoming in ("hold", "delay", "down")
        follows_record = gate.counts_round_trips and self._armed_gate is gate
        if self._has_seen_ids and not (has_record or follows_record or is_lasting):
            return "pass"
        if gate.upcoming == "error" and not gate.skip and not gate.is_open:
            if protocol is None or protocol.rewrite_request_to_fail(data) is None:
                return "pass"
            gate.recorder.add_step(
                "failed", text=f"{self.name} answered a write with {protocol.error}"
            )
        return await self.await_fault_action_for_write(has_client_disconnected)


class _ProgramConnection:
    """A connection of the program. Its copying ends with an `OSError` if a fault cuts it."""

    def __init__(
        self,
        relay: Relay,
        client: asyncio.StreamReader,
        to_client: asyncio.StreamWriter,
        to_server: asyncio.StreamWriter,
    ) -> None:
        self._relay = relay
        self._client = client
        self._to_client = to_client
        self._to_server = to_server
        self._failed_with: ProtocolErrorInjector | None = None

    async def copy_requests(self) -> None:
        protocol = None
        count = 0
        while data := await self._client.read(CHUNK_BYTES):
            count += 1
            if protocol is None and count <= GREETINGS_MAX:
                protocol = detect_protocol(data)
            action = await self._relay.await_fault_action_for_request(
                data, protocol, self._client.at_eof
            )
            if action == "error" and protocol is not None:
                self._failed_with = protocol
                if protocol.own_reply:
                    await self._reply_instead_of_server(protocol.own_reply)
                    return
                data = protocol.rewrite_request_to_fail(data) or data
            elif action != "pass":
                raise ConnectionAbortedError
            self._to_server.write(data)
            await self._to_server.drain()
        self._to_server.write_eof()

    async def _reply_instead_of_server(self, reply: bytes) -> None:
        """Answer in place of the server, which never gets the whole request."""
        self._to_server.transport.abort()
        self._to_client.write(reply)
        while await self._client.read(CHUNK_BYTES):
            pass  # closing with unread data would reset the connection, and lose the reply

    async def copy_responses(self, server: asyncio.StreamReader) -> None:
        while data := await server.read(CHUNK_BYTES):
            if not await self._relay.should_deliver_response():
                raise ConnectionAbortedError
            self._to_client.write(
                self._failed_with.make_error_response_realistic(data)
                if self._failed_with
                else data
            )
            await self._to_client.drain()
        self._to_client.write_eof()


async def _copy_stream_until_eof(
    source: asyncio.StreamReader, target: asyncio.StreamWriter
) -> None:
    while data := await source.read(CHUNK_BYTES):
        target.write(data)
        await target.drain()
    target.write_eof()
