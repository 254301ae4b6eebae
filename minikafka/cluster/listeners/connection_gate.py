"""Delays or closes new connections of clients according to the connection limits.

A connection that waits is open, and the broker handles no request of it.
"""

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
        open_connections: the connections that exist already, with the names of their listeners.
    """

    def __init__(self, broker: Broker, open_connections: Iterable[tuple[str, Connection]]) -> None:
        self._broker = broker
        self._quotas = ConnectionQuotas(quota_window(broker.config), self._limits)
        self._waiting: dict[int, Connection] = {}
        self._wake_ms: int | None = None
        for listener, connection in open_connections:
            self._quotas.add_open_connection(connection.number, listener, _normalize_address(connection.peer_host))

    def on_connection_made(self, listener: str, connection: Connection) -> None:
        """Admit a new connection, now or later, or close it."""
        connection.mute()
        self._waiting[connection.number] = connection
        self._quotas.queue_connection(connection.number, listener, _normalize_address(connection.peer_host))
        self._admit_waiting_connections()

    def on_connection_lost(self, connection_id: int) -> None:
        """Let another connection take the place of one that has closed."""
        self._waiting.pop(connection_id, None)
        self._quotas.remove_connection(connection_id)
        self._admit_waiting_connections()

    def _admit_waiting_connections(self) -> None:
        now_ms = self._broker.clock.monotonic_ms()
        decided, next_ms = self._quotas.admit_waiting(now_ms)
        for admission in decided:
            connection = self._waiting.pop(admission.number)
            if admission.admitted:
                connection.unmute()
            elif admission.delay_ms:
                self._schedule_close_or_admission_retry(now_ms + admission.delay_ms, connection)
            else:
                connection.close_for_client_error("its address has reached max.connections.per.ip")
        if next_ms is not None and (self._wake_ms is None or next_ms < self._wake_ms):
            self._wake_ms = next_ms
            self._schedule_close_or_admission_retry(next_ms)

    def _schedule_close_or_admission_retry(
        self, deadline_ms: int, connection_to_close: Connection | None = None
    ) -> None:
        """At the deadline, close the given connection, or else check the waiting ones again."""

        def close_or_retry() -> None:
            if connection_to_close is not None:
                connection_to_close.close_for_client_error("its address exceeds the quota connection_creation_rate")
            else:
                self._wake_ms = None
                self._admit_waiting_connections()

        self._broker.purgatory.watch(Alarm(deadline_ms, close_or_retry), (), deadline_ms)

    def _limits(self, listener: str) -> ConnectionLimits:
        image = self._broker.image
        static = image.static_config
        configs = ListenerConfigs(listener, (image.broker_overrides(static.node_id), static.explicit))
        broker = image.broker_config()
        return ConnectionLimits(
            count_max=broker.get_int("max.connections"),
            rate_max=broker.get_int("max.connection.creation.rate"),
            listener_count_max=configs.get_int("max.connections"),
            listener_rate_max=configs.get_int("max.connection.creation.rate"),
            address_count_max=broker.get_int("max.connections.per.ip"),
            address_counts=_parse_per_ip_overrides(broker.get_text("max.connections.per.ip.overrides") or ""),
            address_rates=_creation_rates_by_ip(image),
        )


def _parse_per_ip_overrides(text: str) -> dict[str, int]:
    """Return the limits in max.connections.per.ip.overrides.

    >>> _parse_per_ip_overrides("10.0.0.1:5, ::1:7")
    {'10.0.0.1': 5, '::1': 7}
    """
    pairs = (entry.rpartition(":") for entry in text.split(",") if entry.strip())
    return {_normalize_address(name.strip()): int(count) for name, _, count in pairs}


def _creation_rates_by_ip(image: MetadataImage) -> dict[str, float]:
    return {
        _normalize_address(entity.ip): values["connection_creation_rate"]
        for entity, values in image.client_quotas.items()
        if entity.ip is not None and "connection_creation_rate" in values
    }


def _normalize_address(text: str) -> str:
    """Return an address in one form, so that equal addresses are equal texts.

    >>> (_normalize_address("::ffff:127.0.0.1"), _normalize_address("localhost"), _normalize_address(""))
    ('127.0.0.1', '127.0.0.1', '')
    """
    if text == "localhost":
        return "127.0.0.1"
    try:
        address = ipaddress.ip_address(text)
    except ValueError:
        return text
    mapped = address.ipv4_mapped if isinstance(address, ipaddress.IPv6Address) else None
    return str(mapped or address)
