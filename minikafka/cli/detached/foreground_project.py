"""`minikafka up` in the foreground keeps a record, as a detached cluster does: within a project, or for its token."""

import asyncio
import io
import os
import shutil
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stderr, suppress
from functools import partial
from pathlib import Path

from minikafka.cli.detached.cluster_record import POLL_S, ClusterRecorder
from minikafka.cli.detached.cluster_repair import ClusterRepair
from minikafka.cli.detached.detach import COMMAND, hold_lock
from minikafka.cli.discovery.project_state import OTHER_PORT_MARKS, Health, ProjectState, foreground_project
from minikafka.cli.discovery.start_request import StartRequest
from minikafka.cli.serving.open_addresses import warn_about_open_addresses
from minikafka.cli.serving.up import HTTP_PORT, PORT, StartedCluster, serve_cluster, serve_in_foreground
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cli.terminal.running import run_until_signal
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.polling import cancel_and_wait
from minikafka.core.base.cluster_variables import TOKEN_VARIABLE


def run_project_in_foreground(request: StartRequest, folder: Path) -> int:
    """Run a cluster until a signal.

    Args:
        folder: that of the project file, even if the request ignores the file.
    """
    project = ProjectState.for_directory(folder)
    if request.has_project_file and (project.is_cluster_running() or foreground_project(folder)):
        print_to_stderr(
            f"{COMMAND}: this project already has a running cluster; "
            "to use this one, give commands its address with --bootstrap-server or --http"
        )
    marks = _mark_other_ports(request.options)
    with ExitStack() as stack:
        try:
            state = stack.enter_context(temporary_state(project, is_scratch=not request.has_project_file, marks=marks))
        except OSError as error:
            _warn_that_unrecorded(request, error)
            work = serve_in_foreground
        else:
            work = partial(_serve_with_record, state, request)
        before_start = partial(_warn_if_open, request)
        return run_until_signal(serve_cluster(request.options, work, before_start=before_start, typed=request.typed))


async def serve_with_recorded_token(options: UpOptions, started: StartedCluster) -> None:
    """Serve a cluster without a project file. Its record is the only place where commands find the generated token."""
    request = StartRequest(options, typed={})
    with ExitStack() as stack:
        try:
            state = stack.enter_context(temporary_state(ProjectState.for_directory(Path.cwd()), is_scratch=True))
        except OSError as error:
            _warn_that_token_is_unrecorded(started, error)
            await serve_in_foreground(started)
        else:
            await _serve_with_record(state, request, started)


def _warn_that_token_is_unrecorded(started: StartedCluster, error: Exception) -> None:
    if started.token is not None and not os.environ.get(TOKEN_VARIABLE):
        print_to_stderr(
            f"{COMMAND}: cannot record the generated token ({error}); "
            f"to use the HTTP API from commands, set {TOKEN_VARIABLE} before the start"
        )


def _mark_other_ports(options: UpOptions) -> str:
    """Return the marks that spare commands the wait for this start, which may itself wait for their output."""
    marks = ""
    # The later brokers use the following ports, so a lower port can lead to the default one.
    is_other = not 0 < options.port <= PORT if isinstance(options.port, int) else PORT not in options.listed_ports
    if options.port is not None and is_other:
        marks += OTHER_PORT_MARKS["--bootstrap-server"]
    if options.http_port is not None and options.http_port.strip().lstrip("0") != str(HTTP_PORT):
        marks += OTHER_PORT_MARKS["--http"]
    return marks


@contextmanager
def temporary_state(project: ProjectState, *, is_scratch: bool, marks: str = "") -> Iterator[ProjectState]:
    """Yield a new, locked state. A project can run several clusters in the foreground."""
    for earlier in project.foreground_states():
        if earlier.record.exists() and not earlier.is_cluster_running():  # it was killed
            shutil.rmtree(earlier.folder, ignore_errors=True)
    project.folder.parent.mkdir(0o700, parents=True, exist_ok=True)
    started_ns = time.time_ns()  # noqa: TID251 - the names sort the clusters of different processes by age
    prefix = f"{project.foreground_prefix(is_scratch=is_scratch)}{started_ns}-"
    state = ProjectState(Path(tempfile.mkdtemp(prefix=prefix, suffix=marks, dir=project.folder.parent)))
    try:
        with hold_lock(state.run_lock):
            yield state
    finally:
        shutil.rmtree(state.folder, ignore_errors=True)


def _warn_if_open(request: StartRequest, cluster: AsyncCluster) -> None:
    if request.has_project_file:
        warn_about_open_addresses(cluster, request.options)


def _warn_that_unrecorded(request: StartRequest, error: Exception) -> None:
    # A test reads the first lines of a scratch cluster's output, and takes its addresses from there.
    if request.has_project_file:
        print_to_stderr(
            f"{COMMAND}: cannot record this cluster ({error}), so commands try only its declared address; "
            "give them another one with --bootstrap-server or --http"
        )


async def _serve_with_record(state: ProjectState, request: StartRequest, started: StartedCluster) -> None:
    # The record comes first, because a script may run a command as soon as it has read the addresses.
    try:
        with redirect_stderr(io.StringIO()):  # printing the addresses repeats the warnings
            recorder = ClusterRecorder(state, request, started)
        recorder.update()
    except (OSError, UnicodeEncodeError) as error:
        _warn_that_unrecorded(request, error)
        _warn_that_token_is_unrecorded(started, error)
        with suppress(OSError):
            state.run_lock.unlink()  # commands would otherwise wait for the record
        await serve_in_foreground(started)
        return
    answering = asyncio.create_task(_keep_record_and_report_health(state, recorder, ClusterRepair(started.cluster)))
    try:
        await serve_in_foreground(started)
    finally:
        await cancel_and_wait(answering)


async def _keep_record_and_report_health(state: ProjectState, recorder: ClusterRecorder, repair: ClusterRepair) -> None:
    async def report_health(_question: bytes) -> Health:
        return Health(repair.problems())

    while True:
        await asyncio.sleep(POLL_S)
        with suppress(OSError):  # a full disk or a deleted state must not stop the cluster
            recorder.update()
            await state.answer_questions(report_health)
