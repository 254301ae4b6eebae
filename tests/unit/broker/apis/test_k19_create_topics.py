"""CreateTopics: from the request to the controller and back."""

from typing import Any

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TIMEOUT_MS = 1000


def topic(name: str, partitions: int = 2, factor: int = 3, **more: Any) -> dict[str, Any]:
    """Return a topic of a request."""
    return {"name": name, "num_partitions": partitions, "replication_factor": factor, **more}


async def create(stub: BrokerStub, version: int, *topics: dict[str, Any], **more: Any) -> Any:
    """Return the topics of the answer."""
    answer = await stub.ask(ApiKey.CREATE_TOPICS, version, topics=topics, **{"timeout": TIMEOUT_MS, **more})
    stub.close()
    return answer.topics


async def test_create_topics_response_has_topic_id_counts_and_configs() -> None:
    stub = BrokerStub()
    configs = [{"name": "retention.ms", "value": "1000"}]
    (created,) = await create(stub, 7, topic("t", configs=configs))
    assert code(created) == ErrorCode.NONE
    assert created.topic_id == stub.image.topics["t"].topic_id
    assert (created.num_partitions, created.replication_factor) == (2, 3)
    entries = {each.name: each for each in created.configs}
    assert (entries["retention.ms"].value, entries["retention.ms"].config_source) == ("1000", 1)
    assert entries["cleanup.policy"].config_source == 5
    assert min(each.config_source for each in created.configs) > 0


async def test_invalid_topic_does_not_fail_the_other_topics() -> None:
    """The configs of a rejected topic are empty, never null."""
    stub = BrokerStub()
    answers = await create(stub, 5, topic("a b"), topic("t"), topic("u", factor=4))
    codes = {each.name: code(each) for each in answers}
    assert codes == {
        "a b": ErrorCode.INVALID_TOPIC_EXCEPTION,
        "t": ErrorCode.NONE,
        "u": ErrorCode.INVALID_REPLICATION_FACTOR,
    }
    assert sorted(stub.image.topics) == ["t"]
    assert [each.configs for each in answers if each.name != "t"] == [(), ()]


async def test_validate_only_rejects_an_invalid_config() -> None:
    bad = topic("t", configs=[{"name": "nope", "value": "1"}])
    (refused,) = await create(BrokerStub(), 7, bad, validate_only=True)
    assert code(refused) == ErrorCode.INVALID_CONFIG


async def test_validate_only_creates_no_topic() -> None:
    stub = BrokerStub()
    (valid,) = await create(stub, 7, topic("t"), validate_only=True)
    assert (code(valid), valid.num_partitions) == (ErrorCode.NONE, 2)
    assert stub.image.topics == {}


async def test_assignment_of_replicas_is_honoured() -> None:
    stub = BrokerStub()
    manual = [{"partition_index": 1, "broker_ids": [3]}, {"partition_index": 0, "broker_ids": [2]}]
    await create(stub, 2, topic("t", -1, -1, assignments=manual))
    assert [each.replicas for each in stub.image.topics["t"].partitions] == [(2,), (3,)]


@pytest.mark.parametrize("timeout_ms", [0, -1])
async def test_non_positive_timeout_creates_no_topic(timeout_ms: int) -> None:
    stub = BrokerStub()
    answers = await create(stub, 7, topic("t"), topic("t"), timeout=timeout_ms)
    assert [(each.name, code(each)) for each in answers] == [("t", ErrorCode.REQUEST_TIMED_OUT)]
    assert stub.image.topics == {}


async def test_create_topics_is_forwarded_to_the_controller() -> None:
    stub = BrokerStub(controller_id=2)
    (created,) = await create(stub, 7, topic("t"))
    assert (code(created), stub.forwarded) == (ErrorCode.NONE, [19])
