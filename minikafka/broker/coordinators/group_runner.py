"""Runs the group coordinator of one partition of `__consumer_offsets`.

Counterpart: the CoordinatorRuntime of GroupCoordinatorService. KIP-848.
"""

from collections.abc import Container
from functools import partial
from typing import Any, override

from msgspec.structs import replace

from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner, RecordFormat
from minikafka.broker.coordinators.group_observer import GroupObserver
from minikafka.broker.partition import Partition
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.config.values import NEWEST_RELEASE
from minikafka.core.groups.group_coordinator import GroupCoordinator
from minikafka.core.groups.records.group_records import (
    GroupRecord,
    OffsetCommitted,
    OffsetRecord,
    PendingOffset,
    TransactionEnded,
    decode_record,
    encode_record,
)
from minikafka.core.records.batch import TRANSACTIONAL_BIT, Batch
from minikafka.core.records.record_parser import decode_records
from minikafka.core.records.transaction_markers import decode_marker
lazy from minikafka.core.groups.streams.streams_commands import MemberCommand


class GroupCoordinatorRunner(CoordinatorRunner[GroupCoordinator]):
    """Runs the groups of one partition; see `CoordinatorRunner`.

    Args:
        release: the release of Kafka whose record format is written.
        observer: follows the work, for checks.

    Attributes:
        changed_ms: by group id, the steady time of the last change of its members or assignment.
    """

    __slots__ = ("_observer", "changed_ms")

    def __init__(
        self,
        partition: Partition,
        coordinator: GroupCoordinator,
        replicas: ReplicaManager,
        *,
        commit_timeout_ms: int,
        awaits_commit: bool = False,
        release: str = NEWEST_RELEASE,
        observer: GroupObserver | None = None,
    ) -> None:
        self._observer = observer
        self.changed_ms: dict[str, int] = {}
        if observer is not None:
            coordinator.on_command = partial(observer.on_group_command_accepted, self)
        coordinator.table.on_classic_rebalance = lambda event: replicas.events.record(
            replace(event, broker=replicas.node_id)
        )
        coordinator.table.on_timed_out = replicas.clients.on_timed_out
        codec = RecordFormat(partial(encode_record, release=release), decode_record)
        super().__init__(
            partition, coordinator, codec, replicas, commit_timeout_ms=commit_timeout_ms, awaits_commit=awaits_commit
        )

    def end_sessions(self, members_to_keep: Container[tuple[str, ...]]) -> Deferred[None]:
        """Remove all members not in `members_to_keep`; the value is set when that is committed.

        Args:
            members_to_keep: group ids and member ids.

        Raises:
            KafkaError: COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR.
        """
        self._check_active()
        self.coordinator.expire_member_sessions(lambda member: member not in members_to_keep, self._now())
        self.run_due_tasks()
        return self.read_after_pending_writes(lambda coordinator: None)

    def expire_member(self, group_id: str, member_id: str) -> int:
        """Remove a member whose client is dead, and return the milliseconds that its session had left.

        Raises:
            KafkaError: COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR.
        """
        self._check_active()
        left_ms = self.coordinator.expire_dead_member(group_id, member_id, self._now())
        self.run_due_tasks()
        return left_ms

    def evict_when_new_member_joins(
        self, leaving_members: Container[tuple[str, ...]], known_clients: Container[tuple[str, ...]]
    ) -> None:
        """Remove the members in `leaving_members` as soon as a client outside `known_clients` uses their group."""
        coordinator = self.coordinator

        def evict_if_new_member(command: MemberCommand, now: Moment) -> None:
            group = command.group_id
            if (group, getattr(command, "member_id", "")) not in known_clients:
                coordinator.expire_member_sessions(lambda old: old[0] == group and old in leaving_members, now)

        coordinator.on_command = evict_if_new_member

    @override
    def _on_state_change(self, decision: Decision[Any] | None, answer: Deferred[Any] | None) -> None:
        for record in decision.records if decision is not None else ():
            if not isinstance(record, OffsetRecord):
                self.changed_ms[record.group_id] = self._clock.unadvanced_monotonic_ms()
                if not self.coordinator.table.has_group(record.group_id):
                    del self.changed_ms[record.group_id]
                    self._replicas.clients.ledger.on_group_removed(record.group_id)
        if self._observer is not None:
            self._observer.on_group_state_changed(self, decision, answer)

    @override
    def _load_state_from_log(self) -> None:
        super()._load_state_from_log()
        self._replicas.events.leaders.on_offsets_loaded(self.partition, self.coordinator.written_offsets)
        image = self._replicas.image
        offsets = [
            (name, partition, value.offset)
            for (name, partition), value in self.coordinator.all_offsets().items()
            if image is not None and image.partition(partition) is not None
            if value.topic_id in (ZERO_ID, image.topics[partition.topic].topic_id)
        ]
        if image is not None and offsets:
            self._replicas.clients.on_loaded(offsets, image)

    @override
    def _decode_batch(self, batch: Batch) -> list[GroupRecord]:
        return decode_group_batch(batch)


def decode_group_batch(batch: Batch) -> list[GroupRecord]:
    """Decode a batch, also a transaction marker; mark transactional offsets as pending."""
    if batch.is_control:
        marker = decode_marker(batch)
        if marker is None:
            return []
        return [TransactionEnded(batch.producer_id, marker.committed)]
    decoded = (decode_record(record.key, record.value) for record in decode_records(batch))
    records = [record for record in decoded if record is not None]
    if not batch.attributes & TRANSACTIONAL_BIT:
        return records
    return [
        PendingOffset(batch.producer_id, record) if isinstance(record, OffsetCommitted) else record
        for record in records
    ]
