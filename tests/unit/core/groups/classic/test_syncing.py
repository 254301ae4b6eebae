"""SyncGroup and Heartbeat: assignments and generations."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode
from tests.unit.core.groups.desk import Desk


def test_sync_returns_the_assignment_from_the_leader() -> None:
    desk = Desk()
    leader, second, third = desk.join_all(None, None, None)
    parked = desk.sync(second)
    assert not parked.done
    mine = desk.sync(leader, **{leader.member_id: b"L", second.member_id: b"S"})
    assert (mine.result().assignment, parked.result().assignment) == (b"L", b"S")
    late = desk.sync(third).result()
    assert (late.error, late.assignment) == (ErrorCode.NONE, b"")
    assert (late.protocol_type, late.protocol_name) == ("consumer", "range")


def test_sync_response_waits_until_the_assignment_is_committed() -> None:
    """Members must not act on an assignment that a failover could lose (G2)."""
    desk = Desk()
    leader, other = desk.join_all(None, None)
    parked = desk.sync(other)
    desk.held = True
    mine = desk.sync(leader)
    assert (mine.done, parked.done, desk.state()) == (False, False, "CompletingRebalance")
    desk.settle()
    assert (mine.done, parked.done, desk.state()) == (True, True, "Stable")


def test_failed_assignment_write_triggers_a_rebalance() -> None:
    desk = Desk()
    leader, other = desk.join_all(None, None)
    parked = desk.sync(other)
    desk.refuse = ErrorCode.COORDINATOR_NOT_AVAILABLE
    mine = desk.sync(leader)
    assert mine.result().error == parked.result().error == ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert desk.state() == "PreparingRebalance"


def test_assignment_is_discarded_if_a_rebalance_starts_during_its_write() -> None:
    desk = Desk()
    leader, _ = desk.join_all(None, None)
    desk.held = True
    mine = desk.sync(leader)
    desk.join()
    assert mine.result().error == ErrorCode.REBALANCE_IN_PROGRESS
    desk.settle()
    assert desk.state() == "PreparingRebalance"


def test_assignment_survives_failover() -> None:
    desk = Desk()
    leader, other = desk.stable(None, None)
    desk.fail_over()
    assert desk.state() == "Stable"
    assert desk.heartbeat(leader) == ErrorCode.NONE
    assert desk.sync(other).result().assignment == b"a" + other.member_id.encode()


def test_failover_before_the_first_assignment_leaves_the_group_empty() -> None:
    """Members that were never written to the log are unknown to the new coordinator."""
    desk = Desk()
    leader, other = desk.join_all(None, None)
    parked = desk.sync(other)
    desk.fail_over()
    assert parked.result().error == ErrorCode.NOT_COORDINATOR
    assert desk.heartbeat(leader) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.state() == "Empty"


@pytest.mark.parametrize(
    ("change", "want"),
    [
        ({"generation_id": 0}, ErrorCode.ILLEGAL_GENERATION),
        ({"generation_id": 2}, ErrorCode.ILLEGAL_GENERATION),
        ({"member_id": "nobody"}, ErrorCode.UNKNOWN_MEMBER_ID),
        ({"protocol_type": "connect"}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"protocol_name": "sticky"}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"protocol_type": None, "protocol_name": None}, ErrorCode.NONE),
    ],
)
def test_sync_validates_member_generation_and_protocol(change: dict[str, object], want: ErrorCode) -> None:
    desk = Desk()
    _, other = desk.stable(None, None)
    answer = desk.sync(replace(other, **change)).result()  # type: ignore[arg-type]
    assert answer.error == want


def test_sync_during_a_rebalance_gets_rebalance_in_progress() -> None:
    desk = Desk()
    leader, other = desk.stable(None, None)
    desk.join(leader.member_id)
    assert desk.sync(other).result().error == ErrorCode.REBALANCE_IN_PROGRESS


def test_sync_with_an_empty_group_gets_unknown_member_id() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    desk.advance(60_000)
    assert desk.state() == "Empty"
    assert desk.sync(member).result().error == ErrorCode.UNKNOWN_MEMBER_ID


def test_heartbeat_validates_member_and_generation() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    assert desk.heartbeat(member) == ErrorCode.NONE
    assert desk.heartbeat(member, generation=0) == ErrorCode.ILLEGAL_GENERATION
    stranger = replace(member, member_id="nobody")
    assert desk.heartbeat(stranger) == ErrorCode.UNKNOWN_MEMBER_ID


def test_heartbeat_during_completing_rebalance_is_accepted() -> None:
    """Clients send them as soon as they have joined."""
    desk = Desk()
    [member] = desk.join_all(None)
    assert (desk.heartbeat(member), desk.state()) == (ErrorCode.NONE, "CompletingRebalance")
