"""Creates the topics of `--topic` and `--input`, or applies their settings if they exist."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from msgspec import Struct
from msgspec.structs import replace

from minikafka.cli.arguments.parsing import TopicSpec, parse_topic
from minikafka.cli.data.record_writer import LineNotWritten
from minikafka.cli.serving.stored_topic_notes import StoredTopicNotes
from minikafka.cli.settings.up_options import UpOptions
from minikafka.cli.terminal.failures import CommandFailed
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, metadata_image_of, start_settings_of
from minikafka.core.base.errors import KafkaError
from minikafka.core.log.partition_log import PartitionLog
lazy from minikafka.cli.serving.loaded_inputs import has_loaded_inputs, remember_inputs
lazy from minikafka.cli.serving.up_input import StartInput, produce_initial_records, read_initial_records
lazy from minikafka.cluster.nodes.file_hosting import FileHosting
lazy from minikafka.cluster.stored.start_settings import StartSettings
lazy from minikafka.harness.input_sources import InputSource


class Edits(Struct, frozen=True):
    """The values of `--topic` and `--input` that a running cluster has not seen in this form.

    Args:
        earlier_topics: the values of `--topic` that it has applied last.
        refused_topics: those that it has refused last.
    """

    topics: Sequence[str]
    inputs: Sequence[str]
    earlier_topics: Sequence[str]
    refused_topics: Sequence[str] = ()


def read_declared_input(cluster: AsyncCluster, options: UpOptions, specs: Sequence[TopicSpec]) -> StartInput | None:
    """Return the records of `--input`, or None without that option."""
    if not options.input:
        return None
    partitions = brokers_of(cluster).configs[cluster.brokers[0]].num_partitions
    return read_initial_records(options.input, specs, partitions)


async def add_topics_to_running_cluster(
    cluster: AsyncCluster, options: UpOptions, edits: Edits, up_command: str
) -> Edits:
    """Apply `--topic` and `--input` as a start from a folder does; return the edits that only got a note."""
    specs = [parse_topic(text) for text in options.topics]
    given = read_declared_input(cluster, options, specs)
    topics_of_inputs = {}
    for text in edits.inputs:
        edited = read_declared_input(cluster, replace(options, input=(text,)), specs)
        topics_of_inputs[text] = {str(source.topic) for source in edited.sources} if edited else set()
    notes = StoredTopicNotes(
        cluster,
        options.command,
        up_command,
        declared_topics=options.topics,
        edited_topics=[parse_topic(text).name for text in edits.topics],
        edited_inputs=set().union(*topics_of_inputs.values()),
        earlier_specs=list(map(parse_topic, edits.earlier_topics)),
        reported_specs=list(map(parse_topic, edits.refused_topics)),
    )
    await create_topics(cluster, specs, given, notes, is_running=True)
    return replace(
        edits,
        topics=[text for text in edits.topics if parse_topic(text).name in notes.unchanged_topics],
        inputs=[text for text, topics in topics_of_inputs.items() if topics & notes.unfilled_topics],
    )


async def create_topics(
    cluster: AsyncCluster,
    specs: Sequence[TopicSpec],
    initial_input: StartInput | None,
    notes: StoredTopicNotes,
    *,
    is_running: bool = False,
) -> None:
    """Create the topics, and write the input to those that need it.

    Args:
        specs: the topics of `--topic`.
        is_running: clients may have written records, so no later start may delete a topic.
    """
    command = notes.command
    files = None if is_running else brokers_of(cluster).files
    stored = set(metadata_image_of(cluster).topics) if files or is_running else set()
    if existing := [spec for spec in specs if spec.name in stored]:
        await _protect_stored_topics(cluster, existing, notes, is_running=is_running)
    for spec in specs if initial_input is None else initial_input.topics:
        name = spec.name
        sources = [source for source in initial_input.sources if source.topic == name] if initial_input else []
        with _translate_kafka_error(command, f"create topic {name!r}"):
            begun = files.stored.unfinished_inputs.get(name) if files else None
            # After a run in between, the topic may have records of the user.
            if name in stored and sources and files and begun == files.stored.runs - 1:
                await cluster.delete_topic(name)
            elif name in stored:
                if spec in specs:
                    notes.report_differences(spec)
                if sources and (logs := _logs_that_had_records(cluster, name)):
                    _report_missing_input(notes, name, sources, logs, is_unfinished=begun is not None)
                    continue
            exists = name in metadata_image_of(cluster).topics  # also from --import
            if not exists or (spec in specs and name not in stored):
                await _create_topic(cluster, spec, initial_input)
        for source in sources:
            _save_input_progress(files, name, is_unfinished=True)
            action = f"write the --input of topic {name!r} from {source.file or 'its template'}"
            with _translate_kafka_error(command, action):
                await produce_initial_records(cluster, source)
        if sources:
            remember_inputs(cluster, name, sources)
            _save_input_progress(files, name, is_unfinished=False)


async def _protect_stored_topics(
    cluster: AsyncCluster, specs: Sequence[TopicSpec], notes: StoredTopicNotes, *, is_running: bool
) -> None:
    """Apply the configs that protect records better; fail if a topic stays less safe than its declaration."""
    brokers = brokers_of(cluster)
    settings = start_settings_of(cluster) or StartSettings(None)
    refusals = []
    for spec in specs:
        if notes.edited_topics is None or spec.name in notes.edited_topics:
            with _translate_kafka_error(notes.command, f"change topic {spec.name!r}"):
                refusal = await settings.apply_to_topic(brokers.view, spec.name, spec.replication_factor, spec.config)
            if refusal is not None:
                refusals.append(refusal.describe(is_running=is_running))
    if refusals:
        raise CommandFailed(notes.command, refusals[0])


async def _create_topic(cluster: AsyncCluster, spec: TopicSpec, initial_input: StartInput | None) -> None:
    has_old_records = initial_input and initial_input.has_timestamps(spec.name)
    await cluster.create_topic(
        spec.name,
        partitions=spec.partitions,
        replication_factor=spec.replication_factor,
        config=({"retention.ms": "-1"} if has_old_records else {}) | spec.config,
    )
    if settings := start_settings_of(cluster):
        settings.on_topic_created(brokers_of(cluster).view, spec.name, spec.config)


@contextmanager
def _translate_kafka_error(command: str, action: str) -> Iterator[None]:
    try:
        yield
    except (KafkaError, LineNotWritten) as error:
        raise CommandFailed(command, f"cannot {action}: {error}") from error


def _save_input_progress(files: FileHosting | None, topic: str, *, is_unfinished: bool) -> None:
    """Let the next start fill a topic again if this one ends before the input is complete."""
    if files is not None:
        files.stored.unfinished_inputs[topic] = files.stored.runs
        if not is_unfinished:
            del files.stored.unfinished_inputs[topic]
        files.write_cluster_file()


def _logs_that_had_records(cluster: AsyncCluster, topic: str) -> list[PartitionLog]:
    return [
        partition.log
        for node in brokers_of(cluster).nodes.values()
        for partition in node.broker.replicas
        if partition.topic_partition.topic == topic and partition.log.log_end_offset
    ]


def _report_missing_input(
    notes: StoredTopicNotes,
    topic: str,
    sources: Sequence[InputSource],
    logs: Sequence[PartitionLog],
    *,
    is_unfinished: bool,
) -> None:
    """Print a note about a topic that is not filled again, unless it has this input already."""
    if all(log.log_start_offset == log.log_end_offset for log in logs):
        notes.report_skipped_input(topic, "has had records, which have expired or were deleted")
    elif not has_loaded_inputs(notes.cluster, topic, sources, logs):
        notes.report_skipped_input(topic, "has a part of an earlier input" if is_unfinished else "has other records")
