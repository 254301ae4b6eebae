"""Reads the configs that are given to a whole cluster, and checks their names.

The configs of a cluster often come from the server.properties of one broker. So names of other
releases and plugins are allowed.
"""

import sys
import warnings
from collections.abc import Iterable, Mapping

from minikafka.core.config.keys import ConfigInput, ConfigWarning
from minikafka.core.config.values import BROKER_KEYS, ConfigError, format_config_value
from minikafka.system import expand_home
from minikafka.unpatched.files import os
lazy from minikafka.cluster.security.config_providers import resolve_placeholders
lazy from minikafka.core.config.names import is_broker_config, mistaken_configs, unknown_configs_with_suggestions

_OF_ONE_BROKER = ("node.id", "broker.id")


def first_broker_id(user_config: Mapping[str, ConfigInput] | None) -> int:
    """Return the id of a cluster's first broker: `node.id` or `broker.id`, or else 1.

    Raises:
        ConfigError: an id is invalid, or the two differ.

    >>> first_broker_id({"node.id": 0}), first_broker_id({"broker.id": -1})
    (0, 1)
    """
    if not user_config or not any(name in user_config for name in _OF_ONE_BROKER):
        return 1
    texts = resolve_config_providers({name: format_config_value(value) for name, value in user_config.items()})
    ids = [BROKER_KEYS[name].parse(texts.get(name)) for name in _OF_ONE_BROKER]
    given_ids = [broker_id for broker_id in ids if isinstance(broker_id, int) and broker_id != -1]
    if len(given_ids) == 2 and given_ids[0] != given_ids[1]:
        raise ConfigError("You must set `node.id` to the same value as `broker.id`.")
    if given_ids and given_ids[0] < 0:
        raise ConfigError(f"broker.id must be at least 0, not {given_ids[0]}")
    return given_ids[0] if given_ids else 1


def resolve_data_folder(data: str | os.PathLike[str] | None, *, is_simulated: bool) -> str | None:
    """Return the argument `data` as a path that does not depend on the working directory."""
    if data == "":
        raise ValueError("data must not be empty; leave it out to keep the logs in memory")
    if data is not None and is_simulated:
        raise ValueError("a simulated cluster has simulated disks: leave out data")
    return None if data is None else os.path.abspath(expand_home(data))


def config_for_all_brokers(user_config: Mapping[str, ConfigInput]) -> dict[str, ConfigInput]:
    """Return the configs that apply to every broker, and check their names.

    The id of the first broker is left out; `first_broker_id` returns it.

    Raises:
        ConfigError: a name is mistaken, or a placeholder of a config provider has no value.
    """
    user_config = {name: value for name, value in user_config.items() if name not in _OF_ONE_BROKER}
    if any("${" in value for value in user_config.values() if isinstance(value, str)):
        user_config = resolve_config_providers(
            {name: format_config_value(value) for name, value in user_config.items()}
        )
    check_config_names(user_config)
    return dict(user_config)


def check_config_names(user_config: Mapping[str, object]) -> None:
    """Raise ConfigError for a name that stands for a broker config, and warn of other unknown names."""
    if any(name not in BROKER_KEYS for name in user_config):
        if mistaken := unknown_configs_with_suggestions(mistaken_configs(user_config)):
            raise ConfigError(
                f"Kafka's brokers would ignore these configs, so correct or remove them: {', '.join(mistaken)}"
            )
        unknown = unknown_configs_with_suggestions(user_config)
        if unknown:
            message = f"Kafka does not know these configs, so they have no effect: {', '.join(unknown)}"
            emit_config_warnings([message])


def resolve_config_providers(user_config: Mapping[str, str]) -> dict[str, str]:
    """Return the configs of a broker with the values of their config providers.

    Raises:
        ConfigError: a placeholder in a config of brokers has no value.
    """
    if not any("${" in text for text in user_config.values()):
        return dict(user_config)
    return resolve_placeholders(user_config, os.environ, is_broker_config)


def emit_config_warnings(problems: Iterable[str]) -> None:
    """Give a `ConfigWarning` for each line, at the line that called minikafka."""
    for line in problems:
        warnings.warn(line, ConfigWarning, stacklevel=caller_stacklevel())


def caller_stacklevel() -> int:
    """Return the `stacklevel` at which a warning names the line that called minikafka."""
    frame, level = sys._getframe(1), 1  # noqa: SLF001 - of Python
    while frame.f_back is not None and frame.f_globals["__name__"].startswith("minikafka."):
        frame = frame.f_back
        level = level + 1
    return level
