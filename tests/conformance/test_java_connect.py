"""Kafka Connect against brokers of ours; its log must not complain where Kafka's does not."""

import re
from pathlib import Path

import pytest

from minikafka import Cluster
from minikafka.cli import main
from tests.conformance.connect_worker import ConnectWorker
from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.conformance.oracle import FAST_START
from tests.support.patience import until

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
LINES = 600


def _distributed(copies: int) -> dict[str, object]:
    """Return the configs of a distributed worker whose source is exactly-once."""
    topics: dict[str, object] = {}
    for name in ("config", "offset", "status"):
        topics[f"{name}.storage.topic"] = f"connect-{name}"
        topics[f"{name}.storage.replication.factor"] = copies
    return {
        "group.id": "connect",
        "exactly.once.source.support": "enabled",
        "consumer.isolation.level": "read_committed",
        "topic.creation.enable": "false",
        **topics,
    }


def _give(folder: Path, numbers: range) -> None:
    with (folder / "given").open("a") as file:
        file.writelines(f"line {number}\n" for number in numbers)


def _copied(folder: Path) -> list[str]:
    file = folder / "copied"
    return file.read_text().splitlines() if file.exists() else []


def _complaints(bootstrap_servers: str, folder: Path, *, distributed: bool) -> set[str]:
    """Copy lines through a topic; return the warnings and errors of the worker."""
    folder.mkdir()
    # Otherwise, whichever client asks first warns that the topic does not exist yet.
    assert main(["topics", "create", "lines", "--bootstrap-server", bootstrap_servers]) == 0
    _give(folder, range(100))
    config = _distributed(1) if distributed else {
        "offset.storage.file.filename": folder / "offsets"
    }  # fmt: skip
    with ConnectWorker(bootstrap_servers, folder, distributed=distributed, config=config) as it:
        if distributed:
            it.create()
        until(lambda: len(_copied(folder)) >= 100, "the lines are not copied")
    assert _copied(folder) == [f"line {number}" for number in range(100)]
    found = [*it.complaints("WARN"), *it.complaints("ERROR")]
    return {re.sub(r"\d+", "N", text.replace(str(folder), "")) for text in found}


@pytest.mark.parametrize("distributed", [False, True], ids=["standalone", "distributed"])
def test_connect_copies_a_file_and_logs_the_same_warnings_as_with_kafka(distributed: bool, tmp_path: Path) -> None:
    with Cluster(1) as kafka:
        ours = _complaints(kafka.bootstrap_servers, tmp_path / "minikafka", distributed=distributed)
    with ApacheKafka(java_options=FAST_START) as reference:
        theirs = _complaints(reference.bootstrap_servers, tmp_path / "kafka", distributed=distributed)
    assert ours == theirs


def test_exactly_once_source_copies_each_line_once_though_brokers_crash(tmp_path: Path) -> None:
    """The leaders of its offsets and of its transactions crash, one after the other."""
    config = {
        "broker.session.timeout.ms": 2_000,
        "broker.heartbeat.interval.ms": 500,
        "min.insync.replicas": 2,
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
    }
    with Cluster(3, config) as kafka:
        kafka.create_topic("lines", partitions=1, replication_factor=3)
        # The sink logs an error for each commit while its coordinator is down, so spare that broker.
        kafka.move_coordinator(to=1, group="connect-writer")
        _give(tmp_path, range(LINES // 3))
        with ConnectWorker(kafka.bootstrap_servers, tmp_path, distributed=True, config=_distributed(3)) as worker:
            worker.create()
            for part, topic in enumerate(("connect-config", "__transaction_state"), 1):
                until(lambda n=part: len(_copied(tmp_path)) >= n * LINES // 3, "no copies")
                leader = part + 1
                kafka.wait_in_sync(timeout=60)
                kafka.move_leader(topic, 0, leader)
                kafka.broker(leader).crash()
                kafka.wait_until(lambda gone=leader: kafka.leader("lines", 0) not in (None, gone))
                _give(tmp_path, range(part * LINES // 3, (part + 1) * LINES // 3))
                kafka.broker(leader).restart()
            until(lambda: f"line {LINES - 1}" in _copied(tmp_path), "no last copy")
            assert worker.states() == ["RUNNING"] * 4
            assert worker.complaints("ERROR") == []
        lines = [f"line {number}".encode() for number in range(LINES)]
        committed = kafka.records("lines", 0, isolation="read_committed")
        assert [record.value for record in committed] == lines
        # A sink without transactions of its own can repeat lines, but lose none.
        assert {line.encode() for line in _copied(tmp_path)} == set(lines)
