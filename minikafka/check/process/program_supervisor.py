"""Keeps a program running on a cluster, as the supervisor of a container does."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress

from minikafka.check.process.program_process import ProgramProcess
from minikafka.check.process.program_steps import CLEAN_END, ProgramSteps
from minikafka.cluster.cluster import AsyncCluster

__all__ = ["ADDRESS", "SESSION_MINUTES", "ProgramSupervisor", "environment", "program_cluster"]

ADDRESS = "KAFKA_BOOTSTRAP_SERVERS"
"""The environment variable with the address of the cluster."""

GRACE_S = 10.0
"""The time that the program has to end after SIGTERM."""
SESSION_MINUTES = 31.0
"""Longer than the longest session of a group's member."""
IDLE_ENDS_MAX = 3
"""The supervisor gives up after this many exits without a step between them."""


def program_cluster(seed: int = 0) -> AsyncCluster:
    """Return a cluster on which programs run quickly.

    It has three brokers: a client that loses its connection to an only broker discards all its
    metadata, and does not always recover.
    """
    config = {
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": 1,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": 1,
        "transaction.state.log.min.isr": 1,
        "default.replication.factor": 1,
    }
    return AsyncCluster(3, config, seed=seed)


def environment(cluster: AsyncCluster) -> dict[str, str]:
    """Return the environment variables of a program that uses the cluster."""
    return {
        ADDRESS: cluster.bootstrap_servers,
        "PYTHONUNBUFFERED": "1",  # a killed program has written its output, as in other languages
    }


class ProgramSupervisor:
    """Starts the program again whenever it has ended.

    Attributes:
        has_given_up: True if the program ends again and again without doing anything.
    """

    def __init__(
        self, command: Sequence[str], cluster: AsyncCluster, steps: ProgramSteps
    ) -> None:
        self._command = command
        self._cluster = cluster
        self._steps = steps
        self._process: ProgramProcess | None = None
        self._now: Callable[[], float] = asyncio.get_running_loop().time
        self._kill_at_s = float("inf")
        self._steps_at_end = 0
        self._idle_ends = 0
        self.has_given_up = False

    async def start(self) -> None:
        """Start the program.

        Raises:
            ProgramFailed: the operating system cannot start it.
        """
        self._kill_at_s = float("inf")
        self._process = await ProgramProcess.start(
            self._command, environment(self._cluster), self._steps.line
        )

    def kill(self) -> None:
        """Kill the program now."""
        if self._process is not None and not self._process.has_ended:
            self._process.kill()
            self._steps.ended("killed")

    def terminate(self) -> None:
        """Send SIGTERM, and SIGKILL if the program does not end in time."""
        if self._process is not None and self._kill_at_s == float("inf"):
            self._kill_at_s = self._now() + GRACE_S
            self._process.terminate()
            self._steps.add("signalled")

    async def ends_within(self, seconds: float) -> None:
        """Wait for the end of the program, or for so many seconds."""
        assert self._process is not None
        with suppress(TimeoutError):
            await asyncio.wait_for(self._process.wait(), seconds)

    async def look(self) -> None:
        """Start the program again if it has ended; to be called often."""
        if self._now() > self._kill_at_s:
            self.kill()
        if self._process is None or not self._process.has_ended or self.has_given_up:
            return
        code = await self._process.wait()
        if code == -signal.SIGTERM:
            self._steps.ended("killed")
        else:
            self._steps.ended("stopped", f"exit code {code}" if code else CLEAN_END)
        self._idle_ends += 1
        if len(self._steps.steps) > self._steps_at_end + 2:  # more than a start and an end
            self._idle_ends = 0
        self._steps_at_end = len(self._steps.steps)
        self.has_given_up = self._idle_ends >= IDLE_ENDS_MAX
        if not self.has_given_up:
            # Let the program's last requests arrive and its consumers' sessions expire.
            await self._cluster.clock.advance(minutes=SESSION_MINUTES)
            self._steps.started()
            await self.start()

    async def fail_if_ended(self) -> None:
        """Raise `ProgramFailed` if the program has ended."""
        assert self._process is not None
        await self._process.fail_if_ended()

    def errors(self) -> list[str]:
        """Return the last lines that the program wrote to stderr."""
        return [] if self._process is None else list(self._process.errors)

    async def end(self) -> None:
        """Kill the program and wait for its end."""
        if self._process is not None:
            self.kill()
            with suppress(asyncio.CancelledError):
                await self._process.wait()
