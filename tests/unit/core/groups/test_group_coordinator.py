"""The coordinator of one partition: loading, unloading, groups as a whole."""

from uuid import UUID

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.groups.group_commands import CommitOffsets, ListedGroup, OffsetToCommit
from tests.unit.core.groups.desk import SESSION_MS, Desk


def test_pending_join_gets_not_coordinator_on_unload() -> None:
    desk = Desk()
    [member] = desk.stable(None)
    newcomer = desk.join()
    coordinator = desk.coordinator
    coordinator.unload(ErrorCode.NOT_COORDINATOR)
    assert newcomer.result().error == ErrorCode.NOT_COORDINATOR
    assert coordinator.next_deadline_ms() is None
    assert desk.heartbeat(member) == ErrorCode.UNKNOWN_MEMBER_ID


def test_members_get_a_fresh_session_after_failover() -> None:
    """Their heartbeats went to a coordinator that was gone."""
    desk = Desk()
    [member] = desk.stable(None)
    desk.advance(SESSION_MS - 1)
    desk.fail_over()
    desk.advance(SESSION_MS - 1)
    assert desk.heartbeat(member) == ErrorCode.NONE
    desk.advance(SESSION_MS)
    assert desk.state() == "Empty"


def test_deleted_group_stays_deleted_after_failover() -> None:
    desk = Desk()
    desk.commit(5)
    [(_, error)] = desk.carry_out(desk.coordinator.delete_groups(["g"]))
    assert error == ErrorCode.NONE
    assert desk.committed() is None
    desk.fail_over()
    assert desk.coordinator.classic_group("g") is None
    assert desk.committed() is None


def test_only_empty_groups_are_deleted() -> None:
    """KIP-229: each group has its own error; named twice it is deleted once."""
    desk = Desk()
    desk.stable(None)
    desk.commit(5, group_id="h")
    results = desk.carry_out(desk.coordinator.delete_groups(["g", "h", "h", "nobody"]))
    assert results == (
        ("g", ErrorCode.NON_EMPTY_GROUP),
        ("h", ErrorCode.NONE),
        ("nobody", ErrorCode.GROUP_ID_NOT_FOUND),
    )


def test_topic_deletion_removes_its_offsets_from_every_group() -> None:
    desk = Desk()
    desk.commit(5)
    desk.commit(6, topic="u")
    desk.commit(7, group_id="h")
    desk.carry_out(desk.coordinator.on_topics_removed(["t"]))
    assert (desk.committed(), desk.committed("u"), desk.committed(group_id="h")) == (None, 6, None)


def test_topic_deletion_keeps_the_offsets_of_a_recreated_topic() -> None:
    """They have another topic id than the deleted topic."""
    desk = Desk()
    old, new = UUID(int=1), UUID(int=2)
    for group_id, topic_id, producer in (("g", old, None), ("h", new, None), ("i", old, (7, 0))):
        offset = OffsetToCommit("t", 0, 5, topic_id=topic_id)
        command = CommitOffsets(group_id, -1, "", None, (offset,), producer=producer)
        desk.carry_out(desk.coordinator.commit_offsets(command, desk.now))
    desk.carry_out(desk.coordinator.on_topics_removed(["t"], [old]))
    desk.end_transaction(7)
    assert [desk.committed(group_id=each) for each in "ghi"] == [None, 5, None]


def test_list_groups_shows_state_and_type() -> None:
    desk = Desk()
    desk.stable(None)
    desk.commit(5, group_id="h")
    assert desk.coordinator.list_groups() == (
        ListedGroup("g", "consumer", "Stable", "classic"),
        ListedGroup("h", "", "Empty", "classic"),
    )


def test_describe_shows_member_metadata_only_for_a_stable_group() -> None:
    """In between, a member's metadata may be of either protocol, so none is shown."""
    desk = Desk()
    [member] = desk.stable(None)
    shown = desk.coordinator.describe_group("g")
    assert (shown.state, shown.protocol_type, shown.protocol_data) == ("Stable", "consumer", "range")
    [described] = shown.members
    assert described.member_id == member.member_id
    assert (described.client_id, described.client_host) == ("c0", "/10.0.0.1")
    assert described.metadata
    assert described.assignment == b"a" + member.member_id.encode()
    desk.join()
    shown = desk.coordinator.describe_group("g")
    assert (shown.state, shown.protocol_data) == ("PreparingRebalance", "")
    assert [each.metadata for each in shown.members] == [b"", b""]


def test_describing_a_missing_group_gets_group_id_not_found() -> None:
    with pytest.raises(KafkaError) as caught:
        Desk().coordinator.describe_group("g")
    assert caught.value.code == ErrorCode.GROUP_ID_NOT_FOUND
