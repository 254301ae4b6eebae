"""The command of the image runs what the variables of a compose file describe."""

import os
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.cli.discovery.container_address import find_container_address
from minikafka.cli.serving import container, container_volumes, up
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey
from minikafka.harness.image_variables import parse_container_environment
from tests.support.processes import free_ports
from tests.support.projects import Project, private_network

MINIKAFKA = [sys.executable, "-m", "minikafka"]


@contextmanager
def started(variables: Mapping[str, str]) -> Iterator[str]:
    """Run the command of the image until it is healthy; yield its first line."""
    environment = {**os.environ, **variables}
    command = [*MINIKAFKA, "up", "--from-env", "--in-container", "--http-port", "off"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            line = process.stdout.readline().strip()
            subprocess.run([*MINIKAFKA, "health"], env=environment, check=True)
            yield line
        finally:
            process.terminate()
        assert process.wait() == 0


@pytest.mark.long
def test_controller_only_node_gets_no_partitions(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    quorum, port = free_ports(2)
    both = {
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"0@127.0.0.1:{quorum}",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "CLUSTER_ID": "shop",
    }
    nodes = [
        both
        | {"KAFKA_NODE_ID": str(node), "KAFKA_PROCESS_ROLES": role, "KAFKA_LISTENERS": listener}
        | {"KAFKA_LOG_DIRS": str(tmp_path / role)}
        for node, role, listener in (
            (0, "controller", f"CONTROLLER://127.0.0.1:{quorum}"),
            (7, "broker", f"PLAINTEXT://127.0.0.1:{port}"),
        )
    ]
    with started(nodes[0]) as first, started(nodes[1]) as second:
        assert (first, second) == ("controller=0", f"bootstrap.servers=127.0.0.1:{port}")
        servers = ["--bootstrap-servers", f"127.0.0.1:{port}"]
        assert main(["topics", "create", "t", "--partitions", "4", *servers]) == 0
        assert main(["topics", "describe", "t", *servers]) == 0
    assert capsys.readouterr().out.count("leader=7 replicas=7 ") == 4
    assert "cluster.id=shop" in (tmp_path / "broker" / "meta.properties").read_text("utf-8")


@pytest.mark.parametrize(
    ("variables", "host", "config"),
    [
        ({}, "0.0.0.0", ()),
        ({"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:1"}, None, ()),
        ({"ALLOW_PLAINTEXT_LISTENER": "yes"}, None, (f"advertised.listeners=PLAINTEXT://{socket.gethostname()}:9092",)),
    ],
)
def test_single_node_without_a_volume_is_in_memory(
    variables: dict[str, str], host: str | None, config: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Other containers can reach it, under the name of its container if no variable has one."""
    monkeypatch.setattr(os, "environ", variables)
    monkeypatch.setattr(os.path, "ismount", lambda _: False)
    seen: list[UpOptions] = []
    container.start_from_container_environment(UpOptions(), lambda options: seen.append(options) or 0)
    assert seen == [UpOptions(host=host, config=config, from_env=True)]


@pytest.mark.parametrize(
    ("voters", "topics", "file", "runs"),
    [
        ("", (), "", "up"),
        ("1@localhost:9093", (), "", "up"),
        ("1@kafka:9093", (), "", "broker"),
        ("1@kafka:9093", ("orders",), "", "up"),
        ("1@kafka:9093", (), "cluster.json", "up"),
        ("", (), "meta.properties", "broker"),
        ("", ("orders",), "meta.properties", None),
        ("1@a:9093,2@b:9093", ("orders",), "", None),
    ],
)
def test_container_runs_a_whole_cluster_or_one_broker_depending_on_voters_and_stored_data(
    voters: str, topics: tuple[str, ...], file: str, runs: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A container is a whole cluster, unless others may join it or its files are of one node."""
    data = tmp_path / "data"
    data.mkdir()
    (data / (file or ".keep")).touch()
    monkeypatch.setattr(os, "environ", {"KAFKA_CONTROLLER_QUORUM_VOTERS": voters})
    monkeypatch.setattr(container_volumes, "DATA_DIRECTORIES", ("/none", str(data)))
    monkeypatch.setattr(os.path, "ismount", lambda path: path == tmp_path)
    monkeypatch.setattr(container, "run_broker", lambda typed: ("broker", typed.data))
    with nullcontext() if runs else pytest.raises(UsageFailed, match="or an empty volume"):
        found = container.start_from_container_environment(UpOptions(topics=topics), lambda given: ("up", given.data))
        assert found == (runs, str(data))


@pytest.mark.parametrize(
    ("variables", "volumes", "options", "data", "brokers"),
    [
        ({}, [], {}, None, 3),
        ({}, ["/data"], {}, "/data", 3),
        ({}, ["/data"], {"import_from": ("/data/logs",)}, None, 3),
        ({}, ["/data"], {"data": "/other"}, "/other", 1),
        ({}, ["/data", "/var/lib/kafka/data"], {}, "/var/lib/kafka/data", 1),
        ({"KAFKA_NODE_ID": "1"}, ["/data"], {}, "/data", 1),
        ({"KAFKA_LOG_DIRS": "/no/logs"}, [], {}, "/no/logs", 1),
        ({"KAFKA_LOG_DIRS": "/no/logs"}, ["/data"], {}, "/data", 1),
        ({"KAFKA_LOG_DIRS": "/data/logs"}, ["/data"], {}, "/data/logs", 1),
        ({"KAFKA_LOG_DIRS": "/first,/second"}, ["/second"], {}, "/second", 1),
        ({}, ["/data"], {"in_container": False}, None, 3),
        ({"MINIKAFKA_IN_CONTAINER": "1"}, ["/data"], {"in_container": False}, "/data", 3),
        ({"MINIKAFKA_IN_CONTAINER": "1"}, [], {"in_container": False}, None, 3),
    ],
)
def test_container_keeps_its_data_on_the_volume(
    variables: dict[str, str],
    volumes: list[str],
    options: dict[str, Any],
    data: str | None,
    brokers: int,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(os, "environ", variables)
    monkeypatch.setattr(os.path, "ismount", lambda path: path.as_posix() in volumes)
    monkeypatch.setattr(up, "_stored_broker_count", lambda _: None)
    image = parse_container_environment(variables)
    monkeypatch.setattr(up, "_run_in_foreground", lambda _, given: (given.data, up.default_broker_count(given, image)))
    assert up.run_cluster_until_signal(UpOptions(**{"in_container": True, **options}), up.serve_in_foreground) == (
        data,
        brokers,
    )


@pytest.mark.parametrize(
    ("variables", "has_note"),
    [
        ({}, False),
        ({"KAFKA_SERVICE_HOST": "10.0.0.7", "KAFKA_PORT": "tcp://10.0.0.7:9092"}, True),
        ({"KAFKA_SERVICE_HOST": "10.0.0.7", "KAFKA_NODE_ID": "1"}, False),
        ({"KAFKA_HEAP_OPTS": "-Xmx1g"}, False),
    ],
)
def test_container_says_if_unused_variables_choose_one_broker(
    variables: dict[str, str], has_note: bool, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(os, "environ", variables)
    monkeypatch.setattr(os.path, "ismount", lambda _: False)
    container.start_from_container_environment(UpOptions(), lambda _: 0)
    notes = capsys.readouterr().err
    assert "one broker instead of three" in notes if has_note else not notes


@pytest.fixture
def alone(tmp_path: Path) -> Iterator[Project]:
    """A directory in a network of its own, as in a container."""
    with private_network() as network:
        yield Project(tmp_path / "alone", network)


@contextmanager
def running(project: Project, line: str, **variables: str) -> Iterator[None]:
    with project.start(line, **variables) as process:
        try:
            assert process.stdout.readline().startswith("bootstrap.servers="), process.stderr.read()
            yield
        finally:
            process.terminate()


@pytest.mark.long
def test_health_check_passes_while_any_broker_of_its_own_cluster_runs(alone: Project) -> None:
    with running(alone, "up --host 0.0.0.0"), running(alone, "up --port 9095 --brokers 1 --http-port off"):
        alone.run("health 127.0.0.1:9094")
        for broker, code in ((1, 0), (2, 0), (3, 1)):
            alone.run(f"crash {broker}")
            alone.run("health 127.0.0.1:9092", code=code)


@pytest.mark.long
def test_commands_find_the_listener_of_the_variables_in_a_container(alone: Project) -> None:
    variables = {"KAFKA_LISTENERS": "PLAINTEXT://127.0.0.2:29092"}
    with running(alone, "up --from-env --in-container", **variables):
        alone.run("topics create orders", **variables)
        assert alone.run("topics list -b 127.0.0.2:29092")[0] == "orders\n"


@pytest.mark.parametrize(
    ("command", "host", "address"),
    [
        ("python /usr/local/bin/minikafka up --from-env", "0.0.0.0", "localhost:29092"),
        ("python /usr/local/bin/minikafka up --from-env", "192.0.2.1", None),
        ("java kafka.Kafka", "0.0.0.0", None),
    ],
)
def test_variables_name_a_broker_only_if_minikafka_runs_it_on_this_machine(
    command: str, host: str, address: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    variables = {"KAFKA_LISTENERS": f"PLAINTEXT://{host}:29092", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:1"}
    monkeypatch.setattr(os, "environ", variables)
    monkeypatch.setattr("psutil.process_iter", lambda _: [SimpleNamespace(info={"cmdline": command.split()})])
    assert find_container_address() == address


@pytest.mark.long
@pytest.mark.parametrize(
    "command", ["up --port 0", "up --port 0 --data data", "broker --node-id 1 --voters 1@127.0.0.1:1"]
)
def test_tls_error_explains_the_fix_if_no_temporary_directory_is_writable(command: str, tmp_path: Path) -> None:
    read_only = (
        "import runpy, tempfile; tempfile._candidate_tempdir_list = lambda: ['missing'];"
        "runpy.run_module('minikafka', run_name='__main__')"
    )
    words = [sys.executable, "-c", read_only, *command.split(), "--security", "ssl"]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2, done.stderr
    assert done.stderr.endswith(": set TMPDIR, or give the container --tmpfs /tmp\n")


def test_sasl_plaintext_cluster_with_a_data_folder_starts_without_a_temporary_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tempfile.tempdir", None)
    monkeypatch.setattr("tempfile._candidate_tempdir_list", lambda: [str(tmp_path / "missing")])
    with Cluster(1, data=tmp_path / "data", security="sasl_plaintext", topics=["orders"]) as cluster:
        assert cluster.produce("orders", b"tea")[0].offset == 0


@pytest.mark.filterwarnings("ignore::minikafka.ConfigWarning")
@pytest.mark.parametrize(
    ("variables", "version", "error"),
    [
        ({"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"}, None, "LEADER_NOT_AVAILABLE"),
        ({}, "3.2", "LEADER_NOT_AVAILABLE"),
        ({}, "3.3", "UNKNOWN_TOPIC_OR_PARTITION"),
    ],
)
def test_auto_creation_returns_leader_not_available_on_zookeeper_and_unknown_topic_on_kraft(
    variables: dict[str, str], version: str | None, error: str
) -> None:
    """Programs that were written for a broker with ZooKeeper retry only after its error."""
    request = build_request(ApiKey.METADATA, 1, {"topics": [{"name": "new"}]})
    with Cluster(1, parse_container_environment(variables).config, version=version) as kafka:
        (topic,) = kafka.client().call(1, "Metadata", 1, request).topics
    assert ErrorCode(int(topic.error_code)).name == error
