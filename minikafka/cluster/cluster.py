"""AsyncCluster: several brokers in the running event loop, started and stopped together.

The cluster creates the nodes and their shared parts: the network, the clock, the seeds and the
storages. It does not handle requests. Kafka counterpart:
org.apache.kafka.common.test.KafkaClusterTestKit.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from types import TracebackType
from typing import TYPE_CHECKING, Self

from msgspec.structs import replace

from minikafka.broker.net.network import Network, Transport
from minikafka.broker.requests.client_traffic import ClientTraffic
from minikafka.cluster import cluster_topics, moving
from minikafka.cluster.calls import CLIENT_ID
from minikafka.cluster.client_metrics import MeasuredClients
from minikafka.cluster.cluster_config import first_id, shared_config, warn_about
from minikafka.cluster.faults import Breakable, CheckedLinks
from minikafka.cluster.hosting import Hosting, LocalHosting
from minikafka.cluster.importing.importing_cluster import ImportingCluster, ImportSource
from minikafka.cluster.limited_clients import LimitedClients
from minikafka.cluster.listeners.cluster_listeners import listeners_of
from minikafka.cluster.listeners.reserved_ports import ReservedPorts
from minikafka.cluster.node import Node
from minikafka.cluster.observe import ClusterView
from minikafka.cluster.registry_beside import RegistryBeside
from minikafka.cluster.request_faults import InterceptedRequests, RequestFaults
from minikafka.cluster.restoring import RestorableCluster
from minikafka.cluster.security.secured_cluster import SecuredCluster
from minikafka.cluster.timing.cluster_clock import ClusterClock
from minikafka.cluster.timing.loop_watch import LoopWatch
from minikafka.cluster.timing.seed_and_clock import fresh_seed, wall_ms
from minikafka.cluster.timing.sooner import sooner
from minikafka.cluster.visible import VisibleCluster
from minikafka.cluster.voters.quorum_majority import explaining_lost_majority
from minikafka.cluster.voters.voting import VotingCluster, first_voters
from minikafka.cluster.waits.waiting import Changes
from minikafka.cluster.waits.waits import WaitingCluster
from minikafka.core.base.addresses import ClientListener
from minikafka.core.base.arguments import checks_arguments, one_of
from minikafka.core.base.clock import Clock, LoopClock, TimeSource
from minikafka.core.base.config import NEWEST_RELEASE, BrokerConfig
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.base.ids import short_id
from minikafka.core.base.seeds import Seeds, random_id
from minikafka.core.quorum.voters import VoterSet
from minikafka.core.wire.releases import get_release, release_name

if TYPE_CHECKING:
    from minikafka.cluster.client import Client
    from minikafka.cluster.client.values import Headers
    from minikafka.cluster.partition_state import Record

__all__ = ["AsyncCluster"]

START_TIMEOUT_S = 30.0
"""Time for the brokers to register before `start` fails."""

TOPIC_TIMEOUT_S = 30.0

_TRANSPORTS: tuple[Transport, ...] = ("memory", "tcp")


@checks_arguments
class AsyncCluster(
    Breakable,
    InterceptedRequests,
    VisibleCluster,
    WaitingCluster,
    RestorableCluster,
    ImportingCluster,
    VotingCluster,
    MeasuredClients,
    LimitedClients,
    SecuredCluster,
    RegistryBeside,
):
    """A Kafka cluster in the running event loop, for `asyncio` code.

    Use it as a context manager, or call `start` and `close`. Clients connect over TCP.

    Args:
        brokers: number of brokers. Their ids count up from the config `node.id`, or from 1. The
            first broker is the first controller.
        config: broker configs by Kafka's names, for all brokers, for example
            {"min.insync.replicas": 2}. Names that Kafka does not define have no effect and
            cause a `ConfigWarning`. `listeners` and `advertised.listeners` have the ports of
            broker 1; each further broker uses the next ports.
        host: address on which the brokers listen; "" or "::" for all interfaces, IPv4 and IPv6.
            The default is the one in `listeners`, or 127.0.0.1.
        port: of the first broker; the others count up. 0 picks free ports. The default is the one
            in `listeners`, or 0. With `host` or `port`, brokers have one listener only, unless a
            listener has TLS or SASL.
        racks: `broker.rack` of each broker, in order of the ids.
        seed: makes ids and random choices repeatable. Without it, every cluster has new ids.
        transport: how brokers reach each other: "memory" passes objects, "tcp" uses sockets.
        advertised_host: address that clients get for the brokers. The default is the one in
            `advertised.listeners`, or `host`, or localhost if `host` means all interfaces.
        hosting: where the brokers run; the simulator passes its own.
        voters: number of brokers that vote in the metadata quorum, starting with broker 1. The
            default is 3, or 1 for fewer than 3 brokers. The other brokers are observers.
        version: release of Apache Kafka whose APIs, versions and features the brokers have, for
            example "3.9". The default is the newest one.
        import_from: log directories of Apache Kafka, or directories of partitions, such as
            `orders-0`. The cluster starts with their topics, records and groups. The topics have
            no retention limits.
        security: "ssl", "sasl_plaintext" or "sasl_ssl": the protocol of the listener for clients.
            The cluster makes certificates; `client_settings` has the settings for clients.
        users: passwords by name, for SASL. The default is {"app": "secret"}, unless the configs
            name users. With security="ssl", each name gets a certificate instead.
        schema_registry: start a schema registry, too; see `schema_registry_url`. A number is its
            port; True picks a free one.
        defaults: "kafka" for Kafka's default of every config. Without it, groups and failovers
            have shorter times.

    Raises:
        ConfigError: Kafka rejects the value of a config.
        TypeError: an argument has the wrong type.
        ValueError: an argument is out of range, or `import_from` has no partitions.
    """

    _clock: Clock | None = None
    _cluster_clock: ClusterClock | None = None

    def __init__(
        self,
        brokers: int = 3,
        config: Mapping[str, ConfigInput] | None = None,
        *,
        host: str | None = None,
        port: int | None = None,
        racks: Sequence[str] | None = None,
        seed: int | str | None = None,
        transport: Transport = "memory",
        advertised_host: str | None = None,
        hosting: Hosting | None = None,
        voters: int | None = None,
        version: str | float | None = None,
        import_from: ImportSource | None = None,
        security: str | None = None,
        users: Mapping[str, str] | None = None,
        schema_registry: bool | int = False,
        defaults: str | None = None,
    ) -> None:
        super().__init__()
        _check_numbers(brokers, racks, voters)
        self._plan_registry(schema_registry, host)
        self._hosting = hosting
        first = first_id(config)
        self._ids = tuple(range(first, first + brokers))
        self._voter_count = voters or (3 if brokers >= 3 else 1)
        self._voters = VoterSet(())
        self._transport = one_of("transport", transport, _TRANSPORTS)
        self._seeds = Seeds(fresh_seed() if seed is None else seed)
        self._release = NEWEST_RELEASE if version is None else release_name(version)
        config = shared_config(config or {})
        # Keep Kafka's failover timeouts in a simulation, in which waiting costs nothing.
        own = sooner(config, defaults, failover=hosting is None)
        own = {**own, **self._find_imported(import_from)}
        self._given = {**own, **get_release(self._release).config, **config}
        self._configs = {
            broker: self._config_of(broker, None if racks is None else racks[broker - first])
            for broker in self._ids
        }
        found = listeners_of(
            self._configs[first], brokers, host, port, advertised_host, security
        )
        self._listeners = self._secured(found, config, users)
        warn_about(self._security_warnings)
        self._replication_factor_given = "default.replication.factor" in config
        self._nodes: dict[int, Node] = {}
        self._view = ClusterView(self._nodes, self._are_connected)
        self._changes = Changes()
        self._cluster_id = short_id(random_id(self._seeds.generator("cluster_id")))
        self._starts: dict[int, int] = {}
        self._bound_listeners: dict[int, tuple[ClientListener, ...]] = {}
        self._reserved_ports = ReservedPorts()
        self._traffic = ClientTraffic()
        self._faults = RequestFaults(self._traffic, self._seeds, self._view, lambda: self._ids)

    # --- life ---------------------------------------------------------------------------

    async def start(self) -> None:
        """Start all brokers and wait until each of them accepts clients.

        Raises:
            ConfigError: a keystore or a key set cannot be read.
            OSError: a port is in use. No broker is left running.
            RuntimeError: the cluster was started before; create a new one.
            TimeoutError: a broker did not register within 30 seconds.
        """
        if self._clock is not None:
            raise RuntimeError("a cluster can be started only once: create a new one")
        if self._hosting is None:
            loop = asyncio.get_running_loop()
            self._watch = LoopWatch(loop)
            time = self._watch.time
            self._hosting = LocalHosting(
                Network(loop, self._transport, time=time, opener=self._link_opener()),
                LoopClock(time.time, wall_ms),
                self._seeds,
            )
        self._voters = first_voters(self._hosting, self._ids[: self._voter_count])
        self._clock = self._hosting.clock
        self._cluster_clock = ClusterClock(self._nodes, self._hosting)
        nodes: list[Node] = []
        try:
            if self._imported:
                self._import()
            # The first voter starts last: it asks the others for their votes at once.
            for broker in reversed(self._ids):
                nodes.insert(0, await self._start_node(broker))
            deadline = self._time.time() + START_TIMEOUT_S
            if self._imported:
                nodes[0].broker.quorum.campaign()
            for node in nodes:
                await node.within(node.ready(deadline))
            await self._until_imported()
            await self._create_users()
        except BaseException:
            await self.close()
            raise
        self._addresses = {
            name: ",".join(node.addresses[name] for node in nodes)
            for name in nodes[0].addresses
        }
        try:
            await self._open_registry()
        except BaseException:
            await self.close()
            raise

    async def boot(self, broker: int) -> None:
        """Start the process of a broker that is down; `restart` also ends a power loss.

        Raises:
            OSError: its port is in use.
            RuntimeError: the broker is running or does not exist.
        """
        self._require_down(broker, self._starts)
        await self._start_node(broker)

    def crashed(self, broker: int) -> None:
        """Remove a broker whose process the simulator has ended.

        Open calls to the broker fail with NETWORK_EXCEPTION.
        """
        node = self._nodes.pop(broker, None)
        if node is not None:
            node.hang_up()

    async def add_broker(self, rack: str | None = None) -> int:
        """Start one more broker and return its id.

        The broker has no vote in the metadata quorum and holds no partitions until some are
        created there or moved with `reassign`. `bootstrap_servers` does not change.

        Args:
            rack: the broker's `broker.rack`.

        Raises:
            OSError: the broker's port is in use.
            TimeoutError: the broker did not register within 30 seconds, for example because most
                voters are down.
        """
        broker = max(self._starts) + 1
        self._configs[broker] = self._config_of(broker, rack)
        node = await self._start_node(broker)
        self._ids = (*self._ids, broker)
        deadline = self._time.time() + START_TIMEOUT_S
        await node.within(node.ready(deadline))
        return broker

    async def retire_broker(self, broker: int) -> None:
        """Shut a broker down permanently and unregister it.

        Move its partitions to other brokers with `reassign` first. A voter loses its vote.

        Args:
            broker: id of the broker, which may be down.

        Raises:
            KafkaError: BROKER_NOT_AVAILABLE if no other broker is running.
            ValueError: the broker does not exist or is the only voter.
        """
        if broker not in self._ids:
            raise ValueError(f"there is no broker {broker}")
        if self.voters == (broker,):
            raise ValueError(f"broker {broker} is the only voter: add another voter first")
        if broker in self.voters:
            await self.remove_voter(broker)
        self._ids = tuple(other for other in self._ids if other != broker)
        node = self._nodes.pop(broker, None)
        if node is not None:
            await _stop(node)
        with explaining_lost_majority(self._view):
            await moving.unregister(self._view, broker)

    async def close(self) -> None:
        """Stop all brokers and release their ports. Further calls have no effect."""
        await self._end_faults()
        await self._close_registry()
        # Every node is stopped even if another one raises. The nodes skip the controlled
        # shutdown, because the last broker could not hand over its leaderships.
        async with AsyncExitStack() as stack:
            if self._watch is not None:
                stack.callback(self._watch.close)
            stack.callback(self._reserved_ports.release)
            for broker in sorted(self._nodes):
                node = self._nodes.pop(broker)
                stack.push_async_callback(_stop, node)

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.close()

    async def _start_node(
        self, broker: int, sockets: Sequence[socket.socket | None] = ()
    ) -> Node:
        node = self._make_node(broker, sockets)
        try:
            await node.within(node.start())
        except BaseException:
            # The node's listener may be open already.
            await _stop(node)
            raise
        self._nodes[broker] = node
        self._bound_listeners[broker] = node.listeners
        node.broker.on_change(self._changes.note)
        return node

    def _config_of(self, broker: int, rack: str | None) -> BrokerConfig:
        given = self._given if rack is None else {**self._given, "broker.rack": rack}
        return BrokerConfig.parse(broker, given, self._release)

    def _make_node(self, broker: int, sockets: Sequence[socket.socket | None]) -> Node:
        assert self._hosting is not None
        seeds = self._next_seeds(broker)
        self._starts[broker] = self._starts.get(broker, 0) + 1
        place = self._hosting.place(broker, self._listeners)
        listeners = self._bound_listeners.get(broker, place.listeners)
        if isinstance(self._hosting, LocalHosting):
            listeners = self._reserved_ports.reserve(listeners)
        return self._new_node(
            broker,
            self._configs[broker],
            cluster_id=self._cluster_id,
            voters=self._voters,
            seeds=seeds,
            place=replace(place, listeners=listeners),
            sockets=sockets,
            traffic=self._traffic,
        )

    def _next_seeds(self, broker: int) -> Seeds:
        """Return the seeds of the broker's next process, which has an incarnation id of its own."""
        start = self._starts.get(broker, 0) + 1
        return self._seeds.child(
            f"broker-{broker}" if start == 1 else f"broker-{broker}:{start}"
        )

    # --- what clients need ---------------------------------------------------------------

    @property
    def bootstrap_servers(self) -> str:
        """Addresses of the brokers, comma separated, for a client's `bootstrap.servers`.

        They stay the same while brokers stop and start. If the cluster has several `listeners`,
        they are those of the first one; see `addresses`.

        Raises:
            RuntimeError: the cluster is not started.
        """
        if not self._addresses:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        return next(iter(self._addresses.values()))

    @property
    def listeners(self) -> tuple[str, ...]:
        """Names of the listeners for clients, from the config `listeners`; PLAINTEXT without it."""
        return tuple(each.name for each in self._listeners.first if each.is_advertised)

    def addresses(self, listener: str) -> str:
        """Return the addresses of one of several `listeners`, in the form of `bootstrap_servers`.

        Args:
            listener: its name, for example "EXTERNAL".

        Raises:
            RuntimeError: the cluster is not started.
            ValueError: there is no such listener, or it is not in `advertised.listeners`.
        """
        if not self._addresses:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        if listener.upper() not in self._addresses:
            names = ", ".join(self.listeners)
            raise ValueError(f"there is no listener {listener!r}; the listeners are: {names}")
        return self._addresses[listener.upper()]

    @property
    def brokers(self) -> tuple[int, ...]:
        """Ids of all brokers, running or not, in ascending order."""
        return self._ids

    @property
    def network(self) -> CheckedLinks:
        """The links of brokers to each other and to clients, to cut, delay and repair them."""
        if self._hosting is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        return CheckedLinks(self._hosting.network, lambda: self._ids)

    def _are_connected(self, a: int, b: int) -> bool:
        return self._hosting is None or self._hosting.network.are_connected(a, b)

    @property
    def clock(self) -> ClusterClock:
        """The clock of the brokers, to let time pass at once: `clock.advance(minutes=5)`."""
        if self._cluster_clock is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        return self._cluster_clock

    @property
    def _time(self) -> TimeSource:
        if self._hosting is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        return self._hosting.time

    def client(self, *, client_id: str = CLIENT_ID) -> Client:
        """Return a client that sends one request for each call and never retries.

        Args:
            client_id: the `client.id` in its requests, for fault rules and `cluster.requests`.

        Raises:
            RuntimeError: the cluster is not started.
        """
        if self._clock is None:
            raise RuntimeError("the cluster is not started: call start() or use `with`")
        from minikafka.cluster.client import Client

        return Client(self._view, self._clock, client_id)

    async def produce(
        self,
        topic: str,
        values: object,
        *,
        key: object = None,
        headers: Headers | None = None,
        partition: int | None = None,
    ) -> list[Record]:
        """Write one value or several with acks=all, and return their records. Does not retry.

        Bytes are written as they are, text as UTF-8, and other objects as JSON: dicts, numbers,
        dataclasses, and models of pydantic or msgspec. The same holds for keys and for the values
        of headers.

        Args:
            topic: name of the topic, which must exist.
            values: one value, or a list of values, (key, value) pairs or `Record`s. None is a
                tombstone. Of a `Record`, the offset, topic and partition are ignored, and the
                timestamp if it is -1.
            key: of all records.
            headers: of all records: a dict, or a list of (name, value) pairs.
            partition: of all records. With None, a key chooses the partition as in Kafka's Java
                producer, and records without a key go to partition 0.

        Raises:
            KafkaError: a leader rejected a batch; earlier batches stay written.
            TypeError: a value cannot be written as JSON.
        """
        from minikafka.cluster.client.single_requests import produce_values

        return await produce_values(self.client(), topic, values, key, headers, partition)

    async def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Create a topic and wait until every partition has a leader.

        Args:
            name: name of the topic.
            partitions: number of partitions.
            replication_factor: replicas of each partition. The default is the cluster's
                `default.replication.factor` if it was given, else 3, or the number of brokers if
                that is less. (Kafka's own default is 1.) -1 takes the broker's default.
            config: topic configs by Kafka's names, for example {"cleanup.policy": "compact"}.

        Raises:
            KafkaError: TOPIC_ALREADY_EXISTS, INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS,
                INVALID_REPLICATION_FACTOR, INVALID_CONFIG; NOT_CONTROLLER or REQUEST_TIMED_OUT if
                most voters are down.
            TimeoutError: the topic was created, but a partition has no leader after 30 seconds.
        """
        if replication_factor is None:
            default = min(3, len(self._ids))
            replication_factor = -1 if self._replication_factor_given else default
        with explaining_lost_majority(self._view):
            topic_id = await cluster_topics.create_topic(
                self._view, name, partitions, replication_factor, config
            )
        await self.wait_until(
            cluster_topics.topic_is_ready(self._view, name, topic_id), timeout=TOPIC_TIMEOUT_S
        )

    async def delete_topic(self, name: str) -> None:
        """Delete a topic and wait until the brokers that the controller reaches have applied that.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_DELETION_DISABLED; NOT_CONTROLLER or
                REQUEST_TIMED_OUT if most voters are down.
            TimeoutError: such a broker did not apply the deletion within 30 seconds.
        """
        with explaining_lost_majority(self._view):
            await cluster_topics.delete_topic(self._view, name)
        await self.wait_until(
            cluster_topics.topic_is_gone(self._view, name), timeout=TOPIC_TIMEOUT_S
        )

    async def reassign(
        self,
        topic: str,
        partition: int,
        replicas: Sequence[int] | None,
        *,
        timeout: float = moving.MOVE_TIMEOUT_S,
    ) -> None:
        """Move a partition to other brokers and wait until the move is complete.

        Args:
            topic: name of the topic.
            partition: number of the partition, counted from 0.
            replicas: ids of the brokers, the preferred leader first, for example [2, 3]. None
                cancels a move that is under way.
            timeout: seconds to wait.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REPLICA_ASSIGNMENT,
                NO_REASSIGNMENT_IN_PROGRESS.
            TimeoutError: the move is not complete. It continues.
        """
        with explaining_lost_majority(self._view):
            await moving.begin_move(self._view, topic, partition, replicas)
        await self.wait_until(moving.is_at_rest(self._view, topic, partition), timeout)

    async def compact(self, topic: str) -> None:
        """Compact the logs of a topic on all running brokers now.

        This ignores `min.cleanable.dirty.ratio` and includes the newest segment. Tombstones stay
        for `delete.retention.ms`. Records that are not committed yet stay unchanged.

        Raises:
            KafkaError: UNKNOWN_TOPIC_OR_PARTITION; INVALID_CONFIG if the topic's
                `cleanup.policy` does not include `compact`.
            TimeoutError: an in-sync replica did not receive the current high watermark within 30
                seconds.
        """
        committed = self._view.committed_everywhere(topic)
        await self.wait_until(committed, timeout=TOPIC_TIMEOUT_S)
        for node, partition in self._view.compacted_replicas(topic):
            await node.within(node.broker.cleaner.compact(partition))


async def _stop(node: Node) -> None:
    await node.within(node.stop(leave=False))


def _check_numbers(brokers: int, racks: Sequence[str] | None, voters: int | None) -> None:
    if brokers < 1:
        raise ValueError(f"brokers must be at least 1, not {brokers}")
    if racks is not None and len(racks) != brokers:
        raise ValueError(
            f"racks must name {brokers} racks, one for each broker, not {len(racks)}"
        )
    if voters is not None and not 1 <= voters <= brokers:
        raise ValueError(f"voters must be between 1 and {brokers}, not {voters}")
