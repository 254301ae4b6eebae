"""Lost records with real files, snapshots, logins and the HTTP API."""

import json
from dataclasses import dataclass

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError

from minikafka import AsyncCluster, Cluster
from minikafka.cli import main
from minikafka.cluster.waits.conditions import predicate_condition
from tests.support.running_up import running


def lost_values(cluster):
    return [record.value for record in cluster.lost_records("orders")]


@pytest.mark.wide
@pytest.mark.parametrize("storage", ["small cache", "files", "memory"])
@pytest.mark.parametrize("fault", ["wiped", "unflushed"])
def test_records_are_known_after_a_fault_has_taken_the_only_copy(fault, storage, tmp_path):
    config = {"log.memory.max.bytes": 2_000} if storage == "small cache" else {}
    data = None if storage == "memory" else tmp_path
    with Cluster(1, config, controllers=1, data=data, topics=["orders"]) as cluster:
        written = [*cluster.produce("orders", b"order %d" % number) for number in range(50)]
        cluster.crash(1, "power" if fault == "unflushed" else "kill")
        if fault == "wiped":
            cluster.replace_disk(1)
        cluster.restart(1)
        cluster.wait_for_leader("orders")
        assert cluster.records("orders") + cluster.lost_records("orders") == written
        assert [event.reason for event in cluster.events.filter(kind="loss")] == [fault]


@pytest.mark.long
@pytest.mark.parametrize("brokers", [1, 2])
def test_damaged_record_is_lost_only_without_a_copy(brokers, tmp_path):
    with Cluster(brokers, controllers=1, data=tmp_path, topics=["orders"]) as cluster:
        for value in (b"tea", b"cake", b"jam"):
            cluster.produce("orders", value)
        for broker in reversed(cluster.brokers):
            cluster.stop(broker)
        (file,) = tmp_path.glob("broker-1/orders-0/*.log")
        file.write_bytes(file.read_bytes().replace(b"cake", b"coke"))
        for broker in cluster.brokers:
            cluster.restart(broker)
        if brokers == 1:
            cluster.wait_until(lambda: lost_values(cluster) == [b"cake"])
        else:
            cluster.wait_for_records("orders", 3)
            assert lost_values(cluster) == []
        assert [event.reason for event in cluster.events.filter(kind="loss")] == ["damaged"] * (2 - brokers)


@pytest.mark.long
def test_restore_returns_to_the_losses_of_its_snapshot_including_a_pending_one():
    def elect_follower():
        cluster.restart(follower)
        cluster.elect_leader("orders", 0, unclean=True)
        cluster.wait_for_leader("orders")

    with Cluster(2, controllers=1, topics=["orders"]) as cluster:
        leader, follower = cluster.describe("orders", 0).replicas
        empty = cluster.snapshot()
        cluster.produce("orders", b"undone")
        cluster.restore(empty)
        cluster.wait_for_leader("orders")
        assert lost_values(cluster) == []
        cluster.crash(follower)
        cluster.wait_until(lambda: cluster.isr("orders", 0) == {leader})
        cluster.produce("orders", b"cake")
        cluster.crash(leader)
        pending = cluster.snapshot()
        elect_follower()
        lost = cluster.snapshot()
        for snapshot, expected in ((empty, []), (lost, [b"cake"]), (pending, [b"cake"]), (empty, [])):
            cluster.restore(snapshot)
            if snapshot is pending:
                elect_follower()
            cluster.wait_for_leader("orders")
            assert lost_values(cluster) == expected


def test_polling_in_another_thread_outlasts_a_failover():
    with Cluster(2, controllers=1, topics=["orders"]) as cluster:
        leader, follower = cluster.describe("orders", 0).replicas
        cluster.network.partition(leader, follower)
        cluster.set_config({"min.insync.replicas": 2}, topic="orders")
        cluster.produce("orders", b"cake", acks=1)
        cluster.crash(leader)
        cluster.wait_until(lambda: cluster.lost_records("orders"))


def test_wait_until_raises_a_frozen_exception_of_its_predicate():
    @dataclass(frozen=True)
    class Refused(Exception):
        reason: str

    def refuse():
        raise Refused("no stock")

    with pytest.raises(Refused):
        predicate_condition(refuse)()


async def test_failed_login_is_the_first_line_of_the_summary():
    async with AsyncCluster(1, security="sasl_plaintext") as cluster:
        settings = {**cluster.client_settings("aiokafka"), "client_id": "shop", "sasl_plain_password": "wrong"}
        producer = AIOKafkaProducer(**settings)
        with pytest.raises(KafkaError):
            await producer.start()
        await producer.stop()
        first_line = cluster.summary().partition("brokers up:")[0]
    assert "client shop: its login failed once, with SASL_AUTHENTICATION_FAILED" in first_line


@pytest.mark.long
def test_command_prints_every_page_of_records_as_consume_does(capsys, monkeypatch):
    def run(*arguments, code=0):
        assert main([*arguments]) == code
        return capsys.readouterr()

    with running("--brokers", "1", "--controllers", "1", "--topic", "orders:2:1") as up:
        monkeypatch.setenv("MINIKAFKA_HTTP", up.url)
        hostile = {"key": "\x1b[2J", "value": {"base64": "/wA="}, "headers": [{"key": "h", "value": None}]}
        records = [hostile, {"key": "gone", "value": None}, *({"value": str(number)} for number in range(6_000))]
        for partition in (0, 1):
            up.ask(f"/v1/topics/orders/partitions/{partition}/records", {"records": records})
        stored = run("consume", "orders", "--from-beginning", "--exit-at-end", "--format", "json").out.splitlines()
        assert run("lost").out == ""
        run("crash", "1")
        assert "not final: orders-0 has no leader" in run("lost", code=1).err
        run("replace-disk", "1")
        run("restart", "1")
        run("wait", "for-leader", "orders", "--timeout", "300")
        lost = run("lost", "orders", "--format", "json").out.splitlines()
        assert lost == sorted(stored, key=lambda line: json.loads(line)["partition"])
        assert run("lost", code=1).out.count("lost 6,002 records at offsets 0 to 6001") == 2
        assert "\nlost orders-1 records=6002 offsets=0-6001 reason=" in run("status").out
        assert "needs a topic" in run("lost", "--format", "json", code=2).err
        assert "there is no topic 'order'" in run("lost", "order", code=1).err


def test_command_says_why_it_cannot_know_the_losses_of_other_brokers(capsys):
    with Cluster(1) as cluster:
        assert main(["lost", "--http", f"http://{cluster.bootstrap_server}", "--timeout", "300"]) == 1
    assert "The brokers of `minikafka broker` and of Apache Kafka cannot" in capsys.readouterr().err


def test_groups_that_had_committed_a_lost_record_survive_a_restore():
    def groups():
        cluster.wait_for_leader("orders")
        return [cluster.committed_by(record) for record in cluster.lost_records("orders")]

    def lose_disk():
        cluster.crash(1)
        cluster.replace_disk(1)

    with Cluster(1, controllers=1, topics=["orders"]) as cluster:
        cluster.produce("orders", [b"tea", b"cake"])
        unread = cluster.snapshot()
        reset = ["groups", "reset", "billing", "--topic", "orders", "--to", "1"]
        assert main([*reset, "-b", cluster.bootstrap_servers]) == 0
        lose_disk()
        pending = cluster.snapshot()
        cluster.restart(1)
        assert groups() == [["billing"], []]
        lost = cluster.snapshot()
        cluster.restore(unread)
        lose_disk()
        cluster.restart(1)
        assert groups() == [[], []]
        cluster.restore(lost)
        assert groups() == [["billing"], []]
        cluster.restore(pending)
        cluster.restart(1)
        assert groups() == [["billing"], []]
