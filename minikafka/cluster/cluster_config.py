"""Reads the configs that are given to a whole cluster, and warns about unknown ones.

The configs of a cluster often come from the server.properties of one broker. So names of other
releases and plugins are allowed.
"""

from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Iterable, Mapping

from minikafka.core.base.config import BROKER_KEYS, config_text
from minikafka.core.base.config_keys import ConfigInput, ConfigWarning

__all__ = ["callers_level", "provided_config", "shared_config", "warn_about"]

_OF_ONE_BROKER = ("node.id", "broker.id")


def shared_config(given: Mapping[str, ConfigInput]) -> dict[str, ConfigInput]:
    """Return the configs that apply to every broker, and warn about unknown names.

    The ids of the brokers are left out, because a cluster numbers its brokers itself.

    Raises:
        ConfigError: a placeholder of a config provider has no value.
    """
    given = {name: value for name, value in given.items() if name not in _OF_ONE_BROKER}
    if any("${" in value for value in given.values() if isinstance(value, str)):
        given = provided_config({name: config_text(value) for name, value in given.items()})
    if any(name not in BROKER_KEYS for name in given):
        from minikafka.core.base.config_names import unknown_configs

        unknown = unknown_configs(given)
        if unknown:
            message = f"Kafka does not know these configs, so they have no effect: {', '.join(unknown)}"
            warn_about([message])
    return dict(given)


def provided_config(given: Mapping[str, str]) -> dict[str, str]:
    """Return the configs of a broker with the values of their config providers.

    Raises:
        ConfigError: a placeholder in a config of brokers has no value.
    """
    if not any("${" in text for text in given.values()):
        return dict(given)
    from minikafka.cluster.security.config_providers import with_provided
    from minikafka.core.base.config_names import is_broker_config

    return with_provided(given, os.environ, is_broker_config)


def warn_about(problems: Iterable[str]) -> None:
    """Give a `ConfigWarning` for each line, at the line that called minikafka."""
    for line in problems:
        warnings.warn(line, ConfigWarning, stacklevel=callers_level())


def callers_level() -> int:
    """Return the `stacklevel` at which a warning names the line that called minikafka."""
    frame, level = sys._getframe(1), 1
    while frame.f_back is not None and frame.f_globals["__name__"].startswith("minikafka."):
        frame, level = frame.f_back, level + 1
    return level
