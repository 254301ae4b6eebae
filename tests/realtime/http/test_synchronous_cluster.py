"""The HTTP API of a synchronous `Cluster`, which has its event loop in another thread."""

import asyncio
import json
import urllib.request
from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.http.server import HttpServer
from tests.support.http_api import api_of


def ask(url: str, body: object = None) -> Any:
    """Return the response to a request."""
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json"}
    with urllib.request.urlopen(urllib.request.Request(url, data, headers), timeout=120) as answer:
        return json.load(answer)


def test_http_server_works_with_a_synchronous_cluster() -> None:
    with Cluster(brokers=1) as cluster, HttpServer(cluster) as server:
        assert ask(f"{server.url}/v1/topics", {"name": "orders"})["name"] == "orders"
        body = {"acks": "all", "records": [{"value": "a"}]}
        assert ask(f"{server.url}/v1/topics/orders/partitions/0/records", body)
        assert ask(f"{server.url}/v1/groups")["groups"] == []
        assert cluster.records("orders")[0].value == b"a"


def test_synchronous_cluster_is_served_from_another_event_loop() -> None:
    """A notebook has a loop of its own."""

    async def statuses(cluster: Cluster) -> list[int]:
        async with api_of(cluster) as api:
            await api.server.preload()
            paths = ("/v1/topics", "/v1/groups", "/v1/transactions", "/metrics")
            return [(await api.get(path)).status for path in paths]

    with Cluster(brokers=1) as cluster:
        assert asyncio.run(statuses(cluster)) == [200, 200, 200, 200]


def test_closing_the_cluster_closes_its_http_server() -> None:
    """The port ends with the loop of the cluster, and a later close has no effect."""
    cluster = Cluster(brokers=1)
    cluster.start()
    server = HttpServer(cluster)
    asyncio.run(server.start())
    cluster.close()
    asyncio.run(server.close())
    with pytest.raises(OSError, match="refused"):
        ask(server.url)


def test_http_server_raises_type_error_for_a_non_cluster_or_sync_use_of_async_cluster() -> None:
    with pytest.raises(TypeError, match=r"^HttpServer needs an AsyncCluster or a Cluster, not 'h"):
        HttpServer("host:9092")  # type: ignore[arg-type]
    with pytest.raises(TypeError, match=r"^use `async with` for"), HttpServer(AsyncCluster(1)):
        pass
