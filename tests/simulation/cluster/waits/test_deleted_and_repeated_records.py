"""Reports name deletions by retention, and offsets beyond the end of a log."""

import pytest
from aiokafka import AIOKafkaConsumer

from minikafka import sim
from minikafka.cluster.internals import admin_of
from minikafka.core.base.ids import TopicPartition

HOUR_MS = 3_600_000
CONFIG = {"offsets.topic.num.partitions": 1, "log.retention.check.interval.ms": 1_000, "log.initial.task.delay.ms": 0}
simulated = sim.test(seeds=1, brokers=1, topics={"orders": 1}, config=CONFIG)


def causes(s):
    return s.cluster.summary().partition("brokers up:")[0]


def consumer(s, group="billing", **settings):
    settings |= {"auto_offset_reset": "earliest", "enable_auto_commit": False}
    return AIOKafkaConsumer("orders", bootstrap_servers=s.bootstrap_servers, group_id=group, **settings)


async def second_line_of_failed_wait(s, topic, **options):
    with pytest.raises(TimeoutError) as timeout:
        await s.cluster.wait_for_records(topic, 99, timeout=0, **options)
    return str(timeout.value).splitlines()[1]


@simulated
async def test_deletions_by_age_are_events_and_one_line_of_a_failed_wait(s):
    await s.cluster.create_topic("clicks", config={"retention.ms": HOUR_MS, "retention.bytes": 10**9})
    for _ in range(2):
        await s.cluster.produce("clicks", [b"old"] * 3)
        await s.cluster.clock.advance(hours=2)
    await s.cluster.produce("clicks", b"new")
    events = s.cluster.events.filter(kind="retention", reason="age", topic="clicks", broker=1)
    assert [(event.start_offset, event.end_offset) for event in events] == [(0, 3), (3, 6)]
    line = f"clicks-0: retention deleted offsets 0 to 5, because the timestamps were older than retention.ms={HOUR_MS}"
    assert await second_line_of_failed_wait(s, "clicks") == line
    assert await second_line_of_failed_wait(s, "clicks", where=lambda record: True) == line
    assert s.cluster.summary().count("retention deleted") == 1
    assert "retention" not in await second_line_of_failed_wait(s, "orders")
    await s.cluster.delete_topic("clicks")
    await s.cluster.create_topic("clicks")
    assert "retention" not in await second_line_of_failed_wait(s, "clicks")


@simulated
async def test_deletion_by_size_names_its_own_config(s):
    await s.cluster.create_topic("clicks", config={"retention.bytes": 1_000, "segment.bytes": 1 << 20})
    for _ in range(3):
        await s.cluster.produce("clicks", b"x" * 600_000)
    await s.sleep(3)
    assert await second_line_of_failed_wait(s, "clicks") == (
        "clicks-0: retention deleted offsets 0 to 1, because the log was larger than retention.bytes=1000"
    )


@simulated
async def test_backlog_does_not_cancel_out_an_offset_beyond_the_end(s):
    await s.cluster.create_topic("audit", partitions=2)
    await s.cluster.produce("audit", [b"x"] * 3, partition=0)
    await s.cluster.produce("audit", [b"x"] * 7, partition=1)
    await admin_of(s.cluster, 5).commit_offsets("g", {TopicPartition("audit", 0): 10, TopicPartition("audit", 1): 0})
    group = s.cluster.group("g")
    assert ([offset.lag for offset in group.offsets.values()], group.lag) == ([-7, 7], -7)
    assert "group g: Empty, 0 members, lag -7" in s.cluster.summary()
    assert "group g has committed offset 10 in audit-0, beyond the end of the log at offset 3" in causes(s)


@simulated
async def test_record_that_answers_the_last_fetch_of_a_closed_consumer_is_not_its_data(s):
    async with consumer(s, None, fetch_max_wait_ms=20_000):
        await s.sleep(2)
    await s.sleep(0.1)
    await s.cluster.produce("orders", b"late")
    await s.sleep(1)
    assert "(disconnected): fetched orders-0 from offset 0, and got no data" in s.cluster.summary()
