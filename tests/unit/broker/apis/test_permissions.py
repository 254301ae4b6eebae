"""What reaches a handler from a client with only some permissions, and what the client gets."""

from collections.abc import Awaitable
from types import SimpleNamespace
from typing import Any, cast

import pytest

from minikafka.broker.apis.registry import REGISTERED
from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.principal import Principal
from minikafka.core.security.authorization import CLUSTER_NAME, Operation, ResourceType
from minikafka.core.wire.fetch import FetchPartition, FetchRequest, FetchTopic
from minikafka.core.wire.shapes import build_request, build_response
from tests.support.broker_stub import BrokerStub
lazy from minikafka.broker.broker import Broker

FETCH, CREATE_TOPICS, DELETE_TOPICS, CREATE_PARTITIONS, DESCRIBE_QUORUM = 1, 19, 20, 37, 55
REFUSED = ErrorCode.TOPIC_AUTHORIZATION_FAILED
ONE = {"num_partitions": 1, "replication_factor": 1}


class Allowing:
    """Allows these operations on these resources to everybody."""

    def __init__(self, *allowed: tuple[Operation, str]) -> None:
        self.allowed = allowed

    def allows(
        self, principal: Principal, host: str, operation: Operation, resource_type: ResourceType, name: str
    ) -> bool:
        """Return True if the operation is listed."""
        return (operation, name) in self.allowed

    def allows_any_resource_of_type(
        self, principal: Principal, host: str, operation: Operation, resource_type: ResourceType
    ) -> bool:
        """Return True if the operation is listed for any resource."""
        return any(each == operation for each, _ in self.allowed)


async def ask(
    stub: BrokerStub, api_key: int, version: int, fields: dict[str, Any], *allowed: tuple[Operation, str]
) -> Any:
    """Return the response to a client with these permissions."""
    broker = cast("Broker", stub)
    context = RequestContext(broker, version, "c", 1, 0, authorizer=Allowing(*allowed))
    answer = REGISTERED[api_key].handler(build_request(api_key, version, fields), context)
    shape = await answer if isinstance(answer, Awaitable) else answer
    return build_response(api_key, version, shape)


def codes(results: Any) -> dict[str | None, ErrorCode]:
    """Return the error code of each topic."""
    return {each.name: each.error_code for each in results}


async def test_only_permitted_topics_are_created() -> None:
    """Configs are shown only to clients that may describe them."""
    stub = BrokerStub()
    fields = {"topics": [{"name": name, **ONE} for name in "abc"], "timeout": 1000}
    allowed = [(Operation.CREATE, "a"), (Operation.CREATE, "b")]
    describes = (Operation.DESCRIBE_CONFIGS, "a")
    answer = await ask(stub, CREATE_TOPICS, 7, fields, *allowed, describes)
    stub.close()
    assert codes(answer.topics) == {"a": 0, "b": 0, "c": REFUSED}
    assert set(stub.image.topics) == {"a", "b"}
    first, second, third = answer.topics
    assert (first.num_partitions, second.num_partitions) == (1, -1)
    assert (len(second.configs), second.topic_config_error_code) == (0, REFUSED)
    assert third.error_message == "Authorization failed."


async def test_only_permitted_topics_are_deleted() -> None:
    """A topic that the client may not describe has no name if it is asked for by id."""
    stub = BrokerStub()
    for name in "abcd":
        await stub.create(name, [[1]])
    ids = {name: stub.image.topics[name].topic_id for name in "cd"}
    asked = [{"name": "a"}, {"name": "b"}, *({"topic_id": each} for each in ids.values())]
    fields = {"topics": [{"name": None, **each} for each in asked], "timeout": 1000}
    allowed = [(Operation.DESCRIBE, name) for name in "ac"] + [(Operation.DELETE, "a")]
    answer = await ask(stub, DELETE_TOPICS, 6, fields, *allowed)
    stub.close()
    assert [(each.name, each.topic_id, each.error_code) for each in answer.responses[1:]] == [
        ("b", None, REFUSED),
        ("c", ids["c"], REFUSED),
        (None, ids["d"], REFUSED),
    ]
    assert set(stub.image.topics) == {"b", "c", "d"}


async def test_partitions_are_added_to_permitted_topics() -> None:
    """The controller refuses a topic that is named twice, whatever the permissions are."""
    stub = BrokerStub()
    for name in "ab":
        await stub.create(name, [[1]])
    fields = {"topics": [{"name": name, "count": 2, "assignments": None} for name in "abcc"], "timeout": 1000}
    answer = await ask(stub, CREATE_PARTITIONS, 3, fields, (Operation.ALTER, "a"))
    stub.close()
    assert codes(answer.results) == {"a": 0, "b": REFUSED, "c": ErrorCode.INVALID_REQUEST}


@pytest.mark.parametrize("allowed", [(), ((Operation.ALTER, CLUSTER_NAME),)])
async def test_missing_cluster_permission_fails_the_whole_request(allowed: tuple[tuple[Operation, str], ...]) -> None:
    """Another operation on the cluster does not help."""
    stub = BrokerStub()
    with pytest.raises(KafkaError) as refused:
        await ask(stub, DESCRIBE_QUORUM, 2, {"topics": []}, *allowed)
    stub.close()
    assert refused.value.code is ErrorCode.CLUSTER_AUTHORIZATION_FAILED


@pytest.mark.parametrize("readable", ["t", "none"])
async def test_fetch_with_an_unauthorized_topic_still_waits_for_records_of_authorized_topics(readable: str) -> None:
    """The response has both when a record arrives, or at once if no partition can be read."""
    stub = BrokerStub()
    for name in "tu":
        await stub.create(name, [[1]])
    partitions = [FetchPartition(0, fetch_offset=0, max_bytes=1000)]
    request = FetchRequest(
        topics=[FetchTopic(name, None, partitions) for name in "tu"], min_bytes=1, max_wait_ms=500, session_epoch=-1
    )
    setattr(stub, "fetch_sessions", SimpleNamespace(remove=lambda number: None))  # noqa: B010
    allowed = Allowing((Operation.READ, readable))
    context = RequestContext(cast("Broker", stub), 12, "c", 1, 0, authorizer=allowed)
    answer = REGISTERED[FETCH].handler(request, context)
    if readable == "t":
        assert not answer.done
        stub.append("t", 1)
        answer = answer.result()
    stub.close()
    first = 0 if readable == "t" else REFUSED
    found = [(topic.name, topic.partitions[0].error_code) for topic in answer.topics]
    assert found == [("t", first), ("u", REFUSED)]
