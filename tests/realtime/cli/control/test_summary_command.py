"""The summary and its likely causes, on the command line and over HTTP."""

import re
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import httpx
import pytest
from confluent_kafka import Consumer

from minikafka import Cluster, HttpServer
from minikafka.cli import main
from minikafka.cluster.reports import repeated_delivery
from minikafka.cluster.reports.reports import Reports
from tests.support.offset_commits import commit_offset
from tests.support.patience import PATIENCE_S

Run = Callable[..., tuple[int, str, str]]


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with Cluster(1, topics=["orders"]) as cluster:
        cluster.produce("orders", ["tea", "cake", "pie"])
        yield cluster


@pytest.fixture
def url(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    with HttpServer(cluster) as server:
        monkeypatch.setenv("MINIKAFKA_HTTP", server.url)
        monkeypatch.setenv("MINIKAFKA_BOOTSTRAP_SERVERS", cluster.bootstrap_servers)
        yield server.url


@pytest.fixture
def run(url: str, capsys: pytest.CaptureFixture[str]) -> Run:
    return lambda *words: (main(list(words)), *capsys.readouterr())


def get_summary(url: str, **query: str) -> Any:
    return httpx.get(f"{url}/v1/summary", params=query, timeout=PATIENCE_S).raise_for_status().json()


def consumer_of(cluster: Cluster, group: str, settings: dict[str, Any] | None = None) -> Consumer:
    defaults = {"bootstrap.servers": cluster.bootstrap_servers, "group.id": group, "auto.offset.reset": "earliest"}
    consumer = Consumer(defaults | {"enable.auto.commit": False, "fetch.wait.max.ms": 50} | (settings or {}))
    consumer.subscribe(["orders"])
    return consumer


def read_twice(cluster: Cluster, group: str, client_id: str) -> None:
    """Let one member leave without a commit, so that the next one gets the same records."""
    for _ in range(2):
        with closing(consumer_of(cluster, group, {"client.id": client_id})) as consumer:
            assert len(consumer.consume(3, PATIENCE_S)) == 3


def test_healthy_cluster_has_neither_causes_nor_doubts(cluster: Cluster, url: str, run: Run) -> None:
    code, output, notes = run("summary")
    first, _, text = output.partition("\n")
    assert (code, text, notes) == (0, f"{cluster.summary()}\n", "")
    assert "cannot see inside a program. `minikafka check`" in first
    assert get_summary(url) == {"text": cluster.summary(), "causes": [], "kinds": [], "doubts": [], "partitions": []}
    assert "causes" not in "".join(run("status")[1:])
    code, _, error = run("wait", "for-records", "orders", "4", "--timeout", "0")
    assert (code, len(error.splitlines())) == (1, 1)


@pytest.mark.client
def test_failed_wait_has_the_same_causes_everywhere(cluster: Cluster, url: str, run: Run) -> None:
    read_twice(cluster, "billing", "till")
    commit_offset(cluster, "audit", "orders", 7)
    with pytest.raises(TimeoutError) as timeout:
        cluster.wait_consumed("billing", timeout=0)
    condition, *causes = str(timeout.value).partition("\nbrokers up:")[0].splitlines()
    assert len(causes) == 2
    expected = "\n".join([condition, *(f"Likely cause: {cause}" for cause in causes)])
    response = httpx.post(f"{url}/v1/waits/consumed", json={"group": "billing", "timeout": 0}, timeout=PATIENCE_S)
    assert (response.status_code, response.json()["error"]["message"]) == (504, expected)
    error = f"minikafka wait consumed: REQUEST_TIMED_OUT: {expected}\n"
    assert run("wait", "consumed", "billing", "--timeout", "0") == (1, "", error)
    assert get_summary(url)["causes"] == causes
    assert "causes count=2" in run("status")[1].splitlines()


@pytest.mark.client
def test_group_gets_only_its_own_causes_whatever_the_names_are(cluster: Cluster, url: str, run: Run) -> None:
    read_twice(cluster, "billing", "group bill")
    for group in ("bill", "orders"):
        commit_offset(cluster, group, "orders", 0)
        assert run("groups", "describe", group)[::2] == (0, "")
    code, output, notes = run("groups", "describe", "billing")
    assert (code, "cause" in output) == (0, False)
    assert notes.startswith("Likely cause: group billing was sent the same records again, in orders-0 (offsets 0 to 2)")
    assert get_summary(url, group="billing")["causes"] == [notes.strip().removeprefix("Likely cause: ")]


@pytest.mark.client
def test_summary_lists_every_cause_and_each_group_gets_its_own(cluster: Cluster, url: str, run: Run) -> None:
    groups = [f"team-{number}" for number in range(12)]
    for group in groups:
        read_twice(cluster, group, group)
    summary = get_summary(url)
    assert (summary["kinds"], summary["doubts"]) == (["uncommitted"] * 12, [])
    assert run("summary")[1].splitlines()[:12] == summary["causes"]
    for group in groups:
        (note,) = run("groups", "describe", group)[2].splitlines()
        assert note.startswith(f"Likely cause: group {group} was sent the same records again")


@pytest.mark.client
def test_groups_describe_has_the_lag_of_the_summary(cluster: Cluster, url: str, run: Run) -> None:
    """Both count a partition in which the group has not committed."""
    read_twice(cluster, "billing", "till")
    assert "group billing: Empty, 0 members, lag 3" in cluster.summary()
    rows = [line.split() for line in run("groups", "describe", "billing")[1].splitlines()]
    assert (rows[1], rows[-1]) == (["billing", "classic", "Empty", "0", "3"], ["orders", "0", "-", "3", "3", "-"])


def test_caller_of_the_http_api_is_called_an_http_client(cluster: Cluster, url: str) -> None:
    httpx.post(f"{url}/v1/topics/orders/records", json={"value": "soup"}, timeout=PATIENCE_S).raise_for_status()
    httpx.get(f"{url}/v1/topics/orders/partitions/0/records?offset=0", timeout=PATIENCE_S).raise_for_status()
    assert "an HTTP client: sent 1 Produce request for orders; fetched orders" in cluster.summary()
    assert "written by an HTTP client with acks=" in cluster.trace("soup")


def test_groups_describe_states_each_cause_once(cluster: Cluster, url: str, run: Run) -> None:
    for group in ("a", "b", "c"):
        commit_offset(cluster, group, "orders", 7)
    (cause,) = get_summary(url, group="c")["causes"]
    assert run("groups", "describe", "c")[2].count(cause) == 1
    cluster.create_topic("clicks", config={"retention.ms": 3_600_000})
    cluster.produce("clicks", ["click"] * 4)
    commit_offset(cluster, "stats", "clicks", 0)
    cluster.clock.advance(hours=2)
    (cause,) = get_summary(url, group="stats")["causes"]
    assert cause.startswith("group stats has missed 4 records")
    assert run("groups", "describe", "stats")[2].count("stats has missed") == 1


@pytest.mark.client
def test_refused_join_is_among_the_causes_of_that_group(cluster: Cluster, url: str) -> None:
    with closing(consumer_of(cluster, "billing", {"partition.assignment.strategy": "range"})) as member:
        assert len(member.consume(3, PATIENCE_S)) == 3
        settings = {"partition.assignment.strategy": "roundrobin", "client.id": "newcomer", "log_level": 0}
        with closing(consumer_of(cluster, "billing", settings)):

            def is_refusal_named() -> bool:
                return "INCONSISTENT_GROUP_PROTOCOL" in str(get_summary(url, group="billing")["causes"])

            cluster.wait_until(is_refusal_named, PATIENCE_S)
            assert get_summary(url, group="audit")["causes"] == []


def test_total_outage_does_not_look_like_no_causes(cluster: Cluster, url: str, run: Run) -> None:
    cluster.crash(1)
    doubt = "topics and groups are unknown: no broker is running"
    code, output, _ = run("summary")
    assert (code, doubt in output.splitlines()) == (0, True)
    assert output.startswith("Likely causes may be missing")
    assert get_summary(url)["doubts"][0] == get_summary(url, group="billing")["doubts"][0] == doubt
    code, output, notes = run("status")
    assert (code, "unknown causes" in output.splitlines()) == (0, True)
    assert "topics, groups and causes may be missing: no broker is running" in notes
    error = run("wait", "consumed", "billing", "--timeout", "0")[2]
    assert error.endswith(f"\nLikely causes may be missing, because {doubt}\n")


def test_part_of_the_summary_that_fails_is_a_doubt(cluster: Cluster, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    commit_offset(cluster, "billing", "orders", 0)
    monkeypatch.setattr(repeated_delivery, "ReadBudget", None)
    assert re.search("causes may be missing: the causes stuck, .* are unknown: TypeError", run("status")[2])
    assert run("groups", "describe", "billing")[2].startswith("Likely causes may be missing, because the causes stuck")


def test_top_writes_no_summary(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    summaries, summarize = [], Reports.summarize
    monkeypatch.setattr(Reports, "summarize", lambda reports: summaries.append(reports) or summarize(reports))
    assert (run("top", "--once")[0], len(summaries)) == (0, 0)
    assert (run("status")[0], len(summaries)) == (0, 1)


def test_summary_needs_the_token(
    cluster: Cluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    with HttpServer(cluster, token="s3cret") as server:
        assert httpx.get(f"{server.url}/v1/summary", timeout=PATIENCE_S).status_code == 401
        monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", "guess")
        assert main(["summary", "--http", server.url]) == 1
        assert "needs its token" in capsys.readouterr().err
        monkeypatch.setenv("MINIKAFKA_HTTP_TOKEN", "s3cret")
        assert main(["summary", "--http", server.url]) == 0
        assert "orders-0: leader=1" in capsys.readouterr().out
