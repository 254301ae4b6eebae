"""A failed seed is replayed before it is reported, to detect nondeterminism."""

import os
import subprocess
import sys

import pytest

from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.replay import Replay, replay_failed_seed
from minikafka.sim.runner.seed_runner import run_seeds
from tests.house.tree import ROOT

pytestmark = pytest.mark.realtime

TARGETS = "tests.support.trial_targets"


def replayed(target: str, **options: object) -> Replay:
    """Run seed 2 of a target that violates something, and replay it."""
    job = Job(f"{TARGETS}:{target}", dict(options))
    (failed,) = run_seeds(job, [2])
    assert not failed.ok
    return replay_failed_seed(job, failed)


def test_deterministic_failure_replays_identically() -> None:
    again = replayed("steady", bad=[2])
    assert again.identical
    assert again.describe_outcome() == "replayed: identical"
    assert again.report.text == "timeline of 3 events"


@pytest.mark.long
def test_nondeterministic_replay_shows_the_first_differing_event() -> None:
    again = replayed("leaking")
    assert not again.identical
    lines = again.describe_outcome().splitlines()
    assert lines[0] == "replayed: NOT the same run"
    assert "the two replays part at event 1:" in lines
    first, second = lines[-2:]
    assert first.startswith("  0.002000 tx drawn ")
    assert second.startswith("  0.002000 tx drawn ")
    assert first != second


def test_replay_with_a_different_hash_is_not_identical_even_if_it_left_no_trace() -> None:
    again = replayed("leaking_hash")
    assert not again.identical
    assert "left no trace" in again.describe_outcome()


def test_replay_is_not_identical_if_tracing_changes_the_run() -> None:
    again = replayed("shy_of_traces")
    assert not again.identical
    assert "the first run was not" in again.describe_outcome()


def test_replay_with_a_different_verdict_is_not_identical() -> None:
    again = replayed("unsure")
    assert not again.identical
    assert "first: violation:R1" in again.describe_outcome()
    assert "second: violation:R2" in again.describe_outcome()


def test_process_crash_replays_identically() -> None:
    again = replayed("crashing")
    assert again.identical
    assert "killed by SIGKILL" in again.report.text


def test_timed_out_run_is_not_replayed() -> None:
    """It would take as long again."""
    job = Job(f"{TARGETS}:no_such_target")  # would fail
    again = replay_failed_seed(job, Report(2, violations=["wall-clock"], text="it was here"))
    assert not again.identical
    assert "not tried" in again.describe_outcome()
    assert again.report.text == "it was here"


@pytest.mark.long
@pytest.mark.parametrize("hash_seed", ["0", "5", "random"])
def test_replay_hint_mentions_pythonhashseed_only_if_hashes_are_randomized(hash_seed: str) -> None:
    code = "from minikafka.sim.runner.replay import not_replayed_message; print(not_replayed_message())"
    environment = {**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": str(ROOT)}
    done = subprocess.run([sys.executable, "-c", code], env=environment, capture_output=True, text=True, check=True)
    said, _, why = done.stdout.strip().partition("; ")
    assert said == "not replayed: it ran in this process"
    assert ("PYTHONHASHSEED=0" in why) == (hash_seed != "0")
