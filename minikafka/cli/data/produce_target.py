"""The topic that `minikafka produce` writes to: which records it can take, and their partitions."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache, partial

from minikafka.cli.data.record_writer import NumberedRecord
from minikafka.cli.data.target import ClusterClients
from minikafka.cluster.client import write_rules
from minikafka.cluster.client.admin_client import EARLIEST, LATEST, AdminClient
from minikafka.cluster.client.errors import raise_for_error_code
from minikafka.cluster.client.producer import RemoteProducer
from minikafka.cluster.runtime.seed_and_clock import wall_ms
from minikafka.cluster.views.fetched_records import fetch_request, records_and_next_offset
from minikafka.core.base.errors import ConnectionLost, ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.base.words import format_count
from minikafka.harness.user_files import InvalidInput

# Hashing a key costs as much as the rest of its record, and most keys recur.
_CACHED_KEYS_MAX = 4_096
_CACHED_KEY_BYTES_MAX = 256


class TargetTopic:
    """One topic, as it is when the first records arrive.

    Args:
        partition, partitioner: the options, if they were given. Both override the partitions of a dump.

    Attributes:
        configs: filled by the first `check`; empty if the user may not read them.
    """

    def __init__(
        self,
        clients: ClusterClients,
        producer: RemoteProducer,
        topic: str,
        partition: int | None,
        partitioner: str | None,
    ) -> None:
        self.configs: dict[str, str] = {}
        self._clients = clients
        self._producer = producer
        self._topic = topic
        self._partition = partition
        self._partitioner = partitioner
        self._hash_key = write_rules.PARTITIONERS[partitioner or write_rules.DEFAULT_PARTITIONER]
        self._hash_short_key = lru_cache(_CACHED_KEYS_MAX)(self._hash_key)
        self._count = 0  # of partitions; 0 until the first `check`, which must come before `assign_partitions`
        self._keyless_turn = -1
        self._sample: set[tuple[bytes, int]] | None = None

    async def check(self, records: Sequence[NumberedRecord]) -> None:
        """Raise `InvalidInput` if a record would be deleted at once, or be parted from its key."""
        if not self._count:
            await self._describe_topic()
        expired = write_rules.expired_timestamps(self.configs, wall_ms())
        if old := [record for record in records if record.timestamp_ms >= 0 and record.timestamp_ms in expired]:
            keep = self._clients.options.format_command("topics", "alter", self._topic, "--config", "retention.ms=-1")
            problem = write_rules.describe_expiry(self._topic, self.configs)
            raise InvalidInput(f"line {old[0].line} {problem}; remove its timestamp, or first run `{keep}`")
        if self._partition is None and self._partitioner is None:
            await self._check_partitions(records)

    async def _describe_topic(self) -> None:
        self._count = await self._producer.partition_count()
        if self._partition is not None and self._partition >= self._count:
            message = f"topic {self._topic!r} has {format_count(self._count, 'partition')}"
            raise KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
        describe = partial(self._clients.cluster.describe_configs, self._topic)
        # A producer need not be allowed to read configs. A broker may not know a new topic yet.
        with suppress(KafkaError):
            configs = await self._clients.admin.call_with_retries(describe, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            self.configs = {config.name: config.value or "" for config in configs}

    async def _check_partitions(self, records: Sequence[NumberedRecord]) -> None:
        if beyond := [record for record in records if record.partition >= self._count]:
            problem = write_rules.describe_missing_partition(self._topic, beyond[0].partition, self._count)
            fix = "add partitions, or place the records by key with --partitioner " + "|".join(write_rules.PARTITIONERS)
            raise InvalidInput(f"line {beyond[0].line} {problem}; {fix}")
        keys = [record.key for record in records if record.key is not None and record.partition < 0]
        if not keys or self._count == 1:
            return
        if self._sample is None:
            self._sample = await self._sample_keys()
        if others := write_rules.find_other_partitioners(self._sample, self._count, keys):
            problem = write_rules.describe_other_partitioners(self._topic, others)
            raise InvalidInput(f"{problem}; add --partitioner {' or '.join(others)}")

    async def _sample_keys(self) -> set[tuple[bytes, int]]:
        """Return recent keys of the topic with their partitions, as far as they can be read in time."""
        sample: set[tuple[bytes, int]] = set()
        admin = AdminClient(self._clients.cluster.send_admin_request, retry_s=write_rules.SAMPLE_SECONDS)
        with suppress(KafkaError, ConnectionLost, TimeoutError):
            async with asyncio.timeout(write_rules.SAMPLE_SECONDS):
                leaders = await admin.call_with_retries(partial(admin.leaders_by_partition, self._topic))
                led: dict[int, list[int]] = {leader: [] for leader in leaders.values() if leader >= 0}
                for number, leader in leaders.items():
                    led.get(leader, []).append(number)
                share = -(-write_rules.SAMPLE_PARTITIONS // max(1, len(led)))
                reads = [partial(self._add_to_sample, sample, leader, led[leader], share) for leader in led]
                await asyncio.gather(*map(admin.call_with_retries, reads), return_exceptions=True)
        return sample

    async def _add_to_sample(self, sample: set[tuple[bytes, int]], leader: int, numbers: list[int], share: int) -> None:
        cluster = self._clients.cluster
        starts = await cluster.admin.list_offsets_at(leader, self._topic, numbers, EARLIEST, 0)
        ends = await cluster.admin.list_offsets_at(leader, self._topic, numbers, LATEST, 0)
        for number in [number for number in numbers if starts[number] < ends[number]][:share]:
            partition = TopicPartition(self._topic, number)
            first = max(starts[number], ends[number] - write_rules.SAMPLE_RECORDS)
            result = (await cluster.fetch(leader, fetch_request({partition: first}, 0)))[partition]
            raise_for_error_code(result.error_code)
            records, _ = records_and_next_offset(partition, result, first)
            sample.update((record.key, number) for record in records[: write_rules.SAMPLE_RECORDS] if record.key)

    def assign_partitions(self, records: Sequence[NumberedRecord]) -> None:
        """Set the partition of each checked record. Those without a key stick together (KIP-480)."""
        count = self._count
        self._keyless_turn += 1
        keyless = self._keyless_turn % count
        for record in records:
            if self._partition is not None:
                record.partition = self._partition
            elif record.key is not None and (record.partition < 0 or self._partitioner is not None):
                hash_key = self._hash_short_key if len(record.key) <= _CACHED_KEY_BYTES_MAX else self._hash_key
                record.partition = hash_key(record.key, count)
            else:
                # The remainder keeps the order of records that had one partition and have no key.
                record.partition = keyless if record.partition < 0 else record.partition % count
