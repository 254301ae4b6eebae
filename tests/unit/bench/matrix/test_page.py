"""The page of the manual that the matrix writes."""

from __future__ import annotations

from minikafka.bench.matrix.all_tables import all_cells
from minikafka.bench.matrix.page import grid, page
from minikafka.bench.matrix.results import CellResult, results_from_text, results_text


def results() -> list[CellResult]:
    """Return a run of each cell, in which exactly the letters appear that must."""
    made = []
    for cell in all_cells():
        letters = dict.fromkeys(cell.expected.must, 0)
        made.append(CellResult(cell, 1, letters, dict.fromkeys(letters, 1)))
    return made


def test_page_is_the_same_from_stored_results() -> None:
    """So `make docs` can write it without running the matrix."""
    assert page(results_from_text(results_text(results()))) == page(results())


def test_page_explains_each_fault_and_each_loss() -> None:
    """No cell with a loss is without a reason."""
    text = page(results())
    for result in results():
        assert f"`{result.cell.column.name}`" in text
    assert "| |" not in text


def test_grid_has_a_line_for_each_row() -> None:
    """Cells that did not run are empty."""
    columns, rows = grid(results()[:2])
    assert columns == ["settings", "leader killed", "leader power loss"]
    assert rows == [["acks=0, min.insync.replicas=1", "L₀", "L₀"]]


def test_reasons_name_the_settings_that_matter() -> None:
    """Rows with the same reason are one line."""
    text = page(results())
    assert "| `batch-refused` | `acks=0` | Without a response" in text
    assert "| `leader-killed`, `leader-power-loss`, `leader-restarted` | `acks=0` | " in text
