"""Broker configs on the command line: `--properties FILE`, and single ones.

A file is Kafka's own server.properties. It may have settings of parts that minikafka lacks, of
plugins and of other releases, so one line on stderr lists everything that has no effect.
"""

import os
from collections.abc import Iterable, Mapping
from pathlib import Path

from minikafka.cli.terminal.output import print_to_stderr
from minikafka.cluster.cluster_config import resolve_config_providers
from minikafka.core.base.addresses import LISTENER_CONFIGS
from minikafka.core.base.properties import parse_properties, security_lines
from minikafka.core.base.words import escape_control_characters, shorten_message
from minikafka.core.config.listeners import has_secured_listener
from minikafka.core.config.names import unknown_configs_with_suggestions
from minikafka.core.config.unused import configs_without_effect
from minikafka.system import expand_home, read_limited
lazy from minikafka.cluster.security.client_settings import ConnectionDetails, client_settings
lazy from minikafka.cluster.security.java_options import configs_from_kafka_opts
lazy from minikafka.harness.image_variables import ImageSettings, parse_container_environment


def read_properties(path: str, option: str = "--properties") -> dict[str, str]:
    """Return the settings of a properties file.

    Args:
        option: the option that names the file.

    Raises:
        ValueError: the file cannot be read, or is not a properties file.
    """
    try:
        data = read_limited(Path(expand_home(path)))
    except OSError as error:
        raise ValueError(f"cannot read {option} {path}: {error.strerror}") from error
    try:
        return parse_properties(data)
    except ValueError as error:
        raise ValueError(f"{option} {path} is not a properties file: {error}") from error


def merge_broker_config_sources(
    path: str | None,
    command_line_configs: Mapping[str, str],
    *,
    has_address: bool,
    has_security: bool,
    variables: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the configs in `KAFKA_OPTS`, in a file, in variables and in options; the last one wins.

    Args:
        has_address: True if an option replaces the addresses of the file's listeners.
        has_security: True if an option replaces their protocols, too.
        variables: the configs of `--from-env`.

    Raises:
        ValueError: the file cannot be read, or a config is malformed.
    """
    config: dict[str, str] = {}
    if "KAFKA_OPTS" in os.environ:
        config = configs_from_kafka_opts(os.environ)
    config |= read_properties(path) if path else {}
    config |= variables or {}
    if has_address:
        needed = ("listeners", "listener.security.", "controller.listener.", "config.providers")
        both = {name: text for name, text in (config | {**command_line_configs}).items() if name.startswith(needed)}
        resolved = {} if has_security or "listeners" in command_line_configs else resolve_config_providers(both)
        keeps = has_secured_listener(resolved)
        dropped = LISTENER_CONFIGS[:2] if keeps else LISTENER_CONFIGS
        config = {name: text for name, text in config.items() if name not in dropped}
        if keeps:
            names = (listener.partition(":")[0].strip() for listener in resolved["listeners"].split(","))
            config["listeners"] = ",".join(f"{name}://:0" for name in names if name)
    return config | {**command_line_configs}


def read_container_settings(command: str) -> ImageSettings:
    """Return the settings of `--from-env`, and warn if they need ZooKeeper to form a cluster.

    Raises:
        ValueError: a variable is invalid, or its file cannot be read.
    """
    image = parse_container_environment(os.environ)
    if "zookeeper.connect" in image.config and not image.voters:
        line = (
            "minikafka has no ZooKeeper, so this is a cluster of its own; the brokers of several "
            "containers need KAFKA_CONTROLLER_QUORUM_VOTERS"
        )
        show_warnings(command, [line])
    return image


def show_warnings(command: str, lines: Iterable[str]) -> None:
    """Write each warning as one line."""
    for line in lines:
        print_to_stderr(f"{command}: {escape_control_characters(shorten_message(line))}")


def format_client_security_properties(command: str, access: ConnectionDetails) -> str:
    """Return the security settings of a Java client as lines of a properties file.

    If a client needs more to log in, write a line about that.
    """
    if access.lacks:
        show_warnings(command, [f"to log in, a client must add {' and '.join(access.lacks)}"])
    return security_lines(client_settings("java", access))


def warn_about_unused_settings(command: str, config: Mapping[str, str], extra_unused_names: Iterable[str] = ()) -> None:
    """Write one line that lists the settings without effect, if there are any.

    Args:
        extra_unused_names: settings that have no effect for this command.
    """
    names = [*extra_unused_names, *configs_without_effect(config)]
    names += unknown_configs_with_suggestions([name for name in config if name not in names])
    if names:
        listed = ", ".join(dict.fromkeys(names))
        show_warnings(command, [f"these settings have no effect: {listed}"])
