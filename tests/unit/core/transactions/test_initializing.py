"""InitProducerId gives a transactional id to a producer and fences the previous one."""

import pytest
from msgspec.structs import replace

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.transactions.initializing import init_producer_id
from minikafka.core.transactions.metadata import EPOCH_MAX, PREPARED, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_commands import InitProducerId, ProducerIdentity, ProducerIdNeeded

KNOWN = TransactionMetadata(7, 1_000, producer_epoch=5, last_producer_epoch=4)
EXHAUSTED = replace(KNOWN, producer_epoch=EPOCH_MAX - 1, last_producer_epoch=EPOCH_MAX - 2)
FENCED = ErrorCode.PRODUCER_FENCED


def take(
    known: TransactionMetadata | None,
    expected: tuple[int, int] | None = None,
    *,
    new_id: int | None = None,
    pending: bool = False,
    version: int = 0,
) -> TransactionMetadata | ErrorCode:
    """Run InitProducerId, and return the new metadata or the error code."""
    identity = None if expected is None else ProducerIdentity(*expected)
    command = InitProducerId("x", 2_000, identity)
    try:
        return init_producer_id(
            known, command, new_id, has_pending_transition=pending, version=version, timestamp_ms=50
        )
    except KafkaError as error:
        return error.code


def owner(after: TransactionMetadata | ErrorCode) -> tuple[int, int, int]:
    """Return producer id, epoch and last epoch."""
    assert isinstance(after, TransactionMetadata)
    return after.producer_id, after.producer_epoch, after.last_producer_epoch


def test_a_new_transactional_id_begins_at_epoch_0() -> None:
    """Under a new producer id, whatever the producer had before."""
    with pytest.raises(ProducerIdNeeded):
        take(None)
    assert owner(take(None, new_id=9)) == (9, 0, -1)
    assert owner(take(None, (3, 3), new_id=9)) == (9, 0, -1)


@pytest.mark.parametrize(
    "state", [TransactionState.EMPTY, TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT]
)
def test_init_producer_id_bumps_the_epoch_to_fence_the_old_producer(state: TransactionState) -> None:
    after = take(replace(KNOWN, state=state, start_timestamp_ms=1))
    assert owner(after) == (7, 6, -1)
    assert after == replace(
        KNOWN,
        producer_epoch=6,
        last_producer_epoch=-1,
        timeout_ms=2_000,
        previous_producer_id=7,
        last_update_timestamp_ms=50,
    )


def test_init_with_the_current_epoch_bumps_it_and_a_retry_does_not() -> None:
    """KIP-360."""
    assert owner(take(KNOWN, (7, 5))) == (7, 6, 5)
    assert owner(take(KNOWN, (7, 4))) == (7, 5, 4)


@pytest.mark.parametrize("expected", [(7, 3), (7, 6), (8, 5)])
def test_init_with_a_wrong_producer_id_or_epoch_is_fenced(expected: tuple[int, int]) -> None:
    assert take(KNOWN, expected) is FENCED


def test_epoch_exhaustion_allocates_a_new_producer_id() -> None:
    with pytest.raises(ProducerIdNeeded):
        take(EXHAUSTED)
    assert owner(take(EXHAUSTED, new_id=9)) == (9, 0, -1)
    after = take(EXHAUSTED, (7, EPOCH_MAX - 1), new_id=9)
    assert owner(after) == (9, 0, EPOCH_MAX - 1)
    assert isinstance(after, TransactionMetadata)
    # Its answer was lost: it asks with what it had, and is given the same again.
    assert owner(take(after, (7, EPOCH_MAX - 1))) == (9, 0, EPOCH_MAX - 1)


def test_retried_init_producer_id_at_the_highest_usable_epoch_returns_that_epoch_again() -> None:
    """Kafka fails there on an assertion of its own."""
    assert owner(take(EXHAUSTED, (7, EPOCH_MAX - 2))) == (7, EPOCH_MAX - 1, EPOCH_MAX - 2)
    assert take(EXHAUSTED, (7, 3)) is FENCED


def test_max_epoch_is_never_given_to_a_producer() -> None:
    """It is reserved for fencing."""
    fenced = replace(KNOWN, producer_epoch=EPOCH_MAX, last_producer_epoch=EPOCH_MAX - 1)
    assert take(fenced, (7, EPOCH_MAX - 1)) is FENCED
    assert owner(take(fenced, new_id=9)) == (9, 0, -1)


def test_init_during_a_pending_transition_gets_concurrent_transactions() -> None:
    for state in PREPARED:
        for expected in (None, (7, 5), (8, 5)):
            answer = take(replace(KNOWN, state=state), expected)
            assert answer is ErrorCode.CONCURRENT_TRANSACTIONS
    assert take(KNOWN, pending=True) is ErrorCode.CONCURRENT_TRANSACTIONS
    assert take(None, pending=True) is ErrorCode.CONCURRENT_TRANSACTIONS


@pytest.mark.parametrize(("version", "last"), [(0, -1), (2, 5)])
def test_init_aborts_the_ongoing_transaction_with_one_epoch_bump(version: int, last: int) -> None:
    after = take(replace(KNOWN, state=TransactionState.ONGOING), version=version)
    assert owner(after) == (7, 6, last)
    assert isinstance(after, TransactionMetadata)
    assert after.state is TransactionState.PREPARE_ABORT
    assert after.timeout_ms == KNOWN.timeout_ms
