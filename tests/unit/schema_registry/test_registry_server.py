"""The registry over HTTP: guards, content types, and the thread of its handlers."""

import asyncio
import gc
import itertools
import json
from base64 import b64encode

import aiohttp
import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.http.guard import Limits
from minikafka.schema_registry.registry_server import SHUTDOWN_SECONDS, PausingThread, SchemaRegistryServer
from minikafka.schema_registry.schema_limits import count_toward_work_limit, enforce_work_limit
from tests.support.both_worlds import simulated

pytestmark = pytest.mark.realtime


async def ask(url, headers, body=None):
    """Return the status, the content type and the value of a response."""
    method = "GET" if body is None else "POST"
    async with aiohttp.ClientSession() as session, session.request(method, url, headers=headers, json=body) as response:
        return response.status, response.content_type, json.loads(await response.read())


def basic(text):
    """Return the header for a user and a password."""
    return {"Authorization": f"Basic {b64encode(text.encode()).decode()}"}


async def test_cross_site_requests_and_unknown_hosts_are_forbidden():
    async with AsyncCluster(1) as cluster, SchemaRegistryServer(cluster, hosts=("registry",)) as server:
        url = f"{server.url}/subjects/a/versions"
        for headers, status in (
            ({"Host": "shop.example"}, 403),
            ({"Origin": "http://shop.example"}, 403),
            ({"Sec-Fetch-Site": "cross-site"}, 403),
        ):
            assert (await ask(url, headers, {"schema": '"int"'}))[0] == status
        assert (await ask(f"{server.url}/subjects", {"Host": "registry:8081"}))[::2] == (200, [])


async def test_token_and_passwords_are_required_once_they_are_set():
    """A client that has only basic authentication sends the token as its password."""
    async with AsyncCluster(1, schema_registry=True) as cluster:
        url = cluster.schema_registry_url
        await cluster.set_schema_registry_users({"app": "se:cret"})
        tried = ({}, basic("app:wrong"), basic("other:se:cret"), {"Authorization": "Basic é"})
        assert [(await ask(url, each))[0] for each in tried] == [401] * 4
        assert (await ask(url, basic("app:se:cret")))[0] == 200
        with pytest.raises(ValueError, match="users must be"):
            await cluster.set_schema_registry_users({})
        await cluster.set_schema_registry_users(None)
        assert (await ask(url, {}))[0] == 200
        async with SchemaRegistryServer(cluster, token="t") as server:
            tried = ({}, {"Authorization": "Bearer x"}, {"Authorization": "Bearer t"}, basic("a:t"))
            assert [(await ask(server.url, each))[0] for each in tried] == [401, 401, 200, 200]


async def test_response_has_an_accepted_content_type():
    """Without an acceptable type the status is 406."""
    own = "application/vnd.schemaregistry.v1+json"
    async with AsyncCluster(1, schema_registry=True) as cluster:
        for accept, expected in (
            ("*/*", (200, own)),
            ("application/json", (200, "application/json")),
            (f"application/json; q=0.5, {own}", (200, own)),
            ("text/xml", (406, own)),
        ):
            assert (await ask(cluster.schema_registry_url, {"Accept": accept}))[:2] == expected


async def test_registry_reads_a_trimmed_schemas_topic_from_its_log_start_offset():
    """Records of other programs are skipped."""
    async with AsyncCluster(1, schema_registry=True) as cluster:
        await cluster.create_topic("_schemas")
        await cluster.client().produce("_schemas", 0, [(b"k", b"v")])
        await cluster.clock.advance(days=8)
        assert (await cluster.client().list_offsets("_schemas", 0, -2)).offset == 1
        await cluster.set_config({"cleanup.policy": "compact"}, topic="_schemas")
        key = b'{"keytype":"DELETE_SUBJECT","subject":"a"}'
        await cluster.client().produce("_schemas", 0, [(key, b"{}")])
        url = f"{cluster.schema_registry_url}/subjects/a/versions"
        assert (await ask(url, {}, {"schema": '"int"'}))[2]["id"] == 1


async def test_event_loop_can_cancel_long_work_in_the_worker_thread():
    """The work ends only by its cancellation, so the loop must have had turns."""
    worker, loop, started = PausingThread(), asyncio.get_running_loop(), asyncio.Event()

    def endless():
        for number in itertools.count():
            if number == 100:
                loop.call_soon_threadsafe(started.set)
            with enforce_work_limit():
                count_toward_work_limit()

    was_collecting = gc.isenabled()
    task = loop.create_task(worker.run_yielding_to_event_loop(endless))
    await started.wait()
    assert not gc.isenabled()
    task.cancel()
    assert await worker.run_yielding_to_event_loop(lambda: "next") == "next"
    assert task.cancelled()
    assert gc.isenabled() == was_collecting
    worker.close()


async def raw(url, data):
    """Return the status line and the value of the response to some bytes."""
    reader, writer = await asyncio.open_connection("127.0.0.1", int(url.rpartition(":")[2]))
    writer.write(data)
    head, _, body = (await reader.read()).partition(b"\r\n\r\n")
    writer.close()
    await writer.wait_closed()
    return head[9:12], json.loads(body or "null")


async def test_registry_enforces_connection_count_body_size_and_request_time_limits(monkeypatch):
    """The errors have the registry's shape."""
    place = "minikafka.schema_registry.registry_server._LIMITS"
    monkeypatch.setattr(place, Limits(connections=1, body_bytes=100))
    async with AsyncCluster(1, schema_registry=True) as cluster:
        url = cluster.schema_registry_url
        async with aiohttp.ClientSession() as session:
            async with session.get(url) as first:
                assert await first.read() == b"{}"
            status, error = await raw(url, b"")
            assert (status, error["error_code"]) == (b"503", 503)
            async with session.post(url, json="x" * 100) as large:
                assert json.loads(await large.read())["error_code"] == 42209
        monkeypatch.setattr(place, Limits(request_seconds=0.2))
        async with SchemaRegistryServer(cluster) as server:
            assert await raw(server.url, b"GET /subj") == (b"", None)
        monkeypatch.undo()
        async with SchemaRegistryServer(cluster) as server:
            status, error = await raw(server.url, b"\x00\x00\x00\x10 no http\r\n\r\n")
            assert (status, error["error_code"]) == (b"400", 400)


def test_stop_does_not_wait_for_an_idle_client():
    """Clients keep their connections open between requests. Virtual time shows any wait."""

    async def body(cluster):
        now = asyncio.get_running_loop().time
        async with SchemaRegistryServer(cluster, host="shop", port=8081) as server, aiohttp.ClientSession() as session:
            async with session.get(server.url) as response:
                await response.read()
            began_s = now()
            await server.stop()
            assert now() - began_s < SHUTDOWN_SECONDS / 2
            with pytest.raises(aiohttp.ClientConnectionError):
                await session.get(server.url)

    simulated(body, brokers=1)
