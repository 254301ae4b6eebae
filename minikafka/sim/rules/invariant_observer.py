"""The observer that connects a broker's process to the model and the checks."""

from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import Any

from minikafka.broker.coordinators.group_registry import OFFSETS_TOPIC
from minikafka.broker.coordinators.share_registry import SHARE_STATE_TOPIC
from minikafka.broker.coordinators.transaction_registry import TRANSACTIONS_TOPIC
from minikafka.broker.partition import Partition
from minikafka.core.base.decisions import Decision, Moment
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import METADATA_PARTITION, BrokerId, Offset
from minikafka.core.groups.streams.streams_commands import MemberCommand
from minikafka.core.log.damage.holes import is_placeholder
from minikafka.core.log.directory import missing_records_marker_name
from minikafka.core.log.log_memory import DamagedRecords
from minikafka.core.log.partition_log import PartitionLog
from minikafka.core.log.segment import Segment
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_records import decode_record
from minikafka.core.quorum.batches import committed_batches
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.records.batch import Batch
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.core.wire.versions import ApiKey
from minikafka.sim.model.compacted_records import lacks_any_offset, newest_records_lost_in_compaction
from minikafka.sim.model.consumer_group_model import consumer_and_streams_groups
from minikafka.sim.model.definitions import min_isr
from minikafka.sim.model.group_model import OffsetsModel
from minikafka.sim.model.log_chains import BatchHashChain, Entry, read_batches_until_damage
from minikafka.sim.model.metadata_history import record_unclean_election
from minikafka.sim.model.partition_model import PartitionModel
from minikafka.sim.rules.invariants import (
    ApplyEvent,
    CommandEvent,
    CompactedLog,
    FailureEvent,
    GroupEvent,
    Hook,
    Invariants,
    IsrProposalEvent,
    OpenEvent,
    ProduceEvent,
    RepairEvent,
    ReplicaEvent,
    ResponseEvent,
    SnapshotEvent,
    StartEvent,
    TransactionEvent,
)
lazy from minikafka.broker.broker import Broker
lazy from minikafka.broker.coordinators.coordinator_runner import CoordinatorRunner
lazy from minikafka.core.groups.group_coordinator import GroupCoordinator
lazy from minikafka.core.transactions.transaction_commands import EndTransaction


class InvariantObserver:
    """The observer of one broker process. It updates the model, then runs the checks.

    Args:
        began_ms: returns the start time of the running callback. The clock is ahead by the
            time that the callback has spent.
    """

    def __init__(self, invariants: Invariants, broker_id: BrokerId, began_ms: Callable[[], int]) -> None:
        self._invariants = invariants
        self._began_ms = began_ms
        self._model = invariants.model
        self._id = broker_id
        self._broker: Broker | None = None

    def on_broker_created(self, broker: Broker) -> None:
        """Store the broker, and whether its previous process ended uncleanly."""
        self._broker = broker
        self._model.brokers[self._id] = broker
        self._model.disks[self._id] = broker.directory_id
        self._model.record_broker_start(self._id, broker.lifecycle.incarnation_id)
        self._run_checks("started", StartEvent(broker, self._model))
        self._model.damaged.pop(self._id, None)

    def on_broker_stopped(self) -> None:
        """Store a clean shutdown."""
        self._model.record_clean_shutdown(self._id)

    def on_log_opened(self, log: PartitionLog) -> None:
        """Compare the log on the disk with the log before the crash."""
        partition_model = self._model.get_or_create_partition(log)
        self._keep_watermark(partition_model)
        old = partition_model.chains.get(self._id)
        start = log.segments[0].base_offset
        root_hash = partition_model.hash_before_log_start(start, old)
        losses = self._model.disk_losses(self._id)
        chain = partition_model.chains[self._id] = BatchHashChain(log, start, root_hash, losses)
        self._record_producer_reload(partition_model, chain, is_start=True)
        batches, damaged = read_batches_until_damage(log)
        self._append_to_chain_and_run_checks(log, partition_model, chain, batches, old)
        if damaged and old is not None:
            # The log still stands for the damaged records: the broker copies them later.
            chain.restore_unreadable_entries(old, log.log_end_offset)
            if chain.end >= old.end:
                chain.disk_losses -= 1
        self._run_checks("opened", OpenEvent(self._id, log, partition_model, chain, old))
        partition_model.kept.pop(self._id, None)
        if old is not None and chain.end < old.end:
            partition_model.record_disk_loss(self._id, chain.end, old.end)
        if old is not None and losses > old.disk_losses and _may_lack_earlier_records(log, old.log):
            partition_model.record_disk_loss(self._id, 0, old.end)
        if losses:
            self._record_missing_files(log, partition_model, chain)

    def _record_producer_reload(
        self, partition_model: PartitionModel, chain: BatchHashChain, *, is_start: bool
    ) -> None:
        """Store what a replica forgets when it starts or truncates its log."""
        broker = self._broker
        if broker is None:
            return
        chain.record_producer_reload(is_start=is_start)
        expiry_ms = broker.clock.wall_ms() - broker.image.broker_config().producer_id_expiration_ms
        batches, _ = read_batches_until_damage(chain.log)
        last_batches = {batch.producer_id: batch for batch in batches if batch.producer_id >= 0}
        for producer_id, batch in last_batches.items():
            is_open = batch.is_transactional and not batch.is_control
            if not is_open and batch.max_timestamp_ms <= expiry_ms and batch.last_offset < chain.loaded_snapshot:
                partition_model.expired_producers[producer_id] = None

    def _record_missing_files(self, log: PartitionLog, partition_model: PartitionModel, chain: BatchHashChain) -> None:
        disk = self._model.files.get(self._id)
        if disk is None:
            return
        if disk.content(missing_records_marker_name(log.name)):
            partition_model.record_disk_loss(self._id, 0, chain.end)  # as a follower, it starts again
        for hole in log.holes[:1]:
            if hole.start <= log.log_start_offset and not any(map(disk.content, hole.files)):
                partition_model.permit_loss_of_sole_copies(chain, hole.start, hole.end)

    def on_batches_appended(self, log: PartitionLog, batches: Sequence[Batch]) -> None:
        """Add new batches to the model and check them."""
        partition_model = self._model.get_or_create_partition(log)
        chain = partition_model.chains[self._id]
        before = chain.end
        had_any = bool(chain.entries)
        self._append_to_chain_and_run_checks(
            log, partition_model, chain, batches, self._hash_chain_of_leader(log, partition_model)
        )
        if had_any and lacks_any_offset(partition_model.forgotten, batches, before, chain.end):
            partition_model.revived = True
        if self._id in partition_model.losses and chain.end >= partition_model.surviving_committed_end:
            del partition_model.losses[self._id]

    def _append_to_chain_and_run_checks(
        self,
        log: PartitionLog,
        partition_model: PartitionModel,
        chain: BatchHashChain,
        batches: Sequence[Batch],
        source: BatchHashChain | None,
    ) -> None:
        if batches:
            before = chain.end
            entries = [*partition_model.append_to_chain(chain, batch, source) for batch in batches]
            self._run_checks("appended", self._build_replica_event(log, partition_model, chain, entries, before))

    def _hash_chain_of_leader(self, log: PartitionLog, partition_model: PartitionModel) -> BatchHashChain | None:
        """Return the log that a follower copies; None for a leader."""
        partition = self._model.hosted_partition(self._id, log)
        follower = None if partition is None else partition.follower
        return None if follower is None else partition_model.chains.get(follower.leader_id)

    def on_log_truncated(self, log: PartitionLog, old_end: Offset) -> None:
        """Remove truncated batches from the model and check the truncation."""
        partition_model = self._model.get_or_create_partition(log)
        chain = partition_model.chains[self._id]
        removed = chain.truncate(log.log_end_offset)
        if not log.size_bytes and (chain.entries or chain.end != log.log_end_offset):
            # A snapshot replaces the previous log, and may reach beyond it.
            start = log.log_end_offset
            source = self._hash_chain_of_leader(log, partition_model)
            chain.reset_to_offset(start, partition_model.hash_before_log_start(start, source))
        if log.log_end_offset != old_end:
            self._record_producer_reload(partition_model, chain, is_start=False)
        self._run_checks("truncated", self._build_replica_event(log, partition_model, chain, removed, old_end))

    def on_high_watermark_advanced(self, log: PartitionLog, old_watermark: Offset) -> None:
        """Add newly committed batches to the model and check the high watermark."""
        partition_model = self._model.get_or_create_partition(log)
        chain = partition_model.chains[self._id]
        replica = self._build_replica_event(log, partition_model, chain, (), old_watermark)
        later = max(partition_model.unclean_elections, default=0)
        if 0 <= replica.epoch < later and partition_model.generation < later:
            # This leader has not applied the unclean election that ended its history.
            partition_model.generation = later
        if 0 <= replica.epoch < partition_model.generation:
            partition_model.permit_deposed_leader_losses(chain.entries_between(old_watermark, log.high_watermark))
        self._run_checks("watermark", replica)
        if replica.is_current_leader and log.high_watermark > partition_model.surviving_committed_end:
            self._record_min_isr(partition_model, log)
            partition_model.committed += chain.entries_between(
                partition_model.surviving_committed_end, log.high_watermark
            )
            try:
                self._replay_coordinator_log(
                    _prefer_undamaged_replica_log(log, partition_model),
                    partition_model,
                    is_lossy=partition_model.may_have_lost,
                )
            except DamagedRecords:  # the only copy of these records
                self._replay_coordinator_log(log, partition_model, is_lossy=True)
        if log.partition == METADATA_PARTITION:
            self._record_committed_metadata_if_apply_is_delayed(log)

    def _record_committed_metadata_if_apply_is_delayed(self, log: PartitionLog) -> None:
        """Store and check metadata at its commit, if the broker applies it after a delay."""
        broker = self._broker
        if broker is None or not broker.config.metadata_apply_delay_ms:
            return
        known = self._model.image or broker.image
        end = log.high_watermark
        if known.offset < end:
            batches = list(committed_batches(log, known.offset, end))
            records = [decode_record(payload) for batch in batches for payload in batch.payloads]
            self._record_and_check_metadata(broker, *known.apply(records, end, batches[-1].epoch))

    def _replay_coordinator_log(self, log: PartitionLog, partition_model: PartitionModel, *, is_lossy: bool) -> None:
        """Apply and check the newly committed records of a coordinator's partition."""
        model = self._model
        topic = log.partition.topic
        end = partition_model.surviving_committed_end
        if topic == OFFSETS_TOPIC:
            model.groups.apply_committed_records(log, end, may_have_lost=is_lossy)
        elif topic == SHARE_STATE_TOPIC:
            model.shares.apply_committed_records(log, end, may_have_lost=is_lossy)
        elif topic == TRANSACTIONS_TOPIC:
            model.transactions.record_possible_state_loss(may_have_lost=is_lossy)
            self._replay_transaction_log(log, end)

    def _replay_transaction_log(self, log: PartitionLog, end: Offset) -> None:
        model = self._model
        for step in model.transactions.apply_committed_records(log, end):
            self._run_checks("transacted", TransactionEvent(*step[:4], model, step.idle_ms))

    def _adopt_transaction_log(self, log: PartitionLog, partition_model: PartitionModel) -> None:
        """Count the whole log of a new coordinator as decided, because Kafka acts on all of it.

        The rules no longer apply if another coordinator lacks a record that was adopted.
        """
        chain = partition_model.chains[self._id]
        last = partition_model.adopted
        if last is not None and not chain.matches_through(last):
            self._model.transactions.record_possible_state_loss(may_have_lost=True)
        if log.log_end_offset > partition_model.surviving_committed_end:
            partition_model.adopted = chain.entry_at(log.log_end_offset - 1)
            self._replay_transaction_log(log, log.log_end_offset)

    def _record_min_isr(self, partition_model: PartitionModel, log: PartitionLog) -> None:
        broker = self._broker
        partition = None if broker is None else broker.replicas.partition(log.partition)
        leader = None if partition is None else partition.leader
        if leader is not None:
            known = self._model.count_isr_and_elr(log.topic_id, log.partition.partition)
            partition_model.record_min_isr(partition_model.surviving_committed_end, min(min_isr(leader), known))

    def on_segments_compacted(self, log: PartitionLog, sources: Sequence[Segment], batches: Sequence[Batch]) -> None:
        """Check a compaction of the segments `sources`."""
        partition_model = self._model.get_or_create_partition(log)
        start = sources[0].base_offset
        end = sources[-1].next_offset
        partition_model.compacted_below = max(partition_model.compacted_below, end)
        chain = partition_model.chains[self._id]
        chain.mark_compacted(start, end, [batch.base_offset for batch in batches])
        assert self._broker is not None, "only a running broker compacts"
        partition_model.forgotten += [record.offset for _, record in newest_records_lost_in_compaction(log, sources)]
        event = CompactedLog(self._id, log, sources, batches, self._broker.clock, chain)
        self._run_checks("compacted", event)

    def on_hole_filled(self, log: PartitionLog, start: Offset, end: Offset) -> None:
        """Check the copy that a repair has taken from a replica, which may have compacted it."""
        partition_model = self._model.get_or_create_partition(log)
        chain = partition_model.chains[self._id]
        segment = next(segment for segment in log.segments if segment.next_offset > start)
        inside = takewhile(lambda batch: batch.base_offset < end, segment.batches_from(start))
        batches = [batch for batch in inside if batch.base_offset >= start]
        batches = [batch for batch in batches if not is_placeholder(batch)]
        chain.mark_compacted(start, end, [batch.base_offset for batch in batches])
        self._run_checks("filled", RepairEvent(self._id, partition_model, chain, batches))

    def on_log_deleted(self, log: PartitionLog) -> None:
        """Remove a replica that was reassigned. If it returns, it starts with an empty log."""
        self._forget_replica(self._model.get_or_create_partition(log))

    def on_stray_logs_deleted(self, names: Sequence[str]) -> None:
        """Remove replicas that were reassigned while the broker was down."""
        for partition_model in self._model.partitions.values():
            if partition_model.name in names:
                self._forget_replica(partition_model)

    def _keep_watermark(self, partition_model: PartitionModel) -> None:
        if (chain := partition_model.chains.get(self._id)) is not None:
            earlier = partition_model.earlier_watermarks
            earlier[self._id] = max(earlier.get(self._id, 0), chain.log.high_watermark)

    def _forget_replica(self, partition_model: PartitionModel) -> None:
        self._keep_watermark(partition_model)
        for known in (partition_model.chains, partition_model.losses, partition_model.kept, partition_model.closed_at):
            known.pop(self._id, None)
        partition_model.deleted_below.pop(self._id, None)

    def on_snapshot_written(self, snapshot: SnapshotId, image: MetadataImage) -> None:
        """Check a metadata snapshot."""
        assert self._broker is not None, "only a running broker writes snapshots"
        event = SnapshotEvent(self._broker, snapshot, image, self._model, self._invariants.history)
        self._run_checks("snapshot", event)

    def on_leadership_gained(self, partition: Partition) -> None:
        """Check a new leader."""
        log = partition.log
        partition_model = self._model.get_or_create_partition(log)
        chain = partition_model.chains[self._id]
        replica = self._build_replica_event(log, partition_model, chain, (), log.log_end_offset)
        partition_model.leaders.setdefault(replica.epoch, self._id)
        isr = () if partition.leader is None else tuple(partition.leader.isr)
        self._run_checks("led", replica._replace(isr=isr))
        partition_model.begun.setdefault(replica.epoch, partition_model.surviving_committed_end)
        if log.partition.topic == TRANSACTIONS_TOPIC:
            # A new coordinator acts on its loaded state before the high watermark moves again.
            self._model.transactions.record_possible_state_loss(may_have_lost=partition_model.may_have_lost)
            self._adopt_transaction_log(log, partition_model)

    def on_metadata_applied(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Store the newest committed metadata and check it."""
        assert self._broker is not None, "only a running broker applies metadata"
        self._model.applied_ms[self._id] = self._broker.clock.monotonic_ms()
        self._record_and_check_metadata(self._broker, image, delta)

    def _record_and_check_metadata(self, broker: Broker, image: MetadataImage, delta: MetadataDelta) -> None:
        known = self._model.image
        model = self._model
        newest = known is None or image.offset > known.offset
        if newest:
            model.image = image
            if known is None or known.epoch != image.epoch:
                model.controller_since_ms = broker.clock.monotonic_ms()
        log = model.metadata_log(self._id)
        for recorded in self._invariants.history.replay_new_records(model, self._id, log, image):
            record_unclean_election(recorded)
            self._run_checks("recorded", recorded)
        self._run_checks("applied", ApplyEvent(self._id, image, delta, model, newest, known if newest else None))

    def on_batch_produced(self, partition: Partition, acks: int) -> None:
        """Check the ISR of a leader that has appended a producer's batch."""
        assert partition.leader is not None
        self._run_checks("produced", ProduceEvent(self._id, partition.leader, acks))

    def on_isr_evaluated(
        self, partition: Partition, leader: PartitionLeader, change: IsrRequest | None, now_ms: int
    ) -> None:
        """Check the ISR that a leader requests."""
        partition_model = self._model.get_or_create_partition(partition.log)
        event = IsrProposalEvent(self._id, partition_model, leader, change, now_ms, self._model)
        self._run_checks("isr", event)

    def on_end_txn_requested(self, command: EndTransaction) -> None:
        """Store a requested commit or abort. T2 and T11 allow no other one."""
        producer = command.producer
        asked = producer.producer_id, producer.epoch, command.committed
        self._model.transactions.asked[asked] = None

    def on_group_command_accepted(
        self, groups: CoordinatorRunner[GroupCoordinator], command: MemberCommand, now: Moment
    ) -> None:
        """Check a command that a group coordinator accepts, and store it for the next step."""
        offsets, latest, _ = self._register_group_coordinator(groups)
        self._run_checks("commanded", CommandEvent(self._id, groups, offsets, command, now.ms, latest))
        if latest:
            offsets.record_command(command, groups.coordinator.classic_groups(), now.ms)

    def on_group_state_changed(
        self, groups: CoordinatorRunner[GroupCoordinator], decision: Decision[Any] | None, answer: Deferred[Any] | None
    ) -> None:
        """Check a step of a group coordinator."""
        if groups.loading:
            return
        offsets, latest, first = self._register_group_coordinator(groups)
        assert self._broker is not None
        now_ms = self._broker.clock.monotonic_ms()
        leader = groups.partition.leader
        if leader is not None and len(leader.isr) < min_isr(leader):
            offsets.refused_ms = now_ms
            offsets.consumers.record_refused_writes(now_ms)
        self._run_checks(
            "coordinated",
            GroupEvent(
                broker=self._id,
                groups=groups,
                offsets=offsets,
                now_ms=now_ms,
                latest=latest,
                first=first,
                decision=decision,
                answer=answer,
                model=self._model,
            ),
        )
        if latest:
            # The coordinator decided before it wrote the records, and the disk may be slow.
            began_ms = self._began_ms()
            offsets.snapshot_groups(groups.coordinator.classic_groups(), began_ms)
            offsets.consumers.snapshot_groups(consumer_and_streams_groups(groups.coordinator.table), began_ms)
            if decision is not None:
                offsets.command = None

    def _register_group_coordinator(
        self, groups: CoordinatorRunner[GroupCoordinator]
    ) -> tuple[OffsetsModel, bool, bool]:
        """Return the model, whether the coordinator is the latest, and whether it is new."""
        partition = groups.partition
        offsets = self._model.groups.offsets_partition_model(partition.topic_partition.partition)
        if self._model.get_or_create_partition(partition.log).may_have_lost:
            offsets.may_have_lost = True
        before = offsets.tenure
        latest = partition.leader is not None and offsets.register_coordinator_if_latest(
            groups.tenure, partition.leader.leader_epoch
        )
        return offsets, latest and not offsets.may_have_lost, offsets.tenure is not before

    def on_response_ready(self, api_key: int, version: int, request: Any, response: Any, from_broker: bool) -> None:
        """Check a response before it is sent."""
        if api_key == ApiKey.FETCH and not (response.topics or request.topics or request.forgotten):
            return  # the request changes no partition, and the response is empty
        assert self._broker is not None, "only a running broker responds"
        answer = ResponseEvent(
            broker=self._broker,
            model=self._model,
            api_key=api_key,
            version=version,
            request=request,
            response=response,
            from_broker=from_broker,
            history=self._invariants.history,
        )
        self._invariants.check_response(answer)
        for callback in self._invariants.on_answer:
            callback(answer)

    def on_handler_failed(self, api_key: int, error: Exception) -> None:
        """Report an exception of a request handler."""
        self._run_checks("failed", FailureEvent(self._id, api_key, error))

    def _run_checks(self, hook: Hook, event: object) -> None:
        self._invariants.run_hook_checks(hook, event)

    def _build_replica_event(
        self,
        log: PartitionLog,
        partition_model: PartitionModel,
        chain: BatchHashChain,
        entries: Sequence[Entry],
        before: Offset,
    ) -> ReplicaEvent:
        partition = self._partition_of_log(log)
        leader = None if partition is None else partition.leader
        epoch = -1 if leader is None else leader.leader_epoch
        return ReplicaEvent(
            broker=self._id,
            log=log,
            expected=partition_model,
            chain=chain,
            epoch=epoch,
            entries=entries,
            before=before,
            isr=(),
            partition=partition,
            model=self._model,
        )

    def _partition_of_log(self, log: PartitionLog) -> Partition | None:
        if self._broker is None:
            return None
        partition = self._broker.replicas.partition(log.partition)
        return None if partition is None or partition.log is not log else partition


def _prefer_undamaged_replica_log(log: PartitionLog, partition_model: PartitionModel) -> PartitionLog:
    """Return the log; if it has holes, that of another replica with the committed records."""
    if log.holes and partition_model.committed:
        for chain in partition_model.chains.values():
            if not chain.log.holes and chain.matches_through(partition_model.committed[-1]):
                return chain.log
    return log


def _may_lack_earlier_records(log: PartitionLog, old: PartitionLog) -> bool:
    """Return True if a log that has shrunk may lack records before its end."""
    starts_later = log.log_start_offset > old.log_start_offset
    return log.size_bytes < old.size_bytes and (starts_later or log.compaction_gaps_below > 0)
