"""Cluster: AsyncCluster for synchronous code, with an event loop in a thread of its own.

Names and arguments are the same. Each call runs in the cluster's loop while the caller waits, so
any thread but the cluster's own may call it. Kafka counterpart:
org.apache.kafka.common.test.KafkaClusterTestKit.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Self, override  # noqa: TID251 - hides `__getattr__`

from minikafka.broker.net.connection_log import ConnectionRecord
from minikafka.broker.net.network import Transport
from minikafka.cluster.client.values import encoding_in_caller
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.faults.network_faults import ClusterNetwork
from minikafka.cluster.faults.request_faults import RequestFaults
from minikafka.cluster.forwarding import Blocking, as_blocking_method, forward_with_broker_id, refuse_client_method
from minikafka.cluster.importing.importer import ImportSource
from minikafka.cluster.initial_topics import TopicsInput
from minikafka.cluster.local_requests import CLIENT_ID
from minikafka.cluster.open_services import close_services, services_of
from minikafka.cluster.polling import (
    Condition,
    ConditionPoller,
    add_blocked_loop_hint,
    hide_frames_of_failed_wait,
)
from minikafka.cluster.runtime.loop_thread import LoopThread
from minikafka.cluster.short_repr import short_repr
from minikafka.cluster.timing.cluster_clock import ClusterClock
from minikafka.cluster.views.partition_state import Record
from minikafka.cluster.waits.conditions import predicate_condition
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.config.keys import ConfigInput
from minikafka.faults import Fault
from minikafka.unpatched.files import os
lazy from minikafka.broker.requests.request_log import RequestLog
lazy from minikafka.cluster.runtime.long_work import run_in_turns
lazy from minikafka.cluster.services.service import Service
lazy from minikafka.cluster.sync_client import SyncClient
lazy from minikafka.cluster.views.event_log import EventLog
lazy from minikafka.cluster.waits.log_progress import MatchingRecordsCondition

__tracebackhide__ = hide_frames_of_failed_wait


class SyncNetwork(Blocking):
    """The links of a `Cluster`, between its brokers and to clients: `cluster.network`."""

    partition = as_blocking_method(ClusterNetwork.partition)
    set_link = as_blocking_method(ClusterNetwork.set_link)
    disconnect = as_blocking_method(ClusterNetwork.disconnect)
    drop_idle = as_blocking_method(ClusterNetwork.drop_idle)
    drop_connects = as_blocking_method(ClusterNetwork.drop_connects)
    heal = as_blocking_method(ClusterNetwork.heal)


class SyncClock:
    """The clock of a `Cluster`: `cluster.clock`. A program may get it before the start."""

    def __init__(self, cluster: AsyncCluster, thread: LoopThread) -> None:
        self._cluster = cluster
        self._thread = thread

    @property
    def _wrapped(self) -> ClusterClock:
        return self._cluster.clock

    advance = as_blocking_method(ClusterClock.advance)


@with_argument_type_checks
class Cluster(Blocking):
    """A Kafka cluster in a thread of its own, for synchronous code.

    Use it as a context manager, or call `start` and `close`. Arguments and errors are those of
    `AsyncCluster`.
    """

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
        voters: int | None = None,
        version: str | float | None = None,
        import_from: ImportSource | None = None,
        security: str | None = None,
        users: Mapping[str, str] | None = None,
        schema_registry: bool | int = False,
        defaults: str | None = None,
        hosts: Sequence[str] = (),
        data: str | os.PathLike[str] | None = None,
        controllers: int = 0,
        topics: TopicsInput | None = None,
        races: bool = False,
    ) -> None:
        arguments = {name: value for name, value in locals().items() if name not in ("self", "__class__")}
        self._cluster = cluster = AsyncCluster(**arguments)
        super().__init__(cluster, LoopThread(cluster.start, cluster.close))
        self._faults = cluster.faults.on(self._thread.call)
        self._parts = {**cluster._parts, RequestFaults.__name__: self._faults}

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: self._cluster._brokers.describe_state(is_closed=self._thread.has_ended))

    def start(self) -> None:
        """Start all brokers; see `AsyncCluster.start`."""
        self._thread.start()

    def close(self) -> None:
        """Stop all brokers and the cluster's thread. Further calls have no effect."""
        try:
            close_services(services_of(self._cluster._brokers))  # in this thread, which has started them
        finally:
            self._thread.close()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    if not TYPE_CHECKING:  # a type checker would accept every attribute

        def __getattr__(self, name: str) -> object:
            refuse_client_method(self, name)
            return object.__getattribute__(self, name)  # raises the usual error

    @property
    def bootstrap_servers(self) -> str:
        """Addresses of the brokers, comma separated, for a client's `bootstrap.servers`."""
        return self._cluster.bootstrap_servers

    @property
    def bootstrap_server(self) -> str:
        """The address of the first broker, for code that expects a single `host:port`."""
        return self._cluster.bootstrap_server

    @property
    def load_balancer(self) -> str:
        """One `host:port` that leads to any running broker; see `AsyncCluster.load_balancer`."""
        return self._thread.call(lambda: self._cluster.load_balancer)

    @property
    def listeners(self) -> tuple[str, ...]:
        """The names of the client listeners in the `listeners` config; PLAINTEXT by default."""
        return self._cluster.listeners

    def addresses(self, listener: str) -> str:
        """Return the addresses of one of several `listeners`; see `AsyncCluster.addresses`."""
        return self._cluster.addresses(listener)

    @property
    def ca_file(self) -> str:
        """Path of the certificate that clients must trust; see `AsyncCluster.ca_file`."""
        return self._cluster.ca_file

    @property
    def schema_registry_url(self) -> str:
        """The address of the schema registry, for the clients' setting `schema.registry.url`."""
        return self._cluster.schema_registry_url

    @property
    def brokers(self) -> tuple[int, ...]:
        """Ids of all brokers, running or not, in ascending order."""
        return self._cluster.brokers

    @property
    def voters(self) -> tuple[int, ...]:
        """Ids of the brokers or dedicated controllers that vote in the metadata quorum."""
        return self._thread.call(lambda: self._cluster.voters)

    @property
    def network(self) -> SyncNetwork:
        """The network of brokers and clients, whose links you can cut, delay and heal."""
        return SyncNetwork(self._cluster.network, self._thread)

    @property
    def clock(self) -> SyncClock:
        """The brokers' clock, which you can move forward: `clock.advance(minutes=5)`."""
        return SyncClock(self._cluster, self._thread)

    @property
    def faults(self) -> RequestFaults:
        """The fault rules for client requests."""
        return self._faults

    @property
    def requests(self) -> RequestLog:
        """Recent client requests and their responses, decoded, newest last."""
        return self._faults.request_log()

    @property
    def events(self) -> EventLog:
        """What happened in the cluster and why, oldest first; see `AsyncCluster.events`."""
        return self._cluster.events

    @property
    def connections(self) -> list[ConnectionRecord]:
        """Open and recently closed client connections; see `AsyncCluster.connections`."""
        return self._thread.call(lambda: self._cluster.connections)

    @property
    def on_fault(self) -> list[Callable[[Fault], None]]:
        """Callbacks that receive each broker or network fault, in the cluster's thread."""
        return self._cluster.on_fault

    def broker(self, broker: int) -> SyncBroker:
        """Return a handle to stop, crash, pause and start one broker."""
        return SyncBroker(self, broker)

    def client(self, *, client_id: str = CLIENT_ID) -> SyncClient:
        """Return a client that sends one request for each call and never retries."""
        client = self._thread.call(self._cluster.client, client_id=client_id)
        return SyncClient(client, self._thread)

    def service(
        self,
        command: Sequence[str | os.PathLike[str]],
        *,
        env: Mapping[str, str | os.PathLike[str]] | None = None,
        cwd: str | os.PathLike[str] | None = None,
    ) -> Service:
        """Return a service that starts when its block is entered; see `AsyncCluster.service`."""
        __tracebackhide__ = True  # the arguments can contain passwords
        return Service(self._thread.call(self._cluster._service_host), self._thread, command, env, cwd)

    def trace(self, text: str | bytes, topic: str | None = None) -> str:
        """Return the history of each record that contains a text; see `AsyncCluster.trace`.

        The brokers serve their clients during the search.
        """
        return self._thread.run(run_in_turns(self._thread.call(self._cluster._trace_steps, text, topic))).text

    def wait_until(self, predicate: Callable[[], object], timeout: float | None = None) -> None:
        """Wait until `predicate()` returns true; see `AsyncCluster.wait_until`.

        The predicate runs in your thread, so it may block, and may use this cluster or a client.
        """
        self._wait_in_this_thread(predicate_condition(predicate), timeout)

    def wait_for_records(
        self, topic: str, count: int, timeout: float | None = None, *, where: Callable[[Record], object] | None = None
    ) -> list[Record]:
        """Wait until a topic has `count` committed records; see `AsyncCluster.wait_for_records`.

        `where` runs in your thread, so it may block, for example to ask the schema registry.
        """
        if where is None:
            return self._wait_for_all_records(topic, count, timeout)
        waits = self._cluster._waits
        condition = MatchingRecordsCondition(waits.observed, topic, count, where, self._thread.call)
        self._wait_in_this_thread(condition, timeout)
        self._thread.run(waits.catch_up.wait_for_leaders(topic))
        return condition.records()

    _wait_for_all_records = as_blocking_method(AsyncCluster.wait_for_records)

    def _wait_in_this_thread(self, condition: Condition, timeout: float | None) -> None:
        timeout = self._cluster._waits.seconds(timeout)
        countdown = self._thread.call(self._cluster._waits.start_countdown, timeout)
        # Only its calls of the cluster count, because a predicate may do the test's own work.
        attempts = ConditionPoller(
            condition,
            timeout,
            countdown.elapsed_s,
            lambda: self._thread.call(self._cluster._reports.short_summary),
            lambda: self._thread.called_s,
            self._cluster._waits.find_failure,
        )
        record_cache = self._cluster._brokers.logs.record_cache
        self._thread.call(record_cache.begin_caching)
        try:
            while not attempts.poll_condition():
                self._thread.run(self._cluster._waits.sleep_until_next_check(attempts, countdown))
        except TimeoutError as error:
            # Drop the inner frames, which would hide the test's own line.
            raise add_blocked_loop_hint(error).with_traceback(None) from None
        finally:
            if self._thread.running:
                self._thread.call(countdown.cancel)
                self._thread.call(record_cache.end_caching)

    # These run in the caller's thread, on `_parts`.
    client_settings = AsyncCluster.client_settings
    fail_next = AsyncCluster.fail_next
    lose_response = AsyncCluster.lose_response

    produce = encoding_in_caller(as_blocking_method(AsyncCluster.produce), "values")
    add_broker = as_blocking_method(AsyncCluster.add_broker)
    retire_broker = as_blocking_method(AsyncCluster.retire_broker)
    stop = as_blocking_method(AsyncCluster.stop)
    crash = as_blocking_method(AsyncCluster.crash)
    kill = crash  # an alias
    restart = as_blocking_method(AsyncCluster.restart)
    pause = as_blocking_method(AsyncCluster.pause)
    resume = as_blocking_method(AsyncCluster.resume)
    isolate = as_blocking_method(AsyncCluster.isolate)
    replace_disk = as_blocking_method(AsyncCluster.replace_disk)
    freeze_metadata = as_blocking_method(AsyncCluster.freeze_metadata)
    thaw_metadata = as_blocking_method(AsyncCluster.thaw_metadata)
    rotate_certificate = as_blocking_method(AsyncCluster.rotate_certificate)
    create_topic = as_blocking_method(AsyncCluster.create_topic)
    delete_topic = as_blocking_method(AsyncCluster.delete_topic)
    set_config = as_blocking_method(AsyncCluster.set_config)
    reassign = as_blocking_method(AsyncCluster.reassign)
    move_leader = as_blocking_method(AsyncCluster.move_leader)
    elect_leader = as_blocking_method(AsyncCluster.elect_leader)
    coordinator = as_blocking_method(AsyncCluster.coordinator)
    move_coordinator = as_blocking_method(AsyncCluster.move_coordinator)
    compact = as_blocking_method(AsyncCluster.compact)
    leader = as_blocking_method(AsyncCluster.leader)
    controller = as_blocking_method(AsyncCluster.controller)
    isr = as_blocking_method(AsyncCluster.isr)
    describe = as_blocking_method(AsyncCluster.describe)
    records = as_blocking_method(AsyncCluster.records)
    lost_records = as_blocking_method(AsyncCluster.lost_records)
    committed_by = as_blocking_method(AsyncCluster.committed_by)
    missed_records = as_blocking_method(AsyncCluster.missed_records)
    duplicate_records = as_blocking_method(AsyncCluster.duplicate_records)
    log_bytes = as_blocking_method(AsyncCluster.log_bytes)
    overview = as_blocking_method(AsyncCluster.overview)
    status = as_blocking_method(AsyncCluster.status)
    group = as_blocking_method(AsyncCluster.group)
    groups = as_blocking_method(AsyncCluster.groups)
    summary = as_blocking_method(AsyncCluster.summary)
    wait_for_group = as_blocking_method(AsyncCluster.wait_for_group)
    wait_consumed = as_blocking_method(AsyncCluster.wait_consumed)
    wait_for_reader = as_blocking_method(AsyncCluster.wait_for_reader)
    wait_for_leader = as_blocking_method(AsyncCluster.wait_for_leader)
    wait_in_sync = as_blocking_method(AsyncCluster.wait_in_sync)
    snapshot = as_blocking_method(AsyncCluster.snapshot)
    restore = as_blocking_method(AsyncCluster.restore)
    add_voter = as_blocking_method(AsyncCluster.add_voter)
    remove_voter = as_blocking_method(AsyncCluster.remove_voter)
    allow = as_blocking_method(AsyncCluster.allow)
    deny = as_blocking_method(AsyncCluster.deny)
    set_quotas = as_blocking_method(AsyncCluster.set_quotas)
    subscribe_client_metrics = as_blocking_method(AsyncCluster.subscribe_client_metrics)
    client_metrics = as_blocking_method(AsyncCluster.client_metrics)
    stop_schema_registry = as_blocking_method(AsyncCluster.stop_schema_registry)
    start_schema_registry = as_blocking_method(AsyncCluster.start_schema_registry)
    fail_schema_registry = as_blocking_method(AsyncCluster.fail_schema_registry)
    heal_schema_registry = as_blocking_method(AsyncCluster.heal_schema_registry)
    set_schema_registry_users = as_blocking_method(AsyncCluster.set_schema_registry_users)


class SyncBroker:
    """One broker of a `Cluster`, with the cluster's methods for it."""

    def __init__(self, cluster: Cluster, broker: int) -> None:
        self.id = broker
        self._cluster = cluster

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: f"{self.id} of {self._cluster!r}")

    stop = forward_with_broker_id(Cluster.stop)
    crash = forward_with_broker_id(Cluster.crash)
    kill = crash  # an alias
    restart = forward_with_broker_id(Cluster.restart)
    pause = forward_with_broker_id(Cluster.pause)
    resume = forward_with_broker_id(Cluster.resume)
    isolate = forward_with_broker_id(Cluster.isolate)
    replace_disk = forward_with_broker_id(Cluster.replace_disk)
    freeze_metadata = forward_with_broker_id(Cluster.freeze_metadata)
    thaw_metadata = forward_with_broker_id(Cluster.thaw_metadata)
    rotate_certificate = forward_with_broker_id(Cluster.rotate_certificate)


def async_cluster_and_thread_of(cluster: Cluster) -> tuple[AsyncCluster, LoopThread]:
    """Return the `AsyncCluster` inside of a `Cluster`, and the thread with its event loop."""
    return cluster._cluster, cluster._thread
