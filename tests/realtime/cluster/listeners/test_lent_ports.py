"""A port for `{free_port}` stays free until the user's program binds it."""

import errno
import socket
from pathlib import Path
from types import SimpleNamespace

import pytest

from minikafka.cluster.listeners import lent_ports
from minikafka.cluster.listeners.lent_ports import lend_port
from minikafka.cluster.services.command_template import ClusterAccess, CommandTemplate
from minikafka.system import IS_WINDOWS

LINUX_RANGE = Path("/proc/sys/net/ipv4/ip_local_port_range")


def port_from_the_system():
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        return other.getsockname()[1]


def test_system_gives_the_free_port_of_a_command_to_no_other_socket(tmp_path):
    if LINUX_RANGE.exists() and int(LINUX_RANGE.read_text("ascii").split()[0]) < 32768:
        pytest.skip("this system chooses lower ports than by default")
    commands = [CommandTemplate(["{free_port}"], {}, "env") for _ in range(200)]
    lent = {int(command.fill(ClusterAccess("127.0.0.1:9092"), tmp_path)[0][0]) for command in commands}
    assert len(lent) == len(commands)
    assert lent.isdisjoint(port_from_the_system() for _ in range(2_000))


@pytest.mark.parametrize("host", ["127.0.0.1", ""])
def test_port_is_lent_only_while_no_program_has_it(host, monkeypatch):
    port = lend_port()
    lent_ports._recently_lent.remove(port)
    monkeypatch.setattr(lent_ports, "LENDABLE_PORTS", range(port, port + 1))
    with socket.socket() as program:
        program.bind((host, port))
        with pytest.raises(OSError, match=f"no port from {port} to {port} is free"):
            lend_port()
    assert lend_port() == port


@pytest.mark.skipif(IS_WINDOWS, reason="Windows needs the probe of the wildcard address")
def test_port_is_lent_in_a_sandbox_that_allows_only_loopback(monkeypatch):
    class LoopbackSocket(socket.socket):
        def bind(self, address):
            if address[0] != "127.0.0.1":
                raise PermissionError(errno.EPERM, "the sandbox forbids this address")
            super().bind(address)

    monkeypatch.setattr(lent_ports, "socket", SimpleNamespace(socket=LoopbackSocket))
    assert lend_port() in lent_ports.LENDABLE_PORTS


def test_lent_ports_differ_although_the_application_mocks_urandom(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("os.urandom", bytes)
        assert lend_port() != lend_port()
