"""Dask clusters on loopback: in the process of a test, or in processes that it can kill."""

import gc
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

ignore_sockets_of_dask = pytest.mark.filterwarnings("ignore:unclosed <socket.socket:ResourceWarning")
"""Dask leaves a socket open if it cancels an attempt to connect. The brokers' sockets have another class."""


@contextmanager
def local_dask(folder: Path) -> Iterator[str]:
    """Run a scheduler and one worker with two threads, and yield the scheduler's address."""
    distributed = pytest.importorskip("distributed")
    with distributed.LocalCluster(
        n_workers=1,
        threads_per_worker=2,
        processes=False,
        protocol="tcp",  # for `inproc`, Dask looks for the route to an address on the internet
        host="127.0.0.1",
        # Even without a dashboard the scheduler serves HTTP, by default on a fixed port.
        dashboard_address="127.0.0.1:0",
        scheduler_kwargs={"dashboard": False},
        local_directory=str(folder),
    ) as cluster:
        yield cluster.scheduler_address
    gc.collect()  # while `ignore_sockets_of_dask` is active


class DaskProcesses(NamedTuple):
    """A scheduler and its workers. The address has the documented form, HOST:PORT."""

    address: str
    scheduler: subprocess.Popen[bytes]
    workers: list[subprocess.Popen[bytes]]


@contextmanager
def dask_processes(folder: Path) -> Iterator[DaskProcesses]:
    """Run a scheduler and two workers with one thread each. No nanny restarts a killed worker."""
    distributed = pytest.importorskip("distributed")
    file = str(folder / "scheduler.json")
    common = ["--host=127.0.0.1", "--no-dashboard", "--dashboard-address=127.0.0.1:0", f"--scheduler-file={file}"]
    with ExitStack() as stack:

        def start(role: str, *options: str) -> subprocess.Popen[bytes]:
            command = [sys.executable, "-m", f"distributed.cli.dask_{role}", *common, *options]
            process = stack.enter_context(subprocess.Popen(command, cwd=folder))
            stack.callback(process.kill)
            return process

        scheduler = start("scheduler", "--port=0")
        workers = [start("worker", "--nthreads=1", "--no-nanny", f"--local-directory={folder}") for _ in range(2)]
        with distributed.Client(scheduler_file=file, timeout=60, set_as_default=False) as client:
            client.wait_for_workers(len(workers), timeout=60)
            address = client.scheduler.address.removeprefix("tcp://")
        yield DaskProcesses(address, scheduler, workers)
