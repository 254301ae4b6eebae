"""Compares client addresses with the hosts in ACLs.

The host of an ACL is an address as Java writes it, `*`, or a range of addresses such as
`10.0.0.0/8`. Counterpart: org.apache.kafka.server.authorizer.internals.CidrUtils.
"""

import re
from functools import lru_cache
lazy import ipaddress

from minikafka.core.security.acl import WILDCARD

_CACHED_COUNT = 1024
_RANGE_4 = re.compile(r"(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})/(\d{1,2})", re.ASCII)
_ADDRESS_4 = re.compile(r"(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})", re.ASCII)
_BITS_4 = 32
_BITS_6 = 128


def host_matches(host: str, pattern: str) -> bool:
    """Return True if the host of an ACL includes a client's address."""
    return pattern in (WILDCARD, host) or ("/" in pattern and _is_in_cidr_range(host, pattern))


@lru_cache(maxsize=_CACHED_COUNT)
def format_address_like_java(host: str) -> str:
    """Return an address as Java writes it: IPv6 without `::`, and embedded IPv4 as IPv4.

    >>> format_address_like_java("::1")
    '0:0:0:0:0:0:0:1'
    """
    if ":" not in host:
        return host
    plain, percent, zone = host.partition("%")
    address = _parse_ipv6(plain)
    if address is None:
        return host
    if address.ipv4_mapped is not None:
        return str(address.ipv4_mapped)
    groups = (f"{int(group, 16):x}" for group in address.exploded.split(":"))
    return ":".join(groups) + percent + zone


def check_cidr_range(pattern: str) -> None:
    """Check a range of addresses.

    Raises:
        ValueError: the range is invalid; with Kafka's text.
    """
    _parse_cidr(pattern)


@lru_cache(maxsize=_CACHED_COUNT)
def _is_in_cidr_range(host: str, pattern: str) -> bool:
    try:
        bits, network, prefix = _parse_cidr(pattern)
    except ValueError:
        return False
    address = _address_to_int(host, bits)
    # Kafka's ranges of IPv4 addresses never contain 0.0.0.0.
    if address is None or (bits == _BITS_4 and address == 0):
        return False
    return address >> (bits - prefix) == network >> (bits - prefix)


def _address_to_int(host: str, bits: int) -> int | None:
    """Return an address as a number; None if it is of the other family."""
    if bits == _BITS_6:
        address = _parse_ipv6(host.partition("%")[0])
        return None if address is None else int(address)
    match = _ADDRESS_4.fullmatch(host)
    return None if match is None else _octets_to_int(match)


def _parse_cidr(pattern: str) -> tuple[int, int, int]:
    """Return the length of the addresses, an address and the length of the prefix."""
    if ":" in pattern:
        return _parse_ipv6_cidr(pattern)
    match = _RANGE_4.fullmatch(pattern)
    if match is None:
        raise ValueError(f"Could not parse [{pattern}]")
    return _BITS_4, _octets_to_int(match), _require_in_bounds(int(match[5]), _BITS_4)


def _parse_ipv6_cidr(pattern: str) -> tuple[int, int, int]:
    text, _, length = pattern.partition("/")
    problem = f"Could not parse [{pattern}]"
    if not re.fullmatch(r"[+-]?\d{1,9}", length, re.ASCII):
        raise ValueError(f"{problem} - invalid prefix length")
    prefix = int(length)
    if not 0 <= prefix <= _BITS_6:
        raise ValueError(f"{problem} - prefix length must be between 0 and {_BITS_6}")
    address = _parse_ipv6(text)
    if address is None:
        raise ValueError(f"Could not parse [{text}]")
    if address.ipv4_mapped is not None:
        raise ValueError(f"Could not parse [{text}] - not an IPv6 address")
    return _BITS_6, int(address), prefix


def _octets_to_int(match: re.Match[str]) -> int:
    number = 0
    for octet in match.groups()[:4]:
        number = number << 8 | _require_in_bounds(int(octet), 255)
    return number


def _require_in_bounds(value: int, maximum: int) -> int:
    if value > maximum:
        raise ValueError(f"Value [{value}] not in range [0,{maximum}]")
    return value


def _parse_ipv6(text: str) -> ipaddress.IPv6Address | None:
    try:
        return ipaddress.IPv6Address(text)
    except ipaddress.AddressValueError:
        return None
