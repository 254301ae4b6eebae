"""Delivers the records of one partition to the members of one share group.

Pure: the caller reads the log, passes in the batches and the time, and persists the states that
come out. A record whose new state is being persisted (`Transition`) belongs to no member until
`complete_transition`. Counterpart: kafka.server.share.SharePartition. KIP-932.

Rules of this file
    At most one member holds a record, and only until the lock of the record ends. The member can
    renew the lock (KIP-1222).
    A record that is acknowledged or archived is never delivered again.
    A record is delivered at most `delivery_count_limit` times.
    If the group has a dead-letter topic, a record that is rejected or was delivered too often
    becomes ARCHIVING. It is archived after it was written to that topic (KIP-1191).
    The start offset never decreases.
"""

from collections.abc import Iterable, Sequence
from heapq import heappop, heappush
from typing import NamedTuple

from msgspec import Struct

from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset
from minikafka.core.shares.acquisition import AcquiredRecords, AcquireMode, Acquisition, subtract_ranges
from minikafka.core.shares.in_flight import NOBODY, InFlightBatch, InFlightRanges, RecordRange
from minikafka.core.shares.state_batches import RecordState, StateBatch

ACKNOWLEDGE_TYPES = frozendict(
    {
        0: RecordState.ARCHIVED,  # a gap: there is no such record
        1: RecordState.ACKNOWLEDGED,
        2: RecordState.AVAILABLE,
        3: RecordState.ARCHIVED,
    }
)
"""The new state of a record, by the acknowledge type that the member sends."""
_REJECT = 3
RENEW = 4
"""The acknowledge type with which a member keeps a record and restarts its lock (KIP-1222)."""

REJECTED = "Offset rejected by client."
DELIVERED_TOO_OFTEN = "Offset delivery count exceeded the threshold."


class ShareLimits(Struct, frozen=True):
    """The configs of a share-partition: share.* of the group, or group.share.* of the broker.

    Attributes:
        renews: members can renew locks.
        has_dead_letters: the group has a dead-letter topic.
    """

    delivery_count_limit: int = 5
    record_lock_duration_ms: int = 30_000
    max_record_locks: int = 2_000
    renews: bool = True
    has_dead_letters: bool = False


class DeadRecords(NamedTuple):
    """Records for the dead-letter topic; both ends are inclusive.

    `reason` is Kafka's text. Pass the object to `SharePartition.archive_dead_letters` after the
    records were written.
    """

    first: Offset
    last: Offset
    delivery_count: int
    reason: str
    records: RecordRange


class AcknowledgementBatch(NamedTuple):
    """A member's acknowledgement of records: one type for all of them, or one for each."""

    first: Offset
    last: Offset
    types: tuple[int, ...]


class Transition(Struct):
    """State changes to persist; pass it to `complete_transition` with the result.

    Attributes:
        slices: the changed records.
        reasons: for each of these records, why it would go to the dead-letter topic.
    """

    batches: list[StateBatch] = []
    slices: list[RecordRange] = []
    reasons: list[str] = []


class SharePartition:
    """The deliveries of one partition to one group, while one broker leads the partition.

    Args:
        start_offset: all records below it are finished.
        batches: the persisted states from there on.

    Attributes:
        limits: the caller may replace them, because they are dynamic.
        start_offset: the first record that is not finished.
        end_offset: exclusive; no record from here on was ever delivered.
    """

    def __init__(
        self, start_offset: Offset, batches: Iterable[StateBatch] = (), limits: ShareLimits | None = None
    ) -> None:
        self.limits = limits or ShareLimits()
        self.start_offset = self.end_offset = start_offset
        self._flight = InFlightRanges()
        self._locks: list[tuple[int, int, RecordRange]] = []
        self._lock_count = 0
        self._dead: list[DeadRecords] = []
        for batch in batches:
            state = RecordState(batch.state)
            count = batch.delivery_count
            in_flight_batch = InFlightBatch(batch.first, batch.last)
            stored = RecordRange(batch.first, batch.last, state, count, in_flight_batch=in_flight_batch)
            self._flight.insert(stored)
            self.end_offset = batch.last + 1
            if state is RecordState.ARCHIVING:
                exhausted = count >= self.limits.delivery_count_limit
                self._queue_dead_letters(stored, DELIVERED_TOO_OFTEN if exhausted else REJECTED)
        # Invariant: no record from `start_offset` up to this offset can be delivered.
        self._quiet_until = start_offset
        self.advance_start_offset()

    # --- reading ---------------------------------------------------------------------------

    @property
    def in_flight_count(self) -> int:
        """The number of offsets between start and end."""
        return self.end_offset - self.start_offset if len(self._flight) else 0

    @property
    def delivery_complete_count(self) -> int:
        """The number of finished records from the start offset on (KIP-1226)."""
        return self._flight.delivery_complete_count()

    @property
    def can_acquire(self) -> bool:
        """True if records can be delivered: released ones, or new ones below `max_record_locks`."""
        if self.next_fetch_offset() < self.end_offset:
            return True
        return self.in_flight_count < self.limits.max_record_locks

    def lock_holder_and_deadline(self, offset: Offset) -> tuple[str, int] | None:
        """Return the member that holds a record and the end of its lock, or None."""
        return self._flight.lock_holder_and_deadline(offset)

    def next_fetch_offset(self) -> Offset:
        """Return the first offset that can be delivered, whether released or new."""
        position = max(self._quiet_until, self.start_offset)
        for records in self._flight.ranges_from(position):
            if records.first > position or records.is_available:
                break
            position = records.last + 1
        self._quiet_until = position
        return position

    def acquire(
        self,
        member_id: str,
        fetch_offset: Offset,
        batches: Sequence[tuple[Offset, Offset]],
        *,
        max_records: int,
        batch_size: int,
        now_ms: int,
        mode: AcquireMode = AcquireMode.BATCH_OPTIMIZED,
        aborted: Sequence[tuple[Offset, Offset]] = (),
    ) -> list[AcquiredRecords]:
        """Deliver available records of the batches that were read to a member, in offset order.

        Args:
            fetch_offset: the offset from which the log was read.
            batches: first and last offset of each batch in the log, both inclusive.
            max_records: stop after this many records; `mode` determines how strictly.
            batch_size: split new records into pieces of about this many, at the ends of
                batches.
            aborted: first and last offset of each batch that the group must not get.
        """
        if not batches or max_records <= 0 or batches[-1][1] < self.start_offset:
            return []
        last, most = self._last_offset_and_count_to_acquire(fetch_offset, max_records, batches[-1][1])
        if most <= 0:
            return []
        self._archive_compacted_offsets(fetch_offset, batches[0][0])
        deadline_ms = now_ms + self.limits.record_lock_duration_ms

        def lock_for_member(records: RecordRange) -> None:
            records.set_state(RecordState.ACQUIRED, records.delivery_count + 1, member_id, deadline_ms)
            self._schedule_lock_timeout(records)

        acquisition = Acquisition(
            self._flight,
            batches,
            mode=mode,
            batch_size=batch_size,
            delivery_count_limit=self.limits.delivery_count_limit,
            lock=lock_for_member,
        )
        acquisition.acquire_records(max(batches[0][0], self.start_offset), last, most)
        self.end_offset = max(self.end_offset, acquisition.end_offset)
        self.start_offset = self._flight.drop_leading_gap(self.start_offset)
        if not aborted:
            return acquisition.acquired
        self._archive_aborted(aborted)
        return subtract_ranges(acquisition.acquired, aborted)

    def _last_offset_and_count_to_acquire(
        self, fetch_offset: Offset, max_records: int, last: Offset
    ) -> tuple[Offset, int]:
        """Return the last offset and count to acquire; `max_record_locks` limits new ones."""
        room = self.limits.max_record_locks - self.in_flight_count
        if room <= 0 and fetch_offset < self.end_offset:
            return min(last, self.end_offset - 1), min(max_records, self.end_offset - fetch_offset)
        return last, min(max_records, room)

    def _archive_compacted_offsets(self, first: Offset, end: Offset) -> None:
        """Archive offsets without records, because compaction removed them."""
        position = max(first, self.start_offset)
        while position < end:
            records = next(self._flight.ranges_from(position), None)
            if records is None or records.first > position:
                until = end if records is None else min(end, records.first)
                self._flight.insert(RecordRange(position, until - 1, RecordState.ARCHIVED, 0))
                position = until
                self.end_offset = max(self.end_offset, position)
                continue
            if records.is_available:
                if records.last >= end or records.first < position:
                    self._flight.split_into_offsets(records)
                    continue
                records.set_state(RecordState.ARCHIVED, records.delivery_count)
            position = records.last + 1

    def _archive_aborted(self, aborted: Iterable[tuple[Offset, Offset]]) -> None:
        for first, last in aborted:
            for records in self._flight.ranges_overlapping(first, last):
                if not records.is_acquired:
                    continue
                inside = first <= records.first and records.last <= last
                for part in (records,) if inside else self._split_acquired_range(records):
                    if first <= part.first <= last:
                        part.set_state(RecordState.ARCHIVED, part.delivery_count)

    # --- acknowledging ---------------------------------------------------------------------

    def acknowledge(self, member_id: str, batches: Iterable[AcknowledgementBatch], now_ms: int = 0) -> Transition:
        """Apply a member's acknowledgements to the records that it holds: all of them, or none.

        A renewed lock stays renewed even if a later batch is rejected, as in Kafka.

        Raises:
            KafkaError: INVALID_RECORD_STATE if the member does not hold a record, or the group
                does not renew locks; INVALID_REQUEST if a record was never delivered or a type
                is unknown.
        """
        transition = Transition()
        try:
            for batch in batches:
                self._acknowledge(member_id, batch, transition, now_ms)
        except KafkaError:
            self.complete_transition(transition, ok=False)
            raise
        return transition

    def _acknowledge(self, member_id: str, batch: AcknowledgementBatch, transition: Transition, now_ms: int) -> None:
        if any(kind not in ACKNOWLEDGE_TYPES and kind != RENEW for kind in batch.types):
            raise KafkaError(ErrorCode.INVALID_REQUEST, "Invalid acknowledge type.")
        if batch.last < self.start_offset:
            return
        first = max(batch.first, self.start_offset)
        for records in self._ranges_to_acknowledge(first, batch.last):
            _check_lock_holder(records, member_id)
            if len(batch.types) == 1 and records.first >= first and records.last <= batch.last:
                self._apply_acknowledge_type(records, batch.types[0], transition, now_ms)
                continue
            for single in self._split_acquired_range(records):
                if first <= single.first <= batch.last:
                    at = single.first - batch.first if len(batch.types) > 1 else 0
                    self._apply_acknowledge_type(single, batch.types[at], transition, now_ms)

    def _apply_acknowledge_type(
        self, records: RecordRange, acknowledge_type: int, transition: Transition, now_ms: int
    ) -> None:
        if acknowledge_type == RENEW:
            if not self.limits.renews:
                raise _invalid_record_state_error("Renewing acquisition locks is not enabled for the group.")
            records.deadline_ms = now_ms + self.limits.record_lock_duration_ms
            self._schedule_lock_timeout(records)
        elif acknowledge_type == _REJECT and self.limits.has_dead_letters:
            self._begin_state_transition(records, RecordState.ARCHIVING, transition)
        else:
            self._begin_state_transition(records, ACKNOWLEDGE_TYPES[acknowledge_type], transition)

    def _split_acquired_range(self, record_range: RecordRange) -> list[RecordRange]:
        """Split a slice that a member holds into single records that keep its lock deadline."""
        parts = self._flight.split_into_offsets(record_range)
        if len(parts) > 1:
            for records in parts:
                self._schedule_lock_timeout(records)
        return parts

    def _ranges_to_acknowledge(self, first: Offset, last: Offset) -> list[RecordRange]:
        if self._flight.floor_range(first) is None:
            text = "Batch record not found. The request batch offsets are not found in the cache."
            raise _invalid_record_state_error(text)
        ranges = self._flight.ranges_overlapping(first, last)
        if not ranges or last > ranges[-1].last:
            end = "last" if ranges else "first"
            text = f"The {end} offset in request is past acquired records."
            raise KafkaError(ErrorCode.INVALID_REQUEST, f"Batch record not found. {text}")
        return ranges

    def release_acquired_records(self, member_id: str) -> Transition:
        """Release the records of a member whose session ended."""
        transition = Transition()
        for records in self._flight:
            if records.is_acquired and records.member_id == member_id:
                self._begin_state_transition(records, RecordState.AVAILABLE, transition)
        return transition

    def _begin_state_transition(self, records: RecordRange, state: RecordState, transition: Transition) -> None:
        before = (records.state, records.delivery_count, records.member_id, records.deadline_ms)
        self._unlock_records(records, state)
        records.before = before
        transition.slices.append(records)
        transition.batches.append(records.to_state_batch())
        transition.reasons.append(REJECTED if state is RecordState.ARCHIVING else DELIVERED_TOO_OFTEN)

    def _unlock_records(self, records: RecordRange, state: RecordState) -> None:
        count = records.delivery_count
        if state is RecordState.AVAILABLE and count >= self.limits.delivery_count_limit:
            dead = self.limits.has_dead_letters
            state = RecordState.ARCHIVING if dead else RecordState.ARCHIVED
        records.set_state(state, count, NOBODY, None)

    def complete_transition(self, transition: Transition, *, ok: bool) -> None:
        """End a transition: make it final if it was persisted, or else undo it."""
        for records, reason in zip(transition.slices, transition.reasons, strict=True):
            before = records.before
            records.before = None
            assert before is not None, "a transition is settled only once"
            if not ok:
                records.set_state(*before)
                self._schedule_lock_timeout(records)
            elif records.is_available:
                self._quiet_until = min(self._quiet_until, records.first)
            elif records.state is RecordState.ARCHIVING:
                self._queue_dead_letters(records, reason)
        if ok:
            self.advance_start_offset()

    # --- the dead-letter topic --------------------------------------------------------------

    def _queue_dead_letters(self, records: RecordRange, reason: str) -> None:
        dead = DeadRecords(records.first, records.last, records.delivery_count, reason, records)
        self._dead.append(dead)

    def take_dead_letters(self) -> list[DeadRecords]:
        """Return the records to write to the dead-letter topic; each is returned once."""
        dead = self._dead
        self._dead = []
        return dead

    def archive_dead_letters(self, dead_records: DeadRecords) -> list[StateBatch]:
        """Archive records that reached the dead-letter topic; return the states to persist."""
        dead_records.records.set_state(RecordState.ARCHIVED, dead_records.delivery_count)
        return [
            StateBatch(dead_records.first, dead_records.last, int(RecordState.ARCHIVED), dead_records.delivery_count)
        ]

    # --- time ------------------------------------------------------------------------------

    def next_deadline_ms(self) -> int | None:
        """Return when the next lock ends, or None if no record is locked."""
        while self._locks and not self._is_lock_held(self._locks[0]):
            heappop(self._locks)
        return self._locks[0][0] if self._locks else None

    def release_expired_locks(self, now_ms: int) -> list[StateBatch]:
        """Release records whose lock has ended, and return their new states to persist.

        The release takes effect at once, whether it is persisted or not. Call `advance_start_offset`
        after the attempt to persist it.
        """
        batches = []
        while (deadline_ms := self.next_deadline_ms()) is not None and deadline_ms <= now_ms:
            records = heappop(self._locks)[2]
            self._unlock_records(records, RecordState.AVAILABLE)
            if records.is_available:
                self._quiet_until = min(self._quiet_until, records.first)
            elif records.state is RecordState.ARCHIVING:
                self._queue_dead_letters(records, DELIVERED_TOO_OFTEN)
            batches.append(records.to_state_batch())
        return batches

    def _schedule_lock_timeout(self, records: RecordRange) -> None:
        assert records.deadline_ms is not None
        self._lock_count += 1
        heappush(self._locks, (records.deadline_ms, self._lock_count, records))

    def _is_lock_held(self, lock: tuple[int, int, RecordRange]) -> bool:
        deadline_ms, _, records = lock
        held = records.is_acquired and records.deadline_ms == deadline_ms
        return held and records.last >= self.start_offset

    # --- the start -------------------------------------------------------------------------

    def on_log_start_advanced(self, log_start_offset: Offset) -> None:
        """Finish the records that were deleted from the start of the log."""
        if log_start_offset <= self.start_offset:
            return
        self._flight.remove_below(log_start_offset)
        self.start_offset = log_start_offset
        self.end_offset = max(self.end_offset, log_start_offset)
        self.advance_start_offset()

    def advance_start_offset(self) -> None:
        """Move the start offset past finished records."""
        self.start_offset = self._flight.drop_leading_finished_records(self.start_offset)

    def check_invariants(self) -> None:
        """Assert the invariants that hold between two calls."""
        position = self.start_offset
        for records in self._flight:
            assert position <= records.first <= records.last < self.end_offset
            assert (records.state is RecordState.ACQUIRED) == (records.member_id != NOBODY)
            assert 0 <= records.delivery_count <= self.limits.delivery_count_limit
            position = records.last + 1
        assert self.start_offset <= self.next_fetch_offset() <= self.end_offset


def _invalid_record_state_error(message: str) -> KafkaError:
    return KafkaError(ErrorCode.INVALID_RECORD_STATE, message)


def _check_lock_holder(records: RecordRange, member_id: str) -> None:
    """Raise KafkaError INVALID_RECORD_STATE, with Kafka's text, unless the member holds records."""
    kind = "offset" if records.in_flight_batch is None or records.in_flight_batch.is_divided else "batch"
    if not records.is_acquired:
        state = "not acquired" if kind == "offset" else "not in the acquired state"
        raise _invalid_record_state_error(f"The {kind} cannot be acknowledged. The {kind} is {state}.")
    if records.member_id != member_id:
        record = "offset" if kind == "offset" else "batch record"
        raise _invalid_record_state_error(f"Member is not the owner of {record}")
