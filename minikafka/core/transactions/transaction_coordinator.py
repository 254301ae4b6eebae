"""The coordinator of the transactional ids in one partition of `__transaction_state`.

Pure: takes commands and returns decisions, as `core/groups/group_coordinator.py` does. A response is sent,
and markers are written, only after the decision is committed to the log. A transactional id has
at most one uncommitted step; later requests must wait. Counterpart: TransactionCoordinator,
TransactionStateManager. KIP-98, KIP-360, KIP-447, KIP-890.

Rules of this file
    outcome-decided-once: The decision to commit or abort a transaction never changes.
    decision-carried-out: A new coordinator completes every decision that it finds in the log.
    markers-for-committed-only: Markers are written only for decisions that are committed to the
        log, or that a new coordinator has loaded from it.
    markers-before-next-transaction: The next transaction begins only after all markers of the
        previous one are written.
"""

from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial

from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.event_reasons import TransactionReason
from minikafka.core.base.events import TransactionAborted, TransactionalIdExpired
from minikafka.core.base.ids import ProducerId, TopicPartition
from minikafka.core.transactions.ending import end_transaction
from minikafka.core.transactions.initializing import check_init_request, init_producer_id
from minikafka.core.transactions.marker_queue import PendingMarkers
from minikafka.core.transactions.metadata import ENDED, PREPARED, TransactionMetadata, TransactionState
from minikafka.core.transactions.transaction_commands import (
    AddPartitions,
    EndTransaction,
    Initialized,
    InitProducerId,
    ListedTransaction,
    ProducerIdentity,
    TransactionLimits,
)
from minikafka.core.transactions.transaction_records import TransactionRecord

# Transactional ids that expire in one batch, and the pause before the next batch.
_EXPIRED_MAX = 100
_EXPIRED_PAUSE_MS = 100


class TransactionCoordinator:
    """The coordinator of one partition's transactional ids.

    Args:
        version: returns the cluster's transaction.version, which determines how the
            coordinator aborts.

    Attributes:
        on_command: called for each valid EndTransaction before it is decided; for checks.
    """

    def __init__(self, limits: TransactionLimits, version: Callable[[], int]) -> None:
        self._limits = limits
        self._version = version
        self._known: dict[str, TransactionMetadata] = {}
        # Invariant: each transactional id has at most one pending transition.
        self._pending: dict[str, None] = {}
        self._owed: dict[str, PendingMarkers] = {}
        # The partitions of decided transactions that still lack their marker, if some have it.
        self._unmarked: dict[str, tuple[TopicPartition, ...]] = {}
        self._is_loaded = False
        self.on_command: Callable[[EndTransaction], None] | None = None
        self._timed_out: deque[str] = deque()
        self._skipped_ms: dict[str, int] = {}
        self._next_abort_check_ms = 0
        self._next_expiry_check_ms = 0

    # --- the log ---------------------------------------------------------------------------

    def replay(self, records: Iterable[TransactionRecord]) -> None:
        """Apply records of the log."""
        for record in records:
            if record.metadata is None:
                self._known.pop(record.transactional_id, None)
            else:
                self._known[record.transactional_id] = record.metadata

    def commit(self, records: Iterable[TransactionRecord]) -> None:
        """Queue the markers of committed decisions; during loading, `on_loaded` does this instead."""
        if not self._is_loaded:
            return
        for record in records:
            metadata = record.metadata
            if metadata is not None and metadata.state in PREPARED:
                self._queue_markers(record.transactional_id, metadata)

    def on_loaded(self, now: Moment) -> None:
        """Queue the markers of all decisions that the previous coordinator did not complete."""
        self._is_loaded = True
        self._next_abort_check_ms = now.ms + self._limits.abort_interval_ms
        self._next_expiry_check_ms = now.ms + self._limits.expiry_interval_ms
        for transactional_id, metadata in self._known.items():
            if metadata.state in PREPARED:
                self._queue_markers(transactional_id, metadata)

    def _queue_markers(self, transactional_id: str, metadata: TransactionMetadata) -> None:
        """Queue the markers of a decided transaction."""
        self._owed[transactional_id] = PendingMarkers.from_metadata(transactional_id, metadata)

    def unload(self, error: ErrorCode) -> None:
        """Drop all state, because another broker is the coordinator now."""
        self._known.clear()
        self._pending.clear()
        self._owed.clear()
        self._unmarked.clear()
        self._timed_out.clear()
        self._skipped_ms.clear()

    def take_pending_markers(self) -> Sequence[PendingMarkers]:
        """Return the markers to write, and clear the queue."""
        markers = tuple(self._owed.values())
        self._owed.clear()
        return markers

    # --- commands --------------------------------------------------------------------------

    def init_producer_id(
        self, command: InitProducerId, new_producer_id: ProducerId | None, now: Moment
    ) -> Decision[Initialized]:
        """Assign a transactional id to a producer, and fence its previous producer.

        Raises:
            KafkaError: INVALID_REQUEST, INVALID_TRANSACTION_TIMEOUT, PRODUCER_FENCED,
                CONCURRENT_TRANSACTIONS.
            ProducerIdNeeded: call again with a new producer id.
        """
        transactional_id = command.transactional_id
        check_init_request(command, self._limits.timeout_max_ms)
        after = init_producer_id(
            self._known.get(transactional_id),
            command,
            new_producer_id,
            has_pending_transition=transactional_id in self._pending,
            version=self._version(),
            timestamp_ms=now.timestamp_ms,
        )
        if after.state is TransactionState.PREPARE_ABORT:
            # The previous producer's transaction must be aborted before the new one can start.
            answer = Initialized(ErrorCode.CONCURRENT_TRANSACTIONS)
            return self._begin_forced_abort(transactional_id, after, answer, "fenced")
        identity = ProducerIdentity(after.producer_id, after.producer_epoch)
        return self._begin_transition(transactional_id, after, Initialized(ErrorCode.NONE, identity))

    def add_partitions(self, command: AddPartitions, now: Moment) -> Decision[None]:
        """Add partitions to the producer's transaction; the first ones begin it.

        Raises:
            KafkaError: INVALID_REQUEST, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED,
                CONCURRENT_TRANSACTIONS.
        """
        transactional_id = command.transactional_id
        # Checked before the owner: a producer may have the id and epoch that the step introduces.
        if transactional_id in self._pending or self._get_metadata(transactional_id).state in PREPARED:
            raise KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS)
        metadata = self._get_metadata_for_producer(transactional_id, command.producer)
        if metadata.state is TransactionState.ONGOING and all(
            partition in metadata.topic_partitions for partition in command.partitions
        ):
            # A retry changes nothing, so it needs no record.
            return Decision((), None)
        after = metadata.with_partitions(command.partitions, command.version, now.timestamp_ms)
        return self._begin_transition(transactional_id, after, None)

    def verify_partitions(self, command: AddPartitions) -> Mapping[TopicPartition, ErrorCode]:
        """Check which partitions are part of the producer's transaction (KIP-890).

        Raises:
            KafkaError: as `add_partitions`.
        """
        metadata = self._get_metadata_for_producer(command.transactional_id, command.producer)
        if metadata.state in PREPARED:
            raise KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS)
        return {
            partition: ErrorCode.NONE if partition in metadata.topic_partitions else ErrorCode.TRANSACTION_ABORTABLE
            for partition in command.partitions
        }

    def end_transaction(
        self, command: EndTransaction, new_producer_id: ProducerId | None, now: Moment
    ) -> Decision[ProducerIdentity]:
        """Commit or abort the producer's transaction; return the producer's next id and epoch.

        Raises:
            KafkaError: INVALID_REQUEST, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED,
                CONCURRENT_TRANSACTIONS, INVALID_TXN_STATE.
            ProducerIdNeeded: call again with a new producer id.
        """
        transactional_id = command.transactional_id
        metadata = self._get_metadata(transactional_id)
        after = end_transaction(
            metadata,
            command,
            new_producer_id,
            has_pending_transition=transactional_id in self._pending,
            timestamp_ms=now.timestamp_ms,
        )
        if after is None:
            return Decision((), ProducerIdentity(metadata.producer_id, metadata.producer_epoch))
        if self.on_command is not None:
            self.on_command(command)
        return self._begin_transition(transactional_id, after, ProducerIdentity(*after.next_producer_identity))

    def set_partitions_awaiting_markers(
        self, markers: PendingMarkers, remaining_partitions: tuple[TopicPartition, ...]
    ) -> None:
        """Note which partitions still lack their marker, for `describe_transaction`."""
        self._unmarked[markers.transactional_id] = remaining_partitions

    def complete_transaction(self, markers: PendingMarkers, now: Moment) -> Decision[None]:
        """Complete a transaction whose markers are written; do nothing if it is already complete."""
        metadata = self._known.get(markers.transactional_id)
        self._unmarked.pop(markers.transactional_id, None)
        if (
            metadata is None
            or metadata.state not in PREPARED
            or (metadata.producer_id, metadata.producer_epoch) != (markers.producer_id, markers.producer_epoch)
        ):
            return Decision((), None)
        after = metadata.complete_transaction(now.timestamp_ms)
        return self._begin_transition(markers.transactional_id, after, None)

    def _begin_transition[T](
        self, transactional_id: str, new_metadata: TransactionMetadata | None, answer: T
    ) -> Decision[T]:
        """Return the decision, and block other transitions until its write commits or fails."""
        self._pending[transactional_id] = None
        self._skipped_ms.pop(transactional_id, None)
        record = TransactionRecord(transactional_id, new_metadata)
        on_commit = partial(self._clear_pending_transitions, (transactional_id,))
        return Decision((record,), answer, on_commit, replays=True)

    def _begin_forced_abort[T](
        self, transactional_id: str, new_metadata: TransactionMetadata, answer: T, reason: TransactionReason
    ) -> Decision[T]:
        """Return the decision for an abort that the producer has not asked for, with its event."""
        ongoing = self._known[transactional_id]
        event = TransactionAborted(
            reason=reason,
            transactional_id=transactional_id,
            producer_id=ongoing.producer_id,
            timeout_ms=ongoing.timeout_ms,
        )
        return replace(self._begin_transition(transactional_id, new_metadata, answer), events=(event,))

    def _clear_pending_transitions(self, transactional_ids: Sequence[str], error: ErrorCode, now: Moment) -> None:
        for transactional_id in transactional_ids:
            self._pending.pop(transactional_id, None)

    def _get_metadata(self, transactional_id: str) -> TransactionMetadata:
        _check_transactional_id(transactional_id)
        metadata = self._known.get(transactional_id)
        if metadata is None:
            raise KafkaError(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
        return metadata

    def _get_metadata_for_producer(self, transactional_id: str, producer: ProducerIdentity) -> TransactionMetadata:
        """Return the state of a transactional id; raise KafkaError unless `producer` owns it."""
        metadata = self._get_metadata(transactional_id)
        if metadata.producer_id != producer.producer_id:
            raise KafkaError(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
        if metadata.producer_epoch != producer.epoch:
            raise KafkaError(ErrorCode.PRODUCER_FENCED)
        return metadata

    # --- inspection ------------------------------------------------------------------------

    @property
    def metadata_by_id(self) -> Mapping[str, TransactionMetadata]:
        """The last written state of each transactional id, committed or not."""
        return self._known

    def describe_transaction(self, transactional_id: str) -> TransactionMetadata:
        """Return a transactional id, without the partitions that already have their marker.

        Raises:
            KafkaError: INVALID_REQUEST, TRANSACTIONAL_ID_NOT_FOUND.
        """
        _check_transactional_id(transactional_id)
        metadata = self._known.get(transactional_id)
        if metadata is None:
            raise KafkaError(ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
        left = self._unmarked.get(transactional_id)
        return metadata if left is None else replace(metadata, topic_partitions=left)

    def list_transactions(
        self,
        producer_ids: Collection[ProducerId],
        states: Collection[TransactionState] | None,
        duration_ms: int,
        timestamp_ms: int,
    ) -> Sequence[ListedTransaction]:
        """Return the transactional ids that match the filters.

        Args:
            producer_ids: empty for all.
            states: None for all.
            duration_ms: list only transactions that have run for longer (KIP-994); negative for all.
        """
        return [
            ListedTransaction(transactional_id, metadata.producer_id, metadata.state.wire_name)
            for transactional_id, metadata in self._known.items()
            if (not producer_ids or metadata.producer_id in producer_ids)
            and (states is None or metadata.state in states)
            and (duration_ms < 0 or timestamp_ms - metadata.start_timestamp_ms > duration_ms)
        ]

    # --- time ------------------------------------------------------------------------------

    def next_deadline_ms(self) -> int | None:
        """Return when to check for timeouts, or None if there is no transactional id."""
        if not self._known:
            return None
        return min(self._next_abort_check_ms, self._next_expiry_check_ms)

    def tick(self, now: Moment) -> Decision[None] | None:
        """Abort the next transaction that has timed out, or delete unused transactional ids.

        If writing a step fails, the next periodic check tries it again.
        """
        if now.ms >= self._next_abort_check_ms:
            self._next_abort_check_ms = now.ms + self._limits.abort_interval_ms
            self._timed_out = deque(
                transactional_id for transactional_id in self._known if self._is_timed_out(transactional_id, now)
            )
        while self._timed_out:
            transactional_id = self._timed_out.popleft()
            # The transaction may have ended since it was queued.
            if self._is_timed_out(transactional_id, now):
                after = self._known[transactional_id].prepare_fencing_abort(self._version(), now.timestamp_ms)
                return self._begin_forced_abort(transactional_id, after, None, "timeout")
        if now.ms >= self._next_expiry_check_ms:
            return self._expire_transactional_ids(now)
        return None

    def schedule_expiry_check_now(self, now: Moment) -> None:
        """Make the next `tick` look for timeouts and unused ids, even if no check is due."""
        self._next_abort_check_ms = self._next_expiry_check_ms = now.ms

    def age_transaction(self, transactional_id: str, skipped_ms: int) -> None:
        """Let time pass for one open transaction, whose producer is dead; `tick` aborts it if it has timed out."""
        metadata = self._known.get(transactional_id)
        if metadata is not None and metadata.state is TransactionState.ONGOING:
            self._skipped_ms[transactional_id] = self._skipped_ms.get(transactional_id, 0) + skipped_ms
            self._timed_out.append(transactional_id)

    @property
    def is_writing_markers(self) -> bool:
        """True while markers of a decided transaction are being written."""
        return any(metadata.state in PREPARED for metadata in self._known.values())

    def _is_timed_out(self, transactional_id: str, now: Moment) -> bool:
        metadata = self._known.get(transactional_id)
        skipped_ms = self._skipped_ms.get(transactional_id, 0)
        return (
            metadata is not None
            and metadata.state is TransactionState.ONGOING
            and transactional_id not in self._pending
            and metadata.start_timestamp_ms + metadata.timeout_ms < now.timestamp_ms + skipped_ms
        )

    def _expire_transactional_ids(self, now: Moment) -> Decision[None] | None:
        """Delete a batch of expired ids; the last batch ends the check.

        The pause between batches prevents an endless loop if the log rejects the records.
        """
        oldest_ms = now.timestamp_ms - self._limits.expiration_ms
        expired = [
            transactional_id
            for transactional_id, metadata in self._known.items()
            if metadata.state in ENDED
            and transactional_id not in self._pending
            and metadata.last_update_timestamp_ms <= oldest_ms
        ]
        is_last = len(expired) <= _EXPIRED_MAX
        self._next_expiry_check_ms = now.ms + (self._limits.expiry_interval_ms if is_last else _EXPIRED_PAUSE_MS)
        if not expired:
            return None
        batch = tuple(expired[:_EXPIRED_MAX])
        self._pending.update(dict.fromkeys(batch))
        records = tuple(TransactionRecord(transactional_id, None) for transactional_id in batch)
        events = tuple(
            TransactionalIdExpired(
                reason="transactional_id", transactional_id=name, producer_id=self._known[name].producer_id
            )
            for name in batch
        )
        return Decision(records, None, partial(self._clear_pending_transitions, batch), replays=True, events=events)


def _check_transactional_id(transactional_id: str) -> None:
    if not transactional_id:
        raise KafkaError(ErrorCode.INVALID_REQUEST)
