"""Which broker coordinates which group."""

import pytest

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.core.base.ids import java_hash
from minikafka.core.metadata.controller_commands import DeleteTopics, TopicRef
from minikafka.core.wire.versions import ApiKey
from tests.support.broker_stub import BrokerStub
from tests.support.group_stub import coordinating


@pytest.mark.parametrize(
    ("text", "want"), [("", 0), ("g", 103), ("my-consumer-group", 1_513_705_513), ("grüße-😀", 347_391_577)]
)
def test_group_id_hash_matches_java_string_hash_code(text: str, want: int) -> None:
    """A group must map to the same partition as in Kafka."""
    assert java_hash(text) == want


async def test_group_with_the_minimum_int_hash_maps_to_partition_0() -> None:
    """Its absolute value does not fit into Java's int."""
    stub = BrokerStub()
    assert java_hash("polygenelubricants") == -(2**31)
    assert stub.groups.partition_for("polygenelubricants") == 0
    stub.close()


async def test_group_id_is_hashed_over_the_actual_partition_count_once_the_offsets_topic_exists() -> None:
    """`offsets.topic.num.partitions` applies only until the topic exists."""
    stub = BrokerStub()
    assert stub.groups.partition_for("g") == 103 % 50
    await stub.create(OFFSETS_TOPIC, [[1], [2], [3]])
    assert stub.groups.partition_for("g") == 103 % 3
    assert stub.groups.coordinator_of("g") == 2
    stub.close()


async def test_offsets_of_a_deleted_topic_are_deleted() -> None:
    stub = await coordinating()
    partition = {"partition_index": 0, "committed_offset": 5}
    await stub.ask(ApiKey.OFFSET_COMMIT, 9, group_id="g", topics=[{"name": "t", "partitions": [partition]}])
    stub.commit(stub.controller.delete_topics(DeleteTopics((TopicRef("t"),))))
    assert not stub.groups.runner_for("g").run_read_operation(lambda groups: groups.committed_offsets_of("g"))
    stub.close()


async def test_deleted_offsets_topic_has_no_coordinators() -> None:
    stub = await coordinating()
    assert len(stub.groups.all_runners()) == 1
    stub.commit(stub.controller.delete_topics(DeleteTopics((TopicRef(OFFSETS_TOPIC),))))
    assert stub.groups.all_runners() == []
    stub.close()
