"""The shared parts of one broker: its identity, time, tasks, metadata and channels.

This module imports no part of the broker, so that a part depends on this module and on the
neighbours that it uses, and never on the whole broker.
"""

from collections.abc import Callable
from typing import Any, Protocol

from msgspec import Struct, field

from minikafka.broker.background_work import BackgroundWork
from minikafka.broker.event_history import EventHistory
from minikafka.broker.net.channel import Channel, ChannelClosed
from minikafka.broker.net.network import Network
from minikafka.broker.net.turns import CallbackQueue
from minikafka.broker.purgatory import Condition, Purgatory, wait_for
from minikafka.core.base.clock import Clock
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.base.ids import NO_LEADER, BrokerId
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.quorum.machine import QuorumMachine
from minikafka.core.wire.message_fields import has_error
from minikafka.core.wire.versions import ApiKey
lazy from minikafka.core.transactions.marker_queue import PendingMarkers

FORWARDING = "forward"
ISR_CHANGES = "isr"


class MetadataView:
    """The metadata that this broker has applied, and the active controller.

    Args:
        machine: the broker's node of the metadata quorum, whose leader is the controller.

    Attributes:
        image: the applied metadata. Every part acts on this image and on nothing newer.
        frozen: an older image that clients get in place of `image`, as a fault.
        changed: wakes after each applied change.
        controller_changed: wakes when another broker, or none, becomes the active controller.
        large_answers: responses to Metadata requests with the image that they describe.
        starting_brokers: the brokers of a stored cluster in this process, while it starts.
    """

    def __init__(self, config: BrokerConfig, machine: QuorumMachine, purgatory: Purgatory) -> None:
        self.image = MetadataImage.empty(config)
        self.frozen: MetadataImage | None = None
        self.changed = Condition(self)
        self.controller_changed = Condition(self)
        self.large_answers: dict[object, tuple[MetadataImage, Any]] = {}
        self.starting_brokers: list[BrokerId] = []
        self._machine = machine
        self._purgatory = purgatory

    @property
    def image_for_clients(self) -> MetadataImage:
        """The metadata in which clients look up brokers, leaders and coordinators."""
        return self.image if self.frozen is None else self.frozen

    @property
    def controller_id(self) -> BrokerId | None:
        """The active controller, or None if it is unknown to this broker."""
        leader_id = self._machine.leader_id
        return None if leader_id == NO_LEADER else leader_id

    async def wait_until(self, predicate: Callable[[MetadataImage], bool], deadline_ms: int) -> bool:
        """Wait until the applied metadata satisfies `predicate`.

        Cancellation: safe.

        Returns:
            False if the deadline came first.
        """
        return await wait_for(self._purgatory.wait_until(lambda: predicate(self.image), [self.changed], deadline_ms))

    async def wait_for_controller(self, deadline_ms: int, *, other_than: BrokerId | None = None) -> bool:
        """Wait until this broker has an active controller; return False at the deadline.

        Args:
            other_than: a controller that does not count, because it has failed.
        """
        return await wait_for(
            self._purgatory.wait_until(
                lambda: self.controller_id not in (None, other_than), [self.controller_changed], deadline_ms
            )
        )


class Channels:
    """The channels from this broker to others: one for each pair of broker and purpose.

    A channel keeps its responses in order, so a request that waits would delay the requests of
    another purpose.
    """

    def __init__(self, node_id: BrokerId, config: BrokerConfig, network: Network, metadata: MetadataView) -> None:
        self._node_id = node_id
        self._config = config
        self._network = network
        self._metadata = metadata
        self._channels: dict[tuple[BrokerId, str], Channel] = {}
        # DIVERGENCE(new-controller-at-once): with shortcuts, no channel keeps its controller.
        purposes = () if config.shortcuts_enable else (FORWARDING, ISR_CHANGES)
        self._kept_controllers: dict[str, BrokerId | None] = dict.fromkeys(purposes)

    def are_delayed(self) -> bool:
        """Return True if a fault delays the messages between any two brokers."""
        return self._network.delays_any_broker()

    def to_broker(self, target: BrokerId, purpose: str, timeout_ms: int | None = None) -> Channel:
        """Return the channel to a broker for `purpose`.

        Args:
            timeout_ms: how long a response may take; None is request.timeout.ms. The first
                call for a broker and purpose decides.
        """
        channel = self._channels.get((target, purpose))
        if channel is None:
            if timeout_ms is None:
                timeout_ms = self._config.request_timeout_ms
            channel = self._network.create_channel(self._node_id, target, timeout_ms)
            self._channels[target, purpose] = channel
        return channel

    def to_controller(self, purpose: str, timeout_ms: int | None = None) -> Channel:
        """Return the channel to the active controller for `purpose`; see `to_broker`.

        Raises:
            KafkaError: NOT_CONTROLLER if the active controller is unknown.
        """
        target = self._metadata.controller_id
        if target is None:
            raise KafkaError(ErrorCode.NOT_CONTROLLER)
        return self.to_broker(target, purpose, timeout_ms)

    def send_to_controller(self, purpose: str, api_key: int, version: int, request: object) -> Deferred[Any]:
        """Send a request to the controller that this broker uses for `purpose`.

        Like Kafka's NodeToControllerRequestThread, a broker without shortcuts keeps using a
        controller until a request to it fails, even if it knows of a later election.

        Raises:
            KafkaError: NOT_CONTROLLER if no controller is known.
        """
        timeout_ms = self._config.controller_socket_timeout_ms
        if self._config.shortcuts_enable:
            timeout_ms = min(timeout_ms, self._config.request_timeout_ms)
        target = self._kept_controllers.get(purpose)
        if target is None:
            return self.to_controller(purpose, timeout_ms).request(api_key, version, request)
        answer: Deferred[Any] = Deferred()

        def replace_controller() -> None:
            self._kept_controllers[purpose] = self._metadata.controller_id

        def on_done(done: Deferred[Any]) -> None:
            try:
                response = done.result()
            except (ChannelClosed, KafkaError) as error:
                replace_controller()
                answer.set_exception(error)
            else:
                if has_error(response, ErrorCode.NOT_CONTROLLER):
                    replace_controller()
                answer.set_result(response)

        channel = self.to_broker(target, purpose, timeout_ms)
        channel.request(api_key, version, request).on_done(on_done)
        return answer

    def keeps_former_controller(self, purpose: str) -> bool:
        """Return True if requests for `purpose` still go to a node that is no longer active."""
        return self._kept_controllers.get(purpose) not in (None, self._metadata.controller_id)

    def on_controller_changed(self) -> None:
        """Assign the active controller to each purpose that has none."""
        for purpose, target in self._kept_controllers.items():
            if target is None:
                self._kept_controllers[purpose] = self._metadata.controller_id

    def close(self) -> None:
        """Close all channels."""
        for channel in self._channels.values():
            channel.close()


class Races(Protocol):
    """The races that the clients of a cluster lose; see the folder `races`."""

    def on_request(self, key: ApiKey, request: Any, context: Any) -> None:
        """Prepare the `RequestContext` of a client's request; raise KafkaError if the request fails as a whole."""

    def on_response(self, key: ApiKey, request: Any, response: Any, image: MetadataImage) -> None:
        """Note a response before the client gets it, with the metadata of its broker."""

    async def hold_markers(self, markers: PendingMarkers, purgatory: Purgatory, now_ms: int) -> None:
        """Wait until the markers of a commit may be sent."""

    def end(self) -> None:
        """Show clients all changes so far."""


class BrokerServices(Struct, frozen=True):
    """The services that all parts of one broker share.

    Attributes:
        config: the static configs; `metadata.image.broker_config()` has the dynamic ones, too.
        turns: runs callbacks at the end of the current turn of the event loop.
        purgatory: holds every request that waits for a condition.
        work: runs the tasks and timers of this broker until it stops.
        events: gets what this broker decides.
        races: None unless the cluster has `races=True`.
    """

    node_id: BrokerId
    cluster_id: str
    config: BrokerConfig
    clock: Clock
    seeds: Seeds
    turns: CallbackQueue
    purgatory: Purgatory
    work: BackgroundWork
    metadata: MetadataView
    channels: Channels
    events: EventHistory = field(default_factory=EventHistory)
    races: Races | None = None
