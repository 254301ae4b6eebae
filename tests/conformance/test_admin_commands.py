"""`minikafka groups` and `topics` work on Apache Kafka, and agree with Kafka's own tools."""

import re
from collections.abc import Callable, Iterator
from itertools import product

import pytest

from minikafka.cli import main
from minikafka.cli.terminal.running import yield_elapsed_seconds_until_timeout
from tests.conformance.java_tools import Tools
from tests.conformance.kafka import ApacheKafka, missing_tools
from tests.conformance.oracle import FAST_START
from tests.conformance.test_tools import Shell

pytestmark = [
    pytest.mark.conformance,
    pytest.mark.skipif(missing_tools() is not None, reason=f"{missing_tools()} is missing"),
]

Cli = Callable[..., str]


@pytest.fixture(scope="module")
def servers() -> Iterator[str]:
    with ApacheKafka(brokers=2, java_options=FAST_START) as kafka:
        yield kafka.bootstrap_servers


@pytest.fixture(scope="module")
def shell(servers: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    with Tools() as tools:
        yield Shell(tools, servers, tmp_path_factory.mktemp("tools"))


@pytest.fixture
def cli(servers: str, capsys: pytest.CaptureFixture[str]) -> Cli:
    def run(line: str, code: int = 0) -> str:
        exit_code = main([*line.split(), "--bootstrap-server", servers])
        printed = capsys.readouterr()
        assert exit_code == code, printed.err
        return printed.out

    return run


def rows(text: str, topic: str, *columns: int) -> list[list[str]]:
    """Return some columns, counted from that of the topic, of the lines about a topic."""
    lines = [line.split() for line in text.splitlines() if topic in line.split()]
    lines = [words for words in lines if "empty." not in words]  # a warning of the tool
    assert lines, text
    return sorted([words[words.index(topic) + column] for column in columns] for words in lines)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_groups_command_agrees_with_kafka_consumer_groups(servers: str, shell: Shell, cli: Cli, protocol: str) -> None:
    from confluent_kafka import Consumer

    topic = shell.topic(f"orders-{protocol}", "1:2", "2:1", records=20)
    group = f"billing-{protocol}"
    tool = f"kafka-consumer-groups --group {group}"

    def descriptions_agree() -> None:
        theirs = rows(shell.quiet(f"{tool} --describe").out, topic, 1, 2, 3, 4, 5)
        assert rows(cli(f"groups describe {group}"), topic, 1, 2, 3, 4, 5) == theirs

    cli(f"groups reset {group} --to 2 --topic {topic}")
    settings = {"bootstrap.servers": servers, "group.id": group, "group.protocol": protocol}
    with Consumer(settings | {"enable.auto.commit": False}) as consumer:
        consumer.subscribe([topic])
        assert consumer.poll(120).offset() == 2
        descriptions_agree()
        cli(f"groups reset {group} --to earliest", 1)
        cli(f"groups delete {group}", 1)
    assert cli("groups list").split() == sorted(shell.quiet("kafka-consumer-groups --list").out.split())
    for option in (
        "latest",
        "earliest",
        "offset 3",
        "datetime 2001-01-01T00:00:00.000",
        "datetime 2201-01-01T00:00:00.000",
    ):
        theirs = shell.quiet(f"{tool} --reset-offsets --all-topics --dry-run --to-{option}").out
        ours = cli(f"groups reset {group} --to {option.split()[-1]}")
        assert rows(ours, topic, 1, 3) == rows(theirs, topic, 1, 2)
        descriptions_agree()
    cli(f"groups delete {group}")
    assert group not in shell.quiet("kafka-consumer-groups --list").out


def test_reset_of_partitions_and_by_a_distance_agrees_with_kafka_consumer_groups(shell: Shell, cli: Cli) -> None:
    topic = shell.topic("shifted", "1:2", "2:1", records=20)
    tool = "kafka-consumer-groups --group shifting --reset-offsets --dry-run"
    scopes = {
        "": "--all-topics",
        "--partition 1": f"--topic {topic}:1",
        f"--topic {topic} --partition 0 --partition 1": f"--topic {topic}:0,1",
    }
    moves = {f"--shift-by {n}": f"--shift-by {n}" for n in (-99, -1, 0, 2, 99)} | {
        "--to 1": "--to-offset 1",
        "--to latest": "--to-latest",
        "--to 1700000000000": "--to-datetime 2023-11-14T22:13:20.000",
    }
    for scope, move in product(scopes, moves):
        cli(f"groups reset shifting --topic {topic} --to 3")
        theirs = shell.quiet(f"{tool} {scopes[scope]} {moves[move]}").out
        ours = cli(f"groups reset shifting {scope} {move}")
        assert rows(ours, topic, 1, 3) == rows(theirs, topic, 1, 2), (scope, move)
    cli("groups delete shifting")


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_changes_of_topics_are_seen_by_kafkas_tools(shell: Shell, cli: Cli, policy: str) -> None:
    topic = shell.topic(f"stock-{policy}", "1:2", "2:1", records=20)

    def is_described_with(text: str) -> bool:
        describe = f"kafka-topics --describe --topic {topic}"
        return any(re.search(text, shell.quiet(describe).out) for _ in yield_elapsed_seconds_until_timeout(60))

    cli(f"topics create {topic}", 1)
    cli(f"topics create {topic} --if-not-exists")
    cli(f"topics alter {topic} --partitions 3 --config cleanup.policy={policy}")
    assert is_described_with("PartitionCount: 3")
    ends = shell.quiet(f"kafka-get-offsets --topic {topic}").out
    assert shell.quiet(f"kafka-get-offsets --topic {topic} --time earliest").out != ends
    cli(f"topics empty {topic}")
    assert shell.quiet(f"kafka-get-offsets --topic {topic} --time earliest").out == ends
    assert is_described_with(f"cleanup.policy={policy}(?!,delete)")
    for _ in range(2):
        cli(f"topics delete {topic} --if-exists")
    cli(f"topics delete {topic}", 1)
