"""Performs a run for a Dask worker, in a process of its own.

A worker that is killed cannot stop the program or run `--after`, but this process outlives it and does both. As a
program, the module reads the run from stdin, and writes its outcome to stdout, each as one line. A signal or the end
of stdin cancels the run.
"""

import asyncio
import os
import pickle
import sys
from base64 import b64decode, b64encode
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from minikafka.check.check_impossible import CheckImpossible, TopicsMissing
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.harness.child_process import ChildProcess, call_when_stdin_closes
from minikafka.system import describe_exit_code, install_signal_handlers, interrupting_signals

type Run[T] = Callable[[str], Coroutine[Any, Any, T]]
"""Takes the value of `{run}`. It must be a function of a module, or a `partial` of one."""


def perform_run_on_worker[T](run: Run[T], run_id: str) -> T | CheckImpossible | TopicsMissing:
    """Return the result of a run, or an error that the check expects, which Dask would log as a failure.

    Dask repeats the task of a dead worker with the same arguments, so each attempt extends `run_id` with its time.
    """
    return asyncio.run(_perform_in_child_process(run, f"{run_id}{wall_ms() % 1_000_000:06}"))


async def _perform_in_child_process[T](run: Run[T], run_id: str) -> T | CheckImpossible | TopicsMissing:
    lines: list[str] = []

    def on_output_line(_: int, line: str) -> None:
        lines.append(line)
        process.write_stdin_line(None)

    process = ChildProcess([sys.executable, "-m", __name__], {}, os.curdir, on_output_line, streams=(1,))
    process.line_bytes_max = sys.maxsize  # the limits of `--results` bound the outcome
    await process.start()
    try:
        process.write_stdin_line(_encode((run, run_id)))
        await process.wait()
    finally:
        await process.kill()
    if not lines:
        ending = describe_exit_code(process.exit_code or 0)
        return CheckImpossible(f"a run on a Dask worker ended early, {ending}", process.tail.splitlines())
    outcome: T | CheckImpossible | TopicsMissing = _decode(lines[-1].encode())
    return outcome


def _encode(value: object) -> bytes:
    return b64encode(pickle.dumps(value))


def _decode(line: bytes) -> Any:
    return pickle.loads(b64decode(line))


async def _run_until_interrupted[T](run: Run[T], run_id: str) -> T | CheckImpossible | TopicsMissing:
    task = asyncio.create_task(run(run_id))
    loop = asyncio.get_running_loop()
    cancelled = asyncio.Event()

    def cancel_run(_: int = 0) -> None:
        if not cancelled.is_set():  # a second cancellation would end `--after`
            cancelled.set()
            task.cancel()

    install_signal_handlers(loop, cancel_run, interrupting_signals())
    call_when_stdin_closes(partial(loop.call_soon_threadsafe, cancel_run))
    try:
        return await task
    except (CheckImpossible, TopicsMissing) as error:
        return error


def _main() -> None:
    run, run_id = _decode(sys.stdin.buffer.readline())
    with suppress(asyncio.CancelledError, BrokenPipeError):  # the worker has gone
        outcome = asyncio.run(_run_until_interrupted(run, run_id))
        sys.stdout.buffer.write(_encode(outcome) + b"\n")
        sys.stdout.buffer.flush()


if __name__ == "__main__":
    _main()
