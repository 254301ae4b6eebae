"""WriteTxnMarkers, by leaders."""

from minikafka.core.base.errors import ErrorCode
from tests.support.broker_stub import BrokerStub
from tests.support.builders import producer_batch
from tests.unit.broker.apis.transacting import MARKERS, marks, transacting


async def write(
    stub: BrokerStub, *indexes: int, epoch: int = 0, coordinator_epoch: int = 3, transaction_version: int = 0
) -> list[ErrorCode]:
    """Write a commit of producer 7; return the codes."""
    marker = {
        "producer_id": 7,
        "producer_epoch": epoch,
        "transaction_result": True,
        "topics": [{"name": "t", "partition_indexes": indexes}],
        "coordinator_epoch": coordinator_epoch,
        "transaction_version": transaction_version,
    }
    answer = await stub.ask(MARKERS, 2, markers=[marker])
    return [
        ErrorCode(int(each.error_code))
        for found in answer.markers
        for topic in found.topics
        for each in topic.partitions
    ]


async def test_unknown_partition_does_not_block_markers_for_the_others() -> None:
    stub = await transacting()
    unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert await write(stub, 0, 9) == [ErrorCode.NONE, unknown]
    assert marks(stub) == [(7, 0, True)]
    stub.close()


async def test_markers_with_an_old_coordinator_or_producer_epoch_are_fenced() -> None:
    stub = await transacting()
    assert await write(stub, 0, epoch=1) == [ErrorCode.NONE]
    assert await write(stub, 0, epoch=1, coordinator_epoch=2) == [ErrorCode.TRANSACTION_COORDINATOR_FENCED]
    assert await write(stub, 0, epoch=0) == [ErrorCode.INVALID_PRODUCER_EPOCH]
    assert len(marks(stub)) == 1
    stub.close()


async def test_late_marker_does_not_end_the_next_transaction() -> None:
    """With an epoch for each transaction, the marker of an open one has a later epoch."""
    stub = await transacting()
    log = stub.hosted("t").log
    for epoch in (0, 1):
        batch = producer_batch(0, producer_id=7, epoch=epoch, transactional=True)
        log.append_as_leader(batch, 0, now_timestamp_ms=0)
        late = [ErrorCode.INVALID_PRODUCER_EPOCH]
        assert await write(stub, 0, epoch=epoch, transaction_version=2) == late
        assert await write(stub, 0, epoch=epoch + 1, transaction_version=2) == [ErrorCode.NONE]
        assert await write(stub, 0, epoch=epoch + 1, transaction_version=2) == [ErrorCode.NONE]
    stub.close()
