"""A row describes the load, and says what a fault has missed or a client's own settings have cost."""

import asyncio
import re

import pytest

pytest.importorskip("aiokafka")

from minikafka.bench.experiment import ExperimentFailed
from minikafka.bench.run.fault_runner import FaultRunner
from minikafka.bench.run.row_run import run_virtually
from tests.judges.experiments.event_truth import EventTruth
from tests.judges.experiments.truth import experiment_of

# A killed client is never closed.
pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::ResourceWarning")]

CLUSTER = """cluster.config."broker.session.timeout.ms" = 2000
cluster.config."offsets.topic.num.partitions" = 1
cluster.config."transaction.state.log.num.partitions" = 1
"""
KILL = '{ at = 1, do = "crash", broker = "leader of orders-0" }'


def run(*faults, seconds=5, topic="", producer="rate = 20", consumer=None):
    """Return the row of a file, after the cluster's events have confirmed the causes of its pauses."""
    text = f"""{CLUSTER}seconds = {seconds}
topics.orders = {{ {topic} }}
producers = [{{ name = "shop", topic = "orders", {producer} }}]
faults = [{", ".join(faults)}]
"""
    if consumer is not None:
        text += f'consumers = [{{ topic = "orders", group = "billing", {consumer} }}]'
    experiment = experiment_of(text)
    with EventTruth(experiment).watching() as truth:
        row = run_virtually(experiment, lambda _: None)
    assert truth.differences(row) == []
    return row


def link(client, setting):
    return f'{{ at = 0, do = "set_link", a = "{client}", b = "all", {setting} }}'


def risks(row):
    return [note for note in row.notes if "risk" in note]


@pytest.mark.parametrize(
    ("fault", "acks", "harm"),
    [
        pytest.param(KILL, "1", "lost", id="kill"),
        pytest.param(KILL, '"all"', "duplicated", id="kill without idempotence", marks=pytest.mark.long),
        pytest.param(
            '{ at = 1.02, do = "move_leader", topic = "orders", partition = 0, to = "follower of orders-0" }',
            "1",
            "lost",
            id="move",
            marks=pytest.mark.long,
        ),
        pytest.param(
            '{ at = 1.17, do = "disconnect", client = "shop", how = "reset" }',
            "1",
            "duplicated",
            id="reset",
            marks=pytest.mark.long,
        ),
    ],
)
def test_fault_that_met_no_record_gets_a_note_whose_lag_shows_the_harm(fault, acks, harm):
    producer = f"rate = 20, config.acks = {acks}"
    row = run(fault, producer=producer)
    assert getattr(row, harm) == 0
    (note,) = risks(row)
    lagging = run(re.search(r"\{.*\}", note)[0], fault, producer=producer)
    assert getattr(lagging, harm) > 0
    assert risks(lagging) == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "producer"),
    [
        pytest.param(KILL, 'config."enable.idempotence" = true', id="safe settings"),
        pytest.param(KILL, "stop = 0.5", id="the producer had finished"),
        pytest.param(KILL.replace("leader", "follower"), "config.acks = 1", id="the leader stays"),
    ],
)
def test_no_risk_note_appears_if_no_record_was_at_risk(fault, producer):
    assert risks(run(fault, producer=f"rate = 5, {producer}")) == []


@pytest.mark.long
def test_risk_is_named_if_the_load_ends_before_the_election():
    assert len(risks(run(KILL, seconds=1.5))) == 1


@pytest.mark.parametrize(
    ("commit", "latency_s", "rate", "possible"),
    [("each", 0.25, 20, 2), pytest.param("every-2", 0.02, 100, 45, id="short waits", marks=pytest.mark.long)],
)
def test_group_that_waits_for_its_commits_has_a_low_rate_and_is_told_why(commit, latency_s, rate, possible):
    slow = link("billing-1", f"latency = {latency_s}")
    row = run(slow, producer=f"rate = {rate}", consumer=f'commit = "{commit}"')
    assert row.groups["billing"].processed == row.acknowledged
    assert row.groups["billing"].records_per_s == pytest.approx(possible, rel=0.15)
    assert f'for its commits, because of commit = "{commit}"' in row.sentence


@pytest.mark.long
@pytest.mark.parametrize(
    ("fault", "consumer"),
    [
        pytest.param(link("billing-1", "latency = 0.25"), 'commit = "async"', id="it does not wait"),
        pytest.param(link("billing-1", "latency = 0.005"), 'commit = "each", work_ms = 200', id="slow work"),
        pytest.param('{ at = 1.003, do = "partition", a = "billing-1", b = "all" }', 'commit = "each"', id="cut off"),
    ],
)
def test_report_does_not_blame_offset_commits_for_a_consumer_lag_with_another_cause(fault, consumer):
    assert "its commits" not in run(fault, consumer=consumer).sentence


@pytest.mark.long
def test_producer_that_waits_for_its_transactions_is_told_so():
    row = run(link("shop", "latency = 0.05"), producer="rate = 20, transaction_records = 1")
    assert "for its commits, because of transaction_records = 1" in row.sentence


@pytest.mark.long
def test_records_that_wait_for_the_final_repair_raise_no_rate():
    cut = '{ at = 1, do = "partition", a = "shop", b = "all" }'
    row = run(cut, seconds=4, consumer='commit = "auto"')
    assert row.acknowledged == row.groups["billing"].processed == 80
    assert row.records_per_s == pytest.approx(5, abs=0.3)
    assert row.groups["billing"].records_per_s == pytest.approx(5, abs=0.3)


@pytest.mark.long
@pytest.mark.parametrize("partitions", [1, 3])
def test_full_queue_is_named_only_if_it_holds_up_a_healthy_partition(partitions):
    cut = '{ at = 1, do = "partition", a = "shop", b = "leader of orders-0", seconds = 3 }'
    row = run(cut, topic=f"partitions = {partitions}", producer="rate = 30, record_bytes = 4000")
    blamed = {stall.partition for stall in row.stalls if "room in its queue" in stall.cause}
    assert blamed == {f"orders-{number}" for number in range(1, partitions)}
    assert ("its queue was full (one batch of max_batch_size" in row.sentence) == bool(blamed)


@pytest.mark.long
@pytest.mark.parametrize(("least", "is_named"), [(100_000, True), (50, False)])
def test_fetch_min_bytes_is_blamed_only_if_too_few_bytes_arrived(least, is_named):
    config = f'config = {{ "fetch.min.bytes" = {least}, "fetch.max.wait.ms" = 1500 }}'
    row = run(link("billing-1", "latency = 0.15"), consumer=config)
    assert row.stalls
    assert (f"fetch.min.bytes={least} (up to fetch.max.wait.ms=1500)" in row.sentence) == is_named
    assert row.groups["billing"].records_per_s <= 20.5


@pytest.mark.long
def test_latency_is_stated_with_the_records_that_it_leaves_out():
    refusals = '{ at = 0.5, do = "fail_next", api = "Produce", error = "INVALID_RECORD", times = 3 }'
    assert "ms, not counting 3 records without an acknowledgement" in run(refusals, seconds=1).sentence


@pytest.mark.long
def test_fault_that_fails_after_the_end_of_the_load_fails_the_run(monkeypatch):
    async def fail_late(self, fault):
        await asyncio.sleep(3)
        raise ExperimentFailed("the broker did not react")

    monkeypatch.setattr(FaultRunner, "_apply_fault", fail_late)
    with pytest.raises(ExperimentFailed, match="the broker did not react"):
        run(KILL, seconds=2)
