"""What groups see of metadata."""

from minikafka.broker.coordinators.group_registry import GroupTopics
from minikafka.core.metadata.controller_commands import DeleteTopics, TopicRef
from minikafka.core.metadata.image_parts import MetadataDelta
from tests.support.broker_stub import BrokerStub


async def test_updating_the_coordinators_topic_metadata_returns_the_created_and_deleted_topics() -> None:
    stub = BrokerStub()
    topics = GroupTopics()
    before = stub.image
    await stub.create("t", [[1], [2]])
    assert topics.update_and_list_changed_topics(stub.image, stub.image.delta_from_empty()) == ("t",)
    seen = topics.topics.by_name["t"]
    assert (seen.partition_count, topics.topics.new_at) == (2, stub.image.offset)
    await stub.create("u", [[1]])
    delta = MetadataDelta(topics_created=("u",), partitions_changed=())
    assert topics.update_and_list_changed_topics(stub.image, delta) == ("u",)
    assert topics.topics.by_name["t"] is seen
    stub.commit(stub.controller.delete_topics(DeleteTopics((TopicRef("t"),))))
    delta = MetadataDelta(topics_removed=(("t", seen.topic_id),))
    assert topics.update_and_list_changed_topics(stub.image, delta) == ("t",)
    assert seen.topic_id not in topics.topics.by_id
    assert list(topics.topics.by_name) == ["u"]
    assert before.topics == {}
    stub.close()


async def test_fencing_a_broker_is_not_a_topic_change_for_the_group_coordinator() -> None:
    """A group cares for partitions and racks; the hash is not computed again."""
    stub = BrokerStub()
    topics = GroupTopics()
    await stub.create("t", [[1, 2]])
    topics.update_and_list_changed_topics(stub.image, stub.image.delta_from_empty())
    seen = topics.topics.by_name["t"]
    stub.fence(2)
    assert topics.update_and_list_changed_topics(stub.image, stub.image.delta_from_empty()) == ()
    assert topics.topics.by_name["t"] is seen
    assert topics.topics.offset == stub.image.offset
    stub.close()
