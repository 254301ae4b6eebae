"""The commands compare the brokers' answers, and say so if the outcome of a change is unknown."""

import asyncio
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from minikafka import Cluster, FaultRule
from minikafka.cli import main
from minikafka.cluster.client.cluster_connections import CLIENT_ID, RemoteCluster
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.remote import surveyed_cluster
from minikafka.core.metadata import describe
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from tests.support.patience import PATIENCE_S

Cli = Callable[..., str]


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with Cluster(**{"brokers": 3, "seed": 1, "topics": ["orders"], **getattr(request, "param", {})}) as started:
        yield started


@pytest.fixture
def cli(cluster: Cluster, capsys: pytest.CaptureFixture[str]) -> Cli:
    """Runs a command, and returns its output or its error with single spaces."""

    def run(line: str, code: int = 0) -> str:
        exit_code = main([*line.split(), "-b", cluster.bootstrap_servers])
        out, err = capsys.readouterr()
        assert exit_code == code, err
        return " ".join((err if code else out).split())

    return run


def test_backup_and_changes_go_past_an_isolated_leader(cluster: Cluster, cli: Cli) -> None:
    cluster.move_leader("orders", 0, 1)
    cluster.produce("orders", "tea")
    cluster.isolate(1)
    cluster.wait_for_leader("orders", timeout=PATIENCE_S)
    cluster.produce("orders", "cake")
    assert cli("consume orders -e") == "tea cake"
    cli("topics create invoices")
    assert cli("topics list") == "invoices orders"


def test_backup_from_the_last_isolated_broker_prints_its_records_and_fails(
    cluster: Cluster, cli: Cli, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.move_leader("orders", 0, 1)
    cluster.produce("orders", "tea")
    cluster.wait_in_sync(timeout=PATIENCE_S)
    cluster.isolate(1)
    cluster.wait_for_leader("orders", timeout=PATIENCE_S)
    cluster.produce("orders", "cake")
    cluster.crash(2)
    cluster.crash(3)
    assert main(["consume", "orders", "-e", "--timeout", "6", "-b", cluster.bootstrap_servers]) == 1
    out, err = capsys.readouterr()
    assert out == "tea\n"
    assert "may be incomplete, because most brokers have not responded, and no quorum confirms that broker 1" in err
    assert cli("consume orders -e --max-messages 1") == "tea"


@pytest.mark.parametrize(
    ("silent", "is_quorum_refused", "code"), [((2, 3), False, 0), ((3,), True, 0), ((), True, 0), ((2, 3), True, 1)]
)
def test_backup_needs_the_quorum_only_if_most_brokers_are_silent(
    cluster: Cluster, cli: Cli, silent: tuple[int, ...], is_quorum_refused: bool, code: int
) -> None:
    cluster.move_leader("orders", 0, 1)
    cluster.produce("orders", "tea")
    for broker in silent:
        cluster.faults.add(FaultRule("Metadata", delay=600, broker=broker, client_id=CLIENT_ID))
    if is_quorum_refused:
        cluster.faults.add(FaultRule("DescribeQuorum", error="CLUSTER_AUTHORIZATION_FAILED"))
    assert ("may be incomplete" if code else "tea") in cli("consume orders -e", code)


def test_lasting_disagreement_fails_unless_a_leader_epoch_settles_it(cluster: Cluster, cli: Cli) -> None:
    cluster.freeze_metadata(1)
    cluster.create_topic("invoices")
    assert "brokers 1 and 2 disagree about the topic 'invoices'" in cli("topics list", 1)
    cluster.move_leader("orders", 0, cluster.leader("orders", 0) % 3 + 1)
    assert cli("topics list") == "invoices orders"


def test_disagreement_in_a_slow_round_gets_another_look(
    cluster: Cluster, cli: Cli, monkeypatch: pytest.MonkeyPatch
) -> None:
    ask_all = surveyed_cluster.SurveyedCluster._ask_all
    delays = [surveyed_cluster.AGREEMENT_S]

    async def ask_slowly_once(self: surveyed_cluster.SurveyedCluster, key: ApiKey, shape: Shape) -> dict[int, Any]:
        await asyncio.sleep(delays.pop() if delays else 0)
        return await ask_all(self, key, shape)

    monkeypatch.setattr(surveyed_cluster.SurveyedCluster, "_ask_all", ask_slowly_once)
    cluster.produce("orders", "tea")
    # The first request only asks for the brokers.
    fault = cluster.faults.add(FaultRule("Metadata", error="LEADER_NOT_AVAILABLE", broker=1, nth=2))
    assert cli("consume orders -e") == "tea"
    assert fault.fired


@pytest.mark.parametrize("cluster", [{"defaults": "kafka"}], indirect=True)
def test_paused_broker_is_waited_for_only_once(cluster: Cluster, cli: Cli, monkeypatch: pytest.MonkeyPatch) -> None:
    waited: dict[int, float] = {}
    round_trips = [0.0]
    note_silence = surveyed_cluster.SurveyedCluster._note_silence

    def count(self: surveyed_cluster.SurveyedCluster, address: tuple[str, int], seconds: float) -> None:
        waited[address[1]] = waited.get(address[1], 0) + seconds
        round_trips.append(self._round_trip_s)
        note_silence(self, address, seconds)

    monkeypatch.setattr(surveyed_cluster.SurveyedCluster, "_note_silence", count)
    cluster.move_leader("orders", 0, 2)
    cluster.produce("orders", "tea")
    cluster.pause(1)
    assert cli("consume orders -e --from 0 --until latest") == "tea"
    limit_s = max(1, 7 * max(round_trips))  # a busy machine counts as a slow network
    assert 0.5 < waited[int(cluster.bootstrap_server.rpartition(":")[2])] < limit_s


def test_deleted_group_is_not_denied_after_a_lost_response(cluster: Cluster, cli: Cli) -> None:
    cli("groups reset billing --topic orders --to earliest")
    lost = cluster.lose_response("DeleteGroups")
    cli("groups delete billing")
    assert (lost.fired, cluster.groups()) == (1, [])
    assert "there is no group 'billing'" in cli("groups delete billing", 1)


@pytest.mark.parametrize(
    ("line", "api", "change"),
    [
        ("create invoices", "CreateTopics", "'invoices' may have been created"),
        ("delete orders", "DeleteTopics", "'orders' may have been deleted"),
        ("alter orders -p 2", "CreatePartitions", "'orders' may have got the new partitions"),
    ],
)
def test_lost_response_leaves_the_outcome_open(cluster: Cluster, cli: Cli, line: str, api: str, change: str) -> None:
    cluster.faults.add(FaultRule(api, drop=True, after=True, client_id=CLIENT_ID, times=1))
    assert f"{change}; to find out, run: minikafka topics describe" in cli(f"topics {line}", 1)


def test_change_without_a_quorum_may_still_take_effect(cluster: Cluster, cli: Cli) -> None:
    cluster.crash(2)
    cluster.crash(3)
    error = cli("topics create invoices --timeout 3", 1)
    assert "It may still take effect" in error or "may have been created" in error


@pytest.mark.parametrize(
    ("cluster", "options", "replicas"),
    [
        ({}, "", 3),
        ({"brokers": 2, "defaults": "kafka"}, "", 2),
        ({"brokers": 4, "version": "2.8"}, "", 3),
        ({"config": {"default.replication.factor": 1}}, "", 1),
        ({}, "-r -1", 1),
    ],
    indirect=["cluster"],
)
def test_created_topic_has_the_replicas_of_create_topic(
    cluster: Cluster, cli: Cli, options: str, replicas: int
) -> None:
    cli(f"topics create invoices {options}")
    cluster.wait_for_leader("invoices")
    assert len(cluster.describe("invoices", 0).replicas) == replicas


def test_stopped_broker_gets_a_replica_too(cluster: Cluster, cli: Cli) -> None:
    cluster.stop(3)
    cli("topics create invoices")
    cluster.wait_for_leader("invoices")
    assert sorted(cluster.describe("invoices", 0).replicas) == [1, 2, 3]


def test_other_cluster_keeps_kafkas_one_replica(cluster: Cluster, cli: Cli, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(describe, "OWN_KEYS", {})
    cli("topics create invoices")
    cluster.wait_for_leader("invoices")
    assert len(cluster.describe("invoices", 0).replicas) == 1


@pytest.mark.parametrize("option", ["--from", "--until"])
def test_consume_refuses_a_time_in_place_of_an_offset(cluster: Cluster, cli: Cli, option: str) -> None:
    cluster.produce("orders", "tea")
    for number in ("1772323200", "20260301", "1772323200000000"):
        assert f"write {option} 2026-03-01T00:00:00+00:00" in cli(f"consume orders -e {option} {number}", 2)
    for no_limit in ("100", "1000000000", "2147483647", "999999999", "9223372036854775807"):
        assert cli(f"consume orders -e {option} {no_limit}") == ("tea" if option == "--until" else "")


async def test_second_opener_survives_the_loss_of_the_first_connection(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A lookup and a fetch connect at once, and the connection that is kept fails while the other one is closed."""
    remote = await RemoteCluster.connect(cluster.bootstrap_servers)
    close = ClientConnection.close

    async def close_both(connection: ClientConnection) -> None:
        await close(connection)
        await close(remote._connections.pop(1))

    monkeypatch.setattr(ClientConnection, "close", close_both)
    one, other = await asyncio.gather(remote._connection(1), remote._connection(1))
    assert one is other
    assert other.is_closed  # so the caller's request fails, and is repeated
