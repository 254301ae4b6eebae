"""A started command with its descendants and its output."""

import asyncio
import os
import sys
import tempfile
import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from subprocess import DEVNULL, PIPE
from typing import override

from minikafka.core.base.words import without_colours
from minikafka.system import (
    EXIT_POLLS_MAX,
    POLL_S,
    ProcessFamily,
    describe_exit_code,
    detached_popen_options,
    resolve_command,
)

DRAIN_S = 1.0
"""Seconds to wait for the last output of killed processes."""

_TAIL_BYTES = 4_000


class ChildProcess(asyncio.SubprocessProtocol):
    """The processes of one start of a command.

    Args:
        command: the words of a program, or a line for the system's shell.
        variables: are added to the environment of this process.
        on_line: called with the descriptor and each line that the processes write to `streams`.
        streams: 1, 2 or both. The others go to a file, which costs the event loop no time, and
            which a server can keep open. A program with a stream also gets an open standard input.
        may_detach: True if the command may start a server that detaches. It then starts slower.

    Attributes:
        tail: the last output in that file, available after the first process exits.
    """

    start_error: Callable[[str], Exception] = OSError
    line_bytes_max = 64 << 20
    """Bytes of an unfinished line after which it counts as a line."""

    def __init__(
        self,
        command: Sequence[str] | str,
        variables: Mapping[str, str],
        folder: str,
        on_line: Callable[[int, str], object] = lambda *_: None,
        streams: Collection[int] = (),
        may_detach: bool = False,
    ) -> None:
        self._command = command
        self._on_line = on_line
        self.family = ProcessFamily()
        environment = {**os.environ, **variables, **self.family.variables}
        self._options = {"env": environment, "cwd": folder, **detached_popen_options()}
        self._options |= self.family.options if may_detach else {}
        self._transport: asyncio.SubprocessTransport | None = None
        self._rests = {stream: bytearray() for stream in streams}
        self._ended = asyncio.Event()
        self._error: Exception | None = None
        self.tail = ""

    async def start(self) -> None:
        """Start the command; raise `start_error` if the operating system cannot."""
        loop = asyncio.get_running_loop()
        command = self._command
        self._file = tempfile.TemporaryFile()  # noqa: SIM115 - closed when the process ends
        out, errors = (PIPE if fd in self._rests else self._file for fd in (1, 2))
        options = {**self._options, "stdin": DEVNULL, "stdout": out, "stderr": errors}
        if isinstance(command, str):
            making = loop.subprocess_shell(lambda: self, command, **options)
        else:
            options["stdin"] = PIPE if self._rests else DEVNULL
            words = resolve_command(command, options["env"], options["cwd"])
            making = loop.subprocess_exec(lambda: self, *words, **options)
        starting = asyncio.create_task(making)
        try:
            await asyncio.shield(starting)
        except OSError as error:
            self._file.close()
            raise self.start_error(f"cannot start {command[0]}: {error.strerror}") from error
        except asyncio.CancelledError:
            # The process runs before asyncio returns it, and may have started others.
            with suppress(OSError):
                await starting
            await self.kill()
            raise

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the first process."""
        self._transport = transport  # type: ignore[assignment]  # of a subprocess
        assert self._transport is not None
        self.family.track_root_process(self._transport.get_pid())

    @override
    def pipe_data_received(self, fd: int, data: bytes | str) -> None:
        """Pass each complete line to `on_line`."""
        assert isinstance(data, bytes)
        self._rests[fd] += data
        lines: list[bytearray] = []
        if b"\n" in data:  # searching only the new bytes keeps the time for a long line linear
            *lines, self._rests[fd] = self._rests[fd].split(b"\n")
        if len(self._rests[fd]) > self.line_bytes_max:
            lines.append(self._rests[fd])
            self._rests[fd] = bytearray()
        try:
            for line in lines:
                self._on_line(fd, without_colours(line.decode(errors="replace").rstrip("\r")))
        except Exception as error:  # noqa: BLE001 - `wait` raises it; the loop would only log it
            self._error = self._error or error

    @override
    def pipe_connection_lost(self, fd: int, exc: Exception | None) -> None:
        """Pass the last line to `on_line`, even if it lacks a newline."""
        if self._rests.get(fd):
            self.pipe_data_received(fd, b"\n")
        self._rests.pop(fd, None)
        self._finish_if_exited_and_drained()

    @override
    def process_exited(self) -> None:
        """Store the end of the redirected output in `tail`."""
        with self._file as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - _TAIL_BYTES))
            self.tail = file.read().decode(errors="replace").strip()
        self._finish_if_exited_and_drained()

    def _finish_if_exited_and_drained(self) -> None:
        if self._file.closed and not self._rests:
            self._ended.set()
            self.kill_but_leave_descendants()

    @property
    def exit_code(self) -> int | None:
        """The exit code of the first process, or minus its signal; None while it runs."""
        return None if self._transport is None else self._transport.get_returncode()

    @property
    def is_running(self) -> bool:
        """True until the first process has ended, and the last line was passed on."""
        return self._transport is not None and not self._ended.is_set()

    @property
    def failure(self) -> str | None:
        """The exit code with the last lines of `tail`, unless it is 0."""
        if self.is_running or not self.exit_code:
            return None
        ending = describe_exit_code(self.exit_code)
        lines = self.tail.splitlines()[-3:]
        return f"{ending}; its last output: {' | '.join(lines)}" if lines else ending

    def write_stdin_line(self, line: bytes | None) -> None:
        """Write a line to the standard input if that is open. None closes it."""
        pipe = self._transport and self._transport.get_pipe_transport(0)
        if pipe is not None and not pipe.is_closing():
            if line is None:
                pipe.close()
            else:
                pipe.write(line + b"\n")  # type: ignore[attr-defined]

    def request_shutdown(self) -> None:
        """Send SIGTERM."""
        self.family.call_on_processes("terminate")

    def set_paused(self, is_paused: bool) -> None:
        """Send SIGSTOP or SIGCONT."""
        self.family.call_on_processes("suspend" if is_paused else "resume")

    async def wait(self, timeout_s: float | None = None) -> bool:
        """Wait until `is_running` is False; return False if the time is over."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                await self._ended.wait()
        if self._error is not None:
            raise self._error
        return self._ended.is_set()

    def kill_but_leave_descendants(self) -> None:
        """Close the pipes and kill the first process, but let the others run on."""
        if self._transport is not None:
            self._transport.close()

    async def kill(self) -> None:
        """Kill all processes, and wait for their end and for their last lines."""
        if self._transport is None:
            return
        for _ in range(EXIT_POLLS_MAX):
            self.family.kill()
            if not self.family.known and self.exit_code is not None:
                break
            await asyncio.sleep(POLL_S)
        try:
            await self.wait(DRAIN_S)
        finally:
            self.kill_but_leave_descendants()


def call_when_stdin_closes(action: Callable[[], object]) -> None:
    """In a child process, call a function from another thread when the parent closes the pipe or dies."""

    def wait_for_eof_then_call() -> None:
        os.read(sys.stdin.fileno(), 1)
        with suppress(RuntimeError):  # the loop is closed
            action()

    threading.Thread(target=wait_for_eof_then_call, daemon=True).start()
