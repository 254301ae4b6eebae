"""Waits on a cluster whose brokers come and go, and what a wait that failed says."""

import asyncio
from collections.abc import Mapping

import pytest

from minikafka import AsyncCluster, Cluster
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

QUICK = {"broker.session.timeout.ms": 1_000, "broker.heartbeat.interval.ms": 200}


async def commit(cluster: AsyncCluster, group: str, offsets: Mapping[int, int]) -> None:
    """Commit offsets of the topic `orders` without being a member; wait for the coordinator."""
    key, version = ApiKey.FIND_COORDINATOR, 4
    shape: Shape = {"key_type": 0, "coordinator_keys": [group]}
    found = build_request(key, version, shape)
    client = cluster.client()
    while (await client.call(1, key, version, found)).coordinators[0].error_code:
        await cluster.next_change(1.0)
    partitions = [
        {"partition_index": number, "committed_offset": offset, "committed_leader_epoch": -1, "committed_metadata": ""}
        for number, offset in offsets.items()
    ]
    shape = {
        "group_id": group,
        "generation_id_or_member_epoch": -1,
        "member_id": "",
        "group_instance_id": None,
        "topics": [{"name": "orders", "partitions": partitions}],
    }
    key, version = ApiKey.OFFSET_COMMIT, 9
    request = build_request(key, version, shape)
    while (await client.call(1, key, version, request)).topics[0].partitions[0].error_code:
        await cluster.next_change(1.0)


@pytest.mark.long
def test_wait_until_keeps_polling_through_errors_during_a_leader_election() -> None:
    """`records` and `leader` fail during an election, and the wait sees it through."""
    with Cluster(brokers=3, config=QUICK) as cluster:
        cluster.create_topic("orders")
        cluster.client().produce("orders", 0, [b"one"])
        leader = cluster.leader("orders", 0)
        assert leader is not None
        cluster.crash(leader)
        cluster.wait_until(lambda: len(cluster.records("orders")) == 1, timeout=60)
        for broker in set(cluster.brokers) - {leader}:
            cluster.crash(broker)
        for broker in cluster.brokers:
            cluster.restart(broker)
        cluster.wait_until(lambda: cluster.leader("orders", 0) is not None, timeout=60)
        cluster.wait_in_sync("orders", timeout=60)
        assert cluster.isr("orders", 0) == {1, 2, 3}


async def test_wait_for_records_waits_for_the_topic_and_returns_its_records() -> None:
    async with AsyncCluster(brokers=1) as cluster:
        waiting = asyncio.create_task(cluster.wait_for_records("orders", 2))
        await asyncio.sleep(0)
        await cluster.create_topic("orders", partitions=2)
        await cluster.client().produce("orders", 0, [b"a"])
        await cluster.client().produce("orders", 1, [b"b"])
        assert [record.value for record in await waiting] == [b"a", b"b"]
        with pytest.raises(TimeoutError, match="'orders' has 2 records, expected 3"):
            await cluster.wait_for_records("orders", 3, timeout=0)


async def test_group_shows_committed_offsets_and_lag() -> None:
    """A client that only commits has the partitions of its commits, and no members."""
    async with AsyncCluster(brokers=1) as cluster:
        await cluster.create_topic("orders", partitions=2)
        await cluster.client().produce("orders", 0, [b"a", b"b", b"c"])
        assert cluster.group("billing").state == "Dead"
        await commit(cluster, "billing", {0: 1})
        group = cluster.group("billing")
        assert (group.state, group.members, group.assignment) == ("Empty", (), {})
        assert group.committed == {("orders", 0): 1}
        assert group.committed["orders", 0] == 1
        assert group.lag == 2
        assert [each.name for each in cluster.groups()] == ["billing"]
        with pytest.raises(TimeoutError, match="not committed everything: orders-0 at 1 of 3"):
            await cluster.wait_consumed("billing", timeout=0)
        await commit(cluster, "billing", {0: 3})
        await cluster.wait_consumed("billing")


async def test_wait_timeout_names_a_missing_group() -> None:
    """A misspelt name would otherwise look like a slow application."""
    async with AsyncCluster(brokers=1) as cluster:
        for wait in (cluster.wait_for_group, cluster.wait_consumed):
            with pytest.raises(TimeoutError, match="there is no group 'biling'"):
                await wait("biling", timeout=0)  # type: ignore[operator]


async def test_wait_in_sync_timeout_names_the_missing_replica() -> None:
    """A broker that is down is not in sync, even before the controller has noticed."""
    async with AsyncCluster(brokers=3) as cluster:
        await cluster.create_topic("orders")
        await cluster.wait_in_sync()
        await cluster.crash(2)
        with pytest.raises(TimeoutError, match="orders-0 lacks 2"):
            await cluster.wait_in_sync("orders", timeout=0)


async def test_wait_timeout_message_lists_user_topics_but_not_internal_ones() -> None:
    """The fifty partitions of __consumer_offsets would bury the test's topic."""
    async with AsyncCluster(brokers=1) as cluster:
        await cluster.create_topic("orders")
        await commit(cluster, "billing", {0: 0})
        with pytest.raises(TimeoutError) as caught:
            await cluster.wait_until(lambda: False, timeout=0)
        assert str(caught.value).splitlines() == [
            "timed out after 0 s: the condition is still false",
            "brokers up: 1; controller: 1",
            "orders-0: leader=1 isr=1, 0 records",
            "group billing: Empty, 0 members, lag 0",
        ]


async def test_timeout_of_a_blocking_wait_mentions_the_blocked_event_loop() -> None:
    """In a notebook or an async test the application stands still while `Cluster` waits."""
    with Cluster(brokers=1) as cluster:
        cluster.create_topic("orders")
        cluster.client().produce("orders", 0, [b"a"])
        assert len(cluster.wait_for_records("orders", 1)) == 1
        for wait in (
            lambda: cluster.wait_until(lambda: False, timeout=0),
            lambda: cluster.wait_for_records("orders", 2, timeout=0),
        ):
            with pytest.raises(TimeoutError, match="blocked the event loop"):
                wait()


@pytest.mark.parametrize(("defaults", "seconds"), [(None, 10), ("kafka", 45)])
def test_default_timeout_is_long_enough_for_a_failover(defaults: str | None, seconds: int) -> None:
    """With Kafka's defaults, the failover of a leader that is the controller takes 11 s."""
    waits = AsyncCluster(defaults=defaults)._waits
    assert (waits.seconds(None), waits.seconds(0)) == (seconds, 0)
