"""CreatePartitions: more partitions, each topic on its own."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code


async def grow(stub: BrokerStub, *topics: dict[str, object], version: int = 3, **more: object) -> dict[str, ErrorCode]:
    """Return the error code of each topic."""
    answer = await stub.ask(ApiKey.CREATE_PARTITIONS, version, topics=topics, **{"timeout": 1000, **more})
    stub.close()
    return {each.name: code(each) for each in answer.results}


@pytest.mark.parametrize("version", [0, 3])
async def test_create_partitions_grows_a_topic_to_the_requested_total(version: int) -> None:
    stub = BrokerStub()
    await stub.create("t", [[1, 2]])
    await stub.create("same", [[1]])
    codes = await grow(
        stub,
        {"name": "t", "count": 3, "assignments": None},
        {"name": "same", "count": 1, "assignments": None},
        {"name": "nope", "count": 3, "assignments": None},
        version=version,
    )
    assert codes == {
        "t": ErrorCode.NONE,
        "same": ErrorCode.INVALID_PARTITIONS,
        "nope": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    }
    assert len(stub.image.topics["t"].partitions) == 3


async def test_manual_assignment_applies_to_the_new_partitions_only() -> None:
    stub = BrokerStub()
    await stub.create("t", [[1, 2]])
    await grow(stub, {"name": "t", "count": 2, "assignments": [{"broker_ids": [3, 1]}]})
    assert [each.replicas for each in stub.image.topics["t"].partitions] == [(1, 2), (3, 1)]


async def test_empty_assignment_list_is_rejected() -> None:
    """Only null lets the controller choose the replicas."""
    stub = BrokerStub()
    await stub.create("t", [[1, 2]])
    codes = await grow(stub, {"name": "t", "count": 2, "assignments": []})
    assert codes == {"t": ErrorCode.INVALID_REPLICA_ASSIGNMENT}


@pytest.mark.parametrize(
    ("more", "want"), [({"validate_only": True}, ErrorCode.NONE), ({"timeout": 0}, ErrorCode.REQUEST_TIMED_OUT)]
)
async def test_validate_only_or_zero_timeout_adds_no_partitions(more: dict[str, object], want: ErrorCode) -> None:
    stub = BrokerStub()
    await stub.create("t", [[1, 2]])
    topic = {"name": "t", "count": 2, "assignments": None}
    assert await grow(stub, topic, **more) == {"t": want}
    assert len(stub.image.topics["t"].partitions) == 1
