"""Keeps a program running on a cluster, as the supervisor of a container does."""

import asyncio
import math
import signal
from collections import deque
from collections.abc import Callable, Sequence

from minikafka.check.observation.results import ERROR
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import ClientRequestObserver, PartitionKey
from minikafka.check.process.program_process import ProcessTree
from minikafka.check.process.run_context import OUTPUT_LINES, RunContext
from minikafka.check.process.work_clock import StallAdjustedClock
from minikafka.cluster.internals import brokers_of
from minikafka.system import POLL_S

GRACE_S = 10.0
"""The time that the program has to end after SIGTERM."""
WRAPPER_S = 1.0
"""The time that wrappers have to end after the program."""
FIND_S = 0.5
"""The time between two searches for the program among its wrappers."""


class _Instance:
    """One start of the program."""

    def __init__(self, tree: ProcessTree, instance_number: int) -> None:
        self.tree = tree
        self.number = instance_number
        self.kill_at_s = float("inf")
        self.find_at_s = 0.0
        self.is_ended_by_check = False


class ProgramSupervisor:
    """Starts, signals and ends the instances of a program.

    Args:
        partitions: the input partitions.
        on_line: called with the descriptor and each line of the program's output.

    Attributes:
        clock: measures the timeouts that affect the verdict.
        started_s: when the latest instance was started.
        exits: the exit codes with which the only instance has ended by itself.
    """

    def __init__(
        self,
        context: RunContext,
        recorder: StepRecorder,
        view: ClientRequestObserver,
        partitions: Sequence[PartitionKey],
        on_line: Callable[[int, str], object] = lambda *_: None,
    ) -> None:
        self._context = context
        self._recorder = recorder
        self._view = view
        self._partitions = partitions
        self._on_line = on_line
        self._instances: list[_Instance] = []
        self._lines: dict[int, deque[str]] = {fd: deque(maxlen=OUTPUT_LINES) for fd in (1, 2)}
        self._has_started = False
        self.clock = StallAdjustedClock(recorder.now)
        self.started_s = 0.0
        self.exits: list[int] = []

    @property
    def instance_count(self) -> int:
        """The number of instances that have not been reaped yet."""
        return len(self._instances)

    @property
    def oldest_instance(self) -> ProcessTree:
        """The processes of the oldest instance."""
        return self._instances[0].tree

    @property
    def is_program_stopping_or_stopped(self) -> bool:
        """True if no instance runs, or if one has got a signal."""
        return not self._instances or any(instance.is_ended_by_check for instance in self._instances)

    def recent_output_lines(self) -> list[str]:
        """Return the program's last output, preferably a stream with errors, and any relay errors."""
        streams = [self._lines[2] or self._lines[1], self._lines[1]]
        lines = next((stream for stream in streams if any(map(ERROR.search, stream))), streams[0])
        errors = dict.fromkeys(relay.error for relay in self._context.relays.values())
        return [*lines, *filter(None, errors)]

    async def start_instance(self) -> None:
        """Start the program, or one more instance of it.

        Raises:
            CheckImpossible: the operating system cannot start it.
        """
        if not self._instances:
            self._view.reset_for_new_process(self._context.cluster, self._partitions)
            if self._has_started:
                self._recorder.add_process_start()
        self._has_started = True
        self.started_s = self._recorder.now()
        self._view.mark_program_active()
        number = max((instance.number + 1 for instance in self._instances), default=0)
        instance = _Instance(self._context.create_program_instance(number, self._add_output_line), number)
        self._instances.append(instance)
        await instance.tree.start()

    def _add_output_line(self, fd: int, line: str) -> None:
        if line.strip():
            self._lines[fd].append(line[:500])
        self._on_line(fd, line)

    def kill_program(self, why: str = "") -> None:
        """Kill the program now. `why` completes the line of the story."""
        self._signal_all_instances(ProcessTree.kill_program, WRAPPER_S)
        self._recorder.add_process_exit("killed", why)

    def terminate_program(self, delay_s: float = 0.0) -> None:
        """Send SIGTERM, and SIGKILL if the program does not end in time.

        Args:
            delay_s: the time for which a fault keeps the program from finishing its work.
        """
        if not self.is_program_stopping_or_stopped:
            self._signal_all_instances(ProcessTree.request_shutdown, delay_s + GRACE_S)
            self._recorder.add_sigterm()

    def terminate_later_instances(self) -> None:
        """Send SIGTERM to all instances but the oldest, and SIGKILL to those that do not end in time."""
        for instance in self._instances[1:]:
            self._signal_instance(instance, ProcessTree.request_shutdown, GRACE_S)

    def _signal_all_instances(self, send: Callable[[ProcessTree], None], grace_s: float) -> None:
        for instance in self._instances:
            self._signal_instance(instance, send, grace_s)

    def _signal_instance(self, instance: _Instance, send: Callable[[ProcessTree], None], grace_s: float) -> None:
        self._find_program_process(instance)
        send(instance.tree)
        instance.is_ended_by_check = True
        instance.kill_at_s = min(instance.kill_at_s, self.clock.now() + grace_s)

    def _find_program_process(self, instance: _Instance) -> None:
        instance.find_at_s = self.clock.now() + FIND_S
        if not instance.tree.is_program_found and self._view.connected_s is not None:
            instance.tree.mark_connected_processes_as_main(self._context.ports)

    def _update_work_clock(self) -> None:
        self.clock.advance_excluding_cpu_waits(
            number for instance in self._instances for number in instance.tree.family.known
        )

    async def wait_until_exited(self, seconds: float = math.inf) -> bool:
        """Wait until no instance runs, without starting one; return False after some real seconds."""
        end_s = self._recorder.now() + seconds
        while self._instances and self._recorder.now() < end_s:
            await asyncio.sleep(POLL_S)
            await self.remove_exited_instances()
        return not self._instances

    async def remove_exited_instances(self) -> None:
        """Remove the instances that have ended; to be called often."""
        self._update_work_clock()
        for instance in tuple(self._instances):
            if not self._has_ended(instance):
                continue
            code = instance.tree.exit_code
            await instance.tree.kill()
            self._instances.remove(instance)
            how = "its process is gone" if code is None else f"exit code {code}"
            if self._instances:
                self._recorder.add_instance_exit(how)
            elif instance.is_ended_by_check and code in (None, -signal.SIGTERM):
                self._recorder.add_process_exit("killed")
            else:
                # A JVM exits with this code when its shutdown hooks have run.
                is_orderly = instance.is_ended_by_check and code == 128 + signal.SIGTERM
                self._recorder.add_process_exit("stopped", how, clean=code == 0 or is_orderly)
            if not self._instances and not instance.is_ended_by_check:
                self.exits.append(1 if code is None else code)
            await self.expire_group_sessions()

    def _has_ended(self, instance: _Instance) -> bool:
        tree = instance.tree
        now_s = self.clock.now()
        if now_s > instance.find_at_s and self._view.located:
            self._find_program_process(instance)
        if tree.is_program_found and not tree.has_program_ended:
            return now_s > instance.kill_at_s
        if tree.has_program_ended:
            instance.kill_at_s = min(instance.kill_at_s, now_s + WRAPPER_S)
        if tree.exit_code is None:
            return now_s > instance.kill_at_s
        # A wrapper can end at once, and leave the program in the background.
        return bool(tree.exit_code) or now_s > instance.kill_at_s or not tree.family.processes()

    async def expire_group_sessions(self, *, include_connected: bool = False) -> None:
        """End the sessions and the transactions of clients that are gone.

        Args:
            include_connected: also expire the sessions of clients that are still connected, because they are paused.
        """
        await asyncio.sleep(POLL_S)  # their last requests arrive
        if include_connected:
            for node in brokers_of(self._context.cluster).nodes.values():
                node.broker.groups.connected.clear()
        await self._context.cluster.clock.advance(self._view.timeout_s)

    async def stop_all(self, *, graceful: bool = False) -> None:
        """Kill all instances and wait for them to exit, without recording a step.

        Args:
            graceful: send SIGTERM first, so that the program can write what it still has.
        """
        if graceful:
            self._signal_all_instances(ProcessTree.request_shutdown, GRACE_S)
            while not all(map(self._has_ended, self._instances)):
                await asyncio.sleep(POLL_S)
                self._update_work_clock()
        instances = self._instances
        self._instances = []
        for instance in instances:
            instance.tree.family.kill()
        for instance in instances:
            await instance.tree.kill()
