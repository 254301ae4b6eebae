"""Prints the tables of a benchmark, and keeps them with every sample in `results/`."""

import json
import os
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path

from rich.console import Console
from rich.table import Column, Table

from benchmarks.processes import machine
from benchmarks.systems import ROOT

__all__ = ["RESULTS", "markdown", "new_console", "publish", "table_of"]

RESULTS = Path(__file__).resolve().parent / "results"
# Read at the start, because the benchmark itself raises the load.
_LOAD = os.getloadavg()[0]


def new_console() -> Console:
    """Return a console that does not break the rows of a table in a pipe."""
    console = Console()
    return console if console.is_terminal else Console(width=160)


def table_of(subject: str, *figures: str) -> Table:
    """Return an empty table with one column of text, and the columns of figures after it."""
    return Table(subject, *(Column(header, justify="right") for header in figures))


def surroundings() -> dict[str, object]:
    """Return the command, commit, interpreter and machine that the figures belong to."""
    describe = ["git", "describe", "--always", "--dirty"]
    commit = subprocess.run(describe, cwd=ROOT, capture_output=True, text=True, check=False)
    return {
        "at": datetime.now(UTC).isoformat(timespec="seconds"),
        "command": shlex.join(["python", *sys.orig_argv[1:]]),
        "commit": commit.stdout.strip() or "none",
        "python": sys.version.split()[0],
        "confluent_kafka": metadata.version("confluent-kafka"),
        "load": _LOAD,
        **machine(),
    }


def markdown(table: Table) -> str:
    """Return a table of plain text cells as Markdown."""
    columns = [[column.header, *column.cells] for column in table.columns]
    header, *rows = (
        f"| {' | '.join(str(cell).replace('|', '/') for cell in row)} |" for row in zip(*columns, strict=True)
    )
    rules = ("--:" if column.justify == "right" else "---" for column in table.columns)
    return "\n".join([header, f"|{'|'.join(rules)}|", *rows])


def publish(question: str, tables: Sequence[Table], content: Mapping[str, object], path: Path | None = None) -> None:
    """Print the tables, and write them with `content` as JSON, by default into `results/`."""
    console = new_console()
    console.print(*tables)
    around = surroundings()
    if path is None:
        stamp = str(around["at"]).replace(":", "").replace("+0000", "Z")
        path = RESULTS / f"{question}-{stamp}-{around['commit']}.json"
    result = {**around, "tables": [markdown(table) for table in tables], **content}
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(result, indent=1, ensure_ascii=False) + "\n", "utf-8")
    console.print(f"written: {path}", soft_wrap=True)
