"""`--properties`: files with the settings that Apache Kafka ships for each kind of node."""

import asyncio
import re
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from minikafka.cluster.client.connection import ClientConnection
from minikafka.core.wire.versions import ApiKey
from tests.support.processes import free_ports

COMMON = """
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=localhost:{quorum}
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.request.max.bytes=104857600
num.partitions=2
offsets.topic.replication.factor=1
log.retention.hours=168
log.dirs={data}
"""
SERVER = """
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:{port},CONTROLLER://:{quorum}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{quorum}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
"""
CONTAINER = """
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://0.0.0.0:{port},CONTROLLER://0.0.0.0:{quorum},EXTERNAL://0.0.0.0:{outer}
advertised.listeners=PLAINTEXT://kafka:{port},EXTERNAL://localhost:{outer}
listener.security.protocol.map=CONTROLLER:PLAINTEXT, PLAINTEXT:PLAINTEXT, EXTERNAL:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
"""
CONTROLLER = """
process.roles=controller
node.id=1
listeners=CONTROLLER://:{quorum}
advertised.listeners=CONTROLLER://localhost:{quorum}
"""
BROKER = """
process.roles=broker
node.id=2
listeners=PLAINTEXT://localhost:{port}
advertised.listeners=PLAINTEXT://localhost:{port}
"""


@contextmanager
def started(*command: str) -> Iterator[tuple[subprocess.Popen[str], str]]:
    """Run a command, and yield the process and its bootstrap servers."""
    process = subprocess.Popen(
        [sys.executable, "-m", "minikafka", *command], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    try:
        assert process.stdout is not None
        yield process, process.stdout.readline().strip().removeprefix("bootstrap.servers=")
    finally:
        process.kill()
        process.communicate()


def written(path: Path, text: str, **values: object) -> str:
    """Write a properties file and return its name."""
    path.write_text((text + COMMON).format(data=path.with_suffix(".data"), **values), "utf-8")
    return str(path)


def addresses_at(port: int) -> list[str]:
    """Return the addresses of the brokers that a client gets."""
    return [f"{each.host}:{each.port}" for each in _brokers_at(port)]


def brokers_at(port: int) -> list[tuple[int, int]]:
    """Return id and port of each broker that a client gets."""
    return [(each.node_id, each.port) for each in _brokers_at(port)]


def _brokers_at(port: int) -> Sequence[Any]:
    async def asked() -> Sequence[Any]:
        connection = await ClientConnection.open("localhost", port, "test", 5.0)
        try:
            found: Sequence[Any] = (await connection.request_from_fields(ApiKey.METADATA, {"topics": []})).brokers
        finally:
            await connection.close()
        return found

    return asyncio.run(asked())


@pytest.mark.long
def test_up_accepts_kafkas_server_properties(tmp_path: Path) -> None:
    """The listener for clients is that of broker 1; one line lists what has no effect."""
    port, quorum = free_ports(2)
    file = written(tmp_path / "server.properties", SERVER, port=port, quorum=quorum)
    command = ("up", "--properties", file, "--brokers", "1", "--http-port", "off")
    with started(*command) as (process, servers):
        assert servers == f"localhost:{port}"
        assert brokers_at(port) == [(1, port)]
        process.send_signal(signal.SIGTERM)
        _, complaints = process.communicate()
    assert complaints == (
        "minikafka up: these settings have no effect: log.dirs, num.network.threads, "
        "num.io.threads, socket.send.buffer.bytes\n"
    )


@pytest.mark.long
@pytest.mark.parametrize(
    ("command", "lines"), [(("up", "--brokers", "1", "--http-port", "off"), ["http=off"]), (("broker",), [])]
)
def test_container_properties_advertise_internal_and_external_listeners(
    command: tuple[str, ...], lines: list[str], tmp_path: Path
) -> None:
    """Clients in other containers get `kafka`, and clients on the host get `localhost`."""
    port, quorum, outer = free_ports(3)
    file = written(tmp_path / "server.properties", CONTAINER, port=port, quorum=quorum, outer=outer)
    with started(*command, "--properties", file) as (process, servers):
        assert process.stdout is not None
        rest = [process.stdout.readline().strip() for _ in range(len(lines) + 1)]
        assert servers == f"kafka:{port}"
        assert rest == [*lines, f"bootstrap.servers.EXTERNAL=localhost:{outer}"]
        assert addresses_at(port) == [f"kafka:{port}"]
        assert addresses_at(outer) == [f"localhost:{outer}"]


@pytest.mark.long
def test_command_line_options_override_the_properties_file(tmp_path: Path) -> None:
    """--port replaces both kinds of listeners."""
    port, quorum = free_ports(2)
    file = written(tmp_path / "server.properties", SERVER, port=port, quorum=quorum)
    more = ("--port", "0", "--config", "num.partitions=3", "--http-port", "off")
    with started("up", "--properties", file, *more) as (_, servers):
        assert re.fullmatch(r"(127\.0\.0\.1:\d+,?){3}", servers)
        assert str(port) not in servers


def test_combined_node_starts_from_properties_alone(tmp_path: Path) -> None:
    port, quorum = free_ports(2)
    path = tmp_path / "server.properties"
    file = written(path, SERVER, port=port, quorum=quorum)
    with started("broker", "--properties", file) as (process, servers):
        assert servers == f"localhost:{port}"
        assert path.with_suffix(".data").is_dir()
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0


@pytest.mark.long
def test_broker_discovers_a_separate_controller_through_quorum_bootstrap_servers(tmp_path: Path) -> None:
    """controller.quorum.bootstrap.servers has no ids, so the broker asks for them."""
    port, quorum = free_ports(2)
    controller = written(tmp_path / "controller.properties", CONTROLLER, quorum=quorum)
    broker = written(tmp_path / "broker.properties", BROKER, port=port, quorum=quorum)
    with started("broker", "--properties", controller), started("broker", "--properties", broker) as (_, servers):
        assert servers == f"localhost:{port}"
        assert (2, port) in brokers_at(port)
