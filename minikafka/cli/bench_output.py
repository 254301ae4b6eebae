"""Prints the rows of a benchmark, and writes its files."""

from __future__ import annotations

import json
import platform
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from minikafka.bench.bench_row import BenchRow, common_settings
from minikafka.cli.failures import CommandFailed
from minikafka.cli.output import on_terminal, progress_bar, show_lines, show_table

__all__ = ["TERMINAL_FIGURES", "bench_progress", "checked_file", "show_rows", "write_report"]

TERMINAL_FIGURES = 6
"""Number of figures that fit on a terminal; a pipe and the JSON file get all."""


def show_rows(title: str, rows: Sequence[BenchRow], notes: Sequence[str] = ()) -> None:
    """Print a table, a sentence for each row, and notes.

    On a terminal, settings that are the same in all rows appear once, above the table. A pipe
    gets every column, separated by tabs.
    """
    if on_terminal():
        same = common_settings(rows)
        columns = [name for name in rows[0].setting if name not in same]
        figures = list(rows[0].figures)[:TERMINAL_FIGURES]
        cells = [
            [*(row.setting[name] for name in columns), *(row.figures[name] for name in figures)]
            for row in rows
        ]
        show_table(title, [*columns, *figures], cells)
        if same:
            show_lines([f"In all rows: {', '.join(f'{k}={v}' for k, v in same.items())}.", ""])
    else:
        head = [*rows[0].setting, *rows[0].figures]
        lines = [[*row.setting.values(), *row.figures.values()] for row in rows]
        show_lines("\t".join(line) for line in [head, *lines])
    show_lines(row.sentence for row in rows)
    if notes:
        show_lines(["", *notes])


@contextmanager
def bench_progress(total: int, noun: str) -> Iterator[Callable[[str], None]]:
    """Show on a terminal how much is done, and the current setting."""
    if not sys.stderr.isatty():
        yield lambda name: None
        return
    with progress_bar() as progress:
        task = progress.add_task(noun, total=total)
        yield lambda name: progress.update(task, advance=1, description=name)


def checked_file(command: str, file: str | None) -> None:
    """Raise CommandFailed if a file cannot be written: before the benchmark, not after it."""
    if file is None:
        return
    try:
        Path(file).open("a").close()
    except OSError as error:
        raise CommandFailed(command, f"cannot write {file}: {error.strerror}") from error


def write_report(
    file: str, benchmark: str, options: dict[str, Any], rows: Sequence[BenchRow]
) -> None:
    """Write the rows with the options of the run as JSON."""
    content = {
        "benchmark": benchmark,
        "python": platform.python_version(),
        **options,
        "rows": [
            {
                "setting": dict(row.setting),
                "figures": dict(row.figures),
                "sentence": row.sentence,
            }
            for row in rows
        ],
    }
    Path(file).write_text(f"{json.dumps(content, indent=2)}\n", "utf-8")
