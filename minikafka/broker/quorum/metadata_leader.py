"""Adapter that lets Fetch serve the metadata log like any partition.

The quorum machine decides what is committed. The metadata log has no ISR and no
min.insync.replicas.
"""

from collections.abc import Callable
from typing import override

from minikafka.broker.purgatory import Condition
from minikafka.core.base.clock import Clock
from minikafka.core.base.ids import BrokerId, Offset
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.quorum.leading import ReplicaKey
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.wire.fetch import FetchPartitionResponse


class MetadataLeader(PartitionLeader):
    """The leader of the metadata log, with the interface of a partition leader.

    Args:
        on_progress: called when a fetch lets the machine commit more records.
        fetched: woken by every fetch.
    """

    __slots__ = ("_clock", "_fetched", "_machine", "_on_progress")

    def __init__(
        self,
        log: PartitionLog,
        broker_id: BrokerId,
        machine: QuorumMachine,
        clock: Clock,
        on_progress: Callable[[], None],
        fetched: Condition | None = None,
    ) -> None:
        super().__init__(
            log,
            broker_id,
            replicas=(broker_id,),
            isr=(broker_id,),
            leader_epoch=machine.epoch,
            partition_epoch=0,
            lag_max_ms=0,
            now_ms=clock.unadvanced_monotonic_ms(),
        )
        self._machine = machine
        self._clock = clock
        self._on_progress = on_progress
        self._fetched = Condition(self) if fetched is None else fetched

    def on_fetch(self, replica: ReplicaKey, fetch_offset: Offset, last_fetched_epoch: int) -> bool:
        """Record the offset of a voter or observer; return whether the high watermark advanced."""
        before = self.log.high_watermark
        clock = self._clock
        self._machine.on_fetch(
            replica,
            fetch_offset,
            last_fetched_epoch,
            now_ms=clock.unadvanced_monotonic_ms(),
            now_timestamp_ms=clock.wall_ms(),
        )
        self._fetched.notify_watchers()
        if self.log.high_watermark == before:
            return False
        self._on_progress()
        return True

    def set_diverging_epoch_or_snapshot(
        self, fetch_offset: Offset, last_fetched_epoch: int, response: FetchPartitionResponse
    ) -> None:
        """Add to a response where the fetcher's log diverges, or the snapshot that it needs."""
        divergence = self._machine.find_divergence(fetch_offset, last_fetched_epoch)
        if isinstance(divergence, SnapshotId):
            response.snapshot_id = divergence
        else:
            response.diverging_epoch = divergence

    @override
    def maybe_advance_high_watermark(self, now_ms: int) -> bool:
        """Return False: the machine advances the high watermark, when voters have the records."""
        return False

    @override
    def isr_change_to_request(self, now_ms: int) -> IsrRequest | None:
        """Return None: the metadata log has no ISR."""
        return None
