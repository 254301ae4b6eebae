"""Drawn experiments whose `command` keeps its own account, as a judge of `lost`.

The program sends numbered records without retries, and notes each number when it sends it and when it is
acknowledged. It knows nothing of the cluster's list. The judge reads the log with a real consumer.
"""

import asyncio
import random
import sys
from pathlib import Path
from typing import NamedTuple

from minikafka.bench.run.clusters import open_bench_cluster
from minikafka.bench.run.row_run import _ExperimentRun
from tests.house.tree import ROOT
from tests.judges.experiments.truth import experiment_of
from tests.support.experiment_files import LEADER, file_text

KAFKAJS = ROOT / "build" / "node" / "node_modules" / "kafkajs"
PYTHON = """
import itertools, signal, sys, time, confluent_kafka
address, acks, path = sys.argv[1:]
account, stops = open(path, "w", buffering=1), []
signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
producer = confluent_kafka.Producer({
    "bootstrap.servers": address, "acks": acks, "retries": 0, "message.timeout.ms": 1500, "log_level": 0,
    "topic.metadata.refresh.interval.ms": 500, "socket.timeout.ms": 1000, "reconnect.backoff.max.ms": 300,
})
for number in itertools.takewhile(lambda _: not stops, itertools.count()):
    print("sent", number, file=account)
    note = lambda error, _, number=number: error or print("acknowledged", number, file=account)
    producer.produce("orders", b"own %d" % number, on_delivery=note)
    producer.poll(0)
    time.sleep(0.02)
producer.flush(3)
"""
NODE = """
const [library, address, acks, path] = process.argv.slice(1);
const { Kafka } = require(library), { appendFileSync } = require("fs");
const retry = { retries: 0 }, pause = (ms) => new Promise((done) => setTimeout(done, ms));
const kafka = new Kafka({ brokers: address.split(","), logLevel: 0, retry, requestTimeout: 1000 });
const producer = kafka.producer({ retry, metadataMaxAge: 500 });
let stops = false;
process.on("SIGTERM", () => { stops = true; setTimeout(process.exit, 1500); });
(async () => {
  await producer.connect();
  for (let number = 0; !stops; number++) {
    appendFileSync(path, `sent ${number}\\n`);
    await producer.send({ topic: "orders", acks: +acks, timeout: 900, messages: [{ value: `own ${number}` }] })
      .then(() => appendFileSync(path, `acknowledged ${number}\\n`), () => producer.connect().catch(() => {}));
    await pause(20);
  }
  process.exit();
})();
"""
TIMEOUTS = {
    "broker.session.timeout.ms": 1500,
    "broker.heartbeat.interval.ms": 200,
    "replica.lag.time.max.ms": 1000,
    "replica.fetch.wait.max.ms": 100,
    "replica.fetch.backoff.ms": 50,
    "replica.socket.timeout.ms": 1000,
    "controller.socket.timeout.ms": 1000,
    "controller.quorum.request.timeout.ms": 1000,
}
_LAG = {"do": "set_link", "a": LEADER, "b": "followers of orders-0", "latency": 0.15}
_CUT = {"after": 1.2, "do": "partition", "a": LEADER, "b": "followers of orders-0"}
_ALONE = {"do": "wait", "until": "alone"}
FAULTS = {
    "isolation": [{"after": 1.2, "do": "isolate", "broker": LEADER}],
    "kill": [_LAG, {"after": 1.5, "do": "crash", "broker": LEADER}],
    "power loss of all": [{"after": 1.5, "do": "crash", "broker": "all", "mode": "power", "seconds": 0.3}],
    "last replica": [_CUT, _ALONE, {"after": 0.5, "do": "crash", "broker": LEADER, "mode": "power"}],
}


class Account(NamedTuple):
    """The numbers of the records that the log lacks, according to the program."""

    acknowledged: set[int]
    unanswered: set[int]


def command_of(language, acks, account):
    """Return the words of a producer that keeps its account in a file."""
    start = [sys.executable, "-c", PYTHON] if language == "python" else ["node", "-e", NODE, str(KAFKAJS)]
    return [*start, "{address}", str(acks), str(account)]


def draw_tables(seed, language, account):
    """Return the keys of a file."""
    pick = random.Random(seed).choice
    config = {"unclean.leader.election.enable": pick([False, True])}
    producers = [{"topic": "orders", "command": command_of(language, pick([1, 1, -1]), account)}]
    return {
        "seed": seed,
        "cluster": {"controllers": 1, "config": TIMEOUTS},
        "topics": {"orders": {"partitions": pick([1, 1, 3]), "records": pick([0, 0, 20]), "config": config}},
        "producers": producers
        + pick([[], [], [{"topic": "orders", "rate": 20, "config": {"request.timeout.ms": 2000}}]]),
        "faults": FAULTS[pick(list(FAULTS))],
    }


def run_with_account(tables, account):
    """Return the row of a file, and what its program misses in the log."""
    experiment = experiment_of(file_text(tables), is_virtual=False)

    async def run():
        async with open_bench_cluster(experiment) as cluster:
            row = await _ExperimentRun(experiment, cluster, Path(account).parent, lambda _: None).execute()
            return row, await _read_numbers(cluster.servers, experiment.topics["orders"].partitions)

    row, stored = asyncio.run(run())
    noted = {"sent": set(), "acknowledged": set()}
    for word, number in map(str.split, Path(account).read_text().splitlines()):
        noted[word].add(int(number))
    return row, Account(noted["acknowledged"] - stored, noted["sent"] - noted["acknowledged"] - stored)


async def _read_numbers(servers, count):
    return {int(each.value[4:]) for each in await read_records(servers, count) if each.value.startswith(b"own ")}


async def read_records(servers, count):
    """Return the records of all partitions of orders, as a real consumer gets them."""
    from aiokafka import AIOKafkaConsumer, TopicPartition

    partitions = [TopicPartition("orders", number) for number in range(count)]
    records = []
    async with AIOKafkaConsumer(bootstrap_servers=servers, auto_offset_reset="earliest") as consumer:
        consumer.assign(partitions)
        for partition, end in (await consumer.end_offsets(partitions)).items():
            while await consumer.position(partition) < end:
                records.append(await consumer.getone(partition))
    return records


def count_lost_by_command(row):
    """Return the part of a row's `lost` that is not of a built-in producer."""
    return row.lost - sum(figures.lost for figures in row.producers.values())
