"""ShareGroupHeartbeat: membership of share groups, in every version."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.share_stub import MEMBER, beat, join, sharing

pytestmark = pytest.mark.realtime

VERSIONS = registered(ApiKey.SHARE_GROUP_HEARTBEAT)


@pytest.mark.parametrize("version", VERSIONS)
async def test_share_partitions_are_assigned_once_their_state_is_initialized(version: int) -> None:
    stub = await sharing(partitions=2)
    first = await beat(stub, version, 0, subscribed_topic_names=("t",))
    assert (first.error_code, first.member_id, first.member_epoch) == (0, MEMBER, 2)
    assert first.heartbeat_interval.total_seconds() == 5
    assert first.assignment.topic_partitions == ()
    second = await beat(stub, version, 2)
    stub.close()
    [topic] = second.assignment.topic_partitions
    assert (second.member_epoch, topic.partitions) == (3, (0, 1))


@pytest.mark.parametrize("version", VERSIONS)
async def test_share_member_is_unknown_after_leaving(version: int) -> None:
    stub = await sharing()
    await join(stub)
    assert (await beat(stub, version, -1)).member_epoch == -1
    answer = await beat(stub, version, 2)
    stub.close()
    assert code(answer) is ErrorCode.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize("version", VERSIONS)
async def test_share_groups_are_disabled_by_default_in_kafka_4_1(version: int) -> None:
    """`share.version` is 0 in a new cluster of Kafka 4.1."""
    stub = BrokerStub(release="4.1")
    answer = await beat(stub, version, 0, subscribed_topic_names=("t",))
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION


async def test_deleting_a_share_group_deletes_its_share_state() -> None:
    stub = await sharing()
    await join(stub)
    await beat(stub, 1, -1)
    [deleted] = (await stub.ask(ApiKey.DELETE_GROUPS, 2, groups_names=["g"])).results
    assert code(deleted) is ErrorCode.NONE
    topic = {"topic_id": stub.image.topics["t"].topic_id, "partitions": [{"partition": 0}]}
    summary = await stub.ask(ApiKey.READ_SHARE_GROUP_STATE_SUMMARY, 0, group_id="g", topics=[topic])
    assert summary.results[0].partitions[0].start_offset == -1
    assert (await stub.ask(ApiKey.LIST_GROUPS, 5, states_filter=[], types_filter=["share"])).groups == ()
    stub.close()
