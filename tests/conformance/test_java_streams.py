"""An unmodified Kafka Streams application against brokers of ours (KIP-447, KIP-1071)."""

import re
from collections import Counter
from pathlib import Path

import pytest

from minikafka import Cluster
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.conformance.oracle import FAST_START, KAFKAS
from tests.conformance.streams_application import WordCounter
from tests.conformance.test_tools import Shell
from tests.support.patience import until

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]
CONFIG = {
    "broker.session.timeout.ms": 2_000,
    "broker.heartbeat.interval.ms": 500,
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
WORDS = ("the", "quick", "brown", "fox", "jumps", "over", "a", "lazy", "dog")
LINES = 600


def _line(number: int) -> str:
    return " ".join(WORDS[(number * step) % len(WORDS)] for step in (1, 2, 5))


def _produce(kafka: Cluster, numbers: range) -> None:
    for partition in range(2):
        lines = [_line(number).encode() for number in numbers if number % 2 == partition]
        kafka.client().produce("lines", partition, lines)


def _counts(kafka: Cluster) -> dict[str, list[int]]:
    """Return the counts of each word in the order of the log."""
    found: dict[str, list[int]] = {}
    for partition in range(2):
        for record in kafka.records("counts", partition):
            assert record.key is not None
            assert record.value is not None
            found.setdefault(record.key.decode(), []).append(int(record.value))
    return found


@pytest.mark.parametrize("protocol", ["classic", "streams"])
def test_streams_counts_each_word_exactly_once_despite_broker_crashes(protocol: str, tmp_path: Path) -> None:
    """The broker with the transaction coordinator crashes, and then that with the group."""
    expected = Counter(word for number in range(LINES) for word in _line(number).split())
    with Cluster(brokers=3, config=CONFIG) as kafka:
        for topic in ("lines", "counts"):
            kafka.create_topic(topic, partitions=2, replication_factor=3)
        _produce(kafka, range(LINES // 3))
        with WordCounter(
            kafka.bootstrap_servers,
            tmp_path / "counter",
            group_protocol=protocol,
            num_stream_threads=2,
            commit_interval_ms=100,
        ) as counter:
            _wait_until_running(counter)
            for part, topic in enumerate(("__transaction_state", "__consumer_offsets"), 1):
                _wait_for_counts(kafka, part * LINES)
                leader = kafka.leader(topic, 0)
                assert leader is not None
                kafka.broker(leader).crash()
                kafka.wait_until(lambda gone=leader: not _leads(kafka, gone))
                _produce(kafka, range(part * LINES // 3, (part + 1) * LINES // 3))
                kafka.broker(leader).restart()
            _wait_for_counts(kafka, 3 * LINES)
            assert counter.errors == []
        found = _counts(kafka)
        assert found == {word: [*range(1, count + 1)] for word, count in expected.items()}


def test_standby_instance_takes_over_from_a_killed_streams_instance(tmp_path: Path) -> None:
    config = {
        **CONFIG,
        "group.streams.min.session.timeout.ms": 1_000,
        "group.streams.session.timeout.ms": 6_000,
        "group.streams.num.standby.replicas": 1,
    }
    expected = Counter(word for number in range(LINES) for word in _line(number).split())
    with Cluster(brokers=3, config=config) as kafka:
        for topic in ("lines", "counts"):
            kafka.create_topic(topic, partitions=2, replication_factor=3)
        _produce(kafka, range(LINES // 2))
        options = {"group_protocol": "streams", "commit_interval_ms": 100}
        servers = kafka.bootstrap_servers
        with (
            WordCounter(servers, tmp_path / "one", **options) as one,
            WordCounter(servers, tmp_path / "two", **options) as two,
        ):
            _wait_until_running(one)
            _wait_until_running(two)
            kafka.wait_for_group("word-counter", members=2, timeout=60)
            _wait_for_counts(kafka, 3 * LINES // 2)
            two.kill()
            _produce(kafka, range(LINES // 2, LINES))
            _wait_for_counts(kafka, 3 * LINES)
            assert one.errors == []
        found = _counts(kafka)
        assert found == {word: [*range(1, count + 1)] for word, count in expected.items()}


def _leads(kafka: Cluster, broker_id: int) -> bool:
    return broker_id in [kafka.leader("lines", partition) for partition in range(2)]


def _wait_until_running(counter: WordCounter) -> None:
    """Wait for Java to compile and start the application, which is slow on a busy machine."""
    until(lambda: counter.state == "RUNNING", "the application does not run")


def _wait_for_counts(kafka: Cluster, count: int) -> None:
    """Wait until that many words are counted; each line has three."""
    kafka.wait_until(lambda: sum(len(counts) for counts in _counts(kafka).values()) >= count, timeout=60)


# --- kafka-streams-groups.sh ---

APPLICATION = "word-counter"
IDS = (
    (r"\b[\w-]{36}(-StreamThread-\d-consumer)", r"<process>\1"),
    (r"\b\w{8}-\w{4}-\w{4}-\w{4}-\w{12}\b", "<process>"),
    (rf"({APPLICATION} \d+ \d+ )[\w-]{{22}} ", r"\1<member> "),
    (rf"({APPLICATION} )[\w-]{{22}} ", r"\1<member> "),
)


def _said(tools: Tools, bootstrap_servers: str, folder: Path) -> list[list[str]]:
    """Return what the tool prints of an application that runs, and that has ended."""
    folder.mkdir()
    shell = Shell(tools, bootstrap_servers, folder)
    shell.topic("lines", "1", "1", records=6)
    shell.topic("counts", "1")
    command = "streams.StreamsGroupCommand"

    def describe() -> None:
        group = ("--describe", "--group", APPLICATION)
        for option in ((), ("--offsets", "--verbose"), ("--members",), ("--state",)):
            shell.run(command, *group, *option, ordered=False)
        shell.run(command, *group, "--members", "--verbose", ordered=False)
        shell.run(command, *group, "--state", "--verbose", ordered=False)

    # With transactions, the end offsets would depend on the time.
    config = {"processing_guarantee": "at_least_once", "commit_interval_ms": 500}
    with WordCounter(bootstrap_servers, folder / "counter", group_protocol="streams", **config) as counter:
        _wait_until_running(counter)
        until(lambda: _has_no_lag(shell), "the application has lag")
        shell.run(command, "--list")
        shell.run(command, "--list", "--state")
        describe()
        shell.run(command, "--delete", "--group", APPLICATION)
    describe()
    reset = ("--reset-offsets", "--group", APPLICATION, "--input-topic", "lines")
    shell.run(command, *reset, "--to-earliest", "--dry-run", ordered=False)
    shell.run(command, *reset, "--to-offset", 1, "--execute", ordered=False)
    offsets = ("--delete-offsets", "--group", APPLICATION, "--input-topic", "lines")
    shell.run(command, *offsets, ordered=False)
    shell.run(command, "--delete", "--group", APPLICATION, ordered=False)
    shell.run(command, "--describe", "--group", "absent")
    shell.run("TopicCommand", "--list")
    return [[_without_ids(line) for line in lines] for lines in shell.said]


def _has_no_lag(shell: Shell) -> bool:
    group = ("--describe", "--group", APPLICATION)
    lines = shell.quiet("streams.StreamsGroupCommand", *group).out.split("\n")[1:]
    lags = [line.split()[-1] for line in lines if line.strip()]
    return len(lags) == 4 and set(lags) == {"0"}


def _without_ids(line: str) -> str:
    for pattern, shown in IDS:
        line = re.sub(pattern, shown, line)
    return line


def test_kafka_streams_groups_prints_the_same_as_with_apache_kafka(tmp_path: Path) -> None:
    config = {**KAFKAS, "group.streams.initial.rebalance.delay.ms": 2_000}
    with Tools() as tools:
        with ApacheKafka(config=config, java_options=FAST_START) as kafka:
            expected = _said(tools, kafka.bootstrap_servers, tmp_path / "kafka")
        with Cluster(brokers=1, config=config) as minikafka:
            found = _said(tools, minikafka.bootstrap_servers, tmp_path / "minikafka")
    for theirs, ours in zip(expected, found, strict=True):
        assert ours == theirs
