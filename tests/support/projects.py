"""Runs commands in the directory of a project, as a user with a detached cluster does."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import psutil
import pytest

from minikafka.broker.net.listening import bind_sockets
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from minikafka.system import is_alive


class Project:
    """A new directory. The projects in one parent directory belong to the same user.

    Args:
        network: from `private_network`.
    """

    def __init__(self, folder: Path, network: Sequence[str] = ()) -> None:
        self.network = network
        folder.mkdir()
        self.folder = folder
        state = str(folder.parent / "state")
        self.variables = {"XDG_STATE_HOME": state, "LOCALAPPDATA": state}

    def start(self, line: str, **variables: str) -> subprocess.Popen[str]:
        """Start a command of minikafka."""
        return subprocess.Popen(
            [*self.network, sys.executable, "-m", "minikafka", *line.split()],
            cwd=self.folder,
            env=os.environ | self.variables | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(self, line: str, given: str = "", code: int = 0, **variables: str) -> tuple[str, str]:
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
    def foreground(self, options: str = "") -> Iterator[subprocess.Popen[str]]:
        """Run `up` in the foreground, and yield its process once it has printed its addresses."""
        process = self.start(f"up {options}")
        try:
            assert process.stdout.readline().startswith("bootstrap.servers="), process.stderr.read()
            yield process
        finally:
            process.terminate()
            process.communicate()

    def follow_advice(self, message: str) -> None:
        """Give a shell the command at the end of a message."""
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        command = [*self.network, "sh", "-c", message.split("run: ")[1].splitlines()[0]]
        environment = os.environ | self.variables | {"PATH": path}
        subprocess.run(command, cwd=self.folder, env=environment, check=True)

    def kill_cluster(self) -> None:
        """Kill the process of this project's cluster, and wait until it has exited."""
        paths = Path(self.variables["XDG_STATE_HOME"]).glob("minikafka/*/cluster.json")
        records = [json.loads(path.read_bytes()) for path in paths]
        (own,) = (record for record in records if self.folder.samefile(record["directory"]))
        process = psutil.Process(own["process_id"])
        process.kill()
        assert any(not is_alive(process) for _ in yield_elapsed_seconds_until_timeout(120))


@contextmanager
def private_network(parent: Sequence[str] = ()) -> Iterator[list[str]]:
    """Yield the words that run a command in a new network, which has only loopback.

    Args:
        parent: another such network, to which the new one can then be connected.
    """
    if subprocess.run("unshare -rn ip link set lo up", shell=True, check=False).returncode:
        pytest.skip("this machine does not allow network namespaces")
    script = "ip link set lo up && echo $$ && exec cat"
    command = [*parent, "unshare", "-n" if parent else "-rn", "sh", "-c", script]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        number = holder.stdout.readline().strip()
        yield ["nsenter", "--user", "--net", "--preserve-credentials", "--target", number]


@contextmanager
def project_in(folder: Path, network: Sequence[str] = ()) -> Iterator[Project]:
    """Yield a project, and stop its cluster afterwards."""
    project = Project(folder, network)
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
            except OSError, OverflowError:
                continue
            yield first
            return
    raise OSError(f"there are no {count} consecutive free ports")
