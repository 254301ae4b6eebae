"""Requests ISR changes from the controller, one request for each partition at a time.

The ISR changes only when the controller's record arrives through the metadata log (KIP-497).
Counterparts: kafka.server.AlterPartitionManager, kafka.cluster.Partition.

Rules of this file
    isr-request-stays-pending: A request that may have been granted stays pending until its
        record arrives; the high watermark waits for every replica that could be elected.
    isr-request-dropped-if-refused: The leader drops a request only if the controller has
        refused it definitively.
    isr-request-retried: If no response arrives, the leader sends the same request again.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Any, TypeAlias

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.core.base.clock import Clock, Timer
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicPartition
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.wire.shapes import build_request
from minikafka.core.wire.versions import ApiKey

Considered: TypeAlias = Callable[[Partition, PartitionLeader, IsrRequest | None, int], None]
logger = logging.getLogger(__name__)
VERSION = 3
RETRY_MS = 50

_NOT_GRANTED = frozenset({ErrorCode.OPERATION_NOT_ATTEMPTED, ErrorCode.INELIGIBLE_REPLICA})
"""The controller has the same state of the partition as the leader, and refused the change."""
_AWAIT_RECORD = frozenset(
    {
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.INVALID_UPDATE_VERSION,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.NEW_LEADER_ELECTED,
    }
)
"""The controller has newer metadata than this broker; its record will follow."""


class IsrChanges:
    """Sends AlterPartition for the partitions that this broker leads.

    Args:
        send: sends one request to the active controller.
        broker_epoch: returns the epoch of this broker's registration; -1 before there is one.
        call_later: calls a function after a number of seconds, as an event loop does.
        on_considered: called with the ISR that a leader is about to request, or None if the
            present ISR is right, and with the monotonic milliseconds.
    """

    def __init__(
        self,
        node_id: int,
        clock: Clock,
        *,
        send: Callable[[ApiKey, int, object], Deferred[Any]],
        broker_epoch: Callable[[], int],
        call_later: Callable[[float, Callable[[], None]], Timer],
        on_considered: Considered | None = None,
    ) -> None:
        self._node_id = node_id
        self._clock = clock
        self._send = send
        self._broker_epoch = broker_epoch
        self._call_later = call_later
        self._on_considered = on_considered
        self._retries: dict[TopicPartition, Timer] = {}
        self._closed = False

    def close(self) -> None:
        """Stop sending requests."""
        self._closed = True
        for retry in self._retries.values():
            retry.cancel()
        self._retries.clear()

    def consider(self, partition: Partition) -> None:
        """Request another ISR, if the leader needs one."""
        leader = partition.leader
        if leader is None or self._broker_epoch() < 0:
            return
        now_ms = self._clock.steady_ms()
        change = leader.isr_change(now_ms)
        if self._on_considered is not None:
            self._on_considered(partition, leader, change, now_ms)
        if change is None:
            return
        try:
            self._ask(partition, leader, change)
        except KafkaError as error:
            # The request was not sent. The next fetch or check tries again.
            logger.debug("%s: an ISR is not asked for: %s", leader.log.partition, error)
            return
        leader.pending_isr = change.isr

    def _ask(self, partition: Partition, leader: PartitionLeader, change: IsrRequest) -> None:
        request = self._request(partition, change)
        answer = self._send(ApiKey.ALTER_PARTITION, VERSION, request)
        answer.on_done(lambda done: self._answered(partition, leader, change, done))

    def _request(self, partition: Partition, change: IsrRequest) -> object:
        members = [
            {
                "broker_id": broker_id,
                "broker_epoch": self._broker_epoch() if broker_id == self._node_id else epoch,
            }
            for broker_id, epoch in zip(change.isr, change.broker_epochs, strict=True)
        ]
        asked = {
            "partition_index": partition.topic_partition.partition,
            "leader_epoch": change.leader_epoch,
            "new_isr_with_epochs": members,
            "leader_recovery_state": 0,
            "partition_epoch": change.partition_epoch,
        }
        return build_request(
            ApiKey.ALTER_PARTITION,
            VERSION,
            {
                "broker_id": self._node_id,
                "broker_epoch": self._broker_epoch(),
                "topics": [{"topic_id": partition.topic_id, "partitions": [asked]}],
            },
        )

    def _answered(
        self,
        partition: Partition,
        leader: PartitionLeader,
        change: IsrRequest,
        done: Deferred[Any],
    ) -> None:
        """Drop the request, wait for its record, or send it again."""
        code = _code(done)
        if code in _AWAIT_RECORD or not _is_pending(partition, leader, change):
            return
        logger.debug("%s: no other ISR yet: %s", leader.log.partition, code.name)
        if code in _NOT_GRANTED:
            leader.pending_isr = None
        else:
            self._ask_later(partition, leader, change)

    def _ask_later(
        self, partition: Partition, leader: PartitionLeader, change: IsrRequest
    ) -> None:
        if self._closed:
            return
        name = partition.topic_partition
        old = self._retries.pop(name, None)
        if old is not None:
            old.cancel()

        def again() -> None:
            self._retries.pop(name, None)
            if _is_pending(partition, leader, change):
                try:
                    self._ask(partition, leader, change)
                except KafkaError:
                    self._ask_later(partition, leader, change)

        self._retries[name] = self._call_later(RETRY_MS / 1000, again)


def _is_pending(partition: Partition, leader: PartitionLeader, change: IsrRequest) -> bool:
    """Return True if no record has answered the request yet."""
    return (
        partition.leader is leader
        and leader.pending_isr is not None
        and leader.partition_epoch == change.partition_epoch
    )


def _code(done: Deferred[Any]) -> ErrorCode:
    """Return the error code of the only partition in the response."""
    try:
        response = done.result()
    except ChannelClosed:
        return ErrorCode.NETWORK_EXCEPTION
    except KafkaError as error:
        return error.code
    code = ErrorCode(int(response.error_code.value))
    for topic in response.topics:
        for result in topic.partitions:
            code = ErrorCode(int(result.error_code.value)) if result.error_code else code
    return code
