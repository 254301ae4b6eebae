"""Cluster: AsyncCluster for synchronous code, with an event loop in a thread of its own.

Names and arguments are the same. Each call runs in the cluster's loop while the caller waits, so
any thread but the cluster's own may call it. Kafka counterpart:
org.apache.kafka.common.test.KafkaClusterTestKit.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self

from minikafka.broker.net.links import Endpoint
from minikafka.broker.net.network import Transport
from minikafka.cluster.calls import CLIENT_ID
from minikafka.cluster.client_metrics import SyncMeasuredClients
from minikafka.cluster.cluster import AsyncCluster
from minikafka.cluster.faults import CrashMode, Endpoints
from minikafka.cluster.importing.importing_cluster import ImportSource
from minikafka.cluster.limited_clients import SyncLimitedClients
from minikafka.cluster.loop_thread import LoopThread
from minikafka.cluster.moving import MOVE_TIMEOUT_S
from minikafka.cluster.registry_beside import SyncRegistryBeside
from minikafka.cluster.request_faults import InterceptedRequests
from minikafka.cluster.waits.sync_waits import SyncWaits
from minikafka.core.base.arguments import checks_arguments
from minikafka.core.base.config_keys import ConfigInput
from minikafka.core.wire.versions import ApiKey

if TYPE_CHECKING:
    from minikafka.cluster.client import (
        Client,
        FetchResult,
        ListOffsetsResult,
        ProduceResult,
        ProducerIdResult,
    )
    from minikafka.cluster.client.values import Headers
    from minikafka.cluster.fetched_records import Isolation
    from minikafka.cluster.overview import Overview
    from minikafka.cluster.partition_state import MaybeNone, PartitionState, Record
    from minikafka.cluster.restoring import ClusterSnapshot
    from minikafka.cluster.security.client_settings import ClientLibrary

__all__ = ["Cluster", "SyncBroker", "SyncClient", "SyncClock", "SyncNetwork", "parts_of"]


class SyncNetwork:
    """The links of a `Cluster`, between its brokers and to clients: `cluster.network`."""

    def __init__(self, cluster: AsyncCluster, thread: LoopThread) -> None:
        self._cluster = cluster
        self._thread = thread

    def partition(self, a: Endpoints, b: Endpoints, *, oneway: bool = False) -> None:
        """Cut the links between `a` and `b`. Data that is sent meanwhile arrives after `heal`.

        Args:
            a: a broker id, the client id of a client that has sent a request, or a list of them.
            b: the same.
            oneway: cut only what `a` sends to `b`.

        Raises:
            ValueError: an endpoint does not exist, or a link has a client at both ends.
        """
        self._thread.call(lambda: self._cluster.network.partition(a, b, oneway=oneway))

    def set_link(self, a: Endpoint, b: Endpoint, *, latency: float) -> None:
        """Delay everything that `a` and `b` send each other by `latency` seconds.

        Args:
            a: a broker id, or the client id of a client that has sent a request.
            b: the same.

        Raises:
            ValueError: an endpoint does not exist, both are clients, or the latency is negative.
        """
        self._thread.call(lambda: self._cluster.network.set_link(a, b, latency=latency))

    def heal(self) -> None:
        """Repair all links: no cuts and no delays."""
        self._thread.call(self._cluster.network.heal)


class SyncClock:
    """The clock of a `Cluster`: `cluster.clock`."""

    def __init__(self, cluster: AsyncCluster, thread: LoopThread) -> None:
        self._cluster = cluster
        self._thread = thread

    def advance(
        self, seconds: float = 0, *, minutes: float = 0, hours: float = 0, days: float = 0
    ) -> None:
        """Let time pass for the brokers; see `ClusterClock.advance`."""
        self._thread.run(
            self._thread.call(lambda: self._cluster.clock).advance(
                seconds, minutes=minutes, hours=hours, days=days
            )
        )


class SyncClient:
    """The client of a `Cluster`: the methods of `Client`, which block until the response comes."""

    def __init__(self, client: Client, thread: LoopThread) -> None:
        self._client = client
        self._thread = thread

    def produce(
        self,
        topic: str,
        partition: int | None,
        records: object,
        *,
        key: object = None,
        headers: Headers | None = None,
        acks: int | str = -1,
        producer_id: int = -1,
        producer_epoch: int = -1,
        base_sequence: int = -1,
        timeout_ms: int = 30_000,
    ) -> ProduceResult:
        """Write records, as one batch for each partition; see `Client.produce`."""
        return self._thread.run(
            self._client.produce(
                topic,
                partition,
                records,
                key=key,
                headers=headers,
                acks=acks,
                producer_id=producer_id,
                producer_epoch=producer_epoch,
                base_sequence=base_sequence,
                timeout_ms=timeout_ms,
            )
        )

    def fetch(
        self,
        topic: str,
        partition: int,
        offset: int,
        *,
        isolation: Isolation = "read_uncommitted",
        max_wait_ms: int = 500,
        min_bytes: int = 1,
        max_bytes: int = 1 << 20,
    ) -> FetchResult:
        """Read records from a partition, starting at `offset`; see `Client.fetch`."""
        return self._thread.run(
            self._client.fetch(
                topic,
                partition,
                offset,
                isolation=isolation,
                max_wait_ms=max_wait_ms,
                min_bytes=min_bytes,
                max_bytes=max_bytes,
            )
        )

    def call(self, broker_id: int, key: ApiKey | str | int, version: int, request: Any) -> Any:
        """Send any request to one broker and return the response; see `Client.call`."""
        return self._thread.run(self._client.call(broker_id, key, version, request))

    def list_offsets(
        self,
        topic: str,
        partition: int,
        timestamp: int = -1,
        *,
        isolation: Isolation = "read_uncommitted",
    ) -> ListOffsetsResult:
        """Find an offset by time; see `Client.list_offsets`."""
        return self._thread.run(
            self._client.list_offsets(topic, partition, timestamp, isolation=isolation)
        )

    def init_producer_id(self) -> ProducerIdResult:
        """Return a new producer id; see `Client.init_producer_id`."""
        return self._thread.run(self._client.init_producer_id())


class SyncBroker:
    """One broker of a `Cluster`, with the cluster's methods for it."""

    def __init__(self, cluster: Cluster, broker: int) -> None:
        self.id = broker
        self._cluster = cluster

    def stop(self) -> None:
        """Shut the broker down cleanly."""
        self._cluster.stop(self.id)

    def crash(self) -> None:
        """Kill the broker's process; its data stays."""
        self._cluster.crash(self.id)

    def power_off(self) -> None:
        """Switch the broker's machine off; data that was not flushed is lost."""
        self._cluster.crash(self.id, "power")

    def start(self) -> None:
        """Start the broker again with the data it kept."""
        self._cluster.restart(self.id)

    def replace_disk(self) -> None:
        """Replace the disk with an empty one, while the broker is down."""
        self._cluster.replace_disk(self.id)

    def pause(self) -> None:
        """Freeze the broker until `resume`."""
        self._cluster.pause(self.id)

    def resume(self) -> None:
        """Let the paused broker continue."""
        self._cluster.resume(self.id)


@checks_arguments
class Cluster(
    InterceptedRequests, SyncMeasuredClients, SyncLimitedClients, SyncRegistryBeside, SyncWaits
):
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
    ) -> None:
        self._cluster: AsyncCluster = AsyncCluster(
            brokers,
            config,
            host=host,
            port=port,
            racks=racks,
            seed=seed,
            transport=transport,
            advertised_host=advertised_host,
            voters=voters,
            version=version,
            import_from=import_from,
            security=security,
            users=users,
            schema_registry=schema_registry,
            defaults=defaults,
        )
        self._thread = LoopThread(self._cluster.start, self._cluster.close)
        self._network = SyncNetwork(self._cluster, self._thread)
        self._faults = self._cluster.faults.on(self._thread.call)

    def start(self) -> None:
        """Start all brokers; see `AsyncCluster.start`."""
        self._thread.start()

    def close(self) -> None:
        """Stop all brokers and end the thread. Further calls have no effect."""
        self._thread.close()

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    @property
    def bootstrap_servers(self) -> str:
        """Addresses of the brokers, comma separated, for a client's `bootstrap.servers`."""
        return self._cluster.bootstrap_servers

    @property
    def listeners(self) -> tuple[str, ...]:
        """Names of the listeners for clients, from the config `listeners`; PLAINTEXT without it."""
        return self._cluster.listeners

    def addresses(self, listener: str) -> str:
        """Return the addresses of one of several `listeners`; see `AsyncCluster.addresses`."""
        return self._cluster.addresses(listener)

    @property
    def ca_file(self) -> str:
        """Path of the certificate that clients must trust; see `AsyncCluster.ca_file`."""
        return self._cluster.ca_file

    def client_settings(
        self,
        client: ClientLibrary,
        *,
        user: str | None = None,
        mechanism: str | None = None,
        listener: str | None = None,
    ) -> dict[str, Any]:
        """Return the settings with which a client connects; see `AsyncCluster.client_settings`."""
        return self._cluster.client_settings(
            client, user=user, mechanism=mechanism, listener=listener
        )

    @property
    def brokers(self) -> tuple[int, ...]:
        """Ids of all brokers, running or not, in ascending order."""
        return self._cluster.brokers

    @property
    def network(self) -> SyncNetwork:
        """The links of brokers to each other and to clients, to cut, delay and repair them."""
        return self._network

    @property
    def clock(self) -> SyncClock:
        """The clock of the brokers, to let time pass at once: `clock.advance(minutes=5)`."""
        return SyncClock(self._cluster, self._thread)

    def broker(self, broker: int) -> SyncBroker:
        """Return a handle to stop, crash, pause and start one broker."""
        return SyncBroker(self, broker)

    def stop(self, broker: int) -> None:
        """Shut a broker down cleanly; see `AsyncCluster.stop`."""
        self._thread.run(self._cluster.stop(broker))

    def crash(self, broker: int, mode: CrashMode = "kill") -> None:
        """Kill a broker, or switch its machine off; see `AsyncCluster.crash`."""
        self._thread.run(self._cluster.crash(broker, mode))

    def restart(self, broker: int) -> None:
        """Start a broker that is down; see `AsyncCluster.restart`."""
        self._thread.run(self._cluster.restart(broker))

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a broker that is down; see `AsyncCluster.replace_disk`."""
        self._thread.call(self._cluster.replace_disk, broker)

    def pause(self, broker: int) -> None:
        """Freeze a broker, as SIGSTOP does, until `resume`."""
        self._thread.call(self._cluster.pause, broker)

    def resume(self, broker: int) -> None:
        """Let a paused broker continue."""
        self._thread.call(self._cluster.resume, broker)

    def isolate(self, broker: int) -> None:
        """Cut a broker off from all other brokers, but not from clients, until `network.heal()`."""
        self._thread.call(self._cluster.isolate, broker)

    def client(self, *, client_id: str = CLIENT_ID) -> SyncClient:
        """Return a client that sends one request for each call and never retries."""
        client = self._thread.call(self._cluster.client, client_id=client_id)
        return SyncClient(client, self._thread)

    def produce(
        self,
        topic: str,
        values: object,
        *,
        key: object = None,
        headers: Headers | None = None,
        partition: int | None = None,
    ) -> list[Record]:
        """Write one value or several, and return their records; see `AsyncCluster.produce`."""
        return self._thread.run(
            self._cluster.produce(topic, values, key=key, headers=headers, partition=partition)
        )

    def create_topic(
        self,
        name: str,
        *,
        partitions: int = 1,
        replication_factor: int | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Create a topic; see `AsyncCluster.create_topic`."""
        self._thread.run(
            self._cluster.create_topic(
                name,
                partitions=partitions,
                replication_factor=replication_factor,
                config=config,
            )
        )

    def delete_topic(self, name: str) -> None:
        """Delete a topic; see `AsyncCluster.delete_topic`."""
        self._thread.run(self._cluster.delete_topic(name))

    def add_broker(self, rack: str | None = None) -> int:
        """Start one more broker and return its id; see `AsyncCluster.add_broker`."""
        return self._thread.run(self._cluster.add_broker(rack))

    def retire_broker(self, broker: int) -> None:
        """Shut a broker down permanently; see `AsyncCluster.retire_broker`."""
        self._thread.run(self._cluster.retire_broker(broker))

    @property
    def voters(self) -> tuple[int, ...]:
        """Ids of the brokers that vote in the metadata quorum."""
        return self._thread.call(lambda: self._cluster.voters)

    def add_voter(self, broker: int) -> None:
        """Give a running broker a vote; see `AsyncCluster.add_voter`."""
        self._thread.run(self._cluster.add_voter(broker))

    def remove_voter(self, broker: int) -> None:
        """Remove a broker's vote; see `AsyncCluster.remove_voter`."""
        self._thread.run(self._cluster.remove_voter(broker))

    def reassign(
        self,
        topic: str,
        partition: int,
        replicas: Sequence[int] | None,
        *,
        timeout: float = MOVE_TIMEOUT_S,
    ) -> None:
        """Move a partition to other brokers; see `AsyncCluster.reassign`."""
        self._thread.run(self._cluster.reassign(topic, partition, replicas, timeout=timeout))

    def leader(self, topic: str, partition: int) -> int | MaybeNone:
        """Return the id of the partition's leader, or None if it has no leader."""
        return self._thread.call(self._cluster.leader, topic, partition)

    def controller(self) -> int | MaybeNone:
        """Return the id of the controller, or None if there is none."""
        return self._thread.call(self._cluster.controller)

    def isr(self, topic: str, partition: int) -> frozenset[int]:
        """Return the ids of the in-sync replicas, as the controller recorded them."""
        return self._thread.call(self._cluster.isr, topic, partition)

    def compact(self, topic: str) -> None:
        """Compact the logs of a topic now; see `AsyncCluster.compact`."""
        self._thread.run(self._cluster.compact(topic))

    def describe(self, topic: str, partition: int) -> PartitionState:
        """Return the state of a partition and of its running replicas."""
        return self._thread.call(self._cluster.describe, topic, partition)

    def records(
        self,
        topic: str,
        partition: int | None = None,
        *,
        isolation: Isolation = "read_committed",
    ) -> list[Record]:
        """Return the committed records of a topic; see `AsyncCluster.records`."""
        return self._thread.call(self._cluster.records, topic, partition, isolation=isolation)

    def log_bytes(self, broker_id: int, topic: str, partition: int) -> bytes:
        """Return all bytes of one replica's log, for example to compare replicas."""
        return self._thread.call(self._cluster.log_bytes, broker_id, topic, partition)

    def overview(self) -> Overview:
        """Return the current state of all brokers, topics, partitions and replicas."""
        return self._thread.call(self._cluster.overview)

    def status(self) -> str:
        """Return the cluster's state as text, a line for each broker and partition."""
        return self._thread.call(self._cluster.status)

    def snapshot(self) -> ClusterSnapshot:
        """Return the state of the cluster, for `restore`; see `AsyncCluster.snapshot`."""
        return self._thread.run(self._cluster.snapshot())

    def restore(self, snapshot: ClusterSnapshot) -> None:
        """Return to the state of a snapshot of this cluster; see `AsyncCluster.restore`."""
        self._thread.run(self._cluster.restore(snapshot))


def parts_of(cluster: Cluster) -> tuple[AsyncCluster, LoopThread]:
    """Return the `AsyncCluster` inside of a `Cluster`, and the thread with its event loop."""
    return cluster._cluster, cluster._thread
