"""The page of the manual that the matrix writes."""

from minikafka.bench.matrix.all_tables import all_cells
from minikafka.bench.matrix.page import render_page, results_to_header_and_rows
from minikafka.bench.matrix.results import CellResult, results_from_json, results_to_json


def results() -> list[CellResult]:
    """Return a run of each cell, in which exactly the letters appear that must."""
    made = []
    for cell in all_cells():
        letters = dict.fromkeys(cell.required_outcome_codes, 0)
        made.append(CellResult(cell, 1, letters, dict.fromkeys(letters, 1)))
    return made


def test_matrix_page_is_reproducible_from_stored_results() -> None:
    """Stored results give the same page, so `make docs` need not run the matrix."""
    assert render_page(results_from_json(results_to_json(results()))) == render_page(results())


def test_fault_matrix_page_describes_each_fault_and_gives_the_reason_for_each_data_loss() -> None:
    """Each fault has its description, and each cell with a loss has its reason beside its fault."""
    lines = render_page(results()).splitlines()
    losses = [result.cell for result in results() if "L" in result.first_seeds]
    assert losses
    for cell in losses:
        reason = cell.table.reason(cell.row, cell.column.name)
        assert reason.strip()
        assert any(f"`{cell.column.name}`" in line and f"| {reason} |" in line for line in lines)
    for column in {result.cell.column.name: result.cell.column for result in results()}.values():
        assert f"- `{column.name}`: {column.title}" in lines
    assert not any("| |" in line for line in lines)


def test_text_grid_prints_one_line_per_matrix_row() -> None:
    """Cells that did not run are empty."""
    columns, rows = results_to_header_and_rows(results()[:2])
    assert columns == ["settings", "leader killed", "leader power loss"]
    assert rows == [["acks=0, min.insync.replicas=1", "L₀ ✓", "L₀"]]


def test_page_groups_losses_with_the_same_reason_by_their_common_settings() -> None:
    text = render_page(results())
    assert "| `batch-refused` | `acks=0` | Without a response" in text
    assert "| `leader-killed`, `leader-power-loss`, `leader-restarted`, `unanswered-restart` | `acks=0` | " in text
