"""Faults of the brokers of a cluster, on sockets and in a simulation.

This module checks a call. The cluster's `Hosting` carries it out and publishes the fault.
"""

from collections.abc import Container, Mapping
from typing import override

from minikafka import faults
from minikafka.cluster.brokers import Brokers, WrongBrokerState
from minikafka.cluster.faults.broker_changes import apply_restart_overrides
from minikafka.cluster.faults.network_faults import ClusterNetwork
from minikafka.cluster.forwarding import forward_with_broker_id
from minikafka.cluster.runtime.timeouts import timeout_on_timers
from minikafka.cluster.security.security_plan import SecurityPlan
from minikafka.cluster.short_repr import short_repr
from minikafka.cluster.views.quorum_health import QuorumHealth
from minikafka.core.base.arguments import with_argument_type_checks
from minikafka.core.base.logs import BrokerLogger
from minikafka.core.config.keys import ConfigInput
from minikafka.faults import CrashMode

logger = BrokerLogger(__name__)

_LISTEN_TIMEOUT_S = 20.0
"""Enough for an election and a broker session with Kafka's defaults."""


@with_argument_type_checks
class BrokerFaults:
    """The part of `AsyncCluster` that breaks and repairs brokers."""

    def __init__(self, brokers: Brokers, security: SecurityPlan) -> None:
        self._brokers = brokers
        self._security = security
        self.pauses: dict[int, faults.Pause] = {}  # identifies the latest pause of each broker
        self._has_invalid_certificate: dict[int, bool] = {}

    async def crash(self, broker: int, mode: CrashMode = "kill") -> None:
        """Kill a broker. It stays down until `restart`.

        Args:
            broker: id of the broker.
            mode: "kill" ends the process as `kill -9` does: its connections are reset and its
                data stays. "power" switches its machine off: its peers notice only by timeouts,
                and data that was not flushed is lost.

        Raises:
            RuntimeError: the broker is not running.
        """
        fault = faults.Crash(broker, mode)
        self._brokers.running_node(broker)
        self._brokers.logs.keep_decided_transactions_visible()
        await self._brokers.hosting.crash(broker, fault.mode)

    async def restart(
        self,
        broker: int,
        *,
        port: int | None = None,
        version: str | float | None = None,
        config: Mapping[str, ConfigInput] | None = None,
    ) -> None:
        """Start a broker that is down, with its stored data.

        The method returns when the broker accepts clients, or after at most 20 seconds. As in Kafka, the
        broker must first register with a controller, and after a crash its former session must expire. With
        `defaults="kafka"`, that also applies after `stop`, unless the broker was the controller. If the
        broker cannot reach a controller, the method returns at once. To wait until the broker has caught up,
        call `wait_in_sync`.

        A new `port`, `version` or `config` also applies to later restarts.

        Args:
            broker: id of the broker.
            port: a new client port, which updates `bootstrap_servers`; 0 picks a free one.
            version: another release of Apache Kafka, as in a rolling upgrade. It cannot be older
                than the cluster's `version`, and feature levels do not change.
            config: broker configs to change, by Kafka's names.

        Raises:
            ConfigError: a config is invalid, or would change the broker's id or its listeners.
            OSError: the broker's port is in use.
            RuntimeError: the broker is running or does not exist, or it halts because its disk fails.
            ValueError: the port or the version is invalid.
        """
        await self.start_process(faults.Restart(broker, port, version, dict(config) if config else None))
        view = self._brokers.view

        def is_about_to_listen() -> bool:
            node = view.nodes.get(broker)
            if node is None or node.has_opened_listeners:
                return False
            return QuorumHealth(view).is_reachable_from(broker)

        time = self._brokers.hosting.time
        try:
            async with self._brokers.fail_if_halted(broker), timeout_on_timers(time, _LISTEN_TIMEOUT_S):
                while is_about_to_listen():
                    await self._brokers.changes.wait(_LISTEN_TIMEOUT_S, time)
        except TimeoutError:
            logger.warning("broker %d has started, but refuses clients until the controller unfences it", broker)

    async def start_process(self, fault: faults.Restart) -> None:
        """Do the work of `restart` without its wait, for faults that follow a timetable."""
        broker = int(fault.broker)
        self._require_down(broker, self._brokers.starts)
        with apply_restart_overrides(self._brokers, fault):
            await self._brokers.hosting.restart(broker, fault)

    def replace_disk(self, broker: int) -> None:
        """Replace the disk of a broker that is down with an empty one.

        The broker loses its logs. It also loses its vote in the metadata quorum, because Kafka identifies a
        voter by its id and its disk (KIP-853). To restore the vote, restart the broker, and then call
        `remove_voter` and `add_voter` for it.

        Raises:
            RuntimeError: the broker is running or does not exist.
        """
        self._require_down(broker, self._brokers.node_ids)
        self._brokers.hosting.replace_disk(broker)

    async def stop(self, broker: int) -> None:
        """Shut a broker down cleanly: its leaderships move to other brokers first.

        `restart` starts it again.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        node = self._brokers.running_node(broker)
        if node.paused:
            self.resume(broker)
        if not QuorumHealth(self._brokers.view).is_reachable_from(broker):
            # The grace period is for an election, which cannot help this broker.
            node.broker.lifecycle.shutdown_patience_ms = node.config.broker_session_timeout_ms
        self._brokers.logs.keep_decided_transactions_visible()
        await self._brokers.hosting.stop(broker)
        if not self._brokers.is_simulated:  # a simulated process publishes its exit
            self._brokers.record_process_change(broker, "stopped")

    def pause(self, broker: int, seconds: float | None = None) -> None:
        """Freeze a broker, as SIGSTOP or a long garbage collection does, until `resume`.

        Its connections stay open, and it sends no responses.

        Args:
            broker: id of the broker.
            seconds: resume the broker after this time.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        fault = faults.Pause(broker, seconds)
        node = self._brokers.running_node(broker)
        hosting = self._brokers.hosting
        self._brokers.logs.keep_decided_transactions_visible()
        node.pause()
        hosting.pause(broker, fault.seconds)
        self.pauses[broker] = fault

        def resume_if_still_paused() -> None:
            is_same = self.pauses[broker] is fault and self._brokers.nodes.get(broker) is node
            if is_same and node.paused:
                self.resume(broker)

        if seconds is not None:
            hosting.time.call_at(hosting.time.time() + seconds, resume_if_still_paused)

    def resume(self, broker: int) -> None:
        """Resume a paused broker, which then handles the requests that arrived during the pause.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        node = self._brokers.running_node(broker)
        if node.paused:
            node.on_wake()
        node.resume()
        self._brokers.hosting.resume(broker)

    def isolate(self, broker: int) -> None:
        """Cut a broker off from all other brokers and controllers until `network.heal()`.

        Clients still reach it.

        Raises:
            RuntimeError: the broker does not exist, or the cluster is not started.
        """
        if broker not in self._brokers.node_ids:
            raise RuntimeError(f"there is no broker {broker}")
        others = [other for other in self._brokers.node_ids if other != broker]
        ClusterNetwork(self._brokers).partition(broker, others)

    def freeze_metadata(self, broker: int) -> None:
        """Make a broker serve stale metadata to clients, as a lagging broker does.

        The broker goes on naming the brokers, topics and leaders of this moment, until you call
        `thaw_metadata` or restart it. That affects its responses to Metadata, FindCoordinator, DescribeCluster
        and DescribeTopicPartitions. In everything else the broker still follows the controller, so it
        replicates, and gains and loses leaderships.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        view = self._brokers.running_node(broker).broker.metadata
        view.frozen = view.image_for_clients
        self._brokers.hosting.notify_fault_callbacks(faults.FreezeMetadata(broker))

    def thaw_metadata(self, broker: int) -> None:
        """Make a broker serve current metadata again, after `freeze_metadata`.

        Raises:
            RuntimeError: the broker is not running or does not exist.
        """
        self._brokers.running_node(broker).broker.metadata.frozen = None
        self._brokers.hosting.notify_fault_callbacks(faults.ThawMetadata(broker))

    def rotate_certificate(self, broker: int, *, expired: bool = False, trusted: bool = True) -> None:
        """Give a broker a new certificate, which it keeps across restarts.

        Only new client connections see the certificate. For example, `rotate_certificate(1, expired=True)`
        makes their handshakes fail, and `rotate_certificate(1)` gives the broker a valid certificate again.

        Args:
            broker: id of the broker, which may be down.
            expired: issue an expired certificate.
            trusted: if False, sign it with a CA that is not in `ca_file`.

        Raises:
            RuntimeError: the broker does not exist.
            ValueError: the cluster is simulated, has no TLS, or uses your own keystore.
        """
        if broker not in self._brokers.node_ids:
            raise RuntimeError(f"there is no broker {broker}")
        hosting = self._brokers.hosting
        keys = self._security.issue_tls_keys_by_listener(expired=expired, trusted=trusted)
        self.use_certificate(broker, keys, expired or not trusted)
        hosting.notify_fault_callbacks(faults.RotateCertificate(broker, expired, trusted))

    def use_certificate(self, broker: int, keys: Mapping[str, bytes], is_invalid: bool) -> None:
        """Give a broker these keys, by the name of the listener."""
        self._brokers.rotated_keys[broker] = keys
        self._has_invalid_certificate[broker] = is_invalid
        if broker in self._brokers.nodes:
            self._brokers.nodes[broker].use_tls_keys(keys)

    def has_invalid_certificate(self, broker: int) -> bool:
        """Return True if `rotate_certificate` has given a broker an expired or untrusted certificate."""
        return broker in self._brokers.rotated_keys and self._has_invalid_certificate[broker]

    def _require_down(self, broker: int, known_brokers: Container[int]) -> None:
        if broker in self._brokers.nodes:
            raise WrongBrokerState(f"{self._brokers.name_of(broker)} is running; stop it first")
        if broker not in known_brokers:
            raise RuntimeError(f"there is no broker {broker}")


class BrokerHandle:
    """One broker of an `AsyncCluster`, with the cluster's methods for it."""

    def __init__(self, cluster: object, broker: int) -> None:
        self.id = broker
        self._cluster = cluster

    @override
    def __repr__(self) -> str:
        return short_repr(self, lambda: f"{self.id} of {self._cluster!r}")

    stop = forward_with_broker_id(BrokerFaults.stop)
    crash = forward_with_broker_id(BrokerFaults.crash)
    kill = crash  # an alias
    restart = forward_with_broker_id(BrokerFaults.restart)
    pause = forward_with_broker_id(BrokerFaults.pause)
    resume = forward_with_broker_id(BrokerFaults.resume)
    isolate = forward_with_broker_id(BrokerFaults.isolate)
    replace_disk = forward_with_broker_id(BrokerFaults.replace_disk)
    freeze_metadata = forward_with_broker_id(BrokerFaults.freeze_metadata)
    thaw_metadata = forward_with_broker_id(BrokerFaults.thaw_metadata)
    rotate_certificate = forward_with_broker_id(BrokerFaults.rotate_certificate)
