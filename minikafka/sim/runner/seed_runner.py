"""Runs many seeds of one job, each in a process of its own.

One worker process forks a child for each seed: `worker.py` and `template.py` describe the processes
and their protocol. A system without `fork` starts a new Python for each seed: `spawned_seeds.py`.
"""

import contextlib
import json
import selectors
import socket
import sys
from collections.abc import Callable, Generator, Iterable
from dataclasses import asdict
from queue import Empty, SimpleQueue
from typing import Any

from minikafka import system
from minikafka.sim.runner.job import Job, JobRefused, Report
from minikafka.sim.runner.spawned_seeds import SpawnedSeed
from minikafka.sim.runner.template import WorkerProcess, worker_environment
from minikafka.sim.runner.worker import OnProgress, read_line, take_progress

PROCESSOR_LIMIT_S = 120.0
"""Seconds of processor time that one seed may take."""

_POLL_S = 0.5
"""Real seconds between two checks whether the worker has died."""


class WorkerFailed(RuntimeError):
    """The worker died, or could not import the target; a note then has the traceback."""


def run_seeds(
    job: Job,
    seeds: Iterable[int],
    *,
    jobs: int | None = None,
    processor_limit_s: float = PROCESSOR_LIMIT_S,
    trace_file: str | None = None,
    path: Iterable[str] | None = None,
    options_of: Callable[[int], dict[str, Any]] | None = None,
    on_progress: OnProgress = lambda seed, text: None,
) -> Generator[Report]:
    """Run seeds and yield their reports when they are ready.

    Closing the generator ends all processes.

    Args:
        jobs: number of seeds that run at a time; None for one per usable core.
        processor_limit_s: limit of a seed's processor time in seconds. The limit of real time is
            three times as long.
        trace_file: file for the trace, if there is only one seed.
        path: the folders in which the worker finds modules; the default is `sys.path`.
        options_of: returns further options of the job for one seed.
        on_progress: gets each text that a seed passes to `worker.report_progress`, in any thread.

    Raises:
        JobRefused: the job's options are invalid.
        WorkerFailed: no seed can be run.
    """
    at_once = jobs or system.usable_cores()
    asked = {"trace_file": trace_file, "processor_limit_s": processor_limit_s}
    waiting = iter(seeds)
    order = {
        "environment": worker_environment(),
        "path": [str(entry) for entry in (sys.path if path is None else path)],
        "job": asdict(job),
    }
    pool = (_ForkingPool if system.can_fork() else _SpawningPool)(job, on_progress)
    try:
        pool.load_job(order)
        while True:
            while pool.running_seed_count < at_once and (seed := next(waiting, None)) is not None:
                pool.start_seed({"seed": seed, **asked, **({"options": options_of(seed)} if options_of else {})})
            if not pool.running_seed_count:
                return
            yield from pool.poll_reports()
    finally:
        pool.close()


def _raise_if_job_failed(job: Job, line: bytes) -> None:
    """Raise the error with which a worker has answered a job."""
    answer = json.loads(line)
    if "refused" in answer:
        raise JobRefused(answer["refused"])
    if "failed" in answer:
        failure = WorkerFailed(f"cannot load {job.target}: {answer['failed']}")
        failure.add_note(answer["traceback"])
        raise failure


def _worker_died_error(code: int) -> WorkerFailed:
    return WorkerFailed(f"the worker died: {system.describe_exit_code(code)}")


class _SpawningPool:
    """The running seeds, each of which imports the target itself."""

    def __init__(self, job: Job, on_progress: OnProgress) -> None:
        self._job = job
        self._on_progress = on_progress
        self._order: dict[str, Any] = {}
        self._running: list[SpawnedSeed] = []
        self._ended: SimpleQueue[SpawnedSeed] = SimpleQueue()

    @property
    def running_seed_count(self) -> int:
        """The number of running seeds."""
        return len(self._running)

    def load_job(self, job_request: dict[str, Any]) -> None:
        """Store the description of the job."""
        self._order = job_request

    def start_seed(self, seed_request: dict[str, Any]) -> None:
        """Run one seed."""
        self._running.append(SpawnedSeed(self._order, seed_request, self._on_progress, self._ended.put))

    def poll_reports(self) -> list[Report]:
        """Wait briefly, and return the report of a seed that has ended."""
        try:
            seed = self._ended.get(timeout=_POLL_S)  # Ctrl-C interrupts no wait on Windows
        except Empty:
            return []
        self._running.remove(seed)
        code = seed.close()
        if not seed.answer:
            raise _worker_died_error(code)
        _raise_if_job_failed(self._job, seed.answer)
        return [seed.report()]

    def close(self) -> None:
        """End every process, and wait for its end."""
        for seed in self._running:
            seed.close()


class _ForkingPool:
    """A worker, and the running seeds that it has forked."""

    def __init__(self, job: Job, on_progress: OnProgress) -> None:
        self._job = job
        self._on_progress = on_progress
        self._ready = False
        self._running: dict[socket.socket, tuple[int, bytearray]] = {}
        self._sent: dict[socket.socket, socket.socket] = {}
        self._control, theirs = socket.socketpair()
        try:
            self._process = WorkerProcess(theirs)
        except BaseException:
            self._control.close()
            raise
        finally:
            theirs.close()
        self._selector = selectors.DefaultSelector()

    @property
    def running_seed_count(self) -> int:
        """The number of running seeds."""
        return len(self._running)

    def load_job(self, job_request: dict[str, Any]) -> None:
        """Wait until the worker has imported the target."""
        self._write_to_worker(json.dumps(job_request).encode() + b"\n")
        line = read_line(self._control)
        if not line:
            raise self._reap_dead_worker()
        _raise_if_job_failed(self._job, line)
        self._ready = True

    def start_seed(self, seed_request: dict[str, Any]) -> None:
        """Run one seed."""
        ours, theirs = socket.socketpair()
        self._running[ours] = seed_request["seed"], bytearray()
        self._selector.register(ours, selectors.EVENT_READ)
        self._sent[ours] = theirs  # until the supervisor has it, and writes an empty line
        system.send_descriptors(self._control, [theirs.fileno()])
        self._write_to_worker(b"+")
        ours.sendall(json.dumps(seed_request).encode() + b"\n")  # last, because it may exceed the socket's buffer

    def _write_to_worker(self, data: bytes) -> None:
        try:
            while data:
                data = data[self._process.stdin.write(data) or 0 :]
        except BrokenPipeError:
            raise self._reap_dead_worker() from None

    def _reap_dead_worker(self) -> WorkerFailed:
        self._ready = False
        return _worker_died_error(self._process.wait())

    def poll_reports(self) -> list[Report]:
        """Wait briefly, and return the reports of the seeds that have ended."""
        reports = []
        for key, _ in self._selector.select(_POLL_S):
            stream: Any = key.fileobj
            if stream in self._sent:
                self._sent.pop(stream).close()
            data = stream.recv(1 << 20)
            if data:
                seed, output = self._running[stream]
                output += data
                for text in take_progress(output):
                    self._on_progress(seed, text)
                continue
            self._selector.unregister(stream)
            stream.close()
            reports.append(_parse_report(*self._running.pop(stream)))
        if not reports and self._process.poll() is not None:
            raise self._reap_dead_worker()
        return reports

    def close(self) -> None:
        """End every process, and wait for its end."""
        if self._ready:
            for stream in self._running:
                with contextlib.suppress(OSError):  # the seed has just ended
                    stream.shutdown(socket.SHUT_WR)
        else:
            self._process.kill()  # it may be in the middle of an import
        self._process.close()
        # Close the control socket only now: a new supervisor may still read from it.
        self._control.close()
        self._selector.close()
        for stream in (*self._running, *self._sent.values()):
            stream.close()


def _parse_report(seed: int, output: bytearray) -> Report:
    *_, last = output.strip().split(b"\n")
    if not last:
        return Report(seed, violations=["crash"], text="the process ended without a report")
    return Report.from_dict(json.loads(last))
