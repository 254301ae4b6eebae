"""Rules between the old and the new configs of a broker that is running.

Each value may be valid alone, and the change still too large or in contradiction to another
config. Messages are Kafka's own. Counterparts: kafka.server.DynamicBrokerConfig, DynamicLogConfig,
DynamicThreadPool; org.apache.kafka.storage.internals.log.LogCleaner; KIP-226.
"""

from minikafka.core.config.keys import ConfigError
from minikafka.core.config.values import BrokerConfig
lazy from minikafka.core.config.listeners import client_listeners

_POOLS = (
    "num.io.threads",
    "num.network.threads",
    "num.replica.fetchers",
    "num.recovery.threads.per.data.dir",
    "background.threads",
    "remote.log.reader.threads",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
)
_CLEANERS = "log.cleaner.threads"


def check_reconfiguration(old: BrokerConfig, new: BrokerConfig) -> None:
    """Check the change of a running broker from `old` to `new`.

    Raises:
        ConfigError: the broker cannot change this way.
    """
    if new.listeners != old.listeners:
        client_listeners(new.explicit)
    try:
        _check_thread_pool_resize(old, new)
        _check_local_retention(new, "ms", new.topic_config_default("retention.ms"))
        _check_local_retention(new, "bytes", new.topic_config_default("retention.bytes"))
        for name in ("max.connections", "max.connection.creation.rate"):
            if new.get_int(name) <= 0:
                raise ConfigError(f"Invalid {name} {new.get_int(name)}")
    except ConfigError as error:
        raise ConfigError(
            f"Invalid value org.apache.kafka.common.config.ConfigException: {error} "
            "for configuration Invalid dynamic configuration"
        ) from None


def _check_thread_pool_resize(old: BrokerConfig, new: BrokerConfig) -> None:
    """Check that a number of threads at most doubles and at most halves."""
    for name in _POOLS:
        before = old.get_int(name)
        after = new.get_int(name)
        problem = f"Dynamic thread count update validation failed for {name}={after}, value should"
        if after < before // 2:
            raise ConfigError(f"{problem} be at least half the current value {before}")
        if after > before * 2:
            raise ConfigError(f"{problem} not be greater than double the current value {before}")
    before = old.get_int(_CLEANERS)
    after = new.get_int(_CLEANERS)
    if after < before // 2:
        raise ConfigError(f"Log cleaner threads cannot be reduced to less than half the current value {before}")
    if after > before * 2:
        raise ConfigError(f"Log cleaner threads cannot be increased to more than double the current value {before}")


def _check_local_retention(config: BrokerConfig, unit: str, retention_text: str | None) -> None:
    """Check the retention of local logs, and the delay of copies to the remote log."""
    retention = int(retention_text or -1)
    name = f"log.local.retention.{unit}"
    local = config.get_int(name)
    if retention > -1 and local == -1:
        raise _invalid_value_error(name, local, f"not be -1 as log.retention.{unit} value is set as {retention}.")
    if retention > -1 and local > retention:
        raise _invalid_value_error(name, local, f"not be more than log.retention.{unit} property value: {retention}")
    bound = retention if local == -2 else local
    lag_name = f"log.remote.copy.lag.{unit}"
    lag = config.get_int(lag_name)
    if lag > 0 and 0 <= bound < lag:
        raise _invalid_value_error(lag_name, lag, f"not exceed {name} (effective value: {bound})")


def _invalid_value_error(name: str, value: int, reason: str) -> ConfigError:
    return ConfigError(f"Invalid value {value} for configuration {name}: Value must {reason}")
