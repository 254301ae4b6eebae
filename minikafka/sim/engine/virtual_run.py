"""Runs a coroutine in virtual time, determined by a seed."""

import _thread
import asyncio
import contextlib
import gc
import logging
import os
import socket
import subprocess
import sys
import threading
import time
import warnings
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

from minikafka.sim.engine.adapters import ADAPTERS
from minikafka.sim.engine.adapters.aiokafka import mark_clients_closed
from minikafka.sim.engine.hosts import Incarnation
from minikafka.sim.engine.loop import SimLoop
from minikafka.sim.engine.plug_chance import patch_random_sources
from minikafka.sim.engine.plug_time import patch_clocks
from minikafka.sim.engine.plugs import Patcher, Patches, apply_library_patches
from minikafka.sim.engine.trace import TraceEvent


def patch_threads_sockets_and_processes(loop: SimLoop, patches: Patches) -> None:
    """Refuse threads, sockets and processes; simulate process id, host name and DNS."""

    def reject_thread_start(self: threading.Thread) -> None:
        patches.raise_nondeterminism_error(f"thread {self.name!r} started")

    def reject_real_connect(self: socket.socket, address: Any) -> None:
        patches.raise_nondeterminism_error(f"a real socket connected to {address!r}")

    def make_rejecting_stub(function_name: str) -> Callable[..., None]:
        return lambda *_, **__: patches.raise_nondeterminism_error(function_name)

    patches.patch_function_in_run(threading.Thread, "start", reject_thread_start)
    patches.patch_function_in_run(_thread, "start_new_thread", make_rejecting_stub("a thread started"))
    for name in ("connect", "connect_ex", "sendto", "sendmsg"):
        patches.patch_function_in_run(socket.socket, name, reject_real_connect)
    patches.patch_function_in_run(socket.socket, "listen", make_rejecting_stub("a real socket listened"))
    patches.patch_function_in_run(subprocess.Popen, "__init__", make_rejecting_stub("a process started"))
    patches.patch_function_in_run(os, "fork", make_rejecting_stub("os.fork()"))
    simulated: dict[Callable[..., Any], Callable[..., Any]] = {
        os.getpid: lambda: 1000,
        socket.gethostname: lambda: loop.running_incarnation.host.name,
        socket.getaddrinfo: lambda host, port, *_, **__: loop.network.getaddrinfo(host, port),
    }
    patches.queue_replacements_in_all_modules(
        {real: patches.choose_by_thread(replacement, real) for real, replacement in simulated.items()}
    )


PLUGS: tuple[Patcher, ...] = (patch_clocks, patch_random_sources, patch_threads_sockets_and_processes, *ADAPTERS)
_perf_counter = time.perf_counter  # noqa: TID251 - measures the real duration of a run


@dataclass
class Outcome:
    """The outcome of `simulate`.

    Args:
        value: return value of the main coroutine; None if `error` is set.
        error: the exception that ended the run, or None.
        hash: 16 hex digits; two runs with the same hash had the same events.
        virtual_s: duration in virtual seconds.
        wall_s: duration in real seconds.
        steps: number of callbacks that ran.
        unhandled: exceptions that no code retrieved: (host, message, exception).
        events: all events if they were kept, else None.
        situations: whether each situation of `sometimes` has occurred, by name.
    """

    seed: int | str
    value: Any = None
    error: BaseException | None = None
    hash: str = ""
    virtual_s: float = 0.0
    wall_s: float = 0.0
    steps: int = 0
    unhandled: list[tuple[str, str, BaseException | None]] = field(default_factory=list)
    events: list[TraceEvent] | None = None
    situations: dict[str, bool] = field(default_factory=dict)


def simulate(
    main: Callable[[], Coroutine[Any, Any, Any]],
    *,
    seed: int | str,
    keep_trace: bool = False,
    time_limit_s: float | None = None,
    forbidden: Sequence[str] = (),
    plugs: Sequence[Patcher] = PLUGS,
    on_error: Callable[[], None] | None = None,
) -> Outcome:
    """Run `main()` on the simulated event loop, without a cluster.

    An exception is returned in the outcome, not raised. To test with a cluster, use `run`.

    Args:
        main: runs on the host `driver`.
        seed: determines the whole run.
        keep_trace: keep all events in the outcome.
        time_limit_s: virtual seconds after which the run ends with `TimeLimit`.
        forbidden: packages in which every use of clocks or random numbers is an error.
        plugs: the replacements of clocks, random numbers and process calls; the default is all.
        on_error: called after an error, while all machines are as the error left them.
    """
    loop = SimLoop(seed, keep_trace=keep_trace, time_limit_s=time_limit_s)
    outcome = Outcome(seed)
    began = _perf_counter()
    with apply_library_patches(loop, plugs, forbidden) as patches:
        # A process that has disabled the collector exits soon, and needs no cleanup.
        collects = patches.was_collecting
        try:
            outcome.value = loop.run_until_complete(main())
        except Exception as error:  # noqa: BLE001 - the outcome carries it
            outcome.error = error
            if on_error is not None:
                on_error()
        loop.trace.record(loop.now_ns, "end", str(loop.steps))
        outcome.hash = loop.trace.hexdigest()
        outcome.virtual_s = loop.time()
        outcome.wall_s = _perf_counter() - began
        outcome.steps = loop.steps
        outcome.unhandled = loop.unhandled
        outcome.situations = loop.situations
        outcome.events = loop.trace.events
        _silence_run(patches)
        _tear_down(loop, collect_garbage=collects)
        if collects:
            mark_clients_closed(loop)
    return outcome


def _tear_down(loop: SimLoop, *, collect_garbage: bool) -> None:
    """End the simulation, so that none of its code runs or reports errors afterwards."""
    loop.set_exception_handler(lambda *_: None)
    _close_all_coroutines(loop.network.incarnations())
    loop.network.forget()
    loop.close()
    asyncio.set_event_loop(None)
    if collect_garbage:
        gc.collect()


def _close_all_coroutines(incarnations: Sequence[Incarnation]) -> None:
    """Close all unfinished coroutines, and drop their tasks for the garbage collector."""
    for incarnation in incarnations:
        # The transports of a dead host ignore writes from its closing coroutines.
        incarnation.alive = False
        for task in list(incarnation.tasks.values()):
            task._log_destroy_pending = False  # type: ignore[attr-defined]
            if not task.done() and (coroutine := task.get_coro()) is not None:
                with contextlib.suppress(BaseException):
                    coroutine.close()
        incarnation.tasks = {}
        incarnation.main_task = None
        incarnation.cancelled_dead_tasks.clear()
        incarnation.server_closings.clear()
    # Clear the queues last: closing a coroutine may schedule callbacks on other hosts.
    for incarnation in incarnations:
        incarnation.runq.clear()


def _silence_run(patches: Patches) -> None:
    """Suppress the logs, warnings and errors from closing unfinished coroutines, but not those of other threads."""
    patches.patch_function_in_run(sys, "unraisablehook", lambda _: None)
    patches.patch_function_in_run(logging.Logger, "handle", lambda *_: None)
    # Python calls only the method `match` of a filter's pattern.
    any_message_of_run = SimpleNamespace(match=lambda _: patches.is_in_run())
    ignore = ("ignore", any_message_of_run, Warning, None, 0)
    filters: Any = warnings.filters
    filters.insert(0, ignore)
    patches.add_undo_callback(lambda: filters.remove(ignore) if ignore in filters else None)
