"""One start of a service: its processes, and the thread that reads their output."""

import errno
from collections.abc import Mapping, Sequence
from contextlib import suppress
from subprocess import Popen, TimeoutExpired

from minikafka.cluster.runtime.seed_and_clock import monotonic_s
from minikafka.cluster.runtime.system_threads import SystemThread
from minikafka.cluster.services.output_tail import OutputTail
from minikafka.cluster.services.watchdog import WATCHDOG
from minikafka.core.base.passwords import make_password_masker
from minikafka.system import ProcessFamily
from minikafka.unpatched.files import os

__tracebackhide__ = True  # pytest would print the arguments, which can contain passwords

_DRAIN_S = 1.0
"""Seconds to wait for the last output. The pipe stays open if a child outlives the first process."""
_READ_BYTES = 1 << 16


class ServiceProcess:
    """The processes of one start. The exit of the first process is the exit of the service.

    Attributes:
        is_exit_expected: True if the test has ended the service, or has received its exit code.
        output_start: the position in the output at which this start began.
    """

    def __init__(self, output: OutputTail) -> None:
        self.family = ProcessFamily()
        self.is_exit_expected = False
        self.output_start = output.size
        self._output = output
        self._first: Popen[bytes] | None = None
        self._reader: SystemThread | None = None
        self._is_drained = False
        self._exited_s: float | None = None
        self._is_killed = False

    def start(self, words: Sequence[str], environment: Mapping[str, str], folder: str | None) -> None:
        """Start the command in a session of its own, so that its `kill 0` does not reach the test.

        Raises:
            OSError: the system cannot start it.
        """
        WATCHDOG.watch(self.family)
        readable, writable = os.pipe()
        try:
            self._reader = SystemThread(lambda: self._read(readable), "minikafka-service", is_hidden=True)
            self._first = self.family.start_detached(words, environment, cwd=folder, stdout=writable, stderr=writable)
        except OSError as error:
            raise type(error)(_describe_start_error(make_password_masker(words)(words[0]), error)) from None
        finally:
            os.close(writable)
        WATCHDOG.watch(self.family, self._first.pid)

    def _read(self, descriptor: int) -> None:
        try:
            while data := os.read(descriptor, _READ_BYTES):
                self._output.append(data)
        finally:
            os.close(descriptor)
            self._is_drained = True

    @property
    def is_running(self) -> bool:
        """True until the first process has exited."""
        return self._first is not None and self._first.poll() is None

    @property
    def pid(self) -> int | None:
        """The id of the first process, until its exit has been noticed. Any thread may read it."""
        return self._first.pid if self._first is not None and self._first.returncode is None else None

    @property
    def has_failed(self) -> bool:
        """True if the first process has exited with an error that the test has not expected."""
        return self._first is not None and bool(self._first.poll()) and not self.is_exit_expected

    def exit_code(self) -> int | None:
        """Return the exit code, or minus the signal, once the last output has arrived; until then None."""
        if self._first is None or self._first.poll() is None:
            return None
        if self._exited_s is None:
            self._exited_s = monotonic_s()
        is_complete = self._is_drained or self._is_killed or monotonic_s() - self._exited_s >= _DRAIN_S
        return self._first.returncode if is_complete else None

    def kill(self) -> None:
        """Kill all processes, and wait for their end and for their last output."""
        if self._is_killed:
            return
        if self.is_running:
            self.is_exit_expected = True
        self.family.close()
        WATCHDOG.forget(self.family)
        if self._first is not None:
            with suppress(TimeoutExpired):  # it waits in the kernel
                self._first.wait(_DRAIN_S)
        if self._reader is not None:
            self._reader.join(_DRAIN_S)
        self._is_killed = True


def _describe_start_error(program: str, error: OSError) -> str:
    if error.errno != errno.ENOENT:
        return f"cannot start {program!r}: {error.strerror}"
    if " " in program and not os.path.dirname(program.partition(" ")[0]):
        return f"cannot start {program!r}: there is no such program; make each argument an item of the list"
    return f"cannot start {program!r}: the program or its interpreter does not exist; check its name, PATH and cwd"
