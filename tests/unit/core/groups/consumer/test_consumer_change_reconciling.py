"""Reconciliation of one member with its target assignment."""

from uuid import UUID

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.groups.assignable_topics import Partitions
from minikafka.core.groups.consumer.consumer_change import reconcile_member
from minikafka.core.groups.state.consumer_group import ConsumerMember, MemberState

T, U = UUID(int=1), UUID(int=2)
STABLE, UNREVOKED, UNRELEASED = (
    MemberState.STABLE,
    MemberState.UNREVOKED_PARTITIONS,
    MemberState.UNRELEASED_PARTITIONS,
)


def member(
    assigned: Partitions, state: MemberState = STABLE, pending: Partitions | None = None, epoch: int = 3
) -> ConsumerMember:
    """Return a member with the given partitions."""
    return ConsumerMember("m", epoch, epoch - 1, state=state, assigned=assigned, pending_revocation=pending or {})


def step(
    of: ConsumerMember,
    target: Partitions,
    owned: Partitions | None = None,
    others: tuple[tuple[TopicId, int], ...] = (),
    epoch: int = 5,
) -> ConsumerMember:
    """Reconcile the member once; `others` are the partitions that other members own."""
    return reconcile_member(of, epoch, target, lambda topic, number: (topic, number) in others, owned)


def test_member_at_its_target_assignment_is_unchanged() -> None:
    there = member({T: (0,)}, epoch=5)
    assert step(there, {T: (0,)}) is there


def test_free_partitions_are_assigned_immediately() -> None:
    got = step(member({T: (0,)}), {T: (0, 1), U: (2,)})
    assert (got.state, got.epoch, got.previous_epoch) == (STABLE, 5, 3)
    assert got.assigned == {T: (0, 1), U: (2,)}


def test_owned_partition_is_assigned_only_after_its_release() -> None:
    waits = step(member({}), {T: (0, 1)}, others=((T, 1),))
    assert (waits.state, waits.epoch, waits.assigned) == (UNRELEASED, 5, {T: (0,)})
    assert step(waits, {T: (0, 1)}, others=((T, 1),)).assigned == {T: (0,)}
    got = step(waits, {T: (0, 1)})
    assert (got.state, got.assigned) == (STABLE, {T: (0, 1)})


def test_partitions_are_revoked_before_new_ones_are_assigned() -> None:
    told = step(member({T: (0, 1)}), {T: (0,), U: (0,)}, owned={T: (0, 1)})
    assert (told.state, told.epoch) == (UNREVOKED, 3)
    assert (told.assigned, told.pending_revocation) == ({T: (0,)}, {T: (1,)})


@pytest.mark.parametrize("owned", [None, {T: (0, 1)}, {T: (1,)}])
def test_revocation_waits_for_the_members_acknowledgement(owned: Partitions | None) -> None:
    told = member({T: (0,)}, UNREVOKED, {T: (1,)})
    assert step(told, {T: (0,)}, owned) is told


@pytest.mark.parametrize("owned", [{}, {T: (0,)}])
def test_acknowledged_revocation_advances_the_member_epoch(owned: Partitions) -> None:
    """A member has completed its revocation even if it owns fewer partitions than it may."""
    told = member({T: (0,)}, UNREVOKED, {T: (1,)})
    done = step(told, {T: (0,), U: (0,)}, owned)
    assert (done.state, done.epoch) == (STABLE, 5)
    assert (done.assigned, done.pending_revocation) == ({T: (0,), U: (0,)}, {})


def test_member_epoch_does_not_advance_while_more_partitions_must_be_revoked() -> None:
    told = member({T: (0, 2)}, UNREVOKED, {T: (1,)})
    again = step(told, {T: (0,)}, owned={T: (0, 2)})
    assert (again.state, again.epoch, again.previous_epoch) == (UNREVOKED, 3, 3)
    assert again.pending_revocation == {T: (2,)}


def test_partition_that_the_member_no_longer_owns_needs_no_revocation() -> None:
    done = step(member({T: (0, 1)}), {T: (0,)}, owned={T: (0,)})
    assert (done.state, done.epoch, done.assigned) == (STABLE, 5, {T: (0,)})


def test_member_in_an_unknown_state_is_fenced_unless_it_owns_nothing() -> None:
    """A newer release can write a state that this one does not know."""
    odd = replace(member({T: (0,)}), state=MemberState.UNKNOWN)
    with pytest.raises(KafkaError) as refused:
        step(odd, {T: (0,)}, owned={T: (0,)})
    assert refused.value.code == ErrorCode.FENCED_MEMBER_EPOCH
    assert step(odd, {T: (0,)}, owned={}).state is STABLE


NUMBERS = st.sets(st.integers(0, 5)).map(lambda found: tuple(sorted(found)))


@given(NUMBERS, NUMBERS, NUMBERS, st.booleans())
def test_partition_owned_by_another_member_is_never_assigned(
    had: tuple[int, ...], target: tuple[int, ...], others: tuple[int, ...], says: bool
) -> None:
    others = tuple(number for number in others if number not in had)
    begin = member({T: had} if had else {})
    goal = {T: target} if target else {}
    got = step(begin, goal, begin.assigned if says else None, tuple((T, each) for each in others))
    assigned = got.assigned.get(T, ())
    assert not set(assigned) & set(others)
    assert set(assigned) <= set(target)
    assert set(had) <= set(assigned) | set(got.pending_revocation.get(T, ()))


def test_retained_partitions_keep_their_assignment_epoch() -> None:
    """KIP-1251."""
    begin = replace(member({T: (0, 1)}), assignment_epochs={(T, 0): 2, (T, 1): 3})
    told = step(begin, {T: (0,), U: (0,)}, owned={T: (0, 1)})
    assert told.assignment_epochs == {(T, 0): 2, (T, 1): 3}
    done = step(told, {T: (0,), U: (0,)}, owned={T: (0,)})
    assert done.assignment_epochs == {(T, 0): 2, (U, 0): 5}


@pytest.mark.parametrize("acknowledges", [False, True])
def test_unsubscribed_topics_are_revoked_before_the_next_target_assignment(acknowledges: bool) -> None:
    """The target is as old as the member's epoch, because assignments have an interval."""
    begin = member({T: (0, 1), U: (0,)}, epoch=5)
    owned: Partitions = {T: (0, 1)} if acknowledges else {T: (0, 1), U: (0,)}
    got = reconcile_member(begin, 5, {T: (0, 1)}, lambda topic, number: True, owned, (T,))
    assert (got.epoch, got.assigned) == (5, {T: (0, 1)})
    assert got.state is (STABLE if acknowledges else UNREVOKED)
    assert got.pending_revocation == ({} if acknowledges else {U: (0,)})


def test_member_regains_a_partition_that_it_was_revoking() -> None:
    told = member({T: (0,)}, UNREVOKED, {T: (1,)})
    back = step(told, {T: (0, 1)}, owned={T: (0,)}, others=((T, 1),))
    assert (back.state, back.assigned) == (STABLE, {T: (0, 1)})
