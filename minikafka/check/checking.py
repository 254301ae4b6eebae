"""Runs a check with the runner that fits the application: `minikafka.run_check`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, TypeAlias

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import CheckOptions, read_options
from minikafka.check.verdict import ApplicationFailed, Verdict
from minikafka.check.verdict_files import write_files

__all__ = ["Progress", "run_check", "verdict_for"]

Progress: TypeAlias = Callable[[str, int], None]
"""Gets the present stage of a check, and the number of runs that have ended since the last call."""
Drive: TypeAlias = Callable[[Coroutine[Any, Any, Any]], Any]
"""Runs a coroutine in an event loop of its own, and returns its result."""


def run_check(name: str | None = None, **options: Any) -> Verdict:
    """Check that an application loses and repeats no record: `minikafka check` for a test.

    Args:
        name: a check in `pyproject.toml`, or `module:function` of an application to simulate.
        options: those of the command, with underscores: `program=["python", "worker.py"]`,
            `topic="orders:3"`, `env={"DATABASE": "{dir}/orders.db"}`, `at_least_once=True`. They
            replace those of the named check.

    Returns:
        The verdict, with `basis`, `remarks`, `covered` and `text()`.

    Raises:
        ApplicationFailed: an `AssertionError` with the verdict; its `findings` have the causes.
        ValueError: an option is wrong, or the application cannot be checked.
    """
    __tracebackhide__ = True
    try:
        verdict = verdict_for(read_options(name, options))
    except CheckImpossible as error:
        if error.output:
            error.add_note("\n".join(error.output))
        raise
    if verdict.findings:
        raise ApplicationFailed(verdict.text(), verdict.findings)
    return verdict


def verdict_for(
    options: CheckOptions, progress: Progress = lambda *_: None, drive: Drive | None = None
) -> Verdict:
    """Run a check, and write the files that the options name.

    Raises:
        CheckImpossible: the application cannot be checked.
    """
    began_s = time.monotonic()  # noqa: TID251 - the user's waiting time
    drive = drive or _run_beside
    try:
        if options.program:
            from minikafka.check.process.program_check import check_program

            verdict: Verdict = drive(check_program(options, progress))
        else:
            from minikafka.check.simulated.application_check import ApplicationCheck

            verdict = ApplicationCheck(options, progress, drive).run()
    except CheckImpossible as error:
        write_files(options, error)
        raise
    verdict = replace(verdict, seconds=time.monotonic() - began_s)  # noqa: TID251
    write_files(options, verdict)
    return verdict


def _run_beside(work: Coroutine[Any, Any, Any]) -> Any:
    """Run a coroutine; in a thread if the caller is an async test."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return asyncio.run(work)
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(asyncio.run, work).result()
