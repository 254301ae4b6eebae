"""Compares the processor time of two tests with an earlier release, to show what garbage collections cost.

    python -m benchmarks.bench_collections FOLDER_OF_RELEASE PYTHON [PYTHON ...]

Each Python needs the dependencies of minikafka, and confluent-kafka. Each figure is the lowest of several
runs. A run has a process of its own, and begins after a first cluster has imported the modules.
"""

from __future__ import annotations

import argparse
import subprocess
from itertools import product
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
HEAPS = {"small heap": 0, "large heap": 400_000}
WORKLOADS = {"15 clusters": (15, 10), "90,000 records": (1, 90_000)}
PROGRAM = """
import gc, sys, time
from confluent_kafka import Producer
from minikafka import Cluster

def write_and_read(count):
    with Cluster() as kafka:
        kafka.create_topic("orders", partitions=3)
        producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0})
        producer.list_topics("orders")
        for number in range(count):
            producer.produce("orders", b"x" * 50, key=b"%d" % number)
        producer.flush()
        assert len(kafka.records("orders")) == count

heap, clusters, records = map(int, sys.argv[1:])
write_and_read(10)
application = [{"items": [number]} for number in range(heap)]
gc.collect()
began = time.process_time()
for _ in range(clusters):
    write_and_read(records)
print(time.process_time() - began)
"""


def processor_seconds(python: Path, package_parent: Path, sizes: tuple[int, ...]) -> float:
    """Run one workload with the package in a folder."""
    return float(subprocess.check_output([python.absolute(), "-c", PROGRAM, *map(str, sizes)], cwd=package_parent))


def main() -> None:
    """Print a line for each Python, workload and heap."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", type=Path, help="a folder that contains the package of the earlier release")
    parser.add_argument("pythons", type=Path, nargs="+")
    parser.add_argument("--runs", type=int, default=2)
    options = parser.parse_args()
    if not (options.release / "minikafka").is_dir():
        parser.error(f"{options.release} contains no folder minikafka")
    for python, workload, heap in product(options.pythons, WORKLOADS, HEAPS):
        version = subprocess.check_output([python, "--version"], text=True).strip()
        sizes = (HEAPS[heap], *WORKLOADS[workload])
        runs = [
            [processor_seconds(python, folder, sizes) for folder in (options.release, ROOT)]
            for _ in range(options.runs)
        ]
        before, now = map(min, zip(*runs, strict=True))
        print(
            f"{version}, {workload}, {heap}: {now:.2f} s against {before:.2f} s, {now / before:.2f} times", flush=True
        )


if __name__ == "__main__":
    main()
