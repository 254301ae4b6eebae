"""Brings a doubtful log up to the best copy among its replicas, before its broker leads with it.

A leader makes its followers truncate to its own log. After a start from files, that log can be
empty or an old backup, and no file need show it. So a log is doubtful until the controller vouches
for it (`leadership.has_all_committed_records`). Kafka has no counterpart: DIVERGENCE(best-copy).

Rules of this file
    doubtful-log-does-not-lead: A doubtful log leads only after every other replica has responded,
        unless the user has chosen an unclean election.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.hole_copy import (
    fetch_partition_from_replica,
    fetch_partitions_from_replica,
    other_replicas,
)
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, Offset
from minikafka.core.replication.follower import END_EPOCH, PartitionFollower
from minikafka.faults import named

logger = logging.getLogger(__name__)

PATIENCE_MS = 10_000
"""The time for the other brokers to start, before a message and before an unclean election."""
_ASK_AGAIN_MS = 250
_PARTITIONS_AT_ONCE = 200
_NAMES_MAX = 3


class _ReplicaLogInfo(NamedTuple):
    """The log of one replica. A greater value is a better copy."""

    last_epoch: LeaderEpoch
    end_offset: Offset
    start_offset: Offset


class IncompleteLogRecovery:
    """Compares the doubtful logs of one broker with their other replicas.

    Args:
        on_change: called after this broker has begun to lead partitions.
    """

    def __init__(
        self, services: BrokerServices, replicas: ReplicaManager, on_change: Callable[[], None]
    ) -> None:
        self._services = services
        self._replicas = replicas
        self._on_change = on_change
        self._patient_until_ms = services.clock.unadvanced_monotonic_ms() + PATIENCE_MS
        self._awaited: dict[Partition, Sequence[BrokerId]] = {}
        self._reported: set[tuple[BrokerId, ...]] = set()

    async def recover_all_logs(self) -> None:
        """Work until no log is doubtful. Cancellation: safe."""
        while doubtful := [partition for partition in self._replicas if partition.is_doubtful]:
            offset = self._services.metadata.image.offset
            self._awaited.clear()
            elected = [
                partition
                for partition in doubtful
                if self._is_elected_with_untrusted_log(partition)
            ]
            for first in range(0, len(elected), _PARTITIONS_AT_ONCE):
                await self._try_recover_logs_and_lead(
                    elected[first : first + _PARTITIONS_AT_ONCE]
                )
            if not self._should_wait_for_offline_replicas:
                self._log_awaited_brokers(doubtful)
            await self._wait_for_metadata(offset)

    async def _wait_for_metadata(self, offset: Offset) -> None:
        deadline_ms = self._services.clock.monotonic_ms() + _ASK_AGAIN_MS
        await self._services.metadata.wait_until(
            lambda image: image.offset > offset, deadline_ms
        )

    @property
    def _should_wait_for_offline_replicas(self) -> bool:
        return self._services.clock.unadvanced_monotonic_ms() < self._patient_until_ms

    def _is_elected_with_untrusted_log(self, partition: Partition) -> bool:
        """Return True if the controller has elected this broker for a log that is still doubtful."""
        image = self._replicas.image
        state = None if image is None else image.partition(partition.topic_partition)
        is_leader = state is not None and state.leader == self._services.node_id
        return is_leader and partition.is_doubtful and not partition.deleted

    async def _try_recover_logs_and_lead(self, partitions: Sequence[Partition]) -> None:
        """Make one attempt to lead these partitions."""
        for partition, copies in (await self._query_replicas(partitions)).items():
            others = other_replicas(self._services, partition)
            silent = [broker_id for broker_id in others if broker_id not in copies]
            allows_loss = partition.log.config.unclean_leader_election_enable
            # A silent replica may have the only copy of committed records.
            if silent and (
                self._should_wait_for_offline_replicas
                or (partition.is_last_resort and not allows_loss)
            ):
                self._awaited[partition] = silent
            elif await self._copy_best_replica_log(
                partition, copies
            ) and self._is_elected_with_untrusted_log(partition):
                self._replicas.mark_log_trusted(partition)
                self._replicas.on_damaged_records_copied(partition)
        self._on_change()

    async def _query_replicas(
        self, partitions: Sequence[Partition]
    ) -> dict[Partition, dict[BrokerId, _ReplicaLogInfo]]:
        """Return the copies of the replicas that respond, with one request for each broker."""
        copies: dict[Partition, dict[BrokerId, _ReplicaLogInfo]] = {}
        hosted: dict[BrokerId, list[Partition]] = {}
        for partition in partitions:
            copies[partition] = {}
            for broker_id in other_replicas(self._services, partition):
                hosted.setdefault(broker_id, []).append(partition)
        for broker_id, broker_partitions in hosted.items():
            try:
                responses = await fetch_partitions_from_replica(
                    self._services, broker_partitions, broker_id, 0, END_EPOCH
                )
            except (ChannelClosed, KafkaError):
                continue
            for partition, response in responses.items():
                if response.diverging_epoch is not None:
                    copy = _ReplicaLogInfo(*response.diverging_epoch, response.log_start_offset)
                    copies[partition][broker_id] = copy
        return copies

    async def _copy_best_replica_log(
        self, partition: Partition, copies: Mapping[BrokerId, _ReplicaLogInfo]
    ) -> bool:
        """Copy the best log, and the next one if that is damaged; return False after a failure."""
        log = partition.log
        # A log whose records have all expired has no epoch, but is newer than one that ends earlier.
        start = max([log.log_start_offset, *(copy.start_offset for copy in copies.values())])
        for source, copy in sorted(copies.items(), key=lambda item: item[1], reverse=True):
            is_newer = copy[:2] > (log.last_epoch, log.log_end_offset)
            if copy.end_offset < start or not (is_newer or log.log_end_offset < start):
                continue
            try:
                await self._copy_log(partition, source, copy)
            except (ChannelClosed, KafkaError):
                self._awaited[partition] = [source]
                return False
            message = "%s now ends at offset %d, after copying from broker %d"
            logger.warning(message, log.name, log.log_end_offset, source)
        return True

    async def _copy_log(
        self, partition: Partition, source: BrokerId, copy: _ReplicaLogInfo
    ) -> None:
        """Copy another replica's log up to its end, or up to records that it cannot read."""
        log = partition.log
        follower = PartitionFollower(log, leader_id=source, leader_epoch=copy.last_epoch)
        while True:
            before = log.log_end_offset, log.last_epoch
            fetched = await fetch_partition_from_replica(
                self._services, partition, source, *before
            )
            # The controller may have elected another leader during the fetch.
            if not self._is_elected_with_untrusted_log(partition):
                raise KafkaError(ErrorCode.OPERATION_NOT_ATTEMPTED)
            if fetched.diverging_epoch is not None:
                follower.truncate_to_diverging_epoch(*fetched.diverging_epoch)
            elif fetched.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
                follower.maybe_restart_at_leader_log_start(fetched.log_start_offset)
            elif fetched.error_code not in (ErrorCode.NONE, ErrorCode.CORRUPT_MESSAGE):
                raise KafkaError(ErrorCode(fetched.error_code))
            else:
                batches = received_batches(fetched)
                follower.append_fetched_batches(
                    batches, fetched.high_watermark, fetched.log_start_offset
                )
            if (log.log_end_offset, log.last_epoch) == before:
                return

    def _log_awaited_brokers(self, doubtful_partitions: Sequence[Partition]) -> None:
        """Print one line for each set of brokers that partitions wait for."""
        image = self._services.metadata.image
        names: dict[tuple[BrokerId, ...], list[str]] = {}
        for partition in doubtful_partitions:
            awaited = self._awaited.get(partition, ())
            state = image.partition(partition.topic_partition)
            if state is not None and not state.has_leader:
                awaited = state.isr or state.elr or state.last_known_elr
            if down := sorted(
                broker for broker in awaited if not image.is_broker_active(broker)
            ):
                names.setdefault(tuple(down), []).append(partition.log.name)
        for brokers, logs in names.items():
            if brokers not in self._reported and self._services.node_id not in brokers:
                self._reported.add(brokers)
                more = len(logs) - _NAMES_MAX
                logger.warning(
                    "waiting for %s, which may have newer records of %s%s. Start each missing "
                    "broker, with an empty data directory if its files are lost. To go on without "
                    "its records, set unclean.leader.election.enable=true for the topics.",
                    named(brokers),
                    ", ".join(logs[:_NAMES_MAX]),
                    f" and {more} more" if more > 0 else "",
                )
