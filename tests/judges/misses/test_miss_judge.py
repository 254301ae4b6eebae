"""A sample of the judge's seeds, and bugs in the ledger that the sample must find."""

import subprocess
import sys
from pathlib import Path

import pytest

from minikafka.broker.clients import jumps
from minikafka.broker.clients.group_ledger import GroupLedger
from minikafka.broker.clients.hypothesis import Hypothesis
from minikafka.cluster.missed.miss_finder import MissFinder
from tests.judges.misses.runs import run_on_sockets, simulate

SEEDS = (0, 1, 7, 54, 57, 67, 93, 126, 129, 166, 190, 205, 243, 269, 270, 317, 324, 348, 415, 420, 421, 451)
SEEDS += (752, 790, 831, 1021, 1022, 1307, 1322, 1391, 1657, 1799, 1884, 2089, 2218)
SEEDS += (2367, 2445, 2566, 2589, 2627, 2628, 3094, 3099, 3398, 3993, 5481, 6298, 6928, 7548, 7584, 7651, 8423, 8830)
SEEDS += (170226,)
"""From 7 on, each has shown a bug, most of them with `assign()` or a re-created topic."""


PLANTED_BUGS = {
    "deletions are not noted": ("not listed", GroupLedger, "on_deleting", lambda *_: None),
    "every skip is a seek": ("wrong reason", jumps, "reason_of", lambda jump: "seek"),
    "a commit confirms nothing": ("was received", Hypothesis, "confirm", lambda *_: None),
    "markers count as records": (
        "no readable record",
        MissFinder,
        "_records_in",
        lambda finder, partition, gap: [(gap.start, gap.end, gap.epoch)],
    ),
}
"""A part of the problem that the judge must report, and what replaces a method."""


@pytest.mark.slow
@pytest.mark.wide
@pytest.mark.parametrize("seed", SEEDS)
def test_ranges_agree_with_the_consumers(seed):
    outcome = simulate(seed)
    assert outcome.problems == []
    assert not any("ended early" in name for name in outcome.counts)


@pytest.mark.long
@pytest.mark.parametrize("seed", [79, 80, 100, 134, 208, 636])
@pytest.mark.sampled(5)
def test_no_consumer_of_a_crowd_is_taken_for_another(seed):
    """In these seeds, a reader without a group begins just before a consumer, or a commit precedes the first fetch."""
    # Only the first run of a process with a fixed order of sets always takes the same course.
    command = [sys.executable, "-m", "tests.judges", "misses", "--crowds", "--seeds", f"{seed}:{seed + 1}"]
    result = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_sample_finds_a_planted_bug(bug, monkeypatch):
    expected, *replacement = PLANTED_BUGS[bug]
    monkeypatch.setattr(*replacement)
    assert any(expected in problem for seed in SEEDS for problem in simulate(seed).problems)


@pytest.mark.nightly
@pytest.mark.parametrize("library", ["confluent-classic", "confluent-consumer", "kafka-python"])
@pytest.mark.parametrize("seed", range(3))
def test_ranges_agree_with_real_clients_on_sockets(seed, library):
    assert run_on_sockets(seed, library).problems == []
