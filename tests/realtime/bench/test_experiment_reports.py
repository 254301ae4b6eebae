"""The reports of experiments on sockets agree with the cluster's events, and survive their clients' errors."""

import asyncio
from pathlib import Path

import pytest

pytest.importorskip("confluent_kafka")

from minikafka.bench.file.sweep import parse_and_expand_sweep
from minikafka.bench.run.row_run import run_on_sockets
from tests.judges.experiments.event_truth import PHASES, EventTruth
from tests.support.experiment_table import CLIENT_KINDS, file_of, one_row_for_each_kind

pytestmark = pytest.mark.slow

CLIENTS = ["confluent-kafka", "aiokafka", "kafka-python"]


def experiment_of(text):
    (row,) = parse_and_expand_sweep(text, Path("a.toml"), {})
    return row.experiment


def run(experiment):
    return asyncio.run(run_on_sockets(experiment, lambda _: None))


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("number", "row"), list(enumerate(one_row_for_each_kind())), ids=lambda value: getattr(value, "name", "")
)
def test_report_of_each_kind_of_fault_agrees_with_the_events(number, row):
    kind = CLIENT_KINDS[number % len(CLIENT_KINDS)]
    experiment = experiment_of(file_of([row], kind, client="confluent-kafka", fault_s=14, seconds=30))
    with EventTruth(experiment).watching() as truth:
        result = run(experiment)
    assert truth.differences(result) == []


ONE_BROKER = """seconds = 4
cluster = { brokers = 1, defaults = "minikafka" }
topics.orders = { partitions = 2 }
[[producers]]
name = "shop"
topic = "orders"
client = "CLIENT"
rate = 10
"""


@pytest.mark.long
@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize(
    ("setting", "api", "error"),
    [
        ("transaction_records = 1", "Produce", "INVALID_PRODUCER_EPOCH"),
        pytest.param("transaction_records = 1", "EndTxn", "PRODUCER_FENCED", marks=pytest.mark.nightly),
        pytest.param(
            "transaction_records = 1",
            "AddPartitionsToTxn",
            "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
            marks=pytest.mark.nightly,
        ),
        ('config = { "enable.idempotence" = true, acks = "all" }', "Produce", "CLUSTER_AUTHORIZATION_FAILED"),
    ],
)
@pytest.mark.sampled(5)
def test_fatal_error_of_a_producer_is_a_result(client, setting, api, error):
    fault = f'[[faults]]\nat = 1\ndo = "fail_next"\napi = "{api}"\nerror = "{error}"\ntimes = 3'
    row = run(experiment_of(f"{ONE_BROKER.replace('CLIENT', client)}{setting}\n{fault}"))
    assert any(note.startswith("shop") for note in row.notes)
    assert 0 < row.acknowledged < row.planned == sum(row.states.values())
    assert row.lost == 0


@pytest.mark.long
@pytest.mark.parametrize("client", CLIENTS)
def test_each_library_can_choose_the_partitions(client):
    row = run(experiment_of(f'{ONE_BROKER.replace("CLIENT", client).replace("= 4", "= 2")}partitioner = "client"'))
    assert row.states["kept"] == row.planned == row.stored == 20
    assert f"{client} chose the partitions for shop" in row.sentence


@pytest.mark.long
def test_paused_producer_is_not_called_too_slow():
    fault = '[[faults]]\nat = 0.55\ndo = "pause"\nclient = "shop"\nseconds = 3'
    row = run(experiment_of(f"{ONE_BROKER.replace('CLIENT', 'confluent-kafka')}{fault}"))
    assert "shop was paused" in row.sentence
    # A busy machine can earn the note too, but not with a delay as long as the pause.
    assert not any("load generator" in note and ("up to 2." in note or "up to 3." in note) for note in row.notes)


@pytest.mark.nightly
@pytest.mark.parametrize("fault", ["crash", "pause"])
@pytest.mark.parametrize("victim", ["2", "[1, 2]", "3"])
def test_causes_are_the_same_in_one_process_and_in_several(fault, victim):
    text = f"""seconds = 20
topics.orders.brokers = [2, 3, 1]
producers = [{{ topic = "orders", rate = 5, client = "confluent-kafka" }}]
faults = [{{ at = 1, do = "{fault}", broker = {victim}, seconds = 15 }}]
"""
    rows = [run(experiment_of(f"{text}cluster.processes = {value}")) for value in ("false", "true")]
    longest = (max(row.stalls, key=lambda stall: stall.to_s - stall.from_s) for row in rows)
    one, several = (max(PHASES.findall(stall.cause), key=lambda phase: float(phase[0]))[1] for stall in longest)
    assert one == several
