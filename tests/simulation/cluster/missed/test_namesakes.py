"""Consumers with one client id are told apart. If an answer depends on a guess, the call fails and names client.id."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager

import pytest
from aiokafka import AIOKafkaConsumer, ConsumerRebalanceListener, TopicPartition

from minikafka import FaultRule, sim

CONFIG = {"offsets.topic.num.partitions": 1, "group.min.session.timeout.ms": 1_000}
FIRST = TopicPartition("orders", 0)
simulated = sim.test(seeds=2, brokers=1, topics={"orders": 1}, config=CONFIG)


def consumer(s, group, reset, *, assigns=False, is_paused=False, seeks_to=None, **settings):
    settings |= {"group_id": group, "auto_offset_reset": reset, "enable_auto_commit": False}
    client = AIOKafkaConsumer(bootstrap_servers=s.bootstrap_servers, **settings)

    class Listener(ConsumerRebalanceListener):
        def on_partitions_revoked(self, revoked):
            pass

        async def on_partitions_assigned(self, assigned):
            client.pause(*assigned if is_paused else ())
            if seeks_to is not None:
                await getattr(client, f"seek_to_{seeks_to}")(*assigned)

    client.assign([FIRST]) if assigns else client.subscribe(["orders"], listener=Listener())
    return client


@asynccontextmanager
async def together(*consumers):
    async with AsyncExitStack() as stack:
        yield await asyncio.gather(*map(stack.enter_async_context, consumers))


async def consume(service):
    await service.commit({FIRST: (await service.getone()).offset + 1})


def missed(s, group):
    return [(each.start_offset, each.end_offset, each.reason, each.was_sent) for each in s.missed_records(group)]


@sim.test(seeds=3, brokers=3, topics={"orders": 1}, config=CONFIG, random_faults=False)
async def test_groups_that_start_together_get_their_own_answers_also_after_a_new_leader(s):
    await s.cluster.produce("orders", ["old"] * 3)
    s.cluster.faults.add(FaultRule("ListOffsets", delay=0.3))
    async with together(consumer(s, "archive", "earliest"), consumer(s, "alerts", "latest")) as (_, alerts):
        for group in ("archive", "alerts"):
            await s.cluster.wait_for_group(group)
        await s.cluster.move_leader("orders", 0, to=s.cluster.leader("orders", 0) % 3 + 1)
        await s.sleep(2)
        assert (missed(s, "archive"), missed(s, "alerts")) == ([], [(0, 3, "latest", False)])
        with pytest.raises(TimeoutError, match="has missed the records"):
            await s.cluster.wait_consumed("alerts", 1)
        await s.cluster.produce("orders", "new")
        await consume(alerts)
        await s.cluster.wait_consumed("alerts", 0)


@sim.test(seeds=4, brokers=1, topics={"orders": 1}, config=CONFIG, random_faults=False)
async def test_wait_for_a_group_that_seeks_back_does_not_take_the_start_of_a_namesake(s):
    await s.cluster.produce("orders", ["old"] * 2)
    async with together(consumer(s, "alerts", "latest"), consumer(s, "cache", "latest", seeks_to="beginning")) as both:
        await s.cluster.wait_for_group("cache")
        with pytest.raises(TimeoutError, match="has not committed everything"):
            await s.cluster.wait_consumed("cache", 3, allow_missed=True)
        for _ in range(2):
            await consume(both[1])
        await s.cluster.wait_consumed("cache", 0)
        assert missed(s, "cache") == []


@simulated
async def test_wait_consumed_times_out_and_names_client_id_if_the_groups_connection_is_unknown(s):
    await s.cluster.produce("orders", ["old"] * 2)
    s.cluster.faults.add(FaultRule("ListOffsets", delay=3))  # both have asked before either fetches
    async with together(consumer(s, "archive", "earliest"), consumer(s, "alerts", "latest")):
        await s.sleep(7)
        for group in ("archive", "alerts"):
            with pytest.raises(TimeoutError, match=r"client id 'aiokafka.*client\.id of their own"):
                await s.cluster.wait_consumed(group, 1, allow_missed=True)


async def read_and_commit_by_hand(s, reader, committer):
    reader.seek(FIRST, 0)
    for _ in range(2):
        await reader.getone()
    await committer.commit({FIRST: 2})


@simulated
async def test_reader_that_outlives_a_tool_leaves_the_reset_open(s):
    await s.cluster.produce("orders", ["tea", "milk"])
    async with consumer(s, None, "earliest", assigns=True) as reader:
        async with consumer(s, "billing", "earliest", assigns=True) as tool:
            tool.seek(FIRST, 2)
            tool.pause(FIRST)
            await read_and_commit_by_hand(s, reader, tool)
        await s.sleep(2)
        assert "may have been sent to group billing" in s.cluster.trace("tea")
    await s.sleep(2)
    with pytest.raises(RuntimeError, match=r"orders-0 \(offsets 0 to 1\).*client\.id"):
        missed(s, "billing")
    await s.cluster.wait_consumed("billing", 0)  # a reset is deliberate, so the wait is over in both cases


@simulated
async def test_consumer_that_assigns_seeks_and_commits_gets_its_answer_also_after_it_has_left(s):
    await s.cluster.produce("orders", ["tea", "milk"])
    async with consumer(s, "billing", "earliest", assigns=True) as service:
        await read_and_commit_by_hand(s, service, service)
        assert missed(s, "billing") == []
    await s.sleep(2)
    assert missed(s, "billing") == []
    assert "may have" not in s.cluster.trace("tea")


async def seconds_until_ready_beside_a_silent_group(s, **settings):
    """Start a service just after a consumer that has asked for its offset, and does not fetch."""
    async with consumer(s, "archive", "earliest", is_paused=True):
        await s.wait_until(lambda: s.cluster.requests.filter(api="OffsetFetch"))
        began = s.now
        async with consumer(s, "billing", "latest", **settings):
            await s.wait_until(lambda: len(s.cluster.requests.filter(api="OffsetFetch")) == 2)
            seconds = s.now - began
            await s.cluster.wait_for_group("billing")
            await s.sleep(5)
            assert len(s.cluster.events.filter(kind="rebalance", group="billing")) == 1
    return seconds


@simulated
async def test_silent_namesake_delays_a_start_by_half_a_second_and_fails_no_wait(s):
    assert 0.4 < await seconds_until_ready_beside_a_silent_group(s) < 0.8


@simulated
async def test_namesake_that_awaits_a_response_delays_a_start_by_two_seconds(s):
    s.cluster.faults.add(FaultRule("ListOffsets", delay=3, times=1))
    assert 1.8 < await seconds_until_ready_beside_a_silent_group(s) < 2.2


@simulated
async def test_delay_lets_no_session_expire(s):
    s.cluster.faults.add(FaultRule("ListOffsets", delay=3, times=1))
    assert await seconds_until_ready_beside_a_silent_group(s, session_timeout_ms=1_000, heartbeat_interval_ms=300) < 1


@simulated
async def test_other_client_id_is_not_delayed(s):
    assert await seconds_until_ready_beside_a_silent_group(s, client_id="billing") < 0.3


@simulated
async def test_commit_settles_what_two_starts_with_assign_leave_open(s):
    await s.cluster.produce("orders", ["old"] * 3)
    s.cluster.faults.add(FaultRule("ListOffsets", delay=0.3))
    pair = [consumer(s, group, reset, assigns=True) for group, reset in (("archive", "earliest"), ("alerts", "latest"))]
    async with together(*pair) as (archive, alerts):
        await s.sleep(2)
        await alerts.commit({FIRST: 3})
        with pytest.raises(RuntimeError, match=r"orders-0 \(offsets 0 to 2\).*'aiokafka-.*client\.id"):
            s.missed_records("alerts")
        with pytest.raises(TimeoutError, match=r"cannot tell whether group 'alerts' got.*client\.id"):
            await s.cluster.wait_consumed("alerts", 1)
        await s.cluster.wait_consumed("alerts", 0, allow_missed=True)
        await consume(archive)
        assert (missed(s, "archive"), missed(s, "alerts")) == ([], [(0, 3, "latest", False)])


@simulated
async def test_reader_without_a_group_leaves_the_answer_open_until_it_has_left(s):
    await s.cluster.produce("orders", ["old"] * 3)
    async with consumer(s, "billing", "latest") as service:
        await s.cluster.wait_for_group("billing")
        async with consumer(s, None, "earliest", assigns=True) as reader:
            await s.cluster.produce("orders", "new")
            for _ in range(4):
                await reader.getone()
            await consume(service)
            with pytest.raises(RuntimeError, match=r"client\.id"):
                s.missed_records("billing")
            await s.cluster.wait_consumed("billing", 0)
        await s.sleep(4)
        assert missed(s, "billing") == [(0, 3, "latest", False)]


@simulated
async def test_later_namesakes_were_sent_nothing_for_a_stopped_group(s):
    await s.cluster.produce("orders", "one")
    async with consumer(s, "billing", "earliest", client_id="faststream-0.7.8") as service:
        await consume(service)
    await s.cluster.produce("orders", ["two", "three"])
    for group, reset in (("audit", "earliest"), (None, "latest")):
        async with consumer(s, group, reset, client_id="faststream-0.7.8"):
            await s.sleep(2)
            assert missed(s, "billing") == []
    topics = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 3}]}]
    await s.cluster.client().call(1, "DeleteRecords", 2, {"topics": topics, "timeout": 5_000})
    assert missed(s, "billing") == [(1, 3, "delete-records", False)]


@simulated
async def test_member_that_has_reconnected_by_itself_keeps_its_connections(s):
    async with consumer(s, "billing", "latest", request_timeout_ms=1_000, session_timeout_ms=30_000) as service:
        await s.cluster.wait_for_group("billing")
        with (
            s.cluster.faults.add(FaultRule("Heartbeat", hold=True)),
            s.cluster.faults.add(FaultRule("Fetch", hold=True)),
        ):
            await s.sleep(8)
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "one")
        await consume(service)
        assert missed(s, "billing") == []


@sim.test(seeds=6, brokers=1, topics={"orders": 3}, config=CONFIG, random_faults=False)
async def test_namesake_that_seeks_and_pauses_a_partition_fails_no_wait(s):
    """The namesake never asks for an offset, and fetches first, so its connection fits the other group."""
    billing = AIOKafkaConsumer(bootstrap_servers=s.bootstrap_servers, group_id="billing", enable_auto_commit=False)

    class Listener(ConsumerRebalanceListener):
        def on_partitions_revoked(self, revoked):
            pass

        async def on_partitions_assigned(self, assigned):
            billing.seek(FIRST, 0)
            billing.pause(FIRST)
            await billing.seek_to_end(*assigned - {FIRST})

    billing.subscribe(["orders"], listener=Listener())
    slow = s.cluster.faults.add(FaultRule("ListOffsets", delay=0.8, times=1))
    async with consumer(s, "audit", "earliest"):
        await s.wait_until(lambda: slow.fired)
        async with billing:
            await s.sleep(2)
            await s.cluster.wait_for_group("audit")
