"""The controller, which writes all metadata records.

Pure: takes commands and the time, and returns decisions. A decision changes nothing by itself:
the caller appends its records to the metadata log and passes them to `replay`, before it asks
for the next decision. `image` therefore contains all appended records, committed or not. The
caller makes sure that this node leads the quorum. Counterpart:
org.apache.kafka.controller.QuorumController, ClusterControlManager, ProducerIdControlManager;
KIP-500, KIP-631, KIP-730.

Rules of this file
    register-after-fencing: A new process of a broker is registered only after the previous one
        is fenced, or has shut down cleanly and released its directory.
    unclean-shutdown-leaves-isr: A broker that did not shut down cleanly is removed from every
        ISR and ELR before it is registered.

`BrokerSessions` tracks the broker sessions, which heartbeats extend. Sessions are not in the
metadata log, so a new controller starts a new session for each unfenced broker. Counterpart:
org.apache.kafka.controller.BrokerHeartbeatManager; KIP-631.
"""

import uuid
from collections.abc import Collection, Sequence

from msgspec import Struct

from minikafka.core.base.decisions import Cause, Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC_ID, ZERO_ID, BrokerId, Offset
from minikafka.core.base.seeds import Generator, Seeds, random_id
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata import alter_partition, configs, elections
from minikafka.core.metadata.alter_partition import check_broker_epoch
from minikafka.core.metadata.configs import partition_changes_for_configs
from minikafka.core.metadata.controller_commands import (
    AllocateProducerIds,
    AlterConfigs,
    AlterPartition,
    BrokerHeartbeat,
    BrokerRegistration,
    Charge,
    CreatePartitions,
    CreateTopics,
    DeletedTopic,
    DeleteTopics,
    ElectionResult,
    ElectLeaders,
    HeartbeatResult,
    IsrChangeResult,
    NewPartitionsResult,
    NewTopicResult,
    ProducerIdBlock,
    RegisterBroker,
    ResourceResult,
    skip_quota_charge,
)
from minikafka.core.metadata.elections import ElectionCounts, ElectionTimer
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import BrokerImage, MetadataDelta
from minikafka.core.metadata.leadership import (
    partition_changes_on_fence,
    partition_changes_on_unfence,
    partition_changes_to_await_comparison,
)
from minikafka.core.metadata.metadata_records import (
    BrokerFenced,
    BrokerRegistered,
    BrokerShuttingDown,
    BrokerUnfenced,
    BrokerUnregistered,
    MetadataRecord,
    PartitionChanged,
    ProducerIdsAllocated,
    listener_records,
)
lazy from minikafka.core.metadata import deletion, reassignment, topic_creation
lazy from minikafka.core.metadata.reassignment import AlterReassignments, MovedPartition

PRODUCER_ID_BLOCK_COUNT = 1000
CHECKS_PER_SESSION = 8
"""How often the controller looks for expired sessions within one session timeout."""


def is_clean_shutdown(previous_registration: BrokerImage | None, previous_broker_epoch: int) -> bool:
    """Return True if a broker that registers again shut down cleanly, and so lost no records.

    After a clean shutdown it sends its last broker epoch. If that is not the epoch of its last
    registration, the shutdown counts as unclean (KIP-966).
    """
    return previous_registration is not None and previous_registration.broker_epoch == previous_broker_epoch


class _Session(Struct):
    last_contact_ms: int
    # The last metadata offset that the broker has applied, inclusive; -1 if unknown.
    metadata_offset: int = -1
    # The offset that all other brokers must have applied before it may stop; None unless it is
    # shutting down.
    shutdown_offset: int | None = None
    # Extra time for a broker that could not reach the controller. Its next heartbeat resets this.
    extension_ms: int = 0


class BrokerSessions:
    """The sessions of unfenced brokers.

    Args:
        session_timeout_ms: a session expires if there is no heartbeat for longer than this.
    """

    __slots__ = ("_sessions", "_timeout_ms")

    def __init__(self, session_timeout_ms: int) -> None:
        self._timeout_ms = session_timeout_ms
        self._sessions: dict[BrokerId, _Session] = {}

    def __contains__(self, broker_id: BrokerId) -> bool:
        return broker_id in self._sessions

    def record_heartbeat(self, broker_id: BrokerId, now_ms: int, metadata_offset: int = -1) -> None:
        """Start or extend the broker's session."""
        session = self._sessions.get(broker_id)
        if session is None:
            session = self._sessions[broker_id] = _Session(now_ms)
        session.last_contact_ms = now_ms
        session.extension_ms = 0
        session.metadata_offset = max(session.metadata_offset, metadata_offset)

    def extend_first_sessions(self, grace_ms: int, former_controller: BrokerId) -> None:
        """Give the brokers `grace_ms` for their first heartbeat to a new controller.

        The former controller gets no extra time, because its failure has caused the election.
        """
        for broker_id, session in self._sessions.items():
            if broker_id != former_controller:
                session.extension_ms = max(0, grace_ms - self._timeout_ms)

    def postpone_unconfirmed_expiries(self, now_ms: int, quorum_contact_ms: int) -> None:
        """Keep an expired session until the next check if the voters have been silent since its last sixth began.

        The controller itself may then be cut off, and not the broker. An earlier contact proves
        nothing, because on a busy machine the next heartbeat may not have been sent by then.
        """
        for broker_id in self.expired_broker_ids(now_ms):
            session = self._sessions[broker_id]
            if quorum_contact_ms <= session.last_contact_ms + self._timeout_ms * 5 // 6:
                session.extension_ms = now_ms - session.last_contact_ms - self._timeout_ms

    def end_session(self, broker_id: BrokerId) -> None:
        """End the broker's session, because it is fenced."""
        self._sessions.pop(broker_id, None)

    def has_valid_session(self, broker_id: BrokerId, now_ms: int) -> bool:
        """Return True if the broker has a session that has not expired."""
        session = self._sessions.get(broker_id)
        return session is not None and now_ms - session.last_contact_ms <= self._timeout_ms

    def silence_ms(self, broker_id: BrokerId, now_ms: int) -> int:
        """Return the time since the broker's last heartbeat, or since its session began."""
        return now_ms - self._sessions[broker_id].last_contact_ms

    def expired_broker_ids(self, now_ms: int) -> list[BrokerId]:
        """Return the brokers whose session has expired, the oldest heartbeat first."""
        late = [
            (session.last_contact_ms, broker_id)
            for broker_id, session in self._sessions.items()
            if now_ms - session.last_contact_ms > self._timeout_ms + session.extension_ms
        ]
        return [broker_id for _, broker_id in sorted(late)]

    def next_deadline_ms(self) -> int | None:
        """Return the first periodic check that can find an expired session; None without any."""
        if not self._sessions:
            return None
        oldest = min(session.last_contact_ms + session.extension_ms for session in self._sessions.values())
        period_ms = max(1, self._timeout_ms // CHECKS_PER_SESSION)
        return ((oldest + self._timeout_ms) // period_ms + 1) * period_ms

    def begin_controlled_shutdown(self, broker_id: BrokerId, offset: int) -> None:
        """Store the metadata offset (inclusive) of the broker's last leadership change."""
        session = self._sessions[broker_id]
        if session.shutdown_offset is None:
            session.shutdown_offset = offset

    def may_shut_down(self, broker_id: BrokerId) -> bool:
        """Return True if every other live broker has applied these leadership changes."""
        session = self._sessions.get(broker_id)
        if session is None or session.shutdown_offset is None:
            return True
        return all(
            other.metadata_offset >= session.shutdown_offset
            for other in self._sessions.values()
            if other.shutdown_offset is None
        )


class Controller:
    """Decides on brokers, topics, partitions, configs and producer ids.

    Args:
        config: static config of this node, with the defaults of new topics and the session
            timeout of brokers.
        seeds: the source of chance for topic ids and placements.
        image: the state before the first replayed record; None for an empty cluster.
        starting: the brokers of a stored cluster, until its start has ended.

    Attributes:
        election_counts: the number of elections since this node became the active controller.
    """

    def __init__(
        self,
        config: BrokerConfig,
        seeds: Seeds,
        image: MetadataImage | None = None,
        starting: Collection[BrokerId] = (),
    ) -> None:
        self._starting = starting
        self._config = config
        self._seeds = seeds
        self._image = MetadataImage.empty(config) if image is None else image
        self._liveness = BrokerSessions(config.broker_session_timeout_ms)
        self._last_heartbeats_ms: dict[BrokerId, int] = {}  # of the current registrations, even if fenced
        self._timers = self._election_timers()
        self._active = False
        self.election_counts = ElectionCounts()
        self._reseed_random_generators()

    @property
    def image(self) -> MetadataImage:
        """The state after all replayed records."""
        return self._image

    @property
    def sessions(self) -> BrokerSessions:
        """The sessions of the unfenced brokers."""
        return self._liveness

    def replay(self, records: Sequence[MetadataRecord], end_offset: Offset, epoch: int | None = None) -> MetadataDelta:
        """Apply appended records of any controller, up to `end_offset` (exclusive)."""
        if self._active:
            self.election_counts.count_elections(self._image, records)
        self._image, delta = self._image.apply(records, end_offset, epoch)
        return delta

    def activate(self, now_ms: int) -> Decision[None]:
        """Start as the active controller, after all earlier records are replayed.

        Every unfenced broker gets a new session, because its heartbeats went to the previous
        controller. A fenced broker gets none, so a node that was the controller when it shut down
        can register again at once. The returned records initialize a new cluster.
        """
        self._reseed_random_generators()
        self._liveness = BrokerSessions(self._config.broker_session_timeout_ms)
        self._last_heartbeats_ms.clear()
        self._timers = self._election_timers()
        for timer in self._timers:
            # Sets the first deadline; without one, `tick` might never be called.
            timer.start_interval(now_ms)
        self._active = True
        self.election_counts = ElectionCounts()
        self._open_broker_sessions(now_ms)
        return Decision(configs.missing_bootstrap_config_records(self._image), None)

    def _election_timers(self) -> tuple[ElectionTimer, ...]:
        config = self._config
        preferred = ElectionTimer(
            config.leader_imbalance_check_interval_seconds * 1000,
            elections.preferred_election_records,
            Cause("preferred"),
        )
        unclean = ElectionTimer(
            config.unclean_leader_election_interval_ms, elections.unclean_election_records, Cause("unclean")
        )
        return (preferred, unclean) if config.auto_leader_rebalance_enable else (unclean,)

    def _reseed_random_generators(self) -> None:
        # The offset makes the seeds unique: a controller that is active again must not generate
        # the same topic ids.
        offset = self._image.offset
        self._placement = self._seeds.new_generator(f"placement:{offset}")
        self._topic_ids = self._seeds.new_generator(f"topic-ids:{offset}")

    def place_replicas_with(self, generator: Generator) -> None:
        """Draw the placement of further partitions from another generator."""
        self._placement = generator

    def _open_broker_sessions(self, now_ms: int) -> None:
        for broker_id, broker in sorted(self._image.brokers.items()):
            if not broker.fenced and broker_id not in self._liveness:
                self._liveness.record_heartbeat(broker_id, now_ms)

    # --- brokers -------------------------------------------------------------------------

    def register_broker(self, command: RegisterBroker, now_ms: int) -> Decision[BrokerRegistration]:
        """Register a broker; it starts fenced, with a broker epoch above all earlier ones.

        The same incarnation keeps its broker epoch and state, for example if its port changes.
        A new incarnation is removed from every ISR and ELR first, unless it sends the broker
        epoch in which it shut down cleanly (KIP-966).

        DIVERGENCE(own-session): a new incarnation with the locked directory of the old one need not
        wait until the session of the old one expires, because only one process can lock it.
        If the old one has shut down cleanly without leaving, as when a whole cluster stops, the new
        one keeps its leaderships. It gets a new broker epoch, which no backup has.
        Without shortcuts, this applies only while a stored cluster starts.

        Raises:
            KafkaError: DUPLICATE_BROKER_REGISTRATION while the session of another incarnation lasts.
        """
        old = self._image.brokers.get(command.broker_id)
        same = old is not None and old.incarnation_id == command.incarnation_id
        is_successor = old is not None and self._may_skip_session(old, command)
        if not same and old is not None and not is_successor and self._is_live(old, now_ms):
            raise KafkaError(
                ErrorCode.DUPLICATE_BROKER_REGISTRATION, "Another broker is registered with that broker id."
            )
        records: list[MetadataRecord] = []
        clean = is_clean_shutdown(old, command.previous_broker_epoch)
        resumes = is_successor and clean and self._image.is_broker_active(command.broker_id)
        if resumes:
            self._liveness.record_heartbeat(command.broker_id, now_ms)
        elif not same:
            records += self._partition_changes_on_register(command, is_clean=clean)
            if old is not None and not old.fenced:
                # C7: the old incarnation is fenced before the new one is registered.
                records.append(BrokerFenced(old.broker_id, old.broker_epoch))
            self._liveness.end_session(command.broker_id)
        if not same:
            self._last_heartbeats_ms.pop(command.broker_id, None)
        keep = old if same else None
        broker_epoch = self._image.offset + len(records) if keep is None else keep.broker_epoch
        records.append(
            BrokerRegistered(
                broker_id=command.broker_id,
                broker_epoch=broker_epoch,
                incarnation_id=command.incarnation_id,
                host=command.host,
                port=command.port,
                rack=command.rack,
                fenced=not resumes if keep is None else keep.fenced,
                broker_host=command.broker_host,
                broker_port=command.broker_port,
                log_directory=command.log_directory,
            )
        )
        records += listener_records(command.broker_id, broker_epoch, command.listeners)
        if keep is not None and keep.in_controlled_shutdown:
            records.append(BrokerShuttingDown(command.broker_id, broker_epoch))
        cause = Cause("registered" if old is None or same else "restart", command.broker_id)
        return Decision(tuple(records), BrokerRegistration(broker_epoch), cause=cause)

    def _may_skip_session(self, old: BrokerImage, command: RegisterBroker) -> bool:
        is_allowed = self._config.shortcuts_enable or command.broker_id in self._starting
        return is_allowed and ZERO_ID != command.log_directory == old.log_directory

    def _partition_changes_on_register(self, command: RegisterBroker, *, is_clean: bool) -> list[PartitionChanged]:
        image = self._image
        records = partition_changes_on_fence(
            image, command.broker_id, lost_records=not is_clean, starting=self._starting
        )
        if command.compares_logs:
            image, _ = image.apply(records, image.offset + len(records))
            records += partition_changes_to_await_comparison(image, command.broker_id, is_clean=is_clean)
        return records

    def unregister_broker(self, broker_id: BrokerId) -> Decision[None]:
        """Delete a broker's registration; raises KafkaError BROKER_ID_NOT_REGISTERED."""
        broker = self._image.brokers.get(broker_id)
        if broker is None:
            raise KafkaError(ErrorCode.BROKER_ID_NOT_REGISTERED, f"Broker ID {broker_id} is not currently registered")
        self._liveness.end_session(broker_id)
        self._last_heartbeats_ms.pop(broker_id, None)
        gone = BrokerUnregistered(broker_id, broker.broker_epoch)
        records = (*partition_changes_on_fence(self._image, broker_id), gone)
        return Decision(records, None, cause=Cause("unregistered", broker_id))

    def heartbeat(self, command: BrokerHeartbeat, now_ms: int) -> Decision[HeartbeatResult]:
        """Extend the broker's session, and fence, unfence or shut it down if due.

        A fenced broker is unfenced after it has applied its own registration. A broker that
        shuts down first loses its leaderships; it may stop when all live brokers have applied
        that.

        Raises:
            KafkaError: STALE_BROKER_EPOCH if this is not the broker's current registration.
        """
        broker_id = command.broker_id
        check_broker_epoch(self._image, broker_id, command.broker_epoch)
        self._last_heartbeats_ms[broker_id] = now_ms
        broker = self._image.brokers[broker_id]
        caught_up = command.current_metadata_offset >= broker.broker_epoch
        if broker.fenced:
            return self._handle_fenced_heartbeat(broker, command, now_ms, caught_up=caught_up)
        self._liveness.record_heartbeat(broker_id, now_ms, command.current_metadata_offset)
        if command.want_fence or (command.want_shut_down and self._may_shut_down(broker)):
            self._liveness.end_session(broker_id)
            result = HeartbeatResult(caught_up, True, command.want_shut_down)
            cause = Cause("shutdown" if command.want_shut_down else "request", broker_id)
            return Decision(self._fencing_records(broker), result, cause=cause)
        result = HeartbeatResult(caught_up, False, False)
        if not command.want_shut_down or broker.in_controlled_shutdown:
            return Decision((), result)
        records: tuple[MetadataRecord, ...] = (
            BrokerShuttingDown(broker_id, broker.broker_epoch),
            *partition_changes_on_fence(self._image, broker_id),
        )
        self._liveness.begin_controlled_shutdown(broker_id, self._image.offset + len(records) - 1)
        return Decision(records, result, cause=Cause("shutdown", broker_id))

    def _handle_fenced_heartbeat(
        self, broker: BrokerImage, command: BrokerHeartbeat, now_ms: int, *, caught_up: bool
    ) -> Decision[HeartbeatResult]:
        if command.want_shut_down:
            return Decision((), HeartbeatResult(caught_up, True, True))
        if command.want_fence or not caught_up:
            return Decision((), HeartbeatResult(caught_up, True, False))
        self._liveness.record_heartbeat(broker.broker_id, now_ms, command.current_metadata_offset)
        records: tuple[MetadataRecord, ...] = (
            BrokerUnfenced(broker.broker_id, broker.broker_epoch),
            *partition_changes_on_unfence(self._image, broker.broker_id, self._starting),
        )
        return Decision(records, HeartbeatResult(caught_up, False, False), cause=Cause("unfenced", broker.broker_id))

    def _may_shut_down(self, broker: BrokerImage) -> bool:
        """Return True if the broker may stop."""
        leads = any(
            partition.leader == broker.broker_id
            for topic in self._image.topics.values()
            for partition in topic.partitions
        )
        if leads:
            return False
        return not broker.in_controlled_shutdown or self._liveness.may_shut_down(broker.broker_id)

    def _is_live(self, broker: BrokerImage, now_ms: int) -> bool:
        """Return True if the session of this registration keeps another process from registering."""
        if not broker.fenced:
            return self._liveness.has_valid_session(broker.broker_id, now_ms)
        config = self._config
        # DIVERGENCE(fenced-without-session): with shortcuts, a test need not wait after a clean stop.
        if config.shortcuts_enable or not config.rules.keeps_fenced_sessions:
            return False
        heartbeat_ms = self._last_heartbeats_ms.get(broker.broker_id)
        return heartbeat_ms is not None and now_ms - heartbeat_ms <= config.broker_session_timeout_ms

    def _fencing_records(self, broker: BrokerImage) -> tuple[MetadataRecord, ...]:
        """Return the records that fence the broker, after those that elect new leaders."""
        if broker.fenced:
            return ()
        return (
            *partition_changes_on_fence(self._image, broker.broker_id, starting=self._starting),
            BrokerFenced(broker.broker_id, broker.broker_epoch),
        )

    # --- time ----------------------------------------------------------------------------

    def tick(self, now_ms: int) -> Decision[BrokerId | None]:
        """Fence one broker whose session has expired, or run the elections that are due.

        Fences only one broker, so that each decision sees the effects of the previous one: call
        again while `next_deadline_ms()` is not later than now. The result is the fenced broker.
        """
        self._open_broker_sessions(now_ms)
        for broker_id in self._liveness.expired_broker_ids(now_ms):
            cause = Cause("heartbeat", broker_id, self._liveness.silence_ms(broker_id, now_ms))
            self._liveness.end_session(broker_id)
            broker = self._image.brokers.get(broker_id)
            if broker is not None and not broker.fenced:
                return Decision(self._fencing_records(broker), broker_id, cause=cause)
        for timer in self._timers:
            # The next kind of election must see these results.
            if records := timer.run_if_due(self._image, now_ms):
                return Decision(tuple(records), None, cause=timer.cause)
        return Decision((), None)

    def next_deadline_ms(self) -> int | None:
        """Return the time by which `tick` must be called, or None."""
        deadlines = [
            deadline
            for deadline in (self._liveness.next_deadline_ms(), *(timer.due_ms for timer in self._timers))
            if deadline is not None
        ]
        return min(deadlines, default=None)

    # --- topics, partitions, configs -------------------------------------------------------

    def create_topics(
        self, command: CreateTopics, charge_quota: Charge = skip_quota_charge
    ) -> Decision[tuple[NewTopicResult, ...]]:
        """See `topic_creation.create_topics`."""
        return topic_creation.create_topics(self._image, command, self._placement, self._new_topic_id, charge_quota)

    def delete_topics(
        self, command: DeleteTopics, charge_quota: Charge = skip_quota_charge
    ) -> Decision[tuple[DeletedTopic, ...]]:
        """See `deletion.delete_topics`."""
        return deletion.delete_topics(self._image, command, charge_quota)

    def create_partitions(
        self, command: CreatePartitions, charge_quota: Charge = skip_quota_charge
    ) -> Decision[tuple[NewPartitionsResult, ...]]:
        """See `topic_creation.create_partitions`."""
        return topic_creation.create_partitions(self._image, command, self._placement, charge_quota)

    def alter_configs(self, command: AlterConfigs) -> Decision[tuple[ResourceResult, ...]]:
        """See `configs.alter_configs`; the records include the effects on partitions."""
        decision = configs.alter_configs(self._image, command)
        effects = partition_changes_for_configs(self._image, decision.records)
        return Decision((*decision.records, *effects), decision.result)

    def alter_partition(self, command: AlterPartition) -> Decision[tuple[IsrChangeResult, ...]]:
        """See `alter_partition.alter_partition`."""
        return alter_partition.alter_partition(self._image, command)

    def alter_reassignments(self, command: AlterReassignments) -> Decision[tuple[MovedPartition, ...]]:
        """See `reassignment.alter_reassignments`."""
        return reassignment.alter_reassignments(self._image, command)

    def elect_leaders(self, command: ElectLeaders) -> Decision[tuple[ElectionResult, ...]]:
        """See `elections.elect_leaders`."""
        return elections.elect_leaders(self._image, command)

    def _new_topic_id(self) -> uuid.UUID:
        while True:
            topic_id = random_id(self._topic_ids)
            reserved = topic_id in (ZERO_ID, CLUSTER_METADATA_TOPIC_ID)
            if not reserved and topic_id not in self._image.topic_names:
                return topic_id

    # --- producer ids ----------------------------------------------------------------------

    def allocate_producer_ids(self, command: AllocateProducerIds) -> Decision[ProducerIdBlock]:
        """Assign the next block of producer ids to a broker.

        Raises:
            KafkaError: STALE_BROKER_EPOCH; UNKNOWN_SERVER_ERROR if all 2^63 ids are used.
        """
        check_broker_epoch(self._image, command.broker_id, command.broker_epoch)
        first = self._image.next_producer_id
        if first > 2**63 - 1 - PRODUCER_ID_BLOCK_COUNT:
            raise KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, "All producer ids are used.")
        record = ProducerIdsAllocated(command.broker_id, command.broker_epoch, first + PRODUCER_ID_BLOCK_COUNT)
        return Decision((record,), ProducerIdBlock(first, PRODUCER_ID_BLOCK_COUNT))
