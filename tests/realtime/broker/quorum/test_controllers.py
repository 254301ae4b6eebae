"""Dedicated controllers, and what a cluster says when its metadata quorum lacks votes."""

import socket

import pytest

from minikafka import AsyncCluster, Cluster
from tests.support.both_worlds import in_both


def values(kafka):
    return [record.value for record in kafka.records("orders")]


@in_both
def test_dedicated_controllers_vote_but_are_not_brokers(run):
    async def body(kafka):
        assert (kafka.brokers, kafka.voters) == ((1, 2), (3, 4, 5))
        assert kafka.bootstrap_servers.count(":") == 2
        await kafka.create_topic("orders")
        assert set(kafka.describe("orders", 0).replicas) == {1, 2}
        metadata = await kafka.client().call(1, "Metadata", 12, {"topics": []})
        assert sorted(broker.node_id for broker in metadata.brokers) == [1, 2]
        assert metadata.controller_id in (1, 2)
        await kafka.crash(5)
        assert "controller 5 is down" in kafka.summary()
        await kafka.restart(5)
        assert await kafka.add_broker() == 6

    run(body, brokers=2, controllers=3)


@pytest.mark.wide
@pytest.mark.parametrize("victim", [None, 1, 3])
def test_cluster_with_a_dedicated_controller_is_restored(victim):
    with Cluster(2, controllers=1) as kafka:
        kafka.create_topic("orders")
        kafka.produce("orders", "tea")
        snapshot = kafka.snapshot()
        kafka.produce("orders", "coffee")
        if victim:
            kafka.crash(victim)
        kafka.restore(snapshot)
        kafka.create_topic("payments")
        assert (values(kafka), kafka.controller(), kafka.brokers) == ([b"tea"], 3, (1, 2))


def test_folder_keeps_its_dedicated_controllers_and_can_be_imported(tmp_path):
    with Cluster(2, controllers=3, data=tmp_path) as kafka:
        kafka.create_topic("orders")
        kafka.produce("orders", "tea")
    with Cluster(2, data=tmp_path) as kafka:
        assert (values(kafka), kafka.voters) == ([b"tea"], (3, 4, 5))
    with pytest.raises(RuntimeError, match="controllers=3"):
        Cluster(2, controllers=1, data=tmp_path).start()
    with Cluster(1, controllers=1, import_from=tmp_path / "broker-1" / "orders-0") as kafka:
        assert values(kafka) == [b"tea"]


def test_dedicated_controller_works_with_sasl_and_a_registry():
    options = {"security": "sasl_ssl", "transport": "tcp", "schema_registry": True}
    with Cluster(1, controllers=1, **options) as kafka:
        kafka.allow("app", "read", topic="orders")
        kafka.create_topic("orders")
        assert kafka.coordinator(group="billing") == 1
        assert kafka.groups() == []


@pytest.mark.parametrize("options", [{"controllers": -1}, {"controllers": 1, "voters": 1}])
def test_impossible_number_of_controllers_is_refused(options):
    with pytest.raises(ValueError, match="controllers"):
        AsyncCluster(**options)


@pytest.mark.wide
@in_both
def test_timeout_names_the_missing_voter_and_its_advice_works(run):
    async def body(kafka):
        await kafka.crash(1)
        advice = r"down: 1\); start 1 more voter .*controllers=1"
        with pytest.raises(TimeoutError, match=advice):
            await kafka.wait_until(kafka.controller, 0.01)
        await kafka.restart(1)
        assert (kafka.controller(), kafka.overview().quorum_problem) == (1, None)

    run(body, brokers=2)


@pytest.mark.wide
@in_both
def test_lost_vote_is_reported_until_it_is_restored(run):
    async def body(kafka):
        await kafka.crash(2)
        kafka.replace_disk(2)
        assert "the vote of broker 2 was lost" in kafka.summary()
        await kafka.restart(2)
        await kafka.crash(3)
        assert "up: 1; down: 3; disk replaced: 2" in kafka.summary()
        await kafka.restart(3)
        await kafka.remove_voter(2)
        await kafka.add_voter(2)
        assert kafka.overview().quorum_problem is None

    run(body)


@pytest.mark.wide
@in_both
def test_voters_that_are_cut_off_are_reported(run):
    async def body(kafka):
        kafka.network.partition(kafka.brokers, kafka.brokers)
        assert kafka.overview().quorum_problem.endswith("heal the network")

    run(body)


@in_both
def test_broker_is_never_cut_off_from_itself(run):
    async def body(kafka):
        await kafka.create_topic("orders")
        kafka.network.partition(1, kafka.brokers)
        kafka.network.set_link(1, kafka.brokers, latency=100)
        await kafka.wait_until(lambda: kafka.isr("orders", 0) == {1})
        await kafka.create_topic("payments", replication_factor=1)
        assert kafka.leader("payments", 0) == 1

    run(body, voters=1)


@in_both
def test_paused_controller_fences_no_broker(run):
    async def body(kafka):
        kafka.pause(1)
        with pytest.raises(TimeoutError, match="paused: 1"):
            await kafka.wait_until(lambda: kafka.overview().brokers[1].fenced, 1)

    run(body, brokers=2, config={"broker.session.timeout.ms": 600, "broker.heartbeat.interval.ms": 200})


@pytest.mark.wide
@pytest.mark.parametrize("brokers", [1, 5])
def test_restart_returns_when_the_broker_accepts_connections(brokers):
    with Cluster(brokers) as kafka:
        host, port = kafka.bootstrap_server.split(":")
        kafka.crash(1)
        kafka.restart(1)
        with socket.socket() as client:
            assert client.connect_ex((host, int(port))) == 0


def test_restart_does_not_wait_without_a_quorum(caplog):
    with Cluster(2) as kafka:
        kafka.crash(1)
        kafka.crash(2)
        kafka.restart(2)
    assert "refuses clients" not in caplog.text
