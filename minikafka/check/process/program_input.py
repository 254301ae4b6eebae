"""Finds the input of a program: the topics that it reads, and the records of its own producer."""

import asyncio
from collections import deque
from contextlib import suppress

from minikafka.check.check_impossible import CheckImpossible
from minikafka.check.check_options import PARTITIONS, RECORDS, RECORDS_MAX, CheckOptions
from minikafka.check.input.input_records import CheckInput
from minikafka.check.observation.results import is_dead_letter_topic, is_internal_topic
from minikafka.check.observation.step_recorder import StepRecorder
from minikafka.check.process.broker_view import ClientRequestObserver, start_recording_requests
from minikafka.check.process.program_supervisor import ProgramSupervisor
from minikafka.check.process.result_sources import HttpReceiver
from minikafka.check.process.run_context import OUTPUT_LINES, RunContext, open_run_context
from minikafka.check.process.start_failures import build_program_crash_error, error_if_start_timed_out
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import metadata_image_of
from minikafka.cluster.views.partition_state import Record
from minikafka.core.base.errors import KafkaError
from minikafka.harness.input_sources import make_record_id
from minikafka.harness.record_reader import InputRecord

POLL_S = 0.02
MORE_S = 1.0
"""The time that further consumers of the program get."""
PRODUCER_S = 4.0
"""A program that has written for this long without reading has no input topic."""


async def discover_input_topics(options: CheckOptions, run_id: str) -> dict[str, int]:
    """Return the topics that the program reads, as {name: partitions}; none for a pure producer.

    Raises:
        CheckImpossible: the program cannot be started, ends, or neither reads nor writes.
    """
    async with open_run_context(options, run_id) as context:
        recorder, view = start_recording_requests(context.cluster)
        supervisor = ProgramSupervisor(context, recorder, view, ())
        receiver = HttpReceiver(recorder)
        try:
            if options.receiver_port is not None:
                context.values["http"] = await receiver.start(options.receiver_port)
            await context.write_files_and_run_before_hook()
            await supervisor.start_instance()
            await _wait_until_program_reads(context, supervisor, view, recorder)
        finally:
            await supervisor.stop_all()
            await receiver.stop()
    names = [name for name in view.subscribed or view.fetched if not is_internal_topic(name)]
    names = [name for name in names if name not in (*options.output, *options.dead_letters)]
    return dict.fromkeys([n for n in names if not is_dead_letter_topic(n)] or names, PARTITIONS)


async def _wait_until_program_reads(
    context: RunContext, supervisor: ProgramSupervisor, view: ClientRequestObserver, recorder: StepRecorder
) -> None:
    end_s = produced_s = float("inf")
    has_restarted = False
    while recorder.now() < min(end_s, produced_s + PRODUCER_S):
        has_created = await _create_missing_topics(context.cluster, view)
        await supervisor.remove_exited_instances()
        if any(not is_internal_topic(name) for name in (*view.subscribed, *view.fetched)):
            end_s = min(end_s, recorder.now() + (MORE_S if view.subscribed else 2 * MORE_S))
        elif view.produced and not recorder.usage.groups:
            produced_s = min(produced_s, recorder.now())
        elif view.connected_s is not None and recorder.now() > context.start_timeout_s:
            message = "the program reads no topic: add --topic, or raise --start-timeout"
            raise CheckImpossible(message, supervisor.recent_output_lines())
        elif failure := error_if_start_timed_out(context, supervisor, view):
            raise failure
        is_waiting = view.described and not (view.fetched or view.produced or recorder.usage.groups)
        if is_waiting and not has_restarted and supervisor.clock.seconds_since(view.connected_s or 0) > PRODUCER_S:
            # A client can miss a topic that its own request has created, until its next refresh.
            has_restarted = True
            await supervisor.stop_all()
            await supervisor.start_instance()
        if not supervisor.instance_count:
            if end_s < float("inf") or (view.produced and not supervisor.exits[-1]):
                return  # the view would forget the topics at the next start
            if sum(map(bool, supervisor.exits)) > 2 or not (has_created or view.missing or view.connected_s):
                raise build_program_crash_error(context, supervisor, view, has_input=False)
            await supervisor.start_instance()  # it may have needed a topic that exists now
        await asyncio.sleep(POLL_S)


async def _create_missing_topics(cluster: AsyncCluster, view: ClientRequestObserver) -> bool:
    """Create the topics that a client has asked for; return True if there were any."""
    names = list(view.missing)
    view.missing.clear()
    for name in names:
        with suppress(KafkaError):  # the program has created it
            await cluster.create_topic(name, partitions=PARTITIONS)
    return bool(names)


async def capture_feed_command_input(options: CheckOptions, run_id: str) -> CheckInput:
    """Run the command of `--feed` on a cluster of its own; return the records that it wrote.

    A producer that does not end is ended when it has written enough records.

    Raises:
        CheckImpossible: the command fails, or writes no record.
    """
    assert options.feed is not None
    async with open_run_context(options, run_id) as context:
        cluster = context.cluster
        for name, partitions in options.topics.items():
            await cluster.create_topic(name, partitions=partitions)
        recorder, view = start_recording_requests(cluster)
        lines: deque[str] = deque(maxlen=OUTPUT_LINES)
        await context.write_files_and_run_before_hook()
        tree = await context.start_command(options.feed, lambda _, line: lines.append(line))
        enough_s = context.timeout_s
        while tree.exit_code is None and recorder.now() < enough_s:
            await _create_missing_topics(cluster, view)
            if len(recorder.sent) >= (options.records or RECORDS):
                enough_s = min(enough_s, recorder.now() + MORE_S)
            await asyncio.sleep(POLL_S)
        code = tree.exit_code
        await tree.kill()
        names = [n for n in options.topics or view.produced if not is_internal_topic(n)]
        records = [*cluster.records(name) for name in names]
        if code or not records:
            why = f"ended with exit code {code}" if code else "wrote no record to an input topic"
            raise CheckImpossible(
                f"--feed {why}: pass {{address}} to the producer; fill a database with --before", lines
            )
        limit = options.records or (RECORDS_MAX if code == 0 else RECORDS)
        image = metadata_image_of(cluster)
        return CheckInput(
            {name: len(image.topics[name].partitions) for name in names},
            _interleave_partitions(records)[:limit],
            schemas=await context.registry.fetch_all_schemas() if context.registry else [],
        )


def _interleave_partitions(records: list[Record]) -> list[InputRecord]:
    """Return the records with the partitions taking turns, each in its own order."""
    records = sorted(records, key=lambda record: record.offset)
    return [
        InputRecord(
            make_record_id(record.topic, number),
            record.topic,
            record.partition,
            record.key,
            record.value,
            record.headers,
            record.timestamp_ms,
        )
        for number, record in enumerate(records, 1)
    ]
