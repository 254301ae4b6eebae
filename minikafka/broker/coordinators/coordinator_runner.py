"""Runs a coordinator on one partition of an internal topic that this broker leads.

The runner carries out the decisions of a machine: it appends records, waits until they are
committed, and calls the machine when a deadline comes. It depends on no API and no record
format, so groups, share state and transactions use the same runner. Counterpart:
CoordinatorRuntime, CoordinatorLoaderImpl, CoordinatorPartitionWriter. KIP-848.

Rules of this file
    log-before-memory: A record is in the log before it changes the state in memory.
    answer-after-commit: A decision is answered after everything written up to then is
        committed.
    read-after-commit: A decision without records waits, too: it may have read records that are
        not committed yet.
"""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol, override

from msgspec.structs import replace

from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Alarm, Condition, DelayedOperation, Purgatory, Watcher
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.clock import Clock
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred, map_deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import Offset, ProducerId
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.log.producer_state import AppendOrigin
from minikafka.core.records.batch import Batch
from minikafka.core.records.batch_builder import build_batch
from minikafka.core.records.record_parser import DecodedRecord, decode_records

logger = BrokerLogger(__name__)

_NOT_AVAILABLE = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.REQUEST_TIMED_OUT)
_NOT_HERE = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.KAFKA_STORAGE_ERROR)
_TOO_LARGE = (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE)


class CoordinatorMachine(Protocol):
    """A machine whose state follows from the records of one partition."""

    def replay(self, records: Sequence[Any], /) -> None:
        """Apply records that are in the log, committed or not."""

    def commit(self, records: Sequence[Any], /) -> None:
        """Make committed records visible to readers."""

    def on_loaded(self, now: Moment, /) -> None:
        """Start work: the whole log is replayed."""

    def unload(self, error: ErrorCode, /) -> None:
        """Stop work, and fail the waiting requests with `error`."""

    def next_deadline_ms(self) -> int | None:
        """Return the latest time for the next `run_due_tasks`, or None."""

    def tick(self, now: Moment, /) -> Decision[None] | None:
        """Do the first task that is due; return None if nothing is due."""

    def schedule_expiry_check_now(self, now: Moment, /) -> None:
        """Let the next `run_due_tasks` do all periodic checks."""


class RecordFormat(NamedTuple):
    """Encodes and decodes the records of a topic. A record that decodes to None is skipped."""

    encode: Callable[[Any], tuple[bytes, bytes | None]]
    decode: Callable[[bytes | None, bytes | None], Any]


def append_error_to_coordinator_error(code: ErrorCode) -> ErrorCode:
    """Return the error for a client whose request needed a record that the log refused."""
    if code in _NOT_AVAILABLE:
        return ErrorCode.COORDINATOR_NOT_AVAILABLE
    if code in _NOT_HERE:
        return ErrorCode.NOT_COORDINATOR
    return ErrorCode.UNKNOWN_SERVER_ERROR if code in _TOO_LARGE else code


class _UncommittedWrite(DelayedOperation):
    """A decision whose records are in the log and not committed yet.

    If the deadline comes first, the client gets an error. The records may still be committed.
    """

    __slots__ = ("_answer", "_decision", "_failed", "_now", "end_offset", "records")

    def __init__(
        self,
        decision: Decision[Any],
        end_offset: Offset,
        answer: Deferred[Any],
        now: Callable[[], Moment],
        on_failure: Callable[[], None],
    ) -> None:
        super().__init__()
        self.records = decision.records
        self.end_offset = end_offset
        self._decision = decision
        self._answer = answer
        self._now = now
        self._failed = on_failure

    def complete(self, error: ErrorCode) -> None:
        """Send the answer, unless it was sent already."""
        if self.done:
            return
        self.mark_done()
        if self._decision.on_commit is not None:
            self._decision.on_commit(error, self._now())
        if error is ErrorCode.NONE:
            self._answer.set_result(self._decision.result)
        else:
            self._answer.set_exception(KafkaError(error))

    @override
    def try_complete(self) -> bool:
        return False

    @override
    def expire(self) -> None:
        self.done = False
        self.complete(append_error_to_coordinator_error(ErrorCode.REQUEST_TIMED_OUT))
        self._failed()


class CoordinatorRunner[C: CoordinatorMachine](Watcher):
    """Runs one machine on one partition, for one tenure of this broker as the leader.

    Args:
        coordinator: an empty machine, which belongs to this runner.
        codec: the format of the topic's records.
        commit_timeout_ms: how long a record may take to be committed.
        awaits_commit: keep loading until everything that the log held at the start is committed.
            Otherwise the runner starts as soon as the log is read, as the coordinators of Kafka 4 do.
    """

    __slots__ = (
        "_alarm",
        "_awaits_commit",
        "_clock",
        "_codec",
        "_commit_timeout_ms",
        "_load_end",
        "_purgatory",
        "_replicas",
        "_waiting",
        "closed",
        "coordinator",
        "loading",
        "partition",
        "tenure",
    )

    def __init__(
        self,
        partition: Partition,
        coordinator: C,
        codec: RecordFormat,
        replicas: ReplicaManager,
        *,
        commit_timeout_ms: int,
        awaits_commit: bool = False,
    ) -> None:
        assert partition.leader is not None
        self.tenure = partition.leader.tenure
        self.loading = True
        self.closed = False
        self.partition = partition
        self.coordinator = coordinator
        self._codec = codec
        self._replicas = replicas
        self._clock: Clock = replicas.clock
        self._purgatory: Purgatory = replicas.purgatory
        self._commit_timeout_ms = commit_timeout_ms
        self._load_end = partition.log.log_end_offset
        self._awaits_commit = awaits_commit
        self._waiting: deque[_UncommittedWrite] = deque()
        self._alarm: Alarm | None = None
        partition.high_watermark_moved.watchers[self] = None
        self.on_condition_changed(partition.high_watermark_moved)

    # --- requests ----------------------------------------------------------------------------

    def run_write_operation[T](self, decide: Callable[[C, Moment], Decision[T]]) -> Deferred[T]:
        """Let the machine decide; the value is set when the records are committed.

        Raises:
            KafkaError: COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR, and the errors of the
                decision. The value fails with COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR or
                UNKNOWN_SERVER_ERROR if the log refused the records.
        """
        self._check_active()
        decision = decide(self.coordinator, self._now())
        answer: Deferred[T] = Deferred()
        self._execute_decision(decision, answer)
        self._schedule_tick()
        return answer

    def run_read_operation[T](self, query: Callable[[C], T]) -> T:
        """Read the committed state; raise KafkaError as `run_write_operation`."""
        self._check_active()
        return query(self.coordinator)

    def read_after_pending_writes[T](self, query: Callable[[C], T]) -> Deferred[T]:
        """Wait until everything written so far is committed, then read the state."""
        self._check_active()
        reached: Deferred[None] = Deferred()
        answer = map_deferred(reached, lambda _: query(self.coordinator))
        self._execute_decision(Decision((), None), reached)
        return answer

    @property
    def uncommitted_write_count(self) -> int:
        """The number of decisions that wait for records to be committed."""
        return len(self._waiting)

    def uncommitted_records(self) -> list[Any]:
        """Return the records that the machine has replayed, and that are not committed yet."""
        return [*write.records for write in self._waiting]

    @property
    def has_uncommitted_past(self) -> bool:
        """True until the records that the log held at the start are committed."""
        return self.partition.log.high_watermark < self._load_end

    def _check_active(self) -> None:
        if self.closed:
            raise KafkaError(ErrorCode.NOT_COORDINATOR)
        if self.loading:
            raise KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    def close(self) -> None:
        """Stop work, and answer every waiting request with NOT_COORDINATOR."""
        self.closed = True
        self.partition.high_watermark_moved.watchers.pop(self, None)
        if self._alarm is not None:
            self._alarm.mark_done()
        waiting = self._waiting
        self._waiting = deque()
        for write in waiting:
            write.complete(ErrorCode.NOT_COORDINATOR)
        self.coordinator.unload(ErrorCode.NOT_COORDINATOR)

    # --- the log -----------------------------------------------------------------------------

    @override
    def on_condition_changed(self, condition: Condition) -> None:
        """Continue after the high watermark has moved or the role has changed."""
        high_watermark = self.partition.log.high_watermark
        if self.closed:
            return
        self._replicas.events.confirm(self.partition.log, high_watermark)
        if self.loading:
            if self._awaits_commit and self.has_uncommitted_past:
                return
            try:
                self._load_state_from_log()
            except KafkaError as error:
                # Clients look for a coordinator, as with Apache Kafka, until the log is repaired.
                logger.warning("cannot load %s: %s", self.partition.topic_partition, error)
                self.close()
                return
        waiting = self._waiting
        while waiting and waiting[0].end_offset <= high_watermark:
            write = waiting.popleft()
            self.coordinator.commit(write.records)
            write.complete(ErrorCode.NONE)
        self._on_log_progress()

    def _on_log_progress(self) -> None:
        self._on_state_change(None, None)
        self._schedule_tick()

    def _on_state_change(self, decision: Decision[Any] | None, answer: Deferred[Any] | None) -> None:
        """Hook for subclasses, called after each decision.

        `decision` is None if the change came from the log.
        """

    def _load_state_from_log(self) -> None:
        """Replay the log. Later decisions wait for the records that are not committed yet."""
        visible_end = self._visible_end_at_load()
        for batch in self.partition.log.batches():
            records = self._decode_batch(batch)
            self.coordinator.replay(records)
            if batch.next_offset <= visible_end:
                self.coordinator.commit(records)
            else:
                self._wait_for_commit(Decision(tuple(records), None), batch.next_offset, Deferred())
        self.loading = False
        self.coordinator.on_loaded(self._now())

    def _visible_end_at_load(self) -> Offset:
        """Return the end of the records that a new coordinator treats as committed."""
        return self.partition.log.high_watermark

    def _decode_batch(self, batch: Batch) -> list[Any]:
        """Return the decoded records of a batch."""
        if batch.is_control:
            return []
        decoded = (self._codec.decode(record.key, record.value) for record in decode_records(batch))
        return [record for record in decoded if record is not None]

    def replay_appended_records(self, records: Sequence[Any], end_offset: Offset) -> None:
        """Apply records that another part has just appended, as a transaction marker.

        Do not call this method while the runner is loading, since loading reads the whole log.
        """
        self.coordinator.replay(records)
        self._wait_for_commit(Decision(tuple(records), None), end_offset, Deferred())

    def _execute_decision[T](self, decision: Decision[T], answer: Deferred[T]) -> None:
        self._append_and_answer_on_commit(decision, answer)
        self._on_state_change(decision, answer)

    def _append_and_answer_on_commit[T](self, decision: Decision[T], answer: Deferred[T]) -> None:
        if not decision.records:
            if not self._waiting:
                if decision.on_commit is not None:
                    decision.on_commit(ErrorCode.NONE, self._now())
                answer.set_result(decision.result)
            else:
                self._wait_for_commit(decision, self._waiting[-1].end_offset, answer)
            return
        try:
            end_offset = self._append(decision.records, decision.producer)
        except KafkaError as refusal:
            error = append_error_to_coordinator_error(refusal.code)
            if decision.on_commit is not None:
                decision.on_commit(error, self._now())
            answer.set_exception(KafkaError(error))
            return
        if decision.events:
            events = [replace(event, broker=self._replicas.node_id) for event in decision.events]
            self._replicas.events.propose(self.partition.log, events)
        if decision.on_commit is None or decision.replays:
            self.coordinator.replay(decision.records)
        self._wait_for_commit(decision, end_offset, answer)
        # If the leader is the only in-sync replica, this commits the records and calls
        # `on_condition_changed`.
        self._replicas.on_appended(self.partition, -1)

    def _wait_for_commit[T](self, decision: Decision[T], end_offset: Offset, answer: Deferred[T]) -> None:
        write = _UncommittedWrite(decision, end_offset, answer, self._now, self._on_log_progress)
        self._waiting.append(write)
        deadline_ms = self._clock.monotonic_ms() + self._commit_timeout_ms
        self._purgatory.watch(write, (), deadline_ms)

    def _append(self, records: Sequence[Any], producer: tuple[ProducerId, int] | None = None) -> Offset:
        """Append records as one batch with acks=all; return the batch's end offset."""
        leader = self.partition.leader
        if leader is None:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        timestamp_ms = self._clock.wall_ms()
        encoded = [self._codec.encode(record) for record in records]
        producer_id, epoch = producer or (-1, -1)
        batch = build_batch(
            [DecodedRecord(0, timestamp_ms, key, value) for key, value in encoded],
            producer_id=producer_id,
            producer_epoch=epoch,
            transactional=producer is not None,
        )
        if batch.size > self.partition.log.config.max_message_bytes:
            raise KafkaError(ErrorCode.MESSAGE_TOO_LARGE)
        info = leader.append(batch, -1, timestamp_ms, AppendOrigin.COORDINATOR)
        return info.last_offset + 1

    # --- time --------------------------------------------------------------------------------

    def _now(self) -> Moment:
        return Moment(self._clock.monotonic_ms(), self._clock.wall_ms())

    def _schedule_tick(self) -> None:
        """Set the alarm for the machine's next deadline."""
        deadline_ms = self.coordinator.next_deadline_ms()
        self._alarm = self._purgatory.ensure_alarm_by_deadline(self._alarm, deadline_ms, self.run_due_tasks)

    def run_periodic_checks_now(self) -> None:
        """Do all periodic checks of the machine now."""
        if not self.loading:
            self.coordinator.schedule_expiry_check_now(self._now())
            self.run_due_tasks()

    def run_due_tasks(self) -> None:
        """Let the machine do everything that is due."""
        if self.closed:
            return
        while (decision := self.coordinator.tick(self._now())) is not None:
            # Nothing waits for the answer: a later timer, heartbeat or join tries again.
            self._execute_decision(decision, Deferred())
        self._schedule_tick()
