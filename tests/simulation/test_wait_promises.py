"""The waits keep their promises for generated services, and the judge of those services finds planted bugs."""

import pytest
from aiokafka import AIOKafkaConsumer, TopicPartition

from minikafka import sim
from minikafka.cluster.waits.doubts import take_doubts
from tests.wait_judge.planted_bugs import plant
from tests.wait_judge.seeds import run_seed
from tests.wait_judge.verdicts import EXCEPTIONS, judge

CONFIG = {"offsets.topic.num.partitions": 1}
simulated = sim.test(seeds=1, brokers=1, topics={"orders": 2, "changelog": 1}, config=CONFIG)
SEED_THAT_FINDS = {
    "old-fetch-counts": 18,
    "one-partition-is-enough": 22,
    "high-watermark-is-the-end": 3,
    "assign-is-ignored": 102,
    "start-is-one-too-high": 0,
}
"""The judge seldom draws what shows the bug `former-members-are-forgotten`; test_known_clients.py has such cases."""


def wrong_verdicts(seed):
    verdicts = list(judge(run_seed(seed, sockets=False)))
    take_doubts()  # the judge has seen them, so they need not appear in pytest's summary
    assert {verdict.exception for verdict in verdicts} <= {"", *EXCEPTIONS}
    return [verdict for verdict in verdicts if verdict.is_wrong]


def consumer(s, *topics, **settings):
    defaults = {"group_id": "billing", "enable_auto_commit": False}
    return AIOKafkaConsumer(*topics, bootstrap_servers=s.cluster.bootstrap_servers, **defaults | settings)


@pytest.mark.parametrize("first", range(0, 30, 10))
def test_no_wait_ends_too_early_or_too_late(first):
    assert {seed: wrong for seed in range(first, first + 10) if (wrong := wrong_verdicts(seed))} == {}


def test_partition_does_not_count_because_another_group_reads_it_with_the_same_client_id():
    """The service of this seed chooses its own offsets. An exception would excuse a timeout, but 0.8.0 had none."""
    assert [verdict for verdict in judge(run_seed(2933, sockets=False)) if verdict.fault] == []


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
        await s.cluster.wait_consumed("billing")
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
