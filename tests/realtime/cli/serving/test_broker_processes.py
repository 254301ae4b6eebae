"""Three voters in three processes: one is killed under load, and nothing acknowledged is lost."""

import json
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import psutil
import pytest
from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.patience import until
from tests.support.processes import HOST, BrokerProcess, free_ports

PARTITIONS = 3
# Times after which brokers in processes of their own miss each other: long enough that a process
# which waits for a processor is not taken for a dead one.
CONFIG = {
    "min.insync.replicas": 2,
    "broker.heartbeat.interval.ms": 200,
    "broker.session.timeout.ms": 4_000,
    "replica.lag.time.max.ms": 4_000,
    "replica.fetch.wait.max.ms": 100,
    "replica.fetch.backoff.ms": 50,
    "controller.quorum.fetch.timeout.ms": 3_000,
    "controller.quorum.election.timeout.ms": 1_500,
}
UNCOMMITTED_END = re.compile(
    r"removed the offsets \d+ to \d+ of orders-\d, to follow the log of another replica\. .*\n"
)
"""What a leader prints if it was killed between an append and its replication. The line about
committed records has other words, and does not match."""


@pytest.fixture
def brokers(tmp_path: Path) -> Iterator[dict[int, BrokerProcess]]:
    """Three brokers with files, the metadata quorum all of them."""
    ports = free_ports(6)
    voters = ",".join([f"{broker}@{HOST}:{ports[2 + broker]}" for broker in (1, 2, 3)])
    settings = [word for item in CONFIG.items() for word in ("--config", "{}={}".format(*item))]
    with ExitStack() as stack:
        yield {
            broker: stack.enter_context(
                BrokerProcess(broker, voters, *settings, port=ports[broker - 1], data=tmp_path / str(broker))
            )
            for broker in (1, 2, 3)
        }


class Load:
    """A producer that writes continuously with acks=all, and tracks the acknowledged records."""

    def __init__(self, bootstrap: str) -> None:
        self.acknowledged: list[tuple[int, bytes]] = []
        self.failed: list[str] = []
        self.heard = [0] * PARTITIONS
        self._sent = 0
        self._producer = Producer(
            {"bootstrap.servers": bootstrap, "acks": "all", "linger.ms": 1, "retry.backoff.ms": 20}
        )

    def go_on(self) -> None:
        """Send a record to each partition, and hear of earlier ones."""
        for partition in range(PARTITIONS):
            self._sent += 1
            value = b"%d" % self._sent
            self._producer.produce("orders", value, partition=partition, on_delivery=self._delivered)
        self._producer.poll(0.01)

    def _delivered(self, error: KafkaError | None, message: Message) -> None:
        value, partition = message.value(), message.partition()
        assert value is not None
        assert partition is not None
        if error is None:
            self.acknowledged.append((partition, value))
            self.heard[partition] += 1
        else:
            self.failed.append(str(error))

    def through(self, condition: Callable[[], bool]) -> None:
        """Send until the condition holds."""

        def step() -> bool:
            self.go_on()
            return condition()

        until(step, "not true in time")

    def more(self, count: int = 40) -> None:
        """Send until so many more were acknowledged, in each partition."""

        wanted = [heard + count for heard in self.heard]
        self.through(lambda: all(now >= want for now, want in zip(self.heard, wanted, strict=True)))

    def end(self) -> None:
        """Return when every record has its answer."""
        assert self._producer.flush() == 0


def read_all(bootstrap: str) -> set[tuple[int, bytes]]:
    """Return what a consumer finds from the beginning to the end."""
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "reader",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
        }
    )
    consumer.assign([TopicPartition("orders", each, 0) for each in range(PARTITIONS)])
    found: set[tuple[int, bytes]] = set()
    at_end = 0
    while at_end < PARTITIONS:
        message = consumer.poll()
        assert message is not None
        if message.error() is None:
            partition, value = message.partition(), message.value()
            assert partition is not None
            assert value is not None
            found.add((partition, value))
        else:
            assert message.error().code() == KafkaError._PARTITION_EOF
            at_end += 1
    consumer.close()
    return found


def in_sync(admin: AdminClient) -> list[set[int]]:
    """Return the ISR of each partition."""
    topic: Any = admin.list_topics("orders").topics["orders"]
    return [set(topic.partitions[each].isrs) for each in range(PARTITIONS)]


@pytest.mark.client
@pytest.mark.long
def test_killed_controller_process_rejoins_the_isr_and_no_acknowledged_record_is_lost(
    brokers: dict[int, BrokerProcess],
) -> None:
    bootstrap = ",".join([broker.bootstrap() for broker in brokers.values()])
    admin = AdminClient({"bootstrap.servers": bootstrap})
    for created in admin.create_topics([NewTopic("orders", PARTITIONS, 3)]).values():
        created.result()
    load = Load(bootstrap)
    load.more()
    victim: int = admin.list_topics().controller_id
    code, _ = brokers[victim].end(signal.SIGKILL)
    assert code == -signal.SIGKILL
    load.through(lambda: all(victim not in isr for isr in in_sync(admin)))
    load.more()
    brokers[victim].start()
    brokers[victim].bootstrap()
    load.through(lambda: all(isr == {1, 2, 3} for isr in in_sync(admin)))
    load.more()
    load.end()
    assert load.failed == []
    assert set(load.acknowledged) - read_all(bootstrap) == set()
    for node, broker in brokers.items():
        code, complaints = broker.end(signal.SIGTERM)
        assert (code, UNCOMMITTED_END.sub("", complaints) if node == victim else complaints) == (0, "")


def halting_line(broker: BrokerProcess) -> str:
    """Return the only line of a broker that has halted."""
    code, complaints = broker.end(signal.SIGKILL)
    assert (code, len(complaints.splitlines())) == (1, 1), complaints
    return complaints


def create_topic(address: str, partitions: int) -> None:
    """Create the topic `orders` on all three brokers."""
    admin = AdminClient({"bootstrap.servers": address, "log_level": 0})
    admin.create_topics([NewTopic("orders", partitions, 3)])["orders"].result()


@pytest.mark.long
@pytest.mark.skipif(not hasattr(psutil, "RLIMIT_FSIZE"), reason="limits the size of files")
def test_full_disk_halts_a_follower_with_a_one_line_error(brokers: dict[int, BrokerProcess]) -> None:
    address, *_ = [broker.bootstrap() for broker in brokers.values()]
    create_topic(address, 1)
    producer = Producer({"bootstrap.servers": address, "acks": 1, "log_level": 0})
    leader = producer.list_topics("orders").topics["orders"].partitions[0].leader
    follower = brokers[leader % 3 + 1]
    psutil.Process(follower.process.pid).rlimit(psutil.RLIMIT_FSIZE, (0, 0))

    def has_halted() -> bool:
        producer.produce("orders", b"a")
        producer.poll(0.05)
        return follower.process.poll() is not None

    until(has_halted, "the broker goes on")
    producer.purge()
    producer.flush(0)
    assert "cannot use" in halting_line(follower)


@pytest.mark.nightly
@pytest.mark.skipif(not hasattr(signal, "SIGSTOP"), reason="pauses a process")
def test_voter_halts_if_the_new_controller_has_lost_committed_metadata(
    brokers: dict[int, BrokerProcess], tmp_path: Path
) -> None:
    """Two voters with empty directories elect one of them, while the third is paused."""

    def epoch(broker: int) -> int:
        state = tmp_path / str(broker) / "__cluster_metadata-0" / "quorum-state"
        return int(json.loads(state.read_text())["leaderEpoch"]) if state.exists() else 0

    address, *_ = [broker.bootstrap() for broker in brokers.values()]
    create_topic(address, 40)
    until((tmp_path / "1" / "orders-0").exists, "broker 1 lacks the topic")

    def minikafka(*words: str, text: str = "") -> str:
        command = [sys.executable, "-m", "minikafka", *words]
        return subprocess.check_output(command, input=text, text=True)

    minikafka("produce", "orders", "--partition", "0", "-b", address, text="kept\n")
    brokers[1].process.send_signal(signal.SIGSTOP)
    for broker in (2, 3):
        brokers[broker].end(signal.SIGKILL)
        (tmp_path / str(broker)).rename(tmp_path / f"backup-{broker}")
    while epoch(2) <= epoch(1):
        for broker in (2, 3):
            if brokers[broker].process.returncode is None:
                brokers[broker].end(signal.SIGKILL)
            brokers[broker].start()
        for broker in (2, 3):
            brokers[broker].bootstrap()
    brokers[1].process.send_signal(signal.SIGCONT)
    until(lambda: brokers[1].process.poll() is not None, "the broker goes on")
    assert "Restore their data directories" in halting_line(brokers[1])
    for broker in (2, 3):
        brokers[broker].end(signal.SIGKILL)
        shutil.rmtree(tmp_path / str(broker))
        (tmp_path / f"backup-{broker}").rename(tmp_path / str(broker))
    for process in brokers.values():
        process.start()
    address, *_ = [process.bootstrap() for process in brokers.values()]
    command = ["consume", "orders", "--from-beginning", "-e", "-b", address]
    assert minikafka(*command, "--partition", "0") == "kept\n"
