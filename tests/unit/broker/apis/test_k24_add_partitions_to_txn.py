"""AddPartitionsToTxn, for producers and for leaders that verify."""

import pytest

from minikafka.core.base.errors import ErrorCode
from tests.unit.broker.apis.transacting import ADD, add, end, init, transacting


async def test_unknown_partition_prevents_adding_the_others() -> None:
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    assert await add(stub, (producer_id, epoch), 0, 9) == [
        ErrorCode.OPERATION_NOT_ATTEMPTED,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]
    stub.close()


async def test_wrong_producer_id_or_epoch_cannot_add_partitions() -> None:
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    stranger = await add(stub, (producer_id + 1, epoch), 0)
    assert stranger == [ErrorCode.INVALID_PRODUCER_ID_MAPPING]
    for version, want in ((1, ErrorCode.INVALID_PRODUCER_EPOCH), (2, ErrorCode.PRODUCER_FENCED)):
        assert await add(stub, (producer_id, 7), 0, version=version) == [want]
    stub.close()


async def test_several_transactions_are_verified_in_one_request() -> None:
    """Each by itself; nothing is added (KIP-890)."""
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 0)
    transactions = [
        {
            "transactional_id": name,
            "producer_id": producer_id,
            "producer_epoch": epoch,
            "verify_only": True,
            "topics": [{"name": "t", "partitions": [0, 1]}],
        }
        for name in ("x", "y")
    ]
    answer = await stub.ask(ADD, 5, transactions=transactions)
    found = [
        ErrorCode(int(each.partition_error_code))
        for result in answer.results_by_transaction
        for topic in result.topic_results
        for each in topic.results_by_partition
    ]
    unknown = ErrorCode.INVALID_PRODUCER_ID_MAPPING
    assert found == [ErrorCode.NONE, ErrorCode.TRANSACTION_ABORTABLE, unknown, unknown]
    await end(stub, (producer_id, epoch))
    stub.close()


@pytest.mark.parametrize("verify_only", [True, False])
async def test_unknown_partition_error_takes_precedence_over_an_unknown_producer_id(verify_only: bool) -> None:
    stub = await transacting()
    transaction = {
        "transactional_id": "stranger",
        "producer_id": 5,
        "producer_epoch": 0,
        "verify_only": verify_only,
        "topics": [{"name": "t", "partitions": [0, 9]}],
    }
    answer = await stub.ask(ADD, 5, transactions=[transaction])
    (topic,) = answer.results_by_transaction[0].topic_results
    found = [ErrorCode(int(each.partition_error_code)) for each in topic.results_by_partition]
    assert found == [ErrorCode.OPERATION_NOT_ATTEMPTED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
    stub.close()
