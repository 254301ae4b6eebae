"""The relay passes bytes on, and disturbs only the writes of the program."""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, contextmanager, suppress
from itertools import repeat

import pytest

from minikafka.check.observation.application_run import RARE_READ
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.relay import Relay
from minikafka.check.process.sinks import WriteFaultGate

pytestmark = pytest.mark.realtime


class Store:
    """A server that stores each line and confirms it, and a relay in front of it."""

    def __init__(self, stack: AsyncExitStack) -> None:
        self._stack = stack
        self.rows: list[bytes] = []
        self.relay: Relay

    @contextmanager
    def gated(self, actions, read_results=None):
        """Apply actions to the program's writes."""
        gate = WriteFaultGate(actions, StepRecorder(float, ()), read_results)
        with self.relay.intercept_writes(gate):
            yield gate

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one connection."""
        self._stack.callback(writer.close)
        async for line in reader:
            self.rows.append(line.strip())
            writer.write(b"OK")
        writer.close()

    async def write(self, row: bytes, port: int | None = None) -> bytes:
        """Write a row on a connection of its own, which is half closed at once; return the response."""
        reader, writer = await asyncio.open_connection("127.0.0.1", port or self.relay.port)
        self._stack.callback(writer.close)
        with suppress(OSError):
            writer.write(row + b"\n")
            writer.write_eof()
            return await reader.read()
        return b""


@pytest.fixture
async def store() -> AsyncIterator[Store]:
    """A running store."""
    async with AsyncExitStack() as stack:
        store = Store(stack)
        server = await asyncio.start_server(store.serve, "127.0.0.1", 0)
        stack.callback(server.close)
        store.relay = Relay(*server.sockets[0].getsockname())
        stack.push_async_callback(store.relay.stop)
        await store.relay.start()
        yield store


async def until(condition: Callable[[], bool]) -> None:
    """Wait for a condition that has no event."""
    while not condition():  # noqa: ASYNC110
        await asyncio.sleep(0)


@pytest.mark.parametrize(("discards", "rows"), [(False, [b"fast", b"slow"]), (True, [b"fast"])])
async def test_relay_delays_one_write_while_forwarding_later_ones(
    store: Store, discards: bool, rows: list[bytes]
) -> None:
    """The write of a program that has ended never arrives."""
    with store.gated(["hold"]) as gate:
        slow = asyncio.create_task(store.write(b"slow"))
        await until(gate.has_fired)
        assert await store.write(b"fast") == b"OK"
        if discards:
            gate.recorder.add_process_exit("killed")
    assert (await slow, store.rows) == (b"" if discards else b"OK", rows)


async def test_injected_database_outage_blocks_the_programs_proxy_port_but_not_the_command_port(store: Store) -> None:
    """The commands of the user have a port of their own."""
    with store.gated(repeat("down")) as gate:
        gate.skip = 1
        assert await store.write(b"command", store.relay.command_port) == b"OK"
        assert not store.relay.is_used
        assert (await store.write(b"first"), gate.has_fired()) == (b"OK", False)
        assert [await store.write(b"refused") for _ in range(2)] == [b"", b""]
        assert gate.has_fired()
    assert await store.write(b"later") == b"OK"
    assert store.rows == [b"command", b"first", b"later"]


async def test_each_attempt_during_an_outage_excuses_an_exit_of_the_program(store: Store) -> None:
    with store.gated(repeat("down")) as gate:
        for _ in range(3):
            await store.write(b"refused")
    assert gate.recorder.disturbed_writes == 3


async def test_relay_drops_the_response_after_the_server_has_stored_the_write(store: Store) -> None:
    """The results decide which round trip of a transaction that is."""

    async def is_stored() -> bool:
        return b"commit" in store.rows

    with store.gated(["lose-response"], is_stored):
        responses = [await store.write(row) for row in (b"begin", b"commit", b"next")]
    assert responses == [b"OK", b"", b"OK"]
    assert store.rows == [b"begin", b"commit", b"next"]


async def test_connection_cut_spares_a_health_check_and_hits_the_next_write_of_a_record(store: Store) -> None:
    """A health check does not use it up, if the ids of records can be seen in the data."""
    store.relay.names_record = lambda data: b"order" in data
    await store.write(b"order-1")
    with store.gated(["cut"]):
        assert [await store.write(row) for row in (b"ping", b"order-2")] == [b"OK", b""]


async def test_server_that_cannot_be_reached_is_reported(store: Store) -> None:
    """The program only sees a closed connection."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        relay = Relay(*unused.getsockname())
        await relay.start()
        assert await store.write(b"row", relay.port) == b""
        await relay.stop()
    assert f"cannot connect to {relay.name}" in str(relay.error)


async def test_relay_answers_an_http_request_with_an_injected_503_without_forwarding_it(store):
    with store.gated(["error"]):
        assert await store.write(b"another protocol") == b"OK"
        assert not store.relay.knows_protocol
        assert (await store.write(b"POST / HTTP/1.1\r\n\r")).startswith(b"HTTP/1.1 503 ")
    assert store.rows == [b"another protocol"]


async def test_error_spares_the_read_after_a_write_unless_the_episode_aims_at_it(store):
    store.relay.names_record = lambda data: b"order" in data
    write, read = (b"%s /order-1 HTTP/1.1\r\n\r" % method for method in (b"PUT", b"GET"))
    await store.write(write)
    with store.gated(["error"]):
        assert [b"503" in await store.write(each) for each in (read, write)] == [False, True]
    with store.gated(["error"]) as gate:
        gate.statement_kind = "GET"
        assert [b"503" in await store.write(each) for each in (write, read)] == [False, True]
    assert store.relay.statements_per_record(3) == [("PUT", 0, True), ("GET", 0, False)]


async def test_commit_after_a_function_is_counted_apart_from_that_of_a_health_check(store):
    def transaction(statement: bytes) -> bytes:
        query = b"BEGIN; %s; COMMIT \0" % statement
        return b"\0\0\0\x09\0\3\0\0\0Q" + (len(query) + 4).to_bytes(4) + query

    store.relay.names_record = lambda data: b"order" in data
    check, payment = transaction(b"SELECT 1"), transaction(b"SELECT pay('order-1')")
    with store.gated(["error"]) as gate:
        gate.statement_kind = "COMMIT after SELECT pay"
        assert [b"C57P01" in await store.write(each) for each in (check, payment)] == [False, True]
    assert store.relay.statements_per_record(50) == [
        ("COMMIT after SELECT", 0, True),
        ("COMMIT after SELECT pay", 0, True),
        ("SELECT", RARE_READ, False),
        ("SELECT pay", 0, False),
    ]


async def test_commit_fails_without_reaching_the_server_but_only_if_the_episode_aims_at_it(store):
    transaction = b"\0\0\0\x09\0\3\0\0\0" + b"Q\0\0\0\x1bDELETE FROM a; COMMIT \0"
    with store.gated(["error"]) as gate:
        gate.statement_kind = "COMMIT"
        assert b"C57P01" in await store.write(transaction)
    assert b"COMMIT" not in b"".join(store.rows)
    with store.gated(["error"]) as gate:
        gate.skip = 1
        await store.write(transaction)
        assert not gate.has_fired()
    assert store.relay.statements_per_record(2) == [("DELETE a", 0, True), ("COMMIT", 0, True)]
