"""One partition of `__transaction_state` that this broker leads, and its transactional ids.

DIVERGENCE(late-commit-stands): a decision stays in effect if its replication times out. Kafka
returns to the previous state.

Counterpart: TransactionStateManager. KIP-98.
"""

from functools import partial
from typing import Any, override

from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner, RecordFormat
from minikafka.broker.coordinators.marker_sender import MarkerSender
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, wait_for
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import BrokerServices
from minikafka.core.base.decisions import Decision
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.transactions.marker_queue import PendingMarkers
from minikafka.core.transactions.transaction_coordinator import TransactionCoordinator
from minikafka.core.transactions.transaction_records import decode_transaction, encode_transaction

# Kafka writes version 1 of the record from transaction.version 1 on.
_CODEC = RecordFormat(partial(encode_transaction, value_version=1), decode_transaction)
_MARKERS_AWAITED_MS = 100
"""Markers that take longer than this after their decision are stuck, for example because a replica has crashed."""


class TransactionCoordinatorRunner(CoordinatorRunner[TransactionCoordinator]):
    """Runs the transactional ids of one partition; see `CoordinatorRunner`.

    Args:
        leader_epoch: the leader epoch of this tenure. Markers carry it as the coordinator
            epoch.
        marker_traffic: shared by all transaction coordinators of the broker.
    """

    __slots__ = ("_completed", "_ending", "_marker_traffic", "_services", "leader_epoch")

    def __init__(
        self,
        partition: Partition,
        coordinator: TransactionCoordinator,
        replicas: ReplicaManager,
        services: BrokerServices,
        leader_epoch: LeaderEpoch,
        marker_traffic: Condition,
    ) -> None:
        self._marker_traffic = marker_traffic
        self._services = services
        self._ending: dict[str, tuple[PendingMarkers, int]] = {}
        self._completed = Condition(self)
        self.leader_epoch = leader_epoch
        super().__init__(
            partition,
            coordinator,
            _CODEC,
            replicas,
            commit_timeout_ms=services.config.request_timeout_ms,
        )

    @override
    def _visible_end_at_load(self) -> Offset:
        """Return the log end: TransactionStateManager does not look at the high watermark."""
        return self.partition.log.log_end_offset

    @override
    def _on_state_change(self, decision: Decision[Any] | None, answer: Deferred[Any] | None) -> None:
        for owed in self.coordinator.take_pending_markers():
            self._ending[owed.transactional_id] = owed, self._services.clock.monotonic_ms()
            self._services.work.run_until_stopped("markers", self._complete(owed))

    async def _complete(self, owed: PendingMarkers) -> None:
        sender = MarkerSender(self._services, self, owed, self.leader_epoch, self._marker_traffic)
        await sender.send_markers_and_complete()
        latest, _ = self._ending.get(owed.transactional_id, (None, 0))
        if latest is owed:
            del self._ending[owed.transactional_id]
            self._completed.notify_watchers()

    async def await_previous_transaction(self, transactional_id: str) -> None:
        """Wait briefly until the markers of a producer's last transaction are written, unless something delays them.

        DIVERGENCE(markers-awaited): Kafka responds at once with CONCURRENT_TRANSACTIONS, and the producer sleeps.
        """
        services = self._services
        if transactional_id not in self._ending or not services.config.shortcuts_enable:
            return
        if services.races is not None or services.config.transaction_marker_delay_ms or services.channels.are_delayed():
            return
        _, decided_ms = self._ending[transactional_id]
        await wait_for(
            services.purgatory.wait_until(
                lambda: transactional_id not in self._ending, [self._completed], decided_ms + _MARKERS_AWAITED_MS
            )
        )
