"""Acquisition, acknowledgement and lock expiry in a share-partition."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.shares.acquisition import AcquiredRecords, AcquireMode
from minikafka.core.shares.share_partition import (
    DELIVERED_TOO_OFTEN,
    REJECTED,
    RENEW,
    AcknowledgementBatch,
    ShareLimits,
    SharePartition,
)
from minikafka.core.shares.state_batches import RecordState, StateBatch

ACCEPT, RELEASE, REJECT = 1, 2, 3
LOCK_MS = 1_000
LIMITS = ShareLimits(delivery_count_limit=3, record_lock_duration_ms=LOCK_MS, max_record_locks=20)


def acquire(
    share: SharePartition,
    member: str,
    *batches: tuple[int, int],
    at: int | None = None,
    records: int = 500,
    size: int = 500,
    now_ms: int = 0,
    mode: AcquireMode = AcquireMode.BATCH_OPTIMIZED,
) -> list[tuple[int, int, int]]:
    """Acquire records from the given batches; `at` is the fetch offset."""
    found = share.acquire(
        member,
        share.next_fetch_offset() if at is None else at,
        batches,
        max_records=records,
        batch_size=size,
        now_ms=now_ms,
        mode=mode,
    )
    share.check_invariants()
    return [tuple(each) for each in found]


def say(share: SharePartition, member: str, first: int, last: int, *types: int) -> None:
    """Acknowledge records and complete the state write."""
    transition = share.acknowledge(member, [AcknowledgementBatch(first, last, types)])
    share.complete_transition(transition, ok=True)
    share.check_invariants()


def refusal(share: SharePartition, member: str, first: int, last: int, *types: int) -> ErrorCode:
    """Return the error code of an acknowledgement that must fail."""
    with pytest.raises(KafkaError) as caught:
        share.acknowledge(member, [AcknowledgementBatch(first, last, types)])
    share.check_invariants()
    return caught.value.code


def test_record_is_acquired_by_only_one_member() -> None:
    share = SharePartition(0, limits=LIMITS)
    assert acquire(share, "a", (0, 4)) == [(0, 4, 1)]
    assert share.next_fetch_offset() == 5
    assert acquire(share, "b", (0, 4), (5, 6)) == [(5, 6, 1)]


def test_max_records_is_rounded_up_to_a_batch_boundary() -> None:
    share = SharePartition(0, limits=LIMITS)
    assert acquire(share, "a", (0, 4), (5, 9), (10, 14), records=6) == [(0, 9, 1)]
    assert share.next_fetch_offset() == 10


def test_records_of_aborted_transactions_are_archived_unless_already_acquired() -> None:
    """They are never delivered, and the start offset moves past them."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 1))
    log = [(0, 1), (2, 3), (4, 5), (6, 7)]
    got = share.acquire("b", 0, log, max_records=500, batch_size=500, now_ms=0, aborted=[log[0], log[1], log[3]])
    assert got == [(4, 5, 1)]
    say(share, "b", 4, 5, ACCEPT)
    say(share, "a", 0, 1, ACCEPT)
    assert (share.start_offset, share.end_offset) == (8, 8)


def test_acquired_records_are_returned_in_ranges_of_the_requested_batch_size() -> None:
    share = SharePartition(0, limits=LIMITS)
    got = acquire(share, "a", (0, 1), (2, 3), (4, 5), size=2)
    assert got == [(0, 1, 1), (2, 3, 1), (4, 5, 1)]


def test_start_offset_advances_past_contiguous_acknowledged_records() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 4))
    acquire(share, "b", (5, 9))
    say(share, "b", 5, 9, ACCEPT)
    assert share.start_offset == 0
    say(share, "a", 0, 1, ACCEPT)
    assert share.start_offset == 2
    say(share, "a", 2, 4, REJECT)
    assert (share.start_offset, share.end_offset) == (10, 10)


def test_released_records_are_redelivered_with_a_higher_delivery_count() -> None:
    """A released part of a batch is delivered again, with a higher count."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    say(share, "a", 0, 3, ACCEPT, RELEASE, RELEASE, ACCEPT)
    assert share.start_offset == 1
    assert acquire(share, "b", (0, 3)) == [(1, 2, 2)]


def test_record_is_archived_at_the_delivery_count_limit() -> None:
    share = SharePartition(0, limits=LIMITS)
    for count in (1, 2, 3):
        assert acquire(share, "a", (0, 0)) == [(0, 0, count)]
        say(share, "a", 0, 0, RELEASE)
    assert share.start_offset == 1
    assert acquire(share, "a", (0, 0), at=0) == []


def test_expired_lock_releases_the_record() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 1))
    assert share.release_expired_locks(LOCK_MS - 1) == []
    assert share.next_deadline_ms() == LOCK_MS
    assert share.release_expired_locks(LOCK_MS) == [StateBatch(0, 1, 0, 1)]
    assert share.next_deadline_ms() is None
    assert acquire(share, "b", (0, 1), now_ms=LOCK_MS) == [(0, 1, 2)]
    assert refusal(share, "a", 0, 1, ACCEPT) is ErrorCode.INVALID_RECORD_STATE


def test_locks_expire_on_the_unacknowledged_part_of_a_batch() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    say(share, "a", 0, 1, ACCEPT)
    assert share.release_expired_locks(LOCK_MS) == [StateBatch(2, 2, 0, 1), StateBatch(3, 3, 0, 1)]


def test_lock_expiry_at_the_delivery_limit_archives_the_record() -> None:
    share = SharePartition(0, limits=LIMITS)
    for round_ in range(3):
        acquire(share, "a", (0, 0), now_ms=round_ * LOCK_MS)
        batches = share.release_expired_locks((round_ + 1) * LOCK_MS)
    assert batches == [StateBatch(0, 0, 4, 3)]
    share.advance_start_offset()
    assert share.start_offset == 1


def test_the_records_of_a_session_that_ended_are_delivered_again() -> None:
    """Each delivery counts, so that a record that crashes its members is archived at some time."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    say(share, "a", 0, 1, ACCEPT)
    transition = share.release_acquired_records("a")
    assert transition.batches == [StateBatch(2, 2, 0, 1), StateBatch(3, 3, 0, 1)]
    share.complete_transition(transition, ok=True)
    assert acquire(share, "b", (0, 3)) == [(2, 3, 2)]


def test_record_is_unavailable_while_its_acknowledgement_is_being_written() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 0))
    transition = share.acknowledge("a", [AcknowledgementBatch(0, 0, (RELEASE,))])
    assert acquire(share, "b", (0, 0), at=0) == []
    assert share.release_expired_locks(LOCK_MS) == []
    assert refusal(share, "a", 0, 0, ACCEPT) is ErrorCode.INVALID_RECORD_STATE
    share.complete_transition(transition, ok=True)
    assert acquire(share, "b", (0, 0)) == [(0, 0, 2)]


def test_failed_state_write_rolls_back_the_acknowledgement() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 1))
    transition = share.acknowledge("a", [AcknowledgementBatch(0, 1, (ACCEPT,))])
    share.complete_transition(transition, ok=False)
    assert share.start_offset == 0
    assert share.release_expired_locks(LOCK_MS) == [StateBatch(0, 1, 0, 1)]


def test_acknowledgement_of_several_batches_is_atomic() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 1))
    acquire(share, "b", (2, 3))
    batches = [AcknowledgementBatch(0, 1, (ACCEPT,)), AcknowledgementBatch(2, 3, (ACCEPT,))]
    with pytest.raises(KafkaError):
        share.acknowledge("a", batches)
    say(share, "a", 0, 1, ACCEPT)
    assert share.start_offset == 2


@pytest.mark.parametrize(
    ("first", "last", "types", "code"),
    [
        (0, 1, (9,), ErrorCode.INVALID_REQUEST),
        (0, 7, (ACCEPT,), ErrorCode.INVALID_REQUEST),
        (6, 7, (ACCEPT,), ErrorCode.INVALID_REQUEST),
        (4, 5, (ACCEPT,), ErrorCode.INVALID_RECORD_STATE),
    ],
)
def test_acknowledgement_with_an_invalid_type_or_unowned_records_is_rejected(
    first: int, last: int, types: tuple[int, ...], code: ErrorCode
) -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    acquire(share, "b", (4, 5))
    assert refusal(share, "a", first, last, *types) is code


def test_acknowledgement_below_the_start_offset_is_accepted() -> None:
    """The member may be retrying after a lost response."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    say(share, "a", 0, 3, ACCEPT)
    say(share, "a", 0, 3, ACCEPT)


def test_start_offset_skips_compacted_records() -> None:
    share = SharePartition(0, limits=LIMITS)
    assert acquire(share, "a", (4, 6), at=0) == [(4, 6, 1)]
    assert share.start_offset == 4
    say(share, "a", 4, 6, RELEASE)
    assert acquire(share, "a", (6, 8), at=4) == [(6, 6, 2), (7, 8, 1)]
    say(share, "a", 7, 8, ACCEPT)
    assert share.start_offset == 6


def test_start_offset_follows_the_log_start_offset() -> None:
    """Deleted records count as complete, and a member can still acknowledge their batch."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 9))
    share.on_log_start_advanced(5)
    share.check_invariants()
    assert share.start_offset == 5
    say(share, "a", 0, 9, ACCEPT)
    assert share.start_offset == 10
    share.on_log_start_advanced(30)
    assert share.next_fetch_offset() == 30


def test_new_leader_redelivers_only_unfinished_records() -> None:
    batches = [StateBatch(3, 4, 2, 1), StateBatch(7, 8, 0, 1)]
    share = SharePartition(2, batches, LIMITS)
    share.check_invariants()
    assert share.next_fetch_offset() == 2
    got = acquire(share, "a", (0, 4), (5, 9))
    assert got == [(2, 2, 1), (5, 6, 1), (7, 8, 2), (9, 9, 1)]


def test_loading_share_state_advances_the_start_offset_past_acknowledged_records() -> None:
    share = SharePartition(2, [StateBatch(2, 4, 2, 1), StateBatch(5, 5, 0, 1)], LIMITS)
    assert share.start_offset == 5


def test_max_record_locks_blocks_new_records_but_not_redelivery() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 19))
    assert not share.can_acquire
    say(share, "a", 3, 3, RELEASE)
    assert share.can_acquire
    assert acquire(share, "a", (0, 19)) == [AcquiredRecords(3, 3, 2)]


# --- limits of single records ----------------------------------------------------------------


def test_record_limit_mode_splits_a_batch() -> None:
    """The rest of the batch is delivered next, for the first time (KIP-1206)."""
    share = SharePartition(0, limits=LIMITS)
    strict = AcquireMode.RECORD_LIMIT
    assert acquire(share, "a", (0, 4), (5, 9), records=2, size=1, mode=strict) == [(0, 1, 1)]
    assert (share.next_fetch_offset(), share.end_offset) == (2, 5)
    assert acquire(share, "b", (0, 4), (5, 9), records=4, mode=strict) == [(2, 4, 1), (5, 5, 1)]
    assert acquire(share, "a", (5, 9), records=9, mode=strict) == [(6, 9, 1)]


def test_released_batch_is_redelivered_whole_despite_max_records_in_batch_optimized_mode() -> None:
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 5))
    say(share, "a", 0, 5, *[RELEASE] * 6)
    assert acquire(share, "b", (0, 5), records=2) == [(0, 5, 2)]


@pytest.mark.parametrize(
    ("count", "got"), [(2, [(0, 7, 3)]), (5, [(0, 3, 6)]), (6, [(0, 1, 7)]), (8, [(0, 0, 9)]), (9, [(0, 0, 10)])]
)
def test_high_delivery_count_reduces_the_records_per_fetch(count: int, got: list[tuple[int, int, int]]) -> None:
    """From half the delivery limit on, each delivery halves the number of records."""
    limits = ShareLimits(delivery_count_limit=10)
    share = SharePartition(0, [StateBatch(0, 7, 0, count)], limits)
    assert acquire(share, "a", (0, 7), (8, 9)) == ([*got, (8, 9, 1)] if count < 5 else got)


def test_record_on_its_last_delivery_attempt_is_delivered_alone() -> None:
    """Records before it are delivered first, and it alone after them."""
    share = SharePartition(0, [StateBatch(0, 1, 0, 1), StateBatch(2, 2, 0, 2)], LIMITS)
    assert acquire(share, "a", (0, 4)) == [(0, 1, 2)]
    assert acquire(share, "a", (2, 4)) == [(2, 2, 3)]
    assert acquire(share, "a", (3, 4)) == [(3, 4, 1)]


# --- renewed locks ---------------------------------------------------------------------------


def test_renewal_restarts_the_lock_timeout() -> None:
    """Only for the records that the member names, and nothing is persisted (KIP-1222)."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 3))
    renewal = AcknowledgementBatch(0, 1, (RENEW,))
    assert share.acknowledge("a", [renewal], now_ms=LOCK_MS - 1).batches == []
    share.check_invariants()
    assert share.release_expired_locks(LOCK_MS) == [StateBatch(2, 2, 0, 1), StateBatch(3, 3, 0, 1)]
    assert share.next_deadline_ms() == 2 * LOCK_MS - 1
    say(share, "a", 0, 1, ACCEPT)
    assert share.next_deadline_ms() is None


def test_locks_are_renewed_only_by_their_member_and_if_the_group_permits() -> None:
    """Both refusals leave the lock as it was."""
    share = SharePartition(0, limits=LIMITS)
    acquire(share, "a", (0, 0))
    assert refusal(share, "b", 0, 0, RENEW) is ErrorCode.INVALID_RECORD_STATE
    share.limits = ShareLimits(renews=False)
    assert refusal(share, "a", 0, 0, RENEW) is ErrorCode.INVALID_RECORD_STATE
    assert share.next_deadline_ms() == LOCK_MS


# --- the dead-letter topic -------------------------------------------------------------------

DEAD = ShareLimits(2, LOCK_MS, 20, has_dead_letters=True)


def test_a_rejected_record_is_archived_after_it_was_written_to_the_dead_letter_topic() -> None:
    """Until then it blocks the start offset, and belongs to no member (KIP-1191)."""
    share = SharePartition(0, limits=DEAD)
    acquire(share, "a", (0, 2))
    transition = share.acknowledge("a", [AcknowledgementBatch(0, 2, (REJECT, ACCEPT, ACCEPT))])
    assert transition.batches[0] == StateBatch(0, 0, 3, 1)
    assert share.take_dead_letters() == []
    share.complete_transition(transition, ok=True)
    [dead] = share.take_dead_letters()
    assert dead[:4] == (0, 0, 1, REJECTED)
    assert (share.start_offset, share.delivery_complete_count) == (0, 2)
    assert acquire(share, "b", (0, 2), at=0) == []
    assert share.archive_dead_letters(dead) == [StateBatch(0, 0, 4, 1)]
    share.advance_start_offset()
    assert share.start_offset == 3


@pytest.mark.parametrize("way", ["release", "lock", "session"])
def test_record_at_the_delivery_limit_goes_to_the_dead_letter_topic(way: str) -> None:
    share = SharePartition(0, [StateBatch(0, 0, 0, 1)], DEAD)
    acquire(share, "a", (0, 0))
    if way == "lock":
        assert share.release_expired_locks(LOCK_MS) == [StateBatch(0, 0, 3, 2)]
    elif way == "release":
        say(share, "a", 0, 0, RELEASE)
    else:
        share.complete_transition(share.release_acquired_records("a"), ok=True)
    [dead] = share.take_dead_letters()
    assert dead[:4] == (0, 0, 2, DELIVERED_TOO_OFTEN)


def test_rejected_record_is_not_dead_lettered_if_the_share_state_write_fails() -> None:
    share = SharePartition(0, limits=DEAD)
    acquire(share, "a", (0, 0))
    transition = share.acknowledge("a", [AcknowledgementBatch(0, 0, (REJECT,))])
    share.complete_transition(transition, ok=False)
    assert share.take_dead_letters() == []
    assert share.lock_holder_and_deadline(0) == ("a", LOCK_MS)


@pytest.mark.parametrize(("count", "reason"), [(1, REJECTED), (2, DELIVERED_TOO_OFTEN)])
def test_new_leader_retries_pending_dead_letters(count: int, reason: str) -> None:
    """It cannot know whether the former leader wrote them."""
    stored = StateBatch(4, 5, int(RecordState.ARCHIVING), count)
    share = SharePartition(4, [stored], DEAD)
    assert [dead[:4] for dead in share.take_dead_letters()] == [(4, 5, count, reason)]
    assert share.start_offset == 4
