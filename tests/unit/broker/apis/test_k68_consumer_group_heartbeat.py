"""ConsumerGroupHeartbeat: a member of the consumer protocol, in every version."""

import asyncio

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.consumer_stub import beat, join, owned
from tests.support.group_stub import coordinating

VERSIONS = registered(ApiKey.CONSUMER_GROUP_HEARTBEAT)


@pytest.mark.parametrize("version", VERSIONS)
async def test_member_joins_and_leaves_in_every_version(version: int) -> None:
    stub = await coordinating()
    joined = await join(stub, version, "m")
    gone = await beat(stub, version, "m", -1)
    topic_id = stub.image.topics["t"].topic_id
    stub.close()
    assert (joined.member_id, joined.member_epoch) == ("m", 2)
    assert joined.heartbeat_interval.total_seconds() == 5
    [topic] = joined.assignment.topic_partitions
    assert (topic.topic_id, topic.partitions) == (topic_id, (0, 1))
    assert (code(gone), gone.member_epoch, gone.assignment) == (0, -1, None)


@pytest.mark.parametrize("version", VERSIONS)
async def test_heartbeat_errors_have_a_message_in_every_version(version: int) -> None:
    stub = await coordinating()
    answers = [
        await beat(stub, version, "m", 1),
        await join(stub, version, "m", server_assignor="mine"),
        await join(stub, version, "m", rebalance_timeout=-1),
        await beat(stub, version, "m", 1, group_id=""),
    ]
    stub.close()
    assert [code(answer) for answer in answers] == [
        ErrorCode.GROUP_ID_NOT_FOUND,
        ErrorCode.UNSUPPORTED_ASSIGNOR,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.INVALID_REQUEST,
    ]
    assert all(answer.error_message for answer in answers)


@pytest.mark.parametrize(
    ("api_key", "version"), [(ApiKey.CONSUMER_GROUP_HEARTBEAT, 1), (ApiKey.CONSUMER_GROUP_DESCRIBE, 1)]
)
async def test_consumer_protocol_can_be_disabled(api_key: int, version: int) -> None:
    """Members of a disabled protocol get UNSUPPORTED_VERSION, which Java reports clearly."""
    stub = await coordinating(**{"group.coordinator.rebalance.protocols": "classic"})
    if api_key == ApiKey.CONSUMER_GROUP_HEARTBEAT:
        answer = await join(stub, version, "m")
    else:
        answer = (await stub.ask(ApiKey.CONSUMER_GROUP_DESCRIBE, version, group_ids=["g"])).groups[0]
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION


@pytest.mark.parametrize("version", VERSIONS)
async def test_coordinator_generates_the_member_id_only_in_version_0(version: int) -> None:
    """See KIP-1082."""
    stub = await coordinating()
    answer = await join(stub, version, "")
    stub.close()
    if version == 0:
        assert len(answer.member_id) == 22
    else:
        assert code(answer) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("version", VERSIONS)
async def test_partition_is_reassigned_only_after_its_owner_revokes_it(version: int) -> None:
    stub = await coordinating()
    await join(stub, version, "a")
    second = await join(stub, version, "b")
    told = await beat(stub, version, "a", 2, topic_partitions=owned(stub, 0, 1))
    waiting = await beat(stub, version, "b", 3, topic_partitions=())
    done = await beat(stub, version, "a", 2, topic_partitions=owned(stub, 0))
    got = await beat(stub, version, "b", 3, topic_partitions=())
    stub.close()
    assert second.assignment.topic_partitions == ()
    assert told.assignment.topic_partitions[0].partitions == (0,)
    assert (waiting.assignment, done.member_epoch) == (None, 3)
    assert got.assignment.topic_partitions[0].partitions == (1,)


async def test_regex_subscription_is_resolved_by_the_next_heartbeat() -> None:
    stub = await coordinating()
    first = await join(stub, 1, "m", subscribed_topic_names=None, subscribed_topic_regex="t|u")
    assert first.assignment.topic_partitions == ()
    for _ in range(3):  # what is due at once is due in the next turn of the loop
        await asyncio.sleep(0)
    second = await beat(stub, 1, "m", 1)
    refused = await join(stub, 1, "n", subscribed_topic_regex="[t")
    stub.close()
    assert (second.member_epoch, second.assignment.topic_partitions[0].partitions) == (2, (0, 1))
    assert code(refused) == ErrorCode.INVALID_REGULAR_EXPRESSION


async def test_newly_created_subscribed_topic_is_assigned_in_the_next_heartbeat() -> None:
    stub = await coordinating()
    await join(stub, 1, "m", subscribed_topic_names=("t", "later"))
    await stub.create("other", [[1]])
    assert (await beat(stub, 1, "m", 2)).assignment is None
    await stub.create("later", [[1]])
    answer = await beat(stub, 1, "m", 2)
    stub.close()
    assert len(answer.assignment.topic_partitions) == 2


async def test_heartbeat_is_rejected_while_the_coordinator_is_loading() -> None:
    stub = await coordinating()
    stub.groups.runner_for("g").loading = True
    loading = await join(stub, 1, "m")
    stub.close()
    assert code(loading) == ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
