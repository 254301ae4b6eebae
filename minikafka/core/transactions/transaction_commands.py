"""The commands of the transaction coordinator, and its results, as plain values.

Errors are raised as KafkaError. Handlers translate them for older versions (KIP-588).
"""

from typing import NamedTuple

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import ProducerId, TopicPartition
from minikafka.core.transactions.metadata import NO_PRODUCER_EPOCH, NO_PRODUCER_ID
lazy from minikafka.core.config.values import BrokerConfig


class ProducerIdentity(NamedTuple):
    """A producer id and its epoch."""

    producer_id: ProducerId
    epoch: int


NOBODY = ProducerIdentity(NO_PRODUCER_ID, NO_PRODUCER_EPOCH)


class ProducerIdNeeded(Exception):
    """The command needs a new producer id; call again with one.

    If the second call does not need the id after all, it is lost, which is harmless.
    """


class TransactionLimits(Struct, frozen=True):
    """The broker configs for transactions.

    Attributes:
        timeout_max_ms: transaction.max.timeout.ms.
        abort_interval_ms: transaction.abort.timed.out.transaction.cleanup.interval.ms.
        expiration_ms: transactional.id.expiration.ms.
        expiry_interval_ms: transaction.remove.expired.transaction.cleanup.interval.ms.
    """

    timeout_max_ms: int = 900_000
    abort_interval_ms: int = 10_000
    expiration_ms: int = 604_800_000
    expiry_interval_ms: int = 3_600_000

    @classmethod
    def from_config(cls, config: BrokerConfig) -> TransactionLimits:
        """Return the limits of a broker."""
        return cls(
            config.transaction_max_timeout_ms,
            config.get_int("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
            config.transactional_id_expiration_ms,
            config.get_int("transaction.remove.expired.transaction.cleanup.interval.ms"),
        )


class InitProducerId(Struct, frozen=True):
    """Assign a transactional id to a producer.

    `expected` is the identity that the producer has (KIP-360), None for a new producer.
    """

    transactional_id: str
    timeout_ms: int
    expected: ProducerIdentity | None = None


class Initialized(NamedTuple):
    """The producer's new identity, or CONCURRENT_TRANSACTIONS if it must retry."""

    error: ErrorCode
    identity: ProducerIdentity = NOBODY


class AddPartitions(Struct, frozen=True):
    """Add partitions to a transaction, or verify that they are part of it.

    `version` is the transaction.version that the producer uses.
    """

    transactional_id: str
    producer: ProducerIdentity
    partitions: tuple[TopicPartition, ...]
    version: int = 0


class EndTransaction(Struct, frozen=True):
    """Commit or abort a transaction; `version` as for `AddPartitions`."""

    transactional_id: str
    producer: ProducerIdentity
    committed: bool
    version: int = 0


class ListedTransaction(NamedTuple):
    """One entry of ListTransactions."""

    transactional_id: str
    producer_id: ProducerId
    state: str
