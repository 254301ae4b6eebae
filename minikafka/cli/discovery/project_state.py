"""The files that record the cluster of a project, which is a directory.

They are in a private folder of the user, so they are neither committed nor copied with the
project. The cluster's process holds a lock for as long as it lives. That lock, and not a process
id, says whether the cluster runs, because an id is given to another process after a crash.

A project has one folder for its detached cluster. Where a project file applies, each cluster in the
foreground has a further folder, which exists only while it runs. Such a cluster is called a scratch
cluster if it ignores the file.
"""

import hashlib
import os
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Literal

import msgspec
from msgspec import Struct
from msgspec.structs import replace
lazy import psutil

from minikafka.cli.discovery.project_search import find_project_file, folders_up_to_repository_root
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.system import close_locked, is_private_to_user, open_locked, user_state_folder, user_temporary_folder
lazy from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout

_FOREGROUND = "-foreground-"
_SCRATCH = "-scratch-"

AddressOption = Literal["--bootstrap-server", "--http"]
"""The option with which a command takes the address of its cluster."""
OTHER_PORT_MARKS: Mapping[AddressOption, str] = {"--bootstrap-server": "-other-port", "--http": "-other-http-port"}
"""In the name of a foreground cluster's folder, these say that it will not take the default address."""


class RecordedCluster(Struct, frozen=True):
    """A cluster that has become ready.

    Args:
        output: the lines that `minikafka up` prints.
        options: the options with which the cluster was started.
        process_id: the id of its process, which only messages use.
        bootstrap_servers: the brokers' addresses, as this machine reaches them.
        token: the token of the HTTP API and the registry.
        command_config: the path of its client settings, if it has TLS or SASL.
        directory: the project. This field and the later ones are missing in a record of 0.5.0.
        routes: where the brokers listen, by the advertised addresses that differ from that.
        settings: see `resolve_settings`.
        installation: the fingerprint of the code that the cluster runs.
        start_log_bytes: the size of the log when the cluster became ready.
        typed: the part of `options` that was on the command line; None in a record of 0.6.0.
        is_foreground: it runs in a terminal, so `up --detach` and `down` leave it alone.
        console_url: the address of the console, with the token if the cluster has generated it.
    """

    output: str
    options: dict[str, Any]
    process_id: int
    bootstrap_servers: str
    http_url: str | None
    registry_url: str | None
    token: str | None
    command_config: str | None
    directory: str = ""
    cluster_id: str | None = None
    routes: dict[str, tuple[str, int]] = {}
    settings: dict[str, str] = {}
    installation: str | None = None
    start_log_bytes: int = 0
    typed: dict[str, Any] | None = None
    is_foreground: bool = False
    console_url: str | None = None

    @property
    def is_too_old_to_repair(self) -> bool:
        """True if the record lacks what `up --detach` compares. `down` can still stop such a cluster."""
        return self.typed is None

    @property
    def data_folder(self) -> str | None:
        """The absolute path of `--data`; None if the data is in memory."""
        data = self.options.get("data")
        if not data:
            return None
        return self.settings.get("--data") or os.path.realpath(Path(self.directory, os.path.expanduser(data)))


class Health(Struct, frozen=True):
    """The answer of a cluster's process to `ProjectState.ask`.

    Args:
        problems: why the cluster is not fully usable.
        notes: lines that say what a repair has changed.
        error: why a step of the repair has failed.
    """

    problems: list[str]
    notes: str = ""
    error: str | None = None


class ProjectState:
    """The folder with the files of one project.

    Attributes:
        start_lock: held by `up --detach` until the cluster is ready or has failed.
        run_lock: held by the cluster's process.
        record: a `RecordedCluster`. It exists from the time the cluster is ready until it has
            stopped cleanly.
        stop_request: the cluster stops when this file appears.
        project_mark: exists once the directory has had a cluster of its own.
        last_data: contains the data folder of the latest cluster; empty if it was in memory.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.start_lock = folder / "start.lock"
        self.run_lock = folder / "run.lock"
        self.record = folder / "cluster.json"
        self.stop_request = folder / "stop"
        self.project_mark = folder / "project"
        self.last_data = folder / "last-data"
        self.log = folder / "cluster.log"
        self.client_settings = folder / "client.properties"

    @classmethod
    def for_directory(cls, project: Path) -> ProjectState:
        """Return the state of a directory, whether or not it has ever had a cluster."""
        name = os.fsencode(os.path.normcase(project.resolve()))
        return cls(_state_root_folder() / hashlib.sha256(name).hexdigest()[:16])

    @property
    def is_foreground(self) -> bool:
        """True if this is the folder of a foreground cluster."""
        return _FOREGROUND in self.folder.name or self.is_scratch

    @property
    def is_scratch(self) -> bool:
        """True if this is the folder of a foreground cluster that ignores the project file."""
        return _SCRATCH in self.folder.name

    def foreground_prefix(self, *, is_scratch: bool) -> str:
        """Return how the folders of this project's foreground clusters are named, beside this folder."""
        return self.folder.name + (_SCRATCH if is_scratch else _FOREGROUND)

    def foreground_states(self) -> list[ProjectState]:
        """Return the states of this project's foreground clusters, including killed ones; each kind oldest first."""
        return [state for state in all_projects() if state.folder.name.startswith(f"{self.folder.name}-")]

    def is_cluster_running(self) -> bool:
        """Return True if the cluster's process exists."""
        return _is_locked(self.run_lock)

    def is_cluster_starting_or_running(self) -> bool:
        """Return True if the cluster is starting or running."""
        return _is_locked(self.start_lock) or self.is_cluster_running()

    def cluster_if_ready(self) -> RecordedCluster | None:
        """Return the cluster if it runs and has become ready."""
        return self.recorded_cluster() if self.is_cluster_running() else None

    def recorded_cluster(self) -> RecordedCluster | None:
        """Return the cluster that has become ready, even if it was killed since."""
        try:
            cluster = msgspec.json.decode(self.record.read_bytes(), type=RecordedCluster)
        except OSError, msgspec.DecodeError:
            return None
        if not cluster.directory and self.is_cluster_running():
            with suppress(psutil.Error):
                return replace(cluster, directory=psutil.Process(cluster.process_id).cwd())
        return cluster

    def ask(self, repair: Struct | None, timeout_s: float) -> Health | None:
        """Return the cluster's health; None if its process has exited or does not answer.

        Args:
            repair: a `RepairRequest` that the cluster is to fulfil first.
        """
        question = self.folder / f"{os.getpid()}.question"
        answer = question.with_suffix(".answer")
        answer.unlink(missing_ok=True)
        self.write_file_atomically(question, msgspec.json.encode(repair))
        try:
            for _ in yield_elapsed_seconds_until_timeout(timeout_s):
                if answer.exists():
                    return msgspec.json.decode(answer.read_bytes(), type=Health)
                if not self.is_cluster_running():
                    break
            return None
        finally:
            question.unlink(missing_ok=True)
            answer.unlink(missing_ok=True)

    async def answer_questions(self, respond: Callable[[bytes], Awaitable[Health]]) -> None:
        """Answer the pending calls of `ask`, in the cluster's process."""
        for question in sorted(self.folder.glob("*.question")):
            try:
                text = question.read_bytes()
                question.unlink()
            except OSError:  # the command has given up, or no descriptor is free just now
                continue
            answer = msgspec.json.encode(await respond(text))
            self.write_file_atomically(question.with_suffix(".answer"), answer)

    def write_file_atomically(self, path: Path, data: bytes) -> None:
        """Write a private file, so that no reader sees a part of it."""
        unfinished = self.folder / f"{os.getpid()}.unfinished"
        unfinished.touch(0o600)
        unfinished.write_bytes(data)
        unfinished.replace(path)


def _folders_of_this_project() -> list[Path]:
    """Return the folders from here upwards, but none above the folder of a project file."""
    try:
        here = Path.cwd()
    except FileNotFoundError:
        return []
    file = find_project_file()
    return [folder for folder in (here, *here.parents) if file is None or folder.is_relative_to(file.parent)]


def _states_of_this_project() -> list[ProjectState]:
    states = map(ProjectState.for_directory, _folders_of_this_project())
    return [state for state in states if is_private_to_user(state.folder)]


def current_project() -> ProjectState | None:
    """Return the state of the nearest cluster, from here upwards, that runs or was killed while detached."""
    file = find_project_file()
    for folder in _folders_of_this_project():
        state = ProjectState.for_directory(folder)
        is_private = is_private_to_user(state.folder)
        if is_private and state.is_cluster_starting_or_running():
            return state
        if file is not None and folder == file.parent and (foreground := foreground_project(folder)):
            return foreground
        if is_private and state.record.exists():
            return state
    return None


def foreground_project(folder: Path) -> ProjectState | None:
    """Return the state of the oldest cluster that runs in the foreground with the project file of a folder."""
    states = ProjectState.for_directory(folder).foreground_states()
    return next((state for state in states if not state.is_scratch and state.is_cluster_running()), None)


def foreground_clusters(option: AddressOption, timeout_s: float) -> list[RecordedCluster]:
    """Return all foreground clusters of this project, or none if it has a detached cluster.

    Args:
        timeout_s: how long to wait for those that are starting, and may already have the default address of `option`.
    """
    file = find_project_file()
    if file is None or any(state.record.exists() for state in _states_of_this_project()):
        return []
    states = ProjectState.for_directory(file.parent).foreground_states()
    awaited = [state for state in states if OTHER_PORT_MARKS[option] not in state.folder.name]
    for _ in yield_elapsed_seconds_until_timeout(timeout_s):
        if all(state.record.exists() or not state.is_cluster_running() for state in awaited):
            break
    return [cluster for state in states if (cluster := state.cluster_if_ready())]


def own_project() -> ProjectState | None:
    """Return the nearest project, from here upwards, even if its cluster has stopped.

    It differs from `current_project` in a stopped project inside a running one, and it never
    returns the state of a foreground cluster.
    """
    for state in _states_of_this_project():
        if state.project_mark.exists() or state.record.exists() or state.is_cluster_starting_or_running():
            return state
    return None


def has_asked_for_own_cluster() -> bool:
    """Return True if `up --detach` was tried here or above, or a project file applies."""
    states = map(ProjectState.for_directory, folders_up_to_repository_root())
    return any(os.path.isdir(state.folder) for state in states) or find_project_file() is not None


def last_started_project() -> ProjectState | None:
    """Return the nearest directory's state that has a log, even if its start has failed."""
    return next((state for state in _states_of_this_project() if state.log.exists()), None)


def all_projects() -> list[ProjectState]:
    """Return the states of all projects of this user."""
    try:
        folders = sorted(_state_root_folder().iterdir())
    except OSError:  # the folder is missing, or root has created it in this user's home
        return []
    return [ProjectState(folder) for folder in folders if is_private_to_user(folder)]


def running_clusters() -> list[RecordedCluster]:
    """Return the running clusters of all projects of this user."""
    clusters = (state.cluster_if_ready() for state in all_projects())
    return [cluster for cluster in clusters if cluster is not None]


def _state_root_folder() -> Path:
    if (folder := user_state_folder()) is not None:
        return Path(folder, "minikafka")
    root = user_temporary_folder("minikafka-state")
    if os.path.exists(root) and not is_private_to_user(root):
        raise CommandFailed("minikafka", f"other users have access to {root}; set HOME or XDG_STATE_HOME")
    return root


def _is_locked(path: Path) -> bool:
    if not path.exists():
        return False
    try:
        descriptor = open_locked(path)
    except FileNotFoundError:  # a foreground cluster has just removed its folder
        return False
    if descriptor is not None:
        close_locked(descriptor)
    return descriptor is None
