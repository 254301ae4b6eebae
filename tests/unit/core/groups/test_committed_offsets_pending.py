"""Offsets that are committed in transactions."""

from collections.abc import Callable

import pytest

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import TopicPartition
from minikafka.core.groups.committed_offsets import OffsetTable
from minikafka.core.groups.records.group_records import (
    CommittedOffset,
    OffsetCommitted,
    PendingOffset,
    TransactionEnded,
)
from tests.unit.core.groups.consumer_desk import ConsumerDesk
from tests.unit.core.groups.desk import Desk

T0 = TopicPartition("t", 0)


def commit(offset: int | None) -> OffsetCommitted:
    """Return a commit, or a deletion, of group `g`."""
    value = None if offset is None else CommittedOffset(offset, -1, "", 1_000)
    return OffsetCommitted("g", "t", 0, value)


def pending(producer_id: int, offset: int) -> PendingOffset:
    """Return a commit in a producer's transaction."""
    return PendingOffset(producer_id, commit(offset))


def after(*records: OffsetCommitted | PendingOffset | TransactionEnded) -> int | None:
    """Replay the records and return the committed offset."""
    table = OffsetTable()
    for record in records:
        table.replay(record)
    found = table.get("g", "t", 0)
    return None if found is None else found.offset


def test_transactional_offset_is_visible_only_after_the_commit_marker() -> None:
    assert after(pending(7, 5)) is None
    assert after(commit(1), pending(7, 5)) == 1
    assert after(commit(1), pending(7, 5), TransactionEnded(7, True)) == 5
    assert after(commit(1), pending(7, 5), TransactionEnded(7, False)) == 1


def test_marker_applies_only_to_the_pending_offsets_of_its_producer() -> None:
    assert after(pending(7, 5), TransactionEnded(8, True)) is None
    ended = TransactionEnded(7, True)
    assert after(pending(7, 5), ended, commit(2), ended) == 2


def test_last_written_offset_commit_wins_whichever_transaction_commits_first() -> None:
    assert after(pending(7, 5), commit(9), TransactionEnded(7, True)) == 9
    first, second = TransactionEnded(7, True), TransactionEnded(8, True)
    assert after(pending(7, 5), pending(8, 6), second, first) == 6
    assert after(pending(7, 5), pending(8, 6), first, second) == 6
    assert after(pending(7, 5), commit(9), pending(7, 4), first) == 4


def test_commit_marker_does_not_restore_a_deleted_offset() -> None:
    """An offset that the transaction commits after the deletion is valid."""
    ended = TransactionEnded(7, True)
    assert after(pending(7, 5), commit(None), ended) is None
    assert after(commit(1), pending(7, 5), commit(None), ended) is None
    assert after(pending(7, 5), commit(None), pending(7, 6), ended) == 6


def _delete_offsets(desk: Desk) -> None:
    desk.carry_out(desk.coordinator.delete_offsets("g", [T0]))


def _delete_topic(desk: Desk) -> None:
    desk.carry_out(desk.coordinator.on_topics_removed(["t"]))


def _delete_group(desk: Desk) -> None:
    desk.carry_out(desk.coordinator.delete_groups(["g"]))


@pytest.mark.parametrize("delete", [_delete_offsets, _delete_topic, _delete_group])
@pytest.mark.parametrize("has_offset", [True, False])
def test_deleting_offsets_topics_or_groups_also_drops_pending_transactional_offsets(
    delete: Callable[[Desk], None], has_offset: bool
) -> None:
    """OffsetDelete, DeleteTopics and DeleteGroups; also after a failover."""
    desk = Desk()
    if has_offset:
        desk.commit(5)
    assert desk.commit(9, producer_id=7) is ErrorCode.NONE
    delete(desk)
    assert not desk.coordinator.unstable_partitions("g")
    desk.end_transaction(7)
    assert desk.committed() is None
    desk.fail_over()
    assert desk.committed() is None


def test_offset_with_a_pending_transactional_commit_does_not_expire() -> None:
    """Otherwise consumers would start at auto.offset.reset if the transaction aborts."""
    desk = Desk()
    for topic in ("t", "u"):
        desk.commit(5, topic=topic, retention_ms=1)
    desk.commit(9, producer_id=7)
    desk.advance(desk.limits.offsets_retention_check_interval_ms)
    assert (desk.committed("t"), desk.committed("u")) == (5, None)


def test_transactional_commit_does_not_extend_the_session() -> None:
    """A member whose consumer stopped loses its partitions, though its producer continues."""
    desk = Desk()
    [member] = desk.stable(None)
    desk.advance(9_999)
    assert desk.commit(5, member, producer_id=7) is ErrorCode.NONE
    desk.advance(1)
    assert desk.commit(5, member, producer_id=7) is ErrorCode.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize(
    ("supports_member_epochs", "refusal"), [(False, ErrorCode.ILLEGAL_GENERATION), (True, ErrorCode.STALE_MEMBER_EPOCH)]
)
def test_stale_txn_offset_commit_gets_illegal_generation_or_stale_member_epoch_by_version(
    supports_member_epochs: bool, refusal: ErrorCode
) -> None:
    """Before TxnOffsetCommit 6, only ILLEGAL_GENERATION lets a producer abort and go on."""
    desk = ConsumerDesk()
    desk.join_new("a")
    assert desk.commit(5, generation=1, member_id="a") is ErrorCode.STALE_MEMBER_EPOCH
    for epoch in (1, 3):
        answer = desk.commit(
            5, generation=epoch, member_id="a", producer_id=7, supports_member_epochs=supports_member_epochs
        )
        assert answer is refusal
    assert desk.commit(5, generation=2, member_id="a", producer_id=7) is ErrorCode.NONE


def test_offset_stays_unstable_until_its_transaction_marker_is_written() -> None:
    """A pending offset makes its partition unstable, even if a later commit supersedes it."""
    table = OffsetTable()
    table.replay(pending(7, 5))
    table.replay(commit(9))
    assert list(table.unstable_partitions("g")) == [T0]
    assert list(table.unstable_partitions("h")) == []
    table.replay(TransactionEnded(7, False))
    assert list(table.unstable_partitions("g")) == []


def test_previewing_a_transaction_commit_shows_its_offsets_without_changing_the_table():
    orders = TopicPartition("orders", 0)

    def offset_of(group_id, partition, offset):
        return OffsetCommitted(group_id, "orders", partition, CommittedOffset(offset, 0, "", 0))

    def offsets_in(table):
        return {group_id: committed.offset for group_id, committed in table.offsets_in(orders).items()}

    table = OffsetTable()
    for record in (offset_of("billing", 0, 1), offset_of("audit", 1, 2), PendingOffset(7, offset_of("shipping", 0, 3))):
        table.replay(record)
    assert offsets_in(table.after_committed_transactions([7])) == {"billing": 1, "shipping": 3}
    assert offsets_in(table) == {"billing": 1}
