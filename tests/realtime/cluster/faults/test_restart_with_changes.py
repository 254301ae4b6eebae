"""A broker returns with another port, release or config."""

import asyncio
import socket

import pytest
from aiokafka.errors import MessageSizeTooLargeError
from confluent_kafka import Producer

from minikafka import Cluster, faults, sim
from minikafka.cli import main
from minikafka.core.config.values import ConfigError
from minikafka.core.wire.versions import ApiKey
from tests.support.both_worlds import in_both, producing
from tests.support.http_api import serving


@pytest.mark.long
@in_both
def test_client_follows_a_broker_to_its_new_port(run):
    """The old address refuses connections, and a later restart keeps the new one."""

    async def body(cluster):
        await cluster.create_topic("orders", replication_factor=1)
        await cluster.move_leader("orders", 0, 3)
        before = cluster.bootstrap_servers.split(",")
        async with producing(cluster.bootstrap_servers) as producer:
            await producer.send_and_wait("orders", b"old")
            await cluster.stop(3)
            await cluster.restart(3, port=0)
            await producer.send_and_wait("orders", b"new")
        after = cluster.bootstrap_servers.split(",")
        assert [a == b for a, b in zip(before, after, strict=True)] == [True, True, False]
        assert [each.value for each in cluster.records("orders")] == [b"old", b"new"]
        host, port = before[2].split(":")
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(host, int(port))
        await cluster.crash(3)
        await cluster.restart(3)
        assert cluster.bootstrap_servers.split(",") == after

    run(body)


@in_both
def test_restart_config_applies_only_to_the_restarted_broker(run):

    async def body(cluster):
        await cluster.create_topic("orders")
        await cluster.stop(2)
        await cluster.broker(2).restart(config={"message.max.bytes": 200})
        await cluster.move_leader("orders", 0, 2)
        async with producing(cluster.bootstrap_servers) as producer:
            with pytest.raises(MessageSizeTooLargeError):
                await producer.send_and_wait("orders", bytes(500))
        await cluster.move_leader("orders", 0, 1)
        await cluster.produce("orders", bytes(500))

    run(body)


@pytest.mark.long
@in_both
def test_rolling_upgrade_keeps_records_and_feature_levels(run):
    """As in Kafka, only `kafka-features` raises the levels."""

    async def body(cluster):
        await cluster.create_topic("orders", config={"min.insync.replicas": 2})
        async with producing(cluster.bootstrap_servers) as producer:
            for broker in cluster.brokers:
                await cluster.stop(broker)
                await cluster.restart(broker, version="4.4", config={"num.partitions": 2})
                await cluster.wait_in_sync("orders", timeout=120)
                await producer.send_and_wait("orders", b"%d" % broker)
        assert [each.value for each in cluster.records("orders")] == [b"1", b"2", b"3"]
        for node in cluster._nodes.values():
            assert node.config.release == "4.4"
            assert node.broker.image.feature_level("metadata.version") == 21
            assert node.broker.image.feature_level("transaction.version") == 0
            assert "log.message.timestamp.after.max.ms" not in node.config.explicit

    run(body, version="3.9")


@pytest.mark.long
def test_librdkafka_uses_a_newer_produce_version_with_the_upgraded_broker():
    """The upgraded broker gets a newer Produce request than the old one."""
    with Cluster(2, version="3.0") as cluster:
        cluster.create_topic("orders", partitions=2)
        cluster.stop(2)
        cluster.restart(2, version=4.0)
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
        for partition in (0, 1):
            cluster.move_leader("orders", partition, partition + 1)
        for partition in (0, 1):
            producer.produce("orders", b"x", partition=partition)
        assert producer.flush(120) == 0
        used = {e.broker: e.version for e in cluster.requests.filter(api=ApiKey.PRODUCE)}
        assert used[1] == 9 < used[2]


def test_invalid_restart_option_leaves_the_broker_unchanged():
    with Cluster(1, security="ssl") as cluster, socket.create_server(("127.0.0.1", 0)) as taken:
        before = cluster.bootstrap_servers
        cluster.crash(1)
        for change, error, words in [
            ({"port": 70_000}, ValueError, "between 0 and 65535"),
            ({"port": "9092"}, TypeError, "whole number"),
            ({"port": taken.getsockname()[1]}, OSError, "in use"),
            ({"version": "9"}, ValueError, "version must be"),
            ({"version": "3.9"}, ValueError, 'create the cluster with version="3.9"'),
            ({"config": {"num.partitions": "x"}}, ConfigError, "num.partitions"),
            ({"config": {"node.id": 7}}, ConfigError, "cannot change node.id"),
            ({"config": {"listeners": "A://:1"}}, ConfigError, "give port"),
            ({"config": {"ssl.keystore.location": "a"}}, ConfigError, "listener.name.ssl."),
        ]:
            with pytest.raises(error, match=words):
                cluster.restart(1, **change)
        cluster.restart(1)
        assert cluster.bootstrap_servers == before


def test_simulated_restart_fault_moves_the_broker_to_its_new_port():
    fault = faults.Restart(2, 9500, "4.4", {"num.partitions": 7})
    seen = []

    async def scenario(s):
        s.broker(2).crash()
        s.on_fault.append(seen.append)
        fault.apply(s)
        await s.wait_until(lambda: s.broker(2).running)
        return s.bootstrap_servers

    assert sim.run(scenario, seed=1).value == "b1:9092,b2:9500,b3:9092"
    assert seen[0] == fault
    assert str(fault).endswith("on port 9500 as Kafka 4.4 with another num.partitions")


async def test_restart_command_changes_port_and_config_over_http(capsys):
    async with serving() as api:

        async def command(*words):
            arguments = ["restart", "1", *words, "--http", api.server.url]
            return await asyncio.to_thread(main, arguments)

        before = api.cluster.bootstrap_servers
        await api.cluster.crash(1)
        assert await command("--config", "num.partitions") == 2
        assert "KEY=VALUE" in capsys.readouterr().err
        assert (await api.post("/v1/brokers/1/restart?config=x")).status == 400
        assert await command("--port", "0", "--version", "4.4", "--config", "num.partitions=5") == 0
        assert api.cluster.bootstrap_servers != before
        assert api.cluster._nodes[1].config.num_partitions == 5
