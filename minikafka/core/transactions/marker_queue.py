"""The markers that remain to be written for decided transactions, and how to handle errors.

The coordinator sends markers to partition leaders until every partition of the transaction has
its marker. Meanwhile leaders may change, and partitions may be deleted. Counterpart:
TransactionMarkerChannelManager, TransactionMarkerRequestCompletionHandler. KIP-98.
"""

from collections.abc import Callable, Iterable, Mapping
from enum import Enum

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_LEADER, BrokerId, ProducerId, TopicPartition
from minikafka.core.transactions.metadata import TransactionMetadata, TransactionState


class PendingMarkers(Struct, frozen=True):
    """The markers to write for one decided transaction.

    `producer_epoch` is the epoch of the decision, which the markers have as well.
    """

    transactional_id: str
    producer_id: ProducerId
    producer_epoch: int
    committed: bool
    partitions: tuple[TopicPartition, ...]
    version: int

    @classmethod
    def from_metadata(cls, transactional_id: str, metadata: TransactionMetadata) -> PendingMarkers:
        """Return the markers for a decision."""
        return cls(
            transactional_id,
            metadata.producer_id,
            metadata.producer_epoch,
            metadata.state is TransactionState.PREPARE_COMMIT,
            metadata.topic_partitions,
            metadata.client_transaction_version,
        )


class MarkerOutcome(Enum):
    """The next action after the response of a partition leader."""

    WRITTEN = "written"
    AGAIN = "again"
    """Retry after a moment, with the current leader."""
    NEEDLESS = "needless"
    """The partition cannot have markers."""
    FENCED = "fenced"
    """Another broker coordinates the transactional id now: send no more markers for it."""


_OUTCOMES: Mapping[ErrorCode, MarkerOutcome] = frozendict(
    {
        ErrorCode.NONE: MarkerOutcome.WRITTEN,
        ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT: MarkerOutcome.NEEDLESS,
        ErrorCode.INVALID_PRODUCER_EPOCH: MarkerOutcome.FENCED,
        ErrorCode.TRANSACTION_COORDINATOR_FENCED: MarkerOutcome.FENCED,
    }
)


def marker_outcome_for_error(error: ErrorCode) -> MarkerOutcome:
    """Return the next action after an error code; all errors outside the table are retried."""
    return _OUTCOMES.get(error, MarkerOutcome.AGAIN)


def group_by_leader(
    partitions: Iterable[TopicPartition], leader_of: Callable[[TopicPartition], BrokerId | None]
) -> tuple[Mapping[BrokerId, tuple[TopicPartition, ...]], tuple[TopicPartition, ...]]:
    """Group partitions by leader; return the groups, and the partitions that no longer exist.

    Args:
        leader_of: returns NO_LEADER if the partition has no leader, None if it does not exist.
            Partitions without a leader are in neither result, because they must wait.
    """
    groups: dict[BrokerId, list[TopicPartition]] = {}
    deleted = []
    for partition in partitions:
        leader = leader_of(partition)
        if leader is None:
            deleted.append(partition)
        elif leader != NO_LEADER:
            groups.setdefault(leader, []).append(partition)
    return {leader: tuple(group) for leader, group in sorted(groups.items())}, tuple(deleted)
