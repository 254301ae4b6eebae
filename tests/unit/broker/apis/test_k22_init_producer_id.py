"""InitProducerId: ids for idempotent producers, and request validation."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TRANSACTION_TIMEOUT_MAX_MS = 900_000


async def init(stub: BrokerStub, version: int = 5, **fields: Any) -> tuple[ErrorCode, int, int]:
    """Return code, producer id and epoch of the answer."""
    asked = {"transactional_id": None, "transaction_timeout": 1000, **fields}
    answer = await stub.ask(ApiKey.INIT_PRODUCER_ID, version, **asked)
    stub.close()
    return code(answer), answer.producer_id, answer.producer_epoch


@pytest.mark.parametrize("version", [0, 5])
async def test_no_two_producers_get_the_same_id(version: int) -> None:
    """Each call gives a new id at epoch 0."""
    stub = BrokerStub()
    first, second = await init(stub, version), await init(stub, version)
    assert (first[0], first[2]) == (second[0], second[2]) == (ErrorCode.NONE, 0)
    assert first[1] != second[1]


async def test_idempotent_producer_gets_a_new_id_when_it_reinitializes() -> None:
    error, producer_id, epoch = await init(BrokerStub(), producer_id=5, producer_epoch=7)
    assert (error, epoch) == (ErrorCode.NONE, 0)
    assert producer_id != 5


@pytest.mark.parametrize(
    ("fields", "want"),
    [
        ({"producer_id": 5}, ErrorCode.INVALID_REQUEST),
        ({"producer_epoch": 5}, ErrorCode.INVALID_REQUEST),
        ({"transactional_id": ""}, ErrorCode.INVALID_REQUEST),
        ({"transactional_id": "x", "transaction_timeout": 0}, ErrorCode.INVALID_TRANSACTION_TIMEOUT),
        (
            {"transactional_id": "x", "transaction_timeout": TRANSACTION_TIMEOUT_MAX_MS + 1},
            ErrorCode.INVALID_TRANSACTION_TIMEOUT,
        ),
        ({"transactional_id": "x", "transaction_timeout": TRANSACTION_TIMEOUT_MAX_MS}, ErrorCode.NOT_COORDINATOR),
    ],
)
async def test_init_producer_id_errors_return_no_id_or_epoch(fields: dict[str, Any], want: ErrorCode) -> None:
    assert await init(BrokerStub(), **fields) == (want, -1, -1)
