"""One template serves a process and those forked from it."""

import signal
import socket
import subprocess
import sys

import pytest

from minikafka import system
from minikafka.sim.runner.template import WorkerProcess

pytestmark = [pytest.mark.long, pytest.mark.realtime]

FORKS = """
import os
from minikafka.sim.runner.template import get_or_start_fork_server

ours = get_or_start_fork_server()
child = os.fork()
if child == 0:
    os._exit(get_or_start_fork_server() is not ours)
_, status = os.waitpid(child, 0)
assert status == 0, "the forked process has started a template of its own"
assert get_or_start_fork_server() is ours
ours.process.kill()
ours.process.wait()
assert get_or_start_fork_server() is not ours
"""


def test_fork_server_is_shared_by_forked_callers_and_replaced_if_it_dies() -> None:
    """A session that forks its tests imports the simulator once; a dead template is replaced."""
    subprocess.run([sys.executable, "-c", FORKS], check=True)


def test_worker_can_be_killed_before_it_has_a_job() -> None:
    """This happens after Ctrl-C during the import of an application."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        worker = WorkerProcess(theirs)
        worker.kill()
        assert worker.wait() == -signal.SIGKILL
        worker.close()


def test_worker_that_ends_just_before_its_kill_causes_no_error(monkeypatch) -> None:
    """A worker ends by itself after it has refused a job, and its keeper reaps it at once."""
    kill_process = system.kill_process

    def end_worker_and_then_kill(pid):
        worker.stdin.close()
        worker.wait()
        kill_process(pid)

    monkeypatch.setattr(system, "kill_process", end_worker_and_then_kill)
    ours, theirs = socket.socketpair()
    with ours, theirs:
        worker = WorkerProcess(theirs)
        worker.kill()
        assert worker.wait() >= 0
        worker.close()
