"""Rebuilding a consumer group by replaying its records."""

from uuid import UUID

import pytest

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.groups.records.consumer_group_records import (
    ConsumerRecord,
    CurrentAssignment,
    GroupEpoch,
    MemberMetadata,
    PartitionMetadata,
    RegularExpression,
    StoredAssignment,
    StoredConsumer,
    StoredEpoch,
    TargetAssignment,
    TargetEpoch,
)
from minikafka.core.groups.records.record_parts import StoredTarget
from minikafka.core.groups.state.consumer_group import ConsumerGroup
from minikafka.core.groups.state.modern_group import replay_record
from tests.unit.core.groups.consumer_desk import ConsumerDesk

T = UUID(int=1)
ABOUT = StoredConsumer(None, None, "c", "/h", ("t",), "", 1, None)
OWNS_0 = StoredAssignment(1, 0, 0, {T: (0,)}, {})


def folded(*records: ConsumerRecord) -> dict[str, ConsumerGroup]:
    """Return the groups that records make."""
    groups: dict[str, ConsumerGroup] = {}
    for record in records:
        replay_record(ConsumerGroup, groups, record)
    return groups


def test_replaying_any_record_creates_its_group() -> None:
    for record in (
        GroupEpoch("g", StoredEpoch(1)),
        MemberMetadata("g", "m", ABOUT),
        TargetEpoch("g", StoredTarget(1)),
        CurrentAssignment("g", "m", OWNS_0),
    ):
        assert list(folded(record)) == ["g"]


@pytest.mark.parametrize(
    "record",
    [
        GroupEpoch("g", None),
        MemberMetadata("g", "m", None),
        TargetAssignment("g", "m", None),
        CurrentAssignment("g", "m", None),
        RegularExpression("g", "x", None),
        PartitionMetadata("g", None),
        TargetEpoch("g", None),
    ],
)
def test_tombstone_for_a_missing_group_is_ignored(record: ConsumerRecord) -> None:
    """It may be replayed twice, or come first in a log whose beginning is gone."""
    assert folded(record) == {}
    groups = folded(GroupEpoch("h", StoredEpoch(1)), record)
    assert list(groups) == ["h"]


def test_replaying_two_assignments_of_one_partition_makes_the_later_member_its_owner() -> None:
    """The log may lack the record in which the earlier owner released the partition."""
    both = (CurrentAssignment("g", "a", OWNS_0), CurrentAssignment("g", "b", OWNS_0))
    group = folded(*both)["g"]
    [place] = group.owners
    assert group.owners[place] == "b"
    group = folded(*both, CurrentAssignment("g", "a", None))["g"]
    assert group.owners == {place: "b"}
    group = folded(*both, CurrentAssignment("g", "b", None))["g"]
    assert group.owners == {}


def test_replaying_a_member_metadata_record_does_not_change_partition_owners() -> None:
    """A metadata record claims no partitions, because its old assignment may be stale."""
    group = folded(
        GroupEpoch("g", StoredEpoch(2)),
        CurrentAssignment("g", "a", OWNS_0),
        CurrentAssignment("g", "b", OWNS_0),
        MemberMetadata("g", "a", ABOUT),
        CurrentAssignment("g", "a", StoredAssignment(2, 1, 0, {}, {})),
    )["g"]
    assert group.owners == {(T, 0): "b"}
    group.check_invariants()


def test_replaying_the_tombstone_of_a_member_that_still_has_an_assignment_raises() -> None:
    with pytest.raises(BrokerBug):
        folded(MemberMetadata("g", "m", ABOUT), CurrentAssignment("g", "m", OWNS_0), MemberMetadata("g", "m", None))


def test_replaying_the_tombstone_of_a_group_that_still_has_members_raises() -> None:
    with pytest.raises(BrokerBug):
        folded(MemberMetadata("g", "m", ABOUT), GroupEpoch("g", None))


def test_unrecognized_member_state_is_loaded_as_unknown() -> None:
    groups = folded(CurrentAssignment("g", "m", StoredAssignment(1, 0, 9, {}, {})))
    assert groups["g"].members["m"].state.name == "UNKNOWN"


def test_tombstones_delete_the_group_when_replayed() -> None:
    desk = ConsumerDesk()
    first = desk.join_new("a", regex="t.*")
    desk.join_new("b")
    desk.advance(0)
    first.beat()
    group = desk.consumers()
    assert folded(*desk.consumer_log(), *group.group_tombstones()) == {}


def test_kafka_4_0_partition_metadata_is_deleted_at_the_next_heartbeat() -> None:
    desk = ConsumerDesk()
    member = desk.join_new("a")
    desk.log.append(PartitionMetadata("g", b"\0\0\1\0"))
    desk.fail_over()
    assert desk.consumers().has_partition_metadata
    member.beat()
    assert desk.log[-1] == PartitionMetadata("g", None)
    assert not desk.consumers().has_partition_metadata


def test_replayed_group_equals_the_original() -> None:
    desk = ConsumerDesk()
    first, second = desk.join_new("a", instance_id="i"), desk.join_new("b", regex="t")
    desk.advance(0)
    first.beat()
    before = desk.consumers()
    desk.fail_over()
    after = desk.consumers()
    for name in (
        "epoch", "metadata_hash", "assignment_epoch", "members", "static_members", "targets",
        "owners", "expressions",
    ):  # fmt: skip
        assert getattr(after, name) == getattr(before, name), name
    assert second.epoch == 3


def test_offset_fetch_validates_member_id_and_epoch() -> None:
    desk = ConsumerDesk()
    desk.join_new("a")
    check = desk.coordinator.check_offset_fetch
    check("g", None, -1)
    check("g", "a", 2)
    check("none", "a", 2)
    for member_id, epoch, want in (
        ("a", 1, ErrorCode.STALE_MEMBER_EPOCH),
        ("b", 1, ErrorCode.UNKNOWN_MEMBER_ID),
        ("", -1, ErrorCode.UNKNOWN_MEMBER_ID),
    ):
        with pytest.raises(KafkaError) as refused:
            check("g", member_id, epoch)
        assert refused.value.code == want
