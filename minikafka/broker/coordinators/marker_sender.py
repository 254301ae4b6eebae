"""Sends the markers of a decided transaction until every partition has its marker.

Each decision has one task. The task sends the markers to the current leaders of the partitions,
and repeats the request after a pause for partitions that failed. The task ends with its
coordinator; the next coordinator starts again. Counterpart: TransactionMarkerChannelManager.
KIP-98.
"""

from collections.abc import Sequence
from typing import Any, override

from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.purgatory import Condition, DelayedOperation, wait_for
from minikafka.broker.services import BrokerServices
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import BrokerId, LeaderEpoch, TopicPartition
from minikafka.core.transactions.marker_queue import (
    MarkerOutcome,
    PendingMarkers,
    group_by_leader,
    marker_outcome_for_error,
)
from minikafka.core.transactions.transaction_coordinator import TransactionCoordinator
from minikafka.core.wire.shapes import build_request, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey

_MARKERS_VERSION = 2
_PAUSE_MS = 50
_PAUSE_MAX_MS = 1_000


class _NextWakeUp(DelayedOperation):
    """Ends at the next notification of its condition, or at its deadline."""

    __slots__ = ("answer",)

    def __init__(self) -> None:
        super().__init__()
        self.answer: Deferred[None] = Deferred()

    @override
    def try_complete(self) -> bool:
        self.answer.set_result(None)
        return True

    @override
    def expire(self) -> None:
        self.answer.set_result(None)


class MarkerSender:
    """Sends the markers of one decision.

    Args:
        traffic: notified whenever this broker sends the markers of any transaction.
    """

    def __init__(
        self,
        services: BrokerServices,
        runner: CoordinatorRunner[TransactionCoordinator],
        owed_markers: PendingMarkers,
        coordinator_epoch: LeaderEpoch,
        traffic: Condition,
    ) -> None:
        self._traffic = traffic
        self._services = services
        self._runner = runner
        self._owed = owed_markers
        self._coordinator_epoch = coordinator_epoch

    async def send_markers_and_complete(self) -> None:
        """Send all markers and complete the transaction; stop if the coordinator moves."""
        runner = self._runner
        owed = self._owed
        await self._delay_markers()
        if runner.closed:
            return
        left = owed.partitions
        pause_ms = _PAUSE_MS
        while left:
            self._traffic.notify_watchers()
            partitions_by_leader, gone = group_by_leader(left, self._leader_of)
            outcomes = dict.fromkeys(gone, MarkerOutcome.NEEDLESS)
            answers = [
                (partitions, self._send_markers(leader, partitions))
                for leader, partitions in partitions_by_leader.items()
            ]
            for partitions, answer in answers:
                outcomes.update(await _await_outcomes(partitions, answer))
            if runner.closed or MarkerOutcome.FENCED in outcomes.values():
                return
            left = tuple(
                partition for partition in left if outcomes.get(partition, MarkerOutcome.AGAIN) is MarkerOutcome.AGAIN
            )
            if left:
                runner.coordinator.set_partitions_awaiting_markers(owed, left)
                pause_ms = await self._sleep_and_increase_backoff(pause_ms)
        while not await self._try_complete_transaction():
            if self._services.config.shortcuts_enable:
                # DIVERGENCE(completion-retried-soon): Kafka can wait much longer.
                pause_ms = await self._sleep_and_increase_backoff(pause_ms)
            else:
                await self._wait_for_other_markers()

    async def _delay_markers(self) -> None:
        services = self._services
        if services.races is not None and self._owed.committed:
            await services.races.hold_markers(self._owed, services.purgatory, services.clock.monotonic_ms())
        if delay_ms := services.config.transaction_marker_delay_ms:
            await services.purgatory.sleep(delay_ms)

    async def _wait_for_other_markers(self) -> None:
        """Wait as long as Kafka does before it appends a refused completion again.

        Kafka queues the retry for the thread that sends markers, but does not wake that thread.
        It sleeps until it has other markers to send, or for request.timeout.ms.
        """
        services = self._services
        wake_up = _NextWakeUp()
        deadline_ms = services.clock.monotonic_ms() + services.config.request_timeout_ms
        services.purgatory.watch(wake_up, [self._traffic], deadline_ms)
        await wait_for(wake_up.answer)

    async def _try_complete_transaction(self) -> bool:
        """Let the coordinator complete the transaction; return False if that must be tried again."""
        owed = self._owed
        try:
            await wait_for(
                self._runner.run_write_operation(lambda machine, now: machine.complete_transaction(owed, now))
            )
        except KafkaError as error:
            return error.code is ErrorCode.NOT_COORDINATOR
        return True

    def _leader_of(self, partition: TopicPartition) -> BrokerId | None:
        # A new coordinator has applied all metadata that its predecessor had. So a partition
        # that is not in the image was deleted, and will not appear later.
        state = self._services.metadata.image.partition(partition)
        return None if state is None else state.leader

    def _send_markers(self, leader: BrokerId, partitions: Sequence[TopicPartition]) -> Deferred[Any]:
        owed = self._owed
        marker = {
            "producer_id": owed.producer_id,
            "producer_epoch": owed.producer_epoch,
            "transaction_result": owed.committed,
            "topics": group_entries_by_topic(partitions, partitions_field="partition_indexes"),
            "coordinator_epoch": self._coordinator_epoch,
            "transaction_version": owed.version,
        }
        request = build_request(ApiKey.WRITE_TXN_MARKERS, _MARKERS_VERSION, {"markers": [marker]})
        channel = self._services.channels.to_broker(leader, "markers")
        return channel.request(ApiKey.WRITE_TXN_MARKERS, _MARKERS_VERSION, request)

    async def _sleep_and_increase_backoff(self, pause_ms: int) -> int:
        """Wait, and return the length of the next pause."""
        await self._services.purgatory.sleep(pause_ms)
        return min(2 * pause_ms, _PAUSE_MAX_MS)


async def _await_outcomes(
    partitions: Sequence[TopicPartition], answer: Deferred[Any]
) -> dict[TopicPartition, MarkerOutcome]:
    try:
        response = await wait_for(answer)
    except ChannelClosed, KafkaError:
        return dict.fromkeys(partitions, MarkerOutcome.AGAIN)
    return {
        TopicPartition(topic.name, partition.partition_index): marker_outcome_for_error(
            ErrorCode(int(partition.error_code))
        )
        for marker in response.markers
        for topic in marker.topics
        for partition in topic.partitions
    }
