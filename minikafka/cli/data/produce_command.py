"""`minikafka produce`, which works with any Kafka cluster."""

from __future__ import annotations

import asyncio
import os
import stat
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial

from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.data.produce_input import LineFormat, read_records
from minikafka.cli.data.record_writer import LineNotWritten, NumberedRecord, RecordWriter
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr, progress_bar
from minikafka.cluster.client.cluster_connections import RemoteCluster
from minikafka.cluster.client.errors import ConnectionLost
from minikafka.cluster.client.producer import PARTITIONERS, RemoteProducer
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.words import format_count
from minikafka.core.records.compressors import Codec
from minikafka.harness.user_files import InvalidInput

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
    form: str | None,
    schema: str | None = None,
    key_schema: str | None = None,
    registry: str | None = None,
    native_json: bool = False,
) -> int:
    """Send every line as a record, until stdin ends or a signal arrives."""
    with translate_errors(COMMAND):
        codecs = tuple(codec.name.lower() for codec in Codec)
        codec = Codec[parse_choice("--compression", compression, codecs).upper()]
        acks_number = _ACKS[parse_choice("--acks", acks, tuple(_ACKS))]
        line_format = LineFormat.from_options(
            topic, form, key_separator, headers, has_key_schema=key_schema is not None
        )
        if partitioner is not None and partition is not None:
            raise ValueError("--partition sends all keys to one partition: leave out --partitioner")
        if native_json and schema is None and key_schema is None and registry is None:
            raise ValueError("--native-json applies to a schema: add --schema, or leave it out")
        hash_name = parse_choice("--partitioner", partitioner or "java", tuple(PARTITIONERS))
    if registry is not None and schema is None and key_schema is None:
        schema = f"{topic}-value"
    names = {"key": key_schema, "value": schema}
    schemas = {part: name for part, name in names.items() if name is not None}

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
                clients.schema_registry_client(registry), topic, schemas, native_json=native_json
            )
        await _send_stdin(
            clients, producer, line_format.with_encoder(encoder, tuple(schemas)), is_compressed=codec != Codec.NONE
        )

    return target.run_with_clients(COMMAND, produce_from_stdin, effect="changes", code_after_signal=0)


async def _send_stdin(
    clients: ClusterClients, producer: RemoteProducer, line_format: LineFormat, *, is_compressed: bool
) -> None:
    """Send the lines of stdin, up to the first one that is damaged or refused."""
    writer = None
    configs: dict[str, str] = {}
    oldest_ms: int | None = None
    written = 0
    with _show_progress() as advance, _explain_invalid_input(lambda: written):
        async for numbered in read_records(sys.stdin.fileno(), line_format, on_read=partial(advance, 0)):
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
            written += len(records)
            advance(len(records), 0)
            times = [record.timestamp_ms for record in records if record.timestamp_ms >= 0]
            oldest_ms = min(times if oldest_ms is None else [oldest_ms, *times], default=None)
    if oldest_ms is not None:
        _warn_about_expired_records(clients, line_format.topic, configs, oldest_ms)


@contextmanager
def _explain_invalid_input(count_written: Callable[[], int]) -> Iterator[None]:
    try:
        yield
    except InvalidInput as error:
        count = count_written()
        sent = f"Only the lines before it were sent ({format_count(count, 'record')})" if count else "Nothing was sent"
        raise CommandFailed(COMMAND, f"{error}. {sent}") from error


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
