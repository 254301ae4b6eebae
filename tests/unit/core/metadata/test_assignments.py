"""The replicas of a partition during a reassignment, and when it is complete."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.assignments import (
    Assignment,
    begin_reassignment,
    check_manual_replica_assignment,
    maybe_complete_reassignment,
    revert_reassignment,
)
from minikafka.core.metadata.image_parts import PartitionImage
from tests.unit.core.metadata.clusters import Cluster


def _partition(
    replicas: tuple[int, ...], isr: tuple[int, ...], adding: tuple[int, ...] = (), removing: tuple[int, ...] = ()
) -> PartitionImage:
    return PartitionImage(isr[0], 5, 8, replicas, isr, adding=adding, removing=removing)


@pytest.mark.parametrize(
    ("replicas", "target", "want"),
    [
        ((1, 2, 3), (1, 2, 4), Assignment((1, 2, 4, 3), (4,), (3,))),
        ((3, 2, 1), (5, 4), Assignment((5, 4, 1, 2, 3), (4, 5), (1, 2, 3))),
        ((1, 2), (2, 1), Assignment((2, 1))),
        ((1,), (1, 2), Assignment((1, 2), (2,), ())),
    ],
)
def test_reassignment_lists_target_replicas_before_removing_replicas(
    replicas: tuple[int, ...], target: tuple[int, ...], want: Assignment
) -> None:
    """The first target replica becomes the preferred leader (KIP-455)."""
    assert begin_reassignment(_partition(replicas, replicas), target) == want


def test_second_reassignment_removes_replicas_added_by_the_first() -> None:
    moving = _partition((1, 2, 4, 3), (1, 2, 3), adding=(4,), removing=(3,))
    assert begin_reassignment(moving, (1, 2, 5)) == Assignment((1, 2, 5, 3, 4), (5,), (3, 4))


def test_reassignment_does_not_complete_if_it_is_changed_to_drop_a_replica_being_added() -> None:
    """Kafka 4.4 does the same, even when all replicas are in sync."""
    moving = _partition((1, 2, 3), (1, 3), adding=(2, 3))
    target, _ = maybe_complete_reassignment(moving, begin_reassignment(moving, (1, 3)), (1, 2, 3))
    assert Assignment.from_partition(target) == Assignment((1, 3, 2), (2, 3), (2,))


def test_repeating_a_reassignment_changes_nothing() -> None:
    moving = _partition((1, 2, 4, 3), (1, 2, 3), adding=(4,), removing=(3,))
    assert begin_reassignment(moving, (1, 2, 4)) == Assignment.from_partition(moving)


@pytest.mark.parametrize(
    ("isr", "ends"),
    [((1, 2, 3), False), ((1, 2, 3, 4), True), ((1, 2, 4), True), ((1, 4), True), ((3,), False), ((), False)],
)
def test_reassignment_completes_when_the_added_replica_is_in_sync(isr: tuple[int, ...], ends: bool) -> None:
    """A replica that the move does not change can be out of sync."""
    moving = _partition((1, 2, 4, 3), (1, 2, 3), adding=(4,), removing=(3,))
    target, left = maybe_complete_reassignment(moving, None, isr)
    if ends:
        assert Assignment.from_partition(target) == Assignment((1, 2, 4))
        assert set(left) == set(isr) - {3}
    else:
        assert (target, left) == (moving, isr)


@pytest.mark.parametrize(("isr", "ends"), [((1, 2, 3, 4), True), ((2, 3, 4), False)])
def test_reassignment_to_fewer_replicas_completes_only_when_all_targets_are_in_the_isr(
    isr: tuple[int, ...], ends: bool
) -> None:
    """Otherwise it would trade two in-sync replicas for one (KAFKA-15665)."""
    moving = _partition((1, 4, 2, 3), (2, 3), adding=(4,), removing=(2, 3))
    target, _ = maybe_complete_reassignment(moving, None, isr)
    assert Assignment.from_partition(target).is_reassigning is not ends


def test_isr_change_without_a_reassignment_keeps_the_replicas() -> None:
    resting = _partition((1, 2, 3), (1, 2))
    assert maybe_complete_reassignment(resting, None, (1, 2, 3)) == (resting, (1, 2, 3))


def test_cancelled_reassignment_restores_the_original_replicas() -> None:
    moving = _partition((1, 4, 2, 3), (1, 2, 4), adding=(4,), removing=(2, 3))
    assert revert_reassignment(moving) == (Assignment((1, 2, 3)), (1, 2), False)


def test_cancellation_is_unclean_if_only_adding_replicas_are_in_sync() -> None:
    moving = _partition((4, 1, 2), (4,), adding=(4,), removing=(1, 2))
    assert revert_reassignment(moving) == (Assignment((1, 2)), (1,), True)


@pytest.mark.parametrize("replicas", [(), (1, 1), (1, 9), (-1,)])
def test_assignment_needs_distinct_registered_brokers(replicas: tuple[int, ...]) -> None:
    """Fenced brokers are allowed."""
    cluster = Cluster()
    cluster.fence(3)
    check_manual_replica_assignment(cluster.image, (3, 1))
    with pytest.raises(KafkaError) as raised:
        check_manual_replica_assignment(cluster.image, replicas)
    assert raised.value.code is ErrorCode.INVALID_REPLICA_ASSIGNMENT
