"""`restore`, `minikafka up -d` and a lingering cluster end every lasting fault, as a client sees it."""

import socket
import ssl
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator

import pytest

from minikafka import Cluster, faults
from minikafka.cli.detached.cluster_repair import ClusterRepair
from minikafka.cluster.internals import brokers_of, lasting_faults_of
from minikafka.cluster.lingering import LingeringCluster
from minikafka.cluster.sync import async_cluster_and_thread_of
from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import RawClient
from tests.support.patience import PATIENCE_S, until

FAULTS = [
    faults.FailSchemaRegistry(503),
    faults.StopSchemaRegistry(),
    faults.RotateCertificate(1, expired=True),
    faults.RotateCertificate(1, trusted=False),
    faults.FreezeMetadata(1),
    faults.NetworkPartition((1,), (faults.CLIENTS,)),
    faults.SetLink((1,), (faults.CLIENTS,), latency=PATIENCE_S),
    faults.DropIdle(1e-6),
    faults.DropConnects(1),
    faults.Isolate(1),
    faults.Pause(1),
    faults.Stop(1),
    faults.Crash(1),
    faults.Crash(1, "power"),
]
CAUSES: dict[str, Callable[[Cluster], object]] = {repr(fault): fault.apply for fault in FAULTS}
CAUSES["request rule"] = lambda cluster: cluster.faults.fail_next("Produce", "INVALID_RECORD")


def new_cluster() -> Cluster:
    config = {"listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"}
    return Cluster(config=config, schema_registry=True, topics={"orders": 3})


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with new_cluster() as started:
        yield started


def problems(cluster: Cluster) -> list[str]:
    inner, thread = async_cluster_and_thread_of(cluster)
    return thread.call(lambda: [fault.problem for fault in lasting_faults_of(inner)])


def assert_serves_clients(cluster: Cluster) -> None:
    """Use everything that one of the faults breaks."""
    cluster.create_topic("new")
    cluster.wait_in_sync()
    with RawClient.to(cluster.bootstrap_servers, PATIENCE_S) as client:
        assert "new" in {topic.name for topic in client.send(ApiKey.METADATA, 1, topics=None).topics}
    cluster.produce("orders", b"tea")
    assert not cluster.faults
    host, _, port = cluster.addresses("SSL").split(",")[0].rpartition(":")
    context = ssl.create_default_context(cafile=cluster.ca_file)
    with socket.create_connection((host, int(port))) as plain:
        context.wrap_socket(plain, server_hostname=host).close()
    with urllib.request.urlopen(f"{cluster.schema_registry_url}/subjects") as response:
        assert response.status == 200


def test_each_fault_that_has_a_repair_is_caused_here() -> None:
    assert {kind for kind in faults.cluster_faults() if kind.repair} <= set(map(type, FAULTS))


@pytest.mark.wide
@pytest.mark.parametrize("cause", CAUSES)
def test_fault_is_listed_until_restore_ends_it(cluster: Cluster, cause: str) -> None:
    snapshot = cluster.snapshot()
    CAUSES[cause](cluster)
    assert problems(cluster)
    cluster.restore(snapshot)
    assert problems(cluster) == []
    assert_serves_clients(cluster)


@pytest.mark.wide
@pytest.mark.parametrize("has_faults", [False, True])
def test_restore_reports_exactly_one_heal(cluster: Cluster, has_faults: bool) -> None:
    snapshot = cluster.snapshot()
    if has_faults:
        cause_all_faults(cluster)
    reported: list[object] = []
    cluster.on_fault.append(reported.append)
    cluster.restore(snapshot)
    cluster.pause(1)
    cluster.on_fault.remove(reported.append)
    assert reported == [faults.Heal(), faults.Pause(1)]


@pytest.mark.wide
@pytest.mark.parametrize("fault", [faults.StopSchemaRegistry(), faults.FailSchemaRegistry(503)], ids=repr)
def test_restore_keeps_a_registry_fault_that_is_older_than_the_snapshot(cluster: Cluster, fault: faults.Fault) -> None:
    """A fixture of a wider scope can break the registry for several tests."""
    healthy = cluster.snapshot()
    fault.apply(cluster)
    broken = cluster.snapshot()
    cluster.freeze_metadata(1)
    cluster.restore(broken)
    assert len(problems(cluster)) == 1
    with pytest.raises(urllib.error.URLError, match=r"refused|503") as raised:
        urllib.request.urlopen(f"{cluster.schema_registry_url}/subjects")
    if isinstance(raised.value, urllib.error.HTTPError):
        raised.value.close()
    cluster.restore(healthy)
    assert_serves_clients(cluster)


def test_restore_ends_a_registry_fault_that_has_replaced_an_older_one(cluster: Cluster) -> None:
    cluster.fail_schema_registry(delay=0.01)
    snapshot = cluster.snapshot()
    cluster.fail_schema_registry(500)
    cluster.restore(snapshot)
    assert_serves_clients(cluster)


@pytest.mark.long
def test_up_ends_all_faults_at_once(cluster: Cluster) -> None:
    inner, thread = async_cluster_and_thread_of(cluster)
    cause_all_faults(cluster)
    repair = ClusterRepair(inner)
    thread.run(repair.repair(None))  # the request is needed only to rescue a data folder
    until(lambda: not thread.call(repair.problems), "the cluster has not recovered")
    assert_serves_clients(cluster)


@pytest.mark.long
def test_lingering_cluster_ends_all_faults_but_keeps_its_registry_closed() -> None:
    cluster = new_cluster()
    cluster.start()
    inner, _ = async_cluster_and_thread_of(cluster)
    registry_url = cluster.schema_registry_url
    cause_all_faults(cluster)
    lingering = LingeringCluster(cluster, "a test")
    try:
        until(lambda: len(brokers_of(inner).nodes) == 3, "a broker is down")
        assert list(lasting_faults_of(inner)) == []
        with pytest.raises(urllib.error.URLError, match="refused"):
            urllib.request.urlopen(f"{registry_url}/subjects")
    finally:
        lingering.close()
        lingering.join()


def cause_all_faults(cluster: Cluster) -> None:
    """Break broker 1 in every way that leaves it running, and kill broker 2."""
    CAUSES["request rule"](cluster)
    for fault in FAULTS:
        if fault.repair != "restart":
            fault.apply(cluster)
    cluster.crash(2)
