"""Drawn experiments whose `command` numbers its records, as a judge of `duplicated` and `reordered`.

    python -m tests.judges command-duplicates --count 30 --seed 0

The program puts a running number into a header, which the cluster does not compare. A real consumer reads these
numbers, so the program's account of its copies does not depend on the cluster's history of writes.
"""

import argparse
import asyncio
import random
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from minikafka.bench.run.clusters import open_bench_cluster
from minikafka.bench.run.row_run import _ExperimentRun
from tests.judges.experiments.truth import experiment_of
from tests.support.experiment_commands import KAFKAJS, TIMEOUTS, read_records
from tests.support.experiment_files import LEADER, file_text

PYTHON = """
import itertools, signal, sys, time, confluent_kafka
address, style, values = sys.argv[1:]
stops = []
signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
producer = confluent_kafka.Producer({
    "bootstrap.servers": address, "enable.idempotence": style == "idempotent", "log_level": 0,
    "topic.metadata.refresh.interval.ms": 500, "reconnect.backoff.max.ms": 300,
})
for number in itertools.takewhile(lambda _: not stops, itertools.count()):
    value = b"own %d" % (number % int(values))
    send = lambda **more: producer.produce("orders", value, headers={"number": str(number), **more})
    send()
    if style == "impatient" and producer.flush(1.2):
        send(again="")
    if style in ("waiting", "impatient"):
        producer.flush(10)
    time.sleep(0.02)
producer.flush(10)
"""
NODE = """
const [library, address, style, values] = process.argv.slice(1);
const { Kafka } = require(library), pause = (ms) => new Promise((done) => setTimeout(done, ms));
const retry = { retries: 20, initialRetryTime: 100, maxRetryTime: 400 };
const kafka = new Kafka({ brokers: address.split(","), logLevel: 0, retry });
const producer = kafka.producer({ retry, metadataMaxAge: 500, idempotent: style === "idempotent" });
let stops = false;
process.on("SIGTERM", () => { stops = true; setTimeout(process.exit, 5000); });
(async () => {
  await producer.connect();
  const open = [];
  for (let number = 0; !stops; number++) {
    const messages = (more) => [{ value: `own ${number % +values}`, headers: { number: `${number}`, ...more } }];
    const send = (more) => producer.send({ topic: "orders", messages: messages(more) })
      .catch(() => producer.connect().catch(() => {}));
    const sent = send();
    if (style === "impatient" && await Promise.race([sent.then(() => false), pause(1200).then(() => true)]))
      await send({ again: "" });
    style === "pipelining" ? open.push(sent) : await sent;
    await pause(20);
  }
  await Promise.all(open);
  process.exit();
})();
"""
STYLES = ("pipelining", "pipelining", "waiting", "impatient", "idempotent")
ALL_DIFFERENT = 10**9
_SLOW = {"do": "set_link", "a": LEADER, "b": "followers of orders-0", "latency": 0.15}
FAULTS = {
    "lost responses": [{"after": 1.5, "do": "lose_response", "api": "Produce", "times": 3}],
    "refusals": [{"after": 1.5, "do": "fail_next", "api": "Produce", "error": "NOT_ENOUGH_REPLICAS", "times": 2}],
    "kill": [_SLOW, {"after": 1.5, "do": "crash", "broker": LEADER}],
    "shutdown": [_SLOW, {"after": 1.5, "do": "stop", "broker": LEADER, "seconds": 1}],
    "paused follower": [{"after": 1.5, "do": "pause", "broker": "follower of orders-0", "seconds": 2}],
    "paused leader": [{"after": 1.5, "do": "pause", "broker": LEADER, "seconds": 1.3}],
}


class Account(NamedTuple):
    """What the program's numbers show in the log.

    Attributes:
        copies: the records whose number was stored before.
        late: the other records that are stored behind a higher number of their partition.
        equal: the records that have a new number, but the value of an earlier one.
        resent: the records that the program itself has sent a second time. No broker may have seen the first.
    """

    copies: int
    late: int
    equal: int
    resent: int


def command_of(language, style, values=ALL_DIFFERENT):
    """Return the words of a producer that writes so many different values."""
    start = [sys.executable, "-c", PYTHON] if language == "python" else ["node", "-e", NODE, str(KAFKAJS)]
    return [*start, "{address}", style, str(values)]


def draw_tables(seed):
    """Return a description and the keys of a file."""
    pick = random.Random(seed).choice
    language, style, values = ("python", "node")[seed % 2], pick(STYLES), pick([ALL_DIFFERENT] * 7 + [5])
    faults = [pick(["lost responses", *FAULTS]), *pick([[], [], ["lost responses"], ["refusals"]])]
    beside = pick([[], [], [{"topic": "orders", "rate": 20, "config": {"request.timeout.ms": 2000}}]])
    return f"{language}, {style}, {' and '.join(faults)}", {
        "seed": seed,
        "cluster": {"controllers": 1, "config": TIMEOUTS},
        "topics": {"orders": {"partitions": pick([1, 1, 3]), "records": pick([0, 20])}},
        "producers": [{"topic": "orders", "command": command_of(language, style, values)}, *beside],
        "faults": [*FAULTS[name] for name in faults],
    }


def run_with_account(tables, folder):
    """Return the row of a file, and the account of its program."""
    experiment = experiment_of(file_text(tables), is_virtual=False)

    async def run():
        async with open_bench_cluster(experiment) as cluster:
            row = await _ExperimentRun(experiment, cluster, Path(folder), lambda _: None).execute()
            return row, await read_records(cluster.servers, experiment.topics["orders"].partitions)

    row, records = asyncio.run(run())
    own = [(each, int(dict(each.headers)["number"])) for each in records if each.value.startswith(b"own ")]
    seen, highest, late = set(), {}, 0
    for record, number in own:
        late += (record.partition, number) not in seen and number < highest.get(record.partition, -1)
        seen.add((record.partition, number))
        highest[record.partition] = max(number, highest.get(record.partition, -1))
    numbers = len({number for _, number in own})
    resent = sum("again" in dict(record.headers) for record, _ in own)
    return row, Account(len(own) - numbers, late, numbers - len({record.value for record, _ in own}), resent)


def share_of_command(row, figure):
    """Return the part of a row's figure that is not of a built-in producer; None if it is unknown."""
    total = getattr(row, figure)
    return None if total is None else total - sum(getattr(each, figure) for each in row.producers.values())


def find_mistakes(row, account):
    """Yield each figure that contradicts the account, or is unknown for a reason that does not hold."""
    duplicated, reordered = share_of_command(row, "duplicated"), share_of_command(row, "reordered")
    if duplicated is None:
        has_own_copies = account.equal or (account.resent and account.copies)
        if not (has_own_copies and "The program's records must differ" in row.sentence):
            yield f"duplicated is unknown: {row.sentence}"
    elif duplicated != account.copies or account.equal:
        yield f"duplicated is {duplicated}"
    if reordered is None:
        yield f"reordered is unknown: {row.sentence}"
    elif reordered > account.late or (reordered < account.late and "reordered" not in row.lower_bounds):
        yield f"reordered is {reordered}"


def main():
    parser = argparse.ArgumentParser(
        prog="python -m tests.judges command-duplicates", description=__doc__.splitlines()[0]
    )
    parser.add_argument("--count", type=int, default=30)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first file")
    options = parser.parse_args()
    wrong = 0
    for seed in range(options.seed, options.seed + options.count):
        name, tables = draw_tables(seed)
        with tempfile.TemporaryDirectory() as folder:
            row, account = run_with_account(tables, folder)
        mistakes = list(find_mistakes(row, account))
        wrong += bool(mistakes)
        at_least = "at least " * ("reordered" in row.lower_bounds)
        figures = f"{share_of_command(row, 'duplicated')} duplicated, {at_least}{share_of_command(row, 'reordered')} reordered"
        print(f"{seed}: {name}: {figures}; {account}", *mistakes, sep="\n    WRONG: ", flush=True)
    print(f"{wrong} of {options.count} experiments have a wrong figure")
    return int(bool(wrong))
