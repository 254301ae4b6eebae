"""Handlers that produce and fetch records: each sends one request to the partition's leader."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Sequence
from typing import Any, TypeVar

from minikafka.broker.net.http.errors import CONFLICT, GATEWAY_TIMEOUT, UNAVAILABLE, HttpError
from minikafka.cluster.client import ProduceResult
from minikafka.cluster.partition_state import Record
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.http.routes import Call
from minikafka.http.structs import NewRecordBody
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.schema_topic import SCHEMAS_TOPIC

__all__ = ["append_records", "init_producer", "read_records"]

T = TypeVar("T")

GRACE_SECONDS = 5.0
"""Time that a broker gets beyond the timeout in the request."""


async def append_records(call: Call) -> dict[str, Any]:
    """Append the records as one batch, with the given producer id, epoch and sequence."""
    body = call.body
    try:
        result = await _within(body.timeout_ms, _produced(call))
    except KafkaError as error:
        if body.acks != 0 or error.code != ErrorCode.NETWORK_EXCEPTION:
            raise
        message = "the leader rejected the records; set acks to 1 or -1 to get the reason"
        raise HttpError(CONFLICT, ErrorCode.NETWORK_EXCEPTION, message) from error
    return {
        "base_offset": result.base_offset,
        "log_append_time_ms": result.log_append_time_ms,
        "log_start_offset": result.log_start_offset,
    }


def _produced(call: Call) -> Awaitable[ProduceResult]:
    given, body = call.given, call.body
    return call.cluster.client().produce(
        given["topic"],
        given["partition"],
        [_record(each) for each in body.records],
        acks=body.acks,
        producer_id=body.producer_id,
        producer_epoch=body.producer_epoch,
        base_sequence=body.base_sequence,
        timeout_ms=body.timeout_ms,
    )


async def read_records(call: Call) -> dict[str, Any]:
    """Fetch records from an offset on; wait if there are none yet."""
    given = call.given
    result = await _within(
        given["max_wait_ms"],
        call.cluster.client().fetch(
            given["topic"],
            given["partition"],
            given["offset"],
            isolation=given["isolation"],
            max_wait_ms=given["max_wait_ms"],
            min_bytes=given["min_bytes"],
            max_bytes=given["max_bytes"],
        ),
    )
    records = [
        {
            "offset": record.offset,
            "timestamp_ms": record.timestamp_ms,
            "key": record.key,
            "value": record.value,
            "headers": [{"key": key, "value": value} for key, value in record.headers],
        }
        for record in result.records
    ]
    if given["decode"]:
        await _add_decoded(call, records)
    return {
        "records": records,
        "next_offset": result.next_offset,
        "high_watermark": result.high_watermark,
        "last_stable_offset": result.last_stable_offset,
        "log_start_offset": result.log_start_offset,
    }


async def _add_decoded(call: Call, records: list[dict[str, Any]]) -> None:
    places = [(record, name) for record in records for name in ("key", "value")]
    parts = [record[name] for record, name in places]
    found: Sequence[object] = [None] * len(parts)
    has_ids = any(each and each[0] == 0 for each in parts)
    if has_ids and SCHEMAS_TOPIC in call.cluster.overview().topics:
        try:
            found = await call.server.decoder.decoded(parts)
        except RegistryError as error:
            message = f"{error.message}; fetch without decode=true"
            raise HttpError(UNAVAILABLE, ErrorCode.LEADER_NOT_AVAILABLE, message) from error
    for (record, name), decoded in zip(places, found, strict=True):
        record[f"decoded_{name}"] = decoded


async def init_producer(call: Call) -> dict[str, Any]:
    """Return a new producer id."""
    result = await call.cluster.client().init_producer_id()
    return {"producer_id": result.producer_id, "producer_epoch": result.producer_epoch}


async def _within(wait_ms: int, work: Awaitable[T]) -> T:
    """Return the result of `work`, or raise a 504 if the broker does not answer."""
    try:
        async with asyncio.timeout(wait_ms / 1000 + GRACE_SECONDS):
            return await work
    except TimeoutError:
        message = "the leader did not answer; the request may still take effect"
        raise HttpError(GATEWAY_TIMEOUT, ErrorCode.REQUEST_TIMED_OUT, message) from None


def _record(given: NewRecordBody) -> Record:
    headers = tuple((header.key, header.value) for header in given.headers)
    # The broker sets topic, partition and offset.
    return Record("", 0, 0, given.timestamp_ms, given.key, given.value, headers)
