"""Admission to a classic group, and the ids that members get."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode
from tests.unit.core.groups.desk import DELAY_MS, EPOCH_MS, REBALANCE_MS, SESSION_MS, Desk, protocols


def test_first_member_gets_an_id_and_leads_generation_one() -> None:
    """A group of one is there after the initial delay (KIP-134)."""
    desk = Desk()
    waiting = desk.join(client_id="app")
    desk.advance(DELAY_MS - 1)
    assert not waiting.done
    desk.advance(1)
    answer = waiting.result()
    assert (answer.error, answer.generation_id) == (ErrorCode.NONE, 1)
    assert answer.member_id.startswith("app-")
    assert answer.leader == answer.member_id
    assert [each.member_id for each in answer.members] == [answer.member_id]
    assert (answer.protocol_type, answer.protocol_name) == ("consumer", "range")


def test_only_the_group_leader_receives_the_member_list() -> None:
    """Invariant G9."""
    desk = Desk()
    first, second, third = desk.join_all(None, None, None)
    assert first.leader == second.leader == first.member_id
    assert [each.member_id for each in first.members] == [first.member_id, second.member_id, third.member_id]
    assert second.members == third.members == ()


def test_new_member_gets_member_id_required_and_rejoins_with_the_id() -> None:
    """KIP-394, since JoinGroup version 4."""
    desk = Desk()
    answer = desk.join(requires_id=True).result()
    assert (answer.error, desk.state()) == (ErrorCode.MEMBER_ID_REQUIRED, "Empty")
    waiting = desk.join(answer.member_id, requires_id=True)
    desk.advance(DELAY_MS)
    assert waiting.result().member_id == answer.member_id


def test_pending_member_id_expires_after_the_session_timeout() -> None:
    """Otherwise a client that never rejoins would block the rebalance (KIP-394)."""
    desk = Desk()
    [member] = desk.stable(None)
    lost = desk.join(requires_id=True, session_ms=2_000).result()
    assert list(desk.group().pending_joins) == [lost.member_id]
    again = desk.join(member.member_id)
    assert not again.done, "the barrier waits for who was announced"
    desk.advance(2_000)
    assert again.result().generation_id == 2
    assert desk.join(lost.member_id).result().error == ErrorCode.UNKNOWN_MEMBER_ID


def test_join_of_a_missing_group_with_a_member_id_gets_unknown_member_id() -> None:
    desk = Desk()
    answer = desk.join("c-1").result()
    assert (answer.error, answer.member_id) == (ErrorCode.UNKNOWN_MEMBER_ID, "c-1")
    assert desk.coordinator.classic_group("g") is None


def test_first_join_writes_an_empty_generation_zero_record() -> None:
    desk = Desk()
    desk.join(requires_id=True)
    [record] = desk.log
    assert record.value is not None
    stored = record.value
    assert (stored.generation_id, stored.members, stored.state_timestamp_ms) == (0, (), EPOCH_MS)


def test_join_creates_no_group_if_writing_the_initial_group_record_fails() -> None:
    desk = Desk()
    desk.refuse = ErrorCode.COORDINATOR_NOT_AVAILABLE
    answer = desk.join().result()
    assert answer.error == ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert desk.coordinator.classic_group("g") is None
    desk.refuse = None
    desk.stable(None)


def test_group_is_kept_if_writing_its_initial_record_fails_after_members_have_joined() -> None:
    """The record may be in the log despite the error, so generations must not restart."""
    desk = Desk()
    desk.held = True
    desk.join(requires_id=True)
    others = [desk.join(), desk.join()]
    desk.advance(3 * DELAY_MS)
    assert [each.result().generation_id for each in others] == [1, 1]
    desk.settle(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    assert (desk.group().generation_id, len(desk.group().members)) == (1, 2)


@pytest.mark.parametrize(("protocol_type", "names"), [("connect", ("range",)), ("consumer", ("sticky",))])
def test_member_without_a_common_protocol_is_refused(protocol_type: str, names: tuple[str, ...]) -> None:
    desk = Desk()
    desk.stable(None)
    answer = desk.join(protocol_type=protocol_type, speaks=protocols(*names)).result()
    assert answer.error == ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert desk.state() == "Stable"


@pytest.mark.parametrize(("protocol_type", "names"), [("", ("range",)), ("consumer", ())])
def test_first_join_needs_a_protocol_type_and_a_protocol(protocol_type: str, names: tuple[str, ...]) -> None:
    answer = Desk().join(protocol_type=protocol_type, speaks=protocols(*names)).result()
    assert answer.error == ErrorCode.INCONSISTENT_GROUP_PROTOCOL


def test_protocol_with_the_most_votes_is_chosen() -> None:
    """Each member votes for the first of its own that all of them support."""
    desk = Desk()
    waiting = [
        desk.join(speaks=protocols(*names))
        for names in (("range", "sticky"), ("sticky", "range"), ("mine", "sticky", "range"))
    ]
    desk.advance(3 * DELAY_MS)
    assert {each.result().protocol_name for each in waiting} == {"sticky"}


def test_full_group_rejects_a_new_member() -> None:
    """KIP-389: group.max.size."""
    desk = Desk(group_max_size=2)
    desk.stable(None, None)
    answer = desk.join().result()
    assert (answer.error, answer.member_id) == (ErrorCode.GROUP_MAX_SIZE_REACHED, "")
    assert desk.state() == "Stable"


def test_oversized_group_rejects_the_last_member_to_rejoin() -> None:
    """The broker restarted with a smaller group.max.size (KIP-389)."""
    desk = Desk()
    members = desk.stable(None, None, None)
    desk.limits = replace(desk.limits, group_max_size=2)
    desk.fail_over()
    assert desk.state() == "PreparingRebalance"
    waiting = [desk.join(each.member_id) for each in members]
    assert waiting[2].result().error == ErrorCode.GROUP_MAX_SIZE_REACHED
    desk.advance(REBALANCE_MS)
    assert [each.result().generation_id for each in waiting[:2]] == [2, 2]


def test_follower_that_joins_again_unchanged_gets_the_same_generation() -> None:
    """The first response may have been lost, which is no reason to rebalance."""
    desk = Desk()
    _, follower = desk.stable(None, None)
    assert desk.join(follower.member_id).result() == follower
    assert desk.state() == "Stable"


def test_member_that_joins_again_before_the_assignment_gets_the_same_generation() -> None:
    """A leader that repeats its join gets the same response, including all members."""
    desk = Desk()
    leader, _ = desk.join_all(None, None)
    assert desk.join(leader.member_id).result() == leader
    assert desk.state() == "CompletingRebalance"


def test_rejoining_leader_triggers_a_rebalance() -> None:
    """The leader rejoins to assign new partitions."""
    desk = Desk()
    leader, follower = desk.stable(None, None)
    waiting = desk.join(leader.member_id)
    assert not waiting.done
    assert desk.heartbeat(follower) == ErrorCode.REBALANCE_IN_PROGRESS
    other = desk.join(follower.member_id)
    assert waiting.result().generation_id == other.result().generation_id == 2


@pytest.mark.parametrize("state", ["Stable", "CompletingRebalance"])
def test_changed_subscription_triggers_a_rebalance(state: str) -> None:
    desk = Desk()
    _, follower = desk.stable(None, None) if state == "Stable" else desk.join_all(None, None)
    assert desk.state() == state
    waiting = desk.join(follower.member_id, speaks=protocols("range", topics=("t", "u")))
    assert (waiting.done, desk.state()) == (False, "PreparingRebalance")


def test_join_with_an_unknown_member_id_is_rejected() -> None:
    desk = Desk()
    desk.stable(None)
    answer = desk.join("c-nobody").result()
    assert (answer.error, answer.member_id) == (ErrorCode.UNKNOWN_MEMBER_ID, "c-nobody")


def test_member_ids_stay_unique_across_failover() -> None:
    desk = Desk()
    [first] = desk.stable(None)
    desk.fail_over()
    second = desk.join(client_id="c0", requires_id=True).result()
    assert first.member_id != second.member_id


def test_new_member_may_wait_in_join_group_beyond_its_session_timeout() -> None:
    """It cannot send heartbeats yet; five minutes are the limit."""
    desk = Desk()
    [member] = desk.stable(None)
    waiting = desk.join(session_ms=1_000)
    for _ in range(5):
        desk.advance(SESSION_MS // 2)
        assert desk.heartbeat(member) == ErrorCode.REBALANCE_IN_PROGRESS
    assert not waiting.done
    assert len(desk.group().members) == 2
