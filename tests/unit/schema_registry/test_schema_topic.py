"""The topic of the schema registry."""

import asyncio
from contextlib import nullcontext
from typing import Any

import pytest

from minikafka import AsyncCluster
from minikafka.schema_registry.errors import RegistryError
from minikafka.schema_registry.records import RegistryRecord, SubjectKey
from minikafka.schema_registry.schema_topic import SchemaTopic
from tests.support.both_worlds import simulated

pytestmark = pytest.mark.realtime


class _Watched:
    """A cluster that counts the fetches that its clients make at the same time."""

    def __init__(self, cluster: AsyncCluster) -> None:
        self._cluster = cluster
        self._running = 0
        self.most = 0

    def client(self) -> _Watched:
        return self

    def __getattr__(self, name: str) -> Any:
        owner = self._cluster.client() if name in ("produce", "list_offsets", "call") else self._cluster
        return getattr(owner, name)

    async def fetch(self, *place: Any, **options: Any) -> Any:
        self._running += 1
        self.most = max(self.most, self._running)
        try:
            await asyncio.sleep(0)
            return await self._cluster.client().fetch(*place, **options)
        finally:
            self._running -= 1


async def test_concurrent_requests_read_the_schemas_topic_one_at_a_time() -> None:
    async with AsyncCluster(1) as cluster:
        watched = _Watched(cluster)
        topic = SchemaTopic(watched)  # type: ignore[arg-type]
        key = SubjectKey("MODE", "orders")
        for mode in ("READONLY", "READWRITE"):
            record = RegistryRecord(key, {"subject": "orders", "mode": mode})
            await asyncio.gather(topic.append([record]), *(topic.catch_up() for _ in range(5)))
            assert topic.state.explicit_setting("MODE", "orders") == {"subject": "orders", "mode": mode}
        assert watched.most == 1


def mode_of(subject: str) -> list[RegistryRecord]:
    """Return the record that gives a subject a mode."""
    return [RegistryRecord(SubjectKey("MODE", subject), {"subject": subject, "mode": "IMPORT"})]


@pytest.mark.parametrize("saved", ["a", "ab", "abc"])
async def test_registry_state_follows_the_topic_after_a_snapshot_restore(saved: str) -> None:
    """The snapshot has fewer, as many or more records than the registry has read."""
    async with AsyncCluster(1) as cluster:
        topic = SchemaTopic(cluster)
        await topic.catch_up()
        empty = await cluster.snapshot()
        for subject in saved:
            await topic.append(mode_of(subject))
        snapshot = await cluster.snapshot()
        await cluster.restore(empty)
        for subject in "xy":
            await topic.append(mode_of(subject))
        await cluster.restore(snapshot)
        await topic.catch_up()
        assert topic.state.subjects_with_setting("MODE") == list(saved)


@pytest.mark.parametrize(
    ("broker_config", "topic_config", "is_safe"),
    [
        ({}, {}, False),
        ({}, {"cleanup.policy": "compact,delete"}, False),
        ({}, {"retention.ms": -1, "retention.bytes": 10**9}, False),
        ({}, {"retention.ms": -1}, True),
        ({"log.retention.hours": -1}, {}, True),
        ({"log.cleanup.policy": "compact"}, {}, True),
    ],
)
async def test_registry_writes_only_to_a_topic_whose_retention_deletes_nothing(
    broker_config: dict[str, Any], topic_config: dict[str, Any], is_safe: bool
) -> None:
    async with AsyncCluster(1, broker_config) as cluster:
        await cluster.create_topic("_schemas", config=topic_config)
        with nullcontext() if is_safe else pytest.raises(RegistryError, match="policy=compact"):
            await SchemaTopic(cluster).append(mode_of("a"))
        assert len(cluster.records("_schemas")) == is_safe


async def test_registry_keeps_its_schemas_if_retention_deletes_all_records() -> None:
    """Only a restarted registry lacks them."""
    async with AsyncCluster(1) as cluster:
        topic = SchemaTopic(cluster)
        await topic.catch_up()
        await topic.append(mode_of("a"))
        await cluster.set_config({"cleanup.policy": "delete"}, topic="_schemas")
        await cluster.clock.advance(days=8)
        assert (await cluster.client().list_offsets("_schemas", 0, -2)).offset == 1
        await cluster.set_config({"cleanup.policy": "compact"}, topic="_schemas")
        await topic.catch_up()
        await topic.append(mode_of("b"))
        assert topic.state.subjects_with_setting("MODE") == ["a", "b"]


@pytest.mark.long
def test_unresponsive_broker_causes_a_timeout_error() -> None:
    """No call waits without a limit, and the registry works again afterwards."""

    async def body(cluster: AsyncCluster) -> None:
        topic = SchemaTopic(cluster)
        await topic.catch_up()
        await topic.append(mode_of("a"))
        cluster.pause(1)
        for call in (topic.catch_up, topic.cluster_id, lambda: topic.append(mode_of("a"))):
            with pytest.raises(RegistryError, match="does not answer") as caught:
                await call()
            assert caught.value.code == 50002
        cluster.resume(1)
        await topic.append(mode_of("b"))
        assert topic.state.subjects_with_setting("MODE") == ["a", "b"]

    simulated(body, brokers=1)
