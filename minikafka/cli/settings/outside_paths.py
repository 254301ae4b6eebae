"""Finds the paths outside of a repository that its project file makes `up` read or write."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from minikafka.cli.arguments.parsing import parse_key_value_pairs
from minikafka.cli.settings.up_options import UpOptions
from minikafka.core.config.own import JAAS_FILE
from minikafka.system import expand_home
lazy from minikafka.cli.settings.broker_settings import read_properties
lazy from minikafka.cluster.cluster_config import resolve_config_providers
lazy from minikafka.cluster.listeners.provider_keys import file_url_to_path
lazy from minikafka.cluster.security.config_providers import PLACEHOLDER
lazy from minikafka.core.config.values import ConfigError
lazy from minikafka.harness.input_sources import split_topic_prefix

_FILE_CONFIGS = ("ssl.keystore.location", "ssl.truststore.location", "sasl.oauthbearer.jwks.endpoint.url", JAAS_FILE)
"""The configs that name a file. Their names can have the prefix of a listener."""
_FOLDER_CONTENTS = ("*", "*/*", "*/*/*")
"""A data folder has brokers, which have partitions, which have files."""


def describe_outside_paths(options: UpOptions, declared: Mapping[str, Any], root: Path) -> list[str]:
    """Return a note for each path that leads out of `root`. Call this in the folder of the file.

    Args:
        options: those of the file and of the command line together.
        declared: the values of the file. The user knows the paths on the command line already.
    """
    root = Path(os.path.realpath(root))
    notes = [
        f"the project file makes the cluster {action} {target}, which is outside of {root}"
        for action, path in _declared_paths(options, declared)
        for target in _targets_outside(root, path)
    ]
    return list(dict.fromkeys(notes))


def _declared_paths(options: UpOptions, declared: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield what the cluster does with a path, and the path, unless a typed option replaces it."""
    if options.data and options.data == declared.get("data"):
        yield "write and delete data in", expand_home(options.data)
    for folder in declared.get("import_from", ()):
        yield "serve the records in", expand_home(folder)
    for text in declared.get("input", ()):
        _, source = split_topic_prefix(text, {}, "--input")
        if text in options.input and source.startswith("@"):
            yield "serve the content of", os.path.expanduser(source.removeprefix("@").strip())
    properties = options.properties if options.properties == declared.get("properties") else None
    if properties:
        yield "read", expand_home(properties)
    for path in _paths_in_configs(_declared_configs(properties, declared.get("config", ()))):
        yield "read", path


def _declared_configs(properties: str | None, pairs: tuple[str, ...]) -> dict[str, str]:
    config: dict[str, str] = {}
    with suppress(ValueError):  # the start reports it
        config = parse_key_value_pairs("--config", pairs)
        if properties and os.path.isfile(expand_home(properties)):  # a pipe can be read only once
            config = read_properties(properties) | config
    return config


def _paths_in_configs(config: Mapping[str, str]) -> Iterator[str]:
    if any("${" in text for text in config.values()):
        for text in config.values():
            for _, path, key in PLACEHOLDER.findall(text):
                if path:
                    yield os.path.join(path, key) if os.path.isdir(path) else path
        with suppress(ConfigError):  # the start reports it
            config = resolve_config_providers(config)
    for name, text in config.items():
        if name.endswith(_FILE_CONFIGS):
            location = text.strip().removeprefix("=")
            if location.lower().startswith("file:"):
                location = str(file_url_to_path(location))
            yield location


def _targets_outside(root: Path, path: str) -> Iterator[str]:
    """Yield where a path leads, and the links in it if it is a folder: a repository can have links."""
    with suppress(OSError, ValueError):  # the start reports a path that it cannot use
        target = Path(os.path.realpath(path))
        if not target.is_relative_to(root):
            yield str(target)
        elif path and target.is_dir():
            contents = (entry for pattern in _FOLDER_CONTENTS for entry in sorted(target.glob(pattern)))
            for link in filter(Path.is_symlink, contents):
                if not Path(os.path.realpath(link)).is_relative_to(root):
                    yield os.path.realpath(link)
