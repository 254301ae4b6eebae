"""`LocalCluster`: the cluster of a failover benchmark, with all brokers in this process.

It has four brokers on real sockets, and three of them are voters. The load goes to one partition
with three replicas. `process_cluster.py` has one process per broker, and the same methods.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import combinations

from minikafka.bench.settings import Setting, cluster_config
from minikafka.cluster.sync import Cluster
from minikafka.core.base.errors import ErrorCode, KafkaError
from minikafka.core.metadata.controller_commands import ElectionType
from minikafka.core.wire.shapes import Shape, build_request
from minikafka.core.wire.versions import ApiKey

__all__ = ["TOPIC", "ClusterState", "LocalCluster", "elect_shape"]

BROKERS = 4
VOTERS = 3
TOPIC = "failover"
PARTITIONS = 8
_ELECT_VERSION = 2
_TIMEOUT_MS = 10_000


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The state of the cluster and of the partition under load.

    Args:
        leader: leader of the partition, None if there is none.
        controller: None if there is none.
        replicas: the first is the preferred leader.
        whole: True if every replica is up and in sync.
    """

    leader: int | None
    controller: int | None
    replicas: tuple[int, ...]
    isr: frozenset[int]
    whole: bool


class LocalCluster:
    """All brokers in this process; supports every fault."""

    def __init__(self, setting: Setting, seed: int) -> None:
        config = cluster_config(setting)
        self._target = setting.target
        self._cluster = Cluster(BROKERS, config, transport="tcp", seed=seed, voters=VOTERS)
        self.partition = 0

    def start(self) -> None:
        """Start the brokers and create the topic."""
        self._cluster.start()
        self._cluster.create_topic(TOPIC, partitions=PARTITIONS, replication_factor=3)
        self.partition = self._chosen()

    def close(self) -> None:
        """Stop the brokers."""
        self._cluster.close()

    def _chosen(self) -> int:
        """Return a partition without a replica on the controller if the target is the leader.

        Otherwise return one whose replicas are the three voters.
        """
        voters = set(range(1, VOTERS + 1))
        controller = self._cluster.controller()
        for number in range(PARTITIONS):
            replicas = self._cluster.describe(TOPIC, number).replicas
            fits = controller not in replicas
            if self._target != "leader":
                fits = voters == set(replicas)
            if fits:
                return number
        raise AssertionError("8 partitions use every combination of 3 of the 4 brokers")

    @property
    def bootstrap_servers(self) -> str:
        """The addresses of all brokers."""
        return self._cluster.bootstrap_servers

    def state(self) -> ClusterState:
        """Return the current state from the newest metadata."""
        state = self._cluster.describe(TOPIC, self.partition)
        in_sync = state.isr == set(state.replicas)
        whole = (
            state.leader is not None and in_sync and len(state.replica_states) == len(state.isr)
        )
        return ClusterState(
            state.leader, self._cluster.controller(), state.replicas, state.isr, whole
        )

    def set_leader(self, replicas: Sequence[int]) -> None:
        """Make the first of these replicas the leader, by a reassignment and an election."""
        cluster = self._cluster
        cluster.reassign(TOPIC, self.partition, replicas)
        key, version = ApiKey.ELECT_LEADERS, _ELECT_VERSION
        request = build_request(key, version, elect_shape(self.partition))
        answer = cluster.client().call(cluster.brokers[0], key, version, request)
        results = [
            each for of in answer.replica_election_results for each in of.partition_result
        ]
        for result in (answer, *results):
            if result.error_code not in (ErrorCode.NONE, ErrorCode.ELECTION_NOT_NEEDED):
                raise KafkaError(result.error_code)

    def delay_links(self, broker: int, others: Sequence[int], latency_s: float) -> None:
        """Add latency to the links between a broker and others."""
        for other in others:
            self._cluster.network.set_link(broker, other, latency=latency_s)

    def cut_links(self, broker: int, others: Sequence[int]) -> None:
        """Cut the links between a broker and others."""
        self._cluster.network.partition([broker], others)

    def start_fault(self, fault: str, broker: int) -> None:
        """Start a fault, and remove the latency between the other brokers."""
        cluster = self._cluster
        others = [each for each in cluster.brokers if each != broker]
        for one, other in combinations(others, 2):
            cluster.network.set_link(one, other, latency=0)
        if fault == "cut":
            cluster.isolate(broker)
        elif fault == "cut-in":
            cluster.network.partition(others, [broker], oneway=True)
        elif fault == "cut-out":
            cluster.network.partition([broker], others, oneway=True)
        elif fault == "pause":
            cluster.pause(broker)
        else:
            cluster.crash(broker, "kill" if fault == "kill" else "power")
        if not fault.startswith("cut"):
            # Drop delayed data of a dead broker.
            cluster.network.heal()

    def end_fault(self, fault: str, broker: int) -> None:
        """End a fault."""
        if fault == "pause":
            self._cluster.resume(broker)
        elif fault.startswith("cut"):
            self._cluster.network.heal()
        else:
            self._cluster.restart(broker)

    def wait_until(self, condition: Callable[[], bool], timeout: float) -> None:
        """Wait until the condition is true; raises TimeoutError."""
        self._cluster.wait_until(condition, timeout=timeout)

    def values(self) -> list[tuple[int, bytes]]:
        """Return offset and value of all committed records."""
        records = self._cluster.records(TOPIC, self.partition)
        return [(record.offset, record.value or b"") for record in records]


def elect_shape(partition: int) -> Shape:
    """Return the request that elects the partition's preferred leader."""
    return {
        "election_type": ElectionType.PREFERRED,
        "topic_partitions": [{"topic": TOPIC, "partitions": [partition]}],
        "timeout": _TIMEOUT_MS,
    }
