"""Verifies the transactions of Produce requests before their batches are appended. KIP-890."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TypeAlias

from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.transaction_verification import (
    ADDS_FROM,
    Unverified,
    unverified,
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


def transactions_asked(
    request: ProduceRequest, context: RequestContext
) -> Sequence[Unverified]:
    """Return the batches of a transactional request that the coordinator has to verify.

    If the request itself adds the partitions to the transaction, the coordinator must always be
    asked.

    Raises:
        KafkaError: INVALID_PRODUCER_ID_MAPPING if the batches are from several producers.
    """
    batches = list(_transactional(request, context))
    if len({(batch.producer_id, batch.producer_epoch) for _, batch in batches}) > 1:
        raise KafkaError(
            ErrorCode.INVALID_PRODUCER_ID_MAPPING,
            "Transactional records contained more than one producer ID",
        )
    if not _verifies(context):
        return ()
    adds = context.api_version >= ADDS_FROM
    found = []
    for partition, batch in batches:
        asked = unverified(partition, batch.producer_id, batch.producer_epoch)
        if asked is None:
            continue
        found.append(asked)
        partition.log.producers.begin_verification(
            batch, context.broker.clock.wall_ms(), has_own_epochs=adds
        )
    return found


def _verifies(context: RequestContext) -> bool:
    config = context.broker.image.broker_config()
    return context.api_version >= ADDS_FROM or bool(
        config.value("transaction.partition.verification.enable")
    )


def _transactional(
    request: ProduceRequest, context: RequestContext
) -> Iterator[tuple[Partition, Batch]]:
    """Yield the batches that are marked as transactional; only their format is validated."""
    broker = context.broker
    for topic in request.topics:
        name = topic.name
        if name is None and topic.topic_id is not None:
            name = broker.image.topic_names.get(topic.topic_id)
        for asked in topic.partitions:
            partition = None if name is None else broker.replicas.partition((name, asked.index))
            if partition is None:
                continue
            try:
                batch = parse_single_batch(asked.records, context.api_version)
            except KafkaError:
                continue  # `produce` finds the same error
            if batch.attributes & TRANSACTIONAL_BIT and batch.producer_id >= 0:
                yield partition, batch


async def verified_transactions(
    request: ProduceRequest,
    context: RequestContext,
    asked: Sequence[Unverified],
    earlier: Deferred[None] | None,
) -> Refusals:
    """Return the partitions that are not part of the transaction, according to the coordinator.

    Args:
        asked: empty if only `earlier` is awaited.
    """
    transactional_id = request.transactional_id
    assert transactional_id is not None
    refusals: dict[TopicPartition, KafkaError] = {}
    if asked:
        refusals |= await _verified(transactional_id, asked, context)
    if earlier is not None:
        await wait_for(earlier)
    for each in asked if context.api_version < ADDS_FROM else ():
        try:
            each.check()
        except KafkaError as error:
            refusals.setdefault(each.partition.topic_partition, error)
    if _verifies(context):
        _refuse_unasked(request, context, asked, refusals)
    return refusals


def _refuse_unasked(
    request: ProduceRequest,
    context: RequestContext,
    asked: Sequence[Unverified],
    refusals: dict[TopicPartition, KafkaError],
) -> None:
    """Refuse the batches that needed no verification when they arrived, and need it now.

    This broker has become the leader meanwhile, or the transaction has ended. The producer
    sends the batch again, and then the coordinator is asked.
    """
    known = {each.partition.topic_partition for each in asked}
    for partition, batch in _transactional(request, context):
        name = partition.topic_partition
        if name not in known and unverified(partition, batch.producer_id, batch.producer_epoch):
            refusals.setdefault(name, KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))


async def _verified(
    transactional_id: str, asked: Sequence[Unverified], context: RequestContext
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
        refusals = await broker.verifier.verify(transactional_id, asked, version)
        if (
            version < ADDS_FROM
            or broker.clock.monotonic_ms() >= until_ms
            or all(each.code != _BUSY for each in refusals.values())
        ):
            return refusals
        await broker.purgatory.pause(pause_ms)


def has_transactional(request: ProduceRequest) -> bool:
    """Return True if a request has a transactional batch, whatever else is wrong with it."""
    for topic in request.topics:
        for asked in topic.partitions:
            records = asked.records
            if (
                records is not None
                and len(records) >= HEADER_BYTES
                and records[_ATTRIBUTES_LOW] & TRANSACTIONAL_BIT
                and records[MAGIC_POSITION] == MAGIC_V2
            ):
                return True
    return False
