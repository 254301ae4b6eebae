"""Tests of minikafka.core.log.producer_state."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log.producer_state import AppendOrigin, BatchMetadata, ProducerStates, last_sequence_of
from minikafka.core.records.batch import Batch
from minikafka.core.records.transaction_markers import EndTransactionMarker, build_marker
from tests.support.builders import producer_batch

CLIENT, COORDINATOR = AppendOrigin.CLIENT, AppendOrigin.COORDINATOR
SEQUENCE_MAX = 2**31 - 1


def marker(offset: int, *, epoch: int = 0, coordinator: int = 0, committed: bool = True) -> Batch:
    """Return a marker of producer 1 as it lies in a log."""
    batch = build_marker(1, epoch, EndTransactionMarker(committed, coordinator), 9_000)
    batch.base_offset = batch.last_offset = offset
    return batch


def refusal(states: ProducerStates, batch: Batch, origin: AppendOrigin = CLIENT) -> ErrorCode:
    """Return the code that a batch is refused with; nothing has changed."""
    before = repr(states)
    with pytest.raises(KafkaError) as refused:
        states.validate_and_find_duplicate(batch, origin)
    assert repr(states) == before
    return ErrorCode(refused.value.code)


def test_unknown_producer_may_start_at_any_sequence() -> None:
    """Its earlier records may have been deleted (KIP-360)."""
    assert ProducerStates().validate_and_find_duplicate(producer_batch(17, epoch=5), CLIENT) is None


@pytest.mark.parametrize("has_epoch_per_transaction", [True, False])
def test_later_batches_are_out_of_order_while_the_first_awaits_transaction_verification(
    has_epoch_per_transaction: bool,
) -> None:
    """KIP-890."""
    states = ProducerStates()
    batches = [producer_batch(each, transactional=True) for each in range(3)]
    for batch in batches:
        states.begin_transaction_verification(batch, 5, has_epoch_per_transaction=has_epoch_per_transaction)
    for later in (batches[2], batches[1]):
        assert refusal(states, later) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    for offset, batch in enumerate(batches):
        assert states.validate_and_find_duplicate(batch, CLIENT) is None
        batch.base_offset, batch.last_offset = offset, offset
        states.apply_batch(batch)
    assert not states.verifications


def test_first_batch_of_a_transaction_must_have_sequence_0_under_kip_890() -> None:
    """A transaction with its own epoch must begin at sequence 0; older clients need not."""
    batch = producer_batch(5, epoch=1, transactional=True)
    for known in ((), (marker(0, epoch=1),)):
        states = ProducerStates(known)
        states.begin_transaction_verification(batch, 5, has_epoch_per_transaction=True)
        assert refusal(states, batch) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    states = ProducerStates()
    states.begin_transaction_verification(batch, 5, has_epoch_per_transaction=False)
    assert states.validate_and_find_duplicate(batch, CLIENT) is None


def test_transaction_verification_is_cleared_by_its_own_marker_but_not_the_previous_one() -> None:
    """A marker of the next epoch belongs to the transaction before it, so it changes nothing."""
    states = ProducerStates([producer_batch(0, transactional=True)])
    first = producer_batch(0, epoch=1, transactional=True)
    states.begin_transaction_verification(first, 5, has_epoch_per_transaction=True)
    states.apply_batch(marker(1, epoch=1))
    assert refusal(states, producer_batch(1, epoch=1)) is not None
    assert list(states.verifications) == [1]
    states.apply_batch(marker(2, epoch=2))
    assert not states.verifications


def test_pending_transaction_verification_is_dropped_after_the_producer_id_expiration_time() -> None:
    states = ProducerStates()
    states.begin_transaction_verification(producer_batch(3, transactional=True), 5, has_epoch_per_transaction=False)
    states.remove_expired(104, 100)
    assert states.verifications
    states.remove_expired(105, 100)
    assert not states.verifications


def test_retried_batch_is_still_a_duplicate_while_the_next_transaction_is_being_verified() -> None:
    """The next transaction may begin before the response to the last batch arrives."""
    last = producer_batch(3, transactional=True)
    states = ProducerStates([last, marker(1)])
    states.begin_transaction_verification(last, 5, has_epoch_per_transaction=False)
    states.begin_transaction_verification(producer_batch(0, transactional=True), 5, has_epoch_per_transaction=False)
    assert states.validate_and_find_duplicate(last, CLIENT) is not None


def test_batch_with_the_next_sequence_is_accepted() -> None:
    states = ProducerStates([producer_batch(0, 3)])
    assert states.validate_and_find_duplicate(producer_batch(3, offset=3), CLIENT) is None
    assert states.entries[1].last_sequence == 2


@pytest.mark.parametrize("sequence", [2, 4, 17])
def test_sequence_gap_or_overlap_is_out_of_order(sequence: int) -> None:
    states = ProducerStates([producer_batch(0, 3)])
    batch = producer_batch(sequence, offset=3)
    assert refusal(states, batch) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


@pytest.mark.parametrize("back", range(5))
def test_last_five_batches_are_detected_as_duplicates(back: int) -> None:
    batches = [producer_batch(2 * n, 2, offset=2 * n, timestamp_ms=n) for n in range(7)]
    states = ProducerStates(batches)
    sent = producer_batch(12 - 2 * back, 2, offset=99)
    first = 12 - 2 * back
    assert states.validate_and_find_duplicate(sent, CLIENT) == BatchMetadata(
        first, first + 1, first, first + 1, 6 - back
    )


def test_retry_of_the_sixth_last_batch_is_out_of_order() -> None:
    states = ProducerStates(producer_batch(n, offset=n) for n in range(6))
    again = producer_batch(0, offset=6)
    assert refusal(states, again) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_batch_that_repeats_only_the_base_sequence_is_out_of_order_not_a_duplicate() -> None:
    states = ProducerStates([producer_batch(0, 3)])
    longer = producer_batch(0, 4, offset=3)
    assert refusal(states, longer) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_older_producer_epoch_is_rejected() -> None:
    states = ProducerStates([producer_batch(0, epoch=2)])
    late = producer_batch(1, epoch=1, offset=1)
    assert refusal(states, late) == ErrorCode.INVALID_PRODUCER_EPOCH


def test_a_new_epoch_begins_with_sequence_0() -> None:
    states = ProducerStates([producer_batch(0, epoch=2)])
    assert states.validate_and_find_duplicate(producer_batch(0, epoch=3, offset=1), CLIENT) is None
    early = producer_batch(1, epoch=3, offset=1)
    assert refusal(states, early) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_new_producer_epoch_clears_the_duplicate_cache() -> None:
    states = ProducerStates([producer_batch(0), producer_batch(0, epoch=1, offset=1)])
    assert [kept[2] for kept in states.entries[1].batches] == [1]


def test_sequence_wraps_around_to_zero() -> None:
    assert last_sequence_of(producer_batch(SEQUENCE_MAX - 1, 4)) == 1
    states = ProducerStates([producer_batch(SEQUENCE_MAX - 1, 2)])
    assert states.validate_and_find_duplicate(producer_batch(0, offset=2), CLIENT) is None
    over = producer_batch(1, offset=2)
    assert refusal(states, over) == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_sequences_are_tracked_per_producer_id() -> None:
    states = ProducerStates([producer_batch(0, 3)])
    assert states.validate_and_find_duplicate(producer_batch(8, producer_id=2, offset=3), CLIENT) is None


def test_coordinator_append_checks_the_epoch_but_not_the_sequence() -> None:
    states = ProducerStates([producer_batch(-1, epoch=2, transactional=True)])
    offsets = producer_batch(-1, epoch=2, offset=1, transactional=True)
    assert states.validate_and_find_duplicate(offsets, COORDINATOR) is None
    late = producer_batch(-1, epoch=1, offset=1, transactional=True)
    assert refusal(states, late, COORDINATOR) == ErrorCode.INVALID_PRODUCER_EPOCH


def test_follower_accepts_sequence_gaps() -> None:
    """After truncations and compaction sequences may seem to have gaps there (KAFKA-6003)."""
    states = ProducerStates([producer_batch(0), producer_batch(7, offset=1)])
    assert states.entries[1].last_sequence == 7


def test_a_transaction_is_open_from_its_first_batch_to_its_marker() -> None:
    """The marker closes it and leaves the sequences as they are."""
    states = ProducerStates([producer_batch(0, transactional=True, offset=5)])
    states.apply_batch(producer_batch(1, transactional=True, offset=6))
    assert states.entries[1].transaction_start == 5
    states.apply_batch(marker(7, coordinator=3))
    entry = states.entries[1]
    assert (entry.transaction_start, entry.coordinator_epoch) == (None, 3)
    assert (entry.last_sequence, entry.last_timestamp_ms) == (1, 9_000)


def test_a_marker_of_a_new_epoch_fences_the_old_one() -> None:
    """The new epoch starts at sequence 0 (KIP-890)."""
    states = ProducerStates([producer_batch(0, transactional=True), marker(1, epoch=1)])
    late = producer_batch(1, transactional=True, offset=2)
    assert refusal(states, late) == ErrorCode.INVALID_PRODUCER_EPOCH
    begin = producer_batch(0, epoch=1, transactional=True, offset=2)
    assert states.validate_and_find_duplicate(begin, CLIENT) is None


def test_non_transactional_batch_during_a_transaction_is_rejected() -> None:
    states = ProducerStates([producer_batch(0, transactional=True)])
    outside = producer_batch(1, offset=1)
    assert refusal(states, outside) == ErrorCode.INVALID_TXN_STATE


def test_marker_with_an_old_coordinator_or_producer_epoch_is_rejected() -> None:
    states = ProducerStates([producer_batch(0, transactional=True), marker(1, coordinator=4)])
    assert states.validate_and_find_duplicate(marker(2, coordinator=4), COORDINATOR) is None
    stale = refusal(states, marker(2, coordinator=3), COORDINATOR)
    assert stale == ErrorCode.TRANSACTION_COORDINATOR_FENCED
    states.apply_batch(marker(2, coordinator=4, epoch=1))
    older = refusal(states, marker(3, coordinator=4), COORDINATOR)
    assert older == ErrorCode.INVALID_PRODUCER_EPOCH


def test_truncation_restores_the_earlier_producer_state() -> None:
    """A producer without truncated batches is kept, even if its records have been deleted."""
    batches = [producer_batch(0), producer_batch(1, offset=1), producer_batch(2, offset=2)]
    deleted = producer_batch(0, producer_id=2, offset=0)
    states = ProducerStates([deleted, *batches])
    states.truncate(2, batches[:2])
    assert repr(states.entries[1]) == repr(ProducerStates(batches[:2]).entries[1])
    assert sorted(states.entries) == [1, 2]
    states.truncate(0, [])
    assert states.entries == {}


def test_idle_producers_expire_unless_a_transaction_is_open() -> None:
    states = ProducerStates(
        [
            producer_batch(0, producer_id=1, timestamp_ms=1_000),
            producer_batch(0, producer_id=2, timestamp_ms=1_001),
            producer_batch(0, producer_id=3, timestamp_ms=1_000, transactional=True),
        ]
    )
    states.remove_expired(1_500, 500)
    assert sorted(states.entries) == [2, 3]
