"""The default load outlasts the cluster's reaction, and an expectation holds only if it was tested."""

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.figures import unmet_expectations
from minikafka.bench.run.row_run import run_virtually
from tests.judges.experiments.truth import experiment_of

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

LOAD = """topics.orders.partitions = 2
producers = [{ topic = "orders", rate = 10 }]
cluster.config."offsets.topic.num.partitions" = 1
expect.lost = 0
"""
GROUP = 'consumers = [{ topic = "orders", group = "billing", members = 2 }]'
ISOLATE = 'do = "isolate", broker = "leader of orders-0"'


def run(fault, more=""):
    """Return the row of a file with one fault, and its unmet expectations."""
    experiment = experiment_of(f"{LOAD}faults = [{{ at = 1, {fault} }}]\n{more}")
    row = run_virtually(experiment, lambda _: None)
    return row, unmet_expectations(experiment, row)


def test_default_load_lasts_until_the_election_and_shows_its_loss():
    row, unmet = run(ISOLATE)
    assert row.seconds == pytest.approx(1 + row.new_leader_s + 1, abs=0.3)
    assert row.lost > 0
    assert unmet == [f"lost is {row.lost}; the file expects at most 0."]


def test_expectation_fails_if_the_load_ends_before_the_election():
    row, (unmet,) = run(ISOLATE, "seconds = 2")
    assert row.lost == 0
    assert unmet.startswith("lost was not tested. The load ended before the cluster had reacted to a fault (broker ")


@pytest.mark.parametrize(
    ("producer", "fault", "reason"),
    [
        ("stop = 0.5", 'do = "crash", broker = "leader of orders-0", seconds = 1', "every producer had stopped before"),
        ("stop = 1.5", 'do = "crash", broker = "leader of orders-0", seconds = 1', None),
        ("stop = 0.5", 'do = "crash", broker = "leader of orders-0", mode = "power", seconds = 1', None),
        (
            "record_bytes = 2_000",
            'do = "crash", broker = "leader of orders-0", seconds = 1',
            "no record was acknowledged",
        ),
    ],
)
def test_no_loss_is_expected_in_vain_if_no_record_was_at_risk(producer, fault, reason):
    load = LOAD.replace("rate = 10", f"rate = 10, {producer}") + 'topics.orders.config."max.message.bytes" = 1000\n'
    experiment = experiment_of(f"{load}faults = [{{ at = 1, {fault} }}]")
    unmet = unmet_expectations(experiment, run_virtually(experiment, lambda _: None))
    assert [text.startswith(f"lost was not tested, because {reason}") for text in unmet] == [True] * bool(reason)


@pytest.mark.long
def test_expectation_fails_if_no_request_meets_the_fault():
    _, (unmet,) = run('do = "fail_next", api = "EndTxn", error = "NOT_COORDINATOR"')
    assert "The run did not cover fail_next (fault 1), because no request matched it." in unmet


@pytest.mark.long
def test_held_request_is_released_when_its_fault_ends():
    row, unmet = run('do = "fail_next", api = "Produce", hold = true, seconds = 2')
    assert (row.lost, unmet) == (0, [])
    assert 1.5 < row.longest_pause_s < 2.5
    assert "repeat" not in row.sentence


@pytest.mark.long
def test_default_load_waits_for_the_request_that_a_fault_is_meant_for():
    row, unmet = run('do = "lose_response", api = "OffsetCommit"', GROUP)
    assert (row.not_covered, unmet) == ({}, [])
    assert 2 < row.seconds < 8


@pytest.mark.long
def test_default_load_lasts_until_another_member_has_taken_over():
    row, unmet = run('do = "crash", client = "billing-1"', GROUP)
    assert row.groups["billing"].repeated > 0
    assert (row.seconds < 20, unmet) == (True, [])


@pytest.mark.long
def test_default_load_lasts_until_a_dedicated_controller_is_replaced():
    row, unmet = run('do = "pause", broker = "controller"', "cluster.controllers = 3")
    assert 0 < row.new_controller_s < row.seconds < 15
    assert unmet == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "more"),
    [
        pytest.param('do = "set_link", a = 1, b = 2, latency = 0.01', "", id="no role changes"),
        pytest.param('do = "crash", broker = [1, 2]', "", id="no quorum"),
        pytest.param('do = "crash", broker = [1, 2, 3]', "cluster.controllers = 1", id="no broker"),
        pytest.param('do = "crash", client = "producer-1"', "", id="no group"),
    ],
)
def test_default_load_does_not_wait_for_a_reaction_that_cannot_come(fault, more):
    row, unmet = run(fault, more)
    assert (row.seconds, unmet) == (pytest.approx(2, abs=0.2), [])
