"""`cluster.connections` shows each connection of a client, and why it ended."""

import asyncio

import pytest
from aiokafka.errors import KafkaConnectionError

from minikafka import AsyncCluster, FaultRule
from minikafka.broker.net import connection_log
from tests.realtime.cluster.faults.test_disconnect import connected, is_silent, outcome, passes
from tests.support.both_worlds import in_both, on_sockets, producing
from tests.support.http_api import serving


async def _close(cluster, streams):
    streams[1].close()


async def _reset_by_fault(cluster, streams):
    cluster.network.disconnect("shop", how="reset")


async def _close_by_fault(cluster, streams):
    cluster.network.disconnect("shop")


async def _invalid_request(cluster, streams):
    streams[1].write(b"GET / HTTP/1.1\r\n")


async def _fault_rule(cluster, streams):
    cluster.faults.add(FaultRule("ApiVersions", drop=True))
    await outcome(streams, "shop")


@in_both
def test_closed_connection_records_why_it_closed(run):
    cases = [
        (_close, "the client closed it"),
        (_reset_by_fault, "it was reset by network.disconnect"),
        (_close_by_fault, "it was closed by network.disconnect"),
        (_invalid_request, "HTTP request"),
        (lambda cluster, _: cluster.stop(4), "the broker shut down"),
        (lambda cluster, _: cluster.crash(3), "the broker was killed"),
        (lambda cluster, _: cluster.crash(2, "power"), "the broker lost power"),
        (_fault_rule, "FaultRule("),
    ]

    async def body(cluster):
        for number, (end, reason) in enumerate(cases, 1):
            broker = max(cluster._nodes)
            streams = await connected(cluster, "shop", broker)
            last = cluster.connections[-1]
            assert (last.id, last.broker, last.client_id) == (number, broker, "shop")
            assert (last.state, last.reason, last.closed_ms) == ("open", "", None)
            assert last.address.endswith(f":{streams[1].get_extra_info('sockname')[1]}")
            await end(cluster, streams)
            await cluster.wait_until(lambda: cluster.connections[-1].state == "closed")
            last = cluster.connections[-1]
            assert reason in last.reason
            assert last.opened_ms <= last.closed_ms
            streams[1].close()

    run(body, brokers=4, voters=1)


@in_both
def test_close_reason_of_a_silently_dropped_connection_is_not_overwritten_by_a_later_close(run):
    """The client's close after its timeout is not the cause."""

    async def body(cluster):
        silenced, idle = await connected(cluster, "shop"), await connected(cluster, "shop", 2)
        cluster.network.disconnect("shop", 1, "silent")
        assert [each.state for each in cluster.connections] == ["silent", "open"]
        cluster.network.drop_idle(0.05)
        await cluster.wait_until(lambda: cluster.connections[1].state == "silent")
        assert await is_silent(silenced)
        assert await is_silent(idle)
        await cluster.crash(1)
        return [each.reason for each in cluster.connections]

    assert run(body, brokers=2) == [
        "it was dropped silently by network.disconnect",
        "it was idle, and dropped silently by network.drop_idle",
    ]


@in_both
def test_heal_does_not_bring_a_dropped_connection_back(run):
    """No data and no look at `connections` came between the drop and the repair."""

    async def body(cluster):
        idle = await connected(cluster, "shop")
        cluster.network.drop_idle(0.05)
        await passes(cluster, 0.1)
        cluster.network.heal()
        assert await is_silent(idle)

    run(body, brokers=1)


def test_failed_login_is_recorded_as_the_close_reason():

    async def body(cluster):
        settings = {**cluster.client_settings("aiokafka"), "sasl_plain_password": "wrong"}
        with pytest.raises(KafkaConnectionError):
            async with producing(settings.pop("bootstrap_servers"), **settings):
                pass
        await cluster.wait_until(lambda: cluster.connections[0].state == "closed")
        return cluster.connections[0]

    found = on_sockets(body, brokers=1, security="sasl_plaintext")
    assert (found.listener, found.reason) == ("SASL_PLAINTEXT", "its login failed")


@pytest.mark.long
async def test_full_connection_history_drops_the_oldest_closed_connections_and_keeps_open_ones():
    """An old connection that is open stays, and a restore empties the list unless it keeps it."""
    async with AsyncCluster(1) as cluster:
        snapshot, old = await cluster.snapshot(), await connected(cluster, "old")
        for _ in range(connection_log.CLOSED_MAX + 2):
            streams = await connected(cluster, "shop")
            cluster.network.disconnect("shop")
            await outcome(streams)
            streams[1].close()
        await asyncio.sleep(0)
        assert [each.id for each in cluster.connections] == [1, *range(4, connection_log.CLOSED_MAX + 4)]
        await cluster.restore(snapshot, keep_clients=True)
        assert [(each.id, each.state) for each in cluster.connections] == [(1, "open")]
        await cluster.restore(snapshot)
        assert cluster.connections == []
        with pytest.raises(ConnectionResetError):
            await old[0].read()
        old[1].close()


async def test_http_api_lists_and_filters_connections():
    async with serving(2) as api:
        streams = [await connected(api.cluster, *each) for each in (("a", 1), ("b", 2))]
        api.cluster.network.disconnect("b")
        for query in ("client_id=b", "broker=2", "limit=1"):
            (found,) = (await api.get(f"/v1/connections?{query}")).value["connections"]
            assert (found["client_id"], found["state"]) == ("b", "closed")
            assert "network.disconnect" in found["reason"]
        for _, writer in streams:
            writer.close()
