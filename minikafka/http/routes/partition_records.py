"""Handlers that produce and fetch records: each sends one request to the partition's leader."""

import asyncio
from collections.abc import Awaitable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from minikafka.broker.net.http.errors import CONFLICT, GATEWAY_TIMEOUT, HttpError, bad_request
from minikafka.cluster.client.single_requests import ProduceResult
from minikafka.cluster.internals import brokers_of, waits_of
from minikafka.cluster.local_requests import HTTP_CLIENT_ID
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.events import Event, WriteNotStored
from minikafka.core.records.record_parser import DecodedRecord
from minikafka.http.route import ApiRequest
from minikafka.http.routes.views import partition_indexes_of
from minikafka.http.structs import NewRecordBody
from minikafka.http.write_checks import choose_partition, refuse_expired_records
from minikafka.schema_registry.record_decoding import SCHEMA_HEADERS

GRACE_SECONDS = 5.0
"""Time that a broker gets beyond the timeout in the request."""
_TIMEOUT_MS = 10_000


async def append_records(call: ApiRequest) -> dict[str, Any]:
    """Append the records as one batch, with the given producer id, epoch and sequence."""
    given = call.given
    body = call.body
    await refuse_expired_records(call.cluster, given["topic"], body.records)
    sending = call.cluster.client(client_id=HTTP_CLIENT_ID).produce(
        given["topic"],
        given["partition"],
        [_record_from_body(record) for record in body.records],
        acks=body.acks,
        producer_id=body.producer_id,
        producer_epoch=body.producer_epoch,
        base_sequence=body.base_sequence,
        timeout_ms=body.timeout_ms,
    )
    try:
        with _name_expected_sequence(call):
            result = await _await_produce_result(body.acks, body.timeout_ms, sending)
    except ValueError as error:
        raise bad_request(str(error)) from error
    return {
        "base_offset": result.base_offset,
        "log_append_time_ms": result.log_append_time_ms,
        "log_start_offset": result.log_start_offset,
    }


@contextmanager
def _name_expected_sequence(call: ApiRequest) -> Iterator[None]:
    """Add the leader's number to OUT_OF_ORDER_SEQUENCE_NUMBER. As in Kafka, its response has only the code."""
    body, topic, partition = call.body, call.given["topic"], call.given["partition"]
    batch = (topic, partition, body.producer_id, body.producer_epoch, body.base_sequence)
    expected: int | None = None

    def note_refusal(events: Sequence[Event]) -> None:
        nonlocal expected
        for each in events:
            if isinstance(each, WriteNotStored) and (
                (each.topic, each.partition, each.producer_id, each.producer_epoch, each.sequence) == batch
            ):
                expected = each.expected_sequence

    listeners = brokers_of(call.cluster).events.listeners
    listeners.append(note_refusal)
    try:
        yield
    except KafkaError as error:
        if error.code != ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER or expected is None:
            raise
        message = (
            f"the leader of {topic}-{partition} expects base_sequence {expected}, not {body.base_sequence}; "
            "a sequence number counts the records that the producer has written to this partition"
        )
        raise HttpError(CONFLICT, error.code, message) from error
    finally:
        listeners.remove(note_refusal)


async def append_record(call: ApiRequest) -> dict[str, Any]:
    """Append one record, encoded with its schemas, to the partition of its key or a given one."""
    body = call.body
    topic = call.given["topic"]
    if body.partition is not None and body.partitioner is not None:
        raise bad_request("give partition or partitioner, not both")
    numbers = partition_indexes_of(call.cluster, topic, body.partition)
    await refuse_expired_records(call.cluster, topic, [body])
    for part, choice in (("key", body.key_schema), ("value", body.value_schema)):
        if choice is not None:
            if (text := getattr(body, part)) is None:
                raise bad_request(f"a {part} that is null has no schema; leave out {part}_schema")
            setattr(body, part, await call.server.schemas.encode_key_or_value(part, text, choice))
            body.headers = [header for header in body.headers if header.key != SCHEMA_HEADERS[part]]
    number = numbers[0]
    if body.key is not None:
        number = numbers[await choose_partition(call.cluster, topic, body.key, len(numbers), body.partitioner)]
    sending = call.cluster.client(client_id=HTTP_CLIENT_ID).produce(
        topic, number, [_record_from_body(body)], acks=body.acks, timeout_ms=_TIMEOUT_MS
    )
    result = await _await_produce_result(body.acks, _TIMEOUT_MS, sending)
    return {"partition": number, "offset": result.base_offset}


async def _await_produce_result(acks: int, timeout_ms: int, pending_produce: Awaitable[ProduceResult]) -> ProduceResult:
    try:
        return await _await_with_timeout(timeout_ms, pending_produce)
    except KafkaError as error:
        if acks != 0 or error.code != ErrorCode.NETWORK_EXCEPTION:
            raise
        message = "the leader rejected the records; set acks to 1 or -1 to get the reason"
        raise HttpError(CONFLICT, ErrorCode.NETWORK_EXCEPTION, message) from error


async def read_records(call: ApiRequest) -> dict[str, Any]:
    """Fetch records from an offset on; wait if there are none yet."""
    given = call.given
    await waits_of(call.cluster).catch_up.wait_for_leaders(given["topic"], given["partition"])
    result = await _await_with_timeout(
        given["max_wait_ms"],
        call.cluster.client(client_id=HTTP_CLIENT_ID).fetch(
            given["topic"],
            given["partition"],
            given["offset"],
            isolation=given["isolation"],
            max_wait_ms=given["max_wait_ms"],
            min_bytes=given["min_bytes"],
            max_bytes=given["max_bytes"],
        ),
    )
    records = [describe_record(record) for record in result.records]
    if given["decode"]:
        decoded = await call.server.schemas.decode_records(result.records)
        records = [record | parts for record, parts in zip(records, decoded, strict=True)]
    return {
        "records": records,
        "next_offset": result.next_offset,
        "high_watermark": result.high_watermark,
        "last_stable_offset": result.last_stable_offset,
        "log_start_offset": result.log_start_offset,
    }


def describe_record(record: Record | DecodedRecord) -> dict[str, Any]:
    """Return a record as in responses."""
    return {
        "offset": record.offset,
        "timestamp_ms": record.timestamp_ms,
        "key": record.key,
        "value": record.value,
        "headers": [{"key": key, "value": value} for key, value in record.headers],
    }


async def init_producer(call: ApiRequest) -> dict[str, Any]:
    """Return a new producer id."""
    result = await call.cluster.client(client_id=HTTP_CLIENT_ID).init_producer_id()
    return {"producer_id": result.producer_id, "producer_epoch": result.producer_epoch}


async def _await_with_timeout[T](wait_ms: int, work: Awaitable[T]) -> T:
    """Return the result of `work`, or raise a 504 if the broker does not answer."""
    try:
        async with asyncio.timeout(wait_ms / 1000 + GRACE_SECONDS):
            return await work
    except TimeoutError:
        message = "the leader did not answer; the request may still take effect"
        raise HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message) from None


def _record_from_body(record_body: NewRecordBody) -> Record:
    headers = tuple((header.key, header.value) for header in record_body.headers)
    # The broker sets topic, partition and offset.
    return Record("", 0, 0, record_body.timestamp_ms, record_body.key, record_body.value, headers)
