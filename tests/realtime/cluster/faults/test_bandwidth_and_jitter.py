"""`set_link` limits the bandwidth and varies the delay. Load only makes the times longer."""

from functools import partial

import pytest

from tests.support.both_worlds import in_both, on_sockets, producing, simulated


async def seconds_of(cluster, awaitable):
    """Return the time that passes for the brokers."""
    time = cluster._brokers.hosting.time.time
    began = time()
    await awaitable
    return time() - began


@in_both
def test_bandwidth_limit_slows_a_producer(run):
    """30,000 bytes at 100,000 bytes a second; the limit is of one direction."""

    async def body(cluster):
        await cluster.create_topic("orders")
        async with producing(cluster.bootstrap_servers) as producer:
            await producer.send_and_wait("orders", b"first")
            cluster.network.set_link("shop", 1, bandwidth=100_000, oneway=True)
            return await seconds_of(cluster, producer.send_and_wait("orders", bytes(30_000)))

    seconds = run(body, brokers=1)
    assert seconds >= 0.3
    assert run is on_sockets or seconds < 0.32


@pytest.mark.parametrize(
    "run", [on_sockets, partial(on_sockets, transport="tcp"), simulated], ids=["memory", "tcp", "simulated"]
)
def test_bandwidth_limit_slows_replication(run):
    """With acks=all the response waits until the follower has the bytes."""

    async def body(cluster):
        await cluster.create_topic("orders", config={"min.insync.replicas": 2})
        cluster.network.set_link(1, 2, bandwidth=100_000)
        await cluster.move_coordinator(group="billing", to=2)  # many kinds of requests
        return await seconds_of(cluster, cluster.produce("orders", bytes(30_000)))

    assert run(body, brokers=2, config={"broker.session.timeout.ms": 9000}) >= 0.3


@pytest.mark.wide
@in_both
def test_jitter_varies_latency_without_reordering_records(run):

    async def body(cluster):
        await cluster.create_topic("orders")
        values = [b"%d" % number for number in range(12)]
        async with producing(cluster.bootstrap_servers) as producer:
            await producer.send_and_wait("orders", b"first")
            cluster.network.set_link("shop", 1, latency=0.05, jitter=0.03, oneway=True)
            times = [await seconds_of(cluster, producer.send_and_wait("orders", e)) for e in values]
        assert [each.value for each in cluster.records("orders")[1:]] == values
        return min(times), max(times)

    least, greatest = run(body, brokers=1)
    assert least >= 0.02
    assert run is on_sockets or least < 0.04 < 0.06 < greatest < 0.085
