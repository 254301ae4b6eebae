"""Members of the consumer protocol: joining, sharing, taking over."""

import sys
from types import FrameType

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.groups.group_commands import ConsumerHeartbeat
from minikafka.core.groups.records.consumer_group_records import CurrentAssignment, GroupEpoch
from minikafka.core.groups.state.group_limits import GroupTimeouts
from tests.unit.core.groups.consumer_desk import ConsumerDesk, topic_id

T = topic_id("t")


def test_first_member_gets_all_partitions_immediately() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    assert (member.epoch, member.has) == (2, {"t": (0, 1, 2, 3)})
    assert desk.state() == "Stable"


def test_first_heartbeat_writes_the_same_records_as_kafka() -> None:
    desk = ConsumerDesk()
    desk.join_new("a")
    names = [type(record).__name__ for record in desk.log]
    assert names == [
        "MemberMetadata", "GroupEpoch", "TargetAssignment", "TargetEpoch", "CurrentAssignment",
    ]  # fmt: skip


def test_heartbeat_that_changes_nothing_writes_nothing() -> None:
    """An idle heartbeat writes no record, and its response has no assignment."""
    desk = ConsumerDesk()
    member = desk.join_new("a")
    written = len(desk.log)
    answer = desk.send("a", 2)
    assert (answer.member_epoch, answer.assignment, answer.heartbeat_interval_ms) == (2, None, 5_000)
    assert len(desk.log) == written
    assert member.beat().assignment is None


def test_heartbeat_with_all_fields_set_gets_the_current_assignment_again() -> None:
    """A member that sends all fields, for example after an error, gets its assignment."""
    desk = ConsumerDesk()
    member = desk.join_new("a")
    answer = member.beat(rebalance_timeout_ms=1, topic_names=("t",))
    assert answer.assignment == {T: (0, 1, 2, 3)}
    assert member.beat(rebalance_timeout_ms=1, regex="").assignment is not None
    assert member.beat(rebalance_timeout_ms=1).assignment is None


def test_new_member_gets_partitions_only_after_their_owner_revokes_them() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    assert (second.epoch, second.has) == (3, {})
    first.beat()  # hears that it is to give up 2 and 3
    assert (first.epoch, first.has) == (2, {"t": (0, 1)})
    assert desk.state() == "Reconciling"
    second.beat()
    assert second.has == {}
    first.beat()  # says that they are gone
    assert first.epoch == 3
    second.beat()
    assert second.has == {"t": (2, 3)}
    assert desk.state() == "Stable"


def test_heartbeat_without_owned_partitions_does_not_acknowledge_revocation() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    first.beat()
    assert desk.send("a", 2).member_epoch == 2
    second.beat()
    assert second.has == {}


def test_partitions_of_a_leaving_member_are_reassigned_at_the_next_heartbeat() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    desk.settle_all(first, second)
    second.leave()
    assert desk.state() == "Assigning"
    first.beat()
    assert first.has == {"t": (0, 1, 2, 3)}


def test_previous_member_epoch_is_accepted_only_if_the_member_owns_no_revoked_partition() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    first.beat()
    answer = first.beat()
    assert answer.member_epoch == 3
    assert desk.send("a", 2, owned={T: (0, 1)}).member_epoch == 3
    assert desk.refusal("a", 2, owned={T: (0, 1, 2)}) == ErrorCode.FENCED_MEMBER_EPOCH
    assert desk.refusal("a", 2) == ErrorCode.FENCED_MEMBER_EPOCH
    assert second.epoch == 3


@pytest.mark.parametrize("epoch", [1, 3])
def test_unknown_member_epoch_is_fenced(epoch: int) -> None:
    desk = ConsumerDesk()
    desk.join_new("a")
    assert desk.refusal("a", epoch) == ErrorCode.FENCED_MEMBER_EPOCH


def test_member_rejoining_after_a_lost_first_response_keeps_its_partitions() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    assert member.join().assignment == {T: (0, 1, 2, 3)}
    assert member.epoch == 2


def test_member_rejoining_from_a_later_epoch_keeps_its_partitions() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    desk.topics(t=5)
    member.beat()
    assert member.join().assignment == {T: (0, 1, 2, 3, 4)}


def test_unknown_groups_and_members_are_refused() -> None:
    desk = ConsumerDesk()
    assert desk.refusal("a", 1) == ErrorCode.GROUP_ID_NOT_FOUND
    assert desk.refusal("a", -1) == ErrorCode.GROUP_ID_NOT_FOUND
    desk.join_new("a")
    assert desk.refusal("b", 1) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.refusal("b", -1) == ErrorCode.UNKNOWN_MEMBER_ID


def test_full_group_rejects_a_new_member() -> None:
    desk = ConsumerDesk()
    desk.limits_consumer(max_size=1)
    member = desk.join_new("a")
    refused = desk.refusal("b", 0, rebalance_timeout_ms=1, topic_names=(), owned={})
    assert refused == ErrorCode.GROUP_MAX_SIZE_REACHED
    assert member.beat().member_epoch == 2


def test_static_member_can_return_to_a_full_group() -> None:
    desk = ConsumerDesk()
    desk.limits_consumer(max_size=1)
    desk.join_new("a", instance_id="i").leave(-2)
    assert desk.join_new("b", instance_id="i").has == {"t": (0, 1, 2, 3)}


def test_coordinator_generates_the_member_id_in_version_0() -> None:
    desk = ConsumerDesk()
    answer = desk.send("", 0, rebalance_timeout_ms=1, topic_names=("t",), owned={}, makes_own_id=False)
    assert len(answer.member_id) == 22
    assert list(desk.consumers().members) == [answer.member_id]


def test_changed_subscription_bumps_the_group_epoch() -> None:
    desk = ConsumerDesk()
    desk.topics(t=2, u=2)
    member = desk.join_new("a")
    member.beat(topic_names=("u",))
    assert (member.epoch, member.has) == (2, {})
    member.beat()
    assert (member.epoch, member.has) == (3, {"u": (0, 1)})


def test_same_subscription_in_another_order_changes_nothing() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, u=1)
    member = desk.join_new("a", topics=("t", "u"))
    written = len(desk.log)
    member.beat(topic_names=("u", "t", "u"))
    assert len(desk.log) == written


def test_changed_rebalance_timeout_is_stored_without_an_epoch_bump() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    written = len(desk.log)
    member.beat(rebalance_timeout_ms=5)
    assert [type(record).__name__ for record in desk.log[written:]] == ["MemberMetadata"]
    assert member.epoch == 2


def test_assignor_preferred_by_the_members_overrides_the_default() -> None:
    desk = ConsumerDesk()
    desk.topics(t=3, u=3)
    both = ("t", "u")
    first = desk.join_new("a", topics=both, assignor="range")
    second = desk.join_new("b", topics=both, assignor="range")
    desk.settle_all(first, second)
    assert (first.has, second.has) == ({"t": (0, 1), "u": (0, 1)}, {"t": (2,), "u": (2,)})


# --- topics ------------------------------------------------------------------------------


def test_new_partitions_are_assigned_at_the_next_heartbeat() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    desk.topics(t=6)
    member.beat()
    assert (member.epoch, member.has) == (3, {"t": (0, 1, 2, 3, 4, 5)})


def test_topic_created_after_subscribing_is_assigned() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a", topics=("later",))
    assert (member.epoch, member.has) == (2, {})
    assert desk.consumers().metadata_hash == 0
    desk.topics(t=4, later=1)
    member.beat()
    assert (member.epoch, member.has) == (3, {"later": (0,)})


def test_partitions_of_a_deleted_topic_are_revoked() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, u=1)
    member = desk.join_new("a", topics=("t", "u"))
    desk.topics(t=1)
    assert member.beat().assignment == {T: (0,)}
    member.beat()
    assert member.epoch == 3


def test_creating_an_unsubscribed_topic_does_not_change_the_group() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    written = len(desk.log)
    desk.topics(t=4, other=1)
    member.beat()
    assert len(desk.log) == written


def test_partitions_added_during_a_failover_are_assigned() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    desk.counts = {"t": 5}
    desk.fail_over()
    member.beat()
    assert member.has == {"t": (0, 1, 2, 3, 4)}


# --- static members ----------------------------------------------------------------------


def test_static_member_keeps_its_partitions_during_a_temporary_leave() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a", instance_id="i"), desk.join_new("b")
    desk.settle_all(first, second)
    epoch = desk.consumers().epoch
    answer = first.leave(-2)
    assert (answer.member_epoch, answer.assignment) == (-2, None)
    second.beat()
    assert second.has == {"t": (2, 3)}
    back = desk.join_new("c", instance_id="i")
    assert (back.epoch, back.has) == (epoch, {"t": (0, 1)})
    assert list(desk.consumers().members) == ["b", "c"]


def test_join_with_an_instance_id_in_use_gets_unreleased_instance_id() -> None:
    desk = ConsumerDesk()
    desk.join_new("a", instance_id="i")
    refused = desk.refusal("b", 0, instance_id="i", rebalance_timeout_ms=1, topic_names=("t",), owned={})
    assert refused == ErrorCode.UNRELEASED_INSTANCE_ID


def test_replaced_static_member_is_fenced() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", instance_id="i")
    first.leave(-2)
    desk.join_new("b", instance_id="i")
    assert desk.refusal("a", 1, instance_id="i") == ErrorCode.FENCED_INSTANCE_ID
    assert desk.refusal("a", -1, instance_id="i") == ErrorCode.FENCED_INSTANCE_ID
    assert desk.refusal("a", 1, instance_id="j") == ErrorCode.UNKNOWN_MEMBER_ID


def test_static_member_leaving_with_epoch_minus_one_is_removed() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", instance_id="i")
    first.leave()
    assert desk.state() == "Empty"


def test_static_member_rejoining_with_a_new_subscription_is_reassigned() -> None:
    desk = ConsumerDesk()
    desk.topics(t=1, u=1)
    first = desk.join_new("a", instance_id="i")
    first.leave(-2)
    back = desk.join_new("b", instance_id="i", topics=("u",))
    desk.settle_all(back)
    assert back.has == {"u": (0,)}


# --- classic groups ----------------------------------------------------------------------


def test_empty_classic_group_becomes_a_consumer_group_and_keeps_its_offsets() -> None:
    desk = ConsumerDesk()
    desk.commit(7)
    member = desk.join_new("a")
    assert member.has == {"t": (0, 1, 2, 3)}
    assert desk.committed() == 7
    assert desk.coordinator.classic_group("g") is None


def test_classic_group_replaced_by_a_consumer_group_does_not_reappear_after_failover() -> None:
    desk = ConsumerDesk()
    desk.commit(7)
    desk.join_new("a")
    desk.fail_over()
    assert desk.coordinator.classic_group("g") is None
    assert desk.committed() == 7


def test_offset_commit_validates_the_member_epoch() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    assert desk.commit_as("a", 2, 5) == ErrorCode.NONE
    assert desk.commit_as("a", 1, 6) == ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as("a", 3, 6) == ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as("b", 2, 6) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.commit_as("", -1, 6) == ErrorCode.UNKNOWN_MEMBER_ID
    assert desk.commit_as("a", 2, 6, supports_member_epochs=False) == ErrorCode.UNSUPPORTED_VERSION
    assert desk.committed() == 5
    member.leave()
    assert desk.commit_as("", -1, 8) == ErrorCode.NONE


def test_old_epoch_commit_is_accepted_only_for_partitions_owned_since_then() -> None:
    """A rebalance that leaves a partition where it is does not refuse its commits (KIP-1251)."""
    desk = ConsumerDesk()
    first, second = desk.join_new("a"), desk.join_new("b")
    desk.settle_all(first, second)
    assert (first.epoch, first.has, second.has) == (3, {"t": (0, 1)}, {"t": (2, 3)})
    assert desk.commit_as("a", 2, 5) == ErrorCode.NONE
    assert desk.commit_as("a", 1, 6) == ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as("a", 2, 6, partition=3) == ErrorCode.STALE_MEMBER_EPOCH
    assert desk.commit_as("b", 2, 6, partition=2) == ErrorCode.STALE_MEMBER_EPOCH
    desk.fail_over()
    assert desk.commit_as("a", 2, 7) == ErrorCode.NONE


def test_assignments_are_computed_at_most_once_per_interval() -> None:
    """group.consumer.assignment.interval.ms, or the config of the group (KIP-1263)."""
    desk = ConsumerDesk()
    desk.limits_consumer(assignment_interval_ms=1_000)
    first, second = desk.join_new("a"), desk.join_new("b")
    assert (second.epoch, desk.state()) == (2, "Assigning")
    desk.advance(999)
    first.beat()
    assert first.has == {"t": (0, 1, 2, 3)}
    desk.advance(1)
    first.beat()
    assert first.has == {"t": (0, 1)}
    first.leave()
    second.leave()
    third = desk.join_new("c")
    assert third.has == {"t": (0, 1, 2, 3)}
    desk.coordinator.set_group_timeouts({"g": GroupTimeouts(50_000, 7_000, assignment_interval_ms=0)})
    assert desk.join_new("d").epoch == third.epoch + 1
    desk.now_ms -= 60_000  # the clock of another coordinator is behind
    assert desk.join_new("e").epoch == third.epoch + 2


def test_changed_preferred_assignor_bumps_the_group_epoch() -> None:
    """Kafka 4.2 and later compute a new assignment for it."""
    desk = ConsumerDesk()
    member = desk.join_new("a")
    member.beat(server_assignor="uniform")
    assert desk.consumers().epoch == 2
    member.beat(server_assignor="range")
    assert desk.consumers().epoch == 3


def test_replacing_a_static_member_writes_the_old_members_tombstone_first() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", instance_id="i")
    first.leave(-2)
    written = len(desk.log)
    desk.join_new("b", instance_id="i")
    log = desk.log[written:]
    assert log[0] == CurrentAssignment("g", "a", None)
    assert isinstance(log[-1], CurrentAssignment)
    assert not any(isinstance(record, GroupEpoch) for record in log)


def test_group_config_overrides_heartbeat_interval_and_session_timeout() -> None:
    desk = ConsumerDesk()
    desk.coordinator.set_group_timeouts({"g": GroupTimeouts(50_000, 7_000)})
    answer = desk.send("a", 0, rebalance_timeout_ms=1, topic_names=("t",), owned={})
    assert answer.heartbeat_interval_ms == 7_000
    desk.advance(49_999)
    assert desk.state() == "Stable"
    desk.advance(1)
    assert desk.state() == "Empty"


def _calls_of_a_heartbeat(members: int) -> int:
    """Return the number of function calls for a heartbeat that changes nothing."""
    desk = ConsumerDesk()
    readers = [desk.join_new(f"m{number}", regex="t.*") for number in range(members)]
    desk.advance(0)
    desk.settle_all(*readers)
    command = ConsumerHeartbeat("g", "m0", readers[0].epoch, client_id="c", client_host="/10.0.0.1")
    calls = 0

    def count(frame: FrameType, event: str, argument: object) -> None:
        nonlocal calls
        calls += event == "call"

    sys.setprofile(count)
    try:
        decision = desk.coordinator.consumer_heartbeat(command, desk.now)
    finally:
        sys.setprofile(None)
    assert not decision.records
    return calls


def test_heartbeat_makes_the_same_number_of_function_calls_whatever_the_group_size() -> None:
    """Otherwise the total work would grow quadratically with the group size."""
    assert _calls_of_a_heartbeat(20) == _calls_of_a_heartbeat(2)
