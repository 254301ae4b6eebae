"""Produce (api key 0).

Behaviour
    Each partition succeeds or fails on its own.
    With acks=-1 the response waits for the in-sync replicas for up to `timeout_ms`. After
    REQUEST_TIMED_OUT the batch may still become readable.
    With acks=0 there is no response; like Kafka, a rejected batch closes the connection.
    If a batch of an idempotent producer is a duplicate of one of its last five, the response
    has the offset and timestamp of the first one, and waits for the replicas as well (KIP-98).
    If a partition is named twice, only the last batch is appended.
    Clients cannot write to internal topics such as `__consumer_offsets`.

Versions
    0-2 record formats v0 and v1; Kafka 4.0 and later reject these versions
    3   record batch v2, transactions (KIP-98)
    5   log start offset in the response
    7   zstd (KIP-110)
    8   per-record errors (KIP-467)
    10  current leader in the response after NOT_LEADER_OR_FOLLOWER (KIP-951)
    12  Produce adds the partition to the transaction (KIP-890)
    13  topic ids (KIP-516)
"""

from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace

from minikafka.broker.apis.leader_hints import current_leader, with_leader_endpoint
from minikafka.broker.apis.produce_transactions import (
    Refusals,
    collect_unverified_transactions,
    has_transactional_batch,
    verify_transactions,
)
from minikafka.broker.apis.producer_writes import end_open_write, note_append, note_refusal
from minikafka.broker.apis.registry import CloseConnection, api_handler
from minikafka.broker.clients.write import Write
from minikafka.broker.context import RequestContext
from minikafka.broker.coordinators.transaction_verification import TransactionUnverified, UnverifiedTransaction
from minikafka.broker.partition import Partition
from minikafka.broker.pending_acks import PendingAck, await_acks
from minikafka.broker.purgatory import wait_for
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.event_reasons import ProducerReason
from minikafka.core.base.events import WriteNotStored
from minikafka.core.base.ids import ZERO_ID, TopicPartition
from minikafka.core.config.values import LogConfig
from minikafka.core.log.partition_log import AppendInfo
from minikafka.core.log.producer_state import OutOfOrderSequence
from minikafka.core.metadata.names import is_internal_topic
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import recompress
from minikafka.core.records.compressors import Codec
from minikafka.core.records.validate import RecordsRefused, parse_single_batch, validate_produced_batch
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.security.authorization import Operation, ResourceType
from minikafka.core.wire.produce import (
    ProducePartition,
    ProducePartitionResult,
    ProduceRequest,
    ProduceResponse,
    ProduceTopic,
    ProduceTopicResult,
)
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.broker.apis.old_formats import up_convert_request

PRODUCE_WITH_BATCHES = 3
"""The first version whose records are batches of format v2."""

# Values of compression.type that differ from the codec's name.
_CODEC_NAMES = {"uncompressed": "none"}
_EXPLAINED = (ErrorCode.CORRUPT_MESSAGE, ErrorCode.POLICY_VIOLATION)
_EVENT_REASONS: dict[int, ProducerReason] = {
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER: "out_of_order",
    ErrorCode.INVALID_PRODUCER_EPOCH: "fenced",
}
# The only client id that may write to internal topics (AdminUtils).
_ADMIN = "__admin_client"

type _Answer = ProduceResponse | Deferred[ProduceResponse] | Deferred[ProduceResponse | None] | None
"""The value is None if the client wants no response."""


def _authorize_and_produce(request: ProduceRequest, context: RequestContext) -> _Answer:
    """Append to the topics to which the client may write."""
    name = request.transactional_id
    if has_transactional_batch(request) and not (
        name is not None and context.is_authorized(Operation.WRITE, ResourceType.TRANSACTIONAL_ID, name)
    ):
        return _reject_request(request, KafkaError(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED))
    # Without an authorizer, `produce` does not call this function again.
    checked = replace(context, authorizer=None)
    permitted: list[ProduceTopic] = []
    refused: list[ProduceTopic] = []
    for topic in request.topics:
        name = topic.name or context.broker.image.topic_names.get(topic.topic_id or ZERO_ID)
        may = name is None or context.is_authorized(Operation.WRITE, ResourceType.TOPIC, name)
        (permitted if may else refused).append(topic)
    if not refused:
        return produce(request, checked)

    def add_unauthorized_topics(response: ProduceResponse | None) -> ProduceResponse:
        error = KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        rest = _reject_request(replace(request, topics=refused), error)
        assert response is not None
        response.topics += rest.topics
        return response

    answer: Any = produce(replace(request, topics=permitted), checked)
    return (
        map_deferred(answer, add_unauthorized_topics)
        if isinstance(answer, Deferred)
        else add_unauthorized_topics(answer)
    )


@api_handler(ApiKey.PRODUCE)
def produce(request: ProduceRequest, context: RequestContext) -> _Answer:
    """Append each partition's batch; respond as `acks` requires."""
    if context.authorizer is not None:
        return _authorize_and_produce(request, context)
    if context.api_version < PRODUCE_WITH_BATCHES:
        up_convert_request(request)
    transactional_id = request.transactional_id
    if transactional_id is None:
        if has_transactional_batch(request):
            error = KafkaError(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            return _reject_request(request, error)
        return _append_and_respond(request, context, {})
    try:
        to_verify = collect_unverified_transactions(request, context)
    except KafkaError as error:
        return _reject_request(request, error)
    sender = (context.connection_id, transactional_id)
    if to_verify or context.broker.transaction_verifier.has_pending_batch(sender):
        earlier, request_done = context.broker.transaction_verifier.enqueue_produce_request(sender)
        return context.broker.work.spawn(
            _verify_transactions_and_produce(request, context, to_verify, earlier, request_done)
        )
    return _append_and_respond(request, context, {})


def _reject_request(request: ProduceRequest, error: KafkaError) -> ProduceResponse:
    """Refuse a whole request."""
    if request.acks == 0:
        raise CloseConnection("a request with acks=0 was rejected")
    return ProduceResponse(
        topics=[
            ProduceTopicResult(
                topic.name,
                topic.topic_id,
                [
                    ProducePartitionResult(partition_data.index, error.code, error_message=error.message)
                    for partition_data in topic.partitions
                ],
            )
            for topic in request.topics
        ]
    )


async def _verify_transactions_and_produce(
    request: ProduceRequest,
    context: RequestContext,
    to_verify: Sequence[UnverifiedTransaction],
    previous_request_done: Deferred[None] | None,
    request_done: Deferred[None],
) -> ProduceResponse | None:
    """Append the batches that the coordinator has verified, after the producer's earlier requests."""
    transactional_id = request.transactional_id
    assert transactional_id is not None
    try:
        refusals = await verify_transactions(request, context, to_verify, previous_request_done)
        answer = _append_and_respond(request, context, refusals)
    finally:
        context.broker.transaction_verifier.dequeue_produce_request(
            (context.connection_id, transactional_id), request_done
        )
    if isinstance(answer, Deferred):
        response: ProduceResponse = await wait_for(answer)
        return response
    return answer


def _append_and_respond(
    request: ProduceRequest, context: RequestContext, refusals: Refusals
) -> ProduceResponse | Deferred[ProduceResponse] | None:
    """Append the batches, and wait as `acks` requires.

    If the request joins a shared round, its response is final only when that round has ended.
    """
    response = ProduceResponse([])
    pending: list[PendingAck] = []
    is_refused = False
    topics = request.topics
    if len(topics) != 1 or len(topics[0].partitions) != 1:
        topics = _deduplicate_partitions(topics)
        end_open_write(context)  # this request may end its round, and have an outcome of its own
    for topic in topics:
        name = context.broker.image.topic_names.get(topic.topic_id or ZERO_ID) if topic.name is None else topic.name
        results = []
        for data in topic.partitions:
            try:
                partition, leader, info, write = _append_partition_batch(name, data, request.acks, context, refusals)
            except KafkaError as error:
                is_refused = True
                result = _refuse_batch(name, data, error, context)
                if result.current_leader is not None:
                    response.node_endpoints = with_leader_endpoint(
                        context.broker.image, response.node_endpoints, result.current_leader[0], context.listener
                    )
            else:
                result = ProducePartitionResult(
                    data.index, 0, info.base_offset, info.log_append_time_ms, info.log_start_offset
                )
                pending.append(PendingAck(partition, leader, write.end, [result, write]))
            results.append(result)
        response.topics.append(ProduceTopicResult(topic.name, topic.topic_id, results))
    if request.acks == 0:
        if is_refused:
            raise CloseConnection("a batch with acks=0 was rejected")
        return None
    if request.acks == 1 or (context.shared_round is not None and context.shared_round.try_join(pending)):
        return response
    waiting = await_acks(pending, response, context.broker.purgatory, context.received_ms + max(0, request.timeout_ms))
    return response if waiting is None else waiting


def _append_partition_batch(
    name: str | None, partition_data: ProducePartition, acks: int, context: RequestContext, refusals: Refusals
) -> tuple[Partition, PartitionLeader, AppendInfo, Write]:
    """Append one partition's batch, and return where it is; raise KafkaError if it is rejected."""
    broker = context.broker
    if name is None:
        raise KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    if refusals and (refusal := refusals.get(TopicPartition(name, partition_data.index))) is not None:
        raise refusal
    if is_internal_topic(name):
        _check_internal_topic_write(name, partition_data.index, context)
    try:
        partition = broker.replicas.get_leader_partition(name, partition_data.index)
    except KafkaError as error:
        if error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER:
            parse_single_batch(partition_data.records, context.api_version)  # as in Kafka, its errors come first
        raise
    if acks not in (-1, 0, 1):
        raise KafkaError(ErrorCode.INVALID_REQUIRED_ACKS)
    if broker.memory_limit is not None:
        broker.memory_limit.raise_if_exceeded()
    leader = partition.leader
    assert leader is not None
    config = partition.log.config
    shared = context.shared_round
    now_timestamp_ms = broker.clock.wall_ms() if shared is None else shared.now_timestamp_ms
    batch = validate_produced_batch(
        partition_data.records, context.api_version, partition.topic_partition, config, now_timestamp_ms
    )
    if config.compression_type != "producer":
        batch = _recompress_for_topic(batch, config)
    info = leader.append(batch, acks, now_timestamp_ms)
    write = note_append(partition, batch, info, acks, now_timestamp_ms, context)
    if info.duplicate:
        _record_write_not_stored("duplicate", name, partition_data, context)
    else:
        broker.replicas.on_appended(partition, acks, announces=shared is None or partition not in shared.acks)
    return partition, leader, info, write


def _record_write_not_stored(
    reason: ProducerReason,
    topic: str | None,
    partition_data: ProducePartition,
    context: RequestContext,
    expected_sequence: int | None = None,
) -> None:
    """Add the event for a batch that was parsed before, and then not appended."""
    batch = parse_single_batch(partition_data.records, context.api_version)
    event = WriteNotStored(
        reason=reason,
        broker=context.broker.node_id,
        topic=topic,
        partition=partition_data.index,
        producer_id=batch.producer_id,
        producer_epoch=batch.producer_epoch,
        sequence=batch.base_sequence,
        expected_sequence=expected_sequence,
        client_id=context.client_id,
    )
    context.broker.replicas.events.record(event)


def _check_internal_topic_write(name: str, index: int, context: RequestContext) -> None:
    """Reject writes to internal topics, except from Kafka's admin client."""
    exists = context.broker.image.partition(TopicPartition(name, index)) is not None
    if exists and context.client_id != _ADMIN:
        raise KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION)


def _deduplicate_partitions(topics: list[ProduceTopic]) -> list[ProduceTopic]:
    """Return each topic and partition once, with its last batch."""
    merged: dict[object, tuple[ProduceTopic, dict[int, ProducePartition]]] = {}
    for topic in topics:
        if topic.partitions:
            label = topic.topic_id if topic.name is None else topic.name
            _, partitions = merged.setdefault(label, (topic, {}))
            partitions.update((partition_data.index, partition_data) for partition_data in topic.partitions)
    return [
        ProduceTopic(topic.name, topic.topic_id, list(partitions.values())) for topic, partitions in merged.values()
    ]


def _recompress_for_topic(batch: Batch, config: LogConfig) -> Batch:
    """Return the batch with the topic's compression."""
    codec = Codec[_CODEC_NAMES.get(config.compression_type, config.compression_type).upper()]
    if batch.codec == codec:
        return batch
    try:
        batch = recompress(batch, codec)
    except KafkaError as error:
        raise RecordsRefused(ErrorCode.INVALID_RECORD, str(error)) from error
    if batch.size > config.max_message_bytes:
        raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE)
    return batch


def _refuse_batch(
    name: str | None, partition_data: ProducePartition, error: KafkaError, context: RequestContext
) -> ProducePartitionResult:
    """Record the event of a rejected batch, if it has one, and return its result.

    For most errors, Kafka sends only the code.
    """
    if error.code in _EVENT_REASONS:
        expected = error.expected if isinstance(error, OutOfOrderSequence) else None
        _record_write_not_stored(_EVENT_REASONS[error.code], name, partition_data, context, expected)
    note_refusal(name, partition_data, error.code, context)
    result = ProducePartitionResult(partition_data.index, error.code)
    if isinstance(error, TransactionUnverified) or error.code in _EXPLAINED:
        result.error_message = error.message
    elif isinstance(error, RecordsRefused) or error.code == ErrorCode.NOT_ENOUGH_REPLICAS:
        # Kafka sends the log start offset if the error came from the log.
        partition = None if name is None else context.broker.replicas.partition((name, result.index))
        if partition is not None:
            result.log_start_offset = partition.log.log_start_offset
    if isinstance(error, RecordsRefused) and error.record_errors:
        result.error_message = error.message
        result.record_errors = [(item.batch_index, item.message) for item in error.record_errors]
    if error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER and name is not None:
        result.current_leader = current_leader(context.broker.image, TopicPartition(name, result.index))
    return result
