"""Where `consume` and `groups reset` start, and what `produce` and `--input` write."""

import json
from collections.abc import Callable, Iterator
from contextlib import aclosing
from pathlib import Path

import pytest
from confluent_kafka import Producer

from minikafka import AsyncCluster, Cluster, FaultRule, KafkaError, Record
from minikafka.cli import main
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.consumer import RemoteConsumer
from tests.support.projects import Project

Cli = Callable[..., tuple[list[str], str]]
FIRST_MS = 1_700_000_000_000


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    """Both partitions of `orders` have the values 0 to 4, one second apart."""
    with Cluster(2) as started:
        started.create_topic("orders", partitions=2, config={"retention.ms": -1})
        records = [Record("", 0, 0, FIRST_MS + 1000 * n, None, b"%d" % n) for n in range(5)]
        for number in range(2):
            started.produce("orders", records, partition=number)
        yield started


@pytest.fixture
def cli(cluster: Cluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Cli:
    """Runs a command, and returns the words of its output, and its stderr."""

    def run(line: str, code: int = 0, records: list[dict[str, object]] | None = None) -> tuple[list[str], str]:
        path = tmp_path / "stdin"
        path.write_text("\n".join(map(json.dumps, records or ())) + "\n")
        with path.open() as stdin:
            monkeypatch.setattr("sys.stdin", stdin)
            exit_code = main([*line.split(), "-b", cluster.bootstrap_servers])
        out, err = capsys.readouterr()
        assert exit_code == code, err
        return out.split(), err

    return run


@pytest.mark.wide
@pytest.mark.parametrize("position", ["3", str(FIRST_MS + 3000), f"{FIRST_MS + 2001}ms", "2023-11-14T23:13:23+01:00"])
def test_consume_and_reset_read_a_position_alike(cli: Cli, position: str) -> None:
    assert cli(f"consume orders -e --partition 1 --from {position}") == (["3", "4"], "")
    out, err = cli(f"groups reset billing --topic orders --dry-run --to {position}")
    assert out[-1] == "3"
    understood = err.split()[-1]
    assert cli(f"groups reset billing --topic orders --dry-run --to {understood}") == (out, err)


@pytest.mark.long
def test_position_outside_the_log_gets_a_warning(cli: Cli) -> None:
    assert "offset 6 is after the end of orders-1" in cli("consume orders -e --from 6")[1]
    assert "warning" not in cli("groups reset billing --topic orders --to 5")[1]
    assert "orders-0 has no record at or after" in cli("groups reset billing --to 2999-01-01")[1]
    assert "offset -1 is before the start" in cli("groups reset billing --shift-by -6")[1]


@pytest.mark.long
def test_reset_shifts_only_the_chosen_partition(cluster: Cluster, cli: Cli) -> None:
    cli("groups reset billing --topic orders --to 2")
    cli("groups reset billing --partition 1 --shift-by 1")
    assert "no partition 2" in cli("groups reset billing --partition 2 --to 0", 1)[1]
    assert "either" in cli("groups reset billing --to 0 --shift-by 1", 2)[1]
    assert cluster.group("billing").committed == {("orders", 0): 2, ("orders", 1): 3}


@pytest.mark.long
def test_tail_counts_records_and_not_offsets(cluster: Cluster, cli: Cli) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "t"})
    producer.init_transactions()
    for value, end in (("undone", producer.abort_transaction), ("done", producer.commit_transaction)):
        producer.begin_transaction()
        producer.produce("orders", value, partition=0)
        producer.flush()
        end()
    cluster.wait_until(lambda: len(cluster.records("orders", 0, isolation="read_committed")) == 6)
    consume = "consume orders -e --partition 0"
    assert cli(f"{consume} --tail 2 --isolation read_uncommitted")[0] == ["undone", "done"]
    assert cli(f"{consume} --tail 2")[0] == ["4", "done"]
    assert len(cli(f"{consume} --tail 99")[0]) == 6
    assert "only one of" in cli(f"{consume} --tail 0 --from-beginning", 2)[1]


async def test_consumer_stops_at_the_end_that_it_recorded(cluster: Cluster) -> None:
    remote = await RemoteCluster.connect(cluster.bootstrap_servers)
    consumer = RemoteConsumer(remote, "orders")
    await consumer.start(tail=None)
    cluster.produce("orders", "late", partition=0)
    counts = [len(records) async for _, records in consumer.fetch(stop_at_end=True)]
    await remote.close()
    assert sum(counts) == 10


@pytest.mark.long
async def test_consumer_follows_partitions_and_leaders_until_its_topic_is_deleted() -> None:
    async with AsyncCluster() as cluster:
        await cluster.create_topic("orders")
        remote = await RemoteCluster.connect(cluster.bootstrap_servers)
        consumer = RemoteConsumer(remote, "orders", retry_s=60)
        await consumer.start(tail=0)
        async with aclosing(consumer.fetch(stop_at_end=False)) as fetches:

            async def next_value() -> bytes | None:
                while not (records := (await anext(fetches))[1]):
                    pass
                return records[0].value

            await anext(fetches)
            await remote.admin.add_partitions("orders", 4)
            await cluster.wait_until(lambda: len(cluster.overview().topics["orders"].partitions) == 4)
            await cluster.wait_in_sync()
            await cluster.produce("orders", "new", partition=3)
            assert await next_value() == b"new"
            leader = cluster.leader("orders", 0)
            await cluster.crash(leader)
            await cluster.wait_until(lambda: cluster.leader("orders", 0) not in (None, leader))
            await cluster.produce("orders", "moved", partition=0)
            assert await next_value() == b"moved"
            await cluster.delete_topic("orders")
            with pytest.raises(KafkaError, match="UNKNOWN_TOPIC"):
                await next_value()
        await remote.close()


REFUSED = pytest.mark.parametrize(
    "change",
    [{"value": "x" * 2000}, {"value": "x" * 990}, {"key": None}, {"timestamp_ms": 10**14}],
    ids=["large", "large with its framing", "without a key", "from the future"],
)


def dump_with_changed_line_38(change: dict[str, object]) -> list[dict[str, object]]:
    records: list[dict[str, object]] = [
        {"topic": "stock", "partition": n % 3, "offset": n, "key": str(n), "value": "tea" * 30} for n in range(1, 60)
    ]
    records[37] |= change
    return records


@pytest.mark.wide
@REFUSED
def test_produce_writes_exactly_the_lines_before_a_refused_one(
    cluster: Cluster, cli: Cli, change: dict[str, object]
) -> None:
    config = {"max.message.bytes": 1000, "cleanup.policy": "compact"}
    cluster.create_topic("stock", partitions=3, config=config)
    _, err = cli("produce stock -f json", 1, dump_with_changed_line_38(change))
    assert "line 38 was refused" in err
    assert "(37 records)" in err
    assert sorted(int(record.key) for record in cluster.records("stock")) == [*range(1, 38)]


def test_produce_finds_the_refused_line_without_the_topics_configs(cluster: Cluster, cli: Cli) -> None:
    cluster.create_topic("stock", partitions=3, config={"cleanup.policy": "compact"})
    cluster.faults.add(FaultRule("DescribeConfigs", error="TOPIC_AUTHORIZATION_FAILED"))  # it may ask each broker
    _, err = cli("produce stock -f json", 1, dump_with_changed_line_38({"key": None}))
    assert "line 38 was refused" in err
    assert f"up to 58 ({len(cluster.records('stock'))} records in total)" in err


@pytest.mark.long
@REFUSED
def test_input_names_the_refused_line(change: dict[str, object], tmp_path: Path) -> None:
    shop = Project(tmp_path / "shop")
    (shop.folder / "dump").write_text("\n".join(map(json.dumps, dump_with_changed_line_38(change))))
    topic = "stock:3:max.message.bytes=1000:cleanup.policy=compact"
    _, err = shop.run(f"run --port 0 --topic {topic} --input @dump -- true", code=1)
    assert "from dump: line 38 was refused" in err
    assert "(37 records)" in err


def test_input_refuses_a_decoded_dump(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "dump"
    path.write_text("\n".join(map(json.dumps, dump_with_changed_line_38({"value_schema": 1}))))
    assert main(["run", "--port", "0", "--input", f"@{path}", "--", "true"]) == 2
    assert f"line 38 of {path} has a decoded value" in capsys.readouterr().err


@pytest.mark.parametrize(("ours", "settings"), [("librdkafka", {}), ("java", {"partitioner": "murmur2_random"})])
def test_replayed_key_gets_the_partition_that_its_client_chose(
    cluster: Cluster, cli: Cli, ours: str, settings: dict[str, str]
) -> None:
    cluster.create_topic("stock", partitions=7)
    keys = [f"customer-{number}" for number in range(30)]
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, **settings})
    for key in keys:
        producer.produce("stock", "first", key)
    producer.flush()
    dead = [{"topic": "dead", "partition": 0, "key": key, "value": "again"} for key in keys]
    cli(f"produce stock -f json --partitioner {ours}", records=dead)
    places = [(record.key, record.partition) for record in cluster.records("stock")]
    assert (len(places), len(set(places))) == (60, 30)


def test_advice_about_expired_records_runs_as_printed(cluster: Cluster, cli: Cli) -> None:
    records: list[dict[str, object]] = [{"value": "new"}, {"value": "tea", "timestamp_ms": 5}]
    _, err = cli("produce old -f json", 1, records)
    assert "line 2 is older than the retention.ms" in err
    assert cluster.records("old") == []
    advice = err.split("`")[1].split()[1:]
    assert cluster.bootstrap_servers in advice
    assert main(advice) == 0
    cluster.wait_until(lambda: cluster.overview().topics["old"].config == {"retention.ms": "-1"})
    cli("produce old -f json", 0, records)
    assert len(cluster.records("old")) == 2
