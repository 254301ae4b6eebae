"""Tests of minikafka.broker.memory_limit."""

import logging
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.broker.memory_limit import MemoryBudget, MemoryLimit
from minikafka.cluster.nodes import local_hosting
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.log.log_memory import BATCH_BYTES
from minikafka.core.log.storage import MemoryStorage
from tests.support.logs import own_records


def test_one_warning_is_logged_near_the_memory_limit_and_writes_are_rejected_at_the_limit(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """After records are deleted, the broker accepts others."""
    storage = MemoryStorage()
    limit = MemoryLimit.of_one_broker(1, storage, 10 << 20)
    for _ in range(10):
        limit.raise_if_exceeded()
        storage.append("t-0/0.log", bytes(1 << 20))
    assert [record.levelno for record in own_records(caplog)] == [logging.WARNING]
    assert "8 MiB of records in memory, and refuses more at 10 MiB" in caplog.text
    with pytest.raises(KafkaError, match=r"log\.memory\.max\.bytes") as raised:
        limit.raise_if_exceeded()
    assert raised.value.code == ErrorCode.POLICY_VIOLATION
    storage.truncate("t-0/0.log", 5 << 20)
    limit.raise_if_exceeded()


def test_memory_storage_tracks_its_size_through_all_file_operations() -> None:
    storage = MemoryStorage()
    for name, size in (("a/1", 5), ("a/2", 7), ("b/1", 9), ("b/1", 2)):
        storage.append(name, bytes(size))
    storage.truncate("a/2", 4)
    storage.rename("a/1", "b/1")
    assert storage.size_bytes == 9
    storage.fsync("a/2")
    copy = MemoryStorage()
    copy.copy_files(storage)
    storage.lose_unflushed()
    assert (storage.size_bytes, copy.size_bytes) == (4, 9)
    storage.delete("a/2")
    assert storage.size_bytes == 0


def test_memory_limit_counts_per_batch_overhead() -> None:
    """The objects of a batch take more memory than one short record."""
    storage = MemoryStorage()
    limit = MemoryLimit.of_one_broker(1, storage, 1000 * (100 + BATCH_BYTES))
    for _ in range(1000):
        limit.raise_if_exceeded()
        storage.append("t-0/0.log", bytes(100))
    with pytest.raises(KafkaError):
        limit.raise_if_exceeded()
    storage.truncate("t-0/0.log", 150)
    assert storage.piece_count == 2
    storage.lose_unflushed()
    assert storage.piece_count == 0


async def count_accepted_records(cluster: AsyncCluster, replicas: int) -> int:
    """Write records of 100 kB to three partitions, until a broker refuses one."""
    await cluster.create_topic("t", partitions=3, replication_factor=replicas)
    for count in range(100):
        try:
            await cluster.produce("t", bytes(100_000), partition=count % 3)
        except KafkaError as error:
            assert error.code == ErrorCode.POLICY_VIOLATION  # noqa: PT017 - the loop cannot know when
            return count
    pytest.fail("the brokers have no limit")


@pytest.fixture
def small_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave room for a little less than twelve records."""
    budget = MemoryBudget("the process", 1_200_000)
    monkeypatch.setattr(local_hosting, "process_memory_budget", lambda: budget)


@pytest.mark.realtime
@pytest.mark.usefixtures("small_process")
@pytest.mark.parametrize(("transport", "replicas", "room"), [("memory", 1, 12), ("memory", 3, 12), ("tcp", 3, 4)])
async def test_default_limit_counts_each_copy_in_the_process_once(transport: Any, replicas: int, room: int) -> None:
    async with AsyncCluster(3, transport=transport) as cluster:
        assert await count_accepted_records(cluster, replicas) == room


@pytest.mark.realtime
@pytest.mark.usefixtures("small_process")
async def test_clusters_of_one_process_share_the_default_limit_until_they_close() -> None:
    async with AsyncCluster(1) as second:
        async with AsyncCluster(1) as first:
            assert await count_accepted_records(first, 1) == 12
            assert await count_accepted_records(second, 1) <= 1
        await second.produce("t", b"fits again")
