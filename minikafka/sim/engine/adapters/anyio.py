"""Adapter for anyio, whose worker threads run the plain `def` functions of FastAPI and FastStream.

In a run, such a function is called inline, and takes no virtual time. As in a worker thread, it gets a
copy of the context and sees no event loop. It cannot wait for the loop, so an attempt ends the run.

The adapter replaces methods of anyio's backend, which every reference to `anyio.to_thread.run_sync`
leads to. Tested with anyio 4.0 and 4.17. Without these methods, the run refuses the thread as usual.
"""

import asyncio
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import copy_context
from typing import Any

from minikafka.sim.engine.import_watch import adapt_module_once_loaded
lazy from minikafka.sim.engine.loop import SimLoop
lazy from minikafka.sim.engine.plugs import Patches

_BACKEND_MODULE = "anyio._backends._asyncio"
_THREADS_MODULE = "anyio._core._eventloop"


def run_anyio_workers_inline(loop: SimLoop, patches: Patches) -> None:
    """Call the functions of `anyio.to_thread.run_sync` without a thread. anyio loads its backend on first use."""

    def adapt(module: Any) -> None:
        threads = sys.modules.get(_THREADS_MODULE)
        if hasattr(module, "AsyncIOBackend") and {"claim_worker_thread", "threadlocals"} <= set(dir(threads)):
            _InlineWorker(module.AsyncIOBackend, threads, loop, patches).install()

    adapt_module_once_loaded(_BACKEND_MODULE, adapt, patches)


class _InlineWorker:
    """Takes the place of anyio's worker threads in the run's thread."""

    def __init__(self, backend: Any, threads: Any, loop: SimLoop, patches: Patches) -> None:
        self._backend = backend
        self._threads = threads
        self._loop = loop
        self._patches = patches
        self._is_working = False

    def install(self) -> None:
        """Make the replacements, until the run ends."""
        patch = self._patches.patch_function_in_run
        patch(self._backend, "run_sync_in_worker_thread", self._run_function)
        patch(self._backend, "run_sync_from_thread", self._run_callback_in_loop)
        real_wait = threading.Condition.wait  # futures, events, queues and semaphores all use it
        real_run_forever = asyncio.BaseEventLoop.run_forever

        def wait(condition: threading.Condition, timeout: float | None = None) -> bool:
            if timeout is None or timeout > 0:
                self._refuse_while_working("waited for the event loop or for another thread")
            return real_wait(condition, timeout)

        def run_forever(loop: asyncio.BaseEventLoop) -> None:
            self._refuse_while_working("started an event loop")
            real_run_forever(loop)

        patch(threading.Condition, "wait", wait)
        patch(asyncio.BaseEventLoop, "run_forever", run_forever)

    def _refuse_while_working(self, action: str) -> None:
        if self._is_working and not _is_called_by_debugger():
            self._patches.raise_nondeterminism_error(f"a plain `def` function {action}")

    async def _run_function(
        self, function: Callable[..., Any], args: tuple[Any, ...], *, limiter: Any = None, **_: object
    ) -> Any:
        """Let other tasks run before and after the call. Nothing can cancel the call itself, or abandon it."""
        backend = self._backend
        await backend.checkpoint()
        limiter = limiter or backend.current_default_thread_limiter()
        borrower = object()
        # All hosts share the default limiter, so a token must not be held while its host can crash or pause.
        if limiter.available_tokens >= 1:
            limiter.acquire_on_behalf_of_nowait(borrower)
        else:
            await limiter.acquire_on_behalf_of(borrower)
        try:
            with self._as_worker_thread():
                return copy_context().run(function, *args)
        finally:
            limiter.release_on_behalf_of(borrower)
            await backend.cancel_shielded_checkpoint()

    @contextmanager
    def _as_worker_thread(self) -> Iterator[None]:
        threadlocals = self._threads.threadlocals
        asyncio.set_event_loop(None)  # or `get_event_loop` would create a real one in the main thread
        with self._threads.claim_worker_thread(self._backend, self._loop), self._running_loop(None):
            threadlocals.current_cancel_scope = None  # for `from_thread.check_cancelled`
            self._is_working = True
            try:
                yield
            finally:
                self._is_working = False
                del threadlocals.current_cancel_scope

    def _run_callback_in_loop(self, function: Callable[..., Any], args: tuple[Any, ...], token: object) -> Any:
        """Do the work of `from_thread.run_sync`, which needs no wait."""
        with self._running_loop(self._loop):
            return copy_context().run(function, *args)

    @contextmanager
    def _running_loop(self, loop: SimLoop | None) -> Iterator[None]:
        previous = asyncio._get_running_loop()
        asyncio._set_running_loop(loop)
        try:
            yield
        finally:
            asyncio._set_running_loop(previous)


def _is_called_by_debugger() -> bool:
    """Return True inside pydevd, which waits for an event at each breakpoint of VS Code and PyCharm."""
    modules = (frame.f_globals.get("__name__", "") for frame, _ in traceback.walk_stack(None))
    return any(name.startswith(("pydevd", "_pydevd")) for name in modules)
