"""Shrinks a failed run, and describes the result as text."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from minikafka.sim.reduction.candidate_runs import Budget
from minikafka.sim.reduction.shrinking import NotRepeated, shrink
from minikafka.sim.reduction.written_test import Edit, WrittenTest
from minikafka.sim.runner.job import Job, Report

__all__ = ["shrunk_scenario", "shrunk_text"]

_TIME_LIMIT_S = 3_600.0
"""The default of `sim.test`."""


def shrunk_scenario(
    job: Job,
    failed: Report,
    scenario: Callable[..., Any],
    options: Mapping[str, Any],
    *,
    seconds: float,
    write_to: str | None = None,
) -> str:
    """Return the text about the few faults that a failed test needs.

    Args:
        options: arguments of `run`.
        seconds: real time for the search.
        write_to: file for a test that repeats these faults with the same scenario.
    """
    cluster = {name: value for name, value in options.items() if value is not None}
    limit_s = cluster.pop("time_limit_s", None)
    if limit_s != _TIME_LIMIT_S:
        cluster["time_limit"] = limit_s
    cluster["random_faults"] = False
    place = scenario.__module__, scenario.__qualname__
    frame = WrittenTest(failed.seed, cluster, (), scenario=place)
    return shrunk_text(job, failed, frame, (), seconds=seconds, write_to=write_to)


def shrunk_text(
    job: Job,
    failed: Report,
    frame: WrittenTest,
    edits: Sequence[Edit],
    *,
    seconds: float,
    write_to: str | None,
) -> str:
    """Shrink a failed run, write its test if a file is given, and return the text about it."""
    try:
        found = shrink(job, failed, frame, edits=edits, budget=Budget(seconds))
    except NotRepeated as problem:
        return f"not shrunk: {problem}"
    if write_to is None:
        return found.text()
    try:
        Path(write_to).write_text(found.test.source(), encoding="utf-8")
    except OSError as error:
        return f"{found.text()}\ncannot write {write_to}: {error.strerror or error}"
    return f"{found.text()}\nwritten as a test: pytest {shlex.quote(write_to)}"
