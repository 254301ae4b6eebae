"""Cells of the matrix: what settings of a producer and its topic lose under which fault."""

import json

import pytest

from minikafka.bench.matrix.all_tables import run_cell, select_matrix_cells
from minikafka.cli.experiments.matrix_command import run_delivery_guarantee_matrix


def letters(settings: str, fault: str, seed: int = 0) -> str:
    """Return the outcome of one run."""
    report = run_cell(select_matrix_cells([settings], [fault])[0], seed)
    assert report.ok, report.text
    return "".join(sorted(json.loads(report.text)["examples"]))


@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "fault", "expected"),
    [
        ("acks=1", "leader-killed", "L"),
        ("acks=all", "leader-killed", ""),
        ("acks=all,min.insync.replicas=1", "last-replica-power-loss", "L"),
        ("acks=all,min.insync.replicas=2", "last-replica-power-loss", ""),
        ("eligible.leader.replicas.version=0", "last-replica-power-loss", "L"),
        ("acks=all,unclean.leader.election.enable=false", "last-replica-lost", "U"),
        ("acks=all,unclean.leader.election.enable=true", "last-replica-lost", "L"),
        ("acks=all,enable.idempotence=false", "response-lost", "DR"),
        ("acks=all,enable.idempotence=true", "response-lost", ""),
        ("acks=all,enable.idempotence=true", "unanswered-restart", "D"),
    ],
)
def test_fault_matrix_shows_which_settings_cause_loss_duplicates_or_unavailability(
    settings: str, fault: str, expected: str
) -> None:
    assert letters(settings, fault) == expected


@pytest.mark.long
def test_fault_matrix_cell_lists_what_happened_to_a_lost_record_in_time_order() -> None:
    """It has the record's acknowledgement and its fate, among the other steps in order of time."""
    outcome = json.loads(run_cell(select_matrix_cells(["acks=1"], ["leader-power-loss"])[0], 0).text)
    name, (times, texts) = outcome["examples"]["L"], zip(*outcome["story"], strict=True)
    assert list(times) == sorted(times)
    assert any(f"a broker reports that it has written {name} at offset" in t for t in texts)
    assert texts[-1] == f"in the end, {name} is not there"


def test_fault_matrix_cell_is_reproducible_from_its_seed() -> None:
    [cell, *_] = select_matrix_cells(["acks=1"], ["leader-cut-off"])
    assert run_cell(cell, 3).text == run_cell(cell, 3).text


@pytest.mark.nightly
@pytest.mark.timeout(7200)
def test_every_fault_matrix_cell_has_the_outcome_that_kafkas_rules_predict() -> None:
    """Each outcome that must appear does, and no other, in 25 runs of each cell."""
    code = run_delivery_guarantee_matrix(
        (), (), seeds=25, seed=None, everything=True, explain=True, as_json=False, write=None
    )
    assert code == 0
