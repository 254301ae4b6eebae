"""A process that kills the services of this one, if this one exits without having done so.

The first service starts it, and it lasts as long as one is running. It is neither the owner's child
nor in its session, so a signal to the owner's group misses it, and so does a test that counts its children.
"""

import json
import signal
import sys
from subprocess import DEVNULL, Popen

lazy import psutil

from minikafka.cluster.runtime.system_threads import Latch, SystemThread, new_lock
from minikafka.system import (
    ENDING_SIGNALS,
    ProcessFamily,
    background_popen_options,
    is_alive,
    register_after_fork_in_child,
)
from minikafka.unpatched.debuggers import hide_new_processes_from_debugger
from minikafka.unpatched.files import os

_POLL_S = 0.25
_LAUNCHER = "import os, subprocess, sys; child = subprocess.Popen(sys.argv[1:], stdin=0); os._exit(0)"


class Watchdog:
    """The owner's end of the pipe, on which each line lists all families that are running."""

    def __init__(self) -> None:
        self._pipe: int | None = None
        self._first_pids: dict[int, int | None] = {}
        self._lock = new_lock()

    def watch(self, family: ProcessFamily, first_pid: int | None = None) -> None:
        """Add a family before its start, and again with its first process."""
        with self._lock:
            self._first_pids[family.number] = first_pid
            if not self._send_families():
                self._start()
                self._send_families()

    def forget(self, family: ProcessFamily) -> None:
        """Remove a family whose processes have exited."""
        with self._lock:
            self._first_pids.pop(family.number, None)
            self._send_families()
            if not self._first_pids:
                self._close_pipe()  # a test may look for leaked descriptors

    def leave_to_parent(self) -> None:
        """Forget everything in a forked process, whose own services need another watchdog."""
        self._close_pipe()
        self._first_pids = {}
        self._lock = new_lock()

    def _send_families(self) -> bool:
        """Return False if the watchdog is not running."""
        if self._pipe is None:
            return False
        try:
            os.write(self._pipe, f"{json.dumps(list(self._first_pids.items()))}\n".encode())
        except OSError:
            self._close_pipe()
            return False
        return True

    def _close_pipe(self) -> None:
        pipe, self._pipe = self._pipe, None
        if pipe is not None:
            os.close(pipe)

    def _start(self) -> None:
        # Without `site`, no coverage tool attaches itself to the process.
        python = [sys.executable, "-S", "-P"]
        packages = [sys.modules[name].__path__[0] for name in ("minikafka", "psutil")]
        folders = [os.path.dirname(os.path.abspath(package)) for package in packages]
        program = f"import sys; sys.path += {folders!r}; from {__name__} import outlive; outlive({os.getpid()})"
        readable, self._pipe = os.pipe()
        try:
            # An editor would list the watchdog, and its stop button would kill it together with the owner.
            with hide_new_processes_from_debugger():
                Popen(
                    [*python, "-c", _LAUNCHER, *python, "-c", program],
                    stdin=readable,
                    stdout=DEVNULL,
                    stderr=DEVNULL,
                    cwd=os.sep,  # Windows could not delete a test's folder
                    env={**os.environ, "PYTHONPATH": ""},
                    **background_popen_options(),
                ).wait()
        finally:
            os.close(readable)


WATCHDOG = Watchdog()
register_after_fork_in_child(WATCHDOG.leave_to_parent)


def outlive(owner_pid: int) -> None:
    """Wait for the owner's exit, and kill the families that it has left. This is the watchdog's program."""
    for signal_number in ENDING_SIGNALS:
        signal.signal(signal_number, signal.SIG_IGN)  # `killall python` is meant for the owner
    families: dict[tuple[int, int | None], ProcessFamily] = {}
    pipe_closed = Latch()

    def read_families() -> None:
        nonlocal families
        for line in sys.stdin:
            families = {
                (number, pid): families.get((number, pid)) or ProcessFamily.started_elsewhere(number, pid)
                for number, pid in json.loads(line)
            }
        pipe_closed.set()

    SystemThread(read_families, "minikafka-watchdog")
    # The end of the pipe is not enough, because a process that C code has forked keeps it open.
    with ProcessFamily.suppress_exited_process_errors():
        owner = psutil.Process(owner_pid)
        while is_alive(owner) and not pipe_closed.is_set:
            pipe_closed.wait(_POLL_S)
    pipe_closed.wait(_POLL_S)  # for the last lines
    for family in families.values():
        family.close()
    os._exit(0)  # noqa: SLF001 - the reader may still hold the lock of stdin
