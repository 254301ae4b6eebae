"""Starts and ends the clients of a run: as processes, or as hosts of a simulation."""

import asyncio
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import override

from msgspec import DecodeError, json

from minikafka.bench.clients.client_main import run_client
from minikafka.bench.clients.events import ClientControl, ClientEvent, ClientTask
from minikafka.bench.experiment import ExperimentFailed
from minikafka.harness.child_process import ChildProcess
lazy from minikafka.sim.engine.hosts import Host

_EVENTS = json.Decoder(list[ClientEvent])


class BenchProcess(ChildProcess):
    """A user's client, or a broker."""

    start_error = ExperimentFailed

    def set_load_start_and_end(self, load_start_s: float, end_s: float) -> None:
        """Do nothing: a command has no schedule."""


class LibraryProcess(BenchProcess):
    """A process of `client_main`."""

    def __init__(self, task: ClientTask, report: Callable[[list[ClientEvent]], None]) -> None:
        command = [sys.executable, "-m", run_client.__module__]
        super().__init__(command, {}, os.curdir, self._on_output_line, streams=(1,))
        self._task = task
        self._report = report
        self._zero_s = 0.0

    @override
    async def start(self) -> None:
        """Start the process, and send it its task."""
        await super().start()
        self.write_stdin_line(json.encode(self._task))

    @override
    def set_load_start_and_end(self, load_start_s: float, end_s: float) -> None:
        """Send the start and end time of the load to the process."""
        self._zero_s = load_start_s
        self.write_stdin_line(json.encode([load_start_s, min(end_s, sys.float_info.max)]))

    @override
    def request_shutdown(self) -> None:
        """Ask the client to shut down, by setting its end time to now."""
        self.set_load_start_and_end(self._zero_s, asyncio.get_running_loop().time() - self._zero_s)

    def _on_output_line(self, _: int, line: str) -> None:
        with suppress(DecodeError):  # a kill cuts a line, and a library may print
            self._report(_EVENTS.decode(line))


class SimulatedClient:
    """A client on a host of a simulation."""

    failure = None

    def __init__(self, host: Host, task: ClientTask, report: Callable[[list[ClientEvent]], None]) -> None:
        self._host = host
        self._task = task
        self._control = ClientControl(report)
        self._work: asyncio.Task[None] | None = None

    async def start(self) -> None:
        """Start the client, and its host if that is down."""
        if not self._host.up:
            self._host.restart()
        self._work = self._host.spawn(run_client(self._task, self._control))

    def set_load_start_and_end(self, load_start_s: float, end_s: float) -> None:
        """Set the start and end time of the load."""
        self._control.zero_s = load_start_s
        self._control.end_s = end_s

    def request_shutdown(self) -> None:
        """Ask the client to shut down, by setting its end time to now."""
        self._control.end_s = asyncio.get_running_loop().time() - (self._control.zero_s or 0)

    def set_paused(self, is_paused: bool) -> None:
        """Freeze or continue the host."""
        if is_paused:
            self._host.pause()
        else:
            self._host.resume()

    async def kill(self) -> None:
        """Kill the process of the host."""
        if self._work is not None and self._host.up:
            self._host.crash()
        self._work = None

    @property
    def is_running(self) -> bool:
        """True until the client exits or is killed."""
        return self._work is not None and not self._work.done()


type ClientHandle = BenchProcess | SimulatedClient
"""One start of a client."""
