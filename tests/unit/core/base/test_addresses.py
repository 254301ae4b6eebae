"""Addresses as clients write them."""

from __future__ import annotations

import pytest

from minikafka.core.base.addresses import (
    ClientListener,
    address_text,
    listener_configs,
    reachable_host,
)


@pytest.mark.parametrize(
    ("host", "text"),
    [("127.0.0.1", "127.0.0.1:9092"), ("kafka", "kafka:9092"), ("::1", "[::1]:9092")],
)
def test_address_text_puts_ipv6_hosts_in_brackets(host: str, text: str) -> None:
    assert address_text(host, 9092) == text


@pytest.mark.parametrize("host", ["", "0.0.0.0", "::"])
def test_wildcard_bind_address_is_reported_as_localhost(host: str) -> None:
    """A client cannot connect to the address that stands for all interfaces."""
    assert reachable_host(host) == "localhost"
    assert reachable_host("::1") == "::1"


def test_listener_configs_have_bound_ports_and_keep_controller_listeners() -> None:
    listeners = [
        ClientListener("::1", 9093, "proxy", 29092),
        ClientListener("", 9094, name="INSIDE", is_advertised=False),
    ]
    configured = "plaintext://[::1]:0, INSIDE://:0, CONTROLLER://:9090"
    assert listener_configs(listeners, configured) == {
        "listeners": "PLAINTEXT://[::1]:9093,INSIDE://:9094,CONTROLLER://:9090",
        "advertised.listeners": "PLAINTEXT://proxy:29092",
    }
