"""`minikafka topics`, `produce` and `consume` against a cluster, over TCP."""

import json
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from minikafka import Cluster, Record
from minikafka.cli import main


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Three brokers for the tests of this file; each makes its own topics."""
    with Cluster(brokers=3) as fresh:
        yield fresh


@pytest.fixture
def cli(cluster: Cluster, capfd: pytest.CaptureFixture[str]) -> Callable[..., tuple[int, str, str]]:
    """A command line run against the cluster: exit code, stdout, stderr."""

    def run(*arguments: str) -> tuple[int, str, str]:
        code = main([*arguments, "-b", cluster.bootstrap_servers])
        sys.stdout.flush()
        printed = capfd.readouterr()
        return code, printed.out, printed.err

    return run


@pytest.fixture
def stdin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[bytes], None]]:
    """Sets what is read from stdin."""
    opened = []

    def give(data: bytes) -> None:
        path = tmp_path / "stdin"
        path.write_bytes(data)
        file = path.open()
        opened.append(file)
        monkeypatch.setattr(sys, "stdin", file)

    yield give
    for file in opened:
        file.close()


def test_topic_is_created_listed_described_and_deleted(cli: Callable[..., tuple[int, str, str]]) -> None:
    """Piped output is plain lines, one for each topic or partition."""
    arguments = ("-p", "2", "-r", "3", "--config", "retention.ms=5000")
    assert cli("topics", "create", "tools.life", *arguments) == (0, "", "")
    assert "tools.life" in cli("topics", "list")[1].splitlines()
    code, out, _ = cli("topics", "describe", "tools.life")
    head, *rows = out.splitlines()
    assert code == 0
    assert head.startswith("tools.life id=")
    assert "partitions=2 replication_factor=3" in head
    assert "retention.ms=5000" in head
    assert [row.split(" leader=")[0] for row in rows] == ["tools.life partition=0", "tools.life partition=1"]
    code, out, note = cli("topics", "delete", "tools.life")
    assert (code, out) == (0, "")
    assert "deleted 'tools.life' and its records from the cluster at 127.0.0.1:" in note
    assert "tools.life" not in cli("topics", "list")[1].splitlines()


def test_broker_error_is_printed_in_one_line_with_its_kafka_name(cli: Callable[..., tuple[int, str, str]]) -> None:
    code, out, err = cli("topics", "delete", "tools.missing")
    assert (code, out) == (1, "")
    assert err.startswith("minikafka topics delete: UNKNOWN_TOPIC_OR_PARTITION")
    assert err.count("\n") == 1


@pytest.mark.wide
@pytest.mark.parametrize("compression", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_produced_lines_are_consumed_unchanged_with_each_codec(
    compression: str, cluster: Cluster, cli: Callable[..., tuple[int, str, str]], stdin: Callable[[bytes], None]
) -> None:
    topic = f"tools.lines.{compression}"
    cluster.create_topic(topic)
    lines = "".join(f"line {number}\n" for number in range(2_000))
    stdin(lines.encode())
    assert cli("produce", topic, "--compression", compression) == (0, "", "")
    assert cli("consume", topic, "--from-beginning", "--exit-at-end") == (0, lines, "")


def test_produce_command_writes_headers_and_sends_equal_keys_to_one_partition(
    cluster: Cluster, cli: Callable[..., tuple[int, str, str]], stdin: Callable[[bytes], None]
) -> None:
    """A record has the key before the separator; equal keys share a partition."""
    cluster.create_topic("tools.keys", partitions=4)
    stdin(b"".join(b"key%d:%d\n" % (number % 8, number) for number in range(80)))
    code, _, _ = cli("produce", "tools.keys", "--key-separator", ":", "--header", "from=test")
    records = cluster.records("tools.keys")
    assert code == 0
    assert sorted(int(record.value or b"-1") for record in records) == list(range(80))
    assert {record.headers for record in records} == {(("from", b"test"),)}
    places = {(record.key, record.partition) for record in records}
    assert len(places) == 8
    assert len({partition for _, partition in places}) > 1


def test_consume_honors_max_messages_and_prints_all_fields_as_json(
    cluster: Cluster, cli: Callable[..., tuple[int, str, str]]
) -> None:
    cluster.create_topic("tools.json", partitions=2)
    given = Record("", 0, 0, 1_234, b"k", None, (("h", b"v"),))
    cluster.client().produce("tools.json", 1, [given, b"second"])
    code, out, _ = cli("consume", "tools.json", "--from-beginning", "-n", "1", "-f", "json")
    assert code == 0
    assert json.loads(out) == {
        "topic": "tools.json",
        "partition": 1,
        "offset": 0,
        "timestamp_ms": 1_234,
        "key": "k",
        "value": None,
        "headers": [["h", "v"]],
    }


def test_read_to_the_end_starts_at_the_beginning_by_default(
    cluster: Cluster, cli: Callable[..., tuple[int, str, str]]
) -> None:
    cluster.create_topic("tools.latest")
    cluster.client().produce("tools.latest", 0, [b"old"])
    assert cli("consume", "tools.latest", "--exit-at-end") == (0, "old\n", "")
    assert cli("consume", "tools.latest", "--exit-at-end", "--tail", "0") == (0, "", "")


def test_nonexistent_partition_is_an_error(
    cluster: Cluster, cli: Callable[..., tuple[int, str, str]], stdin: Callable[[bytes], None]
) -> None:
    cluster.create_topic("tools.partitions", partitions=2)
    code, _, err = cli("consume", "tools.partitions", "--partition", "2", "--exit-at-end")
    assert code == 1
    assert "has 2 partitions" in err
    stdin(b"x\n")
    code, _, err = cli("produce", "tools.partitions", "--partition", "2")
    assert code == 1
    assert "has 2 partitions" in err


@pytest.mark.long
@pytest.mark.parametrize("how", ["signal", "closed pipe"])
def test_consume_exits_quietly_on_ctrl_c_or_a_closed_pipe(how: str, cluster: Cluster) -> None:
    topic = f"tools.endless.{how.partition(' ')[0]}"
    cluster.create_topic(topic)
    client = cluster.client()
    client.produce(topic, 0, [b"first"])
    arguments = ["consume", topic, "--from-beginning", "-b", cluster.bootstrap_servers]
    with subprocess.Popen(
        [sys.executable, "-m", "minikafka", *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        assert process.stdout.readline() == b"first\n"
        if how == "signal":
            process.send_signal(signal.SIGINT)
        else:
            process.stdout.close()
            client.produce(topic, 0, [b"second"])
        assert process.stderr.read() == b""
        assert process.wait() == 0


@pytest.mark.parametrize("security", ["ssl", "sasl_plaintext"])
def test_cli_without_credentials_fails_on_an_ssl_or_sasl_listener_and_suggests_plaintext(
    security: str, capfd: pytest.CaptureFixture[str]
) -> None:
    with Cluster(1, security=security) as secured:
        assert main(["topics", "list", "-b", secured.bootstrap_servers]) == 1
    assert "use the address of a PLAINTEXT listener" in capfd.readouterr().err


Cli = Callable[..., tuple[int, str, str]]


def contents(cluster: Cluster, topic: str) -> list[tuple[object, ...]]:
    return [(record.key, record.value, record.headers, record.timestamp_ms) for record in cluster.records(topic)]


@pytest.mark.wide
@pytest.mark.parametrize("layout", ["lines", "crlf", "array", "pretty"])
def test_json_output_of_consume_round_trips_through_produce(
    cluster: Cluster, cli: Cli, stdin: Callable[[bytes], None], layout: str
) -> None:
    source = f"dead-{layout}"
    copy = f"replayed-{layout}"
    for topic in (source, copy):
        cluster.create_topic(topic)
    pairs = [(b"\xff", b"\0\xfe"), ("gone", None), (None, "é\u2028\n"), ("", "")]
    cluster.produce(source, pairs, headers=[("try", b"\xff"), ("try", None)])
    dump = cli("consume", source, "--from-beginning", "-e", "--format", "json")[1]
    objects = [json.loads(line) for line in dump.split("\n") if line]
    files = {
        "lines": dump.encode(),
        "crlf": dump.replace("\n", "\r\n").encode("utf-8-sig"),
        "array": json.dumps(objects).encode("utf-8-sig"),
        "pretty": "\n".join(json.dumps(entry, indent=2) for entry in objects).encode(),
    }
    stdin(files[layout])
    assert cli("produce", copy, "--format", "json") == (0, "", "")
    assert contents(cluster, copy) == contents(cluster, source)


def test_produce_honors_the_partition_in_a_json_line_only_if_the_line_names_the_same_topic(
    cluster: Cluster, cli: Cli, stdin: Callable[[bytes], None]
) -> None:
    cluster.create_topic("placed", partitions=5)
    (first,) = cluster.produce("placed", "first", key="k")
    other = (first.partition + 1) % 5
    for topic in ("placed", "elsewhere"):
        stdin(json.dumps({"topic": topic, "partition": other, "key": "k", "value": topic}).encode())
        assert cli("produce", "placed", "-f", "json")[0] == 0
    partitions = {record.value: record.partition for record in cluster.records("placed")}
    assert (partitions[b"placed"], partitions[b"elsewhere"]) == (other, first.partition)


@pytest.mark.parametrize(
    ("form", "data", "code", "message"),
    [
        ("json", b'{"value": 1}\n\n{"value": 2},\n', 1, "line 3 is not a record"),
        ("json", b'{"value": 1, "value_schema": 4}', 1, "add --schema"),
        ("json", b'{"value": 1, "timestamp_ms": 5}', 1, "older than the retention.ms"),
        (None, b"id,item\n1,tea\n", 0, "looks like CSV"),
        (None, b'{"key": 1, "value": 2}\n', 1, "add --format json"),
    ],
)
def test_produce_warns_or_fails_on_malformed_lines_or_timestamps_older_than_the_retention(
    cli: Cli, stdin: Callable[[bytes], None], form: str | None, data: bytes, code: int, message: str
) -> None:
    stdin(data)
    exit_code, _, err = cli("produce", "doubtful", *(["--format", form] if form else []))
    assert exit_code == code
    assert message in err
