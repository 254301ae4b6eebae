"""`minikafka run` as a process: what its command gets, its exit code, and signals."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from minikafka.cli import main
from tests.support.processes import free_ports

MINIKAFKA = [sys.executable, "-m", "minikafka"]
RUN = [*MINIKAFKA, "run", "--port", "0"]
CONSUME = [*MINIKAFKA, "consume", "--from-beginning", "--exit-at-end"]


def run(*arguments: str, **more: str) -> subprocess.CompletedProcess[str]:
    """Run `minikafka run` on free ports, with more variables."""
    return subprocess.run(
        [*RUN, *arguments], input="from stdin", capture_output=True, text=True, env={**os.environ, **more}, check=False
    )


@pytest.mark.long
def test_run_gives_its_child_broker_addresses_and_stdio_and_returns_its_exit_code() -> None:
    """Only the command writes to stdout, and its options are its own."""
    program = (
        "import json, os, socket, sys, urllib.request as u;"
        "socket.create_connection((sys.argv[1], sys.argv[2])).close();"
        "print(json.dumps([sys.stdin.read(), sys.argv[3:5], os.listdir(sys.argv[5]),"
        " os.environ['OWN'] == 'kafka://' + os.environ['KAFKA_BOOTSTRAP_SERVERS'],"
        " u.urlopen(os.environ['REGISTRY'] + '/subjects').read().decode(),"
        " u.urlopen(os.environ['MINIKAFKA_HTTP'] + '/v1/brokers').status])); sys.exit(7)"
    )
    done = run(
        *("--env", "OWN=kafka://{address}", "--env", "REGISTRY={registry}"),
        *("--schema-registry-port", "0", "--", sys.executable, "-c", program),
        *("{host}", "{port}", "--help", "--", "{dir}"),
    )
    assert (done.returncode, done.stderr) == (7, "")
    assert json.loads(done.stdout) == ["from stdin", ["--help", "--"], [], True, "[]", 200]


@pytest.mark.long
def test_run_forwards_signals_to_its_child_and_keeps_the_cluster_up_for_its_handlers() -> None:
    """The command can use the cluster in its handler; a signal that ends it gives 128 + number."""
    program = (
        "import os, signal, socket, sys, time\n"
        "def handle(number, _):\n"
        "    socket.create_connection(tuple(sys.argv[1:])).close(); os.write(1, b'%d\\n' % number)\n"
        "for each in (signal.SIGINT, signal.SIGTERM): signal.signal(each, handle)\n"
        "os.write(1, b'ready\\n')\n"
        "while True: time.sleep(0.05)"
    )
    with subprocess.Popen(
        [*RUN, "--brokers", "1", sys.executable, "-c", program, "{host}", "{port}"],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdout is not None
        try:
            assert process.stdout.readline() == "ready\n"
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGINT):
                process.send_signal(number)
                assert process.stdout.readline() == f"{number:d}\n"
        finally:
            process.send_signal(signal.SIGUSR1)
        assert process.wait() == 128 + signal.SIGUSR1


@pytest.mark.long
def test_missing_program_exits_with_127() -> None:
    done = run("--brokers", "1", "--", "no-such-program")
    assert (done.returncode, done.stdout) == (127, "")
    assert done.stderr.startswith("minikafka run: cannot start no-such-program: ")


@pytest.mark.long
def test_child_of_run_consumes_records_preloaded_from_a_file_with_and_without_sasl(tmp_path: Path) -> None:
    """Lines keep their order beyond one batch, and consumed records keep all that they have."""
    values = [f"value {number} ü" for number in range(12_000)]
    (tmp_path / "lines").write_text("\r\n".join(values), "utf-8-sig")
    secured = ("--brokers", "1", "--security", "sasl_plaintext", "--config", "message.max.bytes=4000")
    done = run(*secured, "--input", f"orders=@{tmp_path / 'lines'}", "--", *CONSUME, "orders")
    assert (done.stderr, done.stdout.splitlines()) == ("", values)
    record = {
        "topic": "old", "partition": 2, "offset": 0, "timestamp_ms": 5, "key": "k",
        "value": {"base64": "/w=="}, "headers": [["h", "v"]],
    }  # fmt: skip
    (tmp_path / "old").write_text(json.dumps(record), "utf-8")
    done = run("--input", f"@{tmp_path / 'old'}", "--", *CONSUME, "old", "--format", "json")
    assert json.loads(done.stdout).items() >= record.items()


@pytest.mark.long
def test_run_configured_by_env_variables_gives_its_child_the_host_facing_listener() -> None:
    """One node with the id 0, whose first listener is for other containers."""
    inside, outside = free_ports(2)
    done = subprocess.run(
        [*MINIKAFKA, "run", "--from-env", "--input", "t={n}", *MINIKAFKA, "topics", "describe", "t"],
        env={
            **os.environ,
            "KAFKA_NODE_ID": "0",
            "KAFKA_NUM_PARTITIONS": "2",
            "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{inside},HOST://127.0.0.1:{outside}",
            "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://kafka.invalid:1,HOST://localhost:{outside}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
            "KAFKA_HEAP_OPTS": "-Xmx1g",
        },
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stderr == "minikafka run: these settings have no effect: KAFKA_HEAP_OPTS\n"
    assert done.stdout.count("leader=0 replicas=0 ") == 2


@pytest.mark.wide
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "the command is missing"),
        (["--env", "A", "x"], "--env must look like NAME=VALUE"),
        (["--env", "A={adress}", "x"], "unknown placeholder {adress}: use {address}"),
        (["--http-port", "off", "x", "{http}"], "{http} needs the HTTP API"),
        (["--input", "text", "x"], "--input needs its topic"),
        (["--input", "t=@no-such-file", "x"], "cannot read no-such-file"),
        (["--defaults", "real", "x"], "defaults must be 'minikafka' or 'kafka'"),
    ],
)
def test_invalid_run_option_gives_a_one_line_error(
    arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["run", *arguments]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("minikafka run: ")
    assert message in line


@pytest.mark.long
def test_run_ends_the_background_processes_of_its_child_when_the_child_exits() -> None:
    """It has the pipe of standard output, so `run` returns only when the process has ended."""
    done = run("--brokers", "1", "--", "sh", "-c", "sleep 1000 & echo started")
    assert (done.returncode, done.stdout) == (0, "started\n")


@pytest.mark.long
@pytest.mark.parametrize("advertised", ["localhost", "kafka"])
def test_listeners_with_a_docker_compose_hostname_work_outside_docker(
    advertised: str, capfd: pytest.CaptureFixture[str]
) -> None:
    """The listener has the name of the container, and another port than the published one."""
    inside, outside = free_ports(2)
    variables = {
        "KAFKA_LISTENERS": f"PLAINTEXT://kafka:{inside}",
        "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{advertised}:{outside}",
        "KAFKA_CREATE_TOPICS": "other:1:1, orders:2:3:compact",
    }
    without_look_up = (
        "import runpy, minikafka.broker.net.listening as module;"
        "module.is_this_machine = lambda host: host != 'kafka';"
        "runpy.run_module('minikafka', run_name='__main__')"
    )
    describe = [*MINIKAFKA, "topics", "describe", "orders", "--bootstrap-servers", "{addresses}"]
    command = [sys.executable, "-c", without_look_up, "run", "--from-env", "--", *describe]
    subprocess.run(command, env={**os.environ, **variables}, check=True)
    printed, notes = capfd.readouterr()
    assert printed.count("leader=1 replicas=1 ") == 2
    assert "cleanup.policy=compact" in printed
    assert ("kafka is not this machine" in notes) == (advertised == "kafka")
