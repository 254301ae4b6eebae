"""DescribeProducers: the producer state of a replica."""

from typing import Any

from minikafka.core.base.errors import ErrorCode
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code
from tests.support.builders import producer_batch


async def described(stub: BrokerStub, name: str, *indexes: int) -> list[Any]:
    """Return what is told of partitions of one topic."""
    topics = [{"name": name, "partition_indexes": list(indexes)}]
    answer = await stub.ask(ApiKey.DESCRIBE_PRODUCERS, 0, topics=topics)
    stub.close()
    assert [topic.name for topic in answer.topics] == [name]
    return list(answer.topics[0].partitions)


async def test_producers_are_described_with_last_sequence_and_open_transaction() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1]])
    log = stub.hosted("t").log
    marker = build_marker(7, 3, EndTransactionMarker(committed=True, coordinator_epoch=4), 80)
    for batch in (
        producer_batch(0, 2, producer_id=9, timestamp_ms=50),
        producer_batch(5, producer_id=7, epoch=3, timestamp_ms=60, transactional=True),
        marker,
        producer_batch(0, producer_id=8, timestamp_ms=70, transactional=True),
    ):
        log.append_as_leader(batch, 0, now_timestamp_ms=0)
    (partition,) = await described(stub, "t", 0)
    assert code(partition) == ErrorCode.NONE
    got = [
        (
            told.producer_id,
            told.producer_epoch,
            told.last_sequence,
            told.last_timestamp,
            told.coordinator_epoch,
            told.current_txn_start_offset,
        )
        for told in partition.active_producers
    ]
    assert got == [(7, 3, 5, 80, 4, -1), (8, 0, 0, 70, -1, 4), (9, 0, 1, 50, -1, -1)]


async def test_follower_can_serve_describe_producers() -> None:
    stub = BrokerStub()
    await stub.create("t", [[2, 1]])
    (partition,) = await described(stub, "t", 0)
    assert (code(partition), partition.active_producers) == (ErrorCode.NONE, ())


async def test_non_local_partition_gets_not_leader_and_a_missing_one_unknown_topic_or_partition() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1], [2]])
    got = [code(each) for each in await described(stub, "t", 1, 2)]
    assert got == [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]


async def test_invalid_topic_name_is_rejected_with_an_error_message_that_contains_the_name() -> None:
    (partition,) = await described(BrokerStub(), "a/b", 0)
    assert code(partition) == ErrorCode.INVALID_TOPIC_EXCEPTION
    assert "a/b" in partition.error_message
