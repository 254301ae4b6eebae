"""Verifies the transactions of Produce requests before their batches are appended. KIP-890."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TypeAlias

from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.transaction_verification import (
    ADDS_FROM,
    UnverifiedTransaction,
    transaction_to_verify,
)
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.records.batch import (
    ATTRIBUTES_POSITION,
    HEADER_BYTES,
    MAGIC_POSITION,
    MAGIC_V2,
    TRANSACTIONAL_BIT,
    Batch,
)
from minikafka.core.records.validate import parse_single_batch
from minikafka.core.wire.produce import ProduceRequest

_BUSY = ErrorCode.CONCURRENT_TRANSACTIONS
# The attributes have two bytes; the second one has the bits of format v2.
_ATTRIBUTES_LOW = ATTRIBUTES_POSITION + 1

Refusals: TypeAlias = Mapping[TopicPartition, KafkaError]
"""The partitions whose batches must not be appended, with the error."""


def collect_unverified_transactions(
    request: ProduceRequest, context: RequestContext
) -> Sequence[UnverifiedTransaction]:
    """Return the batches of a transactional request that the coordinator has to verify.

    If the request itself adds the partitions to the transaction, the coordinator must always be
    asked.

    Raises:
        KafkaError: INVALID_PRODUCER_ID_MAPPING if the batches are from several producers.
    """
    batches = list(_transactional_batches(request, context))
    if len({(batch.producer_id, batch.producer_epoch) for _, batch in batches}) > 1:
        raise KafkaError(
            ErrorCode.INVALID_PRODUCER_ID_MAPPING, "Transactional records contained more than one producer ID"
        )
    if not _is_verification_enabled(context):
        return ()
    adds = context.api_version >= ADDS_FROM
    to_verify = []
    for partition, batch in batches:
        transaction = transaction_to_verify(partition, batch.producer_id, batch.producer_epoch)
        if transaction is None:
            continue
        to_verify.append(transaction)
        partition.log.producers.begin_transaction_verification(
            batch, context.broker.clock.wall_ms(), has_epoch_per_transaction=adds
        )
    return to_verify


def _is_verification_enabled(context: RequestContext) -> bool:
    config = context.broker.image.broker_config()
    return context.api_version >= ADDS_FROM or bool(config.get_parsed("transaction.partition.verification.enable"))


def _transactional_batches(request: ProduceRequest, context: RequestContext) -> Iterator[tuple[Partition, Batch]]:
    """Yield the batches that are marked as transactional; only their format is validated."""
    broker = context.broker
    for topic in request.topics:
        name = topic.name
        if name is None and topic.topic_id is not None:
            name = broker.image.topic_names.get(topic.topic_id)
        for partition_data in topic.partitions:
            partition = None if name is None else broker.replicas.partition((name, partition_data.index))
            if partition is None:
                continue
            try:
                batch = parse_single_batch(partition_data.records, context.api_version)
            except KafkaError:
                continue  # `produce` finds the same error
            if batch.attributes & TRANSACTIONAL_BIT and batch.producer_id >= 0:
                yield partition, batch


async def verify_transactions(
    request: ProduceRequest,
    context: RequestContext,
    to_verify: Sequence[UnverifiedTransaction],
    previous_request_done: Deferred[None] | None,
) -> Refusals:
    """Return the partitions that are not part of the transaction, according to the coordinator.

    Args:
        to_verify: empty if only `previous_request_done` is awaited.
    """
    transactional_id = request.transactional_id
    assert transactional_id is not None
    refusals: dict[TopicPartition, KafkaError] = {}
    if to_verify:
        refusals |= await _verify_with_retries(transactional_id, to_verify, context)
    if previous_request_done is not None:
        await wait_for(previous_request_done)
    for transaction in to_verify if context.api_version < ADDS_FROM else ():
        try:
            transaction.check_not_ended()
        except KafkaError as error:
            refusals.setdefault(transaction.partition.topic_partition, error)
    if _is_verification_enabled(context):
        _reject_batches_that_now_need_verification(request, context, to_verify, refusals)
    return refusals


def _reject_batches_that_now_need_verification(
    request: ProduceRequest,
    context: RequestContext,
    to_verify: Sequence[UnverifiedTransaction],
    refusals: dict[TopicPartition, KafkaError],
) -> None:
    """Refuse the batches that needed no verification when they arrived, and need it now.

    This broker has become the leader meanwhile, or the transaction has ended. The producer
    sends the batch again, and then the coordinator is asked.
    """
    known = {transaction.partition.topic_partition for transaction in to_verify}
    for partition, batch in _transactional_batches(request, context):
        name = partition.topic_partition
        if name not in known and transaction_to_verify(partition, batch.producer_id, batch.producer_epoch):
            refusals.setdefault(name, KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))


async def _verify_with_retries(
    transactional_id: str, to_verify: Sequence[UnverifiedTransaction], context: RequestContext
) -> Refusals:
    """Ask the coordinator; ask again for a moment while the last transaction is completing.

    Most producers begin the next transaction before all markers of the last one are written. An
    error would cost them a longer pause.
    """
    broker = context.broker
    version = context.api_version
    config = broker.config
    pause_ms = config.get_int("add.partitions.to.txn.retry.backoff.ms")
    limit_ms = config.get_int("add.partitions.to.txn.retry.backoff.max.ms")
    until_ms = broker.clock.monotonic_ms() + min(limit_ms, config.request_timeout_ms)
    while True:
        refusals = await broker.transaction_verifier.verify_with_coordinator(transactional_id, to_verify, version)
        if (
            version < ADDS_FROM
            or broker.clock.monotonic_ms() >= until_ms
            or all(refusal.code != _BUSY for refusal in refusals.values())
        ):
            return refusals
        await broker.purgatory.sleep(pause_ms)


def has_transactional_batch(request: ProduceRequest) -> bool:
    """Return True if a request has a transactional batch, whatever else is wrong with it."""
    for topic in request.topics:
        for partition_data in topic.partitions:
            records = partition_data.records
            if (
                records is not None
                and len(records) >= HEADER_BYTES
                and records[_ATTRIBUTES_LOW] & TRANSACTIONAL_BIT
                and records[MAGIC_POSITION] == MAGIC_V2
            ):
                return True
    return False
