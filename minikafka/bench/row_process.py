"""Runs each row in a process of its own: here, or on the workers of a Dask cluster.

So a row has no effect on the next one. `virtual_rows.py` does this for virtual time. As a program,
this module runs a row on sockets. It reads an `Experiment` from stdin, and writes lines of JSON: texts
of progress, lists of the open changes of a user's cluster, and then the row or a failure. A signal or
the end of stdin cancels the run.
"""

import asyncio
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from functools import partial
from typing import Any

from msgspec import DecodeError, convert, json

from minikafka.bench.experiment import Experiment, ExperimentFailed
from minikafka.bench.results import ExperimentRow
from minikafka.bench.virtual_rows import run_virtual_rows
from minikafka.broker.own_tasks import has_no_application
from minikafka.harness.child_process import ChildProcess, call_when_stdin_closes
from minikafka.sim.runner.seed_runner import WorkerFailed
from minikafka.system import describe_exit_code, install_signal_handlers, interrupting_signals
lazy from minikafka.bench.run.row_run import Progress, run_on_sockets
lazy from minikafka.core.base.errors import KafkaError
lazy from minikafka.sim.runner.dask_seeds import connect_to_dask

_LINES = json.Decoder(str | list[str] | dict[str, Any])
# Built at import: msgspec before 0.23 can crash if two threads decode a type for the first time.
_EXPERIMENTS = json.Decoder(Experiment)


def run_row(experiment: Experiment, is_virtual: bool, progress: Progress = lambda _: None) -> ExperimentRow:
    """Run one row, and return its results.

    Raises:
        ExperimentFailed: with the reason.
    """
    if is_virtual:
        [(_, row)] = run_virtual_rows([experiment], jobs=1, on_progress=lambda _, text: progress(text))
        if isinstance(row, ExperimentFailed):
            raise row
        return row
    command = [sys.executable, "-m", __name__]
    outcome: dict[str, Any] = {}

    def on_output_line(_: int, line: str) -> None:
        with suppress(DecodeError):  # a library may print
            if isinstance(message := _LINES.decode(line), dict):
                outcome.update(message)
                process.write_stdin_line(None)
            else:
                progress(message)

    process = ChildProcess(command, {"PYTHONHASHSEED": "0"}, os.curdir, on_output_line, streams=(1,))
    with asyncio.Runner() as runner:
        runner.run(process.start())
        try:
            process.write_stdin_line(json.encode(experiment))
            runner.run(process.wait())
        finally:
            try:  # after a signal, wait until the run has repaired its faults
                process.write_stdin_line(None)
                runner.run(process.wait())
            finally:
                process.kill_but_leave_descendants()
    if not outcome:
        ending = describe_exit_code(process.exit_code or 0)
        raise ExperimentFailed(f"the run ended early, {ending}:\n{process.tail}")
    return _decode_row(outcome)


def _decode_row(outcome: dict[str, Any]) -> ExperimentRow:
    if "failure" in outcome:
        raise ExperimentFailed(outcome["failure"])
    return convert(outcome, ExperimentRow)


def run_rows_on_dask(
    experiments: Sequence[Experiment], is_virtual: bool, scheduler: str
) -> Iterator[tuple[int, ExperimentRow]]:
    """Yield the index and the results of each row when it is ready.

    Raises:
        ExperimentFailed: a row failed, or the Dask cluster.
    """
    task = partial(_run_row_on_dask_worker, is_virtual=is_virtual)
    texts = list(map(json.encode, experiments))
    try:
        with connect_to_dask(scheduler) as cluster, closing(cluster.map_unordered(task, texts)) as rows:
            yield from ((index, _decode_row(json.decode(text))) for index, text in rows)
    except WorkerFailed as error:
        raise ExperimentFailed(str(error)) from error


def _run_row_on_dask_worker(text: bytes, is_virtual: bool) -> bytes:
    try:
        return json.encode(run_row(_EXPERIMENTS.decode(text), is_virtual))
    except ExperimentFailed as error:
        return json.encode({"failure": str(error)})


def _write_json_line(value: object) -> None:
    with suppress(OSError):  # the command has ended
        sys.stdout.buffer.write(json.encode(value) + b"\n")
        sys.stdout.buffer.flush()


async def _run_until_interrupted(experiment: Experiment) -> ExperimentRow:
    task = asyncio.create_task(run_on_sockets(experiment, _write_json_line))
    loop = asyncio.get_running_loop()
    cancelled = asyncio.Event()

    def cancel_run(_: int = 0) -> None:
        if not cancelled.is_set():  # a second cancellation would end the repairs
            cancelled.set()
            task.cancel()

    install_signal_handlers(loop, cancel_run, interrupting_signals())
    call_when_stdin_closes(partial(loop.call_soon_threadsafe, cancel_run))
    return await task


def _main() -> None:
    experiment = _EXPERIMENTS.decode(sys.stdin.buffer.readline())
    try:
        has_no_application.set(True)
        _write_json_line(asyncio.run(_run_until_interrupted(experiment)))
    except (ExperimentFailed, KafkaError, OSError, ValueError) as error:
        _write_json_line({"failure": str(error)})
    except asyncio.CancelledError:
        _write_json_line({"failure": "a signal has ended the run"})


if __name__ == "__main__":
    _main()
