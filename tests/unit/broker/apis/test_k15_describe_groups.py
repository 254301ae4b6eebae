"""DescribeGroups: state and members of classic groups."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, stable


@pytest.mark.parametrize("version", registered(ApiKey.DESCRIBE_GROUPS))
async def test_stable_group_is_described_in_every_version(version: int) -> None:
    stub = await coordinating()
    joined = await stable(stub)
    [group] = (await stub.ask(ApiKey.DESCRIBE_GROUPS, version, groups=["g"])).groups
    stub.close()
    assert (code(group), group.group_state, group.protocol_data) == (0, "Stable", "range")
    [member] = group.members
    assert (member.member_id, member.client_id) == (joined.member_id, "stub")
    assert member.client_host == "/127.0.0.1"
    assert member.member_assignment == joined.member_id.encode()


@pytest.mark.parametrize(("version", "want"), [(5, 0), (6, ErrorCode.GROUP_ID_NOT_FOUND)])
async def test_unknown_group_is_described_as_dead(version: int, want: int) -> None:
    """An unknown group is described as Dead, from version 6 with an error (KIP-1043)."""
    stub = await coordinating()
    [group] = (await stub.ask(ApiKey.DESCRIBE_GROUPS, version, groups=["nobody"])).groups
    stub.close()
    assert (code(group), group.group_state, group.members) == (want, "Dead", ())


@pytest.mark.parametrize(("asked", "want"), [(True, 3400), (False, -(2**31))])
async def test_authorized_operations_are_returned_only_on_request(asked: bool, want: int) -> None:
    """KIP-430: without ACLs everything is allowed."""
    stub = await coordinating()
    await stable(stub)
    answer = await stub.ask(ApiKey.DESCRIBE_GROUPS, 5, groups=["g"], include_authorized_operations=asked)
    stub.close()
    assert answer.groups[0].authorized_operations == want


async def test_describe_groups_on_another_broker_gets_not_coordinator() -> None:
    stub = await coordinating(replicas=(2,))
    [group] = (await stub.ask(ApiKey.DESCRIBE_GROUPS, 6, groups=["g"])).groups
    stub.close()
    assert (code(group), group.group_state) == (ErrorCode.NOT_COORDINATOR, "")
