"""Violations of the invariants on metadata images."""

from uuid import UUID

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, MetadataDelta, PartitionImage, TopicImage
from minikafka.core.metadata.metadata_records import PartitionChanged
from minikafka.sim.model.metadata_history import MetadataRecordEvent
from minikafka.sim.model.partition_model import ClusterModel
from minikafka.sim.rules import metadata_rules
from minikafka.sim.rules.invariants import REGISTERED, ApplyEvent

PARTITION = TopicPartition("t", 0)


def wrong(
    leader: int,
    isr: tuple[int, ...],
    elr: tuple[int, ...] = (),
    *,
    fenced: int = 0,
    shutting_down: int = 0,
    delta: MetadataDelta | None = None,
) -> list[str]:
    """Return the rules that a partition with replicas 1, 2 and 3 breaks; 2 in sync are enough."""
    partition = PartitionImage(leader, 0, 0, (1, 2, 3), isr, elr)
    topic = TopicImage("t", UUID(int=1), (partition,))
    brokers = {
        broker: BrokerImage(broker, 0, UUID(int=9), "h", 1, None, broker == fenced, broker == shutting_down)
        for broker in (1, 2, 3, 4)
    }
    config = BrokerConfig.parse(1, {"min.insync.replicas": 2})
    names = {topic.topic_id: "t"}
    image = MetadataImage(config, brokers=brokers, topics={"t": topic}, topic_names=names)
    record = PartitionChanged(topic.topic_id, 0, isr, leader, 0, 0, elr=elr)
    in_sync = TopicImage("t", topic.topic_id, (PartitionImage(1, 0, 0, (1, 2, 3), (1, 2, 3)),))
    before = MetadataImage(config, brokers=brokers, topics={"t": in_sync}, topic_names=names)
    recorded = MetadataRecordEvent(ClusterModel(), 1, 0, record, before, image, image)
    delta = delta or MetadataDelta(partitions_changed=(PARTITION,))
    events = {"recorded": recorded, "applied": ApplyEvent(1, image, delta)}
    return [
        name
        for hook, event in events.items()
        for name, rule in REGISTERED[hook]  # type: ignore[index]
        if rule.__module__ == metadata_rules.__name__ and rule(event) is not None
    ]


@pytest.mark.parametrize(
    ("leader", "isr", "elr"), [(1, (1, 2, 3), ()), (2, (2,), (3,)), (-1, (), (1, 2)), (-1, (), ())]
)
def test_consistent_leader_isr_and_elr_violate_no_invariant(
    leader: int, isr: tuple[int, ...], elr: tuple[int, ...]
) -> None:
    assert wrong(leader, isr, elr) == []


@pytest.mark.parametrize(
    ("leader", "isr", "elr"),
    [
        (1, (2, 3), ()),
        (1, (1, 4), ()),
        (1, (), (1,)),
        (1, (1,), (4,)),
        (1, (1,), (1,)),
        (1, (1, 2), (3,)),  # enough are in sync
    ],
)
def test_inconsistent_leader_isr_or_elr_is_reported_as_violation_c2(
    leader: int, isr: tuple[int, ...], elr: tuple[int, ...]
) -> None:
    assert wrong(leader, isr, elr) == ["C2"]


def test_fenced_or_leaving_member_of_an_isr_is_reported_as_violation_c3() -> None:
    """C3 applies even to the last member of an ISR."""
    assert wrong(1, (1, 2), fenced=2) == ["C3"]
    assert wrong(1, (1,), shutting_down=1) == ["C3"]
    assert wrong(1, (1,), (2,), fenced=2) == []


def test_newly_fenced_broker_that_stays_in_an_isr_violates_an_invariant() -> None:
    fence = MetadataDelta(brokers_changed=(2,))
    assert wrong(1, (1, 2), fenced=2, delta=fence) == ["C3"]
