"""The pauses, latencies and rates of an experiment agree with the times of its single records."""

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.run import lower_bounds
from tests.support.experiment_time_truth import TimedRun, wrong_times_and_rates

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

SAMPLE = [1, 3, 18, 21, 25, 29, 78, 351, 376, 398]
"""These files include a first wait, a pause that is cut short, repeats, and a batch, backlog or transaction at the end."""


@pytest.mark.parametrize(
    "seed",
    [pytest.param(seed, marks=pytest.mark.long if seed in SAMPLE else pytest.mark.nightly) for seed in range(500)],
)
def test_times_and_rates_of_a_drawn_file_follow_from_its_records(seed):
    assert wrong_times_and_rates(seed) == []


@pytest.mark.long
def test_only_its_own_pause_is_a_lower_bound_if_a_producer_stays_down():
    producers = [{"name": name, "topic": "orders", "rate": 3} for name in ("dying", "healthy")]
    tables = {
        "seconds": 6,
        "topics": {"orders": {"partitions": 1}},
        "producers": producers,
        "consumers": [{"topic": "orders", "group": "billing"}],
        "faults": [{"at": 2, "do": "crash", "client": "dying"}],
    }
    assert TimedRun(tables).lower_bounds == ["longest_pause_s", "producers.dying.longest_pause_s"]


@pytest.mark.long
def test_judge_detects_a_pause_that_is_cut_short_and_reported_as_complete(monkeypatch):
    monkeypatch.setattr(lower_bounds.LowerBounds, "mark", lambda *_: None)
    assert "pause grows with the load" in dict(wrong_times_and_rates(18))
