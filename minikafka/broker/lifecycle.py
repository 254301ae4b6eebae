"""Registers a broker with the controller, sends heartbeats, and asks for a controlled shutdown.

Counterpart: kafka.server.BrokerLifecycleManager. KIP-500, KIP-631, KIP-966.
"""

import uuid
from collections.abc import Callable
from functools import partial
from typing import Any

from minikafka.broker.net.channel import Channel, ChannelClosed
from minikafka.broker.purgatory import Condition, wait_for
from minikafka.broker.services import BrokerServices
from minikafka.core.base.addresses import AdvertisedListener
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import ZERO_ID
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

logger = BrokerLogger(__name__)
REGISTRATION_VERSION = 4
HEARTBEAT_VERSION = 1
COMPARISON_FEATURE = "minikafka.replica.comparison"
"""The feature with which a broker registers if it compares its logs: DIVERGENCE(best-copy)."""
BROKER_LISTENER = "replication"
"""The name of the listener that only brokers use. Those for clients have names in upper case."""

CONTROLLED_SHUTDOWN_MS_MAX = 300_000
"""How long a controlled shutdown may take; a constant in Kafka (BrokerServer), too.

Each round takes a heartbeat interval of the slowest broker, and the controller may have to be
elected first; no config of Kafka says how long an operator will wait.
"""

FIRST_PAUSE_MS = 50
"""Pause before the second request for a shutdown; later ones wait a heartbeat interval, or less with shortcuts."""

TIMEOUT_MS_MIN = 2_000
"""The shortest timeout of a registration or heartbeat: Kafka's default heartbeat interval."""

RETRY_MS = 100
"""Pause before a request is sent again to the same controller, within its timeout."""

# Another registration has replaced this one, or the controller's disk has failed.
_FATAL_ERRORS = (ErrorCode.STALE_BROKER_EPOCH, ErrorCode.KAFKA_STORAGE_ERROR)


class BrokerLifecycle:
    """Registers the broker, then sends heartbeats until `request_controlled_shutdown`.

    Args:
        incarnation_id: a new id for each start of this broker (KIP-631).
        advertised: the listeners for clients.
        advertised_to_brokers: host and port that other brokers connect to, or None if they need
            no address.
        previous_broker_epoch: the broker epoch of the last clean shutdown; -1 after an unclean
            one.
        log_directory: identifies the directory that this process has locked; ZERO_ID if none.
        compares_logs: the broker's files may be outdated; see `replicas/best_copy.py`.
        on_registered: called when the controller has confirmed the registration.

    Attributes:
        broker_epoch: identifies the registration; -1 before the first one.
        refusal: the error of the last attempt to register, for messages to users.
        is_duplicate: the controller refused the registration because another process has this
            id.
        shutdown_patience_ms: how long a controlled shutdown waits for a silent controller.
    """

    def __init__(
        self,
        services: BrokerServices,
        incarnation_id: uuid.UUID,
        *,
        advertised: tuple[AdvertisedListener, ...],
        advertised_to_brokers: tuple[str, int] | None = None,
        previous_broker_epoch: int = -1,
        log_directory: uuid.UUID = ZERO_ID,
        compares_logs: bool = False,
        on_registered: Callable[[], None],
    ) -> None:
        self._services = services
        self.incarnation_id = incarnation_id
        self.previous_broker_epoch = previous_broker_epoch
        self._log_directory = log_directory
        self._features = [COMPARISON_FEATURE] if compares_logs else []
        self._advertised = advertised
        self._advertised_to_brokers = advertised_to_brokers
        self._on_registered = on_registered
        self._leaving = False
        self._last_response_ms = 0
        self._interval_ms = services.config.broker_heartbeat_interval_ms
        self._timeout_ms = self._interval_ms
        if services.config.shortcuts_enable or services.config.broker_session_grace_ms:
            # DIVERGENCE(short-heartbeats): in Kafka, the timeout is the interval, however short.
            self._timeout_ms = max(self._interval_ms, TIMEOUT_MS_MIN)
        self._disconnected: Channel | None = None
        self.broker_epoch = -1
        self.refusal = ""
        self.is_duplicate = False
        self.shutdown_patience_ms = max(
            services.config.broker_session_timeout_ms, services.config.broker_session_grace_ms
        )

    async def register_and_send_heartbeats(self) -> None:
        """Register and send heartbeats until `request_controlled_shutdown`.

        As in Kafka, a broker that has lost its registration does not register again.

        Cancellation: safe at any point.
        """
        is_registered = False
        while not self._leaving:
            try:
                if not is_registered:
                    self.broker_epoch = await self._register()
                    is_registered = True
                    self._on_registered()
                await self._send_heartbeats()
            except (ChannelClosed, KafkaError) as error:
                logger.debug("broker %d: %s", self._services.node_id, error)
                self.refusal = str(error)
                code = error.code if isinstance(error, KafkaError) else None
                self.is_duplicate = code == ErrorCode.DUPLICATE_BROKER_REGISTRATION
                await self._services.purgatory.sleep(self._interval_ms)

    async def request_controlled_shutdown(self) -> None:
        """Repeat the request for a controlled shutdown until the controller grants it.

        The controller grants it when other brokers lead the partitions. This method returns
        after `CONTROLLED_SHUTDOWN_MS_MAX` at the latest.

        DIVERGENCE(shutdown-without-controller): it also returns if no controller has responded
        for a session, since the next controller then fences this broker.
        """
        self._leaving = True
        config = self._services.config
        clock = self._services.clock
        deadline_ms = self._deadline_after(CONTROLLED_SHUTDOWN_MS_MAX)
        self._last_response_ms = clock.unadvanced_monotonic_ms()
        pause_ms = FIRST_PAUSE_MS
        while self.broker_epoch >= 0 and config.controlled_shutdown_enable:
            granted = await self._request_shutdown()
            silent = clock.unadvanced_monotonic_ms() - self._last_response_ms > self.shutdown_patience_ms
            if granted or silent or clock.monotonic_ms() >= deadline_ms:
                return
            await self._services.purgatory.sleep(pause_ms)
            pause_ms = min(2 * pause_ms, self._interval_ms) if self._hurries_shutdowns else self._interval_ms

    async def _request_shutdown(self) -> bool:
        """Ask once; return True if the broker may stop, or if another request is useless."""
        try:
            response = await self._send_with_retries(ApiKey.BROKER_HEARTBEAT, HEARTBEAT_VERSION, self._heartbeat_fields)
        except (ChannelClosed, KafkaError) as error:
            logger.debug("broker %d leaves unheard: %s", self._services.node_id, error)
            return isinstance(error, KafkaError) and error.code in _FATAL_ERRORS
        self._last_response_ms = self._services.clock.unadvanced_monotonic_ms()
        return bool(response.should_shut_down)

    @property
    def is_unfenced(self) -> bool:
        """True if the applied metadata has this registration as unfenced."""
        registered = self._services.metadata.image.brokers.get(self._services.node_id)
        return registered is not None and registered.broker_epoch == self.broker_epoch and not registered.fenced

    async def _register(self) -> int:
        services = self._services
        listeners = [_listener_fields(listener.name, listener.host, listener.port) for listener in self._advertised]
        if self._advertised_to_brokers is not None:
            listeners.append(_listener_fields(BROKER_LISTENER, *self._advertised_to_brokers))
        response = await self._send_with_retries(
            ApiKey.BROKER_REGISTRATION,
            REGISTRATION_VERSION,
            lambda: {
                "broker_id": services.node_id,
                "cluster_id": services.cluster_id,
                "incarnation_id": self.incarnation_id,
                "listeners": listeners,
                "features": [
                    {"name": name, "min_supported_version": 0, "max_supported_version": 1} for name in self._features
                ],
                "rack": services.config.broker_rack,
                "is_migrating_zk_broker": False,
                "log_dirs": [] if self._log_directory == ZERO_ID else [self._log_directory],
                "previous_broker_epoch": self.previous_broker_epoch,
            },
        )
        return int(response.broker_epoch)

    async def _send_heartbeats(self) -> None:
        """Send a heartbeat each interval, and at once if it will unfence this broker."""
        services = self._services
        while not self._leaving:
            if not self.is_unfenced:
                await services.metadata.wait_until(
                    lambda image: image.offset > self.broker_epoch, self._deadline_after(self._interval_ms)
                )
            sent_ms, reported = services.clock.unadvanced_monotonic_ms(), services.metadata.image.offset
            response = await self._send_with_retries(ApiKey.BROKER_HEARTBEAT, HEARTBEAT_VERSION, self._heartbeat_fields)
            if response.is_caught_up and not response.is_fenced:
                deadline_ms = self._deadline_after(self._pause_after_heartbeat_ms(sent_ms))
                await services.metadata.wait_until(partial(self._is_report_awaited, reported), deadline_ms)

    @property
    def _hurries_shutdowns(self) -> bool:
        return self._services.config.shortcuts_enable

    def _is_report_awaited(self, reported_offset: int, image: MetadataImage) -> bool:
        """Return True if a broker's shutdown waits until this one reports that it knows the new leaders.

        DIVERGENCE(shutdown-reported-at-once): in Kafka, that report waits for the next regular heartbeat.
        """
        return (
            self._hurries_shutdowns
            and image.offset > reported_offset
            and any(each.in_controlled_shutdown and not each.fenced for each in image.brokers.values())
        )

    def _pause_after_heartbeat_ms(self, sent_ms: int) -> int:
        """Return the time from a response to the next heartbeat.

        DIVERGENCE(session-grace): Kafka counts the interval from the response. On a busy machine,
        the round trip and the interval together can outlast a short session.
        """
        if not self._services.config.broker_session_grace_ms:
            return self._interval_ms
        return max(1, sent_ms + self._interval_ms - self._services.clock.unadvanced_monotonic_ms())

    def _heartbeat_fields(self) -> Shape:
        services = self._services
        return {
            "broker_id": services.node_id,
            "broker_epoch": self.broker_epoch,
            "current_metadata_offset": services.metadata.image.offset - 1,
            "want_fence": False,
            "want_shut_down": self._leaving and services.config.controlled_shutdown_enable,
            "offline_log_dirs": [],
        }

    async def _send_with_retries(self, key: ApiKey, version: int, build_fields: Callable[[], Shape]) -> Any:
        """Send a request to the active controller, and return the response.

        Until its timeout, the request is repeated if it does not reach that controller.

        Args:
            build_fields: returns the fields of the request, which can change between two attempts.
        """
        metadata = self._services.metadata
        # A broker that shuts down must not outwait a short session.
        deadline_ms = self._deadline_after(self._interval_ms if self._leaving else self._timeout_ms)
        while True:
            await metadata.wait_for_controller(deadline_ms)
            controller_id = metadata.controller_id
            try:
                return await self._send_once(key, version, build_fields)
            except (ChannelClosed, KafkaError) as error:
                self.refusal = str(error)
                if isinstance(error, KafkaError) and error.code != ErrorCode.NOT_CONTROLLER:
                    raise
                retry_ms = min(deadline_ms, self._deadline_after(min(RETRY_MS, self._interval_ms)))
                await metadata.wait_for_controller(retry_ms, other_than=controller_id)
                if self._services.clock.monotonic_ms() >= deadline_ms:
                    raise

    async def _send_once(self, key: ApiKey, version: int, build_fields: Callable[[], Shape]) -> Any:
        """Send a request once; raise the error of the response, if it has one."""
        channel = self._services.channels.to_controller("lifecycle", self._timeout_ms)
        try:
            if channel is self._disconnected:
                # Kafka begins a connection with ApiVersions. So if the round trip exceeds the
                # timeout, no further heartbeat reaches the controller.
                await self._send_and_wait(channel, ApiKey.API_VERSIONS, 0, dict)
                self._disconnected = None
            response = await self._send_and_wait(channel, key, version, build_fields)
        except ChannelClosed:
            self._disconnected = channel
            raise
        code = ErrorCode(int(response.error_code.value))
        if code != ErrorCode.NONE:
            raise KafkaError(code)
        return response

    async def _send_and_wait(
        self, channel: Channel, key: ApiKey, version: int, build_fields: Callable[[], Shape]
    ) -> Any:
        """Send a request, and wait for its response or for the timeout of the channel."""
        services = self._services
        pending = channel.request(key, version, build_request(key, version, build_fields()))
        if self._interval_ms == self._timeout_ms:
            return await wait_for(pending)
        # The session may be shorter than the timeout, so heartbeats must continue meanwhile.
        controller_id = services.metadata.controller_id
        responded = Condition(self)
        pending.on_done(lambda _: responded.notify_watchers())
        while True:
            deadline_ms = self._deadline_after(self._interval_ms)
            await wait_for(services.purgatory.wait_until(lambda: pending.done, [responded], deadline_ms))
            if pending.done:
                return pending.result()
            if services.metadata.controller_id not in (controller_id, None):
                raise KafkaError(ErrorCode.NOT_CONTROLLER)
            if key == ApiKey.BROKER_HEARTBEAT:
                channel.request(key, version, build_request(key, version, build_fields()))

    def _deadline_after(self, delay_ms: int) -> int:
        return self._services.clock.monotonic_ms() + delay_ms


def _listener_fields(name: str, host: str, port: int) -> dict[str, object]:
    return {"name": name, "host": host, "port": port, "security_protocol": 0}
