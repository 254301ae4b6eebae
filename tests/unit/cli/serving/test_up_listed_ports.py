"""A project file can list a port for each broker."""

from pathlib import Path
from typing import Any

import pytest

from minikafka.cli.detached.resolved_settings import changed_settings, resolve_settings
from minikafka.cli.discovery.declared_addresses import read_declared_addresses
from minikafka.cli.discovery.start_request import StartRequest
from minikafka.cli.serving.up import check_options
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import UsageFailed
from minikafka.cluster.internals import brokers_of

PORTS = (19092, 29092, 39092)


def ports_of_brokers(**options: Any) -> list[list[int]]:
    """Return the ports of each broker, and lastly those of a broker that is added later."""
    cluster = check_options(UpOptions(http_port="off", **options))[0]
    listeners = brokers_of(cluster).listeners
    return [[each.port for each in listeners.for_broker(broker)] for broker in range(1, len(cluster.brokers) + 2)]


def test_list_sets_the_number_of_brokers_and_their_ports() -> None:
    assert ports_of_brokers(port=(29092, 9092)) == [[29092], [9092], [0]]


def test_ports_for_containers_avoid_the_listed_ones() -> None:
    found = ports_of_brokers(port=PORTS, containers="kafka.test", host="127.0.0.1")
    assert found == [[19092, 29093], [29092, 39093], [39092, 49093], [0, 0]]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"brokers": 1}, "lists 3 ports, but the cluster starts with 1 broker;"),
        ({"racks": "a,b"}, "starts with 2 brokers"),
        ({"config": ("advertised.listeners=PLAINTEXT://localhost:50000",)}, "the invalid port 70000"),
    ],
)
def test_list_that_contradicts_other_options_is_refused(options: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageFailed, match=message):
        ports_of_brokers(port=PORTS, **options)


def test_new_port_for_the_third_broker_counts_as_a_changed_setting() -> None:
    before, after = (resolve_settings(StartRequest(UpOptions(port=ports))) for ports in (PORTS, (19092, 29092, 49092)))
    assert changed_settings(before, after) == ["--port"]


def test_commands_look_for_the_first_listed_port(tmp_path: Path) -> None:
    (file := tmp_path / "minikafka.toml").write_text("[up]\nport = [29092, 19092]")
    assert read_declared_addresses(file).broker == "127.0.0.1:29092"
