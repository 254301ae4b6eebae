"""A command takes its brokers, HTTP API and registry from the same cluster."""

import json
import socket
import sys
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from minikafka import Cluster
from minikafka.cli import main
from minikafka.cli.control import running_cluster
from minikafka.cli.data import target
from minikafka.cli.discovery import bootstrap, cluster_lookup, known_clusters
from minikafka.http.server import HttpServer
from tests.support.projects import consecutive_ports, project_in


@pytest.fixture(autouse=True)
def default(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A cluster in place of the one at the default addresses."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    (tmp_path / "count.avsc").write_text('"int"')
    (tmp_path / "stdin").touch()
    with (
        Cluster(1, schema_registry=True) as cluster,
        HttpServer(cluster) as server,
        (tmp_path / "stdin").open() as stdin,
    ):
        monkeypatch.setattr(sys, "stdin", stdin)
        monkeypatch.setattr(bootstrap, "DEFAULT_PORT", port_of(cluster))
        for module in (cluster_lookup, known_clusters):
            monkeypatch.setattr(module, "DEFAULT_HTTP", server.url)
        monkeypatch.setattr(target, "DEFAULT_REGISTRY", cluster.schema_registry_url)
        yield cluster


def port_of(cluster: Cluster) -> int:
    return int(cluster.bootstrap_servers.split(",")[0].rpartition(":")[2])


def register(tmp_path: Path, topic: str, *options: str) -> int:
    return main(["produce", topic, "--schema", str(tmp_path / "count.avsc"), *options])


def subjects(url: str) -> list[str]:
    with urllib.request.urlopen(f"{url}/subjects") as response:
        return json.load(response)


def test_cli_refuses_the_default_http_api_and_registry_if_they_serve_another_cluster(
    default: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("MINIKAFKA_BOOTSTRAP_SERVERS", f"localhost:{port_of(default)}")
    assert (register(tmp_path, "own"), main(["status"])) == (0, 0)
    with Cluster(1) as other:
        monkeypatch.setenv("MINIKAFKA_BOOTSTRAP_SERVERS", other.bootstrap_servers)
        assert (register(tmp_path, "other"), main(["crash", "1"])) == (1, 1)
    errors = capsys.readouterr().err
    assert "belongs to another cluster" in errors
    assert "name it with --http" in errors
    assert subjects(default.schema_registry_url) == ["own-value"]


def test_typed_file_outranks_the_variable_which_outranks_the_file_of_a_variable(
    default: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "other.properties"
    monkeypatch.setenv("MINIKAFKA_BOOTSTRAP_SERVERS", default.bootstrap_servers)
    with Cluster(1) as other:
        file.write_text(f"bootstrap.servers={other.bootstrap_servers}")
        typed = ("--command-config", str(file))
        assert main(["topics", "create", "of-file", *typed]) == 0
        assert main(["topics", "create", "of-option", *typed, "-b", default.bootstrap_servers]) == 0
        monkeypatch.setenv("MINIKAFKA_COMMAND_CONFIG", str(file))
        assert main(["topics", "create", "of-variable"]) == 0
        assert list(other.overview().topics) == ["of-file"]
    assert {"of-option", "of-variable"} <= default.overview().topics.keys()


def test_project_destroys_nothing_in_a_foreign_cluster_at_its_address_until_that_is_named(
    default: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "minikafka.toml").write_text(f"[up]\nport = {port_of(default)}")
    monkeypatch.chdir(tmp_path)
    default.create_topic("orders")
    default.produce("orders", "tea")
    for words in (["crash", "1", "--mode", "power"], ["topics", "empty", "orders"], ["topics", "delete", "orders"]):
        assert main(words) == 1
        message = capsys.readouterr().err
        assert "was started elsewhere" in message
    assert len(default.records("orders")) == 1
    assert main([*words, *message.partition("add: ")[2].split()]) == 0
    assert "orders" not in default.overview().topics


def test_brokers_and_registry_are_discovered_from_the_http_url_in_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with Cluster(1, schema_registry=True) as other, HttpServer(other) as server:
        monkeypatch.setenv("MINIKAFKA_HTTP", server.url)
        assert (main(["topics", "create", "orders"]), register(tmp_path, "orders")) == (0, 0)
        assert "orders" in other.overview().topics
        assert subjects(other.schema_registry_url) == ["orders-value"]


@pytest.mark.long
def test_cli_picks_its_cluster_from_options_then_environment_then_the_working_directory(
    default: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with project_in(tmp_path / "shop") as shop:
        addresses = shop.up("--brokers 1 --schema-registry-port 0")
        monkeypatch.chdir(shop.folder)
        assert register(tmp_path, "project") == 0
        monkeypatch.setenv("MINIKAFKA_BOOTSTRAP_SERVERS", default.bootstrap_servers)
        monkeypatch.setenv("MINIKAFKA_SCHEMA_REGISTRY", default.schema_registry_url)
        assert register(tmp_path, "environment") == 0
        assert register(tmp_path, "option", "-b", addresses["bootstrap.servers"]) == 0
        inner = f"{sys.executable} -m minikafka produce run --schema ../count.avsc"
        shop.run(f"run --brokers 1 --port 0 --schema-registry-port 0 -- {inner}")
        assert subjects(addresses["schema.registry.url"]) == ["option-value", "project-value"]
    assert subjects(default.schema_registry_url) == ["environment-value"]


def test_wait_command_retries_until_the_http_api_is_reachable(
    default: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    with ExitStack() as stack:
        reserved = stack.enter_context(socket.socket())
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        command = ["wait", "in-sync", "--http", f"http://127.0.0.1:{port}"]
        assert main([*command, "--timeout", "0.1"]) == 1

        def start_after_the_first_poll(_: float) -> Iterator[float]:
            yield 0
            reserved.close()
            stack.enter_context(HttpServer(default, port=port))
            yield 1

        monkeypatch.setattr(running_cluster, "yield_elapsed_seconds_until_timeout", start_after_the_first_poll)
        assert main([*command, "--timeout", "60"]) == 0


def test_cli_falls_back_from_the_default_port_to_the_next_only_if_broker_2_listens_there(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with consecutive_ports(3) as port:
        monkeypatch.setattr(bootstrap, "DEFAULT_PORT", port)
        with Cluster(port=port) as cluster:
            cluster.crash(1)
            assert main(["topics", "list"]) == 0
        with Cluster(1, port=port + 1):
            assert main(["topics", "list"]) == 1
