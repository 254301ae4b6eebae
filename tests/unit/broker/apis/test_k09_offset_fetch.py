"""OffsetFetch: committed offsets, and -1 for partitions without one."""

from typing import Any
from uuid import UUID

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.group_stub import coordinating


async def committed(stub: BrokerStub, group_id: str = "g") -> None:
    """Commit offset 5 of t-0."""
    partition = {"partition_index": 0, "committed_offset": 5, "committed_leader_epoch": 7, "committed_metadata": "note"}
    await stub.ask(
        ApiKey.OFFSET_COMMIT,
        9,
        group_id=group_id,
        generation_id_or_member_epoch=-1,
        member_id="",
        topics=[{"name": "t", "partitions": [partition]}],
    )


async def fetch(
    stub: BrokerStub, version: int, topics: Any, group_id: str = "g", **fields: Any
) -> tuple[ErrorCode, dict[tuple[str, int], Any]]:
    """Return the error and the partitions of one group, in any version."""
    names = {topic.topic_id: name for name, topic in stub.image.topics.items()}
    if version >= 10 and topics is not None:
        topics = [
            {"topic_id": stub.image.topics[each["name"]].topic_id, "partition_indexes": each["partition_indexes"]}
            for each in topics
        ]
    if version >= 8:
        groups = [{"group_id": group_id, "topics": topics}]
        [whole] = (await stub.ask(ApiKey.OFFSET_FETCH, version, groups=groups, **fields)).groups
    else:
        whole = await stub.ask(ApiKey.OFFSET_FETCH, version, group_id=group_id, topics=topics, **fields)
    error = code(whole) if version >= 2 else ErrorCode.NONE
    return error, {
        (names[topic.topic_id] if version >= 10 else topic.name, each.partition_index): each
        for topic in whole.topics
        for each in topic.partitions
    }


@pytest.mark.parametrize("version", registered(ApiKey.OFFSET_FETCH))
async def test_committed_offset_is_returned_in_every_version(version: int) -> None:
    stub = await coordinating()
    await committed(stub)
    error, found = await fetch(stub, version, [{"name": "t", "partition_indexes": [0, 1]}])
    stub.close()
    first, second = found["t", 0], found["t", 1]
    assert (error, code(first), first.committed_offset, first.metadata) == (0, 0, 5, "note")
    assert (code(second), second.committed_offset, second.metadata) == (0, -1, "")
    if version >= 5:
        assert (first.committed_leader_epoch, second.committed_leader_epoch) == (7, -1)


@pytest.mark.parametrize("version", registered(ApiKey.OFFSET_FETCH))
async def test_unknown_group_returns_offset_minus_one_without_an_error(version: int) -> None:
    stub = await coordinating()
    error, found = await fetch(stub, version, [{"name": "t", "partition_indexes": [3]}], "nobody")
    stub.close()
    assert (error, code(found["t", 3]), found["t", 3].committed_offset) == (0, 0, -1)


@pytest.mark.parametrize("version", [2, 7, 8, 9, 10])
async def test_null_topic_list_returns_all_committed_offsets(version: int) -> None:
    stub = await coordinating()
    await committed(stub)
    _, found = await fetch(stub, version, None)
    stub.close()
    assert {label: each.committed_offset for label, each in found.items()} == {("t", 0): 5}


@pytest.mark.parametrize("version", [1, 2, 8])
async def test_offset_fetch_on_another_broker_gets_not_coordinator(version: int) -> None:
    """Version 1 has no top-level error code, so the partitions carry it."""
    stub = await coordinating(replicas=(2,))
    error, found = await fetch(stub, version, [{"name": "t", "partition_indexes": [0]}])
    stub.close()
    if version == 1:
        assert code(found["t", 0]) == ErrorCode.NOT_COORDINATOR
    else:
        assert (error, found) == (ErrorCode.NOT_COORDINATOR, {})


async def test_batched_offset_fetch_returns_each_groups_offsets() -> None:
    """KIP-709."""
    stub = await coordinating()
    await committed(stub, "h")
    topics = [{"name": "t", "partition_indexes": [0]}]
    groups = [{"group_id": each, "topics": topics} for each in ("g", "h")]
    answer = await stub.ask(ApiKey.OFFSET_FETCH, 8, groups=groups, require_stable=True)
    stub.close()
    assert [(group.group_id, group.topics[0].partitions[0].committed_offset) for group in answer.groups] == [
        ("g", -1),
        ("h", 5),
    ]


async def test_fetch_by_topic_id_ignores_offsets_of_an_older_topic_with_that_name() -> None:
    stub = await coordinating()
    old = OffsetToCommit("t", 0, 5, topic_id=UUID(int=9))
    command = CommitOffsets("g", -1, "", None, (old,))
    stub.groups.run_write_operation("g", lambda groups, now: groups.commit_offsets(command, now))
    topics = [{"name": "t", "partition_indexes": [0]}]
    _, by_name = await fetch(stub, 9, topics)
    _, by_id = await fetch(stub, 10, topics)
    unknown = [{"topic_id": UUID(int=9), "partition_indexes": [0]}]
    answer = await stub.ask(ApiKey.OFFSET_FETCH, 10, groups=[{"group_id": "g", "topics": unknown}])
    stub.close()
    assert by_name["t", 0].committed_offset == 5
    assert (code(by_id["t", 0]), by_id["t", 0].committed_offset) == (ErrorCode.NONE, -1)
    assert code(answer.groups[0].topics[0].partitions[0]) is ErrorCode.UNKNOWN_TOPIC_ID
