"""ShareFetch: records for one member at a time."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code, registered
from tests.support.builders import producer_batch
from tests.support.share_stub import MEMBER, acknowledge, beat, fetch, join, sharing

pytestmark = pytest.mark.realtime

OTHER = "AAAAAAAAAAAAAAAAAAAAAg"
ACCEPT, RELEASE = 1, 2


async def reading(**config: Any) -> BrokerStub:
    """Return a broker with a member of `g` whose share partition starts at offset 0."""
    stub = await sharing(**config)
    await join(stub)
    answer = await fetch(stub, 0)
    assert code(answer) is ErrorCode.NONE
    assert partition(await fetch(stub, 0)).error_code == 0
    return stub


def partition(answer: Any) -> Any:
    """Return what is said of the one partition."""
    [topic] = answer.responses
    [found] = topic.partitions
    return found


def acquired(answer: Any) -> list[tuple[int, int, int]]:
    """Return what a member got of the one partition."""
    return [
        (each.first_offset, each.last_offset, each.delivery_count)
        for topic in answer.responses
        for each in topic.partitions[0].acquired_records
    ]


@pytest.mark.parametrize("version", registered(ApiKey.SHARE_FETCH))
async def test_records_are_acquired_by_only_one_member(version: int) -> None:
    stub = await reading()
    stub.append("t", 1, 2)
    stub.append("t", 3)
    answer = await fetch(stub, 1)
    other = await fetch(stub, 0, OTHER)
    stub.close()
    log = stub.hosted("t").log
    found = log.read(0, 10_000, 3, at_least_one=True)
    assert partition(answer).records == b"".join(each.view for each in found.batches)
    assert acquired(answer) == [(0, 2, 1)]
    assert acquired(other) == []


async def test_share_fetch_returns_only_batches_with_acquired_records() -> None:
    stub = await reading()
    for each in range(3):
        stub.append("t", each)
    assert acquired(await fetch(stub, 1, max_records=1)) == [(0, 0, 1)]
    answer = await fetch(stub, 0, OTHER, max_records=1)
    stub.close()
    assert acquired(answer) == [(1, 1, 1)]
    found = stub.hosted("t").log.read(1, 1, 3, at_least_one=True)
    assert partition(answer).records == bytes(found.batches[0].view)


@pytest.mark.parametrize(
    ("level", "before_the_end", "after_it"),
    [("read_uncommitted", [(0, 4, 1)], [(5, 5, 1)]), ("read_committed", [(1, 3, 1)], [(4, 5, 1)])],
)
async def test_share_fetch_honors_the_groups_isolation_level(
    level: str, before_the_end: list[tuple[int, int, int]], after_it: list[tuple[int, int, int]]
) -> None:
    """Those of open transactions wait, and those of aborted ones are never delivered."""
    stub = await reading()
    config = {"name": "share.isolation.level", "config_operation": 0, "value": level}
    resource = {"resource_type": 32, "resource_name": "g", "configs": [config]}
    await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)
    hosted = stub.hosted("t")
    assert hosted.leader is not None
    leader = hosted.leader

    def write(batch: Batch) -> None:
        """Append a batch, and let it be committed."""
        leader.append(batch, 1, stub.clock.wall_ms(), AppendOrigin.COORDINATOR)
        stub.replicas.on_appended(hosted, 1)

    def marker(producer_id: int, *, committed: bool) -> Batch:
        """Return the end of a producer's transaction."""
        return build_marker(producer_id, 0, EndTransactionMarker(committed, 0), 1_000)

    write(producer_batch(0, producer_id=1, transactional=True))
    write(marker(1, committed=False))
    write(producer_batch(0, producer_id=2, transactional=True))
    write(marker(2, committed=True))
    write(producer_batch(0, producer_id=3, transactional=True))
    assert acquired(await fetch(stub, 1)) == before_the_end
    write(marker(3, committed=True))
    assert acquired(await fetch(stub, 2)) == after_it
    stub.close()


async def test_share_fetch_applies_piggybacked_acknowledgements() -> None:
    """An accepted record is complete, and a released one goes to the next fetch."""
    stub = await reading()
    stub.append("t", 1, 2)
    await fetch(stub, 1)
    answer = await fetch(stub, 2, acks=[(0, 1, ACCEPT, RELEASE)])
    assert partition(answer).acknowledge_error_code == 0
    assert acquired(await fetch(stub, 0, OTHER)) == [(1, 1, 2)]
    stub.close()


async def test_acknowledging_another_members_record_gets_invalid_record_state() -> None:
    """The fetch in the same request still returns records."""
    stub = await reading()
    stub.append("t", 1)
    await fetch(stub, 1)
    other = await fetch(stub, 0, OTHER)
    assert acquired(other) == []
    stub.append("t", 2)
    answer = await fetch(stub, 1, OTHER, acks=[(0, 0, ACCEPT)])
    stub.close()
    assert partition(answer).acknowledge_error_code == ErrorCode.INVALID_RECORD_STATE
    assert acquired(answer) == [(1, 1, 1)]


@pytest.mark.parametrize("ack", [(0, 0, 7), (1, 0, ACCEPT), (0, 2, ACCEPT, ACCEPT), (0, 0), (-2, 0, ACCEPT)])
async def test_malformed_acknowledgements_are_refused(ack: tuple[int, ...]) -> None:
    stub = await reading()
    stub.append("t", 1, 2, 3)
    await fetch(stub, 1)
    answer = await fetch(stub, 2, acks=[ack])
    stub.close()
    assert partition(answer).acknowledge_error_code == ErrorCode.INVALID_REQUEST


async def test_expired_acquisition_lock_releases_records_to_another_member() -> None:
    stub = await reading(**{"group.share.record.lock.duration.ms": 15_000})
    stub.append("t", 1)
    await fetch(stub, 1)
    stub.clock.advance(15_000)
    stub.purgatory._on_timer()
    answer = await fetch(stub, 0, OTHER)
    stub.close()
    assert acquired(answer) == [(0, 0, 2)]


async def test_closing_a_share_session_releases_its_records() -> None:
    stub = await reading()
    stub.append("t", 1)
    await fetch(stub, 1)
    assert code(await fetch(stub, -1)) is ErrorCode.NONE
    assert acquired(await fetch(stub, 0, OTHER)) == [(0, 0, 2)]
    assert code(await fetch(stub, -1)) is ErrorCode.SHARE_SESSION_NOT_FOUND
    stub.close()


async def test_a_lost_connection_ends_the_session() -> None:
    """The broker keeps no share session in memory after its connection is lost."""
    stub = await reading()
    stub.append("t", 1)
    await fetch(stub, 1)
    stub.shares.on_disconnect(0)
    await stub.run_spawned()
    assert len(stub.shares.sessions) == 0
    stub.close()


async def test_delivery_count_grows_when_records_are_redelivered_after_a_disconnect() -> None:
    """Even a sole member's deliveries count, so a record that crashes readers is archived."""
    stub = await reading()
    stub.append("t", 1)
    assert acquired(await fetch(stub, 1)) == [(0, 0, 1)]
    for count in (2, 3):
        stub.shares.on_disconnect(0)
        await stub.run_spawned()
        await fetch(stub, 0, OTHER)  # loads what is stored
        assert acquired(await fetch(stub, 1, OTHER)) == [(0, 0, count)]
    stub.close()


async def test_share_fetch_validates_the_session_and_its_epoch() -> None:
    stub = await reading()
    assert code(await fetch(stub, 1, OTHER)) is ErrorCode.SHARE_SESSION_NOT_FOUND
    assert code(await fetch(stub, 5)) is ErrorCode.INVALID_SHARE_SESSION_EPOCH
    assert code(await fetch(stub, 0, acks=[(0, 0, ACCEPT)])) is ErrorCode.INVALID_REQUEST
    stub.close()


async def test_share_session_limit_is_enforced() -> None:
    """group.share.max.share.sessions is for all groups of a broker."""
    stub = await reading(**{"group.share.max.share.sessions": 1})
    assert code(await fetch(stub, 0)) is ErrorCode.NONE
    assert code(await fetch(stub, 0, OTHER)) is ErrorCode.SHARE_SESSION_LIMIT_REACHED
    stub.close()


async def test_share_fetch_gets_a_partition_error_for_an_unknown_group_or_partition_or_a_non_leader() -> None:
    stub = await reading()
    await stub.create("away", [[2]])
    unread = await fetch(stub, 0, OTHER, group_id="never", max_wait=1_000)
    assert partition(unread).error_code == ErrorCode.UNKNOWN_SERVER_ERROR
    for topic_id, index, want in (
        (stub.image.topics["away"].topic_id, 0, ErrorCode.NOT_LEADER_OR_FOLLOWER),
        (stub.image.topics["t"].topic_id, 9, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (None, 0, ErrorCode.UNKNOWN_TOPIC_ID),
    ):
        asked = {"partition_index": index, "acknowledgement_batches": []}
        topics = [{"topic_id": topic_id, "partitions": [asked]}]
        answer = await fetch(stub, 0, OTHER, topics=topics)
        found = partition(answer)
        assert found.error_code == want
        if want is ErrorCode.NOT_LEADER_OR_FOLLOWER:
            assert found.current_leader.leader_id == 2
            assert [node.node_id for node in answer.node_endpoints] == [2]
    stub.close()


async def test_new_leader_redelivers_only_unacknowledged_records() -> None:
    stub = await reading()
    stub.append("t", 1, 2, 3)
    await fetch(stub, 1)
    await acknowledge(stub, 2, (0, 0, ACCEPT))
    for live in tuple(stub.shares._runners.values()):
        live.stop_and_fail_pending_writes()
    await fetch(stub, 0, OTHER)
    answer = await fetch(stub, 1, OTHER)
    stub.close()
    assert acquired(answer) == [(1, 2, 1)]


async def test_share_groups_are_disabled_by_default_in_kafka_4_1() -> None:
    """`share.version` is 0 in a new cluster of Kafka 4.1."""
    stub = BrokerStub(release="4.1")
    await stub.create("t", [[1]])
    answer = await fetch(stub, 0)
    told = await acknowledge(stub, 1, (0, 0, ACCEPT))
    stub.close()
    assert code(answer) is ErrorCode.UNSUPPORTED_VERSION
    assert code(told) is ErrorCode.UNSUPPORTED_VERSION


async def test_member_can_acknowledge_after_leaving_the_group() -> None:
    """The partition leader keeps the session, independently of the group coordinator."""
    stub = await reading()
    stub.append("t", 1)
    await fetch(stub, 1)
    assert code(await beat(stub, 1, -1, MEMBER)) is ErrorCode.NONE
    told = await acknowledge(stub, 2, (0, 0, ACCEPT))
    stub.close()
    assert partition(told).error_code == 0


@pytest.mark.parametrize(("reset", "first"), [("earliest", 0), ("latest", None), ("by_duration:PT1H", 0)])
async def test_share_auto_offset_reset_sets_the_start_offset(reset: str, first: int | None) -> None:
    stub = await sharing()
    config = {"name": "share.auto.offset.reset", "config_operation": 0, "value": reset}
    resource = {"resource_type": 32, "resource_name": "g", "configs": [config]}
    [set_] = (await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)).responses
    assert code(set_) is ErrorCode.NONE
    await join(stub)
    stub.append("t", stub.clock.wall_ms())
    await fetch(stub, 0)
    stub.append("t", stub.clock.wall_ms())
    got = acquired(await fetch(stub, 1))
    stub.close()
    assert got[0][0] == (1 if first is None else first)


async def test_group_config_overrides_the_record_lock_duration() -> None:
    stub = await reading()
    config = {"name": "share.record.lock.duration.ms", "config_operation": 0, "value": "20000"}
    resource = {"resource_type": 32, "resource_name": "g", "configs": [config]}
    await stub.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, 1, resources=[resource], validate_only=False)
    stub.append("t", 1)
    answer = await fetch(stub, 1)
    [live] = stub.shares._runners.values()
    stub.close()
    assert answer.acquisition_lock_timeout.total_seconds() == 20
    assert live.share is not None
    assert live.share.next_deadline_ms() == stub.clock.monotonic_ms() + 20_000


async def test_share_fetch_returns_unknown_topic_or_partition_for_a_topic_deleted_during_the_session() -> None:
    stub = await reading()
    await stub.ask(ApiKey.DELETE_TOPICS, 5, topic_names=["t"], timeout=1_000)
    answer = await fetch(stub, 1)
    stub.close()
    assert partition(answer).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
