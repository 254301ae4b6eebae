"""Violations of the invariants on reassignments and ISR expansion."""

from types import SimpleNamespace
from typing import Any, cast
from uuid import UUID

import pytest

from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta, PartitionImage, TopicImage
from minikafka.core.records.batch import assign_offset_and_epoch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.sim.model.log_chains import BatchHashChain
from minikafka.sim.model.partition_model import ClusterModel, Loss, PartitionModel
from minikafka.sim.rules import reassignment_rules
from minikafka.sim.rules.invariants import REGISTERED, ApplyEvent

NAME = TopicPartition("t", 0)
TOPIC_ID = UUID(int=1)


def image(offset: int, partition: PartitionImage) -> MetadataImage:
    """Return metadata with the one partition."""
    topic = TopicImage("t", TOPIC_ID, (partition,))
    return MetadataImage(BrokerConfig.parse(1), offset, topics={"t": topic}, topic_names={TOPIC_ID: "t"})


def state(
    replicas: tuple[int, ...],
    isr: tuple[int, ...],
    epoch: int = 0,
    adding: tuple[int, ...] = (),
    removing: tuple[int, ...] = (),
) -> PartitionImage:
    """Return a partition led by the first of its ISR."""
    return PartitionImage(isr[0], 0, epoch, replicas, isr, adding=adding, removing=removing)


def model(*holders: int, lost: tuple[int, ...] = ()) -> ClusterModel:
    """Return a run in which one batch is committed; these brokers hold it, others lack it."""
    model = ClusterModel()
    partition = model.partitions[TOPIC_ID, 0] = PartitionModel("t-0", internal=False)
    batch = build_batch([DecodedRecord(0, 0, None, b"v", ())])
    assign_offset_and_epoch(batch, 0, 0)
    for broker in (1, 2, 3, 4):
        chain = partition.chains[broker] = BatchHashChain(cast("Any", SimpleNamespace()))
        if broker in holders:
            partition.committed = [chain.append(batch)]
    partition.losses = {broker: Loss(broker, 0) for broker in lost}
    return model


def wrong(old: PartitionImage, new: PartitionImage, model: ClusterModel) -> list[str]:
    """Return the rules that the step from one state to the next breaks."""
    delta = MetadataDelta(partitions_changed=(NAME,))
    event = ApplyEvent(1, image(9, new), delta, model, True, image(8, old))
    rules = [each for each in REGISTERED["applied"] if each[1].__module__ == reassignment_rules.__name__]
    return [name for name, rule in rules if rule(event) is not None]


MOVING = state((1, 2, 4, 3), (1, 2, 3), adding=(4,), removing=(3,))


@pytest.mark.parametrize(
    "new",
    [
        state((1, 2, 4), (1, 2, 4), 1),  # the end
        state((1, 2, 3), (1, 2), 1),  # given up
        state((1, 2, 4, 3), (1, 2), 1, (4,), (3,)),  # nobody goes
    ],
)
def test_completed_cancelled_and_ongoing_reassignments_violate_no_invariant(new: PartitionImage) -> None:
    assert wrong(MOVING, new, model(1, 2, 3, 4)) == []


def test_reassignment_completed_with_a_target_out_of_sync_is_reported_as_violation_c9() -> None:
    assert wrong(MOVING, state((1, 2, 4), (1, 2), 1), model(1, 2, 3)) == ["C9"]


def test_reassignment_that_leaves_no_complete_replica_is_reported_as_violation_c9() -> None:
    """All targets are in the ISR, and none of them holds what is committed."""
    old = state((4, 3), (4, 3), adding=(4,), removing=(3,))
    assert wrong(old, state((4,), (4,), 1), model(3)) == ["C9"]


def test_new_isr_member_without_all_committed_records_is_reported_as_violation_r9() -> None:
    """A new ISR member must have all committed records, unless its disk has lost them."""
    old, new = state((1, 2, 3), (1, 2)), state((1, 2, 3), (1, 2, 3), 1)
    assert wrong(old, new, model(1, 2)) == ["R9"]
    assert wrong(old, new, model(1, 2, lost=(3,))) == []


def test_reassignment_invariants_skip_a_change_spanning_several_partition_epochs() -> None:
    """The intermediate states are unknown."""
    new = state((1, 2, 4), (1, 2), 2)
    assert wrong(MOVING, new, model(1, 2, 3)) == []
