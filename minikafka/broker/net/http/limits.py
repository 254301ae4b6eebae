"""The limits of the HTTP API, and the check whether other machines can reach it."""

from __future__ import annotations

from msgspec import Struct

__all__ = ["Limits", "is_loopback"]


class Limits(Struct, frozen=True):
    """The limits of one server.

    Args:
        connections: open connections; another one gets a 503 and is closed.
        listeners: connections that receive events.
        body_bytes: size of a request body after decompression.
        request_seconds: time from the first byte of a request to its last.
        idle_seconds: time between two requests of a connection.
        send_seconds: time for a client to accept the events that it was sent.
    """

    connections: int = 128
    listeners: int = 32
    body_bytes: int = 8 << 20
    request_seconds: float = 15.0
    idle_seconds: float = 60.0
    send_seconds: float = 15.0


def is_loopback(host: str) -> bool:
    """Return True if only this machine can connect to the address."""
    if host.lower() in ("localhost", "127.0.0.1", "::1"):
        return True
    # Imported here because most clusters do not need it.
    from ipaddress import ip_address

    try:
        return ip_address(host).is_loopback
    except ValueError:
        return False
