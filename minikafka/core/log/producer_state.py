"""Idempotent producers: how a log recognizes repeated, missing and outdated batches.

The problem
-----------

A producer that gets no response cannot know whether its batch was written. If it gives up, it
may lose the records, and if it retries, it may duplicate them. With several requests in flight,
a retry can also land behind a later batch. Only the partition's leader can tell these cases
apart, and the retry may well go to a different leader than the first attempt did.

The protocol
------------

InitProducerId gives a producer a *producer id* that is unique in the cluster, and an *epoch*.
The producer numbers its records for each partition, starting at 0. The header of each batch has
the id, the epoch and the first *sequence number*, and a retry repeats them (KIP-98).

For each producer id, a log remembers the epoch and the last five batches. The leader compares a
new batch with them:

    the next sequence number                  appended
    the same numbers as a remembered batch    acknowledged with the original offsets
    a newer epoch, and sequence number 0      appended; the older batches are forgotten
    any other sequence number                 OUT_OF_ORDER_SEQUENCE_NUMBER
    an older epoch                            INVALID_PRODUCER_EPOCH

This state needs no replication of its own. It follows from the batch headers, so each follower
builds it while it appends.

A lost response, step by step
-----------------------------

Producer 7, in epoch 0, has three batches in flight to broker 1, when that broker crashes.

    batch    sequence numbers    progress
    A        10 to 14            committed at offsets 200 to 204, but the response is lost
    B        15 to 19            appended at offsets 205 to 209, only on broker 1
    C        20 to 24            not appended

1. Broker 2 becomes the leader. It has copied A, so its last sequence number for producer 7 is
   14. The producer got no response at all, and sends the three batches again.

2. A matches a remembered batch. Broker 2 appends nothing, and responds with offset 200.

3. Suppose that B is refused with NOT_ENOUGH_REPLICAS, and that the ISR recovers just before C
   arrives. C starts at 20 instead of 15, so it is refused too, and cannot overtake B.

4. The producer sends B and C once more, and they get offsets 205 to 214.

5. Broker 1 returns and truncates its own copy of B, which has the old leader epoch. It rebuilds
   the state of producer 7 from the remaining batches, and then copies B and C.

Why each rule is needed
-----------------------

The state must describe exactly the batches that were written. If a replica remembered a batch
that it had truncated or failed to write, it could acknowledge the retry as a duplicate without
having the records. So the check changes nothing, the update follows the write (KAFKA-6683), and
a truncation rebuilds the state, as in step 5.

Five batches are enough because an idempotent client has at most five requests in flight. All
five are needed, because the responses to all of them can be lost together. As in Kafka, a
replica nevertheless keeps only the last one when it restarts (`producer_reload.py`).

A gap is refused because the missing batch may still be retried, as in step 3. A producer that
gives a batch up continues in a new epoch, from sequence number 0 (KIP-360). Refusing the old
epoch then keeps its delayed batches out of the log. Transactions use the same check to fence a
producer that was replaced (see `core/transactions/`).

Followers do not check batches (KAFKA-6003). Each replica expires producers and compacts its log
at its own times, so a follower could refuse a batch that the leader accepted, and never catch up.

The guarantee has limits. A log forgets idle producers, so it has to let an unknown producer
start at any sequence number. And a restarted application without a transactional id gets a new
producer id, so the records that it sends again are not recognized. After a cluster is restored
to a snapshot, a known producer may skip sequence numbers once, because the restore may have
undone its batches.

Where to find the code
----------------------

`ProducerStates` has the leader's check and every replica's update, and `partition_log.py` calls
them around each append. A `ProducerEntry` also has the start of the producer's open transaction,
and the coordinator epoch of its last marker. `recovery_point.py` stores the state in a file.
Counterparts: ProducerStateManager, ProducerAppendInfo, ProducerStateEntry,
VerificationStateEntry (KIP-890).

Rules of this file
    producer-state-from-log: The batches of the log, applied in order, determine the state.
    duplicates-recognized: A repetition of one of a producer's last five batches is recognized,
        unless `reduce_to_snapshot` has dropped it.
    sequences-without-gap: Sequence numbers of a producer epoch have no gaps, and start with 0
        if an older epoch is known; only a producer's first batch after a restore may skip some.
    old-producer-epoch-fenced: A producer with an old epoch cannot write.
    follower-accepts-leader-batches: A follower appends the leader's batches without these
        checks.
"""

from collections import deque
from collections.abc import Iterable
from copy import copy
from enum import Enum
from typing import NamedTuple, override

from minikafka.core.base.errors import ErrorCode
from minikafka.core.base.ids import NO_TIMESTAMP, Offset, ProducerId
from minikafka.core.log.txn_index import TransactionIndex
from minikafka.core.records.batch import CONTROL_BIT, TRANSACTIONAL_BIT, Batch
from minikafka.core.records.transaction_markers import decode_marker
from minikafka.core.records.validate import RecordsRefused

BATCHES_KEPT = 5
"""As many as a client may have in flight (max.in.flight.requests)."""

_NO_EPOCH = -1
_NO_SEQUENCE = -1
_SEQUENCE_MAX = 2**31 - 1


class AppendOrigin(Enum):
    """The origin of a batch that a leader appends; it determines the checks."""

    CLIENT = "client"
    COORDINATOR = "coordinator"  # markers and offsets of transactions: without sequences


type _Kept = tuple[int, int, Offset, Offset, int]


class BatchMetadata(NamedTuple):
    """The offsets and sequence numbers by which a duplicate batch is recognized."""

    first_sequence: int
    last_sequence: int  # inclusive
    first_offset: Offset
    last_offset: Offset  # inclusive
    timestamp_ms: int


class ProducerEntry:
    """The state of one producer id in one log.

    Attributes:
        batches: the batches of this epoch, oldest first, each a `BatchMetadata` as a plain tuple, which is
            cheaper: every append adds one, and they are seldom read.
        last_sequence: the sequence number of the last record, -1 if this epoch has none.
        coordinator_epoch: the coordinator epoch of the last marker, -1 without any.
        transaction_start: first offset of the open transaction, or None.
        last_timestamp_ms: the timestamp of the last batch or marker.
        last_offset: the offset of the last batch or marker, inclusive.
        restored_offset: the last offset when the cluster was restored, or None. The producer may
            have written more that the restore has undone, so its next batch may leave a gap in
            the sequence numbers.
    """

    __slots__ = (
        "batches",
        "coordinator_epoch",
        "last_offset",
        "last_sequence",
        "last_timestamp_ms",
        "producer_epoch",
        "restored_offset",
        "transaction_start",
    )

    def __init__(self) -> None:
        self.producer_epoch = _NO_EPOCH
        self.coordinator_epoch = -1
        self.batches: deque[_Kept] = deque(maxlen=BATCHES_KEPT)
        self.last_sequence = _NO_SEQUENCE
        self.transaction_start: Offset | None = None
        self.last_timestamp_ms = NO_TIMESTAMP
        self.last_offset: Offset = -1
        self.restored_offset: Offset | None = None

    def copy_for_restore(self) -> ProducerEntry:
        """Return a copy of the entry, for a producer that may have written more since."""
        other = copy(self)
        other.batches = self.batches.copy()
        other.restored_offset = self.last_offset
        return other

    def duplicate_of(self, batch: Batch) -> BatchMetadata | None:
        """Return the batch that `batch` repeats, or None if it is new."""
        if batch.producer_epoch == self.producer_epoch:
            last_sequence = last_sequence_of(batch)
            for kept in self.batches:
                if kept[:2] == (batch.base_sequence, last_sequence):
                    return BatchMetadata(*kept)
        return None

    def is_next_in_sequence(self, batch: Batch) -> bool:
        """Return True if a batch follows the last one and no other check can fail."""
        return (
            batch.base_sequence == self.last_sequence + 1
            and batch.producer_epoch == self.producer_epoch
            and self.transaction_start is None
            and not batch.attributes & CONTROL_BIT
        )

    def begin_epoch(self, producer_epoch: int) -> None:
        """Start a new producer epoch, and drop the sequence numbers of the old epoch."""
        if producer_epoch != self.producer_epoch:
            self.producer_epoch = producer_epoch
            self.batches.clear()
            self.last_sequence = _NO_SEQUENCE

    def drop_batches_before(self, offset: Offset, *, keeps_last: bool) -> None:
        """Forget the batches that end before `offset`; `keeps_last` spares the newest of them."""
        earlier = sum(kept[3] < offset for kept in self.batches)
        for _ in range(earlier - 1 if keeps_last else earlier):
            self.batches.popleft()
        if not self.batches:
            self.last_sequence = _NO_SEQUENCE

    @override
    def __repr__(self) -> str:
        return (
            f"ProducerEntry(e{self.producer_epoch} c{self.coordinator_epoch}"
            f" open={self.transaction_start} {list(self.batches)})"
        )


class TransactionVerification:
    """A producer whose transaction the coordinator has to verify before the next batch.

    The entry stays until a batch of the transaction is appended. So if the first batch is
    refused, the later batches are refused as well, and the producer sends all of them again in
    order.

    Attributes:
        lowest_sequence: the lowest sequence number of the batches that have arrived in this epoch.
        has_epoch_per_transaction: each transaction of the producer has an epoch of its own, and its
            sequence numbers start with 0 (KIP-890).
        timestamp_ms: the time of the first batch, by the clock of the leader.
    """

    __slots__ = ("has_epoch_per_transaction", "lowest_sequence", "producer_epoch", "timestamp_ms")

    def __init__(
        self, producer_epoch: int, sequence: int, timestamp_ms: int, *, has_epoch_per_transaction: bool
    ) -> None:
        self.producer_epoch = producer_epoch
        self.lowest_sequence = sequence
        self.has_epoch_per_transaction = has_epoch_per_transaction
        self.timestamp_ms = timestamp_ms

    def update_lowest_sequence(self, batch: Batch) -> None:
        """Record another batch that arrived before any was appended."""
        if batch.producer_epoch > self.producer_epoch:
            self.producer_epoch = batch.producer_epoch
            self.lowest_sequence = batch.base_sequence
        elif batch.producer_epoch == self.producer_epoch:
            self.lowest_sequence = min(self.lowest_sequence, batch.base_sequence)

    def check_first_batch_sequence(self, batch: Batch, entry: ProducerEntry | None) -> None:
        """Raise if a batch must not be the first one of its transaction.

        Raises:
            RecordsRefused: OUT_OF_ORDER_SEQUENCE_NUMBER.
        """
        expected = self.lowest_sequence
        if self.has_epoch_per_transaction and (entry is None or not entry.batches):
            expected = 0
        if batch.base_sequence > expected:
            raise OutOfOrderSequence(batch, expected)


class ProducerStates:
    """The producers of one log.

    Attributes:
        entries: the entries by producer id, in the order of their first batch. Do not change it.
        transactions: the open and the aborted ones.
        verifications: the verifications by producer id. They are not in the log, so another leader starts without them.
        snapshot_offset: the offset before which only the last batch of each producer is known.
    """

    __slots__ = ("entries", "snapshot_offset", "transactions", "verifications")

    def __init__(self, batches: Iterable[Batch] = ()) -> None:
        self.entries: dict[ProducerId, ProducerEntry] = {}
        self.transactions = TransactionIndex()
        self.verifications: dict[ProducerId, TransactionVerification] = {}
        self.snapshot_offset: Offset = 0
        for batch in batches:
            if batch.producer_id >= 0:
                self.apply_batch(batch)

    def copy_for_restore(self) -> ProducerStates:
        """Return a copy for a restored cluster, whose producers may have written more since."""
        other = ProducerStates()
        other.entries = {producer: entry.copy_for_restore() for producer, entry in self.entries.items()}
        other.transactions = self.transactions.copy()
        other.snapshot_offset = self.snapshot_offset
        return other

    def begin_transaction_verification(
        self, batch: Batch, timestamp_ms: int, *, has_epoch_per_transaction: bool
    ) -> None:
        """Record the arrival of a batch whose transaction must be verified (KIP-890)."""
        known = self.verifications.get(batch.producer_id)
        if known is not None:
            known.update_lowest_sequence(batch)
            return
        self.verifications[batch.producer_id] = TransactionVerification(
            batch.producer_epoch, batch.base_sequence, timestamp_ms, has_epoch_per_transaction=has_epoch_per_transaction
        )

    def validate_and_find_duplicate(self, batch: Batch, origin: AppendOrigin) -> BatchMetadata | None:
        """Check whether a leader may append a batch with a producer id; change nothing.

        An unknown producer may start with any sequence number: it is new, or its records are
        gone (KIP-360). In a transaction it must start with the first batch that it sent.

        Returns:
            The earlier batch that this one repeats, or None if it is new.

        Raises:
            RecordsRefused: INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER,
                TRANSACTION_COORDINATOR_FENCED; INVALID_TXN_STATE for a batch outside the
                producer's open transaction.
        """
        if self.verifications and origin is AppendOrigin.CLIENT:
            self._check_first_transactional_batch(batch)
        entry = self.entries.get(batch.producer_id)
        if entry is None:
            return None
        if origin is AppendOrigin.CLIENT:
            if entry.is_next_in_sequence(batch):
                return None  # nearly always
            # Look for a retry first, because it would fail the sequence check below.
            duplicate = entry.duplicate_of(batch)
            if duplicate is not None:
                return duplicate
        if batch.producer_epoch < entry.producer_epoch:
            message = f"{_describe_producer(batch)} is fenced by epoch {entry.producer_epoch}"
            raise RecordsRefused(ErrorCode.INVALID_PRODUCER_EPOCH, message)
        if batch.attributes & CONTROL_BIT:
            _check_coordinator_epoch(batch, entry)
            return None
        if origin is AppendOrigin.CLIENT:
            _check_sequence(batch, entry)
        if entry.transaction_start is not None and not batch.attributes & TRANSACTIONAL_BIT:
            message = f"{_describe_producer(batch)} has an open transaction: the batch must be part of it"
            raise RecordsRefused(ErrorCode.INVALID_TXN_STATE, message)
        return None

    def _check_first_transactional_batch(self, batch: Batch) -> None:
        """Check the first batch of a transaction, unless it is a duplicate or fenced."""
        verification = self.verifications.get(batch.producer_id)
        if verification is None:
            return
        entry = self.entries.get(batch.producer_id)
        if entry is not None and (batch.producer_epoch < entry.producer_epoch or entry.duplicate_of(batch) is not None):
            return
        verification.check_first_batch_sequence(batch, entry)

    def apply_batch(self, batch: Batch) -> None:
        """Update the state with an appended batch that has a producer id."""
        if batch.attributes & CONTROL_BIT:
            self._apply_marker(batch)
            return
        entry = self.entries.get(batch.producer_id)
        if entry is None:
            entry = self.entries[batch.producer_id] = ProducerEntry()
        if batch.producer_epoch != entry.producer_epoch:
            entry.begin_epoch(batch.producer_epoch)
        first = batch.base_sequence
        offset = batch.base_offset
        last_offset = batch.last_offset
        last = _NO_SEQUENCE if first < 0 else (first + last_offset - offset) & _SEQUENCE_MAX
        timestamp_ms = batch.max_timestamp_ms
        entry.batches.append((first, last, offset, last_offset, timestamp_ms))
        entry.last_sequence = last
        entry.last_offset = last_offset
        entry.last_timestamp_ms = timestamp_ms
        if batch.attributes & TRANSACTIONAL_BIT and entry.transaction_start is None:
            entry.transaction_start = offset
            self.transactions.begin_transaction(offset)
            self.verifications.pop(batch.producer_id, None)

    def _apply_marker(self, batch: Batch) -> None:
        marker = decode_marker(batch)
        if marker is None:
            return
        entry = self.entries.setdefault(batch.producer_id, ProducerEntry())
        # A marker with a higher epoch fences the batches that are still on their way.
        entry.begin_epoch(batch.producer_epoch)
        verification = self.verifications.get(batch.producer_id)
        # The marker may have the epoch of the next transaction, whose first batch has arrived.
        if verification is not None and not (
            verification.has_epoch_per_transaction and verification.producer_epoch == batch.producer_epoch
        ):
            del self.verifications[batch.producer_id]
        entry.coordinator_epoch = marker.coordinator_epoch
        if entry.transaction_start is not None:
            self.transactions.end_transaction(
                batch.producer_id, entry.transaction_start, batch.last_offset, committed=marker.committed
            )
            entry.transaction_start = None
        entry.last_timestamp_ms = batch.max_timestamp_ms
        entry.last_offset = batch.last_offset

    def truncate(self, end_offset: Offset, batches: Iterable[Batch], earlier: ProducerStates | None = None) -> None:
        """Remove the effects of truncated batches; the log now ends at `end_offset`.

        Producers without truncated batches keep their state, even if their batches lie before
        the log start or were compacted.

        Args:
            batches: the batches that are left in the log.
            earlier: the state before `batches`, if these are not all.
        """
        old = self.entries
        cut = {key for key, entry in old.items() if entry.last_offset >= end_offset}
        if not cut:
            return
        # An entry has dropped its older batches, so it must be replayed, not rolled back.
        replayed = ProducerStates() if earlier is None else earlier
        for batch in batches:  # may raise, so nothing changes before
            if batch.producer_id in cut:
                replayed.apply_batch(batch)
        self.entries = {key: entry for key, entry in old.items() if key not in cut}
        self.entries.update({key: replayed.entries[key] for key in replayed.entries if key in cut})
        starts = [entry.transaction_start for entry in self.entries.values()]
        self.transactions.truncate(end_offset, [first_offset for first_offset in starts if first_offset is not None])

    def reduce_to_snapshot(self, snapshot_offset: Offset, log_start_offset: Offset) -> None:
        """Keep only what Kafka knows after it has loaded a snapshot and replayed the later batches.

        The snapshot has one batch for each producer. Kafka discards a snapshot at or below the
        log start offset, and then knows only the batches in the log.
        """
        self.snapshot_offset = snapshot_offset
        self.transactions.on_snapshot_loaded(snapshot_offset)
        for producer_id, entry in tuple(self.entries.items()):
            if snapshot_offset > log_start_offset:
                entry.drop_batches_before(snapshot_offset, keeps_last=True)
            elif entry.last_offset < log_start_offset and entry.transaction_start is None:
                del self.entries[producer_id]
            else:
                entry.drop_batches_before(log_start_offset, keeps_last=False)

    def remove_expired_in_snapshot(self, expiry_timestamp_ms: int) -> None:
        """Remove the expired producers that have no batch after the snapshot and no open transaction."""
        for producer_id, entry in tuple(self.entries.items()):
            is_expired = entry.transaction_start is None and entry.last_timestamp_ms <= expiry_timestamp_ms
            if is_expired and entry.last_offset < self.snapshot_offset:
                del self.entries[producer_id]

    def add_batches_of(self, replayed: ProducerStates) -> None:
        """Let the known producers recognize the batches of a replay of the same log again."""
        for producer_id, entry in self.entries.items():
            other = replayed.entries.get(producer_id)
            if other is not None and other.producer_epoch == entry.producer_epoch:
                by_offset = {kept[2]: kept for kept in (*other.batches, *entry.batches)}
                entry.batches = deque((by_offset[offset] for offset in sorted(by_offset)), maxlen=BATCHES_KEPT)

    def clear(self) -> None:
        """Remove everything: the log restarts empty."""
        self.snapshot_offset = 0
        self.entries = {}
        self.verifications = {}
        self.transactions = TransactionIndex()

    def remove_expired(self, now_timestamp_ms: int, expiration_ms: int) -> None:
        """Remove producers that have not written for `expiration_ms` and have no open transaction.

        Args:
            now_timestamp_ms: wall clock, to compare with the timestamps of batches.
        """
        last_ms = now_timestamp_ms - expiration_ms
        for producer_id, entry in tuple(self.entries.items()):
            if entry.transaction_start is None and entry.last_timestamp_ms <= last_ms:
                del self.entries[producer_id]
        for producer_id, verification in tuple(self.verifications.items()):
            if verification.timestamp_ms <= last_ms:
                del self.verifications[producer_id]

    @override
    def __repr__(self) -> str:
        return f"ProducerStates({self.entries})"


def last_sequence_of(batch: Batch) -> int:
    """Return the sequence number of the last record of a producer's batch; after 2^31-1 follows 0."""
    return (batch.base_sequence + batch.last_offset - batch.base_offset) & _SEQUENCE_MAX


def _check_coordinator_epoch(batch: Batch, entry: ProducerEntry) -> None:
    """Raise if a marker comes from an outdated coordinator."""
    marker = decode_marker(batch)
    if marker is not None and marker.coordinator_epoch < entry.coordinator_epoch:
        message = (
            f"coordinator epoch {marker.coordinator_epoch} for {_describe_producer(batch)}"
            f" is older than {entry.coordinator_epoch}"
        )
        raise RecordsRefused(ErrorCode.TRANSACTION_COORDINATOR_FENCED, message)


def _check_sequence(batch: Batch, entry: ProducerEntry) -> None:
    """Raise unless a batch follows the last one of its epoch, or starts a new epoch with 0."""
    sequence = batch.base_sequence
    if entry.producer_epoch == _NO_EPOCH:
        return
    if batch.producer_epoch != entry.producer_epoch:
        expected = 0
    else:
        last = entry.last_sequence
        expected = 0 if last == _SEQUENCE_MAX else last + 1
        # DIVERGENCE(sequence-gap-after-restore): the first batch after a restore may follow
        # batches that the restore has undone.
        if sequence > expected and entry.last_offset == entry.restored_offset:
            return
    if sequence != expected:
        raise OutOfOrderSequence(batch, expected)


class OutOfOrderSequence(RecordsRefused):
    """A batch does not begin with the sequence number `expected`."""

    def __init__(self, batch: Batch, expected: int) -> None:
        message = f"sequence {batch.base_sequence} of {_describe_producer(batch)} is out of order: expected {expected}"
        super().__init__(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, message)
        self.expected = expected


def _describe_producer(batch: Batch) -> str:
    return f"producer {batch.producer_id} in epoch {batch.producer_epoch}"
