"""ConsumerGroupDescribe, in every version."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, registered
from tests.support.consumer_stub import beat, join, owned
from tests.support.group_stub import coordinating, stable

VERSIONS = registered(ApiKey.CONSUMER_GROUP_DESCRIBE)


async def describe(stub: BrokerStub, version: int, *group_ids: str, asks: bool = False) -> Any:
    """Return what is said of groups."""
    answer = await stub.ask(
        ApiKey.CONSUMER_GROUP_DESCRIBE, version, group_ids=group_ids, include_authorized_operations=asks
    )
    return answer.groups


@pytest.mark.parametrize("version", VERSIONS)
async def test_current_and_target_assignments_are_described_during_reconciliation(version: int) -> None:
    stub = await coordinating()
    await join(stub, version, "a", instance_id="i", rack_id="r")
    await join(stub, version, "b")
    await beat(stub, version, "a", 2, instance_id="i", topic_partitions=owned(stub, 0, 1))
    [group] = await describe(stub, version, "g")
    stub.close()
    assert (group.error_code, group.group_state) == (0, "Reconciling")
    assert (group.group_epoch, group.assignment_epoch, group.assignor_name) == (3, 3, "uniform")
    first, second = group.members
    assert (first.member_id, first.instance_id, first.rack_id) == ("a", "i", "r")
    assert (first.member_epoch, second.member_epoch) == (2, 3)
    assert first.subscribed_topic_names == ("t",)
    assert [
        [(topic.topic_name, topic.partitions) for topic in assignment.topic_partitions]
        for member in (first, second)
        for assignment in (member.assignment, member.target_assignment)
    ] == [[("t", (0, 1))], [("t", (0,))], [], [("t", (1,))]]
    if version >= 1:
        assert first.member_type == 1


@pytest.mark.parametrize("version", VERSIONS)
async def test_classic_or_unknown_group_gets_group_id_not_found_and_an_empty_id_invalid_group_id(version: int) -> None:
    stub = await coordinating()
    await stable(stub)
    groups = await describe(stub, version, "g", "none", "")
    stub.close()
    assert [group.error_code for group in groups] == [
        ErrorCode.GROUP_ID_NOT_FOUND,
        ErrorCode.GROUP_ID_NOT_FOUND,
        ErrorCode.INVALID_GROUP_ID,
    ]


@pytest.mark.parametrize(("asks", "want"), [(False, -(1 << 31)), (True, 3400)])
async def test_authorized_operations_are_returned_only_on_request(asks: bool, want: int) -> None:
    stub = await coordinating()
    await join(stub, 1, "m")
    [group] = await describe(stub, 1, "g", asks=asks)
    stub.close()
    assert group.authorized_operations == want
