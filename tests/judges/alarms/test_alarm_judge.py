"""A sample of the judge's seeds, and a false alarm that the sample must find."""

import pytest

from minikafka.cluster.findings.finding import Finding, rule
from minikafka.cluster.reports import summary
from tests.judges.alarms.runs import run_on_sockets, simulate

SEEDS = (*range(8), 12, 111)
"""In the last two, a former leader refuses a request long after its retry was stored."""


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.sampled(5)
def test_correct_programs_that_have_caught_up_get_no_false_alarm(seed):
    outcome = simulate(seed)
    assert (outcome.alarms, outcome.failure) == ([], "")


@rule("failed-request", "A client has got an error at some time.")
def blame_any_error(facts):
    if any(request.errors for each in facts.connections for request in each.last_requests.values()):
        yield Finding(t"a request has failed")


@pytest.mark.long
def test_sample_finds_a_rule_that_blames_an_error_which_a_client_has_overcome(monkeypatch):
    monkeypatch.setattr(summary, "RULES", (*summary.RULES, blame_any_error))
    assert any("failed-request: a request has failed" in simulate(seed).alarms for seed in SEEDS)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(6))
def test_correct_programs_on_sockets_get_no_false_alarm(seed):
    outcome = run_on_sockets(seed, ("confluent", "aiokafka", "kafka-python"))
    assert (outcome.alarms, outcome.failure) == ([], "")
