"""One broker: creates the parts of this package and connects them.

Counterpart: kafka.server.BrokerServer, with the controller in the same process if this broker
is a voter.
"""

import uuid
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any, Protocol

from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.coordinators.group_observer import GroupObserver
from minikafka.broker.coordinators.group_registry import GroupCoordinatorRegistry
from minikafka.broker.coordinators.share_registry import ShareCoordinatorRegistry
from minikafka.broker.coordinators.transaction_registry import ProducerIdManager, TransactionCoordinatorRegistry
from minikafka.broker.event_history import EventHistory
from minikafka.broker.fetch.fetch_sessions import FetchSessionCache
from minikafka.broker.lifecycle import BrokerLifecycle
from minikafka.broker.memory_limit import MemoryBudget, MemoryLimit
from minikafka.broker.net.network import Network
from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Purgatory
from minikafka.broker.quorum.applied_metadata import MetadataPublisher
from minikafka.broker.quorum.quorum_driver import QuorumDriver, open_quorum_machine
from minikafka.broker.replicas.isr_changes import AlterPartitionManager
from minikafka.broker.replicas.log_cleaner import LogCleaner
from minikafka.broker.replicas.replica_fetcher import FetcherManager, ReplicaFetcher
from minikafka.broker.replicas.replica_manager import ReplicaManager
from minikafka.broker.services import ISR_CHANGES, BrokerServices, Channels, MetadataView, Races
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.clock import Clock, TimerSource
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import ZERO_ID, BrokerId
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.config.values import BrokerConfig
from minikafka.core.log.clean_shutdown import write_clean_shutdown
from minikafka.core.log.log_memory import UNREAD_BYTES_MAX, DamagedRecords, LogMemory
from minikafka.core.log.partition_log import LogObserver
from minikafka.core.log.set_aside import delete_expired_set_aside_files
from minikafka.core.log.storage import MemoryStorage, Storage
from minikafka.core.log.stored_logs import StoredLogs
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.quorum.log_survey import VoterLogEnds
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.quorum.voters import VoterSet
from minikafka.core.replication.leader import IsrRequest, PartitionLeader
from minikafka.unpatched import asyncio
lazy from minikafka.broker.client_telemetry import ClientTelemetry
lazy from minikafka.broker.coordinators.transaction_verification import TransactionVerifier
lazy from minikafka.broker.fetch.idle_partitions import IdlePartitionCache
lazy from minikafka.broker.quorum.token_expiry import schedule_token_expiry
lazy from minikafka.broker.replicas.log_flusher import LogFlusher
lazy from minikafka.broker.replicas.log_repair import LogRepair
lazy from minikafka.broker.shares.persister import Persister
lazy from minikafka.broker.shares.share_group_state import ShareGroupState
lazy from minikafka.broker.shares.share_partition_registry import SharePartitionRegistry
lazy from minikafka.core.quotas.quota_manager import QuotaManager
lazy from minikafka.core.security.acl import AclIndex
lazy from minikafka.core.security.standard_authorizer import StandardAuthorizer, configured_authorizer
lazy from minikafka.core.transactions.transaction_commands import EndTransaction

logger = BrokerLogger(__name__)

_NEVER_MS = 1 << 63


def incarnation_id(seeds: Seeds) -> uuid.UUID:
    """Return the id of the broker process that has these seeds (KIP-631)."""
    return random_id(seeds.new_generator("incarnation"))


class BrokerObserver(LogObserver, GroupObserver, Protocol):
    """Follows the work of one broker, for the invariants of simulated runs.

    The broker calls a method after the event that it names, unless its docstring differs. An
    observer must not change anything. A broker works without an observer.
    """

    def on_broker_created(self, broker: Broker) -> None:
        """The broker was created and has not done anything yet."""
        ...

    def on_broker_stopped(self) -> None:
        """The broker has shut down, and its logs are durable."""
        ...

    def on_metadata_applied(self, image: MetadataImage, delta: MetadataDelta) -> None:
        """The broker applied committed metadata."""
        ...

    def on_snapshot_written(self, snapshot: SnapshotId, image: MetadataImage) -> None:
        """The broker wrote a snapshot of its metadata."""
        ...

    def on_leadership_gained(self, partition: Partition) -> None:
        """The broker became the leader of a partition in a new leader epoch."""
        ...

    def on_batch_produced(self, partition: Partition, acks: int) -> None:
        """A leader appended a producer's batch, which was sent with these acks."""
        ...

    def on_isr_evaluated(
        self, partition: Partition, leader: PartitionLeader, change: IsrRequest | None, now_ms: int
    ) -> None:
        """A leader is about to request this ISR, or None if the current ISR is right."""
        ...

    def on_end_txn_requested(self, command: EndTransaction) -> None:
        """A transaction coordinator is about to decide on the end of a transaction."""
        ...

    def on_response_ready(self, api_key: int, version: int, request: Any, response: Any, from_broker: bool) -> None:
        """The broker is about to send a response; None if acks=0 gets no response."""
        ...

    def on_handler_failed(self, api_key: int, error: Exception) -> None:
        """The handler of a request raised an exception other than a `KafkaError`."""
        ...


class Broker:
    """One broker of a cluster.

    Handlers reach every part through this class. A part depends on `services` and on the
    neighbours that it uses.

    Args:
        directory_id: identifies the disk; a voter of the metadata quorum is a node with a disk.
        voters: the voters with which the metadata quorum began.
        timers: run on `clock`; the default is the time of the network.
        advertised: the listeners for clients.
        advertised_to_brokers: host and port that other brokers connect to, or None if they need
            no address.
        log_directory: identifies the directory that this process has locked; ZERO_ID if none.
        observer: follows the work of the broker, for checks; None in production.
        log_memory_max_bytes: bounds the records in memory; the others are read from `storage`.
            None keeps all of them in memory.
        memory_budget: limits a `storage` in memory unless log.memory.max.bytes is set; None for no
            limit.
        is_from_files: the storage may differ from what the broker's last process has left.
        events: the history of the cluster; None gives the broker one of its own.
        races: the races of the cluster, if its clients are to lose them.

    Attributes:
        memory_limit: the limit of records in memory; None if the records are in files.
        listeners: called after every change that a test may wait for: metadata, log ends, high
            watermarks.
        quotas: the quotas of clients; None until there is one.
        on_quotas: called when `quotas` is set.
        store_checks: each raises `ConfigError` if a listener could not use its stores with these dynamic configs.
    """

    quotas: QuotaManager | None = None
    on_quotas: Callable[[], None] | None = None
    store_checks: Sequence[Callable[[Mapping[str, str]], None]] = ()

    def __init__(
        self,
        node_id: BrokerId,
        config: BrokerConfig,
        *,
        cluster_id: str,
        directory_id: uuid.UUID = ZERO_ID,
        voters: VoterSet,
        network: Network,
        seeds: Seeds,
        clock: Clock,
        timers: TimerSource | None = None,
        storage: Storage,
        advertised: tuple[AdvertisedListener, ...],
        observer: BrokerObserver | None = None,
        advertised_to_brokers: tuple[str, int] | None = None,
        log_directory: uuid.UUID = ZERO_ID,
        log_memory_max_bytes: int | None = None,
        memory_budget: MemoryBudget | None = None,
        is_from_files: bool = False,
        events: EventHistory | None = None,
        races: Races | None = None,
    ) -> None:
        timers = timers or network.time
        self._network = network
        self._storage = storage
        self.observer = observer
        self.events = events or EventHistory(clock.wall_ms)
        self.node_id = node_id
        self.config = config
        self.clock = clock
        self.cluster_id = cluster_id
        self.directory_id = directory_id
        self.listeners: list[Callable[[], None]] = []
        self.purgatory = Purgatory(clock, timers, network.turns)
        self.work = BackgroundWork(asyncio.get_running_loop(), f"broker {node_id}", timers)
        self._create_log_memory = _create_log_memory(log_memory_max_bytes, config)
        self.memory_limit = _create_memory_limit(config, storage, memory_budget)
        self._stored_logs = StoredLogs(storage, self._create_log_memory, clock.wall_ms())
        machine = open_quorum_machine(config, directory_id, voters, storage, seeds, observer, self._stored_logs)
        self.metadata = MetadataView(config, machine, self.purgatory)
        self.services = self._make_services(seeds, races)
        self.lifecycle = BrokerLifecycle(
            self.services,
            incarnation_id(seeds),
            advertised=advertised,
            advertised_to_brokers=advertised_to_brokers,
            previous_broker_epoch=self._stored_logs.previous_broker_epoch,
            log_directory=log_directory,
            compares_logs=config.replica_comparison_enable and (is_from_files or self._stored_logs.has_missing_records),
            on_registered=self._on_registered,
        )
        self._create_components(machine, is_from_files and config.replica_comparison_enable)
        if observer is not None:
            observer.on_broker_created(self)

    def _make_services(self, seeds: Seeds, races: Races | None) -> BrokerServices:
        return BrokerServices(
            node_id=self.node_id,
            cluster_id=self.cluster_id,
            config=self.config,
            clock=self.clock,
            seeds=seeds,
            turns=self._network.turns,
            purgatory=self.purgatory,
            work=self.work,
            metadata=self.metadata,
            channels=Channels(self.node_id, self.config, self._network, self.metadata),
            events=self.events,
            races=races,
        )

    def _create_components(self, machine: QuorumMachine, compares_logs: bool) -> None:
        self._create_replica_components(compares_logs)
        self._make_coordinators()
        if compares_logs and not machine.log_end.offset:
            machine.survey = VoterLogEnds(may_be_new=True)
            machine.survey.ends[self.node_id] = machine.log_end
        self.quorum = QuorumDriver(
            self.services,
            machine,
            broker_epoch=self._broker_epoch,
            apply_partition_changes=self._apply_partition_roles_if_registered,
            publish=self._publish_metadata,
            on_led=self._on_became_leader,
            on_snapshot=self._on_snapshot_written,
        )

    def _create_replica_components(self, compares_logs: bool) -> None:
        observer = self.observer
        self._isr_changes = AlterPartitionManager(
            self.node_id,
            self.clock,
            send=partial(self.services.channels.send_to_controller, ISR_CHANGES),
            broker_epoch=self._broker_epoch,
            call_later=self._network.time.call_later,
            on_considered=None if observer is None else observer.on_isr_evaluated,
        )
        self._fetchers = FetcherManager(self._make_fetcher)
        self.replicas = ReplicaManager(
            self.node_id,
            self.config,
            self._storage,
            self.clock,
            self.purgatory,
            on_role=self._on_partition_role_change,
            on_isr_wanted=self._isr_changes.maybe_request_change,
            on_led=self._on_became_leader,
            on_produced=None if observer is None else observer.on_batch_produced,
            log_observer=observer,
            stored_logs=self._stored_logs,
            log_memory=self._create_log_memory,
            compares_logs=compares_logs,
            events=self.events,
        )
        if self._create_log_memory is not None:
            self._create_log_memory.on_damage = self._on_log_damage
        self._publisher = MetadataPublisher(self.replicas.apply_metadata_delta, self._broker_epoch)
        self.cleaner = LogCleaner(self.services, self.replicas)
        self.idle_partitions: dict[int, IdlePartitionCache] = {}  # by connection id
        self.fetch_sessions = FetchSessionCache(
            self.config.max_incremental_fetch_session_cache_slots,
            self.replicas,
            self.services.seeds.new_generator("fetch-sessions"),
            self.services.turns.call_soon,
        )

    def _make_coordinators(self) -> None:
        services = self.services
        replicas = self.replicas
        observer = self.observer
        self.producer_ids = ProducerIdManager(services, self._broker_epoch)
        self.groups = GroupCoordinatorRegistry(services, replicas, observer)
        self.transactions = TransactionCoordinatorRegistry(
            services, replicas, self.producer_ids, None if observer is None else observer.on_end_txn_requested
        )
        self.share_state = ShareCoordinatorRegistry(services, replicas)

    @property
    def clients(self) -> ClientHistory:
        """What the cluster remembers about its clients."""
        return self.replicas.clients

    @cached_property
    def client_software(self) -> dict[int, tuple[str, str]]:
        """The name and version of the client's library (KIP-511), by the number of its connection."""
        return {}

    @cached_property
    def authorizer(self) -> StandardAuthorizer | None:
        """Decides what users may do; None if every user may do everything."""
        if not self.config.explicit.get("authorizer.class.name"):
            return None
        no_acls = AclIndex()
        return configured_authorizer(self.config.explicit, lambda: self.image.acls or no_acls)

    @cached_property
    def telemetry(self) -> ClientTelemetry:
        """The metrics that clients push (KIP-714)."""
        chance = self.services.seeds.new_generator("telemetry")
        return ClientTelemetry(self.node_id, self.config.get_int("telemetry.max.bytes"), chance)

    @cached_property
    def flusher(self) -> LogFlusher:
        """Flushes logs after `flush.ms`."""
        first_ms = self.config.get_int("log.initial.task.delay.ms")
        return LogFlusher(self.services, self.replicas, first_ms)

    @cached_property
    def log_repair(self) -> LogRepair:
        """Verifies the files of logs, and copies damaged records from other replicas."""
        return LogRepair(self.services, self.replicas, self._storage, self._notify_listeners)

    def _on_log_damage(self, damage: DamagedRecords) -> None:
        self.log_repair.on_damage(damage)

    @cached_property
    def transaction_verifier(self) -> TransactionVerifier:
        """Asks coordinators whether a transaction includes a partition."""
        return TransactionVerifier(self.services.channels, self.transactions)

    # The modules for share groups are imported when the first share group needs them.

    @cached_property
    def share_state_persister(self) -> Persister:
        """The client of the share coordinators."""
        return Persister(self.services, self.share_state)

    @cached_property
    def share_groups(self) -> ShareGroupState:
        """The state of the share groups that this broker coordinates."""
        return ShareGroupState(self.work, self.groups, self.share_state_persister)

    @cached_property
    def shares(self) -> SharePartitionRegistry:
        """The share-partitions of the partitions that this broker leads."""
        return SharePartitionRegistry(self.services, self.replicas, self.share_state_persister)

    def on_disconnect(self, connection_id: int) -> None:
        """Forget the client of a closed connection, and release its share records."""
        self.groups.connected.on_disconnect(connection_id)
        self.client_software.pop(connection_id, None)
        if connection_id in self.idle_partitions:
            self.idle_partitions.pop(connection_id).clear()
        if "telemetry" in vars(self):
            self.telemetry.on_disconnect(connection_id)
        if "shares" in vars(self):
            self.shares.on_disconnect(connection_id)

    def _on_partition_role_change(self, partition: Partition) -> None:
        if partition.log.unverified_below or partition.log.holes or partition.needs_comparison:
            self.log_repair.start_repair_if_needed(partition)
        self._fetchers.on_partition_role_change(partition)
        self.groups.on_partition_role_change(partition)
        self.share_state.on_partition_role_change(partition)
        if "shares" in vars(self):
            self.shares.on_partition_role_change(partition)
        self.transactions.on_partition_role_change(partition)

    # metadata

    @property
    def image(self) -> MetadataImage:
        """The applied metadata."""
        return self.metadata.image

    @property
    def is_controller(self) -> bool:
        """True if this broker is the active controller."""
        return self.quorum.controller is not None

    def _broker_epoch(self) -> int:
        return self.lifecycle.broker_epoch

    def _apply_partition_roles_if_registered(self, image: MetadataImage, delta: MetadataDelta) -> bool:
        """Apply some new roles before the image; return False if this broker has no roles yet."""
        if self._publisher.begun:
            self.replicas.apply_roles(image, delta)
        return self._publisher.begun

    def _publish_metadata(self, image: MetadataImage, delta: MetadataDelta, unapplied_delta: MetadataDelta) -> None:
        """Pass an image to all parts; `unapplied_delta` has the changes that the replicas do not have yet."""
        self.events.confirm(self.quorum.machine.log, image.offset)
        if self.observer is not None:
            self.observer.on_metadata_applied(image, delta)
        for broker_id in delta.brokers_changed:
            registration = image.brokers.get(broker_id)
            if registration is not None and registration.broker_port:
                # The address must be known before a part connects to the broker.
                self._network.set_remote_address(
                    broker_id, registration.broker_epoch, registration.broker_host, registration.broker_port
                )
        self._publisher.publish(image, unapplied_delta)
        if image.client_quotas or self.quotas is not None:
            self._apply_quotas(image)
        self.groups.on_metadata_update(image, delta)
        self.share_state.on_metadata_update(image, delta)
        self.cleaner.start_compaction_if_needed(delta)
        self.metadata.changed.notify_watchers()
        self._notify_listeners()

    def _apply_quotas(self, image: MetadataImage) -> None:
        if self.quotas is None:
            self.quotas = QuotaManager(self.config)
            if self.on_quotas is not None:
                self.on_quotas()
        self.quotas.set_quotas(image.client_quotas)

    def _on_registered(self) -> None:
        """Act on metadata if the record of the registration came before its response."""
        self._publisher.start_if_registered(self.image)
        if self.lifecycle.is_unfenced:
            # The broker continues an earlier registration.
            self.metadata.changed.notify_watchers()
        self._notify_listeners()

    def _on_became_leader(self, partition: Partition) -> None:
        if self.observer is not None:
            self.observer.on_leadership_gained(partition)

    def _on_snapshot_written(self, snapshot: SnapshotId, image: MetadataImage) -> None:
        if self.observer is not None:
            self.observer.on_snapshot_written(snapshot, image)

    # start and stop

    async def start(self) -> None:
        """Start the quorum, the registration and the periodic work; return at once."""
        self.replicas.add_partition(self.quorum.partition)
        self.quorum.start()
        if self.config.broker_registration_enable:
            self.work.run_until_stopped("heartbeats", self.lifecycle.register_and_send_heartbeats())
        config = self.config
        self.work.run_periodically(
            "isr", max(1, config.replica_lag_time_max_ms // 2), self.replicas.shrink_lagging_isrs
        )
        interval_ms = config.log_retention_check_interval_ms
        delay_ms = config.get_int("log.initial.task.delay.ms")
        self.work.run_periodically("retention", interval_ms, self._run_retention, delay_ms)
        # If the interval is 0 or less, Kafka checks only once.
        interval_ms = config.get_int("log.flush.scheduler.interval.ms")
        interval_ms = interval_ms if interval_ms > 0 else _NEVER_MS
        self.work.run_periodically("flush", interval_ms, self._flush_due_logs, delay_ms)
        interval_ms = config.get_int("replica.high.watermark.checkpoint.interval.ms")
        interval_ms = interval_ms if interval_ms > 0 else _NEVER_MS
        self.work.run_periodically("high watermarks", interval_ms, self.replicas.checkpoint_high_watermarks)
        interval_ms = config.producer_id_expiration_check_interval_ms
        self.work.run_periodically("producer expiry", interval_ms, self.cleaner.expire_producers)
        if config.get_text("delegation.token.secret.key") is not None:
            schedule_token_expiry(self.quorum, self.services)

    def _run_retention(self) -> None:
        self.cleaner.run_retention()
        delete_expired_set_aside_files(self._storage, self.clock.wall_ms())

    def _flush_due_logs(self) -> None:
        self.flusher.flush_due_logs()  # loads its module

    async def request_controlled_shutdown(self) -> None:
        """Ask for a controlled shutdown; then resign, if this broker is the active controller."""
        self.replicas.is_in_controlled_shutdown = self.config.controlled_shutdown_enable
        await self.lifecycle.request_controlled_shutdown()
        await self.quorum.resign()

    async def stop(self, *, clean: bool = True) -> None:
        """Stop all work, wait until no task is left, and flush the logs.

        Args:
            clean: False simulates the death of the process: nothing more is written.
        """
        await self.work.stop()
        self.quorum.close()
        self._isr_changes.close()
        self._fetchers.close()
        self.fetch_sessions.close()
        for idle in self.idle_partitions.values():
            idle.clear()
        self.services.channels.close()
        self.purgatory.close()
        if clean:
            self._close_logs()

    def _close_logs(self) -> None:
        """Make the logs durable, then record that this was a clean shutdown (KIP-966).

        Without a registration there is no broker epoch to record. As in Kafka, such a shutdown
        counts as unclean.
        """
        if self.lifecycle.broker_epoch < 0:
            return
        try:
            self.replicas.flush_all_logs()
            write_clean_shutdown(self._storage, self.lifecycle.broker_epoch, self.replicas.log_extents())
        except KafkaError as error:
            # The disk has failed. The next start will count this shutdown as unclean.
            logger.debug("broker %d stops uncleanly: %s", self.node_id, error)
            return
        if self.observer is not None:
            self.observer.on_broker_stopped()

    # fetchers and listeners

    def _make_fetcher(self, leader_id: BrokerId) -> ReplicaFetcher:
        """Return a new replica fetcher with a channel of its own; a cluster without topics has none."""
        config = self.config
        return ReplicaFetcher(
            self.node_id,
            leader_id,
            self._network.create_channel(self.node_id, leader_id, config.replica_socket_timeout_ms),
            config,
            self._network.time,
            self._network.turns,
            broker_epoch=self._broker_epoch,
            on_change=self._notify_listeners,
            quota=self.replicas.throttles.follower,
            now_ms=self.clock.monotonic_ms,
            events=self.events,
        )

    def add_change_listener(self, listener: Callable[[], None]) -> None:
        """Call `listener` after every change that a test may wait for."""
        self.listeners.append(listener)

    def _notify_listeners(self) -> None:
        for listener in self.listeners:
            listener()


def _create_log_memory(max_bytes: int | None, config: BrokerConfig) -> LogMemory | None:
    if max_bytes is None:
        return None
    unread_bytes_max = min(max_bytes, UNREAD_BYTES_MAX)
    return LogMemory(max_bytes, config.log_index_interval_bytes, unread_bytes_max)


def _create_memory_limit(config: BrokerConfig, storage: Storage, budget: MemoryBudget | None) -> MemoryLimit | None:
    if not isinstance(storage, MemoryStorage):
        return None
    if config.log_memory_max_bytes is not None:
        return MemoryLimit.of_one_broker(config.node_id, storage, config.log_memory_max_bytes)
    return None if budget is None else MemoryLimit(storage, budget)
