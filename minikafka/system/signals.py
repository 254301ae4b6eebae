"""Signals, alarms, and the stacks of other threads."""

# ruff: noqa: RET505 - the type checker skips the branch of another system only after `else`

import asyncio
import signal
import sys
import threading
from collections.abc import Callable, Iterable
from contextlib import suppress
from types import FrameType
lazy import subprocess

from minikafka.system.identity import IS_WINDOWS
from minikafka.unpatched.files import os

HAS_SIGTERM = not IS_WINDOWS
"""False on Windows, where a program cannot handle the SIGTERM of another process."""

if sys.platform == "win32":
    ENDING_SIGNALS = (signal.SIGINT, signal.SIGBREAK)
    WAKING_SIGNALS = ()
else:
    ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM)
    """The signals that ask a process to shut down cleanly."""
    WAKING_SIGNALS = (signal.SIGCONT,)
    """The signals that a frozen process receives when it continues."""


def interrupting_signals() -> tuple[int, ...]:
    """Return `ENDING_SIGNALS`, and the SIGHUP of a closed terminal unless `nohup` ignores it."""
    if sys.platform != "win32":
        if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
            return (*ENDING_SIGNALS, signal.SIGHUP)
    return ENDING_SIGNALS


def install_signal_handlers(
    loop: asyncio.AbstractEventLoop, handle: Callable[[int], object], signal_numbers: Iterable[int] = ENDING_SIGNALS
) -> None:
    """Call `handle` in the loop with the number of each signal, until the loop is closed."""

    def schedule_handler(signal_number: int, _: FrameType | None) -> None:
        if loop.is_closed():
            raise KeyboardInterrupt
        loop.call_soon_threadsafe(handle, signal_number)

    for number in signal_numbers:
        try:
            loop.add_signal_handler(number, handle, number)
        except NotImplementedError:  # the loops of Windows
            signal.signal(number, schedule_handler)


def forward_signals(loop: asyncio.AbstractEventLoop, child: subprocess.Popen[bytes]) -> None:
    """Pass signals on to a child in the same process group, instead of ending this process.

    A terminal sends Ctrl-C to the child itself, and a second one would cut its cleanup short.
    """
    if sys.platform == "win32":
        install_signal_handlers(loop, lambda _: None)
    else:
        of_terminal = (signal.SIGINT, signal.SIGQUIT)

        def forward(signal_number: int) -> None:
            with suppress(OSError):  # no terminal
                if signal_number in of_terminal and os.tcgetpgrp(0) == os.getpgrp():
                    return
            child.send_signal(signal_number)

        others = (signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)
        install_signal_handlers(loop, forward, (*of_terminal, *others))


def stack_of_thread(ident: int) -> list[FrameType]:
    """Return a thread's frames, innermost first; none if the thread has ended."""
    stack = []
    frame = sys._current_frames().get(ident)  # noqa: SLF001 - of Python
    while frame is not None:
        stack.append(frame)
        frame = frame.f_back
    return stack


def start_repeating_alarm(seconds: float, handle: Callable[[FrameType | None], object]) -> Callable[[], object]:
    """Call `handle` with the frame of the main thread, each time that the seconds have passed.

    Returns:
        A function that ends the calls.
    """
    if sys.platform == "win32":
        ended = threading.Event()
        main = threading.get_ident()

        def wait() -> None:
            while not ended.wait(seconds):
                handle(next(iter(stack_of_thread(main)), None))

        threading.Thread(target=wait, daemon=True).start()
        return ended.set
    else:
        signal.signal(signal.SIGALRM, lambda _, frame: handle(frame))
        signal.setitimer(signal.ITIMER_REAL, seconds, seconds)
        return lambda: signal.setitimer(signal.ITIMER_REAL, 0)


def describe_exit_code(code: int) -> str:
    """Describe the exit code of a process, which is negative for a signal."""
    with suppress(ValueError):
        return f"killed by {signal.Signals(-code).name}"
    return f"exit code {code}"
