"""`--input` of `minikafka up` and `minikafka run`: records that topics have from the start."""

from collections.abc import Iterator, Mapping, Sequence

from msgspec import Struct
from msgspec.structs import replace

from minikafka.cli.arguments.parsing import TopicSpec
from minikafka.cli.data.record_writer import LineNotWritten, NumberedRecord, RecordWriter
from minikafka.cluster.client import write_rules
from minikafka.cluster.client.values import OutgoingRecord
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import admin_of, metadata_image_of
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.views.partition_state import Record
from minikafka.harness.input_sources import InputSource, RecordMaker, read_input_option
from minikafka.harness.record_reader import InputRecord, partition_in_topic

RECORDS = 50
"""The number of records from a template."""
BATCH_BYTES_MAX = 16_384
"""As `batch.size` of Java's producer."""


class StartInput(Struct, frozen=True):
    """The records of all `--input` options, and their topics."""

    sources: Sequence[InputSource]
    topics: Sequence[TopicSpec]

    def has_timestamps(self, topic: str) -> bool:
        """Return True if a record of the topic has its own time, so that retention may delete it."""
        return any(line.timestamp_ms >= 0 for line in _records_from_topic_dumps(self.sources, topic))


def read_initial_records(texts: Sequence[str], specs: Sequence[TopicSpec], partitions: int) -> StartInput:
    """Read the files and templates.

    Args:
        specs: the topics of `--topic`.
        partitions: the least number for another topic.

    Raises:
        ValueError: a file cannot be read, or an option has no topic.
    """
    sources = [*read_input_option(text, {}) for text in texts]
    if any(source.topic is None for source in sources) and len(specs) != 1:
        raise ValueError("--input needs its topic: write TOPIC=@FILE or TOPIC=TEMPLATE")
    sources = [replace(source, topic=source.topic or specs[0].name) for source in sources]
    topics = {spec.name: spec for spec in specs}
    for name in (str(source.topic) for source in sources):
        needed = [partition_in_topic(line, name) + 1 for line in _records_from_topic_dumps(sources, name)]
        topics.setdefault(name, TopicSpec(name, max([partitions, *needed]), None))
    return StartInput(sources, list(topics.values()))


def _records_from_topic_dumps(sources: Sequence[InputSource], topic: str) -> Iterator[InputRecord]:
    """Yield a topic's input lines that are whole records instead of plain values."""
    for source in sources:
        if source.topic == topic:
            yield from (line for line in source.lines if isinstance(line, InputRecord))


def build_records(source: InputSource, partitions: int) -> list[InputRecord]:
    """Return the records of one `--input`, which are the same at each start."""
    topic = str(source.topic)
    maker = RecordMaker({topic: partitions})
    if source.template is None:
        return [maker.build_from_line(topic, line) for line in source.lines]
    return [maker.build_from_template(topic, source.template) for _ in range(RECORDS)]


def _refuse_unfit_records(source: InputSource, partition_count: int, configs: Mapping[str, str]) -> None:
    topic = str(source.topic)
    expired = write_rules.expired_timestamps(configs, wall_ms())
    for number, line in zip(source.line_numbers, source.lines, strict=False):
        if not isinstance(line, InputRecord):
            continue
        if partition_in_topic(line, topic) >= partition_count:
            problem = write_rules.describe_missing_partition(topic, line.partition, partition_count)
            fix = "give the topic more partitions, or load the file with `minikafka produce --partitioner`"
            raise LineNotWritten(f"line {number} {problem}; {fix}. Nothing was written")
        if line.timestamp_ms in expired:
            fix = "remove its timestamp, or give the topic retention.ms=-1"
            raise LineNotWritten(
                f"line {number} {write_rules.describe_expiry(topic, configs)}; {fix}. Nothing was written"
            )


async def produce_initial_records(cluster: AsyncCluster, source: InputSource) -> None:
    """Write the records of one `--input` to its topic, which exists.

    Raises:
        LineNotWritten: a record does not fit the topic, or the brokers refuse it.
    """
    topic = str(source.topic)
    client = cluster.client()
    partition_count = len(metadata_image_of(cluster).topics[topic].partitions)
    records = build_records(source, partition_count)

    async def send(partition: int, batch: Sequence[OutgoingRecord]) -> None:
        whole = [Record(topic, partition, -1, each.timestamp_ms, each.key, each.value, each.headers) for each in batch]
        await client.produce(topic, partition, whole)

    configs = {entry.name: entry.value for entry in await admin_of(cluster).describe_configs(topic)}
    _refuse_unfit_records(source, partition_count, configs)
    lines = source.line_numbers or range(1, RECORDS + 1)
    numbered = [
        NumberedRecord(record.key, record.value, record.headers, record.timestamp_ms, record.partition, line)
        for line, record in zip(lines, records, strict=False)
    ]
    await RecordWriter(send, configs, BATCH_BYTES_MAX).write(numbered)
