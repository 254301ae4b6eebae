"""An asyncio event loop in virtual time, over simulated hosts.

The clock is an integer number of nanoseconds. It advances only if no callback is ready.
Callbacks of one host run in the order in which they were scheduled, as asyncio guarantees. The
seed decides which host runs next. The loop uses no selector, socket or thread of the operating
system.

Rules of this file
    Only `_run_once` moves the clock.
    Every order depends on numbers from this loop, never on an address or a hash.
"""

import contextvars
import gc
import math
import socket
import ssl as ssl_module
import threading
from asyncio import base_events, current_task, sslproto
from collections.abc import Callable, Coroutine, Generator
from functools import partial
from heapq import heapify, heappop, heappush
from typing import Any, NoReturn, override

from minikafka.sim.engine.chance import SeededRandom
from minikafka.sim.engine.futures import SimFuture, SimTask
from minikafka.sim.engine.hosts import HOST, NS, Incarnation, SimHandle
from minikafka.sim.engine.servers import SimServer
from minikafka.sim.engine.sim_errors import RUN_AS_PROGRAM, Deadlock, Livelock, SimError, TimeLimit, Unsupported
from minikafka.sim.engine.sim_network import SimNetwork
from minikafka.sim.engine.trace import Trace

EPOCH_NS = 1_735_689_600 * NS
"""Virtual wall clock at the start of a run: 2025-01-01T00:00:00Z."""

TIMER_SLACK_NS = 1_000
"""The delay with which each timer fires. A real loop is always slightly late. Without a delay,
aiokafka's "if clock() - t0 < linger: call_later(linger - (clock() - t0))" would loop forever.
"""

STEPS_PER_INSTANT_MAX = 200_000

COLLECT_EVERY_STEPS = 100_000
"""Steps between two garbage collections. Most runs end before the first collection, and the end
of their process frees their garbage.
"""

DRIVER = "driver"


class SimLoop(base_events.BaseEventLoop):
    """The event loop of one run.

    Args:
        seed: decides the order of hosts and the behaviour of the network.
        keep_trace: keep all events, not only their hash.
        time_limit_s: virtual seconds after which the run ends with `TimeLimit`; None for no
            limit.

    Attributes:
        now_ns: virtual nanoseconds since the start.
        lag_ns: how far the running host is ahead of `now_ns`, because its callback has spent
            time.
        steps: number of callbacks run.
        current: the incarnation whose callback is running.
        unhandled: calls of the loop's exception handler: (host, message, exception).
        situations: whether each situation that the test wants to reach has occurred, by name.
    """

    # CPython looks up attributes and methods more slowly if an object has 30 or more in its dict.
    __slots__ = (
        "_collect_at", "_disturbed", "_fatal", "_lengths", "_livelock_at", "_numbers", "_random",
        "_runnable", "_sequence", "_time_limit_ns", "_timers", "_timers_cancelled", "current",
        "driver", "lag_ns", "network", "now_ns", "steps", "trace",
    )  # fmt: skip

    def __init__(self, seed: int | str, *, keep_trace: bool = False, time_limit_s: float | None = None) -> None:
        super().__init__()
        self.seed = seed
        self.now_ns = 0
        self.steps = 0
        self.unhandled: list[tuple[str, str, BaseException | None]] = []
        self.situations: dict[str, bool] = {}
        self.trace = Trace(keep=keep_trace)
        self._random = SeededRandom(seed, "schedule").random
        self._lengths = SeededRandom(seed, "steps").random
        self._numbers = self._sequence = 0
        self.lag_ns = 0
        # (time, number, handle, None), or (time, number, action of `at_ns`, its arguments).
        self._timers: list[tuple[int, int, Any, tuple[Any, ...] | None]] = []
        self._timers_cancelled = 0
        self._runnable: list[Incarnation] = []
        self._livelock_at = STEPS_PER_INSTANT_MAX
        self._collect_at = COLLECT_EVERY_STEPS
        self._time_limit_ns = None if time_limit_s is None else int(time_limit_s * NS)
        self._fatal: SimError | None = None
        # True after a stall, failure or stop: `_run_once` must check its conditions again.
        self._disturbed = False
        self._clock_resolution = 1e-9
        self.network: SimNetwork = SimNetwork(self)
        self.current = self.driver = self.network.host(DRIVER).incarnation
        self.set_exception_handler(type(self)._record_unhandled_exception)
        # Futures are the most frequently created objects. These built-in callables avoid a
        # Python frame for creating a future, and for the `get_debug` call of each future.
        self.create_future = partial(SimFuture, loop=self)
        self.get_debug = bool

    @property
    def running_incarnation(self) -> Incarnation:
        """The incarnation whose callback is running, also within `Context.run`."""
        return HOST.get(self.current)

    # --- clock ---------------------------------------------------------------------------

    @override
    def time(self) -> float:
        """Return virtual seconds since the start, on the clock of the running host."""
        return (self.now_ns + self.lag_ns) / NS

    def monotonic_ns(self) -> int:
        """Return virtual nanoseconds since the start, on the clock of the running host."""
        return self.now_ns + self.lag_ns

    def wall_ns(self) -> int:
        """Return nanoseconds since 1970 on the wall clock of the running host."""
        return EPOCH_NS + self.now_ns + self.lag_ns + HOST.get(self.current).host.skew_ns

    def wall_ms(self) -> int:
        """Return `wall_ns` in whole milliseconds, for the timestamp of a record."""
        return self.wall_ns() // 1_000_000

    def spend_virtual_time(self, duration_ns: int) -> None:
        """Let the running callback last `duration_ns`, during which its host runs nothing else.

        The host's clock advances by `duration_ns`, and data that the callback sends afterwards leaves
        later.
        """
        self.lag_ns += duration_ns
        self.stall_process(self.current, self.now_ns + self.lag_ns)

    def stall_process(self, incarnation: Incarnation, until_ns: int) -> None:
        """Run no callback of an incarnation before `until_ns`; a past time ends the stall."""
        incarnation.stalled_until_ns = until_ns
        self._disturbed = True
        if until_ns > self.now_ns:
            self.schedule_at_ns(until_ns, self._resume_stalled_process, incarnation)
        else:
            self._resume_stalled_process(incarnation)

    def _resume_stalled_process(self, incarnation: Incarnation) -> None:
        due = incarnation.stalled_until_ns <= self.now_ns
        if due and incarnation.runq and not incarnation.queued and incarnation.alive:
            incarnation.queued = True
            self._runnable.append(incarnation)

    # --- scheduling ------------------------------------------------------------------------

    def next_serial_number(self) -> int:
        """Return the next number of this loop's counter."""
        self._numbers += 1
        return self._numbers

    @override
    def create_task(
        self,
        coro: Generator[Any, None, Any] | Coroutine[Any, Any, Any],
        *,
        name: object = None,
        context: contextvars.Context | None = None,
        **_: object,
    ) -> Any:
        """Run a coroutine as a task of the incarnation in `context`, or of the running one."""
        self._check_closed()
        number = self.next_serial_number()
        # asyncio's default names use a counter that is global to the process.
        label = f"task-{number}" if name is None else str(name)
        owner = self.running_incarnation if context is None else context.get(HOST, self.current)
        if context is None:
            context = contextvars.copy_context()
            if context.get(HOST, None) is not owner:
                context.run(HOST.set, owner)
        task = SimTask(coro, loop=self, name=label, context=context)  # type: ignore[arg-type]
        task.owner = owner.host.name
        if owner is self.driver and _is_started_by_scenario(coro, owner):
            task.keep_in = owner.cancelled_dead_tasks
        owner.track_task(number, task)
        return task

    @override
    def call_soon(self, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None) -> Any:
        """Run `callback` on the host in `context`, by default the running one."""
        current = self.current
        owner = HOST.get(current) if context is None else context.get(HOST, current)
        handle = SimHandle(callback, args, self, context, owner)
        owner.runq.append(handle)
        if not owner.queued and owner.stalled_until_ns <= self.now_ns:
            owner.queued = True
            self._runnable.append(owner)
        return handle

    @override
    def call_soon_threadsafe(
        self, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> Any:
        """Do the same as `call_soon`: there is only one thread."""
        if self._thread_id not in (None, threading.get_ident()):  # type: ignore[attr-defined]
            raise Unsupported("call_soon_threadsafe from a second thread")
        return self.call_soon(callback, *args, context=context)

    @override
    def call_later(
        self, delay: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> Any:
        """Run `callback` after `delay` virtual seconds plus `TIMER_SLACK_NS`."""
        return self._add_timer((self.now_ns + self.lag_ns) / NS + delay, callback, args, context)

    @override
    def call_at(
        self, when: float, callback: Callable[..., Any], *args: Any, context: contextvars.Context | None = None
    ) -> Any:
        """Run `callback` at `when` on this loop's clock, plus `TIMER_SLACK_NS`."""
        return self._add_timer(when, callback, args, context)

    def _add_timer(
        self, when: float, callback: Callable[..., Any], args: tuple[Any, ...], context: contextvars.Context | None
    ) -> SimHandle:
        current = self.current
        owner = HOST.get(current) if context is None else context.get(HOST, current)
        handle = SimHandle(callback, args, self, context, owner, when)
        handle._scheduled = True
        at_ns = math.ceil(when * NS)
        if at_ns < self.now_ns:
            at_ns = self.now_ns
        self._sequence = sequence = self._sequence + 1
        heappush(self._timers, (at_ns + TIMER_SLACK_NS, sequence, handle, None))
        return handle

    def schedule_at_ns(self, at_ns: int, action: Callable[..., Any], *args: Any) -> None:
        """Run `action` at a virtual time, on no host: for the network and for faults."""
        if at_ns < self.now_ns:
            at_ns = self.now_ns
        self._sequence = sequence = self._sequence + 1
        heappush(self._timers, (at_ns, sequence, action, args))

    def _timer_handle_cancelled(self, handle: Any) -> None:
        self._timers_cancelled += 1
        if self._timers_cancelled > 1000 and self._timers_cancelled * 2 > len(self._timers):
            self._timers_cancelled = 0
            # Change the list in place: `_advance_clock_and_fire_timers` may be using it.
            self._timers[:] = [
                entry for entry in self._timers if entry[3] is not None or not _is_cancelled_or_dead(entry[2])
            ]
            heapify(self._timers)

    def enqueue_callback(self, handle: SimHandle) -> None:
        """Schedule a handle on its host. A handle can be reused if it is never cancelled."""
        owner = handle.incarnation
        owner.runq.append(handle)
        if not owner.queued and owner.stalled_until_ns <= self.now_ns:
            owner.queued = True
            self._runnable.append(owner)

    # --- running ---------------------------------------------------------------------------

    def _run_once(self) -> None:
        """Run ready callbacks and advance the clock, until the run stops or fails."""
        runnable, draw, driver = self._runnable, self._random, self.driver
        while not self._stopping and self._fatal is None:  # type: ignore[attr-defined]
            if not runnable:
                self._advance_clock_and_fire_timers()
                continue
            count = len(runnable)
            index = int(draw() * count) if count > 1 else 0
            owner = runnable[index]
            runq = owner.runq
            if runq and owner.alive and owner.stalled_until_ns <= self.now_ns:
                self.current, self._disturbed = owner, False
                # No draw is needed while this incarnation is the only runnable one.
                goes_on = True
                while goes_on and runq and owner.alive:
                    handle = runq.popleft()
                    if not handle._cancelled:
                        self.steps += 1
                        if owner.busy_ns:
                            self._simulate_callback_duration(owner)
                        try:
                            handle._context.run(handle._callback, *handle._args)
                        except BaseException as error:  # noqa: BLE001 - as asyncio does
                            self._handle_callback_error(handle, error)
                        if self.steps >= self._collect_at:
                            self._check_livelock_and_collect_garbage(handle)
                    goes_on = len(runnable) == 1 and not self._disturbed
                self.current, self.lag_ns = driver, 0
                if runq:
                    continue
            owner.queued = False
            # The next host is drawn at random, so the list need not keep its order.
            runnable[index] = runnable[-1]
            runnable.pop()
        self._raise_pending_fatal_error()

    def _simulate_callback_duration(self, owner: Incarnation) -> None:
        """Let the next callback take a random time, with the probability `busy_part`."""
        if self._lengths() < owner.busy_part:
            self.spend_virtual_time(int(self._lengths() * owner.busy_ns))

    def _raise_pending_fatal_error(self) -> None:
        fatal, self._fatal = self._fatal, None
        if fatal is not None:
            raise fatal

    def _handle_callback_error(self, handle: SimHandle, error: BaseException) -> None:
        if isinstance(error, (SystemExit, KeyboardInterrupt)):
            raise error
        message = f"Exception in callback {handle!r}"
        self.call_exception_handler({"message": message, "exception": error})

    def _check_livelock_and_collect_garbage(self, handle: SimHandle) -> None:
        """Raise `Livelock` if the clock has stopped advancing; otherwise collect garbage."""
        steps = self.steps
        if steps > self._livelock_at:
            raise Livelock(
                f"more than {STEPS_PER_INSTANT_MAX} callbacks at {self.time():.6f} s and the "
                f"clock stands still; the last was {handle!r}"
            )
        # Automatic collection is off in a run, because freeing an object may run `__del__`.
        self._collect_at = steps + COLLECT_EVERY_STEPS
        gc.collect()

    def _advance_clock_and_fire_timers(self) -> None:
        """Advance the clock to the next timer, and fire all timers that are due then."""
        timers = self._timers
        at_ns = -1
        while timers and (at_ns < 0 or timers[0][0] <= at_ns):
            due_ns, _, item, args = heappop(timers)
            if args is None and (item._cancelled or not item.incarnation.alive):
                continue
            if at_ns < 0:
                at_ns = due_ns
                if self._time_limit_ns is not None and at_ns > self._time_limit_ns:
                    used_up = f"{self.time():.3f} virtual seconds used up"
                    raise TimeLimit(f"{used_up}:\n{self.format_pending_tasks()}")
                if at_ns > self.now_ns:
                    self.now_ns = at_ns
                    self._livelock_at = self.steps + STEPS_PER_INSTANT_MAX
            if args is not None:
                item(*args)
            else:
                item._scheduled = False
                self.enqueue_callback(item)
        if at_ns < 0:
            raise Deadlock(
                f"nothing is scheduled at {self.time():.6f} s, and these wait:\n{self.format_pending_tasks()}"
            )

    def abort_run(self, error: SimError) -> None:
        """End the run with `error` before the next callback. Simulated code cannot catch it."""
        if self._fatal is None:
            self._fatal = error
        self._disturbed = True

    @override
    def stop(self) -> None:
        """End the run after the running callback."""
        super().stop()
        self._disturbed = True

    def format_pending_tasks(self) -> str:
        """Return the unfinished tasks by host, one per line."""
        lines = []
        for host in self.network.hosts.values():
            for task in host.incarnation.pending_tasks():
                frames = task.get_stack(limit=1)
                where = "?"
                if frames:
                    code = frames[0].f_code
                    where = f"{code.co_filename.rsplit('/', 1)[-1]}:{frames[0].f_lineno}"
                lines.append(f"  {host.name} {task.get_name()} at {where}")
        return "\n".join(lines)

    def _record_unhandled_exception(self, context: dict[str, Any]) -> None:
        error = context.get("exception")
        # A future reports its exception when it is collected, on whichever host runs then.
        host = getattr(context.get("future"), "owner", None) or self.current.host.name
        self.unhandled.append((host, str(context.get("message")), error))
        self.trace.record(self.now_ns, "unhandled", f"{host} {type(error).__name__}")
        if isinstance(error, SimError):
            self.abort_run(error)

    @override
    def close(self) -> None:
        """Drop everything that is scheduled."""
        self._timers.clear()
        self._runnable.clear()
        super().close()

    # --- threads and signals ----------------------------------------------------------------

    def _process_events(self, event_list: object) -> None: ...

    def _write_to_self(self) -> None: ...

    @override
    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> Any:
        """Run `func` in a callback: there are no threads."""
        future = self.create_future()

        def call_and_resolve_future() -> None:
            if not future.cancelled():
                try:
                    future.set_result(func(*args))
                except Exception as error:  # noqa: BLE001 - raised in the awaiting task
                    future.set_exception(error)

        self.call_soon(call_and_resolve_future)
        return future

    @override
    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        """Return at once: there is no executor."""

    @override
    def add_signal_handler(self, sig: int, callback: Callable[..., Any], *args: Any) -> None:
        """Call `callback(*args)` if the running process gets the signal; see `Host.signal`."""
        self.running_incarnation.signal_handlers[sig] = (contextvars.copy_context(), callback, args)

    @override
    def remove_signal_handler(self, sig: int) -> bool:
        """Remove the handler; return False if there was none."""
        return self.running_incarnation.signal_handlers.pop(sig, None) is not None

    # --- methods that take an address -------------------------------------------------------

    @override
    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> Any:
        """Resolve the simulated name or address of a host.

        Raises:
            socket.gaierror: there is no such host.
        """
        return self.network.getaddrinfo(host, port)

    @override
    async def getnameinfo(self, sockaddr: Any, flags: int = 0) -> tuple[str, str]:
        """Return the simulated name of an address, and its port."""
        return self.network.name_of(sockaddr[0]), str(sockaddr[1])

    @override
    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        """Store a socket's target for a later `create_connection(sock=...)` of aiohttp."""
        self.network.noted[sock] = address

    @override
    async def create_connection(  # type: ignore[override]  # matches asyncio's overloads
        self,
        protocol_factory: Callable[[], Any],
        host: str | None = None,
        port: int | None = None,
        *,
        ssl: Any = None,
        sock: socket.socket | None = None,
        server_hostname: str | None = None,
        ssl_handshake_timeout: float | None = None,
        ssl_shutdown_timeout: float | None = None,
        **_: Any,
    ) -> Any:
        """Connect from the running host.

        Raises:
            OSError: refused, timed out or no route, as from a kernel.
        """
        if sock is not None:
            address = self.network.noted.pop(sock)
            sock.close()
            ip, number = address[:2]
        else:
            ip, number = self.network.getaddrinfo(host, port)[0][4]
        transport = await self.network.connect(ip, number)
        protocol = protocol_factory()
        waiter = self.create_future()
        tls: Any = None
        if ssl:
            tls = sslproto.SSLProtocol(
                self,
                protocol,
                ssl_module.create_default_context() if isinstance(ssl, bool) else ssl,
                waiter,
                server_side=False,
                server_hostname=host or "" if server_hostname is None else server_hostname,
                ssl_handshake_timeout=ssl_handshake_timeout,
                ssl_shutdown_timeout=ssl_shutdown_timeout,
            )
            transport.attach_protocol(tls, None)
        else:
            transport.attach_protocol(protocol, waiter)
        try:
            await waiter
        except BaseException:
            transport.close()
            raise
        return (tls._app_transport if ssl else transport), protocol

    @override
    async def create_server(  # type: ignore[override]  # matches asyncio's overloads
        self,
        protocol_factory: Callable[[], Any],
        host: Any = None,
        port: int | None = None,
        *,
        sock: socket.socket | None = None,
        ssl: Any = None,
        ssl_handshake_timeout: float | None = None,
        ssl_shutdown_timeout: float | None = None,
        start_serving: bool = True,
        **_: Any,
    ) -> SimServer:
        """Listen on the running host; `host` is ignored. Port 0 or None takes a free port.

        Raises:
            OSError: EADDRINUSE.
        """
        if sock is not None:
            raise Unsupported(
                f"create_server(sock=...) is not simulated; if the application needs it, {RUN_AS_PROGRAM}"
            )
        create_ssl_protocol = protocol_factory
        if ssl:

            def create_ssl_protocol() -> Any:
                return sslproto.SSLProtocol(
                    self,
                    protocol_factory(),
                    ssl,
                    None,
                    server_side=True,
                    ssl_handshake_timeout=ssl_handshake_timeout,
                    ssl_shutdown_timeout=ssl_shutdown_timeout,
                )

        server = SimServer(self, self.running_incarnation, port or 0, create_ssl_protocol, contextvars.copy_context())
        server.bind()
        if start_serving:
            await server.start_serving()
        return server

    @override
    def remove_reader(self, fd: Any) -> bool:
        """Return False: there was no reader."""
        return False

    @override
    def remove_writer(self, fd: Any) -> bool:
        """Return False: there was no writer."""
        return False

    def _raise_unsupported(self, *_: Any, **__: Any) -> NoReturn:
        raise Unsupported(
            "not simulated: file descriptors, Unix sockets, datagrams, processes; "
            f"if the application needs them, {RUN_AS_PROGRAM}"
        )

    add_reader = add_writer = _raise_unsupported
    sock_recv = sock_recv_into = sock_sendall = sock_accept = sock_sendto = _raise_unsupported
    sock_recvfrom = sock_recvfrom_into = sock_sendfile = sendfile = _raise_unsupported
    create_datagram_endpoint = create_unix_connection = create_unix_server = _raise_unsupported
    connect_accepted_socket = connect_read_pipe = connect_write_pipe = _raise_unsupported
    subprocess_exec = subprocess_shell = _raise_unsupported


def _is_started_by_scenario(coroutine: Any, driver: Incarnation) -> bool:
    """Return True if the driver's first task, which runs the scenario, is starting other code than ours."""
    frame = getattr(coroutine, "cr_frame", None)
    if frame is None or frame.f_globals.get("__name__", "").startswith("minikafka.") or not driver.tasks:
        return False
    scenario = next(iter(driver.tasks.values()))
    return current_task(scenario.get_loop()) is scenario


def _is_cancelled_or_dead(handle: SimHandle) -> bool:
    return handle._cancelled or not handle.incarnation.alive
