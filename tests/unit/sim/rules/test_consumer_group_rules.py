"""Violations of the invariants on groups that use the consumer protocol."""

from typing import Any, cast

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit
from minikafka.core.groups.records.consumer_group_records import StoredAssignment
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.state.consumer_group import MemberState
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.group_rules import LATE_MS
from tests.unit.core.groups.consumer_desk import REVOKE_MS, ConsumerDesk, Reader, topic_id
from tests.unit.sim.rules.group_cell import GroupCell

SESSION_MS = 45_000
T = topic_id("t")


class ConsumerCell(GroupCell):
    """Members `a` and `b` of group `g`, who share the four partitions of `t`."""

    def __init__(self, members: str = "ab") -> None:
        self.table = ConsumerDesk()
        super().__init__(self.table)
        self.readers = [self._joined(name) for name in members]
        for _ in range(6):
            self.beat()

    def _joined(self, name: str) -> Reader:
        reader = self.table.join_new(name)
        self.look()
        return reader

    def beat(self) -> None:
        """Let everybody send a heartbeat."""
        for reader in self.readers:
            reader.beat()
            self.look()

    def change(self, member_id: str, **changes: Any) -> None:
        """Change a member without a record in the log."""
        members = self.table.consumers().members
        members[member_id] = replace(members[member_id], **changes)

    def fail_over(self) -> None:
        """Let another broker coordinate."""
        self.table.fail_over()
        self.table.coordinator.on_command = self.hear
        self.offsets.consumers.seen = {}
        self.first = True

    def told(self, epoch: int, assigned: tuple[int, ...]) -> None:
        """Check a heartbeat response to member `a`."""
        topics = [{"topic_id": T, "partitions": assigned}]
        answer = {"member_id": "a", "member_epoch": epoch, "assignment": {"topic_partitions": topics}}
        self.answered(ApiKey.CONSUMER_GROUP_HEARTBEAT, {}, answer)


def test_normal_consumer_group_lifecycle_violates_no_invariant() -> None:
    cell = ConsumerCell()
    first, second = cell.readers
    assert first.has == {"t": (0, 1)}
    cell.told(first.epoch, (0, 1))
    cell.fail_over()
    cell.look()
    for _ in range(6):
        cell.table.advance(SESSION_MS // 5)
        cell.look()
        first.beat()
        cell.look()
    assert list(cell.table.consumers().members) == ["a"]
    second.join()
    cell.look()
    cell.beat()
    assert cell.table.commit_as("a", first.epoch, 5) is ErrorCode.NONE
    second.leave()
    cell.look()
    assert cell.wrong == []


def test_static_member_that_left_may_expire_a_session_timeout_after_its_last_heartbeat() -> None:
    """The session counts from its last heartbeat."""
    cell = ConsumerCell("a")
    away = cell.table.join_new("s", instance_id="i")
    cell.look()
    cell.table.advance(SESSION_MS - 1)
    cell.readers[0].beat()
    cell.look()
    away.leave(-2)
    cell.look()
    cell.table.advance(1)
    cell.look()
    assert list(cell.table.consumers().members) == ["a"]
    assert cell.wrong == []


def test_session_of_a_new_member_starts_at_its_join_request() -> None:
    """The session starts at the member's request, not when its record is written."""
    cell = ConsumerCell("a")
    cell.table.join_new("b")
    cell.desk.now_ms += 50
    cell.look()
    cell.readers[0].beat()
    cell.look()
    cell.table.advance(SESSION_MS - 50)
    assert list(cell.table.consumers().members) == ["a"]
    cell.look()
    assert cell.wrong == []


def test_decreasing_group_epoch_is_reported_as_violation_g1() -> None:
    cell = ConsumerCell()
    cell.table.consumers().epoch -= 1
    cell.look()
    assert cell.wrong == ["G1"]


def test_decreasing_member_epoch_is_reported_as_violation_g1() -> None:
    """A member epoch must not fall, or old requests could not be told from new ones."""
    cell = ConsumerCell()
    cell.change("a", epoch=1)
    cell.look()
    assert cell.wrong == ["G1"]


def test_loaded_group_that_differs_from_the_log_is_reported_as_violation_g1() -> None:
    cell = ConsumerCell()
    cell.fail_over()
    cell.table.consumers().epoch += 1
    cell.look()
    assert cell.wrong == ["G1"]


def test_commit_with_a_wrong_epoch_or_unknown_member_is_reported_as_violation_g3() -> None:
    """Another member may own the partition by now."""
    cell = ConsumerCell()
    epoch = cell.readers[0].epoch
    for member, said in (("a", epoch - 1), ("a", -1), ("stranger", epoch)):
        command = CommitOffsets("g", said, member, None, (OffsetToCommit("t", 0, 1),))
        cell.hear(command, cell.desk.now)
    assert cell.wrong == ["G3"] * 3


def test_stale_epoch_commit_for_a_revoked_partition_is_reported_as_violation_g3() -> None:
    """An old epoch is valid only if the member has kept the partition (KIP-1251)."""
    cell = ConsumerCell()
    epoch = cell.readers[0].epoch
    true = cell.offsets.consumers.truth["g"]
    true.sent_epochs["a"] = epoch + 1
    cell.table.commit_as("a", epoch, 5)
    assert cell.wrong == []
    true.members["a"] = StoredAssignment(epoch + 1, epoch, 0, {}, {})
    cell.table.commit_as("a", epoch, 5)
    assert cell.wrong == ["G3"]


def test_partition_owned_by_two_members_is_reported_as_violation_g5() -> None:
    cell = ConsumerCell()
    for wanted in ({"assigned": {T: (0, 2, 3)}}, {"pending_revocation": {T: (0,)}}):
        cell.change("b", **wanted)
        cell.look()
        cell.change("b", assigned={T: (2, 3)}, pending_revocation={})
        cell.offsets.consumers.snapshot_groups(cell.table.coordinator.table.consumers.values(), 0)
    assert cell.wrong == ["G5", "G5"]


def test_partition_removed_before_its_owner_revokes_it_is_reported_as_violation_g5() -> None:
    cell = ConsumerCell()
    cell.change("a", assigned={T: (0,)})
    cell.look()
    cell.change("a", assigned={T: (0, 1)})
    cell.look()
    first = cell.readers[0]
    cell.table.send("a", first.epoch, owned={T: (0, 1)})
    cell.change("a", assigned={T: (0,)})
    cell.look()
    assert cell.wrong == ["G5", "G5"]


def test_member_evicted_before_its_session_timeout_is_reported_as_violation_g6() -> None:
    cell = ConsumerCell()
    cell.table.advance(SESSION_MS - 1)
    cell.look()
    del cell.table.consumers().members["b"]
    cell.look()
    assert cell.wrong == ["G6"]


def test_unrevoked_partition_after_the_rebalance_timeout_is_reported_as_violation_l7() -> None:
    cell = ConsumerCell()
    cell.change("a", state=MemberState.UNREVOKED_PARTITIONS, assigned={T: (0,)}, pending_revocation={T: (1,)})
    cell.look()
    for over_ms in (REVOKE_MS + LATE_MS - 1, 1):
        assert cell.wrong == []
        cell.desk.now_ms += over_ms
        for seen in cell.offsets.consumers.seen.values():
            for known in seen.members.values():
                known.heard_ms = cell.desk.now_ms
        cell.look()
    assert cell.wrong == ["L7"]


def test_member_kept_after_its_session_timeout_is_reported_as_violation_l7() -> None:
    cell = ConsumerCell()
    for over_ms in (SESSION_MS + LATE_MS, 1):
        assert cell.wrong == []
        cell.desk.now_ms += over_ms
        cell.look()
    assert cell.wrong == ["L7"]


def test_expired_offset_of_a_subscribed_topic_is_reported_as_violation_g8() -> None:
    cell = ConsumerCell()
    cell.look(Decision((OffsetCommitted("g", "t", 0, None),), None))
    cell.look(Decision((OffsetCommitted("g", "other", 0, None),), None))
    assert cell.wrong == ["G8"]


def test_sending_a_member_an_unpersisted_assignment_is_reported_as_violation_g10() -> None:
    """An epoch, or partitions, that no later coordinator would know of."""
    cell = ConsumerCell()
    epoch = cell.readers[0].epoch
    cell.told(epoch, (0, 1))
    assert cell.wrong == []
    cell.told(epoch + 1, (0, 1))
    cell.told(epoch, (0, 1, 2))
    assert cell.wrong == ["G10", "G10"]


def test_wrong_member_epoch_is_no_violation_if_the_offsets_topic_may_have_lost_data() -> None:
    """An unclean election may have lost any record."""
    cell = ConsumerCell()
    cell.offsets.may_have_lost = True
    cell.told(99, (0,))
    assert cell.wrong == []
    assert cast("Any", cell.model.image).partition(TopicPartition("t", 0))
