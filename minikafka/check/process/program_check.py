"""Checks a program: a run without faults, and then many with one fault each."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from operator import itemgetter
from pathlib import PurePath
from typing import Any

from minikafka.check.application_anomalies import application_anomalies
from minikafka.check.application_run import ApplicationRun
from minikafka.check.process.program_baseline import Baseline, CheckedProgram, baseline_of
from minikafka.check.process.program_causes import cures, program_cause
from minikafka.check.process.program_run import ProgramRun
from minikafka.check.record_story import record_story

__all__ = ["check_program", "program_findings", "program_name"]

RUNS_AT_ONCE = 4
"""Programs wait most of the time: for their group, for a timer, or for a new connection."""

_INTERPRETERS = ("python", "node", "java", "ruby", "php", "sh", "bash", "dotnet", "npm", "uv")


async def check_program(
    program: CheckedProgram, seeds: Iterable[int], on_run: Callable[[], None] = lambda: None
) -> list[tuple[int, list[dict[str, Any]]]]:
    """Run the program with each seed; return the seeds with their findings.

    Args:
        on_run: called after each run.

    Raises:
        ProgramFailed: the program cannot be checked.
    """
    calm = ProgramRun(program)
    baseline = baseline_of(program, await calm.run(), calm.steps)
    name = program_name(program.command)
    waiting = iter(seeds)
    found: list[tuple[int, list[dict[str, Any]]]] = []

    async def work() -> None:
        for seed in waiting:
            run = await ProgramRun(program, seed, baseline).run()
            found.append((seed, program_findings(run, name, baseline)))
            on_run()

    workers = [asyncio.create_task(work()) for _ in range(RUNS_AT_ONCE)]
    try:
        await asyncio.gather(*workers)
    finally:
        for worker in workers:
            worker.cancel()
        await asyncio.gather(*workers, return_exceptions=True)
    return sorted(found, key=itemgetter(0))


def program_findings(
    run: ApplicationRun, name: str, baseline: Baseline
) -> list[dict[str, Any]]:
    """Return the anomalies of a run, each cause once.

    Args:
        name: of the program.
        baseline: what the program does without faults.
    """
    found: dict[tuple[str, str], dict[str, Any]] = {}
    for each in application_anomalies(run):
        cause = program_cause(run, each, baseline)
        known = found.get((each.name, cause.name))
        if known is not None:
            known["records"] += 1
            continue
        found[each.name, cause.name] = {
            "anomaly": each.name,
            "record": each.record,
            "story": record_story(run, each, name),
            "cause": cause.sentence,
            "cures": cures(cause, baseline),
            "records": 1,
        }
    return list(found.values())


def program_name(command: Sequence[str]) -> str:
    """Return a short name for stories.

    >>> program_name(["node", "src/worker.js", "--fast"])
    'worker'
    """
    name = PurePath(command[0]).stem
    if name.rstrip("0123456789.") in _INTERPRETERS:
        scripts = (part for part in command[1:] if not part.startswith("-"))
        name = PurePath(next(scripts, name)).stem
    return name
