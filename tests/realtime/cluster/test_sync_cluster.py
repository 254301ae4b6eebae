"""A cluster on its own thread: for synchronous code."""

import inspect
import threading
from annotationlib import Format

import pytest

from minikafka import AsyncCluster, Client, Cluster, SyncClient
from minikafka.cluster.remote.async_existing_cluster import AsyncExistingCluster
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.support.process import no_thread_left


def public_names(kind: type) -> dict[str, list[str]]:
    """Return the public methods of a class with their parameters."""
    return {
        name: [
            str(parameter)
            for parameter in inspect.signature(member, annotation_format=Format.STRING).parameters.values()
        ]
        for name, member in inspect.getmembers(kind)
        if inspect.isfunction(member) and not name.startswith("_")
    }


@pytest.mark.parametrize(("sync", "of"), [(Cluster, AsyncCluster), (SyncClient, Client)])
def test_synchronous_classes_mirror_the_asynchronous_api(sync: type, of: type) -> None:
    own_plumbing = {"next_change"}
    expected = {name: given for name, given in public_names(of).items() if name not in own_plumbing}
    assert public_names(sync) == expected
    given = [p for p in inspect.signature(of).parameters.values() if p.name != "hosting"]
    assert list(inspect.signature(sync).parameters.values()) == given or sync is SyncClient


@pytest.mark.parametrize("existing", [ExistingCluster, AsyncExistingCluster])
def test_existing_clusters_take_the_arguments_of_a_cluster(existing: type) -> None:
    expected, found = public_names(Cluster), public_names(existing)
    expected["client"][1] = "client_id: 'str | None' = None"  # it refuses each id, so it has no default one
    shared = expected.keys() & found.keys()
    assert "wait_until" in shared
    assert {name: found[name] for name in shared} == {name: expected[name] for name in shared}


def test_synchronous_cluster_works_end_to_end_and_leaks_no_thread() -> None:
    with no_thread_left(), Cluster(brokers=3) as cluster:
        cluster.create_topic("orders", partitions=2)
        client = cluster.client()
        assert client.produce("orders", 1, [b"a"]).base_offset == 0
        assert [record.value for record in client.fetch("orders", 1, 0).records] == [b"a"]
        assert client.list_offsets("orders", 1).offset == 1
        assert client.init_producer_id().producer_epoch == 0
        assert [record.value for record in cluster.records("orders")] == [b"a"]
        assert cluster.isr("orders", 1) == {1, 2, 3}
        cluster.network.set_link(1, 2, latency=0.001)
        cluster.network.partition({1}, {2, 3}, oneway=True)
        cluster.network.heal()
        cluster.delete_topic("orders")


def test_wait_until_predicate_runs_in_the_callers_thread_and_may_call_the_cluster() -> None:
    """A wait asks in the caller's thread, so it may call whatever the test calls."""
    asked_on = []
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("orders")
        client = cluster.client()

        def has_three() -> bool:
            asked_on.append(threading.current_thread())
            client.produce("orders", 0, [b"x"])
            return len(cluster.records("orders")) >= 3

        cluster.wait_until(has_three)
        with pytest.raises(TimeoutError, match="orders-0: leader=1"):
            cluster.wait_until(lambda: False, timeout=0.01)
    assert len(asked_on) == 3
    assert set(asked_on) == {threading.current_thread()}


def test_call_on_a_closed_cluster_raises() -> None:
    cluster = Cluster(brokers=1)
    cluster.start()
    cluster.close()
    with pytest.raises(RuntimeError, match="the cluster is closed"):
        cluster.create_topic("orders")


def test_clock_network_and_broker_objects_obtained_before_start_work_afterwards() -> None:
    """A program may keep the clock, the network and a broker of a cluster that is not started."""
    cluster = Cluster(1)
    clock, network, broker = cluster.clock, cluster.network, cluster.broker(1)
    with cluster:
        clock.advance(1)
        network.heal()
        broker.crash()
        assert cluster.controller() is None


async def test_broker_handle_calls_methods_overridden_in_a_cluster_subclass() -> None:
    """An override gets only the arguments that the caller gave, so it need not know newer ones."""
    calls = []

    class Recording(AsyncCluster):
        async def crash(self, broker, mode="kill"):
            calls.append((broker, mode))

        async def restart(self, broker):
            calls.append((broker,))

    class Blocking(Cluster):
        def crash(self, broker, mode="kill"):
            calls.append((broker, mode))

    handle = Recording().broker(2)
    await handle.crash()
    await handle.crash("power")
    await handle.restart()
    Blocking().broker(3).crash(mode="power")
    assert calls == [(2, "kill"), (2, "power"), (2,), (3, "power")]
