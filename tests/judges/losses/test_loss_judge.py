"""A sample of the judge's seeds, and bugs in the mechanism that the sample must find."""

import pytest

from minikafka.cluster.losses.cluster_losses import ClusterLosses
from minikafka.cluster.losses.damage import Damage
from minikafka.cluster.losses.leadership import Leadership
from minikafka.cluster.losses.lost_markers import LostMarkers
from minikafka.cluster.losses.partition_losses import PartitionLosses
from tests.judges.losses.folder_runs import run_with_folder
from tests.judges.losses.runs import run_on_sockets, simulate

SEEDS = (*range(6), 43, 76, 143, 221)
"""The last four have a damaged abort marker, a gap for a hole, a batch on two leaders, and a lost commit marker."""
FOLDER_SEEDS = range(4)
PLANTED_BUGS = {
    "acks=1 is no promise": (Leadership, "promise", lambda leadership, batch: None),
    "offsets are compared without epochs": (
        Leadership,
        "shared_end",
        lambda leadership, later: min(leadership.log.log_end_offset, later.log_end_offset),
    ),
    "holes count as records": (Damage, "find_blanks", lambda damage, latest: None),
    "a lost marker hides nothing": (LostMarkers, "hidden", lambda markers: []),
    "a lost record never returns": (PartitionLosses, "_take_back_returned_records", lambda losses, latest, end: None),
}


@pytest.mark.slow
@pytest.mark.wide
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.sampled(5)
def test_list_agrees_with_the_producers_and_the_model(seed):
    outcome = simulate(seed)
    assert outcome.problems == []
    assert outcome.counts["comparisons"]


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
@pytest.mark.costly
def test_sample_finds_a_planted_bug(bug, monkeypatch):
    monkeypatch.setattr(*PLANTED_BUGS[bug])
    monkeypatch.setattr(Damage, "check_invariants", lambda damage, latest: None)  # the judge has to find it
    problems = (problem for seed in SEEDS for problem in simulate(seed).problems)
    assert any("listed" in problem for problem in problems)


@pytest.mark.long
@pytest.mark.parametrize("seed", FOLDER_SEEDS)
def test_some_run_of_a_folder_lists_each_record_that_is_gone(seed):
    outcome = run_with_folder(seed)
    assert outcome.problems == []
    assert outcome.counts["comparisons"]


@pytest.mark.long
def test_sample_finds_a_start_that_forgets_the_last_run(monkeypatch):
    monkeypatch.setattr(ClusterLosses, "continue_run", lambda *_: None)
    assert any("not listed" in problem for seed in FOLDER_SEEDS for problem in run_with_folder(seed).problems)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(20))
def test_list_agrees_with_real_clients_on_sockets(seed):
    assert run_on_sockets(seed).problems == []
