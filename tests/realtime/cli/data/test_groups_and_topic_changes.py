"""`minikafka groups`, and the commands and routes that change topics."""

from collections.abc import Callable, Iterator
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest

from minikafka import Cluster, HttpServer, Record
from minikafka.cli import main
from tests.support.http_api import serving

Cli = Callable[..., str]


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Each of three partitions has ten records, one second apart from the start of 1970."""
    with Cluster(version=getattr(request, "param", None)) as started:
        started.create_topic("orders", partitions=3, config={"retention.ms": -1})
        records = [Record("orders", 0, 0, 1000 * n, b"k", b"tea", ()) for n in range(10)]
        for number in range(3):
            started.produce("orders", records, partition=number)
        yield started


@pytest.fixture
def cli(cluster: Cluster, capsys: pytest.CaptureFixture[str]) -> Cli:
    """Runs a command, and returns its output or its error with single spaces."""

    def run(line: str, code: int = 0) -> str:
        exit_code = main([*line.split(), "--bootstrap-server", cluster.bootstrap_servers])
        printed = capsys.readouterr()
        assert exit_code == code, printed.err
        return " ".join((printed.err if code else printed.out).split())

    return run


@pytest.mark.long
@pytest.mark.parametrize("cluster", [None, "2.8"], indirect=True)
def test_group_is_reset_described_and_deleted(cluster: Cluster, cli: Cli) -> None:
    assert "there is no group 'billing'" in cli("groups reset billing --to 3", 1)
    cli("groups reset billing --to 3 --topic orders")
    assert cli("groups list") == "billing"
    targets = {"Earliest": 0, "latest": 10, "10": 10, "1970-01-01T00:00:04.5": 5, "2999-01-01": 10}
    for to, offset in targets.items():
        assert cli(f"groups reset billing --to {to} --dry-run").endswith(f"orders 2 3 {offset}")
    described = cli("groups describe billing")
    assert "billing classic Empty 0 21" in described
    assert "orders 1 3 10 7 -" in described
    assert "--to must be" in cli("groups reset billing --to yesterday", 2)
    assert "topic 'ordres'" in cli("groups reset billing --to 0 --topic ordres", 1)
    cli("groups delete billing")
    assert cli("groups list") == ""
    assert "there is no group" in cli("groups delete billing", 1)


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_active_group_can_be_described_but_not_modified(cluster: Cluster, cli: Cli, protocol: str) -> None:
    client = pytest.importorskip("confluent_kafka")
    settings = {
        "bootstrap.servers": cluster.bootstrap_servers,
        "group.id": "billing",
        "group.protocol": protocol,
        "client.id": "till",
        "auto.offset.reset": "earliest",
    }
    with client.Consumer(settings) as consumer:
        consumer.subscribe(["orders"])
        assert consumer.poll(120) is not None
        assert cli("groups describe billing").endswith("till /127.0.0.1 3")
        assert "stop its consumers" in cli("groups reset billing --to earliest", 1)
        assert "stop its consumers" in cli("groups delete billing", 1)


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_emptied_topic_keeps_its_id_and_configs(cluster: Cluster, cli: Cli, policy: str) -> None:
    def topic() -> tuple[str, str | None]:
        state = cluster.overview().topics["orders"]
        return state.topic_id, state.config.get("cleanup.policy")

    topic_id, _ = topic()
    cli(f"topics alter orders --config cleanup.policy={policy}")
    cluster.wait_until(lambda: topic() == (topic_id, policy))
    cli("topics empty orders")
    assert cluster.records("orders") == []
    cluster.wait_until(lambda: topic() == (topic_id, policy))


def test_failed_topics_alter_command_leaves_the_topic_unchanged(cli: Cli) -> None:
    before = cli("topics describe orders")
    assert "INVALID_PARTITIONS" in cli("topics alter orders -p 2 --config retention.ms=5", 1)
    assert "INVALID_CONFIG" in cli("topics alter orders -p 4 --config retention.ms=soon", 1)
    assert "nothing to change" in cli("topics alter orders", 2)
    cli("topics create orders --if-not-exists")
    cli("topics delete absent --if-exists")
    assert cli("topics describe orders") == before


@pytest.mark.long
def test_admin_commands_keep_working_during_a_failover_of_the_first_broker(cluster: Cluster, cli: Cli) -> None:
    cli("groups reset billing --to 3 --topic orders")
    cluster.move_coordinator(group="billing", to=1)
    cluster.crash(1)
    assert "orders 1 3 10 7 -" in cli("groups describe billing")
    cli("topics empty orders")
    assert cli("groups reset billing --to earliest").endswith("orders 2 3 10")
    assert "cannot be emptied" in cli("topics empty __consumer_offsets", 1)


def test_commands_and_routes_refuse_the_same_changes_of_a_protected_topic(cluster: Cluster, cli: Cli) -> None:
    cluster.create_topic("_schemas", config={"cleanup.policy": "compact"})
    cluster.produce("_schemas", "schema", key="k")
    cli("groups reset billing --to 3 --topic orders")
    changes = (
        ("delete", "DELETE", "", "cannot be deleted"),
        ("empty", "DELETE", "/records", "cannot be emptied"),
        ("alter --partitions 99", "POST", "/partitions", "takes no new partitions"),
    )
    with HttpServer(cluster) as server:
        for topic in ("_schemas", "__consumer_offsets"):
            for command, method, path, refusal in changes:
                assert refusal in cli(f"topics {command} {topic}", 1)
                body = b'{"partitions": 99}' if method == "POST" else None
                url = f"{server.url}/v1/topics/{topic}{path}"
                with pytest.raises(HTTPError) as raised:
                    urlopen(Request(url, body, {"Content-Type": "application/json"}, method=method))
                with raised.value as error:
                    assert (error.code, refusal in error.read().decode()) == (400, True)
    assert len(cluster.records("_schemas")) == 1
    assert "orders 1 3 10 7 -" in cli("groups describe billing")


async def test_http_routes_purge_a_topic_add_partitions_and_delete_a_group() -> None:
    async with serving(1) as api:
        cluster = api.cluster
        await cluster.create_topic("orders", config={"cleanup.policy": "compact"})
        await cluster.produce("orders", "tea", key="k")
        assert (await api.ask("DELETE", "/v1/topics/orders/records")).status == 200
        assert cluster.records("orders") == []
        assert (await api.ask("DELETE", "/v1/topics/absent/records")).status == 404
        for status in (200, 400):
            assert (await api.post("/v1/topics/orders/partitions", {"partitions": 2})).status == status
        assert len(cluster.overview().topics["orders"].partitions) == 2
        await api.post("/v1/groups/reset-offsets", {"group": "..", "topic": "orders", "to": "latest"})
        grown = await api.post("/v1/topics/__consumer_offsets/partitions", {"partitions": 99})
        assert grown.status == 400
        for status in (200, 404):
            assert (await api.post("/v1/groups/delete", {"group": ".."})).status == status
