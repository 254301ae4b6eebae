"""The TCP relay of `{via:HOST:PORT}`, which makes any server a sink.

Holding and cutting need no protocol: in an unknown one, each piece of data counts as a write.
"""

import asyncio
from collections import Counter
from collections.abc import Callable
from contextlib import closing, suppress
from enum import IntEnum
from functools import partial

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.observation.application_run import RARE_READ, RecordStatement
from minikafka.check.process.program_engines import cancel_and_wait, gather_or_cancel_on_error
from minikafka.check.process.protocols.detection import detect_protocol
from minikafka.check.process.protocols.messages import COMMIT, Message, Protocol, Statement
from minikafka.check.process.sinks import Action, GatedSink
from minikafka.core.base.addresses import format_host_port

CHUNK_BYTES = 1 << 16
MESSAGE_BYTES_MAX = 64 << 20
"""After a longer message, the relay treats the connection's protocol as unknown."""


class _Relevance(IntEnum):
    """How likely a statement is to store the result of a record."""

    CONTROL = 0
    READ = 1
    READ_OF_RECORD = 2
    WRITE = 3
    WRITE_OF_RECORD = 4


def sink_name_for_server(host: str, port: int) -> str:
    """Return the name of the sink for a server."""
    return f"the server at {format_host_port(host, port)}"


class Relay(GatedSink):
    """Passes connections from 127.0.0.1 on to one server.

    Attributes:
        port: the port to which the program connects.
        command_port: the port for the user's commands, which no fault may disturb.
        names_record: returns True if data contains the id of an input record.
        has_input: returns False during the program's setup, whose statements belong to no record.
        relevance: the relevance of the most relevant statement so far. Only such statements count as writes.
        is_used: True if the program has sent a statement other than those of its setup.
        knows_protocol: True if the relay can answer the program's writes with an error.
        error: why the last attempt to connect to the server failed, or None.
    """

    def __init__(self, host: str, port: int) -> None:
        super().__init__(sink_name_for_server(host, port))
        self._target = host, port
        self._servers: list[asyncio.Server] = []
        self._connections: dict[asyncio.Task[None], None] = {}
        self._counts: Counter[tuple[str, _Relevance]] = Counter()
        self.relevance: int = _Relevance.READ
        self.has_input: Callable[[], object] = lambda: True
        self._armed_gate: object = None
        self.knows_protocol = False
        self.port = self.command_port = 0
        self.names_record: Callable[[bytes], object] = lambda _: False
        self.is_used = False
        self.error: str | None = None

    async def start(self) -> None:
        """Listen at two free ports."""
        self._servers = [
            await asyncio.start_server(partial(self._on_client_connected, is_program), "127.0.0.1", 0)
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
        task = asyncio.create_task(self._proxy_connection(reader, writer, is_program=is_program))
        self._connections[task] = None
        task.add_done_callback(self._connections.pop)
        task.add_done_callback(lambda _: writer.close())

    async def _proxy_connection(
        self, client: asyncio.StreamReader, to_client: asyncio.StreamWriter, *, is_program: bool
    ) -> None:
        gate = self._gate
        if is_program and gate and gate.has_fired() and gate.upcoming == "down" and not gate.is_open:
            gate.recorder.disturbed_writes += 1  # a program that exits because of this is not in a crash loop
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
            copies = [_copy_stream_until_eof(client, to_server), _copy_stream_until_eof(server, to_client)]
        # A fault or one side cuts the connection. The run itself reports errors of --results.
        with closing(to_server), suppress(OSError, CheckImpossible):
            await gather_or_cancel_on_error(copies)

    def statements_per_record(self, records: int) -> list[RecordStatement]:
        """Return the statements that the program has sent while it had input, writes first."""
        statements: list[RecordStatement] = []
        for (kind, relevance), count in self._counts.items():
            if relevance == _Relevance.READ and 2 * count < records:
                # It is probably a health check, or a driver that looks up types.
                statements.append(RecordStatement(kind, RARE_READ, is_write=False))
                continue
            is_write = relevance >= _Relevance.WRITE
            earlier = sum(statement.kind == kind and statement.number != RARE_READ for statement in statements)
            numbers = range(earlier, earlier + max(1, round(count / records)))
            statements += [RecordStatement(kind, number, is_write) for number in numbers]
        return sorted(statements, key=lambda statement: (not statement.is_write, statement.number))

    def _count_statement(self, statement: Statement) -> bool:
        """Return True if a statement is of the sort that stores the program's results."""
        if statement.kind.startswith(COMMIT):  # only an episode of its own aims at it
            if self.has_input():
                self._counts[statement.kind, _Relevance.WRITE] += 1
            return False
        relevance = _Relevance.CONTROL
        if statement.is_write:
            has_record = self.names_record(statement.text)
            relevance = _Relevance.WRITE_OF_RECORD if has_record else _Relevance.WRITE
        elif statement.fail:
            has_record = self.names_record(statement.text)
            relevance = _Relevance.READ_OF_RECORD if has_record else _Relevance.READ
        if self.has_input() and relevance != _Relevance.CONTROL:
            self.is_used = True
            if statement.fail:
                self._counts[statement.kind, relevance] += 1
            if relevance > self.relevance:
                self.relevance = int(relevance)
                self.writes = 0
            self.writes += relevance == self.relevance
        return relevance >= self.relevance

    async def await_fault_action_for_statement(
        self, statement: Statement, has_client_disconnected: Callable[[], bool]
    ) -> Action:
        """Return what happens to a statement of the program, after any time for which it is held."""
        gate = self._gate
        self.knows_protocol |= statement.fail is not None
        is_target = self._count_statement(statement)
        if gate is None:
            return "pass"
        if gate.statement_kind:
            is_target = statement.kind == gate.statement_kind
        if is_target:
            self._armed_gate = gate
        is_lasting = gate.has_fired() and gate.upcoming in ("hold", "delay", "down")
        follows_target = gate.counts_round_trips and self._armed_gate is gate
        if not (is_target or follows_target or is_lasting):
            return "pass"
        if gate.upcoming == "error" and not gate.skip and not gate.is_open:
            if statement.fail is None:
                return "pass"
            gate.recorder.add_step("failed", text=f"{self.name} answered {statement.kind} with {statement.error}")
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
        self._protocol = Protocol()

    async def copy_requests(self) -> None:
        buffer = bytearray()
        data = await self._client.read(CHUNK_BYTES)
        self._protocol = detect_protocol(data)
        while data:
            buffer += data
            while buffer and (message := self._take_message(buffer)):
                failing = await self._await_fault(message)
                data = failing.fail() if failing and failing.fail else message.data
                if failing and failing.is_answered_by_relay:
                    await self._reply_instead_of_server(data)
                    return
                self._to_server.write(data)
                await self._to_server.drain()
            data = await self._client.read(CHUNK_BYTES)
        self._to_server.write_eof()

    def _take_message(self, buffer: bytearray) -> Message | None:
        if len(buffer) <= MESSAGE_BYTES_MAX:
            with suppress(ValueError):
                return self._protocol.take_message(buffer)
        self._protocol = Protocol()
        return self._protocol.take_message(buffer)

    async def _await_fault(self, message: Message) -> Statement | None:
        """Wait while a message is held; return the statement that is to fail, if it has one."""
        for statement in message.statements:
            action = await self._relay.await_fault_action_for_statement(statement, self._client.at_eof)
            if action == "error" and statement.fail is not None:
                return statement
            if action != "pass":
                raise ConnectionAbortedError
        return None

    async def _reply_instead_of_server(self, reply: bytes) -> None:
        """Answer in place of the server, which never gets the whole request."""
        self._to_server.transport.abort()
        self._to_client.write(reply)
        while await self._client.read(CHUNK_BYTES):
            pass  # closing with unread data would reset the connection, and lose the reply

    async def copy_responses(self, server: asyncio.StreamReader) -> None:
        buffer = bytearray()
        while data := await server.read(CHUNK_BYTES):
            if not await self._relay.should_deliver_response():
                raise ConnectionAbortedError
            buffer += data
            self._to_client.write(self._protocol.take_responses(buffer))
            await self._to_client.drain()
        self._to_client.write_eof()


async def _copy_stream_until_eof(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    while data := await source.read(CHUNK_BYTES):
        target.write(data)
        await target.drain()
    target.write_eof()
