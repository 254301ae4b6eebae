"""A cluster with its HTTP API, and a client that sends one request at a time."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

import aiohttp
import msgpack

from minikafka import AsyncCluster, Cluster
from minikafka.core.base.errors import ErrorCode
from minikafka.http.server import HttpServer

__all__ = ["Answer", "Api", "api_of", "serving"]


@dataclass(frozen=True)
class Answer:
    """A response."""

    status: int
    headers: Mapping[str, str]
    body: bytes
    value: Any

    @property
    def error(self) -> tuple[int, str]:
        """Check the form of an error response, and return its status and error name."""
        assert list(self.value) == ["error"], self.value
        error = self.value["error"]
        assert sorted(error) == ["code", "message", "name"]
        assert ErrorCode[error["name"]] == error["code"]
        return self.status, error["name"]


class Api:
    """A client of one server."""

    def __init__(self, cluster: Any, server: HttpServer, session: Any) -> None:
        self.cluster = cluster
        self.server = server
        self.session = session

    async def ask(self, method: str, path: str, **more: Any) -> Answer:
        """Return the response; `more` is passed to aiohttp: json, data, headers."""
        async with self.session.request(method, path, **more) as response:
            body = await response.read()
            return Answer(response.status, response.headers, body, _value(response, body))

    async def get(self, path: str, **more: Any) -> Answer:
        """Return the response to a GET request."""
        return await self.ask("GET", path, **more)

    async def post(self, path: str, body: object = None, **more: Any) -> Answer:
        """Return the response to a POST request, with an optional JSON body."""
        given = {} if body is None else {"json": body}
        return await self.ask("POST", path, **given, **more)

    async def post_packed(self, path: str, body: object) -> Answer:
        """Return the response to a POST request; both bodies are MessagePack."""
        headers = {"Content-Type": "application/msgpack", "Accept": "application/msgpack"}
        return await self.ask("POST", path, data=msgpack.packb(body), headers=headers)


@asynccontextmanager
async def serving(brokers: int = 1, config: Mapping[str, Any] | None = None, **options: Any) -> AsyncIterator[Api]:
    """Run a cluster and its API; `options` are the server's."""
    async with AsyncCluster(brokers, config) as cluster, api_of(cluster, **options) as api:
        yield api


@asynccontextmanager
async def api_of(cluster: AsyncCluster | Cluster, **options: Any) -> AsyncIterator[Api]:
    """Run the API of a cluster."""
    async with HttpServer(cluster, **options) as server, aiohttp.ClientSession(server.url) as session:
        yield Api(cluster, server, session)


def _value(response: aiohttp.ClientResponse, body: bytes) -> Any:
    if response.content_type == "application/msgpack":
        return msgpack.unpackb(body)
    if response.content_type == "application/json":
        import json

        return json.loads(body)
    return body.decode("utf-8")
