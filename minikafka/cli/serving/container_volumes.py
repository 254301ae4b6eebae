"""Finds the volume of a container on which the brokers keep their logs."""

import os
from collections.abc import Mapping
from pathlib import Path

from minikafka.cli.discovery.start_request import input_file_path
from minikafka.cli.settings.up_options import OWN_DATA_DIRECTORY, BrokerArguments, UpOptions
from minikafka.cli.terminal.failures import translate_errors
from minikafka.cluster.nodes.file_hosting import CLUSTER_FILE
from minikafka.harness.image_variables import parse_container_environment

DATA_DIRECTORIES = ("/var/lib/kafka/data", "/bitnami/kafka/data", "/tmp/kraft-combined-logs")
"""The directories in which the images keep their logs."""


def find_volume_for_logs(options: UpOptions | BrokerArguments, config: Mapping[str, str] | None = None) -> str | None:
    """Return the directory for the logs if it is on a volume, or if it has logs already.

    Args:
        config: the broker configs; the default are those of the variables, with `--from-env`.
    """
    if config is None:
        with translate_errors("minikafka up"):
            config = parse_container_environment(os.environ).config if options.from_env else {}
    named = named_log_directories(config)
    if named and any(Path(named[0], file).exists() for file in (CLUSTER_FILE, "meta.properties")):
        return named[0]
    inputs = map(input_file_path, options.input) if isinstance(options, UpOptions) else ()
    sources = [Path(os.path.abspath(path)) for path in (*options.import_from, *inputs, options.properties) if path]
    for directory in (*named, *DATA_DIRECTORIES, OWN_DATA_DIRECTORY):
        # A volume from which the options read was mounted for that purpose.
        if _is_on_volume(directory) and not any(source.is_relative_to(directory) for source in sources):
            return directory
    return None


def named_log_directories(config: Mapping[str, str]) -> list[str]:
    """Return the directories of `log.dirs`, or else of `log.dir`."""
    text = config.get("log.dirs") or config.get("log.dir") or ""
    return [directory.strip() for directory in text.split(",") if directory.strip()]


def _is_on_volume(directory: str) -> bool:
    path = Path(directory)
    return any(os.path.ismount(folder) for folder in (path, *path.parents[:-1]) if folder != Path("/tmp"))
