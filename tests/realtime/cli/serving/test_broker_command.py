"""`minikafka broker` as a process: its line, its end, its refusals."""

import signal
import socket
from pathlib import Path

import pytest

from minikafka.cli import main
from tests.support.processes import HOST, BrokerProcess, free_ports

BASE = ("--node-id", "1", "--listen", f"{HOST}:0")


class Refused:
    """Runs the command in this process, to see it give up: exit code and its one line."""

    def __init__(self, capsys: pytest.CaptureFixture[str]) -> None:
        self._capsys = capsys

    def __call__(self, *arguments: str) -> tuple[int, str]:
        """Return exit code and line."""
        code = main(["broker", *arguments])
        printed = self._capsys.readouterr()
        (line,) = printed.err.splitlines()
        assert printed.out == ""
        return code, line


@pytest.fixture
def refused(capsys: pytest.CaptureFixture[str]) -> Refused:
    """The command, for what it will not do."""
    return Refused(capsys)


@pytest.mark.long
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_shuts_the_broker_down_cleanly(number: signal.Signals, tmp_path: Path) -> None:
    (port,) = free_ports(1)
    for _ in range(2):
        with BrokerProcess(1, f"1@{HOST}:{port}", data=tmp_path / "d") as broker:
            host, _, listens = broker.bootstrap().partition(":")
            socket.create_connection((host, int(listens))).close()
            assert broker.end(number) == (0, "")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, int(listens)))


def test_broker_exits_with_an_error_if_it_cannot_register_in_time(refused: Refused) -> None:
    (port,) = free_ports(1)
    arguments = ("--voters", f"1@{HOST}:{port}", "--node-id", "7", "--listen", f"{HOST}:0")
    timeout = ("--config", "initial.broker.registration.timeout.ms=300")
    code, line = refused(*arguments, *timeout)
    assert code == 1
    assert line.startswith("minikafka broker: not registered within 0.3 s")


@pytest.mark.long
def test_unusable_port_or_data_directory_gives_a_one_line_error(tmp_path: Path, refused: Refused) -> None:
    (port,) = free_ports(1)
    voters = ("--voters", f"1@{HOST}:{port}")
    (tmp_path / "file").write_text("", "utf-8")
    with BrokerProcess(1, voters[1], data=tmp_path / "d") as broker:
        broker.bootstrap()
        for more, expected, said in (
            ((), 1, "cannot listen: "),
            (("--data", str(tmp_path / "d")), 1, "d is in use by another broker"),
            (("--data", str(tmp_path / "file")), 2, "--data must be a directory, not the file "),
        ):
            code, line = refused(*BASE, *voters, *more)
            assert (code, said in line) == (expected, True), line
        assert broker.end(signal.SIGTERM) == (0, "")
    code, line = refused("--node-id", "2", *voters, "--data", str(tmp_path / "d"))
    assert (code, line) == (1, f"minikafka broker: {tmp_path / 'd'} belongs to node 1, not to node 2")
