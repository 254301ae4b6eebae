"""Runs cells of the matrix with seeds: the function that worker processes call."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, replace

from minikafka.bench.matrix.all_tables import Cell, cell_of
from minikafka.sim.runner.job import Report
from minikafka.sim.scenario import run

__all__ = ["run_cell", "run_numbered"]


def run_numbered(
    seed: int, trace_file: str | None = None, *, cells: Sequence[Sequence[str]]
) -> Report:
    """Run one cell of several: all with seed 0, then all with seed 1, and so on.

    Args:
        seed: the number of the run, which determines the cell and its seed.
        cells: the names of the row and the column of each cell.
    """
    row, column = cells[seed % len(cells)]
    return replace(run_cell(cell_of((row, column)), seed // len(cells)), seed=seed)


def run_cell(cell: Cell, seed: int) -> Report:
    """Run one cell; the report's text is the outcome as JSON."""
    scenario = cell.table.scenario(cell.row, cell.column)
    result = run(scenario.run, seed=seed, keep_trace=False, **scenario.options)
    text = result.text() if result.error is not None else json.dumps(asdict(result.value))
    return Report(
        seed,
        result.hash,
        result.violations,
        virtual_s=result.virtual,
        wall_s=result.outcome.wall_s,
        text=text,
    )
