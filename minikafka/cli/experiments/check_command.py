"""`minikafka check`: find out what an application loses or repeats under faults."""

import asyncio
import json
import signal
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, override

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import PAIR_OPTIONS, PROJECT_FILE, CheckOptions, read_options
from minikafka.check.checking import CheckInterrupted, run_check_and_write_reports
from minikafka.check.judging.verdict import Progress, Verdict
from minikafka.cli.experiments.check_screen import fit_verdict_to_screen
from minikafka.cli.experiments.engines import resolve_dask_scheduler
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cli.terminal.log_output import format_default_warnings
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr, progress_bar, show_data, show_verdict
from minikafka.cli.terminal.running import interrupt_on_signals, run_until_signal
from minikafka.cli.terminal.text import Harm, Health, printable, terminal_width
from minikafka.system import install_signal_handlers, interrupting_signals

COMMAND = "minikafka check"
LOG_INTERVAL_S = 2.0
"""The least time between two lines of progress in a log. A simulated run takes milliseconds."""


def run_check_and_print_verdict(
    name: str | None, extra: Sequence[str], option_values: Mapping[str, Any], *, as_json: bool, explain: bool
) -> int:
    """Print the verdict. Return 1 if it has a finding, and 128 plus the signal if interrupted.

    Args:
        extra: further arguments before `--`, which are a mistake.
        option_values: the options, by their names in `CheckOptions`.
    """
    if extra:
        program = " ".join([name or "", *extra])
        raise UsageFailed(COMMAND, f"put -- before a program: {COMMAND} -- {program}")
    format_default_warnings()
    signals: list[int] = []
    try:
        options = read_options(name, option_values)
        _warn_about_replaced_options(options)
        resolve_dask_scheduler(COMMAND, options.engine, options.scheduler)
        with (
            interrupt_on_signals() as signals,
            _show_progress(1 if options.episode else len(options.seeds)) as progress,
        ):
            verdict = run_check_and_write_reports(options, progress, partial(_run_interruptibly, signals))
    except CheckImpossible as error:
        for line in error.output:
            print_to_stderr(line)
        raise UsageFailed(COMMAND, str(error)) from error
    except KeyboardInterrupt as interruption:
        with suppress(OSError):  # after SIGHUP, the terminal is gone
            if isinstance(interruption, CheckInterrupted) and interruption.verdict:
                _print_verdict(interruption.verdict, as_json=as_json, explain=explain)
            print_to_stderr(f"{COMMAND}: interrupted, so there is no verdict")
        return 128 + next(iter(signals), signal.SIGINT)
    _print_verdict(verdict, as_json=as_json, explain=explain)
    return 1 if verdict.findings else 0


def _warn_about_replaced_options(options: CheckOptions) -> None:
    """Name the variables, headers and configs of a named check that an option has replaced."""
    stored = read_options(options.name, {}, require_complete=False)
    for option in PAIR_OPTIONS:
        before, after = ({pair.partition("=")[0] for pair in getattr(source, option)} for source in (stored, options))
        if dropped := sorted(before - after):
            print_to_stderr(
                f"{COMMAND}: --{option} replaces all of {option} in {PROJECT_FILE}, so "
                f"{', '.join(dropped)} will not be set; repeat --{option} for each that you need"
            )


def _print_verdict(verdict: Verdict, *, as_json: bool, explain: bool) -> None:
    if as_json:
        show_data(json.dumps(verdict.as_dict()))
        return
    if explain or not is_stdout_terminal():
        lines = verdict.lines(explain=explain)
    else:
        lines = fit_verdict_to_screen(verdict, terminal_width(sys.stdout))
    marks = {"plain": str, "harm": Harm, "health": Health}
    for line in lines:
        show_verdict(marks[line.tone](line.text))


def _run_interruptibly(received_signals: list[int], work: Coroutine[Any, Any, Any]) -> Any:
    """Return the result of a coroutine. A signal cancels it, so that it ends its processes.

    Args:
        received_signals: the list of `interrupt_on_signals`.
    """
    results = []
    numbers = interrupting_signals()
    numbers = numbers if threading.current_thread() is threading.main_thread() else ()
    handlers = {number: signal.getsignal(number) for number in numbers}

    async def await_work_with_signal_handlers() -> int:
        task = asyncio.current_task()
        assert task is not None

        def cancel_on_signal(signal_number: int) -> None:
            # A closed terminal sends SIGHUP twice. Only Ctrl-C may cut `--after` short.
            if not received_signals or signal_number == signal.SIGINT:
                task.cancel()
            received_signals.append(signal_number)

        install_signal_handlers(asyncio.get_running_loop(), cancel_on_signal, numbers)
        results.append(await work)
        return 0

    run_until_signal(await_work_with_signal_handlers())
    for number, handler in handlers.items():  # a loop that closes restores the default handlers
        signal.signal(number, handler)
    if received_signals or not results:
        raise KeyboardInterrupt
    return results[0]


class _LogProgress(Progress):
    """Shows the progress as lines of a log."""

    def __init__(self, runs: int) -> None:
        self._total = runs
        self._unit = "runs"
        self._done = 0
        self._shown_s = time.monotonic()  # noqa: TID251 - the user's waiting time

    @override
    def set_episode_count(self, total: int) -> None:
        if total != self._total:
            self._total = total
            self._unit = "episodes"

    @override
    def advance(self, stage: str, finished_count: int) -> None:
        self._done += finished_count
        now_s = time.monotonic()  # noqa: TID251
        if now_s - self._shown_s >= LOG_INTERVAL_S:
            self._shown_s = now_s
            parts = [f"{self._done} of {self._total} {self._unit} done"] if self._done else []
            self.announce_finding("; ".join([*parts, f"now: {stage}"] if stage else parts))

    @override
    def announce_finding(self, finding: str) -> None:
        if self._total > 1:
            with suppress(OSError):  # the reader of the log has gone
                print_to_stderr(f"{COMMAND}: {finding}")


class _BarProgress(_LogProgress):
    """Shows the progress as a bar, with the first finding. Both disappear before the verdict."""

    def __init__(self, runs: int, update: Callable[..., None]) -> None:
        super().__init__(runs)
        self._update = update
        self._stage = "starting"
        self._first_finding = ""

    @override
    def advance(self, stage: str, finished_count: int) -> None:
        self._stage = stage or self._stage
        description = "\n".join(filter(None, [self._stage, self._first_finding]))
        self._update(total=self._total, advance=finished_count, description=description)

    @override
    def announce_finding(self, finding: str) -> None:
        self._first_finding = self._first_finding or printable(finding)
        self.advance("", 0)


@contextmanager
def _show_progress(runs: int) -> Iterator[Progress]:
    """Show a progress bar on a terminal, and lines in a log."""
    if not sys.stderr.isatty():
        yield _LogProgress(runs)
        return
    with progress_bar() as bar:
        yield _BarProgress(runs, partial(bar.update, bar.add_task("starting", total=runs)))
