"""The verdict of a simulated check does not depend on which of aiokafka's methods a service uses."""

import json

import pytest

from minikafka.check.anomaly_cause import AnomalyCause
from minikafka.cli import main

pytest.importorskip("aiokafka")
pytestmark = pytest.mark.long

CHECK = ["check", "tests.support.aiokafka_ways:main", "--json", "--topic=orders:2", "--output=invoices", "--records=8"]


def verdict_of(ways, capsys, *options):
    code = main([*CHECK, f"--env=WAYS={ways}", "--repeats=any", *options])
    return code, json.loads(capsys.readouterr().out)


@pytest.mark.parametrize(
    "ways",
    ["iterate send commit_position", "getone send_and_wait commit_offset", "getmany send_batch commit_position"],
)
def test_loss_under_acks_1_is_found_with_each_way_to_read_write_and_commit(ways, capsys):
    code, verdict = verdict_of(ways, capsys, "--fault=power", "--seed=6")
    assert code == 1
    assert [(each["kind"], each["cause"]) for each in verdict["findings"]] == [
        ("lost", str(AnomalyCause.RESULT_VANISHED))
    ]


def test_chosen_fault_that_never_took_place_is_reported_as_not_covered(capsys):
    _, verdict = verdict_of("iterate send commit_position", capsys, "--runs=2")
    chosen = {"a kill", "SIGTERM", "a lost response", "a refused result", "another member of the group"}
    assert verdict["not_covered"].keys() == {*chosen, "a leader that loses power"} - verdict["covered"].keys() != set()
