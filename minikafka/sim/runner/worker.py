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
A supervisor reads `{"seed": 17, "trace_file": null, "processor_limit_s": 120}` from its socket, perhaps
with `"options"` of that seed. It writes an empty line at once. Its child may write a line with a JSON
string for each report of progress, and then a line with the report. If a socket is closed, its seed
ends, so no process survives the runner.

Output of the target goes to standard error. `template.py` starts the worker.
"""

import contextlib
import gc
import json
import os
import selectors
import signal
import socket
import sys
import time
import traceback
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from types import FrameType
from typing import Any, NoReturn

from minikafka import system
from minikafka.sim.engine.sim_errors import advice_for_failed_import
from minikafka.sim.runner.job import Job, JobRefused, Report

_LIMITS_REAL = 3
"""A run's limit of real time, as a multiple of its limit of processor time. The machine may be
busy with other work, or be suspended for a while.
"""

_GRACE_S = 5.0
"""Real seconds in which a hanging child can report its stack, before it is killed."""

_processor_s = partial(time.process_time)
"""A run replaces the clocks that a module refers to, but not the one in this object."""

type OnProgress = Callable[[int, str], None]
"""Gets a seed, and a text about its progress."""

_senders: list[Callable[[bytes], object]] = []
"""In the process of a seed, the function that writes to the runner."""


def report_progress(text: str) -> None:
    """Tell the runner what the seed of this process is doing."""
    for send in _senders:
        send(json.dumps(text).encode() + b"\n")


def take_progress(output: bytearray) -> Iterator[str]:
    """Remove the complete lines of progress from the start of a seed's output, and yield their texts."""
    while output.startswith((b'"', b"\n")) and (end := output.find(b"\n") + 1):
        line = output[:end].strip()
        del output[:end]
        if line:
            yield json.loads(line)


def load_job_and_run_seeds(control: socket.socket) -> None:
    """Import the target, report this, and fork until the runner has no more seeds."""
    control.set_inheritable(False)
    # Read byte by byte: the bytes after the line are requests for seeds.
    line = bytearray()
    while (byte := os.read(0, 1)) != b"\n":
        if not byte:
            return  # the runner has ended
        line += byte
    job = load_job_and_reply(json.loads(line), control.sendall)
    if job is not None:
        _fork_supervisor_per_seed(job, control)


def load_job_and_reply(job_request: dict[str, Any], send: Callable[[bytes], object]) -> Job | None:
    """Import the target, and send the answer; return None if the job cannot run."""
    _set_environment(job_request["environment"])
    sys.path[:] = job_request["path"]
    job = Job(**job_request["job"])
    answer = _prepare_job_or_describe_error(job)
    send(json.dumps(answer).encode() + b"\n")
    return None if answer else job


def _set_environment(variables: dict[str, str]) -> None:
    for name in os.environ.keys() - variables.keys():
        del os.environ[name]
    os.environ.update(variables)


def _prepare_job_or_describe_error(job: Job) -> dict[str, str]:
    """Import and prepare the job; return the reason if that fails, else an empty dict."""
    try:
        job.import_modules_and_check_options()
        prepare = getattr(job.import_target(), "prepare", None)
        # If the job runs clusters, build the protocol's schemas here and not in each child.
        run = sys.modules.get("minikafka.sim.scenario")
        if prepare is None and run is not None:
            prepare = run.warm_up_simulator
        if prepare is not None:
            prepare()
        chance = sys.modules.get("minikafka.sim.engine.plug_chance")
        if chance is not None:
            chance.find_import_time_rngs()  # else each child would search
    except JobRefused as error:
        return {"refused": str(error)}
    except BaseException as error:  # noqa: BLE001 - a test module may raise anything
        why = f"{type(error).__name__}: {error}{advice_for_failed_import(error)}"
        return {"failed": why, "traceback": traceback.format_exc()}
    return {}


def _fork_supervisor_per_seed(job: Job, control: socket.socket) -> None:
    """Fork a supervisor for each byte."""
    sys.stdout.flush()
    sys.stderr.flush()
    # Let the kernel reap the children: waiting for them would change this process's memory.
    system.set_child_reaping(by_kernel=True)
    gc.collect()
    # Children share memory pages until they write to them. The collector would write to them.
    gc.freeze()
    while os.read(0, 1):
        if not system.fork():
            _run_seed_in_supervised_child(job, control)
    with contextlib.suppress(ChildProcessError):
        os.waitpid(-1, 0)  # until the last one has ended


def wait_readable(*files: int | socket.socket, timeout_s: float | None = None) -> list[int]:
    """Wait until a file is readable or at its end; return the descriptors of such files.

    `select.select` refuses descriptors above 1,023, and some Pythons for macOS lack `select.poll`.
    """
    with selectors.DefaultSelector() as selector:
        for file in files:
            selector.register(file, selectors.EVENT_READ)
        return [key.fd for key, _ in selector.select(timeout_s)]


def read_line(stream: socket.socket) -> bytes:
    """Return the data up to the end of a line or of the stream."""
    line = bytearray()
    while not line.endswith(b"\n"):
        data = stream.recv(1 << 16)
        if not data:
            break
        line += data
    return bytes(line)


def _run_seed_in_supervised_child(job: Job, control: socket.socket) -> NoReturn:
    """Fetch a seed and run it in a child; send a report if the child dies or hangs."""
    system.set_child_reaping(by_kernel=False)
    with open(os.devnull, "rb") as nothing:
        os.dup2(nothing.fileno(), 0)
    descriptors = system.receive_descriptors(control, 1)
    control.close()
    stream = socket.socket(fileno=descriptors[0])
    asked: dict[str, Any] = {}
    with contextlib.suppress(ConnectionError):
        stream.sendall(b"\n")
        asked = json.loads(read_line(stream) or b"{}")
    if asked:
        ended, running = os.pipe()
        child = system.fork()
        if child == 0:
            os.close(ended)
            run_seed_and_exit(job, stream.sendall, **asked)
        os.close(running)
        with contextlib.suppress(ConnectionError):
            _wait_for_child_and_report_failure(stream, child, ended, asked["seed"], asked["processor_limit_s"])
    os._exit(0)


def _wait_for_child_and_report_failure(
    stream: socket.socket, child: int, exit_pipe: int, seed: int, processor_limit_s: float
) -> None:
    # Wait until the child ends, the runner closes the socket, or the time is over.
    events = wait_readable(exit_pipe, stream, timeout_s=kill_timeout_s(processor_limit_s))
    if exit_pipe not in events:
        system.kill_process(child)
    _, status = os.waitpid(child, 0)
    code = os.waitstatus_to_exitcode(status)
    if not events:
        stream.sendall(encode_report_line(build_timeout_report(seed)))
    elif code != 0:
        stream.sendall(encode_report_line(build_crash_report(seed, code)))


def kill_timeout_s(processor_limit_s: float) -> float:
    """Return the real seconds after which the process of a seed is killed."""
    return _LIMITS_REAL * processor_limit_s + _GRACE_S


def build_timeout_report(seed: int) -> Report:
    """Return the report of a seed whose process was killed after `kill_timeout_s`."""
    text = "it used up its real time and did not say where: killed"
    return Report(seed, violations=["wall-clock"], text=text)


def build_crash_report(seed: int, code: int) -> Report:
    """Return the report of a seed whose process has ended without a report."""
    text = f"the process ended without a report: {system.describe_exit_code(code)}"
    if code in (-signal.SIGABRT, -signal.SIGSEGV) and system.can_fork():
        text += "; if a library fails in a forked process, as Apple's frameworks do, set MINIKAFKA_NO_FORK=1"
    return Report(seed, violations=["crash"], text=text)


def encode_report_line(report: Report) -> bytes:
    """Return a report on a new line: a killed child may have written a part of its own report."""
    return b"\n" + json.dumps(report.as_dict()).encode() + b"\n"


def run_seed_and_exit(
    job: Job,
    send: Callable[[bytes], object],
    seed: int,
    trace_file: str | None,
    processor_limit_s: float,
    options: dict[str, Any] | None = None,
) -> NoReturn:
    """Run one seed within its time limit, send the report, and exit without any cleanup."""
    alarms = 0
    began_s = _processor_s()

    def report_and_exit(report: Report) -> NoReturn:
        end_alarms()
        send(encode_report_line(report))
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(0)

    def exit_if_over_time_limit(frame: FrameType | None) -> None:
        nonlocal alarms
        alarms += 1
        if alarms < _LIMITS_REAL and _processor_s() - began_s < processor_limit_s:
            return
        stack = "".join(traceback.format_stack(frame))
        limit = f"{processor_limit_s:g} s of processor time, or {_LIMITS_REAL} times that of real time"
        text = f"not done within {limit}; it was here:\n{stack}"
        report_and_exit(Report(seed, violations=["wall-clock"], text=text))

    if options:
        job = replace(job, options=job.options | options)
    _senders.append(send)
    gc.disable()
    end_alarms = system.start_repeating_alarm(processor_limit_s, exit_if_over_time_limit)
    try:
        report = job.run(seed, trace_file)
    except BaseException as error:  # noqa: BLE001 - the child must report and exit
        name = f"error:{type(error).__name__}"
        report = Report(seed, violations=[name], text=traceback.format_exc())
    report_and_exit(report)
