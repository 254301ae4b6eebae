"""With the short default heartbeat interval, a member survives a response that it has discarded.

Like librdkafka after a timeout, the members here continue with heartbeats that have no fields.
"""

import asyncio
from typing import Any

import pytest

from minikafka import sim
from minikafka.cluster.timing.fast_defaults import faster_timing_defaults
from minikafka.core.base.errors import ErrorCode
from minikafka.core.config.own import HEARTBEAT_SAFEGUARDS
from minikafka.core.groups.consumer.consumer_heartbeat import UNCONFIRMED_LEAVE_DELAY_MS

TOPICS = {"orders": 2}


async def beat(s: sim.Simulation, member: str, epoch: int, **fields: Any) -> Any:
    request = {
        "group_id": "g",
        "member_id": member,
        "member_epoch": epoch,
        "rebalance_timeout": -1,
        "subscribed_topic_names": None,
        "topic_partitions": None,
        **fields,
    }
    broker = await s.cluster.coordinator(group="g")
    return await s.cluster.client().call(broker, "ConsumerGroupHeartbeat", 1, request)


async def join(s: sim.Simulation, member: str) -> Any:
    await s.cluster.coordinator(group="g")
    await asyncio.sleep(1)  # for the coordinator to load, and for the assignment interval
    fields = {"subscribed_topic_names": ["orders"], "topic_partitions": []}
    return await beat(s, member, 0, rebalance_timeout=60_000, **fields)


async def confirm(s: sim.Simulation, response: Any) -> Any:
    (topic,) = response.assignment.topic_partitions
    owned = [{"topic_id": topic.topic_id, "partitions": topic.partitions}]
    return await beat(s, response.member_id, response.member_epoch, topic_partitions=owned)


async def request_revocation(s: sim.Simulation) -> Any:
    """Let a second member join; return the response that takes a partition from the first."""
    first = await confirm(s, await join(s, "first"))
    await join(s, "second")
    return await beat(s, "first", first.member_epoch)


@sim.test(seeds=1, topics=TOPICS)
async def test_assignment_is_repeated_until_the_member_confirms_it(s: sim.Simulation) -> None:
    discarded = await request_revocation(s)
    assert await beat(s, "first", discarded.member_epoch) == discarded
    await s.cluster.move_coordinator(group="g", to=s.cluster.group("g").coordinator % 3 + 1)
    await asyncio.sleep(1)  # for the coordinator to load
    assert await beat(s, "first", discarded.member_epoch) == discarded
    confirmed = await confirm(s, discarded)
    assert (await beat(s, "first", confirmed.member_epoch)).assignment is None


@sim.test(seeds=1, topics=TOPICS)
async def test_member_that_missed_a_new_epoch_is_not_fenced(s: sim.Simulation) -> None:
    revocation = await request_revocation(s)
    discarded = await confirm(s, revocation)
    assert discarded.member_epoch > revocation.member_epoch
    assert await beat(s, "first", revocation.member_epoch) == discarded


@sim.test(seeds=1, topics=TOPICS, config={HEARTBEAT_SAFEGUARDS: False})
async def test_without_safeguards_a_discarded_response_is_lost(s: sim.Simulation) -> None:
    revocation = await request_revocation(s)
    assert (await beat(s, "first", revocation.member_epoch)).assignment is None
    await confirm(s, revocation)
    late = await beat(s, "first", revocation.member_epoch)
    assert late.error_code == ErrorCode.FENCED_MEMBER_EPOCH


@sim.test(seeds=1, topics=TOPICS)
async def test_leave_is_delayed_only_with_an_unconfirmed_assignment(s: sim.Simulation) -> None:
    async def leave_ms(member: str) -> float:
        now = asyncio.get_running_loop().time
        start_s = now()
        assert not (await beat(s, member, -1)).error_code
        return (now() - start_s) * 1000

    await request_revocation(s)
    assert await leave_ms("second") < UNCONFIRMED_LEAVE_DELAY_MS <= await leave_ms("first")


@pytest.mark.parametrize("name", ["heartbeat.interval.ms", "min.heartbeat.interval.ms"])
def test_safeguards_are_off_if_the_user_chooses_the_interval(name: str) -> None:
    assert HEARTBEAT_SAFEGUARDS not in faster_timing_defaults({f"group.consumer.{name}": 5_000})


@sim.test(seeds=1, topics=TOPICS, controllers=1, config={"min.insync.replicas": 3})
async def test_revocation_that_a_failed_write_has_undone_still_times_out(s: sim.Simulation) -> None:
    """Kafka does not undo the timer either, so the rule G6 must allow this removal."""
    member = await confirm(s, await join(s, "first"))
    follower = s.cluster.group("g").coordinator % 3 + 1
    await s.cluster.stop(follower)
    refused = await beat(s, "first", member.member_epoch, subscribed_topic_names=["other"])
    assert refused.error_code == ErrorCode.COORDINATOR_NOT_AVAILABLE
    await s.cluster.restart(follower)
    for _ in range(59):
        assert not (await beat(s, "first", member.member_epoch)).error_code
        await asyncio.sleep(1)
    await asyncio.sleep(2)
    assert (await beat(s, "first", member.member_epoch)).error_code == ErrorCode.UNKNOWN_MEMBER_ID
