"""Passes the brokers' log entries to the application's handlers, in a thread of its own.

A handler may block for as long as it likes, for example until Kafka has acknowledged its record.
The brokers never wait for it. A method of a cluster waits while the handlers make progress, so that
its log records are there when it returns.
"""

import logging
import sys
import threading
from _queue import SimpleQueue
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial

from minikafka.cluster.runtime.seed_and_clock import monotonic_s
from minikafka.cluster.runtime.system_threads import Latch, SystemThread, thread_id, unlist_this_thread
from minikafka.core.base.logs import LogEntry, existing_logger
from minikafka.unpatched import asyncio

BLOCKED_HANDLER_S = 1.0
"""After so long with one record, nothing waits for the handlers until they have finished it."""

BACKLOG_MAX = 100_000
"""The number of waiting entries at which further ones are dropped and counted."""

_WAIT_STEP_S = 0.05
_THREAD_NAME = "minikafka"


class LogRelay:
    """The relay of `BrokerLogger`, from its creation until `close`.

    Attributes:
        loops: the event loops with brokers; False for a loop whose entries are dropped.
    """

    def __init__(self) -> None:
        self.loops: dict[asyncio.AbstractEventLoop, bool] = {}
        self._jobs: SimpleQueue[Callable[[], object] | Latch | None] = SimpleQueue()
        self._unfinished: list[None] = []  # its length is a counter that all threads can change
        self._submitted = 0
        self._finished = 0
        self._blocked_at: int | None = None  # the value of `_finished` when a handler was found blocked
        self._dropped = 0
        self._thread = SystemThread(self._run_jobs, "minikafka-log", is_hidden=True)

    def is_needed_here(self) -> bool:
        """Return True if the caller runs on an event loop with brokers."""
        return asyncio.running_loop_or_none() in self.loops

    def log(self, entry: LogEntry) -> None:
        """Pass an entry to the handlers, without waiting for them."""
        loop = asyncio.running_loop_or_none()
        if loop is not None and not self.loops.get(loop, True):
            return
        if len(self._unfinished) >= BACKLOG_MAX:
            self._dropped += 1
        elif self._unfinished or not _try_pytests_handlers(entry):
            self.call(partial(_handle, entry, monotonic_s()))

    def call(self, function: Callable[[], object]) -> None:
        """Call a function after the entries so far, without waiting for it."""
        self._submitted += 1
        self._unfinished.append(None)
        self._jobs.put(function)

    @property
    def submitted(self) -> int:
        """The number of entries and functions that the thread has got so far."""
        return self._submitted

    @property
    def is_worth_waiting_for(self) -> bool:
        """True if entries are waiting, and no handler is known to block."""
        return bool(self._unfinished) and self._blocked_at != self._finished and self._thread.ident != thread_id()

    def flush(self) -> None:
        """Wait until the handlers have had the entries so far, or one of them blocks."""
        if not self.is_worth_waiting_for:
            return
        flushed = Latch()
        self._jobs.put(flushed)
        finished = self._finished
        waited_s = 0.0
        # The steps are added up, because a clock would also count a pause of the whole process.
        while not flushed.wait(_WAIT_STEP_S):
            waited_s = waited_s + _WAIT_STEP_S if finished == self._finished else 0.0
            finished = self._finished
            if waited_s >= BLOCKED_HANDLER_S:
                self._blocked_at = finished
                return

    def close(self) -> None:
        """End the thread after the entries so far."""
        self.flush()
        self._jobs.put(None)
        if not self._unfinished:
            self._thread.join(BLOCKED_HANDLER_S)

    def _run_jobs(self) -> None:
        while (job := self._jobs.get()) is not None:
            if isinstance(job, Latch):
                job.set()
                continue
            _call_and_report_error(job)
            del job  # it may hold the last reference to an error, with its frames
            if self._dropped and len(self._unfinished) == 1:
                _call_and_report_error(self._report_dropped_entries)
            unlist_this_thread()
            self._finished += 1
            self._unfinished.pop()

    def _report_dropped_entries(self) -> None:
        dropped, self._dropped = self._dropped, 0
        existing_logger("minikafka").warning("dropped %d log records, because a log handler was blocked", dropped)


def _call_and_report_error(function: Callable[[], object]) -> None:
    """Report the error of a handler as that of a thread, which pytest shows as a warning."""
    try:
        function()
    except BaseException:  # noqa: BLE001 - `pytest.fail` in a handler raises no `Exception`
        threading.excepthook(threading.ExceptHookArgs((*sys.exc_info(), None)))


def _handle(entry: LogEntry, logged_s: float) -> None:
    logger = logging.root.manager.getLogger(entry.logger_name)
    record = _make_record(logger, entry)
    record.created -= monotonic_s() - logged_s
    record.msecs = float(int(record.created % 1 * 1000))
    logger.handle(record)


def _make_record(logger: logging.Logger, entry: LogEntry) -> logging.LogRecord:
    error = entry.error
    exc_info = None if error is None else (type(error), error, error.__traceback__)
    record = logger.makeRecord(
        entry.logger_name, entry.level, entry.path, entry.line, entry.message, (), exc_info, entry.function
    )
    record.threadName = _THREAD_NAME
    return record


def _try_pytests_handlers(entry: LogEntry) -> bool:
    """Handle an entry at once if that runs no code of the application, and needs no lock that is taken.

    So `caplog` has the record of a request before the client has its response.
    """
    logger = existing_logger(entry.logger_name)
    is_plain = type(logger) is logging.Logger and logging.getLogRecordFactory() is logging.LogRecord
    if not is_plain or logger.name != entry.logger_name or logger.filters or _is_logging_patched():
        return False
    handlers = list(_handlers_of(logger))
    if not handlers or not all(map(_belongs_to_pytest, handlers)):
        return False
    with ExitStack() as locks:
        for lock in filter(None, (handler.lock for handler in handlers)):
            if not lock.acquire(blocking=False):
                return False
            locks.callback(lock.release)
        _call_and_report_error(lambda: logger.handle(_make_record(logger, entry)))
    return True


def _is_logging_patched() -> bool:
    """Return True if a tool such as Sentry has wrapped one of the methods that handle a record."""
    methods = (logging.Logger.makeRecord, logging.Logger.handle, logging.Logger.callHandlers)
    return any(getattr(method, "__globals__", None) is not vars(logging) for method in methods)


def _handlers_of(logger: logging.Logger | None) -> Iterator[logging.Handler]:
    while logger is not None:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None


def _belongs_to_pytest(handler: logging.Handler) -> bool:
    """Return True for the handlers that capture records; the one for live logs writes to the terminal."""
    kind = type(handler)
    is_capturing = kind.__module__ == "_pytest.logging" and kind.__name__ != "_LiveLoggingStreamHandler"
    has_own_format = type(handler.formatter).__module__ not in ("_pytest.logging", "builtins")
    return is_capturing and not handler.filters and not has_own_format
