"""`minikafka consume`, which works with any Kafka cluster."""

from __future__ import annotations

import json
import sys
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, cast

import msgspec

from minikafka.cli.failures import translate_errors
from minikafka.cli.output import is_stdout_terminal
from minikafka.cli.parsing import parse_choice
from minikafka.cli.target import ClusterClients, ConnectionOptions
from minikafka.cluster.client.consumer import RemoteConsumer
from minikafka.cluster.views.fetched_records import ISOLATION_LEVELS, Isolation
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.words import escape_control_characters
from minikafka.http.media import encode_bytes_for_json

if TYPE_CHECKING:
    from minikafka.cli.record_codecs import DecodedPart


def _bytes_or_null_literal(data: bytes | None) -> bytes:
    return b"null" if data is None else data


def _format_full_record(record: Record) -> bytes:
    prefix = f"{record.partition}:{record.offset}\t{record.timestamp_ms}\t".encode()
    return (
        prefix
        + _bytes_or_null_literal(record.key)
        + b"\t"
        + _bytes_or_null_literal(record.value)
    )


def _format_json_record(
    record: Record, decoded: Mapping[str, DecodedPart] | None = None
) -> bytes:
    shown = {
        "topic": record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp_ms": record.timestamp_ms,
        "key": record.key,
        "value": record.value,
        "headers": [list(header) for header in record.headers],
    }
    if not decoded:
        return json.dumps(shown, ensure_ascii=False, default=encode_bytes_for_json).encode()
    plain = json.loads(_format_json_record(record))
    for part, (schema, text) in decoded.items():
        # Raw keeps the digits of a decimal.
        plain |= {part: msgspec.Raw(text.encode()), f"{part}_schema": schema}
    return msgspec.json.format(msgspec.json.encode(plain), indent=0)


FORMATS: Mapping[str, Callable[[Record], bytes]] = {
    "value": lambda record: _bytes_or_null_literal(record.value),
    "key": lambda record: (
        _bytes_or_null_literal(record.key) + b"\t" + _bytes_or_null_literal(record.value)
    ),
    "full": _format_full_record,
    "json": _format_json_record,
}
"""Functions that turn a record into a line without its line end."""


def consume(
    target: ConnectionOptions,
    topic: str,
    *,
    from_beginning: bool,
    max_messages: int | None,
    exit_at_end: bool,
    partitions: Sequence[int] | None,
    isolation: str,
    form: str,
    decode: bool = False,
    registry: str | None = None,
) -> int:
    """Print records as they arrive, in order within each partition.

    Ends after `max_messages`, at the end of the topic with `exit_at_end`, or on a signal.
    """
    command = "minikafka consume"
    with translate_errors(command):
        line_of = FORMATS[parse_choice("--format", form, tuple(FORMATS))]
        level = cast(
            "Isolation", parse_choice("--isolation", isolation, tuple(ISOLATION_LEVELS))
        )

    async def consume_topic(clients: ClusterClients) -> None:
        decoder = None
        if decode or registry is not None:
            from minikafka.cli.record_codecs import RemoteDecoder

            decoder = RemoteDecoder(clients.schema_registry_client(registry))

        async def format_records(records: Sequence[Record]) -> list[bytes]:
            if decoder is None:
                return [line_of(record) for record in records]
            return [
                _format_decoded_record(line_of, record, await decoder.decode(record))
                for record in records
            ]

        consumer = RemoteConsumer(
            clients.cluster, topic, partitions=partitions, isolation=level
        )
        await clients.admin.call_with_retries(
            partial(consumer.start, from_beginning=from_beginning)
        )
        await _print_fetched_records(
            consumer, format_records, max_messages, exit_at_end=exit_at_end
        )

    return target.run_with_clients(command, consume_topic)


def _format_decoded_record(
    format_record: Callable[[Record], bytes], record: Record, decoded: Mapping[str, DecodedPart]
) -> bytes:
    if format_record is _format_json_record:
        return _format_json_record(record, decoded)
    texts = {part: decoded_part.json.encode() for part, decoded_part in decoded.items()}
    key = texts.get("key", record.key)
    value = texts.get("value", record.value)
    return format_record(replace(record, key=key, value=value))


def print_lines(lines: Iterable[bytes]) -> None:
    """Print records. Those of others must not control a terminal, so escape their characters."""
    if is_stdout_terminal():
        lines = (
            escape_control_characters(line.decode("utf-8", "backslashreplace")).encode()
            for line in lines
        )
    sys.stdout.buffer.writelines(line + b"\n" for line in lines)
    sys.stdout.buffer.flush()


async def _print_fetched_records(
    consumer: RemoteConsumer,
    format_records: Callable[[Sequence[Record]], Awaitable[list[bytes]]],
    max_messages: int | None,
    *,
    exit_at_end: bool,
) -> None:
    left = max_messages
    if left == 0 or (exit_at_end and consumer.has_reached_initial_end_offsets):
        return
    async with aclosing(consumer.fetch_forever()) as fetches:
        async for records in fetches:
            shown = records if left is None else records[:left]
            print_lines(await format_records(shown))
            if left is not None:
                left -= len(shown)
            if left == 0 or (exit_at_end and consumer.has_reached_initial_end_offsets):
                return
