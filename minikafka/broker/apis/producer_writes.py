"""Reports the batches of producers to the history of clients and the clock: stored ones, refused ones, and what a fault rule changes."""

from contextlib import suppress

from minikafka.broker.clients.write import Write
from minikafka.broker.context import RequestContext
from minikafka.broker.partition import Partition
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID, TopicPartition
from minikafka.core.log.segment import AppendInfo
from minikafka.core.records.batch import Batch
from minikafka.core.records.validate import parse_single_batch
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceResponse


def note_append(
    partition: Partition, batch: Batch, info: AppendInfo, acks: int, now_timestamp_ms: int, context: RequestContext
) -> Write:
    """Note a batch that a leader has accepted. If its response gets an error later, so must the result."""
    if context.appends is not None:
        context.appends.append((partition.topic_partition, partition.topic_id, info))
    broker = context.broker
    if (lead_ms := broker.clock.advanced_by_ms) and not info.duplicate:
        broker.clock.leads.on_append(partition.topic_id, partition.topic_partition.partition, info.base_offset, lead_ms)
    shared = context.shared_round
    write = None if shared is None else shared.open_write
    if write is not None and write.partition is partition.topic_partition and batch.producer_id < 0:
        write.end = info.last_offset + 1
        return write
    sent_ms = (context.sent_ms or context.received_ms) - lead_ms
    write = Write(
        partition.topic_partition,
        partition.topic_id,
        info.base_offset,
        info.last_offset + 1,
        batch.leader_epoch,
        context.client_id,
        broker.node_id,
        context.connection_record_id,
        batch.producer_id >= 0,
        acks,
        now_timestamp_ms,
        sent_ms,
    )
    if acks and context.writes is not None:
        context.writes.append(write)
    else:
        write.answered_ms = sent_ms
    ledger = broker.replicas.clients.writes
    if events := ledger.on_appended(write, batch, partition.log, is_retry=info.duplicate):
        broker.replicas.events.record(*events)
    if shared is not None:
        shared.open_write = None if write.is_idempotent or ledger.compares_batches else write
    return write


def end_open_write(context: RequestContext) -> None:
    """Make the next batch of a shared round a write of its own."""
    if context.shared_round is not None:
        context.shared_round.open_write = None


def note_refusal(topic: str | None, data: ProducePartition, code: ErrorCode, context: RequestContext) -> None:
    """Note a batch that was not appended, if its producer may send it again."""
    end_open_write(context)
    # A call within this process raises the error, and has nothing in flight.
    if topic is not None and code in RETRIABLE and (connection := context.connection_record_id):
        sent_ms = (context.sent_ms or context.received_ms) - context.broker.clock.advanced_by_ms
        with suppress(KafkaError):
            batch = parse_single_batch(data.records, context.api_version)
            writes = context.broker.clients.writes
            writes.on_refused(TopicPartition(topic, data.index), batch, code, context.client_id, connection, sent_ms)


def note_faulty_produce(
    request: ProduceRequest, response: ProduceResponse | None, context: RequestContext, *, was_held: bool
) -> None:
    """Note the errors that the client gets. Without a response, a fault has closed the connection."""
    # The request has either the name or the id of a topic, but the error of a fault can have both.
    codes = {
        (key, each.index): ErrorCode(each.error_code)
        for topic in (() if response is None else response.topics)
        for key in (topic.name, topic.topic_id)
        for each in topic.partitions
    }
    writes = {write.partition: write for write in context.writes or () if request.acks}
    for topic in request.topics:
        name = topic.name or context.broker.image.topic_names.get(topic.topic_id or ZERO_ID)
        for data in topic.partitions:
            code = codes.get((topic.name or topic.topic_id, data.index), ErrorCode.NETWORK_EXCEPTION)
            if (write := writes.get(TopicPartition(name or "", data.index))) is not None:
                write.error_code = code
                write.was_held |= was_held
            else:
                note_refusal(name, data, code, context)
