"""`ProcessCluster`: three processes of `minikafka broker`, for failover benchmarks.

It reads the cluster's state by Kafka requests, so measured times include their latency.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from minikafka.bench.local_cluster import TOPIC, ClusterState, elect_shape
from minikafka.bench.settings import Setting, cluster_config
from minikafka.cluster.client.connection import ClientConnection
from minikafka.cluster.client.consumer import RemoteConsumer
from minikafka.cluster.client.errors import ConnectionLost
from minikafka.cluster.client.remote_cluster import RemoteCluster
from minikafka.core.base.errors import KafkaError
from minikafka.core.base.ids import CLUSTER_METADATA_TOPIC, NO_LEADER
from minikafka.core.wire.shapes import Shape
from minikafka.core.wire.versions import ApiKey
from minikafka.system import ProcessFamily

__all__ = ["PROCESS_FAULTS", "ProcessCluster"]

PROCESS_FAULTS = ("kill", "pause")
"""The faults that need no control over the network."""

HOST = "127.0.0.1"
IDS = (1, 2, 3)
START_S = 120.0
"""Three Pythons start slowly on a busy machine, or under a virus scanner."""
PATIENCE_S = 0.5
POLL_S = 0.01


class ProcessCluster:
    """Three processes of `minikafka broker` with files; all are voters."""

    def __init__(self, setting: Setting) -> None:
        self.partition = 0
        self._config = cluster_config(setting)
        self._runner = asyncio.Runner()
        self._folder = tempfile.TemporaryDirectory(prefix="minikafka-bench-")
        ports = _free_ports(2 * len(IDS))
        self._ports = dict(zip(IDS, ports, strict=False))
        self._voters = ",".join(
            f"{broker}@{HOST}:{port}"
            for broker, port in zip(IDS, ports[len(IDS) :], strict=True)
        )
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        # On Windows the `python` of a virtual environment only starts the real one.
        self._families: dict[int, ProcessFamily] = {}
        self._connections: dict[int, ClientConnection] = {}
        self._struck: list[int] = []
        self._starting: set[int] = set()  # started again, and without an answer since

    def start(self) -> None:
        """Start the processes and create the topic."""
        for broker in IDS:
            self._start(broker)
        self.wait_until(lambda: self._runner.run(self._created()), START_S)
        self.wait_until(lambda: self.state().whole, START_S)

    def close(self) -> None:
        """Kill the processes and delete their files."""
        with ExitStack() as stack:
            stack.callback(self._folder.cleanup)
            stack.callback(self._runner.close)
            for broker in self._processes:
                self._end(broker)
            self._runner.run(self._hang_up())

    @property
    def bootstrap_servers(self) -> str:
        """The addresses of all brokers."""
        return ",".join(f"{HOST}:{port}" for port in self._ports.values())

    def state(self) -> ClusterState:
        """Return the current state according to the brokers without a fault."""
        return self._runner.run(self._state())

    def set_leader(self, replicas: Sequence[int]) -> None:
        """Make the first of these replicas the leader, by a reassignment and an election."""
        target = {"partition_index": self.partition, "replicas": tuple(replicas)}
        moved = {"timeout": 10_000, "topics": [{"name": TOPIC, "partitions": [target]}]}
        for key, shape in (
            (ApiKey.ALTER_PARTITION_REASSIGNMENTS, moved),
            (ApiKey.ELECT_LEADERS, elect_shape(self.partition)),
        ):
            self._runner.run(self._order(replicas[0], key, shape))

    def delay_links(self, broker: int, others: Sequence[int], latency_s: float) -> None:
        """Do nothing: the kernel's links cannot be delayed."""

    def cut_links(self, broker: int, others: Sequence[int]) -> None:
        """Raise an error: the kernel's links cannot be cut."""
        raise NotImplementedError("links between processes cannot be cut")

    def start_fault(self, fault: str, broker: int) -> None:
        """Kill or suspend the process."""
        self._struck.append(broker)
        self._families[broker].each("suspend" if fault == "pause" else "kill")

    def end_fault(self, fault: str, broker: int) -> None:
        """Continue the process, or start a new one with the same files."""
        if fault == "pause":
            self._families[broker].each("resume")
        else:
            self._end(broker)
            self._start(broker)
            self._starting.add(broker)
        self._struck.remove(broker)

    def wait_until(self, condition: Callable[[], bool], timeout: float) -> None:
        """Wait until the condition is true; raises TimeoutError. A start of Python gets more time."""
        timeout += START_S if self._starting else 0
        deadline = time.monotonic() + timeout
        while not condition():
            if time.monotonic() >= deadline:
                raise TimeoutError(
                    f"the cluster did not recover within {timeout:g} s; stderr of its brokers:\n{self._errors()}"
                )
            self._runner.run(asyncio.sleep(POLL_S))

    def values(self) -> list[tuple[int, bytes]]:
        """Return offset and value of all committed records."""
        return self._runner.run(self._values())

    def _start(self, broker: int) -> None:
        command = [sys.executable, "-m", "minikafka", "broker", "--node-id", str(broker)]
        command += ["--voters", self._voters, "--listen", f"{HOST}:{self._ports[broker]}"]
        command += ["--data", str(Path(self._folder.name, str(broker)))]
        for name, value in self._config.items():
            text = str(value).lower() if isinstance(value, bool) else str(value)
            command += ["--set", f"{name}={text}"]
        with self._stderr_path(broker).open("ab") as stderr:
            family = self._families[broker] = ProcessFamily()
            self._processes[broker] = family.start(
                command, os.environ, stdout=subprocess.DEVNULL, stderr=stderr
            )

    def _end(self, broker: int) -> None:
        self._families[broker].close()
        self._processes[broker].wait()

    def _stderr_path(self, broker: int) -> Path:
        return Path(self._folder.name, f"{broker}.err")

    def _errors(self) -> str:
        return "".join(self._stderr_path(broker).read_text("utf-8") for broker in IDS)

    async def _hang_up(self) -> None:
        while self._connections:
            _, connection = self._connections.popitem()
            await connection.close()

    async def _created(self) -> bool:
        try:
            cluster = await RemoteCluster.connect(self.bootstrap_servers, START_S)
        except ConnectionLost:
            return False
        try:
            if len(cluster.brokers) < len(IDS):
                return False
            await cluster.create_topic(TOPIC, 1, len(IDS), {})
        finally:
            await cluster.close()
        return True

    async def _order(self, broker: int, key: ApiKey, shape: Shape) -> None:
        """Send a request that changes the cluster. It can take longer than a look at the state."""
        connection = await ClientConnection.open(HOST, self._ports[broker], "bench", START_S)
        try:
            await connection.ask(key, shape)
        finally:
            await connection.close()

    async def _ask(self, broker: int, key: ApiKey, shape: Shape) -> Any:
        """Return a broker's response; raises ConnectionLost soon if there is none."""
        connection = self._connections.get(broker)
        if connection is None:
            connection = await ClientConnection.open(
                HOST, self._ports[broker], "bench", PATIENCE_S
            )
            self._connections[broker] = connection
        try:
            return await connection.ask(key, shape)
        except ConnectionLost:
            await self._connections.pop(broker).close()
            raise

    async def _state(self) -> ClusterState:
        """Return the newest state that a broker without a fault reports."""
        states: list[tuple[int, ClusterState]] = []
        for broker in IDS:
            if broker not in self._struck:
                with contextlib.suppress(ConnectionLost, KafkaError, IndexError):
                    states.append(await self._seen_by(broker))
                    self._starting.discard(broker)
        if not states:
            return ClusterState(None, None, (), frozenset(), whole=False)
        _, newest = max(states, key=lambda each: each[0])
        controllers = [each.controller for _, each in states if each.controller is not None]
        whole = newest.whole and len(states) == len(IDS)
        controller = controllers[0] if controllers else None
        return ClusterState(newest.leader, controller, newest.replicas, newest.isr, whole)

    async def _seen_by(self, broker: int) -> tuple[int, ClusterState]:
        shape: Shape = {"topics": [{"name": TOPIC, "topic_id": None}]}
        answer = await self._ask(broker, ApiKey.METADATA, shape)
        partition = answer.topics[0].partitions[0]
        leader = None if partition.leader_id == NO_LEADER else int(partition.leader_id)
        whole = leader is not None and len(partition.isr_nodes) == len(IDS)
        # Without a controller, Metadata names any live broker; so ask that broker itself.
        controller = broker if answer.controller_id == broker else None
        if controller is not None and not await self._leads_quorum(broker):
            controller = None
        replicas, isr = tuple(partition.replica_nodes), frozenset(partition.isr_nodes)
        return partition.leader_epoch, ClusterState(leader, controller, replicas, isr, whole)

    async def _leads_quorum(self, broker: int) -> bool:
        asked = {"topic_name": CLUSTER_METADATA_TOPIC, "partitions": [{"partition_index": 0}]}
        answer = await self._ask(broker, ApiKey.DESCRIBE_QUORUM, {"topics": [asked]})
        return bool(answer.topics[0].partitions[0].leader_id == broker)

    async def _values(self) -> list[tuple[int, bytes]]:
        cluster = await RemoteCluster.connect(self.bootstrap_servers)
        found: list[tuple[int, bytes]] = []
        try:
            consumer = RemoteConsumer(cluster, TOPIC)
            await consumer.start(from_beginning=True)
            fetches = consumer.fetches()
            while not consumer.at_end:
                records = await anext(fetches)
                found += [(record.offset, record.value or b"") for record in records]
            await fetches.aclose()
        finally:
            await cluster.close()
        return found


def _free_ports(count: int) -> list[int]:
    """Return ports that are free now."""
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server((HOST, 0))) for _ in range(count)]
        return [int(each.getsockname()[1]) for each in sockets]
