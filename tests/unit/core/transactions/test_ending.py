"""EndTxn in every state, with transaction versions 0 and 2 (KIP-890)."""

import pytest

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.transactions.ending import end_transaction
from minikafka.core.transactions.metadata import EPOCH_MAX, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_commands import EndTransaction, ProducerIdentity, ProducerIdNeeded

S = TransactionState
FENCED, INVALID = ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_TXN_STATE
BUSY, MAPPING = ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.INVALID_PRODUCER_ID_MAPPING
DONE, COMMIT, ABORT = ErrorCode.NONE, S.PREPARE_COMMIT, S.PREPARE_ABORT
EPOCH = 5


def ending(
    state: TransactionState,
    *,
    committed: bool,
    version: int,
    epoch: int = EPOCH,
    producer_id: int = 7,
    pending: bool = False,
    known_epoch: int = EPOCH,
    new_id: int | None = None,
) -> object:
    """Return the state that follows, or the answer."""
    known = TransactionMetadata(
        7,
        1_000,
        producer_epoch=known_epoch,
        state=state,
        topic_partitions=(TopicPartition("t", 0),),
        start_timestamp_ms=10,
    )
    command = EndTransaction("x", ProducerIdentity(producer_id, epoch), committed, version)
    try:
        after = end_transaction(known, command, new_id, has_pending_transition=pending, timestamp_ms=50)
    except KafkaError as error:
        return error.code
    return DONE if after is None else after.state


@pytest.mark.parametrize(
    ("state", "commit", "abort"),
    [
        (S.EMPTY, INVALID, INVALID),
        (S.ONGOING, COMMIT, ABORT),
        (S.PREPARE_COMMIT, BUSY, BUSY),
        (S.PREPARE_ABORT, BUSY, BUSY),
        (S.COMPLETE_COMMIT, DONE, INVALID),
        (S.COMPLETE_ABORT, INVALID, DONE),
    ],
)
def test_end_txn_before_kip_890_succeeds_only_if_ongoing_or_already_completed_the_same_way(
    state: TransactionState, commit: object, abort: object
) -> None:
    assert ending(state, committed=True, version=0) == commit
    assert ending(state, committed=False, version=0) == abort
    for epoch in (EPOCH - 1, EPOCH + 1):
        assert ending(state, committed=True, version=0, epoch=epoch) == FENCED


@pytest.mark.parametrize(
    ("state", "current", "retry"),
    [
        (S.EMPTY, (INVALID, ABORT), (FENCED, FENCED)),
        (S.ONGOING, (COMMIT, ABORT), (FENCED, FENCED)),
        (S.COMPLETE_COMMIT, (INVALID, ABORT), (DONE, INVALID)),
        (S.COMPLETE_ABORT, (INVALID, ABORT), (INVALID, DONE)),
    ],
)
def test_end_txn_with_the_previous_epoch_is_a_retry_under_kip_890(
    state: TransactionState, current: tuple[object, object], retry: tuple[object, object]
) -> None:
    for committed, expected in zip((True, False), current, strict=True):
        assert ending(state, committed=committed, version=2) == expected
    for committed, expected in zip((True, False), retry, strict=True):
        assert ending(state, committed=committed, version=2, epoch=EPOCH - 1) == expected
    for epoch in (EPOCH - 2, EPOCH + 1):
        assert ending(state, committed=True, version=2, epoch=epoch) == FENCED


@pytest.mark.parametrize("state", [S.PREPARE_COMMIT, S.PREPARE_ABORT])
def test_end_txn_gets_concurrent_transactions_while_markers_are_pending(state: TransactionState) -> None:
    """EndTxn must be retried during the markers, even with the newly returned id and epoch."""
    for committed in (True, False):
        for epoch in (EPOCH - 1, EPOCH, 0):
            assert ending(state, committed=committed, version=2, epoch=epoch) == BUSY
        assert ending(state, committed=committed, version=2, producer_id=8) == BUSY


@pytest.mark.parametrize("version", [0, 2])
def test_end_txn_with_a_wrong_producer_id_gets_invalid_producer_id_mapping(version: int) -> None:
    assert ending(S.ONGOING, committed=True, version=version, producer_id=8) == MAPPING


def test_kip_890_end_txn_with_a_wrong_producer_id_mid_transition_gets_concurrent_transactions() -> None:
    assert ending(S.ONGOING, committed=True, version=0, producer_id=8, pending=True) == MAPPING
    assert ending(S.ONGOING, committed=True, version=0, epoch=1, pending=True) == FENCED
    assert ending(S.ONGOING, committed=True, version=0, pending=True) == BUSY
    assert ending(S.ONGOING, committed=True, version=2, producer_id=8, pending=True) == BUSY


def test_end_txn_at_the_last_epoch_needs_a_new_producer_id_under_kip_890() -> None:
    last = EPOCH_MAX - 1
    assert ending(S.ONGOING, committed=True, version=0, epoch=last, known_epoch=last) == COMMIT
    with pytest.raises(ProducerIdNeeded):
        ending(S.ONGOING, committed=True, version=2, epoch=last, known_epoch=last)
    assert ending(S.ONGOING, committed=True, version=2, epoch=last, known_epoch=last, new_id=9) == COMMIT
