"""Brokers in processes of their own lose nothing acknowledged when one file is damaged.

A seed draws the file, the damage, the replica, `min.insync.replicas`, the size of the log, and the
order of the stops and of the starts.
"""

import shutil
import signal
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from minikafka.core.base.errors import KafkaError
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.records.batch import Batch, split_batches
from tests.support.advice import follow_advice
from tests.support.mishaps import damage_file
from tests.support.patience import until
from tests.support.processes import HOST, BrokerProcess, free_ports

pytestmark = pytest.mark.nightly

REPLICAS = (1, 2, 3)
CONFIG = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "broker.heartbeat.interval.ms": 200,
    "broker.session.timeout.ms": 4_000,
    "replica.fetch.backoff.ms": 50,
    "controller.quorum.fetch.timeout.ms": 3_000,
}
LOGS = ("x-0/*.log", "__consumer_offsets-0/*.log", "__transaction_state-0/*.log")
IN_EVERY_LOG = (
    *LOGS,
    *[LOGS[0]] * 4,
    "x-0",
    "x-0/partition.metadata",
    "__cluster_metadata-0/*.log",
    ".kafka_cleanshutdown",
)
IN_LARGE_LOGS = (
    "x-0/*.index",
    "x-0/*.timeindex",
    "x-0/*.txnindex",
    "x-0/*.snapshot",
    "x-0/leader-epoch-checkpoint",
    "x-0/log-start-offset-checkpoint",
)


class Combination(NamedTuple):
    """What a seed draws; a large log has several segments, indexes and recovery points."""

    is_large: bool
    min_isr: int
    files: str
    damage: str
    replica: int
    stops: list[int]
    starts: list[int]
    end: signal.Signals


def drawn(draws: Random) -> Combination:
    """Return a combination. After SIGKILL, a log that lacks its end looks like a power loss."""
    is_large = draws.random() < 0.6
    files = draws.choice(IN_EVERY_LOG + (IN_LARGE_LOGS if is_large else ()))
    damage = draws.choice(("flip", "flip", "cut", "delete", "header"))
    if files == "x-0" or (damage == "header" and files not in LOGS):
        damage = "delete" if files == "x-0" else "flip"
    may_kill = damage == "flip" and files != ".kafka_cleanshutdown"
    end = signal.SIGKILL if may_kill and draws.random() < 0.3 else signal.SIGTERM
    stops = draws.sample(REPLICAS, 3)
    replica = draws.choice((stops[-1], *stops))  # the last one is the next leader
    starts = draws.sample(REPLICAS, 3)
    return Combination(is_large, draws.choice((1, 2)), files, damage, replica, stops, starts, end)


def write(client: dict[str, Any], count: int) -> list[bytes]:
    """Write transactions with offsets, abort every third, and return the committed values."""
    committed: list[bytes] = []
    producer = Producer({**client, "transactional.id": "t", "batch.num.messages": 10})
    producer.init_transactions()
    with closing(Consumer({**client, "group.id": "g"})) as member:
        for number in range(6):
            values = [b"%d %01000d" % (number, each) for each in range(count // 6)]
            producer.begin_transaction()
            for value in values:
                producer.produce("x", value)
            producer.flush()
            if number % 3 == 1:
                producer.abort_transaction()
                continue
            offsets = [TopicPartition("x", 0, number)]
            producer.send_offsets_to_transaction(offsets, member.consumer_group_metadata())
            producer.commit_transaction()
            committed += values
    return committed


def write_last(client: dict[str, Any]) -> None:
    """Write one more transaction, which needs the coordinator and the partition."""
    producer = Producer({**client, "transactional.id": "t"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("x", b"last")
    producer.commit_transaction()


def read(client: dict[str, Any]) -> tuple[list[bytes | None], int]:
    """Return the committed values of the topic, and the offset of the group."""
    values: list[bytes | None] = []
    with closing(Consumer({**client, "group.id": "g", "enable.auto.commit": False})) as reader:
        reader.assign([TopicPartition("x", 0, 0)])

        def is_at_the_end() -> bool:
            for message in reader.consume(1000, 0.05):
                assert message.error() is None, message.error()
                values.append(message.value())
            return values[-1:] == [b"last"]

        until(is_at_the_end, "the consumer does not reach the last record")
        return values[:-1], reader.committed([TopicPartition("x", 0)])[0].offset


def damage(directory: Path, chosen: Combination, draws: Random) -> None:
    """Damage one of the files that the combination names."""
    found = [each for each in sorted(directory.glob(chosen.files)) if each.stat().st_size]
    damage_file(draws.choice(found), chosen.damage, draws)


def start(broker: BrokerProcess, directory: Path) -> None:
    """Start a broker; if it refuses, do what its one line says."""
    broker.start()
    assert broker.process.stdout is not None
    if broker.process.stdout.readline():
        return
    _, complaints = broker.end(signal.SIGKILL)
    [line] = complaints.splitlines()
    follow_advice(line, directory)
    broker.start()
    broker.bootstrap()


def batches(directory: Path, log: str) -> list[bytes]:
    """Return the batches in the files of a log, without placeholders."""
    data = b"".join(each.read_bytes() for each in sorted((directory / log).glob("*.log")))
    found = split_batches(memoryview(data))
    return [bytes(batch.view) for batch in found if not is_placeholder(batch)]


def has_all(directory: Path, stored: dict[str, list[bytes]]) -> bool:
    """Return True if each log of a running broker begins with these batches."""
    try:
        same = all(batches(directory, log)[: len(each)] == each for log, each in stored.items())
    except OSError, KafkaError:
        return False  # damaged, or replaced at this moment
    return same and not list(directory.glob("*/*.damaged"))


@pytest.fixture(scope="module")
def own_ports() -> list[int]:
    """The ports of all combinations, because a process gets each free port only once."""
    return list(free_ports(5))


@pytest.mark.parametrize("seed", range(300))
def test_one_damaged_file_loses_no_acknowledged_record(seed: int, tmp_path: Path, own_ports: list[int]) -> None:
    """Clients find everything, each replica gets its records back, and no process ends."""
    draws = Random(seed)
    chosen = drawn(draws)
    print(chosen)
    *ports, voter_port = own_ports
    config = {**CONFIG, "min.insync.replicas": chosen.min_isr}
    config["transaction.state.log.min.isr"] = chosen.min_isr
    settings = [word for item in config.items() for word in ("--config", "{}={}".format(*item))]
    client = {
        "bootstrap.servers": f"{HOST}:{ports[0]}",
        "log_level": 0,
        "reconnect.backoff.max.ms": 200,
        "retry.backoff.ms": 20,
    }
    with ExitStack() as stack:
        # Broker 0 is the only voter and has no replica, so that every stop changes the ISR.
        brokers = [
            stack.enter_context(
                BrokerProcess(node, f"0@{HOST}:{voter_port}", *settings, port=port, data=tmp_path / str(node))
            )
            for node, port in enumerate(ports)
        ]
        for broker in brokers:
            broker.bootstrap()
        admin = create_topics(client)
        committed = write(client, 3000 if chosen.is_large else 300)
        logs = [pattern.partition("/")[0] for pattern in LOGS]
        until(lambda: is_settled(tmp_path, logs), "the replicas differ")
        stored = {log: batches(tmp_path / "1", log) for log in logs}
        for node in chosen.stops:
            brokers[node].end(chosen.end)
        damage(tmp_path / str(chosen.replica), chosen, draws)
        for node in chosen.starts:
            start(brokers[node], tmp_path / str(node))
        for node in REPLICAS:
            until(partial(has_all, tmp_path / str(node), stored), f"broker {node} lacks records")
        until(lambda: len(isr(admin)) == len(REPLICAS), "a replica is not in sync")
        write_last(client)
        assert read(client) == (committed, 5)
        for broker in brokers:
            assert broker.process.poll() is None
            _, complaints = broker.end(signal.SIGKILL)
            print(complaints, end="")
            assert "Traceback" not in complaints
            assert "removed the committed" not in complaints
    shutil.rmtree(tmp_path)


def create_topics(client: dict[str, Any]) -> AdminClient:
    """Create the topic and the internal topics on the three replicas."""
    admin = AdminClient(client)
    configs = {
        "x": {"segment.bytes": "1200000"},
        "__consumer_offsets": {"cleanup.policy": "compact"},
        "__transaction_state": {"cleanup.policy": "compact"},
    }
    topics = [NewTopic(name, 1, replica_assignment=[list(REPLICAS)], config=config) for name, config in configs.items()]
    for created in admin.create_topics(topics).values():
        created.result()
    return admin


def is_settled(root: Path, logs: list[str]) -> bool:
    """Return True if the replicas are equal, and the last transaction has its markers."""
    stored = {log: batches(root / "1", log) for log in logs}
    last = [Batch(memoryview(stored[log][-1])) for log in logs[:2]]
    is_equal = all(has_all(root / str(node), stored) for node in REPLICAS)
    return is_equal and all(batch.is_control for batch in last)


def isr(admin: AdminClient) -> list[int]:
    """Return the ISR of the topic."""
    return list(admin.list_topics("x").topics["x"].partitions[0].isrs)
