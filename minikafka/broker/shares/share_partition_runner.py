"""Runs one share-partition on the partition's leader: loads and stores state, expires locks.

The pure `SharePartition` decides. The runner sends each decision to the share coordinator, one
write at a time, and completes it with the response. So the leader delivers no records before it
has loaded the state, which fences former leaders. A member's acknowledgement is confirmed after
it is stored. Counterpart: the parts of SharePartition that use Persister and Timer. KIP-932.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from functools import partial

from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Alarm, Condition, wait_for
from minikafka.broker.services import BrokerServices
from minikafka.broker.shares.dead_letters import DeadLetters
from minikafka.broker.shares.persister import Persister
from minikafka.broker.shares.share_group_config import share_group_config, share_limits
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.config.groups import parse_reset_duration_ms
from minikafka.core.log.timestamps import offset_for_timestamp
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.shares.share_partition import (
    AcknowledgementBatch,
    DeadRecords,
    ShareLimits,
    SharePartition,
    Transition,
)
from minikafka.core.shares.share_state_records import ShareKey, StoredShareState
from minikafka.core.shares.state_batches import StateBatch

_FENCED = (ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.FENCED_STATE_EPOCH)
_AWAY = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
_AS_THEY_ARE = (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)


def _error_for_member(error: KafkaError) -> KafkaError:
    """Return the member's error for an error of the share coordinator."""
    if error.code in _FENCED:
        return KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, error.message)
    if error.code in _AWAY:
        return KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, error.message)
    if error.code in _AS_THEY_ARE:
        return error
    return KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, error.message)


def _has_finished_writing(previous_runner: SharePartitionRunner) -> bool:
    return not previous_runner.is_writing


class _Write:
    """Delivery states to store; `transition` is None if they are already in effect.

    `dead` has the records to write to the dead-letter topic after the attempt to store the states.
    """

    __slots__ = ("answer", "batches", "dead", "transition")

    def __init__(
        self,
        batches: Sequence[StateBatch],
        transition: Transition | None = None,
        dead_records: Sequence[DeadRecords] = (),
    ) -> None:
        self.batches = batches
        self.transition = transition
        self.dead = dead_records
        self.answer: Deferred[None] = Deferred()


class SharePartitionRunner:
    """Runs one share-partition while this broker leads its partition in one epoch.

    Args:
        previous_runner: the dropped runner of the same share-partition, if its last write may still
            arrive. This runner reads nothing before that write has ended.
        on_dropped: called when the runner stops, because the group has no sessions here, this
            broker no longer leads or loading failed. If a write was in flight then, called again
            after it.

    Attributes:
        share: None until it is loaded.
        error: why loading failed.
        changed: wakes the group's fetches when more records may be available.
    """

    def __init__(
        self,
        services: BrokerServices,
        persister: Persister,
        key: ShareKey,
        partition: Partition,
        dead_letters: DeadLetters,
        on_dropped: Callable[[SharePartitionRunner], None],
        previous_runner: SharePartitionRunner | None = None,
    ) -> None:
        assert partition.leader is not None
        self.key = key
        self.partition = partition
        self.leader_epoch: LeaderEpoch = partition.leader.leader_epoch
        self.share: SharePartition | None = None
        self.error: KafkaError | None = None
        self.dropped = False
        self.changed = Condition(self)
        self._services = services
        self._persister = persister
        self._dead_letters = dead_letters
        self._on_dropped = on_dropped
        self._state_epoch = 0
        self._known_limits: tuple[MetadataImage, ShareLimits] | None = None
        self._waiting: deque[_Write] = deque()
        self._writing = False
        self._retired = False
        self._former = previous_runner
        self._lock: Alarm | None = None

    async def load_state(self) -> None:
        """Read the state from the share coordinator, then start delivery."""
        previous_runner = self._former
        while previous_runner is not None and previous_runner.is_writing:
            services = self._services
            deadline_ms = services.clock.monotonic_ms() + services.config.request_timeout_ms
            is_over = partial(_has_finished_writing, previous_runner)
            await wait_for(services.purgatory.wait_until(is_over, [previous_runner.changed], deadline_ms))
        self._former = None
        if self.dropped:
            self._let_next_runner_start()
        else:
            await self._read_state()

    async def _read_state(self) -> None:
        try:
            stored = await self._persister.read_state(self.key, self.leader_epoch)
        except KafkaError as error:
            self.error = _error_for_member(error)
            self.stop_and_fail_pending_writes()
            return
        if self.dropped:
            return
        self._state_epoch = stored.state_epoch
        start_offset = self._start_offset(stored)
        self.share = SharePartition(start_offset, stored.batches, self._current_limits())
        self._send_to_dead_letter_topic(self.share.take_dead_letters())
        self.changed.notify_watchers()

    def _current_limits(self) -> ShareLimits:
        """Return the current limits, which are resolved once for each image."""
        image = self._services.metadata.image
        if self._known_limits is None or self._known_limits[0] is not image:
            self._known_limits = image, share_limits(image, self.key.group_id)
        return self._known_limits[1]

    def share_partition_with_current_limits(self) -> SharePartition | None:
        """Return the share-partition with the current configs; None if it is not loaded or has ended."""
        if self.share is None or self.dropped or self._retired:
            return None
        self.share.limits = self._current_limits()
        return self.share

    def _start_offset(self, stored: StoredShareState) -> Offset:
        """Return the stored start offset, or the offset that `share.auto.offset.reset` selects."""
        if stored.start_offset >= 0:
            return stored.start_offset
        services = self._services
        log = self.partition.log
        config = share_group_config(services.metadata.image, self.key.group_id)
        reset = str(config["share.auto.offset.reset"])
        if reset == "earliest":
            return log.log_start_offset
        ago_ms = parse_reset_duration_ms(reset)
        if ago_ms is None:
            return log.high_watermark
        since_ms = services.clock.wall_ms() - ago_ms
        timestamp_offset = offset_for_timestamp(log, since_ms, log.high_watermark)
        return log.high_watermark if timestamp_offset is None else timestamp_offset.offset

    def stop_after_pending_writes(self) -> None:
        """Stop delivery but store earlier decisions; the group has no sessions here."""
        if self.dropped or not self._writing:
            self.stop_and_fail_pending_writes()
            return
        self._retired = True
        self._on_dropped(self)
        if self._lock is not None:
            self._lock.mark_done()

    def stop_and_fail_pending_writes(self) -> None:
        """Stop delivery; answer requests that wait for a write with NOT_LEADER_OR_FOLLOWER."""
        if self.dropped:
            return
        self.dropped = True
        self._on_dropped(self)
        if self._lock is not None:
            self._lock.mark_done()
        waiting = self._waiting
        self._waiting = deque()
        for write in waiting:
            write.answer.set_exception(KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
        self.changed.notify_watchers()

    @property
    def is_writing(self) -> bool:
        """True if a write of this runner or of the former one is in flight, even after `stop_and_fail_pending_writes`."""
        return self._writing or (self._former is not None and self._former.is_writing)

    def _let_next_runner_start(self) -> None:
        """Let the next runner start, because this runner sends nothing more."""
        self._on_dropped(self)
        self.changed.notify_watchers()

    @property
    def reads_committed(self) -> bool:
        """True if the group gets no records of open and aborted transactions."""
        config = share_group_config(self._services.metadata.image, self.key.group_id)
        return str(config["share.isolation.level"]) == "read_committed"

    # --- members ---------------------------------------------------------------------------

    def acknowledge(self, member_id: str, batches: Iterable[AcknowledgementBatch]) -> Deferred[None]:
        """Acknowledge records that a member holds.

        Raises:
            KafkaError: as `SharePartition.acknowledge`; INVALID_RECORD_STATE before it is
                loaded. The value fails with the error of the share coordinator.
        """
        share = self.share_partition_with_current_limits()
        if share is None:
            raise KafkaError(ErrorCode.INVALID_RECORD_STATE)
        now_ms = self._services.clock.monotonic_ms()
        transition = share.acknowledge(member_id, batches, now_ms)
        self.schedule_lock_expiry()
        return self._persist_transition(transition)

    def release_acquired_records(self, member_id: str) -> Deferred[None]:
        """Release the records of a member whose session ends."""
        share = self.share_partition_with_current_limits()
        return self._persist_transition(Transition() if share is None else share.release_acquired_records(member_id))

    def _persist_transition(self, transition: Transition) -> Deferred[None]:
        write = _Write(transition.batches, transition)
        if transition.batches:
            self._enqueue_state_write(write)
        else:
            write.answer.set_result(None)
        return write.answer

    # --- writes ----------------------------------------------------------------------------

    def _enqueue_state_write(self, write: _Write) -> None:
        self._waiting.append(write)
        if not self._writing:
            self._writing = True
            self._services.work.spawn(self._write_queued_states())

    async def _write_queued_states(self) -> None:
        """Store all waiting writes in one request, until there are none."""
        while self._waiting and not self.dropped:
            writes = tuple(self._waiting)
            self._waiting = deque()
            assert self.share is not None
            batches = [*write.batches for write in writes]
            error: KafkaError | None = None
            try:
                await self._persister.write_state(
                    self.key,
                    self._state_epoch,
                    self.leader_epoch,
                    self.share.start_offset,
                    self.share.delivery_complete_count,
                    batches,
                    lambda: not self.dropped,
                )
            except KafkaError as refusal:
                error = refusal
            self._on_written(writes, error)
        self._writing = False
        if self.dropped:
            self._let_next_runner_start()
        elif self._retired:
            self.stop_and_fail_pending_writes()

    def _on_written(self, writes: Sequence[_Write], error: KafkaError | None) -> None:
        assert self.share is not None
        for write in writes:
            if write.transition is not None:
                self.share.complete_transition(write.transition, ok=error is None)
                self._send_to_dead_letter_topic(self.share.take_dead_letters())
            else:
                self.share.advance_start_offset()
                self._send_to_dead_letter_topic(write.dead)
            if error is None:
                write.answer.set_result(None)
            else:
                write.answer.set_exception(_error_for_member(error))
        if error is not None and (error.code in _FENCED or error.code in _AS_THEY_ARE):
            self.stop_and_fail_pending_writes()
            return
        if not (self.dropped or self._retired):
            self.schedule_lock_expiry()
        self.changed.notify_watchers()

    # --- the dead-letter topic --------------------------------------------------------------

    def _send_to_dead_letter_topic(self, dead_records: Iterable[DeadRecords]) -> None:
        """Write records to the dead-letter topic, then archive them.

        If this broker loses its role, the next leader writes them: they are still ARCHIVING.
        """
        for records in dead_records:
            self._services.work.spawn(self._write_dead_letters_and_archive(records))

    async def _write_dead_letters_and_archive(self, dead_records: DeadRecords) -> None:
        await self._dead_letters.write(self.key, self.partition, dead_records)
        if self.share is not None and not self.dropped:
            self._enqueue_state_write(_Write(self.share.archive_dead_letters(dead_records)))

    # --- time ------------------------------------------------------------------------------

    def schedule_lock_expiry(self) -> None:
        """Set the alarm for the next lock that ends."""
        deadline_ms = None if self.share is None else self.share.next_deadline_ms()
        self._lock = self._services.purgatory.ensure_alarm_by_deadline(self._lock, deadline_ms, self._expire_locks)

    def _expire_locks(self) -> None:
        share = self.share_partition_with_current_limits()
        if share is None:
            return
        batches = share.release_expired_locks(self._services.clock.monotonic_ms())
        if batches:
            self._enqueue_state_write(_Write(batches, dead_records=share.take_dead_letters()))
            self.changed.notify_watchers()
        self.schedule_lock_expiry()
