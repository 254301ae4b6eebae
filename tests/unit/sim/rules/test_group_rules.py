"""Violations of the invariants on the members of classic groups."""

from types import SimpleNamespace
from typing import Any, cast

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.config.values import BrokerConfig
from minikafka.core.groups.group_commands import CommitOffsets, Heartbeat, LeavingMember, OffsetToCommit
from minikafka.core.groups.records.group_records import CommittedOffset, OffsetCommitted
from minikafka.core.groups.state.classic_group import GroupState
from tests.unit.core.groups.desk import REBALANCE_MS, SESSION_MS
from tests.unit.sim.rules.group_cell import GroupCell


def test_normal_classic_group_lifecycle_violates_no_invariant() -> None:
    cell = GroupCell()
    first, second, _ = cell.stable(None, None, "i")
    assert cell.desk.commit(5, first) is ErrorCode.NONE
    cell.look()
    for _ in range(4):
        cell.desk.advance(SESSION_MS // 2)
        cell.look()
        cell.desk.heartbeat(first)
        cell.look()
    assert second.member_id not in cell.desk.group().members
    cell.desk.join(first.member_id)
    cell.look()
    cell.desk.advance(REBALANCE_MS)
    cell.look()
    cell.desk.leave(LeavingMember(first.member_id))
    cell.look()
    assert cell.wrong == []


def test_decreasing_generation_is_reported_as_violation_g1() -> None:
    cell = GroupCell()
    cell.stable(None)
    cell.desk.group().generation_id = 0
    cell.look()
    assert "G1" in cell.wrong


def test_rebalance_that_ends_in_the_same_generation_is_reported_as_violation_g1() -> None:
    """A rebalance needs a new generation to distinguish old members from current ones."""
    cell = GroupCell()
    cell.stable(None)
    cell.offsets.seen["g"].state = GroupState.PREPARING_REBALANCE
    cell.look()
    assert cell.wrong == ["G1"]


def test_loaded_generation_older_than_the_last_synced_one_is_reported_as_violation_g1() -> None:
    """The generation is in the log before anybody has its assignment."""
    cell = GroupCell()
    cell.offsets.group_history("g").synced = 2
    cell.stable(None)
    assert cell.wrong == ["G1"]


def test_commit_with_a_wrong_generation_is_reported_as_violation_g3() -> None:
    cell = GroupCell()
    [joined] = cell.stable(None)
    command = CommitOffsets("g", 7, joined.member_id, None, (OffsetToCommit("t", 0, 1),))
    cell.hear(command, cell.desk.now)
    assert cell.wrong == ["G3"]


def test_commit_accepted_from_a_superseded_generation_is_reported_as_violation_g3() -> None:
    cell = GroupCell()
    [joined] = cell.stable(None)
    cell.offsets.group_history("g").synced = 2
    cell.desk.commit(5, joined)
    assert cell.wrong == ["G3"]


def test_commit_from_a_non_member_is_reported_as_violation_g3() -> None:
    cell = GroupCell()
    cell.stable(None)
    for member, generation in (("stranger", 1), ("", -1)):
        command = CommitOffsets("g", generation, member, None, (OffsetToCommit("t", 0, 1),))
        cell.hear(command, cell.desk.now)
    assert cell.wrong == ["G3", "G3"]


def test_member_in_a_generation_that_it_has_not_joined_is_reported_as_violation_g5() -> None:
    """It still reads what the leader gives to others."""
    cell = GroupCell()
    cell.stable(None, None)
    cell.desk.group().generation_id += 1
    cell.look()
    assert cell.wrong == ["G5"]


def test_static_member_may_enter_a_generation_without_rejoining() -> None:
    """See KIP-345."""
    cell = GroupCell()
    cell.stable("i")
    cell.desk.group().generation_id += 1
    cell.look()
    assert cell.wrong == []


def test_member_evicted_before_its_session_timeout_is_reported_as_violation_g6() -> None:
    cell = GroupCell()
    _, second = cell.stable(None, None)
    cell.desk.advance(SESSION_MS - 1)
    cell.desk.heartbeat(second)
    cell.desk.group().remove_member(second.member_id)
    cell.look()
    assert "G6" in cell.wrong


def test_delayed_join_group_response_does_not_renew_the_session_of_a_static_member() -> None:
    """The session starts with the JoinGroup, also if a rebalance begins before the commit."""
    cell = GroupCell()
    _, other = cell.stable("i", None)
    cell.desk.held = True
    waiting = cell.desk.join(instance_id="i")
    cell.look()
    cell.desk.advance(SESSION_MS // 2)
    cell.desk.heartbeat(other)
    cell.desk.join(instance_id="j")
    cell.look()
    cell.desk.settle()
    cell.look()
    cell.desk.advance(SESSION_MS // 2 + 1)
    cell.look()
    assert waiting.result().member_id not in cell.desk.group().members
    assert cell.wrong == []


def test_txn_offset_commit_does_not_renew_the_session() -> None:
    """A member that sends nothing else is removed when its session ends."""
    cell = GroupCell()
    first, second = cell.stable(None, None)
    cell.desk.advance(SESSION_MS // 2)
    cell.desk.heartbeat(first)
    assert cell.desk.commit(5, second, producer_id=7) is ErrorCode.NONE
    cell.look()
    cell.desk.advance(SESSION_MS // 2 + 1)
    cell.look()
    assert second.member_id not in cell.desk.group().members
    assert cell.wrong == []


def test_two_holders_of_an_instance_id_are_reported_as_violation_g7() -> None:
    """One of them should have been replaced."""
    cell = GroupCell()
    cell.stable("i", None)
    for member in cell.desk.group().members.values():
        member.group_instance_id = "i"
    cell.look()
    assert cell.wrong == ["G7"]


def test_accepted_heartbeat_of_a_replaced_static_member_is_reported_as_violation_g7() -> None:
    cell = GroupCell()
    [joined] = cell.stable("i")
    cell.desk.join(instance_id="i")
    cell.look()
    assert cell.wrong == []
    cell.hear(Heartbeat("g", 1, joined.member_id, None), cell.desk.now)
    assert cell.wrong == ["G7"]


def test_deleted_offset_of_a_subscribed_topic_is_reported_as_violation_g8() -> None:
    cell = GroupCell()
    cell.stable(None)
    cell.look(Decision((OffsetCommitted("g", "t", 0, None),), None))
    assert cell.wrong == ["G8"]


def test_deleted_offset_of_an_unsubscribed_topic_violates_no_invariant() -> None:
    """KIP-211: it may expire though the group has members."""
    cell = GroupCell()
    cell.stable(None)
    cell.look(Decision((OffsetCommitted("g", "u", 0, None),), None))
    assert cell.wrong == []


def test_offset_that_expires_too_early_is_reported_as_violation_g8() -> None:
    """The retention of an empty group begins when its last member leaves (KIP-211)."""
    for more_ms, expected in ((4, ["G8"]), (5, [])):
        cell = GroupCell()
        cell.look()
        cell.offsets.commits["g", TopicPartition("t", 0)] = [CommittedOffset(1, -1, "", 0)]
        cell.offsets.emptied_ms["g"] = 5
        wall_ms = cell.desk.coordinator.table.limits.offsets_retention_ms + more_ms
        clock = SimpleNamespace(wall_ms=lambda wall_ms=wall_ms: wall_ms)
        cell.model.brokers[1] = cast("Any", SimpleNamespace(clock=clock, config=BrokerConfig.parse(1, {})))
        cell.look(Decision((OffsetCommitted("g", "t", 0, None),), None))
        assert cell.wrong == expected


def test_sync_wait_beyond_the_rebalance_timeout_is_reported_as_violation_l7() -> None:
    """A member that sends no SyncGroup must be removed (KAFKA-12890)."""
    cell = GroupCell()
    cell.desk.join_all(None)
    cell.look()
    cell.desk.now_ms += REBALANCE_MS + 10_001
    cell.look()
    assert cell.wrong == ["L7"]


def test_group_invariants_ignore_a_deposed_coordinator() -> None:
    """A deposed coordinator is ignored, because it cannot commit anything."""
    offsets = GroupCell().offsets
    assert offsets.register_coordinator_if_latest("new", 5)
    assert not offsets.register_coordinator_if_latest("old", 4)
    assert offsets.tenure == "new"
