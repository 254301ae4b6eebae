"""`minikafka produce`, which works with any Kafka cluster."""

import asyncio
import os
import stat
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.data.produce_input import LineFormat, read_records
from minikafka.cli.data.produce_target import TargetTopic
from minikafka.cli.data.record_writer import LineNotWritten, NumberedRecord, RecordWriter
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import print_to_stderr, progress_bar
from minikafka.cluster.client.producer import RemoteProducer
from minikafka.cluster.client.write_rules import PARTITIONERS
from minikafka.core.base.words import format_count
from minikafka.core.records.compressors import Codec
from minikafka.harness.user_files import InvalidInput
lazy from minikafka.cli.data.record_codecs import LineEncoder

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
        hash_name = None if partitioner is None else parse_choice("--partitioner", partitioner, tuple(PARTITIONERS))
    if registry is not None and schema is None and key_schema is None:
        schema = f"{topic}-value"
    names = {"key": key_schema, "value": schema}
    schemas = {part: name for part, name in names.items() if name is not None}
    senders: list[_Sender] = []

    async def produce_from_stdin(clients: ClusterClients) -> None:
        producer = RemoteProducer(clients.cluster, topic, acks=acks_number, codec=codec, retry_s=target.timeout_s)
        encoder = None
        if schemas:
            encoder = await LineEncoder.from_schema_names(
                clients.schema_registry_client(registry), topic, schemas, native_json=native_json
            )
        sender = _Sender(producer, TargetTopic(clients, producer, topic, partition, hash_name), codec)
        senders.append(sender)
        await sender.send_stdin(line_format.with_encoder(encoder, tuple(schemas)))

    def has_sent_all_typed_lines() -> bool:
        # A file or a pipe has more input until it ends.
        return sys.stdin.isatty() and any(sender.is_idle for sender in senders)

    return target.run_with_clients(COMMAND, produce_from_stdin, effect="changes", is_complete=has_sent_all_typed_lines)


class _Sender:
    """Sends the lines of stdin, up to the first one that is damaged or refused.

    Attributes:
        is_idle: True while all lines so far are written.
    """

    def __init__(self, producer: RemoteProducer, topic: TargetTopic, codec: Codec) -> None:
        self.is_idle = True
        self._producer = producer
        self._topic = topic
        self._is_compressed = codec != Codec.NONE
        self._writer: RecordWriter | None = None

    async def send_stdin(self, line_format: LineFormat) -> None:
        """Send all lines; raise `CommandFailed` with the number of written records."""
        stdin = sys.stdin.fileno()
        try:
            with _show_progress() as advance, _explain_invalid_input(self._count_written):
                async for records in read_records(stdin, line_format, on_read=partial(advance, 0), check=self._check):
                    await self._write(records)
                    advance(len(records), 0)
        except LineNotWritten as error:
            raise CommandFailed(COMMAND, str(error)) from error
        except asyncio.CancelledError:
            if not (self.is_idle and sys.stdin.isatty()):
                more = "" if self.is_idle else "; later ones may have been written, too"
                print_to_stderr(f"{COMMAND}: interrupted after {format_count(self._count_written(), 'record')}{more}")
            raise

    async def _check(self, records: list[NumberedRecord]) -> None:
        self.is_idle = False
        # The lines that arrived together with the refused one are not sent either.
        with _explain_invalid_input(self._count_written, f"line {records[0].line}"):
            await self._topic.check(records)

    async def _write(self, records: list[NumberedRecord]) -> None:
        self.is_idle = False
        self._writer = self._writer or RecordWriter(
            self._producer.send, self._topic.configs, _BATCH_BYTES_MAX, is_compressed=self._is_compressed
        )
        self._topic.assign_partitions(records)
        await self._writer.write(records)
        self.is_idle = True

    def _count_written(self) -> int:
        return 0 if self._writer is None else self._writer.written


@contextmanager
def _explain_invalid_input(count_written: Callable[[], int], first_unsent: str = "it") -> Iterator[None]:
    try:
        yield
    except InvalidInput as error:
        count = count_written()
        sent = f"Only the lines before {first_unsent} were sent ({format_count(count, 'record')})"
        raise CommandFailed(COMMAND, f"{error}. {sent if count else 'Nothing was sent'}") from error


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

        yield update_progress
    print_to_stderr(f"{COMMAND}: sent {format_count(total, 'record')}")
