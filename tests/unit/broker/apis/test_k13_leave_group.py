"""LeaveGroup: one member, or many."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, stable


@pytest.mark.parametrize("version", registered(ApiKey.LEAVE_GROUP))
async def test_leave_group_accepts_known_and_rejects_unknown_members_in_every_version(version: int) -> None:
    """From version 3, each member has its own error code (KIP-345)."""
    stub = await coordinating()
    joined = await stable(stub)
    ids = [joined.member_id, "nobody"]
    if version < 3:
        got = [
            code(await stub.ask(ApiKey.LEAVE_GROUP, version, group_id="g", member_id=member_id)) for member_id in ids
        ]
    else:
        members = [{"member_id": each, "group_instance_id": None} for each in ids]
        answer = await stub.ask(ApiKey.LEAVE_GROUP, version, group_id="g", members=members)
        assert code(answer) == ErrorCode.NONE
        assert [each.member_id for each in answer.members] == ids
        got = [code(each) for each in answer.members]
    stub.close()
    assert got == [ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID]


async def test_empty_group_id_is_rejected() -> None:
    stub = await coordinating()
    answer = await stub.ask(ApiKey.LEAVE_GROUP, 5, group_id="", members=[{"member_id": "m"}])
    stub.close()
    assert (code(answer), answer.members) == (ErrorCode.INVALID_GROUP_ID, ())
