"""Addresses of brokers: as text, and the listeners that clients connect to."""

import re
from collections.abc import Iterable

from msgspec import Struct

EVERY_INTERFACE = ("", "0.0.0.0", "::")
"""Hosts to listen on all interfaces. Clients cannot connect to them."""

PORTS = range(1, 65_536)
"""The ports to which a client can connect."""
LISTEN_PORTS = range(65_536)
"""The ports on which a server can listen; 0 picks a free one."""

DEFAULT_LISTENER = "PLAINTEXT"

LISTENER_CONFIGS = ("listeners", "advertised.listeners", "inter.broker.listener.name", "security.inter.broker.protocol")
"""Configs that name listeners. An option for the host or the port replaces them together."""


class AdvertisedListener(Struct, frozen=True):
    """The name of a listener, and the address that clients of this listener get."""

    name: str
    host: str
    port: int


class ClientListener(Struct, frozen=True):
    """One listener of a broker for clients.

    Args:
        host: address to listen on; empty for all interfaces.
        port: 0 picks a free port.
        advertised_host: host that clients get; None derives it from `host`.
        advertised_port: port that clients get; 0 is the port on which the broker listens.
        name: the listener's name, in upper case.
        protocol: the security protocol, for example SASL_SSL.
        is_advertised: False if `advertised.listeners` leaves the listener out.
        also_on_loopback: the port is open on 127.0.0.1 as well as on `host`.
    """

    host: str
    port: int
    advertised_host: str | None = None
    advertised_port: int = 0
    name: str = DEFAULT_LISTENER
    protocol: str = "PLAINTEXT"
    is_advertised: bool = True
    also_on_loopback: bool = False

    @property
    def advertised_listener(self) -> AdvertisedListener:
        """The address that clients get; valid if `port` is the bound port."""
        host = self.advertised_host or host_for_clients(self.host)
        return AdvertisedListener(self.name, host, self.advertised_port or self.port)


def format_host_port(host: str, port: int) -> str:
    """Return `host:port`, with an IPv6 address in brackets.

    >>> format_host_port("::1", 9092)
    '[::1]:9092'
    """
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def parse_host_port(
    text: str, name: str = "an address", *, ports: range = PORTS, default_port: int | None = None
) -> tuple[str, int]:
    """Return the host and the port of `HOST:PORT`, where an IPv6 address is in brackets.

    Args:
        name: what the text is, for example an option.
        ports: the valid ports.
        default_port: the port of a text without one; None requires a port.

    Raises:
        ValueError: with `name` in the message.

    >>> parse_host_port("[::1]:9092")
    ('::1', 9092)
    """
    match = re.fullmatch(r"(?:\[([^\[\]]*:[^\[\]]*:[^\[\]]*)\]|([^\[\]:,]+))(?::([0-9]{1,5}))?", text.strip())
    port = int(match[3]) if match and match[3] else default_port
    if match is None or port is None:
        raise ValueError(f"{name} must look like HOST:PORT, for example 127.0.0.1:9092 or [::1]:9092, not {text!r}")
    if port not in ports:
        raise ValueError(f"{name} must look like HOST:PORT, with a port from {ports[0]} to {ports[-1]}, not {text!r}")
    host = match[1] or match[2]
    check_host(f"the host of {name}", host)
    return host, port


def without_protocol(address: str) -> str:
    """Return a bootstrap address without a prefix such as `PLAINTEXT://`, which Kafka's clients ignore."""
    return address.rpartition("://")[2]


def check_host(option: str, host: str) -> None:
    """Check the form of a host name or an IP address, without looking it up.

    Raises:
        ValueError: with `option` in the message.

    >>> check_host("--host", "::1")
    """
    is_ipv6 = host.count(":") > 1
    if host and not is_ipv6 and not re.fullmatch(r"[\w-]{1,63}(\.[\w-]{1,63})*\.?", host):
        message = "a host name or an IP address, without a port or a protocol"
        raise ValueError(f"{option} must be {message}, not {host!r}")


def format_listener_configs(listeners: Iterable[ClientListener], configured_listeners: str) -> dict[str, str]:
    """Return `listeners` and `advertised.listeners` of a broker with these listeners.

    Args:
        listeners: the listeners, with the bound ports.
        configured_listeners: the configured `listeners`. Those for controllers stay in the text.
    """
    own = {
        listener.name: f"{listener.name}://{format_host_port(listener.host, listener.port)}" for listener in listeners
    }
    others = [
        text
        for text in map(str.strip, configured_listeners.split(","))
        if text and text.partition("://")[0].upper() not in own
    ]
    advertised = [listener.advertised_listener for listener in listeners if listener.is_advertised]
    return {
        "listeners": ",".join([*own.values(), *others]),
        "advertised.listeners": ",".join(
            f"{listener.name}://{format_host_port(listener.host, listener.port)}" for listener in advertised
        ),
    }


def host_for_clients(bind_host: str) -> str:
    """Return the host for clients of a broker that listens on `bind_host`."""
    return "localhost" if bind_host in EVERY_INTERFACE else bind_host
