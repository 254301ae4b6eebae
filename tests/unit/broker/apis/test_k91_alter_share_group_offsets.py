"""DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets, in every version."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.share_stub import beat, fetch, join, sharing

DESCRIBE, ALTER, DELETE = 90, 91, 92


async def described(stub: BrokerStub, version: int = 0, topics: Any = None) -> Any:
    """Return what is said of group `g`."""
    asked = [{"group_id": "g", "topics": topics}]
    [group] = (await stub.ask(DESCRIBE, version, groups=asked)).groups
    return group


async def offsets(stub: BrokerStub) -> dict[tuple[str, int], int]:
    """Return the start offsets of group `g`."""
    return {
        (topic.topic_name, each.partition_index): each.start_offset
        for topic in (await described(stub)).topics
        for each in topic.partitions
    }


async def alter(stub: BrokerStub, offset: int, version: int = 0, name: str = "t") -> Any:
    """Set the start offset of group `g` in partition 0."""
    partition = {"partition_index": 0, "start_offset": offset}
    topics = [{"topic_name": name, "partitions": [partition]}]
    return await stub.ask(ALTER, version, group_id="g", topics=topics)


async def delete(stub: BrokerStub, *names: str, version: int = 0) -> Any:
    """Delete the offsets of group `g` for these topics."""
    topics = [{"topic_name": name} for name in names]
    return await stub.ask(DELETE, version, group_id="g", topics=topics)


@pytest.mark.parametrize("version", registered(ALTER))
@pytest.mark.realtime
async def test_altering_offsets_of_an_empty_share_group_moves_its_start_offset(version: int) -> None:
    stub = await sharing()
    await join(stub)
    stub.append("t", 1, 2, 3)
    await beat(stub, 1, -1)
    answer = await alter(stub, 1, version)
    assert code(answer) is ErrorCode.NONE
    [topic] = answer.responses
    assert [each.error_code for each in topic.partitions] == [0]
    assert await offsets(stub) == {("t", 0): 1}
    await join(stub)
    await fetch(stub, 0)
    [got] = (await fetch(stub, 1)).responses[0].partitions[0].acquired_records
    stub.close()
    assert (got.first_offset, got.last_offset) == (1, 2)


@pytest.mark.parametrize("version", registered(DELETE))
@pytest.mark.realtime
async def test_offsets_of_an_empty_share_group_can_be_deleted(version: int) -> None:
    """Offsets are deleted, and a topic that the group never read is reported as unknown."""
    stub = await sharing()
    await stub.create("u", [[1]])
    await join(stub)
    await beat(stub, 1, -1)
    answer = await delete(stub, "t", "u", "none", version=version)
    unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert [code(each) for each in answer.responses] == [ErrorCode.NONE, unknown, unknown]
    assert await offsets(stub) == {}
    stub.close()


@pytest.mark.parametrize("version", registered(DESCRIBE))
async def test_uninitialized_share_partition_has_start_offset_minus_one(version: int) -> None:
    stub = await sharing()
    topics = [{"topic_name": "t", "partitions": [0]}, {"topic_name": "none", "partitions": [0]}]
    group = await described(stub, version, topics)
    stub.close()
    assert group.error_code == 0
    assert [each.partitions[0].start_offset for each in group.topics] == [-1, -1]


@pytest.mark.realtime
async def test_offsets_of_a_non_empty_share_group_cannot_be_changed() -> None:
    """Offsets can be deleted only if the group exists, and changed only if it is empty."""
    stub = await sharing()
    assert code(await delete(stub, "t")) is ErrorCode.GROUP_ID_NOT_FOUND
    await join(stub)
    assert code(await alter(stub, 1)) is ErrorCode.NON_EMPTY_GROUP
    assert code(await delete(stub, "t")) is ErrorCode.NON_EMPTY_GROUP
    stub.close()


async def test_altering_offsets_creates_a_missing_share_group() -> None:
    stub = await sharing()
    assert code(await alter(stub, 1)) is ErrorCode.NONE
    [group] = (await stub.ask(ApiKey.LIST_GROUPS, 5, states_filter=["empty"], types_filter=["share"])).groups
    stub.close()
    assert group.group_id == "g"


@pytest.mark.realtime
async def test_altering_offsets_of_an_unknown_topic_is_a_partition_error() -> None:
    stub = await sharing()
    await join(stub)
    await beat(stub, 1, -1)
    [topic] = (await alter(stub, 1, name="none")).responses
    stub.close()
    [found] = topic.partitions
    assert code(found) is ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_share_groups_are_disabled_by_default_in_kafka_4_1() -> None:
    """`share.version` is 0 in a new cluster of Kafka 4.1."""
    stub = BrokerStub(release="4.1")
    assert code(await described(stub)) is ErrorCode.UNSUPPORTED_VERSION
    assert code(await alter(stub, 1)) is ErrorCode.UNSUPPORTED_VERSION
    assert code(await delete(stub, "t")) is ErrorCode.UNSUPPORTED_VERSION
    stub.close()


async def test_empty_group_id_is_rejected() -> None:
    stub = await sharing()
    answer = await stub.ask(ALTER, 0, group_id="", topics=[])
    assert (code(answer), answer.error_message) == (ErrorCode.INVALID_GROUP_ID, "The group id is invalid.")
    stub.close()
