"""Asks the transaction coordinator whether a partition is part of a producer's transaction.

A late batch, which arrives after the markers of its transaction, would open a transaction that
nothing ends. The last stable offset would then stop, and read_committed consumers with it. So a
leader whose log has no open transaction of the producer asks the coordinator before it appends.
Counterpart: AddPartitionsToTxnManager,
ReplicaManager.maybeSendPartitionsToTransactionCoordinator. KIP-890: part 1 verifies; from
Produce 12 on, part 2 adds the partition to the transaction.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypeAlias

from minikafka.broker.coordinators.transaction_registry import TransactionCoordinatorRegistry
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import wait_for
from minikafka.broker.services import Channels
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, ProducerId, TopicPartition
from minikafka.core.wire.shapes import build_request, group_entries_by_topic
from minikafka.core.wire.versions import ApiKey

_ADD_VERSION = 5
_ABORTABLE_FROM = 11
ADDS_FROM = 12
"""The version of Produce from which a request adds its partitions to the transaction."""
_AGAIN = (
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NETWORK_EXCEPTION,
)
_NOT_ADDED = "Partition was not added to the transaction"

Sender: TypeAlias = tuple[int, str]
"""A connection id and a transactional id."""


class TransactionUnverified(KafkaError):
    """The coordinator did not confirm the transaction of a batch. Clients see the message."""


class UnverifiedTransaction(NamedTuple):
    """A transaction that was not open in the leader's log when a batch of it arrived."""

    partition: Partition
    producer_id: ProducerId
    producer_epoch: int
    last_offset: Offset
    """The producer's last offset in this partition, possibly a marker; -1 if it has none."""
    is_fenced: bool = False
    """The log has a later epoch of the producer, so the coordinator need not be asked."""

    def check_not_ended(self) -> None:
        """Refuse the batch if a transaction of the producer has ended since the batch arrived.

        Another broker may have led meanwhile, and written the marker.

        This is for producers whose transactions share an epoch. Otherwise the marker of the
        batch's own transaction has a later epoch and fences the batch, and a marker with the same
        epoch ends the transaction before it (KIP-890).

        Raises:
            KafkaError: INVALID_TXN_STATE.
        """
        leader = self.partition.leader
        if leader is None:
            return
        entry = leader.log.producers.entries.get(self.producer_id)
        if entry is None or entry.transaction_start is not None:
            return
        if entry.last_offset != self.last_offset:
            raise TransactionUnverified(ErrorCode.INVALID_TXN_STATE, _NOT_ADDED)


def transaction_to_verify(
    partition: Partition, producer_id: ProducerId, producer_epoch: int
) -> UnverifiedTransaction | None:
    """Return the transaction to verify; None if it is open or this broker does not lead."""
    leader = partition.leader
    if leader is None:
        return None
    entry = leader.log.producers.entries.get(producer_id)
    if entry is not None and entry.transaction_start is not None and entry.producer_epoch == producer_epoch:
        return None
    last_offset = -1 if entry is None else entry.last_offset
    is_fenced = entry is not None and entry.producer_epoch > producer_epoch
    return UnverifiedTransaction(partition, producer_id, producer_epoch, last_offset, is_fenced)


class TransactionVerifier:
    """Verifies transactions, and keeps the batches of each sender in order.

    Kafka handles one request of a connection at a time. minikafka handles several, so the next
    batch could overtake one whose transaction is being verified. A retry on a new connection does
    not wait, because the first attempt may be stuck at a frozen coordinator.
    """

    def __init__(self, channels: Channels, transactions: TransactionCoordinatorRegistry) -> None:
        self._channels = channels
        self._transactions = transactions
        self._last: dict[Sender, Deferred[None]] = {}

    def has_pending_batch(self, sender: Sender) -> bool:
        """Return True if an earlier batch of the sender is not appended yet."""
        return sender in self._last

    def enqueue_produce_request(self, sender: Sender) -> tuple[Deferred[None] | None, Deferred[None]]:
        """Return the earlier batch to wait for, or None, and the value for `dequeue_produce_request`."""
        earlier = self._last.get(sender)
        request_done = Deferred[None]()
        self._last[sender] = request_done
        return earlier, request_done

    def dequeue_produce_request(self, sender: Sender, request_done: Deferred[None]) -> None:
        """Let the next batch continue."""
        if self._last.get(sender) is request_done:
            del self._last[sender]
        request_done.set_result(None)

    async def verify_with_coordinator(
        self, transactional_id: str, to_verify: Sequence[UnverifiedTransaction], api_version: int
    ) -> Mapping[TopicPartition, KafkaError]:
        """Return the partitions that the producer must not write to, each with its error.

        Args:
            to_verify: the unverified transactions of one producer.
            api_version: the version of Produce.
        """
        if any(transaction.is_fenced for transaction in to_verify):
            fenced = KafkaError(ErrorCode.INVALID_PRODUCER_EPOCH)
            others = [transaction for transaction in to_verify if not transaction.is_fenced]
            refusals = await self.verify_with_coordinator(transactional_id, others, api_version) if others else {}
            return {
                **refusals,
                **{transaction.partition.topic_partition: fenced for transaction in to_verify if transaction.is_fenced},
            }
        partitions = [transaction.partition.topic_partition for transaction in to_verify]
        try:
            adds = api_version >= ADDS_FROM
            codes = await self._send_add_partitions(transactional_id, to_verify[0], partitions, verify_only=not adds)
        except ChannelClosed:
            codes = dict.fromkeys(partitions, ErrorCode.NETWORK_EXCEPTION)
        except KafkaError as error:
            codes = dict.fromkeys(partitions, error.code)
        return {
            partition: _error_for_producer(codes.get(partition, ErrorCode.UNKNOWN_SERVER_ERROR), api_version)
            for partition in partitions
            if codes.get(partition) is not ErrorCode.NONE
        }

    async def _send_add_partitions(
        self,
        transactional_id: str,
        producer: UnverifiedTransaction,
        partitions: Sequence[TopicPartition],
        *,
        verify_only: bool,
    ) -> Mapping[TopicPartition, ErrorCode]:
        coordinator_id = self._transactions.coordinator_of(transactional_id)
        if coordinator_id is None:
            raise KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        transaction = {
            "transactional_id": transactional_id,
            "producer_id": producer.producer_id,
            "producer_epoch": producer.producer_epoch,
            "verify_only": verify_only,
            "topics": group_entries_by_topic(partitions),
        }
        request = build_request(ApiKey.ADD_PARTITIONS_TO_TXN, _ADD_VERSION, {"transactions": [transaction]})
        # DIVERGENCE(verifications-at-once): Kafka waits for the response to its last request.
        channel = self._channels.to_broker(coordinator_id, "verification")
        answer = await wait_for(channel.request(ApiKey.ADD_PARTITIONS_TO_TXN, _ADD_VERSION, request))
        if answer.error_code:
            raise KafkaError(int(answer.error_code))
        return {
            TopicPartition(topic.name, result.partition_index): ErrorCode(int(result.partition_error_code))
            for transaction_result in answer.results_by_transaction
            for topic in transaction_result.topic_results
            for result in topic.results_by_partition
        }


def _error_for_producer(code: ErrorCode, api_version: int) -> KafkaError:
    """Return the error that makes the producer retry, abort, or stop as fenced.

    DIVERGENCE(verified-together): the error depends on the version of this request alone.
    """
    if code is ErrorCode.CONCURRENT_TRANSACTIONS and api_version >= ADDS_FROM:
        return KafkaError(code)
    if code in _AGAIN:
        return TransactionUnverified(
            ErrorCode.NOT_ENOUGH_REPLICAS,
            f"Unable to verify the partition has been added to the transaction. Underlying error: {code.name}",
        )
    if code is ErrorCode.TRANSACTION_ABORTABLE and api_version < _ABORTABLE_FROM:
        return TransactionUnverified(ErrorCode.INVALID_TXN_STATE, _NOT_ADDED)
    fenced = code is ErrorCode.PRODUCER_FENCED
    return KafkaError(ErrorCode.INVALID_PRODUCER_EPOCH if fenced else code)
