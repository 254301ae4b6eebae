"""`minikafka up --detach` and `minikafka down`. The cluster runs in `detached_process.py`."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from math import inf
from pathlib import Path

import msgspec
from msgspec.structs import replace

from minikafka.cli.detached.start_preview import warn_about_addresses_to_open
from minikafka.cli.discovery.project_state import (
    ProjectState,
    RecordedCluster,
    current_project,
    foreground_project,
    own_project,
)
from minikafka.cli.discovery.start_request import StartRequest, format_command_in, request_with_copied_pipes
from minikafka.cli.terminal.failures import CommandFailed, UsageFailed
from minikafka.cli.terminal.output import print_to_stderr, relay_text
from minikafka.cli.terminal.running import interrupt_on_signals, yield_elapsed_seconds_until_timeout
from minikafka.system import background_popen_options, close_locked, describe_exit_code, is_private_to_user, open_locked
lazy from minikafka.cli.detached.repeated_start import keep_losses_for_restart, repair_or_prepare_restart

COMMAND = "minikafka up"
_OTHER_COMMAND_S = 600.0
"""The time that another start or stop of the same cluster may take."""
_ANSWER_S = 60.0
_PROGRAM = (
    "import sys; sys.path.append(sys.argv[1]); "
    "from minikafka.cli.detached.detached_process import main; sys.exit(main())"
)


def join_project(project: Path) -> None:
    """Let commands in the current directory use the cluster of a project file above it.

    Raises:
        CommandFailed: a directory in between has its own cluster, which commands would prefer.
    """
    here = Path.cwd()
    for folder in (here, *here.parents)[: len(here.parts) - len(project.parts)]:
        state = ProjectState.for_directory(folder)
        if state.is_cluster_starting_or_running() or state.record.exists():
            raise CommandFailed(
                COMMAND,
                f"{folder} has a cluster of its own; add --no-project-file to use it, or stop it "
                "first. To stop it, run: " + format_command_in(str(folder), "minikafka down"),
            )
        state.project_mark.unlink(missing_ok=True)


def start_background_cluster(request: StartRequest) -> int:
    """Make the cluster of the current directory run as requested, and print its addresses."""
    options = request.options
    if options.in_container:
        raise UsageFailed(COMMAND, "a container exits with its command: leave out --detach")
    try:
        msgspec.json.encode([options, str(Path.cwd())])
    except UnicodeEncodeError:
        problem = "--detach needs the current directory and all options to be valid UTF-8"
        raise UsageFailed(COMMAND, f"{problem}; rename the folder or leave out --detach") from None
    request = replace(request, typed=request.typed | {"detach": True})
    state = ProjectState.for_directory(Path.cwd())
    _create_private_state_folder(state)
    with interrupt_on_signals() as signals:
        try:
            with hold_lock(state.start_lock), request_with_copied_pipes(state, request) as readable:
                if request.has_project_file:
                    warn_about_addresses_to_open(readable.readable_options)
                cluster = _reuse_or_start_cluster(state, readable)
        except KeyboardInterrupt:
            return 128 + (signals[0] if signals else signal.SIGINT)
    if isinstance(cluster, int):
        return cluster
    _remember_data_folder(state, cluster)
    if request.has_project_file and foreground_project(Path.cwd()):
        print_to_stderr(f"{COMMAND}: this project also has a foreground cluster, but commands use the detached one")
    sys.stdout.write(cluster.output)
    sys.stdout.flush()
    if cluster.token and cluster.console_url and sys.stderr.isatty():
        print_to_stderr(f"The console is at {cluster.console_url}")
    print_to_stderr(f"Stop the cluster with `minikafka down`. Its log is {state.log}")
    return 0


def _create_private_state_folder(state: ProjectState) -> None:
    try:
        for folder in (state.folder.parent, state.folder):
            folder.mkdir(0o700, parents=True, exist_ok=True)
    except OSError as error:
        fix = "set XDG_STATE_HOME (on Windows, LOCALAPPDATA) to a writable folder"
        raise CommandFailed(COMMAND, f"cannot create {state.folder}: {error.strerror}; {fix}") from error
    if not is_private_to_user(state.folder):
        raise CommandFailed(COMMAND, f"other users have access to {state.folder}; delete it")


def acquire_lock(lock: Path) -> int:
    """Wait for a lock, and return its descriptor."""
    lock.touch(0o600)
    for _ in yield_elapsed_seconds_until_timeout(_OTHER_COMMAND_S):
        if (descriptor := open_locked(lock)) is not None:
            return descriptor
    raise CommandFailed(COMMAND, "another start of this cluster has not finished; run minikafka down")


@contextmanager
def hold_lock(lock: Path) -> Iterator[None]:
    """Wait for a lock, and release it after the block."""
    descriptor = acquire_lock(lock)
    try:
        yield
    finally:
        close_locked(descriptor)


def _find_running_cluster(state: ProjectState) -> RecordedCluster | None:
    """Return the cluster that already runs, after waiting for one that starts or stops."""
    for _ in yield_elapsed_seconds_until_timeout(_OTHER_COMMAND_S):
        if not state.is_cluster_running():
            return None
        cluster = state.cluster_if_ready()
        if cluster is not None and not state.stop_request.exists():
            if cluster.is_too_old_to_repair:
                raise CommandFailed(COMMAND, "a much older minikafka runs this cluster; run `minikafka down` first")
            # A process whose folder is gone exits instead of answering.
            if state.ask(None, _ANSWER_S) is not None:
                return cluster
            if state.is_cluster_running():
                message = f"the cluster does not respond; kill process {cluster.process_id}"
                raise CommandFailed(COMMAND, message)
    raise CommandFailed(COMMAND, f"the former cluster does not respond; see {state.log}")


def _reuse_or_start_cluster(state: ProjectState, request: StartRequest) -> RecordedCluster | int:
    """Return the cluster once it is usable as requested, or the exit code of a failed start."""
    if (cluster := _find_running_cluster(state)) is not None:
        restart = repair_or_prepare_restart(state, cluster, request)
        if restart is None:
            return state.recorded_cluster() or cluster
        request = restart
        state.stop_request.touch(0o600)
        _find_running_cluster(state)
        keep_losses_for_restart(cluster)
    return _start_detached_process(state, request)


def _remember_data_folder(state: ProjectState, cluster: RecordedCluster) -> None:
    with suppress(OSError):  # only a note depends on it
        state.write_file_atomically(state.last_data, os.fsencode(cluster.data_folder or ""))


def _previous_data_folder(state: ProjectState) -> str | None:
    if (killed := state.recorded_cluster()) is not None:
        return killed.data_folder
    folder = os.fsdecode(state.last_data.read_bytes()) if state.last_data.exists() else ""
    return folder if os.path.isdir(folder) else None


def _start_detached_process(state: ProjectState, request: StartRequest) -> RecordedCluster | int:
    """Start the cluster's process; return the ready cluster, or the exit code of a failure."""
    starts_empty = not request.options.data and not request.options.import_from
    if starts_empty and (folder := _previous_data_folder(state)):
        print_to_stderr(f"{COMMAND}: this cluster starts empty; the previous one had --data {folder}")
    state.record.unlink(missing_ok=True)
    state.stop_request.unlink(missing_ok=True)
    state.log.touch(0o600)
    with state.log.open("wb") as log:
        # With -P, the project's own modules cannot hide those that minikafka imports.
        process = subprocess.Popen(
            [sys.executable, "-P", "-c", _PROGRAM, str(Path(__file__).parents[3])],
            stdin=subprocess.PIPE,
            stdout=log,
            stderr=log,
            **background_popen_options(),
        )
    try:
        assert process.stdin is not None
        with process.stdin:  # other users could see passwords in arguments
            process.stdin.write(msgspec.json.encode(request))
        for _ in yield_elapsed_seconds_until_timeout(inf):  # loading a large input has no time limit
            cluster = state.cluster_if_ready()
            if cluster is not None or process.poll() is not None:
                break
    except KeyboardInterrupt:
        state.stop_request.touch(0o600)
        process.wait()
        raise
    notes = state.log.read_bytes()[: cluster.start_log_bytes if cluster else None]
    relay_text(sys.stderr, request.restore_file_names(notes.decode("utf-8", "replace")))
    if cluster is None and process.returncode > 0 and not notes.endswith(b"\n"):
        raise CommandFailed(
            COMMAND, f"the start has failed, and {state.log} lacks the reason; check if the disk is full"
        )
    if cluster is None and process.returncode <= 0:
        ending = describe_exit_code(process.returncode)
        raise CommandFailed(COMMAND, f"the cluster was stopped before it was ready ({ending})")
    return cluster or process.returncode


def describe_foreground_cluster() -> str:
    """Return a clause to append to a message if commands here use a foreground cluster."""
    state = current_project()
    cluster = state.cluster_if_ready() if state is not None and state.is_foreground else None
    if cluster is None:
        return ""
    return f"; its cluster runs in the foreground (process {cluster.process_id}), where it logs and Ctrl-C stops it"


def stop_background_cluster(timeout_s: float) -> int:
    """Ask the cluster of this project to stop, and wait until its process has exited."""
    command = "minikafka down"
    state = own_project()
    if state is None or not (state.is_cluster_starting_or_running() or state.record.exists()):
        print_to_stderr(f"{command}: no detached cluster is running for this directory{describe_foreground_cluster()}")
        return 0
    was_running = state.is_cluster_running()
    stopped = state.cluster_if_ready()
    if (recorded := state.recorded_cluster()) and recorded.directory:
        _remember_data_folder(state, recorded)
    for _ in yield_elapsed_seconds_until_timeout(timeout_s):
        if not state.is_cluster_starting_or_running():
            break
        state.stop_request.touch(0o600)
    else:
        cluster = state.cluster_if_ready()
        process = "the cluster" if cluster is None else f"the cluster (process {cluster.process_id})"
        raise CommandFailed(command, f"{process} has not stopped after {timeout_s:g} s; see {state.log}")
    if state.record.exists():
        state.record.unlink(missing_ok=True)
        if was_running:
            raise CommandFailed(command, f"the cluster has failed while it stopped; see {state.log}")
        print_to_stderr(f"{command}: the cluster was no longer running; its log is {state.log}")
    elif stopped is not None:
        data = (
            f"its data folder is {stopped.data_folder}"
            if stopped.data_folder
            else "its data was in memory, and is gone"
        )
        print_to_stderr(f"{command}: stopped the cluster of {stopped.directory}; {data}")
    return 0
