"""Reports the Produce requests that a leader refuses, or that a fault rule changes, to the history of clients."""

from __future__ import annotations

from contextlib import suppress

from minikafka.broker.context import RequestContext
from minikafka.core.base.errors import RETRIABLE, ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID, TopicPartition
from minikafka.core.records.validate import parse_single_batch
from minikafka.core.wire.produce import ProducePartition, ProduceRequest, ProduceResponse


def note_refusal(topic: str | None, data: ProducePartition, code: ErrorCode, context: RequestContext) -> None:
    """Note a batch that was not appended, if its producer may send it again."""
    if topic is not None and code in RETRIABLE:
        with suppress(KafkaError):
            batch = parse_single_batch(data.records, context.api_version)
            context.broker.clients.writes.on_refused(TopicPartition(topic, data.index), batch, code, context)


def note_faulty_produce(
    request: ProduceRequest, response: ProduceResponse | None, context: RequestContext, *, was_held: bool
) -> None:
    """Note the errors that the client gets. Without a response, a fault has closed the connection."""
    codes = {
        (topic.name or topic.topic_id, each.index): ErrorCode(each.error_code)
        for topic in (() if response is None else response.topics)
        for each in topic.partitions
    }
    writes = {write.partition: write for write in context.writes or ()}
    for topic in request.topics:
        name = topic.name or context.broker.image.topic_names.get(topic.topic_id or ZERO_ID)
        for data in topic.partitions:
            code = codes.get((topic.name or topic.topic_id, data.index), ErrorCode.NETWORK_EXCEPTION)
            if (write := writes.get(TopicPartition(name or "", data.index))) is not None:
                write.error_code = code
                write.was_held |= was_held
            else:
                note_refusal(name, data, code, context)
