"""Violations of the invariants on group responses and committed offsets."""

from types import SimpleNamespace
from typing import Any

import pytest

from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.records.group_records import CommittedOffset, OffsetCommitted
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.rules.offset_rules import assigned_partitions
from tests.unit.sim.rules.group_cell import GroupCell

LABEL = ("g", TopicPartition("t", 0))


def assignment(*partitions: int) -> bytes:
    """Return a ConsumerProtocolAssignment of partitions of t, version 0."""
    indexes = b"".join(each.to_bytes(4) for each in partitions)
    return b"\0\0" + (1).to_bytes(4) + b"\0\1t" + len(partitions).to_bytes(4) + indexes + b"\xff" * 4


def synced(cell: GroupCell, member: str, told: bytes, generation: int = 1) -> None:
    """Check a SyncGroup response with this assignment."""
    request = {"member_id": member, "generation_id": generation}
    cell.answered(ApiKey.SYNC_GROUP, request, {"assignment": told})


def joined(cell: GroupCell, member: str, leader: str, *members: str) -> None:
    """Check a JoinGroup response; the leader's response lists the members."""
    listed = [{"member_id": each, "metadata": b""} for each in members]
    told = {"generation_id": 1, "member_id": member, "leader": leader, "members": listed}
    request = {"member_id": member, "protocols": [SimpleNamespace(name="range", metadata=b"")]}
    cell.answered(ApiKey.JOIN_GROUP, request, told | {"protocol_name": "range"})


def fetched(cell: GroupCell, offset: int, metadata: str = "") -> None:
    """Check an OffsetFetch response for t-0."""
    shown = {"partition_index": 0, "committed_offset": offset, "metadata": metadata, "error_code": 0}
    cell.answered(ApiKey.OFFSET_FETCH, {}, {"topics": [{"name": "t", "partitions": [shown]}]})


def acknowledged(cell: GroupCell, offset: int) -> None:
    """Check a successful OffsetCommit response for t-0."""
    asked = SimpleNamespace(partition_index=0, committed_offset=offset, committed_metadata=None)
    topic = SimpleNamespace(name="t", partitions=[asked])
    told = {"topics": [{"name": "t", "partitions": [{"partition_index": 0, "error_code": 0}]}]}
    cell.answered(ApiKey.OFFSET_COMMIT, {"topics": [topic]}, told)


def committed(cell: GroupCell, *offsets: int) -> None:
    """Let offsets of t-0 be committed in the true log."""
    found = cell.offsets.commits.setdefault(LABEL, [])
    found += [CommittedOffset(offset, -1, "", 0) for offset in offsets]


def test_normal_group_and_offset_responses_violate_no_invariant() -> None:
    cell = GroupCell()
    joined(cell, "a", "a", "a", "b")
    joined(cell, "b", "a")
    synced(cell, "a", assignment(0))
    synced(cell, "b", assignment(1))
    synced(cell, "b", assignment(1))
    synced(cell, "a", assignment(0, 1), generation=2)
    fetched(cell, -1)
    committed(cell, 5, 7)
    acknowledged(cell, 5)
    fetched(cell, 5)
    fetched(cell, 7)
    assert cell.wrong == []


def test_partition_with_two_owners_is_reported_as_violation_g2() -> None:
    """Both would read it."""
    cell = GroupCell()
    synced(cell, "a", assignment(0, 1))
    synced(cell, "b", assignment(1))
    assert cell.wrong == ["G2"]


def test_second_assignment_in_a_generation_is_reported_as_violation_g2() -> None:
    """A member that asks again is given the same."""
    cell = GroupCell()
    synced(cell, "a", assignment(0))
    synced(cell, "a", assignment(1))
    assert cell.wrong == ["G2"]


def test_assignment_that_the_leader_has_not_sent_is_reported_as_violation_g2() -> None:
    """The coordinator hands out, and does not assign."""
    cell = GroupCell()
    [member] = cell.stable(None)
    cell.desk.group()
    cell.offsets.seen["g"].sent[1, member.member_id] = assignment(0)
    synced(cell, member.member_id, assignment(1))
    assert cell.wrong == ["G2"]


def test_loading_offsets_that_differ_from_the_log_is_reported_as_violation_g4() -> None:
    cell = GroupCell()
    committed(cell, 5)
    cell.look()
    assert cell.wrong == ["G4"]


@pytest.mark.parametrize("broken", [True, False])
def test_coordinator_acknowledging_an_unreplicated_write_is_reported_as_violation_g4(broken: bool) -> None:
    """A success must wait for the commit; an error promises nothing, so it need not wait."""
    cell = GroupCell()
    answer: Deferred[None] = Deferred()
    if broken:
        answer.set_result(None)
    else:
        answer.set_exception(KafkaError(ErrorCode.NOT_COORDINATOR))
    cell.log.log_end_offset = 1
    cell.look(Decision((), None), answer)
    assert cell.wrong == ["G4"] * broken


def test_acknowledged_offset_commit_missing_from_the_log_is_reported_as_violation_g4() -> None:
    """Its consumer will not commit it again."""
    cell = GroupCell()
    acknowledged(cell, 5)
    assert cell.wrong == ["G4"]


def test_offset_visible_before_it_is_in_the_log_is_reported_as_violation_g4() -> None:
    """The log may refuse it."""
    cell = GroupCell()
    [member] = cell.stable(None)
    cell.desk.commit(5, member)
    cell.look(Decision((OffsetCommitted("g", "u", 0, None),), None))
    assert cell.wrong == ["G4"]


def test_fetched_offset_that_was_never_committed_is_reported_as_violation_g4() -> None:
    cell = GroupCell()
    committed(cell, 5)
    fetched(cell, 6)
    assert cell.wrong == ["G4"]


@pytest.mark.parametrize("know", [acknowledged, fetched])
def test_fetched_offset_older_than_a_confirmed_one_is_reported_as_violation_g4(know: Any) -> None:
    cell = GroupCell()
    committed(cell, 5, 7)
    know(cell, 7)
    fetched(cell, 5)
    assert cell.wrong == ["G4"]


def test_lost_committed_offset_is_reported_as_violation_g4() -> None:
    cell = GroupCell()
    committed(cell, 5)
    acknowledged(cell, 5)
    fetched(cell, -1)
    assert cell.wrong == ["G4"]


def test_member_missing_from_the_leaders_join_response_is_reported_as_violation_g9() -> None:
    """Nothing would be assigned to it."""
    cell = GroupCell()
    joined(cell, "a", "a", "a")
    joined(cell, "b", "a")
    assert cell.wrong == ["G9"]


def test_two_leaders_of_a_generation_are_reported_as_violation_g9() -> None:
    cell = GroupCell()
    cell.stable(None)
    joined(cell, "a", "a", "a", "b")
    joined(cell, "b", "b", "a", "b")
    assert cell.wrong == ["G9"]


@pytest.mark.parametrize("data", [b"", b"\0\0\0\0\0\1\0\5t", b"\0\0\0\0\0\1\0\1t\0\0\0\2\0\0\0\1"])
def test_truncated_assignment_is_parsed_as_far_as_possible(data: bytes) -> None:
    """A malformed assignment is tolerated, because its format is up to the members."""
    assert list(assigned_partitions(data)) in ([], [("t", 1)])
