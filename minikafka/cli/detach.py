"""`minikafka up --detach` and `minikafka down`. The cluster runs in `detached_process.py`."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from math import inf
from pathlib import Path

import msgspec
from msgspec.structs import replace

from minikafka.cli.failures import CommandFailed, UsageFailed
from minikafka.cli.output import print_to_stderr
from minikafka.cli.project_state import DetachedCluster, ProjectState, current_project
from minikafka.cli.running import interrupt_on_signals, yield_elapsed_seconds_until_timeout
from minikafka.cli.up_options import UpOptions, flags_for_field
from minikafka.system import (
    background_popen_options,
    close_locked,
    describe_exit_code,
    is_private_to_user,
    open_locked,
)

COMMAND = "minikafka up"
_OTHER_COMMAND_S = 600.0
"""The time that another start or stop of the same cluster may take."""
_PROGRAM = (
    "import sys; sys.path.append(sys.argv[1]); "
    "from minikafka.cli.detached_process import main; sys.exit(main())"
)


def start_background_cluster(options: UpOptions) -> int:
    """Start the cluster of the current directory unless it runs, and print its addresses."""
    if options.in_container:
        raise UsageFailed(COMMAND, "a container exits with its command: leave out --detach")
    # The application that is being developed may need port 8080.
    options = replace(options, http_port=options.http_port or "0")
    state = ProjectState.for_directory(Path.cwd())
    _create_private_state_folder(state)
    with interrupt_on_signals() as signals:
        try:
            with _hold_lock(state.start_lock):
                cluster = _find_running_cluster(state, options) or _start_detached_process(
                    state, options
                )
        except KeyboardInterrupt:
            return 128 + (signals[0] if signals else signal.SIGINT)
    if isinstance(cluster, int):
        return cluster
    sys.stdout.write(cluster.output)
    sys.stdout.flush()
    print_to_stderr(f"Stop the cluster with `minikafka down`. Its log is {state.log}")
    return 0


def _create_private_state_folder(state: ProjectState) -> None:
    try:
        for folder in (state.folder.parent, state.folder):
            folder.mkdir(0o700, parents=True, exist_ok=True)
    except OSError as error:
        fix = "set XDG_STATE_HOME (on Windows, LOCALAPPDATA) to a writable folder"
        raise CommandFailed(
            COMMAND, f"cannot create {state.folder}: {error.strerror}; {fix}"
        ) from error
    if not is_private_to_user(state.folder):
        raise CommandFailed(COMMAND, f"other users have access to {state.folder}; delete it")


def acquire_lock(lock: Path) -> int:
    """Wait for a lock, and return its descriptor."""
    lock.touch(0o600)
    for _ in yield_elapsed_seconds_until_timeout(_OTHER_COMMAND_S):
        if (descriptor := open_locked(lock)) is not None:
            return descriptor
    raise CommandFailed(
        COMMAND, "another start of this cluster has not finished; run minikafka down"
    )


@contextmanager
def _hold_lock(lock: Path) -> Iterator[None]:
    descriptor = acquire_lock(lock)
    try:
        yield
    finally:
        close_locked(descriptor)


def _find_running_cluster(state: ProjectState, options: UpOptions) -> DetachedCluster | None:
    """Return the cluster that already runs, after waiting for one that starts or stops."""
    for _ in yield_elapsed_seconds_until_timeout(_OTHER_COMMAND_S):
        if not state.is_cluster_running():
            return None
        cluster = state.cluster_if_ready()
        if cluster is not None and not state.stop_request.exists():
            print_to_stderr(
                f"{COMMAND}: the cluster is already running{_describe_changed_options(cluster, options)}"
            )
            return cluster
    raise CommandFailed(COMMAND, f"the former cluster does not respond; see {state.log}")


def _describe_changed_options(cluster: DetachedCluster, options: UpOptions) -> str:
    wanted = msgspec.json.decode(msgspec.json.encode(options))
    changed = [
        flags_for_field(name)[0]
        for name, value in wanted.items()
        if cluster.options.get(name, value) != value
    ]
    if not changed:
        return ""
    return (
        f" with a different {', '.join(changed)}; to apply the change, run minikafka down first"
    )


def _start_detached_process(state: ProjectState, options: UpOptions) -> DetachedCluster | int:
    """Start the cluster's process; return the ready cluster, or the exit code of a failure."""
    state.record.unlink(missing_ok=True)
    state.stop_request.unlink(missing_ok=True)
    state.log.touch(0o600)
    with state.log.open("wb") as log:
        # With -P, the project's own modules cannot hide those that minikafka imports.
        process = subprocess.Popen(
            [sys.executable, "-P", "-c", _PROGRAM, str(Path(__file__).parents[2])],
            stdin=subprocess.PIPE,
            stdout=log,
            stderr=log,
            **background_popen_options(),
        )
    try:
        assert process.stdin is not None
        with process.stdin:  # other users could see passwords in arguments
            process.stdin.write(msgspec.json.encode(options))
        for _ in yield_elapsed_seconds_until_timeout(
            inf
        ):  # loading a large input has no time limit
            cluster = state.cluster_if_ready()
            if cluster is not None or process.poll() is not None:
                break
    except KeyboardInterrupt:
        state.stop_request.touch(0o600)
        process.wait()
        raise
    sys.stderr.write(state.log.read_text("utf-8", "replace"))
    if cluster is None and process.returncode <= 0:
        ending = describe_exit_code(process.returncode)
        raise CommandFailed(COMMAND, f"the cluster was stopped before it was ready ({ending})")
    return cluster or process.returncode


def stop_background_cluster(timeout_s: float) -> int:
    """Ask the cluster of this project to stop, and wait until its process has exited."""
    command = "minikafka down"
    state = current_project()
    if state is None:
        print_to_stderr(f"{command}: no detached cluster is running for this directory")
        return 0
    was_running = state.is_cluster_running()
    for _ in yield_elapsed_seconds_until_timeout(timeout_s):
        if not state.is_cluster_starting_or_running():
            break
        state.stop_request.touch(0o600)
    else:
        cluster = state.cluster_if_ready()
        process = (
            "the cluster" if cluster is None else f"the cluster (process {cluster.process_id})"
        )
        raise CommandFailed(
            command, f"{process} has not stopped after {timeout_s:g} s; see {state.log}"
        )
    if state.record.exists():
        state.record.unlink(missing_ok=True)
        if was_running:
            raise CommandFailed(
                command, f"the cluster has failed while it stopped; see {state.log}"
            )
        print_to_stderr(f"{command}: the cluster was no longer running; its log is {state.log}")
    return 0
