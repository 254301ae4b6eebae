"""One thread with one event loop, for synchronous callers.

Rules of this file: `close_` runs on the same loop as `open_` and releases what that acquired.
`close` always ends, and so does each call that is under way. A call from the loop's own thread is
refused: it would wait for itself. So is a call from a forked process, which lacks the thread.
"""

import contextlib
import warnings
from collections.abc import Callable, Coroutine
from contextvars import ContextVar
from typing import Any

from minikafka.cluster.runtime.event_loop import UnpatchedEventLoop
from minikafka.cluster.runtime.seed_and_clock import thread_time_s
from minikafka.cluster.runtime.shared_process import SHARED_PROCESS
from minikafka.cluster.runtime.stalls import describe_stack
from minikafka.cluster.runtime.system_threads import Latch, SystemThread, unlist_this_thread
from minikafka.system import stack_of_thread
from minikafka.unpatched import asyncio
from minikafka.unpatched.debuggers import keep_running_at_breakpoints
from minikafka.unpatched.files import os

CLOSE_S = 30.0
"""How long `close` waits for the thread."""

_HANDOVER_S = 0.0005
"""The approximate processor time for passing a call to the loop's thread and back."""

_WAKE_S = 0.25
"""A caller wakes so often, because the main thread collects the brokers' garbage only while it runs."""

_CLOSED = "the cluster is closed: create a new one"


_warnings_of_call: ContextVar[list[str] | None] = ContextVar("warnings_of_call", default=None)


def warn_caller(message: str) -> None:
    """Issue a warning in the thread that has called the cluster, because it runs the application's hooks."""
    postponed = _warnings_of_call.get()
    if postponed is None:
        warnings.warn(message, stacklevel=1)
    else:
        postponed.append(message)


class _Call[T]:
    """A coroutine that runs on the loop while another thread waits for it."""

    __slots__ = ("_coroutine", "_task", "done", "warnings")

    def __init__(self, coroutine: Coroutine[None, None, T]) -> None:
        self._coroutine = coroutine
        self._task: asyncio.Task[T] | None = None
        self.done = Latch()
        self.warnings: list[str] = []

    def start_task(self) -> None:
        keep_running_at_breakpoints()  # a debugger may have attached since the start
        _warnings_of_call.set(self.warnings)
        self._task = asyncio.get_running_loop().create_task(self._coroutine)
        self._task.add_done_callback(lambda _: self.done.set())

    def result(self) -> T:
        if self._task is None:
            self._coroutine.close()
        if self._task is None or not self._task.done() or self._task.cancelled():
            raise RuntimeError(_CLOSED)
        return self._task.result()


class LoopThread:
    """One thread that runs one event loop, from `start` to `close`.

    `open_` runs first on the loop, and `close_` last.

    Attributes:
        called_s: the processor time that `call` has cost so far.
    """

    def __init__(
        self, open_: Callable[[], Coroutine[None, None, None]], close_: Callable[[], Coroutine[None, None, None]]
    ) -> None:
        self.called_s = 0.0
        self._open = open_
        self._close = close_
        self._thread: SystemThread | None = None
        self._process_id = os.getpid()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._opened = Latch()
        self._failure: BaseException | None = None
        self._closing = asyncio.Event()
        self._closed = False
        self._is_abandoned = False  # nothing waits for the end of the thread
        self._protected: asyncio.AbstractEventLoop | None = None
        self._calls: dict[_Call[Any], None] = {}
        self._first: list[Callable[[], Coroutine[None, None, None]]] = []

    def start(self) -> None:
        """Start the thread and wait for `open_`; an exception of `open_` is raised here."""
        if self._thread is not None:
            raise RuntimeError("a cluster can be started only once: create a new one")
        self._process_id = os.getpid()
        self._protected = loop = UnpatchedEventLoop()  # here, because asyncio logs its creation
        SHARED_PROCESS.protect(loop)
        self._thread = SystemThread(lambda: self._run(loop), "minikafka")
        try:
            self._opened.wait()
            SHARED_PROCESS.flush_logs()
            if self._failure is not None:
                raise self._failure
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Run `close_` and end the thread. Further calls, and those after a fork, have no effect.

        Raises:
            TimeoutError: the thread has not ended within `CLOSE_S`.
        """
        if self._thread is None or self._process_id != os.getpid() or self._is_abandoned:
            return
        self._refuse_call_from_loop_thread()
        self._closed = True
        loop = self._loop
        if loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop has ended
                loop.call_soon_threadsafe(self._closing.set)
        if not self._thread.join(CLOSE_S):
            self._is_abandoned = True
            self._unblock_waiting_callers()
            stack = describe_stack(stack_of_thread(self._thread.ident))
            raise TimeoutError(f"the cluster did not close within {CLOSE_S:g} s{stack}")
        SHARED_PROCESS.flush_logs()
        self._end_protection()

    def close_after(self, work: Callable[[], Coroutine[None, None, None]]) -> None:
        """Refuse all calls from now on, and close in the background when `work` has ended.

        Until then the thread is hidden from `threading`, and logs nothing.
        """
        loop = self._running_loop()
        begun = Latch()

        async def work_unnoticed() -> None:
            self._unblock_waiting_callers()
            SHARED_PROCESS.silence(loop)
            unlist_this_thread()
            begun.set()
            await work()

        self._first.insert(0, work_unnoticed)
        self._is_abandoned = True
        loop.call_soon_threadsafe(self._closing.set)
        begun.wait(CLOSE_S)
        SHARED_PROCESS.flush_logs()

    def join(self) -> None:
        """Wait for the end of the thread after `close_after`."""
        if self._thread is not None and self._process_id == os.getpid():
            self._thread.join(CLOSE_S)

    def _end_protection(self) -> None:
        loop, self._protected = self._protected, None
        if loop is not None:
            SHARED_PROCESS.release(loop)

    def run[T](self, coroutine: Coroutine[None, None, T]) -> T:
        """Run a coroutine on the loop and return its result."""
        call = _Call(coroutine)
        self._calls[call] = None
        try:
            try:
                self._running_loop().call_soon_threadsafe(call.start_task)
            except RuntimeError:
                coroutine.close()
                self._running_loop()  # raises a clearer error than a closed loop
                raise
            while not call.done.wait(_WAKE_S):
                pass
        finally:
            del self._calls[call]
        SHARED_PROCESS.flush_logs()
        for message in call.warnings:
            warnings.warn(message, stacklevel=1)
        return call.result()

    async def run_from_other_loop[T](self, coroutine: Coroutine[None, None, T]) -> T:
        """Run a coroutine on this loop while the caller's own loop continues.

        Cancellation: cancels the coroutine.
        """
        try:
            loop = self._running_loop()
        except RuntimeError:
            coroutine.close()
            raise
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(coroutine, loop))

    def run_before_close(self, work: Callable[[], Coroutine[None, None, None]]) -> None:
        """Run `work` on the loop before `close_`."""
        self._first.append(work)

    @property
    def running(self) -> bool:
        """True between `start` and `close`."""
        return self._loop is not None

    @property
    def has_ended(self) -> bool:
        """True once calls are refused for good, even if the thread lingers."""
        return self._opened.is_set and not self.running

    def responds_within(self, seconds: float) -> bool:
        """Return True if the loop runs in this process, and takes a turn within the time."""
        answered = Latch()
        try:
            self._running_loop().call_soon_threadsafe(answered.set)
        except RuntimeError:
            return False
        return answered.wait(seconds)

    def call[**P, T](self, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Call a function on the loop and return its result."""

        async def timed_call() -> T:
            began_s = thread_time_s()
            try:
                return function(*args, **kwargs)
            finally:
                self.called_s += thread_time_s() - began_s + _HANDOVER_S

        return self.run(timed_call())

    def _running_loop(self) -> asyncio.AbstractEventLoop:
        loop = self._loop
        if loop is None or loop.is_closed():
            if self._opened.is_set:
                raise RuntimeError(_CLOSED)
            raise RuntimeError("the cluster is not running: call start() or use `with`")
        if self._process_id != os.getpid():
            raise RuntimeError(
                "the cluster runs in the parent of this forked process: call it there, or "
                "connect a client to its bootstrap_servers"
            )
        self._refuse_call_from_loop_thread()
        return loop

    def _refuse_call_from_loop_thread(self) -> None:
        if self._loop is not None and asyncio.running_loop_or_none() is self._loop:
            raise RuntimeError("Cluster would block its own event loop: use AsyncCluster there")

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        try:
            with asyncio.Runner(loop_factory=lambda: loop) as runner:
                # `runner.run` would list a hidden thread in `threading`.
                runner.get_loop().run_until_complete(self._run_until_closed())
        except BaseException as error:
            if self._opened.is_set:
                raise
            self._failure = error
        finally:
            self._unblock_waiting_callers()
            if self._is_abandoned:
                self._end_protection()

    def _unblock_waiting_callers(self) -> None:
        """End the waits of all callers."""
        self._loop = None
        self._opened.set()
        for call in tuple(self._calls):
            call.done.set()

    async def _run_until_closed(self) -> None:
        await self._open()
        self._loop = asyncio.get_running_loop()
        self._opened.set()
        if not self._closed:  # Ctrl-C may have ended `start`
            await self._closing.wait()
        while self._first:
            await self._first.pop()()
        await self._close()
