"""`missed_records` gives each kind of gap its reason, and lists nothing that a group has consumed or can still read."""

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import KafkaError, sim
from minikafka.broker.clients.group_ledger import GROUPS_MAX
from minikafka.cluster.internals import admin_of
from minikafka.core.base import ids

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
FIRST = TopicPartition("orders", 0)
simulated = sim.test(seeds=1, brokers=1, topics={"orders": 1}, config=CONFIG)


def consumer(s, *topics, **settings):
    defaults = {"group_id": "billing", "client_id": "billing", "enable_auto_commit": False}
    return AIOKafkaConsumer(*topics, bootstrap_servers=s.bootstrap_servers, **defaults | settings)


async def consume(service, count=1):
    records = [await service.getone() for _ in range(count)]
    await service.commit({TopicPartition(each.topic, each.partition): each.offset + 1 for each in records})


async def commit_two_of_five(s, **settings):
    await s.cluster.produce("orders", ["old"] * 5)
    async with consumer(s, "orders", auto_offset_reset="earliest", **settings) as service:
        await consume(service, 2)


async def resume(s, partition=0, **settings):
    """Start the service, and let it consume one new record."""
    async with consumer(s, "orders", **settings) as service:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "new", partition=partition)
        await consume(service)


async def delete_records(s, offset):
    topics = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": offset}]}]
    await s.cluster.client().call(1, "DeleteRecords", 2, {"topics": topics, "timeout": 5_000})


def missed(s, group="billing"):
    return [(each.start_offset, each.end_offset, each.reason, each.was_sent) for each in s.missed_records(group)]


@simulated
async def test_first_start_at_the_end_is_listed_until_a_seek_back_heals_it(s):
    await s.cluster.produce("orders", ["old"] * 3)
    async with consumer(s, "orders") as service:
        await s.cluster.wait_for_group("billing")
        assert missed(s) == [(0, 3, "latest", False)]
        await s.cluster.wait_consumed("billing", 0, allow_missed=True)
        service.seek(FIRST, 1)
        await consume(service, 2)
    assert missed(s) == [(0, 1, "latest", False)]


@simulated
async def test_rebalance_without_a_commit_drops_the_fetched_records(s):
    await s.cluster.create_topic("other")
    async with consumer(s, "orders") as service:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("orders", "fetched")
        await s.sleep(1)
        async with consumer(s, "other"):
            await s.cluster.wait_for_group("billing", 2)
            await s.cluster.produce("orders", "new")
            await consume(service)
    assert missed(s) == [(0, 1, "latest", True)]


@simulated
async def test_new_partition(s):
    await resume(s)
    topics = [{"name": "orders", "count": 2, "assignments": None}]
    await s.cluster.client().call(
        1, "CreatePartitions", 3, {"topics": topics, "timeout": 5_000, "validate_only": False}
    )
    await s.cluster.wait_for_leader("orders", 1)
    await s.cluster.produce("orders", "skipped", partition=1)
    await resume(s, partition=1)
    assert missed(s) == [(0, 1, "new-partition", False)]
    with pytest.raises(TimeoutError, match="the partition was new"):
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_retention_takes_the_prefetched_records_of_a_stopped_group(s):
    await s.cluster.delete_topic("orders")
    await s.cluster.create_topic("orders", config={"retention.ms": 60_000})
    await commit_two_of_five(s)
    assert missed(s) == []
    await s.sleep(700)
    assert missed(s) == [(2, 5, "retention", True)]
    await resume(s)
    assert missed(s) == [(2, 5, "retention", True)]
    with pytest.raises(TimeoutError, match=r"orders-0 \(offsets 2 to 4\): retention deleted them"):
        await s.cluster.wait_consumed("billing", 0)
    await s.cluster.wait_consumed("billing", 0, allow_missed=True)


@simulated
async def test_reset_after_a_deletion_also_skips_the_records_that_are_left(s):
    await commit_two_of_five(s)
    await delete_records(s, 3)
    await resume(s)
    assert missed(s) == [(2, 3, "delete-records", True), (3, 5, "out-of-range", True)]


@simulated
async def test_commit_after_a_deletion_confirms_the_records_that_were_in_work(s):
    await s.cluster.produce("orders", ["old"] * 3)
    async with consumer(s, "orders", auto_offset_reset="earliest") as service:
        await consume(service)
        await delete_records(s, 3)
        await consume(service, 2)
    assert missed(s) == []


@simulated
async def test_deleted_offset(s):
    await commit_two_of_five(s)
    topics = [{"name": "orders", "partitions": [{"partition_index": 0}]}]
    await s.cluster.client().call(1, "OffsetDelete", 0, {"group_id": "billing", "topics": topics})
    await resume(s)
    assert missed(s) == [(2, 5, "expired", True)]


@simulated
async def test_reset_and_seek_are_listed_but_excused(s):
    await commit_two_of_five(s)
    await admin_of(s.cluster, 5).commit_offsets("billing", {ids.TopicPartition(*FIRST): 4})
    await s.cluster.produce("orders", ["old"] * 3)
    async with consumer(s) as service:
        service.assign([FIRST])
        service.seek(FIRST, 7)
        await consume(service)
    assert missed(s) == [(2, 4, "reset", True), (4, 5, "seek", True), (5, 7, "seek", False)]
    await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_position_from_a_deleted_topic(s):
    await s.cluster.produce("orders", ["old"] * 2)
    async with consumer(s, auto_offset_reset="earliest") as service:
        service.assign([FIRST])
        await consume(service, 2)
        service.pause(FIRST)
        await s.sleep(1)
        await s.cluster.delete_topic("orders")
        await s.cluster.create_topic("orders")
        await s.cluster.produce("orders", ["new"] * 3)
        service.resume(FIRST)
        await consume(service)
    assert missed(s) == [(0, 2, "recreated", False)]


async def commit_two_of_five_in_a_new_topic(s, service):
    """The service has committed 2 in the deleted topic too, and has prefetched all of the new one."""
    await s.cluster.produce("orders", ["old"] * 2)
    service.assign([FIRST])
    await consume(service, 2)
    await s.cluster.delete_topic("orders")
    await s.cluster.create_topic("orders")
    await service.getmany(timeout_ms=5_000)
    await s.cluster.produce("orders", ["new"] * 5)
    await consume(service, 2)


@simulated
async def test_commit_that_may_belong_to_a_deleted_topic_is_uncertain_and_ends_no_wait(s):
    async with consumer(s, auto_offset_reset="earliest") as service:
        await commit_two_of_five_in_a_new_topic(s, service)
    async with consumer(s, "orders") as successor:
        await consume(successor, 3)
    with pytest.raises(TimeoutError, match=r"cannot tell whether group 'billing' got orders-0.*deleted topic"):
        await s.cluster.wait_consumed("billing", 1)
    await s.cluster.wait_consumed("billing", 0, allow_missed=True)
    with pytest.raises(RuntimeError, match=r"got orders-0 \(offsets 0 (to|and) 1\).*deleted topic"):
        missed(s)


@simulated
async def test_second_commit_in_a_recreated_topic_confirms_the_earlier_records(s):
    async with consumer(s, auto_offset_reset="earliest") as service:
        await commit_two_of_five_in_a_new_topic(s, service)
        await consume(service)
    assert missed(s) == []


@simulated
async def test_commit_after_a_reset_confirms_the_record_that_the_application_was_holding(s):
    await s.cluster.produce("orders", ["old"] * 2)
    async with consumer(s, "orders", auto_offset_reset="earliest") as service:
        await consume(service)
        held = await service.getone()
        service.pause(FIRST)
        await s.cluster.produce("orders", ["new"] * 2)
        await delete_records(s, 3)
        service.subscribe(["orders"])
        await service.getone()
        await service.commit({FIRST: held.offset + 1})
        assert [each[:2] for each in missed(s)] == [(2, 3)]


@simulated
async def test_aborted_commit_confirms_nothing_and_markers_are_no_records(s):
    async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="t") as producer:
        for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"x")
            await end()
        async with consumer(s, "orders", auto_offset_reset="earliest") as service:
            await service.getone()
            await producer.begin_transaction()
            await producer.send_offsets_to_transaction({FIRST: 1}, "billing")
            await producer.abort_transaction()
    await s.sleep(1)
    await delete_records(s, 6)
    assert missed(s) == [(0, 1, "delete-records", True), (4, 5, "delete-records", True)]


@simulated
async def test_commit_beyond_the_end_of_the_log_is_no_deliberate_seek(s):
    await s.cluster.produce("orders", "one")
    async with consumer(s, "orders", auto_offset_reset="earliest") as service:
        await service.getone()
        await service.commit({FIRST: await service.position(FIRST) + 1})
    await s.cluster.wait_consumed("billing", 0)
    await s.cluster.produce("orders", "two")
    assert missed(s) == [(1, 2, "beyond-end", False)]
    with pytest.raises(TimeoutError, match=r"beyond the end of the log.*Commit the offset of the last record plus one"):
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_reset_without_a_refused_fetch_is_out_of_range(s):
    """Sarama and kafka-go compare their offset with the edges of the log."""
    await commit_two_of_five(s)
    await delete_records(s, 3)
    async with consumer(s) as service:
        service.assign([FIRST])
        service.pause(FIRST)
        assert await service.committed(FIRST) == 2
        service.seek(FIRST, (await service.end_offsets([FIRST]))[FIRST])
        service.resume(FIRST)
        await s.cluster.produce("orders", "new")
        await consume(service)
    assert missed(s) == [(2, 3, "delete-records", True), (3, 5, "out-of-range", True)]


@simulated
async def test_offset_that_a_client_drops_before_its_reset_has_not_expired(s):
    """kafkajs commits -1 if its offset is out of range, and asks again."""
    await commit_two_of_five(s)
    await delete_records(s, 3)
    await admin_of(s.cluster, 5).commit_offsets("billing", {ids.TopicPartition(*FIRST): -1})
    await resume(s)
    assert missed(s) == [(2, 3, "delete-records", True), (3, 5, "out-of-range", True)]


@simulated
async def test_group_whose_history_was_dropped_gets_no_answer(s):
    await commit_two_of_five(s)
    await delete_records(s, 5)
    await s.sleep(1)
    for number in range(GROUPS_MAX):
        await admin_of(s.cluster, 5).commit_offsets(f"run-{number}", {ids.TopicPartition(*FIRST): 5})
    with pytest.raises(RuntimeError, match="keeps the history of 1,000 groups, and has dropped this one's"):
        s.missed_records("billing")
    await resume(s)
    with pytest.raises(RuntimeError, match=r"has dropped this one's.*allow_missed=True"):
        await s.cluster.wait_consumed("billing", 0)
    await s.cluster.wait_consumed("billing", 0, allow_missed=True)
    await admin_of(s.cluster, 5).delete_group("billing")
    await resume(s)
    assert missed(s) == [(5, 6, "latest", False)]


@simulated
async def test_stopped_group_is_not_blamed_for_a_later_namesake(s):
    await commit_two_of_five(s, client_id="rdkafka")
    async with consumer(s, "orders", group_id="audit", client_id="rdkafka"):
        await s.cluster.wait_for_group("audit")
        assert (missed(s), missed(s, "audit")) == ([], [(0, 5, "latest", False)])


@simulated
async def test_unknown_group_is_an_error(s):
    with pytest.raises(KafkaError, match="there is no group 'biling'"):
        s.missed_records("biling")
