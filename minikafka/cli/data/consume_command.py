"""`minikafka consume`, which works with any Kafka cluster."""

from collections.abc import Sequence
from contextlib import aclosing
from functools import partial
from typing import cast

from minikafka.cli.arguments.parsing import parse_choice
from minikafka.cli.data.positions import (
    parse_position,
    recognize_timestamp,
    refuse_time_given_as_offset,
    warn_about_positions_outside_log,
)
from minikafka.cli.data.record_lines import FORMATS, Format, print_lines
from minikafka.cli.data.target import ClusterClients, ConnectionOptions
from minikafka.cli.data.unconfirmed_leaders import are_leaders_confirmed, find_doubtful_partitions
from minikafka.cli.terminal.failures import CommandFailed, translate_errors
from minikafka.cli.terminal.output import is_stdout_terminal, print_to_stderr
from minikafka.cluster.admin.offset_reset import ResetTarget, find_log_positions
from minikafka.cluster.client.admin_client import AdminClient
from minikafka.cluster.client.cluster_connections import RemotePartition
from minikafka.cluster.client.consumer import IncompleteRead, RemoteConsumer
from minikafka.cluster.views.fetched_records import ISOLATION_LEVELS, Isolation
lazy from minikafka.cli.data.record_codecs import RemoteDecoder
lazy from minikafka.core.records.record_parser import DecodedRecord
lazy from minikafka.schema_registry.record_decoding import split_schema_id

COMMAND = "minikafka consume"


def consume(
    target: ConnectionOptions,
    topic: str,
    *,
    from_beginning: bool,
    from_position: str | None,
    until: str | None,
    tail: int | None,
    max_messages: int | None,
    exit_at_end: bool,
    partitions: Sequence[int] | None,
    isolation: str,
    form: str,
    decode: bool = False,
    registry: str | None = None,
) -> int:
    """Print records as they arrive, in order within each partition.

    Ends after `max_messages`, at `until`, at the end of the topic with `exit_at_end` or `until`, or on a signal.
    """
    with translate_errors(COMMAND):
        if from_beginning + (from_position is not None) + (tail is not None) > 1:
            raise ValueError("give only one of --from-beginning, --from and --tail")
        start = None if from_position is None else parse_position("--from", from_position)
        stop = None if until is None else parse_position("--until", until)
        if start and stop and start.kind == stop.kind and stop.value < start.value:
            raise ValueError("--until is before --from; swap them")
        format_lines = FORMATS[parse_choice("--format", form, tuple(FORMATS))]
        level = cast("Isolation", parse_choice("--isolation", isolation, tuple(ISOLATION_LEVELS)))
    exit_at_end = exit_at_end or stop is not None
    if tail is None and not (from_beginning or exit_at_end):
        tail = 0

    async def consume_topic(clients: ClusterClients) -> None:
        decoder = None
        if decode or registry is not None:
            decoder = RemoteDecoder(clients.schema_registry_client(registry))

        consumer = RemoteConsumer(
            clients.cluster, topic, partitions=partitions, isolation=level, retry_s=target.timeout_s, on_jump=_warn
        )
        ends = None if stop is None else await _find_ends(clients.admin, topic, partitions, stop)
        await clients.admin.call_with_retries(partial(consumer.start, tail=tail, until=ends))
        find_doubts = partial(find_doubtful_partitions, clients.cluster, topic, consumer.positions)
        doubtful = await clients.admin.call_with_retries(find_doubts) if exit_at_end else []
        if start is not None:
            await _seek(consumer, clients.admin, topic, start)
        if max_messages != 0 and not (exit_at_end and tail == 0):
            left = await _print_fetched_records(consumer, decoder, format_lines, max_messages, exit_at_end=exit_at_end)
            if doubtful and left != 0:
                await _require_confirmed_leaders(clients, topic, doubtful)

    follows_topic = not exit_at_end and max_messages is None
    return target.run_with_clients(
        COMMAND,
        consume_topic,
        effect="reads",
        agreement="leaders" if exit_at_end else "none",
        is_complete=lambda: follows_topic,
    )


def _warn(message: str) -> None:
    print_to_stderr(f"{COMMAND}: warning: {message}")


async def _require_confirmed_leaders(clients: ClusterClients, topic: str, doubtful: Sequence[RemotePartition]) -> None:
    if not await are_leaders_confirmed(clients.cluster, topic, doubtful, clients.options.timeout_s / 3):
        raise CommandFailed(
            COMMAND,
            "the output may be incomplete, because most brokers have not responded, and no quorum confirms that "
            f"broker {doubtful[0].leader} still leads {topic}-{doubtful[0].number}; start or reconnect the other "
            "brokers, and try again",
        )


async def _find_ends(
    admin: AdminClient, topic: str, partitions: Sequence[int] | None, stop: ResetTarget
) -> dict[int, int]:
    numbers = partitions or list(await admin.call_with_retries(partial(admin.leaders_by_partition, topic)))
    stop = await recognize_timestamp(admin, stop, {topic: numbers})
    positions = await find_log_positions(admin, topic, numbers, stop)
    refuse_time_given_as_offset("--until", stop, positions)
    return {number: position.offset for (_, number), position in positions.items()}


async def _seek(consumer: RemoteConsumer, admin: AdminClient, topic: str, start: ResetTarget) -> None:
    numbers = list(consumer.positions)
    start = await recognize_timestamp(admin, start, {topic: numbers})
    positions = await find_log_positions(admin, topic, numbers, start)
    refuse_time_given_as_offset("--from", start, positions)
    warn_about_positions_outside_log(COMMAND, start, positions)
    for (_, number), position in positions.items():
        consumer.positions[number] = position.offset


async def _print_fetched_records(
    consumer: RemoteConsumer,
    decoder: RemoteDecoder | None,
    format_lines: Format,
    max_messages: int | None,
    *,
    exit_at_end: bool,
) -> int | None:
    """Return how many of `max_messages` are left."""
    left = max_messages
    may_suggest_decoding = decoder is None and is_stdout_terminal()
    try:
        async with aclosing(consumer.fetch(stop_at_end=exit_at_end)) as fetches:
            async for partition, records in fetches:
                shown = records if left is None else records[:left]
                decoded = None if decoder is None else await decoder.decode(partition.partition, shown)
                print_lines(format_lines(partition, shown, decoded))
                if may_suggest_decoding and any(map(_has_schema, shown)):
                    print_to_stderr(
                        f"{COMMAND}: some values begin with a schema id; to print them as JSON, add --decode"
                    )
                    may_suggest_decoding = False
                if left is not None:
                    left -= len(shown)
                if left == 0:
                    break
    except IncompleteRead as error:
        raise CommandFailed(COMMAND, str(error)) from error
    return left


def _has_schema(record: DecodedRecord) -> bool:
    _, _, _, value, headers = record
    marked = split_schema_id("value", value, headers)
    return marked is not None and marked.schema != 0  # binary numbers begin with zeros
