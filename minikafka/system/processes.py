"""A process with its descendants."""

import io
import marshal
import signal
import sys
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any
lazy import subprocess

lazy import psutil

from minikafka.system.commands import (
    detached_popen_options,
    is_python_program,
    resolve_command,
)
from minikafka.system.identity import IS_LINUX, IS_WINDOWS
from minikafka.unpatched.debuggers import debugger_follows_children, hide_new_processes_from_debugger
from minikafka.unpatched.files import os
lazy from minikafka.unpatched import sockets

EXIT_POLLS_MAX = 500
"""A killed process that has not ended after this many polls waits in the kernel, and is left."""
POLL_S = 0.01

_FAMILIES = count(1)
_RLIMIT_LOCKS = 10
"""Linux has not enforced this limit since 2.4.25, but every process still inherits its value."""

_SET_LIMIT_AND_EXECUTE = f"""
import _signal, marshal, os, resource, sys
number, words, environment = marshal.load(sys.stdin.buffer)
channel = os.dup(0)
os.dup2(os.open(os.devnull, os.O_RDWR), 0)
resource.setrlimit({_RLIMIT_LOCKS}, (number, resource.RLIM_INFINITY))
for ignored_by_python in (_signal.SIGPIPE, _signal.SIGXFSZ):
    _signal.signal(ignored_by_python, _signal.SIG_DFL)
try:
    os.execvpe(words[0], words, environment)
except (OSError, ValueError) as error:
    os.write(channel, marshal.dumps((isinstance(error, OSError), error.args)))
"""
"""A program that reads a command from a socket, and becomes that command or responds with the error."""


class ProcessFamily:
    """One start of a command, with every process that it starts.

    Wrappers such as `timeout`, `setsid` and `npm` move their children into other process groups,
    and a child can outlive its parent. So each process is found by its parent, or by a variable
    that it has inherited. A server that detaches and sets its title, as Redis does, has neither;
    on Linux it still has the family's number as an unused resource limit.

    Call `start` or `start_detached`, or start the command with `variables` and `options` and call
    `track_root_process`.

    Attributes:
        number: identifies the family on this machine.
        variables: the variables to be added to the environment of the command.
        options: the options to be added to the arguments of `Popen`.
        known: the processes that `processes` has returned last, by their ids.
    """

    def __init__(self, number: int | None = None) -> None:
        self.number = number or os.getpid() << 32 | next(_FAMILIES)
        self._mark = f"MINIKAFKA_FAMILY_{self.number}"
        self.variables = {self._mark: "1"}
        self.options: dict[str, Any] = {}
        if sys.platform == "linux":
            import resource

            if resource.getrlimit(_RLIMIT_LOCKS)[1] == resource.RLIM_INFINITY:
                limits = self.number, resource.RLIM_INFINITY
                # The call takes no lock, but see `start_detached` for what Python does before it.
                self.options["preexec_fn"] = partial(resource.setrlimit, _RLIMIT_LOCKS, limits)
        self.known: dict[int, psutil.Process] = {}
        self._foreign = set(psutil.pids())
        self._first: psutil.Process | None = None

    @classmethod
    def started_elsewhere(cls, number: int, first_pid: int | None) -> ProcessFamily:
        """Return a family that another process has started."""
        family = cls(number)
        family._foreign.clear()
        if first_pid is not None:
            family.track_root_process(first_pid)
        return family

    @staticmethod
    def suppress_exited_process_errors() -> suppress:
        """Return a context that ignores the errors of a process that has exited or is inaccessible.

        On Windows and macOS psutil also raises plain `OSError` for a process that is ending.
        """
        return suppress(psutil.Error, OSError)

    def start(self, command: Sequence[str], environment: Mapping[str, str], **options: Any) -> subprocess.Popen[Any]:
        """Start the command, and return its first process.

        Args:
            environment: all its variables.
            options: the arguments of `Popen`; see also `detached_popen_options`.

        Raises:
            OSError: the system cannot start it.
        """
        words = resolve_command(command, environment, options.get("cwd"))
        process = subprocess.Popen(words, env={**environment, **self.variables}, **self.options, **options)
        self.track_root_process(process.pid)
        return process

    def start_detached(
        self, command: Sequence[str], environment: Mapping[str, str], **options: Any
    ) -> subprocess.Popen[Any]:
        """Like `start`, but in a new session, without input, and without running this process's code in a fork.

        Before a `preexec_fn`, Python runs all fork handlers, and finalizes the objects of other threads.
        Setting the limit after the start would miss an early child. So a new interpreter sets it.
        """
        options |= detached_popen_options()
        if not self.options:
            return self.start(command, environment, stdin=subprocess.DEVNULL, **options)
        if debugger_follows_children() and is_python_program(command[0], environment, options.get("cwd")):
            return self._start_and_set_limit(command, environment, stdin=subprocess.DEVNULL, **options)
        words = [os.fsencode(word) for word in command]
        variables = {os.fsencode(name): os.fsencode(text) for name, text in {**environment, **self.variables}.items()}
        ours, theirs = sockets.socket.socketpair()
        with ours:
            with theirs, hide_new_processes_from_debugger():
                for end in (ours, theirs):
                    end.settimeout(None)  # a test may have set a default
                python = [sys.executable, "-S", "-P", "-c", _SET_LIMIT_AND_EXECUTE]
                own_variables = {**os.environ, **self.variables, "PYTHONPATH": ""}
                process = subprocess.Popen(python, env=own_variables, stdin=theirs.fileno(), **options)
            self.track_root_process(process.pid)
            ours.sendall(marshal.dumps((self.number, words, variables)))
            error = ours.recv(io.DEFAULT_BUFFER_SIZE)
        if error:
            process.wait()
            is_of_system, arguments = marshal.loads(error)
            raise OSError(*arguments) if is_of_system else ValueError(*arguments)
        return process

    def _start_and_set_limit(
        self, command: Sequence[str], environment: Mapping[str, str], **options: Any
    ) -> subprocess.Popen[Any]:
        """Start the command directly, because a debugger attaches only to the first Python program of a process.

        The debugger holds a Python program before its first line, so the limit comes in time.
        """
        process = subprocess.Popen(command, env={**environment, **self.variables}, **options)
        self.track_root_process(process.pid)
        if sys.platform == "linux":
            import resource

            with suppress(OSError):  # the process has exited, or runs as another user
                resource.prlimit(process.pid, _RLIMIT_LOCKS, (self.number, resource.RLIM_INFINITY))
        return process

    def ignore_existing_processes(self) -> None:
        """Before the start of a short command, exclude all current processes from its searches."""
        self._foreign.update(psutil.pids())

    def track_root_process(self, pid: int) -> None:
        """Store the first process."""
        with self.suppress_exited_process_errors():
            self._first = self.known[pid] = psutil.Process(pid)

    def processes(self) -> list[psutil.Process]:
        """Return the processes that have not ended."""
        numbers = psutil.pids()
        self._foreign.intersection_update(numbers)
        for number in numbers:
            if number not in self.known and number not in self._foreign:
                with self.suppress_exited_process_errors():
                    self._track_if_member(psutil.Process(number))
        self.known = {number: process for number, process in self.known.items() if is_alive(process)}
        return list(self.known.values())

    def _track_if_member(self, process: psutil.Process) -> None:
        parent = self.known.get(process.ppid())
        # Windows keeps the id of a parent that has ended, and soon gives it to another process.
        if parent is not None and (not IS_WINDOWS or parent.is_running()):
            self.known[process.pid] = process
            return
        if sys.platform == "linux":
            with self.suppress_exited_process_errors():
                if process.rlimit(_RLIMIT_LOCKS)[0] == self.number:
                    self.known[process.pid] = process
                    return
        variables = process.environ()
        if self._mark in variables:
            self.known[process.pid] = process
        elif variables:  # a process has none for a moment while it executes a program
            self._foreign.add(process.pid)

    def processes_of_program(self, ports: Collection[int]) -> list[psutil.Process]:
        """Return the processes that are the program, and not a shell or another wrapper.

        They are connected to one of the ports, or are the parent of such a process and run the
        same executable, as the master of several workers does.
        """
        mains: dict[int, psutil.Process] = {}
        for process in self.processes():
            with self.suppress_exited_process_errors():
                peers = (connection.raddr for connection in tcp_connections(process))
                if not any(peer and peer.port in ports for peer in peers):
                    continue
                with self.suppress_exited_process_errors():
                    while (parent := self.known.get(process.ppid())) and parent.exe() == process.exe():
                        process = parent
                mains[process.pid] = process
        return list(mains.values())

    def send_signal(self, signal_number: int) -> None:
        """Forward a signal that this process received to the command's first process.

        On Windows the console has already sent Ctrl-C and Ctrl-Break to all of its processes.
        """
        if self._first is not None and not IS_WINDOWS:
            with self.suppress_exited_process_errors():
                self._first.send_signal(signal_number)

    def call_on_processes(self, method_name: str, processes: Iterable[psutil.Process] | None = None) -> None:
        """Call `suspend`, `resume`, `terminate` or `kill` of some processes, or of all."""
        for process in self.processes() if processes is None else processes:
            with self.suppress_exited_process_errors():
                getattr(process, method_name)()

    def kill(self) -> None:
        """Kill all processes, without waiting for their end."""
        processes = self.processes()
        if sys.platform != "win32":
            if self._first is not None and self._first in processes:
                # This also kills a process that is new since the search. It fails if the first process
                # leads no group, and on macOS if the group has only zombies.
                with suppress(OSError):
                    os.killpg(self._first.pid, signal.SIGKILL)
        self.call_on_processes("kill", processes)

    def close(self) -> None:
        """Kill all processes, and wait for their end."""
        for _ in range(EXIT_POLLS_MAX):
            self.kill()
            if not self.known:
                return
            time.sleep(POLL_S)  # noqa: TID251 - no event reports the end of a grandchild


def is_alive(process: psutil.Process) -> bool:
    """Return True if a process has not ended."""
    with ProcessFamily.suppress_exited_process_errors():
        # The first thread of a process can be a zombie while its other threads still run.
        return bool(process.is_running() and (process.status() != "zombie" or process.num_threads() > 1))
    return False


def cpu_wait_seconds_by_thread(pids: Iterable[int]) -> dict[str, float]:
    """Return the seconds that each thread of these processes has waited for a processor (Linux)."""
    waits = {}
    for number in pids if IS_LINUX else ():
        with suppress(OSError, IndexError):  # the process or a thread has ended
            for thread in os.listdir(f"/proc/{number}/task"):
                with open(f"/proc/{number}/task/{thread}/schedstat", "rb", buffering=0) as file:
                    waits[thread] = int(file.read().split()[1]) / 1e9
    return waits


def tcp_connections(process: psutil.Process) -> Any:
    """Return the TCP sockets of a process; psutil 6 has renamed the method."""
    return (getattr(process, "net_connections", None) or process.connections)("tcp")


def has_tcp_port(pid: int, port: int) -> bool:
    """Return True if a process or one of its descendants has a TCP socket with this local port."""

    def has_port(process: psutil.Process) -> bool:
        with ProcessFamily.suppress_exited_process_errors():
            return any(each.laddr and each.laddr.port == port for each in tcp_connections(process))
        return False

    with ProcessFamily.suppress_exited_process_errors():
        first = psutil.Process(pid)
        return has_port(first) or any(map(has_port, first.children(recursive=True)))
    return False


def files_open_for_writing(process: psutil.Process) -> list[str]:
    """Return the files that a process has open for writing. Only Linux reports the mode."""
    return [file.path for file in process.open_files() if file.mode != "r"] if IS_LINUX else []
