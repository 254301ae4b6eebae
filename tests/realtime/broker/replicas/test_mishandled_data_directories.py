"""After an operator's mistake on one broker, a consumer reads every acknowledged record.

The brokers are processes with files and default settings. Each mistake meets each order of the
starts. A seed draws the broker that it hits, the voters, `min.insync.replicas`, the signal and the
order of the stops; `tests/simulation/broker/replicas/test_best_copy.py` has the whole product.
"""

import itertools
import select
import shutil
import signal
from contextlib import ExitStack, closing, suppress
from random import Random

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.advice import follow_advice
from tests.support.mishaps import MISTAKES, PARTITIONS, read_all
from tests.support.patience import until
from tests.support.processes import HOST, BrokerProcess, free_ports

REPLICAS = [1, 2, 3]


class Brokers:
    """Three replicas, which are the voters or have a separate one, and their clients."""

    def __init__(self, stack, root, ports, draws):
        self.root, self.acked, self.said, self.starting = root, set(), "", []
        self._numbers = itertools.count()
        voters = draws.choice(([0], REPLICAS))
        quorum = ",".join(f"{node}@{HOST}:{ports[4 + node]}" for node in voters)
        config = draws.choice(({}, {}, {"min.insync.replicas": 2}))
        settings = [word for item in config.items() for word in ("--config", "{}={}".format(*item))]
        print(voters, config)
        self.nodes = {
            node: stack.enter_context(BrokerProcess(node, quorum, *settings, port=ports[node], data=root / str(node)))
            for node in {*voters, *REPLICAS}
        }
        self.client = {
            "bootstrap.servers": ",".join(each.bootstrap() for each in self.nodes.values()),
            "log_level": 0,
            "reconnect.backoff.max.ms": 200,
        }

    def create(self, admin, name, partitions):
        config = {"segment.bytes": "1048576"}
        topic = NewTopic(name, partitions, replica_assignment=[REPLICAS] * partitions, config=config)
        admin.create_topics([topic])[name].result()

    def write(self, count):
        """Write to all three replicas. The first partition gets several segments."""
        until(self.is_in_sync, "a replica is not in sync")
        producer = Producer({**self.client, "acks": "all", "batch.num.messages": 5})

        def delivered(error, record):
            assert error is None
            self.acked.add((record.topic(), record.partition(), record.value().decode()))

        expected = len(self.acked) + count * len(PARTITIONS)
        for number in itertools.islice(self._numbers, count * len(PARTITIONS)):
            topic, partition = place = PARTITIONS[number % len(PARTITIONS)]
            value = f"{number:0{20_000 if place == PARTITIONS[0] else 20}}"
            producer.produce(topic, value, partition=partition, on_delivery=delivered)
        producer.flush()
        assert len(self.acked) == expected
        with closing(Consumer({**self.client, "group.id": "g"})) as consumer:
            consumer.commit(offsets=[TopicPartition("x", 0, count)], asynchronous=False)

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
            states = [found.topics[topic].partitions[number] for topic, number in PARTITIONS]
            is_ready = all(select.select([b.process.stdout], [], [], 0)[0] for b in self.starting)
            return is_ready and all(len(state.isrs) == len(REPLICAS) for state in states)
        return False


@pytest.fixture(scope="module")
def own_ports():
    """The ports of all combinations, because a process gets each free port only once."""
    return list(free_ports(8))


@pytest.mark.parametrize(
    "seed", [pytest.param(n, marks=pytest.mark.nightly if n else pytest.mark.long) for n in range(len(MISTAKES) * 6)]
)
def test_mishandling_one_stopped_brokers_data_directory_loses_no_acknowledged_record(seed, tmp_path, own_ports):
    draws = Random(seed)
    mistake = list(MISTAKES)[seed % len(MISTAKES)]
    stops = draws.sample(REPLICAS, 3)
    starts = list(itertools.permutations(REPLICAS))[seed // len(MISTAKES)]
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
            select.select([brokers.nodes[node].process.stdout], [], [], 2)  # it may need a quorum
        brokers.starting = [brokers.nodes[node] for node in starts]
        until(brokers.is_in_sync, "a replica is not in sync")
        records, offset = read_all(brokers.client)
        for node in brokers.nodes:
            brokers.stop(node, signal.SIGKILL)
    print(brokers.said)
    assert "Traceback" not in brokers.said
    assert (len(brokers.acked - records), offset) == (0, 60)
    shutil.rmtree(tmp_path)
