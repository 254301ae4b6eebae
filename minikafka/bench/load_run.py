"""`LoadRun`: a cluster with one replicated partition and a real client that writes to it."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from types import TracebackType
from typing import Self

from minikafka.bench.figures import percentile
from minikafka.bench.loads import Load, SendLog, TimedSend
from minikafka.bench.settings import CLUSTER_CONFIG
from minikafka.cluster.sync import Cluster
from minikafka.core.histories.anomalies import Tally, tally

__all__ = ["TOPIC", "LoadRun", "latency_ms"]

TOPIC = "orders"
RECOVERY_S = 30.0
WARM_UP = 50


class LoadRun:
    """Three brokers on real sockets in this process; use it as a context manager.

    Args:
        acks: 0, 1, or -1 for all.
        client: a key of `loads.CLIENTS`.
        rate: records per second.
        config: broker configs beside the short timeouts of all benchmarks.
    """

    def __init__(
        self,
        acks: int,
        client: str,
        rate: int,
        seed: int,
        config: Mapping[str, int | bool] | None = None,
    ) -> None:
        self.cluster = Cluster(
            3, {**CLUSTER_CONFIG, **(config or {})}, transport="tcp", seed=seed
        )
        self.log = SendLog(TOPIC, 0, acks)
        self._client, self._rate = client, rate
        self._load: Load

    def __enter__(self) -> Self:
        """Start the brokers and the client, and wait for its first records."""
        self.cluster.start()
        self.cluster.create_topic(TOPIC)
        self._load = Load(self._client, self.cluster.bootstrap_servers, self.log, self._rate)
        self._load.start()
        self.wait(lambda: len(self.log.acknowledged) >= WARM_UP or not self._load.alive)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Stop the client if it still runs, and the brokers."""
        try:
            if self._load.alive:
                self._load.stop()
        finally:
            self.cluster.close()

    def leader(self) -> int:
        """Return the leader of the partition; wait for one during an election."""
        found: list[int | None] = []

        def led() -> bool:
            found[:] = [self.cluster.leader(TOPIC, 0)]
            return found[0] is not None

        self.wait(led)
        assert found[0] is not None
        return found[0]

    def wait(self, condition: Callable[[], bool]) -> None:
        """Wait until the condition is true."""
        self.cluster.wait_until(condition, timeout=RECOVERY_S)

    def rest(self, seconds: float, at_least: int = 0) -> list[TimedSend]:
        """Let the client write for a while; return the sends that were acknowledged meanwhile.

        Args:
            at_least: number of acknowledged sends to wait for, even if that takes longer.
        """
        first = len(self.log.acknowledged)
        time.sleep(seconds)
        if at_least:
            self.wait(lambda: len(self.log.acknowledged) >= first + at_least)
        return self.log.acknowledged[first:]

    def finish(self) -> Tally:
        """Stop the client; return the records that are lost, duplicated or reordered in the end."""
        self._load.stop()
        self.cluster.wait_in_sync(TOPIC, timeout=RECOVERY_S)
        records = self.cluster.records(TOPIC, 0)
        self.log.history.final[TOPIC, 0] = [
            (each.offset, each.value or b"") for each in records
        ]
        return tally(self.log.history)

    def longest_pause_s(self, since_s: float) -> float:
        """Return the longest time between two acknowledgements after `since_s`."""
        times = [each.acked_s for each in self.log.acknowledged if each.acked_s is not None]
        later = [at for at in times if at > since_s] or [self.log.now_s()]
        return max(b - a for a, b in zip([since_s, *later], later, strict=False))


def latency_ms(sends: list[TimedSend], percent: float) -> float | None:
    """Return a percentile of the time from send to acknowledgement; None without one."""
    found = [(each.acked_s - each.began_s) * 1000 for each in sends if each.acked_s is not None]
    return percentile(found, percent) if found else None
