"""The worker: a process that imports the target once, then forks for each seed.

    runner -- worker: has the state after the import, and only forks
                |-- supervisor of one seed -- child that runs it
                `-- supervisor of one seed -- child that runs it

Every child starts from the same state. So seed 17 of 200 does the same as seed 17 alone, even if
code orders objects by address. For this the worker's loop must not keep new objects: it never reads
a seed or a report, and each supervisor fetches its own seed.

Standard input is a pipe from the runner: a line
`{"environment": {...}, "path": [...], "job": {...}}`, then one byte for each seed. On its control
socket the worker answers with one line: `{}`, `{"refused": why}` or
`{"failed": why, "traceback": text}`. Later this socket passes each supervisor a socket of its own.
A supervisor reads `{"seed": 17, "trace_file": null, "wall_limit_s": 120}` from its socket and
writes the report, one line each. If a socket is closed, its seed ends, so no process survives the
runner.

Output of the target goes to standard error. `template.py` starts the worker.
"""

from __future__ import annotations

import contextlib
import ctypes
import gc
import json
import os
import resource
import select
import signal
import socket
import sys
import traceback
from types import FrameType
from typing import Any, NoReturn

from minikafka.sim.runner.job import Job, JobRefused, Report

__all__ = ["fix_addresses", "read_line", "readable", "serve_job"]

_LIMITS_REAL = 3
"""A run's limit of real time, as a multiple of its limit of processor time. The machine may be
busy with other work, or be suspended for a while.
"""

_GRACE_S_MAX = 5.0
"""Real seconds in which a hanging child can report its stack, before it is killed."""

_ADDR_NO_RANDOMIZE = 0x0040000
_ASK_ONLY = 0xFFFFFFFF


def serve_job(control: socket.socket) -> None:
    """Import the target, report this, and fork until the runner has no more seeds."""
    control.set_inheritable(False)
    # Read byte by byte: the bytes after the line are requests for seeds.
    asked = json.loads(b"".join(iter(lambda: os.read(0, 1), b"\n")))
    _set_environment(asked["environment"])
    sys.path[:] = asked["path"]
    job = Job(**asked["job"])
    answer = _get_ready(job)
    control.sendall(json.dumps(answer).encode() + b"\n")
    if not answer:
        _serve(job, control)


def _set_environment(variables: dict[str, str]) -> None:
    for name in os.environ.keys() - variables.keys():
        del os.environ[name]
    os.environ.update(variables)


def fix_addresses() -> None:
    """Execute this process again without address randomization, if permitted (Linux).

    Sets of plain objects are ordered by address. `hash(None)` is an address before Python 3.12.
    """
    personality = getattr(ctypes.CDLL(None), "personality", None)
    if personality is None:
        return
    personality.argtypes = [ctypes.c_ulong]
    now = personality(_ASK_ONLY)
    # Containers commonly refuse the call. Addresses then stay random.
    if now == -1 or now & _ADDR_NO_RANDOMIZE or personality(now | _ADDR_NO_RANDOMIZE) == -1:
        return
    if personality(_ASK_ONLY) & _ADDR_NO_RANDOMIZE:
        os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])


def _get_ready(job: Job) -> dict[str, str]:
    """Import and prepare the job; return the reason if that fails, else an empty dict."""
    try:
        job.prepare()
        prepare = getattr(job.load(), "prepare", None)
        # If the job runs clusters, build the protocol's schemas here and not in each child.
        run = sys.modules.get("minikafka.sim.scenario")
        if prepare is None and run is not None:
            prepare = run.prepare
        if prepare is not None:
            prepare()
        chance = sys.modules.get("minikafka.sim.engine.plug_chance")
        if chance is not None:
            chance.made_at_import()  # else each child would search
    except JobRefused as error:
        return {"refused": str(error)}
    except BaseException as error:  # noqa: BLE001 - a test module may raise anything
        why = f"{type(error).__name__}: {error}"
        return {"failed": why, "traceback": traceback.format_exc()}
    return {}


def _serve(job: Job, control: socket.socket) -> None:
    """Fork a supervisor for each byte."""
    sys.stdout.flush()
    sys.stderr.flush()
    # Let the kernel reap the children: waiting for them would change this process's memory.
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    gc.collect()
    # Children share memory pages until they write to them. The collector would write to them.
    gc.freeze()
    while os.read(0, 1):
        if not os.fork():
            _supervise(job, control)
    with contextlib.suppress(ChildProcessError):
        os.waitpid(-1, 0)  # until the last one has ended


def readable(*files: int | socket.socket, timeout_s: float | None = None) -> list[int]:
    """Wait until a file is readable or at its end; return the descriptors of such files.

    `select.select` refuses descriptors above 1,023.
    """
    poll = select.poll()
    for file in files:
        poll.register(file, select.POLLIN)
    return [found for found, _ in poll.poll(None if timeout_s is None else timeout_s * 1000)]


def read_line(stream: socket.socket) -> bytes:
    """Return the data up to the end of a line or of the stream."""
    line = bytearray()
    while not line.endswith(b"\n"):
        data = stream.recv(1 << 16)
        if not data:
            break
        line += data
    return bytes(line)


def _supervise(job: Job, control: socket.socket) -> NoReturn:
    """Fetch a seed and run it in a child; send a report if the child dies or hangs."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    with open(os.devnull, "rb") as nothing:
        os.dup2(nothing.fileno(), 0)
    _, descriptors, _, _ = socket.recv_fds(control, 1, 1)
    control.close()
    stream = socket.socket(fileno=descriptors[0])
    asked: dict[str, Any] = json.loads(read_line(stream) or b"{}")
    if asked:
        ended, running = os.pipe()
        child = os.fork()
        if child == 0:
            os.close(ended)
            _run(job, stream, **asked)
        os.close(running)
        with contextlib.suppress(ConnectionError):
            _watch(stream, child, ended, asked["seed"], asked["wall_limit_s"])
    os._exit(0)


def _watch(
    stream: socket.socket, child: int, ended: int, seed: int, wall_limit_s: float
) -> None:
    patience_s = _LIMITS_REAL * wall_limit_s + min(wall_limit_s, _GRACE_S_MAX)
    # Wait until the child ends, the runner closes the socket, or the time is over.
    events = readable(ended, stream, timeout_s=patience_s)
    if ended not in events:
        os.kill(child, signal.SIGKILL)
    _, status = os.waitpid(child, 0)
    code = os.waitstatus_to_exitcode(status)
    if not events:
        text = "it used up its real time and did not say where: killed"
        _send(stream, Report(seed, violations=["wall-clock"], text=text))
    elif code != 0:
        how = f"killed by {signal.Signals(-code).name}" if code < 0 else f"exit code {code}"
        text = f"the process ended without a report: {how}"
        _send(stream, Report(seed, violations=["crash"], text=text))


def _send(stream: socket.socket, report: Report) -> None:
    # Start a new line: a killed child may have written a part of its report.
    stream.sendall(b"\n" + json.dumps(report.as_dict()).encode() + b"\n")


def _run(
    job: Job, stream: socket.socket, seed: int, trace_file: str | None, wall_limit_s: float
) -> NoReturn:
    """Run one seed, then exit without the interpreter's cleanup."""
    gc.disable()
    _limit(stream, seed, wall_limit_s)
    try:
        report = job.run(seed, trace_file)
    except BaseException as error:  # noqa: BLE001 - the child must report and exit
        name = f"error:{type(error).__name__}"
        report = Report(seed, violations=[name], text=traceback.format_exc())
    _leave(stream, report)


def _leave(stream: socket.socket, report: Report) -> NoReturn:
    signal.setitimer(signal.ITIMER_REAL, 0)
    _send(stream, report)
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(0)


def _limit(stream: socket.socket, seed: int, wall_limit_s: float) -> None:
    """Set an alarm that reports the stack and exits when the run exceeds its time limit."""
    alarms = 0

    def on_alarm(_: int, frame: FrameType | None) -> None:
        nonlocal alarms
        alarms += 1
        spent = resource.getrusage(resource.RUSAGE_SELF)
        if alarms < _LIMITS_REAL and spent.ru_utime + spent.ru_stime < wall_limit_s:
            signal.setitimer(signal.ITIMER_REAL, wall_limit_s)
            return
        stack = "".join(traceback.format_stack(frame))
        limit = (
            f"{wall_limit_s:g} s of processor time, or {_LIMITS_REAL} times that of real time"
        )
        text = f"not done within {limit}; it was here:\n{stack}"
        _leave(stream, Report(seed, violations=["wall-clock"], text=text))

    signal.signal(signal.SIGALRM, on_alarm)
    signal.setitimer(signal.ITIMER_REAL, wall_limit_s)
