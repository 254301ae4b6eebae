"""OffsetDelete: deleting committed offsets."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import code
from tests.support.group_stub import coordinating


async def test_offset_delete_removes_requested_offsets_and_reports_unknown_partitions() -> None:
    stub = await coordinating()
    partitions = [{"partition_index": index, "committed_offset": 5} for index in (0, 1)]
    await stub.ask(ApiKey.OFFSET_COMMIT, 9, group_id="g", topics=[{"name": "t", "partitions": partitions}])
    answer = await stub.ask(
        ApiKey.OFFSET_DELETE,
        0,
        group_id="g",
        topics=[{"name": "t", "partitions": [{"partition_index": 9}, {"partition_index": 1}]}],
    )
    left = stub.groups.runner_for("g").run_read_operation(lambda groups: groups.committed_offsets_of("g"))
    stub.close()
    assert code(answer) == ErrorCode.NONE
    assert [code(each) for each in answer.topics[0].partitions] == [
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NONE,
    ]
    assert list(left) == [("t", 0)]


async def test_unknown_or_empty_group_id_is_a_top_level_error() -> None:
    stub = await coordinating()
    topics = [{"name": "t", "partitions": [{"partition_index": 0}]}]
    got = [code(await stub.ask(ApiKey.OFFSET_DELETE, 0, group_id=each, topics=topics)) for each in ("g", "")]
    stub.close()
    assert got == [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.INVALID_GROUP_ID]
