"""Metadata records that contradict the current image."""

import uuid

import pytest

from minikafka.core.base.errors import BrokerBug
from minikafka.core.metadata.controller_commands import NewTopic
from minikafka.core.metadata.metadata_records import (
    BrokerFenced,
    BrokerUnfenced,
    DelegationTokenRemoved,
    MetadataRecord,
    PartitionChanged,
    PartitionCreated,
    ProducerIdsAllocated,
    ScramCredentialRemoved,
    TopicCreated,
    TopicRemoved,
)
from tests.unit.core.metadata.clusters import Cluster

_OTHER_ID = uuid.UUID(int=99)


@pytest.mark.parametrize(
    "record",
    [
        BrokerFenced(9, 0),
        BrokerUnfenced(1, 77),
        TopicCreated("a", _OTHER_ID),
        TopicRemoved(_OTHER_ID),
        PartitionCreated(_OTHER_ID, 0, (1,), (1,), 1, 0, 0),
        PartitionChanged(_OTHER_ID, 0, (1,), 1, 0, 1),
        ProducerIdsAllocated(1, 0, 0),
        ScramCredentialRemoved("a", 1),
        DelegationTokenRemoved("a"),
    ],
    ids=lambda record: type(record).__name__,
)
def test_applying_a_record_that_contradicts_the_metadata_image_raises(record: MetadataRecord) -> None:
    """A correct controller never writes such a record, so it must not be skipped."""
    cluster = Cluster()
    cluster.create(NewTopic("a", 1, 1))
    with pytest.raises(BrokerBug):
        cluster.image.apply([record], cluster.image.offset + 1)


@pytest.mark.parametrize(
    ("leader", "leader_epoch", "partition_epoch"),
    [
        (1, 0, 0),  # partition epoch stands still
        (1, 0, 2),  # or jumps
        (1, 1, 1),  # leader epoch moves without a change of leader
        (-1, 0, 1),  # or stands still at one
    ],
)
def test_applying_a_partition_change_with_a_wrong_leader_or_partition_epoch_raises(
    leader: int, leader_epoch: int, partition_epoch: int
) -> None:
    cluster = Cluster()
    cluster.create_assigned("a", (1, 2))
    topic_id = cluster.image.topics["a"].topic_id
    record = PartitionChanged(topic_id, 0, (1, 2), leader, leader_epoch, partition_epoch)
    with pytest.raises(BrokerBug):
        cluster.image.apply([record], cluster.image.offset + 1)


def test_applying_a_partition_record_that_skips_a_partition_number_raises() -> None:
    cluster = Cluster()
    cluster.create(NewTopic("a", 1, 1))
    topic_id = cluster.image.topics["a"].topic_id
    record = PartitionCreated(topic_id, 2, (1,), (1,), 1, 0, 0)
    with pytest.raises(BrokerBug):
        cluster.image.apply([record], cluster.image.offset + 1)


def test_applying_records_at_an_offset_below_that_of_the_metadata_image_raises() -> None:
    cluster = Cluster()
    with pytest.raises(BrokerBug):
        cluster.image.apply([], cluster.image.offset - 1)
