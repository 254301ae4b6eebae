"""The addresses that a project file declares, for commands that find no running cluster of the project."""

import os
import socket
from contextlib import chdir
from pathlib import Path

from msgspec import Struct

from minikafka.broker.net.listening import is_this_machine
from minikafka.cli.arguments.parsing import is_whole_number, parse_key_value_pairs
from minikafka.cli.discovery.bootstrap import DEFAULT_PORT
from minikafka.cli.discovery.known_clusters import advise_start
from minikafka.cli.discovery.project_state import AddressOption
from minikafka.cli.settings.broker_settings import merge_broker_config_sources
from minikafka.cli.settings.project_file import read_declared_options
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import ProjectStopped
from minikafka.cluster.client.cluster_connections import parse_bootstrap_servers
from minikafka.cluster.cluster_config import resolve_config_providers
from minikafka.core.base.addresses import EVERY_INTERFACE, format_host_port
from minikafka.core.config.listeners import client_listeners
from minikafka.core.config.values import ConfigError
from minikafka.harness.image_variables import parse_container_environment

_LOOPBACK = "127.0.0.1"
_PROBE_S = 1.0


class DeclaredAddresses(Struct, frozen=True):
    """Where the cluster of a project would listen. All hosts are this machine.

    Args:
        broker: `host:port` of the first broker; None if only a running cluster knows it, as with port 0.
        http_url: None unless the file declares a fixed port, as is `registry_url`.
    """

    broker: str | None
    http_url: str | None
    registry_url: str | None

    def has_listener(self) -> bool:
        """Return True if a program listens at the address of the broker."""
        if self.broker is None:
            return False
        try:
            socket.create_connection(parse_bootstrap_servers(self.broker)[0], _PROBE_S).close()
        except OSError:
            return False
        return True

    def require_listener(self, command: str, option: AddressOption) -> None:
        """Raise `ProjectStopped` if nothing listens at the address of the broker."""
        if self.broker is not None and not self.has_listener():
            problem = f"the cluster of this project is stopped: nothing listens at {self.broker}"
            raise ProjectStopped(command, f"{problem}; {advise_start(option)}")


def read_declared_addresses(file: Path) -> DeclaredAddresses:
    """Return the addresses of a project file.

    Raises:
        ValueError: the file, or a file that it names, is invalid.
    """
    options = UpOptions(**read_declared_options(file))
    try:
        with chdir(file.parent):
            broker = _first_broker_address(options)
    except (ConfigError, ValueError) as error:
        raise ValueError(f"{file}: {error}") from error
    http_port = (options.http_port or "").strip()
    http = _local_address(options.http_host, int(http_port) if is_whole_number(http_port) else 0)
    registry = _local_address(_host_of(options), options.schema_registry_port or 0)
    return DeclaredAddresses(broker, http and f"http://{http}", registry and f"http://{registry}")


def _host_of(options: UpOptions) -> str:
    """With `containers`, the option `host` is the address for containers."""
    return options.host if options.host and options.containers is None else _LOOPBACK


def _first_broker_address(options: UpOptions) -> str | None:
    if options.port is not None or options.host is not None:
        return _local_address(_host_of(options), DEFAULT_PORT if options.first_port is None else options.first_port)
    config = merge_broker_config_sources(
        options.properties,
        parse_key_value_pairs("--config", options.config),
        has_address=False,
        has_security=bool(options.security),
        variables=parse_container_environment(os.environ).config if options.from_env else None,
    )
    listeners = client_listeners(resolve_config_providers(config))
    for advertised in (listener.advertised_listener for listener in listeners if listener.is_advertised):
        if is_this_machine(advertised.host):
            return _local_address(advertised.host, advertised.port)
    if listeners and "listeners" in config:
        return _local_address(listeners[0].host, listeners[0].port)
    published = config.get("advertised.port", "") if options.from_env else ""
    return _local_address(_LOOPBACK, int(published) if is_whole_number(published) else DEFAULT_PORT)


def _local_address(host: str, port: int) -> str | None:
    """Return None for port 0, and for another machine, to which a cloned file must not send commands."""
    if host in (*EVERY_INTERFACE, "localhost"):
        host = _LOOPBACK
    return format_host_port(host, port) if port and is_this_machine(host) else None
