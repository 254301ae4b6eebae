"""The tables of the matrix, and the cells that a command line chooses."""

import pytest

from minikafka.bench.matrix.all_tables import TABLES, all_cells, find_cell_by_row_and_column, select_matrix_cells
from minikafka.bench.matrix.table import LETTERS


def test_every_matrix_cell_declares_its_expected_outcomes() -> None:
    for table in TABLES:
        for row in table.rows:
            groups = row.expected.split()
            assert len(groups) == len(table.columns), row.title
            assert set("".join(groups).upper()) <= {*LETTERS, "."}


def test_every_expected_data_loss_in_the_fault_matrix_has_an_explanation() -> None:
    for cell in all_cells():
        if "L" in cell.expected_outcome_codes.upper():
            assert cell.table.reason(cell.row, cell.column.name), cell.key


def test_fault_matrix_cell_is_found_by_its_key() -> None:
    for cell in all_cells():
        assert find_cell_by_row_and_column(cell.key) is cell


def test_filtering_the_fault_matrix_by_kafka_settings_selects_only_rows_with_those_settings() -> None:
    cells = select_matrix_cells(["acks=all, min.insync.replicas=2"], ["leader-killed"])
    assert cells
    assert all("acks=all, min.insync.replicas=2" in cell.row.title for cell in cells)


@pytest.mark.parametrize(
    ("fault", "column"),
    [
        ("crash", "leader-killed"),
        ("kill", "leader-killed"),
        ("power", "leader-power-loss"),
        ("isolate", "leader-cut-off"),
        ("pause", "leader-paused"),
        ("stop", "leader-restarted"),
        ("lose-response", "response-lost"),
    ],
)
def test_short_fault_name_such_as_kill_selects_the_same_matrix_cells_as_the_full_column_name(
    fault: str, column: str
) -> None:
    """The matrix takes the names that the cluster, `check` and `bench` use."""
    assert select_matrix_cells([], [fault]) == select_matrix_cells([], [column]) != []


@pytest.mark.parametrize(
    ("rows", "faults", "message"),
    [
        (["acks=2"], [], "acks is 0 or 1 or all"),
        (["ack=1"], [], "choose from acks, min.insync.replicas"),
        (["acks=0,enable.idempotence=true"], [], "leave out one"),
        ([], ["leader-kiled"], "choose from leader-killed"),
    ],
)
def test_unknown_matrix_filter_names_are_rejected(rows: list[str], faults: list[str], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        select_matrix_cells(rows, faults)
