"""How rebalances begin, wait and end."""

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import LeavingMember
from tests.unit.core.groups.desk import DELAY_MS, REBALANCE_MS, SESSION_MS, Desk


def test_each_new_member_extends_the_initial_rebalance_delay() -> None:
    desk = Desk()
    first = desk.join()
    desk.advance(DELAY_MS - 1)
    second = desk.join()
    desk.advance(DELAY_MS)
    assert not first.done
    desk.advance(1)
    assert first.result().generation_id == second.result().generation_id == 1


def test_initial_delay_is_capped_by_the_rebalance_timeout() -> None:
    desk = Desk()
    first = desk.join(rebalance_ms=250)
    for _ in range(4):
        desk.advance(60)
        desk.join(rebalance_ms=250)
    desk.advance(60)
    assert first.result().generation_id == 1


def test_join_waits_until_all_members_have_rejoined() -> None:
    """Invariant G9."""
    desk = Desk()
    leader, follower = desk.stable(None, None)
    newcomer = desk.join()
    assert desk.heartbeat(leader) == ErrorCode.REBALANCE_IN_PROGRESS
    first = desk.join(leader.member_id)
    assert not first.done
    second = desk.join(follower.member_id)
    answers = [each.result() for each in (newcomer, first, second)]
    assert {answer.generation_id for answer in answers} == {2}
    assert len(answers[1].members) == 3


def test_member_that_misses_the_rebalance_timeout_is_removed() -> None:
    """A consumer that has stopped polling can still send heartbeats."""
    desk = Desk()
    leader, busy = desk.stable(None, None)
    waiting = desk.join(leader.member_id)
    for _ in range(REBALANCE_MS // 5_000):
        assert desk.heartbeat(busy) == ErrorCode.REBALANCE_IN_PROGRESS
        desk.advance(5_000)
    assert waiting.result().generation_id == 2
    assert list(desk.group().members) == [leader.member_id]
    assert desk.heartbeat(busy) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.commit(5, busy) == ErrorCode.UNKNOWN_MEMBER_ID


def test_leader_that_does_not_rejoin_is_replaced() -> None:
    desk = Desk()
    leader, other = desk.stable(None, None)
    newcomer = desk.join(other.member_id, rebalance_ms=REBALANCE_MS, speaks=())
    assert newcomer.result().error == ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    joined = desk.join()
    again = desk.join(other.member_id)
    desk.advance(REBALANCE_MS)
    assert joined.result().leader == again.result().leader == other.member_id
    assert desk.heartbeat(leader) == ErrorCode.UNKNOWN_MEMBER_ID


def test_member_is_removed_exactly_when_its_session_expires() -> None:
    """Invariant G6."""
    desk = Desk()
    first, second = desk.stable(None, None)
    desk.advance(SESSION_MS - 1)
    assert desk.heartbeat(first) == ErrorCode.NONE
    assert len(desk.group().members) == 2
    desk.advance(1)
    assert list(desk.group().members) == [first.member_id]
    assert desk.heartbeat(second) == ErrorCode.UNKNOWN_MEMBER_ID


def test_heartbeats_keep_the_session_alive() -> None:
    """Invariant G6."""
    desk = Desk()
    [member] = desk.stable(None)
    for _ in range(50):
        desk.advance(SESSION_MS - 1)
        assert desk.heartbeat(member) == ErrorCode.NONE


def test_session_does_not_expire_while_a_join_is_pending() -> None:
    """Its connection is not read while its JoinGroup waits."""
    desk = Desk()
    leader, other = desk.stable(None, None)
    waiting = desk.join(leader.member_id)
    for _ in range(4):
        desk.advance(SESSION_MS - 1)
        desk.heartbeat(other)
    assert leader.member_id in desk.group().members
    assert not waiting.done


def test_join_response_restarts_the_session_timeout() -> None:
    desk = Desk()
    leader, other = desk.stable(None, None)
    waiting = desk.join(leader.member_id)
    for _ in range(3):
        desk.advance(SESSION_MS - 1)
        desk.heartbeat(other)
    desk.join(other.member_id)
    assert waiting.done
    desk.advance(SESSION_MS - 1)
    assert leader.member_id in desk.group().members


def test_leader_that_never_syncs_is_removed() -> None:
    """Otherwise the followers would wait forever for their assignments (KAFKA-12890, M79)."""
    desk = Desk()
    leader, other = desk.join_all(None, None)
    parked = desk.sync(other)
    for _ in range(REBALANCE_MS // 5_000):
        desk.advance(5_000)
        desk.heartbeat(leader)
    assert parked.result().error == ErrorCode.REBALANCE_IN_PROGRESS
    assert list(desk.group().members) == [other.member_id]
    assert desk.join(other.member_id).result().generation_id == 2


def test_every_rebalance_increments_the_generation() -> None:
    """Invariant G1."""
    desk = Desk()
    [member] = desk.stable(None)
    seen = [member.generation_id]
    for _ in range(3):
        joined = desk.join(member.member_id).result()
        seen.append(joined.generation_id)
        desk.sync(joined)
    desk.leave(LeavingMember(member.member_id))
    seen.append(desk.group().generation_id)
    assert seen == [1, 2, 3, 4, 5]


def test_generation_grows_across_failover() -> None:
    """The log keeps the generation of an empty group too (G1, M73)."""
    desk = Desk()
    [member] = desk.stable(None)
    desk.leave(LeavingMember(member.member_id))
    desk.fail_over()
    assert (desk.state(), desk.group().generation_id) == ("Empty", 2)
    [again] = desk.stable(None)
    assert again.generation_id == 3


def test_pending_join_of_a_new_member_expires_after_five_minutes() -> None:
    desk = Desk()
    [member] = desk.stable(None, rebalance_ms=3_600_000)
    lost = desk.join(rebalance_ms=3_600_000)
    for _ in range(60):
        desk.advance(5_000)
        desk.heartbeat(member)
    assert lost.result().error == ErrorCode.UNKNOWN_MEMBER_ID
    assert list(desk.group().members) == [member.member_id]
