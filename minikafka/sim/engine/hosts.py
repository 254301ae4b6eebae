"""Simulated machines, with crashes, pauses and restarts.

A `Host` is a machine with a name, an address and perhaps a disk. An `Incarnation` is one run of
the process on it. A context variable assigns each callback to its incarnation, so tasks, timers
and transports that a host creates stay on that host.
"""

import asyncio
import contextvars
from asyncio import events
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, override
from weakref import WeakValueDictionary

from minikafka.faults import Busy, ClockSkew, Crash, CrashMode, Endpoint, Exit, Pause, Restart, Resume, Signal
from minikafka.sim.engine.sim_errors import SimError
lazy from minikafka.sim.engine.futures import SimTask
lazy from minikafka.sim.engine.servers import SimServer
lazy from minikafka.sim.engine.sim_network import SimNetwork
lazy from minikafka.sim.engine.transports import SimTransport


class SimHandle(events.TimerHandle):
    """A callback of one incarnation, for `call_soon` and for timers.

    The constructor sets asyncio's fields directly, because asyncio's constructor reads the
    debug mode and the stack each time.
    """

    __slots__ = ("incarnation",)

    # Fields for asyncio's debug mode. All handles share these values.
    _repr = None
    _source_traceback = None

    _callback: Any
    _args: Any
    _context: contextvars.Context

    def __init__(
        self,
        callback: Callable[..., Any],
        args: Any,
        loop: Any,
        context: contextvars.Context | None,
        incarnation: Incarnation,
        when: float = 0.0,
    ) -> None:
        self._context = contextvars.copy_context() if context is None else context
        self._loop = loop
        self._callback = callback
        self._args = args
        self._cancelled = False
        self._when = when
        self._scheduled = False
        self.incarnation = incarnation

    @override
    def cancel(self) -> None:
        """Cancel the callback."""
        if not self._cancelled:
            self._cancelled = True
            if self._scheduled:
                self._loop._timer_handle_cancelled(self)
            self._callback = None
            self._args = None


NS = 1_000_000_000

FOREVER_NS = 1 << 62

HOST: contextvars.ContextVar[Incarnation] = contextvars.ContextVar("simulated_host")


class PowerLoss(Protocol):
    """A disk that loses data that is not durable when its machine loses power."""

    def power_loss(self) -> None:
        """Lose the data that is written but not durable."""
        ...


class Incarnation:
    """One run of the process on a host, from its start to its end.

    Attributes:
        stalled_until_ns: no callback of this process runs before this time.
        busy_ns: the longest time that a callback of this process takes; 0 for no time.
        busy_part: the fraction of its callbacks that take time.
        drops_connects: True if connection attempts by clients get no response.
        signal_handlers: context, function and arguments by signal number.
        main_task: the task that runs the host's program; None for a broker, or without a program.
        server_closings: the cancellations that `serve_forever` has raised because its server was closed.
        failed_tasks: tasks that have left `tasks` with an unretrieved exception. When one is freed,
            it reports the exception to the loop.
        cancelled_dead_tasks: spawned tasks that were cancelled after they had failed. They are never freed
            during the run, because a report to the loop could end it.
    """

    __slots__ = (
        "alive",
        "busy_ns",
        "busy_part",
        "cancelled_dead_tasks",
        "drops_connects",
        "failed_tasks",
        "forget_at",
        "host",
        "listeners",
        "main_task",
        "next_port",
        "number",
        "queued",
        "runq",
        "server_closings",
        "signal_handlers",
        "stalled_until_ns",
        "tasks",
        "transports",
    )

    def __init__(self, host: Host, number: int) -> None:
        self.host = host
        self.number = number
        self.alive = True
        self.stalled_until_ns = 0
        self.busy_ns = 0
        self.busy_part = 0.0
        self.drops_connects = False
        self.runq: deque[SimHandle] = deque()
        self.queued = False
        self.tasks: dict[int, SimTask] = {}
        self.failed_tasks: WeakValueDictionary[int, SimTask] = WeakValueDictionary()
        self.cancelled_dead_tasks: dict[int, SimTask] = {}
        self.server_closings: list[BaseException] = []
        self.main_task: asyncio.Task[Any] | None = None
        self.transports: dict[tuple[int, int], SimTransport] = {}
        self.listeners: dict[int, SimServer] = {}
        self.signal_handlers: dict[int, tuple[contextvars.Context, Any, Any]] = {}
        self.next_port = 40_000
        self.forget_at = 64

    def allocate_port(self) -> int:
        """Return a port that no listener and no connection of this process uses."""
        self.next_port += 1
        return self.next_port

    def track_task(self, number: int, task: SimTask) -> None:
        """Hold a reference to a task; periodically drop the references to finished tasks."""
        self.tasks[number] = task
        if len(self.tasks) > self.forget_at:
            self.failed_tasks.update({n: known for n, known in self.tasks.items() if known._log_traceback})
            self.tasks = {n: known for n, known in self.tasks.items() if not known.done()}
            self.forget_at = 64 + 2 * len(self.tasks)

    def pending_tasks(self) -> list[asyncio.Task[Any]]:
        """Return the unfinished tasks, oldest first."""
        return [task for task in self.tasks.values() if not task.done()]


def _to_nanoseconds(seconds: Any) -> int:
    """Return whole nanoseconds.

    Raises:
        TypeError: `seconds` is not a number. Multiplying a string would fill the memory.
    """
    if not hasattr(seconds, "__float__"):  # numpy's numbers also have it
        raise TypeError(f"seconds must be a number, not {seconds!r}")
    return int(seconds * NS)


class Host:
    """A simulated machine. Its name works as a host name for everything in the simulation.

    Attributes:
        network: the simulated network that connects the machine.
        name: resolves to `ip` in the simulated DNS.
        endpoint: identifies the machine in faults: its broker id, or otherwise its name.
        disk: loses unflushed data when the machine loses power; None without a disk.
        on_crash: functions that are called after each crash.
        program: the coroutine function that runs after each restart.
        powered: False between a power loss and the restart; the machine sends nothing then.
        power_losses: counts them, because each ends the retransmissions of all earlier connections.
        crashed_ns: virtual time of the last crash; -1 before the first one.
        was_used: True if a task or a callback has ever been given to the machine.
        skew_ns: how far the wall clock is ahead. The monotonic clock is never skewed.
    """

    def __init__(self, network: SimNetwork, name: str, ip: str) -> None:
        self.network = network
        self.name = name
        self.endpoint: Endpoint = name
        self.ip = ip
        self.disk: PowerLoss | None = None
        self.on_crash: list[Callable[[], None]] = []
        self.powered = True
        self.power_losses = 0
        self.was_used = False
        self.crashed_ns = -1
        self.skew_ns = 0
        self.incarnation = Incarnation(self, 1)
        self.program: Callable[[], Coroutine[Any, Any, Any]] | None = None

    @override
    def __repr__(self) -> str:
        return f"<{self.name}>"

    @property
    def up(self) -> bool:
        """True if the process is alive, paused or not."""
        return self.incarnation.alive

    def context(self) -> contextvars.Context:
        """Return a new context whose callbacks run on this host until its next crash."""
        self.was_used = True
        context = contextvars.Context()
        context.run(HOST.set, self.incarnation)
        return context

    def spawn(self, coroutine: Coroutine[Any, Any, Any], name: str | None = None) -> asyncio.Task[Any]:
        """Run a coroutine once on this host, until it ends or the host crashes."""
        return self._create_program_task(coroutine, name)

    def _create_program_task(self, coroutine: Coroutine[Any, Any, Any], name: str | None) -> asyncio.Task[Any]:
        task: SimTask = self.network.loop.create_task(coroutine, name=name, context=self.context())
        if isinstance(self.endpoint, str):
            task.keep_in = self.incarnation.cancelled_dead_tasks
        return task

    def start(self, boot: Callable[[], Coroutine[Any, Any, Any]]) -> asyncio.Task[Any]:
        """Run `boot()` on this host now, and again after each restart."""
        if not callable(boot):
            raise TypeError(f"boot must be an `async def` function, not {boot!r}: do not call it")
        self.program = boot
        return self._set_main_task(self.spawn(boot(), name=f"{self.name}:boot"))

    def _set_main_task(self, task: asyncio.Task[Any]) -> asyncio.Task[Any]:
        if isinstance(self.endpoint, str):
            self.incarnation.main_task = task
        return task

    def crash(self, mode: CrashMode = "kill") -> None:
        """Terminate the process immediately, without running its `finally` blocks.

        The variables of modules keep their values. The call has no effect if the host is down.

        Args:
            mode: "kill" ends the process: its kernel closes the connections. "power" switches
                the machine off: peers notice only by timeouts, and the disk loses unflushed
                data.
        """
        fault = Crash(self.endpoint, mode)
        if self.up:
            self.network.publish(fault, f"crash {self.name} {fault.mode}")
            self._end_process(fault.mode)

    def exit(self, reason: str = "") -> None:
        """Simulate that the process exits by itself. `reason` names the error, if any."""
        if self.up:
            self.network.publish(Exit(self.endpoint, reason), f"crash {self.name} kill")
            self._end_process("kill")

    def _end_process(self, mode: CrashMode) -> None:
        incarnation = self.incarnation
        self.crashed_ns = self.network.loop.now_ns
        incarnation.alive = incarnation.drops_connects = False
        incarnation.runq.clear()
        for task in incarnation.tasks.values():
            # Do not run or close the coroutine: that would execute its `finally` blocks.
            task._log_destroy_pending = False  # type: ignore[attr-defined]  # of asyncio.Task
        self.network.bury(incarnation)
        incarnation.listeners.clear()
        self.powered = mode != "power"
        self.power_losses += not self.powered
        for transport in list(incarnation.transports.values()):
            transport.on_process_died(silent=not self.powered)
        if not self.powered and self.disk is not None:
            self.disk.power_loss()
        for callback in self.on_crash:
            callback()

    def restart(self, fault: Restart | None = None) -> asyncio.Task[Any] | None:
        """Start the host again, with its disk, and run the program given to `start`.

        Args:
            fault: the `Restart` to report, if the broker's port, version or config changed.

        Raises:
            SimError: the host is up.
        """
        if self.incarnation.alive:
            raise SimError(f"{self.name} is up")
        self.incarnation = Incarnation(self, self.incarnation.number + 1)
        self.powered = True
        short = f"restart {self.name} {self.incarnation.number}"
        self.network.publish(fault or Restart(self.endpoint), short)
        if self.program is None:
            return None
        name = f"{self.name}:boot{self.incarnation.number}"
        return self._set_main_task(self._create_program_task(self.program(), name))

    def pause(self, seconds: float | None = None) -> None:
        """Freeze the process, as SIGSTOP or a long garbage collection does.

        Connections stay open. Timers that come due during the pause all fire after it.

        Args:
            seconds: virtual seconds; None pauses until `resume`.
        """
        self.network.publish(Pause(self.endpoint, seconds), f"pause {self.name} {seconds}")
        until = FOREVER_NS
        if seconds is not None and seconds * NS < FOREVER_NS:
            until = self.network.loop.now_ns + _to_nanoseconds(seconds)
        self.network.loop.stall_process(self.incarnation, until)

    @property
    def paused(self) -> bool:
        """True while the process is alive and frozen."""
        return self.up and self.incarnation.stalled_until_ns > self.network.loop.now_ns

    def resume(self) -> None:
        """Let a paused process continue."""
        self.network.publish(Resume(self.endpoint), f"resume {self.name}")
        self.network.loop.stall_process(self.incarnation, self.network.loop.now_ns)

    def busy(self, seconds: float, part: float = 0.05) -> None:
        """Make the process's callbacks take up to `seconds` of virtual time.

        Other events can then occur between two steps of the process. A restart resets the
        setting.

        Args:
            part: the fraction of the callbacks that take time.
        """
        self.incarnation.busy_ns = _to_nanoseconds(seconds)
        short = f"busy {self.name} {seconds} {part}"
        self.network.publish(Busy(self.endpoint, seconds, part), short)
        self.incarnation.busy_part = part

    def signal(self, number: int) -> bool:
        """Run the handler that the process registered with `loop.add_signal_handler`.

        Returns:
            False if the process has no handler for the signal.
        """
        if number not in self.incarnation.signal_handlers:
            return False
        context, callback, args = self.incarnation.signal_handlers[number]
        self.network.publish(Signal(self.endpoint, number), f"signal {self.name} {number}")
        self.network.loop.call_soon(callback, *args, context=context)
        return True

    def clock_skew(self, seconds: float) -> None:
        """Set the wall clock ahead by `seconds`, or back if the value is negative."""
        skew_ns = _to_nanoseconds(seconds)
        self.network.publish(ClockSkew(self.endpoint, seconds), f"skew {self.name} {seconds}")
        self.skew_ns = skew_ns
