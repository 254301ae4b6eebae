"""ListOffsets: special timestamps, lookups by time, and visibility limits."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code
from tests.support.builders import producer_batch

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, TIERED, FUTURE = -1, -2, -3, -4, -5, -6
CONSUMER, DEBUGGING = -1, -2


async def stub_with_records() -> BrokerStub:
    """Return a leader of `t-0` with offsets 0-4, of which followers have 0-2."""
    stub = BrokerStub()
    await stub.create("t", [[1, 2, 3]])
    stub.append("t", 1000, 3000, 2000)
    stub.followed("t")
    stub.append("t", 4000, 5000)
    return stub


async def look_up(
    stub: BrokerStub, *timestamps: int, version: int = 10, replica_id: int = CONSUMER, **more: Any
) -> Any:
    """Return the answers for partitions 0, 1, ... of `t`, one timestamp each."""
    partitions = [
        {"partition_index": index, "timestamp": timestamp, **more} for index, timestamp in enumerate(timestamps)
    ]
    topics = [{"name": "t", "partitions": partitions}]
    answer = await stub.ask(ApiKey.LIST_OFFSETS, version, replica_id=replica_id, topics=topics)
    stub.close()
    return answer.topics[0].partitions


@pytest.mark.parametrize(
    ("timestamp", "want"),
    [
        (LATEST, (-1, 3, 0)),
        (EARLIEST, (-1, 0, 0)),
        (EARLIEST_LOCAL, (-1, 0, 0)),
        (TIERED, (-1, -1, -1)),
        (0, (1000, 0, 0)),
        (1001, (3000, 1, 0)),
        (3000, (3000, 1, 0)),
        # Above the high watermark: not there yet for a consumer.
        (3001, (-1, -1, -1)),
        (MAX_TIMESTAMP, (-1, -1, -1)),
    ],
)
async def test_consumer_sees_nothing_beyond_the_high_watermark(timestamp: int, want: tuple[int, int, int]) -> None:
    (found,) = await look_up(await stub_with_records(), timestamp)
    assert code(found) == ErrorCode.NONE
    assert (found.timestamp, found.offset, found.leader_epoch) == want


@pytest.mark.parametrize(
    ("timestamp", "want"), [(LATEST, (-1, 5, 0)), (MAX_TIMESTAMP, (5000, 4, 0)), (3001, (4000, 3, 0))]
)
@pytest.mark.parametrize("replica_id", [2, DEBUGGING])
async def test_list_offsets_from_a_replica_sees_offsets_up_to_the_log_end(
    replica_id: int, timestamp: int, want: tuple[int, int, int]
) -> None:
    (found,) = await look_up(await stub_with_records(), timestamp, replica_id=replica_id)
    assert (found.timestamp, found.offset, found.leader_epoch) == want


@pytest.mark.parametrize(
    ("version", "timestamp"), [(6, MAX_TIMESTAMP), (7, EARLIEST_LOCAL), (8, TIERED), (10, FUTURE), (10, -99)]
)
async def test_sentinel_timestamp_too_new_for_the_request_version_gets_unsupported_version(
    version: int, timestamp: int
) -> None:
    (found,) = await look_up(await stub_with_records(), timestamp, version=version)
    assert code(found) == ErrorCode.UNSUPPORTED_VERSION


async def test_duplicate_partition_gets_one_invalid_request_error() -> None:
    stub = await stub_with_records()
    twice = {"name": "t", "partitions": [{"partition_index": 0, "timestamp": LATEST}]}
    answer = await stub.ask(ApiKey.LIST_OFFSETS, 10, replica_id=CONSUMER, topics=[twice, twice])
    stub.close()
    ((found,),) = [topic.partitions for topic in answer.topics]
    assert code(found) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize(
    ("epoch", "want"), [(-1, ErrorCode.NONE), (0, ErrorCode.NONE), (1, ErrorCode.UNKNOWN_LEADER_EPOCH)]
)
async def test_newer_leader_epoch_gets_unknown_leader_epoch(epoch: int, want: ErrorCode) -> None:
    """An epoch of -1 skips the check (KIP-320)."""
    stub = await stub_with_records()
    (found,) = await look_up(stub, LATEST, current_leader_epoch=epoch)
    assert code(found) == want


async def test_list_offsets_fails_for_unknown_partitions_and_on_followers() -> None:
    stub = BrokerStub()
    await stub.create("t", [[2, 1]])
    found = await look_up(stub, LATEST, LATEST)
    assert [code(each) for each in found] == [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]


async def test_follower_serves_list_offsets_for_the_debugging_replica_id() -> None:
    """Replica id -2 may look into a follower's log."""
    stub = BrokerStub()
    await stub.create("t", [[2, 1]])
    (found,) = await look_up(stub, LATEST, replica_id=DEBUGGING)
    assert (code(found), found.offset) == (ErrorCode.NONE, 0)


async def new_leader_behind() -> BrokerStub:
    """Return a leader whose high watermark, 3, is below the start of its epoch, 5."""
    stub = await stub_with_records()
    leader = stub.hosted("t").leader
    assert leader is not None
    leader.leader_epoch_start_offset = 5
    return stub


@pytest.mark.parametrize(
    ("version", "want"), [(4, ErrorCode.LEADER_NOT_AVAILABLE), (5, ErrorCode.OFFSET_NOT_AVAILABLE)]
)
@pytest.mark.parametrize("timestamp", [LATEST, 3001, 9999])
async def test_latest_offset_is_unavailable_until_a_new_leaders_high_watermark_catches_up(
    timestamp: int, version: int, want: ErrorCode
) -> None:
    """Otherwise it could return an offset below what consumers have already read."""
    (found,) = await look_up(await new_leader_behind(), timestamp, version=version)
    assert code(found) == want


@pytest.mark.parametrize(("timestamp", "offset"), [(EARLIEST, 0), (1000, 0), (2500, 1)])
async def test_new_leader_with_a_lagging_high_watermark_still_lists_offsets_below_it(
    timestamp: int, offset: int
) -> None:
    (found,) = await look_up(await new_leader_behind(), timestamp)
    assert (code(found), found.offset) == (ErrorCode.NONE, offset)


async def test_replica_gets_the_log_end_offset_even_if_the_high_watermark_lags() -> None:
    (found,) = await look_up(await new_leader_behind(), LATEST, replica_id=2)
    assert (code(found), found.offset) == (ErrorCode.NONE, 5)


async def test_new_empty_partition_has_a_latest_offset_immediately() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    (found,) = await look_up(stub, LATEST)
    assert (code(found), found.offset, found.leader_epoch) == (ErrorCode.NONE, 0, 0)


async def test_unknown_isolation_level_is_a_partition_level_error() -> None:
    stub = await stub_with_records()
    topics = [{"name": "t", "partitions": [{"partition_index": 0, "timestamp": LATEST}]}]
    answer = await stub.ask(ApiKey.LIST_OFFSETS, 10, replica_id=CONSUMER, isolation_level=7, topics=topics)
    stub.close()
    assert code(answer.topics[0].partitions[0]) == ErrorCode.UNKNOWN_SERVER_ERROR


@pytest.mark.parametrize("epoch", [-2, -7])
async def test_leader_epoch_below_minus_one_is_fenced(epoch: int) -> None:
    """Only -1 skips the check. Fetch is less strict."""
    (found,) = await look_up(await stub_with_records(), EARLIEST, current_leader_epoch=epoch)
    assert code(found) == ErrorCode.FENCED_LEADER_EPOCH


async def test_topic_without_partitions_is_omitted_from_the_response() -> None:
    stub = await stub_with_records()
    topics = [
        {"name": "t", "partitions": []},
        {"name": "nope", "partitions": [{"partition_index": 0, "timestamp": LATEST}]},
    ]
    answer = await stub.ask(ApiKey.LIST_OFFSETS, 7, replica_id=CONSUMER, topics=topics)
    stub.close()
    assert [topic.name for topic in answer.topics] == ["nope"]


@pytest.mark.parametrize(("isolation_level", "latest"), [(0, 6), (1, 5)])
async def test_read_committed_lookup_stops_at_the_last_stable_offset(isolation_level: int, latest: int) -> None:
    stub = await stub_with_records()
    batch = producer_batch(0, timestamp_ms=9_999, transactional=True)
    stub.hosted("t").log.append_as_leader(batch, 0, now_timestamp_ms=0)
    stub.followed("t")
    asked = {"isolation_level": isolation_level, "replica_id": CONSUMER}
    found = []
    for timestamp in (LATEST, 9_999):
        partitions = [{"partition_index": 0, "timestamp": timestamp}]
        topics = [{"name": "t", "partitions": partitions}]
        answer = await stub.ask(ApiKey.LIST_OFFSETS, 10, topics=topics, **asked)
        found.append(answer.topics[0].partitions[0].offset)
    stub.close()
    assert found == [latest, latest - 1 if isolation_level == 0 else -1]
