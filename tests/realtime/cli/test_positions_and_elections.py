"""Relative times, offsets beyond the end, and elections without a partition."""

import time

import httpx
import pytest

from minikafka import Cluster, HttpServer, Record
from minikafka.cli import main


@pytest.fixture
def kafka(monkeypatch):
    with Cluster(3) as cluster, HttpServer(cluster) as server:
        monkeypatch.setenv("MINIKAFKA_HTTP", server.url)
        cluster.url = server.url
        yield cluster


@pytest.fixture
def cli(capsys):
    def run(line, code=0):
        assert main(line.split()) == code
        return capsys.readouterr()

    return run


@pytest.mark.parametrize(("ago", "offset"), [("-2d", 0), ("-2.5h", 1), ("-1h30m", 2), ("-900s", 3)])
def test_time_with_a_minus_sign_counts_back_from_now(kafka, cli, ago, offset):
    kafka.create_topic("orders")
    hours_ago = [int((time.time() - hours * 3600) * 1000) for hours in (3, 2, 1, 0)]
    kafka.produce("orders", [Record("", 0, 0, at_ms, None, b"tea") for at_ms in hours_ago])
    cli(f"groups reset billing --topic orders --to {ago}")
    assert kafka.group("billing").committed == {("orders", 0): offset}


def test_reset_beyond_the_end_of_every_partition_changes_nothing(kafka, cli):
    kafka.create_topic("orders", partitions=2)
    kafka.produce("orders", ["tea", "milk"], partition=0)
    cli("groups reset billing --topic orders --to earliest")
    assert "the highest end is 2" in cli("groups reset billing --to 20260301", 1).err
    body = {"group": "billing", "topic": "orders", "to": "offset", "value": 3}
    answer = httpx.post(f"{kafka.url}/v1/groups/reset-offsets", json=body, trust_env=False)
    assert answer.json()["error"]["name"] == "OFFSET_OUT_OF_RANGE"
    assert set(kafka.group("billing").committed.values()) == {0}
    cli("groups reset billing --to 2")
    assert kafka.group("billing").committed == {("orders", 0): 2, ("orders", 1): 0}


def test_election_without_a_partition_covers_the_topic_or_the_cluster(kafka, cli):
    def leaders(topic):
        return sorted(kafka.leader(topic, number) for number in range(3))

    for topic in ("orders", "audit"):
        kafka.create_topic(topic, partitions=3)
    kafka.stop(2)
    assert "failed in 2 partitions" in cli("elect-leader", 1).err
    kafka.restart(2)
    kafka.wait_in_sync()
    assert cli("elect-leader orders").out.endswith(" leader=2\n")
    assert leaders("orders") == [1, 2, 3] != leaders("audit")
    cli("elect-leader")
    assert leaders("audit") == [1, 2, 3]
    assert "already" in cli("elect-leader").err
    assert "give TOPIC and PARTITION" in cli("elect-leader orders --unclean", 2).err
    cli("elect-leader orders 0")
    cli("wait for-leader orders 2")
    cli("wait for-leader orders --partition 2")
    cli("wait for-leader orders 3 --timeout 0.1", 1)


def test_groups_list_fails_while_a_coordinator_is_down(cli):
    with Cluster(2, controllers=1, config={"offsets.topic.replication.factor": 1}) as kafka:
        kafka.create_topic("orders")
        servers = f"-b {kafka.bootstrap_servers}"
        cli(f"groups reset billing --topic orders --to 0 {servers}")
        assert cli(f"groups list {servers}").out == "billing\n"
        kafka.stop(kafka.coordinator(group="billing"))
        assert "a coordinator is down" in cli(f"groups list {servers}", 1).err
        assert "the coordinator of the group" in cli(f"groups describe billing {servers} --timeout 1", 1).err
