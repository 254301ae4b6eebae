"""What a user does first, in processes of their own and without any name of one system."""

import json
import os
import shutil
import signal
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from confluent_kafka import Producer

from minikafka import system
from minikafka.cli import main
from tests.house.markdown import code_blocks
from tests.house.tree import ROOT
from tests.support.processes import free_ports

pytestmark = pytest.mark.systems

MINIKAFKA = (sys.executable, "-m", "minikafka")
ALONE = ("-Werror", "--disable-plugin-autoload", "-pminikafka")
WHOLE = ("--from-beginning", "--exit-at-end")
WORDS = "Grüße → 東京\n\x1a end\n"
"""No code page has all of them, and Ctrl-Z ends a file that Windows reads as text."""


def run(*command: str, given: str = "", code: int = 0, folder: Path = ROOT) -> str:
    """Run a command, and return all its output."""
    done = subprocess.run(command, input=given.encode(), capture_output=True, cwd=folder, check=False)
    text = (done.stdout + done.stderr).decode().replace("\r\n", "\n")
    assert done.returncode == code, text
    assert "Traceback" not in text
    return text


def example(page: str, word: str) -> str:
    """Return the first Python block of a page that has a word."""
    blocks = code_blocks((ROOT / page).read_text("utf-8"), "python")
    return next(block for block in blocks if word in block)


@contextmanager
def serving(*arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Start a command that runs until it is killed at the end of the block."""
    family = system.ProcessFamily()
    command = [*MINIKAFKA, *arguments]
    with family.start(
        command, os.environ, stdout=subprocess.PIPE, text=True, **system.detached_popen_options()
    ) as process:
        try:
            yield process
        finally:
            family.close()


def printed(process: subprocess.Popen[str], name: str) -> str:
    """Return the value of the next line `name=value` of a process."""
    assert process.stdout is not None
    line = next(line for line in process.stdout if line.startswith(f"{name}="))
    return line.strip().partition("=")[2]


@pytest.mark.parametrize(("page", "word"), [("README.md", "kafka.crash("), ("docs/guides/simulation.md", "@sim.test")])
def test_introductory_example_from_the_documentation_passes_under_pytest(page: str, word: str, tmp_path: Path) -> None:
    """As a file of another project, in which warnings and errors of threads fail the test."""
    (tmp_path / "test_first.py").write_text(example(page, word), "utf-8")
    assert "1 passed" in run(sys.executable, "-m", "pytest", *ALONE, folder=tmp_path)


def test_failing_simulation_seed_replays_identically(tmp_path: Path) -> None:
    """The second process has the same run."""
    text = example("docs/guides/simulation.md", "test_new_leader_within_5_seconds")
    (tmp_path / "test_fails.py").write_text(text, "utf-8")
    command = [sys.executable, "-m", "pytest", *ALONE]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
    assert b"replayed: identical" in done.stdout


def test_up_serves_clients_and_the_console() -> None:
    """Records outlast a crash that the command line causes."""
    with serving("up", "--port", "0", "--http-port", "0") as up:
        servers, url = ("-b", printed(up, "bootstrap.servers")), printed(up, "http")
        with urllib.request.urlopen(url) as page:
            assert b"<title>" in page.read()
        assert main(["topics", "create", "orders", *servers]) == 0
        run(*MINIKAFKA, "produce", "orders", *servers, given=WORDS)
        for command in (["crash", "2"], ["status"], ["restart", "2"]):
            assert main([*command, "--http", url]) == 0
        assert run(*MINIKAFKA, "consume", "orders", *WHOLE, *servers) == WORDS


def test_broker_has_its_records_after_a_kill(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    """Records survive a kill, even in topics whose names a file system confuses.

    Only one broker at a time can use the data directory.
    """
    port, other = free_ports(2)
    broker = ("broker", "--node-id", "1", "--data", str(tmp_path), "--listen", "127.0.0.1:0")
    topics = ("orders", "Orders", "aux.orders")
    with serving(*broker, "--voters", f"1@127.0.0.1:{port}") as first:
        address = printed(first, "bootstrap.servers")
        producer = Producer({"bootstrap.servers": address})
        for topic in topics:
            assert main(["topics", "create", topic, "-b", address]) == 0
            producer.produce(topic, topic + WORDS)
        assert producer.flush() == 0
        del producer
        refusal = run(*MINIKAFKA, *broker, "--voters", f"1@127.0.0.1:{other}", code=1)
        assert "is in use by another broker" in refusal
    with serving(*broker, "--voters", f"1@127.0.0.1:{port}") as second:
        address = printed(second, "bootstrap.servers")
        for topic in topics:
            capfd.readouterr()
            assert main(["consume", topic, *WHOLE, "-b", address]) == 0
            assert capfd.readouterr().out.replace("\r\n", "\n") == f"{topic}{WORDS}\n"


def test_tls_broker_processes_share_one_generated_truststore() -> None:
    """Two processes form a cluster over TLS, with a folder that both hold."""
    voters = ",".join(f"{n}@127.0.0.1:{port}" for n, port in enumerate(free_ports(2), 1))
    options = ("--voters", voters, "--listen", "127.0.0.1:0", "--security", "ssl")
    with ExitStack() as stack:
        brokers = [stack.enter_context(serving("broker", "--node-id", n, *options)) for n in ("1", "2")]
        assert len({printed(each, "ssl.truststore.location") for each in brokers}) == 1


def test_up_command_exits_with_0_on_sigterm_or_ctrl_break() -> None:
    """With Ctrl-Break on Windows, and SIGTERM elsewhere."""
    with serving("up", "--port", "0", "--http-port", "0") as up:
        printed(up, "http")
        try:
            up.send_signal(getattr(signal, "CTRL_BREAK_EVENT", signal.SIGTERM))
        except OSError:
            pytest.skip("this process has no console")
        assert up.wait() == 0


@pytest.fixture
def payments(tmp_path: Path) -> tuple[str, ...]:
    """The options with which the manual checks a service that has a database."""
    # The default function for copying needs CopyFile2, which Wine 8 lacks.
    shutil.copytree(ROOT / "examples" / "payments", tmp_path, copy_function=shutil.copy, dirs_exist_ok=True)
    return (
        *("check", "--topic", "orders", "--input", '{"order_id": "{id}", "cents": {n}}'),
        *("--env", "BROKER={address}", "--env", "DATABASE={dir}/shop.db", "--records", "12"),
        *("--results", system.join_shell_command([sys.executable, "rows.py"]) + " {dir}/shop.db"),
    )


def test_check_detects_a_program_that_loses_records(payments: tuple[str, ...], tmp_path: Path) -> None:
    """The program commits before it writes."""
    program = ("--seed", "0", "--", sys.executable, "payments.py")
    text = run(*MINIKAFKA, *payments, *program, code=1, folder=tmp_path)
    assert "Why: the offset was committed before a result was written." in text


@pytest.mark.skipif(system.HAS_SIGTERM, reason="this system can make each fault")
def test_fault_unsupported_on_this_operating_system_is_refused(payments: tuple[str, ...]) -> None:
    """In one line, before the program starts."""
    text = run(*MINIKAFKA, *payments, "--fault", "stop", "--", "missing", code=2)
    assert text.count("\n") == 1
    assert "SIGTERM" in text


def test_check_command_finds_record_loss_in_a_simulated_application() -> None:
    """Its runs need workers."""
    application = ("tests.support.faulty_apps:commits_first", "--topic", "orders")
    text = run(*MINIKAFKA, "check", *application, "--fault", "kill", "--runs", "3", code=1)
    assert "Lost: " in text


def test_failover_benchmark_loses_no_record_when_brokers_are_killed_or_paused(tmp_path: Path) -> None:
    """Another broker takes over, and no record is lost."""
    file = tmp_path / "rows.json"
    setting = ("--acks=all", "--min-insync-replicas=2", "--unclean=off", "--target=leader")
    small = ("--fault=kill,pause", "--faults=1", "--rate=50", f"--json={file}")
    run(*MINIKAFKA, "bench", "failover", "--processes", *setting, *small)
    rows = json.loads(file.read_text("utf-8"))["rows"]
    assert [row["lost"] for row in rows] == [0, 0]
