"""Threads of the operating system, also after gevent, eventlet or a mock has patched `threading`.

Greenlets take turns in one thread. Brokers in a greenlet would stand still whenever the test calls
a client that blocks in C, such as confluent-kafka.
"""

import _thread
import selectors
import sys
import threading
import time
from _thread import LockType
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from importlib import import_module
from types import FrameType
from typing import Any

from minikafka.unpatched import asyncio
from minikafka.unpatched.debuggers import keep_running_at_breakpoints

_TURN_S = 0.001
"""A greenlet that waits for a thread blocks the other greenlets for so long at a time."""

_PYDEVD_THREAD_STARTER = ("_pydev_bundle.pydev_monkey", "__call__")
"""Under debugpy and PyCharm, this function runs in each thread before and after the thread's own code."""

_UNPATCHED_MODULES = {"_thread": _thread, "selectors": selectors}

_patch_may_follow = ContextVar("patch_may_follow", default=False)


@contextmanager
def hide_new_threads_from_gevent() -> Iterator[None]:
    """Hide the threads that start in the block from `threading`.

    gevent's patch fails during an import if `threading` lists a second thread.
    """
    token = _patch_may_follow.set(True)
    try:
        yield
    finally:
        _patch_may_follow.reset(token)


def _active_monkey_patch_module() -> Any:
    """Return the module of gevent or eventlet that has patched this process, or None."""
    gevent = sys.modules.get("gevent.monkey")
    eventlet = sys.modules.get("eventlet.patcher")
    if getattr(gevent, "saved", None):
        return gevent
    return eventlet if getattr(eventlet, "already_patched", None) else None


def is_patched_for_greenlets() -> bool:
    """Return True if gevent or eventlet has patched the standard library."""
    return _active_monkey_patch_module() is not None


def unpatched_stdlib_attribute(module: str, name: str) -> Any:
    """Return a function or class of the standard library as it was before such a patch."""
    patcher = _active_monkey_patch_module()
    if patcher is None:
        return getattr(_UNPATCHED_MODULES[module], name)
    return _original_attribute(patcher, module, name)


@cache
def _original_attribute(patcher: Any, module: str, name: str) -> Any:
    if patcher.__name__ == "gevent.monkey":
        return patcher.get_original(module, name)
    # eventlet imports the module again, and `selectors` must get the original `select` then.
    patched = import_module("select")
    sys.modules["select"] = patcher.original("select")
    try:
        return getattr(patcher.original(module), name)
    finally:
        sys.modules["select"] = patched


def new_lock() -> LockType:
    """Return a lock of the operating system."""
    lock: LockType = unpatched_stdlib_attribute("_thread", "allocate_lock")()
    return lock


def thread_id() -> int:
    """Return the key of this thread in `sys._current_frames()`."""
    ident: int = unpatched_stdlib_attribute("_thread", "get_ident")()
    return ident


def is_threading_patched() -> bool:
    """Return True if `threading.Thread` may not start a thread of the operating system."""
    thread = threading.Thread
    used = [getattr(thread, name, None) for name in ("__init__", "start", "run", "join")]
    used += [getattr(threading.Event, name, None) for name in ("set", "wait")]
    is_original = all(getattr(method, "__globals__", None) is vars(threading) for method in used)
    return not is_original or thread.__name__ != "Thread" or is_patched_for_greenlets()


def is_own_thread() -> bool:
    """Return True in a thread that minikafka has started, from the thread's first instruction to its last."""
    frame: FrameType | None = sys._getframe()  # noqa: SLF001 - of Python
    while frame is not None:  # a tool may have put frames of its own below the first function of the thread
        module, function = frame.f_globals.get("__name__"), frame.f_code.co_name
        if (module, function) == (__name__, "run"):
            return True
        if (module, function) == ("threading", "_bootstrap"):
            return _has_own_name(frame.f_locals.get("self"))
        if (module, function) == _PYDEVD_THREAD_STARTER:
            first = getattr(frame.f_locals.get("self"), "original_func", None)
            return getattr(first, "__module__", None) == __name__ or _has_own_name(getattr(first, "__self__", None))
        frame = frame.f_back
    return False


def _has_own_name(thread: object) -> bool:
    return str(getattr(thread, "name", "")).startswith("minikafka")


def unlist_this_thread() -> None:
    """Hide this thread from `threading`, which lists any thread as soon as code in it asks for its name."""
    _listed_threads().pop(threading.get_ident(), None)


def _listed_threads() -> dict[int, threading.Thread]:
    """Return the table behind `threading.enumerate`, which tools read to find leaked threads."""
    listed: dict[int, threading.Thread] = vars(threading)["_active"]
    return listed


class Latch:
    """An event that one thread sets once, and that threads and greenlets can wait for."""

    __slots__ = ("_lock", "is_set")

    def __init__(self) -> None:
        self.is_set = False
        self._lock = new_lock()
        self._lock.acquire()

    def set(self) -> None:
        """End all waits. Further calls have no effect."""
        if not self.is_set:
            self.is_set = True
            self._lock.release()

    def wait_blocking_greenlets(self, timeout_s: float | None = None) -> bool:
        """Block this thread with all its greenlets; return False after the timeout."""
        if self._lock.acquire(timeout=-1 if timeout_s is None else timeout_s):
            self._lock.release()
        return self.is_set

    def wait(self, timeout_s: float | None = None) -> bool:
        """Wait while the other greenlets of this thread run; return False after the timeout."""
        if not is_patched_for_greenlets():
            return self.wait_blocking_greenlets(timeout_s)
        left_s = float("inf") if timeout_s is None else timeout_s
        while not self.wait_blocking_greenlets(_TURN_S) and left_s > 0:
            time.sleep(_TURN_S)  # noqa: TID251 - the patched function switches greenlets
            left_s -= 2 * _TURN_S
        return self.is_set


class SystemThread:
    """A running thread that does not keep the process alive.

    Args:
        name: begins with "minikafka", by which `is_own_thread` recognizes the thread.
        is_hidden: `threading` does not list the thread.

    Attributes:
        ident: the key of the thread in `sys._current_frames()`; 0 until the thread runs.
    """

    def __init__(self, work: Callable[[], object], name: str, *, is_hidden: bool = False) -> None:
        self.ident = 0
        self._ended = Latch()
        self._thread: threading.Thread | None = None
        is_listed = not (is_hidden or _patch_may_follow.get() or is_threading_patched())
        get_ident = unpatched_stdlib_attribute("_thread", "get_ident")

        def run() -> None:
            self.ident = get_ident()
            keep_running_at_breakpoints()
            try:
                work()
            finally:
                if self._thread is None:
                    unlist_this_thread()
                else:
                    _listed_threads()[self.ident] = self._thread  # `threading` fails if the entry is missing
                self._ended.set()

        if is_patched_for_greenlets():
            # Create this thread's hub first. Two threads that create theirs at the same moment
            # import the same modules, and wait for each other in gevent's import locks.
            time.sleep(_TURN_S)  # noqa: TID251
        if is_listed:
            # Debuggers and coverage.py see only the threads of `threading`.
            self._thread = threading.Thread(target=run, name=name, daemon=True)
            self._thread.start()
        else:
            unpatched_stdlib_attribute("_thread", "start_new_thread")(run, ())

    def join(self, timeout_s: float | None = None) -> bool:
        """Wait until the thread has ended; return False after the timeout, or if called by that thread."""
        if self.ident == thread_id() and not self._ended.is_set:
            return False
        if not self._ended.wait(timeout_s):
            return False
        if self._thread is not None and not is_threading_patched():
            self._thread.join()
        return True


class MainThreadCall:
    """A function that the main thread calls between two bytecodes, as it calls a signal handler.

    The object must live as long as the process.
    """

    def __init__(self, function: Callable[[], object]) -> None:
        self._function = function
        self._add_pending_call: Callable[[], object] | None = None
        with suppress(ImportError):  # Python can be built without it
            import ctypes  # noqa: PLC0415

            # A callback of ctypes would swallow KeyboardInterrupt. `PyObject_IsTrue` passes it on.
            signature = ctypes.PYFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.py_object)
            add = signature(("Py_AddPendingCall", ctypes.pythonapi))
            self._add_pending_call = partial(add, ctypes.cast(ctypes.pythonapi.PyObject_IsTrue, ctypes.c_void_p), self)

    def request(self) -> None:
        """Ask for one call. A main thread that is blocked makes it when it continues."""
        if self._add_pending_call is not None:
            self._add_pending_call()

    def __bool__(self) -> bool:
        self._function()
        return False  # a pending call returns 0 if it has succeeded


def call_in_thread[T](loop: asyncio.AbstractEventLoop, function: Callable[..., T], *args: Any) -> asyncio.Future[T]:
    """Call a function in a new thread, for which the end of the loop does not wait."""
    future = loop.create_future()

    def resolve_future(setter: Callable[[Any], None], value: object) -> None:
        if not future.done():
            setter(value)

    def call() -> None:
        outcome: tuple[Callable[[Any], None], object]
        try:
            outcome = future.set_result, function(*args)
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - raised where the future is awaited
            outcome = future.set_exception, error
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(resolve_future, *outcome)

    SystemThread(call, "minikafka-call", is_hidden=True)
    return future
