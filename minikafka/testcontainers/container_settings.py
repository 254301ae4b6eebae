"""Turns the image, variables and start script of a container into the settings of a broker."""

import logging
import re
import shlex
from collections.abc import Callable, Container, Mapping
from pathlib import Path

from msgspec.structs import replace

from minikafka.core.config.names import is_broker_config
from minikafka.core.config.own import JAAS_FILE
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.wire.releases import RELEASES
from minikafka.harness.image_variables import ImageSettings, parse_container_environment

logger = logging.getLogger(__name__)

HOST = "localhost"
"""The name that Docker reports, and that the certificates of test suites contain."""

_CONFLUENT_LEAD = 4
"""Confluent Platform 7.x contains Kafka 3.x, and 8.x contains Kafka 4.x."""
_CHANGES_BROKER = re.compile(
    r"kafka-(?:configs|topics|acls)\b|--add-scram|--override\b|--set\b|\brpk (?!redpanda start)\w+"
    r"|(?:>|sed -i).*(?:kafka|server)\.properties\s*$",
    re.MULTILINE,
)


def needs_docker_error(feature: str) -> NotImplementedError:
    """Return the error for something that only a real container can do."""
    return NotImplementedError(
        f"{feature} needs a real container, but minikafka serves this one without Docker: use the "
        "methods of container.cluster, or run this test on Docker"
    )


def kafka_release_of_image(image: str) -> str:
    """Return the Kafka release in an image, or the nearest one that minikafka emulates.

    >>> (
    ...     kafka_release_of_image("confluentinc/cp-kafka:7.6.0"),
    ...     kafka_release_of_image("mirror:5000/apache/kafka:3.9.1"),
    ... )
    ('3.6', '3.9')
    """
    name, _, tag = image.partition("@")[0].rpartition("/")[2].partition(":")
    numbers = re.match(r"(?:2\.1[123]-)?v?(\d+)\.(\d+)", tag)  # it may begin with Scala's version
    if numbers is None:
        return NEWEST_RELEASE
    major, minor = map(int, numbers.groups())
    if name.startswith(("cp-", "confluent")):
        wanted = "2.8" if (major, minor) == (6, 2) else f"{max(0, major - _CONFLUENT_LEAD)}.{minor}"
    else:
        wanted = f"{major}.{minor}"
    if wanted in RELEASES:
        return wanted
    nearest = min(RELEASES) if float(wanted) < float(min(RELEASES)) else NEWEST_RELEASE
    logger.warning("minikafka cannot emulate %s, and behaves like Kafka %s", image, nearest)
    return nearest


def parse_exported_variables(script: str) -> dict[str, str]:
    """Return the variables that a start script exports. The script is never run.

    Raises:
        NotImplementedError: the script configures the broker in another way.
    """
    if command := _CHANGES_BROKER.search(script):
        raise needs_docker_error(f"`{command[0].strip()}` in the start script")
    variables = {}
    for name, text in re.findall(r"^\s*export (KAFKA_\w+)=(.*)", script, re.MULTILINE):
        # `with_listeners_on_host_ports` replaces the advertised addresses.
        if "$" in text and not text.startswith("'") and name != "KAFKA_ADVERTISED_LISTENERS":
            raise needs_docker_error(f"the computed value of {name} in the start script")
        variables[name] = " ".join(shlex.split(text))
    return variables


def broker_settings(variables: Mapping[str, str], root: Path) -> ImageSettings:
    """Return the settings in the variables, with paths that lead to the files below `root`."""
    settings = parse_container_environment(variables, root)
    config = {name: value for name, value in settings.config.items() if is_broker_config(name)}
    # Kafka also starts with unknown configs, so a warning must not fail a strict test suite.
    # testcontainers itself sets zookeeper.connect.
    ignored = [name for name in settings.config if name not in (*config, "zookeeper.connect")]
    ignored += [name for name in variables if name.startswith(("REDPANDA_", "RP_", "KAFKA_CREATE_TOPICS"))]
    if ignored:
        logger.warning("these settings of the container have no effect: %s", ", ".join(ignored))
    if jaas := re.search(rf"-D{JAAS_FILE}=(\S+)", variables.get("KAFKA_OPTS", "")):
        config[JAAS_FILE] = jaas[1]
    for name, value in config.items():
        is_path = name == JAAS_FILE or name.endswith(".location")
        if is_path and not Path(value).is_relative_to(root):
            config[name] = str(root / value.lstrip("/"))
    return replace(settings, config=config)


def with_listeners_on_host_ports(
    config: Mapping[str, str], exposed: Container[int], host_port: Callable[[int], int]
) -> dict[str, str]:
    """Return the configs with each listener on a loopback port, and the exposed ones first."""
    listeners = re.findall(r"([\w-]+)://[^,]*:(\d+)", config["listeners"])
    listeners.sort(key=lambda listener: int(listener[1]) not in exposed)
    ports = {name: host_port(int(port)) for name, port in listeners}
    controllers = config.get("controller.listener.names", "").split(",")
    return {
        **config,
        "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in ports.items()),
        "advertised.listeners": ",".join(
            f"{name}://{HOST}:{port}" for name, port in ports.items() if name not in controllers
        ),
    }
