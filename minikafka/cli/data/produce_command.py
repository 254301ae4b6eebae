"""`minikafka produce`, which works with any Kafka cluster."""

from __future__ import annotations

import asyncio
import json
import os
import stat
import sys
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct

from minikafka.cli.arguments.parsing import parse_choice, parse_key_value_pairs
from minikafka.cli.data.record_writer import LineNotWritten, NumberedRecord, RecordWriter
from minikafka.cli.data.stdin_lines import read_numbered_lines
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr, progress_bar
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.errors import ConnectionLost
from minikafka.cluster.client.producer import PARTITIONERS, RemoteProducer
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import format_count
from minikafka.core.records.compressors import Codec
from minikafka.harness.record_reader import CSV_NOTE, has_csv_header, is_topic_dump, looks_like_record, parse_record
from minikafka.harness.user_files import InvalidInput

if TYPE_CHECKING:
    from minikafka.cli.data.record_codecs import LineEncoder

COMMAND = "minikafka produce"
_ACKS = {"0": 0, "1": 1, "all": -1, "-1": -1}
# Half of Kafka's default message.max.bytes leaves room for keys, headers and framing.
_BATCH_BYTES_MAX = 1 << 19


def produce(
    target: ConnectionOptions,
    topic: str,
    *,
    key_separator: str | None,
    headers: Sequence[str],
    partition: int | None,
    partitioner: str | None,
    acks: str,
    compression: str,
    form: str,
    schema: str | None = None,
    key_schema: str | None = None,
    registry: str | None = None,
    strict_decimals: bool = False,
) -> int:
    """Send every line as a record, until stdin ends or a signal arrives."""
    with translate_errors(COMMAND):
        codecs = tuple(codec.name.lower() for codec in Codec)
        codec = Codec[parse_choice("--compression", compression, codecs).upper()]
        acks_number = _ACKS[parse_choice("--acks", acks, tuple(_ACKS))]
        given = tuple(
            (name, value.encode()) for name, value in parse_key_value_pairs("--header", headers, "NAME=VALUE").items()
        )
        is_json = parse_choice("--format", form, ("value", "json")) == "json"
        _check_key_options(key_separator, key_schema, is_json=is_json)
        if partitioner is not None and partition is not None:
            raise ValueError("--partition sends all keys to one partition: leave out --partitioner")
        if strict_decimals and schema is None and key_schema is None and registry is None:
            raise ValueError("--strict-decimals applies to an Avro schema: add --schema, or leave it out")
        hash_name = parse_choice("--partitioner", partitioner or "java", tuple(PARTITIONERS))
    if registry is not None and schema is None and key_schema is None:
        schema = f"{topic}-value"
    names = {"key": key_schema, "value": schema}
    schemas = {part: name for part, name in names.items() if name is not None}
    separator = None if key_separator is None else key_separator.encode()

    async def produce_from_stdin(clients: ClusterClients) -> None:
        producer = RemoteProducer(
            clients.cluster,
            topic,
            partition=partition,
            partitioner=hash_name,
            acks=acks_number,
            codec=codec,
            retry_s=target.timeout_s,
        )
        encoder = None
        if schemas:
            from minikafka.cli.data.record_codecs import LineEncoder

            encoder = await LineEncoder.from_schema_names(
                clients.schema_registry_client(registry), topic, schemas, strict_decimals=strict_decimals
            )
        line_format = _LineFormat(topic, is_json, separator, given, tuple(schemas), encoder)
        await _send_stdin(clients, producer, line_format, is_compressed=codec != Codec.NONE)

    return target.run_with_clients(COMMAND, produce_from_stdin, effect="changes", code_after_signal=0)


def _check_key_options(separator: str | None, key_schema: str | None, *, is_json: bool) -> None:
    if is_json and separator is not None:
        raise ValueError('--format json takes keys from the field "key": leave out --key-separator')
    if separator == "":
        raise ValueError("--key-separator must not be empty")
    if key_schema is not None and separator is None and not is_json:
        raise ValueError("--key-schema needs --key-separator, for example a tab")


def parse_line_as_record(
    line: bytes, separator: bytes | None, headers: tuple[tuple[str, bytes | None], ...]
) -> OutgoingRecord:
    """Return the record of a line; it has no key if the line has no separator."""
    if separator is not None:
        key, has_separator, value = line.partition(separator)
        if has_separator:
            return OutgoingRecord(key, value, headers)
    return OutgoingRecord(None, line, headers)


class _LineFormat(Struct, frozen=True):
    """The options that turn a line into a record.

    Args:
        encoded_parts: "key" and "value", if `encoder` has a schema for them.
    """

    topic: str
    is_json: bool
    separator: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    encoded_parts: tuple[str, ...]
    encoder: LineEncoder | None

    def parse_line(self, line_number: int, line: bytes) -> OutgoingRecord | None:
        """Return the record of a line, or None for a blank line between JSON values.

        Raises:
            InvalidInput: the line is damaged, or does not fit its schema.
        """
        if (self.is_json or self.encoder) and not line.strip():
            return None
        if self.is_json:
            record = self._parse_json_line(f"line {line_number}", line)
        else:
            record = parse_line_as_record(line, self.separator, self.headers)
        try:
            return record if self.encoder is None else self.encoder.encode(record, line_number)
        except ValueError as error:
            raise InvalidInput(f"line {line_number}: {error}") from error

    def _parse_json_line(self, where: str, line: bytes) -> OutgoingRecord:
        try:
            record = parse_record(line.decode(), where)
        except UnicodeDecodeError:
            raise InvalidInput(f"{where} is not UTF-8; save the file as UTF-8") from None
        decoded = dict(record.decoded)
        for part in decoded:
            if part not in self.encoded_parts:
                option = "--key-schema" if part == "key" else "--schema"
                fix = f"add {option} to encode it again, or consume without --decode"
                raise InvalidInput(f"{where} has a decoded {part}; {fix}")
        return OutgoingRecord(
            decoded.get("key", record.key),
            decoded.get("value", record.value),
            (*record.headers, *self.headers),
            record.timestamp_ms,
            # The partition in another topic says nothing about where a key belongs in this one.
            record.partition if record.topic in ("", self.topic) else -1,
        )


async def _send_stdin(
    clients: ClusterClients, producer: RemoteProducer, line_format: _LineFormat, *, is_compressed: bool
) -> None:
    """Send the lines of stdin, up to the first one that is damaged or refused."""
    writer = None
    configs: dict[str, str] = {}
    oldest_ms: int | None = None
    with _show_progress() as advance:
        async for numbered in _read_records(line_format, partial(advance, 0)):
            lines = [entry.line for entry in numbered]
            parsed = [entry.record for entry in numbered]
            records = await producer.assign_partitions(parsed)
            if writer is None:  # the topic may not have existed until now
                configs = await _read_topic_configs(clients.cluster, line_format.topic)
                writer = RecordWriter(producer.send, configs, _BATCH_BYTES_MAX, is_compressed=is_compressed)
            try:
                await writer.write(list(map(NumberedRecord, lines, records)))
            except LineNotWritten as error:
                raise CommandFailed(COMMAND, str(error)) from error
            advance(len(records), 0)
            times = [record.timestamp_ms for record in records if record.timestamp_ms >= 0]
            oldest_ms = min(times if oldest_ms is None else [oldest_ms, *times], default=None)
    if oldest_ms is not None:
        _warn_about_expired_records(clients, line_format.topic, configs, oldest_ms)


async def _read_records(
    line_format: _LineFormat, on_read: Callable[[int], None]
) -> AsyncIterator[list[NumberedRecord]]:
    """Yield the records that have arrived; raise `CommandFailed` at a damaged line."""
    count = 0
    async for lines in read_numbered_lines(sys.stdin.fileno(), on_read, is_json=line_format.is_json):
        if not line_format.is_json and lines and lines[0][0] == 1:
            _warn_about_input_format([line.decode(errors="replace") for _, line in lines[:2]])
        records, problem = _parse_lines(lines, line_format)
        if records:
            yield records
        count += len(records)
        if problem is not None:
            sent = format_count(count, "record")
            raise CommandFailed(COMMAND, f"{problem}. Only the lines before it were sent ({sent})")


def _parse_lines(
    lines: Sequence[tuple[int, bytes]], line_format: _LineFormat
) -> tuple[list[NumberedRecord], InvalidInput | None]:
    """Return the records up to the first invalid line, and the problem of that line."""
    records: list[NumberedRecord] = []
    try:
        for number, line in lines:
            if (record := line_format.parse_line(number, line)) is not None:
                records.append(NumberedRecord(number, record))
    except InvalidInput as error:
        return records, error
    return records, None


def _warn_about_input_format(first_lines: Sequence[str]) -> None:
    """Warn if the input is probably not meant as plain values."""
    if has_csv_header(first_lines):
        print_to_stderr(f"{COMMAND}: the input {CSV_NOTE}")
    elif _begins_indented_json(first_lines):
        print_to_stderr(
            f"{COMMAND}: the input looks like indented JSON, but every line becomes one record; "
            "to put each value on one line, pipe the input through `jq -c .`"
        )
    elif is_topic_dump(first_lines) or any(map(looks_like_record, first_lines)):
        print_to_stderr(f"{COMMAND}: every line is sent as a value; add --format json to read keys and headers from it")


def _begins_indented_json(lines: Sequence[str]) -> bool:
    """Return True if the first line opens a JSON object or array, and leaves it open.

    >>> [_begins_indented_json([line]) for line in ("{", '[{"id": 1,', '{"id": 1}', "[INFO] ready")]
    [True, True, False, False]
    """
    first = next(filter(None, map(str.strip, lines)), "")
    with suppress(ValueError, RecursionError):
        try:
            json.loads(first)
        except json.JSONDecodeError as error:
            return first.startswith(("{", "[")) and error.pos == len(first)
    return False


async def _read_topic_configs(cluster: RemoteCluster, topic: str) -> dict[str, str]:
    # A producer need not be allowed to read configs, and its own retries outlast a failover.
    with suppress(KafkaError, ConnectionLost):
        return {config.name: config.value or "" for config in await cluster.describe_configs(topic)}
    return {}


def _warn_about_expired_records(
    clients: ClusterClients, topic: str, configs: Mapping[str, str], oldest_ms: int
) -> None:
    """Warn if retention may delete records at once, because they have kept an old timestamp."""
    has_expired = 0 <= int(configs.get("retention.ms") or -1) < wall_ms() - oldest_ms
    if has_expired and "delete" in configs.get("cleanup.policy", ""):
        fix = clients.options.format_command("topics", "alter", topic, "--config", "retention.ms=-1")
        print_to_stderr(f"{COMMAND}: some records are older than the topic's retention.ms; to keep them, run: {fix}")


@contextmanager
def _show_progress() -> Iterator[Callable[[int, int], None]]:
    """Show progress if stderr is a terminal and the lines are not typed in."""
    if not sys.stderr.isatty() or sys.stdin.isatty():
        yield lambda records, read: None
        return
    status = os.fstat(sys.stdin.fileno())
    size = status.st_size if stat.S_ISREG(status.st_mode) else None
    with progress_bar(counts_steps=False) as progress:
        task = progress.add_task("0 records", total=size)
        total = 0

        def update_progress(records: int, read: int) -> None:
            nonlocal total
            total += records
            progress.update(task, advance=read, description=format_count(total, "record"))

        try:
            yield update_progress
        except asyncio.CancelledError:
            print_to_stderr(f"{COMMAND}: interrupted after {format_count(total, 'record')}")
            raise
    print_to_stderr(f"{COMMAND}: sent {format_count(total, 'record')}")
