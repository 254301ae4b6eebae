"""LeaveGroup in classic groups."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import LeavingMember
from tests.unit.core.groups.desk import DELAY_MS, Desk


def test_leaving_member_triggers_an_immediate_rebalance() -> None:
    desk = Desk()
    first, second = desk.stable(None, None)
    assert desk.leave(LeavingMember(first.member_id)) == (ErrorCode.NONE,)
    assert desk.heartbeat(second) == ErrorCode.REBALANCE_IN_PROGRESS
    answer = desk.join(second.member_id).result()
    assert (answer.generation_id, answer.leader) == (2, second.member_id)


def test_batch_leave_returns_an_error_code_per_member() -> None:
    desk = Desk()
    first, _, third = desk.stable(None, "two", None)
    got = desk.leave(LeavingMember(first.member_id), LeavingMember("nobody"), LeavingMember("", "two"))
    assert got == (ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.NONE)
    assert list(desk.group().members) == [third.member_id]


def test_last_member_leaving_writes_an_empty_group_record() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    desk.leave(LeavingMember(member.member_id))
    assert (desk.state(), desk.group().protocol_name) == ("Empty", None)
    stored = desk.log[-1].value
    assert stored is not None
    assert (stored.generation_id, stored.members) == (2, ())


def test_pending_member_leaving_unblocks_the_rebalance() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    pending = desk.join(requires_id=True).result()
    waiting = desk.join(member.member_id)
    assert not waiting.done
    assert desk.leave(LeavingMember(pending.member_id)) == (ErrorCode.NONE,)
    assert waiting.result().generation_id == 2


def test_pending_join_fails_when_its_member_leaves() -> None:
    desk = Desk()
    leader, _ = desk.stable(None, None)
    waiting = desk.join(leader.member_id)
    desk.leave(LeavingMember(leader.member_id))
    assert waiting.result().error == ErrorCode.UNKNOWN_MEMBER_ID


def test_leaving_a_missing_group_gets_unknown_member_id() -> None:
    desk = Desk()
    got = desk.leave(LeavingMember("a"), LeavingMember("b"))
    assert got == (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.UNKNOWN_MEMBER_ID)


def test_initial_rebalance_delay_continues_after_the_last_member_leaves() -> None:
    desk = Desk()
    desk.join(instance_id="i")
    desk.leave(LeavingMember("", "i"))
    assert desk.state() == "PreparingRebalance"
    desk.advance(DELAY_MS)
    assert desk.state() == "Empty"
