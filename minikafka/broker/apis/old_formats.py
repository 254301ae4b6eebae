"""Lets clients of the record formats v0 and v1 produce and fetch, as Kafka before 4.0 does.

Counterpart: org.apache.kafka.storage.internals.log.LogValidator and
org.apache.kafka.common.record.LazyDownConversionRecords. KIP-724.
"""

from typing import cast

from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.records.batch import MAGIC_POSITION, MAGIC_V2, Batch
from minikafka.core.records.message_sets import batches_to_message_set, message_set_to_batch
from minikafka.core.wire.fetch import FetchResponse
from minikafka.core.wire.produce import ProduceRequest

_FETCH_WITH_TIMESTAMPS = 2


def up_convert_request(request: ProduceRequest) -> None:
    """Replace the message sets of a request by batches; leave malformed ones for the validation."""
    for topic in request.topics:
        for partition in topic.partitions:
            records = partition.records
            if records and len(records) > MAGIC_POSITION and records[MAGIC_POSITION] < MAGIC_V2:
                try:
                    partition.records = memoryview(message_set_to_batch(records).view)
                except KafkaError:
                    continue


def down_convert_response(
    answer: FetchResponse | Deferred[FetchResponse], version: int
) -> FetchResponse | Deferred[FetchResponse]:
    """Return a response with message sets instead of batches, now or later."""
    magic = 0 if version < _FETCH_WITH_TIMESTAMPS else 1

    def convert_to_message_sets(response: FetchResponse) -> FetchResponse:
        for topic in response.topics:
            for partition in topic.partitions:
                try:
                    records = batches_to_message_set(cast("list[Batch]", partition.batches), magic)
                except KafkaError:
                    partition.error_code = ErrorCode.CORRUPT_MESSAGE
                    records = b""
                partition.batches = ()
                partition.records = memoryview(records)
                partition.size = len(records)
        return response

    return (
        map_deferred(answer, convert_to_message_sets)
        if isinstance(answer, Deferred)
        else convert_to_message_sets(answer)
    )
