"""An image as records, and the difference between two images."""

from msgspec.structs import replace

from minikafka.core.base.ids import TopicPartition
from minikafka.core.metadata.controller_commands import NewTopic
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_records import (
    AclCreated,
    BrokerShuttingDown,
    BrokerUnregistered,
    ClientQuotaChanged,
    ConfigChanged,
    DelegationTokenSet,
    FeatureChanged,
    PartitionChanged,
    ProducerIdsAllocated,
    ScramCredentialSet,
    TopicRemoved,
    decode_record,
    encode_record,
)
from minikafka.core.metadata.snapshot import delta_between, image_records
from tests.unit.core.metadata.clusters import Cluster


def busy() -> Cluster:
    """Return a cluster with a non-default value in every part of its image."""
    cluster = Cluster(4, racks=("a", "b", "c", "d"))
    cluster.create(NewTopic("orders", 2, 3), NewTopic("events", 1, 2))
    topic = cluster.image.topics["orders"]
    old = topic.partitions[1]
    records = (
        PartitionChanged(
            topic.topic_id,
            1,
            old.isr[1:2],
            old.isr[1],
            old.leader_epoch + (old.leader != old.isr[1]),
            old.partition_epoch + 1,
            recovering=True,
            replicas=(*old.replicas, 9),
            elr=old.isr[2:3],
            last_known_elr=(9,),
            adding=(9,),
            removing=old.replicas[:1],
        ),
        ConfigChanged(4, "", "log.retention.ms", "7"),
        ConfigChanged(2, "orders", "retention.ms", "8"),
        ConfigChanged(2, "orders", "segment.ms", "9"),
        ProducerIdsAllocated(1, 0, 3000),
        ClientQuotaChanged("a", "", None, "producer_byte_rate", 1024.0),
        ClientQuotaChanged("a", "", None, "request_percentage", 0.5),
        ScramCredentialSet("a", 2, 4096, b"salt", b"stored", b"server"),
        DelegationTokenSet("id", "User:a", "User:b", ("User:c",), 1, 2, 3),
        FeatureChanged("share.version", 0),
        AclCreated(2, "orders", 3, "User:a", "*", 3, 3),
        AclCreated(2, "ord", 4, "User:a", "*", 3, 2),
        BrokerShuttingDown(2, cluster.image.brokers[2].broker_epoch),
    )
    cluster.records += records
    cluster.controller.replay(records, len(cluster.records))
    return cluster


def test_image_round_trips_through_snapshot_records() -> None:
    image = busy().image
    records = [decode_record(encode_record(record)) for record in image_records(image)]
    again, _ = MetadataImage.empty(image.static_config).apply(records, image.offset, image.epoch)
    assert again == image
    for made, given in ((again.topics, image.topics), (again.brokers, image.brokers)):
        assert list(made) == list(given)


def test_empty_image_has_no_snapshot_records() -> None:
    assert image_records(MetadataImage.empty(busy().image.static_config)) == []


def test_image_difference_lists_created_removed_and_changed_entities() -> None:
    cluster = busy()
    before = cluster.image
    cluster.create(NewTopic("more", 1, 1))
    records = (
        TopicRemoved(before.topics["events"].topic_id),
        BrokerUnregistered(4, before.brokers[4].broker_epoch),
        ConfigChanged(2, "orders", "retention.ms", None),
        ConfigChanged(4, "", "log.retention.ms", None),
    )
    cluster.records += records
    cluster.controller.replay(records, len(cluster.records))
    after = cluster.image
    assert delta_between(before, after) == MetadataDelta(
        topics_created=("more",),
        topics_removed=(("events", before.topics["events"].topic_id),),
        partitions_changed=(TopicPartition("more", 0),),
        brokers_changed=(4,),
        configs_changed=((4, ""), (2, "orders")),
    )


def test_same_images_have_no_difference() -> None:
    image = busy().image
    assert delta_between(image, image).is_empty
    other = replace(image, topics=dict(image.topics), brokers=dict(image.brokers))
    assert delta_between(image, other).is_empty


def test_difference_lists_a_recreated_topic_as_removed_and_created() -> None:
    """Brokers must delete the old replicas although the name still exists."""
    before = busy()
    topic_id = before.image.topics["orders"].topic_id
    cluster = busy()
    cluster.records.append(TopicRemoved(topic_id))
    cluster.controller.replay((TopicRemoved(topic_id),), len(cluster.records))
    cluster.create(NewTopic("orders", 1, 1))
    found = delta_between(before.image, cluster.image)
    assert found.topics_created == ("orders",)
    assert found.topics_removed == (("orders", topic_id),)
    assert found.partitions_changed == (TopicPartition("orders", 0),)
