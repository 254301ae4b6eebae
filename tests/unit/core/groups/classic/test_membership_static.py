"""Static members: one live holder for each group.instance.id (KIP-345, G7)."""

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import LeavingMember
from tests.unit.core.groups.desk import DELAY_MS, SESSION_MS, Desk, protocols


def test_static_member_joins_without_member_id_required() -> None:
    desk = Desk()
    waiting = desk.join(instance_id="i", requires_id=True)
    desk.advance(DELAY_MS)
    assert waiting.result().member_id.startswith("i-")


def test_restarted_static_member_keeps_its_assignment_without_a_rebalance() -> None:
    desk = Desk()
    first, second = desk.stable("one", "two")
    answer = desk.join(instance_id="two").result()
    assert (answer.error, answer.generation_id) == (ErrorCode.NONE, second.generation_id)
    assert answer.member_id != second.member_id
    assert desk.state() == "Stable"
    got = desk.sync(answer, instance_id="two").result()
    assert got.assignment == b"a" + second.member_id.encode()
    assert desk.heartbeat(first) == ErrorCode.NONE


def test_replaced_static_member_is_fenced() -> None:
    desk = Desk()
    _, old = desk.stable("one", "two")
    desk.join(instance_id="two")
    assert desk.heartbeat(old, instance_id="two") == ErrorCode.FENCED_INSTANCE_ID
    assert desk.heartbeat(old) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.sync(old, instance_id="two").result().error == ErrorCode.FENCED_INSTANCE_ID
    assert desk.commit(5, old, instance_id="two") == ErrorCode.FENCED_INSTANCE_ID
    refused = desk.join(old.member_id, instance_id="two").result()
    assert refused.error == ErrorCode.FENCED_INSTANCE_ID


def test_pending_join_is_fenced_by_a_new_join_with_the_same_instance_id() -> None:
    desk = Desk()
    desk.stable("one", None)
    old = desk.join(instance_id="three")
    new = desk.join(instance_id="three")
    assert old.result().error == ErrorCode.FENCED_INSTANCE_ID
    assert not new.done


def test_restarted_static_leader_gets_skip_assignment() -> None:
    """KIP-814, since JoinGroup version 9."""
    desk = Desk()
    leader, other = desk.stable("one", "two")
    answer = desk.join(instance_id="one", skips=True).result()
    assert answer.leader == answer.member_id != leader.member_id
    assert answer.skip_assignment
    members = [each.member_id for each in answer.members]
    assert members == [answer.member_id, other.member_id]


def test_restarted_static_leader_is_treated_as_a_follower_before_version_9() -> None:
    """Before KIP-814, a leader would compute an assignment that no member fetches."""
    desk = Desk()
    leader, _ = desk.stable("one", "two")
    answer = desk.join(instance_id="one").result()
    assert answer.leader == leader.member_id
    assert (answer.members, answer.skip_assignment) == ((), False)


def test_static_member_replacement_is_committed_before_the_response() -> None:
    desk = Desk()
    desk.stable("one", "two")
    desk.held = True
    waiting = desk.join(instance_id="two")
    assert not waiting.done
    desk.settle()
    answer = waiting.result()
    desk.held = False
    desk.fail_over()
    assert desk.heartbeat(answer, instance_id="two") == ErrorCode.NONE


def test_static_member_replacement_is_reverted_if_the_write_fails() -> None:
    desk = Desk()
    _, old = desk.stable("one", "two")
    desk.refuse = ErrorCode.COORDINATOR_NOT_AVAILABLE
    answer = desk.join(instance_id="two").result()
    assert (answer.error, answer.member_id) == (ErrorCode.COORDINATOR_NOT_AVAILABLE, "")
    assert desk.heartbeat(old, instance_id="two") == ErrorCode.NONE


def test_static_member_replacement_with_another_protocol_triggers_a_rebalance() -> None:
    desk = Desk()
    both = protocols("range", "sticky")
    desk.stable("one", "two", speaks=both)
    waiting = desk.join(instance_id="two", speaks=protocols("sticky"))
    assert (waiting.done, desk.state()) == (False, "PreparingRebalance")


def test_static_member_replacement_before_sync_triggers_a_rebalance() -> None:
    """The leader may be assigning to the old id at this moment."""
    desk = Desk()
    _, other = desk.join_all("one", "two")
    parked = desk.sync(other)
    desk.join(instance_id="two")
    assert parked.result().error == ErrorCode.FENCED_INSTANCE_ID
    assert desk.state() == "PreparingRebalance"


def test_static_member_stays_in_the_group_if_it_does_not_rejoin_during_a_rebalance() -> None:
    """Only the session timeout removes a static member."""
    desk = Desk()
    first, _ = desk.stable("one", "two", session_ms=300_000)
    waiting = desk.join(first.member_id, instance_id="one")
    desk.advance(60_000)
    assert waiting.result().generation_id == 2
    assert sorted(desk.group().static_members) == ["one", "two"]


def test_rebalance_is_postponed_if_no_static_member_has_rejoined() -> None:
    desk = Desk()
    leader, _ = desk.stable("one", "two", session_ms=300_000, rebalance_ms=10_000)
    desk.join(leader.member_id, instance_id="one")
    desk.group().members[leader.member_id].awaiting_join = None
    desk.advance(10_000)
    assert (desk.state(), desk.group().generation_id) == ("PreparingRebalance", 1)


def test_static_member_is_removed_when_its_session_expires() -> None:
    desk = Desk()
    desk.stable("one", session_ms=SESSION_MS)
    desk.advance(SESSION_MS)
    assert (desk.state(), desk.group().static_members) == ("Empty", {})


@pytest.mark.parametrize(
    ("leaving", "want"),
    [
        (LeavingMember("", "two"), ErrorCode.NONE),
        (LeavingMember("", "nobody"), ErrorCode.UNKNOWN_MEMBER_ID),
        (LeavingMember("", None), ErrorCode.UNKNOWN_MEMBER_ID),
        (LeavingMember("other", "two"), ErrorCode.FENCED_INSTANCE_ID),
    ],
)
def test_admin_removes_a_static_member_by_instance_id(leaving: LeavingMember, want: ErrorCode) -> None:
    desk = Desk()
    desk.stable("one", "two")
    assert desk.leave(leaving) == (want,)
    assert ("two" in desk.group().static_members) == (want != ErrorCode.NONE)
