"""Fetches the metadata log from the quorum's leader, and looks for the leader.

The fetcher sends one Fetch at a time and uses no fetch session. The next Fetch of a voter
confirms to the leader that the records before its fetch offset are durable. The leader also
responds when only the high watermark has changed (KIP-1166); otherwise a broker would apply
metadata one record late. If the leader names a snapshot, the fetcher fetches the snapshot in
pieces and continues after it (KIP-630). Counterpart: the fetches of KafkaRaftClient. KIP-595.
"""

from collections.abc import Callable
from typing import Any

from minikafka.broker.net.channel import Channel, ChannelClosed
from minikafka.broker.quorum.quorum_messages import (
    FETCH_SNAPSHOT_VERSION,
    build_fetch_snapshot_request,
    parse_snapshot_chunk,
)
from minikafka.broker.replicas.received_batches import received_batches
from minikafka.broker.services import BrokerServices
from minikafka.core.base.clock import Timer
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, CLUSTER_METADATA_TOPIC_ID, BrokerId
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.quorum.effects import Effect, LeaderFound
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.quorum.roles import Role
from minikafka.core.quorum.snapshots import SnapshotId
from minikafka.core.wire.fetch import FetchPartition, FetchPartitionResponse, FetchRequest, FetchTopic
from minikafka.core.wire.versions import ApiKey

logger = BrokerLogger(__name__)
FETCH_VERSION = 18
# Kafka has no config for this wait either. A fetch must return well within the fetch timeout.
FETCH_WAIT_MAX_MS = 500


class QuorumFetcher:
    """Keeps this broker's copy of the metadata log up to date.

    Args:
        machine: this broker's node of the quorum. It receives the fetched data.
        broker_epoch: returns the epoch of this broker's registration.
        execute_effects: carries out the effects that the machine returns.
    """

    def __init__(
        self,
        services: BrokerServices,
        machine: QuorumMachine,
        broker_epoch: Callable[[], int],
        execute_effects: Callable[[list[Effect]], None],
    ) -> None:
        self._services = services
        self._machine = machine
        self._broker_epoch = broker_epoch
        self._execute_effects = execute_effects
        config = services.config
        self._piece_bytes = (
            config.internal_metadata_max_fetch_size_in_bytes or config.controller_quorum_fetch_snapshot_max_bytes
        )
        self._wait_ms = min(FETCH_WAIT_MAX_MS, services.config.controller_quorum_fetch_timeout_ms // 3)
        # Counts changes of the target: a response to an earlier target is ignored (R17).
        self._number = 0
        self._target: tuple[BrokerId, int] | None = None
        self._pause: Timer | None = None
        self._probed = -1

    def follow_or_find_leader(self) -> None:
        """Fetch from the leader; an observer without a leader asks one voter after another.

        DIVERGENCE(frozen-controller): Kafka's observer can pick a frozen voter several times.
        """
        machine = self._machine
        if machine.role is Role.FOLLOWER:
            self._start_fetching_from(machine.leader_id, machine.epoch)
        elif not machine.is_voter:
            # A node with a voter's id and another disk has no vote, and must not ask itself.
            others = [voter for voter in machine.voters if voter != machine.node_id]
            if others:
                self._probed += 1
                self._start_fetching_from(others[self._probed % len(others)], machine.epoch)

    def stop(self) -> None:
        """Stop fetching, and ignore the response to a fetch in flight."""
        self._number += 1
        self._target = None
        if self._pause is not None:
            self._pause.cancel()
            self._pause = None

    # --- requests ---

    def _start_fetching_from(self, target: BrokerId, epoch: int) -> None:
        """Fetch from `target` in quorum `epoch`, unless such a fetch is in flight."""
        if self._target != (target, epoch):
            self.stop()
            self._target = (target, epoch)
            self._fetch()

    def _fetch(self) -> None:
        assert self._target is not None
        target, epoch = self._target
        services = self._services
        machine = self._machine
        log = self._machine.log
        partition = FetchPartition(
            index=0,
            current_leader_epoch=epoch,
            fetch_offset=log.log_end_offset,
            last_fetched_epoch=machine.last_epoch,
            log_start_offset=log.log_start_offset,
            max_bytes=self._piece_bytes,
            replica_directory_id=machine.directory_id,
            high_watermark=log.high_watermark,
        )
        request = FetchRequest(
            replica_id=services.node_id,
            replica_epoch=self._broker_epoch(),
            max_wait_ms=self._wait_ms,
            min_bytes=1,
            max_bytes=self._piece_bytes,
            topics=[FetchTopic(CLUSTER_METADATA_TOPIC, CLUSTER_METADATA_TOPIC_ID, [partition])],
            cluster_id=services.cluster_id,
        )
        request_number = self._number
        answer = self._channel_to(target).request(ApiKey.FETCH, FETCH_VERSION, request)
        answer.on_done(lambda done: self._on_fetched(request_number, done))

    def _fetch_snapshot_chunk(self, snapshot: SnapshotId, data: bytearray) -> None:
        """Fetch the piece of a snapshot that follows `data`."""
        assert self._target is not None
        machine = self._machine
        target, epoch = self._target
        request = build_fetch_snapshot_request(
            self._services.cluster_id,
            (machine.node_id, machine.directory_id),
            epoch,
            snapshot,
            len(data),
            self._piece_bytes,
        )
        request_number = self._number
        answer = self._channel_to(target).request(ApiKey.FETCH_SNAPSHOT, FETCH_SNAPSHOT_VERSION, request)
        answer.on_done(lambda done: self._on_snapshot_chunk(request_number, snapshot, data, done))

    def _channel_to(self, target: BrokerId) -> Channel:
        timeout_ms = self._services.config.controller_quorum_request_timeout_ms
        return self._services.channels.to_broker(target, "quorum-fetch", self._wait_ms + timeout_ms)

    def _find_leader_after_backoff(self) -> None:
        """Look for the leader again after controller.quorum.retry.backoff.ms."""
        backoff_ms = self._services.config.controller_quorum_retry_backoff_ms
        self.stop()
        self._pause = self._services.turns.later(backoff_ms / 1000, self._on_backoff_elapsed)

    def _on_backoff_elapsed(self) -> None:
        self._pause = None
        self.follow_or_find_leader()

    # --- responses ---

    def _on_fetched(self, request_number: int, done: Deferred[Any]) -> None:
        if request_number != self._number or self._target is None:
            return
        try:
            fetched = done.result().topics[0].partitions[0]
        except (ChannelClosed, KafkaError, IndexError) as error:
            logger.debug("broker %d: quorum fetch: %s", self._services.node_id, error)
            self._on_leader_unavailable(self._services.clock.unadvanced_monotonic_ms())
            self._find_leader_after_backoff()
            self._execute_effects([])
            return
        machine = self._machine
        now_ms = self._services.clock.unadvanced_monotonic_ms()
        if fetched.error_code:
            self._on_fetch_error(fetched, now_ms)
            return
        target, epoch = self._target
        if machine.role is not Role.FOLLOWER:
            self._execute_effects(machine.on_leader_announced(target, epoch, now_ms))
        if fetched.snapshot_id is not None:
            self._reset_fetch_timeout(epoch)
            self._fetch_snapshot_chunk(SnapshotId(*fetched.snapshot_id), bytearray())
            return
        try:
            batches = received_batches(fetched)
        except KafkaError:
            self._find_leader_after_backoff()
            return
        effects = machine.on_fetch_response(
            epoch=epoch,
            high_watermark=fetched.high_watermark,
            batches=batches,
            diverging=fetched.diverging_epoch,
            now_ms=now_ms,
        )
        self._execute_effects(effects)
        if machine.role is Role.FOLLOWER:
            self._fetch()

    def _on_leader_unavailable(self, now_ms: int) -> None:
        services = self._services
        if services.config.shortcuts_enable or services.metadata.starting_brokers:
            self._machine.on_leader_unavailable(now_ms)

    def _on_fetch_error(self, fetched: FetchPartitionResponse, now_ms: int) -> None:
        """Follow the leader that the response names, or look for the leader later (KIP-595)."""
        effects = []
        if fetched.current_leader is not None:
            effects = self._machine.on_leader_announced(*fetched.current_leader, now_ms)
        if not any(isinstance(effect, LeaderFound) for effect in effects):
            self._on_leader_unavailable(now_ms)
            self._find_leader_after_backoff()
        self._execute_effects(effects)

    def _reset_fetch_timeout(self, epoch: int) -> None:
        """Restart the machine's fetch timeout: the leader responded, though without records."""
        effects = self._machine.on_fetch_response(
            epoch=epoch,
            high_watermark=-1,
            batches=(),
            diverging=None,
            now_ms=self._services.clock.unadvanced_monotonic_ms(),
        )
        self._execute_effects(effects)

    def _on_snapshot_chunk(
        self, request_number: int, snapshot: SnapshotId, data: bytearray, done: Deferred[Any]
    ) -> None:
        if request_number != self._number or self._target is None:
            return
        try:
            piece = parse_snapshot_chunk(done.result())
        except (ChannelClosed, KafkaError) as error:
            logger.debug("broker %d: quorum snapshot: %s", self._services.node_id, error)
            self._find_leader_after_backoff()
            return
        self._reset_fetch_timeout(self._target[1])
        data += piece.unaligned_records or b""
        if request_number != self._number:
            return
        if len(data) < piece.size and piece.unaligned_records:
            self._fetch_snapshot_chunk(snapshot, data)
        else:
            self._install_snapshot(snapshot, bytes(data))

    def _install_snapshot(self, snapshot: SnapshotId, data: bytes) -> None:
        machine = self._machine
        try:
            machine.install_snapshot(snapshot, data)
        except KafkaError as error:
            logger.info("broker %d: snapshot: %s", self._services.node_id, error)
            self._find_leader_after_backoff()
            return
        self._execute_effects(machine.take_effects())
        if machine.role is Role.FOLLOWER:
            self._fetch()
