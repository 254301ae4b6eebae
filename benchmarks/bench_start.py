"""How long does a cluster take to start, and how much memory does it use when idle?

Clock time: from process start to ready, beside other systems, and from an `AsyncCluster` to
its first acks=all produce. Processor time, which a busy machine changes less: `minikafka up`
compared with an empty interpreter, the first pytest fixture, and the plugin if no test uses it.

    python -m benchmarks.bench_start [--processes 10] [--clusters 50] [--systems minikafka,mock]
"""

import asyncio
import json as json_module
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from importlib.metadata import version
from pathlib import Path
from typing import Any

import click
from rich.console import Console
from rich.progress import track

if __package__ in {None, ""}:  # run as a file: make the repository's root importable
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from benchmarks.report import publish, table_of
from benchmarks.systems import ROOT, System, chosen, minikafka_command

__all__ = ["main"]

TITLES = {
    "cluster_ms": "`AsyncCluster(brokers=3)` to the first acks=all produce on a new topic, ms",
    "up_ratio": "processor time until `minikafka up` is ready ÷ that of `python -c pass`",
    "fixture_ms": "processor time of the first fixture `kafka`, without bytecode, ms",
    "plugin_ms": "processor time that the installed package adds to `pytest --co`, ms",
}
BUDGET_S = 8.0
"""A system is not started again after so much time."""
IDLE_S = 3.0
"""Memory is read this long after the start, because `minikafka up` goes on loading modules."""

# Ends the process when `minikafka up` writes its first line.
UNTIL_FIRST_LINE = """
import os, sys
class FirstLine:
    def write(self, text):
        os._exit(0 if text.startswith("bootstrap.servers=") else 1)
sys.stdout = FirstLine()
from minikafka.cli import main
main(["up", "--port", "0", "--http-port", "0"])
os._exit(1)
"""


def processes(system: System, count: int) -> dict[str, list[float]]:
    """Start a system up to `count` times: milliseconds to ready, MiB resident when idle."""
    if system.command is minikafka_command:
        # Users get the HTTP API by default, and it takes much of the memory.
        system = replace(system, command=partial(minikafka_command, http_port="0"))
    start_ms: list[float] = []
    rss_mib: list[float] = []
    while len(start_ms) < count and sum(start_ms) < BUDGET_S * 1000:
        with system.running() as running:
            start_ms.append(running.start_ms)
            time.sleep(IDLE_S)
            rss_mib.append(running.rss_mib())
    return {"start_ms": start_ms, "rss_mib": rss_mib}


def cpu_ms(arguments: Sequence[str], folder: Path, **variables: str) -> float:
    """Run Python in a folder; return the processor time that it used, in milliseconds."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT), **variables}
    if "PYTHONDONTWRITEBYTECODE" not in variables:
        environment.pop("PYTHONDONTWRITEBYTECODE", None)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [sys.executable, *arguments]
    subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.DEVNULL, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1000 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)


def installed(folder: Path, *arguments: str) -> str:
    """Install packages into a folder with pip, and return its path."""
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, "--target", str(folder), *arguments], check=True)
    return str(folder)


def processor_times(count: int, console: Console) -> dict[str, list[float]]:
    """Measure the three costs in turns; each is compared with a run without minikafka."""
    found: dict[str, list[float]] = {"up_ratio": [], "fixture_ms": [], "plugin_ms": []}
    pytest = ("-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:asyncio")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "test_fixture.py").write_text("def test_fixture(kafka): pass\n")
        (folder / "test_empty.py").write_text("def test_empty(): pass\n")
        source = folder / "source"
        without = shutil.ignore_patterns("__pycache__")
        shutil.copytree(ROOT / "minikafka", source / "minikafka", ignore=without)
        fresh = {"PYTHONPATH": str(source), "PYTHONDONTWRITEBYTECODE": "1"}
        cpu_ms(["-c", UNTIL_FIRST_LINE], folder)  # writes the bytecode
        # pytest reads the list of a plugin's installed files, also with `-p no:minikafka`. An
        # editable installation has no such list. `-S` hides the packages of this environment.
        alone = installed(folder / "runner", f"pytest=={version('pytest')}")
        both = os.pathsep.join([alone, installed(folder / "plugin", "--no-deps", str(ROOT))])
        collect = ["-S", *pytest, "--co", "test_empty.py"]
        cpu_ms(collect, folder, PYTHONPATH=both)
        for _ in track(range(count), "processor time", console=console, transient=True):
            empty = cpu_ms(["-c", "pass"], folder)
            found["up_ratio"].append(cpu_ms(["-c", UNTIL_FIRST_LINE], folder) / empty)
            used = cpu_ms([*pytest, "test_fixture.py"], folder, **fresh)
            found["fixture_ms"].append(used - cpu_ms([*pytest, "test_empty.py"], folder, **fresh))
            with_plugin = cpu_ms(collect, folder, PYTHONPATH=both)
            found["plugin_ms"].append(with_plugin - cpu_ms(collect, folder, PYTHONPATH=alone))
    return found


async def one_cluster(number: int) -> float:
    """Milliseconds from entering a cluster to the ack of its first record."""
    from minikafka import AsyncCluster  # its import is not what is measured

    topic = f"first-{number}"
    start = time.perf_counter()
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic(topic, partitions=1, replication_factor=3)
        client = cluster.client()
        await client.produce(topic, 0, [b"x"], acks=-1)
        return (time.perf_counter() - start) * 1000


async def many_clusters(count: int) -> list[float]:
    """One after the other in one loop; the first pays for imports and is reported apart."""
    return [await one_cluster(number) for number in range(count + 1)]


def clusters(count: int) -> dict[str, Any]:
    """Run `many_clusters` in a fresh interpreter."""
    command = [sys.executable, "-m", "benchmarks.bench_start", "--child", str(count)]
    out = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if out.returncode != 0:
        sys.exit(out.stderr)
    took: list[float] = json_module.loads(out.stdout)
    return {"first": took[0], "samples": took[1:]}


@click.command(context_settings={"show_default": True})
@click.option("--processes", "process_count", type=click.IntRange(1), default=10)
@click.option("--clusters", "cluster_count", type=click.IntRange(1), default=50)
@click.option("--systems", default="minikafka", help="Names, comma separated.")
@click.option("--json", type=click.Path(path_type=Path), help="Where the result goes.")
@click.option("--child", default=0, hidden=True)
def main(process_count: int, cluster_count: int, systems: str, json: Path | None, child: int) -> None:
    """Measure start-up and empty memory; prints a table, writes JSON."""
    if child:
        print(json_module.dumps(asyncio.run(many_clusters(child))))
        return
    console = Console()
    ready = table_of("", "starts", "process start to ready, ms", "resident when idle, MiB")
    starts = {}
    for system in chosen(systems):
        found = starts[system.name] = processes(system, process_count)
        medians = (f"{statistics.median(values):,.0f}" for values in found.values())
        ready.add_row(system.title, str(len(found["start_ms"])), *medians)
    in_loop = clusters(cluster_count)
    samples = {"cluster_ms": in_loop["samples"], **processor_times(process_count, console)}
    costs = table_of("", "median", "least", "most")
    for name, values in samples.items():
        figures = statistics.median(values), min(values), max(values)
        costs.add_row(TITLES[name], *(f"{value:.1f}" for value in figures))
    content = {"starts": starts, "samples": samples, "first_cluster_ms": in_loop["first"]}
    publish("start", [ready, costs], content, json)


if __name__ == "__main__":
    main()
