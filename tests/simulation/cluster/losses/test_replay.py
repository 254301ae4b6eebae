"""Which groups had committed a lost record, and which lost records a replay leaves out."""

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka.cluster.internals import brokers_of
from minikafka.cluster.losses.replay_plan import ReplayPlan, fill_plan
from minikafka.core.base.steps import run_to_completion
from tests.simulation.cluster.losses.test_lost_records import elect, leave_leader_alone, play

ONE_COORDINATOR = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


async def commit(s, group, offset):
    async with AIOKafkaConsumer(
        bootstrap_servers=s.bootstrap_servers, group_id=group, enable_auto_commit=False
    ) as each:
        each.assign([TopicPartition("orders", 0)])
        await each.commit({TopicPartition("orders", 0): offset})


async def lose_disk(s):
    await s.cluster.crash(1)
    s.cluster.replace_disk(1)
    await s.cluster.restart(1)
    await s.cluster.wait_for_leader("orders")


def groups_by_value(s):
    return {record.value: s.committed_by(record) for record in s.lost_records("orders")}


def superseded_values(s):
    brokers, plan = brokers_of(s.cluster), ReplayPlan()
    run_to_completion(fill_plan(plan, brokers.losses, brokers.view.image(), brokers.losses.report("orders").losses, 0))
    return [s.lost_records("orders")[index].value for index in plan.superseded]


def test_commits_count_although_they_are_lost_too_and_never_for_reused_offsets():
    async def scenario(s):
        await s.cluster.create_topic("orders")
        await s.cluster.produce("orders", [b"tea", b"cake", b"jam"])
        for group, offset in (("billing", 2), ("audit", 1), ("rewound", 3), ("rewound", 0), ("beyond", 9)):
            await commit(s, group, offset)
        await lose_disk(s)
        first = {b"tea": ["audit", "billing"], b"cake": ["billing"], b"jam": []}
        assert groups_by_value(s) == first
        written = await s.cluster.produce("orders", [b"milk", b"rye", b"egg"])
        await commit(s, "audit", 3)
        assert groups_by_value(s) == first
        with pytest.raises(ValueError, match="offset 0 of orders-0 is not lost"):
            s.committed_by(written[0])
        await lose_disk(s)
        assert groups_by_value(s) == {**first, b"milk": ["audit"], b"rye": ["audit"], b"egg": ["audit"]}

    play(scenario, brokers=1, config=ONE_COORDINATOR)


def test_offsets_and_writes_in_a_transaction_count_unless_it_aborts():
    async def scenario(s):
        await s.cluster.create_topic("orders", config={"cleanup.policy": "compact"})
        for key in (b"committed", b"aborted", b"open"):
            await s.cluster.produce("orders", key, key=key)
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="old") as producer:
            for group, end in (("committed", producer.commit_transaction), ("aborted", producer.abort_transaction)):
                await producer.begin_transaction()
                await producer.send_offsets_to_transaction({TopicPartition("orders", 0): 3}, group)
                await end()
        await s.sleep(1)
        await lose_disk(s)
        assert list(groups_by_value(s).values()) == [["committed"]] * 3
        async with AIOKafkaProducer(bootstrap_servers=s.bootstrap_servers, transactional_id="new") as producer:
            for key, end in ((b"committed", producer.commit_transaction), (b"aborted", producer.abort_transaction)):
                await producer.begin_transaction()
                await producer.send_and_wait("orders", b"newer", key=key)
                await end()
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"newer", key=b"open")
            assert superseded_values(s) == [b"committed", b"open"]

    play(scenario, brokers=1, config=ONE_COORDINATOR)


def test_key_stays_deleted_after_compaction_has_removed_its_tombstone():
    async def scenario(s):
        config = {"cleanup.policy": "compact", "delete.retention.ms": 0, "segment.ms": 100}
        leader, follower = await leave_leader_alone(s)
        await s.cluster.produce("orders", b"before", key=b"ann")
        await s.cluster.set_config({**config, "min.cleanable.dirty.ratio": 0}, topic="orders")
        for key, value in ((b"ann", b"replaced"), (b"ann", b"last"), (b"bob", b"deleted")):
            await s.cluster.produce("orders", value, key=key)
        await elect(s, follower, leader)
        await s.cluster.produce("orders", None, key=b"bob")
        for _ in range(4):
            await s.sleep(16)
            await s.cluster.produce("orders", b"other", key=b"eve")
        assert b"bob" not in [record.key for record in s.records("orders")]
        assert superseded_values(s) == [b"before", b"replaced", b"deleted"]

    play(scenario)
