"""Judges the comparisons of experiments: `python -m tests.judges comparisons`.

Each of ten files has two settings whose order follows from Kafka's documentation. The comparison of the two must never
claim the opposite order. The first setting also runs with five seeds, and each pair of these is a comparison of a
row with itself, in which any claim is false. All of that runs in virtual time.

`--kafka` runs three of the files on Apache Kafka instead. It needs an idle machine.
"""

import argparse
import sys
import tempfile
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

from msgspec.structs import replace

from minikafka.bench.comparison import compare_rows
from minikafka.bench.results import Comparison, ExperimentResults
from minikafka.bench.sweep_run import RunOptions, SweepRun
from tests.conformance.kafka import ApacheKafka

FALSE_CLAIMS_MAX = 5
SEEDS = [1, 2, 3, 4, 5]

PRODUCER = '[topics.orders]\n[[producers]]\ntopic = "orders"\nrate = 20\nconfig = { acks = "all" }\n'
GROUP = f'{PRODUCER}[[consumers]]\ntopic = "orders"\ngroup = "billing"\n'
FAULT = "[[faults]]\nat = 1\n"
MEMBER_CRASH = f'{GROUP}{FAULT}do = "crash"\nclient = "billing-1"\nseconds = 1\n'
LEADER = 'broker = "leader of orders-0"\n'
FOLLOWER = 'broker = "follower of orders-0"\n'


class Pair(NamedTuple):
    """With the second value of `key`, the `figure` is `order` than with the first."""

    key: str
    values: list[Any]
    figure: str
    order: str
    file: str


PAIRS = {
    # The producer waits that long for more records.
    "linger": Pair("producers.config.linger.ms", [0, 200], "median (ms)", "higher", f"seconds = 3\n{PRODUCER}"),
    # The leader keeps a silent follower in the ISR for that long, and acks=all waits for the ISR.
    "replica lag": Pair(
        "cluster.config.replica.lag.time.max.ms",
        [2000, 5000],
        "longest pause (s)",
        "higher",
        f'seconds = 10\n{PRODUCER}{FAULT}do = "pause"\n{FOLLOWER}',
    ),
    # The broker holds a fetch until it has that many bytes, or for fetch.max.wait.ms.
    "fetch size": Pair(
        "consumers.config.fetch.min.bytes",
        [1, 100_000],
        "end to end (ms)",
        "higher",
        f'seconds = 3\n{GROUP}[figures]\n"end to end (ms)" = "groups.billing.latency_ms.p50"\n',
    ),
    # The controller replaces a dead leader when its session expires.
    "broker session": Pair(
        "cluster.config.broker.session.timeout.ms",
        [5000, 9000],
        "longest pause (s)",
        "higher",
        f'seconds = 14\n[cluster]\ncontrollers = 1\n{PRODUCER}{FAULT}do = "crash"\n{LEADER}',
    ),
    # The coordinator waits that long for a dead member.
    "member session": Pair(
        "consumers.config.session.timeout.ms",
        [6000, 12_000],
        "billing: pause (s)",
        "higher",
        f"seconds = 18\n{MEMBER_CRASH}",
    ),
    # A new member begins at the last commit.
    "commit interval": Pair(
        "consumers.commit",
        ["every-5", "every-100"],
        "billing: repeated",
        "higher",
        f"seconds = 20\n{MEMBER_CRASH.replace('at = 1', 'at = 6')}",
    ),
    # With acks=1, a record is lost if the leader fails before the followers have it.
    "acks and loss": Pair(
        "producers.config.acks",
        [1, "all"],
        "lost",
        "lower",
        f'seconds = 15\n{PRODUCER}{FAULT}do = "isolate"\n{LEADER}',
    ),
    # With acks=all, the leader waits for its slowest follower.
    "acks and latency": Pair(
        "producers.config.acks",
        [1, "all"],
        "median (ms)",
        "higher",
        f'seconds = 5\n{PRODUCER}{FAULT}do = "set_link"\na = "leader of orders-0"\nb = "follower of orders-0"\n'
        "latency = 0.02\n",
    ),
    # The retry of an idempotent producer is stored once.
    "idempotence": Pair(
        "producers.config.enable.idempotence",
        [False, True],
        "duplicates",
        "lower",
        f'seconds = 4\n{PRODUCER}{FAULT}do = "lose_response"\napi = "Produce"\n',
    ),
    # The leader refuses writes with acks=all while its ISR is smaller than that.
    "minimum ISR": Pair(
        "topics.orders.config.min.insync.replicas",
        [2, 3],
        "longest pause (s)",
        "higher",
        f'seconds = 8\n{PRODUCER}{FAULT}do = "stop"\n{FOLLOWER}seconds = 4\n',
    ),
}
ON_KAFKA = ("linger", "replica lag", "fetch size")


def run(pair: Pair, changes: dict[str, Any], *, is_virtual: bool = True) -> ExperimentResults:
    """Run the file of a pair five times for each row."""
    with tempfile.TemporaryDirectory() as folder:
        sweep = SweepRun(f"runs = 5\n{pair.file}", Path(folder, "pair.toml"), changes, RunOptions(is_virtual))
        sweep.run_all()
    results = sweep.assemble_results()
    if results.failure:
        sys.exit(results.failure)
    return results


def report(name: str, pair: Pair, results: ExperimentResults) -> str:
    """Print the comparison of the two settings, and return its verdict."""
    verdict = results.comparisons[0].figures[pair.figure].verdict
    texts = " | ".join(summary.figures[pair.figure].text for summary in results.summaries)
    print(f"{name}: {pair.figure} {texts}: {verdict}, expected {pair.order}", flush=True)
    return verdict


def compare_with_itself(pair: Pair) -> list[Comparison]:
    """Return the comparisons of all pairs of seeds, for the first setting."""
    results = run(pair, {pair.key: pair.values[0], "sweep.seed": SEEDS})
    return [
        compare_rows(replace(results, summaries=list(two)), [(0,), (1,)])[0]
        for two in combinations(results.summaries, 2)
    ]


def judge_in_virtual_time() -> int:
    """Return 1 for a wrong order, or for too many false claims."""
    verdicts = [
        (report(name, pair, run(pair, {f"sweep.{pair.key}": pair.values})), pair.order) for name, pair in PAIRS.items()
    ]
    detected = sum(verdict == order for verdict, order in verdicts)
    wrong = sum(verdict in ("higher", "lower") for verdict, _ in verdicts) - detected
    print(f"{detected} of {len(PAIRS)} orders were detected, and {wrong} were wrong", flush=True)
    comparisons = [*compare_with_itself(pair) for pair in PAIRS.values()]
    claims = [c.sentence for c in comparisons if any(f.verdict in ("higher", "lower") for f in c.figures.values())]
    print(*claims, f"{len(claims)} of {len(comparisons)} comparisons of a row with itself claim a difference", sep="\n")
    return int(wrong > 0 or len(claims) > FALSE_CLAIMS_MAX)


class _Kafka(ApacheKafka):
    def as_cluster_of_file(self) -> dict[str, Any]:
        """Return the changes that point a file at this cluster."""
        cases = " ".join(f"{node}) pid={process.pid};;" for node, process in self._processes.items())
        return {
            "cluster.bootstrap_servers": self.bootstrap_servers,
            "cluster.commands.pause": f"case {{broker}} in {cases} esac; kill -STOP $pid",
            "cluster.commands.resume": f"case {{broker}} in {cases} esac; kill -CONT $pid",
        }


def judge_on_kafka() -> int:
    """Return 1 if Apache Kafka does not show an expected order. The broker's config needs a cluster for each value."""
    lag = PAIRS["replica lag"]
    verdicts = {}
    halves = []
    for value in lag.values:
        with _Kafka(3, {lag.key.removeprefix("cluster.config."): value}) as kafka:
            cluster = kafka.as_cluster_of_file()
            for name in set(ON_KAFKA) - {"replica lag", *verdicts}:
                pair = PAIRS[name]
                results = run(pair, {**cluster, f"sweep.{pair.key}": pair.values}, is_virtual=False)
                verdicts[name] = report(name, pair, results)
            halves.append(run(lag, {**cluster, "sweep.title": [str(value)]}, is_virtual=False))
    both, second = halves
    both.summaries.append(replace(second.summaries[0], rows=[len(both.rows) + i for i in second.summaries[0].rows]))
    both.rows += second.rows
    both.comparisons = compare_rows(both, [(0,), (1,)])
    verdicts["replica lag"] = report("replica lag", lag, both)
    return int(any(verdict != PAIRS[name].order for name, verdict in verdicts.items()))


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.judges comparisons", description=__doc__)
    parser.add_argument("--kafka", action="store_true", help="run three pairs on Apache Kafka")
    return judge_on_kafka() if parser.parse_args().kafka else judge_in_virtual_time()
