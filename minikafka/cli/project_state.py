"""The files that record the detached cluster of a project, which is a directory.

They are in a private folder of the user, so they are neither committed nor copied with the
project. The cluster's process holds a lock for as long as it lives. That lock, and not a process
id, says whether the cluster runs, because an id is given to another process after a crash.
"""

from __future__ import annotations

import hashlib
import os
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from minikafka.system import close_locked, is_private_to_user, open_locked, user_state_folder


class DetachedCluster(Struct, frozen=True):
    """A detached cluster that has become ready.

    Args:
        output: the lines that `minikafka up` prints.
        options: those with which it was started.
        process_id: only for messages.
        token: of the HTTP API and the registry.
        command_config: the path of its client settings, if it has TLS or SASL.
    """

    output: str
    options: dict[str, Any]
    process_id: int
    bootstrap_servers: str
    http_url: str | None
    registry_url: str | None
    token: str | None
    command_config: str | None


class ProjectState:
    """The folder with the files of one project.

    Attributes:
        start_lock: held by `up --detach` until the cluster is ready or has failed.
        run_lock: held by the cluster's process.
        record: a `DetachedCluster`. It exists from the time the cluster is ready until it has
            stopped cleanly.
        stop_request: the cluster stops when this file appears.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.start_lock = folder / "start.lock"
        self.run_lock = folder / "run.lock"
        self.record = folder / "cluster.json"
        self.stop_request = folder / "stop"
        self.log = folder / "cluster.log"
        self.client_settings = folder / "client.properties"

    @classmethod
    def for_directory(cls, project: Path) -> ProjectState:
        """Return the state of a directory, whether or not it has ever had a cluster."""
        name = os.fsencode(os.path.normcase(project.resolve()))
        return cls(_state_root_folder() / hashlib.sha256(name).hexdigest()[:16])

    def is_cluster_running(self) -> bool:
        """Return True if the cluster's process exists."""
        return _is_locked(self.run_lock)

    def is_cluster_starting_or_running(self) -> bool:
        """Return True if the cluster is starting or running."""
        return _is_locked(self.start_lock) or self.is_cluster_running()

    def cluster_if_ready(self) -> DetachedCluster | None:
        """Return the cluster if it runs and has become ready."""
        if self.is_cluster_running():
            with suppress(OSError, msgspec.DecodeError):
                return msgspec.json.decode(self.record.read_bytes(), type=DetachedCluster)
        return None

    def write_file_atomically(self, path: Path, data: bytes) -> None:
        """Write a private file, so that no reader sees a part of it."""
        unfinished = self.folder / "unfinished"
        unfinished.touch(0o600)
        unfinished.write_bytes(data)
        unfinished.replace(path)


def current_project() -> ProjectState | None:
    """Return the nearest project, from here upwards, whose cluster has not stopped cleanly."""
    try:
        here = Path.cwd()
    except FileNotFoundError:
        return None
    for state in map(ProjectState.for_directory, (here, *here.parents)):
        if is_private_to_user(state.folder) and (
            state.is_cluster_starting_or_running() or state.record.exists()
        ):
            return state
    return None


def detached_clusters() -> list[DetachedCluster]:
    """Return the running clusters of all projects of this user."""
    folders = (
        sorted(_state_root_folder().iterdir()) if os.path.isdir(_state_root_folder()) else []
    )
    clusters = (
        ProjectState(folder).cluster_if_ready()
        for folder in folders
        if is_private_to_user(folder)
    )
    return [cluster for cluster in clusters if cluster is not None]


def _state_root_folder() -> Path:
    return Path(user_state_folder(), "minikafka")


def _is_locked(path: Path) -> bool:
    if not path.exists():
        return False
    descriptor = open_locked(path)
    if descriptor is not None:
        close_locked(descriptor)
    return descriptor is None
