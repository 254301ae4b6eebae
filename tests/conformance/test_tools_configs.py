"""Kafka's tools for configs print the same for Apache Kafka and for minikafka."""

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.conformance.java_tools import Tools
from tests.conformance.test_tools import Shell, clusters, pytestmark, tools

__all__ = ["clusters", "pytestmark", "tools"]

CONFIGS, METRICS = "ConfigCommand", "ClientMetricsCommand"


def _settle(s: Shell, shown: str, *entity: object) -> None:
    """Wait until the broker that answers has applied a change."""
    while shown not in s.quiet(CONFIGS, "--describe", *entity).out:
        continue


def topic_configs(s: Shell) -> None:
    topic = ("--topic", s.topic("configured", "1"))
    s.run(CONFIGS, "--alter", *topic, "--add-config", "retention.ms=5,cleanup.policy=[a,b]")
    change = "retention.ms=5000,cleanup.policy=[delete,compact]"
    s.run(CONFIGS, "--alter", *topic, "--add-config", change)
    _settle(s, "retention.ms=5000", *topic)
    s.run(CONFIGS, "--describe", *topic)
    s.run(CONFIGS, "--describe", *topic, "--all", ordered=False)
    s.run(CONFIGS, "--alter", *topic, "--delete-config", "retention.ms,segment.ms")
    s.run(CONFIGS, "--alter", *topic, "--delete-config", "retention.ms")
    s.run(CONFIGS, "--describe", "--entity-type", "topics", "--entity-name", "absent")
    s.run(CONFIGS, "--alter", "--topic", "absent", "--add-config", "retention.ms=1")


def broker_configs(s: Shell) -> None:
    every, one = ("--entity-type", "brokers", "--entity-default"), ("--broker", 1)
    s.run(CONFIGS, "--alter", *every, "--add-config", "log.retention.ms=5000")
    s.run(CONFIGS, "--alter", *one, "--add-config", "log.retention.ms=6000,num.io.threads=4")
    rate = "leader.replication.throttled.rate=1000"
    s.run(CONFIGS, "--alter", *one, "--add-config", rate)
    _settle(s, rate, *one)
    s.run(CONFIGS, "--describe", *one)
    s.run(CONFIGS, "--describe", *every)
    for change in ("num.io.threads=1", "num.partitions=3", "log.retention.ms=x"):
        s.run(CONFIGS, "--alter", *one, "--add-config", change)
    s.run(CONFIGS, "--alter", *every, "--add-config", "listeners=A://:1")
    names = "log.retention.ms,num.io.threads,leader.replication.throttled.rate"
    s.run(CONFIGS, "--alter", *one, "--delete-config", names)
    s.run(CONFIGS, "--alter", *every, "--delete-config", "log.retention.ms")
    s.run(CONFIGS, "--describe", "--broker", 9)


def group_configs(s: Shell) -> None:
    group = ("--group", "configured")
    s.run(CONFIGS, "--describe", *group)
    s.run(CONFIGS, "--alter", *group, "--add-config", "consumer.session.timeout.ms=50000")
    _settle(s, "50000", *group)
    s.run(CONFIGS, "--describe", *group)
    s.run(CONFIGS, "--describe", "--entity-type", "groups")
    s.run(CONFIGS, "--alter", *group, "--add-config", "consumer.session.timeout.ms=5")
    s.run(CONFIGS, "--alter", *group, "--add-config", "odd=5")
    s.run(CONFIGS, "--alter", *group, "--delete-config", "consumer.session.timeout.ms")


def client_metrics(s: Shell) -> None:
    named = ("--name", "shop")
    s.run(METRICS, "--list")
    s.run(METRICS, "--alter", *named, "--metrics", "a.,b.", "--interval", 1000)
    s.run(METRICS, "--alter", *named, "--match", "client_id=app.*,client_software_name=x")
    _settle(s, "match", "--client-metrics", "shop")
    s.run(METRICS, "--describe", *named)
    s.run(METRICS, "--describe")
    s.run(METRICS, "--list")
    s.run(METRICS, "--alter", *named, "--interval", 5)
    s.run(METRICS, "--alter", *named, "--match", "odd")
    s.run(CONFIGS, "--describe", "--client-metrics", "shop")
    s.run(CONFIGS, "--alter", "--client-metrics", "shop", "--add-config", "interval.ms=2000")
    s.run(METRICS, "--delete", *named)
    s.run(METRICS, "--describe", "--name", "absent")


def broker_loggers(s: Shell) -> None:
    logger = ("--broker-logger", 1)
    s.run(CONFIGS, "--alter", *logger, "--add-config", "root=ERROR")
    s.run(CONFIGS, "--alter", *logger, "--add-config", "root=loud")
    s.run(CONFIGS, "--alter", *logger, "--add-config", "odd=INFO")
    s.run(CONFIGS, "--alter", *logger, "--delete-config", "root")
    shown = s.quiet(CONFIGS, "--describe", *logger).out.splitlines()
    # DIVERGENCE(broker-loggers): the other loggers have the names of classes or modules.
    s.said.append([line for line in shown if "root" in line or "configs" in line])


def client_quotas(s: Shell) -> None:
    client, user = ("--client", "limited"), ("--user", "ann")
    address = ("--entity-type", "ips", "--entity-name", "10.0.0.9")
    for entity, quota in (
        (client, "producer_byte_rate=1000000,consumer_byte_rate=2000000"),
        (user, "request_percentage=150"),
        (user + client, "controller_mutation_rate=5"),
        (address, "connection_creation_rate=10"),
    ):
        s.run(CONFIGS, "--alter", *entity, "--add-config", quota)
        name, _, value = quota.rpartition(",")[2].partition("=")
        _settle(s, f"{name}={float(value)}", *entity)
        s.run(CONFIGS, "--describe", *entity)
        s.run(CONFIGS, "--alter", *entity, "--delete-config", name)
    s.run(CONFIGS, "--alter", *address, "--add-config", "producer_byte_rate=1")


SCRIPTS: list[Callable[[Shell], None]] = [
    topic_configs,
    broker_configs,
    group_configs,
    client_metrics,
    broker_loggers,
    client_quotas,
]


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.__name__)
def test_kafka_configs_prints_the_same_as_with_apache_kafka(
    script: Callable[[Shell], None], tools: Tools, clusters: tuple[str, str], tmp_path: Path
) -> None:
    shells = [Shell(tools, servers, tmp_path) for servers in clusters]
    for shell in shells:
        script(shell)
    for expected, found in zip(*(shell.said for shell in shells), strict=True):
        assert found == expected
