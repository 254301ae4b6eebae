"""Reads `listeners`, `advertised.listeners` and the configs that go with them, for one broker.

A broker listens on the first and returns the second to clients, so that clients can connect
through a proxy or to the mapped port of a container. Error messages are Kafka's own. Counterparts:
org.apache.kafka.network.SocketServerConfigs, AbstractKafkaConfig; kafka.server.KafkaConfig; KIP-103.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
lazy import ipaddress

from msgspec import Struct

from minikafka.core.base.addresses import LISTENER_CONFIGS, ClientListener
from minikafka.core.config.brokers import BROKER_KEYS
from minikafka.core.config.keys import ConfigError

_LISTENERS = "listeners"
_ADVERTISED = "advertised.listeners"
_PROTOCOLS = "listener.security.protocol.map"
_CONTROLLERS = "controller.listener.names"
_INTER_BROKER, _INTER_BROKER_PROTOCOL = LISTENER_CONFIGS[2:]
_SECURITY_PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_URI = re.compile(r"(.*)://\[?([0-9a-zA-Z\-%._:]*)\]?:(-?[0-9]+)")
_PORT_MAX = 65_535


class _Endpoint(Struct, frozen=True):
    name: str
    protocol: str
    host: str
    port: int


def client_listeners(
    broker_configs: Mapping[str, str], advertised_host: str | None = None
) -> tuple[ClientListener, ...]:
    """Return the listeners for clients that these configs define.

    There are none if no config names a listener, and none on a node that is only a controller.

    Args:
        broker_configs: the text of the configs that are set, by Kafka's names.
        advertised_host: replaces the host that clients get from each listener.

    Raises:
        ConfigError: the configs are malformed or contradict each other.
    """
    if not any(name in broker_configs for name in LISTENER_CONFIGS):
        return ()
    listeners = _parse_listeners(broker_configs)
    names = [endpoint.name for endpoint in listeners]
    roles = _parse_list_config(broker_configs, "process.roles")
    controller_listener_names = _parse_list_config(broker_configs, _CONTROLLERS)
    if _LISTENERS in broker_configs:
        _check_process_roles(roles, names, controller_listener_names)
    for_brokers = _inter_broker_listener_name(broker_configs)
    if roles == ["controller"]:
        return ()
    advertised_endpoints = {endpoint.name: endpoint for endpoint in _parse_endpoints(broker_configs, _ADVERTISED)}
    shown = advertised_endpoints.values() if _ADVERTISED in broker_configs else listeners
    advertised = {endpoint.name: endpoint.host for endpoint in shown if endpoint.name not in controller_listener_names}
    _check_advertised_listeners(list(advertised), names, for_brokers)
    if advertised_host is None and "0.0.0.0" in advertised.values():
        raise ConfigError(
            "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address."
        )
    for_clients = []
    for endpoint in listeners:
        entry = advertised_endpoints.get(endpoint.name)
        listener = ClientListener(
            endpoint.host,
            endpoint.port,
            advertised_host or (entry.host if entry else None) or None,
            entry.port if entry else 0,
            endpoint.name,
            endpoint.protocol,
            is_advertised=endpoint.name in advertised,
        )
        if endpoint.name not in controller_listener_names:
            for_clients.append(listener)
    return tuple(for_clients)


def controller_listener(broker_configs: Mapping[str, str]) -> tuple[str, int] | None:
    """Return host and port of the first listener for controllers, or None.

    Raises:
        ConfigError: the configs are malformed.
    """
    controller_listener_names = _parse_list_config(broker_configs, _CONTROLLERS)
    ends = (
        {endpoint.name: endpoint for endpoint in _parse_listeners(broker_configs)}
        if _LISTENERS in broker_configs
        else {}
    )
    return next(((ends[name].host, ends[name].port) for name in controller_listener_names if name in ends), None)


def secured_controller_listener(broker_configs: Mapping[str, str], host: str) -> ClientListener | None:
    """Return the first listener for controllers, at `host`, if it has TLS or SASL.

    Raises:
        ConfigError: the configs are malformed.
    """
    name = next(iter(_parse_list_config(broker_configs, _CONTROLLERS)), "").upper()
    protocol = _parse_protocol_map(broker_configs).get(name) if name else "PLAINTEXT"
    if protocol is None:
        raise ConfigError(f"Controller listener with name {name} defined in {_CONTROLLERS} not found in {_PROTOCOLS}")
    return None if protocol == "PLAINTEXT" else ClientListener(host, 0, name=name, protocol=protocol)


def has_secured_listener(broker_configs: Mapping[str, str]) -> bool:
    """Return True if `listeners` has a listener for clients with TLS or SASL, or of unknown kind.

    Raises:
        ConfigError: `listener.security.protocol.map` is malformed.
    """
    protocols = _parse_protocol_map(broker_configs)
    controller_listener_names = _parse_list_config(broker_configs, _CONTROLLERS)
    names = [item.partition(":")[0].upper() for item in _parse_list_config(broker_configs, _LISTENERS)]
    return _LISTENERS in broker_configs and any(
        protocols.get(name) != "PLAINTEXT" for name in names if name not in controller_listener_names
    )


def listener_protocols(broker_configs: Mapping[str, str]) -> dict[str, str]:
    """Return the security protocol of each of the `listeners`, by its name.

    Raises:
        ConfigError: the configs are malformed.
    """
    return {endpoint.name: endpoint.protocol for endpoint in _parse_listeners(broker_configs)}


def _get_config_text(broker_configs: Mapping[str, str], name: str) -> str:
    return broker_configs.get(name, BROKER_KEYS[name].default or "")


def _parse_list_config(broker_configs: Mapping[str, str], name: str) -> list[str]:
    return [item.strip() for item in _get_config_text(broker_configs, name).split(",") if item.strip()]


def _parse_protocol_map(broker_configs: Mapping[str, str]) -> dict[str, str]:
    """Return the protocol of each listener name, both in upper case."""
    protocols = {}
    for item in _parse_list_config(broker_configs, _PROTOCOLS):
        name, colon, protocol = item.rpartition(":")
        if not colon:
            raise ConfigError(
                f"Invalid value {item} for configuration {_PROTOCOLS}: it must look like "
                f"NAME:PROTOCOL, with one of the protocols {', '.join(_SECURITY_PROTOCOLS)}"
            )
        protocol = protocol.strip()
        if protocol.upper() not in _SECURITY_PROTOCOLS:
            raise ConfigError(f"Invalid security protocol `{protocol}` defined in {_PROTOCOLS}")
        protocols[name.strip().upper()] = protocol.upper()
    if _PROTOCOLS not in broker_configs:
        # Listeners for controllers are plaintext if no listener is named after another protocol.
        controller_listener_names = _parse_list_config(broker_configs, _CONTROLLERS)
        names = [item.partition(":")[0].upper() for item in _parse_list_config(broker_configs, _LISTENERS)]
        if not any(name in _SECURITY_PROTOCOLS[1:] for name in (*controller_listener_names, *names)):
            protocols |= dict.fromkeys(controller_listener_names, "PLAINTEXT")
    return protocols


def _inter_broker_listener_name(broker_configs: Mapping[str, str]) -> str:
    """Return the name of the listener over which Kafka's brokers reach each other.

    DIVERGENCE(inter-broker-listener): this only checks it.
    """
    name = broker_configs.get(_INTER_BROKER, "").upper()
    if not name:
        return _get_config_text(broker_configs, _INTER_BROKER_PROTOCOL)
    if _INTER_BROKER_PROTOCOL in broker_configs:
        raise ConfigError(f"Only one of {_INTER_BROKER} and {_INTER_BROKER_PROTOCOL} should be set.")
    if name not in _parse_protocol_map(broker_configs):
        raise ConfigError(f"Listener with name {name} defined in {_INTER_BROKER} not found in {_PROTOCOLS}.")
    return name


def _parse_endpoints(broker_configs: Mapping[str, str], config: str) -> list[_Endpoint]:
    text = _get_config_text(broker_configs, config)
    protocols = _parse_protocol_map(broker_configs)
    endpoints = []
    for item in _parse_list_config(broker_configs, config):
        parts = _URI.fullmatch(item)
        reason = f"Unable to parse {item} to a broker endpoint"
        if parts is not None:
            name = parts[1].upper()
            port = int(parts[3])
            reason = f"No security protocol defined for listener {name}"
            if name in protocols and 0 <= port <= _PORT_MAX:
                endpoints.append(_Endpoint(name, protocols[name], parts[2], port))
                continue
            if name in protocols:
                reason = f"the port must be between 0 and {_PORT_MAX}, not {port}"
        raise ConfigError(f"Error creating broker listeners from '{text}': {reason}")
    if len(endpoints) != len({endpoint.name for endpoint in endpoints}):
        raise ConfigError(f"Each listener must have a different name, listeners: {text}")
    return endpoints


def _parse_listeners(broker_configs: Mapping[str, str]) -> list[_Endpoint]:
    endpoints = _parse_endpoints(broker_configs, _LISTENERS)
    for port in dict.fromkeys(endpoint.port for endpoint in endpoints if endpoint.port):
        hosts = [endpoint.host for endpoint in endpoints if endpoint.port == port]
        if len(hosts) > 1:
            _check_listeners_can_share_port(port, hosts, _get_config_text(broker_configs, _LISTENERS))
    return endpoints


def _check_listeners_can_share_port(port: int, hosts: list[str], listeners_config: str) -> None:
    """Refuse a port of several listeners, unless one has an IPv4 and one an IPv6 address."""
    families = []
    for host in hosts:
        with suppress(ValueError):
            families.append(ipaddress.ip_address(host).version)
    if len(hosts) - len(families) > 1:
        raise ConfigError(f"Each listener must have a different port, listeners: {listeners_config}")
    if len(hosts) != 2 or len(families) != 2:
        raise ConfigError(
            "Each listener must have a different port unless exactly one listener has an IPv4 "
            f"address and the other IPv6 address, listeners: {listeners_config}, port: {port}"
        )
    if families[0] == families[1]:
        raise ConfigError(
            "If you have two listeners on the same port then one needs to be IPv4 and the other "
            f"IPv6, listeners: {listeners_config}, port: {port}"
        )


def _check_process_roles(roles: list[str], listener_names: list[str], controller_listener_names: list[str]) -> None:
    """Check that a node has listeners for controllers exactly if it is a controller."""
    listed = [name for name in controller_listener_names if name in listener_names]
    if "controller" in roles and not listed:
        raise ConfigError(
            f"{_CONTROLLERS} must contain at least one value appearing in the 'listeners' "
            "configuration when running the KRaft controller role"
        )
    if "controller" in roles and listed != controller_listener_names:
        raise ConfigError(
            f"{_CONTROLLERS} must only contain values appearing in the 'listeners' configuration "
            "when running the KRaft controller role"
        )
    if roles == ["controller"] and len(listed) != len(listener_names):
        raise ConfigError(
            "The listeners config must only contain KRaft controller listeners from "
            f"{_CONTROLLERS} when process.roles=controller"
        )
    if roles == ["broker"] and listed:
        raise ConfigError(
            f"{_CONTROLLERS} must not contain a value appearing in the 'listeners' configuration "
            "when running KRaft with just the broker role"
        )


def _check_advertised_listeners(advertised: list[str], listener_names: list[str], inter_broker_listener: str) -> None:
    """Check that clients and other brokers get addresses of listeners that exist."""
    if not advertised:
        raise ConfigError(
            f"There must be at least one broker advertised listener. Perhaps all listeners appear in {_CONTROLLERS}?"
        )
    if inter_broker_listener not in advertised:
        raise ConfigError(
            f"{_INTER_BROKER} must be a listener name defined in {_ADVERTISED}. The valid options "
            f"based on currently configured listeners are {','.join(advertised)}"
        )
    if not set(advertised) <= set(listener_names):
        raise ConfigError(
            f"{_ADVERTISED} listener names must be equal to or a subset of the ones defined in "
            f"{_LISTENERS}. Found {','.join(advertised)}. The valid options based on the current "
            f"configuration are {','.join(listener_names)}"
        )
