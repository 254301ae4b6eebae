"""Applies `write_rules` to the records of an HTTP request."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from minikafka.broker.net.http.errors import CONFLICT, HttpError
from minikafka.cluster.client import write_rules
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.internals import admin_of
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.http.partition_reader import PartitionReader
from minikafka.http.structs import NewRecordBody


async def refuse_expired_records(cluster: AsyncCluster, topic: str, records: Sequence[NewRecordBody]) -> None:
    """Raise a 409 if the next retention check can delete one of the records."""
    timestamps = [record.timestamp_ms for record in records if record.timestamp_ms >= 0]
    if not timestamps:
        return
    configs: dict[str, str] = {}
    with suppress(KafkaError, TimeoutError):  # the write reports what is wrong with the topic or the cluster
        async with asyncio.timeout(write_rules.SAMPLE_SECONDS):
            configs = {entry.name: entry.value for entry in await admin_of(cluster).describe_configs(topic)}
    if min(timestamps) in write_rules.expired_timestamps(configs, wall_ms()):
        problem = f"a record {write_rules.describe_expiry(topic, configs)}"
        fix = "leave out timestamp_ms, or set the topic's retention.ms to -1"
        raise HttpError(CONFLICT, ErrorCode.INVALID_TIMESTAMP, f"{problem}; {fix}")


async def choose_partition(cluster: AsyncCluster, topic: str, key: bytes, count: int, partitioner: str | None) -> int:
    """Return the partition of a key; raise a 409 if no partitioner is given and the default is wrong."""
    if partitioner is None and count > 1:
        others = write_rules.find_other_partitioners(await _sample_keys(cluster, topic, count), count, [key])
        if others:
            problem = write_rules.describe_other_partitioners(topic, others)
            names = " or ".join(f'"{name}"' for name in others)
            raise HttpError(CONFLICT, ErrorCode.INVALID_REQUEST, f"{problem}; choose the partitioner {names}")
    return write_rules.PARTITIONERS[partitioner or write_rules.DEFAULT_PARTITIONER](key, count)


async def _sample_keys(cluster: AsyncCluster, topic: str, count: int) -> set[tuple[bytes, int]]:
    sample: set[tuple[bytes, int]] = set()
    running = {broker.id for broker in cluster.overview(with_topics=False).brokers if broker.condition == "up"}
    sampled = 0
    with suppress(KafkaError, TimeoutError):
        async with asyncio.timeout(write_rules.SAMPLE_SECONDS):
            for number in range(count):
                if cluster.leader(topic, number) not in running:
                    continue
                reader = PartitionReader(cluster, TopicPartition(topic, number), "read_uncommitted")
                log = reader.committed_log()
                reader.set_offset_range(max(log.start, log.end - write_rules.SAMPLE_RECORDS), log.end)
                while await reader.fill_buffer(backward=False):
                    if key := reader.records.popleft().key:
                        sample.add((key, number))
                sampled += log.start < log.end
                if sampled == write_rules.SAMPLE_PARTITIONS:
                    break
    return sample
