"""Requests ISR changes from the controller, in batches, with one request in flight.

The ISR changes only when the controller's record arrives through the metadata log (KIP-497).
Counterparts: kafka.server.AlterPartitionManager, kafka.cluster.Partition.

Rules of this file
    isr-request-stays-pending: A request that may have been granted stays pending until its
        record arrives; the high watermark waits for every replica that could be elected.
    isr-request-dropped-if-refused: The leader drops a request only if the controller has
        refused it definitively.
    isr-request-retried: If no response arrives, the leader sends the same request again.
"""

from collections.abc import Callable
from itertools import islice
from typing import Any, NamedTuple

from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.core.base.clock import Clock, Timer
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import TopicId
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.wire.shapes import Shape, build_request, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey

type Considered = Callable[[Partition, PartitionLeader, IsrRequest | None, int], None]
logger = BrokerLogger(__name__)
VERSION = 3
RETRY_MS = 50
PARTITIONS_MAX = 500
"""The most partitions in one request, so that the controller's other work waits only briefly."""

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


class _RequestedIsrChange(NamedTuple):
    """The ISR that the leader of one partition has requested."""

    partition: Partition
    leader: PartitionLeader
    request: IsrRequest

    @property
    def key(self) -> tuple[TopicId, int]:
        """Identifies the partition in a response."""
        return self.partition.topic_id, self.partition.topic_partition.partition

    @property
    def is_pending(self) -> bool:
        """True if no metadata record has answered the request yet."""
        return (
            self.partition.leader is self.leader
            and self.leader.pending_isr is not None
            and self.leader.partition_epoch == self.request.partition_epoch
        )


class AlterPartitionManager:
    """Sends AlterPartition for the partitions that this broker leads.

    Args:
        send: sends one request to the active controller.
        broker_epoch: returns the epoch of this broker's registration; -1 before there is one.
        call_later: calls a function after a number of seconds, as an event loop does.
        on_considered: called with the ISR that a leader is about to request, or None if the
            current ISR is right, and with the monotonic milliseconds.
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
        self._unsent: dict[Partition, _RequestedIsrChange] = {}
        self._is_in_flight = False
        self._retry: Timer | None = None
        self._closed = False

    def close(self) -> None:
        """Stop sending requests."""
        self._closed = True
        if self._retry is not None:
            self._retry.cancel()

    def maybe_request_change(self, partition: Partition) -> None:
        """Request another ISR, if the leader needs one."""
        leader = partition.leader
        if leader is None or self._broker_epoch() < 0:
            return
        now_ms = self._clock.unadvanced_monotonic_ms()
        change = leader.isr_change_to_request(now_ms)
        if self._on_considered is not None:
            self._on_considered(partition, leader, change, now_ms)
        if change is None:
            return
        # Set this first: the controller may elect a new member before this broker knows.
        leader.pending_isr = change.isr
        self._unsent[partition] = _RequestedIsrChange(partition, leader, change)
        self._send_next_alter_partition()

    def _send_next_alter_partition(self) -> None:
        """Send the oldest unsent changes, unless a response or a retry is awaited."""
        if self._is_in_flight or self._retry is not None or self._closed:
            return
        batch: list[_RequestedIsrChange] = []
        while self._unsent and not batch:
            oldest = list(islice(self._unsent, PARTITIONS_MAX))
            batch = [change for change in map(self._unsent.pop, oldest) if change.is_pending]
        if not batch:
            return
        self._is_in_flight = True
        try:
            response = self._send(ApiKey.ALTER_PARTITION, VERSION, self._build_request(batch))
        except KafkaError as error:
            response = Deferred()
            response.set_exception(error)
        response.on_done(lambda done: self._on_response(batch, done))

    def _build_request(self, batch: list[_RequestedIsrChange]) -> object:
        partitions = ((change.partition.topic_id, self._partition_fields(change)) for change in batch)
        return build_request(
            ApiKey.ALTER_PARTITION,
            VERSION,
            {
                "broker_id": self._node_id,
                "broker_epoch": self._broker_epoch(),
                "topics": group_entries_by_topic(partitions, "topic_id"),
            },
        )

    def _partition_fields(self, change: _RequestedIsrChange) -> Shape:
        request = change.request
        members = [
            {"broker_id": broker_id, "broker_epoch": self._broker_epoch() if broker_id == self._node_id else epoch}
            for broker_id, epoch in zip(request.isr, request.broker_epochs, strict=True)
        ]
        return {
            "partition_index": change.partition.topic_partition.partition,
            "leader_epoch": request.leader_epoch,
            "new_isr_with_epochs": members,
            "leader_recovery_state": 0,
            "partition_epoch": request.partition_epoch,
        }

    def _on_response(self, batch: list[_RequestedIsrChange], done: Deferred[Any]) -> None:
        self._is_in_flight = False
        for change, code in zip(batch, _error_codes(batch, done), strict=True):
            if code not in _AWAIT_RECORD and change.is_pending:
                self._on_failure(change, code)
        self._send_next_alter_partition()

    def _on_failure(self, change: _RequestedIsrChange, code: ErrorCode) -> None:
        """Drop a change that was refused; send any other again after a pause."""
        logger.debug("%s: the ISR change failed: %s", change.leader.log.partition, code.name)
        if code in _NOT_GRANTED:
            change.leader.pending_isr = None
            return
        # The controller may have granted the change, so it has to stay pending.
        self._unsent[change.partition] = change
        if self._retry is None and not self._closed:
            self._retry = self._call_later(RETRY_MS / 1000, self._on_backoff_elapsed)

    def _on_backoff_elapsed(self) -> None:
        self._retry = None
        self._send_next_alter_partition()


def _error_codes(batch: list[_RequestedIsrChange], done: Deferred[Any]) -> list[ErrorCode]:
    """Return the error code of each change in a request."""
    try:
        response = done.result()
    except ChannelClosed:
        return [ErrorCode.NETWORK_EXCEPTION] * len(batch)
    except KafkaError as error:
        return [error.code] * len(batch)
    codes = {
        (topic.topic_id, result.partition_index): ErrorCode(int(result.error_code.value))
        for topic in response.topics
        for result in topic.partitions
    }
    # A change that the response omits is sent again.
    default = ErrorCode(int(response.error_code.value) or ErrorCode.UNKNOWN_SERVER_ERROR)
    return [codes.get(change.key, default) for change in batch]
