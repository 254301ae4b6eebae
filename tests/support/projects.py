"""Runs commands in the directory of a project, as a user with a detached cluster does."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from minikafka.broker.net.listening import bind_sockets


class Project:
    """A new directory. The projects in one parent directory belong to the same user."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        self.folder = folder
        state = str(folder.parent / "state")
        self.variables = {"XDG_STATE_HOME": state, "LOCALAPPDATA": state}

    def start(self, line: str, **variables: str) -> subprocess.Popen[str]:
        """Start a command of minikafka."""
        return subprocess.Popen(
            [sys.executable, "-m", "minikafka", *line.split()],
            cwd=self.folder,
            env=os.environ | self.variables | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(
        self, line: str, given: str = "", code: int = 0, **variables: str
    ) -> tuple[str, str]:
        """Run a command, check its exit code, and return its stdout and stderr."""
        process = self.start(line, **variables)
        out, err = process.communicate(given)
        assert process.returncode == code, err
        return out, err

    def up(self, options: str = "", **variables: str) -> dict[str, str]:
        """Start the cluster on free ports; return the printed addresses."""
        out, _ = self.run(f"up -d --port 0 {options}", **variables)
        return dict(line.split("=", 1) for line in out.splitlines())


@contextmanager
def project_in(folder: Path) -> Iterator[Project]:
    """Yield a project, and stop its cluster afterwards."""
    project = Project(folder)
    try:
        yield project
    finally:
        project.run("down")


@contextmanager
def consecutive_ports(count: int) -> Iterator[int]:
    """Reserve ports on which brokers can still listen (Linux), and yield the first."""
    for _ in range(100):
        with ExitStack() as stack:
            sockets = [stack.enter_context(bound) for bound in bind_sockets("127.0.0.1", 0)]
            first = sockets[0].getsockname()[1]
            try:
                for port in range(first + 1, first + count):
                    for bound in bind_sockets("127.0.0.1", port):
                        stack.enter_context(bound)
            except (OSError, OverflowError):
                continue
            yield first
            return
    raise OSError(f"there are no {count} consecutive free ports")
