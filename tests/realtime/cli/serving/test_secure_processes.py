"""`minikafka up` and `minikafka broker` with the security of a server.properties."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeAlias

import pytest

from minikafka.core.security.sasl.login_modules import PLAIN_MODULE, SCRAM_MODULE
from minikafka.core.wire.versions import ApiKey
from tests.conformance.raw_client import ConnectionClosedError, RawClient
from tests.support.processes import free_ports
from tests.support.signed_tokens import accepts_password

COMMAND = [sys.executable, "-m", "minikafka"]
type Process = subprocess.Popen[str]
Start: TypeAlias = Callable[..., Process]
JAAS = f"""KafkaServer {{
  {PLAIN_MODULE} required username="admin" password="a" user_admin="a" user_shop="s";
  {SCRAM_MODULE} required username="admin" password="a";
}};"""
SECURED = {
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "CLIENTS",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
}


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Start commands with a file of settings, the JAAS file, and their own temporary files."""
    processes: list[Process] = []
    (tmp_path / "jaas.conf").write_text(JAAS)
    (tmp_path / "tmp").mkdir()
    options = f"-Xmx1g -Djava.security.auth.login.config={tmp_path / 'jaas.conf'}"
    environment = os.environ | {"KAFKA_OPTS": options, "TMPDIR": str(tmp_path / "tmp")}

    def run(config: dict[str, Any], *arguments: str) -> Process:
        path = tmp_path / f"{len(processes)}.properties"
        path.write_text("".join(f"{name}={text}\n" for name, text in config.items()))
        command = [*COMMAND, *arguments, "--properties", str(path)]
        pipe = subprocess.PIPE
        processes.append(subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, env=environment))
        return processes[-1]

    yield run
    for process in processes:
        process.kill()
        process.communicate()


def printed(process: Process) -> dict[str, str]:
    """Return the settings that a command prints, up to its login."""
    assert process.stdout is not None
    assert process.stderr is not None
    found: dict[str, str] = {}
    while "sasl.jaas.config" not in found:
        line = process.stdout.readline()
        assert line, process.stderr.read()
        name, _, found[name] = line.strip().partition("=")
    return found


def client(settings: dict[str, str], folder: Path, *arguments: str, lines: str = "") -> str:
    """Run a command of a client, and return its output."""
    path = folder / "client.properties"
    path.write_text("".join(f"{name}={text}\n" for name, text in settings.items()))
    command = [*COMMAND, *arguments, "--command-config", str(path)]
    done = subprocess.run(command, input=lines, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def stop(process: Process) -> str:
    """End a command in order, and return its stderr."""
    process.terminate()
    return process.communicate()[1]


def combined(protocols: str, port: int) -> dict[str, Any]:
    """Return the configs of the only voter."""
    return SECURED | {
        "process.roles": "broker,controller",
        "node.id": 1,
        "controller.quorum.voters": f"1@127.0.0.1:{port}",
        "listeners": f"CLIENTS://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}",
        "listener.security.protocol.map": protocols,
    }


@pytest.mark.long
@pytest.mark.parametrize(
    "arguments", [("up", "--port", "0", "--http-port", "off"), ("broker", "--listen", "127.0.0.1:0")]
)
def test_overriding_the_listen_address_keeps_sasl(start: Start, arguments: tuple[str, ...]) -> None:
    """The users are those of the JAAS file in KAFKA_OPTS."""
    config = combined("CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", *free_ports(1))
    config["super.users"] += ";User:ANONYMOUS"
    process = start(config | {"advertised.listeners": "CLIENTS://127.0.0.1:1"}, *arguments)
    servers = printed(process)["bootstrap.servers"]
    assert accepts_password(servers, "shop", "s")
    assert not accepts_password(servers, "app", "secret")
    assert ("has no TLS and SASL" in stop(process)) == (arguments[0] == "broker")


@pytest.mark.long
def test_authorizer_refuses_a_plaintext_controller_listener(start: Start) -> None:
    """Kafka's brokers cannot register there, so no client can use that port either."""
    config = combined("CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", *free_ports(1))
    process = start(config, "broker")
    [line] = process.communicate()[1].splitlines()
    assert "listener CONTROLLER is plaintext" in line
    assert "User:ANONYMOUS to super.users" in line
    assert process.returncode


@pytest.mark.parametrize(("protocol", "mechanism"), [("SASL_SSL", "PLAIN"), ("SASL_PLAINTEXT", "SCRAM-SHA-512")])
@pytest.mark.long
def test_brokers_replicate_over_a_secured_listener(start: Start, tmp_path: Path, protocol: str, mechanism: str) -> None:
    """The second broker finds the voters there. Other clients get nothing, and no key stays."""
    (port,) = free_ports(1)
    config = combined(f"CLIENTS:SASL_SSL,CONTROLLER:{protocol}", port) | {
        "sasl.mechanism.controller.protocol": mechanism,
        "listener.name.controller.ssl.client.auth": "required",
        "listener.name.clients.ssl.client.auth": "required",
    }
    first = start(config, "broker", "--cluster-id", "shop")
    del config["controller.quorum.voters"]
    config |= {"process.roles": "broker", "node.id": 2, "listeners": "CLIENTS://127.0.0.1:0"}
    config["controller.quorum.bootstrap.servers"] = f"127.0.0.1:{port}"
    second = start(config, "broker", "--cluster-id", "shop")
    printed(first)
    settings = printed(second)
    both = ("--replication-factor", "2", "--partitions", "2", "--config", "min.insync.replicas=2")
    client(settings, tmp_path, "topics", "create", "t", *both)
    for partition in "01":
        client(settings, tmp_path, "produce", "t", "--partition", partition, lines="x" * 200_000)
    read = client(settings, tmp_path, "consume", "t", "--from-beginning", "--max-messages", "2")
    assert read.split() == ["x" * 200_000] * 2
    logins = [None, b"\0shop\0s"] if protocol == "SASL_PLAINTEXT" else [None]
    for login in logins:
        with RawClient("127.0.0.1", port) as raw:
            if login is not None:
                raw.send(ApiKey.SASL_HANDSHAKE, 1, mechanism="PLAIN")
                assert raw.send(ApiKey.SASL_AUTHENTICATE, 2, auth_bytes=login).error_code == 0
            with pytest.raises((ConnectionClosedError, ConnectionError)):
                raw.send(ApiKey.METADATA, 1, topics=[])
    assert "Traceback" not in stop(second)
    assert list((tmp_path / "tmp").iterdir()) != []
    assert "Traceback" not in stop(first)
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.long
def test_data_directory_keeps_the_certificate_authority(start: Start, tmp_path: Path) -> None:
    config = combined("CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL", *free_ports(1))
    authorities = []
    for _ in range(2):
        process = start(config, "broker", "--data", str(tmp_path / "data"))
        authorities.append(Path(printed(process)["ssl.truststore.location"]).read_text())
        assert "Traceback" not in stop(process)
        assert list((tmp_path / "tmp").iterdir()) == []
    assert authorities[0] == authorities[1]


@pytest.mark.long
def test_unsupported_controller_sasl_mechanism_fails_the_start(start: Start) -> None:
    config = combined("CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL", *free_ports(1))
    process = start(config | {"sasl.mechanism.controller.protocol": "GSSAPI"}, "broker")
    out, err = process.communicate()
    assert (process.returncode, out, len(err.splitlines())) == (2, "", 1)
    assert "sasl.mechanism.controller.protocol must be PLAIN" in err
