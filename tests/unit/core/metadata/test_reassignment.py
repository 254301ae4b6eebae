"""Starting, completing, cancelling and listing partition reassignments."""

import msgspec
import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.metadata.controller_commands import AlterPartition, IsrChange, IsrChangeResult
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.metadata.reassignment import AlterReassignments, MovedPartition, Reassignment, ongoing_reassignments
from tests.unit.core.metadata.clusters import Cluster


def _cluster(config: dict[str, str | int | float | bool] | None = None) -> Cluster:
    """Return brokers 1 to 5 and a topic on the first three, led by broker 1."""
    cluster = Cluster(5, config)
    cluster.create_assigned("t", (1, 2, 3))
    return cluster


def _move(cluster: Cluster, *targets: tuple[int, ...] | None, allow_factor_change: bool = True) -> MovedPartition:
    """Ask for partition 0 to be moved to each target in turn, in one request."""
    moves = tuple(Reassignment("t", 0, target) for target in targets)
    command = AlterReassignments(moves, allow_factor_change)
    return cluster.carry_out(cluster.controller.alter_reassignments(command))[-1]


def _propose(cluster: Cluster, *isr: int) -> IsrChangeResult:
    """Propose an ISR as the leader, with the current epochs."""
    state = cluster.partition("t")
    change = IsrChange(
        cluster.image.topics["t"].topic_id,
        0,
        state.leader_epoch,
        state.partition_epoch,
        tuple((broker_id, cluster.epochs[broker_id]) for broker_id in isr),
    )
    command = AlterPartition(state.leader, cluster.epochs[state.leader], (change,))
    [result] = cluster.carry_out(cluster.controller.alter_partition(command))
    return result


def _shape(state: PartitionImage) -> tuple[tuple[int, ...], ...]:
    return (state.replicas, state.isr, state.adding, state.removing)


def test_starting_a_reassignment_changes_neither_leader_nor_isr() -> None:
    cluster = _cluster()
    assert _move(cluster, (4, 2, 3)) == MovedPartition("t", 0)
    state = cluster.partition("t")
    assert _shape(state) == ((4, 2, 3, 1), (1, 2, 3), (4,), (1,))
    assert (state.leader, state.leader_epoch, state.partition_epoch) == (1, 0, 1)


def test_isr_expansion_completes_the_reassignment_in_one_record() -> None:
    """The removed replica leaves the assignment, and a new leader epoch fences its fetches."""
    cluster = _cluster()
    _move(cluster, (1, 2, 4))
    count = len(cluster.records)
    result = _propose(cluster, 1, 2, 3, 4)
    state = cluster.partition("t")
    assert len(cluster.records) == count + 1
    assert _shape(state) == ((1, 2, 4), (1, 2, 4), (), ())
    assert (state.leader, state.leader_epoch) == (1, 1)
    assert (result.error, result.isr, result.leader_epoch) == (ErrorCode.NONE, (1, 2, 4), 1)


def test_completing_a_reassignment_replaces_a_removed_leader() -> None:
    cluster = _cluster()
    _move(cluster, (4, 5))
    assert _propose(cluster, 1, 2, 3, 4).error is ErrorCode.NONE
    assert cluster.partition("t").replicas == (4, 5, 1, 2, 3)
    assert _propose(cluster, 1, 4, 5).error is ErrorCode.NEW_LEADER_ELECTED
    state = cluster.partition("t")
    assert _shape(state) == ((4, 5), (4, 5), (), ())
    assert (state.leader, state.leader_epoch) == (4, 1)


def test_reassignment_completes_although_an_unchanged_replica_is_out_of_sync() -> None:
    """Only the added replica is awaited, because the replication factor stays the same."""
    cluster = _cluster()
    _move(cluster, (1, 2, 4))
    _propose(cluster, 1, 4)
    assert _shape(cluster.partition("t")) == ((1, 2, 4), (1, 4), (), ())


def test_reordering_replicas_completes_immediately() -> None:
    cluster = _cluster()
    _move(cluster, (3, 2, 1))
    state = cluster.partition("t")
    assert _shape(state) == ((3, 2, 1), (1, 2, 3), (), ())
    assert (state.leader, state.leader_epoch) == (1, 0)


def test_removal_only_reassignment_completes_immediately() -> None:
    cluster = _cluster()
    _move(cluster, (2, 3))
    state = cluster.partition("t")
    assert _shape(state) == ((2, 3), (2, 3), (), ())
    assert (state.leader, state.leader_epoch) == (2, 1)


def test_replica_removal_waits_until_the_target_replicas_are_in_sync() -> None:
    cluster = _cluster()
    _propose(cluster, 1)
    _move(cluster, (2, 3))
    assert _shape(cluster.partition("t")) == ((2, 3, 1), (1,), (), (1,))
    _propose(cluster, 1, 2)
    assert cluster.partition("t").removing == (1,)
    _propose(cluster, 1, 2, 3)
    assert _shape(cluster.partition("t")) == ((2, 3), (2, 3), (), ())


def test_cancelled_reassignment_removes_the_adding_replicas() -> None:
    cluster = _cluster()
    _move(cluster, (4, 5, 1))
    _propose(cluster, 1, 2, 3, 4)
    assert _move(cluster, None).error is ErrorCode.NONE
    state = cluster.partition("t")
    assert _shape(state) == ((1, 2, 3), (1, 2, 3), (), ())
    assert (state.leader, state.leader_epoch) == (1, 1)


@pytest.mark.parametrize("unclean", [False, True])
def test_cancellation_that_loses_records_needs_unclean_election_enabled(unclean: bool) -> None:
    cluster = _cluster({"unclean.leader.election.enable": unclean})
    _move(cluster, (4, 5))
    _propose(cluster, 1, 4)
    cluster.fence(1)
    before = cluster.partition("t")
    assert (before.isr, before.leader) == ((4,), 4)
    result = _move(cluster, None)
    if unclean:
        assert _shape(cluster.partition("t")) == ((1, 2, 3), (2,), (), ())
        assert (cluster.partition("t").leader, cluster.partition("t").recovering) == (2, True)
    else:
        assert result.error is ErrorCode.INVALID_REPLICA_ASSIGNMENT
        assert cluster.partition("t") == before


@pytest.mark.parametrize(("fenced", "isr"), [((1,), (2,)), ((1, 2), (3,)), ((1, 2, 3), None)])
def test_unclean_reassignment_cancellation_elects_the_first_live_original_replica(
    fenced: tuple[int, ...], isr: tuple[int, ...] | None
) -> None:
    cluster = _cluster({"unclean.leader.election.enable": True})
    _move(cluster, (4, 5))
    _propose(cluster, 1, 4)
    for broker in fenced:
        cluster.fence(broker)
    before = cluster.partition("t")
    assert before.isr == (4,)
    result = _move(cluster, None)
    if isr is None:
        assert result.error is ErrorCode.INVALID_REPLICA_ASSIGNMENT
        assert cluster.partition("t") == before
    else:
        assert _shape(cluster.partition("t")) == ((1, 2, 3), isr, (), ())


def test_new_reassignment_replaces_the_ongoing_one() -> None:
    cluster = _cluster()
    _move(cluster, (1, 2, 4))
    _move(cluster, (1, 2, 5))
    assert _shape(cluster.partition("t")) == ((1, 2, 5, 3, 4), (1, 2, 3), (5,), (3, 4))


def test_two_reassignments_of_a_partition_in_one_request_apply_in_order() -> None:
    cluster = _cluster()
    assert _move(cluster, (1, 2, 4), (1, 2, 5)).error is ErrorCode.NONE
    assert cluster.partition("t").replicas == (1, 2, 5, 3, 4)
    assert cluster.partition("t").partition_epoch == 2


@pytest.mark.parametrize(
    ("move", "error"),
    [
        (Reassignment("nope", 0, (1,)), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (Reassignment("t", 1, (1,)), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (Reassignment("t", -1, (1,)), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (Reassignment("t", 0, (1, 9)), ErrorCode.INVALID_REPLICA_ASSIGNMENT),
        (Reassignment("t", 0, (1, 1)), ErrorCode.INVALID_REPLICA_ASSIGNMENT),
        (Reassignment("t", 0, ()), ErrorCode.INVALID_REPLICA_ASSIGNMENT),
        (Reassignment("t", 0, None), ErrorCode.NO_REASSIGNMENT_IN_PROGRESS),
    ],
)
def test_invalid_reassignment_is_rejected(move: Reassignment, error: ErrorCode) -> None:
    cluster = _cluster()
    before = cluster.partition("t")
    command = AlterReassignments((move,))
    [result] = cluster.carry_out(cluster.controller.alter_reassignments(command))
    assert result.error is error
    assert bool(result.message) == (error is not ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
    assert cluster.partition("t") == before


def test_reassignment_can_forbid_a_replication_factor_change() -> None:
    """KIP-860."""
    cluster = _cluster()
    for target in ((1, 2), (1, 2, 3, 4)):
        result = _move(cluster, target, allow_factor_change=False)
        assert result.error is ErrorCode.INVALID_REPLICATION_FACTOR
    assert _move(cluster, (1, 2, 4), allow_factor_change=False).error is ErrorCode.NONE
    assert _move(cluster, (1, 2, 5), allow_factor_change=False).error is ErrorCode.NONE


def test_reassignment_may_target_a_fenced_broker() -> None:
    cluster = _cluster()
    cluster.fence(4)
    assert _move(cluster, (1, 2, 4)).error is ErrorCode.NONE
    assert _propose(cluster, 1, 2, 3, 4).error is ErrorCode.INELIGIBLE_REPLICA
    assert cluster.partition("t").adding == (4,)


def test_only_ongoing_reassignments_are_listed() -> None:
    cluster = _cluster()
    cluster.create_assigned("u", (1, 2), (2, 3))
    assert ongoing_reassignments(cluster.image, None) == []
    _move(cluster, (1, 2, 4))
    [found] = ongoing_reassignments(cluster.image, None)
    assert (found.topic, found.partition) == ("t", 0)
    assert msgspec.structs.astuple(found.assignment) == ((1, 2, 4, 3), (4,), (3,))
    assert ongoing_reassignments(cluster.image, [("t", 0), ("t", 9), ("no", 0)]) == [found]
    assert ongoing_reassignments(cluster.image, [("u", 1)]) == []
