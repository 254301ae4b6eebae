"""`minikafka check -- PROGRAM`: its output, its errors, and the end of all that it started."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from minikafka.cli import main
from tests.house.tree import ROOT

PROGRAM = str(ROOT / "tests" / "support" / "program_with_mistake.py")


@pytest.mark.client
@pytest.mark.long
def test_check_detects_the_topics_of_a_program_and_reports_its_loss(capsys: pytest.CaptureFixture[str]) -> None:
    pytest.importorskip("confluent_kafka", reason="confluent-kafka is not installed")
    program = ["--", sys.executable, PROGRAM, "commit-first"]
    assert main(["check", "--records", "12", "--seed", "0", "--json", *program]) == 1
    found = json.loads(capsys.readouterr().out)
    assert found["runs"] == 1
    assert [each["kind"] for each in found["findings"]] == ["lost"]


@pytest.mark.wide
@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--topic", "orders", "--", "/no/worker"], "cannot start /no/worker: No such file"),
        (["--", "/no/worker"], "cannot start /no/worker: No such file"),
        (["--topic", "orders", "--", "sh", "-c", "exit 3"], "ended with exit code 3 before it"),
        (["--", "sh", "-c", "exit 3"], "ended with exit code 3 before it read a record"),
        (["--topic", "orders", "--", "sleep", "60"], "the program has not connected within"),
        (["--", "sleep", "60"], "the program has not connected within"),
        (
            ["--topic", "orders", "--before", "yes | head -300000; exit 9", "--", "true"],
            "--before ended with exit code 9",
        ),
        (["--topic", "a", "--output", "a", "--", "true"], "--output a is also an input topic"),
        (["shop:main", "--", "true"], "give either shop:main or a program after --, not both"),
        ([], "name an application, for example shop:main, or a program after --"),
    ],
)
def test_program_that_cannot_be_checked_exits_with_2(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    limit = ["--start-timeout", "0.1"] if "sleep" in arguments else []
    assert main(["check", *limit, *arguments]) == 2
    assert complaint in capsys.readouterr().err


OLD_CLIENT = """
import socket, sys
client = socket.create_connection((sys.argv[1], int(sys.argv[2])))
client.sendall(bytes.fromhex("00000013 0013 0001 00000001 ffff 00000000 00000000 00"))
sys.exit("served" if client.recv(1) else "closed")
"""


@pytest.mark.wide
@pytest.mark.parametrize(
    ("release", "complaint"),
    [
        ("4.0", "v2 to v7; upgrade its client, or add --config inter.broker.protocol.version=3.9"),
        ("3.9", "served\nminikafka check: the program ended with exit code 1 before"),
        ("1.0", "--config: version must be"),
    ],
)
def test_check_accepts_removed_api_versions_only_when_emulating_an_old_release(
    release: str, complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """Kafka 4.0 has removed CreateTopics v1, which old releases of Faust send."""
    options = ["--topic", "orders", "--config", f"inter.broker.protocol.version={release}"]
    program = [sys.executable, "-c", OLD_CLIENT, "{host}", "{port}"]
    assert main(["check", *options, "--", *program]) == 2
    assert complaint in capsys.readouterr().err


def test_check_prints_the_stderr_of_a_program_that_exits_prematurely(capsys: pytest.CaptureFixture[str]) -> None:
    """Its own error says more than its exit code."""
    script = "echo no password >&2; exit 1"
    assert main(["check", "--topic", "orders", "--", "sh", "-c", script]) == 2
    assert capsys.readouterr().err.startswith("no password\nminikafka check: the program ended")


@pytest.mark.long
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signal_to_check_also_stops_the_programs_child_processes(tmp_path: Path, number: signal.Signals) -> None:
    """A reader of the pipe sees its end when all processes that can write to it have ended."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    script = f"exec 3>{pipe}; echo {{dir}} >&3; setsid sleep 1000 & timeout 1000 sleep 1000 & wait"
    command = [sys.executable, "-m", "minikafka", "check", "--topic", "orders"]
    command += ["--after", f"touch {tmp_path}/after"]
    with subprocess.Popen([*command, "--", "sh", "-c", script]) as check, pipe.open() as end:
        folder = Path(end.readline().strip())
        assert folder.is_dir()
        check.send_signal(number)
        assert end.read() == ""
    assert check.returncode == 128 + number
    assert not folder.exists()
    assert (tmp_path / "after").exists()


@pytest.mark.long
def test_program_ends_if_the_check_is_killed(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    script = f"exec 3>{pipe}; echo started >&3; setsid sleep 1000 & timeout 1000 sleep 1000 & wait"
    command = [sys.executable, "-m", "minikafka", "check", "--topic", "orders", "--", "sh", "-c", script]
    with subprocess.Popen(command, env={**os.environ, "TMPDIR": str(tmp_path)}) as check, pipe.open() as end:
        assert end.readline() == "started\n"
        check.kill()
        assert end.read() == ""
