"""The topic of the schema registry."""

from __future__ import annotations

import asyncio
from typing import Any

from minikafka import AsyncCluster
from minikafka.schema_registry.records import RegistryRecord, SubjectKey
from minikafka.schema_registry.schema_topic import SchemaTopic


class _Watched:
    """A cluster that counts the fetches that its clients make at the same time."""

    def __init__(self, cluster: AsyncCluster) -> None:
        self._cluster = cluster
        self._running = 0
        self.most = 0

    def client(self) -> _Watched:
        return self

    def __getattr__(self, name: str) -> Any:
        owner = self._cluster.client() if name in ("produce", "list_offsets") else self._cluster
        return getattr(owner, name)

    async def fetch(self, *place: Any, **options: Any) -> Any:
        self._running += 1
        self.most = max(self.most, self._running)
        try:
            await asyncio.sleep(0)
            return await self._cluster.client().fetch(*place, **options)
        finally:
            self._running -= 1


async def test_requests_at_the_same_time_apply_each_record_in_order() -> None:
    """One reads after the other, and each returns with the newest state."""
    async with AsyncCluster(1) as cluster:
        watched = _Watched(cluster)
        topic = SchemaTopic(watched)  # type: ignore[arg-type]
        key = SubjectKey("MODE", "orders")
        for mode in ("READONLY", "READWRITE"):
            record = RegistryRecord(key, {"subject": "orders", "mode": mode})
            await asyncio.gather(topic.append([record]), *(topic.catch_up() for _ in range(5)))
            assert topic.state.setting("MODE", "orders") == {"subject": "orders", "mode": mode}
        assert watched.most == 1
