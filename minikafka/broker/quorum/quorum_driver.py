"""Drives this broker's node of the metadata quorum.

The driver carries out the effects of the quorum machine, keeps its timer, applies what is
committed, and runs the controller if this broker leads the quorum. Metadata changes in no other
way. Counterpart: KafkaRaftClient, MetadataLoader and the event queue of QuorumController.
KIP-500, KIP-595.
"""

import uuid
from collections.abc import Callable, Sequence

from minikafka.broker.partition import Partition
from minikafka.broker.purgatory import Condition, wait_for
from minikafka.broker.quorum.applied_metadata import AppliedMetadata
from minikafka.broker.quorum.metadata_leader import MetadataLeader
from minikafka.broker.quorum.quorum_fetcher import QuorumFetcher
from minikafka.broker.quorum.quorum_sender import QuorumSender
from minikafka.broker.services import BrokerServices
from minikafka.core.base.clock import Timer
from minikafka.core.base.decisions import REQUESTED, Cause, Decision
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.event_reasons import ControllerReason
from minikafka.core.base.events import ControllerChanged
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC_ID, METADATA_PARTITION, NO_LEADER, BrokerId, Offset
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig, LogConfig
from minikafka.core.log.partition_log import LogObserver, PartitionLog
from minikafka.core.log.storage import Storage
from minikafka.core.log.stored_logs import StoredLogs
from minikafka.core.metadata.controller import Controller
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.metadata.image_parts import MetadataDelta
from minikafka.core.metadata.metadata_events import describe_changes
from minikafka.core.metadata.metadata_records import MetadataRecord, decode_record, encode_record
from minikafka.core.quorum.batches import committed_payloads
from minikafka.core.quorum.effects import (
    Effect,
    HighWatermarkAdvanced,
    LeaderElected,
    LeaderFound,
    LeaderLost,
    SnapshotInstalled,
)
from minikafka.core.quorum.election import VoteAnswer, VoteRequest
from minikafka.core.quorum.machine import QuorumMachine, Timing
from minikafka.core.quorum.snapshots import SnapshotId, SnapshotStore
from minikafka.core.quorum.state_store import QuorumStateStore
from minikafka.core.quorum.voters import VoterSet
from minikafka.core.replication.follower import PartitionFollower


class QuorumDriver:
    """Connects the quorum machine with the network, the clock and the other parts of the broker.

    Args:
        broker_epoch: returns the epoch of this broker's registration, -1 before there is one.
        apply_partition_changes: called with a newer image and a part of its changes; see
            `AppliedMetadata`.
        publish: called with each newly applied image, its changes, and those of them that
            `apply_partition_changes` did not get.
        on_led: called with the partition of the metadata log when this broker becomes the
            leader.
        on_snapshot: called with each snapshot that this broker has written, and its image.

    Attributes:
        controller: set while this broker leads the quorum.
        partition: the metadata log as a replica of this broker.
        machine: this broker's node of the quorum. Change it through this driver only.
        ticked_ms: when the timer last went off, for checks.
        fetched: wakes when another node has fetched from this broker as the leader.
    """

    def __init__(
        self,
        services: BrokerServices,
        machine: QuorumMachine,
        *,
        broker_epoch: Callable[[], int],
        apply_partition_changes: Callable[[MetadataImage, MetadataDelta], bool],
        publish: Callable[[MetadataImage, MetadataDelta, MetadataDelta], None],
        on_led: Callable[[Partition], None],
        on_snapshot: Callable[[SnapshotId, MetadataImage], None],
    ) -> None:
        self._services = services
        self._on_led = on_led
        self.controller: Controller | None = None
        self.fetched = Condition(self)
        self.machine = machine
        self._log = machine.log
        self.partition = Partition(METADATA_PARTITION, CLUSTER_METADATA_TOPIC_ID, self._log, internal=True)
        self._applied = AppliedMetadata(services, machine, apply_partition_changes, publish, on_snapshot)
        self._sender = QuorumSender(services, machine, self.execute_effects)
        self._fetcher = QuorumFetcher(services, machine, broker_epoch, self.execute_effects)
        self._effects_scheduled = False
        self._timer: Timer | None = None
        self._timer_ms = 0
        self.ticked_ms = 0
        self._last_leader_id = machine.state.leader_id
        self._election_reason: ControllerReason = "start"  # why this node would become the controller
        self._is_paused = False
        self._closed = False

    def start(self) -> None:
        """Start the node; a sole voter is the leader when this method returns."""
        services = self._services
        self._applied.start()
        self.execute_effects(self.machine.start(services.clock.unadvanced_monotonic_ms(), services.clock.wall_ms()))
        self._fetcher.follow_or_find_leader()

    def start_election_if_leaderless(self) -> None:
        """Start an election now, if this broker is a voter without a leader."""
        clock = self._services.clock
        self.execute_effects(
            self.machine.start_election_if_unattached(clock.unadvanced_monotonic_ms(), clock.wall_ms())
        )

    async def resign(self) -> None:
        """Resign if this broker leads; wait until the other voters respond or time is up."""
        services = self._services
        services.events.record_end_of_controller(services.node_id, "shutdown")
        self.execute_effects(self.machine.resign(services.clock.unadvanced_monotonic_ms()))
        deadline_ms = services.clock.monotonic_ms() + services.config.controller_quorum_request_timeout_ms
        await wait_for(
            services.purgatory.wait_until(
                lambda: self._sender.are_epoch_requests_done, [self._sender.answered], deadline_ms
            )
        )

    def pause(self) -> None:
        """Act on no timeout until `resume`, as in a process that is frozen."""
        self._is_paused = True

    def resume(self) -> None:
        """Act on the timeouts that have expired since `pause`."""
        self._is_paused = False
        self._schedule_timer()

    def hold_metadata(self) -> None:
        """Keep replicating the metadata log, but apply nothing until `release_metadata`."""
        self._applied.holds += 1

    def release_metadata(self) -> None:
        """End one `hold_metadata`."""
        self._applied.holds -= 1
        self._applied.apply_committed()

    def close(self) -> None:
        """Stop the node."""
        self._closed = True
        self.controller = None
        self._fetcher.stop()
        self._applied.close()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    # --- requests of other nodes ---

    def handle_vote_request(self, request: VoteRequest) -> VoteAnswer:
        """Handle a Vote request."""
        answer = self.machine.on_vote_request(request, self._services.clock.unadvanced_monotonic_ms())
        self.execute_effects(self.machine.take_effects())
        return answer

    def on_leader_announced(self, leader_id: BrokerId, epoch: int) -> None:
        """Handle a message that names the leader of an epoch."""
        now_ms = self._services.clock.unadvanced_monotonic_ms()
        self.execute_effects(self.machine.on_leader_announced(leader_id, epoch, now_ms))

    def on_end_epoch(self, leader_id: BrokerId, epoch: int, preferred: Sequence[BrokerId]) -> None:
        """Handle the resignation of a leader."""
        now_ms = self._services.clock.unadvanced_monotonic_ms()
        self.execute_effects(self.machine.on_end_quorum_epoch(leader_id, epoch, preferred, now_ms))
        if epoch == self.machine.epoch:
            self._election_reason = "resignation"

    # --- decisions ---

    async def run_controller_operation[T](self, decide: Callable[[Controller, int], Decision[T]]) -> T:
        """Let the controller decide, and return the result when the records are applied here.

        A result without records depends on the controller's earlier decisions, and waits until
        they are committed. With `metadata.apply.delay.ms`, each result waits only for the commit,
        as in Kafka.

        Raises:
            KafkaError: NOT_CONTROLLER if this broker is not the active controller, or loses
                that role before the records are applied; the next controller may still commit
                them. Also the errors of the decision.
        """
        machine = self.machine
        services = self._services
        is_late = services.config.metadata_apply_delay_ms > 0
        end, decision = self._execute_decision(decide)
        epoch = machine.epoch

        def can_respond() -> bool:
            return services.metadata.image.offset >= end or (
                self._log.high_watermark >= end
                and (is_late or (not decision.records and self._applied.is_applying_large_change))
            )

        if can_respond():
            return decision.result

        def has_lost_leadership() -> bool:
            return machine.epoch != epoch or not machine.is_leader

        applied = await wait_for(
            services.purgatory.wait_until(
                lambda: can_respond() or has_lost_leadership(),
                [services.metadata.changed, self._services.metadata.controller_changed],
                services.clock.monotonic_ms() + services.config.request_timeout_ms,
            )
        )
        if has_lost_leadership():
            raise KafkaError(ErrorCode.NOT_CONTROLLER, "deposed before the decision was applied")
        if not applied:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT)
        return decision.result

    async def change_voters(
        self, change: Callable[[VoterSet], VoterSet], deadline_ms: int, *, until_committed: bool = True
    ) -> None:
        """Change the voters of the quorum, and return when the change is committed.

        Args:
            change: returns the new voters for the current ones; see `quorum.voter_changes`.
            until_committed: False to return when this node has written the change.

        Raises:
            KafkaError: NOT_LEADER_OR_FOLLOWER; the errors of `change` and of the machine;
                REQUEST_TIMED_OUT if the change is not committed in time. It may be committed
                later.
        """
        machine = self.machine
        services = self._services
        clock = services.clock
        controller = self.controller
        if controller is None:
            raise KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        machine.check_voters_may_change()
        voters = change(machine.voter_set)
        if voters == machine.voter_set:
            return
        epoch = machine.epoch
        offset = machine.change_voters(voters, clock.unadvanced_monotonic_ms(), clock.wall_ms())
        controller.replay((), self._log.log_end_offset, epoch)
        self.partition.log_end_moved.notify_watchers()
        self.execute_effects(machine.take_effects())
        if not until_committed:
            return
        await wait_for(
            services.purgatory.wait_until(
                lambda: self._services.metadata.image.offset > offset or machine.epoch != epoch,
                [services.metadata.changed, self._services.metadata.controller_changed],
                deadline_ms,
            )
        )
        if self._services.metadata.image.offset <= offset:
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "The new voters have not committed it in time.")

    def _execute_decision[T](self, decide: Callable[[Controller, int], Decision[T]]) -> tuple[Offset, Decision[T]]:
        controller = self.controller
        if controller is None:
            raise KafkaError(ErrorCode.NOT_CONTROLLER)
        decision = decide(controller, self._services.clock.unadvanced_monotonic_ms())
        if decision.records:
            self._append_and_replay(controller, decision.records, decision.cause)
        self._schedule_timer()
        return controller.image.offset, decision

    def _append_and_replay(self, controller: Controller, records: tuple[MetadataRecord, ...], cause: Cause) -> None:
        """Append records to the log, replay them in the controller, and wake the followers."""
        payloads = [encode_record(record) for record in records]
        clock = self._services.clock
        self.machine.append(payloads, clock.unadvanced_monotonic_ms(), clock.wall_ms())
        before = controller.image
        delta = controller.replay(records, self._log.log_end_offset, self.machine.epoch)
        self._services.events.propose(self._log, describe_changes(before, controller.image, delta, cause))
        self.partition.log_end_moved.notify_watchers()
        self.execute_effects(self.machine.take_effects())

    # --- effects of the machine ---

    def execute_effects(self, effects: list[Effect]) -> None:
        """Carry out effects in order, then set the timer again."""
        if self._closed:
            return
        for effect in effects:
            if isinstance(effect, LeaderElected):
                self._become_leader()
            elif isinstance(effect, LeaderFound):
                self._become_follower(effect)
            elif isinstance(effect, LeaderLost):
                self._on_leader_lost()
            elif isinstance(effect, HighWatermarkAdvanced):
                self._on_records_committed()
            elif isinstance(effect, SnapshotInstalled):
                self._applied.load_snapshot(effect.snapshot)
            else:
                self._sender.send(effect)
        self._schedule_timer()

    def schedule_pending_effects(self) -> None:
        """Apply newly committed records after the fetch that committed them, in the same turn."""
        if not self._effects_scheduled:
            self._effects_scheduled = True
            self._services.turns.call_soon(self._execute_pending_effects)

    def _execute_pending_effects(self) -> None:
        self._effects_scheduled = False
        self.execute_effects(self.machine.take_effects())

    def _on_records_committed(self) -> None:
        self._applied.on_records_committed()
        self.partition.high_watermark_moved.notify_watchers()

    def _become_leader(self) -> None:
        """Become the controller: replay the whole log, then accept decisions."""
        services = self._services
        machine = self.machine
        self._fetcher.stop()
        controller = Controller(
            services.config,
            services.seeds.for_component("controller"),
            self._services.metadata.image,
            services.metadata.starting_brokers,
        )
        end = self._log.log_end_offset
        payloads = committed_payloads(self._log, self._services.metadata.image.offset, end)
        controller.replay([decode_record(payload) for _, payload in payloads], end, machine.epoch)
        bootstrap = controller.activate(services.clock.unadvanced_monotonic_ms())
        # DIVERGENCE(session-grace): Kafka's sessions are long enough to find a new controller.
        controller.sessions.extend_first_sessions(services.config.broker_session_grace_ms, self._last_leader_id)
        self.controller = controller
        self._record_election()
        self._last_leader_id = services.node_id
        self.partition.follower = None
        self.partition.leader = MetadataLeader(
            self._log, services.node_id, machine, services.clock, self.schedule_pending_effects, self.fetched
        )
        self._on_led(self.partition)
        if bootstrap.records:
            self._append_and_replay(controller, bootstrap.records, REQUESTED)
        self._notify_role_change()

    def _record_election(self) -> None:
        services = self._services
        previous = None if self._last_leader_id == NO_LEADER else self._last_leader_id
        services.events.record_new_controller(
            ControllerChanged(
                reason=self._election_reason, broker=services.node_id, previous=previous, epoch=self.machine.epoch
            )
        )
        self._election_reason = "timeout"

    def _stop_controller(self) -> None:
        if self.controller is not None:
            self.controller = None
            self._services.events.record_end_of_controller(self._services.node_id, "quorum")

    def _become_follower(self, effect: LeaderFound) -> None:
        self._last_leader_id = effect.leader_id
        self._election_reason = "timeout"
        self._stop_controller()
        self.partition.leader = None
        self.partition.follower = PartitionFollower(self._log, leader_id=effect.leader_id, leader_epoch=effect.epoch)
        self._fetcher.follow_or_find_leader()
        self._notify_role_change()

    def _on_leader_lost(self) -> None:
        self._stop_controller()
        self.partition.leader = self.partition.follower = None
        self._fetcher.stop()
        self._notify_role_change()
        self._fetcher.follow_or_find_leader()

    def _notify_role_change(self) -> None:
        self.partition.wake_waiting_requests()
        self._services.channels.on_controller_changed()
        self._services.metadata.controller_changed.notify_watchers()

    # --- time ---

    def _schedule_timer(self) -> None:
        """Set the timer for the next deadline; a timer that goes off too early is set again."""
        deadlines = [self.machine.next_deadline_ms]
        if self.controller is not None:
            deadlines.append(self.controller.next_deadline_ms())
        due_ms = min((deadline for deadline in deadlines if deadline is not None), default=None)
        if due_ms is None or self._closed:
            return
        if self._timer is not None:
            if self._timer_ms <= due_ms:
                return
            self._timer.cancel()
        self._timer_ms = due_ms
        delay_ms = max(0, due_ms - self._services.clock.unadvanced_monotonic_ms() + 1)
        self._timer = self._services.turns.later(delay_ms / 1000, self._on_timer)

    def _on_timer(self) -> None:
        self._timer = None
        if self._is_paused:
            return
        clock = self._services.clock
        self.ticked_ms = clock.unadvanced_monotonic_ms()
        self.execute_effects(self.machine.tick(clock.unadvanced_monotonic_ms(), clock.wall_ms()))
        controller = self.controller
        if controller is not None:
            due_ms = controller.next_deadline_ms()
            if due_ms is not None and due_ms <= clock.unadvanced_monotonic_ms():
                self._execute_decision(self._tick_controller)

    def _tick_controller(self, controller: Controller, now_ms: int) -> Decision[BrokerId | None]:
        # A controller that is cut off resigns, but a short session would expire before that.
        assert self.machine.leadership is not None
        config = self._services.config
        contact_ms = self.machine.leadership.settled_quorum_contact_ms(now_ms, config.broker_session_timeout_ms // 2)
        if contact_ms is not None and config.broker_session_grace_ms:
            controller.sessions.postpone_unconfirmed_expiries(now_ms, contact_ms)
        return controller.tick(now_ms)


def open_quorum_machine(
    config: BrokerConfig,
    directory_id: uuid.UUID,
    voters: VoterSet,
    storage: Storage,
    seeds: Seeds,
    observer: LogObserver | None = None,
    stored_logs: StoredLogs | None = None,
) -> QuorumMachine:
    """Return this broker's node of the metadata quorum, with the state on its disk.

    Args:
        voters: the voters with which the quorum began.
        observer: follows the metadata log, for checks.
        stored_logs: the logs on the disk, if they are loaded already.
    """
    name = str(METADATA_PARTITION)
    log = PartitionLog(
        METADATA_PARTITION,
        CLUSTER_METADATA_TOPIC_ID,
        _log_config(config),
        storage,
        name=name,
        observer=observer,
        segments=None if stored_logs is None else stored_logs.take_loaded_segments(name, CLUSTER_METADATA_TOPIC_ID),
    )
    return QuorumMachine(
        config.node_id,
        directory_id,
        voters,
        log,
        SnapshotStore(storage, name),
        QuorumStateStore(storage, name),
        timing=_quorum_timing_from_config(config),
        draw=seeds.new_generator("election").randrange,
    )


def _log_config(config: BrokerConfig) -> LogConfig:
    """Return the config of the metadata log: snapshots limit its size, not topic retention."""
    own = {"segment.bytes": config.metadata_log_segment_bytes, "segment.ms": config.metadata_log_segment_ms}
    return LogConfig.resolve(config, {name: str(value) for name, value in own.items()})


def _quorum_timing_from_config(config: BrokerConfig) -> Timing:
    # Voters in one process would time out at the same instant and split the vote every other
    # time. Separate machines are a few milliseconds apart by themselves.
    stagger_ms = config.node_id % 5 * 10
    return Timing(
        config.controller_quorum_election_timeout_ms,
        config.controller_quorum_fetch_timeout_ms + stagger_ms,
        config.controller_quorum_election_backoff_max_ms,
        config.controller_quorum_retry_backoff_ms,
    )
