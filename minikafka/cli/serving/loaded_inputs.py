"""Remembers with which `--input` the topics of a data folder were filled, so that only an edit gets a note."""

import hashlib
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from minikafka.cli.serving.up_input import build_records
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import brokers_of, metadata_image_of
from minikafka.cluster.nodes.data_directory import JSON_DAMAGE
from minikafka.cluster.views.fetched_records import consumer_records
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.harness.input_sources import InputSource

INPUTS_FILE = ".inputs.json"
"""The hashes of the inputs by topic id, because a topic that is created again has lost its input."""


def remember_inputs(cluster: AsyncCluster, topic: str, sources: Sequence[InputSource]) -> None:
    """Record that a topic was filled from these sources, if the cluster has a data folder."""
    if (path := _file_of(cluster)) is not None:
        hashes = _read_hashes(path) | {_topic_id(cluster, topic): list(map(_hash_source, sources))}
        with suppress(OSError):  # only a note depends on it
            path.write_bytes(msgspec.json.encode(hashes))


def has_loaded_inputs(
    cluster: AsyncCluster, topic: str, sources: Sequence[InputSource], logs: Sequence[PartitionLog]
) -> bool:
    """Return True if a topic in a data folder was filled from all of these sources.

    A folder of 0.9.0 or earlier has no hashes, so there the first records of the topic's `logs` decide.
    """
    if (path := _file_of(cluster)) is None:
        return False
    if (hashes := _read_hashes(path).get(_topic_id(cluster, topic))) is not None:
        return all(_hash_source(source) in hashes for source in sources)
    is_loaded = _begin_with_input(logs, sources)
    if is_loaded:
        remember_inputs(cluster, topic, sources)
    return is_loaded


def _file_of(cluster: AsyncCluster) -> Path | None:
    files = brokers_of(cluster).files
    return None if files is None else Path(files.path, INPUTS_FILE)


def _topic_id(cluster: AsyncCluster, topic: str) -> str:
    return str(metadata_image_of(cluster).topics[topic].topic_id)


def _read_hashes(path: Path) -> dict[str, list[str]]:
    with suppress(OSError, *JSON_DAMAGE):
        return msgspec.json.decode(path.read_bytes(), type=dict[str, list[str]])
    return {}


def _hash_source(source: InputSource) -> str:
    """Hash the records and not their file, whose name and line ends do not matter."""
    digest = hashlib.sha256(
        msgspec.msgpack.encode([line.partition for line in source.lines if not isinstance(line, str)])
    )
    for record in build_records(source, partitions=1):
        digest.update(msgspec.msgpack.encode((record.key, record.value, record.headers, record.timestamp_ms)))
    return digest.hexdigest()


def _begin_with_input(logs: Sequence[PartitionLog], sources: Sequence[InputSource]) -> bool:
    """Return True if the partitions begin with parts of the input, in its order, that add up to all of it."""
    wanted = [(record.key, record.value) for source in sources for record in build_records(source, partitions=1)]
    found: Counter[tuple[bytes | None, bytes | None]] = Counter()
    longest = {log.partition: log for log in sorted(logs, key=lambda log: log.log_end_offset)}
    for partition, log in longest.items():
        rest = iter(wanted)
        with suppress(DamagedRecords):
            for record in (record for batch in log.batches() for record in consumer_records(partition, batch, 0)):
                if (record.key, record.value) not in rest:  # the search uses up the records before it
                    break
                found[record.key, record.value] += 1
    return Counter(wanted) <= found
