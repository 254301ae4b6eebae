"""Which listeners of a file or of variables stay open to other machines."""

from pathlib import Path
from typing import Any

import pytest

from minikafka.broker.net.http.guard import is_loopback
from minikafka.cli.serving import broker_command, up
from minikafka.cli.settings import loopback_listeners
from minikafka.cli.settings.up_options import BrokerArguments, UpOptions
from minikafka.cluster.internals import brokers_of

STOCK = """
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
"""
LOOPBACK = "127.0.0.1"


@pytest.fixture(autouse=True)
def _laptop(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give this machine a name, and look up no other."""
    for module in (loopback_listeners.__name__, "minikafka.cli.serving.without_docker"):
        monkeypatch.setattr(f"{module}.is_this_machine", lambda host: host == "laptop" or is_loopback(host))


def bound_by_up(**options: Any) -> list[str]:
    cluster, *_ = up.check_options(UpOptions(http_port="off", brokers=1, **options))
    return [listener.host for listener in brokers_of(cluster).listeners.first]


@pytest.mark.parametrize(
    ("first", "second", "bound"),
    [
        ("localhost", "[::1]", [LOOPBACK, "::1"]),
        ("kafka", "127.0.0.2", [LOOPBACK, "127.0.0.2"]),
        ("localhost", "laptop", [LOOPBACK, "0.0.0.0"]),
        ("host.docker.internal", "192.0.2.7", ["0.0.0.0", "0.0.0.0"]),
    ],
)
def test_listener_of_variables_is_open_only_if_other_machines_get_its_address(
    first: str, second: str, bound: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_ADVERTISED_LISTENERS", f"PLAINTEXT://{first}:0,OTHER://{second}:0")
    monkeypatch.setenv("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT")
    assert bound_by_up(from_env=True) == bound


@pytest.mark.parametrize(
    ("options", "bound"),
    [
        ({}, LOOPBACK),
        ({"host": "0.0.0.0"}, "0.0.0.0"),
        ({"advertised_host": "laptop"}, ""),
        ({"config": ("listeners=PLAINTEXT://:9092,CONTROLLER://:9093",)}, ""),
        ({"in_container": True}, ""),
    ],
)
def test_up_keeps_the_file_of_kafka_on_loopback_unless_asked(
    options: dict[str, Any], bound: str, tmp_path: Path
) -> None:
    (tmp_path / "p").write_text(STOCK)
    assert bound_by_up(properties=str(tmp_path / "p"), **options) == [bound]


@pytest.mark.parametrize(
    ("voters", "variable", "bound"),
    [(None, "", [LOOPBACK, LOOPBACK]), (None, "1", ["", ""]), ("1@kafka1:9093,2@kafka2:9093", "", ["", ""])],
)
def test_broker_stays_on_loopback_unless_its_cluster_is_elsewhere_or_it_is_in_a_container(
    voters: str | None, variable: str, bound: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "p").write_text(STOCK)
    monkeypatch.setenv("MINIKAFKA_IN_CONTAINER", variable)
    options = broker_command._resolve_options(BrokerArguments(properties=str(tmp_path / "p"), voters=voters))
    assert options.broker_listen is not None
    assert [options.listeners[0].host, options.broker_listen[0]] == bound
