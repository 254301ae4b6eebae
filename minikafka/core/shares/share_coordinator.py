"""Persists the states of share-partitions in one partition of `__share_group_state`.

Pure: takes commands and returns decisions, as `core/groups/group_coordinator.py` does. Counterpart:
ShareCoordinatorShard. KIP-932.

DIVERGENCE(share-state-pruning): records that a later snapshot replaces stay in the log.

Rules of this file
    After a leader has read the state, leaders of earlier epochs can neither read nor write it.
    Initializing a share-partition again does not change that, although the state has leader
    epoch 0 until the next leader reads it.
    A write with an earlier state epoch is rejected, because the group was initialized again.
    Within a state epoch the start offset never decreases, because states below it are dropped.
"""

from collections.abc import Callable, Iterable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.errors import ErrorCode, error_with_default_message, invalid_request_error
from minikafka.core.base.ids import NO_OFFSET, LeaderEpoch, Offset, TopicId
from minikafka.core.shares.share_state_records import (
    ShareKey,
    ShareRecord,
    ShareSnapshot,
    ShareUpdate,
    StoredShareState,
    StoredUpdate,
)
from minikafka.core.shares.state_batches import StateBatch, merge_state_batches


class WriteShareState(Struct, frozen=True):
    """A leader's new state of a share-partition.

    A start offset of -1 leaves it unchanged. `complete_count` is the number of finished records
    from the start offset on; -1 if the leader does not count them (before KIP-1226).
    """

    key: ShareKey
    state_epoch: int
    leader_epoch: LeaderEpoch
    start_offset: Offset
    batches: tuple[StateBatch, ...]
    complete_count: int = -1


class ShareCoordinator:
    """The coordinator of one partition of `__share_group_state`.

    Args:
        updates_per_snapshot: share.coordinator.snapshot.update.records.per.snapshot.
        exists: returns True if a topic has this partition.
    """

    def __init__(self, updates_per_snapshot: int, exists: Callable[[TopicId, int], bool]) -> None:
        self._updates_per_snapshot = updates_per_snapshot
        self._exists = exists
        self._shares: dict[ShareKey, StoredShareState] = {}
        self._updates: dict[ShareKey, int] = {}
        self._leader_epochs: dict[ShareKey, LeaderEpoch] = {}

    # --- the log ---------------------------------------------------------------------------

    def replay(self, records: Iterable[ShareRecord]) -> None:
        """Apply records of the log."""
        for record in records:
            key = record.key
            if isinstance(record, ShareUpdate):
                self._replay_update(key, record.value)
            elif record.value is None:
                for mapping in (self._shares, self._updates, self._leader_epochs):
                    mapping.pop(key, None)
            else:
                self._shares[key] = record.value
                self._update_leader_epoch(key, record.value.leader_epoch)
                # As in Kafka, a snapshot resets the count of updates only at its limit.
                if self._updates.get(key, 0) >= self._updates_per_snapshot:
                    self._updates[key] = 0

    def _replay_update(self, key: ShareKey, change: StoredUpdate) -> None:
        former = self._shares.get(key)
        if former is None:
            return
        start = former.start_offset if change.start_offset < 0 else change.start_offset
        self._shares[key] = replace(
            former,
            leader_epoch=former.leader_epoch if change.leader_epoch < 0 else change.leader_epoch,
            start_offset=start,
            batches=merge_state_batches(former.batches, change.batches, start),
            complete_count=change.complete_count,
        )
        self._update_leader_epoch(key, change.leader_epoch)
        self._updates[key] = self._updates.get(key, 0) + 1

    def _update_leader_epoch(self, key: ShareKey, epoch: LeaderEpoch) -> None:
        self._leader_epochs[key] = max(epoch, self._leader_epochs.get(key, epoch))

    def commit(self, records: Iterable[ShareRecord]) -> None:
        """Do nothing: each response waits until the state that it shows is committed."""

    def on_loaded(self, now: Moment) -> None:
        """Do nothing: this coordinator has no timers to start."""

    def unload(self, error: ErrorCode) -> None:
        """Drop all state, because another broker is the coordinator now."""
        self._shares.clear()
        self._updates.clear()
        self._leader_epochs.clear()

    def next_deadline_ms(self) -> int | None:
        """Return None: this coordinator has no timers."""
        return None

    def tick(self, now: Moment) -> Decision[None] | None:
        """Return None: this coordinator has no timers."""
        return None

    def schedule_expiry_check_now(self, now: Moment) -> None:
        """Do nothing: this coordinator has no timers."""

    # --- commands --------------------------------------------------------------------------

    def initialize_state(self, key: ShareKey, state_epoch: int, start_offset: Offset, now: Moment) -> Decision[None]:
        """Create the state of a share-partition, or reset it.

        Raises:
            KafkaError: INVALID_REQUEST, FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
        """
        _check_partition_not_negative(key)
        _check_epoch_not_negative(state_epoch, "state")
        former = self._shares.get(key)
        if former is not None and state_epoch < former.state_epoch:
            raise error_with_default_message(ErrorCode.FENCED_STATE_EPOCH)
        self._check_partition_exists(key)
        stored = StoredShareState(
            0 if former is None else former.snapshot_epoch + 1,
            state_epoch,
            0,
            start_offset,
            now.timestamp_ms,
            now.timestamp_ms,
            complete_count=-1 if start_offset == NO_OFFSET else 0,
        )
        return Decision((ShareSnapshot(key, stored),), None)

    def write_state(self, command: WriteShareState, now: Moment) -> Decision[None]:
        """Store a leader's new states. A lower start offset comes from a delayed retry: ignore it.

        Raises:
            KafkaError: INVALID_REQUEST (also if the share-partition was never initialized),
                FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
        """
        key = command.key
        _check_partition_not_negative(key)
        _check_epoch_not_negative(command.leader_epoch, "leader")
        _check_epoch_not_negative(command.state_epoch, "state")
        share = self._shares.get(key)
        if share is None:
            raise invalid_request_error("Write operation on uninitialized share partition not allowed.")
        self._check_leader_epoch(key, command.leader_epoch)
        if command.state_epoch < share.state_epoch:
            raise error_with_default_message(ErrorCode.FENCED_STATE_EPOCH)
        self._check_partition_exists(key)
        record = self._update_or_snapshot_record(share, command, now, share.leader_epoch)
        return Decision((record,), None)

    def _check_leader_epoch(self, key: ShareKey, leader_epoch: LeaderEpoch) -> None:
        if leader_epoch < self._leader_epochs[key]:
            raise error_with_default_message(ErrorCode.FENCED_LEADER_EPOCH)

    def _update_or_snapshot_record(
        self, share: StoredShareState, command: WriteShareState, now: Moment, leader_epoch: LeaderEpoch
    ) -> ShareRecord:
        """Return an update, or a snapshot if one is due."""
        key = command.key
        count = command.complete_count
        start = max(command.start_offset, share.start_offset)
        if command.start_offset == share.start_offset:
            count = max(count, share.complete_count)
        elif command.start_offset < share.start_offset:
            count = share.complete_count
        if self._updates.get(key, 0) < self._updates_per_snapshot:
            batches = merge_state_batches((), command.batches, start)
            epoch = share.snapshot_epoch
            return ShareUpdate(key, StoredUpdate(epoch, leader_epoch, start, batches, count))
        whole = StoredShareState(
            snapshot_epoch=share.snapshot_epoch + 1,
            state_epoch=share.state_epoch,
            leader_epoch=leader_epoch,
            start_offset=start,
            create_timestamp_ms=now.timestamp_ms,
            write_timestamp_ms=now.timestamp_ms,
            batches=merge_state_batches(share.batches, command.batches, start),
            complete_count=count,
        )
        return ShareSnapshot(key, whole)

    def read_state(self, key: ShareKey, leader_epoch: LeaderEpoch, now: Moment) -> Decision[StoredShareState]:
        """Return the state of a share-partition to its leader, and store the leader's epoch.

        Raises:
            KafkaError: INVALID_REQUEST (also if the share-partition was never initialized),
                FENCED_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
        """
        _check_partition_not_negative(key)
        _check_epoch_not_negative(leader_epoch, "leader")
        share = self._shares.get(key)
        if share is None:
            raise invalid_request_error("Read operation on uninitialized share partition not allowed.")
        self._check_leader_epoch(key, leader_epoch)
        self._check_partition_exists(key)
        if leader_epoch == self._leader_epochs[key]:
            return Decision((), share)
        command = WriteShareState(key, share.state_epoch, leader_epoch, share.start_offset, (), share.complete_count)
        return Decision((self._update_or_snapshot_record(share, command, now, leader_epoch),), share)

    def read_state_summary(self, key: ShareKey) -> Decision[StoredShareState | None]:
        """Return the state of a share-partition, or None, without a check of the leader epoch.

        Raises:
            KafkaError: INVALID_REQUEST, UNKNOWN_TOPIC_OR_PARTITION.
        """
        _check_partition_not_negative(key)
        self._check_partition_exists(key)
        return Decision((), self._shares.get(key))

    def delete_state(self, key: ShareKey) -> Decision[None]:
        """Delete a share-partition; raises KafkaError as `read_state_summary` does."""
        _check_partition_not_negative(key)
        self._check_partition_exists(key)
        if key not in self._shares:
            return Decision((), None)
        return Decision((ShareSnapshot(key, None),), None)

    def on_topics_removed(self, topic_ids: Sequence[TopicId]) -> Decision[None]:
        """Delete the share-partitions of removed topics."""
        tombstones = tuple(ShareSnapshot(key, None) for key in self._shares if key[1] in topic_ids)
        return Decision(tombstones, None)

    def _check_partition_exists(self, key: ShareKey) -> None:
        if not self._exists(key.topic_id, key.partition):
            raise error_with_default_message(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)


def _check_partition_not_negative(key: ShareKey) -> None:
    if key.partition < 0:
        raise invalid_request_error("The partition id cannot be a negative number.")


def _check_epoch_not_negative(epoch: int, epoch_name: str) -> None:
    if epoch < 0:
        raise invalid_request_error(f"The {epoch_name} epoch cannot be a negative number.")
