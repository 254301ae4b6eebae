"""Links between clients and brokers, by client id."""

import asyncio
import time
from collections.abc import Callable
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.broker.net.client_link import HELD_BYTES_MAX
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.internals import brokers_of
from minikafka.core.base.errors import ConnectionLost
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceTopic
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
    """Data on a cut link is late, not lost, even if its client has given up."""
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
        assert sorted(each.client_id for each in cluster.requests.filter(api="ListGroups")) == ["app", "hasty"]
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


def write(client: ClientConnection, value: bytes, acks: int = 1) -> None:
    """Send one record to orders-0 without waiting."""
    batch = build_batch([DecodedRecord(0, int(time.time() * 1000), None, value, ())])
    topic = ProduceTopic("orders", None, [ProducePartition(0, memoryview(batch.view))])
    client.send(ApiKey.PRODUCE, 11, ProduceRequest(None, acks, 30_000, [topic]))


async def let_broker_read(cluster: AsyncCluster) -> None:
    """Return when the broker has noticed what other clients have sent so far."""
    await (await connect(cluster, "other")).close()


def open_connections(cluster: AsyncCluster, client_id: str) -> int:
    return sum(each.client_id == client_id and each.state == "open" for each in cluster.connections)


async def test_request_on_a_slow_link_is_handled_after_its_client_has_closed() -> None:
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        shop = await connect(cluster, "shop")
        cluster.network.set_link("shop", 1, latency=0.1)
        for number in range(5):
            write(shop, b"%d" % number, acks=0)
        await shop.close()
        await cluster.wait_until(lambda: not open_connections(cluster, "shop"))
        assert len(cluster.records("orders")) == 5


async def test_response_on_a_slow_link_arrives_before_the_end_of_its_broker() -> None:
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        shop = await connect(cluster, "shop")
        cluster.network.set_link(1, "shop", latency=0.3, oneway=True)
        write(shop, b"1")
        await cluster.wait_until(lambda: cluster.records("orders"))
        await cluster.stop(1)
        assert (await shop.receive_response()).topics[0].partitions[0].error_code == 0
        with pytest.raises(ConnectionLost):
            await shop.receive_response()


async def test_cut_link_holds_a_bounded_amount_and_leaves_the_rest_in_the_socket() -> None:
    value = bytes(512 * 1024)
    count = 3 * HELD_BYTES_MAX // len(value)
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        shop = await connect(cluster, "shop")
        (connection,) = brokers_of(cluster).nodes[1].client_servers[0].connections
        link = connection.link
        assert link is not None
        cluster.network.partition("shop", 1)
        for _ in range(count):
            write(shop, value, acks=0)
        await cluster.wait_until(lambda: link.request_bytes >= HELD_BYTES_MAX)
        for _ in range(count):
            await let_broker_read(cluster)
        assert link.request_bytes < HELD_BYTES_MAX + 2 * len(value)
        cluster.network.heal()
        await shop.close()
        await cluster.wait_until(lambda: len(cluster.records("orders")) == count)


@pytest.mark.parametrize("ends", [("shop", 1), (1, "shop")], ids=["requests", "responses"])
async def test_connections_abandoned_during_a_cut_are_closed_and_hold_no_data(ends: tuple[Any, Any]) -> None:
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        await (await connect(cluster, "shop")).close()
        await let_broker_read(cluster)
        cluster.network.partition(*ends, oneway=True)
        host, port = cluster.bootstrap_servers.split(":")
        for _ in range(5):
            shop = await ClientConnection.open(host, int(port), "shop", 60.0, handshake=False)
            write(shop, b"1")
            await shop.close()
        await let_broker_read(cluster)
        await cluster.wait_until(lambda: not open_connections(cluster, "shop"))
        links = brokers_of(cluster).hosting.network.links
        assert not any(link.waiting for link in links._links.values())


@pytest.mark.parametrize("keep_clients", [False, True])
@pytest.mark.parametrize("client_closes", [False, True])
async def test_restore_discards_the_requests_that_a_link_holds(keep_clients: bool, client_closes: bool) -> None:
    async with AsyncCluster(1) as cluster:
        await cluster.create_topic("orders")
        snapshot = await cluster.snapshot()
        shop = await connect(cluster, "shop")
        cluster.network.partition("shop", 1)
        write(shop, b"late")
        if client_closes:
            await shop.close()
        await let_broker_read(cluster)
        await cluster.restore(snapshot, keep_clients=keep_clients)
        if not client_closes:
            with pytest.raises(ConnectionLost):
                await shop.receive_response()
        await let_broker_read(cluster)
        assert cluster.records("orders") == []
        assert not open_connections(cluster, "shop")


@pytest.mark.parametrize("fault", ["partition", "silent"])
@pytest.mark.parametrize("ending", ["restore", "close"])
async def test_client_does_not_notice_a_crash_behind_a_fault_until_the_cluster_is_reset(
    fault: str, ending: str
) -> None:
    async with AsyncCluster(1) as cluster:
        snapshot = await cluster.snapshot()
        shop = await connect(cluster, "shop")
        if fault == "partition":
            cluster.network.partition("shop", 1)
        else:
            cluster.network.disconnect("shop", how="silent")
        reading = asyncio.create_task(shop.receive_response())
        await cluster.crash(1)
        await cluster.restart(1)
        await let_broker_read(cluster)
        assert not reading.done()
        await (cluster.restore(snapshot) if ending == "restore" else cluster.close())
        with pytest.raises(ConnectionLost):
            await reading
