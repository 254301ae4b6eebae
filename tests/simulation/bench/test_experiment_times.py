"""The pauses, latencies and rates of an experiment agree with the times of its single records."""

import re

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.run import lower_bounds
from minikafka.bench.run.ledger import Ledger
from minikafka.bench.run.rates import Rates
from minikafka.bench.run.time_series import LatencyHistogram
from tests.judges.experiments.time_truth import TimedRun, wrong_times_and_rates
from tests.support.experiment_files import LEADER

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

SAMPLE = [1, 3, 4, 10, 18, 21, 25, 29, 67, 78, 351, 376, 398]
"""These files include a first wait, a pause that is cut short, repeats, and a batch, backlog or transaction at the end.

They also have a periodic fault, a repair before the failover, and an overloaded group.
"""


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


def shorten_pauses(monkeypatch):
    record = Ledger._record_write_stall
    monkeypatch.setattr(Ledger, "_record_write_stall", lambda *arguments: record(*arguments[:-1], arguments[-1] - 0.25))


def report_p90_as_p99(monkeypatch):
    percentile = LatencyHistogram.percentile
    monkeypatch.setattr(
        LatencyHistogram, "percentile", lambda self, part: percentile(self, {0.99: 0.9}.get(part, part))
    )


def halve_rate_of_lagging_group(monkeypatch):
    rate = Rates.of_group
    monkeypatch.setattr(Rates, "of_group", lambda self, name: rate(self, name) / (2 if name in self._behind else 1))


def mark_no_lower_bounds(monkeypatch):
    monkeypatch.setattr(lower_bounds.LowerBounds, "mark", lambda *_: None)


@pytest.mark.long
@pytest.mark.parametrize(
    ("plant", "seed", "finding"),
    [
        (shorten_pauses, 18, "pause differs from the records"),
        (report_p90_as_p99, 18, "latency differs from the records"),
        (halve_rate_of_lagging_group, 376, "rate leaves records out"),
        (mark_no_lower_bounds, 18, "pause grows with the load"),
    ],
)
@pytest.mark.sampled(4)
def test_judge_finds_a_planted_bug_in_the_sample(plant, seed, finding, monkeypatch):
    assert seed in SAMPLE
    plant(monkeypatch)
    assert finding in dict(wrong_times_and_rates(seed))


def row_of(seconds, *faults, acks="all", consumer=None, partitions=1, **tables):
    tables |= {
        "seconds": seconds,
        "topics": {"orders": {"partitions": partitions}},
        "producers": [{"topic": "orders", "rate": 11, "config": {"acks": acks}}],
        "consumers": [] if consumer is None else [{"topic": "orders", "group": "billing", **consumer}],
        "faults": list(faults),
    }
    return TimedRun(tables).row


@pytest.mark.long
@pytest.mark.parametrize(("do", "seconds", "is_said"), [("isolate", 5, True), ("crash", 16, False), ("stop", 5, False)])
def test_row_says_if_the_repair_came_before_the_failover(do, seconds, is_said):
    row = row_of(seconds, {"at": 1.05, "do": do, "broker": LEADER}, acks=1)
    assert row.lost == 0
    assert ("No acknowledged record was lost. But the load ended" in row.sentence) == is_said


@pytest.mark.long
@pytest.mark.parametrize(
    ("consumer", "is_growing"),
    [
        ({"work_ms": 100}, True),
        ({"work_ms": 70, "start": 6}, False),
        ({"config": {"fetch.min.bytes": 1_000_000, "fetch.max.wait.ms": 5_000}}, False),
    ],
    ids=["overloaded", "catching up", "large batches"],
)
def test_lag_is_a_lower_bound_only_if_it_was_still_growing(consumer, is_growing):
    row = row_of(14, consumer=consumer)
    assert row.groups["billing"].lag > 10
    assert ("groups.billing.lag_max" in row.lower_bounds) == is_growing


@pytest.mark.long
@pytest.mark.parametrize(("seconds", "is_complete"), [(3.5, False), (8.5, True)])
def test_periodic_fault_has_complete_figures_once_it_was_seen_whole(seconds, is_complete):
    row = row_of(seconds, {"at": 2, "do": "pause", "broker": LEADER, "seconds": 2, "every": 5}, consumer={})
    assert (set(row.lower_bounds) <= {"recovered_s"}) == is_complete


@pytest.mark.long
@pytest.mark.parametrize(
    ("lag_ms", "seconds", "named"),
    [(2_000, 6, {"replica.lag.time.max.ms"}), (30_000, 11, {"broker.session.timeout.ms"}), (30_000, 3, set())],
)
def test_cause_of_a_pause_names_only_the_timeout_that_expired(lag_ms, seconds, named):
    fault = {"at": 1, "do": "pause", "broker": "follower of orders-0", "seconds": seconds}
    row = row_of(seconds + 3, fault, cluster={"controllers": 1, "config": {"replica.lag.time.max.ms": lag_ms}})
    assert "the leader waited for its ISR to shrink" in row.sentence
    assert set(re.findall(r"[a-z.]+\.ms", row.sentence)) == named


@pytest.mark.long
def test_link_without_a_delay_is_not_called_slow():
    assert "slow link" not in row_of(2, {"do": "set_link", "a": LEADER, "b": "others", "latency": 0}).sentence


@pytest.mark.long
def test_group_with_a_backlog_is_not_said_to_wait_for_writes():
    row = row_of(8, {"at": 4, "do": "stop", "client": "producer-1"}, consumer={"work_ms": 300}, partitions=3)
    causes = " ".join(stall.cause for stall in row.stalls if stall.group)
    assert "billing-1 was processing other records" in causes
    assert "writes paused" not in causes


@pytest.mark.long
def test_pause_that_ends_only_because_a_fault_stops_repeating_is_a_lower_bound():
    row = row_of(9, {"at": 2, "do": "crash", "client": "billing-1", "seconds": 1, "every": 4}, consumer={})
    assert "groups.billing.longest_pause_s" in row.lower_bounds
