"""Brings a doubtful log up to the best copy among its replicas, before its broker leads with it.

A leader makes its followers truncate to its own log. After a start from files, that log can be
empty or an old backup, and no file need show it. So a log is doubtful until the controller vouches
for it (`leadership.has_all_committed_records`). If the last leader of a partition returns with a
doubtful log, the partition has no leader until that broker has compared the replicas and asks for
its election. Every election is final, so an unclean one loses what it loses in Kafka. Kafka has no
such comparison: DIVERGENCE(best-copy).

Rules of this file
    doubtful-log-does-not-lead: A doubtful log leads only after every replica that can have newer
        committed records has responded, unless the user has chosen an unclean election.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import wait_for
from minikafka.broker.replicas import isr_changes
from minikafka.broker.replicas.hole_copy import (
    fetch_partition_from_replica,
    fetch_partitions_from_replica,
    other_replicas,
)
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.replicas.truncations import Truncations
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.directory import is_marked_missing_records, mark_missing_records
from minikafka.core.metadata.image_parts import PartitionImage
from minikafka.core.replication.follower import END_EPOCH, PartitionFollower
from minikafka.core.wire.shapes import build_request, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey
from minikafka.faults import named

logger = BrokerLogger(__name__)

PATIENCE_MS = 10_000
"""The time for the other brokers to start, before a message and before a lost log may lead."""
_ASK_AGAIN_MS = 250
_PARTITIONS_AT_ONCE = 200
_NAMES_MAX = 3


class _ReplicaLogInfo(NamedTuple):
    """The log of one replica. A greater value is a better copy."""

    last_epoch: LeaderEpoch
    end_offset: Offset
    start_offset: Offset
    high_watermark: Offset


def _is_known_to_lack_records(partition: Partition) -> bool:
    return is_marked_missing_records(partition.log.storage, partition.log.name)


class IncompleteLogRecovery:
    """Compares the doubtful logs of one broker with their other replicas."""

    def __init__(self, services: BrokerServices, replicas: ReplicaManager) -> None:
        self._services = services
        self._replicas = replicas
        self._truncations = Truncations(services.node_id, replicas.events)
        self._patient_until_ms = services.clock.unadvanced_monotonic_ms() + PATIENCE_MS
        self._awaited: dict[Partition, Sequence[BrokerId]] = {}
        self._reported: set[tuple[BrokerId, ...]] = set()

    async def recover_all_logs(self) -> None:
        """Work until no log is doubtful. Cancellation: safe."""
        while doubtful := [partition for partition in self._replicas if partition.needs_comparison]:
            offset = self._services.metadata.image.offset
            self._awaited.clear()
            candidates = [partition for partition in doubtful if partition.is_last_resort]
            if self._services.metadata.image.is_broker_active(self._services.node_id):
                for first in range(0, len(candidates), _PARTITIONS_AT_ONCE):
                    await self._try_recover_logs_and_lead(candidates[first : first + _PARTITIONS_AT_ONCE])
            if not self._is_patient:
                self._log_awaited_brokers(doubtful)
            await self._wait_for_metadata(offset)

    async def _wait_for_metadata(self, offset: Offset) -> None:
        deadline_ms = self._services.clock.monotonic_ms() + _ASK_AGAIN_MS
        await self._services.metadata.wait_until(lambda image: image.offset > offset, deadline_ms)

    @property
    def _is_patient(self) -> bool:
        return self._services.clock.unadvanced_monotonic_ms() < self._patient_until_ms

    async def _try_recover_logs_and_lead(self, partitions: Sequence[Partition]) -> None:
        """Make one attempt to lead these partitions."""
        image = self._services.metadata.image
        states = {
            partition: state
            for partition in partitions
            if (state := image.partition(partition.topic_partition)) is not None
        }
        sources = {partition: self._replicas_to_compare(partition, state) for partition, state in states.items()}
        recovered = {}
        for partition, copies in (await self._query_replicas(sources)).items():
            # Copy before waiting, so that a user who ends the wait loses as little as possible.
            if not await self._copy_best_replica_log(partition, copies):
                continue
            silent = [broker_id for broker_id in sources[partition] if broker_id not in copies]
            if self._may_lead_without_stopped_brokers(partition, states[partition], copies):
                silent = list(filter(self._is_running, silent))
            if silent:
                self._awaited[partition] = silent
            else:
                recovered[partition] = states[partition]
        if recovered:
            await self._request_elections(recovered)

    def _replicas_to_compare(self, partition: Partition, state: PartitionImage) -> list[BrokerId]:
        """Return the brokers whose logs may be better than this one."""
        if not (partition.is_doubtful and self._services.config.replica_comparison_enable):
            return []
        others = other_replicas(self._services, partition)
        current = [broker_id for broker_id in others if broker_id not in state.superseded]
        # If the only log since an unclean election is lost, an earlier log is better than none.
        return others if not current and _is_known_to_lack_records(partition) else current

    def _may_lead_without_stopped_brokers(
        self, partition: Partition, state: PartitionImage, copies: Mapping[BrokerId, _ReplicaLogInfo]
    ) -> bool:
        """Return True if the user accepts a loss, or if a second in-sync copy confirms this log."""
        log = partition.log
        allows_loss = log.config.unclean_leader_election_enable
        if _is_known_to_lack_records(partition):
            return allows_loss and not self._is_patient
        # The other replicas left the ISR no later than these two, so they have nothing newer.
        return allows_loss or any(
            broker_id in state.last_shared_isr and copy.end_offset >= log.high_watermark
            for broker_id, copy in copies.items()
        )

    def _is_running(self, broker_id: BrokerId) -> bool:
        metadata = self._services.metadata
        return metadata.image.is_broker_active(broker_id) or broker_id in metadata.starting_brokers

    async def _request_elections(self, states: Mapping[Partition, PartitionImage]) -> None:
        """Ask the controller to elect this broker. After a failure, the next attempt asks again."""
        services = self._services
        registration = services.metadata.image.brokers.get(services.node_id)
        if registration is None:
            return
        sender = {"broker_id": services.node_id, "broker_epoch": registration.broker_epoch}
        entries = []
        for partition, state in states.items():
            fields = {
                "partition_index": partition.topic_partition.partition,
                "leader_epoch": state.leader_epoch,
                "new_isr_with_epochs": [sender],
                "leader_recovery_state": 0,
                "partition_epoch": state.partition_epoch,
            }
            entries.append((partition.topic_id, fields))
        shape = {**sender, "topics": group_entries_by_topic(entries, "topic_id")}
        request = build_request(ApiKey.ALTER_PARTITION, isr_changes.VERSION, shape)
        try:
            channel = services.channels.to_controller("election", services.config.broker_session_timeout_ms)
            await wait_for(channel.request(ApiKey.ALTER_PARTITION, isr_changes.VERSION, request))
        except (ChannelClosed, KafkaError) as error:
            logger.debug("the request for an election failed: %s", error)

    async def _query_replicas(
        self, sources: Mapping[Partition, Sequence[BrokerId]]
    ) -> dict[Partition, dict[BrokerId, _ReplicaLogInfo]]:
        """Return the copies of the replicas that respond, with one request for each broker."""
        copies: dict[Partition, dict[BrokerId, _ReplicaLogInfo]] = {}
        hosted: dict[BrokerId, list[Partition]] = {}
        for partition, broker_ids in sources.items():
            copies[partition] = {}
            for broker_id in broker_ids:
                hosted.setdefault(broker_id, []).append(partition)
        for broker_id, broker_partitions in hosted.items():
            try:
                responses = await fetch_partitions_from_replica(
                    self._services, broker_partitions, broker_id, 0, END_EPOCH
                )
            except ChannelClosed, KafkaError:
                continue
            for partition, response in responses.items():
                if response.diverging_epoch is not None:
                    copy = _ReplicaLogInfo(
                        *response.diverging_epoch, response.log_start_offset, response.high_watermark
                    )
                    copies[partition][broker_id] = copy
        return copies

    async def _copy_best_replica_log(self, partition: Partition, copies: Mapping[BrokerId, _ReplicaLogInfo]) -> bool:
        """Copy the best log, and the next one if that is damaged; return False after a failure."""
        if partition.deleted or not partition.is_last_resort:
            return False
        log = partition.log
        is_outdated = any(copy.high_watermark > log.log_end_offset for copy in copies.values())
        if is_outdated and not _is_known_to_lack_records(partition):
            # Without the mark, the copied log would pass for a second copy that agrees.
            mark_missing_records(log.storage, log.name, "lacked committed records at the start")
        # A log whose records have all expired has no epoch, but is newer than one that ends earlier.
        start = max([log.log_start_offset, *(copy.start_offset for copy in copies.values())])
        for source, copy in sorted(copies.items(), key=lambda item: item[1], reverse=True):
            is_newer = copy[:2] > (log.last_epoch, log.log_end_offset)
            if copy.end_offset < start or not (is_newer or log.log_end_offset < start):
                continue
            before = log.last_epoch, log.log_end_offset
            try:
                await self._copy_log(partition, source, copy)
            except ChannelClosed, KafkaError:
                self._awaited[partition] = [source]
                return False
            if (log.last_epoch, log.log_end_offset) != before:
                message = "%s now ends at offset %d, after copying from broker %d"
                logger.warning(message, log.name, log.log_end_offset, source)
        # Records that one replica has deleted stay deleted, even if there was nothing to copy.
        if log.log_start_offset < start <= log.log_end_offset:
            log.advance_high_watermark(start)
            log.advance_log_start(start)
        return True

    async def _copy_log(self, partition: Partition, source: BrokerId, copy: _ReplicaLogInfo) -> None:
        """Copy another replica's log up to its end, or up to records that it cannot read."""
        log = partition.log
        follower = PartitionFollower(log, leader_id=source, leader_epoch=copy.last_epoch)
        while True:
            before = log.log_end_offset, log.last_epoch
            fetched = await fetch_partition_from_replica(self._services, partition, source, *before)
            # The controller may have elected another leader during the fetch.
            if not partition.is_last_resort:
                raise KafkaError(ErrorCode.OPERATION_NOT_ATTEMPTED)
            if fetched.diverging_epoch is not None:
                self._truncations.truncate_diverging_log(follower, *fetched.diverging_epoch)
                self._truncations.record()
            elif fetched.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
                follower.maybe_restart_at_leader_log_start(fetched.log_start_offset)
            elif fetched.error_code not in (ErrorCode.NONE, ErrorCode.CORRUPT_MESSAGE):
                raise KafkaError(ErrorCode(fetched.error_code))
            else:
                batches = received_batches(fetched)
                follower.append_fetched_batches(batches, fetched.high_watermark, fetched.log_start_offset)
            if (log.log_end_offset, log.last_epoch) == before:
                return

    def _log_awaited_brokers(self, doubtful_partitions: Sequence[Partition]) -> None:
        """Print one line for each set of brokers that partitions wait for."""
        image = self._services.metadata.image
        names: dict[tuple[BrokerId, ...], list[str]] = {}
        for partition in doubtful_partitions:
            awaited = self._awaited.get(partition, ())
            state = image.partition(partition.topic_partition)
            if state is not None and not (state.has_leader or partition.is_last_resort):
                awaited = state.isr or state.elr or state.last_known_elr
            if down := sorted(
                broker for broker in awaited if broker in image.brokers and not image.is_broker_active(broker)
            ):
                names.setdefault(tuple(down), []).append(partition.log.name)
        for brokers, logs in names.items():
            if brokers not in self._reported and self._services.node_id not in brokers:
                self._reported.add(brokers)
                more = len(logs) - _NAMES_MAX
                logger.warning(
                    "waiting for %s, which may have newer records of %s%s. Start each missing "
                    "broker, with an empty data directory if its files are lost. To go on without "
                    "its records, set unclean.leader.election.enable=true for the topics, and run "
                    "`minikafka elect-leader TOPIC PARTITION --unclean` if a partition still has no leader.",
                    named(brokers),
                    ", ".join(logs[:_NAMES_MAX]),
                    f" and {more} more" if more > 0 else "",
                )
