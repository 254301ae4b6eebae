"""The tests of the manual and the recipes run with `--kafka-bootstrap` on Apache Kafka.

The cluster has three nodes, because most of Kafka's races need replication.
"""

import os
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.manual.fixture_tests import RECIPES, outcomes_of, problems_in, write_tests_of_the_manual
from tests.support.late_reader_suite import LATE_READERS

pytestmark = [pytest.mark.conformance, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def servers() -> Iterator[str]:
    if lacking := missing_tools():
        pytest.skip(f"{lacking} is not installed")
    with ApacheKafka(brokers=3, config={"log.cleaner.backoff.ms": 100}) as apache_kafka:
        yield apache_kafka.bootstrap_servers


def topics_and_groups(servers: str) -> list[str]:
    with ExistingCluster(servers, pytest.fail) as cluster:
        topics = [topic.name for topic in cluster.overview().topics.values() if not topic.internal]
        return topics + [group.name for group in cluster.groups()]


def test_manual_and_recipes_pass_or_are_skipped_with_a_reason_twice_in_a_row(
    servers: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Each block of the manual gets a run of its own, because their session fixtures share topic names."""
    files = write_tests_of_the_manual(tmp_path / "manual")
    report = tmp_path / "report.xml"
    bootstrap = f"--kafka-bootstrap={servers}"
    runs = []
    for _ in range(2):
        began = time.monotonic()
        outcomes = outcomes_of(RECIPES, report, bootstrap)
        for file in files:
            outcomes |= outcomes_of(file, report, bootstrap, "-c", f"{file.stem}.ini")
        assert not problems_in(outcomes), problems_in(outcomes)
        assert topics_and_groups(servers) == []
        counts = Counter(outcomes.values())
        with capsys.disabled():  # the release check records these figures
            print(f"\n{counts['passed']} passed, {counts['skipped']} skipped in {time.monotonic() - began:.0f}s")
        runs.append(outcomes)
    assert runs[0] == runs[1]
    assert "passed" in runs[0].values()


def test_record_that_is_written_after_wait_for_group_reaches_each_client_library(servers: str, tmp_path: Path) -> None:
    file = tmp_path / "test_late_readers.py"
    file.write_text(LATE_READERS, "utf-8")
    options = (f"--kafka-bootstrap={servers}", "-c", os.devnull, "--rootdir", ".")
    outcomes = outcomes_of(file, tmp_path / "report.xml", *options)
    assert set(outcomes.values()) == {"passed"}, outcomes
    assert topics_and_groups(servers) == []
