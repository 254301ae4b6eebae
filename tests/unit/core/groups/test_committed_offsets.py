"""Validation, visibility, deletion and expiry of committed offsets."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.group_commands import CommitOffsets, LeavingMember, OffsetToCommit
from tests.unit.core.groups.desk import EPOCH_MS, Desk, protocols

RETENTION_MS = 1_000_000
CHECK_MS = 600_000


def test_commit_stores_offset_leader_epoch_metadata_and_timestamp() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    assert desk.commit(42, member, metadata="note") == ErrorCode.NONE
    value = desk.coordinator.committed_offsets_of("g")[TopicPartition("t", 0)]
    assert (value.offset, value.leader_epoch, value.metadata) == (42, 3, "note")
    assert value.commit_timestamp_ms == EPOCH_MS + desk.now_ms


def test_new_group_offset_is_fetchable_only_after_its_record_is_committed_to_the_log() -> None:
    """A consumer must not start from an offset that a failover could lose (G4)."""
    desk = Desk()
    [member] = desk.stable(None)
    desk.commit(5, member)
    desk.held = True
    desk.commit(9, member)
    assert desk.committed() == 5
    desk.settle()
    assert desk.committed() == 9


def test_failover_restores_the_latest_committed_offset_even_if_an_earlier_one_was_higher() -> None:
    """This also holds if the last commit lowers the offset (G4, M76)."""
    desk = Desk()
    [member] = desk.stable(None)
    for offset in (5, 9, 7):
        desk.commit(offset, member)
    desk.fail_over()
    assert desk.committed() == 7


@pytest.mark.parametrize(
    ("generation", "known", "want"),
    [
        (0, True, ErrorCode.ILLEGAL_GENERATION),
        (2, True, ErrorCode.ILLEGAL_GENERATION),
        (1, False, ErrorCode.UNKNOWN_MEMBER_ID),
        (-1, False, ErrorCode.UNKNOWN_MEMBER_ID),
    ],
)
def test_commit_needs_a_known_member_in_the_current_generation(generation: int, known: bool, want: ErrorCode) -> None:
    """A zombie's late commit cannot undo what the new owner has done (G3, M74)."""
    desk = Desk()
    [member] = desk.stable(None)
    assert desk.commit(5, member if known else None, generation=generation) == want
    assert desk.committed() is None


def test_expired_member_cannot_commit() -> None:
    """Invariant G6."""
    desk = Desk()
    first, second = desk.stable(None, None)
    desk.advance(9_999)
    desk.heartbeat(first)
    desk.advance(1)
    desk.join(first.member_id)
    assert desk.commit(5, second) == ErrorCode.UNKNOWN_MEMBER_ID


def test_commit_during_preparing_rebalance_is_accepted_and_extends_the_session() -> None:
    """Members commit before they revoke partitions, so that the next owner resumes there."""
    desk = Desk()
    leader, other = desk.stable(None, None)
    desk.join(leader.member_id)
    for offset in range(5):
        desk.advance(9_999)
        assert desk.commit(offset, other) == ErrorCode.NONE
    assert other.member_id in desk.group().members


def test_commit_during_completing_rebalance_is_rejected() -> None:
    desk = Desk()
    [member] = desk.join_all(None)
    assert desk.commit(5, member) == ErrorCode.REBALANCE_IN_PROGRESS


def test_empty_group_accepts_commits_without_a_member_id() -> None:
    """Admin clients, and consumers that assign partitions themselves."""
    desk = Desk()
    assert desk.commit(5) == ErrorCode.NONE
    group = desk.group()
    assert (group.state.value, group.protocol_type) == ("Empty", None)
    desk.fail_over()
    assert desk.committed() == 5
    assert desk.state() == "Empty"


def test_commit_with_a_generation_to_a_missing_group_is_rejected() -> None:
    """The error is GROUP_ID_NOT_FOUND since version 9."""
    desk = Desk()
    assert desk.commit(5, generation=3) == ErrorCode.ILLEGAL_GENERATION
    command = CommitOffsets("g", 3, "m", None, (), unknown_group_error=ErrorCode.GROUP_ID_NOT_FOUND)
    with pytest.raises(KafkaError) as caught:
        desk.coordinator.commit_offsets(command, desk.now)
    assert caught.value.code == ErrorCode.GROUP_ID_NOT_FOUND


def test_oversized_offset_metadata_fails_only_its_partition() -> None:
    """offset.metadata.max.bytes; counted as Java counts, in UTF-16."""
    desk = Desk()
    command = CommitOffsets(
        "g", -1, "", None, (OffsetToCommit("t", 0, 1, metadata="x" * 9), OffsetToCommit("t", 1, 2, metadata="é" * 8))
    )
    results = desk.carry_out(desk.coordinator.commit_offsets(command, desk.now))
    assert [each.error for each in results] == [ErrorCode.OFFSET_METADATA_TOO_LARGE, ErrorCode.NONE]
    assert list(desk.coordinator.committed_offsets_of("g")) == [TopicPartition("t", 1)]


# --- deletion ------------------------------------------------------------------------------


def delete(desk: Desk, *topics: str) -> list[ErrorCode]:
    """Send OffsetDelete for partition 0 of each topic."""
    partitions = [TopicPartition(topic, 0) for topic in topics]
    decision = desk.coordinator.delete_offsets("g", partitions)
    return [each.error for each in desk.carry_out(decision)]


def test_offsets_of_subscribed_topics_cannot_be_deleted() -> None:
    desk = Desk()
    [member] = desk.stable(None, speaks=protocols("range", topics=("t", "u")))
    desk.commit(5, member)
    desk.commit(6, member, topic="old")
    assert delete(desk, "t", "old", "never") == [ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ErrorCode.NONE, ErrorCode.NONE]
    assert (desk.committed(), desk.committed("old")) == (5, None)
    desk.fail_over()
    assert desk.committed("old") is None


def test_offset_delete_is_rejected_for_an_active_non_consumer_group() -> None:
    """The coordinator cannot parse the subscriptions of other protocol types."""
    desk = Desk()
    desk.stable(None, protocol_type="connect")
    with pytest.raises(KafkaError) as caught:
        delete(desk, "t")
    assert caught.value.code == ErrorCode.NON_EMPTY_GROUP


def test_offset_delete_for_a_missing_group_gets_group_id_not_found() -> None:
    with pytest.raises(KafkaError) as caught:
        delete(Desk(), "t")
    assert caught.value.code == ErrorCode.GROUP_ID_NOT_FOUND


# --- retention -----------------------------------------------------------------------------


def test_offsets_of_subscribed_topics_do_not_expire() -> None:
    """Invariant G8."""
    desk = Desk()
    [member] = desk.stable(None, session_ms=10 * RETENTION_MS)
    desk.commit(5, member)
    desk.advance(3 * RETENTION_MS)
    assert desk.committed() == 5


def test_offsets_of_an_empty_group_expire_and_the_group_with_them() -> None:
    """KIP-211: offsets.retention.minutes after the last member left, not after the commit."""
    desk = Desk()
    [member] = desk.stable(None, session_ms=RETENTION_MS)
    desk.commit(5, member)
    desk.advance(RETENTION_MS // 2)
    desk.leave(LeavingMember(member.member_id))
    left_ms = desk.now_ms
    desk.advance(RETENTION_MS - 1)
    assert desk.committed() == 5
    desk.advance(CHECK_MS + 1)
    assert desk.committed() is None
    assert desk.coordinator.classic_group("g") is None
    assert desk.now_ms - left_ms >= RETENTION_MS
    desk.fail_over()
    assert desk.coordinator.classic_group("g") is None


def test_offsets_of_unsubscribed_topics_expire() -> None:
    desk = Desk()
    [member] = desk.stable(None, session_ms=10 * RETENTION_MS)
    desk.commit(5, member)
    desk.commit(6, member, topic="old")
    desk.advance(RETENTION_MS + CHECK_MS)
    assert (desk.committed(), desk.committed("old")) == (5, None)
    assert desk.state() == "Stable"


def test_offsets_do_not_expire_during_a_rebalance() -> None:
    """KAFKA-13636 and invariant G8."""
    desk = Desk()
    [member] = desk.stable(None, session_ms=10 * RETENTION_MS, rebalance_ms=10 * RETENTION_MS)
    desk.commit(6, member, topic="old")
    desk.join(instance_id="i", session_ms=10 * RETENTION_MS, rebalance_ms=10 * RETENTION_MS)
    assert desk.state() == "PreparingRebalance"
    desk.group().members.popitem()
    desk.group().static_members.clear()
    desk.advance(RETENTION_MS + CHECK_MS)
    assert desk.committed("old") == 6


def test_retention_time_of_a_commit_overrides_the_default() -> None:
    """OffsetCommit has this field in versions 2 to 4."""
    desk = Desk()
    desk.commit(5, retention_ms=1_000)
    desk.commit(6, topic="u")
    desk.advance(CHECK_MS)
    assert (desk.committed(), desk.committed("u")) == (None, 6)
