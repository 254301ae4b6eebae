"""ShareGroupHeartbeat: membership, assignment and the initialization of share state."""

from typing import Any

import pytest
from msgspec.structs import replace

from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.assignable_topics import Partitions
from minikafka.core.groups.group_commands import (
    CommitOffsets,
    ConsumerHeartbeat,
    JoinAnswer,
    JoinGroup,
    OffsetToCommit,
    ShareHeartbeat,
    ShareHeartbeatAnswer,
)
from minikafka.core.groups.share.share_state import end_state_initialization, partitions_to_delete_with_group
from minikafka.core.groups.state.group_timers import RETRY_MS
from tests.unit.core.groups.consumer_desk import ConsumerDesk, topic_id
from tests.unit.core.groups.desk import protocols

T = topic_id("t")
ALL: Partitions = {T: (0, 1, 2, 3)}


class ShareDesk(ConsumerDesk):
    """A coordinator, and members of share group `g`."""

    def beat(self, member: str, epoch: int, **more: Any) -> ShareHeartbeatAnswer:
        """Send a heartbeat."""
        command = ShareHeartbeat("g", member, epoch, **more)
        answer: ShareHeartbeatAnswer = self.run(lambda coordinator, now: coordinator.share_heartbeat(command, now))
        return answer

    def enter(self, member: str, *topics: str) -> ShareHeartbeatAnswer:
        """Join with a subscription to the given topics, or to `t`."""
        return self.beat(member, 0, topic_names=topics or ("t",))

    def begin(self, partitions: Partitions, *, ok: bool = True) -> None:
        """Report whether the initialization of share state succeeded."""
        self.run(lambda coordinator, now: end_state_initialization(coordinator.table, "g", partitions, ok=ok))

    def run(self, decide: Any) -> Any:
        """Decide, write, and return the answer."""
        return self.carry_out(decide(self.coordinator, self.now))


def joined(desk: ShareDesk) -> ErrorCode:
    """Send a classic JoinGroup and return its error code."""
    answer: Deferred[JoinAnswer] = Deferred()
    command = JoinGroup("g", "", None, "c", "/h", 10_000, 10_000, "consumer", protocols("range"))
    desk.run(lambda coordinator, now: coordinator.join_group(command, answer, now))
    return answer.result().error


def refusal(call: Any) -> ErrorCode:
    """Return the code that a call is refused with."""
    with pytest.raises(KafkaError) as caught:
        call()
    return caught.value.code


def test_consumer_cannot_join_with_the_id_of_a_share_group() -> None:
    desk = ShareDesk()
    desk.enter("a")
    join = ConsumerHeartbeat("g", "b", 0, rebalance_timeout_ms=1, topic_names=("t",), owned={})
    error = refusal(lambda: desk.coordinator.consumer_heartbeat(join, desk.now))
    assert error == ErrorCode.GROUP_ID_NOT_FOUND


def test_share_state_is_initialized_before_partitions_are_assigned() -> None:
    desk = ShareDesk()
    first = desk.enter("a")
    assert (first.member_epoch, first.assignment, first.initialize) == (2, {}, ALL)
    assert desk.beat("a", 2).initialize == {}
    desk.begin(ALL)
    second = desk.beat("a", 2)
    assert (second.member_epoch, second.assignment) == (3, ALL)
    assert desk.beat("a", 3).assignment is None


def test_share_state_initialization_is_retried_after_failure_or_timeout() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL, ok=False)
    assert desk.beat("a", 2).initialize == ALL
    desk.advance(desk.limits.share.retry_ms)
    assert desk.beat("a", 2).initialize == ALL


def test_partition_is_assigned_to_several_members_without_revocation() -> None:
    desk = ShareDesk()
    desk.topics(t=1)
    desk.enter("a")
    desk.begin({T: (0,)})
    assert desk.beat("a", 2).assignment == {T: (0,)}
    assert desk.enter("b").assignment == {T: (0,)}


def test_new_partitions_are_initialized_and_assigned() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    desk.beat("a", 2)
    desk.topics(t=5)
    assert desk.beat("a", 3).initialize == {T: (4,)}
    desk.begin({T: (4,)})
    assert desk.beat("a", 4).assignment == {T: (0, 1, 2, 3, 4)}


def test_member_is_removed_on_leave_or_session_expiry() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    desk.enter("b")
    assert desk.beat("b", -1).member_epoch == -1
    assert refusal(lambda: desk.beat("b", 4)) is ErrorCode.UNKNOWN_MEMBER_ID
    answer = desk.beat("a", 2)
    assert answer.assignment == ALL
    desk.advance(desk.limits.share.session_timeout_ms)
    assert refusal(lambda: desk.beat("a", answer.member_epoch)) is ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.coordinator.describe_share_group("g")[0].state_name == "Empty"


def test_only_the_current_and_previous_member_epochs_are_accepted() -> None:
    """The response with the current epoch may have been lost."""
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    desk.beat("a", 2)
    assert desk.beat("a", 2).member_epoch == 3
    assert refusal(lambda: desk.beat("a", 4)) is ErrorCode.FENCED_MEMBER_EPOCH
    desk.enter("b")
    desk.beat("a", 3)
    assert refusal(lambda: desk.beat("a", 2)) is ErrorCode.FENCED_MEMBER_EPOCH


@pytest.mark.parametrize(
    ("member", "epoch", "more"),
    [
        ("", 0, {"topic_names": ("t",)}),
        ("a", 0, {}),
        ("a", 0, {"topic_names": ()}),
        ("a", -2, {}),
        ("a", 0, {"topic_names": ("t",), "rack_id": " "}),
    ],
)
def test_invalid_heartbeat_gets_invalid_request(member: str, epoch: int, more: dict[str, Any]) -> None:
    desk = ShareDesk()
    code = refusal(lambda: desk.beat(member, epoch, **more))
    assert code is ErrorCode.INVALID_REQUEST


def test_share_and_classic_groups_reject_each_others_requests() -> None:
    desk = ShareDesk()
    assert refusal(lambda: desk.beat("a", 1)) is ErrorCode.GROUP_ID_NOT_FOUND
    desk.enter("a")
    assert joined(desk) is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    commit = CommitOffsets("g", -1, "", None, (OffsetToCommit("t", 0, 1),))
    code = refusal(lambda: desk.coordinator.commit_offsets(commit, desk.now))
    assert code is ErrorCode.GROUP_ID_NOT_FOUND
    other = CommitOffsets("h", -1, "", None, (OffsetToCommit("t", 0, 1),))
    desk.run(lambda coordinator, now: coordinator.commit_offsets(other, now))
    command = ShareHeartbeat("h", "a", 0, topic_names=("t",))
    code = refusal(lambda: desk.coordinator.share_heartbeat(command, desk.now))
    assert code is ErrorCode.GROUP_ID_NOT_FOUND


def test_rejoining_member_gets_its_assignment_again() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    desk.beat("a", 2)
    assert desk.enter("a").assignment == ALL


def test_new_assignment_waits_for_the_assignment_interval() -> None:
    desk = ShareDesk()
    desk.limits = replace(desk.limits, share=replace(desk.limits.share, assignment_interval_ms=1_000))
    desk.fail_over()
    desk.enter("a")
    desk.begin(ALL)
    waiting = desk.beat("a", 2)
    assert (waiting.member_epoch, waiting.assignment) == (2, None)
    desk.advance(1_000)
    assert desk.beat("a", 2).assignment == ALL


def test_full_group_rejects_a_new_member() -> None:
    desk = ShareDesk()
    desk.limits = replace(desk.limits, share=replace(desk.limits.share, max_size=1))
    desk.fail_over()
    desk.enter("a")
    assert refusal(lambda: desk.enter("b")) is ErrorCode.GROUP_MAX_SIZE_REACHED
    desk.beat("a", 2)


def test_share_group_survives_failover() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    desk.beat("a", 2)
    desk.fail_over()
    answer = desk.beat("a", 3)
    assert (answer.member_epoch, answer.initialize) == (3, {})
    [member] = desk.coordinator.describe_share_group("g")[0].members.values()
    assert member.assigned == ALL


def test_only_an_empty_group_is_deleted() -> None:
    desk = ShareDesk()
    desk.enter("a")
    desk.begin(ALL)
    assert partitions_to_delete_with_group(desk.coordinator.table, "g") == {}
    [(_, code)] = desk.run(lambda coordinator, now: coordinator.delete_groups(["g"]))
    assert code is ErrorCode.NON_EMPTY_GROUP
    desk.beat("a", -1)
    assert partitions_to_delete_with_group(desk.coordinator.table, "g") == ALL
    desk.run(lambda coordinator, now: coordinator.on_topics_removed(["t"], [T]))
    assert partitions_to_delete_with_group(desk.coordinator.table, "g") == {}
    [listed] = desk.coordinator.list_groups()
    assert (listed.state, listed.group_type) == ("Empty", "share")
    [(_, code)] = desk.run(lambda coordinator, now: coordinator.delete_groups(["g"]))
    assert code is ErrorCode.NONE
    desk.fail_over()
    assert desk.coordinator.list_groups() == ()


def test_session_expiry_is_retried_after_a_failed_write() -> None:
    desk = ShareDesk()
    epoch = desk.enter("a").member_epoch
    desk.refuse = ErrorCode.NOT_ENOUGH_REPLICAS
    with pytest.raises(KafkaError):
        desk.beat("a", -1)
    desk.refuse = None
    desk.advance(44_999)
    desk.beat("a", epoch)
    desk.refuse = ErrorCode.NOT_ENOUGH_REPLICAS
    with pytest.raises(KafkaError):
        desk.advance(45_000)
    desk.refuse = None
    desk.advance(RETRY_MS)
    assert desk.coordinator.table.shares["g"].members == {}
