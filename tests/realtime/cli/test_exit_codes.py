"""The exit codes for extreme numbers, Ctrl-C and a closed pipe."""

import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.cli import main
from minikafka.cli.arguments.numbers import Number
from tests.support.commands import walk_commands

MINIKAFKA = (sys.executable, "-m", "minikafka")


def numeric_options() -> Iterator[tuple[str, set[str]]]:
    """Yield a command line with `{}` for each number, and the names of the command's options."""
    for words, command in walk_commands():
        assert all(isinstance(each.type, Number) or each.type.name in ("text", "boolean") for each in command.params)
        for number in (each for each in command.params if isinstance(each.type, Number)):
            line = list(words)
            for index, parameter in enumerate(command.params):
                is_option = parameter.param_type_name == "option"
                precedes = not is_option and number.param_type_name != "option" and index < command.params.index(number)
                if parameter is number or parameter.required or precedes:
                    value = "{}" if parameter is number else "1"
                    line.append(f"{parameter.opts[0]}={value}" if is_option else value)
            yield " ".join(line), {*parameter.opts for parameter in command.params}


@pytest.mark.long
def test_every_option_refuses_numbers_out_of_range(capsys: pytest.CaptureFixture[str]) -> None:
    lines = [line for line, _ in numeric_options()]
    assert len(lines) > 100
    for line in lines:
        values = ["nan", "-inf"]
        if "--seed={}" not in line:  # any whole number is a seed
            values.append(str(-(10**400)))
            if not re.search("(timeout|shrink-seconds)={}", line):
                values += ["inf", "1e300", str(10**20), "9" * 5000]
        for value in values:
            assert main(line.format(value).split()) == 2, (line, value)
            assert capsys.readouterr().err.count("\n") == 1, (line, value)


@pytest.mark.long
def test_client_commands_survive_the_largest_accepted_numbers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Neither the command nor the cluster ends up with a traceback."""
    extra = {"consume": ["--exit-at-end"], "top": ["--once"], "wait": ["--timeout=0.01"]}
    up = [
        *MINIKAFKA,
        "up",
        "--port=0",
        "--http-port=0",
        "--brokers=1",
        "--topic=1",
        "--schema-registry",
        "--schema-registry-port=0",
    ]
    log = tmp_path / "log"
    (tmp_path / "input").write_text("tea\n")
    with log.open("w") as errors, subprocess.Popen(up, stdout=subprocess.PIPE, stderr=errors, text=True) as cluster:
        try:
            assert cluster.stdout is not None
            for name in ("MINIKAFKA_BOOTSTRAP_SERVERS", "MINIKAFKA_HTTP"):
                monkeypatch.setenv(name, cluster.stdout.readline().strip().partition("=")[2])
            lines = [
                line
                for line, names in numeric_options()
                if names & {"--http", "--command-config"} and "--timeout" not in line and not line.startswith("bench")
            ]
            waits = ("status", "topics list", "produce 1", "consume 1", "top")
            # Faults come last, because they may leave the cluster unusable.
            lines.sort(
                key=lambda line: (
                    line.startswith("pause"),
                    not line.startswith(("topics", "groups", "produce", "consume")),
                )
            )
            assert main(["wait", "for-leader", "1", "--timeout=inf"]) == 0
            for line in [*(f"{words} --timeout={{}}" for words in waits), *lines]:
                for value in (2**15, 2**31, 2**62, 2**63 - 1, -(2**62)):
                    if value == 2**15 and "--partitions" in line:
                        continue  # valid, and slow
                    words = line.format(value).replace("faults add 1", "faults add Produce").split()
                    with (tmp_path / "input").open() as records:
                        monkeypatch.setattr(sys, "stdin", records)
                        assert main([*words, *extra.get(words[0], [])]) in (0, 1, 2), words
        finally:
            cluster.kill()
    assert "Traceback" not in log.read_text()


@pytest.mark.long
@pytest.mark.parametrize("line", ["wait in-sync --http http://{}", "topics create orders -b {}"])
def test_interrupted_command_does_not_report_success(line: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        words = line.format(f"127.0.0.1:{silent.getsockname()[1]}").split()
        with subprocess.Popen([*MINIKAFKA, *words]) as command, silent.accept()[0] as link:
            link.recv(1)
            command.send_signal(signal.SIGINT)
            assert command.wait() == 130


@pytest.mark.long
@pytest.mark.parametrize(("show", "code"), [("show_text", 0), ("show_verdict", 1)])
def test_closed_pipe_is_no_failure_and_hides_no_verdict(show: str, code: int) -> None:
    program = (
        "from minikafka.cli import main\n"
        "from minikafka.cli.detached import project_commands\n"
        "from minikafka.cli.terminal import output\n"
        f"project_commands.list_detached_clusters = lambda: output.{show}('failed') or 1\n"
        "raise SystemExit(main(['ps']))"
    )
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        done = subprocess.run([sys.executable, "-c", program], stdout=pipe, stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (code, b"")


def test_detach_refuses_a_path_that_is_not_utf8(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["up", "-d", "--data", "caf\udce9"]) == 2
    assert "valid UTF-8" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("up --no-project-file --topic a:{}", "--topic must look like"),
        ("up --no-project-file --http-port {}", "--http-port must be a port"),
        ("broker --node-id 1 --voters {}@127.0.0.1:1", "--voters must look like"),
    ],
)
def test_number_with_thousands_of_digits_gets_the_message_of_its_option(
    line: str, problem: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(line.format("9" * 5_000).split()) == 2
    assert problem in capsys.readouterr().err
