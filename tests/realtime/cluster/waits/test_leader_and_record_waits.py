"""`wait_for_leader`, and `wait_for_records` with `where`, on sockets."""

import threading
from collections.abc import Iterator
from typing import Any

import pytest

from minikafka import AsyncCluster, Cluster, Record
from minikafka.cluster.remote.existing_cluster import ExistingCluster
from tests.support.patience import PATIENCE_S


@pytest.fixture(params=["own", "existing"])
def any_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster | ExistingCluster]:
    with Cluster(topics={"orders": 2}) as cluster:
        if request.param == "own":
            yield cluster
        else:
            with ExistingCluster(cluster.bootstrap_servers, pytest.fail) as existing:
                yield existing


def test_produce_works_after_the_wait_for_a_crashed_leaders_successor() -> None:
    with Cluster(topics={"orders": 3}) as cluster:
        former = cluster.leader("orders", 0)
        cluster.crash(former)
        assert cluster.wait_for_leader("orders", timeout=PATIENCE_S) is None
        assert cluster.wait_for_leader("orders", 0) == cluster.leader("orders", 0) != former
        for partition in range(3):
            assert cluster.produce("orders", "one", partition=partition)[0].offset == 0


def test_wait_for_leader_returns_the_leader_and_names_what_does_not_exist(any_cluster: Cluster) -> None:
    assert any_cluster.wait_for_leader("orders", 1, PATIENCE_S) == any_cluster.leader("orders", 1)
    with pytest.raises(TimeoutError, match="there is no partition orders-2"):
        any_cluster.wait_for_leader("orders", 2, timeout=0)
    with pytest.raises(TimeoutError, match="UNKNOWN_TOPIC_OR_PARTITION"):
        any_cluster.wait_for_leader("refunds", timeout=0)


def test_where_counts_and_returns_only_the_records_that_match(any_cluster: Cluster) -> None:
    any_cluster.produce("orders", [("a", "1"), ("b", "2"), ("a", "3")], partition=0)
    any_cluster.produce("orders", [("a", "4")], partition=1)
    found = any_cluster.wait_for_records("orders", 1, PATIENCE_S, where=lambda record: record.key == b"a")
    assert [record.value for record in found] == [b"1", b"3", b"4"]
    with pytest.raises(TimeoutError, match="has 4 records, and `where` is true for 1 of them, expected 2"):
        any_cluster.wait_for_records("orders", 2, 0.05, where=lambda record: record.key == b"b")


def test_where_gets_each_record_once_in_the_callers_thread_and_may_use_the_cluster() -> None:
    calls = []
    with Cluster(brokers=1, topics=["orders"]) as cluster:

        def is_third(record: Record) -> bool:
            calls.append((record.offset, threading.current_thread()))
            if record.offset < 2:
                cluster.produce("orders", "next")
            return record.offset == 2

        cluster.produce("orders", "first")
        (found,) = cluster.wait_for_records("orders", 1, PATIENCE_S, where=is_third)
    assert found.offset == 2
    assert calls == [(offset, threading.current_thread()) for offset in range(3)]


async def test_where_finds_all_matches_in_a_topic_that_takes_many_checks() -> None:
    async with AsyncCluster(brokers=1, topics=["orders"]) as cluster:
        for _ in range(20):
            await cluster.produce("orders", [bytes(1_000)] * 50)
        found = await cluster.wait_for_records("orders", 1, PATIENCE_S, where=lambda record: record.offset % 999 == 0)
    assert [record.offset for record in found] == [0, 999]


def test_wait_for_records_raises_at_once_if_its_filter_is_invalid_or_fails(any_cluster: Cluster) -> None:
    async def is_wanted(record: Record) -> bool:
        return False

    any_cluster.produce("orders", "one")
    with pytest.raises(TypeError, match="not `async def`"):
        any_cluster.wait_for_records("orders", 1, where=is_wanted)
    with pytest.raises(TypeError, match="where must be a function"):
        any_cluster.wait_for_records("orders", 1, where=b"7")
    with pytest.raises(ZeroDivisionError):
        any_cluster.wait_for_records("orders", 1, where=lambda record: 1 / record.offset)


@pytest.mark.wide
@pytest.mark.parametrize("where", [None, lambda record: False])
def test_timeout_shows_the_last_records_shortened_and_escaped(any_cluster: Cluster, where: Any) -> None:
    any_cluster.produce("orders", ["hidden", "old"])
    any_cluster.produce("orders", None, key="\x1b[2J\n", headers={"a\n": "1", "b": None, "c": "3"})
    any_cluster.produce("orders", "é" + "x" * 3_000)
    with pytest.raises(TimeoutError) as timeout:
        any_cluster.wait_for_records("orders", 5, 0, where=where)
    assert str(timeout.value).splitlines()[1:5] == [
        "last records of orders:",
        "  orders-0 at offset 1: key=None value=b'old'",
        r"  orders-0 at offset 2: key=b'\x1b[2J\n' value=None headers={'a\n': b'1', 'b': None, 'c': b'3'}",
        rf"  orders-0 at offset 3: key=None value=b'\xc3\xa9{'x' * 1_992}'… (3,002 bytes)",
    ]


def test_timeout_shows_the_last_field_of_an_event_and_a_late_header(any_cluster):
    event = {"items": [{"name": "coffee", "cents": 250}] * 30, "order_id": "7"}
    any_cluster.produce("orders", event, headers={f"header-{number}": "a" * 100 for number in range(21)})
    with pytest.raises(TimeoutError, match=r"order_id.*'header-19': b'a{100}', …}"):
        any_cluster.wait_for_records("orders", 2, 0)


@pytest.mark.parametrize("where", [None, lambda record: True])
@pytest.mark.parametrize("count", [0, -1])
def test_wait_for_no_records_is_an_error(any_cluster, where, count):
    with pytest.raises(ValueError, match="count must be at least 1"):
        any_cluster.wait_for_records("orders", count, where=where)
    any_cluster.produce("orders", "coffee")
    any_cluster.wait_for_records("orders", 1, where=where)
