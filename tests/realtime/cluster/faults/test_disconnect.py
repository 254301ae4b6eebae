"""`network.disconnect` exists in Python, the simulator, HTTP, the command line and stories."""

import asyncio
import struct
from contextlib import suppress

import pytest

from minikafka import AsyncCluster, sim
from minikafka.cli import main
from minikafka.http.server import HttpServer
from minikafka.sim.stories.story import describe_step


async def connected(cluster, client, broker=1):
    """Return a connection on which the client has sent ApiVersions and got the response."""
    host, port = cluster.bootstrap_servers.split(",")[broker - 1].rsplit(":", 1)
    streams = await asyncio.open_connection(host, int(port))
    assert await outcome(streams, client) == "works"
    return streams


async def outcome(streams, client=None):
    """Send a request if a client is named; return how the next read ends."""
    reader, writer = streams
    if client is not None:
        request = struct.pack(">hhih", 18, 0, 1, len(client)) + client.encode()
        writer.write(struct.pack(">i", len(request)) + request)
    try:
        await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
    except asyncio.IncompleteReadError:
        return "close"
    except ConnectionResetError:
        return "reset"
    return "works"


async def only_the_named_connection_ends(cluster, how, disconnect):
    """The connection to the other broker stays, and a new one works."""
    named, other = await connected(cluster, "shop"), await connected(cluster, "shop", 2)
    await disconnect()
    assert (await outcome(named), await outcome(other, "shop")) == (how, "works")
    for _, writer in (named, other, await connected(cluster, "shop")):
        writer.close()
        with suppress(ConnectionResetError):
            await writer.wait_closed()


@pytest.mark.parametrize("how", ["close", "reset"])
async def test_disconnect_closes_only_the_named_clients_connection(how):
    async with AsyncCluster(2) as cluster:
        audit = await connected(cluster, "audit")

        async def disconnect():
            cluster.network.disconnect("shop", 1, how)

        await only_the_named_connection_ends(cluster, how, disconnect)
        assert await outcome(audit, "audit") == "works"
        audit[1].close()


async def test_disconnect_command_works_over_http(capsys):
    async with AsyncCluster(2) as cluster, HttpServer(cluster, port=0) as server:

        async def command(*words):
            return await asyncio.to_thread(main, ["disconnect", *words, "--http", server.url])

        async def disconnect():
            assert await command("shop", "--broker", "1", "--how", "RESET") == 0

        await only_the_named_connection_ends(cluster, "reset", disconnect)
        assert await command("shopp") == 1
        assert "no client with the id 'shopp'" in capsys.readouterr().err


async def is_silent(streams):
    """Return True if a request gets neither a response nor an error. Load cannot make it False."""
    try:
        await asyncio.wait_for(outcome(streams, "shop"), 0.3)
    except TimeoutError:
        return True
    finally:
        streams[1].close()
    return False


async def passes(cluster, seconds):
    """Wait on the time of the brokers, which stops while the machine is busy."""
    with pytest.raises(TimeoutError):
        await cluster.wait_until(lambda: False, seconds)


async def silent_connections(cluster):
    """A silenced connection and an idle one carry nothing, also after `heal`."""
    silenced, idle = await connected(cluster, "shop"), await connected(cluster, "shop", 2)
    cluster.network.disconnect("shop", 1, "silent")
    assert await is_silent(silenced)
    cluster.network.drop_idle(3600)
    assert await outcome(idle, "shop") == "works"
    cluster.network.drop_idle(0.05)
    await passes(cluster, 0.1)
    assert await is_silent(idle)
    cluster.network.heal()
    new = await connected(cluster, "shop")
    await passes(cluster, 0.1)
    assert await outcome(new, "shop") == "works"
    new[1].close()


async def closed_when_idle(cluster):
    """The broker closes the connection, and `requests` has the reason."""
    streams = await connected(cluster, "shop")
    assert await outcome(streams) == "close"
    assert cluster.requests[-1].closed == "it was idle for connections.max.idle.ms=1000"
    streams[1].close()


@pytest.mark.long
@pytest.mark.parametrize(
    ("body", "config"), [(silent_connections, {}), (closed_when_idle, {"connections.max.idle.ms": 1000})]
)
def test_idle_connections_are_dropped_or_closed_on_sockets_and_in_simulation(body, config):

    async def on_sockets():
        async with AsyncCluster(2, config) as cluster:
            await body(cluster)

    async def scenario(s):
        await s.host("shop").spawn(body(s.cluster))

    asyncio.run(on_sockets())
    assert sim.run(scenario, seed=1, brokers=2, config=config).error is None


def test_requests_reset_the_idle_timeout_and_clock_advances_do_not_trigger_it():

    async def scenario(s):
        streams = await connected(s.cluster, "shop")
        for _ in range(5):
            await s.sleep(0.8)
            assert await outcome(streams, "shop") == "works"
        last = s.now
        await s.cluster.clock.advance(minutes=20)
        assert await outcome(streams) == "close"
        streams[1].close()
        return s.now - last

    result = sim.run(scenario, seed=1, brokers=1, config={"connections.max.idle.ms": 1000})
    assert result.value == pytest.approx(1, abs=0.01)


@pytest.mark.parametrize(("how", "word"), [("close", "closed"), ("reset", "reset")])
def test_disconnect_works_in_a_simulation_and_appears_in_the_event_history(how, word):
    """The name of the client's host stands for the client."""

    async def scenario(s):
        async def disconnect():
            s.cluster.network.disconnect("shop", 1, how)

        await s.host("shop").spawn(only_the_named_connection_ends(s.cluster, how, disconnect))

    result = sim.run(scenario, seed=1, brokers=2)
    assert result.error is None
    words = [describe_step(step) for step in result.recorder.steps]
    assert f"the connections of shop to broker 1 were {word}" in words
