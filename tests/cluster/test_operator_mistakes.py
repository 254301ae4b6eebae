"""After an operator's mistake on one broker, every acknowledged record is in the log or set aside.

The brokers are processes with files. A seed draws the mistake, the broker that it hits, the voters,
`min.insync.replicas`, the signal, and the order of the stops and of the starts.
"""

import itertools
import json
import select
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from random import Random

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.advice import follow_advice
from tests.support.patience import until
from tests.support.processes import HOST, BrokerProcess, free_ports

REPLICAS = [1, 2, 3]
PLACES = [("x", 0), ("x", 1), ("y", 0)]
CONFIG = {
    "broker.heartbeat.interval.ms": 200,
    "broker.session.timeout.ms": 6_000,
    "replica.fetch.backoff.ms": 50,
    "controller.quorum.fetch.timeout.ms": 3_000,
    "auto.create.topics.enable": "false",
}


def put(source, target):
    """Replace a directory with a copy of another one."""
    shutil.rmtree(target)
    shutil.copytree(source, target)


def swap(one, other):
    """Give two directories each other's names."""
    one.rename(spare := one.with_name("spare"))
    other.rename(one)
    spare.rename(other)


def delete_files(data, draws):
    """Delete any files of a log."""
    files = sorted((data / "x-0").iterdir())
    for file in draws.sample(files, draws.randint(1, len(files))):
        file.unlink()


def delete_oldest_files(data, _):
    """Delete the first segment, and the file that says where the log starts."""
    for file in (data / "x-0" / "log-start-offset-checkpoint", *data.glob(f"x-0/{0:020}.*")):
        file.unlink()


MISTAKES = {
    "old backup": lambda data, _: put(data.parent / "cold", data),
    "backup of a running broker": lambda data, _: put(data.parent / "hot", data),
    "backup copied over the files": lambda data, _: shutil.copytree(
        data.parent / "cold", data, dirs_exist_ok=True
    ),
    "old folder of the partition": lambda data, _: put(data.parent / "cold/x-0", data / "x-0"),
    "folder of an earlier topic": lambda data, _: put(data.parent / "earlier", data / "y-0"),
    "swapped partitions": lambda data, _: swap(data / "x-0", data / "x-1"),
    "swapped topics": lambda data, _: swap(data / "x-0", data / "y-0"),
    "deleted files": delete_files,
    "deleted oldest files": delete_oldest_files,
    "deleted folder": lambda data, _: shutil.rmtree(data / "x-0"),
    "deleted data directory": lambda data, _: shutil.rmtree(data),
}


class Brokers:
    """Three replicas, which are the voters or have a separate one, and their clients."""

    def __init__(self, stack, root, ports, draws):
        self.root, self.acked, self.said, self.starting = root, set(), "", []
        self._numbers = itertools.count()
        voters = draws.choice(([0], REPLICAS))
        quorum = ",".join(f"{node}@{HOST}:{ports[4 + node]}" for node in voters)
        config = {**CONFIG, "min.insync.replicas": draws.choice((1, 1, 2))}
        settings = [
            word for item in config.items() for word in ("--set", "{}={}".format(*item))
        ]
        print(voters, config)
        self.nodes = {
            node: stack.enter_context(
                BrokerProcess(node, quorum, *settings, port=ports[node], data=root / str(node))
            )
            for node in {*voters, *REPLICAS}
        }
        self.client = {
            "bootstrap.servers": ",".join(each.bootstrap() for each in self.nodes.values()),
            "log_level": 0,
            "reconnect.backoff.max.ms": 200,
        }

    def create(self, admin, name, partitions):
        config = {"segment.bytes": "1048576"}
        topic = NewTopic(
            name, partitions, replica_assignment=[REPLICAS] * partitions, config=config
        )
        admin.create_topics([topic])[name].result()

    def write(self, count):
        """Write to all three replicas. The first partition gets several segments."""
        until(self.is_in_sync, "a replica is not in sync")
        producer = Producer({**self.client, "acks": "all", "batch.num.messages": 5})

        def delivered(error, record):
            assert error is None
            self.acked.add((record.topic(), record.partition(), record.value().decode()))

        expected = len(self.acked) + count * len(PLACES)
        for number in itertools.islice(self._numbers, count * len(PLACES)):
            topic, partition = place = PLACES[number % len(PLACES)]
            value = f"{number:0{20_000 if place == PLACES[0] else 20}}"
            producer.produce(topic, value, partition=partition, on_delivery=delivered)
        producer.flush()
        assert len(self.acked) == expected

    def stop(self, node, number):
        self.said += self.nodes[node].end(number)[1]

    def is_in_sync(self):
        """Follow the advice of each broker that has refused to start, and look at the ISRs."""
        for node, broker in self.nodes.items():
            if broker.process.poll() is not None:
                self.stop(node, signal.SIGKILL)
                follow_advice(self.said.splitlines()[-1], self.root / str(node))
                broker.start()
        with suppress(KafkaException, KeyError):
            found = AdminClient(self.client).list_topics(timeout=2)
            states = [found.topics[topic].partitions[number] for topic, number in PLACES]
            is_ready = all(
                select.select([b.process.stdout], [], [], 0)[0] for b in self.starting
            )
            return is_ready and all(len(state.isrs) == len(REPLICAS) for state in states)
        return False

    def read(self):
        """Return the records of all partitions."""
        config = {**self.client, "group.id": "g", "enable.partition.eof": True}
        config |= {"enable.auto.commit": False, "auto.offset.reset": "earliest"}
        records, ended = set(), set()
        with closing(Consumer(config)) as reader:
            reader.assign([TopicPartition(*place, 0) for place in PLACES])

            def is_at_the_end():
                for record in reader.consume(1000, 0.1):
                    if record.error() is None:
                        records.add(
                            (record.topic(), record.partition(), record.value().decode())
                        )
                    elif record.error().name() == "_PARTITION_EOF":
                        ended.add((record.topic(), record.partition()))
                return len(ended) == len(PLACES)

            until(is_at_the_end, "a consumer does not reach the end")
        return records


def recovered(directory):
    """Return the records that `minikafka recover` prints."""
    command = [sys.executable, "-m", "minikafka", "recover", str(directory)]
    lines = subprocess.run(command, capture_output=True, check=True).stdout.splitlines()
    return {
        (each["topic"], each["partition"], each["value"]) for each in map(json.loads, lines)
    }


@pytest.fixture(scope="module")
def own_ports():
    """The ports of all combinations, because a process gets each free port only once."""
    return list(free_ports(8))


@pytest.mark.parametrize(
    "seed",
    [pytest.param(n, marks=pytest.mark.nightly if n else pytest.mark.long) for n in range(100)],
)
def test_every_acknowledged_record_is_in_the_log_or_set_aside(seed, tmp_path, own_ports):
    """Only a mistake that looks like a power loss may need `minikafka recover`."""
    draws = Random(seed)
    mistake = list(MISTAKES)[seed % len(MISTAKES)]
    stops, starts = draws.sample(REPLICAS, 3), draws.sample(REPLICAS, 3)
    victim = draws.choice((stops[-1], stops[-1], *stops))  # the last one is the next leader
    ending = draws.choice((signal.SIGTERM, signal.SIGTERM, signal.SIGKILL))
    data = tmp_path / str(victim)
    print(mistake, victim, stops, starts, ending)
    with ExitStack() as stack:
        brokers = Brokers(stack, tmp_path, own_ports, draws)
        admin = AdminClient(brokers.client)
        for name, partitions in (("x", 2), ("y", 1)):
            brokers.create(admin, name, partitions)
        brokers.write(30)
        if mistake == "folder of an earlier topic":
            shutil.copytree(data / "y-0", tmp_path / "earlier")
            admin.delete_topics(["y"])["y"].result()
            brokers.acked = {record for record in brokers.acked if record[0] != "y"}
            brokers.create(admin, "y", 1)
        brokers.nodes[victim].process.send_signal(signal.SIGSTOP)
        shutil.copytree(data, tmp_path / "hot")
        brokers.nodes[victim].process.send_signal(signal.SIGCONT)
        if "old" in mistake.split() or "over" in mistake:
            brokers.stop(victim, signal.SIGTERM)
            shutil.copytree(data, tmp_path / "cold")
            brokers.nodes[victim].start()
            brokers.nodes[victim].bootstrap()
        brokers.write(60)
        for node in stops:
            brokers.stop(node, ending)
        MISTAKES[mistake](data, draws)
        for node in starts:
            brokers.nodes[node].start()
            select.select(
                [brokers.nodes[node].process.stdout], [], [], 2
            )  # it may need a quorum
        brokers.starting = [brokers.nodes[node] for node in starts]
        until(brokers.is_in_sync, "a replica is not in sync")
        missing = brokers.acked - brokers.read()
        for node in brokers.nodes:
            brokers.stop(node, signal.SIGKILL)
    print(brokers.said, f"needed recover: {len(missing)}")
    assert "Traceback" not in brokers.said
    assert not missing or missing <= recovered(tmp_path)
    looks_like_power_loss = (
        ending == signal.SIGKILL or "running" in mistake or "data" in mistake
    )
    assert not missing or looks_like_power_loss or "over" in mistake
    shutil.rmtree(tmp_path)
