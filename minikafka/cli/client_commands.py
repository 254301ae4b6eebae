"""`minikafka topics`, `produce` and `consume`: they work with any Kafka cluster."""

from __future__ import annotations

import asyncio
import json
import os
import stat
import sys
import time
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
)
from contextlib import aclosing, contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, cast

import msgspec
from msgspec import Struct

from minikafka.cli.failures import CommandFailed, failures_of
from minikafka.cli.output import numbers_text, on_terminal, show_lines, show_table
from minikafka.cli.parsing import one_of, parse_pairs
from minikafka.cli.running import run_until_signal
from minikafka.cluster.client.consumer import RemoteConsumer
from minikafka.cluster.client.producer import RemoteProducer
from minikafka.cluster.client.remote_cluster import RemoteCluster, RemoteTopic, TopicConfig
from minikafka.cluster.client.values import Outgoing
from minikafka.cluster.fetched_records import ISOLATION_LEVELS, Isolation
from minikafka.cluster.partition_state import Record
from minikafka.core.base.words import printable
from minikafka.core.records.compressors import Codec
from minikafka.http.media import bytes_in_json

if TYPE_CHECKING:
    from minikafka.cli.record_codecs import DecodedPart, LineEncoder

DEFAULT_SERVERS = "127.0.0.1:9092"

_ACKS = {"0": 0, "1": 1, "all": -1, "-1": -1}
# Half of Kafka's default message.max.bytes leaves room for keys, headers and framing.
_BATCH_BYTES_MAX = 1 << 19
_BATCH_RECORDS_MAX = 10_000
_CHUNK_BYTES = 1 << 18


class Target(Struct, frozen=True):
    """How a command reaches a cluster.

    Args:
        bootstrap_servers: None is `bootstrap.servers` in the file, or 127.0.0.1:9092.
        command_config: properties file with the settings of a Java client.
        timeout_s: time limit for each response.
    """

    bootstrap_servers: str | None
    command_config: str | None
    timeout_s: float

    async def connect(self) -> RemoteCluster:
        """Connect to the cluster.

        Raises:
            ValueError: the file or an address is invalid.
            KafkaError, OSError: see `RemoteCluster.connect`.
        """
        settings: Mapping[str, str] = {}
        security = None
        if self.command_config is not None:
            # Imported here because these modules take longer to load than many commands take to
            # run.
            from minikafka.cli.broker_settings import read_properties
            from minikafka.cluster.client.client_security import ClientSecurity
            from minikafka.core.security.extra import MissingExtra

            settings = read_properties(self.command_config, "--command-config")
            try:
                security = ClientSecurity(settings)
            except MissingExtra as error:
                raise ValueError(str(error)) from error
            settings = security.settings
        servers = self.bootstrap_servers
        if servers is None:
            servers = settings.get("bootstrap.servers", DEFAULT_SERVERS)
        return await RemoteCluster.connect(servers, self.timeout_s, security)


def _run(
    command: str, target: Target, work: Callable[[RemoteCluster], Awaitable[object]]
) -> int:
    """Connect, do the work and disconnect; return the exit code."""

    async def connected() -> int:
        with failures_of(command):
            cluster = await target.connect()
            try:
                await work(cluster)
            finally:
                await cluster.close()
        return 0

    return run_until_signal(connected())


# --- topics ---------------------------------------------------------------------------------


def list_topics(target: Target, *, internal: bool) -> int:
    """Show the topics, sorted by name; in a pipe only the names, one per line."""

    async def work(cluster: RemoteCluster) -> None:
        found = await cluster.topics()
        shown = [
            topic for _, topic in sorted(found.items()) if internal or not topic.is_internal
        ]
        if not on_terminal():
            show_lines(topic.name for topic in shown)
            return
        rows = [
            (topic.name, str(len(topic.partitions)), str(_replication_factor(topic)))
            for topic in shown
        ]
        show_table(None, ("topic", "partitions", "replication factor"), rows)

    return _run("minikafka topics list", target, work)


def create_topic(
    target: Target,
    topic: str,
    partitions: int,
    replication_factor: int,
    config: Sequence[str],
) -> int:
    """Create a topic."""
    command = "minikafka topics create"
    with failures_of(command):
        pairs = parse_pairs("--config", config)
    return _run(
        command,
        target,
        lambda cluster: cluster.admin.create_topic(
            topic, partitions, replication_factor, pairs
        ),
    )


def delete_topic(target: Target, topic: str) -> int:
    """Delete a topic."""
    return _run(
        "minikafka topics delete",
        target,
        lambda cluster: cluster.admin.delete_topic(topic),
    )


def describe_topics(target: Target, topic: str | None) -> int:
    """Show one topic, or all that are not internal: a line each, and one per partition."""

    async def work(cluster: RemoteCluster) -> None:
        if topic is None:
            found = await cluster.topics()
            shown = [each for _, each in sorted(found.items()) if not each.is_internal]
        else:
            shown = [await cluster.topic(topic)]
        for each in shown:
            _show_topic(each, await cluster.configs(each.name))

    return _run("minikafka topics describe", target, work)


def _show_topic(topic: RemoteTopic, configs: Sequence[TopicConfig]) -> None:
    given = ",".join(f"{each.name}={each.value}" for each in configs if each.given) or "-"
    head = (
        f"{topic.name} id={topic.topic_id or '-'} partitions={len(topic.partitions)} "
        f"replication_factor={_replication_factor(topic)} configs={given}"
    )
    rows = [
        (
            str(each.number),
            "none" if each.leader < 0 else str(each.leader),
            numbers_text(each.replicas),
            numbers_text(each.isr),
            numbers_text(each.offline),
        )
        for each in topic.partitions
    ]
    if on_terminal():
        show_table(head, ("partition", "leader", "replicas", "isr", "offline"), rows)
        return
    show_lines([head])
    show_lines(
        f"{topic.name} partition={number} leader={leader} replicas={replicas} isr={isr} "
        f"offline={offline}"
        for number, leader, replicas, isr, offline in rows
    )


def _replication_factor(topic: RemoteTopic) -> int:
    return max((len(each.replicas) for each in topic.partitions), default=0)


# --- produce --------------------------------------------------------------------------------


def produce(
    target: Target,
    topic: str,
    *,
    key_separator: str | None,
    headers: Sequence[str],
    partition: int | None,
    acks: str,
    compression: str,
    schema: str | None = None,
    key_schema: str | None = None,
    registry: str | None = None,
) -> int:
    """Send every line as a record, until stdin ends or a signal arrives."""
    command = "minikafka produce"
    with failures_of(command):
        codecs = tuple(codec.name.lower() for codec in Codec)
        codec = Codec[one_of("--compression", compression, codecs).upper()]
        acks_number = _ACKS[one_of("--acks", acks, tuple(_ACKS))]
        given = tuple(
            (name, value.encode())
            for name, value in parse_pairs("--header", headers, "NAME=VALUE").items()
        )
        if key_separator == "":
            raise ValueError("--key-separator must not be empty")
        if key_schema is not None and key_separator is None:
            raise ValueError("--key-schema needs --key-separator, for example a tab")
    if registry is not None and schema is None and key_schema is None:
        schema = f"{topic}-value"
    names = {"key": key_schema, "value": schema}
    schemas = {part: name for part, name in names.items() if name is not None}
    separator = None if key_separator is None else key_separator.encode()

    async def work(cluster: RemoteCluster) -> None:
        producer = RemoteProducer(
            cluster, topic, partition=partition, acks=acks_number, codec=codec
        )
        encoder = None
        if schemas:
            from minikafka.cli.record_codecs import LineEncoder, registry_at

            client = registry_at(registry, target.timeout_s)
            encoder = await LineEncoder.open(client, topic, schemas)
        with _progress() as note:
            await _send_lines(producer, separator, given, note, encoder)

    return _run(command, target, work)


def record_of_line(
    line: bytes, separator: bytes | None, headers: tuple[tuple[str, bytes | None], ...]
) -> Outgoing:
    """Return the record of a line; it has no key if the line has no separator."""
    if separator is not None:
        key, found, value = line.partition(separator)
        if found:
            return Outgoing(key, value, headers)
    return Outgoing(None, line, headers)


def batches(records: Sequence[Outgoing]) -> Iterator[Sequence[Outgoing]]:
    """Split records into batches; a record above the size limit gets a batch of its own."""
    start = size = 0
    for position, record in enumerate(records):
        weight = len(record.key or b"") + len(record.value or b"")
        full = size + weight > _BATCH_BYTES_MAX or position - start >= _BATCH_RECORDS_MAX
        if full and position > start:
            yield records[start:position]
            start, size = position, 0
        size += weight
    if start < len(records):
        yield records[start:]


async def _send_lines(
    producer: RemoteProducer,
    separator: bytes | None,
    headers: tuple[tuple[str, bytes | None], ...],
    note: Callable[[int, int], None],
    encoder: LineEncoder | None,
) -> None:
    rest, is_first = b"", True

    async def send(lines: list[bytes]) -> None:
        nonlocal is_first
        if is_first and lines:
            # Tools of Windows begin a file with a byte-order mark, which is no part of a record.
            lines, is_first = [lines[0].removeprefix(b"\xef\xbb\xbf"), *lines[1:]], False
        records = [record_of_line(line, separator, headers) for line in lines]
        records, problem = (records, None) if encoder is None else encoder.encoded(records)
        for batch in batches(records):
            # The time of this machine, as with every producer.
            await producer.send(batch, time.time_ns() // 1_000_000)  # noqa: TID251
        if problem is not None:
            raise CommandFailed("minikafka produce", problem)

    async for chunk in read_chunks(sys.stdin.fileno()):
        lines, rest = split_lines(rest, chunk)
        await send(lines)
        note(len(lines), len(chunk))
    if rest:
        await send([rest])
        note(1, 0)


async def read_chunks(file_descriptor: int) -> AsyncIterator[bytes]:
    """Yield data as soon as it can be read, until the end; no thread, no blocked loop.

    The descriptor stays in blocking mode, because a terminal shares that mode with the shell.
    """
    while True:
        await _readable(file_descriptor)
        chunk = os.read(file_descriptor, _CHUNK_BYTES)
        if not chunk:
            return
        yield chunk


async def _readable(file_descriptor: int) -> None:
    loop = asyncio.get_running_loop()
    ready = asyncio.Event()
    try:
        loop.add_reader(file_descriptor, ready.set)
    except (OSError, NotImplementedError):
        # Selectors refuse regular files, which are always readable.
        return
    try:
        await ready.wait()
    finally:
        loop.remove_reader(file_descriptor)


def split_lines(rest: bytes, chunk: bytes) -> tuple[list[bytes], bytes]:
    """Return the complete lines of `rest + chunk` without line ends, and the remainder."""
    *lines, rest = (rest + chunk).split(b"\n")
    return [line.removesuffix(b"\r") for line in lines], rest


@contextmanager
def _progress() -> Iterator[Callable[[int, int], None]]:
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

        def note(records: int, read: int) -> None:
            nonlocal total
            total += records
            progress.update(task, advance=read, records=total)

        yield note


# --- consume --------------------------------------------------------------------------------


def _text(data: bytes | None) -> bytes:
    return b"null" if data is None else data


def _full(record: Record) -> bytes:
    place = f"{record.partition}:{record.offset}\t{record.timestamp_ms}\t".encode()
    return place + _text(record.key) + b"\t" + _text(record.value)


def _json(record: Record, decoded: Mapping[str, DecodedPart] | None = None) -> bytes:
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
        return json.dumps(shown, ensure_ascii=False, default=bytes_in_json).encode()
    plain = json.loads(_json(record))
    for part, (schema, text) in decoded.items():
        # Raw keeps the digits of a decimal.
        plain |= {part: msgspec.Raw(text.encode()), f"{part}_schema": schema}
    return msgspec.json.format(msgspec.json.encode(plain), indent=0)


FORMATS: Mapping[str, Callable[[Record], bytes]] = {
    "value": lambda record: _text(record.value),
    "key": lambda record: _text(record.key) + b"\t" + _text(record.value),
    "full": _full,
    "json": _json,
}
"""Functions that turn a record into a line without its line end."""


def consume(
    target: Target,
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
    with failures_of(command):
        line_of = FORMATS[one_of("--format", form, tuple(FORMATS))]
        level = cast("Isolation", one_of("--isolation", isolation, tuple(ISOLATION_LEVELS)))

    async def work(cluster: RemoteCluster) -> None:
        decoder = None
        if decode or registry is not None:
            from minikafka.cli.record_codecs import RemoteDecoder, registry_at

            decoder = RemoteDecoder(registry_at(registry, target.timeout_s))

        async def lines_of(records: Sequence[Record]) -> list[bytes]:
            if decoder is None:
                return [line_of(each) for each in records]
            return [
                _decoded_line(line_of, each, await decoder.decoded(each)) for each in records
            ]

        consumer = RemoteConsumer(cluster, topic, partitions=partitions, isolation=level)
        await consumer.start(from_beginning=from_beginning)
        await _print(consumer, lines_of, max_messages, exit_at_end=exit_at_end)

    return _run(command, target, work)


def _decoded_line(
    line_of: Callable[[Record], bytes], record: Record, decoded: Mapping[str, DecodedPart]
) -> bytes:
    if line_of is _json:
        return _json(record, decoded)
    texts = {part: each.json.encode() for part, each in decoded.items()}
    key, value = texts.get("key", record.key), texts.get("value", record.value)
    return line_of(replace(record, key=key, value=value))


def print_lines(lines: Iterable[bytes]) -> None:
    """Print records. Those of others must not control a terminal, so escape their characters."""
    if on_terminal():
        lines = (printable(line.decode("utf-8", "backslashreplace")).encode() for line in lines)
    sys.stdout.buffer.writelines(line + b"\n" for line in lines)
    sys.stdout.buffer.flush()


async def _print(
    consumer: RemoteConsumer,
    lines_of: Callable[[Sequence[Record]], Awaitable[list[bytes]]],
    max_messages: int | None,
    *,
    exit_at_end: bool,
) -> None:
    left = max_messages
    if left == 0 or (exit_at_end and consumer.at_end):
        return
    async with aclosing(consumer.fetches()) as fetches:
        async for records in fetches:
            shown = records if left is None else records[:left]
            print_lines(await lines_of(shown))
            if left is not None:
                left -= len(shown)
            if left == 0 or (exit_at_end and consumer.at_end):
                return
