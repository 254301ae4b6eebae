"""DeleteGroups: only empty groups are deleted."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code, registered
from tests.support.group_stub import coordinating, stable


@pytest.mark.parametrize("version", registered(ApiKey.DELETE_GROUPS))
async def test_delete_groups_deletes_empty_groups_and_rejects_the_others(version: int) -> None:
    """KIP-229: in the order of the request, each once."""
    stub = await coordinating()
    await stable(stub)
    partition = {"partition_index": 0, "committed_offset": 5}
    await stub.ask(ApiKey.OFFSET_COMMIT, 9, group_id="h", topics=[{"name": "t", "partitions": [partition]}])
    answer = await stub.ask(ApiKey.DELETE_GROUPS, version, groups_names=["g", "h", "nobody", "h"])
    left = stub.groups.runner_for("h").run_read_operation(lambda groups: groups.committed_offsets_of("h"))
    stub.close()
    assert [(each.group_id, code(each)) for each in answer.results] == [
        ("g", ErrorCode.NON_EMPTY_GROUP),
        ("h", ErrorCode.NONE),
        ("nobody", ErrorCode.GROUP_ID_NOT_FOUND),
    ]
    assert not left


async def test_delete_groups_on_another_broker_gets_not_coordinator() -> None:
    stub = await coordinating(replicas=(2,))
    answer = await stub.ask(ApiKey.DELETE_GROUPS, 2, groups_names=["g"])
    stub.close()
    assert code(answer.results[0]) == ErrorCode.NOT_COORDINATOR
