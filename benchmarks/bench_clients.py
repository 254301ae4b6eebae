"""What does the history of clients cost the cluster, compared with another source tree?

Clients with the default client id use a `minikafka up` of each tree in turn. All figures are
processor time of the cluster.

    git worktree add ../before COMMIT
    python -m benchmarks.bench_clients --before ../before [--pairs 10] [--groups 500]
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import psutil
from confluent_kafka import Consumer, Producer

from benchmarks.report import publish, table_of
from benchmarks.systems import ROOT

REQUESTS = 10_000
PIPELINED = 90_000
PARTITIONS = 12
SAMPLE = 20
"""The number of short-lived consumers in one figure."""


class Served:
    """A running cluster with the topics `single` and `wide`."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        assert process.stdout is not None
        self._process = psutil.Process(process.pid)
        self._config = {"bootstrap.servers": process.stdout.readline().strip().partition("=")[2], "log_level": 0}

    def write(self, topic: str, partitions: int, batches: int, in_flight: int = 1_000_000) -> None:
        """Write batches of one record to each partition."""
        producer = Producer({**self._config, "batch.num.messages": 1, "max.in.flight": in_flight})
        for number in range(partitions * batches):
            producer.produce(topic, b"one coffee", partition=number % partitions)
        assert producer.flush(120) == 0

    def consumer(self, group: str, topic: str) -> Consumer:
        """Return a member that gets one batch of a partition in each Fetch."""
        config = {"group.id": group, "auto.offset.reset": "earliest", "max.partition.fetch.bytes": 1}
        consumer = Consumer({**self._config, **config})
        consumer.subscribe([topic])
        return consumer

    def cost_ms(self, work: Callable[[], object]) -> float:
        """Return the processor time that the cluster has used during some work."""
        before = sum(self._process.cpu_times()[:2])
        work()
        return 1000 * float(sum(self._process.cpu_times()[:2]) - before)


@contextmanager
def serve(tree: Path) -> Iterator[Served]:
    """Run the cluster of a source tree."""
    line = f"up --no-project-file --port 0 --http-port 0 --topic single:1 --topic wide:{PARTITIONS}"
    with tempfile.TemporaryDirectory() as folder:
        variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(tree), "HOME": folder, "XDG_STATE_HOME": folder}
        command = [sys.executable, "-m", "minikafka", *line.split()]
        with subprocess.Popen(
            command, cwd=folder, env=variables, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
        ) as process:
            try:
                yield Served(process)
            finally:
                process.terminate()


def measure_requests(tree: Path) -> dict[str, float]:
    """Return the microseconds of a Produce and a Fetch with one record, and of a commit."""
    with serve(tree) as cluster:
        serial_ms = cluster.cost_ms(lambda: cluster.write("single", 1, REQUESTS, in_flight=1))
        pipelined_ms = cluster.cost_ms(lambda: cluster.write("wide", 1, PIPELINED))
        with closing(cluster.consumer("billing", "single")) as consumer:
            records = []
            fetch_ms = cluster.cost_ms(lambda: records.extend(consumer.consume(REQUESTS, 120)))
            assert len(records) == REQUESTS
            commit_ms = cluster.cost_ms(lambda: [consumer.commit(message=each, asynchronous=False) for each in records])
    return {
        "Produce, µs": 1000 * serial_ms / REQUESTS,
        "pipelined Produce, µs": 1000 * pipelined_ms / PIPELINED,
        "Fetch, µs": 1000 * fetch_ms / REQUESTS,
        "commit, µs": 1000 * commit_ms / REQUESTS,
    }


def measure_groups(groups: int) -> dict[str, float]:
    """Return the milliseconds of an early and of a late short-lived consumer, and of each one if all stay open."""
    with serve(ROOT) as cluster, ThreadPoolExecutor(5) as pool:
        cluster.write("wide", PARTITIONS, 1)

        def read(group: str) -> Consumer:
            consumer = cluster.consumer(group, "wide")
            assert len(consumer.consume(PARTITIONS, 120)) == PARTITIONS
            return consumer

        def cost_of_each(first: int, end: int) -> float:
            names = [f"short-{number}" for number in range(first, end)]
            return cluster.cost_ms(lambda: list(pool.map(lambda name: read(name).close(), names))) / len(names)

        cost_of_each(0, SAMPLE // 2)
        early = cost_of_each(SAMPLE // 2, SAMPLE * 3 // 2)
        cost_of_each(SAMPLE * 3 // 2, groups - SAMPLE // 2)
        late = cost_of_each(groups - SAMPLE // 2, groups + SAMPLE // 2)
        consumers: list[Consumer] = []
        open_ms = cluster.cost_ms(lambda: consumers.extend(pool.map(read, [f"open-{each}" for each in range(groups)])))
        list(pool.map(Consumer.close, consumers))
    return {f"consumer {SAMPLE}": early, f"consumer {groups}": late, f"each of {groups} open ones": open_ms / groups}


def main() -> None:
    """Print the medians of both trees with the median change within a pair, and then the cost of many groups."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--before", type=Path, required=True, help="a folder with the other tree's `minikafka/`")
    parser.add_argument("--pairs", type=int, default=10)
    parser.add_argument("--groups", type=int, default=500)
    parser.add_argument("--output", type=Path, help="the file for the samples; the default is in benchmarks/results/")
    options = parser.parse_args()
    if not (options.before / "minikafka" / "__main__.py").exists():
        parser.error(f"{options.before} has no minikafka/__main__.py; name the root of a source tree")
    if options.groups <= 2 * SAMPLE:
        parser.error(f"--groups must be above {2 * SAMPLE}, so that early and late consumers differ")
    trees = [("before", options.before.resolve()), ("now", ROOT)]
    samples: dict[str, list[dict[str, float]]] = {"before": [], "now": []}
    for pair in range(options.pairs):
        for name, tree in trees if pair % 2 else reversed(trees):
            samples[name].append(measure_requests(tree))
    requests = table_of("request", "before", "now", "change")
    for title in samples["now"][0]:
        before, now = ([sample[title] for sample in samples[name]] for name in ("before", "now"))
        change = statistics.median(new / old - 1 for old, new in zip(before, now, strict=True))
        medians = (f"{statistics.median(each):.1f}" for each in (before, now))
        requests.add_row(title, *medians, f"{100 * change:+.1f} %")
    costs = measure_groups(options.groups)
    groups = table_of("with a new group", "ms")
    for title, cost in costs.items():
        groups.add_row(title, f"{cost:.1f}")
    publish("clients", [requests, groups], {"samples": samples, "groups": costs}, options.output)


if __name__ == "__main__":
    main()
