"""Addresses as they are typed."""

import pytest

from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("127.0.0.1:9092", [("127.0.0.1", 9092)]),
        ("a:1, b:2,", [("a", 1), ("b", 2)]),
        ("kafka", [("kafka", 9092)]),
        ("[::1]:9093", [("::1", 9093)]),
        ("[::1]", [("::1", 9092)]),
    ],
)
def test_bootstrap_servers_are_split_at_commas_and_default_to_port_9092(
    text: str, expected: list[tuple[str, int]]
) -> None:
    """Several addresses are separated by commas; the port may be left out."""
    assert parse_bootstrap_servers(text) == expected


@pytest.mark.parametrize("text", ["", ",", ":9092", "host:port", "host:0", "host:65536", "::1", "[h]:9"])
def test_invalid_bootstrap_address_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"HOST:PORT|at least one bootstrap"):
        parse_bootstrap_servers(text)
