"""A process of the checked program, with a process group of its own."""

from __future__ import annotations

import asyncio
import os
import signal
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

__all__ = ["ProgramFailed", "ProgramProcess"]

ERROR_LINES_MAX = 10
LINE_BYTES_MAX = 1 << 20
"""Bytes of an unfinished line after which it counts as a line."""

_CHUNK_BYTES = 1 << 16


class ProgramFailed(Exception):
    """The program cannot be checked.

    Args:
        output: the last lines that the program wrote to stderr.
    """

    def __init__(self, message: str, output: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.output = output


class ProgramProcess:
    """One process of the program, and the processes that it starts.

    Attributes:
        errors: the last lines of stderr.
    """

    def __init__(self, process: Process, on_line: Callable[[bytes], None]) -> None:
        self._process = process
        self.errors: deque[str] = deque(maxlen=ERROR_LINES_MAX)
        self._ending = asyncio.create_task(self._end(on_line))

    @classmethod
    async def start(
        cls,
        command: Sequence[str],
        environment: Mapping[str, str],
        on_line: Callable[[bytes], None],
    ) -> ProgramProcess:
        """Start the program.

        Args:
            environment: variables that are added to those of this process.
            on_line: called with each line of the program's standard output.

        Raises:
            ProgramFailed: the operating system cannot start it.
        """
        starting = asyncio.create_task(
            asyncio.create_subprocess_exec(
                *command,
                stdin=DEVNULL,
                stdout=PIPE,
                stderr=PIPE,
                env={**os.environ, **environment},
                start_new_session=True,
            )
        )
        try:
            return cls(await asyncio.shield(starting), on_line)
        except OSError as error:
            message = f"cannot start {command[0]}: {error.strerror}"
            raise ProgramFailed(message) from error
        except asyncio.CancelledError:
            # The process runs before asyncio returns it, and may have started others.
            with suppress(OSError):
                process = cls(await starting, on_line)
                process.kill()
                await process.wait()
            raise

    @property
    def has_ended(self) -> bool:
        """True if the process has ended and its output is read."""
        return self._ending.done()

    def kill(self) -> None:
        """Kill the process and all that it has started."""
        self._signal(signal.SIGKILL)

    def terminate(self) -> None:
        """Ask the process to end, with SIGTERM."""
        self._signal(signal.SIGTERM)

    def _signal(self, number: signal.Signals) -> None:
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, number)

    async def wait(self) -> int:
        """Wait until the process has ended; return its exit code, or minus the signal's number."""
        return await asyncio.shield(self._ending)

    async def fail_if_ended(self) -> None:
        """Raise an error if the process has ended.

        Raises:
            ProgramFailed: with the last lines that the program wrote to stderr.
        """
        if self.has_ended:
            code = await self.wait()
            message = f"the program ended with exit code {code} before it read a record"
            raise ProgramFailed(message, list(self.errors))

    async def _end(self, on_line: Callable[[bytes], None]) -> int:
        assert self._process.stdout is not None
        assert self._process.stderr is not None
        reading = asyncio.gather(
            _read_lines(self._process.stdout, on_line),
            _read_lines(self._process.stderr, self._add_error),
        )
        code = await self._process.wait()
        self.kill()  # its children may hold the pipes
        await reading
        return code

    def _add_error(self, line: bytes) -> None:
        self.errors.append(line.decode(errors="replace"))


async def _read_lines(stream: asyncio.StreamReader, on_line: Callable[[bytes], None]) -> None:
    """Pass each line on, until the end of the stream."""
    rest = b""
    while data := await stream.read(_CHUNK_BYTES):
        *lines, rest = (rest + data).split(b"\n")
        for line in lines:
            on_line(line)
        if len(rest) > LINE_BYTES_MAX:
            on_line(rest)
            rest = b""
    if rest:
        on_line(rest)
