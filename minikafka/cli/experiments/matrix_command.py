"""`minikafka matrix`: what each setting can lose, duplicate or reorder under which fault."""

import json
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path

from minikafka.cli.arguments.parsing import check_output_path
from minikafka.cli.experiments.engines import CLIENTS, translate_simulation_errors
from minikafka.cli.terminal.failures import CommandFailed, UsageFailed, suppress_closed_pipe, translate_errors
from minikafka.cli.terminal.output import (
    is_stdout_terminal,
    iterate_with_progress_bar,
    print_to_stderr,
    show_data,
    show_table,
    show_text,
    suppress_interrupt,
)
from minikafka.cli.terminal.text import Harm
from minikafka.core.base.words import format_count
from minikafka.sim.runner.job import Job, Report
from minikafka.sim.runner.seed_runner import run_seeds
lazy from minikafka.bench.matrix.all_tables import select_matrix_cells
lazy from minikafka.bench.matrix.page import render_page
lazy from minikafka.bench.matrix.results import SEEDS_MAX, CellResult, describe_run, results_to_json, summarize_cell
lazy from minikafka.bench.matrix.table import LETTERS, Cell

COMMAND = "minikafka matrix"
_SEEDS_AT_ONCE = 5
"""Further seeds run in steps, because most missing outcomes appear soon."""


@translate_simulation_errors(COMMAND)
def run_delivery_guarantee_matrix(
    rows: Sequence[str],
    faults: Sequence[str],
    *,
    seeds: int,
    seed: int | None,
    everything: bool,
    explain: bool,
    as_json: bool,
    write: str | None,
) -> int:
    """Run the chosen cells and show them; return 1 if one contradicts Kafka's rules."""
    with translate_errors(COMMAND):
        check_output_path("--write", write)
    cells = _select_cells(rows, faults, everything=everything or write is not None)
    if seed is not None:
        if not (rows and faults):
            raise UsageFailed(COMMAND, "--seed shows one run: add --row and --fault")
        return _run_cell_and_print_events(cells[0], seed, as_json=as_json)
    if write is not None and (rows or faults):
        raise UsageFailed(COMMAND, "--write needs all rows and faults: leave out --row and --fault")
    results = _run_cells(cells, seeds)
    with suppress_closed_pipe():
        if write is not None and len(results) == len(cells):
            _write_matrix_page(Path(write), results)
        elif as_json:
            show_data(json.dumps({"cells": [result.as_dict() for result in results]}))
        elif explain or not is_stdout_terminal():
            for result in results:
                show_text(summarize_cell(result))
        elif results:
            _show_tables(results)
    problems = [*result.describe_unexpected_results() for result in results]
    for problem in problems:
        print_to_stderr(problem)
    return 1 if problems else 0


def _select_cells(rows: Sequence[str], faults: Sequence[str], *, everything: bool) -> list[Cell]:
    with translate_errors(COMMAND):
        cells = select_matrix_cells(rows, [name.strip().lower() for name in faults])
    if everything or rows or faults:
        return cells
    return [cell for cell in cells if cell.is_shown_by_default]


def _run_cells(cells: Sequence[Cell], seeds: int) -> list[CellResult]:
    """Run each cell with `seeds` seeds, and with more if an outcome has not appeared yet.

    Ctrl-C ends the runs early. Returns the cells that have run.
    """
    results = [CellResult(cell) for cell in cells]
    with suppress_interrupt():
        _run_seeds_and_add_results(results, range(seeds))
        for first in range(seeds, SEEDS_MAX, _SEEDS_AT_ONCE) if seeds > 1 else ():
            late = [result for result in results if result.missing_outcome_codes or result.outcome_codes_only_on_kafka]
            _run_seeds_and_add_results(late, range(first, min(first + _SEEDS_AT_ONCE, SEEDS_MAX)))
    return [result for result in results if result.runs or result.errors]


def _run_seeds_and_add_results(results: Sequence[CellResult], seeds: range) -> None:
    """Run these seeds of the cells: first all cells with the first seed, then with the next."""
    for index, seed, report in _run_cell_seeds([result.cell for result in results], seeds):
        results[index].add_run(seed, report)


def _run_cell_seeds(cells: Sequence[Cell], seeds: range) -> Iterator[tuple[int, int, Report]]:
    """Yield the index of each cell with the seed and the report of a run."""
    if not cells or not seeds:
        return
    options = {"cells": [cell.key for cell in cells]}
    job = Job("minikafka.bench.matrix.all_tables:run_cell_for_run_number", options, imports=(CLIENTS,))
    numbers = range(seeds.start * len(cells), seeds.stop * len(cells))
    with closing(run_seeds(job, numbers)) as reports:
        for report in iterate_with_progress_bar(reports, len(numbers), lambda: "runs"):
            seed, index = divmod(report.seed, len(cells))
            yield index, seed, report


def _run_cell_and_print_events(cell: Cell, seed: int, *, as_json: bool) -> int:
    """Run one cell with one seed, and show what happened."""
    [(_, _, report)] = _run_cell_seeds([cell], range(seed, seed + 1))
    if not report.ok:
        raise CommandFailed(COMMAND, f"the run failed:\n{report.text}")
    if as_json:
        show_data(report.text)
        return 0
    show_text("\n".join(describe_run(cell, json.loads(report.text))))
    return 0


def _write_matrix_page(path: Path, results: Sequence[CellResult]) -> None:
    """Write the page, and the results beside it, from which `make docs` writes the page again."""
    path.write_text(render_page(results), encoding="utf-8")
    path.with_suffix(".json").write_text(results_to_json(results), encoding="utf-8")


def _show_tables(results: Sequence[CellResult]) -> None:
    """Draw each table on the terminal: a line for each fault, a column for each row of settings."""
    for table in dict.fromkeys(result.cell.table for result in results):
        same = [result for result in results if result.cell.table == table]
        letters = {result.cell.key: Harm(result.outcome_codes) or "–" for result in same}
        rows = list(dict.fromkeys(result.cell.row for result in same))
        faults = dict.fromkeys(result.cell.column.name for result in same)
        numbers = [str(number) for number in range(1, len(rows) + 1)]
        lines = [[name, *(letters.get((row.name, name), "") for row in rows)] for name in faults]
        show_table(table.title, ["fault", *numbers], lines)
        show_text("")
        for number, row in zip(numbers, rows, strict=True):
            show_text(f"{number:>3}  {row.title}")
        show_text("")
    least = min(result.runs for result in results)
    show_text(
        f"{', '.join(f'{key} {word}' for key, word in LETTERS.items())}; – nothing in {format_count(least, 'run')}"
    )
