"""Flushes the logs of a broker whose last flush was `flush.ms` ago.

Counterpart: LogManager.flushDirtyLogs.
"""

from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.ids import Offset
from minikafka.core.log.partition_log import PartitionLog


class LogFlusher:
    """Checks the logs of one broker every `log.flush.scheduler.interval.ms`.

    If a log was flushed for another reason, its time begins at the next check.

    Args:
        first_ms: how long the broker had run at the first check. Until then it flushed no log.
    """

    def __init__(self, services: BrokerServices, replicas: ReplicaManager, first_ms: int) -> None:
        self._clock = services.clock
        self._replicas = replicas
        self._new_since_ms: int | None = self._clock.monotonic_ms() - first_ms
        # For each log: the offset and the time of its last flush.
        self._flushed: dict[PartitionLog, tuple[Offset, int]] = {}

    def flush_due_logs(self) -> None:
        """Flush each log that has new records and was not flushed for `flush.ms`."""
        now_ms = self._clock.monotonic_ms()
        since_ms = now_ms if self._new_since_ms is None else self._new_since_ms
        self._new_since_ms = None
        former = self._flushed
        self._flushed = {}
        for partition in self._replicas:
            log = partition.log
            end_offset, flushed_ms = former.get(log, (log.durable_end_offset, since_ms))
            if end_offset != log.durable_end_offset:
                flushed_ms = now_ms
            elif now_ms - flushed_ms >= log.config.flush_ms and end_offset < log.log_end_offset:
                log.flush()
                flushed_ms = now_ms
            self._flushed[log] = log.durable_end_offset, flushed_ms
