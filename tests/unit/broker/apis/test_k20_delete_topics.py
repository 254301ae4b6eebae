"""DeleteTopics: by name, by id, and what is refused."""

import uuid

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub, code

TIMEOUT_MS = 1000
ABSENT_ID = uuid.UUID(int=77)


async def stub_with_topics(**config: str) -> BrokerStub:
    """Return a broker that knows the topics `a` and `b`."""
    stub = BrokerStub(config={key.replace("_", "."): value for key, value in config.items()})
    await stub.create("a", [[1]])
    await stub.create("b", [[1]])
    return stub


@pytest.mark.parametrize("version", [1, 3, 5])
async def test_delete_by_name_rejects_unknown_and_duplicate_topics_and_deletes_the_others(version: int) -> None:
    stub = await stub_with_topics()
    answer = await stub.ask(ApiKey.DELETE_TOPICS, version, topic_names=["a", "nope", "b", "b"], timeout=TIMEOUT_MS)
    stub.close()
    assert {each.name: code(each) for each in answer.responses} == {
        "a": ErrorCode.NONE,
        "nope": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        "b": ErrorCode.INVALID_REQUEST,
    }
    assert sorted(stub.image.topics) == ["b"]


async def test_delete_topics_rejects_unknown_ids_and_entries_with_both_or_neither_of_name_and_id() -> None:
    """From version 6 on a topic is named by name or by id, never by both or neither."""
    stub = await stub_with_topics()
    asked = [
        {"name": None, "topic_id": stub.image.topics["a"].topic_id},
        {"name": None, "topic_id": ABSENT_ID},
        {"name": "b", "topic_id": ABSENT_ID},
        {"name": None},
    ]
    answer = await stub.ask(ApiKey.DELETE_TOPICS, 6, topics=asked, timeout=TIMEOUT_MS)
    stub.close()
    assert [(each.name, code(each)) for each in answer.responses] == [
        ("a", ErrorCode.NONE),
        (None, ErrorCode.UNKNOWN_TOPIC_ID),
        ("b", ErrorCode.INVALID_REQUEST),
        (None, ErrorCode.INVALID_REQUEST),
    ]
    assert stub.replicas.partition(("a", 0)) is None


@pytest.mark.parametrize(("version", "want"), [(2, ErrorCode.INVALID_REQUEST), (3, ErrorCode.TOPIC_DELETION_DISABLED)])
async def test_delete_topic_enable_false_rejects_deletion(version: int, want: ErrorCode) -> None:
    """The error code depends on the version (KIP-322)."""
    stub = await stub_with_topics(delete_topic_enable="false")
    answer = await stub.ask(ApiKey.DELETE_TOPICS, version, topic_names=["a"], timeout=TIMEOUT_MS)
    stub.close()
    assert [code(each) for each in answer.responses] == [want]
    assert "a" in stub.image.topics


async def test_zero_timeout_deletes_no_topic() -> None:
    stub = await stub_with_topics()
    answer = await stub.ask(ApiKey.DELETE_TOPICS, 6, topics=[{"name": "a"}, {"name": "b"}], timeout=0)
    stub.close()
    assert [(each.name, code(each), each.error_message) for each in answer.responses] == [
        ("a", ErrorCode.REQUEST_TIMED_OUT, None),
        ("b", ErrorCode.REQUEST_TIMED_OUT, None),
    ]
    assert sorted(stub.image.topics) == ["a", "b"]
