"""The HTTP server rejects unauthorized and malformed requests, enforces limits and leaks nothing."""

import asyncio
import contextlib
import gzip
import json
import re
import socket
from typing import Any

import aiohttp
import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.http.guard import Limits
from minikafka.http.server import HttpServer
from tests.support.http_api import Api, api_of, serving
from tests.support.process import live_tasks, needs_proc, open_sockets

RECORDS = "/v1/topics/orders/partitions/0/records"


async def raw(api: Api, data: bytes) -> bytes:
    """Send bytes on a connection of their own; return all that comes until it is closed."""
    reader, writer = await asyncio.open_connection("127.0.0.1", api.server.port)
    try:
        writer.write(data)
        return await reader.read()
    finally:
        writer.close()
        await writer.wait_closed()


def request(text: str) -> bytes:
    """Return a GET by hand, after which the server closes."""
    return f"{text}\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n".encode()


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "10.0.0.1", "kafka.test"])
def test_non_loopback_address_requires_a_token(host: str) -> None:
    cluster = AsyncCluster(1)
    with pytest.raises(ValueError, match="needs a token on"):
        HttpServer(cluster, host=host)
    HttpServer(cluster, host=host, token="s3cret")
    with pytest.raises(ValueError, match="empty"):
        HttpServer(cluster, token=" ")


async def test_foreign_host_foreign_origin_and_bad_token_are_rejected() -> None:
    async with serving(token="s3cret") as api:
        token = {"Authorization": "Bearer s3cret"}
        topic = {"name": "orders"}
        for headers, want in (
            ({**token, "Host": "evil.example"}, (403, "CLUSTER_AUTHORIZATION_FAILED")),
            ({**token, "Origin": "http://evil.example"}, (403, "CLUSTER_AUTHORIZATION_FAILED")),
            ({}, (401, "SASL_AUTHENTICATION_FAILED")),
            ({"Authorization": "Bearer x"}, (401, "SASL_AUTHENTICATION_FAILED")),
        ):
            assert (await api.post("/v1/topics", topic, headers=headers)).error == want
            assert (await api.get("/metrics", headers=headers)).status == want[0]
        assert (await api.get("/v1/topics/orders", headers=token)).status == 404


async def test_form_content_types_are_rejected() -> None:
    """Any web page can post these types without a CORS preflight."""
    async with serving() as api:
        for content_type in ("text/plain", "application/x-www-form-urlencoded"):
            headers = {"Content-Type": content_type}
            answer = await api.ask("POST", "/v1/topics", data=b'{"name":"a"}', headers=headers)
            assert answer.error == (415, "INVALID_REQUEST")


async def test_every_response_has_the_security_headers() -> None:
    async with serving() as api:
        for path in ("/v1/cluster", "/metrics", "/nope", "/v1/topics/%3Cscript%3E"):
            headers = (await api.get(path)).headers
            assert headers["X-Content-Type-Options"] == "nosniff"
            assert headers["Cache-Control"] == "no-store"
            assert headers["Content-Security-Policy"].startswith("default-src 'none'")
            assert "Access-Control-Allow-Origin" not in headers
            assert "html" not in headers["Content-Type"]


async def test_body_that_is_too_large_is_refused_early() -> None:
    """By its length before it is read, by its bytes where it hides them, unpacked ones counted."""
    async with serving(limits=Limits(body_bytes=1_000)) as api:
        await api.cluster.create_topic("orders")
        body = json.dumps({"records": [{"value": "a" * 2_000}]}).encode()
        kind = {"Content-Type": "application/json"}

        async def in_pieces() -> Any:
            for start in range(0, len(body), 100):
                yield body[start : start + 100]

        want = (413, "MESSAGE_TOO_LARGE")
        assert (await api.ask("POST", RECORDS, data=body, headers=kind)).error == want
        assert (await api.ask("POST", RECORDS, data=in_pieces(), headers=kind)).error == want
        packed = {**kind, "Content-Encoding": "gzip"}
        answer = await api.ask("POST", RECORDS, data=gzip.compress(body), headers=packed)
        assert answer.error == want
        fine = gzip.compress(b'{"records":[{"value":"a"}]}')
        assert (await api.ask("POST", RECORDS, data=fine, headers=packed)).status == 200


@pytest.mark.long
async def test_incomplete_body_times_out_with_408() -> None:
    async with serving(limits=Limits(request_seconds=0.2)) as api:
        head = (
            f"POST {RECORDS} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10\r\n"
            "Content-Type: application/json\r\n\r\n{}"
        )
        assert (await raw(api, head.encode())).startswith(b"HTTP/1.1 408")


async def test_connection_without_a_complete_request_is_closed() -> None:
    async with serving(limits=Limits(request_seconds=0.2)) as api:
        assert await raw(api, b"") == b""
        assert await raw(api, b"GET /v1/cluster HT") == b""


async def test_idle_connection_is_closed() -> None:
    async with serving(limits=Limits(idle_seconds=0.2)) as api:
        answer = await raw(api, b"GET /v1/cluster HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        assert answer.startswith(b"HTTP/1.1 200")


async def test_connection_over_the_limit_gets_503() -> None:
    async with serving(limits=Limits(connections=2)) as api:
        assert (await api.get("/v1/cluster")).status == 200
        _, writer = await asyncio.open_connection("127.0.0.1", api.server.port)
        refused = await raw(api, request("GET /v1/cluster HTTP/1.1"))
        assert refused.startswith(b"HTTP/1.1 503")
        assert json.loads(refused.partition(b"\r\n\r\n")[2])["error"]["code"] == 89
        assert (await api.get("/v1/cluster")).status == 200
        writer.close()
        await writer.wait_closed()


@pytest.mark.parametrize(
    "data",
    [
        b"\x00\x00\x00\x10 hello kafka\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"<script>alert(1)</script>\r\n\r\n",
        request("GET /v1/cluster HTTP/1.1\r\nX: " + "a" * (Limits().header_bytes + 1)),
        request("GET /" + "a" * (Limits().header_bytes + 1) + " HTTP/1.1"),
        request("GET /v1/cluster HTTP/1.1\r\nContent-Length: x"),
    ],
    ids=["kafka", "version", "script", "header", "path", "length"],
)
async def test_malformed_http_gets_400_and_is_neither_echoed_nor_logged(
    data: bytes, capfd: pytest.CaptureFixture[str]
) -> None:
    async with serving() as api:
        answer = await raw(api, data)
    assert answer.startswith((b"HTTP/1.0 400", b"HTTP/1.1 400"))
    assert b"Content-Type: application/json" in answer
    body = answer.partition(b"\r\n\r\n")[2]
    assert json.loads(body)["error"]["name"] == "INVALID_REQUEST"
    assert len(body) < 200
    assert b"script" not in body
    assert capfd.readouterr() == ("", "")


@pytest.mark.wide
@pytest.mark.parametrize(
    ("line", "status"),
    [
        ("GET /v1/topics/%FF HTTP/1.1", 400),
        ("GET /v1/../metrics HTTP/1.1", 404),
        ("GET //metrics HTTP/1.1", 404),
        ("GET http://127.0.0.1/v1/cluster HTTP/1.1", 200),
        ("OPTIONS * HTTP/1.1", 404),
        ("TRACE /v1/cluster HTTP/1.1", 405),
        ("HEAD /v1/cluster HTTP/1.1", 405),
        ("GET /v1/topics?internal=1 HTTP/1.1", 400),
        ("GET /v1/topics?internal=%FF HTTP/1.1", 400),
        ("GET /v1/topics?%FF HTTP/1.1", 400),
    ],
)
async def test_malformed_or_unusual_http_request_line_gets_its_expected_status_code(line: str, status: int) -> None:
    async with serving() as api:
        answer = await raw(api, request(line))
    assert answer.partition(b" ")[2].startswith(str(status).encode()), answer


@pytest.mark.long
@needs_proc
async def test_closed_server_leaks_no_sockets_or_tasks() -> None:
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        await cluster.wait_until(lambda: True)
        tasks, sockets = len(live_tasks()), open_sockets()
        server = HttpServer(cluster)
        await server.start()
        async with aiohttp.ClientSession(server.url) as session:
            loop = asyncio.get_running_loop()
            poll = loop.create_task(session.get(f"{RECORDS}?offset=0&max_wait_ms=60000"))
            _, writer = await asyncio.open_connection("127.0.0.1", server.port)
            async with session.get("/v1/events") as events:
                await events.content.readline()
                await server.close()
                await server.close()
                while await events.content.readline():
                    pass
            with pytest.raises(aiohttp.ClientError):
                await poll
            writer.close()
            with pytest.raises(aiohttp.ClientConnectorError):
                await session.get("/v1/cluster")
        await cluster.wait_until(lambda: open_sockets() <= sockets)
        await cluster.wait_until(lambda: len(live_tasks()) <= tasks)


@needs_proc
@pytest.mark.parametrize("turns", range(4))
async def test_connection_accepted_during_shutdown_is_closed(turns: int) -> None:
    """The server closes while asyncio is still making the connection."""
    async with AsyncCluster(1) as cluster, HttpServer(cluster) as server:
        await server.preload()
        with socket.create_connection(("127.0.0.1", server.port)) as client:
            client.setblocking(False)
            for _ in range(turns):
                await asyncio.sleep(0)
            await server.close()
            with contextlib.suppress(ConnectionError):
                loop = asyncio.get_running_loop()
                assert await asyncio.wait_for(loop.sock_recv(client, 1), 50) == b""


@pytest.mark.long
async def test_server_shutdown_does_not_wait_for_a_client_that_stopped_reading() -> None:
    """Its response stays in the buffers, and must not hold up the end."""
    async with serving() as api:
        await api.cluster.create_topic("orders")
        for _ in range(8):
            await api.cluster.client().produce("orders", 0, [bytes(900_000)])
        loop = asyncio.get_running_loop()
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
            client.setblocking(False)
            await loop.sock_connect(client, ("127.0.0.1", api.server.port))
            await loop.sock_sendall(client, request(f"GET {RECORDS}?offset=0 HTTP/1.1"))
            assert await loop.sock_recv(client, 8) == b"HTTP/1.1"
            await asyncio.wait_for(api.server.close(), 50)  # aiohttp itself waits for 60 s


async def test_pending_http_request_is_cancelled_when_its_connection_closes() -> None:
    """It would otherwise count as a connection until its time is over."""
    async with serving(limits=Limits(connections=1)) as api:
        await api.cluster.create_topic("orders")
        _, writer = await asyncio.open_connection("127.0.0.1", api.server.port)
        writer.write(request(f"GET {RECORDS}?offset=0&max_wait_ms=60000 HTTP/1.1"))
        server = api.server._ensure_connection_factory()
        await api.cluster.wait_until(lambda: bool(server._reading))
        writer.close()
        await writer.wait_closed()
        await api.cluster.wait_until(lambda: not server.connections)


async def test_port_in_use_is_an_error_and_leaks_no_resources() -> None:
    async with AsyncCluster(1) as cluster, api_of(cluster) as one:
        other = HttpServer(cluster, port=one.server.port)
        with pytest.raises(OSError, match="in use"):
            await other.start()
        await other.close()


async def test_server_url_puts_ipv6_addresses_in_brackets() -> None:
    async with AsyncCluster(1) as cluster:
        assert HttpServer(cluster, host="::1", port=8080).url == "http://[::1]:8080"
        async with HttpServer(cluster) as server:
            assert server.url == f"http://127.0.0.1:{server.port}"


async def test_bug_in_a_handler_is_500_and_reported_to_the_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    reported: list[dict[str, Any]] = []
    async with serving() as api:
        asyncio.get_running_loop().set_exception_handler(lambda _, it: reported.append(it))

        def broken(*_: object) -> None:
            raise ZeroDivisionError("a secret")

        monkeypatch.setattr("minikafka.http.routes.views.partition_states_with_log_sizes", broken)
        answer = await api.get("/metrics")
        assert answer.error == (500, "UNKNOWN_SERVER_ERROR")
        assert b"secret" not in answer.body
    assert [type(each["exception"]) for each in reported] == [ZeroDivisionError]


async def test_exception_while_decoding_a_request_is_500_and_reaches_the_loops_exception_handler(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Whatever fails while a request is read or a response is written."""

    def broken(*_: object) -> None:
        raise ZeroDivisionError

    reported: list[dict[str, Any]] = []
    async with serving() as api:
        asyncio.get_running_loop().set_exception_handler(lambda _, it: reported.append(it))
        monkeypatch.setattr("minikafka.http.app.decode", broken)
        assert (await api.post("/v1/topics", {})).error == (500, "UNKNOWN_SERVER_ERROR")
    assert [type(each["exception"]) for each in reported] == [ZeroDivisionError]


async def test_deeply_nested_body_is_400() -> None:
    """MessagePack can nest deeper than Python writes a value."""
    async with serving() as api:
        body = b"\x81\xa4name" + b"\x91" * 900 + b"\x01"
        headers = {"Content-Type": "application/msgpack"}
        answer = await api.ask("POST", "/v1/topics", data=body, headers=headers)
        assert answer.error == (400, "INVALID_REQUEST")
        assert "the body.name must be" in answer.value["error"]["message"]


@pytest.mark.long
async def test_expect_100_continue_is_honored_unless_the_body_is_too_large() -> None:
    async with serving(limits=Limits(body_bytes=100)) as api:
        reader, writer = await asyncio.open_connection("127.0.0.1", api.server.port)
        for size, line in ((15, b"HTTP/1.1 100"), (101, b"HTTP/1.1 413")):
            head = (
                f"POST /v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Length: {size}\r\n"
                "Content-Type: application/json\r\nExpect: 100-continue\r\n\r\n"
            )
            writer.write(head.encode())
            assert (await reader.readline()).startswith(line)
            if size == 15:
                assert await reader.readline() == b"\r\n"
                writer.write(b'{"name":"logs"}')
                assert (await reader.readline()).startswith(b"HTTP/1.1 201")
                answer = await reader.readuntil(b"\r\n\r\n")
                length = re.search(rb"Content-Length: (\d+)", answer)
                assert length is not None
                await reader.readexactly(int(length[1]))
        await reader.read()
        writer.close()
        await writer.wait_closed()
