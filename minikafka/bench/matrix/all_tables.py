"""All tables of the matrix, the cells that a name selects, and their runs in worker processes."""

import json
import logging
from collections.abc import Sequence
from dataclasses import asdict, replace
from functools import cache

from minikafka.bench.matrix.broker_faults import PRODUCERS
from minikafka.bench.matrix.consumer_cell import CONSUMERS
from minikafka.bench.matrix.table import Cell, CellOutcome, Row
from minikafka.bench.matrix.transaction_cell import TRANSACTIONS
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import run
from minikafka.sim.simulation import Simulation

TABLES = (PRODUCERS, TRANSACTIONS, CONSUMERS)
"""All tables, in the order of the page."""
_OF_LEADER = {
    "crash": "leader-killed",
    "kill": "leader-killed",
    "power": "leader-power-loss",
    "isolate": "leader-cut-off",
    "pause": "leader-paused",
    "stop": "leader-restarted",
    "lose-response": "response-lost",
}
"""The column in which a fault hits the leader, by the name that the fault has everywhere else."""


@cache
def all_cells() -> tuple[Cell, ...]:
    """Return the cells of all tables, in the order of the page."""
    return tuple(Cell(table, row, column) for table in TABLES for row in table.rows for column in table.columns)


def find_cell_by_row_and_column(key: tuple[str, str]) -> Cell:
    """Return the cell with these names of row and column."""
    return next(cell for cell in all_cells() if cell.key == key)


def select_matrix_cells(rows: Sequence[str] = (), columns: Sequence[str] = ()) -> list[Cell]:
    """Return the cells of some rows and columns; of all if none are given.

    Args:
        rows: names of rows, or settings that a row must have: `acks=all,min.insync.replicas=2`.
        columns: names of columns, or of faults that hit the leader.

    Raises:
        ValueError: no row or column matches one of them.
    """
    cells = all_cells()
    columns = [_OF_LEADER.get(name, name) for name in columns]
    faults = list(dict.fromkeys(cell.column.name for cell in cells))
    for name in columns:
        if name not in faults:
            raise ValueError(f"there is no fault {name!r}: choose from {', '.join(faults)}")
    chosen = [*table.rows for table in TABLES]
    for text in rows:
        if not any(_row_matches(row, text) for row in chosen):
            raise ValueError(f"no row has {text!r}: {_unmatched_row_hint(text)}")
    if rows:
        chosen = [row for row in chosen if any(_row_matches(row, text) for text in rows)]
    selected = [cell for cell in cells if cell.row in chosen and (not columns or cell.column.name in columns)]
    if not selected:
        raise ValueError("these rows do not have these faults: they are in different tables")
    return selected


def run_cell_for_run_number(seed: int, trace_file: str | None = None, *, cells: Sequence[Sequence[str]]) -> Report:
    """Run one cell of several: all with seed 0, then all with seed 1, and so on.

    Args:
        seed: the number of the run, which determines the cell and its seed.
        cells: the names of the row and the column of each cell.
    """
    logging.getLogger("minikafka").setLevel(logging.CRITICAL)  # the brokers would report files that are simulated
    row, column = cells[seed % len(cells)]
    return replace(run_cell(find_cell_by_row_and_column((row, column)), seed // len(cells)), seed=seed)


def run_cell(cell: Cell, seed: int) -> Report:
    """Run one cell; the report's text is the outcome as JSON."""

    async def simulate_cell(simulation: Simulation) -> CellOutcome:
        simulation.has_own_verdict = True
        cell_run = cell.table.new_run(simulation, cell.row)
        await cell_run.run(cell.column)
        return cell_run.outcome

    result = run(simulate_cell, seed=seed, keep_trace=False, **cell.table.options, **cell.row.options)
    text = result.text() if result.error is not None else json.dumps(asdict(result.value))
    return Report(
        seed, result.hash, result.violations, result.virtual, result.outcome.wall_s, text=text, sentence=result.sentence
    )


def _row_matches(row: Row, text: str) -> bool:
    """Return True if this is the row's name, or the row has all these settings."""
    if text == row.name:
        return True
    wanted = [part.strip().partition("=") for part in text.split(",") if part.strip()]
    return bool(wanted) and all(
        equals and row.settings.get(key.strip()) == value.strip().lower() for key, equals, value in wanted
    )


def _unmatched_row_hint(text: str) -> str:
    """Return a hint for settings that match no row."""
    known: dict[str, dict[str, None]] = {}
    for table in TABLES:
        for row in table.rows:
            for key, value in row.settings.items():
                known.setdefault(key, {})[value] = None
    for part in text.split(","):
        key, _, value = (word.strip() for word in part.partition("="))
        if key not in known:
            return f"choose from {', '.join(known)}, for example acks=all,min.insync.replicas=2"
        if value not in known[key]:
            return f"{key} is {' or '.join(known[key])} there"
    return "leave out one of these settings"
