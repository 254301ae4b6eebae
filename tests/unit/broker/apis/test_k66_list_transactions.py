"""ListTransactions and DescribeTransactions."""

import asyncio
from typing import Any

from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code
from tests.unit.broker.apis.transacting import add, end, init, transacting


async def listed(stub: BrokerStub, version: int = 2, **fields: Any) -> list[tuple[str, str]]:
    """Return names and states."""
    answer = await stub.ask(ApiKey.LIST_TRANSACTIONS, version, **fields)
    return [(each.transactional_id, each.transaction_state) for each in answer.transaction_states]


async def test_list_transactions_filters_by_state_producer_id_and_pattern() -> None:
    stub = await transacting()
    _, producer_id, _ = await init(stub)
    assert await listed(stub, 0) == [("x", "Empty")]
    assert await listed(stub, state_filters=["Ongoing"]) == []
    assert await listed(stub, producer_id_filters=[producer_id + 1]) == []
    assert await listed(stub, transactional_id_pattern="[xy]") == [("x", "Empty")]
    assert await listed(stub, transactional_id_pattern="y") == []
    answer = await stub.ask(ApiKey.LIST_TRANSACTIONS, 2, state_filters=["Gone"])
    assert (answer.unknown_state_filters, answer.transaction_states) == (("Gone",), ())
    refused = await stub.ask(ApiKey.LIST_TRANSACTIONS, 2, transactional_id_pattern="(")
    assert code(refused) is ErrorCode.INVALID_REGULAR_EXPRESSION
    stub.close()


async def test_describe_transactions_returns_producer_state_and_partitions() -> None:
    stub = await transacting()
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 1, 0)
    answer = await stub.ask(ApiKey.DESCRIBE_TRANSACTIONS, 0, transactional_ids=["x", "y", ""])
    stub.close()
    found, unknown, nameless = answer.transaction_states
    assert (found.producer_id, found.producer_epoch) == (producer_id, epoch)
    assert (found.transaction_state, found.topics[0].partitions) == ("Ongoing", (0, 1))
    assert code(unknown) is ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
    assert code(nameless) is ErrorCode.INVALID_REQUEST


async def test_describe_transactions_lists_partitions_still_awaiting_a_marker() -> None:
    """Partition 1 has another leader, which this broker does not reach."""
    stub = BrokerStub()
    await stub.create(TRANSACTIONS_TOPIC, [[1]])
    await stub.create("t", [[1], [2]])
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 0, 1)
    await end(stub, (producer_id, epoch))
    loop = asyncio.get_running_loop()
    writing = [loop.create_task(each) for each in stub.spawned]
    shown = []
    while (1,) not in shown and len(shown) < 1_000:
        await asyncio.sleep(0)
        answer = await stub.ask(ApiKey.DESCRIBE_TRANSACTIONS, 0, transactional_ids=["x"])
        shown.append(answer.transaction_states[0].topics[0].partitions)
    for task in writing:
        task.cancel()
    await asyncio.wait(writing)
    stub.close()
    assert (shown[0], shown[-1]) == ((0, 1), (1,))
