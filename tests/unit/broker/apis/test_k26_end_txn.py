"""EndTxn: the decision, then the markers."""

import pytest

from minikafka.core.base.errors import ErrorCode
from tests.support.broker_stub import code, registered
from tests.unit.broker.apis.transacting import END, add, end, init, marks, transacting


@pytest.mark.parametrize("committed", [True, False])
@pytest.mark.parametrize("version", registered(END))
async def test_end_txn_writes_a_marker_to_every_partition(version: int, committed: bool) -> None:
    """From version 5, the markers and the response have the bumped epoch."""
    stub = await transacting()
    _, *producer = await init(stub)
    assert await add(stub, (producer[0], 0), 0, 1) == [ErrorCode.NONE] * 2
    answer = await end(stub, (producer[0], 0), committed=committed, version=version)
    assert code(answer) is ErrorCode.NONE
    epoch = 1 if version >= 5 else 0
    if version >= 5:
        assert (answer.producer_id, answer.producer_epoch) == (producer[0], 1)
    assert marks(stub) == []
    await stub.run_spawned()
    for index in (0, 1):
        assert marks(stub, index) == [(producer[0], epoch, committed)]
    assert await add(stub, (producer[0], epoch), 0) == [ErrorCode.NONE]
    stub.close()


@pytest.mark.parametrize(("version", "want"), [(1, ErrorCode.INVALID_PRODUCER_EPOCH), (2, ErrorCode.PRODUCER_FENCED)])
async def test_fenced_producer_error_code_depends_on_the_version(version: int, want: ErrorCode) -> None:
    """KIP-588: PRODUCER_FENCED is newer than the API."""
    stub = await transacting()
    _, producer_id, _ = await init(stub)
    await init(stub)
    assert code(await end(stub, (producer_id, 0), version=version)) is want
    stub.close()


async def test_requests_get_concurrent_transactions_until_the_markers_are_written() -> None:
    stub = await transacting({"shortcuts.enable": False})
    _, producer_id, epoch = await init(stub)
    await add(stub, (producer_id, epoch), 0)
    await end(stub, (producer_id, epoch))
    busy = ErrorCode.CONCURRENT_TRANSACTIONS
    assert code(await end(stub, (producer_id, epoch))) is busy
    assert await add(stub, (producer_id, epoch), 1) == [busy]
    assert (await init(stub))[0] is busy
    await stub.run_spawned()
    assert code(await end(stub, (producer_id, epoch))) is ErrorCode.NONE
    assert (await init(stub))[0] is ErrorCode.NONE
    stub.close()
