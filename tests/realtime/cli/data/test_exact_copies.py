"""`consume | produce` copies a topic exactly, or one of them fails."""

import json
import signal
import subprocess
import sys
import time
import zlib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from pathlib import Path

import pytest
from confluent_kafka import Producer

from minikafka import AsyncCluster, Cluster, FaultRule, Record
from minikafka.cli import main
from minikafka.cluster.client.cluster_connections import CLIENT_ID, RemoteCluster
from minikafka.cluster.client.consumer import IncompleteRead, RemoteConsumer
from tests.judges.copies import run_copy
from tests.support.patience import PATIENCE_S, until
from tests.support.projects import Project

Cli = Callable[..., tuple[list[str], str]]
FIRST_MS = 1_700_000_000_000
KEYS = [b"customer-%d" % number for number in range(20)]


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with Cluster(getattr(request, "param", 1), topics=["orders"]) as started:
        yield started


@pytest.fixture
def cli(cluster: Cluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Cli:
    """Runs a command, and returns the words of its output, and its stderr."""

    def run(line: str, code: int = 0, records: list[dict[str, object]] | None = None) -> tuple[list[str], str]:
        path = tmp_path / "stdin"
        path.write_text("".join(f"{json.dumps(record)}\n" for record in records or ()))
        with path.open() as stdin:
            monkeypatch.setattr("sys.stdin", stdin)
            exit_code = main([*line.split(), "-b", cluster.bootstrap_servers])
        out, err = capsys.readouterr()
        assert exit_code == code, err
        return out.split(), err

    return run


def values(cluster: Cluster, topic: str = "orders") -> list[bytes | None]:
    return [record.value for record in cluster.records(topic)]


@pytest.mark.client
@pytest.mark.long
@pytest.mark.parametrize("seed", [0, 1])
def test_copy_under_faults_is_exact_or_fails(seed: int) -> None:
    outcome = run_copy(seed, 5_000)
    assert outcome.verdict != "wrong", outcome
    assert outcome.lost_responses > 0


@pytest.mark.parametrize(("acks", "code"), [("all", 0), ("1", 1)])
def test_lost_response_repeats_no_record(cluster: Cluster, cli: Cli, acks: str, code: int) -> None:
    cluster.faults.add(FaultRule("Produce", drop=True, after=True, times=1))
    _, err = cli(f"produce orders -f json --acks {acks}", code, [{"value": "tea"}, {"value": "cake"}])
    assert values(cluster) == [b"tea", b"cake"]
    assert ("could store it twice" in err) == bool(code)


@pytest.mark.parametrize(("age_s", "expiration_s", "code"), [(172_800, None, 1), (3_600, None, 0), (3_600, 600, 1)])
def test_write_is_not_repeated_if_the_broker_may_have_forgotten_its_producer(
    cluster: Cluster, cli: Cli, age_s: int, expiration_s: int | None, code: int
) -> None:
    if expiration_s is not None:
        cluster.set_config({"producer.id.expiration.ms": expiration_s * 1000})
    cluster.faults.add(FaultRule("Produce", drop=True, after=True, times=1))
    _, err = cli("produce orders -f json", code, [{"value": "tea", "timestamp_ms": int(time.time() - age_s) * 1000}])
    assert values(cluster) == [b"tea"]
    assert ("producer.id.expiration.ms" in err and "may have been" in err) == bool(code)


def test_old_records_are_sent_again_after_a_refusal(cluster: Cluster, cli: Cli) -> None:
    cluster.faults.add(FaultRule("Produce", error="NOT_ENOUGH_REPLICAS", times=1))
    cli("produce orders -f json", 0, [{"value": "tea", "timestamp_ms": int(time.time() - 172_800) * 1000}])
    assert values(cluster) == [b"tea"]


@pytest.mark.parametrize(
    "line", ["groups reset {} --topic orders --to earliest", "groups describe {}", "topics alter orders --config a={}"]
)
def test_text_that_no_broker_can_read_is_refused_at_once(cli: Cli, line: str) -> None:
    assert "has 40,000 bytes, but Kafka's protocol allows at most 32,767" in cli(line.format("é" * 20_000), 2)[1]


def test_first_connection_outlasts_lost_responses(cluster: Cluster, cli: Cli) -> None:
    cluster.produce("orders", "tea")
    cluster.faults.add(FaultRule("Metadata", drop=True, after=True, client_id=CLIENT_ID, times=2))
    assert cli("consume orders -e")[0] == ["tea"]


def test_producer_without_an_id_writes_but_does_not_repeat(cluster: Cluster, cli: Cli) -> None:
    cluster.faults.add(FaultRule("InitProducerId", error="CLUSTER_AUTHORIZATION_FAILED"))
    cli("produce orders -f json", 0, [{"value": "tea"}])
    cluster.faults.add(FaultRule("Produce", drop=True, after=True, times=1))
    assert "line 1 was not acknowledged" in cli("produce orders -f json", 1, [{"value": "cake"}])[1]
    assert values(cluster) == [b"tea", b"cake"]


@pytest.mark.client
def test_read_to_the_end_waits_for_an_open_transaction_and_then_names_it(cluster: Cluster, cli: Cli) -> None:
    settings = {"transactional.id": "till", "transaction.timeout.ms": 900_000}
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, **settings})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("orders", "open")
    producer.flush()
    cluster.produce("orders", "behind")
    assert "(transactional.id 'till') at offset 0 of orders-0" in cli("consume orders -e --timeout 3", 1)[1]
    assert cli("consume orders -e --isolation read_uncommitted")[0] == ["open", "behind"]

    def abort_after_the_first_fetch() -> None:
        until(lambda: bool(cluster.requests.filter(api="Fetch", client_id=CLIENT_ID)), "no fetch has arrived")
        producer.abort_transaction()

    cluster.requests.clear()
    with ThreadPoolExecutor(1) as thread:
        aborting = thread.submit(abort_after_the_first_fetch)
        assert cli(f"consume orders -e --timeout {PATIENCE_S}")[0] == ["behind"]
        aborting.result()


def test_until_stops_before_an_offset_or_a_time(cluster: Cluster, cli: Cli) -> None:
    cluster.create_topic("old", config={"retention.ms": -1})
    cluster.produce("old", [Record("", 0, 0, FIRST_MS + 1000 * n, None, b"%d" % n) for n in range(5)])
    assert cli("consume old --until 2")[0] == ["0", "1"]
    assert cli(f"consume old --from 1 --until {FIRST_MS + 3000}")[0] == ["1", "2"]
    assert cli("consume old --until 4 --tail 2")[0] == ["2", "3"]
    assert cli("consume old --until earliest")[0] == []
    for beyond in ("99", "latest", "-1h"):
        assert len(cli(f"consume old --until {beyond}")[0]) == 5
    assert "--until is before --from" in cli("consume old --from 3 --until 2", 2)[1]


def fill_by_key(cluster: Cluster, choose: Callable[[bytes], int]) -> None:
    cluster.create_topic("stock", partitions=4)
    for key in KEYS:
        cluster.produce("stock", "first", key=key, partition=choose(key))


def test_keys_of_another_partitioner_are_refused_unless_one_is_typed(cluster: Cluster, cli: Cli) -> None:
    fill_by_key(cluster, lambda key: zlib.crc32(key) % 4)
    again = [{"key": key.decode(), "value": "again"} for key in KEYS]
    assert "add --partitioner librdkafka. Nothing was sent" in cli("produce stock -f json", 1, again)[1]
    assert len(values(cluster, "stock")) == 20
    cli("produce stock -f json --partitioner java", 0, again)
    assert len(values(cluster, "stock")) == 40


@pytest.mark.parametrize("partitioner", ["librdkafka", "sarama"])
def test_advised_partitioner_keeps_each_key_in_one_partition(cluster: Cluster, cli: Cli, partitioner: str) -> None:
    cluster.create_topic("stock", partitions=6)
    cluster.produce("stock", [(key, "first") for key in KEYS], partitioner=partitioner)
    again = [{"key": key.decode(), "value": "again"} for key in KEYS]
    assert f"add --partitioner {partitioner}." in cli("produce stock -f json", 1, again)[1]
    cli(f"produce stock -f json --partitioner {partitioner}", 0, again)
    places = [(record.key, record.partition) for record in cluster.records("stock")]
    assert (len(places), len(set(places))) == (40, 20)
    cluster.produce("stock", [(key, "split") for key in KEYS])  # a test may do that on purpose
    assert len({(record.key, record.partition) for record in cluster.records("stock")}) > 20


def test_keys_get_the_partitions_that_sarama_chose(cluster: Cluster) -> None:
    """The partitions are those of Sarama 1.62.0."""
    chosen = {
        "": 2,
        "ann": 5,
        "bob": 1,
        "eve": 0,
        "customer-1": 1,
        "customer-2": 6,
        "customer-3": 4,
        "müller": 0,
    }
    cluster.create_topic("stock", partitions=7)
    written = cluster.produce("stock", [(key, "tea") for key in chosen], partitioner="sarama")
    assert [record.partition for record in written] == list(chosen.values())
    with pytest.raises(ValueError, match="partitioner must be one of 'java', 'librdkafka', 'sarama', not 'fnv'"):
        cluster.produce("stock", "tea", partitioner="fnv")


@pytest.mark.parametrize("is_readable", [True, False], ids=["undecided", "unreadable"])
def test_sample_without_a_verdict_does_not_stop_the_write(cluster: Cluster, cli: Cli, is_readable: bool) -> None:
    fill_by_key(cluster, lambda key: 0 if is_readable else zlib.crc32(key) % 4)
    if not is_readable:
        cluster.faults.add(FaultRule("Fetch", error="TOPIC_AUTHORIZATION_FAILED", client_id=CLIENT_ID))
    cli("produce stock -f json", 0, [{"key": key.decode(), "value": "again"} for key in KEYS])
    assert len(values(cluster, "stock")) == 40


def test_partition_that_the_topic_lacks_needs_a_partitioner(cluster: Cluster, cli: Cli) -> None:
    cluster.create_topic("stock", partitions=4)
    dump = [{"topic": "stock", "partition": n % 6, "key": key.decode(), "value": "tea"} for n, key in enumerate(KEYS)]
    _, err = cli("produce stock -f json", 1, dump)
    assert "line 5 belongs to partition 4" in err
    assert "--partitioner" in err
    assert values(cluster, "stock") == []
    cli("produce stock -f json --partitioner librdkafka", 0, dump)
    assert {each.key: each.partition for each in cluster.records("stock")} == {key: zlib.crc32(key) % 4 for key in KEYS}


@pytest.mark.long
def test_late_refusal_names_the_first_line_that_was_not_sent(cluster: Cluster) -> None:
    words = [sys.executable, "-m", "minikafka", "produce", "orders", "-f", "json", "-b", cluster.bootstrap_servers]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
        assert process.stdin is not None
        process.stdin.write(b'{"value": "tea"}\n{"value": "cake"}\n')
        cluster.wait_for_records("orders", 2, PATIENCE_S)
        _, err = process.communicate(b'{"value": "bagel"}\n{"value": "jam", "partition": 7}\n')
    assert process.returncode == 1
    assert b"line 4 belongs to partition 7" in err
    assert b"Only the lines before line 3 were sent (2 records)" in err
    assert values(cluster) == [b"tea", b"cake"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("field", "problem"), [("partition", "belongs to partition 5"), ("timestamp_ms", "is older than the retention.ms")]
)
def test_input_refuses_what_produce_refuses(field: str, problem: str, tmp_path: Path) -> None:
    shop = Project(tmp_path / "shop")
    first = {"topic": "stock", "partition": 0, "offset": 0, "key": "k", "value": "tea"}
    (shop.folder / "dump").write_text(f"{json.dumps(first)}\n{json.dumps(first | {field: 5})}\n")
    _, err = shop.run("run --brokers 1 --port 0 --topic stock:2:retention.ms=60000 --input @dump -- true", code=1)
    assert f"line 2 {problem}" in err


@pytest.mark.wide
@pytest.mark.parametrize(
    ("line", "number", "code"),
    [
        ("produce orders", signal.SIGTERM, 143),
        ("consume orders --from-beginning -n 2", signal.SIGINT, 130),
        ("consume orders --from-beginning", signal.SIGINT, 0),
    ],
)
def test_signal_is_a_success_only_for_work_without_an_end(cluster: Cluster, line: str, number: int, code: int) -> None:
    words = [sys.executable, "-m", "minikafka", *line.split(), "-b", cluster.bootstrap_servers]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        if line.startswith("produce"):
            process.stdin.write(b"tea\ncake\n")
            cluster.wait_for_records("orders", 1, PATIENCE_S)
        else:
            cluster.produce("orders", "tea")
            assert process.stdout.readline() == b"tea\n"
        process.send_signal(number)
        assert process.wait() == code


@pytest.mark.long
@pytest.mark.parametrize("cluster", [3], indirect=True)
@pytest.mark.parametrize("line", ["consume stock -e", "produce stock -f json", "topics describe stock"])
def test_command_turns_away_from_a_silent_broker(cluster: Cluster, cli: Cli, line: str) -> None:
    """The timeout is longer than the test may run, so no attempt can wait for it."""
    cluster.create_topic("stock")
    cluster.wait_in_sync("stock", timeout=PATIENCE_S)
    cluster.move_leader("stock", 0, 1)
    cluster.produce("stock", "tea")
    cluster.pause(1)
    out, _ = cli(f"{line} --timeout 100000", 0, [{"value": "cake"}])
    if line.startswith("produce"):
        assert values(cluster, "stock") == [b"tea", b"cake"]
    else:
        assert ("tea" if line.startswith("consume") else "stock") in out


@pytest.mark.long
async def test_truncation_fails_a_read_to_the_end_and_repeats_nothing_for_a_follower() -> None:
    async with AsyncCluster() as cluster:
        await cluster.create_topic("orders", replication_factor=2, config={"min.insync.replicas": 1})
        first, second = cluster.describe("orders", 0).replicas
        await cluster.produce("orders", "kept")
        await cluster.stop(second)
        await cluster.produce("orders", ["lost", "lost too"])
        remote = await RemoteCluster.connect(cluster.bootstrap_servers)
        jumps: list[str] = []
        follower = RemoteConsumer(remote, "orders", retry_s=PATIENCE_S, on_jump=jumps.append)
        reader = RemoteConsumer(remote, "orders", retry_s=PATIENCE_S)
        await follower.start(tail=0)
        await reader.start(tail=1)
        await cluster.crash(first)
        await cluster.restart(second)
        await cluster.elect_leader("orders", 0, unclean=True)
        await cluster.wait_for_leader("orders")
        with pytest.raises(IncompleteRead, match="was truncated to offset 1"):
            _ = [records async for records in reader.fetch(stop_at_end=True)]
        async with aclosing(follower.fetch(stop_at_end=False)) as fetches:
            assert await anext(fetches) == (("orders", 0), [])
            await cluster.produce("orders", "new")
            while not (records := (await anext(fetches))[1]):
                pass
        assert [record.value for record in records] == [b"new"]
        assert "truncated to offset 1" in jumps[0]
        await remote.close()
