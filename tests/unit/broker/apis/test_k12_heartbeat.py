"""Heartbeat: a member's session, in every version."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, stable


@pytest.mark.parametrize("version", registered(ApiKey.HEARTBEAT))
async def test_heartbeat_validates_group_member_and_generation_in_every_version(version: int) -> None:
    stub = await coordinating()
    joined = await stable(stub)
    got = [
        code(
            await stub.ask(ApiKey.HEARTBEAT, version, group_id=group_id, generation_id=generation, member_id=member_id)
        )
        for group_id, generation, member_id in (
            ("g", 1, joined.member_id),
            ("g", 2, joined.member_id),
            ("g", 1, "nobody"),
            ("nogroup", 1, joined.member_id),
            ("", 1, joined.member_id),
        )
    ]
    stub.close()
    assert got == [
        ErrorCode.NONE,
        ErrorCode.ILLEGAL_GENERATION,
        ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.INVALID_GROUP_ID,
    ]


async def test_heartbeat_succeeds_while_the_coordinator_is_loading() -> None:
    """A coordinator failover must not evict members."""
    stub = await coordinating(replicas=(1,))
    stub.groups.runner_for("g").loading = True
    answer = await stub.ask(ApiKey.HEARTBEAT, 4, group_id="g", generation_id=1, member_id="m")
    stub.close()
    assert code(answer) == ErrorCode.NONE
