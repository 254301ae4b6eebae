"""Addresses of clients and the hosts in ACLs."""

import pytest

from minikafka.core.security.host_patterns import check_cidr_range, format_address_like_java, host_matches


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("10.0.0.1", "10.0.0.1"),
        ("::1", "0:0:0:0:0:0:0:1"),
        ("2001:db8::ff00:42:8329", "2001:db8:0:0:0:ff00:42:8329"),
        ("::ffff:10.0.0.1", "10.0.0.1"),
        ("fe80::1%eth0", "fe80:0:0:0:0:0:0:1%eth0"),
        ("not:an:address", "not:an:address"),
    ],
)
def test_ip_addresses_are_formatted_as_in_java_with_ipv6_zeros_expanded(address: str, expected: str) -> None:
    """An ACL for `::1` therefore matches no client, as in Kafka."""
    assert format_address_like_java(address) == expected


@pytest.mark.parametrize(
    ("host", "pattern", "expected"),
    [
        ("10.0.0.1", "*", True),
        ("10.0.0.1", "10.0.0.1", True),
        ("10.0.0.1", "10.0.0.2", False),
        ("10.0.0.255", "10.0.0.0/24", True),
        ("10.0.1.0", "10.0.0.0/24", False),
        ("10.0.0.1", "0.0.0.0/0", True),
        ("10.0.0.1", "::/0", False),
        ("fe80:0:0:0:0:0:0:1", "fe80::/10", True),
        ("fe80:0:0:0:0:0:0:1", "10.0.0.0/8", False),
        ("10.0.0.1", "10.0.0/8", False),
    ],
)
def test_host_pattern_matches_wildcard_address_or_cidr_range(host: str, pattern: str, expected: bool) -> None:
    assert host_matches(host, pattern) is expected


@pytest.mark.parametrize(
    ("pattern", "message"),
    [
        ("10.0.0/8", "Could not parse [10.0.0/8]"),
        ("10.0.0.0/33", "Value [33] not in range [0,32]"),
        ("10.0.0.256/8", "Value [256] not in range [0,255]"),
        ("fe80::/x", "Could not parse [fe80::/x] - invalid prefix length"),
        ("fe80::/129", "Could not parse [fe80::/129] - prefix length must be between 0 and 128"),
        ("fe80:::/8", "Could not parse [fe80:::]"),
        ("::ffff:1.2.3.4/8", "Could not parse [::ffff:1.2.3.4] - not an IPv6 address"),
    ],
)
def test_invalid_cidr_range_is_rejected_with_kafkas_message(pattern: str, message: str) -> None:
    """Admin clients show it."""
    with pytest.raises(ValueError) as raised:  # noqa: PT011 - the message follows
        check_cidr_range(pattern)
    assert str(raised.value) == message
