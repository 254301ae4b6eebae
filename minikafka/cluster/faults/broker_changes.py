"""Gives a broker that is down another port, release or config for its next start."""

import errno
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from msgspec.structs import replace

from minikafka.cluster.brokers import Brokers
from minikafka.cluster.cluster_config import config_for_all_brokers
from minikafka.core.base.addresses import LISTENER_CONFIGS, ClientListener
from minikafka.core.config.keys import ConfigInput
from minikafka.core.config.values import BrokerConfig, ConfigError, format_config_value
from minikafka.core.wire.releases import RELEASES, normalize_kafka_version
from minikafka.faults import Restart
lazy from minikafka.cluster.security.unenforced_configs import refuse_unenforced_configs

_PORT_MAX = 65_535
_FIXED = (*LISTENER_CONFIGS, "listener.security.protocol.map", "controller.listener.names", "node.id", "broker.id")


@contextmanager
def apply_restart_overrides(brokers: Brokers, fault: Restart) -> Iterator[None]:
    """Apply the arguments of a restart; undo them if the block raises.

    Raises:
        ConfigError: a config is invalid, or a restart cannot change it.
        OSError: another listener of the broker has the port.
        ValueError: the port or the version is invalid.
    """
    broker = fault.broker
    assert isinstance(broker, int)
    config = brokers.configs[broker]
    listeners = brokers.bound_listeners[broker]
    before = (config, listeners)
    if fault.version is not None:
        config = _config_for_release(config, normalize_kafka_version(fault.version), brokers.release)
    if fault.config:
        config = config.with_overrides(_validate_config_changes(fault.config, config, listeners))
    if fault.port is not None:
        listeners = _with_client_port(listeners, fault.port)
        brokers.has_moved_to_chosen_port |= fault.port != 0
    brokers.configs[broker] = config
    brokers.bound_listeners[broker] = listeners
    if any("ssl.keystore." in name for name in fault.config or ()):
        brokers.rotated_keys.pop(broker, None)
    try:
        yield
    except Exception:
        brokers.configs[broker], brokers.bound_listeners[broker] = before
        raise


def _config_for_release(config: BrokerConfig, release: str, initial_release: str) -> BrokerConfig:
    """Return the config with the defaults of `release` and the features of `initial_release`."""
    if RELEASES.index(release) < RELEASES.index(initial_release):
        # Kafka's controller rejects such a registration with UNSUPPORTED_VERSION.
        raise ValueError(
            f"Kafka {release} cannot read the metadata of a cluster that began as "
            f'{initial_release}: create the cluster with version="{release}", '
            f"and restart other brokers as {initial_release}"
        )
    parsed = BrokerConfig.parse(config.node_id, config.explicit, release)
    return replace(parsed, first_release=initial_release)


def _validate_config_changes(
    config_changes: Mapping[str, ConfigInput], config: BrokerConfig, listeners: tuple[ClientListener, ...]
) -> dict[str, str]:
    """Return the configs as text; raise ConfigError for one that would have no effect."""
    for name in config_changes:
        if name in _FIXED:
            raise ConfigError(f"a restart cannot change {name}; for another address, give port")
        for own in config.explicit:
            if own.startswith("listener.name.") and own.endswith(f".{name}") and own not in config_changes:
                raise ConfigError(f"{name} would have no effect, because {own} is set: set that")
    texts = {name: format_config_value(value) for name, value in config_for_all_brokers(config_changes).items()}
    for listener in listeners:
        if listener.protocol != "PLAINTEXT":
            refuse_unenforced_configs(listener, {**config.explicit, **texts})
    return texts


def _with_client_port(listeners: tuple[ClientListener, ...], port: int) -> tuple[ClientListener, ...]:
    """Return the listeners with another port for the one in `bootstrap_servers`."""
    if not 0 <= port <= _PORT_MAX:
        raise ValueError(f"port must be between 0 and {_PORT_MAX}, not {port}")
    first = next(listener for listener in listeners if listener.is_advertised)
    for listener in listeners:
        if listener is not first and listener.port == port:
            raise OSError(errno.EADDRINUSE, f"the listener {listener.name} has port {port}")
    return tuple(
        replace(listener, port=port, advertised_port=0) if listener is first else listener for listener in listeners
    )
