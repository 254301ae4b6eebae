"""OffsetCommit: stored fields, and errors of partitions and groups."""

from typing import Any
from uuid import UUID

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.group_stub import coordinating, stable, topic_label


async def commit(stub: BrokerStub, version: int, topics: Any, **fields: Any) -> list[ErrorCode]:
    """Return the error of each partition."""
    wanted = {"generation_id_or_member_epoch": -1, "member_id": "", "group_id": "g", **fields}
    answer = await stub.ask(ApiKey.OFFSET_COMMIT, version, topics=topics, **wanted)
    return [code(each) for topic in answer.topics for each in topic.partitions]


def offset(index: int, value: int, **fields: Any) -> dict[str, Any]:
    """Return a partition of a request."""
    return {"partition_index": index, "committed_offset": value, **fields}


@pytest.mark.parametrize("version", registered(ApiKey.OFFSET_COMMIT))
async def test_offset_commit_is_stored_in_every_version(version: int) -> None:
    stub = await coordinating()
    epoch = {"committed_leader_epoch": 7} if version >= 6 else {}
    topic = topic_label(stub, "t", version, 10)
    wanted = [{**topic, "partitions": [offset(0, 5, committed_metadata="note", **epoch)]}]
    assert await commit(stub, version, wanted) == [ErrorCode.NONE]
    found = stub.groups.runner_for("g").run_read_operation(lambda groups: groups.committed_offsets_of("g"))["t", 0]
    stub.close()
    assert (found.offset, found.metadata) == (5, "note")
    assert found.leader_epoch == (7 if version >= 6 else -1)
    assert (found.expire_timestamp_ms >= 0) is False
    assert found.topic_id == stub.image.topics["t"].topic_id


async def test_unknown_topic_id_fails_only_its_own_partitions() -> None:
    stub = await coordinating()
    wanted = [
        {"topic_id": UUID(int=5), "partitions": [offset(0, 1), offset(1, 1)]},
        {**topic_label(stub, "t", 10, 10), "partitions": [offset(0, 2), offset(9, 3)]},
    ]
    assert await commit(stub, 10, wanted) == [
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]
    stub.close()


@pytest.mark.parametrize("unknown", ["nope", ""])
async def test_unknown_partition_does_not_fail_the_other_commits(unknown: str) -> None:
    stub = await coordinating()
    wanted = [
        {"name": unknown, "partitions": [offset(0, 1)]},
        {"name": "t", "partitions": [offset(0, 2), offset(9, 3), offset(1, 4)]},
    ]
    assert await commit(stub, 9, wanted) == [
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NONE,
    ]
    stub.close()


async def test_unknown_partition_error_takes_precedence_over_a_group_error() -> None:
    stub = await coordinating()
    await stable(stub)
    wanted = [{"name": "t", "partitions": [offset(0, 2), offset(9, 3)]}]
    assert await commit(stub, 9, wanted) == [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
    stub.close()


@pytest.mark.parametrize(("version", "want"), [(8, ErrorCode.ILLEGAL_GENERATION), (9, ErrorCode.GROUP_ID_NOT_FOUND)])
async def test_commit_to_an_unknown_group_gets_illegal_generation_in_v8_and_group_id_not_found_in_v9(
    version: int, want: ErrorCode
) -> None:
    """Clients understand GROUP_ID_NOT_FOUND from version 9 (KIP-848)."""
    stub = await coordinating()
    wanted = [{"name": "t", "partitions": [offset(0, 2)]}]
    got = await commit(stub, version, wanted, generation_id_or_member_epoch=3, member_id="m")
    stub.close()
    assert got == [want]


async def test_request_retention_time_sets_the_offset_expiry() -> None:
    """OffsetCommit 2 to 4; -1 leaves it to offsets.retention.minutes."""
    stub = await coordinating()
    wanted = [{"name": "t", "partitions": [offset(0, 2)]}]
    await commit(stub, 2, wanted, retention_time=1_000)
    found = stub.groups.runner_for("g").run_read_operation(lambda groups: groups.committed_offsets_of("g"))["t", 0]
    stub.close()
    assert found.expire_timestamp_ms == stub.clock.wall_ms() + 1_000


async def test_offset_commit_on_another_broker_gets_not_coordinator() -> None:
    stub = await coordinating(replicas=(2,))
    wanted = [{"name": "t", "partitions": [offset(0, 2)]}]
    assert await commit(stub, 9, wanted) == [ErrorCode.NOT_COORDINATOR]
    stub.close()
