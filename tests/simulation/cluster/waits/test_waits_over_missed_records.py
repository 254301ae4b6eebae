"""A wait does not return over records that the group has never read, and the advice of its message works."""

import pytest
from aiokafka import AIOKafkaConsumer, TopicPartition

from minikafka import sim
from minikafka.cluster.internals import admin_of
from minikafka.core.base import ids

CONFIG = {"offsets.topic.num.partitions": 1, "broker.session.timeout.ms": 2_000, "broker.heartbeat.interval.ms": 500}
FIRST = TopicPartition("orders", 0)
simulated = sim.test(seeds=1, brokers=1, topics={"orders": 2}, config=CONFIG)
with_two_replicas = sim.test(seeds=1, brokers=4, controllers=1, config=CONFIG, random_faults=False)


def consumer(s, **settings):
    defaults = {"group_id": "billing", "enable_auto_commit": False}
    return AIOKafkaConsumer("orders", bootstrap_servers=s.bootstrap_servers, **defaults | settings)


async def consume(service, count=1):
    records = [await service.getone() for _ in range(count)]
    await service.commit({TopicPartition(each.topic, each.partition): each.offset + 1 for each in records})


async def reset(s, offset):
    await admin_of(s.cluster, 5).commit_offsets("billing", {ids.TopicPartition(*FIRST): offset})


@simulated
async def test_first_start_at_the_end_is_excused_once_the_group_has_consumed_a_record(s):
    await s.cluster.produce("orders", "old", partition=1)
    async with consumer(s) as service:
        with pytest.raises(TimeoutError, match=r"missed the records in orders-1 \(offset 0\).*auto.offset.reset"):
            await s.cluster.wait_consumed("billing", 3)
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "new", partition=0)
        await consume(service)
        await s.cluster.wait_consumed("billing", 0)
    async with consumer(s):
        await s.cluster.wait_for_group("billing")
        await s.cluster.wait_consumed("billing", 3)


@simulated
async def test_commit_of_the_skipped_position_consumes_nothing(s):
    await s.cluster.produce("orders", ["one", "two"], partition=0)
    for _ in range(2):
        async with consumer(s, enable_auto_commit=True):
            await s.cluster.wait_for_group("billing")
        assert s.cluster.group("billing").committed[FIRST] == 2
        with pytest.raises(TimeoutError, match=r"missed the records in orders-0 \(offsets 0 to 1\)"):
            await s.cluster.wait_consumed("billing", 1)


@simulated
async def test_records_that_a_restart_has_skipped_are_not_excused(s):
    async with consumer(s) as service:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "one", partition=0)
        await consume(service)
    await s.cluster.produce("orders", "two", partition=1)
    async with consumer(s):
        with pytest.raises(TimeoutError, match="missed the records in orders-1"):
            await s.cluster.wait_consumed("billing", 3)
    async with consumer(s, auto_offset_reset="earliest") as service:
        await consume(service)
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_reset_to_the_end_or_beyond_it_is_deliberate(s):
    await s.cluster.produce("orders", "one", partition=0)
    for offset in (100, 1):
        await reset(s, offset)
        await s.cluster.wait_consumed("billing", 0)
    async with consumer(s, enable_auto_commit=True):
        await s.cluster.wait_for_group("billing")
    await s.cluster.wait_consumed("billing", 0)


async def lose_two_records(s, *, is_read):
    await s.cluster.create_topic("orders", replication_factor=2)
    leader, follower = s.cluster.describe("orders", 0).replicas
    await s.cluster.produce("orders", "kept")
    await s.cluster.stop(follower)
    await s.cluster.produce("orders", ["lost", "lost"])
    if is_read:
        async with consumer(s, auto_offset_reset="earliest") as service:
            await consume(service, 3)
    await s.cluster.crash(leader)
    await s.cluster.restart(follower)
    await s.cluster.elect_leader("orders", 0, unclean=True)
    await s.cluster.wait_for_leader("orders")


@with_two_replicas
async def test_commit_does_not_cover_new_records_at_reused_offsets(s):
    await lose_two_records(s, is_read=True)
    await s.cluster.wait_consumed("billing")
    unconsumed = r"missed the records in orders-0 \(offsets? 1.*log was truncated"
    for _ in range(2):  # the log ends before the commit, and then at it
        await s.cluster.produce("orders", "new")
        with pytest.raises(TimeoutError, match=unconsumed):
            await s.cluster.wait_consumed("billing", 1)
    await s.cluster.produce("orders", "beyond the commit")
    async with consumer(s) as service:
        await consume(service)
    with pytest.raises(TimeoutError, match=unconsumed):
        await s.cluster.wait_consumed("billing", 1)
    await reset(s, 1)
    async with consumer(s) as service:
        await consume(service, 3)
    await s.cluster.wait_consumed("billing", 0)


@with_two_replicas
async def test_fetch_of_reused_offsets_counts_only_with_a_later_commit(s):
    await lose_two_records(s, is_read=True)
    await s.cluster.produce("orders", "new")
    async with consumer(s, auto_offset_reset="earliest") as service:
        while (await service.getone()).value != b"new":
            pass
        with pytest.raises(TimeoutError, match="log was truncated"):
            await s.cluster.wait_consumed("billing", 1)
        await service.commit()
        await s.cluster.wait_consumed("billing", 0)


@with_two_replicas
async def test_group_that_first_starts_after_a_loss_has_no_reused_offsets(s):
    await lose_two_records(s, is_read=False)
    await s.cluster.produce("orders", "old")
    async with consumer(s) as service:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "new")
        await consume(service)
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_waits_for_a_paused_consumer_use_their_whole_timeout(s):
    async with consumer(s) as service:
        await s.cluster.wait_for_group("billing")
        service.pause(*service.assignment())
        await s.sleep(1)
        for wait, name in ((s.cluster.wait_for_group, "billing"), (s.cluster.wait_for_reader, "orders")):
            began = s.now
            with pytest.raises(TimeoutError, match="Let the consumer poll"):
                await wait(name, timeout=7)
            assert s.now - began == pytest.approx(7, abs=0.1)


@with_two_replicas
async def test_prefetch_of_a_closed_consumer_does_not_pass_reused_offsets(s):
    await s.cluster.create_topic("orders", replication_factor=2)
    leader, follower = s.cluster.describe("orders", 0).replicas
    await s.cluster.stop(follower)
    await s.cluster.produce("orders", ["lost"] * 3)
    async with consumer(s, auto_offset_reset="earliest") as service:
        await consume(service)
    await s.cluster.crash(leader)
    await s.cluster.restart(follower)
    await s.cluster.elect_leader("orders", 0, unclean=True)
    await s.cluster.wait_for_leader("orders")
    await s.cluster.produce("orders", ["new"] * 3)
    assert [(each.start_offset, each.end_offset, each.reason) for each in s.missed_records("billing")] == [
        (0, 1, "truncation")
    ]
