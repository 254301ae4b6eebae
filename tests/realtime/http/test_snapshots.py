"""Snapshots over HTTP."""

import asyncio

from minikafka.http.routes.actions import SNAPSHOTS_MAX
from tests.support.http_api import serving
from tests.support.patience import PATIENCE_S


async def test_cluster_returns_to_a_snapshot() -> None:
    """A topic that was created after the snapshot is gone, and the links are healed."""
    async with serving(2) as api:
        taken = await api.post("/v1/snapshots")
        assert (taken.status, taken.value) == (201, {"id": 1})
        await api.cluster.create_topic("orders")
        await api.post("/v1/brokers/2/isolate")
        assert (await api.post("/v1/snapshots/1/restore")).value == {}
        assert (await api.get("/v1/topics")).value == {"topics": []}
        assert (await api.post("/v1/topics", {"name": "orders"})).status == 201


async def test_restore_keeps_client_connections_only_with_the_keep_clients_option() -> None:
    """The query has the argument of `restore`."""
    async with serving() as api:
        await api.post("/v1/snapshots")
        host, _, port = api.cluster.bootstrap_servers.rpartition(":")
        _, writer = await asyncio.open_connection(host, int(port))
        await api.cluster.wait_until(lambda: api.cluster.connections, PATIENCE_S)
        for query, count in (("?keep_clients=true", 1), ("", 0)):
            assert (await api.post(f"/v1/snapshots/1/restore{query}")).status == 200
            assert len(api.cluster.connections) == count
        writer.close()


async def test_least_recently_used_snapshot_is_evicted() -> None:
    async with serving() as api:
        for _ in range(SNAPSHOTS_MAX):
            await api.post("/v1/snapshots")
        assert (await api.post("/v1/snapshots/1/restore")).status == 200
        assert (await api.post("/v1/snapshots")).value == {"id": SNAPSHOTS_MAX + 1}
        assert (await api.post("/v1/snapshots/2/restore")).error == (404, "RESOURCE_NOT_FOUND")
        assert (await api.post("/v1/snapshots/1/restore")).status == 200


async def test_snapshot_without_a_running_broker_is_refused() -> None:
    """409, as for every request that the state does not allow."""
    async with serving() as api:
        await api.post("/v1/brokers/1/crash")
        assert (await api.post("/v1/snapshots")).error == (409, "BROKER_NOT_AVAILABLE")
