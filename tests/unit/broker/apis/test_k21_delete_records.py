"""DeleteRecords: valid offsets, and waiting for the followers."""

import asyncio

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

HIGH_WATERMARK = -1


async def stub_with_records(**configs: str) -> BrokerStub:
    """Return a leader of `t-0`, high watermark 3, log end 5, one live follower."""
    stub = BrokerStub(brokers=(1, 2))
    await stub.create("t", [[1, 2]], **configs)
    stub.append("t", 1, 2, 3)
    stub.followed("t")
    stub.append("t", 4, 5)
    return stub


async def delete(stub: BrokerStub, *offsets: int, topic: str = "t", timeout_ms: int = 0) -> list[tuple[ErrorCode, int]]:
    """Ask for offsets of partition 0, the last of which counts; return codes and watermarks."""
    partitions = [{"partition_index": 0, "offset": offset} for offset in offsets]
    answer = await stub.ask(
        ApiKey.DELETE_RECORDS, 2, topics=[{"name": topic, "partitions": partitions}], timeout=timeout_ms
    )
    (results,) = [each.partitions for each in answer.topics]
    return [(code(each), each.low_watermark) for each in results]


async def test_response_waits_for_followers_to_advance_their_log_start_offset() -> None:
    stub = await stub_with_records()
    waiting = asyncio.ensure_future(delete(stub, 3, timeout_ms=60_000))
    await asyncio.sleep(0)
    assert (stub.hosted("t").log.log_start_offset, waiting.done()) == (3, False)
    stub.followed("t")
    assert await waiting == [(ErrorCode.NONE, 3)]
    stub.close()


async def test_offset_minus_one_deletes_to_the_high_watermark_ignoring_fenced_replicas() -> None:
    stub = await stub_with_records()
    stub.fence(2)
    assert await delete(stub, HIGH_WATERMARK) == [(ErrorCode.NONE, 5)]
    stub.close()


async def test_timeout_returns_the_current_low_watermark() -> None:
    """When the time is up the records are gone here, and a follower still has them."""
    stub = await stub_with_records()
    assert await delete(stub, 3) == [(ErrorCode.REQUEST_TIMED_OUT, 0)]
    assert stub.hosted("t").log.log_start_offset == 3
    stub.close()


async def test_low_watermark_of_a_timeout_ignores_fenced_replicas() -> None:
    stub = BrokerStub(brokers=(1, 2, 3))
    await stub.create("t", [[1, 2, 3]])
    stub.append("t", 1, 2, 3)
    stub.followed("t")
    stub.fence(3)
    await delete(stub, 2)
    stub.hosted("t").leader.progress[2].log_start_offset = 2
    assert await delete(stub, 3) == [(ErrorCode.REQUEST_TIMED_OUT, 2)]
    stub.close()


@pytest.mark.parametrize("offset", [4, 6, -2])
async def test_offset_out_of_range_deletes_no_records(offset: int) -> None:
    stub = await stub_with_records()
    assert await delete(stub, offset) == [(ErrorCode.OFFSET_OUT_OF_RANGE, -1)]
    assert stub.hosted("t").log.log_start_offset == 0
    stub.close()


async def test_partition_listed_twice_in_delete_records_uses_the_last_offset_given() -> None:
    stub = await stub_with_records()
    assert await delete(stub, 3, 9) == [(ErrorCode.OFFSET_OUT_OF_RANGE, -1)]
    stub.close()


async def test_delete_records_on_a_compacted_topic_is_a_policy_violation() -> None:
    stub = await stub_with_records(cleanup_policy="compact")
    assert await delete(stub, 0) == [(ErrorCode.POLICY_VIOLATION, -1)]
    stub.close()


async def test_delete_records_works_with_an_empty_cleanup_policy() -> None:
    stub = await stub_with_records(cleanup_policy="")
    stub.fence(2)
    assert await delete(stub, 2) == [(ErrorCode.NONE, 2)]
    stub.close()


@pytest.mark.parametrize(
    ("topic", "want"),
    [
        ("nope", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        ("__consumer_offsets", ErrorCode.INVALID_TOPIC_EXCEPTION),
        ("elsewhere", ErrorCode.NOT_LEADER_OR_FOLLOWER),
    ],
)
async def test_delete_records_rejects_unknown_internal_and_non_leader_partitions(topic: str, want: ErrorCode) -> None:
    stub = await stub_with_records()
    await stub.create("elsewhere", [[2]])
    assert await delete(stub, 0, topic=topic) == [(want, -1)]
    stub.close()
