"""Names the calls that block the brokers' event loop, and keeps their time on the loop of a test.

A thread sends probes to the loop. A probe runs the timers that are overdue: those of a test's loop
stop if the test freezes `time.monotonic`. While a probe waits, the thread notes the line at which
the loop's thread stands.
"""

import linecache
import sys
from collections import Counter
from contextlib import suppress
from inspect import CO_COROUTINE
from types import FrameType

from minikafka.broker.net.steady_time import SteadyTime
from minikafka.broker.own_tasks import is_applications_loop, is_own_loop
from minikafka.cluster.runtime.event_loop import UnpatchedEventLoop
from minikafka.cluster.runtime.seed_and_clock import is_monotonic_clock_patched, monotonic_s
from minikafka.cluster.runtime.shared_process import SHARED_PROCESS
from minikafka.cluster.runtime.stalls import LOOP_MODULES, describe_stack, is_in_debugger, report_stall
from minikafka.cluster.runtime.system_threads import Latch, SystemThread, thread_id
from minikafka.core.base.logs import BrokerLogger
from minikafka.system import stack_of_thread
from minikafka.unpatched import asyncio
from minikafka.unpatched.debuggers import keep_running_at_breakpoints
from minikafka.unpatched.files import os

PROBE_S = 0.1
FROZEN_PROBE_S = 0.002
BLOCKED_S = 0.75
LOGGED_S = 10.0
"""A call that blocks for so long may never return, so it is logged, too."""

OWN_LOOP_PROBE_S = 0.5
STUCK_S = 5.0
"""The loop of a `Cluster` is reported after so long at one line."""
BUSY_S = 30.0
"""It is also reported after so long without a turn, because an endless loop has several lines."""

BLOCKING_ADVICE = "A blocking client needs the fixture `kafka`, minikafka.Cluster or asyncio.to_thread"

_JOIN_S = 5.0

logger = BrokerLogger(__name__)


class LoopWatch:
    """Watches the running event loop until `close`. On a loop of the application, it also protects the brokers.

    Attributes:
        time: the clock and the timers for the brokers.
        longest: the seconds and the source line of the call that has blocked the loop for the longest time.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        # A loop with a clock of its own, such as uvloop, does not read `time.monotonic`.
        reads_module = type(loop).time is asyncio.BaseEventLoop.time
        self.time = SteadyTime(loop, monotonic_s if reads_module else loop.time)
        self._loop = loop
        self._loop_thread = thread_id()
        self._process_id = os.getpid()
        self._is_answered = True
        self.longest: tuple[float, str] | None = None
        self._closed = Latch()
        self._thread: SystemThread | None = None
        self._is_shared = is_applications_loop(loop)
        if self._is_shared:
            SHARED_PROCESS.protect(loop)
        if isinstance(loop, UnpatchedEventLoop):
            self._thread = SystemThread(self._watch_own_loop, "minikafka-watch", is_hidden=True)
        elif not is_own_loop(loop):
            self._thread = SystemThread(self._watch_for_blocking_calls, "minikafka-watch")

    def close(self) -> None:
        """End the thread and the protection."""
        self._closed.set()
        if self._thread is not None and self._process_id == os.getpid():
            self._thread.join(_JOIN_S)
        self._end_protection()

    def _end_protection(self) -> None:
        if self._is_shared:
            self._is_shared = False
            SHARED_PROCESS.release(self._loop)

    def describe_longest_blocking_call(self) -> str | None:
        """Describe the call that has blocked the loop for the longest time, or return None."""
        if self.longest is None:
            return None
        seconds, line = self.longest
        return f"the event loop of the brokers was blocked for {seconds:.0f} s by {line}\n  {BLOCKING_ADVICE}."

    def _watch_for_blocking_calls(self) -> None:
        # The pauses are added up, because a clock would also count those of the whole process.
        seconds_at: dict[str, float] = {}
        while not self._loop.is_closed():
            pause_s = FROZEN_PROBE_S if is_monotonic_clock_patched() else PROBE_S
            if self._closed.wait_blocking_greenlets(pause_s):
                return
            if self._probe_again_if_answered():
                seconds_at = {}
            elif line := self._find_blocking_source_line():
                seconds_at[line] = seconds_at.get(line, 0.0) + pause_s
                self._record_blocking_call(seconds_at[line], line)
        self._end_protection()  # the application has closed its loop, but not its cluster

    def _watch_own_loop(self) -> None:
        probes_at: Counter[object] = Counter()
        is_reported = False
        while not self._closed.wait_blocking_greenlets(OWN_LOOP_PROBE_S):
            if self._probe_again_if_answered():
                probes_at.clear()
                is_reported = False
            elif not is_reported:
                is_reported = self._report_if_stuck(probes_at)

    def _report_if_stuck(self, probes_at: Counter[object]) -> bool:
        stack = stack_of_thread(self._loop_thread)
        if not stack or is_in_debugger(stack):
            return False
        line = stack[0].f_code, stack[0].f_lineno
        probes_at[line] += 1
        seconds = probes_at.total() * OWN_LOOP_PROBE_S
        if probes_at[line] * OWN_LOOP_PROBE_S < STUCK_S and seconds < BUSY_S:
            return False
        report_stall(logger, f"the event loop of the brokers has not run for {seconds:.0f} s{describe_stack(stack)}")
        return True

    def _probe_again_if_answered(self) -> bool:
        if not self._is_answered:
            return False
        self._is_answered = False
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._mark_loop_responsive)
        return True

    def _find_blocking_source_line(self) -> str | None:
        # The frames change while they are read, and the test may have mocked what reads the
        # source. An exception in this thread would fail the test, only for the sake of a hint.
        try:
            stack = stack_of_thread(self._loop_thread)
            return None if is_in_debugger(stack) else _innermost_application_line(stack)
        except Exception:  # noqa: BLE001
            return "an unknown line"

    def _mark_loop_responsive(self) -> None:
        self._is_answered = True
        if isinstance(self._loop, UnpatchedEventLoop):
            keep_running_at_breakpoints()  # a debugger may have attached since the start
        self.time.run_overdue_timers()

    def _record_blocking_call(self, seconds: float, line: str) -> None:
        before_s = 0.0 if self.longest is None else self.longest[0]
        if seconds >= BLOCKED_S and seconds > before_s:
            self.longest = seconds, line
            if before_s < LOGGED_S <= seconds:
                report_stall(logger, str(self.describe_longest_blocking_call()))


def _innermost_application_line(stack: list[FrameType]) -> str | None:
    """Return the innermost line of the application, or None if the application does not block."""
    for frame in stack:
        module = str(frame.f_globals.get("__name__"))
        code = frame.f_code
        if module in LOOP_MODULES:
            return None
        package = module.partition(".")[0]
        is_library = package in sys.stdlib_module_names or "-packages" in code.co_filename
        is_own = not is_library and code.co_name != "<module>"
        if package != "minikafka" and (is_own or code.co_flags & CO_COROUTINE):
            # Read it once, because the frame is running. Some jumps belong to no line.
            number = frame.f_lineno or code.co_firstlineno
            line = linecache.getline(code.co_filename, number).strip()
            return f"{os.path.basename(code.co_filename)}:{number}: {line}"
    return None
