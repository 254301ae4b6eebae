"""Addresses as clients write them."""

import pytest

from minikafka.core.base.addresses import ClientListener, format_host_port, format_listener_configs, host_for_clients


@pytest.mark.parametrize(
    ("host", "text"), [("127.0.0.1", "127.0.0.1:9092"), ("kafka", "kafka:9092"), ("::1", "[::1]:9092")]
)
def test_address_text_puts_ipv6_hosts_in_brackets(host: str, text: str) -> None:
    assert format_host_port(host, 9092) == text


@pytest.mark.parametrize("host", ["", "0.0.0.0", "::"])
def test_wildcard_bind_address_is_reported_as_localhost(host: str) -> None:
    """A client cannot connect to the address that stands for all interfaces."""
    assert host_for_clients(host) == "localhost"
    assert host_for_clients("::1") == "::1"


def test_formatted_listeners_config_shows_the_bound_ports_and_keeps_the_controller_listener() -> None:
    listeners = [
        ClientListener("::1", 9093, "proxy", 29092),
        ClientListener("", 9094, name="INSIDE", is_advertised=False),
    ]
    configured = "plaintext://[::1]:0, INSIDE://:0, CONTROLLER://:9090"
    assert format_listener_configs(listeners, configured) == {
        "listeners": "PLAINTEXT://[::1]:9093,INSIDE://:9094,CONTROLLER://:9090",
        "advertised.listeners": "PLAINTEXT://proxy:29092",
    }
