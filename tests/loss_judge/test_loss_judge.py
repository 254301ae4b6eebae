"""A sample of the judge's seeds, and bugs in the mechanism that the sample must find."""

from __future__ import annotations

import pytest

from minikafka.cluster.losses.partition_losses import PartitionLosses
from minikafka.cluster.losses.term import Term
from tests.loss_judge.runs import run_on_sockets, simulate

SEEDS = (*range(6), 76, 143, 221)
"""The last three have a gap in place of a hole, a batch on two leaders, and a lost commit marker."""
PLANTED_BUGS = {
    "acks=1 is no promise": (Term, "promise", lambda term, batch: None),
    "offsets are compared without epochs": (
        Term,
        "shared_end",
        lambda term, later: min(term.log.log_end_offset, later.log_end_offset),
    ),
    "holes count as records": (PartitionLosses, "_note_holes", lambda losses, log: None),
    "a lost record never returns": (PartitionLosses, "_take_back_returned_records", lambda losses, end: None),
}


@pytest.mark.slow
@pytest.mark.wide
@pytest.mark.parametrize("seed", SEEDS)
def test_list_agrees_with_the_producers_and_the_model(seed):
    outcome = simulate(seed)
    assert outcome.problems == []
    assert outcome.counts["comparisons"]


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_sample_finds_a_planted_bug(bug, monkeypatch):
    monkeypatch.setattr(*PLANTED_BUGS[bug])
    problems = (problem for seed in SEEDS for problem in simulate(seed).problems)
    assert any("listed" in problem for problem in problems)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(20))
def test_list_agrees_with_real_clients_on_sockets(seed):
    assert run_on_sockets(seed).problems == []
