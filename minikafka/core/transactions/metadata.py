"""The state of one transactional id, and the steps that change it.

Each step returns a new value. The callers decide whether a step is allowed; this module only
checks the order of the states. Counterparts: TransactionState, TransactionMetadata,
TxnTransitMetadata. KIP-98, KIP-360, KIP-890.
"""

from collections.abc import Iterable, Mapping
from enum import IntEnum

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.errors import BrokerBug, ErrorCode, KafkaError
from minikafka.core.base.ids import NO_TIMESTAMP, ProducerId, TopicPartition


class TransactionState(IntEnum):
    """The state of a transaction, with the numbers in the log."""

    EMPTY = 0
    """No transaction yet with this producer epoch."""
    ONGOING = 1
    """Partitions were added; the producer may write to them."""
    PREPARE_COMMIT = 2
    """The commit is decided and final; the markers are being written."""
    PREPARE_ABORT = 3
    """The abort is decided and final; the markers are being written."""
    COMPLETE_COMMIT = 4
    """Committed, and all markers are written."""
    COMPLETE_ABORT = 5
    """Aborted, and all markers are written."""
    DEAD = 6
    """The transactional id was unused for too long and is being deleted. Never in the log."""
    PREPARE_EPOCH_FENCE = 7
    """Kafka's state before an abort by the coordinator; minikafka needs no such state."""

    @property
    def wire_name(self) -> str:
        """The name in requests and responses, for example `PrepareCommit`."""
        return "".join(word.capitalize() for word in self.name.split("_"))


_S = TransactionState
PREPARED = (_S.PREPARE_COMMIT, _S.PREPARE_ABORT)
"""Decided, but not all markers are written."""
ENDED = (_S.EMPTY, _S.COMPLETE_COMMIT, _S.COMPLETE_ABORT)
"""No transaction is ongoing: a new one may begin, and the id may expire."""

PREVIOUS: Mapping[TransactionState, tuple[TransactionState, ...]] = frozendict(
    {
        _S.EMPTY: ENDED,
        _S.ONGOING: (_S.ONGOING, *ENDED),
        _S.PREPARE_COMMIT: (_S.ONGOING,),
        # KIP-890: a producer may abort an empty transaction, to get a new epoch.
        _S.PREPARE_ABORT: (_S.ONGOING, _S.PREPARE_EPOCH_FENCE, *ENDED),
        _S.COMPLETE_COMMIT: (_S.PREPARE_COMMIT,),
        _S.COMPLETE_ABORT: (_S.PREPARE_ABORT,),
        _S.DEAD: ENDED,
        _S.PREPARE_EPOCH_FENCE: (_S.ONGOING,),
    }
)
"""The valid previous states of each state."""


def check_transition(previous_state: TransactionState, state: TransactionState) -> None:
    """Raise BrokerBug if `state` must not follow `previous_state`."""
    if previous_state not in PREVIOUS[state]:
        raise BrokerBug(f"a transaction must not change from {previous_state.wire_name} to {state.wire_name}")


NO_PRODUCER_ID: ProducerId = -1
NO_PRODUCER_EPOCH = -1
EPOCH_MAX = 0x7FFF
"""The epoch that is reserved for fencing; producers get epochs below it."""
V2 = 2
"""The transaction.version from which each transaction has its own epoch (KIP-890)."""


def epoch_is_exhausted(epoch: int) -> bool:
    """Return True if no producer can get the epoch after this one."""
    return epoch >= EPOCH_MAX - 1


class TransactionMetadata(Struct, frozen=True):
    """The state of one transactional id; times are wall-clock, -1 for none.

    Attributes:
        producer_epoch: -1 until a producer is initialized.
        last_producer_epoch: the previous epoch, if its owner may retry with it (KIP-360). Not
            in the log, and therefore -1 for a new coordinator.
        previous_producer_id: the producer id before the last step.
        next_producer_id: the producer id that the owner has received because the epochs of
            `producer_id` are exhausted (KIP-890); otherwise -1.
        topic_partitions: the partitions of the transaction, sorted by name.
        client_transaction_version: the transaction.version of the client's last request.
    """

    producer_id: ProducerId
    timeout_ms: int
    producer_epoch: int = NO_PRODUCER_EPOCH
    last_producer_epoch: int = NO_PRODUCER_EPOCH
    previous_producer_id: ProducerId = NO_PRODUCER_ID
    next_producer_id: ProducerId = NO_PRODUCER_ID
    state: TransactionState = TransactionState.EMPTY
    topic_partitions: tuple[TopicPartition, ...] = ()
    start_timestamp_ms: int = NO_TIMESTAMP
    last_update_timestamp_ms: int = NO_TIMESTAMP
    client_transaction_version: int = 0

    @property
    def is_epoch_exhausted(self) -> bool:
        """True if the next producer needs another producer id."""
        return epoch_is_exhausted(self.producer_epoch)

    def with_bumped_epoch(self, timeout_ms: int, expected_epoch: int | None, timestamp_ms: int) -> TransactionMetadata:
        """Return the state with the next epoch, or with the current epoch if the owner retries.

        Args:
            expected_epoch: the epoch that the producer has (KIP-360); None for a new producer.

        Raises:
            KafkaError: PRODUCER_FENCED if another producer was initialized meanwhile.
        """
        last = NO_PRODUCER_EPOCH
        epoch = self.producer_epoch + 1
        if expected_epoch is not None:
            last = self.producer_epoch
            if self.producer_epoch not in (NO_PRODUCER_EPOCH, expected_epoch):
                if expected_epoch != self.last_producer_epoch:
                    raise KafkaError(ErrorCode.PRODUCER_FENCED)
                # A retry, because the response was lost. Another producer would have reset
                # `last_producer_epoch` to -1.
                epoch = self.producer_epoch
                last = self.last_producer_epoch
        return self._transition_to_empty(self.producer_id, epoch, last, timeout_ms, timestamp_ms)

    def with_new_producer_id(
        self, producer_id: ProducerId, timeout_ms: int, keeps_last_epoch: bool, timestamp_ms: int
    ) -> TransactionMetadata:
        """Return the state initialized with another producer id, at epoch 0.

        Args:
            keeps_last_epoch: the owner has sent its epoch, and may retry with it.
        """
        last = self.producer_epoch if keeps_last_epoch else NO_PRODUCER_EPOCH
        return self._transition_to_empty(producer_id, 0, last, timeout_ms, timestamp_ms)

    def _transition_to_empty(
        self, producer_id: ProducerId, epoch: int, last_epoch: int, timeout_ms: int, timestamp_ms: int
    ) -> TransactionMetadata:
        return self._transition_to(
            timestamp_ms,
            producer_id=producer_id,
            producer_epoch=epoch,
            last_producer_epoch=last_epoch,
            timeout_ms=timeout_ms,
            state=TransactionState.EMPTY,
            topic_partitions=(),
            start_timestamp_ms=NO_TIMESTAMP,
        )

    def with_partitions(
        self, partitions: Iterable[TopicPartition], version: int, timestamp_ms: int
    ) -> TransactionMetadata:
        """Return the state with more partitions; the first partitions begin the transaction."""
        begins = self.state in ENDED
        return self._transition_to(
            timestamp_ms,
            state=TransactionState.ONGOING,
            topic_partitions=tuple(sorted({*self.topic_partitions, *partitions})),
            start_timestamp_ms=timestamp_ms if begins else self.start_timestamp_ms,
            client_transaction_version=version,
        )

    def prepare_commit_or_abort(
        self, state: TransactionState, version: int, next_producer_id: ProducerId, timestamp_ms: int
    ) -> TransactionMetadata:
        """Return the state with the decision, and from version 2 on the next epoch (KIP-890).

        Args:
            next_producer_id: the producer id for the next transaction, if the epochs are exhausted; otherwise
                -1.
        """
        epoch = self.producer_epoch
        last = self.last_producer_epoch
        if version >= V2:
            epoch, last = min(epoch + 1, EPOCH_MAX), epoch
        never_began = self.state in ENDED
        return self._transition_to(
            timestamp_ms,
            state=state,
            producer_epoch=epoch,
            last_producer_epoch=last,
            next_producer_id=next_producer_id,
            start_timestamp_ms=timestamp_ms if never_began else self.start_timestamp_ms,
            client_transaction_version=version,
        )

    def prepare_fencing_abort(self, version: int, timestamp_ms: int) -> TransactionMetadata:
        """Return the state with the coordinator's abort, whose epoch fences the producer."""
        former = self
        # From version 2 on, every decision increases the epoch anyway.
        if version < V2:
            epoch = min(self.producer_epoch + 1, EPOCH_MAX)
            former = replace(self, producer_epoch=epoch, last_producer_epoch=NO_PRODUCER_EPOCH)
        return former.prepare_commit_or_abort(TransactionState.PREPARE_ABORT, version, NO_PRODUCER_ID, timestamp_ms)

    def complete_transaction(self, timestamp_ms: int) -> TransactionMetadata:
        """Return the state after all markers are written."""
        state = (
            TransactionState.COMPLETE_COMMIT
            if self.state is TransactionState.PREPARE_COMMIT
            else TransactionState.COMPLETE_ABORT
        )
        producer_id, epoch = self.next_producer_identity
        return self._transition_to(
            timestamp_ms,
            state=state,
            producer_id=producer_id,
            producer_epoch=epoch,
            next_producer_id=NO_PRODUCER_ID,
            topic_partitions=(),
        )

    @property
    def next_producer_identity(self) -> tuple[ProducerId, int]:
        """The producer id and epoch of the owner's next transaction."""
        if self.client_transaction_version >= V2 and self.next_producer_id != NO_PRODUCER_ID:
            return self.next_producer_id, 0
        return self.producer_id, self.producer_epoch

    def _transition_to(self, timestamp_ms: int, state: TransactionState, **changes: object) -> TransactionMetadata:
        check_transition(self.state, state)
        after = replace(self, state=state, last_update_timestamp_ms=timestamp_ms, **changes)
        return replace(after, previous_producer_id=self.producer_id)
