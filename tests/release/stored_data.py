"""Writes a small data directory of three brokers, and reads what clients find in one.

python -m tests.release.stored_data FILE.tar.xz     write one with the installed package
"""

import asyncio
import json
import shutil
import sys
import tarfile
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType

from minikafka.cluster.standalone import StandaloneBroker, StandaloneOptions
from tests.support.processes import HOST, free_ports

__all__ = ["TRANSACTIONAL_ID", "contents", "running_brokers", "transact"]

NODES = (1, 2, 3)
PARTITIONS = (0, 1)
GROUP = "readers"
TRANSACTIONAL_ID = "shop"
CONFIG = {
    # Few partitions keep the archive small.
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
    # The offsets must not expire before a later release reads them.
    "offsets.retention.minutes": "2147483647",
    "metadata.log.max.record.bytes.between.snapshots": "2000",
    "log.cleaner.backoff.ms": "100",
    # All brokers stop at once, so there is no other leader to wait for.
    "controlled.shutdown.enable": "false",
}
TOPICS = {
    "plain": {"retention.ms": "-1"},
    "compacted": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "1"},
    "transactions": {"max.message.bytes": "2000000", "retention.ms": "-1"},
}


@asynccontextmanager
async def running_brokers(root: Path) -> AsyncIterator[str]:
    """Run a broker on each directory of `root`, and yield the addresses for clients."""
    voters = dict(zip(NODES, ((HOST, port) for port in free_ports(len(NODES))), strict=True))
    brokers = [
        StandaloneBroker(StandaloneOptions(node_id, voters, listen=(HOST, 0), data=root / str(node_id), config=CONFIG))
        for node_id in NODES
    ]
    try:
        await asyncio.gather(*(broker.start() for broker in brokers))
        await asyncio.gather(*(broker.ready() for broker in brokers))
        yield ",".join(broker.address for broker in brokers)
    finally:
        await asyncio.gather(*(broker.stop() for broker in brokers))


@asynccontextmanager
async def admin_client(bootstrap: str) -> AsyncIterator[AIOKafkaAdminClient]:
    """Yield a connected admin client."""
    admin = AIOKafkaAdminClient(bootstrap_servers=bootstrap)
    await admin.start()
    try:
        yield admin
    finally:
        await admin.close()


async def transact(bootstrap: str, *values: bytes, commit: bool) -> None:
    """Write each value to each partition in one transaction, and end it."""
    async with AIOKafkaProducer(bootstrap_servers=bootstrap, transactional_id=TRANSACTIONAL_ID) as producer:
        await producer.begin_transaction()
        for value in values:
            for partition in PARTITIONS:
                await producer.send_and_wait("transactions", value, partition=partition)
        await (producer.commit_transaction() if commit else producer.abort_transaction())


async def fill(bootstrap: str) -> None:
    """Store records in several codecs, overwritten keys, transactions, offsets and configs."""
    async with admin_client(bootstrap) as admin:
        topics = [NewTopic(name, 2, 3, topic_configs=each) for name, each in TOPICS.items()]
        await admin.create_topics([*topics, NewTopic("deleted", 1, 3)])
        await admin.delete_topics(["deleted"])
    for codec in (None, "gzip", "lz4", "zstd"):
        async with AIOKafkaProducer(
            bootstrap_servers=bootstrap, compression_type=codec, enable_idempotence=True
        ) as producer:
            for number in range(20):
                key, value = b"%d" % number, f"{codec} {number}".encode()
                headers = [("codec", str(codec).encode())]
                await producer.send("plain", value, key, number % 2, headers=headers)
                if number < 5:
                    await producer.send_and_wait("compacted", value if number else None, key, 0)
    await transact(bootstrap, b"aborted", commit=False)
    await transact(bootstrap, b"committed", b"twice", commit=True)
    async with consumer(bootstrap, GROUP) as reader:
        reader.subscribe(["plain"])
        await reader.getone()  # it is a member of the group now
        await reader.commit({TopicPartition("plain", each): (10 + each, "a note") for each in PARTITIONS})
    async with consumer(bootstrap) as reader:
        while (await read(reader, TopicPartition("compacted", 0)))[0][0] == 0:
            pass  # until the brokers have removed the old values


def consumer(bootstrap: str, group: str | None = None) -> AIOKafkaConsumer:
    """Return a consumer that does not commit by itself.

    `read` needs one without a group: aiokafka fails if the assignment changes while it looks for the coordinator.
    """
    return AIOKafkaConsumer(
        bootstrap_servers=bootstrap,
        group_id=group,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        isolation_level="read_committed",
    )


async def contents(bootstrap: str) -> dict[str, Any]:
    """Return the records, committed offsets and configs that clients find, as JSON has them."""
    async with consumer(bootstrap) as reader:
        topics = sorted(await reader.topics())
        found = {
            f"{topic}-{each}": await read(reader, TopicPartition(topic, each))
            for topic in topics
            for each in PARTITIONS
        }
    async with consumer(bootstrap, GROUP) as reader:
        offsets = [await reader.committed(TopicPartition("plain", each)) for each in PARTITIONS]
    # A later compaction may remove more of the old values.
    newest = {key: value for _, _, key, value, _ in found.pop("compacted-0")}
    found["compacted-0"] = [[key, value] for key, value in newest.items() if value is not None]
    async with admin_client(bootstrap) as admin:
        resources = [ConfigResource(ConfigResourceType.TOPIC, name) for name in topics]
        answers = await admin.describe_configs(resources)
    configs = {
        name: {key: value for key, value, _, source, *_ in entries if source == 1}
        for answer in answers
        for _, _, _, name, entries in answer.resources
    }
    return {"records": found, "offsets": offsets, "configs": configs}


async def read(reader: AIOKafkaConsumer, partition: TopicPartition) -> list[list[Any]]:
    """Return offset, timestamp, key, value and headers of the records of a partition."""
    reader.assign([partition])
    await reader.seek_to_beginning(partition)
    end = (await reader.end_offsets([partition]))[partition]
    found = []
    while await reader.position(partition) < end:
        for records in (await reader.getmany(timeout_ms=100)).values():
            for each in records:
                key, value = (text and text.decode() for text in (each.key, each.value))
                headers = [[name, text.decode()] for name, text in each.headers]
                found.append([each.offset, each.timestamp, key, value, headers])
    return found


async def write(archive: Path) -> None:
    """Write an archive with the directories of the brokers, and `contents.json`."""
    with tempfile.TemporaryDirectory() as name:
        root, killed = Path(name), Path(name) / "killed"
        async with running_brokers(root) as bootstrap:
            await fill(bootstrap)
            found = await contents(bootstrap)
            shutil.copytree(root / "3", killed)
        # The files of broker 3 are those of a killed broker; the others have shut down.
        shutil.rmtree(root / "3")
        killed.rename(root / "3")
        (root / "contents.json").write_text(json.dumps(found), "utf-8")
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(root, ".")


if __name__ == "__main__":
    asyncio.run(write(Path(sys.argv[1])))
