"""Compares built-in experiments with Apache Kafka at its default timeouts: `python -m tests.histories.outages`.

Runs rows of `minikafka bench failover` and `minikafka bench rolling-restart` on minikafka, in virtual and in real
time, and on three nodes of Apache Kafka. Each row has one fault, or one restart of all brokers.
It needs an idle machine.
"""

import argparse
import asyncio
import shlex
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from statistics import median
from typing import Any

import msgspec
from rich.table import Table

from benchmarks.report import publish, table_of
from minikafka.bench.file.built_in_files import built_in_experiment_files
from minikafka.bench.results import ExperimentRow
from minikafka.bench.sweep_run import RunOptions, SweepRun
from tests.histories.kafka_nodes import KafkaNodes, kafka_nodes
from tests.histories.recording import prepare_java

SYSTEMS = ("virtual", "real", "kafka")
_NODES = (1, 2, 3)
# The topic has the minimum, because all rows share one cluster of Apache Kafka.
_FAILOVER = {"rounds": 1, "topics.orders.config.min.insync.replicas": 2}
_FAULTS: dict[str, tuple[str, dict[str, Any]]] = {
    "failover, kill": ("failover", {**_FAILOVER, "fault": "kill"}),
    "failover, pause": ("failover", {**_FAILOVER, "fault": "pause"}),
    "rolling-restart, shut down": ("rolling-restart", {"brokers are": "shut down"}),
    "rolling-restart, killed": ("rolling-restart", {"brokers are": "killed"}),
}
_ROWS = [(fault, acks) for fault in _FAULTS for acks in ("1", "all")]
_COMMANDS = {
    **{name: f"{name} {{broker}}" for name in ("crash", "stop", "restart", "pause", "resume")},
    "set_link": "set_link {latency} {a} {b}",
    "heal": "heal",
}
_SEND = """import socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as server:
    server.sendall(" ".join(sys.argv[2:]).encode() + b"\\n")
    sys.exit(not server.recv(1))"""
"""The program with which an experiment passes a fault to this process, which owns Kafka's nodes."""

type _Runs = dict[tuple[str, str], list[ExperimentRow]]


def _run_row(row: tuple[str, str], changes: Mapping[str, Any], *, is_virtual: bool = False) -> list[ExperimentRow]:
    fault, acks = row
    name, settings = _FAULTS[fault]
    file = built_in_experiment_files()[name]
    changes = {**settings, "producers.config.acks": acks, **changes}
    sweep = SweepRun(file.read_text("utf-8"), file, changes, RunOptions(is_virtual))
    sweep.run_all()
    results = sweep.assemble_results()
    if results.failure or results.left_behind:
        raise RuntimeError(f"{fault}, acks={acks}: {results.failure or results.left_behind}")
    for run in results.rows:
        print(f"{fault}, acks={acks}: a pause of {run.longest_pause_s} s, {run.lost} lost", file=sys.stderr)
    return results.rows


def _run_on_minikafka(rows: Sequence[tuple[str, str]], runs: int, jobs: int, *, is_virtual: bool) -> _Runs:
    """Use `runs`, because a new cluster would always meet a fault at the same point between two heartbeats."""
    with ThreadPoolExecutor(1 if is_virtual else jobs) as pool:
        results = pool.map(lambda row: _run_row(row, {"runs": runs}, is_virtual=is_virtual), rows)
        return dict(zip(rows, results, strict=True))


async def _apply_fault(nodes: KafkaNodes, name: str, *arguments: str) -> None:
    if name == "heal":
        nodes.heal()
    elif name == "set_link":
        latency, leader, *followers = arguments
        for follower in followers:
            nodes.slow(int(leader), int(follower), float(latency))
    elif name in ("crash", "stop"):
        await (nodes.kill if name == "crash" else nodes.stop)(int(arguments[0]))
    else:
        {"restart": nodes.launch, "pause": nodes.pause, "resume": nodes.resume}[name](int(arguments[0]))


async def _run_on_kafka(rows: Sequence[tuple[str, str]], runs: int) -> _Runs:
    """Run all rows on one cluster. Each run leaves it with all replicas in sync."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await _apply_fault(nodes, *(await reader.readline()).decode().split())
            writer.write(b"+")
        finally:
            writer.close()

    results: _Runs = {row: [] for row in rows}
    async with kafka_nodes(_NODES, _NODES, {}) as nodes, await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        send = shlex.join([sys.executable, "-S", "-c", _SEND, str(server.sockets[0].getsockname()[1])])
        cluster = {f"cluster.commands.{name}": f"{send} {words}" for name, words in _COMMANDS.items()}
        cluster["cluster.bootstrap_servers"] = nodes.bootstrap_servers
        await _wait_until_listening(nodes.addresses.values())
        for seed in range(runs):
            for row in rows:
                results[row] += await asyncio.to_thread(_run_row, row, {**cluster, "seed": seed})
    return results


async def _wait_until_listening(addresses: Iterable[tuple[str, int]]) -> None:
    async with asyncio.timeout(120):
        for address in addresses:
            while True:
                with suppress(OSError):
                    (await asyncio.open_connection(*address))[1].close()
                    break
                await asyncio.sleep(0.2)


def _returns_s(runs: _Runs, *, of_controller: bool) -> Iterator[float]:
    """Yield the time from each restart after a clean stop until that broker was in sync."""
    for run in (run for row in runs.values() for run in row):
        for stop in run.faults:
            if stop.do == "stop" and stop.ended_s is not None and stop.in_sync_s is not None:
                controllers = [role.leader for role in run.roles if role.of == "controller" and role.at_s <= stop.at_s]
                if (controllers[-1] in stop.brokers) == of_controller:
                    yield stop.in_sync_s - stop.ended_s


def _format_spread(values: Sequence[float], digits: int) -> str:
    if not values or max(values) == min(values):
        return f"{values[0]:.{digits}f}" if values else "-"
    return f"{median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def _tables(results: Mapping[str, _Runs], rows: Sequence[tuple[str, str]]) -> list[Table]:
    pauses = table_of("longest pause, s", *results)
    losses = table_of("lost records", *results)
    for row in rows:
        title = f"{row[0]}, acks={row[1]}"
        samples = [runs[row] for runs in results.values()]
        pauses.add_row(title, *(_format_spread([run.longest_pause_s or 0 for run in runs], 2) for runs in samples))
        losses.add_row(title, *(_format_spread([run.lost or 0 for run in runs], 0) for runs in samples))
    returns = table_of("from the restart after a clean stop to the ISR, s", *results)
    for title, of_controller in (("the controller", True), ("another broker", False)):
        times = ([*_returns_s(runs, of_controller=of_controller)] for runs in results.values())
        returns.add_row(title, *(_format_spread(each, 1) for each in times))
    return [pauses, losses, returns]


def main() -> None:
    """Run the rows on each system, and print the median and the range of their figures."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--jobs", type=int, default=1, help="rows at a time on minikafka in real time")
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the faults whose title contains this")
    options = parser.parse_args()
    rows = [row for row in _ROWS if options.only in row[0]]
    results = {}
    for system in options.systems:
        if system == "kafka":
            prepare_java()
            results[system] = asyncio.run(_run_on_kafka(rows, options.runs))
        else:
            results[system] = _run_on_minikafka(rows, options.runs, options.jobs, is_virtual=system == "virtual")
    samples = {system: msgspec.to_builtins([*runs.values()]) for system, runs in results.items()}
    publish("outages", _tables(results, rows), {"rows": rows, "runs": samples})


if __name__ == "__main__":
    main()
