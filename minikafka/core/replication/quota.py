"""Measures the replication traffic of throttled replicas against a limit.

Pure: time is an argument. Counterpart: kafka.server.ReplicationQuotaManager with SimpleRate and
SampledStat. KIP-73.
"""

from collections import deque
from collections.abc import Iterable

from minikafka.core.base.ids import BrokerId

ALL: tuple[int, ...] = (-1,)
"""Every partition of a topic."""


def throttled_partitions(entries: Iterable[str], node_id: BrokerId) -> tuple[int, ...]:
    """Return the partitions of a topic that are throttled on a broker, or `ALL`.

    Args:
        entries: each `*` or `partition:broker`.

    >>> throttled_partitions(["0:1", "", "0:2", "3:1"], 1)
    (0, 3)
    """
    partitions = []
    for entry in filter(None, entries):
        if entry == "*":
            return ALL
        partition, _, broker = entry.partition(":")
        if int(broker) == node_id:
            partitions.append(int(partition))
    return tuple(partitions)


class ReplicationQuota:
    """The rate of one broker in one direction: as leader, or as follower.

    Args:
        sample_count: replication.quota.window.num.
        sample_ms: length of a sample: replication.quota.window.size.seconds.

    Attributes:
        active: True if any partition is throttled; callers use it to skip the other checks.
        bound: limit in bytes per second, or None.
    """

    __slots__ = ("_partitions", "_sample_count", "_sample_ms", "_samples", "active", "bound")

    def __init__(self, sample_count: int = 11, sample_ms: int = 1_000) -> None:
        self._sample_count = sample_count
        self._sample_ms = sample_ms
        # Start of each sample in monotonic milliseconds, and its bytes; oldest first.
        self._samples: deque[list[int]] = deque()
        self._partitions: dict[str, tuple[int, ...]] = {}
        self.active = False
        self.bound: int | None = None

    def set_throttled_partitions(self, topic: str, partitions: tuple[int, ...]) -> None:
        """Throttle exactly these partitions of a topic."""
        if partitions:
            self._partitions[topic] = partitions
        else:
            self._partitions.pop(topic, None)
        self.active = bool(self._partitions)

    def is_throttled(self, topic: str, index: int) -> bool:
        """Return True if a partition is throttled."""
        partitions = self._partitions.get(topic)
        return partitions is not None and (partitions == ALL or index in partitions)

    def record_bytes(self, size: int, now_ms: int) -> None:
        """Count bytes of throttled partitions, whether the replica is in sync or not."""
        samples = self._samples
        if not samples or now_ms - samples[-1][0] >= self._sample_ms:
            self._drop_old_samples(now_ms)
            samples.append([now_ms, 0])
        samples[-1][1] += size

    def is_exceeded(self, now_ms: int) -> bool:
        """Return True if throttled replicas that are not in sync must wait."""
        return self.bound is not None and self.bytes_per_second(now_ms) > self.bound

    def bytes_per_second(self, now_ms: int) -> float:
        """Return bytes per second over the kept samples, at least over one sample's length."""
        self._drop_old_samples(now_ms)
        if not self._samples:
            return 0.0
        elapsed_ms = max(now_ms - self._samples[0][0], self._sample_ms)
        return sum(size for _, size in self._samples) * 1000 / elapsed_ms

    def _drop_old_samples(self, now_ms: int) -> None:
        oldest_ms = now_ms - self._sample_count * self._sample_ms
        while self._samples and self._samples[0][0] <= oldest_ms:
            self._samples.popleft()
