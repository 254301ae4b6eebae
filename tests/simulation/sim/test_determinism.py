"""A seed gives the same trace hash in every process."""

import functools
import json
import os
import subprocess
import sys

import pytest

from minikafka.sim.runner.job import Job
from minikafka.sim.runner.seed_runner import run_seeds

GATE_SEEDS = range(5)
GATE_S = 6
ALL_SEEDS = range(100)


def hashes(seeds: range, seconds: float) -> dict[int, str]:
    """Return the hash of each seed, each run in a process of its own."""
    job = Job("tests.trials.trial:run_trial", {"seconds": seconds})
    return {report.seed: report.hash for report in run_seeds(job, seeds)}


@functools.cache
def gate_hashes() -> dict[int, str]:
    """Return the hashes of the gate's seeds."""
    return hashes(GATE_SEEDS, GATE_S)


def elsewhere(monkeypatch: pytest.MonkeyPatch, seeds: range, seconds: float) -> dict[int, str]:
    """Run them in processes with another hash seed and another history of allocations."""
    monkeypatch.setenv("PYTHONHASHSEED", "4711")
    monkeypatch.setenv("PYTHONMALLOC", "malloc")
    monkeypatch.setenv("MINIKAFKA_BALLAST", "x" * 50_000)
    return hashes(seeds, seconds)


@pytest.mark.long
def test_seed_gives_the_same_trace_hash_in_a_different_process(monkeypatch: pytest.MonkeyPatch) -> None:
    once = gate_hashes()
    again = elsewhere(monkeypatch, GATE_SEEDS, GATE_S)
    assert once == again
    assert len(set(once.values())) == len(GATE_SEEDS)


@pytest.mark.long
def test_in_process_run_has_the_same_hash_as_a_worker_run() -> None:
    arguments = ["one", "--seed", "3", "--seconds", str(GATE_S), "--json", "--in-process"]
    done = subprocess.run(
        [sys.executable, "-m", "tests.trials", *arguments],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, "PYTHONHASHSEED": "0"},
    )
    assert done.stderr == ""
    assert json.loads(done.stdout)["hash"] == gate_hashes()[3]


@pytest.mark.nightly
@pytest.mark.timeout(1_200)
def test_hundred_seeds_give_distinct_and_reproducible_hashes(monkeypatch: pytest.MonkeyPatch) -> None:
    once = hashes(ALL_SEEDS, 60)
    again = elsewhere(monkeypatch, ALL_SEEDS, 60)
    assert once == again
    assert len(set(once.values())) == len(ALL_SEEDS)
