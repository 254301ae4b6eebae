"""Writes an archive with a log directory of Apache Kafka, for the tests that read its files.

python -m tests.conformance.kafka_files FILE.tar.xz

The archive has the directory twice: `running`, copied while the broker ran, and `stopped`, copied
after it had shut down. `contents.json` lists what clients found.
"""

import asyncio
import json
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic, RecordsToDelete

from tests.conformance.kafka import ApacheKafka, fetch_jars

__all__ = ["CONFIG", "RestartableKafka", "contents", "create_topics", "fill"]

CONFIG: dict[str, object] = {
    # Few partitions and small indexes keep the archive small.
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 1,
    "log.index.size.max.bytes": 4096,
    "log.index.interval.bytes": 200,
    "log.cleaner.backoff.ms": 200,
    "log.segment.delete.delay.ms": 0,
    "log.retention.ms": -1,
    "offsets.retention.minutes": 2147483647,
}
ORDERS, PAYMENTS, PROFILES, TRIMMED = "orders", "payments", "profiles", "trimmed"
TOPICS = {
    ORDERS: {"segment.ms": "60000"},
    PAYMENTS: {},
    PROFILES: {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "60000"},
    TRIMMED: {"segment.ms": "60000"},
}
START_MS = 1_790_000_000_000
"""The timestamp of the first records."""
GROUP = "billing"


class RestartableKafka(ApacheKafka):
    """One broker that can shut down and start again with its data."""

    @property
    def data(self) -> Path:
        """The log directory."""
        return self._dir / "data-1"

    def shut_down(self) -> None:
        """Shut down cleanly."""
        process = self._processes[1]
        process.terminate()
        process.wait()

    def start_again(self) -> None:
        """Start the broker with the data that it has."""
        self._processes[1] = self._run_node(fetch_jars(self.version), 1)
        self._wait_ready(1)


async def create_topics(bootstrap: str) -> None:
    """Create `TOPICS`, each with two partitions."""
    async with _admin(bootstrap) as admin:
        await admin.create_topics([NewTopic(name, 2, 1, topic_configs=configs) for name, configs in TOPICS.items()])


async def fill(bootstrap: str) -> None:
    """Write records in all codecs, transactions, and delete some records."""
    for codec in (None, "gzip", "snappy", "lz4", "zstd"):
        async with AIOKafkaProducer(
            bootstrap_servers=bootstrap, compression_type=codec, enable_idempotence=True
        ) as producer:
            for number in range(20):
                at = START_MS + number * 10_000
                key, value = b"%d" % (number % 3), f"{codec} {number} {'x' * 30}".encode()
                for topic in (ORDERS, PROFILES, TRIMMED):
                    await producer.send_and_wait(
                        topic,
                        value,
                        key,
                        number % 2,
                        timestamp_ms=at,
                        headers=[("codec", str(codec).encode())] if number % 4 else None,
                    )
    await transact(bootstrap, "shop", [b"aborted"], commit=False)
    await transact(bootstrap, "shop", [b"committed", b"twice"], commit=True)
    await transact(bootstrap, "shop", [b"aborted again"], commit=False)
    async with _admin(bootstrap) as admin:
        await admin.delete_records({TopicPartition(TRIMMED, 0): RecordsToDelete(37)})


async def transact(bootstrap: str, name: str, values: list[bytes], *, commit: bool) -> None:
    """Write values to both partitions of a topic in one transaction, and end it."""
    async with AIOKafkaProducer(bootstrap_servers=bootstrap, transactional_id=name) as producer:
        await producer.begin_transaction()
        for value in values:
            for partition in (0, 1):
                await producer.send_and_wait(PAYMENTS, value, partition=partition)
        await (producer.commit_transaction() if commit else producer.abort_transaction())


def _admin(bootstrap: str) -> Any:
    class Admin(AIOKafkaAdminClient):
        async def __aenter__(self) -> Admin:
            await self.start()
            return self

        async def __aexit__(self, *_: object) -> None:
            await self.close()

    return Admin(bootstrap_servers=bootstrap)


async def add_open_transaction(bootstrap: str) -> AIOKafkaProducer:
    """Write records after a restart; return the producer of a transaction that stays open."""
    async with AIOKafkaProducer(bootstrap_servers=bootstrap) as producer:
        for partition in (0, 1):
            await producer.send_and_wait(ORDERS, b"after the restart", partition=partition)
    reader = _consumer(bootstrap)
    await reader.start()
    reader.subscribe([ORDERS])
    await reader.getone()
    await reader.commit({TopicPartition(ORDERS, each): (10 + each, "a note") for each in (0, 1)})
    await reader.stop()
    open_producer = AIOKafkaProducer(bootstrap_servers=bootstrap, transactional_id="open")
    await open_producer.start()
    await open_producer.begin_transaction()
    await open_producer.send_and_wait(PAYMENTS, b"undecided", partition=0)
    return open_producer


def _consumer(bootstrap: str) -> AIOKafkaConsumer:
    return AIOKafkaConsumer(
        bootstrap_servers=bootstrap,
        group_id=GROUP,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        isolation_level="read_committed",
    )


async def contents(bootstrap: str) -> dict[str, Any]:
    """Return what clients find: records, start and end offsets, and committed offsets."""
    reader = _consumer(bootstrap)
    await reader.start()
    found: dict[str, Any] = {}
    for topic in TOPICS:
        for number in (0, 1):
            partition = TopicPartition(topic, number)
            reader.assign([partition])
            start = (await reader.beginning_offsets([partition]))[partition]
            stable = (await reader.end_offsets([partition]))[partition]
            await reader.seek_to_beginning(partition)
            records = []
            while await reader.position(partition) < stable:
                for each in (await reader.getmany(partition, timeout_ms=100)).get(partition, ()):
                    key, value = (text and text.decode() for text in (each.key, each.value))
                    headers = [[name, text.decode()] for name, text in each.headers]
                    records.append([each.offset, each.timestamp, key, value, headers])
            found[f"{topic}-{number}"] = {"start": start, "stable": stable, "records": records}
    committed = [await reader.committed(TopicPartition(ORDERS, each)) for each in (0, 1)]
    await reader.stop()
    return {"partitions": found, "committed": committed}


def write(archive: Path) -> None:
    """Run Apache Kafka, and write the archive."""
    with RestartableKafka(config=CONFIG) as kafka, tempfile.TemporaryDirectory() as name:
        root = Path(name)
        asyncio.run(create_topics(kafka.bootstrap_servers))
        asyncio.run(fill(kafka.bootstrap_servers))
        kafka.shut_down()
        kafka.start_again()

        async def finish() -> None:
            producer = await add_open_transaction(kafka.bootstrap_servers)
            found = await contents(kafka.bootstrap_servers)
            await asyncio.sleep(5)  # the broker writes its checkpoint files
            shutil.copytree(kafka.data, root / "running")
            kafka.shut_down()
            shutil.copytree(kafka.data, root / "stopped")
            (root / "contents.json").write_text(json.dumps(found), "utf-8")
            del producer

        asyncio.run(finish())
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(root, ".", filter=_small)


def _small(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Leave out the indexes of the metadata log, which have 10 MiB each."""
    is_large = "__cluster_metadata" in member.name and member.name.endswith("index")
    return None if is_large else member


if __name__ == "__main__":
    write(Path(sys.argv[1]))
