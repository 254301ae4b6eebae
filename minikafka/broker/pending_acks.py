"""Waits until the in-sync replicas have the batches of Produce requests with acks=-1.

Counterpart: kafka.server.DelayedProduce.
"""

from collections.abc import Iterable
from typing import override

from msgspec import Struct

from minikafka.broker.clients.write import Write
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import DelayedOperation, Purgatory
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import Offset
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.wire.produce import ProducePartitionResult


class PendingAck(Struct):
    """Appended batches of one partition, which the ISR may not have yet.

    Attributes:
        leader: the leader that has appended them, or a later one of the same tenure.
        required_offset: the high watermark at which all of them are committed.
        results: their entries in the responses and in the history of clients, which have no error until `fail` sets one.
    """

    partition: Partition
    leader: PartitionLeader
    required_offset: Offset
    results: list[ProducePartitionResult | Write]

    def is_complete(self) -> bool:
        """Return True if the outcome is known; a failure is then in the results."""
        leader = self.partition.leader
        if leader is not self.leader:
            if leader is None or leader.tenure is not self.leader.tenure:
                gone = self.partition.deleted and not self.partition.moved
                self.fail(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if gone else ErrorCode.NOT_LEADER_OR_FOLLOWER)
                return True
            # A new epoch of the same leader, for example after a replica was removed.
            self.leader = leader
        if self.leader.log.high_watermark < self.required_offset:
            return False
        if code := self.leader.acks_all_error_after_append():
            self.fail(code)
        return True

    def fail(self, code: ErrorCode) -> None:
        """Give all results this error."""
        for result in self.results:
            result.error_code = code


class _DelayedProduce[T](DelayedOperation):
    """Waits in the purgatory until the outcome of each ack is known."""

    __slots__ = ("_acks", "_value", "answer")

    def __init__(self, acks: list[PendingAck], value: T) -> None:
        super().__init__()
        self._acks = acks
        self._value = value
        self.answer: Deferred[T] = Deferred()

    @override
    def try_complete(self) -> bool:
        self._acks = [ack for ack in self._acks if not ack.is_complete()]
        if not self._acks:
            self.answer.set_result(self._value)
        return self.answer.done

    @override
    def expire(self) -> None:
        for ack in self._acks:
            ack.fail(ErrorCode.REQUEST_TIMED_OUT)
        self.answer.set_result(self._value)


def await_acks[T](acks: Iterable[PendingAck], value: T, purgatory: Purgatory, deadline_ms: int) -> Deferred[T] | None:
    """Return a deferred `value` that is set when each ack has its outcome, which may be a timeout.

    Return None if each has its outcome already.
    """
    incomplete = [ack for ack in acks if not ack.is_complete()]
    if not incomplete:
        return None
    operation = _DelayedProduce(incomplete, value)
    purgatory.watch(operation, [ack.partition.high_watermark_moved for ack in incomplete], deadline_ms)
    return operation.answer
