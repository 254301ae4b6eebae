"""The template: a process that has imported the simulator, and forks the workers.

    runner -- template: imports the simulator once, then forks for each job
                |-- keeper of one worker, which reports how the worker ended
                      |-- worker of one job (`worker.py`)

Importing the simulator takes seconds, and a test session may run dozens of jobs. The template
keeps no state from a job, so each worker starts from the same state. A worker treats its seeds
in the same way.

`WorkerProcess` is the runner's side. It passes the template one byte for each worker, and over a
socket four descriptors: the worker's control socket, its standard input, its output, and a pipe on
which the keeper writes the worker's process id and then its exit code, one line each.
"""

import atexit
import contextlib
import faulthandler
import gc
import os
import socket
import subprocess
import sys
import threading
from importlib import import_module
from pathlib import Path
from typing import IO, NoReturn

from minikafka import system
from minikafka.sim.runner.worker import load_job_and_run_seeds, wait_readable

_KILLED = -9
_SIMULATOR = "minikafka.sim.scenario"
_OF_TESTS = ("aiokafka", "pytest")
"""Modules that most simulated tests import, if they are installed. Each such test is a job."""

_READ_AT_START = ("PYTHON", "LD_", "DYLD_", "LANG", "LC_", "TZ", "MALLOC_", "OPENSSL_")
"""Prefixes of the environment variables that take effect only when a process starts. A worker
sets the other variables itself.
"""


def main() -> None:
    """Import the modules in `argv`, prepare the simulator, and fork until the runner ends."""
    system.disable_address_randomization()
    faulthandler.enable()
    control = socket.socket(fileno=int(sys.argv[1]))
    control.set_inheritable(False)
    for name in sys.argv[3:]:
        with contextlib.suppress(ImportError):
            import_module(name)
    for name in sys.argv[2:3]:
        import_module(name).warm_up_simulator()
    # Let the kernel reap the children: waiting for them would change this process's memory.
    system.set_child_reaping(by_kernel=True)
    chance = sys.modules.get("minikafka.sim.engine.plug_chance")
    if chance is not None:
        chance.find_import_time_rngs()
    gc.collect()
    gc.freeze()
    if chance is not None:
        chance.exclude_gc_frozen_objects_from_rng_search()
    while os.read(0, 1):
        if not system.fork():
            _fork_and_supervise_worker(control)


def _fork_and_supervise_worker(control: socket.socket) -> NoReturn:
    """Start a worker, and report its process id and its exit code."""
    system.set_child_reaping(by_kernel=False)
    descriptors = system.receive_descriptors(control, 4)
    control.close()
    job_control, job_input, output, status = descriptors
    worker = system.fork()
    if worker == 0:
        system.detach_from_terminal()  # only the runner gets Ctrl-C, and then ends the worker
        os.close(status)
        for descriptor, number in ((job_input, 0), (output, 1), (output, 2)):
            os.dup2(descriptor, number)
        os.close(job_input)
        os.close(output)
        load_job_and_run_seeds(socket.socket(fileno=job_control))
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(0)
    for descriptor in (0, job_control, job_input, output):
        os.close(descriptor)
    with contextlib.suppress(BrokenPipeError):
        os.write(status, b"%d\n" % worker)
        _, ended = os.waitpid(worker, 0)
        os.write(status, b"%d\n" % os.waitstatus_to_exitcode(ended))
    os._exit(0)


class _ForkServer:
    """The template process, from which the workers of this process are forked."""

    def __init__(self, variables: dict[str, str], simulates: bool) -> None:
        self.variables = variables
        self.simulates = simulates
        self.control, theirs = socket.socketpair()
        with theirs:
            self.process = subprocess.Popen(
                # -P: do not import modules from the current directory.
                [
                    sys.executable,
                    "-P",
                    "-m",
                    "minikafka.sim.runner.template",
                    str(theirs.fileno()),
                    *_modules_to_preload(simulates),
                ],
                stdin=subprocess.PIPE,
                stdout=2,
                bufsize=0,
                env=variables,
                pass_fds=[theirs.fileno()],
                start_new_session=True,
            )

    @property
    def is_running(self) -> bool:
        """True until the template ends, also in processes that were forked from the runner."""
        return not wait_readable(self.control, timeout_s=0)  # readable only at EOF

    def close(self) -> None:
        """End the process; workers that still run end by themselves."""
        assert self.process.stdin is not None
        self.process.stdin.close()
        self.control.close()
        self.process.wait()


def _modules_to_preload(uses_simulator: bool) -> list[str]:
    """Return the modules that the template imports.

    The list is fixed for runs with pytest and for runs without. If it followed the runner's
    imports, the same seed would get other object addresses.
    """
    if not uses_simulator:
        return []
    if "pytest" not in sys.modules:
        return [_SIMULATOR]
    return [_SIMULATOR, *_OF_TESTS]


_lock = threading.Lock()
_started: list[_ForkServer] = []
"""The templates of this process, the newest one last."""

_TEMPLATES_MAX = 2
"""One for the usual environment, and one for a test that changes it."""


def get_or_start_fork_server() -> _ForkServer:
    """Return the template for this environment; start it if there is none."""
    variables = worker_environment()
    simulates = _SIMULATOR in sys.modules
    for template in _started:
        suits = _env_vars_read_at_startup(template.variables) == _env_vars_read_at_startup(variables)
        if suits and template.simulates >= simulates and template.is_running:
            return template
    while len(_started) >= _TEMPLATES_MAX:
        _started.pop(0).close()
    _started.append(_ForkServer(variables, simulates))
    return _started[-1]


def _env_vars_read_at_startup(variables: dict[str, str]) -> dict[str, str]:
    return {name: value for name, value in variables.items() if name.startswith(_READ_AT_START)}


@atexit.register
def _stop_fork_servers() -> None:
    while _started:
        _started.pop().close()


def worker_environment() -> dict[str, str]:
    """Return this process's environment, with a fixed hash seed and this package's path."""
    home = str(Path(__file__).resolve().parents[3])
    paths = [path for path in (os.environ.get("PYTHONPATH"), home) if path]
    ours = {name: value for name, value in os.environ.items() if name != "PYTEST_CURRENT_TEST"}
    return {**ours, "PYTHONHASHSEED": "0", "PYTHONPATH": os.pathsep.join(paths)}


class WorkerProcess:
    """A new worker, forked from the template of this process.

    Args:
        control: the worker's end of its control socket.

    Attributes:
        stdin: the worker's standard input.
    """

    def __init__(self, control: socket.socket) -> None:
        theirs, ours = os.pipe()
        self.stdin: IO[bytes] = open(ours, "wb", buffering=0)  # noqa: SIM115 - see `close`
        self._status, status = os.pipe()
        self._lines = b""
        try:
            with _lock:
                template = get_or_start_fork_server()
                given = [control.fileno(), theirs, 2, status]
                system.send_descriptors(template.control, given)
                assert template.process.stdin is not None
                template.process.stdin.write(b"+")
                # The descriptors have arrived when the keeper writes. The template may also end.
                wait_readable(self._status, template.control)
        except BaseException:
            self.stdin.close()
            os.close(self._status)
            raise
        finally:
            os.close(theirs)
            os.close(status)

    def poll(self, timeout_s: float | None = 0.0) -> int | None:
        """Return the exit code, negative for a signal; None if still running at the timeout."""
        while self._lines.count(b"\n") < 2:
            if not wait_readable(self._status, timeout_s=timeout_s):
                return None
            data = os.read(self._status, 100)
            if not data:  # its keeper was killed
                return _KILLED
            self._lines += data
        return int(self._lines.split()[1])

    def wait(self) -> int:
        """Wait until the worker has ended, and return its exit code."""
        code = self.poll(None)
        assert code is not None
        return code

    def kill(self) -> None:
        """Kill the worker with SIGKILL."""
        while self.poll() is None and not self._lines:  # `poll` reads the line with its id
            wait_readable(self._status)
        if self.poll() is None:
            with contextlib.suppress(ProcessLookupError):  # the keeper reaps it before it writes the exit code
                system.kill_process(int(self._lines))

    def close(self) -> None:
        """Close the pipes, and wait until the worker has ended."""
        self.stdin.close()
        self.wait()
        os.close(self._status)


if __name__ == "__main__":
    main()
