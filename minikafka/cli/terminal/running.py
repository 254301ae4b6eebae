"""Runs a command's coroutine, which signals and closed pipes end cleanly.

It also guards the terminal: log messages can hold names and errors of clients, and a process that
has run out of memory would print a traceback for each request.
"""

import asyncio
import gc
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any

from minikafka.broker.net.descriptors import report_lack_of_descriptors
from minikafka.broker.own_tasks import has_no_application

# Imported now, because the first message may report that no more files can be opened.
from minikafka.cli.terminal.log_output import format_default_warnings
from minikafka.faults import Fault, Restart
from minikafka.system import install_signal_handlers, interrupting_signals

_POLL_S = 0.05
_WATCH_S = 0.2
OUT_OF_MEMORY = (
    b"minikafka: out of memory; log.retention.bytes and log.segment.bytes limit the records that brokers keep\n"
)


def run_until_signal(
    work: Coroutine[None, None, int],
    *,
    exit_on_second_signal: bool = False,
    is_complete: Callable[[], bool] = lambda: True,
) -> int:
    """Return the exit code of `work`. After a signal, return 0 if `is_complete`, or else 128 + its number.

    Args:
        exit_on_second_signal: a second signal ends the process at once, with exit code 128 + signal number.
    """
    received: list[int] = []
    try:
        return asyncio.run(_run_with_signal_handlers(work, received, exit_on_second_signal=exit_on_second_signal))
    except asyncio.CancelledError, KeyboardInterrupt:
        return 0 if is_complete() else 128 + next(iter(received), signal.SIGINT)


@contextmanager
def interrupt_on_signals() -> Iterator[list[int]]:
    """Turn each signal that ends a command into a `KeyboardInterrupt`; yield their numbers.

    A closed terminal sends SIGHUP twice, so after the first signal only Ctrl-C interrupts again.
    """
    received: list[int] = []

    def interrupt(signal_number: int, _: object) -> None:
        received.append(signal_number)
        if len(received) == 1 or signal_number == signal.SIGINT:
            raise KeyboardInterrupt

    numbers = interrupting_signals() if threading.current_thread() is threading.main_thread() else ()
    previous = {number: signal.signal(number, interrupt) for number in numbers}
    try:
        yield received
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def yield_elapsed_seconds_until_timeout(timeout_s: float) -> Iterator[float]:
    """Yield the elapsed seconds, at once and then at short intervals until the timeout."""
    started = time.monotonic()  # noqa: TID251 - the user's time
    elapsed_s = 0.0
    while True:
        yield elapsed_s
        time.sleep(_POLL_S)  # noqa: TID251 - no event reports the state of another process
        elapsed_s = time.monotonic() - started  # noqa: TID251 - the user's time
        if elapsed_s >= timeout_s:
            return


async def run_while_condition_holds(condition: Callable[[], bool], work: Coroutine[None, None, int]) -> int:
    """Return the result of `work`; cancel it, as a signal does, once a condition is false."""
    task = asyncio.current_task()
    assert task is not None
    loop = asyncio.get_running_loop()

    timer: asyncio.TimerHandle

    def cancel_unless_condition_holds() -> None:
        nonlocal timer
        if condition():
            timer = loop.call_later(_WATCH_S, cancel_unless_condition_holds)
        elif not task.cancelling():  # a second cancellation would cut the shutdown short
            task.cancel()

    timer = loop.call_later(_WATCH_S, cancel_unless_condition_holds)
    try:
        return await work
    finally:
        timer.cancel()


def reduce_garbage_collection() -> None:
    """Exclude all current objects from garbage collection, and collect less often.

    Batches have no reference cycles; collecting every 700 allocations costs 15 % of a produce.
    """
    gc.freeze()
    gc.set_threshold(50_000, 20, 50)
    gc.enable()


def collect_garbage_after_restart(fault: Fault) -> None:
    """Free the former process of a broker, whose reference cycles hold a copy of its logs.

    After `reduce_garbage_collection`, a full collection may not come for days.
    """
    if isinstance(fault, Restart):
        gc.unfreeze()
        gc.collect()


async def _run_with_signal_handlers(
    work: Coroutine[None, None, int], received: list[int], *, exit_on_second_signal: bool
) -> int:
    has_no_application.set(True)
    task = asyncio.current_task()
    assert task is not None
    loop = asyncio.get_running_loop()
    format_default_warnings()
    report_lack_of_descriptors(loop)
    _exit_on_memory_error(loop)

    def cancel_on_signal(signal_number: int) -> None:
        if received and exit_on_second_signal:
            os._exit(128 + signal_number)
        received.append(signal_number)
        task.cancel()

    install_signal_handlers(loop, cancel_on_signal)
    return await work


def _exit_on_memory_error(loop: asyncio.AbstractEventLoop) -> None:
    """End the process with one line at the first `MemoryError`.

    The state of a broker can be incomplete after it. A broker with files recovers at its next start.
    """
    report = loop.get_exception_handler()

    def handle_loop_exception(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if isinstance(context.get("exception"), MemoryError):
            os.write(sys.stderr.fileno(), OUT_OF_MEMORY)
            os._exit(1)
        if report is None:
            loop.default_exception_handler(context)
        else:
            report(loop, context)

    loop.set_exception_handler(handle_loop_exception)
