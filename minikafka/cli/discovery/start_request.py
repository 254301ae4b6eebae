"""What `minikafka up --detach` asks for: as a message to the cluster, and as a command line."""

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import asdict, replace

from minikafka.cli.discovery.project_state import ProjectState, RecordedCluster
from minikafka.cli.settings.up_options import UpOptions, flags_for_field
from minikafka.harness.user_files import FILE_BYTES_MAX
from minikafka.system import join_shell_command, shell_command_in_directory
lazy from minikafka.core.base.passwords import MASK, make_password_masker

_INPUT_FILE = re.compile(r"((?:[\w.-]+=)?@)\s*(.+?)\s*")


class StartRequest(Struct, frozen=True):
    """The message from `up --detach` to the cluster's process.

    Args:
        options: the options of the project file and of the command line together.
        copies: files with the content of the pipes that the options name, by the pipe's path.
        typed: the options on the command line, by field. A recommended command repeats these.
        former_ports: what port 0 has chosen before a restart; see `find_former_ports`.
    """

    options: UpOptions
    copies: dict[str, str] = {}
    typed: dict[str, Any] = {}
    has_project_file: bool = False
    former_ports: dict[str, list[int]] = {}

    @property
    def is_bare(self) -> bool:
        """True if neither an option nor a file says anything about the cluster."""
        return not self.has_project_file and self.typed.keys() <= {"detach", "no_project_file"}

    @property
    def readable_options(self) -> UpOptions:
        """The options with copies in place of pipes."""
        options = self.options
        inputs = [
            match[1] + self.copies.get(match[2], match[2]) if (match := _INPUT_FILE.fullmatch(text)) else text
            for text in options.input
        ]
        return replace(
            options,
            input=tuple(inputs),
            properties=self.copies.get(options.properties or "", options.properties),
            # The application that is being developed may need port 8080.
            http_port=options.http_port or "0",
        )

    def restore_file_names(self, text: str) -> str:
        """Return a message with the names that the user has typed, in place of the copies."""
        for path, copy in self.copies.items():
            text = text.replace(copy, path)
        return text


class RepairRequest(Struct, frozen=True):
    """The message to a cluster that already runs, with the result of `resolve_settings`."""

    start: StartRequest
    settings: dict[str, str]


@contextmanager
def request_with_copied_pipes(state: ProjectState, request: StartRequest) -> Iterator[StartRequest]:
    """Yield the request. Another process cannot read our `/dev/stdin`, or the pipe of `<(...)`."""
    paths = [*map(input_file_path, request.options.input), request.options.properties or ""]
    copies: dict[str, str] = {}
    try:
        for path in filter(_is_pipe, dict.fromkeys(paths)):
            # The cluster's process reports a file that cannot be read, or is too large.
            with suppress(FileNotFoundError, IsADirectoryError, PermissionError), open(path, "rb") as pipe:
                copies[path] = str(state.folder / f"{len(copies)}.piped")
                state.write_file_atomically(Path(copies[path]), pipe.read(FILE_BYTES_MAX + 1))
        yield replace(request, copies=copies)
    finally:
        for copy in copies.values():
            Path(copy).unlink(missing_ok=True)


def input_file_path(text: str) -> str:
    """Return the file of an `--input`; empty for a template."""
    match = _INPUT_FILE.fullmatch(text)
    return os.path.expanduser(match[2]) if match else ""


def _is_pipe(path: str) -> bool:
    is_descriptor = path.startswith(("/dev/stdin", "/dev/fd/", "/proc/self/"))
    return is_descriptor or (os.path.exists(path) and Path(path).is_fifo())


def options_besides_defaults(options: UpOptions) -> dict[str, Any]:
    """Return the options that differ from their defaults, by field."""
    defaults = asdict(UpOptions())
    return {name: value for name, value in asdict(options).items() if value != defaults[name]}


def recorded_request(cluster: RecordedCluster) -> StartRequest:
    """Return the request with which a cluster was started."""
    options = msgspec.convert(cluster.options, UpOptions)
    return StartRequest(options, typed=cluster.typed or {})


def format_up_command(typed: Mapping[str, Any]) -> str:
    """Return the command line of these options, with `***` in place of passwords."""
    config = typed.get("config", ())
    values = {
        **typed,
        "users": [f"{user.partition('=')[0]}={MASK}" for user in typed.get("users", ())],
        "config": list(map(make_password_masker(config), config)),
    }
    words = ["minikafka", "up"]
    for name in sorted(UpOptions.__struct_fields__, key=lambda name: name != "detach"):
        value = values.get(name)
        if value is not None and value is not False:
            for flag in flags_for_field(name)[:1]:
                for item in value if isinstance(value, tuple | list) else [value]:
                    words += [flag] if item is True else [flag, str(item)]
    line = join_shell_command(words)
    return f"{line} # replace {MASK} with your password" if MASK in line else line


def format_restart_command(cluster: RecordedCluster) -> str:
    """Return the command that starts a killed cluster again, from the current directory."""
    typed = recorded_request(cluster).typed
    # The pipes and the owner process of the earlier start are probably gone.
    files = [text for text in typed.get("input", ()) if not _is_pipe(input_file_path(text))]
    return format_command_in(cluster.directory, format_up_command({**typed, "input": files, "exit_with": None}))


def format_command_in(directory: str, line: str) -> str:
    """Return a command line that first changes to a directory, unless that is the current one."""
    if directory in ("", os.getcwd()):
        return line
    return shell_command_in_directory(directory, line)
