"""ShareGroupDescribe, in every version."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import registered
from tests.support.share_stub import MEMBER, join, sharing

VERSIONS = registered(ApiKey.SHARE_GROUP_DESCRIBE)


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.realtime
async def test_share_group_members_and_assignments_are_described(version: int) -> None:
    stub = await sharing()
    await join(stub)
    answer = await stub.ask(ApiKey.SHARE_GROUP_DESCRIBE, version, group_ids=["g"], include_authorized_operations=True)
    [group] = answer.groups
    assert (group.error_code, group.group_state, group.assignor_name) == (0, "Stable", "simple")
    assert (group.group_epoch, group.assignment_epoch) == (3, 3)
    assert group.authorized_operations == 3400
    [member] = group.members
    assert (member.member_id, member.member_epoch) == (MEMBER, 3)
    assert member.subscribed_topic_names == ("t",)
    [topic] = member.assignment.topic_partitions
    assert (topic.topic_name, topic.partitions) == ("t", (0,))
    [listed] = (await stub.ask(ApiKey.LIST_GROUPS, 5, states_filter=[], types_filter=["share"])).groups
    stub.close()
    assert (listed.group_id, listed.protocol_type, listed.group_type) == ("g", "share", "share")


@pytest.mark.parametrize("version", VERSIONS)
async def test_unknown_group_gets_group_id_not_found_and_an_empty_id_invalid_group_id(version: int) -> None:
    stub = await sharing()
    answer = await stub.ask(
        ApiKey.SHARE_GROUP_DESCRIBE, version, group_ids=["none", ""], include_authorized_operations=False
    )
    stub.close()
    assert [group.error_code for group in answer.groups] == [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]
