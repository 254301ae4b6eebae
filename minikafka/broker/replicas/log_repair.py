"""Finds the damage in a broker's logs, and copies the damaged records from other replicas.

The broker keeps its roles meanwhile. If a hole stays, one line names its file and the command that
removes it. Kafka has no counterpart: DIVERGENCE(damaged-log).

Rules of this file
    damage-heals: A broker finds damage by itself, and repairs it if a replica has the records.
"""

from collections.abc import Awaitable, Callable
from functools import partial

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.best_copy import IncompleteLogRecovery
from minikafka.broker.replicas.hole_copy import DamagedRangeCopier, other_replicas, staging_file_name
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, BrokerId, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.checking.verification import verify_and_repair
from minikafka.core.log.damage.holes import Hole
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.segment import Segment
from minikafka.core.log.storage import Storage
from minikafka.system import shell_command_to_delete

logger = BrokerLogger(__name__)

VERIFY_AFTER_MS = 1000
"""The verification begins this long after the start, which needs the disk and the processor."""
_STEP_BYTES = 1 << 20
_BATCH_BYTES = 1000  # checking a batch takes as long as reading so many bytes
_STEP_PAUSE_MS = 5
_ASK_AGAIN_MS = 250
_LOST_ASK_AGAIN_MS = 5000
_PATIENCE_MS = 10_000


class LogRepair:
    """The verification and the repairs of one broker.

    Args:
        on_change: called after a log has got records back.
    """

    def __init__(
        self, services: BrokerServices, replicas: ReplicaManager, storage: Storage, on_change: Callable[[], None]
    ) -> None:
        self._services = services
        self._replicas = replicas
        self._storage = storage
        self._on_change = on_change
        self._unverified: dict[Partition, None] = {}
        self._suspects: dict[Segment, None] = {}
        self._healing: dict[Partition, None] = {}
        self._is_comparing = False

    def start_repair_if_needed(self, partition: Partition) -> None:
        """Start to verify and to repair a log, if it needs that."""
        if partition.deleted:
            return
        self._replicas.events.leaders.on_repair(partition)
        if partition.log.unverified_below and partition not in self._unverified:
            self._unverified[partition] = None
            if len(self._unverified) == 1:
                self._start_task("log verification", self._verify_all_logs)
        if partition.log.holes and partition not in self._healing:
            self._healing[partition] = None
            self._start_task("log repair", partial(self._restore_damaged_ranges, partition))
        if partition.needs_comparison and not self._is_comparing:
            self._is_comparing = True
            self._start_task("comparison of replicas", self._recover_incomplete_logs)

    def on_damage(self, damage: DamagedRecords) -> None:
        """Repair the file in which a reader has found damage, after the reader has finished."""
        topic, _, index = damage.name.rpartition("/")[0].rpartition("-")
        partition = self._replicas.partition((topic, int(index)))
        for segment in () if partition is None else partition.log.segments:
            if segment.name == damage.name and segment not in self._suspects:
                assert partition is not None
                self._suspects[segment] = None
                self._start_task("log repair", partial(self._repair_segment, partition, segment))

    def _start_task(self, task_name: str, work: Callable[[], Awaitable[None]]) -> None:
        async def run_until_disk_fails() -> None:
            try:
                await work()
            except KafkaError as error:
                if error.code != ErrorCode.KAFKA_STORAGE_ERROR:
                    raise
                logger.debug("the %s ends, because the broker halts: %s", task_name, error)

        self._services.work.run_until_stopped(task_name, run_until_disk_fails())

    async def _repair_segment(self, partition: Partition, segment: Segment) -> None:
        if not partition.deleted:
            partition.log.repair_segment(segment)
            self._on_repaired(partition)
        del self._suspects[segment]

    def _on_repaired(self, partition: Partition) -> None:
        if partition.log.holes:
            self.start_repair_if_needed(partition)
        else:
            self._replicas.on_damaged_records_copied(partition)  # only an index was wrong

    async def _verify_all_logs(self) -> None:
        await self._services.purgatory.sleep(VERIFY_AFTER_MS)
        while self._unverified:
            partition = next(iter(self._unverified))
            if not partition.deleted:
                await self._verify_log(partition)
            del self._unverified[partition]

    async def _verify_log(self, partition: Partition) -> None:
        cost = 0
        for size in verify_and_repair(partition.log):
            cost += size + _BATCH_BYTES
            if cost >= _STEP_BYTES:
                cost = 0
                self.start_repair_if_needed(partition)
                await self._services.purgatory.sleep(_STEP_PAUSE_MS)
                if partition.deleted:
                    return
        self._on_repaired(partition)

    async def _restore_damaged_ranges(self, partition: Partition) -> None:
        """Ask the other replicas again and again, until the log has no hole."""
        log = partition.log
        clock = self._services.clock
        patient_until_ms = clock.unadvanced_monotonic_ms() + _PATIENCE_MS
        reported: dict[tuple[Hole, bool], None] = {}
        while log.holes and not partition.deleted:
            holes = log.holes
            unresponsive_brokers = [await self._copy_from_replicas(partition, hole) for hole in holes]
            if partition.deleted or log.holes != holes:
                continue
            # The records count as lost only after every other replica has responded.
            log.awaits_copy = any(unresponsive_brokers)
            self._replicas.events.leaders.on_repair(partition)
            if partition.is_held and self._has_leader_responded(partition, unresponsive_brokers):
                self._replicas.on_damaged_records_copied(partition)
            has_leader = self._leader_id_of(partition) != NO_LEADER
            for hole, brokers in zip(holes, unresponsive_brokers, strict=True):
                is_due = (has_leader and not brokers) or clock.unadvanced_monotonic_ms() >= patient_until_ms
                if is_due and (hole, not brokers) not in reported:
                    reported[hole, not brokers] = None
                    _log_unrepaired_hole(log.name, hole, brokers)
            pause_ms = _LOST_ASK_AGAIN_MS if has_leader and not any(unresponsive_brokers) else _ASK_AGAIN_MS
            await self._services.purgatory.sleep(pause_ms)
        del self._healing[partition]
        if not partition.deleted:
            self._storage.delete(staging_file_name(log.name))
            self._replicas.on_damaged_records_copied(partition)
            self._on_change()

    async def _recover_incomplete_logs(self) -> None:
        await IncompleteLogRecovery(self._services, self._replicas).recover_all_logs()
        self._is_comparing = False

    def _has_leader_responded(self, partition: Partition, unresponsive_brokers: list[list[BrokerId]]) -> bool:
        leader = self._leader_id_of(partition)
        return leader != NO_LEADER and all(leader not in brokers for brokers in unresponsive_brokers)

    def _leader_id_of(self, partition: Partition) -> BrokerId:
        state = self._services.metadata.image.partition(partition.topic_partition)
        return NO_LEADER if state is None else state.leader

    async def _copy_from_replicas(self, partition: Partition, hole: Hole) -> list[BrokerId]:
        """Ask each replica for a hole's records; return the brokers that have not responded."""
        leader = self._leader_id_of(partition)
        others = other_replicas(self._services, partition)
        unresponsive_brokers = []
        starts = []
        # Ask the leader first, because this log has to agree with the leader's.
        for broker_id in sorted(others, key=lambda replica: replica != leader):
            if partition.deleted or hole not in partition.log.holes:
                return others
            copy = await self._copy_from_replica(partition, hole, broker_id)
            if copy is None:
                unresponsive_brokers.append(broker_id)
            elif copy.other_start is not None and copy.end == copy.start:
                starts.append(copy.other_start)
                if broker_id == leader:  # the leader has deleted these records
                    self._advance_log_start_past_hole(partition, hole, copy.other_start)
        is_missing = not any(map(self._storage.size, hole.files))
        if is_missing and not unresponsive_brokers and partition.leader is not None:
            self._advance_log_start_past_hole(partition, hole, min(starts, default=hole.end))
        return unresponsive_brokers

    async def _copy_from_replica(
        self, partition: Partition, hole: Hole, broker_id: BrokerId
    ) -> DamagedRangeCopier | None:
        """Copy what one replica has of a hole; return None if it has not responded."""
        copy = DamagedRangeCopier(self._services, self._storage, partition, hole)
        try:
            await copy.copy_from_replica(broker_id)
        except (ChannelClosed, KafkaError) as error:
            logger.debug("%s: no copy from broker %d: %s", hole.files[0], broker_id, error)
            if isinstance(error, DamagedRecords):
                self.on_damage(error)
            return None
        if copy.end > copy.start:
            logger.warning(
                "%s is repaired: copied offsets %d to %d from broker %d",
                partition.log.name,
                copy.start,
                copy.end - 1,
                broker_id,
            )
        return copy

    def _advance_log_start_past_hole(self, partition: Partition, hole: Hole, offset: Offset) -> None:
        """Start a log later if its first records are gone, as Kafka does."""
        log = partition.log
        offset = min(offset, hole.end)
        if not partition.deleted and hole in log.holes and hole.start <= log.log_start_offset:
            logger.warning(
                "%s starts at offset %d now, and not at %d: the other replicas lack these records, too",
                log.name,
                offset,
                log.log_start_offset,
            )
            self._replicas.events.leaders.on_hole_skipped(partition, offset)
            log.advance_log_start_into_hole(offset)
            partition.wake_waiting_requests()


def _log_unrepaired_hole(log_name: str, hole: Hole, unresponsive_brokers: list[BrokerId]) -> None:
    brokers = ", ".join(map(str, unresponsive_brokers))
    logger.warning(
        "%s lacks the %s, and %s. Consumers, followers and coordinators stop there. To go on "
        "without these records, stop this broker, and delete their damaged bytes in its data "
        "directory: %s",
        log_name,
        hole,
        f"waits for a copy from broker {brokers}" if unresponsive_brokers else "no replica has a copy",
        shell_command_to_delete(hole.files),
    )
