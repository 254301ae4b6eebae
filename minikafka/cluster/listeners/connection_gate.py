"""Delays or closes new connections of clients according to the connection limits.

A connection that waits is open, and the broker handles no request of it.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable

from minikafka.broker.broker import Broker
from minikafka.broker.net.connection import Connection
from minikafka.broker.purgatory import Alarm
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.quotas.connection_quotas import ConnectionLimits, ConnectionQuotas
from minikafka.core.quotas.quota_manager import quota_window
from minikafka.core.security.listener_configs import ListenerConfigs


class ConnectionGate:
    """The limits for connections on one broker.

    Args:
        open_connections: those that exist already, with the names of their listeners.
    """

    def __init__(
        self, broker: Broker, open_connections: Iterable[tuple[str, Connection]]
    ) -> None:
        self._broker = broker
        self._quotas = ConnectionQuotas(quota_window(broker.config), self._limits)
        self._waiting: dict[int, Connection] = {}
        self._wake_ms: int | None = None
        for listener, connection in open_connections:
            self._quotas.count(connection.number, listener, _address(connection.peer_host))

    def arrived(self, listener: str, connection: Connection) -> None:
        """Admit a new connection, now or later, or close it."""
        connection.mute()
        self._waiting[connection.number] = connection
        self._quotas.arrive(connection.number, listener, _address(connection.peer_host))
        self._go_on()

    def lost(self, number: int) -> None:
        """Let another connection take the place of one that has closed."""
        self._waiting.pop(number, None)
        self._quotas.leave(number)
        self._go_on()

    def _go_on(self) -> None:
        now_ms = self._broker.clock.monotonic_ms()
        decided, next_ms = self._quotas.admissions(now_ms)
        for each in decided:
            connection = self._waiting.pop(each.number)
            if each.admitted:
                connection.unmute()
            elif each.delay_ms:
                self._at(now_ms + each.delay_ms, connection)
            else:
                connection.refuse("its address has reached max.connections.per.ip")
        if next_ms is not None and (self._wake_ms is None or next_ms < self._wake_ms):
            self._wake_ms = next_ms
            self._at(next_ms)

    def _at(self, deadline_ms: int, closing: Connection | None = None) -> None:
        """At the deadline, close `closing`; without it, check the waiting connections again."""

        def fire() -> None:
            if closing is not None:
                closing.refuse("its address exceeds the quota connection_creation_rate")
            else:
                self._wake_ms = None
                self._go_on()

        self._broker.purgatory.watch(Alarm(deadline_ms, fire), (), deadline_ms)

    def _limits(self, listener: str) -> ConnectionLimits:
        image = self._broker.image
        static = image.static_config
        configs = ListenerConfigs(
            listener, (image.broker_overrides(static.node_id), static.explicit)
        )
        broker = image.broker_config()
        return ConnectionLimits(
            count_max=broker.get_int("max.connections"),
            rate_max=broker.get_int("max.connection.creation.rate"),
            listener_count_max=configs.get_int("max.connections"),
            listener_rate_max=configs.get_int("max.connection.creation.rate"),
            address_count_max=broker.get_int("max.connections.per.ip"),
            address_counts=_counts(broker.text("max.connections.per.ip.overrides") or ""),
            address_rates=_rates(image),
        )


def _counts(text: str) -> dict[str, int]:
    """Return the limits in max.connections.per.ip.overrides.

    >>> _counts("10.0.0.1:5, ::1:7")
    {'10.0.0.1': 5, '::1': 7}
    """
    pairs = (each.rpartition(":") for each in text.split(",") if each.strip())
    return {_address(name.strip()): int(count) for name, _, count in pairs}


def _rates(image: MetadataImage) -> dict[str, float]:
    return {
        _address(entity.ip): values["connection_creation_rate"]
        for entity, values in image.client_quotas.items()
        if entity.ip is not None and "connection_creation_rate" in values
    }


def _address(text: str) -> str:
    """Return an address in one form, so that equal addresses are equal texts.

    >>> _address("::ffff:127.0.0.1"), _address("localhost"), _address("")
    ('127.0.0.1', '127.0.0.1', '')
    """
    if text == "localhost":
        return "127.0.0.1"
    try:
        found = ipaddress.ip_address(text)
    except ValueError:
        return text
    mapped = found.ipv4_mapped if isinstance(found, ipaddress.IPv6Address) else None
    return str(mapped or found)
