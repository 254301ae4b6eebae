"""A sample of the judge's seeds, and bugs in the ledgers and reports that the sample must find."""

import pytest

from minikafka.broker.clients import delivery_periods, refused_batches
from minikafka.broker.clients.writes import WriteLedger
from minikafka.cluster.duplicates import finder
from minikafka.cluster.reports.repeated_delivery import RepeatedDeliveries
from tests.judges.duplicates.plans import SITUATIONS, draw_plan
from tests.judges.duplicates.runs import run_on_sockets, simulate

SEEDS = (50, 3, 23, 29, 2, 79, 70, 28, 31, 71)
"""Together, they have every situation. The last one has equal records in different partitions."""
CORRECT_SEEDS = range(4)


def ignore_held_responses(ledger, write, trouble_of=WriteLedger.trouble_of):
    return None if trouble_of(ledger, write) == "slow-response" else trouble_of(ledger, write)


def blame_the_poll_interval(report, *arguments, find_reason=RepeatedDeliveries._find_reason):
    return find_reason(report, *arguments) or "slow"


def keep_order(candidates, records):
    return candidates


PLANTED_BUGS = {
    "a late response counts as a good one": ("wrong reason", WriteLedger, "trouble_of", ignore_held_responses),
    "the lowest partition has the first record": ("wrongly listed", finder, "_in_order_of_writes", keep_order),
    "every repeat is a slow member": (
        "false cause (slow)",
        RepeatedDeliveries,
        "_find_reason",
        blame_the_poll_interval,
    ),
    "the first member keeps its stint": ("is not named", delivery_periods, "_is_same", lambda *_: True),
    "no batch is overtaken": ("lacks the cause 'overtaken'", refused_batches.Refusals, "on_stored", lambda *_: []),
}
"""A part of what the judge must report, and what replaces a function."""


def test_sample_has_every_situation():
    drawn = {part.situation for seed in SEEDS for parts in draw_plan(seed).phases for part in parts}
    assert drawn == set(SITUATIONS)


@pytest.mark.slow
@pytest.mark.wide
@pytest.mark.parametrize("seed", SEEDS)
def test_list_and_causes_agree_with_the_clients(seed):
    outcome = simulate(seed)
    assert outcome.problems + outcome.gaps == []


@pytest.mark.slow
@pytest.mark.wide
@pytest.mark.parametrize("seed", CORRECT_SEEDS)
def test_summary_of_correct_programs_names_no_cause(seed):
    outcome = simulate(seed, is_correct=True)
    assert outcome.problems + outcome.gaps == []


@pytest.mark.long
@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_sample_finds_a_planted_bug(bug, monkeypatch):
    expected, *replacement = PLANTED_BUGS[bug]
    monkeypatch.setattr(*replacement)
    assert any(expected in text for outcome in map(simulate, SEEDS) for text in outcome.problems + outcome.gaps)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(100))
def test_summaries_of_many_correct_programs_name_no_cause(seed):
    assert simulate(seed, is_correct=True).problems == []


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(9))
def test_list_and_causes_agree_with_real_clients_on_sockets(seed):
    assert run_on_sockets(seed, ("confluent", "aiokafka", "kafka-python")).problems == []
