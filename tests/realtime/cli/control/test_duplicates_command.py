"""`minikafka duplicates`, with the HTTP API and over Kafka's protocol."""

from collections.abc import Callable, Iterator

import pytest
from confluent_kafka import Producer

from minikafka import Cluster, HttpServer
from minikafka.cli import main
from tests.support.patience import PATIENCE_S

Run = Callable[..., tuple[int, str, str]]


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with Cluster(2, controllers=1) as cluster:
        cluster.create_topic("orders", partitions=2, replication_factor=1)
        yield cluster


@pytest.fixture
def url(cluster: Cluster) -> Iterator[str]:
    with HttpServer(cluster) as server:
        yield server.url


@pytest.fixture(params=["http", "protocol"])
def place(request: pytest.FixtureRequest, cluster: Cluster, url: str) -> list[str]:
    return ["--http", url] if request.param == "http" else ["-b", cluster.bootstrap_servers]


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    return lambda *words: (main(["duplicates", *words]), *capsys.readouterr())


def test_copies_are_listed_across_partitions(cluster: Cluster, place: list[str], run: Run) -> None:
    cluster.produce("orders", ["tea", "cake"], key="ann", partition=0)
    assert run("orders", *place) == (0, "", "Compared 2 records of orders by key and value, and found no duplicates.\n")
    cluster.produce("orders", "cake", key="ann", partition=1)
    code, output, _ = run("orders", *place)
    title, _, copy = output.splitlines()
    assert (code, title) == (1, f"orders has 1 duplicate ({'sent-again' if '--http' in place else 'unknown'})")
    assert copy.startswith("  orders-1 offset 0 repeats orders-0 offset 1: key ann, value cake")


def test_comparison_by_key_leaves_out_records_without_one(cluster: Cluster, place: list[str], run: Run) -> None:
    cluster.produce("orders", ["tea", "tea"])
    code, _, notes = run("orders", "--by", "key", *place)
    assert (code, notes.splitlines()[-1]) == (0, "Left out 2 records without a key.")
    cluster.produce("orders", ["tea", "cake"], key="ann")
    assert run("orders", "--by", "key", *place)[1].startswith("orders has 1 duplicate ")
    assert run("orders", "--by", "value", *place)[0] == 2


def test_output_is_short_and_says_what_it_leaves_out(cluster: Cluster, place: list[str], run: Run) -> None:
    for topic in ("_schemas", "a", "b", "c", "d"):
        cluster.create_topic(topic)
        cluster.produce(topic, ["tea"] * 1_201)
    code, output, notes = run(*place)
    assert (code, output.count("… and 1,195 more\n"), len(output.splitlines())) == (1, 3, 3 * 8 + 1)
    assert output.splitlines()[-1].startswith("d has 1,200 duplicates")
    assert "4,804 records of 5 topics by key and value, and found 4,800 duplicates" in notes


def test_keys_and_values_cannot_change_the_terminal(cluster: Cluster, place: list[str], run: Run) -> None:
    cluster.produce("orders", [b"\x1b[2J\nWhy: none" + b"." * 1_000] * 2, key=b"\xff\x00")
    copy = run("orders", *place)[1].splitlines()[-1]
    assert "key base64 /wA=, value \\x1b[2J\\nWhy: none.............…" in copy


def test_topic_that_cannot_be_read_fails_the_command(cluster: Cluster, place: list[str], run: Run) -> None:
    code, output, error = run("order", *place)
    assert (code, output, "UNKNOWN_TOPIC_OR_PARTITION" in error, "no duplicates" in error) == (1, "", True, False)
    cluster.create_topic("refunds", replication_factor=2)
    cluster.produce("refunds", ["tea", "tea"])
    cluster.stop(cluster.describe("orders", 0).replicas[0])
    cluster.wait_for_leader("refunds")
    code, output, error = run(*place, *(["--timeout", "2"] if "-b" in place else []))
    assert (code, output.startswith("refunds has 1 duplicate")) == (1, True)
    assert "cannot compare the records of orders: LEADER_NOT_AVAILABLE" in error


@pytest.mark.client
def test_aborted_copy_does_not_count_and_open_transaction_hides_no_other_duplicate(
    cluster: Cluster, url: str, run: Run
) -> None:
    cluster.produce("orders", "tea", partition=0)
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "till"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("orders", "tea", partition=0)
    assert producer.flush(PATIENCE_S) == 0
    assert run("orders", "--http", url)[0] == 0
    code, _, error = run("orders", "-b", cluster.bootstrap_servers, "--timeout", "1")
    assert (code, error.endswith("end the transaction, or raise --timeout\n")) == (1, True), error
    cluster.produce("orders", ["pie", "pie"], partition=0)
    assert [each.record.offset for each in cluster.duplicate_records("orders")] == [3]
    assert run("orders", "--http", url)[1].startswith("orders has 1 duplicate")
    producer.abort_transaction(PATIENCE_S)
    for place in (("--http", url), ("-b", cluster.bootstrap_servers)):
        assert run("orders", *place)[1].startswith("orders has 1 duplicate")


def test_api_in_the_environment_is_used_only_for_its_own_brokers(
    cluster: Cluster, url: str, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.produce("orders", ["tea"] * 2, partition=0)
    monkeypatch.setenv("MINIKAFKA_HTTP", url)
    assert run("-b", cluster.bootstrap_servers)[1].startswith("orders has 1 duplicate (sent-again)")
    with Cluster(1, topics=["refunds"]) as other:
        other.produce("refunds", ["tea"] * 3)
        assert run("-b", other.bootstrap_servers)[1].startswith("refunds has 2 duplicates (unknown)")
