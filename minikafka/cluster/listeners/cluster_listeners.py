"""The listeners of all brokers of a cluster, from its configs and arguments.

The configs of a cluster often come from the server.properties of one broker. So the ports in
`listeners` and `advertised.listeners` are those of broker 1, and further brokers use higher ones.
"""

from collections.abc import Sequence
from itertools import count, product

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.addresses import LISTENER_CONFIGS, ClientListener
from minikafka.core.base.arguments import require_one_of
from minikafka.core.config.values import BrokerConfig
lazy from minikafka.core.config.listeners import client_listeners

_PORT_MAX = 65_535
_PROTOCOLS = ("plaintext", "ssl", "sasl_plaintext", "sasl_ssl")


class ClusterListeners(Struct, frozen=True):
    """The listeners of a cluster for clients.

    Args:
        first: the listeners of the first broker; port 0 picks free ports.
        step: how much higher the ports of each further broker are.
        offsets: replaces `step` with the distance of each broker's ports from those of the first
            broker. A broker that is added later gets free ports.
    """

    first: tuple[ClientListener, ...]
    step: int = 1
    first_id: int = 1
    offsets: tuple[int, ...] = ()

    def on_free_ports(self) -> ClusterListeners:
        """Return the same listeners without fixed ports."""
        first = tuple(replace(listener, port=0, advertised_port=0) for listener in self.first)
        return replace(self, first=first)

    def with_ports(self, ports: Sequence[int]) -> ClusterListeners:
        """Return the listeners with a port for each broker, of which the first broker already has its own.

        All other fixed ports of a broker, such as an advertised one, move by the same distance.

        Raises:
            ValueError: one of those ports would be invalid.
        """
        offsets = tuple(port - ports[0] for port in ports)
        fixed = (port for listener in self.first for port in (listener.port, listener.advertised_port) if port)
        for port, offset in product(fixed, offsets):
            if not 0 < port + offset <= _PORT_MAX:
                raise ValueError(
                    f"the broker at port {ports[0] + offset} would get the invalid port {port + offset} "
                    f"in place of {port}; choose ports that are closer together"
                )
        return replace(self, offsets=offsets)

    def for_broker(self, broker: int) -> tuple[ClientListener, ...]:
        """Return the listeners of a broker."""
        index = broker - self.first_id
        if self.offsets and not 0 <= index < len(self.offsets):
            return self.on_free_ports().first
        above = self.offsets[index] if self.offsets else index * self.step
        return tuple(
            replace(
                listener,
                port=listener.port and listener.port + above,
                advertised_port=listener.advertised_port and listener.advertised_port + above,
            )
            for listener in self.first
        )


def parse_security_protocol(text: str | None) -> str:
    """Return Kafka's name of a security protocol; None is PLAINTEXT.

    Raises:
        ValueError: there is no such protocol.

    >>> parse_security_protocol("sasl_ssl")
    'SASL_SSL'
    """
    if text is None:
        return "PLAINTEXT"
    return require_one_of("security", text, _PROTOCOLS).upper()


def resolve_cluster_listeners(
    config: BrokerConfig,
    broker_count: int,
    host: str | None = None,
    port: int | None = None,
    advertised_host: str | None = None,
    security: str | None = None,
) -> ClusterListeners:
    """Return the listeners of a cluster.

    Args:
        config: the listeners are those of `listeners`, unless `host` or `port` is given; see
            `override_listener_address`. `advertised.listeners` applies in any case.
        host: address of the only listener; the default is 127.0.0.1.
        port: port of the only listener of broker 1; the default is a free one.
        advertised_host: replaces the hosts in `advertised.listeners`.
        security: protocol of the only listener.

    Raises:
        ConfigError: the configs are malformed or contradict each other.
        ValueError: a broker would get an invalid port, or `security` is not a protocol or
            contradicts `listeners`.
    """
    protocol = parse_security_protocol(security)
    if security is not None and "listeners" in config.explicit:
        raise ValueError(
            "give security or the config `listeners`, not both: listener.security.protocol.map "
            "sets the protocol of each listener"
        )
    listeners: tuple[ClientListener, ...] = ()
    if any(name in config.explicit for name in LISTENER_CONFIGS):
        listeners = client_listeners(config.explicit, advertised_host)
    if not listeners or "listeners" not in config.explicit or (host, port) != (None, None):
        listeners = override_listener_address(host, port, listeners, advertised_host, protocol)
    cluster_listeners = ClusterListeners(listeners, port_step_between_brokers(listeners, broker_count), config.node_id)
    _require_ports_in_range(cluster_listeners, broker_count)
    return cluster_listeners


def override_listener_address(
    host: str | None,
    port: int | None,
    configured: tuple[ClientListener, ...],
    advertised_host: str | None,
    protocol: str = "PLAINTEXT",
) -> tuple[ClientListener, ...]:
    """Return the listeners of a broker whose address comes from an option.

    The broker has one listener. But if a configured one has TLS or SASL, all of them stay: the
    first one gets the port, and the others get free ports.

    Args:
        host: None is 127.0.0.1.
        port: None is a free port.
        configured: the first one has the name and the address that clients get.
        advertised_host: host that clients get if nothing is configured.
        protocol: security of the listener if nothing is configured, and its name.
    """
    host = "127.0.0.1" if host is None else host
    first = next((listener for listener in configured if listener.is_advertised), None)
    if first is None:
        return (ClientListener(host, port or 0, advertised_host, name=protocol, protocol=protocol),)
    moved = replace(first, host=host, port=port or 0)
    if protocol != "PLAINTEXT":
        return (replace(moved, protocol=protocol),)
    if all(listener.protocol == "PLAINTEXT" for listener in configured):
        return (moved,)
    return tuple(moved if listener is first else replace(listener, host=host, port=0) for listener in configured)


def port_step_between_brokers(listeners: tuple[ClientListener, ...], broker_count: int) -> int:
    """Return 1, or more if the next port of one listener would be a port of another one."""
    bound = {listener.port for listener in listeners if listener.port}
    advertised = {listener.advertised_port for listener in listeners if listener.advertised_port}
    return next(
        step
        for step in count(1)
        if all(
            len({port + step * above for port in ports for above in range(broker_count)}) == len(ports) * broker_count
            for ports in (bound, advertised)
        )
    )


def _require_ports_in_range(listeners: ClusterListeners, broker_count: int) -> None:
    highest = _PORT_MAX - (broker_count - 1) * listeners.step
    for listener in listeners.first:
        for name, port in (("port", listener.port), ("the advertised port", listener.advertised_port)):
            if not 0 <= port <= highest:
                message = f"{name} must be between 0 and {highest} for {broker_count} brokers"
                raise ValueError(f"{message}, not {port}")
