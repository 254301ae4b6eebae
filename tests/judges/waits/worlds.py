"""The two places in which a generated test runs: the simulator, and real sockets and processes."""

import asyncio
import multiprocessing
import time
from ast import literal_eval
from collections.abc import Coroutine
from pathlib import Path
from typing import Any

from tests.judges.waits.plans import Member
from tests.judges.waits.services import CANCEL, CLOSE, RUN, Note, Process, run_aiokafka, run_in_own_process
from tests.judges.waits.share_service import ShareService

ORDERS = {"close": CLOSE, "cancel": CANCEL}


class SimulatedWorld:
    """Runs each member on a host of a simulation.

    Attributes:
        patience_s: the time for something that is expected to happen.
        slack_s: how much later than its promise holds a wait may return.
    """

    patience_s = 20.0
    slack_s = 2.0

    def __init__(self, simulation: Any) -> None:
        self.cluster = simulation.cluster
        self._simulation = simulation
        self._notes: list[Note] = []
        self._orders: list[int] = []
        self._tasks: list[asyncio.Task[None]] = []

    def now(self) -> float:
        return self._simulation.now

    def notes(self) -> list[Note]:
        return self._notes

    def start(self, member: Member) -> int:
        """Start a member, and return the number of its process."""
        number = len(self._orders)
        self._orders.append(RUN)
        servers = self.cluster.bootstrap_servers
        process = Process(number, member, servers, self.now, self._notes.append, lambda: self._orders[number])
        host = self._simulation.host(f"process-{number}")

        async def run() -> None:
            try:
                await (ShareService(process).run() if member.library == "share" else run_aiokafka(process, host.pause))
            except Exception as error:  # noqa: BLE001 - the judge reports it
                process.note("failed", "", -1, -1, repr(error))

        self._tasks.append(host.spawn(run()))
        return number

    def end(self, number: int, how: str) -> None:
        if how == "kill":
            self._simulation.host(f"process-{number}").crash()
        else:
            self._orders[number] = ORDERS[how]

    def has_exited(self, number: int) -> bool:
        return self._tasks[number].done() or not self._simulation.host(f"process-{number}").up

    async def run_wait(self, wait: Coroutine[Any, Any, Any]) -> Any:
        """Run a wait on a host that stalls more and more, because its checks are most of a seed's cost."""
        host = self._simulation.host("test")
        began = self.now()
        task = host.spawn(wait)
        await asyncio.wait([task], timeout=0.001)
        while not task.done():
            stall_s = min(0.4, 0.04 + (self.now() - began) / 6)
            host.pause(stall_s)
            await asyncio.wait([task], timeout=stall_s + 0.0001)
        return task.result()


class SocketWorld:
    """Runs each member in a process of its own. See `SimulatedWorld` for the methods."""

    patience_s = 14.0
    slack_s = 3.5

    def __init__(self, cluster: Any, folder: Path) -> None:
        self.cluster = cluster
        self._folder = folder
        # A fork server imports the libraries once.
        can_fork = "forkserver" in multiprocessing.get_all_start_methods()
        self._context: Any = multiprocessing.get_context("forkserver" if can_fork else "spawn")
        self._context.set_forkserver_preload(["tests.judges.waits.services", "kafka", "confluent_kafka"])
        self._processes: list[Any] = []
        self._orders: list[Any] = []
        self._notes: dict[str, Note] = {}

    def now(self) -> float:
        return time.monotonic()

    def notes(self) -> list[Note]:
        for path in self._folder.iterdir():
            for line in path.read_text("utf-8").split("\n")[:-1]:
                if line not in self._notes:
                    self._notes[line] = Note(*literal_eval(line))
        return sorted(self._notes.values())

    def start(self, member: Member) -> int:
        number = len(self._processes)
        self._orders.append(self._context.RawValue("i", RUN))
        arguments = (number, member, self.cluster.bootstrap_servers, str(self._folder / "notes"), self._orders[-1])
        self._processes.append(self._context.Process(target=run_in_own_process, args=arguments, daemon=True))
        self._processes[-1].start()
        return number

    def end(self, number: int, how: str) -> None:
        if how == "kill":
            self._processes[number].kill()
        else:
            self._orders[number].value = ORDERS[how]

    def has_exited(self, number: int) -> bool:
        return not self._processes[number].is_alive()

    async def run_wait(self, wait: Coroutine[Any, Any, Any]) -> Any:
        return await wait

    def kill_all(self) -> None:
        for process in self._processes:
            process.kill()
            process.join()
