"""The commands of the container image: `up --in-container`, and its health check."""

import os
import socket
from collections.abc import Callable, Mapping
from pathlib import Path

from msgspec.structs import asdict, replace

from minikafka.cli.arguments.parsing import parse_address
from minikafka.cli.serving.container_health import find_accepting_port
from minikafka.cli.serving.container_volumes import DATA_DIRECTORIES, find_volume_for_logs, named_log_directories
from minikafka.cli.settings.broker_settings import show_warnings
from minikafka.cli.settings.up_options import BrokerArguments, UpOptions
from minikafka.cli.terminal.failures import CommandFailed, UsageFailed, translate_errors
from minikafka.cluster.nodes.file_hosting import CLUSTER_FILE
from minikafka.core.base.addresses import format_host_port, host_for_clients
from minikafka.core.config.listeners import client_listeners, controller_listener
from minikafka.core.config.names import unknown_configs
from minikafka.core.config.unused import configs_without_effect
from minikafka.harness.image_variables import ImageSettings, parse_container_environment
lazy from minikafka.cli.serving.broker_command import run_broker

COMMAND = "minikafka up"
_SHARED_OPTIONS = ("from_env", "config", "properties", "version", "advertised_host", "in_container")
_QUESTION_S = 1.0
_HEALTH_S = 4.0


def start_from_container_environment(options: UpOptions, up: Callable[[UpOptions], int]) -> int:
    """Run what the variables of a container describe: a whole cluster, or one node.

    Args:
        up: runs a whole cluster.

    Raises:
        UsageFailed: a variable or an option is invalid.
        CommandFailed: as `minikafka up` and `minikafka broker`.
    """
    with translate_errors(COMMAND):
        image = parse_container_environment(os.environ)
    options = replace(options, from_env=True, config=(*_advertised_listeners_override(image.config), *options.config))
    listens = "listeners" in image.config
    data = options.data or _data_directory(options, image)
    if not (data or options.brokers or options.racks):
        _warn_about_single_broker(image)
    given = asdict(options)
    defaults = asdict(UpOptions())
    only_up = [
        name
        for name, value in given.items()
        if value != defaults[name] and name not in _SHARED_OPTIONS and not name.startswith("http_")
    ]
    if data is None or _should_container_run_whole_cluster(image, Path(data), is_needed=bool(only_up)):
        every = None if listens else "0.0.0.0"
        return up(replace(options, host=options.host or every, data=data))
    if set(only_up) - {"data"}:
        raise UsageFailed(
            COMMAND,
            f"the variables or the files in {data} are those of a single node, which has only the "
            "options of minikafka broker: use the command `broker --from-env`, or an empty volume",
        )
    listen = None if listens else "0.0.0.0:9092"
    shared = {name: given[name] for name in _SHARED_OPTIONS}
    return run_broker(BrokerArguments(listen=listen, data=data, **shared))


def _warn_about_single_broker(image: ImageSettings) -> None:
    """Write a note if only variables without another effect, such as those of Kubernetes, choose one broker."""
    if image.config and image.config.keys() <= {*unknown_configs(image.config), *configs_without_effect(image.config)}:
        note = (
            "this cluster has one broker instead of three, because KAFKA_* variables are set; "
            "for three, unset them (in Kubernetes, with enableServiceLinks: false)"
        )
        show_warnings(COMMAND, [note])


def _advertised_listeners_override(config: Mapping[str, str]) -> list[str]:
    """Return the config that gives clients the container's name if a listener has no host."""
    text = config.get("advertised.listeners") or config.get("listeners", "")
    if "://:" not in text:
        return []
    return [f"advertised.listeners={text.replace('://:', f'://{socket.gethostname()}:')}"]


def _data_directory(options: UpOptions, image: ImageSettings) -> str | None:
    """Return the directory for the logs; None for a whole cluster without a volume."""
    named = next(iter(named_log_directories(image.config)), None)
    default = None if _is_single_combined_node(image) else DATA_DIRECTORIES[0]
    return find_volume_for_logs(options, image.config) or named or default


def _is_single_combined_node(image: ImageSettings) -> bool:
    has_one_role = image.config.get("process.roles") in ("broker", "controller")
    return len(image.voters) < 2 and not has_one_role


def _should_container_run_whole_cluster(image: ImageSettings, data: Path, *, is_needed: bool) -> bool:
    """Return True if a container with files runs `up --data`, which no other container can join.

    Args:
        is_needed: an option was given that `minikafka broker` lacks.
    """
    if not _is_single_combined_node(image) or (data / "meta.properties").exists():
        return False
    is_closed = all("@localhost:" in voter or "@127." in voter for voter in image.voters)
    return is_closed or is_needed or bool(image.topics) or (data / CLUSTER_FILE).exists()


def check_health(address: str) -> int:
    """Return 0 if a broker of this container accepts connections on its first listener.

    A broker accepts them when it has joined its cluster. The check needs no user or certificate.

    Args:
        address: the address of the first broker, if no variable names one.

    Raises:
        CommandFailed: the listener accepts no connection.
    """
    command = "minikafka health"
    with translate_errors(command):
        config = parse_container_environment(os.environ).config
        host, port = parse_address("the address", address)
        if "listeners" in config:
            addresses = [(listener.host, listener.port) for listener in client_listeners(config)]
            host, port = addresses[0] if addresses else controller_listener(config) or (host, port)
    port = find_accepting_port(host, port, _QUESTION_S)
    host = host_for_clients(host)
    try:
        socket.create_connection((host, port), _HEALTH_S).close()
    except OSError as error:
        message = f"cannot connect to {format_host_port(host, port)}: {error.strerror or error}"
        raise CommandFailed(command, message) from error
    return 0
