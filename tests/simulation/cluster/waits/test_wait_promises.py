"""The waits keep their promises for generated services, and the judge of those services finds planted bugs."""

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from minikafka import FaultRule, sim
from tests.judges.waits.planted_bugs import plant
from tests.judges.waits.seeds import run_seed
from tests.judges.waits.verdicts import EXCEPTIONS, judge

CONFIG = {"offsets.topic.num.partitions": 1}
FIRST = TopicPartition("orders", 0)
simulated = sim.test(seeds=1, brokers=1, topics={"orders": 2, "changelog": 1}, config=CONFIG)
SEED_THAT_FINDS = {
    "old-fetch-counts": 32,
    "one-partition-is-enough": 22,
    "high-watermark-is-the-end": 4,
    "assign-is-ignored": 118,
    "start-is-one-too-high": 2,
    "last-record-is-ignored": 2,
    "member-count-is-ignored": 0,
    "unassigned-partition-is-ignored": 10,
    "nothing-need-be-consumed": 112,
    "committed-skip-counts": 58,
    "first-start-is-not-excused": 27,
    "own-fetch-does-not-count": 0,
    "skip-is-silent": 112,
    "start-overrules-a-reset": 34,
    "own-reader-adds-its-topic": 8,
    "working-member-is-not-reading": 32,
    "share-group-has-no-topics": 10,
}
"""The judge seldom draws what shows the bug `former-members-are-forgotten`; test_clients_with_one_id.py has cases."""


def wrong_verdicts(seed):
    verdicts = list(judge(run_seed(seed, sockets=False)))
    assert {verdict.exception for verdict in verdicts} <= {"", *EXCEPTIONS}
    return [verdict for verdict in verdicts if verdict.is_wrong]


def consumer(s, *topics, **settings):
    defaults = {"group_id": "billing", "enable_auto_commit": False}
    return AIOKafkaConsumer(*topics, bootstrap_servers=s.cluster.bootstrap_servers, **defaults | settings)


@pytest.mark.long
@pytest.mark.parametrize("first", range(0, 30, 10))
def test_no_wait_ends_too_early_or_too_late(first):
    assert {seed: wrong for seed in range(first, first + 10) if (wrong := wrong_verdicts(seed))} == {}


def test_partition_does_not_count_because_another_group_reads_it_with_the_same_client_id():
    """The service of this seed chooses its own offsets. An exception would excuse a timeout, but 0.8.0 had none."""
    assert [verdict for verdict in judge(run_seed(2933, sockets=False)) if verdict.fault] == []


@simulated
async def test_restarted_consumer_that_seeks_to_the_end_need_not_commit_what_it_skips(s):
    async with consumer(s, client_id="worker") as first:
        first.assign([FIRST])
        first.seek(FIRST, 0)
        await s.cluster.produce("orders", "one", partition=0)
        await first.getone()
        await first.commit()
    await s.cluster.produce("orders", "two", partition=0)
    async with consumer(s, client_id="worker") as second:
        second.assign([FIRST])
        second.seek(FIRST, 2)
        await s.cluster.wait_consumed("billing", 5)
        await s.cluster.produce("orders", "three", partition=0)
        with pytest.raises(TimeoutError, match="orders-0 at 1 of 3"):
            await s.cluster.wait_consumed("billing", 5)


@pytest.mark.long
@pytest.mark.parametrize("bug", SEED_THAT_FINDS)
def test_judge_finds_a_planted_bug(bug, monkeypatch):
    assert not wrong_verdicts(SEED_THAT_FINDS[bug])
    plant(bug, monkeypatch.setattr)
    assert wrong_verdicts(SEED_THAT_FINDS[bug])


@simulated
async def test_named_topic_counts_although_the_group_has_never_used_it(s):
    async with consumer(s, "orders"):
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("changelog", "one")
        await s.cluster.wait_consumed("billing", 0)
        with pytest.raises(TimeoutError, match="changelog-0 ends at offset 1 and has no committed offset"):
            await s.cluster.wait_consumed("billing", 0, topics=["orders", "changelog"])


@simulated
async def test_mistakes_in_the_topics_are_explained(s):
    async with consumer(s, "orders"):
        with pytest.raises(TimeoutError, match="there is no topic 'order'"):
            await s.cluster.wait_consumed("billing", 0, topics=["order"])
        with pytest.raises(TypeError, match="topics must be a list of strings"):
            await s.cluster.wait_consumed("billing", topics="orders")
        with pytest.raises(ValueError, match="topics must name at least one topic"):
            await s.cluster.wait_consumed("billing", topics=[])


@simulated
async def test_skip_in_a_deleted_topic_does_not_apply_to_a_new_one_of_that_name(s):
    await s.cluster.produce("orders", ["one", "two"])
    async with consumer(s, "orders"):
        with pytest.raises(TimeoutError, match="has missed"):
            await s.cluster.wait_consumed("billing", 2)
    await s.cluster.delete_topic("orders")
    await s.cluster.create_topic("orders")
    await s.cluster.produce("orders", "three")
    with pytest.raises(TimeoutError, match="orders-0 ends at offset 1"):
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_partition_does_not_count_because_a_tool_has_asked_for_its_offset(s):
    first, second = (TopicPartition("orders", number) for number in range(2))
    await s.cluster.produce("orders", "for another service", partition=1)
    async with consumer(s) as service, consumer(s) as tool:
        service.assign([first])
        await service.commit({first: 0})
        assert await tool.committed(second) is None
        await s.cluster.wait_consumed("billing", 0)


@simulated
async def test_timeout_names_the_records_that_a_restart_has_skipped(s):
    async with consumer(s, "orders") as service:
        await service.commit({FIRST: 0})
    await s.cluster.produce("orders", ["one", "two"], partition=1)
    async with consumer(s, "orders"):
        with pytest.raises(TimeoutError, match=r"has missed the records in orders-1 \(offsets 0 to 1\)"):
            await s.cluster.wait_consumed("billing", 2)


@simulated
async def test_start_after_deleted_records_has_skipped_nothing(s):
    await s.cluster.produce("orders", ["one", "two"], partition=0)
    topics = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 2}]}]
    await s.cluster.client().call(1, "DeleteRecords", 2, {"topics": topics, "timeout": 5_000})
    async with consumer(s, "orders"):
        await s.cluster.wait_for_group("billing")
    await s.cluster.wait_consumed("billing")


@simulated
async def test_reset_of_the_offsets_overrules_the_start_of_a_closed_consumer(s):
    await s.cluster.produce("orders", ["one", "two"], partition=0)
    async with consumer(s, "orders"):
        await s.cluster.wait_for_group("billing")
    async with consumer(s, client_id="tool") as tool:
        tool.assign([FIRST])
        await tool.commit({FIRST: 0})
    with pytest.raises(TimeoutError, match="orders-0 at 0 of 2"):
        await s.cluster.wait_consumed("billing", 2)


@simulated
async def test_new_connection_does_not_excuse_the_records_that_the_former_one_has_fetched(s):
    await s.cluster.produce("orders", "one", partition=0)
    async with consumer(s, "orders", auto_offset_reset="earliest") as service:
        await service.getone()
        await s.cluster.crash(1)
        await s.cluster.restart(1)
        await service.getmany(timeout_ms=10_000)
        with pytest.raises(TimeoutError, match="orders-0 ends at offset 1"):
            await s.cluster.wait_consumed("billing", 2)


@simulated
async def test_fetch_from_before_a_rebalance_proves_no_position(s):
    """Without a commit, a member looks up the end again after a rebalance."""
    async with consumer(s, "changelog", client_id="first", heartbeat_interval_ms=200) as service:
        await s.cluster.wait_for_group("billing")
        await s.cluster.produce("changelog", "fetched, but not handled")
        s.cluster.faults.add(FaultRule("ListOffsets", delay=2, client_id="first"))
        async with consumer(s, "orders", client_id="second"):
            await s.cluster.wait_for_group("billing", members=2)
            await s.cluster.produce("changelog", "one")
            assert await service.getmany(timeout_ms=10_000)


@simulated
async def test_assigning_consumer_that_commits_in_transactions_adds_its_other_topic(s):
    await s.cluster.produce("changelog", "one")
    producer = AIOKafkaProducer(bootstrap_servers=s.cluster.bootstrap_servers, transactional_id="billing")
    async with producer, consumer(s, auto_offset_reset="earliest") as service:
        service.assign([FIRST, TopicPartition("changelog", 0)])
        await service.getone()
        async with producer.transaction():
            await producer.send_offsets_to_transaction({FIRST: 0}, "billing")
        with pytest.raises(TimeoutError, match="changelog-0 ends at offset 1"):
            await s.cluster.wait_consumed("billing", 2)


@simulated
async def test_member_that_has_fetched_ahead_is_reading_until_it_has_committed_its_records(s):
    await s.cluster.produce("changelog", "one")
    async with consumer(s, "changelog", auto_offset_reset="earliest") as service:
        await service.getone()
        await service.getmany(timeout_ms=300)
        service.pause(*service.assignment())
        await s.sleep(1)
        await s.cluster.wait_for_group("billing")
        await service.commit()
        with pytest.raises(TimeoutError, match="have fetched"):
            await s.cluster.wait_for_group("billing", timeout=6)


@simulated
async def test_member_that_commits_before_its_work_is_reading_as_long_as_it_sends_heartbeats(s):
    async def serve():
        service = consumer(s, "orders", auto_offset_reset="earliest", session_timeout_ms=60_000)
        await service.start()
        await service.getone()
        await service.commit({FIRST: 2})
        await s.sleep(60)

    await s.cluster.produce("orders", ["one", "two"], partition=0)
    s.host("service").spawn(serve())
    await s.sleep(2)
    await s.cluster.wait_for_group("billing")
    s.host("service").pause()
    await s.sleep(1)
    with pytest.raises(TimeoutError, match="have fetched"):
        await s.cluster.wait_for_group("billing", timeout=6)


@simulated
async def test_assigning_consumer_holds_up_the_wait_until_its_first_commit(s):
    await s.cluster.produce("changelog", "one")
    async with consumer(s) as first, consumer(s, auto_offset_reset="earliest") as second:
        first.assign([FIRST])
        await first.commit({FIRST: 0})
        second.assign([TopicPartition("changelog", 0)])
        await second.getone()
        with pytest.raises(TimeoutError, match="reads changelog-0 without ever committing"):
            await s.cluster.wait_consumed("billing", 1)
        await s.cluster.wait_consumed("billing", 0, topics=["orders"])
        s.at(s.now + 100, second.commit)
        await s.cluster.wait_consumed("billing", 120)
        assert s.cluster.group("billing").committed["changelog", 0] == 1
