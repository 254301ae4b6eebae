"""Every HTTP server takes what browsers and Java send, and names the limit that a request passes."""

import asyncio
import http.client
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from urllib.parse import urlsplit

import pytest

from minikafka import AsyncCluster
from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.result_sources import HttpReceiver
from tests.support.http_api import serving

JAVA = {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c", "HTTP2-Settings": "AAMAAABk"}
COOKIES = {"Cookie": "session=" + "a" * 200_000}
TOO_LONG = {"Cookie": "a" * (256 * 1024 + 1)}


async def post(url: str, body: str, headers: dict[str, str]) -> tuple[int, str]:
    def send() -> tuple[int, str]:
        parts = urlsplit(url)
        with closing(http.client.HTTPConnection(parts.netloc, timeout=30)) as connection:
            connection.request("POST", parts.path, body, {"Content-Type": "application/json", **headers})
            response = connection.getresponse()
            return response.status, response.read().decode()

    return await asyncio.to_thread(send)


async def assert_common_limits(url: str, body: str) -> None:
    assert (await post(url, body, JAVA | COOKIES))[0] in (200, 201)
    assert "262144 bytes" in (await post(url, "", TOO_LONG))[1]
    assert "Content-Encoding" in (await post(url, body, {"Content-Encoding": "br"}))[1]


@asynccontextmanager
async def receiving() -> AsyncIterator[tuple[HttpReceiver, str]]:
    receiver = HttpReceiver(StepRecorder(lambda: 0.0, None))
    try:
        yield receiver, await receiver.start(0)
    finally:
        await receiver.stop()


async def test_api_has_the_common_limits() -> None:
    async with serving() as api:
        await assert_common_limits(f"http://127.0.0.1:{api.server.port}/v1/topics", '{"name": "orders"}')


async def test_registry_has_the_common_limits() -> None:
    async with AsyncCluster(1, schema_registry=True) as kafka:
        await assert_common_limits(f"{kafka.schema_registry_url}/subjects/a/versions", r'{"schema": "\"int\""}')


async def test_receiver_has_the_common_limits() -> None:
    async with receiving() as (_, url):
        await assert_common_limits(url, "order-1")


@pytest.mark.parametrize("headers", [TOO_LONG, {"Content-Length": str(2**30)}])
async def test_request_that_the_receiver_refuses_ends_the_check(headers: dict[str, str]) -> None:
    async with receiving() as (receiver, url):
        await post(url, "order-1", JAVA)
        assert [result.value for result in await receiver.read()] == ["order-1"]
        await post(url, "", headers)
        with pytest.raises(CheckImpossible, match=r"refused a request: .* \d+ bytes"):
            await receiver.read()
