"""The model of share groups (KIP-932).

It holds the committed records of `__share_group_state`, the acknowledgements that members got
responses to, and the records that members have acquired. The rules in `share_rules` compare
leaders with it. Members report an acknowledgement to the model before they send it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from minikafka.core.base.ids import LeaderEpoch, Offset
from minikafka.core.records.record_parser import decode_records
from minikafka.core.shares.share_state_records import (
    ShareKey,
    ShareRecord,
    ShareSnapshot,
    ShareUpdate,
    StoredShareState,
    StoredUpdate,
    decode_share_record,
)
from minikafka.core.shares.state_batches import RecordState, StateBatch
lazy from minikafka.broker.shares.share_partition_runner import SharePartitionRunner
lazy from minikafka.broker.shares.share_sessions import ShareSession
lazy from minikafka.core.log.partition_log import PartitionLog

# A record on the way to the dead-letter topic is not delivered again.
_DONE = (RecordState.ACKNOWLEDGED, RecordState.ARCHIVING, RecordState.ARCHIVED)


class Lease(NamedTuple):
    """A record that a member has acquired in a session, until a time on the leader's clock."""

    member_id: str
    live: SharePartitionRunner
    session: ShareSession | None
    deadline_ms: int


@dataclass
class CommittedSharePartition:
    """A share-partition according to the committed log.

    Attributes:
        start_offset: all records below it are done; -1 before initialization.
        states: delivery count and state of records from `start_offset` on. Of two written
            states the one with more deliveries applies, then the one that is further in the
            life cycle.
        confirmed: offsets whose acceptance or rejection was confirmed to a member.
        holds: acquired records by offset.
        deliveries: the leader, the member and the count of each record's latest delivery.
    """

    state_epoch: int = -1
    leader_epoch: LeaderEpoch = -1
    start_offset: Offset = -1
    states: dict[Offset, tuple[int, int]] = field(default_factory=dict)
    confirmed: dict[Offset, str] = field(default_factory=dict)
    holds: dict[Offset, Lease] = field(default_factory=dict)
    deliveries: dict[Offset, tuple[object, str, int]] = field(default_factory=dict)

    def is_acknowledged_or_archived(self, offset: Offset) -> bool:
        """Return True if a record must not be delivered again."""
        return offset < self.start_offset or self.states.get(offset, (0, 0))[1] in _DONE

    def delivery_count(self, offset: Offset) -> int:
        """Return the committed number of deliveries of a record."""
        return self.states.get(offset, (0, 0))[0]

    def apply_batches(self, batches: Iterable[StateBatch], start_offset: Offset) -> None:
        """Apply committed states, without those below the start offset."""
        for first, last, state, count in batches:
            for offset in range(max(first, start_offset), last + 1):
                self.states[offset] = max(self.states.get(offset, (0, 0)), (count, state))
        if start_offset > self.start_offset:
            self.start_offset = start_offset
            self.states = {at: delivery for at, delivery in self.states.items() if at >= start_offset}


class ShareModel:
    """All share-partitions.

    Attributes:
        shares: the committed share partitions, by key.
        outspoken: groups whose members report acknowledgements to the model before they send
            them. The model does not track the acquired records of other groups.
        wrong: violations in committed records, for the next rule that runs.
        may_have_lost: state was lost, as the settings permit; the rules no longer apply.
    """

    def __init__(self) -> None:
        self.shares: dict[ShareKey, CommittedSharePartition] = {}
        self.outspoken: dict[str, None] = {}
        self.wrong: list[str] = []
        self.may_have_lost = False
        self._folded: dict[int, Offset] = {}

    def get_or_create_share_partition(self, key: ShareKey) -> CommittedSharePartition:
        """Return one share-partition."""
        return self.shares.setdefault(key, CommittedSharePartition())

    def release_acquisition_locks(self, key: ShareKey, offsets: Iterable[Offset]) -> None:
        """Release records, because a member is about to acknowledge them."""
        holds = self.get_or_create_share_partition(key).holds
        for offset in offsets:
            holds.pop(offset, None)

    # --- the log ---------------------------------------------------------------------------

    def apply_committed_records(self, log: PartitionLog, end: Offset, *, may_have_lost: bool) -> None:
        """Apply the committed records of a state partition's `log` up to `end`."""
        self.may_have_lost = self.may_have_lost or may_have_lost
        if self.may_have_lost:
            return
        index = log.partition.partition
        start = self._folded.get(index, 0)
        self._folded[index] = end
        for record in _read_share_records(log, start, end):
            self._apply_record(record)

    def _apply_record(self, record: ShareRecord) -> None:
        key = record.key
        value = record.value
        if value is None:
            self.shares.pop(key, None)
            return
        share = self.get_or_create_share_partition(key)
        if isinstance(value, StoredUpdate):
            state_epoch = share.state_epoch
            start = value.start_offset
        else:
            state_epoch = value.state_epoch
            start = value.start_offset
        if state_epoch > share.state_epoch:
            share.state_epoch = state_epoch
            share.start_offset = -1
            share.states = {}
            share.deliveries = {}
        if isinstance(value, StoredShareState) and not value.leader_epoch and not value.batches:
            # The share-partition is initialized, possibly again: the leader epoch starts at 0.
            share.leader_epoch = 0
        self._record_epoch_or_offset_regression(record, share, state_epoch, start)
        share.leader_epoch = max(share.leader_epoch, value.leader_epoch)
        share.apply_batches(value.batches, start)
        undone = next((at for at in share.confirmed if not share.is_acknowledged_or_archived(at)), None)
        if undone is not None:
            self.wrong.append(f"{key}: offset {undone} was done, but its state is now {share.states.get(undone)}")

    def _record_epoch_or_offset_regression(
        self, record: ShareRecord, share: CommittedSharePartition, state_epoch: int, start: Offset
    ) -> None:
        key = record.key
        epoch = record.value.leader_epoch if record.value is not None else -1
        if state_epoch < share.state_epoch:
            self.wrong.append(f"{key}: state epoch {state_epoch} follows {share.state_epoch}")
        if 0 <= epoch < share.leader_epoch:
            self.wrong.append(f"{key}: leader epoch {epoch} writes after leader epoch {share.leader_epoch}")
        if 0 <= start < share.start_offset:
            self.wrong.append(f"{key}: start offset {start} follows {share.start_offset}")


def _read_share_records(log: PartitionLog, start: Offset, end: Offset) -> Iterator[ShareRecord]:
    while start < end:
        batch = log.read(start, 1, end, at_least_one=True).batches[0]
        start = batch.next_offset
        for record in () if batch.is_control else decode_records(batch):
            decoded = decode_share_record(record.key, record.value)
            if isinstance(decoded, (ShareSnapshot, ShareUpdate)):
                yield decoded
