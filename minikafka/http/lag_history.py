"""Samples the lag of each group, for the charts of the console."""

import asyncio
from collections import deque
from collections.abc import Iterable
from typing import Any

from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.forwarding import is_background_observer
from minikafka.cluster.polling import cancel_and_wait
from minikafka.http.coordinator_queries import GroupBody, sample_groups

SAMPLE_SECONDS = 2.0
PAUSE_RATIO = 50
"""The pause after a sample is at least this many times the duration of the sample."""
PAUSE_SECONDS_MAX = 10.0
"""On a busy machine, a sample also takes the time of other processes."""
KEPT_MS = 10 * 60_000
SAMPLES_MAX = 300
GROUPS_MAX = 500


class LagHistory:
    """The lag of each group in the last ten minutes."""

    def __init__(self) -> None:
        self._samples: dict[str, deque[tuple[int, int]]] = {}
        self._task: asyncio.Task[None] | None = None

    def start_recording(self, cluster: AsyncCluster) -> None:
        """Begin to take samples."""
        self._task = asyncio.get_running_loop().create_task(self._sample_periodically(cluster))

    async def close(self) -> None:
        """Take no more samples; may be called again."""
        await cancel_and_wait(self._task)

    def add_samples(self, time_ms: int, groups: Iterable[GroupBody]) -> None:
        """Add a sample for each group whose lag is known in all partitions."""
        for name, samples in list(self._samples.items()):
            while samples and not time_ms - KEPT_MS <= samples[0][0] <= time_ms:
                samples.popleft()
            if not samples:
                del self._samples[name]
        for group in groups:
            name = group.group_id
            has_room = name in self._samples or len(self._samples) < GROUPS_MAX
            if group.lag is not None and has_room:
                samples = self._samples.setdefault(name, deque(maxlen=SAMPLES_MAX))
                samples.append((time_ms, group.lag))

    def samples_by_group(self) -> list[dict[str, Any]]:
        """Return the samples of each group."""
        return [{"group_id": name, "samples": list(samples)} for name, samples in sorted(self._samples.items())]

    async def _sample_periodically(self, cluster: AsyncCluster) -> None:
        is_background_observer.set(True)
        loop = asyncio.get_running_loop()
        while True:
            began = loop.time()
            groups = (await sample_groups(cluster)).groups
            self.add_samples(cluster.overview(with_topics=False).timestamp_ms, groups)
            pause = max(SAMPLE_SECONDS, PAUSE_RATIO * (loop.time() - began))
            await asyncio.sleep(min(pause, PAUSE_SECONDS_MAX))
