"""A transaction is aborted, the next one committed: what is a consumer handed?

By each system to each client, with both isolation levels. Nothing is timed.

    python -m benchmarks.bench_transactions [--systems minikafka,mock,tansu,kafka1]
"""

from __future__ import annotations

import json as json_module
import subprocess
import sys
from pathlib import Path

import click
from rich.table import Table

from benchmarks.report import publish
from benchmarks.systems import ROOT, Running, System, chosen
from benchmarks.transaction_reads import ABORTED, CLIENTS, COMMITTED, ISOLATIONS

__all__ = ["main"]

TIMEOUT_S = 90.0
RIGHT = ([COMMITTED.decode()], [ABORTED.decode(), COMMITTED.decode()])
Handed = dict[str, list[str]]


def handed_by(running: Running, client: str) -> Handed | str:
    """What one client's consumers are handed, by isolation level; or what went wrong."""
    topic = f"orders.{client}"
    running.create_topic(topic, 1)
    try:
        outcome = subprocess.run(
            [*(sys.executable, "-m", "benchmarks.transaction_reads"), *(client, running.bootstrap, topic)],
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return f"nothing in {TIMEOUT_S:.0f} s"
    if not outcome.stdout:
        return (outcome.stderr.strip().splitlines() or ["no answer"])[-1]
    handed = json_module.loads(outcome.stdout.splitlines()[-1])
    error: str | None = handed.pop("error", None)
    return error or dict(handed)


def measure(system: System) -> dict[str, Handed | str]:
    """What each client is handed by a system that is started for it; or what went wrong."""
    with system.running() as running:
        return {client: handed_by(running, client) for client in CLIENTS}


def cell(handed: Handed | str) -> str:
    """Return the records of each isolation level, or the kind of the error."""
    if isinstance(handed, str):
        return f"fails: {handed.partition(':')[0]}"
    return " / ".join(", ".join(handed[isolation]) or "none" for isolation in ISOLATIONS)


@click.command(context_settings={"show_default": True})
@click.option("--systems", default="minikafka,mock,tansu")
@click.option("--json", type=click.Path(path_type=Path), help="Where the result goes.")
def main(systems: str, json: Path | None) -> None:
    """Ask each system; exit status 1 where minikafka hands over anything else than it should."""
    table = Table("", *CLIENTS)
    found: dict[str, dict[str, Handed | str]] = {}
    for system in chosen(systems):
        found[system.name] = measure(system)
        table.add_row(system.title, *map(cell, found[system.name].values()))
    publish("transactions", [table], {"handed": found}, json)
    right = dict(zip(ISOLATIONS, RIGHT, strict=True))
    wrong = any(handed != right for handed in found.get("minikafka", {}).values())
    raise SystemExit(1 if wrong else 0)


if __name__ == "__main__":
    main()
