"""After a mistake in one broker's folder, `minikafka up --data` has everything that it had."""

import itertools
import json
import shutil
import signal
import urllib.request
from contextlib import closing
from functools import cache
from random import Random

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from minikafka import Cluster
from minikafka.cli import main
from tests.support.advice import follow_advice
from tests.support.mishaps import MISTAKES, PARTITIONS, read_all
from tests.support.patience import PATIENCE_S
from tests.support.running_up import running

VERSIONS = "/subjects/x-value/versions"
IN_THE_GATE = [("empty data directory", "SIGKILL", 2, 1), ("backup of a running broker", "SIGKILL", 3, 1)]


def up(data, *options):
    """Run a cluster with default settings."""
    return running("--data", str(data), "--schema-registry-port", "0", *options, config=())


def ask_registry(url, schema=None):
    """Register a schema, or list the versions."""
    body = schema and json.dumps({"schema": schema}).encode()
    request = urllib.request.Request(url + VERSIONS, body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def write(cluster, day):
    """Write records, an offset and a schema; return the records."""
    client = {"bootstrap.servers": cluster.bootstrap}
    records, errors = set(), []
    producer = Producer(client)
    for number, (topic, index) in itertools.product(range(40), PARTITIONS):
        value = f"{day} {number:0{20_000 if (topic, index) == PARTITIONS[0] else 20}}"
        producer.produce(topic, value, partition=index, on_delivery=lambda e, _: errors.append(e))
        records.add((topic, index, value))
    producer.flush()
    assert errors == [None] * len(records)
    with closing(Consumer({**client, "group.id": "g"})) as consumer:
        consumer.commit(offsets=[TopicPartition("x", 0, day)], asynchronous=False)
    ask_registry(cluster.next_value(), '"int"' if day == 1 else '"long"')
    return records


@pytest.fixture(scope="module")
def first_days(tmp_path_factory):
    """A function that returns the folder of a cluster with its backups, and its records."""

    @cache
    def run(ending, min_isr):
        root = tmp_path_factory.mktemp("days")
        data = root / "data"
        config = {"min.insync.replicas": min_isr} if min_isr > 1 else {}
        with Cluster(data=data, config=config) as first:
            first.create_topic("y")
            first.produce("y", [b"deleted"] * 200)
            shutil.copytree(data / "broker-1/y-0", root / "earlier")
            first.delete_topic("y")
        with up(data, "--topic", "x:2:segment.bytes=1048576", "--topic", "y") as cluster:
            records = write(cluster, 1)
        shutil.copytree(data, root / "cold")
        with up(data) as cluster:
            cluster.process.send_signal(signal.SIGSTOP)
            shutil.copytree(data, root / "hot")
            cluster.process.send_signal(signal.SIGCONT)
            records |= write(cluster, 2)
            cluster.process.send_signal(signal.Signals[ending])
            cluster.process.wait()
        return root, records

    return run


@pytest.mark.parametrize(
    ("mistake", "ending", "victim", "min_isr"),
    [
        pytest.param(*case, marks=pytest.mark.long if case in IN_THE_GATE else pytest.mark.nightly)
        for case in itertools.product(MISTAKES, ("SIGTERM", "SIGHUP", "SIGKILL"), (1, 2, 3), (1, 2))
    ],
)
def test_file_damage_in_one_brokers_folder_loses_no_records_offsets_or_schemas(
    first_days, tmp_path, capfd, mistake, ending, victim, min_isr
):
    """If the start is refused, the test does what the message says."""
    root, records = first_days(ending, min_isr)
    data, name = tmp_path / "data", f"broker-{victim}"
    shutil.copytree(root / "data", data)
    for backup in (f"cold/{name}", f"hot/{name}", "earlier"):
        (data / backup.partition("/")[0]).symlink_to(root / backup)
    MISTAKES[mistake](data / name, Random(f"{ending} {victim} {min_isr}"))
    for _ in range(2):
        with up(data) as cluster:
            if cluster.bootstrap:
                assert read_all({"bootstrap.servers": cluster.bootstrap}) == (records, 2)
                assert ask_registry(cluster.next_value()) == [1, 2]
                cluster.ask("/v1/waits/in-sync", {"timeout": PATIENCE_S})
                break
        follow_advice(capfd.readouterr().err.splitlines()[-1], data / name)
    assert cluster.bootstrap
    assert "Traceback" not in capfd.readouterr().err
    shutil.rmtree(data)


@pytest.mark.long
def test_consume_error_for_a_corrupt_segment_names_the_partition_and_the_offset(tmp_path, capsys):
    with Cluster(brokers=1, topics=["orders"], data=tmp_path) as cluster:
        cluster.produce("orders", [b"tea"] * 100)
    (log,) = tmp_path.glob("broker-1/orders-0/*.log")
    log.write_bytes(log.read_bytes()[:100])
    with Cluster(brokers=1, data=tmp_path) as cluster:
        assert main(["consume", "orders", "--exit-at-end", "--timeout=2", "-b", cluster.bootstrap_servers]) == 1
    assert "CORRUPT_MESSAGE: broker 1 cannot read orders-0 at offset 0" in capsys.readouterr().err
