"""Brokers in processes of their own, which end with the test at the latest."""

import atexit
import signal
import socket
import subprocess
import sys
from itertools import islice
from pathlib import Path
from typing import Self

from tests.house.tree import ROOT

__all__ = ["BrokerProcess", "consecutive_ports", "free_ports"]

HOST = "127.0.0.1"
SLOW = "no controller found yet among the voters"
"""The note that a broker writes if it finds no controller soon, as on a busy machine."""
PORTS = range(21_000, 32_000, 10)
"""Below the ports that systems choose themselves. The gaps are for further brokers of a cluster."""


def free_ports(count: int) -> list[int]:
    """Return ports that no other test gets while this process runs.

    A port from the system could go to another socket before the test's server listens on it.
    """
    ports = list(islice(filter(_claim, PORTS), count))
    assert len(ports) == count, f"fewer than {count} ports of {PORTS} are free"
    return ports


def consecutive_ports(count: int) -> list[int]:
    """Return ports in a row that no other test gets while this process runs."""
    row: list[int] = []
    for port in PORTS:
        row = [*row, *range(port, port + PORTS.step)] if _claim(port) else []
        if len(row) >= count:
            return row[:count]
    raise AssertionError(f"no {count} ports of {PORTS} in a row are free")


def _claim(port: int) -> bool:
    """Reserve a free TCP port and the gap after it among all processes of tests, by a UDP socket with its number."""
    claim = socket.socket(type=socket.SOCK_DGRAM)
    try:
        claim.bind((HOST, port))
        for each in range(port, port + PORTS.step):
            socket.create_server((HOST, each)).close()
    except OSError:
        claim.close()
        return False
    atexit.register(claim.close)
    return True


class BrokerProcess:
    """One `minikafka broker`.

    Args:
        arguments: more options of the command.
        broker_port: port for other brokers; None for the command's default.
    """

    def __init__(
        self,
        node_id: int,
        voters: str,
        *arguments: str,
        port: int = 0,
        broker_port: int | None = None,
        data: Path | None = None,
    ) -> None:
        self.node_id = node_id
        self._command = [sys.executable, "-m", "minikafka", "broker"]
        self._command += ["--node-id", str(node_id), "--voters", voters]
        self._command += ["--listen", f"{HOST}:{port}", *arguments]
        if broker_port is not None:
            self._command += ["--broker-listen", f"{HOST}:{broker_port}"]
        if data is not None:
            self._command += ["--data", str(data)]
        self.start()

    def start(self) -> None:
        """Start the process, or start it again with the same command."""
        self.process = subprocess.Popen(
            self._command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    def bootstrap(self) -> str:
        """Wait until the broker is ready, and return its address for clients."""
        assert self.process.stdout is not None
        line = self.process.stdout.readline().rstrip("\n")
        name, _, address = line.partition("=")
        assert name == "bootstrap.servers", line or self.end(signal.SIGKILL)
        return address

    def end(self, number: signal.Signals) -> tuple[int, str]:
        """Send a signal; return the exit code and stderr without the note on a slow start."""
        self.process.send_signal(number)
        _, complaints = self.process.communicate()
        lines = complaints.splitlines(keepends=True)
        return self.process.returncode, "".join(line for line in lines if SLOW not in line)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.process.kill()
        self.process.communicate()
