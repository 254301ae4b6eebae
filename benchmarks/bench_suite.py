"""How long does a typical test suite take, beside librdkafka's mock and Tansu?

Each round is a new pytest process that runs `typical_suite/`, with a new cluster for each test. A test that a
peer fails is left out of the comparison with that peer, and counted.

    python -m benchmarks.bench_suite [--rounds 3] [--peers mock,tansu]
"""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple
from xml.etree import ElementTree

import click

from benchmarks.report import publish, table_of
from benchmarks.systems import ROOT, chosen, write_bytecode

__all__ = ["main"]

SUITE = ROOT / "benchmarks" / "typical_suite"
TEST_TIMEOUT_S = 30


class Run(NamedTuple):
    """The seconds of one pytest process, and those of each test that has passed, with its fixtures."""

    seconds: float
    passed: dict[str, float]


def run_pytest(system: str, tests: Sequence[str]) -> Run:
    """Run some tests in a new process."""
    with TemporaryDirectory() as folder:
        report = Path(folder, "report.xml")
        command = [sys.executable, "-m", "pytest", "-q", f"--junitxml={report}", *tests]
        command += [] if system == "minikafka" else ["-p", "no:minikafka"]
        environment = os.environ | {"BENCH_SYSTEM": system, "PYTHONPATH": str(ROOT)}
        began = time.perf_counter()
        with suppress(subprocess.TimeoutExpired):  # pytest cannot interrupt a call that hangs in C
            timeout_s = TEST_TIMEOUT_S * len(tests)
            subprocess.run(command, cwd=SUITE, env=environment, capture_output=True, timeout=timeout_s, check=False)
        seconds = time.perf_counter() - began
        cases = ElementTree.parse(report).iter("testcase") if report.exists() else ()
        passed = {
            f"{case.attrib['classname']}.py::{case.attrib['name']}": float(case.attrib["time"])
            for case in cases
            if len(case) == 0
        }
    return Run(seconds, passed)


def passing_tests(system: str, tests: Sequence[str]) -> list[str]:
    """Try each test in its own process, because a failed one can leave a client that retries for ever."""
    with ThreadPoolExecutor(4) as pool:  # most of those that fail wait for their timeout
        return [*run.passed for run in pool.map(lambda test: run_pytest(system, [test]), tests)]


def measure(system: str, tests: Sequence[str]) -> Run:
    """Run tests that have passed before."""
    run = run_pytest(system, tests)
    if failed := [test for test in tests if test not in run.passed]:
        raise click.ClickException(f"{system} has now failed {', '.join(failed)}; run the benchmark again")
    return run


def label_of(test: str) -> str:
    """Return the client and the kind of a test."""
    client, kind = test.removeprefix("with_").split(".py::test_")
    return f"{client.replace('_', '-')}: {kind.replace('_', ' ').replace('[', ' (').replace(']', ')')}"


def median_ms(runs: Sequence[Run], test: str) -> str:
    """Return the time of one test."""
    return f"{1000 * median(run.passed[test] for run in runs):,.0f}" if test in runs[0].passed else "cannot"


@click.command(context_settings={"show_default": True})
@click.option("--rounds", type=click.IntRange(1), default=3, help="pytest processes for each figure")
@click.option("--peers", default="mock,tansu", help="the systems to compare")
def main(rounds: int, peers: str) -> None:
    """Measure a typical suite with three Python clients."""
    write_bytecode()
    collect = [sys.executable, "-m", "pytest", "--collect-only", "-q"]
    environment = os.environ | {"BENCH_SYSTEM": "minikafka"}
    listing = subprocess.run(collect, cwd=SUITE, env=environment, capture_output=True, text=True, check=True)
    tests = [line for line in listing.stdout.splitlines() if "::" in line]
    columns = {"minikafka": [measure("minikafka", tests) for _ in range(rounds)]}
    suites = table_of("peer", "tests that it passes", "peer, s", "minikafka, s", "minikafka ÷ peer")
    for peer in chosen(peers):
        shared = passing_tests(peer.name, tests)
        pairs = [(measure(peer.name, shared), measure("minikafka", shared)) for _ in range(rounds)]
        theirs, ours = (median(run.seconds for run in side) for side in zip(*pairs, strict=True))
        suites.add_row(
            peer.title, f"{len(shared)} of {len(tests)}", f"{theirs:.1f}", f"{ours:.1f}", f"{ours / theirs:.2f}"
        )
        columns[peer.title] = [run for run, _ in pairs]
    kinds = table_of("test, ms", *columns)
    for test in tests:
        kinds.add_row(label_of(test), *(median_ms(runs, test) for runs in columns.values()))
    publish("suite", [suites, kinds], {})


if __name__ == "__main__":
    main()
