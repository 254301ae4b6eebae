"""`minikafka up` as a process: its output, its shutdown and its errors."""

import resource
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

from minikafka.cli import main
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from tests.support.kafka_data import unpack_kafka_data


@contextmanager
def up(*arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Run `minikafka up`; whatever happens, no process is left."""
    process = subprocess.Popen(
        [sys.executable, "-m", "minikafka", "up", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def lines_of(process: subprocess.Popen[str]) -> list[str]:
    """Return the first two lines of stdout."""
    assert process.stdout is not None
    return [process.stdout.readline().rstrip("\n") for _ in range(2)]


@pytest.mark.long
def test_ctrl_c_shuts_the_cluster_down_cleanly() -> None:
    with up("--port", "0", "--brokers", "2", "--http-port", "off") as process:
        first, second = lines_of(process)
        name, _, servers = first.partition("=")
        addresses = parse_bootstrap_servers(servers)
        assert (name, second, len(addresses)) == ("bootstrap.servers", "http=off", 2)
        for address in addresses:
            socket.create_connection(address).close()
        process.send_signal(signal.SIGINT)
        rest, complaints = process.communicate()
        assert (process.returncode, rest, complaints) == (0, "", "")
    for address in addresses:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)


@pytest.mark.long
def test_topics_exist_before_up_prints_its_addresses() -> None:
    with up("--port", "0", "--topic", "orders:6:2", "--topic", "plain") as process:
        servers = lines_of(process)[0].partition("=")[2]
        described = subprocess.run(
            [sys.executable, "-m", "minikafka", "topics", "describe", "-b", servers],
            capture_output=True,
            text=True,
            check=True,
        ).stdout.splitlines()
    heads = [line.split(" id=")[0] for line in described if " id=" in line]
    assert heads == ["orders", "plain"]
    assert sum(line.startswith("orders partition=") for line in described) == 6
    assert all(
        line.split("replicas=")[1].split()[0].count(",") == 1
        for line in described
        if line.startswith("orders partition=")
    )


def owned_here(port: int) -> str:
    process = psutil.Process()
    return f"Port {port} belongs to {process.name()} (process {process.pid})"


@pytest.mark.long
def test_port_in_use_prints_a_one_line_error_and_exits_with_1() -> None:
    """A second cluster on the same ports is refused before it begins."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        with up("--port", str(port), "--brokers", "1") as process:
            output, complaints = process.communicate()
    assert (process.returncode, output) == (1, "")
    said = f"cannot listen on 127.0.0.1: port {port} is in use; --port 0 picks free ports"
    assert complaints == f"minikafka up: {said}. {owned_here(port)}\n"


@pytest.mark.long
def test_rejected_topic_prints_a_one_line_error_and_exits_with_1() -> None:
    with up("--port", "0", "--brokers", "1", "--topic", "orders:1:2") as process:
        output, complaints = process.communicate()
    assert (process.returncode, output) == (1, "")
    assert complaints.startswith("minikafka up: cannot create topic 'orders': INVALID_REPLICATION_FACTOR")
    assert complaints.count("\n") == 1


@pytest.mark.long
def test_up_prints_the_http_api_url_on_its_second_line() -> None:
    """It answers there, at once; after a signal the port is free and nothing was complained of."""
    with up("--port", "0", "--brokers", "1", "--http-port", "0") as process:
        first, second = lines_of(process)
        (broker,) = parse_bootstrap_servers(first.removeprefix("bootstrap.servers="))
        (address,) = parse_bootstrap_servers(second.removeprefix("http=http://"))
        with socket.create_connection(address) as client:
            client.sendall(b"GET /v1/cluster HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert client.recv(100).startswith(b"HTTP/1.1 200 OK")
            process.send_signal(signal.SIGTERM)
            rest, complaints = process.communicate()
        assert (process.returncode, rest, complaints) == (0, "", "")
    for each in (broker, address):
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(each)


@pytest.mark.long
def test_up_fails_if_an_explicitly_requested_http_port_is_in_use() -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = str(taken.getsockname()[1])
        with up("--port", "0", "--brokers", "1", "--http-port", port) as process:
            output, complaints = process.communicate()
    assert (process.returncode, output) == (1, "")
    said = f"cannot start the HTTP API on 127.0.0.1: port {port} is in use"
    assert complaints == f"minikafka up: {said}; --http-port 0 picks a free port. {owned_here(port)}\n"


@pytest.mark.long
def test_default_http_port_falls_back_to_a_free_one() -> None:
    with up("--port", "0", "--brokers", "1") as one, up("--port", "0", "--brokers", "1") as two:
        urls = [lines_of(process)[1] for process in (one, two)]
        two.send_signal(signal.SIGTERM)
        one.send_signal(signal.SIGTERM)
        complaints = [process.communicate()[1] for process in (one, two)]
    assert urls[0] != urls[1]
    assert all(url.startswith("http=http://127.0.0.1:") for url in urls)
    others = [url for url in urls if not url.endswith(":8080")]
    note = "minikafka up: port 8080 is in use; the HTTP API uses a free port"
    assert sum(text.startswith(note) for text in complaints) == len(others) >= 1


@pytest.mark.long
@pytest.mark.parametrize(
    ("arguments", "advertised"),
    [(("--host", "0.0.0.0"), "localhost"), (("--host", "0.0.0.0", "--advertised-host", "kafka.test"), "kafka.test")],
)
def test_wildcard_address_is_never_advertised(arguments: tuple[str, ...], advertised: str) -> None:
    with up("--brokers", "1", "--port", "0", *arguments) as process:
        first, _ = lines_of(process)
    (host, port), *others = parse_bootstrap_servers(first.removeprefix("bootstrap.servers="))
    assert (host, others) == (advertised, [])
    assert port > 0


@pytest.mark.long
def test_up_imports_an_apache_kafka_log_directory(tmp_path: Path) -> None:
    unpack_kafka_data(tmp_path)
    with up("--port", "0", "--http-port", "off", "--brokers", "1", "--import", f"{tmp_path}/stopped") as process:
        servers = lines_of(process)[0].partition("=")[2]
        command = [sys.executable, "-m", "minikafka", "consume", "payments", "--from-beginning"]
        consumed = subprocess.run(
            [*command, "--exit-at-end", "--bootstrap-servers", servers], capture_output=True, text=True, check=True
        )
        assert consumed.stdout.split().count("committed") == 2


@pytest.mark.parametrize(
    "command",
    [
        ["up", "--port", "0", "--http-port", "off"],
        ["broker", "--node-id", "1", "--voters", "1@127.0.0.1:9193", "--listen", "127.0.0.1:0"],
    ],
    ids=["up", "broker"],
)
def test_import_that_fails_has_exit_code_1(
    command: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The command line is valid, and the files are not. No broker starts."""
    assert main([*command, "--import", str(tmp_path)]) == 1
    reason = f"minikafka {command[0]}: cannot import {tmp_path}: it has no partitions"
    assert capsys.readouterr().err.startswith(reason)


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="limits another process's memory")
def test_out_of_memory_prints_a_one_line_error_and_exits_with_1() -> None:
    """A request that does not fit into memory; otherwise each one would print a traceback."""
    with up("--port", "0", "--brokers", "1", "--http-port", "off") as process:
        [address] = parse_bootstrap_servers(lines_of(process)[0].partition("=")[2])
        pages = Path(f"/proc/{process.pid}/statm").read_text("ascii").split()[0]
        limit = int(pages) * resource.getpagesize() + 50_000_000
        resource.prlimit(process.pid, resource.RLIMIT_AS, (limit, limit))
        with socket.create_connection(address) as client:
            client.sendall((90_000_000).to_bytes(4) + bytes(1_000))
            rest, complaints = process.communicate(timeout=60)
        assert (process.returncode, rest) == (1, "")
        assert complaints.startswith("minikafka: out of memory; ")
        assert complaints.count("\n") == 1


@pytest.mark.long
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="there is no /dev/full")
@pytest.mark.parametrize("arguments", [["--version"], ["matrix", "--help"]], ids=" ".join)
def test_output_to_a_full_disk_prints_a_one_line_error_and_exits_with_1(arguments: list[str]) -> None:
    """No traceback, and nothing from Python when it exits."""
    with open("/dev/full", "w") as full:
        done = subprocess.run(
            [sys.executable, "-m", "minikafka", *arguments], stdout=full, stderr=subprocess.PIPE, text=True, check=False
        )
    line = "minikafka: cannot write: No space left on device\n"
    assert (done.returncode, done.stderr) == (1, line)
