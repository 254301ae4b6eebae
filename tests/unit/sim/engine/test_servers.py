"""Servers take a port, serve, and stop."""

import asyncio
import contextlib
import errno

import pytest

from tests.unit.sim.engine.tcp_support import (
    HOST,
    Echo,
    Recorder,
    Run,
    address_of,
    connected,
    in_both_worlds,
    knock,
    listen,
    meanwhile,
    settle,
    streams,
)

pytestmark = [pytest.mark.realtime, in_both_worlds]


# --- ports --------------------------------------------------------------------------------


def test_listening_on_a_used_port_raises_eaddrinuse(run: Run) -> None:
    async def main() -> None:
        with contextlib.closing(await listen()) as server:
            with pytest.raises(OSError, match="address already in use") as taken:
                await asyncio.start_server(lambda *_: None, *address_of(server))
            assert taken.value.errno == errno.EADDRINUSE

    run(main)


@pytest.mark.wide
def test_port_of_a_closed_listener_is_free(run: Run) -> None:
    """A server can take over a port at once, also while connections to the old one live."""

    async def main() -> None:
        near, far = Recorder(), Recorder()
        async with connected(near, far):
            address = near.transport.get_extra_info("peername")
            loop = asyncio.get_running_loop()
            with contextlib.closing(await loop.create_server(Echo, *address)) as server:
                assert address_of(server) == address
                await knock(address)
            near.transport.write(b"still the old one")
            assert await far.got(17) == b"still the old one"

    run(main)


def test_port_zero_gives_each_server_a_different_port(run: Run) -> None:
    async def main() -> None:
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(contextlib.closing(await listen())) for _ in "12345"]
            ports = {address_of(server)[1] for server in servers}
        assert len(ports - {0}) == 5

    run(main)


def test_bound_server_refuses_connections_until_start_serving(run: Run) -> None:
    async def main() -> None:
        with contextlib.closing(await listen(start_serving=False)) as server:
            assert not server.is_serving()
            with pytest.raises(ConnectionRefusedError):
                await knock(address_of(server))
            await server.start_serving()
            assert server.is_serving()
            await knock(address_of(server))

    run(main)


# --- the end of a server ------------------------------------------------------------------


def test_closed_server_refuses_connections(run: Run) -> None:
    async def main() -> None:
        with contextlib.closing(await listen()) as server:
            address = address_of(server)
            await knock(address)
            server.close()
            assert not server.is_serving()
            assert server.sockets == ()
            with pytest.raises(ConnectionRefusedError):
                await knock(address)

    run(main)


def test_connections_outlive_their_server(run: Run) -> None:
    """Established connections do not notice that their server was closed."""

    async def main() -> None:
        async with streams() as (near, far):  # whose server is closed by now
            await meanwhile()
            for speaker, hearer in ((near, far), (far, near)):
                speaker.writer.write(b"alive")
                assert await hearer.reader.readexactly(5) == b"alive"

    run(main)


def test_server_context_manager_closes_the_server(run: Run) -> None:
    async def main() -> None:
        async with await listen() as server:
            address = address_of(server)
            await knock(address)
        assert not server.is_serving()
        with pytest.raises(ConnectionRefusedError):
            await knock(address)

    run(main)


def test_cancelling_serve_forever_closes_the_server(run: Run) -> None:
    async def main() -> None:
        server = await listen(start_serving=False)
        serving = asyncio.create_task(server.serve_forever())
        await settle()
        address = address_of(server)
        await knock(address)
        serving.cancel()
        with pytest.raises(asyncio.CancelledError):
            await serving
        assert not server.is_serving()
        with pytest.raises(ConnectionRefusedError):
            await knock(address)

    run(main)


def test_closing_a_server_cancels_serve_forever(run: Run) -> None:
    async def main() -> None:
        server = await listen()
        serving = asyncio.create_task(server.serve_forever())
        await settle()
        server.close()
        with pytest.raises(asyncio.CancelledError):
            await serving
        with pytest.raises(RuntimeError, match="is closed"):
            await server.serve_forever()

    run(main)


def test_wait_closed_waits_for_open_connections(run: Run) -> None:
    async def main() -> None:
        loop = asyncio.get_running_loop()
        near, far = Recorder(), Recorder()
        server = await loop.create_server(lambda: far, HOST, 0)
        await loop.create_connection(lambda: near, *address_of(server))
        await far.saw("connection_made")
        waiting = asyncio.create_task(server.wait_closed())
        await settle()
        server.close()
        await meanwhile()
        try:
            assert not waiting.done()
        finally:
            near.transport.close()
        await waiting
        assert "connection_lost" in far.calls

    run(main)
