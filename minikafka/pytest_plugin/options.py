"""The plugin's command-line options, and its settings in the configuration file."""

from argparse import ArgumentTypeError
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from minikafka.pytest_plugin.names import PluginOptions, options_of
lazy from minikafka.cluster.client.client_security import ClientSecurity
lazy from minikafka.core.base.properties import parse_properties
lazy from minikafka.system import read_limited


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the command-line options and the settings of the configuration file."""
    options = PluginOptions(parser)
    options.add_ini_setting(
        "kafka_env",
        "environment variables, as NAME={address}, for a Kafka cluster that starts before your code is imported",
        "linelist",
    )
    options.add_ini_setting(
        "kafka_options", "arguments, as NAME=VALUE, for the shared cluster of kafka_env and kafka_session", "linelist"
    )
    options.add_ini_setting("kafka_testcontainers", "always use --kafka-testcontainers", "bool")
    group = parser.getgroup("kafka", "Kafka clusters in tests (minikafka)")
    _add_cluster_options(partial(options.add_option, group))
    group = parser.getgroup("minikafka", "simulated Kafka clusters (minikafka.sim)")
    _add_simulation_options(partial(options.add_option, group))
    options.withdraw_options_on_name_conflict()


def _add_cluster_options(add: Callable[..., None]) -> None:
    add(
        "--kafka-testcontainers",
        help="run KafkaContainer and RedpandaContainer of testcontainers on minikafka, without Docker",
    )
    add("--kafka-races", help="let clients lose the races that Kafka has without any fault, in every cluster")
    add(
        "--kafka-seed",
        _parse_cluster_seed,
        metavar="N|random",
        help="seed for the clusters of the fixtures (default: derived from the name of each test)",
    )
    add(
        "--kafka-bootstrap",
        str,
        metavar="HOST:PORT",
        help="run the tests against this Kafka cluster, and skip those that inject faults",
    )
    add(
        "--kafka-command-config",
        _read_client_settings,
        metavar="FILE",
        help="Java client properties file with the TLS or SASL settings for --kafka-bootstrap",
    )


def _add_simulation_options(add: Callable[..., None]) -> None:
    add("--sim-seed", _parse_seed, metavar="N", help="run only this seed")
    add("--sim-seeds", _parse_count, metavar="N", help="run this many seeds for each test")
    add("--sim-jobs", _parse_count, metavar="N", help="seeds to run in parallel (default: one per core)")
    add("--sim-in-process", help="run one seed (--sim-seed, or the first) in the pytest process, so you can debug it")
    add("--sim-shrink", help="after a failure, search for the fewest faults that reproduce it; Ctrl-C stops")
    add("--sim-shrink-seconds", _parse_count, metavar="N", default=60, help="time limit for --sim-shrink (default: 60)")
    add(
        "--sim-write",
        _validate_output_path,
        metavar="FILE",
        help="run --sim-shrink, and write a test that reproduces the failure to this file",
    )
    add(
        "--sim-timeline",
        _parse_count,
        metavar="LINES",
        help="show the last requests, responses and faults of a failed seed",
    )
    add(
        "--sim-picture",
        _validate_output_path,
        metavar="FILE.html",
        help="write a diagram of the failed seed, or of --sim-seed, to this file",
    )


def option_value(config: pytest.Config, flag: str) -> Any:
    """Return the value of one of the plugin's command-line options."""
    return options_of(config).option_value(config, flag)


def ini_setting(config: pytest.Config, name: str) -> Any:
    """Return the value of one of the plugin's settings in the configuration file."""
    return options_of(config).ini_value(config, name)


def should_replace_testcontainers(config: pytest.Config) -> bool:
    """Return True if minikafka serves the Kafka classes of testcontainers in this run."""
    return bool(option_value(config, "--kafka-testcontainers") or ini_setting(config, "kafka_testcontainers"))


def has_kafka_env_setting(config: pytest.Config) -> bool:
    """Return True if the project exports the address of a shared cluster with `kafka_env`."""
    return bool(ini_setting(config, "kafka_env"))


def parse_name_value_setting(config: pytest.Config, setting: str, example: str) -> dict[str, str]:
    """Return the lines of a setting, each of the form NAME=VALUE."""
    pairs = {}
    for line in ini_setting(config, setting) or ():
        name, sign, value = (part.strip() for part in str(line).partition("="))
        if not (name and sign):
            raise pytest.UsageError(f"each line of {setting} must look like {example}, not {line!r}")
        pairs[name] = value
    return pairs


def _parse_seed(text: str) -> int:
    try:
        return int(text)
    except ValueError:
        raise ArgumentTypeError(f"must be a whole number, not {text!r}") from None


def _parse_cluster_seed(text: str) -> int | str:
    if text.strip().lower() == "random":
        return "random"
    try:
        return int(text)
    except ValueError:
        raise ArgumentTypeError(f"must be a whole number or 'random', not {text!r}") from None


def _parse_count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise ArgumentTypeError(f"must be a whole number of at least 1, not {text!r}")
    return int(text)


class ClientSettingsFile(dict[str, str]):
    """The settings of `--kafka-command-config`, with the path of their file."""

    def __init__(self, settings: dict[str, str], path: Path) -> None:
        super().__init__(settings)
        self.path = path


def _read_client_settings(text: str) -> ClientSettingsFile:
    """Read, validate and return the client settings in a properties file."""
    try:
        settings = parse_properties(read_limited(Path(text)))
        ClientSecurity(settings)
    except OSError as error:
        raise ArgumentTypeError(f"cannot read {text}: {error.strerror}") from error
    except (ImportError, ValueError) as error:
        raise ArgumentTypeError(f"{text}: {error}") from error
    return ClientSettingsFile(settings, Path(text).absolute())


def _validate_output_path(text: str) -> str:
    """Validate an output path now, so that a long run does not fail at its end."""
    if Path(text).is_dir() or not Path(text).parent.is_dir():
        raise ArgumentTypeError(f"must be a file in an existing directory, not {text!r}")
    return text
