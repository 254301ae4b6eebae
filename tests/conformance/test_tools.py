"""Kafka's own command-line tools print the same for Apache Kafka and for minikafka."""

import json
import re
import shlex
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from minikafka import Cluster
from tests.conformance.java_tools import Outcome, Tools
from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.conformance.oracle import FAST_START, KAFKAS

__all__: list[str] = []

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]

# What two right clusters do not share, and how it is shown.
MASKS = (
    (r"(127\.0\.0\.1|localhost)(:| +)\d+", "<address>"),
    (r'(TopicId: |Cluster ID: |ClusterId: +|"directoryId": "|^\d\s+)[\w-]{22}\b', r"\1<id>"),
    (r"(<address> +)\(\d\)", r"\1(<coordinator>)"),
    # In the consumer protocol, a member can join before it gets partitions.
    (r'.*"partitions":\[\]\}\n', ""),
    # Groups of the other scripts.
    (r"^(console-consumer|perf-consumer|counting)-.*\n", ""),
    (r"(CONTROLLER|PLAINTEXT)://", "<listener>://"),  # DIVERGENCE(quorum-addresses)
    (r"\b1[789]\d{11}\b", "<now>"),
    (r'"/[^"]*"', '"<directory>"'),
    (r"[ ]+", " "),
)


TOOLS = {
    "kafka-topics": "TopicCommand",
    "kafka-get-offsets": "GetOffsetShell",
    "kafka-delete-records": "DeleteRecordsCommand",
    "kafka-log-dirs": "LogDirsCommand",
    "kafka-metadata-quorum": "MetadataQuorumCommand",
    "kafka-cluster": "ClusterTool",
    "kafka-leader-election": "LeaderElectionCommand",
    "kafka-reassign-partitions": "reassign.ReassignPartitionsCommand",
    "kafka-transactions": "TransactionsCommand",
    "kafka-consumer-groups": "consumer.group.ConsumerGroupCommand",
    "kafka-groups": "GroupsCommand",
    "kafka-broker-api-versions": "BrokerApiVersionsCommand",
    "kafka-console-producer": "ConsoleProducer",
    "kafka-console-consumer": "consumer.ConsoleConsumer",
    "kafka-verifiable-producer": "VerifiableProducer",
    "kafka-verifiable-consumer": "VerifiableConsumer",
    "kafka-producer-perf-test": "ProducerPerformance",
    "kafka-consumer-perf-test": "ConsumerPerformance",
    "kafka-acls": "AclCommand",
    "kafka-delegation-tokens": "DelegationTokenCommand",
    "kafka-features": "FeatureCommand",
}
"""The classes behind the scripts in Kafka's `bin/`."""
ADDRESS_FIRST = ("kafka-features", "kafka-metadata-quorum", "kafka-transactions")
"""The tools whose subcommand follows the address."""


class Shell:
    """Runs tools with one cluster, and records what they print.

    Attributes:
        said: the recorded outcomes, as lines.
        folder: for files that tools read.
    """

    def __init__(self, tools: Tools, bootstrap_servers: str, folder: Path) -> None:
        self._tools = tools
        self._bootstrap_servers = bootstrap_servers
        self.folder = folder
        self.said: list[list[str]] = []

    def quiet(self, command: str, *more: object, given: str = "") -> Outcome:
        """Run a command without a record.

        Args:
            command: a line as in a shell, or a tool.
            more: further words.
            given: its standard input.
        """
        name, *words = [*shlex.split(command), *map(str, more)]
        address = ["--bootstrap-server", self._bootstrap_servers]
        words = address + words if name in ADDRESS_FIRST else words + address
        return self._tools.run(TOOLS.get(name, name), *words, given=given)

    def run(self, command: str, *more: object, given: str = "", figures: bool = False, ordered: bool = True) -> None:
        """Run a command, and record its outcome; see `quiet`.

        Args:
            figures: True if its numbers are measurements.
            ordered: False if the order of the lines depends on a hash table.
        """
        outcome = self.quiet(command, *more, given=given)
        lines = _masked(outcome.out, figures=figures)
        if not ordered:
            lines.sort()
        errors = _masked(outcome.err, figures=figures)
        shown = " ".join([command, *map(str, more)]).replace(f"{self.folder}/", "")
        self.said.append([f"$ {shown}", f"exit {outcome.status}", *lines, *errors])

    def file(self, name: str, content: object) -> Path:
        """Write a JSON file for a tool."""
        path = self.folder / name
        path.write_text(json.dumps(content))
        return path

    def topic(self, name: str, *replicas: str, records: int = 0) -> str:
        """Create a topic with the replicas of each partition, such as "1:2"; return its name."""
        assignment = ",".join(replicas or ("1",))
        created = self.quiet(f"kafka-topics --create --topic {name} --replica-assignment {assignment}")
        assert created.status == 0, created
        if records:
            lines = "".join(f"key{n}:value{n}\n" for n in range(records))
            options = "--reader-property parse.key=true --reader-property key.separator=:"
            sent = self.quiet(f"kafka-console-producer --topic {name} {options}", given=lines)
            assert sent.status == 0, sent
        return name


def _masked(text: str, *, figures: bool) -> list[str]:
    for pattern, shown in MASKS:
        text = re.sub(pattern, shown, text, flags=re.MULTILINE)
    if figures:
        text = re.sub(r"\d+(\.\d+)?", "<n>", text)
    # Stack traces have the classes of the tool alone.
    lines = (line.strip() for line in text.splitlines())
    return [line for line in lines if line and not line.startswith("at ")]


# --- the scripts ---


def topics(s: Shell) -> None:
    create = "kafka-topics --create --topic"
    s.run(f"{create} a --replica-assignment 1:2,2:1 --config retention.ms=1000")
    s.run(f"{create} a --partitions 1 --replication-factor 1")
    s.run(f"{create} a --partitions 1 --replication-factor 1 --if-not-exists")
    s.run(f"{create} many --partitions 1 --replication-factor 9")
    s.run(f"{create} 'not allowed'")
    s.run(f"{create} wrong --config retention.ms=soon")
    s.run("kafka-topics --describe --topic a")
    s.run("kafka-topics --describe --topic absent")
    s.run("kafka-topics --describe --topic a --topics-with-overrides")
    s.run("kafka-topics --describe --topic a --under-replicated-partitions")
    s.run("kafka-topics --describe --topic a --at-min-isr-partitions")
    s.run("kafka-topics --alter --topic a --partitions 3 --replica-assignment 1:2,2:1,1:2")
    s.run("kafka-topics --alter --topic a --partitions 1")
    s.run("kafka-topics --describe --topic a")
    s.run("kafka-topics --delete --topic a")
    s.run("kafka-topics --delete --topic a")


def offsets(s: Shell) -> None:
    s.topic("offsets-a", "1:2,2:1", records=5)
    s.topic("offsets-b")
    s.run("kafka-get-offsets --topic offsets-a")
    for time in ("earliest", "latest", "earliest-local", "latest-tiered", 0, -1, -2, "soon"):
        s.run(f"kafka-get-offsets --topic offsets-a --time {time}")
    s.run("kafka-get-offsets --topic offsets-a --partitions 0,7")
    s.run("kafka-get-offsets --topic-partitions offsets-.:0 --exclude-internal-topics")
    s.run("kafka-get-offsets --topic absent")


def deleted_records(s: Shell) -> None:
    s.topic("shortened", "1,1", records=5)
    wanted = [{"topic": "shortened", "partition": 0, "offset": 1}, {"topic": "shortened", "partition": 1, "offset": 99}]
    path = s.file("offsets.json", {"version": 1, "partitions": wanted})
    s.run(f"kafka-delete-records --offset-json-file {path}", ordered=False)
    path = s.file("twice.json", {"version": 1, "partitions": wanted[:1] * 2})
    s.run(f"kafka-delete-records --offset-json-file {path}")


def log_directories(s: Shell) -> None:
    s.topic("kept", "1:2")
    # A broker creates its replica a moment after the topic.
    while s.quiet("kafka-log-dirs --describe").out.count('"kept-0"') < 2:
        continue
    s.run("kafka-log-dirs --describe --topic-list kept")
    s.run("kafka-log-dirs --describe --topic-list kept --broker-list 1")
    s.run("kafka-log-dirs --describe --broker-list 1,9")
    s.run("kafka-log-dirs --describe --topic-list absent")


def metadata_quorum(s: Shell) -> None:
    s.run("kafka-metadata-quorum describe --status", figures=True)
    s.run("kafka-metadata-quorum describe --replication", figures=True)
    s.run("kafka-metadata-quorum describe")
    nobody = f"--controller-id 9 --controller-directory-id {'A' * 22}"
    s.run(f"kafka-metadata-quorum remove-controller {nobody}")


def cluster(s: Shell) -> None:
    s.run("kafka-cluster cluster-id")
    s.run("kafka-cluster list-endpoints")
    s.run("kafka-cluster list-endpoints --include-fenced-brokers")
    s.run("kafka-cluster unregister --id 9")


def elections(s: Shell) -> None:
    s.topic("elected", "1:2,2:1")
    elect = "kafka-leader-election --election-type"
    s.run(f"{elect} preferred --topic elected --partition 0")
    s.run(f"{elect} unclean --topic elected --partition 1")
    s.run(f"{elect} preferred --topic absent --partition 0")
    partitions = [{"topic": "elected", "partition": 0}]
    path = s.file("partitions.json", {"partitions": partitions})
    s.run(f"{elect} preferred --path-to-json-file {path}")
    s.run(f"{elect} other --all-topic-partitions")


def reassignments(s: Shell) -> None:
    s.topic("moved", records=3)
    topics = s.file("topics.json", {"topics": [{"topic": "moved"}], "version": 1})
    move = "kafka-reassign-partitions"
    s.run(f"{move} --generate --topics-to-move-json-file {topics} --broker-list 2")
    wanted = {"topic": "moved", "partition": 0, "replicas": [2]}
    plan = s.file("plan.json", {"version": 1, "partitions": [wanted]})
    s.run(f"{move} --list")
    s.run(f"{move} --execute --reassignment-json-file {plan}")
    verify = f"{move} --verify --reassignment-json-file {plan}"
    while "still in progress" in s.quiet(verify).out:
        continue
    s.run(verify)
    s.run(f"{move} --cancel --reassignment-json-file {plan}")
    s.run("kafka-topics --describe --topic moved")
    for name, change in (("absent", {"topic": "absent"}), ("strange", {"replicas": [9]})):
        plan = s.file(f"{name}.json", {"version": 1, "partitions": [{**wanted, **change}]})
        s.run(f"{move} --execute --reassignment-json-file {plan}")


def transactions(s: Shell) -> None:
    s.topic("written", records=1)
    partition = "--topic written --partition 0"
    s.run("kafka-transactions list")
    s.run("kafka-transactions describe --transactional-id absent")
    s.run(f"kafka-transactions describe-producers {partition}", figures=True)
    s.run(f"kafka-transactions find-hanging {partition}")
    s.run(f"kafka-transactions abort {partition} --start-offset 0")


def consumer_groups(s: Shell) -> None:
    s.topic("read", "1,2", records=5)
    read = "kafka-console-consumer --topic read --from-beginning --max-messages 5"
    for group, protocol in (("classic-one", "classic"), ("consumer-one", "consumer")):
        s.quiet(f"{read} --group {group} --command-property group.protocol={protocol}")
        for option in ("", "--offsets", "--members", "--members --verbose", "--state"):
            describe = f"kafka-consumer-groups --describe --group {group} {option}"
            s.run(describe, ordered=False)
        reset = f"kafka-consumer-groups --group {group} --topic read --reset-offsets"
        s.run(f"{reset} --to-earliest --dry-run", ordered=False)
        s.run(f"{reset} --to-offset 1 --execute", ordered=False)
        s.run(f"{reset} --shift-by -9 --execute", ordered=False)
    for option in ("", "--state", "--type", "--type classic"):
        s.run(f"kafka-consumer-groups --list {option}", ordered=False)
    for option in ("", "--consumer", "--group-type classic"):
        s.run(f"kafka-groups --list {option}", ordered=False)
    for topic in ("read:0", "absent"):
        s.run(f"kafka-consumer-groups --delete-offsets --group classic-one --topic {topic}")
    s.run("kafka-consumer-groups --delete --group classic-one")
    s.run("kafka-consumer-groups --delete --group absent")
    s.run("kafka-consumer-groups --describe --group absent")


def api_versions(s: Shell) -> None:
    s.run("kafka-broker-api-versions", ordered=False)


def console_clients(s: Shell) -> None:
    s.topic("lines")
    s.run("kafka-console-producer --topic lines", given="a\nb\nc\n")
    read = "kafka-console-consumer --topic lines --timeout-ms 5000"
    shown = " ".join(f"--formatter-property print.{each}=true" for each in ("offset", "partition"))
    s.run(f"{read} --from-beginning --max-messages 3 {shown}")
    s.run(f"{read} --partition 0 --offset 1 --max-messages 1")
    s.run(f"{read} --isolation-level read_committed --from-beginning")
    s.run("kafka-console-consumer --topic 'no such' --timeout-ms 500")


def verifiable_clients(s: Shell) -> None:
    s.topic("counted")
    s.run("kafka-verifiable-producer --topic counted --max-messages 3", figures=True)
    read = "kafka-verifiable-consumer --topic counted --max-messages 3 --verbose"
    for protocol in ("classic", "consumer"):
        group = f"--group-id counting-{protocol} --group-protocol {protocol}"
        s.run(f"{read} --reset-policy earliest {group}")


def performance(s: Shell) -> None:
    s.topic("measured")
    size = "--num-records 500 --record-size 100 --throughput -1"
    s.run(f"kafka-producer-perf-test --topic measured {size}", figures=True)
    s.run("kafka-consumer-perf-test --topic measured --num-records 500", figures=True)


def security(s: Shell) -> None:
    s.run("kafka-acls --list")
    s.run("kafka-acls --add --allow-principal User:a --operation Read --topic t")
    s.run("kafka-acls --remove --force --topic t")
    config = s.file("none.properties", {})
    for action in (
        "--create --max-life-time-period -1",
        "--describe",
        "--renew --hmac eA== --renew-time-period -1",
        "--expire --hmac eA== --expiry-time-period -1",
    ):
        s.run(f"kafka-delegation-tokens --command-config {config} {action}")


SCRIPTS: list[Callable[[Shell], None]] = [
    topics,
    offsets,
    deleted_records,
    log_directories,
    metadata_quorum,
    cluster,
    elections,
    reassignments,
    transactions,
    consumer_groups,
    api_versions,
    console_clients,
    verifiable_clients,
    performance,
    security,
]


@pytest.fixture(scope="module")
def tools() -> Iterator[Tools]:
    """The JVM of the tools."""
    with Tools() as running:
        yield running


@pytest.fixture(scope="module")
def clusters() -> Iterator[tuple[str, str]]:
    """The addresses of Apache Kafka and of minikafka, two brokers each."""
    with (
        ApacheKafka(brokers=2, java_options=FAST_START) as kafka,
        Cluster(brokers=2, voters=2, config=KAFKAS) as minikafka,
    ):
        yield kafka.bootstrap_servers, minikafka.bootstrap_servers


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.__name__)
def test_kafka_tool_prints_the_same_as_with_apache_kafka(
    script: Callable[[Shell], None], tools: Tools, clusters: tuple[str, str], tmp_path: Path
) -> None:
    """Exit status, standard output and errors are equal, apart from names and measurements."""
    shells = [Shell(tools, servers, tmp_path) for servers in clusters]
    for shell in shells:
        script(shell)
    for expected, found in zip(*(shell.said for shell in shells), strict=True):
        assert found == expected
