"""`minikafka check`: find out what an application loses or repeats under faults."""

from __future__ import annotations

import json
import sys
from collections.abc import Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import read_options
from minikafka.check.checking import Progress, verdict_for
from minikafka.cli.engines import scheduler_of
from minikafka.cli.failures import UsageFailed
from minikafka.cli.output import progress_bar, show_note, show_text
from minikafka.cli.running import run_until_signal

__all__ = ["check_command"]

COMMAND = "minikafka check"


def check_command(
    name: str | None, extra: Sequence[str], given: Mapping[str, Any], *, as_json: bool
) -> int:
    """Print the verdict; return 1 if it has a finding. Exit code 1 never means anything else.

    Args:
        extra: further arguments before `--`, which are a mistake.
        given: the options, by their names in `CheckOptions`.
    """
    if extra:
        program = " ".join([name or "", *extra])
        raise UsageFailed(COMMAND, f"put -- before a program: {COMMAND} -- {program}")
    try:
        options = read_options(name, given)
        scheduler_of(COMMAND, options.engine, options.scheduler)
        with _progress(len(options.seeds)) as progress:
            verdict = verdict_for(options, progress, _drive)
    except CheckImpossible as error:
        for line in error.output:
            show_note(line)
        raise UsageFailed(COMMAND, str(error)) from error
    except KeyboardInterrupt:
        show_note(f"{COMMAND}: interrupted, so there is no verdict")
        return 0  # as each command does after a signal
    show_text(json.dumps(verdict.as_dict()) if as_json else verdict.text())
    return 1 if verdict.findings else 0


def _drive(work: Coroutine[Any, Any, Any]) -> Any:
    """Return the result of a coroutine. A signal cancels it, so that it ends its processes."""
    results = []

    async def keep() -> int:
        results.append(await work)
        return 0

    run_until_signal(keep())
    if not results:
        raise KeyboardInterrupt
    return results[0]


@contextmanager
def _progress(runs: int) -> Iterator[Progress]:
    """Show the stage and a progress bar on a terminal."""
    if not sys.stderr.isatty():
        yield lambda *_: None
        return
    with progress_bar() as bar:
        task = bar.add_task("starting", total=runs)
        yield lambda stage, ended: bar.update(task, advance=ended, description=stage or None)
