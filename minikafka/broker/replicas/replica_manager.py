"""The replicas of one broker: their roles, as the applied metadata assigns them.

Counterpart: kafka.server.ReplicaManager.

Rules of this file
    metadata-names-leader: A broker stops leading as soon as the metadata names another leader.
    followers-unknown-at-start: A broker that becomes the leader treats the offsets of its followers
        as unknown.
    files-belong-to-topic-id: A log is served only under the topic id that it was written for.
"""

from collections.abc import Callable, Iterable, Iterator

from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.event_history import EventHistory
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, Purgatory
from minikafka.broker.replicas.replication_throttles import ReplicationThrottles
from minikafka.broker.replicas.stray_logs import set_aside_stray_logs
from minikafka.broker.replicas.truncations import Truncations
from minikafka.core.base.clock import Clock
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, BrokerId, Offset, TopicId, TopicPartition
from minikafka.core.base.steps import Steps
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.clean_shutdown import LogExtent
from minikafka.core.log.directory import (
    claim_directory_for_topic,
    is_marked_missing_records,
    mark_missing_records,
    missing_records_marker_name,
)
from minikafka.core.log.log_memory import LogMemory
from minikafka.core.log.partition_log import LogObserver, PartitionLog
from minikafka.core.log.producer_reload import ProducerReloads
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_logs import StoredLogs
from minikafka.core.log.stored_watermarks import StoredWatermark, write_watermarks
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BROKER_RESOURCE, TOPIC_RESOURCE, MetadataDelta, PartitionImage
from minikafka.core.metadata.leadership import has_all_committed_records
from minikafka.core.replication.follower import PartitionFollower
from minikafka.core.replication.leader import PartitionLeader
from minikafka.core.replication.selector import preferred_read_replica, validate_replica_selector_class

_CHECKED_AT_ONCE = 200
"""The number of partitions in one step of `shrink_lagging_isrs`, which takes about a millisecond."""


class ReplicaManager:
    """The partitions that this broker hosts, each with its role.

    Args:
        on_role: called after the role or the leader of a partition has changed.
        on_isr_wanted: called when a leader may need another ISR.
        on_led: called after this broker became the leader of a partition in a new epoch.
        on_produced: called after a producer's batch was written, with its acks.
        log_observer: follows every log, for checks.
        stored_logs: the logs on the disk, if they are loaded already.
        log_memory: bounds the records in memory; None keeps all of them there.
        compares_logs: the logs are doubtful at the start; see `best_copy`.
        events: the history, for this object and the coordinators on its partitions.

    Attributes:
        selector: the class that chooses the replica that a consumer reads from; None always
            chooses the leader.
        roles_changed: wakes requests that wait for metadata which this broker has not applied
            yet.
        clients: a cluster replaces it with the one that its brokers share.
        on_moved_away: if set, it gets the log of a replica that a reassignment is about to delete.
        has_hosted_compacted_log: True once a log of this broker has had the policy `compact`.
        is_in_controlled_shutdown: if True, a follower stops fetching when it has left the ISR.
    """

    def __init__(
        self,
        node_id: BrokerId,
        config: BrokerConfig,
        storage: Storage,
        clock: Clock,
        purgatory: Purgatory,
        *,
        on_role: Callable[[Partition], None],
        on_isr_wanted: Callable[[Partition], None],
        on_led: Callable[[Partition], None] = lambda partition: None,
        on_produced: Callable[[Partition, int], None] | None = None,
        log_observer: LogObserver | None = None,
        stored_logs: StoredLogs | None = None,
        log_memory: LogMemory | None = None,
        compares_logs: bool = False,
        events: EventHistory | None = None,
    ) -> None:
        self.events = events or EventHistory()
        self._truncations = Truncations(node_id, self.events)
        self._compares_logs = compares_logs
        self._log_memory = log_memory
        self._stored_logs = stored_logs
        self._watermarks = {} if stored_logs is None else stored_logs.watermarks
        self._on_led = on_led
        self._on_produced = on_produced
        self._log_observer = log_observer
        self.node_id = node_id
        self.clock = clock
        self.purgatory = purgatory
        self.roles_changed = Condition(self)
        selector_class = config.get_parsed("replica.selector.class")
        self.selector = validate_replica_selector_class(None if selector_class is None else str(selector_class))
        self.throttles = ReplicationThrottles(config)
        self._config = config
        self._storage = storage
        self._on_role = on_role
        self._on_isr_wanted = on_isr_wanted
        self._partitions: dict[tuple[str, int], Partition] = {}
        self._by_topic: dict[str, dict[int, Partition]] = {}  # without the metadata log
        self.on_moved_away: Callable[[PartitionLog], None] | None = None
        self.has_hosted_compacted_log = False
        self.is_in_controlled_shutdown = False
        self.clients = ClientHistory()
        self._image: MetadataImage | None = None

    # lookup

    def partition(self, topic_partition: tuple[str, int]) -> Partition | None:
        """Return the replica on this broker, or None."""
        return self._partitions.get(topic_partition)

    def topic_name(self, topic_id: TopicId) -> str | None:
        """Return the name of a topic id, or None if the applied metadata does not have it."""
        return None if self._image is None else self._image.topic_names.get(topic_id)

    def add_partition(self, partition: Partition) -> None:
        """Add a partition whose role comes from elsewhere: the metadata log."""
        self._partitions[partition.topic_partition] = partition

    def __iter__(self) -> Iterator[Partition]:
        return iter([p for p in self._partitions.values() if not p.internal])

    def _partitions_of(self, topic: str) -> list[Partition]:
        return list(self._by_topic.get(topic, {}).values())

    def get_leader_partition(
        self,
        topic: str,
        index: int,
        current_leader_epoch: int = -1,
        *,
        internal: bool = False,
        or_following: bool = False,
    ) -> Partition:
        """Return a partition that this broker leads, with `leader` set.

        Args:
            current_leader_epoch: the leader epoch in the request; -1 skips the check.
            internal: True finds the metadata log, too; only for brokers.
            or_following: True returns also a partition that this broker follows (KIP-392).

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, and the errors of
                KIP-320: FENCED_LEADER_EPOCH for an older epoch, UNKNOWN_LEADER_EPOCH for a
                newer one.
        """
        partition = self._partitions.get((topic, index))
        if partition is None or (partition.internal and not internal):
            raise KafkaError(self._not_hosted_error(topic, index))
        leader = partition.leader
        if current_leader_epoch >= 0:
            epoch = self.leader_epoch(partition)
            if current_leader_epoch < epoch:
                raise KafkaError(ErrorCode.FENCED_LEADER_EPOCH)
            if current_leader_epoch > epoch:
                raise KafkaError(ErrorCode.UNKNOWN_LEADER_EPOCH)
        if leader is None and not or_following:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return partition

    def select_read_replica(self, partition: Partition, rack: str, fetch_offset: Offset) -> BrokerId | None:
        """Return the follower that a consumer in `rack` should read from; None for this broker."""
        leader = partition.leader
        image = self._image
        if leader is None or self.selector is None or image is None:
            return None
        racks = {broker.broker_id: broker.rack for broker in image.alive_brokers()}
        return preferred_read_replica(leader, rack, fetch_offset, racks)

    def get_leader_state(self, topic_partition: TopicPartition, current_leader_epoch: int = -1) -> PartitionLeader:
        """Return the leader state of a partition; raise the errors of `get_leader_partition`."""
        leader = self.get_leader_partition(*topic_partition, current_leader_epoch).leader
        assert leader is not None
        return leader

    def leader_epoch(self, partition: Partition) -> int:
        """Return this broker's leader epoch for a hosted partition, or -1."""
        role = partition.leader or partition.follower
        if role is not None:
            return role.leader_epoch
        state = self._partition_state(*partition.topic_partition)
        return -1 if state is None else state.leader_epoch

    def _not_hosted_error(self, topic: str, index: int) -> ErrorCode:
        known = self._partition_state(topic, index) is not None
        return ErrorCode.NOT_LEADER_OR_FOLLOWER if known else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

    def _partition_state(self, topic: str, index: int) -> PartitionImage | None:
        if self._image is None:
            return None
        return self._image.partition(TopicPartition(topic, index))

    # progress of logs and followers

    def on_appended(self, partition: Partition, acks: int, announces: bool = True) -> None:
        """Report the batch that a leader has just appended.

        Args:
            announces: False if the caller calls `announce_log_end` later in this step, once for several batches.
        """
        if self._on_produced is not None:
            self._on_produced(partition, acks)
        if announces:
            self.announce_log_end(partition)
        self.events.leaders.on_appended(partition, acks)

    def announce_log_end(self, partition: Partition) -> None:
        """Wake the requests that wait for new records, and advance the high watermark if possible."""
        leader = partition.leader
        assert leader is not None
        partition.log_end_moved.notify_watchers()
        if leader.maybe_advance_high_watermark(self.clock.unadvanced_monotonic_ms()):
            partition.high_watermark_moved.notify_watchers()

    def on_follower_fetch(
        self,
        partition: Partition,
        follower: BrokerId,
        fetch_offset: Offset,
        log_start_offset: Offset,
        broker_epoch: int,
        now_ms: int,
    ) -> bool:
        """Record a follower's offsets; return whether to wake requests that wait for them."""
        leader = partition.leader
        assert leader is not None
        progress = leader.progress.get(follower)
        old_start = progress.log_start_offset if progress is not None else -1
        moved = leader.on_follower_fetch(follower, fetch_offset, log_start_offset, broker_epoch, now_ms)
        if follower not in leader.isr and leader.pending_isr is None:
            self._on_isr_wanted(partition)
        return moved or old_start != log_start_offset

    def shrink_lagging_isrs(self) -> Steps[None]:
        """Find followers that have fallen behind; runs twice in each replica.lag.time.max.ms."""
        for count, partition in enumerate(self, 1):
            if partition.leader is not None:
                self._on_isr_wanted(partition)
            if count % _CHECKED_AT_ONCE == 0:
                yield

    def flush_all_logs(self) -> None:
        """Make every log durable; raise KafkaError KAFKA_STORAGE_ERROR if that fails."""
        for partition in tuple(self._partitions.values()):
            if partition.log.durable_end_offset < partition.log.log_end_offset:
                partition.log.flush()
            partition.log.save_recovery_point()

    def free_log_memory(self) -> None:
        """Free the records in memory, after the broker has ended."""
        self.events.leaders.on_closing(self)
        for partition in self:
            partition.log.free_batches_in_memory()

    def checkpoint_high_watermarks(self) -> None:
        """Store the high watermarks of all logs, unless none has changed."""
        if self._image is None:
            return  # the logs are not open yet
        watermarks = {
            log.name: StoredWatermark(log.topic_id, log.high_watermark, log.epochs.epoch_of(log.high_watermark - 1))
            for log in (partition.log for partition in self)
            if log.high_watermark > log.log_start_offset
        }
        if watermarks != self._watermarks:
            write_watermarks(self._storage, watermarks)
            self._watermarks = watermarks

    def on_damaged_records_copied(self, partition: Partition) -> None:
        """Continue the work that has waited for a copy of damaged records."""
        state = self._partition_state(*partition.topic_partition)
        partition.is_held = False
        self.events.leaders.on_repair(partition)
        if state is not None and partition.leader is None:
            self._apply_role(partition, state)
        self._on_role(partition)
        partition.wake_waiting_requests()

    def log_extents(self) -> dict[str, LogExtent]:
        """Return the current state of every log, for the record of a clean shutdown."""
        # A broker can stop before it has the metadata with which it opens its logs.
        unopened = {} if self._stored_logs is None else self._stored_logs.unopened
        return unopened | {
            partition.log.name: partition.log.extent_for_clean_shutdown for partition in self._partitions.values()
        }

    @property
    def image(self) -> MetadataImage | None:
        """The metadata that the current roles follow; None before the first."""
        return self._image

    # changes of the metadata

    def apply_metadata_delta(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Apply changed roles, ISRs and configs, then wake waiting requests."""
        first = self._image is None
        self.apply_roles(image, delta)
        if first:
            self._delete_stray_logs()
            self._truncations.record()
        self.throttles.apply_config_changes(image, delta)
        if delta.configs_changed:
            self._apply_configs(delta, image)
        if delta.brokers_changed:
            self._recompute_isrs_after_broker_change()
        if delta.partitions_changed or delta.topics_removed:
            self.roles_changed.notify_watchers()

    def apply_roles(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """Delete the partitions of removed topics, and apply changed roles and ISRs.

        This method handles a part of a large change. `apply_metadata_delta` completes the change and wakes the
        waiting requests.
        """
        self._image = image
        self._delete_topics(delta.topics_removed)
        for topic_partition in delta.partitions_changed:
            state = image.partition(topic_partition)
            topic = image.topics.get(topic_partition.topic)
            if state is not None and topic is not None:
                self._apply_partition(topic_partition, topic.topic_id, state, image)

    def _delete_topics(self, topics: Iterable[tuple[str, TopicId]]) -> None:
        for name, topic_id in topics:
            for partition in self._partitions_of(name):
                if partition.topic_id == topic_id:
                    self.events.leaders.on_deleted(partition)
                    self.clients.ledger.on_topic_deleted(partition)
                    self._delete_replica(partition)

    def _delete_stray_logs(self) -> None:
        assert self._image is not None
        hosted = {partition.log.name for partition in self}
        strays = set_aside_stray_logs(self._storage, hosted, self._image.topic_names, self.clock.wall_ms())
        # The remaining stored logs are strays whose files are deleted. Drop them, because their
        # partitions can return to this broker.
        self._stored_logs = None
        if self._log_observer is not None:
            self._log_observer.on_stray_logs_deleted(strays)

    def _recompute_isrs_after_broker_change(self) -> None:
        """Recompute ISRs after a broker joined or left, because a returning replica may rejoin at once."""
        for partition in self:
            leader = partition.leader
            if leader is not None and len(leader.isr) < len(leader.replicas):
                self._on_isr_wanted(partition)

    def _is_isr_eligible(self, broker_id: BrokerId, broker_epoch: int) -> bool:
        """Return True if the controller would accept the broker into an ISR."""
        broker = None if self._image is None else self._image.brokers.get(broker_id)
        return broker is not None and broker.is_active and broker_epoch in (broker.broker_epoch, -1)

    def _apply_configs(self, delta: MetadataDelta, image: MetadataImage) -> None:
        """Give logs their new configs; a changed broker config affects all logs."""
        topics = [name for kind, name in delta.configs_changed if kind == TOPIC_RESOURCE]
        if any(kind == BROKER_RESOURCE for kind, _ in delta.configs_changed):
            partitions = list(self)
        else:
            partitions = [*self._partitions_of(name) for name in topics]
        for partition in partitions:
            partition.log.update_config(image.topic_config(partition.topic_partition.topic))
            self.has_hosted_compacted_log |= partition.log.config.has_compact_policy
            partition.wake_waiting_requests()

    def _apply_partition(
        self, topic_partition: TopicPartition, topic_id: TopicId, state: PartitionImage, image: MetadataImage
    ) -> None:
        partition = self._partitions.get(topic_partition)
        if self.node_id not in state.replicas:
            if partition is not None:
                partition.moved = True
                self.events.leaders.on_closing([partition])
                if self.on_moved_away is not None:
                    self.on_moved_away(partition.log)
                self._delete_replica(partition)
            return
        if partition is None:
            partition = self._open_partition(topic_partition, topic_id, state, image)
        self._apply_role(partition, state)
        self._on_role(partition)
        partition.wake_waiting_requests()

    def _open_partition(
        self, topic_partition: TopicPartition, topic_id: TopicId, state: PartitionImage, image: MetadataImage
    ) -> Partition:
        name = str(topic_partition)
        stored = self._stored_logs
        claim_directory_for_topic(self._storage, name, topic_id, self.clock.wall_ms())
        segments = None if stored is None else stored.take_loaded_segments(name, topic_id)
        log = PartitionLog(
            topic_partition,
            topic_id,
            image.topic_config(topic_partition.topic),
            self._storage,
            name=name,
            observer=self._log_observer,
            segments=segments,
            memory=self._log_memory,
            wall_ms=self.clock.wall_ms,
            reloads=ProducerReloads(self._producer_expiry_timestamp_ms),
            committed_end=self.events.knowledge.committed_end,
        )
        partition = self._partitions[topic_partition] = Partition(topic_partition, topic_id, log)
        if stored is not None:
            self._truncations.compare_with_former_process(log)
        topic, index = topic_partition
        self._by_topic.setdefault(topic, {})[index] = partition
        self.has_hosted_compacted_log |= log.config.has_compact_policy
        is_unchecked = stored is not None and self._compares_logs and len(state.replicas) > 1
        if is_unchecked and segments is None and state.awaits_comparison:
            mark_missing_records(self._storage, name, "had no files at the start")
        if is_unchecked or self._has_missing_records_file(partition):
            partition.is_doubtful = True
            if not has_all_committed_records(state, self.node_id):
                log.remove_last_batch_with_future_epoch(state.leader_epoch)
        return partition

    def _producer_expiry_timestamp_ms(self) -> int:
        assert self._image is not None
        return self.clock.wall_ms() - self._image.broker_config().producer_id_expiration_ms

    def _has_missing_records_file(self, partition: Partition) -> bool:
        return is_marked_missing_records(self._storage, partition.log.name)

    def _apply_role(self, partition: Partition, state: PartitionImage) -> None:
        partition.is_last_resort = state.comparing_replica == self.node_id
        if partition.is_doubtful:
            self._decide_whether_to_trust_log(partition, state)
        if state.leader == self.node_id:
            self._become_leader(partition, state)
        else:
            self._become_follower(partition, state)

    def _decide_whether_to_trust_log(self, partition: Partition, state: PartitionImage) -> None:
        if self._has_missing_records_file(partition):
            if not state.has_leader:
                return
            if state.leader != self.node_id:
                # This must precede the first fetch, with which the follower would join the ISR.
                partition.log.truncate_fully(0)
                partition.is_held = False
            self._storage.delete(missing_records_marker_name(partition.log.name))
        partition.is_doubtful = not has_all_committed_records(state, self.node_id)

    def _become_leader(self, partition: Partition, state: PartitionImage) -> None:
        now_ms = self.clock.unadvanced_monotonic_ms()
        leader = partition.leader
        if leader is not None and leader.leader_epoch == state.leader_epoch:
            self.events.leaders.on_isr_changed(partition, state.isr)
            leader.on_partition_changed(state.isr, state.partition_epoch, now_ms, state.replicas)
            if len(leader.isr) < len(leader.replicas):
                # A follower may have caught up while the last request was pending. Its session
                # sends changes only, so its next fetch may come much later.
                self._on_isr_wanted(partition)
            return
        partition.follower = None
        partition.is_held = False
        partition.log.epochs.assign_epoch_start(state.leader_epoch, partition.log.log_end_offset)
        partition.leader = PartitionLeader(
            partition.log,
            self.node_id,
            replicas=state.replicas,
            isr=state.isr,
            leader_epoch=state.leader_epoch,
            partition_epoch=state.partition_epoch,
            lag_max_ms=self._config.replica_lag_time_max_ms,
            now_ms=now_ms,
            eligible=self._is_isr_eligible,
            tenure=None if leader is None else leader.tenure,
            rules=self._config.rules,
        )
        if leader is not None:
            partition.leader.adopt_follower_offsets(leader)
        self.events.leaders.on_led(partition)
        self._on_led(partition)
        partition.leader.maybe_advance_high_watermark(now_ms)

    def _become_follower(self, partition: Partition, state: PartitionImage) -> None:
        partition.leader = None
        self.events.leaders.on_resigned(partition)
        is_leaving = self.is_in_controlled_shutdown and self.node_id not in state.isr
        if state.leader == NO_LEADER or partition.is_held or is_leaving:
            partition.follower = None
            return
        follower = partition.follower
        if follower is None or follower.leader_epoch != state.leader_epoch:
            partition.follower = PartitionFollower(
                partition.log, leader_id=state.leader, leader_epoch=state.leader_epoch
            )

    def stop_hosting_partition(self, topic_partition: TopicPartition) -> PartitionLog:
        """Stop hosting a replica until its metadata changes again; return its log."""
        partition = self._partitions.pop(topic_partition)
        topic, index = topic_partition
        del self._by_topic[topic][index]
        if not self._by_topic[topic]:
            del self._by_topic[topic]
        partition.leader = partition.follower = None
        partition.deleted = True
        self._on_role(partition)
        partition.wake_waiting_requests()
        # Without these cycles, the partition is freed with its last reference.
        partition.log_end_moved.owner = partition.high_watermark_moved.owner = None
        return partition.log

    def _delete_replica(self, partition: Partition) -> None:
        self.stop_hosting_partition(partition.topic_partition).delete()
        if self._log_observer is not None:
            self._log_observer.on_log_deleted(partition.log)
