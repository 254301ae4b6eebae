"""Reads the topics and their configs from the metadata log in a log directory.

Every broker has a copy of that log. Apache Kafka and minikafka write different records into it;
both are read. Counterparts: MetadataRecordSerde, TopicRecord, PartitionRecord, ConfigRecord,
RemoveTopicRecord. KIP-631.
"""

import struct
from collections.abc import Iterable, Iterator

from msgspec import DecodeError, Struct

from minikafka.cluster.importing.segment_files import file_content, segment_files
from minikafka.core.base.errors import BrokerBug, KafkaError
from minikafka.core.base.ids import METADATA_PARTITION, Offset, TopicId
from minikafka.core.metadata.image_parts import TOPIC_RESOURCE
from minikafka.core.metadata.metadata_records import (
    ConfigChanged,
    PartitionCreated,
    TopicCreated,
    TopicRemoved,
    decode_record,
)
from minikafka.core.records.batch import Batch, check_crc, complete_batch_size_at
from minikafka.core.records.record_parser import decode_records
from minikafka.core.wire.primitives import FrameError
from minikafka.core.wire.record_reader import RecordReader
from minikafka.unpatched.files import Path

_FRAME_VERSION = 1
_TOPIC = 2
_PARTITION = 3
_CONFIG = 4
_REMOVED = 9


class StoredTopic(Struct):
    """A topic as the metadata log describes it."""

    topic_id: TopicId
    partition_count: int = 0
    configs: dict[str, str] = {}


def stored_topics(log_directory: Path) -> dict[str, StoredTopic] | None:
    """Return the topics by name; None if the directory has no readable metadata log.

    The last changes may not be committed yet. They count, too.
    """
    directory = log_directory / str(METADATA_PARTITION)
    if not directory.is_dir():
        return None
    try:
        return _replay_topic_records(_read_metadata_records(directory))
    except KafkaError, BrokerBug, FrameError, DecodeError, struct.error, ValueError, IndexError:
        return None


def _read_metadata_records(directory: Path) -> Iterator[bytes]:
    """Yield the records of the newest snapshot, and those of the log after it."""
    snapshots = sorted(directory.glob("*.checkpoint"))
    start: Offset = 0
    if snapshots:
        start = int(snapshots[-1].name.partition("-")[0])
        yield from _read_record_values(file_content(snapshots[-1]), 0)
    for segment in segment_files(directory):
        yield from _read_record_values(file_content(segment.path), start)


def _read_record_values(content: memoryview, start: Offset) -> Iterator[bytes]:
    """Yield the records from an offset on, up to a torn or damaged batch."""
    position = 0
    while position < len(content):
        try:
            size = complete_batch_size_at(content, position)
            if size is None:
                return
            batch = Batch(content[position : position + size])
            check_crc(batch)
        except KafkaError:
            return
        position += size
        if not batch.is_control and batch.last_offset >= start:
            yield from (record.value or b"" for record in decode_records(batch))


def _replay_topic_records(payloads: Iterable[bytes]) -> dict[str, StoredTopic]:
    topics: dict[TopicId, tuple[str, StoredTopic]] = {}
    configs: dict[str, dict[str, str]] = {}
    for payload in payloads:
        match _decode_metadata_record(payload):
            case TopicCreated(topic=name, topic_id=topic_id):
                topics[topic_id] = name, StoredTopic(topic_id)
            case PartitionCreated(topic_id=topic_id, partition=number) if topic_id in topics:
                topic = topics[topic_id][1]
                topic.partition_count = max(topic.partition_count, number + 1)
            case TopicRemoved(topic_id=topic_id) if topic_id in topics:
                configs.pop(topics.pop(topic_id)[0], None)
            case ConfigChanged(resource_type=kind, resource_name=name, name=key, value=value):
                if kind != TOPIC_RESOURCE:
                    continue
                if value is None:
                    configs.get(name, {}).pop(key, None)
                else:
                    configs.setdefault(name, {})[key] = value
    for name, topic in topics.values():
        topic.configs = configs.get(name, {})
    return dict(topics.values())


def _decode_metadata_record(payload: bytes) -> object:
    """Return a record of interest; other records of Kafka are None."""
    if payload[:1] != bytes((_FRAME_VERSION,)):
        return decode_record(payload)
    # The frame version, the type and the version of the record are varints below 128.
    kind = payload[1]
    reader = RecordReader(payload[3:])
    if kind == _TOPIC:
        return TopicCreated(reader.read_compact_string(), reader.read_uuid())
    if kind == _PARTITION:
        number = reader.read_int32()
        topic_id = reader.read_uuid()
        return PartitionCreated(topic_id, number, (), (), -1, 0, 0)
    if kind == _CONFIG:
        resource_type = reader.read_int8()
        resource_name = reader.read_compact_string()
        name = reader.read_compact_string()
        value = reader.read_nullable_compact_string()
        return ConfigChanged(resource_type, resource_name, name, value)
    return TopicRemoved(reader.read_uuid()) if kind == _REMOVED else None
