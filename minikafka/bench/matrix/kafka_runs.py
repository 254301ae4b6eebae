"""Reads what Apache Kafka showed in the cells of the matrix that can be staged on it."""

import json
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path

STORED_RUNS = Path(__file__).with_suffix(".json")
"""`python -m tests.matrix_on_kafka` writes this file."""


@cache
def stored_kafka_runs() -> Mapping[tuple[str, str], Sequence[str]]:
    """Return the letters of each run, by the names of the row and the column."""
    cells = json.loads(STORED_RUNS.read_text("utf-8"))
    return {(row, column): runs for row, column, runs in cells}
