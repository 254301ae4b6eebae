"""Decides how a transaction ends: the result of EndTxn in each state.

Up to transaction.version 1, an epoch lasts until the next InitProducerId. A retry looks like
the first request, so the result depends only on the state. From version 2 on, every end
increments the epoch, so a request with the previous epoch is a retry (KIP-890). While the markers
of a decision are being written, a producer must retry, with either epoch. Counterpart:
TransactionCoordinator.endTransaction, endTransactionWithTV1. KIP-98, KIP-890.
"""

from collections.abc import Mapping

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ProducerId
from minikafka.core.transactions.metadata import (
    EPOCH_MAX,
    NO_PRODUCER_ID,
    PREPARED,
    V2,
    TransactionMetadata,
    TransactionState,
)
from minikafka.core.transactions.transaction_commands import EndTransaction, ProducerIdentity, ProducerIdNeeded

_S = TransactionState
_DONE = ErrorCode.NONE
_INVALID = ErrorCode.INVALID_TXN_STATE
_BUSY = ErrorCode.CONCURRENT_TRANSACTIONS

# By state and whether the request commits: the next state, or the error code of the response.
type _Table = Mapping[tuple[TransactionState, bool], TransactionState | ErrorCode]

_V1: _Table = frozendict(
    {
        (_S.EMPTY, True): _INVALID,
        (_S.EMPTY, False): _INVALID,
        (_S.ONGOING, True): _S.PREPARE_COMMIT,
        (_S.ONGOING, False): _S.PREPARE_ABORT,
        (_S.COMPLETE_COMMIT, True): _DONE,
        (_S.COMPLETE_COMMIT, False): _INVALID,
        (_S.COMPLETE_ABORT, True): _INVALID,
        (_S.COMPLETE_ABORT, False): _DONE,
    }
)
# The same for version 2, if the request has the current epoch.
_V2_CURRENT: _Table = frozendict(
    {
        **_V1,
        # A producer may abort if it is uncertain whether the transaction has begun.
        (_S.EMPTY, False): _S.PREPARE_ABORT,
        (_S.COMPLETE_COMMIT, True): _INVALID,
        (_S.COMPLETE_COMMIT, False): _S.PREPARE_ABORT,
        (_S.COMPLETE_ABORT, True): _INVALID,
        (_S.COMPLETE_ABORT, False): _S.PREPARE_ABORT,
    }
)
# The same for version 2, if the request has the previous epoch, which is valid only in these
# states.
_V2_RETRY: _Table = frozendict({key: answer for key, answer in _V1.items() if key[0] >= _S.COMPLETE_COMMIT})


def end_transaction(
    metadata: TransactionMetadata,
    command: EndTransaction,
    new_producer_id: ProducerId | None,
    *,
    has_pending_transition: bool,
    timestamp_ms: int,
) -> TransactionMetadata | None:
    """Return the transaction with the decision, or None for a retry of a completed one.

    Args:
        new_producer_id: the next id for a producer whose epochs are exhausted; None if not allocated yet.
        has_pending_transition: another step is not committed yet.

    Raises:
        KafkaError: INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS,
            INVALID_TXN_STATE.
        ProducerIdNeeded: `new_producer_id` is needed.
    """
    has_pending_transition = has_pending_transition or metadata.state in PREPARED
    answer = (
        _next_state_or_error_v2(metadata, command, has_pending_transition)
        if command.version >= V2
        else _next_state_or_error_v1(metadata, command, has_pending_transition)
    )
    if answer is _DONE:
        return None
    if isinstance(answer, ErrorCode):
        raise KafkaError(answer)
    next_producer_id = NO_PRODUCER_ID
    # Epochs have 16 bits. The markers use the last one, and the producer gets a new id.
    if command.version >= V2 and metadata.is_epoch_exhausted:
        if new_producer_id is None:
            raise ProducerIdNeeded
        next_producer_id = new_producer_id
    return metadata.prepare_commit_or_abort(answer, command.version, next_producer_id, timestamp_ms)


def _next_state_or_error_v1(
    metadata: TransactionMetadata, command: EndTransaction, has_pending_transition: bool
) -> TransactionState | ErrorCode:
    if metadata.producer_id != command.producer.producer_id:
        return ErrorCode.INVALID_PRODUCER_ID_MAPPING
    if metadata.producer_epoch != command.producer.epoch:
        return ErrorCode.PRODUCER_FENCED
    if has_pending_transition:
        return _BUSY
    return _V1[metadata.state, command.committed]


def _next_state_or_error_v2(
    metadata: TransactionMetadata, command: EndTransaction, has_pending_transition: bool
) -> TransactionState | ErrorCode:
    if has_pending_transition:
        return _BUSY
    after_overflow = _is_retry_after_epoch_overflow(metadata, command.producer)
    if metadata.producer_id != command.producer.producer_id and not after_overflow:
        return ErrorCode.INVALID_PRODUCER_ID_MAPPING
    key = metadata.state, command.committed
    # The end of a transaction has increased the epoch, so a retry is one epoch behind.
    if after_overflow or metadata.producer_epoch == command.producer.epoch + 1:
        return _V2_RETRY.get(key, ErrorCode.PRODUCER_FENCED)
    if metadata.producer_epoch != command.producer.epoch:
        return ErrorCode.PRODUCER_FENCED
    return _V2_CURRENT[key]


def _is_retry_after_epoch_overflow(metadata: TransactionMetadata, producer: ProducerIdentity) -> bool:
    """Return True if a producer uses its last epoch from before its producer id changed."""
    return (
        metadata.previous_producer_id == producer.producer_id
        and producer.epoch == EPOCH_MAX - 1
        and metadata.producer_epoch == 0
    )
