"""SyncGroup: the assignment, in every version."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, joining, synced


@pytest.mark.parametrize("version", registered(ApiKey.SYNC_GROUP))
async def test_sync_group_returns_the_assignment_in_every_version(version: int) -> None:
    """SyncGroup returns the leader's assignment, and from version 5 the protocol (KIP-559)."""
    stub = await coordinating()
    joined = await joining(stub, 3)
    answer = await synced(stub, version, joined)
    stub.close()
    assert (code(answer), answer.assignment) == (ErrorCode.NONE, joined.member_id.encode())
    if version >= 5:
        assert (answer.protocol_type, answer.protocol_name) == ("consumer", "range")


@pytest.mark.parametrize("missing", ["protocol_type", "protocol_name"])
async def test_sync_group_version_5_requires_protocol_type_and_name(missing: str) -> None:
    """See KIP-559."""
    stub = await coordinating()
    joined = await joining(stub, 3)
    answer = await synced(stub, 5, joined, **{missing: None})
    stub.close()
    assert code(answer) == ErrorCode.INCONSISTENT_GROUP_PROTOCOL


async def test_empty_group_id_is_rejected() -> None:
    stub = await coordinating()
    answer = await stub.ask(ApiKey.SYNC_GROUP, 3, group_id="", generation_id=1, member_id="m")
    stub.close()
    assert code(answer) == ErrorCode.INVALID_GROUP_ID
