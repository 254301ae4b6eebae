"""Protects the HTTP API and the schema registry by limits, and by rules on request headers.

Any web page can make a browser send requests to this machine. The server therefore rejects
requests from pages of other origins (Origin, Sec-Fetch-Site), and requests for a host name that
an attacker could resolve to this machine (Host: DNS rebinding). IP addresses are safe. If other
machines can reach the server, it also needs a token.
"""

from collections.abc import Mapping, Sequence
lazy import hmac
lazy import ipaddress
lazy import urllib.parse

from msgspec import Struct

from minikafka.broker.net.http.errors import HttpError
from minikafka.core.base.errors import ErrorCode

# The functions import their modules, so that a starting cluster does not wait for them.

FORBIDDEN = 403
UNAUTHORIZED = 401
_ANY = ("*", "*/*", "application/*")
_RANGES_MAX = 50


class Limits(Struct, frozen=True):
    """The limits of one server.

    Args:
        connections: open connections; another one gets a 503 and is closed.
        listeners: connections that receive events.
        body_bytes: size of a request body after decompression.
        request_seconds: time from the first byte of a request to its last.
        idle_seconds: time between two requests of a connection.
        send_seconds: time for a client to accept the events that it was sent.
        header_bytes: size of the URL, and of each header. A browser sends us the cookies of all
            applications on the same host.
    """

    connections: int = 128
    listeners: int = 32
    body_bytes: int = 8 << 20
    request_seconds: float = 15.0
    idle_seconds: float = 60.0
    send_seconds: float = 15.0
    header_bytes: int = 256 << 10


def is_loopback(host: str) -> bool:
    """Return True if only this machine can connect to the address."""
    if host.lower() in ("localhost", "127.0.0.1"):
        return True
    address = _parse_ip_address(host)
    return address is not None and address.is_loopback


class AccessPolicy(Struct, frozen=True):
    """The rules on headers of one server.

    Args:
        token: required in `Authorization: Bearer`; None requires no token.
        hosts: host names to accept besides localhost and IP addresses.
    """

    token: str | None = None
    hosts: tuple[str, ...] = ()

    def check_request_allowed(self, method: str, headers: Mapping[str, str], *, open_to_all: bool = False) -> None:
        """Raise an error if the request is not allowed.

        Args:
            headers: a mapping that ignores the case of names, as aiohttp's does.
            open_to_all: do not require the token; the other rules still hold.

        Raises:
            HttpError: 401 or 403.
        """
        host = headers.get("Host", "")
        if not self._is_allowed_host(host):
            message = (
                "the Host header must be localhost, an IP address or a name that the server "
                "allows: minikafka up --http-allowed-host NAME, or hosts= in Python"
            )
            raise HttpError(FORBIDDEN, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message)
        if _is_cross_origin(method, headers, host):
            message = "this server rejects requests from web pages of other origins"
            raise HttpError(FORBIDDEN, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message)
        if self.token is not None and not open_to_all:
            scheme, _, given = headers.get("Authorization", "").partition(" ")
            ours = self.token.encode("utf-8")
            theirs = given.strip().encode("utf-8", "surrogateescape")
            # compare_digest takes the same time however much of the token is right.
            if scheme.lower() != "bearer" or not hmac.compare_digest(theirs, ours):
                raise HttpError(
                    UNAUTHORIZED,
                    ErrorCode.SASL_AUTHENTICATION_FAILED,
                    "this server needs the header Authorization: Bearer TOKEN, with its token",
                    {"WWW-Authenticate": "Bearer"},
                )

    def _is_allowed_host(self, host: str) -> bool:
        name = _parse_host_name(host)
        if name is None:
            return False
        if name == "localhost" or name in (allowed.lower() for allowed in self.hosts):
            return True
        return _parse_ip_address(name) is not None


def _parse_ip_address(name: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(name)
    except ValueError:
        return None


def _parse_host_name(host: str) -> str | None:
    """Return the host name in a Host header, or None if the header is invalid."""
    try:
        parts = urllib.parse.urlsplit(f"//{host}")
        _ = parts.port  # raises ValueError if the port is invalid
    except ValueError:
        return None
    return None if parts.netloc != host or "@" in host else parts.hostname


def _is_cross_origin(method: str, headers: Mapping[str, str], host: str) -> bool:
    origin = headers.get("Origin")
    if origin is not None:
        try:
            parts = urllib.parse.urlsplit(origin)
        except ValueError:
            return True
        return parts.scheme not in ("http", "https") or parts.netloc.lower() != host.lower()
    site = headers.get("Sec-Fetch-Site", "none")
    # A user may follow a link from another site: that site cannot read the response.
    followed = method == "GET" and headers.get("Sec-Fetch-Mode") == "navigate"
    return site in ("cross-site", "same-site") and not followed


def negotiate_media_type(accept: str | None, offered: Sequence[str]) -> str | None:
    """Return the content type that an Accept header prefers, or None if it allows none.

    Of equal ones, the header's first wins, and then the first that is offered.
    """
    ranks: dict[str, tuple[float, int]] = {}
    for position, entry in enumerate(((accept or "").strip() or "*/*").split(",")[:_RANGES_MAX]):
        name, *parameters = (part.strip().lower() for part in entry.split(";"))
        ranks.setdefault("*" if name in _ANY else name, (_parse_q_value(parameters), -position))
    ranked = {name: ranks.get(name, ranks.get("*", (0.0, 0))) for name in offered}
    best = max(ranked, key=ranked.__getitem__)
    return best if ranked[best][0] > 0 else None


def _parse_q_value(parameters: list[str]) -> float:
    for parameter in parameters:
        name, _, value = parameter.partition("=")
        if name.strip() == "q":
            try:
                return min(max(float(value), 0.0), 1.0)
            except ValueError:
                return 0.0
    return 1.0
