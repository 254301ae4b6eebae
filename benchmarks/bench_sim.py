"""How fast is virtual time?

Three questions: how long do ten idle minutes of a cluster with clients take, how many seeds of the
default trial run per second and core, and how long does `bench run --virtual` take for the files in
`benchmarks/experiments/`.

    python -m benchmarks.bench_sim [--seeds 200] [--jobs 1]
"""

import argparse
import asyncio
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from benchmarks.report import publish, table_of
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation
from tests.trials.commands import summary_line

IDLE_S = 600.0


async def idle(simulation: Simulation) -> int:
    """Let two producers and two consumers be connected, and send one record a minute."""
    bootstrap = simulation.bootstrap_servers
    partitions = [TopicPartition("t", number) for number in range(3)]
    seen = 0

    async def produce(name: str) -> None:
        producer = AIOKafkaProducer(bootstrap_servers=bootstrap, client_id=name, acks="all")
        await producer.start()
        for _ in range(int(IDLE_S // 60)):
            await producer.send_and_wait("t", name.encode(), partition=0)
            await asyncio.sleep(60)
        await producer.stop()

    async def consume(name: str) -> None:
        nonlocal seen
        consumer = AIOKafkaConsumer(bootstrap_servers=bootstrap, client_id=name, enable_auto_commit=False)
        await consumer.start()
        consumer.assign(partitions)
        for partition in partitions:
            consumer.seek(partition, 0)
        while True:
            found = await consumer.getmany(timeout_ms=60_000)
            seen += sum(map(len, found.values()))

    for number in range(2):
        _ = simulation.host(f"c{number}").spawn(consume(f"c{number}"))
    producers = [simulation.host(f"p{number}").spawn(produce(f"p{number}")) for number in range(2)]
    for producer in producers:
        await producer
    for number in range(2):
        simulation.host(f"c{number}").crash()
    return seen


def run_idle(seed: int, trace_file: str | None = None) -> Report:
    """Run the idle cluster of one seed."""
    result = run(idle, seed=seed, topics={"t": 3}, keep_trace=False)
    if result.error is not None:
        raise result.error
    assert result.value == 2 * 2 * int(IDLE_S // 60), result.value
    return Report(seed, result.hash, virtual_s=result.virtual, wall_s=result.outcome.wall_s)


def measure_idle() -> list[float]:
    """Return the wall seconds of three runs of ten virtual minutes, in a worker's children."""
    job = Job("benchmarks.bench_sim:run_idle")
    reports = list(run_seeds(job, range(3), jobs=1))
    for report in reports:
        assert report.ok, report.text
    return [report.wall_s for report in reports]


def measure_trials(seeds: int, jobs: int) -> dict[str, Any]:
    """Run trials of 60 virtual seconds and return what they took."""
    job = Job("tests.trials.trial:run_trial", {"seconds": 60.0})
    began = time.perf_counter()
    reports = list(run_seeds(job, range(seeds), jobs=jobs))
    elapsed = time.perf_counter() - began
    return {
        "violations": [summary_line(report) for report in reports if not report.ok],
        "median_s": statistics.median(report.wall_s for report in reports),
        "mean_s": statistics.mean(report.wall_s for report in reports),
        "ops": statistics.median(report.ops for report in reports),
        "faults": statistics.median(report.faults for report in reports),
        "per_core": seeds / elapsed / jobs,
    }


def measure_experiment(name: str) -> float:
    """Return the seconds that the command takes for a file, with its start and on all cores."""
    file = Path(__file__).with_name("experiments") / f"{name}.toml"
    began = time.perf_counter()
    command = [sys.executable, "-m", "minikafka", "bench", "run", str(file), "--virtual"]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    return time.perf_counter() - began


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=200)
    parser.add_argument("--jobs", type=int, default=1)
    arguments = parser.parse_args()
    walls = measure_idle()
    found = measure_trials(arguments.seeds, arguments.jobs)
    table = table_of("on one core", "")
    table.add_row("ten idle virtual minutes, s", f"{statistics.median(walls):.1f}")
    table.add_row("one trial of 60 virtual seconds, median, s", f"{found['median_s']:.2f}")
    table.add_row("operations of a trial, median", f"{found['ops']:,.0f}")
    table.add_row("faults of a trial, median", f"{found['faults']:.0f}")
    table.add_row("seeds per second and core", f"{found['per_core']:.2f}")
    experiments = {name: measure_experiment(name) for name in ("minute", "sweep")}
    table.add_row("an experiment of a minute at 100 records a second, s", f"{experiments['minute']:.1f}")
    table.add_row("a sweep of 20 runs of 25 seconds, on all cores, s", f"{experiments['sweep']:.1f}")
    publish("sim", [table], {"idle_s": walls, "trials": found, "experiments_s": experiments})
    for line in found["violations"]:
        print(line)


if __name__ == "__main__":
    main()
