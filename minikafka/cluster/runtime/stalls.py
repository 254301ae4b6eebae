"""Says where the thread of a blocked event loop is, so that nothing hangs in silence."""

import traceback
from collections.abc import Sequence
from functools import partial
from types import FrameType

from minikafka.cluster.runtime.shared_process import SHARED_PROCESS
from minikafka.core.base.logs import BrokerLogger, existing_logger
from minikafka.unpatched.terminal import write_to_terminal

LOOP_MODULES = ("asyncio.base_events", "asyncio.runners")
"""A thread whose innermost frames are in these modules runs no callback."""

_DEBUGGERS = ("bdb", "pdb", "pydevd", "_pydevd_bundle", "_pydevd_sys_monitoring", "debugpy")
_FRAMES_SHOWN = 5


def is_in_debugger(stack: Sequence[FrameType]) -> bool:
    """Return True if a debugger has stopped the callback that a loop is running."""
    for frame in stack:
        module = str(frame.f_globals.get("__name__"))
        if module in LOOP_MODULES:
            break
        if module.partition(".")[0] in _DEBUGGERS:
            return True
    return False


def describe_stack(stack: Sequence[FrameType]) -> str:
    """Return the last lines that a thread has entered, as the end of a sentence."""
    frames = reversed(stack[:_FRAMES_SHOWN])
    summary = traceback.StackSummary.extract((frame, frame.f_lineno or 0) for frame in frames)
    lines = "".join(summary.format()).rstrip()
    return lines and f"; its thread is in\n{lines}"


def report_stall(logger: BrokerLogger, message: str) -> None:
    """Log a message, and write it to the terminal: a test that hangs never shows its captured log."""
    if existing_logger(logger.name).hasHandlers():
        SHARED_PROCESS.call_with_logging(partial(logger.warning, "%s", message))
    write_to_terminal(f"minikafka: {message}\n")
