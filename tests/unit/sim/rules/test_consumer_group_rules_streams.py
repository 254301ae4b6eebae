"""The rules of consumer groups hold for streams groups, too: events that break them."""

from typing import Any

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision
from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import CommitOffsets, OffsetToCommit
from minikafka.core.groups.records.group_records import OffsetCommitted
from minikafka.core.groups.records.streams_group_records import NO_TASKS, AssignedTasks, TargetTasks
from minikafka.core.groups.state.streams_group import StreamsMemberState
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.group_rules import LATE_MS
from tests.unit.core.groups.streams_desk import StreamsDesk, StreamsThread, tasks
from tests.unit.sim.rules.group_cell import GroupCell

SESSION_MS = 45_000
REBALANCE_MS = 60_000


class StreamsCell(GroupCell):
    """Members `a` and `b` of group `g`, which share the four tasks of a word count."""

    def __init__(self) -> None:
        self.streams = StreamsDesk(initial_delay_ms=0, assignment_interval_ms=0)
        super().__init__(self.streams)
        self.threads = [self.joined(name) for name in "ab"]
        for _ in range(6):
            self.beat()

    def joined(self, name: str, **fields: Any) -> StreamsThread:
        """Return a new member."""
        thread = self.streams.thread(name, **fields)
        self.look()
        return thread

    def beat(self) -> None:
        """Let all members send a heartbeat."""
        for thread in self.threads:
            thread.beat()
            self.look()

    def change(self, member_id: str, **changes: Any) -> None:
        """Change a member without a record in the log."""
        members = self.streams.streams().members
        members[member_id] = replace(members[member_id], **changes)

    def fail_over(self) -> None:
        """Let another broker coordinate."""
        self.streams.fail_over()
        self.streams.coordinator.on_command = self.hear
        self.offsets.consumers.seen = {}
        self.first = True

    def told(self, epoch: int, numbers: tuple[int, ...]) -> None:
        """Let member `a` receive active tasks of subtopology 0."""
        shown = [{"subtopology_id": "0", "partitions": numbers}]
        answer = {
            "member_id": "a",
            "member_epoch": epoch,
            "active_tasks": [*shown, {"subtopology_id": "1", "partitions": numbers}],
            "standby_tasks": [],
            "warmup_tasks": [],
        }
        self.answered(ApiKey.STREAMS_GROUP_HEARTBEAT, {}, answer)


def test_normal_streams_group_lifecycle_violates_no_invariant() -> None:
    cell = StreamsCell()
    first, second = cell.threads
    assert first.owned.active == tasks("0_0", "1_0")
    cell.told(first.epoch, (0,))
    cell.fail_over()
    cell.look()
    for _ in range(6):
        cell.streams.advance(SESSION_MS // 5)
        cell.look()
        first.beat()
        cell.look()
    assert list(cell.streams.streams().members) == ["a"]
    second.join()
    cell.look()
    for _ in range(4):
        cell.beat()
    assert second.owned.active
    assert cell.streams.commit_as("a", first.epoch, 5) is ErrorCode.NONE
    second.leave()
    cell.look()
    assert cell.wrong == []


def test_static_streams_member_passes_its_tasks_to_its_successor() -> None:
    cell = StreamsCell()
    away = cell.joined("s", instance_id="i")
    cell.threads.append(away)
    for _ in range(6):
        cell.beat()
    kept = away.owned
    assert kept.active
    away.leave(-2)
    cell.look()
    successor = cell.joined("s2", instance_id="i")
    assert successor.owned == kept
    assert cell.wrong == []


def test_decreasing_streams_group_or_member_epoch_is_reported_as_violation_g1() -> None:
    cell = StreamsCell()
    cell.streams.streams().epoch -= 1
    cell.look()
    cell.change("a", epoch=1)
    cell.look()
    assert cell.wrong == ["G1", "G1"]


def test_task_assignment_lost_in_a_coordinator_failover_is_reported_as_violation_g1() -> None:
    cell = StreamsCell()
    cell.fail_over()
    cell.change("a", assigned=NO_TASKS)
    cell.look()
    assert cell.wrong == ["G1"]


def test_commit_for_a_task_that_has_moved_is_reported_as_violation_g3() -> None:
    """An old epoch is enough only for a task that the member has kept."""
    cell = StreamsCell()
    epoch = cell.threads[0].epoch
    cell.offsets.consumers.truth["g"].sent_epochs["a"] = epoch + 1
    for partition in (0, 1):
        command = CommitOffsets("g", epoch, "a", None, (OffsetToCommit("t", partition, 1),))
        cell.hear(command, cell.desk.now)
    assert cell.wrong == ["G3"]


def test_active_task_of_two_members_is_reported_as_violation_g5() -> None:
    """The second one must wait until the first one has revoked it."""
    cell = StreamsCell()
    epoch = cell.threads[0].epoch
    both = AssignedTasks(dict.fromkeys(tasks("0_0", "0_1", "1_1"), epoch))
    cell.change("b", assigned=both)
    cell.look()
    assert cell.wrong == ["G5"]


def test_task_removed_before_its_owner_revokes_it_is_reported_as_violation_g5() -> None:
    cell = StreamsCell()
    first = cell.threads[0]
    first.beat(owned=TargetTasks(tasks("0_0", "1_0")))
    cell.change("a", assigned=AssignedTasks(dict.fromkeys(tasks("0_0"), first.epoch)))
    cell.look()
    assert cell.wrong == ["G5"]


def test_streams_member_evicted_before_its_session_timeout_is_reported_as_violation_g6() -> None:
    cell = StreamsCell()
    cell.streams.advance(SESSION_MS - 1)
    cell.look()
    del cell.streams.streams().members["b"]
    cell.look()
    assert cell.wrong == ["G6"]


def test_expired_offset_of_a_source_topic_is_reported_as_violation_g8() -> None:
    """The tasks of the members read the topic."""
    cell = StreamsCell()
    cell.look(Decision((OffsetCommitted("g", "t", 0, None),), None))
    cell.look(Decision((OffsetCommitted("g", "other", 0, None),), None))
    assert cell.wrong == ["G8"]


def test_sending_a_member_an_unpersisted_task_assignment_is_reported_as_violation_g10() -> None:
    """A later coordinator would not have them."""
    cell = StreamsCell()
    epoch = cell.threads[0].epoch
    cell.told(epoch, (0,))
    assert cell.wrong == []
    cell.told(epoch + 1, (0,))
    cell.told(epoch, (0, 1))
    assert cell.wrong == ["G10", "G10"]


def test_unpersisted_member_epoch_in_a_describe_response_is_reported_as_violation_g10() -> None:
    cell = StreamsCell()
    for epoch in (cell.threads[0].epoch, 99):
        assert cell.wrong == []
        shown = [{"subtopology_id": name, "partitions": (0,)} for name in "01"]
        assignment = {"active_tasks": shown, "standby_tasks": [], "warmup_tasks": []}
        member = {"member_id": "a", "member_epoch": epoch, "assignment": assignment}
        group = {"group_id": "g", "error_code": 0, "members": [member]}
        cell.answered(ApiKey.STREAMS_GROUP_DESCRIBE, {}, {"groups": [group]})
    assert cell.wrong == ["G10"]


def test_unrevoked_task_after_the_rebalance_timeout_is_reported_as_violation_l7() -> None:
    cell = StreamsCell()
    cell.change(
        "a",
        state=StreamsMemberState.UNREVOKED_TASKS,
        assigned=AssignedTasks(dict.fromkeys(tasks("0_0"), 1)),
        pending_revocation=AssignedTasks(dict.fromkeys(tasks("1_0"), 1)),
    )
    cell.look()
    for over_ms in (REBALANCE_MS + LATE_MS - 1, 1):
        assert cell.wrong == []
        cell.desk.now_ms += over_ms
        for known in cell.offsets.consumers.seen["g"].members.values():
            known.heard_ms = cell.desk.now_ms
        cell.look()
    assert cell.wrong == ["L7"]
