"""Runs an application as a process of a host, under a supervisor that starts it again."""

import asyncio
from collections.abc import Callable, Coroutine
from signal import SIGTERM
from typing import Any

from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.program_engines import cancel_and_wait
from minikafka.sim.applications.dead_tasks import describe_exception
from minikafka.sim.engine.hosts import Host, Incarnation
from minikafka.sim.engine.sim_errors import Unsupported

RESTART_S = 1.0
"""The supervisor's pause before it starts an application that has ended."""
GRACE_S = 30.0
"""Time between SIGTERM and SIGKILL, as in Kubernetes."""


class ApplicationProcess:
    """The process of an application.

    Args:
        application: returns the coroutine of a new process.
    """

    def __init__(self, host: Host, recorder: StepRecorder, application: Callable[[], Coroutine[Any, Any, Any]]) -> None:
        self._host = host
        self._recorder = recorder
        self._application = application
        self._working: asyncio.Task[Any] | None = None
        self._ended = asyncio.Event()
        self._exit_reason = ""
        self._signalled: Incarnation | None = None
        self._supervising = asyncio.create_task(self._restart_after_each_exit())
        self.start()

    def start(self) -> None:
        """Start the process; no effect if it runs."""
        if self._working is None:
            self._working = self._host.start(self._run_and_record_exit_reason)
        elif not self._host.up:
            self._recorder.add_process_start()
            self._working = self._host.restart()

    def kill(self) -> None:
        """End the process at once; no effect if it does not run."""
        if self._host.up:
            self._host.crash()
            self._recorder.add_process_exit("killed")

    def stop(self) -> None:
        """Send SIGTERM, and SIGKILL if the process has not ended in time.

        Without a handler for the signal, the application's coroutine is cancelled. The supervisor
        starts the application again.
        """
        if not self._host.up or self._working is None:
            return
        self._recorder.add_sigterm()
        self._signalled = self._host.incarnation
        if not self._host.signal(SIGTERM):
            self._working.cancel()
        self._host.network.loop.call_later(GRACE_S, self._restart_if_still_alive, self._host.incarnation)

    def _restart_if_still_alive(self, incarnation: Incarnation) -> None:
        if incarnation.alive:
            self.kill()
            self.start()

    def close(self) -> None:
        """End the process and its supervisor permanently."""
        self._supervising.cancel()
        self._host.program = None
        self._host.crash()

    async def _run_and_record_exit_reason(self) -> None:
        """Run the application as `asyncio.run` does, and store how it ended."""
        reason = "it returned"
        try:
            await self._application()
        except asyncio.CancelledError as error:
            reason = "" if self._signalled is self._host.incarnation else describe_exception(error)
        except Unsupported as error:
            self._host.network.loop.abort_run(error)  # a limit of the simulation is not a crash of the application
        except (Exception, SystemExit) as error:  # noqa: BLE001 - an application may raise anything
            reason = describe_exception(error)
        tasks = self._host.incarnation.pending_tasks()
        await cancel_and_wait([task for task in tasks if task is not asyncio.current_task()])
        self._exit_reason = reason
        self._ended.set()

    async def _restart_after_each_exit(self) -> None:
        """Start the application again whenever it has ended."""
        while True:
            await self._ended.wait()
            self._ended.clear()
            if self._host.up:
                self._host.crash()
                self._recorder.add_process_exit("stopped", self._exit_reason)
                await asyncio.sleep(RESTART_S)
                self.start()
