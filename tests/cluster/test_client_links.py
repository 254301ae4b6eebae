"""Links between clients and brokers, by client id."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.client.errors import ConnectionLost
from minikafka.core.wire.versions import ApiKey


async def connect(cluster: AsyncCluster, client_id: str) -> ClientConnection:
    """Connect a client to the first broker."""
    host, port = cluster.bootstrap_servers.split(",")[0].split(":")
    return await ClientConnection.open(host, int(port), client_id, 60.0)


async def test_slow_link_delays_one_client_in_both_directions() -> None:
    """The link of the other client stays fast, and `heal` ends the delay."""
    async with AsyncCluster(1) as cluster:
        loop = asyncio.get_running_loop()
        slow, fast = await connect(cluster, "slow"), await connect(cluster, "fast")
        cluster.network.set_link("slow", 1, latency=0.2)
        began = loop.time()
        waiting = asyncio.create_task(slow.request_from_fields(ApiKey.LIST_GROUPS, {}))
        await fast.request_from_fields(ApiKey.LIST_GROUPS, {})
        assert not waiting.done()
        await waiting
        assert loop.time() - began >= 0.4
        cluster.network.heal()
        await slow.request_from_fields(ApiKey.LIST_GROUPS, {})
        await slow.close()
        await fast.close()


async def test_partitioned_client_gets_its_response_after_the_network_heals() -> None:
    """Data on a cut link is late, not lost; a client that gives up first gets nothing."""
    async with AsyncCluster(1) as cluster:
        app, hasty = await connect(cluster, "app"), await connect(cluster, "hasty")
        hasty._timeout_s = 0.05  # only now: a busy machine needs longer to connect
        cluster.network.partition(["app", "hasty"], [1])
        waiting = asyncio.create_task(app.request_from_fields(ApiKey.LIST_GROUPS, {}))
        with pytest.raises(ConnectionLost, match="did not answer in time"):
            await hasty.request_from_fields(ApiKey.LIST_GROUPS, {})
        await hasty.close()
        # The broker notices the close before it answers a later request.
        await (await connect(cluster, "other")).close()
        assert not waiting.done()
        assert cluster.requests.filter(api="ListGroups") == []
        cluster.network.heal()
        assert (await waiting).error_code == 0
        assert [each.client_id for each in cluster.requests.filter(api="ListGroups")] == ["app"]
        await app.close()


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda c: c.isolate(9), "there is no broker 9"),
        (lambda c: c.network.partition([1], [9]), "no broker 9: the brokers are 1, 2"),
        (lambda c: c.network.partition(["1"], ["2"]), "write 1 without quotes"),
        (lambda c: c.network.set_link(1, 9, latency=0.1), "no broker 9"),
        (lambda c: c.network.set_link("ap", 1, latency=0.1), "did you mean app"),
        (lambda c: c.network.partition("app", ["app"]), "name a broker at one end"),
    ],
)
async def test_link_fault_for_an_unknown_endpoint_is_rejected(
    call: Callable[[AsyncCluster], Any], message: str
) -> None:
    """A test with a typing mistake would break nothing, and pass."""
    async with AsyncCluster(2) as cluster:
        app = await connect(cluster, "app")
        with pytest.raises((ValueError, RuntimeError), match=message):
            call(cluster)
        await app.close()
