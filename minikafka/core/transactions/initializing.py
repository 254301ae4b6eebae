"""Assigns a transactional id to a producer: InitProducerId.

Counterpart: TransactionCoordinator.handleInitProducerId. KIP-98, KIP-360, KIP-588.
"""

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ProducerId
from minikafka.core.transactions.metadata import (
    EPOCH_MAX,
    NO_PRODUCER_EPOCH,
    PREPARED,
    TransactionMetadata,
    TransactionState,
    epoch_is_exhausted,
)
from minikafka.core.transactions.transaction_commands import InitProducerId, ProducerIdentity, ProducerIdNeeded


def check_init_request(command: InitProducerId, timeout_max_ms: int) -> None:
    """Check the fields of a request that do not depend on any stored state.

    Raises:
        KafkaError: INVALID_REQUEST without a transactional id, INVALID_TRANSACTION_TIMEOUT.
    """
    if not command.transactional_id:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
    if not 0 < command.timeout_ms <= timeout_max_ms:
        raise KafkaError(ErrorCode.INVALID_TRANSACTION_TIMEOUT)


def init_producer_id(
    metadata: TransactionMetadata | None,
    command: InitProducerId,
    new_producer_id: ProducerId | None,
    *,
    has_pending_transition: bool,
    version: int,
    timestamp_ms: int,
) -> TransactionMetadata:
    """Return the transactional id with its new producer.

    An ongoing transaction is aborted first: the result is then the abort, with an epoch that
    fences its producer. The new producer must retry.

    Args:
        metadata: None for a new transactional id.
        new_producer_id: None if not allocated yet.
        version: the cluster's transaction.version; it determines how the coordinator aborts.

    Raises:
        KafkaError: PRODUCER_FENCED, CONCURRENT_TRANSACTIONS.
        ProducerIdNeeded: `new_producer_id` is needed.
    """
    if has_pending_transition or (metadata is not None and metadata.state in PREPARED):
        raise KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS)
    if metadata is None:
        metadata = TransactionMetadata(_require_producer_id(new_producer_id), command.timeout_ms)
    expected = command.expected
    if expected is not None and not _is_valid_producer_id(metadata, expected):
        raise KafkaError(ErrorCode.PRODUCER_FENCED)
    if metadata.state is TransactionState.ONGOING:
        return metadata.prepare_fencing_abort(version, timestamp_ms)
    if metadata.is_epoch_exhausted:
        if expected is None or expected.epoch == metadata.producer_epoch:
            return metadata.with_new_producer_id(
                _require_producer_id(new_producer_id), command.timeout_ms, expected is not None, timestamp_ms
            )
        # The last epoch is only for fencing; no producer has it.
        if metadata.producer_epoch == EPOCH_MAX or expected.epoch != metadata.last_producer_epoch:
            raise KafkaError(ErrorCode.PRODUCER_FENCED)
    expected_epoch = None if expected is None else expected.epoch
    return metadata.with_bumped_epoch(command.timeout_ms, expected_epoch, timestamp_ms)


def _require_producer_id(producer_id: ProducerId | None) -> ProducerId:
    if producer_id is None:
        raise ProducerIdNeeded
    return producer_id


def _is_valid_producer_id(metadata: TransactionMetadata, expected: ProducerIdentity) -> bool:
    """Return True if this producer id may belong to the owner; the epoch is checked later.

    An owner whose epochs were exhausted may not have received its new producer id.
    """
    return (
        metadata.producer_epoch == NO_PRODUCER_EPOCH
        or expected.producer_id == metadata.producer_id
        or (expected.producer_id == metadata.previous_producer_id and epoch_is_exhausted(expected.epoch))
    )
