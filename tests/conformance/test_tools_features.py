"""Kafka's tool for features prints the same for Apache Kafka and for minikafka."""

import re
from pathlib import Path

from tests.conformance.java_tools import Tools
from tests.conformance.test_tools import Shell, clusters, pytestmark, tools

__all__ = ["clusters", "pytestmark", "tools"]


def _alike(lines: list[str]) -> list[str]:
    """Return lines without the epoch, an offset in the metadata log, and the active controller."""
    return [re.sub(r"(Epoch:|Local controller) \d+", r"\1 <n>", line) for line in lines]


def _settle(s: Shell, name: str, level: int) -> None:
    """Wait until the broker that answers has applied a change."""
    shown = re.compile(rf"{name}\b.*FinalizedVersionLevel: {level}\b")
    while not shown.search(s.quiet("kafka-features describe").out):
        continue


def test_kafka_features_prints_the_same_as_with_apache_kafka(
    tools: Tools, clusters: tuple[str, str], tmp_path: Path
) -> None:
    shells = [Shell(tools, servers, tmp_path) for servers in clusters]
    for s in shells:
        s.run("kafka-features describe")
        s.run("kafka-features upgrade --release-version 4.4")
        s.run("kafka-features upgrade --feature group.version=9")
        s.run("kafka-features upgrade --feature odd.version=1")
        s.run("kafka-features upgrade --metadata 4.0-IV3")
        s.run("kafka-features downgrade --metadata 4.0-IV3")
        s.run("kafka-features downgrade --metadata 4.0-IV3 --unsafe")
        s.run("kafka-features downgrade --feature streams.version=0 --dry-run")
        s.run("kafka-features downgrade --feature streams.version=0")
        _settle(s, "streams.version", 0)
        s.run("kafka-features describe")
        s.run("kafka-features upgrade --feature streams.version=1")
        s.run("kafka-features disable --feature transaction.version --feature share.version")
        _settle(s, "transaction.version", 0)
        s.run("kafka-features describe")
        s.run("kafka-features upgrade --feature transaction.version=2 --feature share.version=2")
        _settle(s, "transaction.version", 2)
        s.run("kafka-features version-mapping --release-version 4.4")
        s.run("kafka-features upgrade")
    for expected, found in zip(*(shell.said for shell in shells), strict=True):
        assert _alike(found) == _alike(expected)
