"""The objects that users get name themselves, in errors and in a debugger."""

import inspect
import re
import sys

import pytest

from minikafka import AsyncCluster, AsyncService, Client, Cluster, Service, SyncClient
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster


@pytest.mark.parametrize("is_async", [False, True])
async def test_error_for_a_wrong_argument_names_the_class_that_was_called(kafka, async_kafka, is_async):
    cluster = async_kafka if is_async else kafka
    for called in (cluster, cluster.broker(1), cluster.client(), cluster.network, cluster.clock, cluster.faults):
        for name, _ in inspect.getmembers(type(called), inspect.isfunction):
            if not name.startswith("_"):
                with pytest.raises(TypeError, match=rf"^{type(called).__name__}\.\w+\(\) "):
                    await getattr(called, name)(no_such_argument=1)


async def test_wrong_argument_inside_a_predicate_keeps_its_own_class(async_kafka):
    with pytest.raises(TypeError, match=r"^RequestFaults\.clear\(\) "):
        await async_kafka.wait_until(lambda: async_kafka.faults.clear(1))


def test_repr_follows_the_life_of_a_cluster_and_shows_no_password():
    cluster = Cluster(security="sasl_plaintext", users={"app": "hunter2"})
    assert repr(cluster) == "<Cluster 3 brokers, not started>"
    with cluster:
        assert repr(cluster.client(client_id="shop")) == "<SyncClient client_id='shop'>"
        cluster.crash(2)
        cluster.pause(3)
        assert (
            repr(cluster) == f"<Cluster 3 brokers at {cluster.bootstrap_server}, broker 2 is down, broker 3 is paused>"
        )
    assert repr(cluster.broker(2)) == "<SyncBroker 2 of <Cluster 3 brokers, closed>>"


async def test_repr_of_async_and_existing_clusters_has_their_address(async_kafka):
    address = async_kafka.bootstrap_server
    assert repr(async_kafka.broker(1)) == f"<BrokerHandle 1 of <AsyncCluster 3 brokers at {address}>>"
    assert repr(AsyncExistingCluster(ExistingCluster(address, pytest.fail))) == f"<AsyncExistingCluster at {address}>"


def test_repr_of_a_service_shows_its_state_but_no_argument_or_variable(kafka):
    service = kafka.service([sys.executable, "-c", "import time; time.sleep(600)", "hunter2"], env={"KEY": "hunter2"})
    assert repr(service).endswith(", not started>")
    with service:
        assert re.fullmatch(r"<Service `python\S*`, running as process \d+>", repr(service))
    assert repr(service).endswith(", exited>")


def test_repr_works_while_the_thread_of_the_brokers_is_occupied(kafka):
    objects, seen = [kafka, kafka.broker(1), kafka.client(), kafka.service(["billing"])], []
    kafka.on_fault.append(lambda _: seen.append(repr(objects)))
    kafka.network.heal()
    assert seen == [repr(objects)]


@pytest.mark.parametrize("kind", [Cluster, AsyncCluster, Service, AsyncService, Client, SyncClient, ExistingCluster])
def test_repr_works_before_the_constructor_has_finished(kind):
    assert repr(object.__new__(kind)) == f"<{kind.__name__}>"
