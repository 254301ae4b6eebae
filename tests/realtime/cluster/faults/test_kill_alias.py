"""`kill` causes the same fault as `crash`, with the same arguments."""

from urllib.request import ProxyHandler, build_opener

import pytest

from minikafka import AsyncCluster, Cluster, sim
from minikafka.cli import main
from minikafka.faults import Crash
from minikafka.http.server import HttpServer

WAYS = {
    "method": lambda cluster, url: cluster.kill(2, "power"),
    "handle": lambda cluster, url: cluster.broker(2).kill("power"),
    "route": lambda cluster, url: (
        build_opener(ProxyHandler({})).open(f"{url}/v1/brokers/2/kill?mode=power", b"").close()
    ),
    "command": lambda cluster, url: main(["kill", "2", "--mode", "power", "--http", url]),
}


@pytest.mark.wide
@pytest.mark.parametrize("way", WAYS)
def test_kill_crashes_a_broker(way):
    seen = []
    with Cluster() as cluster, HttpServer(cluster) as server:
        cluster.on_fault.append(seen.append)
        WAYS[way](cluster, server.url)
        assert seen == [Crash(2, "power")]


async def test_kill_crashes_a_broker_of_an_async_cluster():
    seen = []
    async with AsyncCluster(brokers=5) as cluster:
        cluster.on_fault.append(seen.append)
        await cluster.kill(4)
        await cluster.broker(5).kill()
        assert seen == [Crash(4), Crash(5)]


@pytest.mark.long
def test_simulation_has_the_same_events_with_either_name():
    def run_with(name):
        async def scenario(s):
            await s.chaos(getattr(sim, name), until=5)
            await s.wait_until(lambda: s.broker(2).running)
            getattr(s.broker(2), name)()
            assert not s.broker(2).up

        result = sim.run(scenario, seed=1)
        assert result.error is None
        return result.hash

    assert run_with("kill") == run_with("crash")
