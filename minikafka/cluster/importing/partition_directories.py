"""Finds the directories of partitions in log directories of Apache Kafka.

A log directory has one directory for each partition, such as `orders-0`. Kafka gives other names to
the directories of deleted topics, and to replicas that it moves between log directories: they end
with `-delete`, `-stray` and `-future`.
"""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from minikafka.cluster.importing.segment_files import ImportRefused
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, Offset, TopicId, TopicPartition
from minikafka.core.log.directory import read_topic_id
from minikafka.core.log.files.offset_checkpoints import decode_offset_checkpoint
from minikafka.core.log.files.unreadable_file import UnreadableFile
from minikafka.unpatched.files import Path

_NAME = re.compile(r"([a-zA-Z0-9._-]+)-([0-9]+)")
_LABEL = "partition.metadata"
_LOG_STARTS = "log-start-offset-checkpoint"
"""The file is in Kafka's log directories, and in minikafka's directories of partitions."""


class PartitionDirectory(NamedTuple):
    """The directory of one replica of a partition."""

    path: Path
    partition: TopicPartition
    topic_id: TopicId | None  # None if an old release wrote the files
    log_start_offset: Offset  # 0 if the log starts with its first segment


def find_partitions(sources: Iterable[Path]) -> list[PartitionDirectory]:
    """Return the partitions in log directories, or in directories of partitions.

    The metadata of the cluster is not among them. The same partition can occur several times,
    if brokers had copies of it.

    Raises:
        ImportRefused: a source has no partitions, or a file is damaged.
    """
    replicas: list[PartitionDirectory] = []
    for source in sources:
        if not source.is_dir():
            reason = "is not a directory" if source.exists() else "does not exist"
            raise ImportRefused(f"cannot import {source}: it {reason}")
        own = _partition_of(source)
        directories = [source] if own is not None else sorted(source.iterdir())
        partitions = [(path, _partition_of(path)) for path in directories]
        starts = _read_log_start_offsets(source if own is None else source.absolute().parent)
        in_source = [
            PartitionDirectory(
                path, partition, _read_topic_id(path), {**starts, **_read_log_start_offsets(path)}.get(partition, 0)
            )
            for path, partition in partitions
            if partition is not None and partition.topic != CLUSTER_METADATA_TOPIC
        ]
        if not in_source and (brokers := sorted(source.glob("broker-*/meta.properties"))):
            raise ImportRefused(
                f"cannot import {source}: it is the data folder of a whole cluster. Import the folder of "
                f"each of its brokers, such as {brokers[0].parent}"
            )
        if not in_source:
            message = (
                f"cannot import {source}: it has no partitions of topics. Use a directory that "
                "log.dirs of a broker names, or the directory of a partition, such as orders-0"
            )
            raise ImportRefused(message)
        replicas += in_source
    _refuse_conflicting_topic_ids(replicas)
    return replicas


def _partition_of(path: Path) -> TopicPartition | None:
    """Return the partition if `path` is its directory."""
    name = _NAME.fullmatch(path.absolute().name)
    if name is None or not path.is_dir():
        return None
    if not (path / _LABEL).exists() and not any(path.glob("*.log")):
        return None
    return TopicPartition(name[1], int(name[2]))


def _read_topic_id(path: Path) -> TopicId | None:
    name = path / _LABEL
    if not name.exists():
        return None
    try:
        return read_topic_id(name.read_text("utf-8", "replace"), str(name))
    except UnreadableFile as error:
        fix = "Delete the file if the directory belongs to the topic"
        raise ImportRefused(f"cannot import {path}: {error}. {fix}") from error


def _read_log_start_offsets(log_directory: Path) -> dict[TopicPartition, Offset]:
    """Return the log start offsets that are not the base offset of a segment."""
    name = log_directory / _LOG_STARTS
    if not name.is_file():
        return {}
    try:
        return decode_offset_checkpoint(name.read_text("utf-8", "replace"), str(name))
    except UnreadableFile as error:
        fix = "Delete the file: then deleted records can appear again"
        raise ImportRefused(f"cannot import {log_directory}: {error}. {fix}") from error


def _refuse_conflicting_topic_ids(directories: Sequence[PartitionDirectory]) -> None:
    """Refuse partitions of different topics with the same name."""
    first: dict[str, PartitionDirectory] = {}
    for directory in directories:
        if directory.topic_id is None:
            continue
        other = first.setdefault(directory.partition.topic, directory)
        if other.topic_id != directory.topic_id:
            message = (
                f"{other.path} and {directory.path} belong to different topics of the same name. "
                "Import only one of them"
            )
            raise ImportRefused(message)
