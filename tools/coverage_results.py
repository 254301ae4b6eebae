"""Stores what clients and tools have shown in this run, for docs/reference/coverage.md.

Used by `make coverage`. A run replaces the results of the same commit test by test, and drops those of any other.
"""

import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

import pytest

from tools.release_check.record import current_commit
lazy from tests.conformance.kafka import KAFKA_VERSION  # pytest loads this plugin before those of other libraries

__all__ = ["CLIENTS", "CoverageResults", "description"]

ROOT = Path(__file__).resolve().parent.parent
FILE = ROOT / "docs" / "reference" / "coverage.json"
NODE = ROOT / "tests" / "support" / "node" / "package.json"

CLIENTS = {
    "aiokafka": "aiokafka",
    "confluent": "confluent-kafka",
    "kafka-python": "kafka-python",
    "kafka_python": "kafka-python",
    "kafkajs": "kafkajs",
    "node": "kafkajs",
    "kcat": "kcat",
    "test_older_releases": "kafka-python",
    "test_java_connect": "Kafka Connect",
    "test_java_streams": "Kafka Streams",
    "test_java": "Java clients",
    "[java-": "Java clients",
    "test_tools": "Kafka's tools",
}
"""What a part of a test's file name or name says about the client that it runs; the first that fits counts."""


class CoverageResults:
    """A plugin that collects the outcome of each test with a client or a tool."""

    def __init__(self) -> None:
        self._found: dict[str, dict[str, object]] = {}

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Iterator[None]:
        """Note the outcome of the test itself, or why it could not run."""
        report = (yield).get_result()  # type: ignore[attr-defined]
        name = f"{item.path.name}::{item.name}"  # a folder such as `nodes` says nothing about the client
        client = next((CLIENTS[part] for part in CLIENTS if part in name), None)
        if client is None or (report.when != "call" and report.passed):
            return
        about = description(item.nodeid)
        found = {"client": client, "shows": about, "outcome": report.outcome}
        self._found[item.nodeid] = {**found, **dict(item.user_properties)}

    def pytest_sessionfinish(self, exitstatus: int) -> None:
        """Merge the results into the file, unless the run was interrupted."""
        if exitstatus not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
            return
        known = json.loads(FILE.read_text("utf-8")) if FILE.exists() else {"results": {}}
        commit = current_commit()
        kept = known["results"] if known.get("commit") == commit else {}
        known["commit"] = commit
        known["results"] = dict(sorted({**kept, **self._found}.items()))
        known["versions"] = {
            "Java clients": KAFKA_VERSION,
            "Kafka Connect": KAFKA_VERSION,
            "Kafka Streams": KAFKA_VERSION,
            "Kafka's tools": KAFKA_VERSION,
            "kafkajs": json.loads(NODE.read_text("utf-8"))["dependencies"]["kafkajs"],
            "kcat": _kcat_version(),
            **{name: _version(name) for name in ("aiokafka", "confluent-kafka", "kafka-python")},
        }
        FILE.write_text(json.dumps(known, indent=1) + "\n", "utf-8")


def description(test_id: str) -> str:
    """Return what a test shows: the words of its name, or those of its script.

    >>> description("tests/a.py::test_members_share_a_group[aiokafka]")
    'members share a group'
    >>> description("tests/b.py::test_tool_prints_the_same[consumer_groups]")
    'consumer groups'
    """
    name, _, choice = test_id.rpartition("::")[2].partition("[")
    words = choice.rstrip("]") if "_prints_the_same" in name and choice else name
    return words.removeprefix("test_").replace("_", " ")


def _version(name: str) -> str:
    try:
        return version(name)
    except PackageNotFoundError:
        return ""


def _kcat_version() -> str:
    if shutil.which("kcat") is None:
        return ""
    text = subprocess.run(["kcat", "-V"], capture_output=True, text=True, check=False).stdout
    found = re.search(r"Version ([\d.]+)", text)
    return found[1] if found else ""


def pytest_configure(config: pytest.Config) -> None:
    """Collect results in the process that runs the tests."""
    config.pluginmanager.register(CoverageResults())
