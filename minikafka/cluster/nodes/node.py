"""Node: a broker with its dispatcher, its listeners and its place in the network."""

from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any

from msgspec.structs import replace

from minikafka.broker.apis.dispatch import Dispatcher
from minikafka.broker.broker import Broker
from minikafka.broker.clients.history import ClientHistory
from minikafka.broker.fetch.fetch_sessions import ParkedFetch
from minikafka.broker.net.channel import ChannelClosed
from minikafka.broker.net.client_link import ClientLink
from minikafka.broker.net.connection import Connection, FrameHandler, ResponseSlot
from minikafka.broker.net.idle_watch import IdleWatch
from minikafka.broker.net.socket_server import Server
from minikafka.broker.own_tasks import create_own_task
from minikafka.broker.requests.request_journal import ClientTraffic
from minikafka.cluster.nodes.hosting import BrokerEnvironment
from minikafka.cluster.nodes.waking import serve_waiting_clients_first
from minikafka.cluster.runtime.timeouts import timeout_on_timers
from minikafka.core.base.addresses import (
    AdvertisedListener,
    ClientListener,
    format_host_port,
    format_listener_configs,
    host_for_clients,
)
from minikafka.core.base.deferred import Deferred
from minikafka.core.base.ids import ZERO_ID, BrokerId
from minikafka.core.base.seeds import Seeds
from minikafka.core.config.values import BrokerConfig
from minikafka.core.metadata.image import MetadataImage
from minikafka.core.quorum.voters import VoterSet
from minikafka.unpatched import asyncio
from minikafka.unpatched.sockets import socket
lazy from minikafka.broker.apis.quota_dispatch import QuotaDispatcher
lazy from minikafka.cluster.listeners.connection_gate import ConnectionGate
lazy from minikafka.cluster.listeners.secure_listener import SecureListener

LOG_MEMORY_MAX_BYTES = 128 << 20
"""The default of log.memory.max.bytes for a broker with a data directory."""
_RECHECK_MS = 60_000
_SHUT_DOWN = "the broker shut down"


def _has_connection_limits(image: MetadataImage) -> bool:
    """Return True if a config or a quota limits the connections of clients."""
    static = image.static_config
    names = (*static.explicit, *image.broker_overrides(static.node_id))
    return any("max.connection" in name for name in names) or any(
        entity.ip is not None for entity in image.client_quotas
    )


class _Listener:
    """Passes the frames of one listener to the node's dispatcher.

    Args:
        name: None for the listener for brokers.
    """

    def __init__(self, find_dispatcher: Callable[[], Dispatcher | None], name: str | None) -> None:
        self._find = find_dispatcher
        self._name = name or ""
        self._from_broker = name is None

    def on_frame(self, frame: memoryview, connection: Connection, slot: ResponseSlot) -> None:
        """Pass a frame to the dispatcher, or close the connection if the broker is starting."""
        dispatcher = self._find()
        if dispatcher is None:
            slot.close("the broker was still starting")
        else:
            dispatcher.on_frame(frame, connection, slot, listener=self._name, from_broker=self._from_broker)


class Node:
    """A broker with listeners for clients and, with transport "tcp", another one for brokers.

    Clients cannot send the requests that brokers send each other: those have a listener of their
    own, as Kafka's controllers do.

    Args:
        voters: the first voters of the metadata quorum.
        environment: where the broker runs.
        traffic: shared by all brokers of the cluster.
        clients: the history of clients, which is also shared.

    Attributes:
        listeners: the listeners for clients; with the real ports after `start`.
        client_servers: the server of each of these listeners, with its connections.
        time: the clock and the timers of its network.
        refuses_clients: if set before `start`, clients cannot connect until `admit_clients`.
    """

    def __init__(
        self,
        node_id: BrokerId,
        config: BrokerConfig,
        *,
        cluster_id: str,
        voters: VoterSet,
        seeds: Seeds,
        environment: BrokerEnvironment,
        traffic: ClientTraffic | None = None,
        clients: ClientHistory | None = None,
    ) -> None:
        self.node_id = node_id
        self.config = config
        self.listeners = environment.listeners
        self.time = environment.network.time
        self.refuses_clients = False
        self._has_opened_listeners = False
        self._environment = environment
        self._cluster_id = cluster_id
        self._voters = voters
        self._seeds = seeds
        self._traffic = traffic
        self._clients = clients
        self._connections = None if clients is None else clients.log
        self._connection_numbers = count(1)
        self._secure_listeners: list[SecureListener] = []
        self.client_servers = [self._make_server(listener) for listener in environment.listeners]
        self._broker_server: Server | None = None
        if environment.network.transport == "tcp":
            self._broker_server = self._make_server(None)
        self._broker: Broker | None = None
        self._dispatcher: Dispatcher | None = None
        # Differs from `_dispatcher` if clients have quotas.
        self._client_dispatcher: Dispatcher | None = None
        # None without limits for connections.
        self._gate: ConnectionGate | None = None
        self._callers: dict[asyncio.Future[None], None] = {}
        self._resumed: asyncio.Event | None = None

    def _make_server(self, listener: ClientListener | None) -> Server:
        """Return the server of a listener for clients, or of the one for brokers."""
        handler: FrameHandler = (
            _Listener(lambda: self._dispatcher, None)
            if listener is None
            else _Listener(lambda: self._client_dispatcher, listener.name)
        )
        protection = None
        if listener is not None and listener.protocol != "PLAINTEXT":
            chance = self._seeds.new_generator(f"sasl-{listener.name}")
            protection = SecureListener(listener, lambda: self.broker, handler, chance)
            handler = protection.handler
            self._secure_listeners.append(protection)
        server = Server(
            handler,
            self.config.socket_request_max_bytes,
            self._environment.network.turns,
            None if listener is None else self._on_connection_lost,
            self._connection_numbers,
            protection,
            None if listener is None else partial(self._on_connection_made, listener.name),
        )
        if listener is not None and self._traffic is not None:
            server.on_refused = partial(self._traffic.record_refusal, self.node_id, self._environment.clock.wall_ms)
        if listener is not None and self._connections is not None:
            server.on_accepted = partial(self._connections.on_opened, self.node_id, listener.name)
            server.on_gone = self._connections.on_closed
        return server

    def _on_connection_made(self, listener: str, connection: Connection) -> None:
        """Give the connection its link, watch whether it is idle, and apply the limits for connections."""
        network = self._environment.network
        idle_max_ms = self.config.connections_max_idle_ms
        connection.link = ClientLink(network.links, self.node_id)
        # DIVERGENCE(idle-connections): connections of other brokers are not watched.
        connection.idle = IdleWatch(
            network.time, idle_max_ms, network.links, connection.try_close_as_idle, connection.blackhole
        )
        if self._gate is None and _has_connection_limits(self.broker.image):
            self._gate = ConnectionGate(
                self.broker,
                [
                    (configured.name, other)
                    for configured, server in zip(self.listeners, self.client_servers, strict=True)
                    for other in server.connections
                    if other is not connection
                ],
            )
        if self._gate is not None:
            self._gate.on_connection_made(listener, connection)

    def _on_connection_lost(self, connection_number: int) -> None:
        """Release the share records and the connection slot of a disconnected client."""
        if self._broker is not None:
            self._broker.on_disconnect(connection_number)
        if self._gate is not None:
            self._gate.on_connection_lost(connection_number)

    @property
    def port(self) -> int:
        """The port of the first listener for clients; valid after `start`."""
        return self.listeners[0].port

    @property
    def address(self) -> str:
        """`host:port` that clients of the first listener get; valid after `start`."""
        return next(iter(self.addresses.values()))

    @property
    def addresses(self) -> dict[str, str]:
        """`host:port` that clients get, by name of the listener; valid after `start`."""
        return {
            listener.name: format_host_port(listener.host, listener.port) for listener in self._advertised_listeners
        }

    @property
    def _advertised_listeners(self) -> tuple[AdvertisedListener, ...]:
        return tuple(listener.advertised_listener for listener in self.listeners if listener.is_advertised)

    @property
    def broker(self) -> Broker:
        """The broker; valid after `start`."""
        assert self._broker is not None, "the node was not started"
        return self._broker

    @property
    def dispatcher(self) -> Dispatcher:
        """The dispatcher, for requests as objects; valid after `start`."""
        assert self._dispatcher is not None, "the node was not started"
        return self._dispatcher

    async def run_in_broker_context[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine in this broker's context and return its result.

        Cancellation: cancels the coroutine.
        """
        loop = asyncio.get_running_loop()
        task = create_own_task(loop, coroutine, self._environment.context())
        try:
            return await task
        finally:
            task.cancel()

    async def handle_local_request(self, api_key: int, version: int, request: object, client_id: str) -> Any:
        """Send a request to this broker's dispatcher; see `Dispatcher.handle_request`.

        Cancellation: the request may still take effect.

        Raises:
            ChannelClosed: the broker stopped before it answered.
        """
        await self._wait_until_resumed()
        answer: Deferred[Any] = self._environment.context().run(
            self.dispatcher.handle_request, api_key, version, request, client_id=client_id
        )
        if not answer.done:
            waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            answer.on_done(lambda _: None if waiter.done() else waiter.set_result(None))
            self._callers[waiter] = None
            try:
                await waiter
            finally:
                del self._callers[waiter]
        await self._wait_until_resumed()
        return answer.result()

    async def _wait_until_resumed(self) -> None:
        while self._resumed is not None:
            await self._resumed.wait()

    def _record_connections_closed(self, reason: str) -> None:
        if self._connections is not None:
            self._connections.mark_all_closed(self.node_id, reason)

    def fail_pending_calls(self) -> None:
        """Fail all pending calls to this broker with ChannelClosed."""
        if self._broker is not None:
            self._broker.clients.writes.on_connection_ended(self.node_id)
        for waiter in tuple(self._callers):
            if not waiter.done():
                waiter.set_exception(ChannelClosed(f"broker {self.node_id} has stopped"))

    async def start(self) -> None:
        """Bind the listeners and start the broker, which then registers.

        Raises:
            OSError: a port cannot be bound; call `stop` to release the others.
            ConfigError: the certificates of a listener cannot be used.
        """
        environment = self._environment
        # As in Kafka, clients may connect once the broker is unfenced: it has no metadata before.
        for listener, server in zip(self.listeners, self.client_servers, strict=True):
            try:
                await server.start(
                    listener.host, listener.port, accept_now=False, also_on_loopback=listener.also_on_loopback
                )
            except (socket.gaierror, UnicodeError) as error:
                message = f"cannot listen on {listener.host!r}: this host name has no address"
                raise OSError(message) from error
        self.listeners = tuple(
            replace(listener, port=server.port)
            for listener, server in zip(self.listeners, self.client_servers, strict=True)
        )
        if self._broker_server is not None:
            host = self.listeners[0].host if environment.broker_host is None else environment.broker_host
            await self._broker_server.start(host, environment.broker_port)
        await self._start_broker()

    async def _start_broker(self) -> None:
        environment = self._environment
        former = self._broker
        configured = self.config.explicit.get("listeners", "")
        self.config = self.config.with_overrides(format_listener_configs(self.listeners, configured))
        reached_at = self.port if self._broker_server is None else self._broker_server.port
        address = environment.advertised_to_brokers
        self._broker = Broker(
            self.node_id,
            self.config,
            cluster_id=self._cluster_id,
            directory_id=environment.directory_id,
            voters=self._voters,
            network=environment.network,
            seeds=self._seeds,
            clock=environment.clock,
            timers=environment.timers,
            storage=environment.storage,
            advertised=self._advertised_listeners,
            observer=environment.observer,
            advertised_to_brokers=None if address is None else (address[0], address[1] or reached_at),
            log_directory=environment.log_directory,
            log_memory_max_bytes=self._log_memory_max_bytes(),
            memory_budget=environment.memory_budget,
            is_from_files=environment.is_from_files,
            events=environment.events,
            races=environment.races,
        )
        if former is not None:
            self._broker.client_software = former.client_software
            self._broker.groups.connected = former.groups.connected
        if self._clients is not None:
            self._broker.replicas.clients = self._clients
        self._dispatcher = Dispatcher(self._broker, self._traffic, environment.network.links)
        self._client_dispatcher = self._dispatcher
        self._broker.on_quotas = self._apply_quotas
        self._broker.store_checks = [listener.check_stores for listener in self._secure_listeners]
        reached_host = host_for_clients(environment.broker_host or self.listeners[0].host)
        for secure in self._secure_listeners:
            secure.load_credentials()
        environment.network.register(self.node_id, self._dispatcher, reached_host, reached_at)
        await self._broker.start()
        self._broker.work.spawn(self._accept_clients_when_unfenced()).on_done(self._report_accept_failure)

    def _log_memory_max_bytes(self) -> int | None:
        environment = self._environment
        given = self.config.log_memory_max_bytes
        if environment.log_memory_max_bytes is not None or environment.log_directory == ZERO_ID:
            return environment.log_memory_max_bytes
        return LOG_MEMORY_MAX_BYTES if given is None else given

    def set_authorizer(self, configs: Mapping[str, str]) -> None:
        """Let the running broker use the authorizer of these configs."""
        broker = self.broker
        broker.config = broker.config.with_overrides(configs)
        del broker.authorizer
        for dispatcher in (self.dispatcher, self._client_dispatcher):
            if dispatcher is not None:
                dispatcher.authorizer = broker.authorizer

    def _apply_quotas(self) -> None:
        network = self._environment.network
        self._client_dispatcher = QuotaDispatcher(self.broker, self._traffic, network.links, network.time.time)

    async def _accept_clients_when_unfenced(self) -> None:
        broker = self.broker
        while not await broker.metadata.wait_until(
            lambda _: broker.lifecycle.is_unfenced, self._environment.clock.monotonic_ms() + _RECHECK_MS
        ):
            continue
        await self._open_client_listeners()

    @property
    def has_opened_listeners(self) -> bool:
        """True if the listeners for clients are open, or this node is not meant to open them."""
        return self._has_opened_listeners or not self._serves_clients

    @property
    def _serves_clients(self) -> bool:
        return self.config.broker_registration_enable and not self.refuses_clients

    async def admit_clients(self) -> None:
        """End `refuses_clients`. Call it after `wait_until_ready`."""
        self.refuses_clients = False
        await self._open_client_listeners()

    async def _open_client_listeners(self) -> None:
        if not self._serves_clients:
            return
        for server in self.client_servers:
            await server.start_accepting()
        self._has_opened_listeners = True

    def _report_accept_failure(self, done: Deferred[None]) -> None:
        """Report it to the loop if a listener for clients could not be opened."""
        try:
            done.result()
        except asyncio.CancelledError:
            return
        except OSError as error:
            message = f"broker {self.node_id} cannot accept clients"
            asyncio.get_running_loop().call_exception_handler({"message": message, "exception": error})

    async def wait_until_ready(self, deadline: float) -> None:
        """Wait until this broker is registered and unfenced and accepts clients.

        A dedicated controller is ready at once, because it does not register.

        Args:
            deadline: the latest time, in seconds of the network's time.

        Raises:
            TimeoutError: the broker was not unfenced in time.
        """
        if not self.config.broker_registration_enable:
            return
        broker = self.broker
        left_s = deadline - self.time.time()
        # The broker's own timers end when it is killed, and so would a deadline on them.
        with suppress(TimeoutError):
            async with timeout_on_timers(self.time, max(left_s, 0)):
                await broker.metadata.wait_until(
                    lambda _: broker.lifecycle.is_unfenced, self._environment.clock.monotonic_ms() + int(left_s * 1000)
                )
        if not broker.lifecycle.is_unfenced:
            raise TimeoutError(f"broker {self.node_id} did not register in time")
        await self._open_client_listeners()

    # --- faults of the broker's process, imitated within this one ---

    @property
    def certificate_has_expired(self) -> bool:
        """True while clients refuse new connections because the certificate has expired."""
        return any(listener.certificate_has_expired for listener in self._secure_listeners)

    @certificate_has_expired.setter
    def certificate_has_expired(self, value: bool) -> None:
        for listener in self._secure_listeners:
            listener.certificate_has_expired = value

    def use_tls_keys(self, keys: Mapping[str, bytes]) -> None:
        """Give listeners, by name, another key with its certificate."""
        for listener in self._secure_listeners:
            if listener.name in keys:
                listener.use_tls_key(keys[listener.name])

    @property
    def paused(self) -> bool:
        """True between `pause` and `resume`."""
        return self._resumed is not None

    def pause(self) -> None:
        """Stop receiving, answering and sending until `resume`.

        Timers outside the quorum still fire, but others see their effects only after `resume`. In
        a process that is really frozen they would all fire then. Further calls have no effect.
        """
        if self._resumed is None:
            self._resumed = asyncio.Event()
            self.broker.quorum.pause()
            self.broker.clients.writes.on_paused(self.node_id)
            self._environment.network.links.pause_traffic(self.node_id)
            for server in self._servers():
                server.pause_io()

    def resume(self) -> None:
        """Continue with the requests that arrived during the pause."""
        if self._resumed is not None:
            self._resumed.set()
            self._resumed = None
            self.broker.clients.writes.on_resumed(self.node_id)
            for server in self._servers():
                server.resume_io()
            self._environment.network.links.resume_traffic(self.node_id)
            self._environment.context().run(self.broker.quorum.resume)

    def on_wake(self) -> None:
        """Serve the clients that have waited during a freeze, before the broker catches up."""
        self._environment.context().run(serve_waiting_clients_first, self.broker, self.client_servers, self.time)

    def drop_connects(self) -> None:
        """Ignore new client connections until `stop_dropping_connects`."""
        for server in self.client_servers:
            server.drop_connects()

    def stop_dropping_connects(self) -> None:
        """End `drop_connects`."""
        for server in self.client_servers:
            server.stop_dropping_connects()

    async def resume_and_shut_down(self) -> None:
        """End the pause, if any, and do the controlled shutdown in this broker's context."""
        self.resume()
        await self.run_in_broker_context(self.stop())

    async def kill(self) -> None:
        """Imitate a killed process: reset all connections, lose the memory, write nothing more."""
        self._record_connections_closed("the broker was killed")
        await self.reset_connections()
        await self.broker.stop(clean=False)

    async def kill_but_keep_listeners(self, keep_clients: bool) -> None:
        """End the broker as `kill` does, but keep the listeners for `restart_on_kept_listeners`.

        Hold `client_servers` first. With `keep_clients`, their connections stay open and wait for
        `Server.resume_io`, unless a request cannot be answered any more.
        """
        if not keep_clients:
            self._record_connections_closed("the broker was killed")
        self.broker.purgatory.expire_all(ParkedFetch)
        self._environment.network.unregister(self.node_id)
        self.fail_pending_calls()
        self._dispatcher = self._gate = None
        for server in self._servers():
            for connection in server.connections:
                if server is self._broker_server or not (keep_clients and connection.is_open_and_idle):
                    connection.abort("the broker was killed")
        await self.broker.stop(clean=False)

    async def restart_on_kept_listeners(
        self, config: BrokerConfig, seeds: Seeds, environment: BrokerEnvironment
    ) -> None:
        """Start a new broker after `kill_but_keep_listeners`."""
        self.config = config
        self._seeds = seeds
        self._environment = environment
        await self._start_broker()

    async def lose_power(self) -> None:
        """Imitate a power loss: peers notice by timeouts, or after `reset_connections`."""
        self._record_connections_closed("the broker lost power")
        self.pause()
        self.drop_connects()
        await self.broker.stop(clean=False)

    async def reset_connections(self) -> None:
        """Reset the connections that peers still have open, as a rebooting machine does."""
        self._environment.network.unregister(self.node_id)
        self.fail_pending_calls()
        for server in self._servers():
            await server.stop(reset=True)
        self.resume()

    def _servers(self) -> list[Server]:
        for_brokers = [] if self._broker_server is None else [self._broker_server]
        return [*self.client_servers, *for_brokers]

    def disconnect_clients(self) -> None:
        """Stop serving clients at once. Only `stop` may follow."""
        self._record_connections_closed(_SHUT_DOWN)
        for server in self.client_servers:
            self._environment.context().run(server.close_connections)

    async def stop(self, *, controlled_shutdown: bool = True) -> None:
        """Shut down cleanly and release all tasks, sockets and ports.

        Args:
            controlled_shutdown: let the controller move the leaderships first. This is
                useless if the whole cluster stops.
        """
        if self._broker is not None and controlled_shutdown:
            await self._broker.request_controlled_shutdown()
        self._record_connections_closed(_SHUT_DOWN)
        self._environment.network.unregister(self.node_id)
        self.fail_pending_calls()
        for server in self._servers():
            await server.stop()
        if self._broker is not None:
            await self._broker.stop()
