"""`minikafka produce`, which works with any Kafka cluster."""

from __future__ import annotations

import os
import stat
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct

from minikafka.cli.failures import CommandFailed, translate_errors
from minikafka.cli.output import print_to_stderr
from minikafka.cli.parsing import parse_choice, parse_key_value_pairs
from minikafka.cli.stdin_lines import read_numbered_lines
from minikafka.cli.target import ClusterClients, ConnectionOptions
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.producer import RemoteProducer
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import KafkaError
from minikafka.core.records.compressors import Codec
from minikafka.harness.record_reader import (
    CSV_NOTE,
    has_csv_header,
    is_topic_dump,
    looks_like_record,
    parse_record,
)
from minikafka.harness.user_files import InvalidInput

if TYPE_CHECKING:
    from minikafka.cli.record_codecs import LineEncoder

COMMAND = "minikafka produce"
_ACKS = {"0": 0, "1": 1, "all": -1, "-1": -1}
# Half of Kafka's default message.max.bytes leaves room for keys, headers and framing.
_BATCH_BYTES_MAX = 1 << 19
_BATCH_RECORDS_MAX = 10_000


def produce(
    target: ConnectionOptions,
    topic: str,
    *,
    key_separator: str | None,
    headers: Sequence[str],
    partition: int | None,
    acks: str,
    compression: str,
    form: str,
    schema: str | None = None,
    key_schema: str | None = None,
    registry: str | None = None,
) -> int:
    """Send every line as a record, until stdin ends or a signal arrives."""
    with translate_errors(COMMAND):
        codecs = tuple(codec.name.lower() for codec in Codec)
        codec = Codec[parse_choice("--compression", compression, codecs).upper()]
        acks_number = _ACKS[parse_choice("--acks", acks, tuple(_ACKS))]
        given = tuple(
            (name, value.encode())
            for name, value in parse_key_value_pairs("--header", headers, "NAME=VALUE").items()
        )
        is_json = parse_choice("--format", form, ("value", "json")) == "json"
        if is_json and key_separator is not None:
            raise ValueError(
                '--format json takes keys from the field "key": leave out --key-separator'
            )
        if key_separator == "":
            raise ValueError("--key-separator must not be empty")
        if key_schema is not None and key_separator is None and not is_json:
            raise ValueError("--key-schema needs --key-separator, for example a tab")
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
            acks=acks_number,
            codec=codec,
            retry_s=target.timeout_s,
        )
        encoder = None
        if schemas:
            from minikafka.cli.record_codecs import LineEncoder

            encoder = await LineEncoder.from_schema_names(
                clients.schema_registry_client(registry), topic, schemas
            )
        line_format = _LineFormat(topic, is_json, separator, given, tuple(schemas), encoder)
        oldest_ms = await _send_stdin_and_return_oldest_timestamp(producer, line_format)
        if oldest_ms is not None:
            await _warn_about_expired_records(clients.cluster, topic, oldest_ms)

    return target.run_with_clients(COMMAND, produce_from_stdin)


def parse_line_as_record(
    line: bytes, separator: bytes | None, headers: tuple[tuple[str, bytes | None], ...]
) -> OutgoingRecord:
    """Return the record of a line; it has no key if the line has no separator."""
    if separator is not None:
        key, has_separator, value = line.partition(separator)
        if has_separator:
            return OutgoingRecord(key, value, headers)
    return OutgoingRecord(None, line, headers)


def split_into_batches(records: Sequence[OutgoingRecord]) -> Iterator[Sequence[OutgoingRecord]]:
    """Split records into batches; a record above the size limit gets a batch of its own."""
    start = size = 0
    for position, record in enumerate(records):
        weight = len(record.key or b"") + len(record.value or b"")
        weight += sum(len(name) + len(value or b"") for name, value in record.headers)
        full = size + weight > _BATCH_BYTES_MAX or position - start >= _BATCH_RECORDS_MAX
        if full and position > start:
            yield records[start:position]
            start = position
            size = 0
        size += weight
    if start < len(records):
        yield records[start:]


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
            return record if self.encoder is None else self.encoder.encode(record)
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


async def _send_stdin_and_return_oldest_timestamp(
    producer: RemoteProducer, line_format: _LineFormat
) -> int | None:
    """Send the lines of stdin; return the oldest timestamp that a line has, if any."""
    oldest_ms: int | None = None
    with _show_progress() as advance:
        on_read = partial(advance, 0)
        async for lines in read_numbered_lines(
            sys.stdin.fileno(), on_read, is_json=line_format.is_json
        ):
            if not line_format.is_json and lines and lines[0][0] == 1:
                _warn_about_input_format(
                    [line.decode(errors="replace") for _, line in lines[:2]]
                )
            records, problem = _parse_lines(lines, line_format)
            for batch in split_into_batches(records):
                await producer.send(batch, wall_ms())
            if problem is not None:
                raise CommandFailed(COMMAND, f"{problem}. Only the lines before it were sent")
            advance(len(records), 0)
            times = [record.timestamp_ms for record in records if record.timestamp_ms >= 0]
            oldest_ms = min(times if oldest_ms is None else [oldest_ms, *times], default=None)
    return oldest_ms


def _parse_lines(
    lines: Sequence[tuple[int, bytes]], line_format: _LineFormat
) -> tuple[list[OutgoingRecord], InvalidInput | None]:
    """Return the records up to the first invalid line, and the problem of that line."""
    records: list[OutgoingRecord] = []
    try:
        for number, line in lines:
            if (record := line_format.parse_line(number, line)) is not None:
                records.append(record)
    except InvalidInput as error:
        return records, error
    return records, None


def _warn_about_input_format(first_lines: Sequence[str]) -> None:
    """Warn if the input is probably not meant as plain values."""
    if has_csv_header(first_lines):
        print_to_stderr(f"{COMMAND}: the input {CSV_NOTE}")
    elif is_topic_dump(first_lines) or any(map(looks_like_record, first_lines)):
        print_to_stderr(
            f"{COMMAND}: every line is sent as a value; add --format json to read keys and headers from it"
        )


async def _warn_about_expired_records(
    cluster: RemoteCluster, topic: str, oldest_ms: int
) -> None:
    """Warn if retention may delete records at once, because they have kept an old timestamp."""
    with suppress(KafkaError):  # a producer need not be allowed to read configs
        configs = {
            config.name: config.value or "" for config in await cluster.describe_configs(topic)
        }
        has_expired = 0 <= int(configs.get("retention.ms") or -1) < wall_ms() - oldest_ms
        if has_expired and "delete" in configs.get("cleanup.policy", ""):
            print_to_stderr(
                f"{COMMAND}: some records are older than the topic's retention.ms; to keep them, "
                f"run: minikafka topics alter {topic} --config retention.ms=-1"
            )


@contextmanager
def _show_progress() -> Iterator[Callable[[int, int], None]]:
    """Show progress if stderr is a terminal and the lines are not typed in."""
    if not sys.stderr.isatty() or sys.stdin.isatty():
        yield lambda records, read: None
        return
    from rich.console import Console
    from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn

    columns = (BarColumn(), TextColumn("{task.fields[records]:,} records"), TimeElapsedColumn())
    status = os.fstat(sys.stdin.fileno())
    size = status.st_size if stat.S_ISREG(status.st_mode) else None
    with Progress(*columns, console=Console(stderr=True)) as progress:
        task = progress.add_task("produce", total=size, records=0)
        total = 0

        def update_progress(records: int, read: int) -> None:
            nonlocal total
            total += records
            progress.update(task, advance=read, records=total)

        yield update_progress
